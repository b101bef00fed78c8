//! Runs the commands of `docs/operations/upgrade.md`.

use std::process::Command;
use std::time::Duration;

use flamestore_tests::Server;
use flamestore_tests::run::run;

use super::{has, now_seconds, read};

#[test]
#[ignore = "needs rsync"]
fn a_repeated_backup_restores_all_profiles_and_reports_no_loss() {
    if !has("rsync") {
        return;
    }
    let (mut server, backup, now) = (Server::start(&[]), tempfile::tempdir().unwrap(), now_seconds());
    let manual = read("docs/operations/upgrade.md")
        .replace(" /data/", &format!(" {}/", server.local().parent().unwrap().display()))
        .replace(" /backup/", &format!(" {}/", backup.path().display()));
    let script = manual.lines().filter(|line| line.starts_with("rsync ")).collect::<Vec<_>>().join("\n");
    // Each restart flushes and starts a new log file. The files between the two backups are never copied.
    for backs_up in [true, false, false, true] {
        server.stop();
        server.start_again();
        assert_eq!(server.client().push_folded("svc", now, "main 1\n").unwrap().0, 200);
        if backs_up {
            // rsync exits with 24 if the server deletes a file during the copy.
            let script = format!("rsync() {{ command rsync \"$@\" || [ $? = 24 ]; }}\n{script}");
            run(Command::new("sh").args(["-ec", &script]), Duration::from_secs(600));
        }
    }
    let mut restored = Server::start_in(backup, None, &[], &[]);
    assert_eq!(restored.client().whole_cpu("{}", now - 60, now + 60).unwrap().total, 40_000_000);
    restored.stop();
    assert!(!restored.log().contains("are lost"), "{}", restored.log());
}
