//! Tests the real server with each kind of object store: another process must find all profiles in the bucket.

use flamestore_clock::{Clock, SystemClock};
use flamestore_objstore::{s3, self_test};
use flamestore_tests::Server;
use flamestore_tests::stores::{Azurite, Emulator, S3, StoreFaults};

use super::promises::wait;

/// Pushes to a server, stops it, and queries another server with the same bucket but another disk. Checks that `secret`
/// does not appear in any output.
fn check_profiles_in_bucket(flags: &[String], secret: Option<&str>) {
    let mut flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    flags.push("-storage.prefix=a/b");
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let selector = r#"{service_name="shop"}"#;
    let mut first = Server::start(&flags);
    for (back, stacks) in [(120, "main;serve;parse 3\nmain;serve 4\n"), (60, "main;serve;parse 11\nidle 7\n")] {
        let (status, body) = first.client().push_folded("shop", now - back, stacks).expect("an answer");
        assert_eq!(status, 200, "{body}");
    }
    let before = first.client().cpu(selector, now - 600, now + 60);
    assert_eq!(before.total, 25 * 10_000_000);
    if let Some(secret) = secret {
        let shown = first.client().get("/config").expect("the configuration");
        assert!(shown.contains("********") && !shown.contains(secret), "{shown}");
    }
    first.stop();
    let log = first.log();
    assert!(secret.is_none_or(|secret| !log.contains(secret)), "{log}");
    assert!(flamestore_tests::files(&first.bucket()).is_empty(), "the local directory must be empty");

    let second = Server::start(&flags);
    let after = second.client().cpu(selector, now - 600, now + 60);
    assert_eq!((after.total, &after.totals), (before.total, &before.totals));
    drop(second);

    // After a restart, the first server must not count its profiles twice.
    first.start_again();
    assert_eq!(first.client().cpu(selector, now - 600, now + 60).totals, before.totals);
    first.stop();
}

#[test]
#[ignore = "needs versitygw"]
fn another_server_finds_profiles_in_s3() {
    let Some(store) = S3::start() else { return };
    check_profiles_in_bucket(&store.flags(), Some(S3::SECRET));
}

#[test]
#[ignore = "needs versitygw and Go"]
fn https_requires_a_trusted_certificate() {
    let Some(store) = S3::start_with_tls() else { return };
    let certificate = store.certificate().expect("a certificate").display().to_string();
    let flags = store.flags();
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let start = || Server::start_with(&flags, &[("SSL_CERT_FILE", &certificate)]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let mut first = start();
    let (status, body) = first.client().push_folded("shop", now - 60, "main;serve 4\n").expect("an answer");
    assert_eq!(status, 200, "{body}");
    first.stop();
    assert_eq!(start().client().cpu(r#"{service_name="shop"}"#, now - 600, now + 60).total, 4 * 10_000_000);

    let bucket = s3::open(&store.settings(), "", &|_| None).expect("a bucket");
    let refused = wait(self_test::run(&bucket, 1)).expect_err("this process does not trust the certificate");
    assert!(format!("{refused:?}").contains("InvalidCertificate"), "{refused:?}");
}

#[test]
#[ignore = "long: repeats the test of S3; needs Node.js"]
fn another_server_finds_profiles_in_azure() {
    let Some(store) = Azurite::start() else { return };
    check_profiles_in_bucket(&store.flags(), Some(Azurite::SECRET));
}

#[test]
fn another_server_finds_profiles_in_gcs() {
    let store = Emulator::start(StoreFaults::default());
    check_profiles_in_bucket(&store.flags(), None);
    let is_expected = |key: &String| key.starts_with("a/b/anonymous/") || key.starts_with("a/b/recovery@flamestore/");
    assert!(store.keys().iter().all(is_expected), "{:?}", store.keys());
}

#[test]
fn with_default_settings_acknowledged_profiles_survive_a_lost_disk() {
    let store = Emulator::start(StoreFaults::default());
    let flags = store.flags();
    let flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let mut lost = Server::start(&flags);
    for _ in 0..20 {
        assert_eq!(lost.client().push_folded("shop", now - 60, "main 1\n").expect("an answer").0, 200);
    }
    // On a starved machine, an upload can be late.
    let metrics = lost.client().get("/metrics").expect("the metrics");
    let from_disk = metrics.lines().find_map(|line| line.strip_prefix("flamestore_wal_acknowledged_from_disk_total "));
    let from_disk: i64 = from_disk.expect("the counter").parse().expect("a number");
    lost.kill();
    let found = Server::start(&flags).client().cpu("{}", now - 600, now + 60).total / 10_000_000;
    assert!(from_disk < 20 && (20 - from_disk..=20).contains(&found), "{found} found, {from_disk} from the disk");
}

#[test]
fn the_server_warns_if_the_copy_of_the_log_is_billed_after_its_deletion() {
    let store = Emulator::start(StoreFaults { keeps_deleted: true, ..StoreFaults::default() });
    let flags = store.flags();
    for (mode, warns) in [("-ingester.log-copy=async", true), ("-ingester.log-copy=none", false)] {
        let server = Server::start(&flags.iter().map(String::as_str).chain([mode]).collect::<Vec<_>>());
        assert_eq!(server.log().contains("is billed after its deletion"), warns, "{}", server.log());
    }
}
