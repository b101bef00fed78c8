//! Tests that the server of the image finds its data with and without arguments.

use std::fs;
use std::process::Command;

use flamestore_tests::programs::binary;
use flamestore_tests::{Client, files, until};
use tempfile::TempDir;

use super::installed::Installed;
use super::{now_seconds, read};

const DEFAULT_COMMAND: &[&str] = &["-config.file=config.yaml"];
const A_FLAG: &[&str] = &["-log.level=info"];
/// The folders of an older image with a flag, and with its default command.
const OLDER_FOLDERS: &[&str] = &["-storage.filesystem.dir=data-shared", "-pyroscopedb.data-path=data"];
const STANDARD_FOLDERS: &[&str] = &["-storage.filesystem.dir=bucket", "-pyroscopedb.data-path=local"];

/// Stands for `/data`.
struct Volume(TempDir);

impl Volume {
    fn new() -> Volume {
        Volume(tempfile::tempdir().unwrap())
    }

    /// Starts a server with the environment and the configuration of the image, and pushes a profile. Checks the number
    /// of stored profiles.
    #[track_caller]
    fn push(&self, args: &[&str], profiles: i64) -> Installed {
        let dir = self.0.path();
        let in_volume = |file| read(file).replace("/data", dir.to_str().unwrap());
        fs::write(dir.join("config.yaml"), in_volume("deploy/docker/config.yaml")).unwrap();
        let dockerfile = in_volume("deploy/docker/Dockerfile");
        let environment = dockerfile.lines().filter_map(|line| line.strip_prefix("ENV ")?.split_once('='));
        let mut command = Command::new(binary());
        let (server, url) = Installed::spawn(command.args(args).envs(environment).current_dir(dir), &dir.join("log"));
        let client = Client::new(&url);
        let now = now_seconds();
        until("readiness", || client.get("/ready"));
        assert_eq!(client.push_folded("svc", now, "main 1\n").unwrap().0, 200);
        assert_eq!(client.cpu("{}", now - 3600, now + 1).total, profiles * 10_000_000, "{args:?}");
        server
    }
}

#[test]
fn blocks_and_log_are_found_with_any_arguments() {
    for (first, unused) in [(DEFAULT_COMMAND, "data-shared"), (A_FLAG, "data-shared"), (OLDER_FOLDERS, "bucket")] {
        let volume = Volume::new();
        volume.push(first, 1).stop();
        // These servers are killed, so their profiles are only in the log.
        volume.push(first, 2);
        volume.push(A_FLAG, 3);
        volume.push(DEFAULT_COMMAND, 4);
        assert!(!volume.0.path().join(unused).exists(), "{first:?}");
    }
}

#[test]
fn with_data_in_both_buckets_the_arguments_decide_and_the_log_names_the_other() {
    let volume = Volume::new();
    volume.push(STANDARD_FOLDERS, 1).stop();
    volume.push(OLDER_FOLDERS, 1).stop();
    volume.push(OLDER_FOLDERS, 2).stop();
    for (args, profiles, other) in [(A_FLAG, 3, "bucket"), (DEFAULT_COMMAND, 2, "data-shared")] {
        volume.push(args, profiles).stop();
        let log = fs::read_to_string(volume.0.path().join("log")).unwrap();
        assert!(log.contains(&format!("/{other} also has data")), "{log}");
    }
}

#[test]
fn an_empty_mount_point_at_the_older_path_gets_the_blocks() {
    let volume = Volume::new();
    let mounted = volume.0.path().join("data-shared");
    fs::create_dir(&mounted).unwrap();
    volume.push(A_FLAG, 1).stop();
    assert!(files(&mounted).iter().any(|file| file.ends_with("meta.json")));
}
