//! Tests installed programs outside of the repository.

use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use flamestore_tests::programs::isolated;
use flamestore_tests::run::{run, signal};
use flamestore_tests::server::LOOPBACK;
use flamestore_tests::until;

const LIMIT: Duration = Duration::from_secs(600);

/// An installed server. It is killed on drop.
pub(super) struct Installed(Child);

impl Drop for Installed {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Installed {
    fn start(home: &Path, config: &Path, log: &Path) -> (Installed, String) {
        let mut command = isolated(home.join("bin/flamestore"));
        command.arg("server").arg(format!("-config.file={}", config.display())).current_dir(home);
        Installed::spawn(&mut command, log)
    }

    /// Starts a server on free ports. Returns its URL when it listens.
    pub(super) fn spawn(command: &mut Command, log: &Path) -> (Installed, String) {
        let log_file = fs::File::create(log).unwrap();
        let child = command
            .args(LOOPBACK)
            .stdin(Stdio::null())
            .stdout(log_file.try_clone().unwrap())
            .stderr(log_file)
            .spawn()
            .expect("the installed server starts");
        let installed = Installed(child);
        let url = until("the installed server", || {
            let text = fs::read_to_string(log).unwrap_or_default();
            let addr = text.split_once(" http=").and_then(|(_, rest)| rest.split_whitespace().next()).ok_or(&*text)?;
            Ok(format!("http://{}", addr.trim_matches('"')))
        });
        (installed, url)
    }

    pub(super) fn stop(mut self) {
        signal(self.0.id(), "TERM");
        let status = self.0.wait().unwrap();
        assert!(status.success(), "{status}");
    }
}

/// Starts the server in `home/bin`, and pushes and queries with `flamectl`. Checks that the data survives a restart.
/// Writes all files to `home`.
pub(super) fn check_installation(home: &Path, config: &Path) {
    let flamectl = |url: &str, args: &[&str]| {
        let mut command = isolated(home.join("bin/flamectl"));
        command.args(args).env("FLAMESTORE_URL", url).current_dir(home);
        command
    };
    let (server, url) = Installed::start(home, config, &home.join("log.1"));
    until("readiness", || match flamectl(&url, &["ready"]).output() {
        Ok(ready) if ready.status.success() => Ok(()),
        other => Err(format!("{other:?}")),
    });
    let mut push = flamectl(&url, &["push", "-", "--service", "demo"]).stdin(Stdio::piped()).spawn().unwrap();
    push.stdin.take().unwrap().write_all(b"main;work 30\nmain;idle 5\n").unwrap();
    assert!(push.wait().unwrap().success());
    let before = run(&mut flamectl(&url, &["query", "demo", "-o", "collapsed"]), LIMIT);
    assert!(before.contains("main;work 300000000"), "{before}");
    server.stop();

    let (server, url) = Installed::start(home, config, &home.join("log.2"));
    let after = until("the data after a restart", || {
        let asked = flamectl(&url, &["query", "demo", "-o", "collapsed"]).output().map_err(|e| e.to_string())?;
        if asked.status.success() { Ok(String::from_utf8(asked.stdout).unwrap()) } else { Err(format!("{asked:?}")) }
    });
    assert_eq!(before, after);
    server.stop();
}
