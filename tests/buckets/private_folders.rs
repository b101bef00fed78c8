//! Tests that other users of the machine cannot reach the files of a new installation.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::{Server, files};

fn reachable_files(dir: &Path) -> Vec<PathBuf> {
    let is_open = |folder: &Path| folder.metadata().is_ok_and(|found| found.permissions().mode() & 0o011 != 0);
    let is_reachable = |file: &PathBuf| file.ancestors().skip(1).take_while(|it| it.starts_with(dir)).all(is_open);
    files(dir).into_iter().filter(is_reachable).collect()
}

#[test]
fn new_folders_and_empty_volumes_are_closed_to_other_users() {
    for (bucket, data) in [("new/bucket", "new/local"), ("volume", "volume/local"), ("volume/bucket", "volume")] {
        let dir = tempfile::tempdir().expect("a directory");
        fs::create_dir(dir.path().join("volume")).expect("a volume");
        for open in [dir.path(), &dir.path().join("volume")] {
            fs::set_permissions(open, Permissions::from_mode(0o755)).expect("a mode");
        }
        let mut server = Server::start(&[
            &format!("-storage.filesystem.dir={}", dir.path().join(bucket).display()),
            &format!("-pyroscopedb.data-path={}", dir.path().join(data).display()),
        ]);
        let now = SystemClock::default().now_millis() / 1000;
        assert_eq!(server.client().push_folded("shop", now, "main 1\n").expect("an answer").0, 200);
        server.stop();
        assert!(files(dir.path()).iter().any(|file| file.ends_with("meta.json")));
        assert_eq!(reachable_files(dir.path()), Vec::<PathBuf>::new(), "with {bucket} and {data}");
    }
}
