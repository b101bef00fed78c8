//! Tests a log on a volume of its own, which is lost, or becomes full while the bucket is unavailable.

use std::fs;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_tests::server::Server;
use flamestore_tests::{files, until};

use super::full_disk::SmallDisk;

const DISK_MIB: u64 = 2;
/// Number of stacks in a push. Their names compress badly.
const STACKS: usize = 800;
const MAX_PUSHES: usize = 2000;
/// Nanoseconds of a sample in a folded profile at 100 Hz.
const NANOS: i64 = 10_000_000;

#[test]
#[ignore = "needs root, to mount a file system"]
fn a_single_process_survives_the_loss_of_a_disk_that_its_bucket_is_not_on() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), 16) else { return };
    let local = disk.path().join("local");
    let data = format!("-pyroscopedb.data-path={}", local.display());
    let mut server = Server::start(&[&data, "-self-profiling.disable-push=true"]);
    let at = SystemClock::default().now_millis() / 1000;
    assert_eq!(server.client().push_folded("shop", at, "main;work 3\n").expect("an answer").0, 200);
    until("the copy of the log", || match files(&server.bucket().join("recovery@flamestore/logs")).len() {
        0 => Err("no object".to_owned()),
        _ => Ok(()),
    });
    server.kill();
    fs::remove_dir_all(&local).expect("the data folder is removed");
    server.start_again();
    assert_eq!(server.client().cpu("{}", at - 60, at + 60).total, 3 * NANOS);
}

#[test]
#[ignore = "needs root, to mount a file system"]
fn the_log_recovers_when_the_bucket_is_available_again() {
    let dir = tempfile::tempdir().expect("a directory");
    let Some(disk) = SmallDisk::new(dir.path(), DISK_MIB) else { return };
    let data = format!("-pyroscopedb.data-path={}", disk.path().join("local").display());
    let mut server = Server::start(&[&data, "-self-profiling.disable-push=true"]);
    // A file instead of the bucket directory makes all writes fail.
    let bucket = server.bucket();
    fs::rename(&bucket, bucket.with_extension("away")).expect("the bucket is removed");
    fs::write(&bucket, "no folder").expect("a file replaces the bucket");

    let (client, rng, at) = (server.client(), SeededRng::new(3), SystemClock::default().now_millis() / 1000);
    let stacks = || (0..STACKS).map(|_| format!("main;{:x} 1\n", rng.next_u128())).collect::<String>();
    let mut acknowledged = 0;
    let refused = (0..MAX_PUSHES).find_map(|_| {
        let (status, text) = client.push_folded("full", at, &stacks()).expect("an answer");
        acknowledged += i64::from(status == 200);
        (status != 200).then_some((status, text))
    });
    let (status, text) = refused.expect("a push fails because the disk is full");
    assert!(status == 503 && text.contains("log-failing"), "{status}: {text}");

    fs::remove_file(&bucket).expect("the file is removed");
    fs::rename(bucket.with_extension("away"), &bucket).expect("the bucket is restored");
    until("a successful push without a restart", || {
        let (status, text) = client.push_folded("full", at, &stacks())?;
        acknowledged += i64::from(status == 200);
        if status == 200 { Ok(()) } else { Err(format!("{text}\n{}", server.log())) }
    });
    server.kill();
    server.start_again();
    let found = server.client().cpu(r#"{service_name="full"}"#, at - 60, at + 60).total;
    assert!(found >= acknowledged * STACKS as i64 * NANOS, "{found} found of {acknowledged} pushes");
    assert!(!server.log().contains("cannot be read back"), "{}", server.log());
}
