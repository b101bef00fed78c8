//! Tests that the server rejects object stores without the necessary guarantees or permissions.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;
use std::time::Duration;

use flamestore_model::{Fault, Kind};
use flamestore_objstore::{gcs, s3, self_test};
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::programs::binary;
use flamestore_tests::server::LOOPBACK;
use flamestore_tests::stores::emulator::Right;
use flamestore_tests::stores::{BUCKET, Emulator, StoreFaults};
use flamestore_tests::tools;

use super::promises::wait;

/// Runs the self-test on a store with simulated faults. Returns the error, and its message with all causes.
fn refused(faults: StoreFaults) -> (Fault, String) {
    let server = Emulator::start(faults);
    let bucket = s3::open(&server.s3(), "p", &|_| None).expect("a bucket");
    let fault = wait(self_test::run(&bucket, 1)).expect_err("the self-test fails");
    let told = format!("{fault} {fault:?}");
    if faults.forbids != Some(Right::Delete) && !faults.deletes_nothing {
        assert!(server.keys().is_empty(), "{:?} was not deleted after {fault}", server.keys());
    }
    (fault, told)
}

#[test]
fn errors_name_the_missing_guarantee() {
    let normal = StoreFaults::default();
    for (faults, words) in [
        (StoreFaults { ignores_conditions: true, ..normal }, "If-None-Match"),
        (StoreFaults { refuses_conditions: true, ..normal }, "If-None-Match"),
        (StoreFaults { ignores_ranges: true, ..normal }, "Range header"),
        (StoreFaults { lists_nothing: true, ..normal }, "does not list an object that was just written"),
        (StoreFaults { deletes_nothing: true, ..normal }, "still has a deleted object"),
        (StoreFaults { keeps_the_first: true, ..normal }, "reads must see the last write"),
    ] {
        let (fault, told) = refused(faults);
        assert!(told.contains(words), "{faults:?}: {told}");
        assert_eq!(fault.kind, Kind::Invalid, "{faults:?}: {told}");
    }
}

#[test]
fn errors_name_the_missing_permission() {
    for (right, words) in [
        (Right::Write, "s3:PutObject"),
        (Right::Read, "s3:GetObject"),
        (Right::List, "s3:ListBucket"),
        (Right::Delete, "s3:DeleteObject"),
        (Right::Parts, "storage.multipartUploads.create"),
    ] {
        let (fault, told) = refused(StoreFaults { forbids: Some(right), ..StoreFaults::default() });
        assert!(fault.message.contains(words), "{right:?}: {told}");
        assert_eq!(fault.kind, Kind::Invalid, "{right:?}: {told}");
    }
}

#[test]
fn a_missing_bucket_is_reported() {
    let server = Emulator::start(StoreFaults::default());
    let settings = gcs::GcsSettings { bucket: "elsewhere".into(), ..server.gcs() };
    let bucket = gcs::open(&settings, "", &|_| None).expect("a bucket");
    let fault = wait(self_test::run(&bucket, 1)).expect_err("the bucket does not exist");
    assert!(fault.message.contains("the bucket or container does not exist"), "{fault}");
}

#[test]
#[ignore = "needs root and setpriv"]
fn a_read_only_storage_directory_ends_the_start_without_retries() {
    let obey_permissions = ["--bounding-set=-dac_override", "--inh-caps=-dac_override"];
    if !tools::have("root and setpriv", "setpriv", &[&obey_permissions[..], &["true"]].concat()) {
        return;
    }
    let dir = tempfile::tempdir().expect("a directory");
    fs::create_dir(dir.path().join("bucket")).expect("a directory");
    fs::set_permissions(dir.path().join("bucket"), fs::Permissions::from_mode(0o555)).expect("permissions");
    let mut command = Command::new("setpriv");
    command.args(obey_permissions).arg(binary()).current_dir(dir.path()).args(LOOPBACK);
    let ran = command.arg("-storage.filesystem.dir=bucket").output().expect("it runs");
    let log = String::from_utf8_lossy(&ran.stderr);
    assert!(log.contains("cannot write to the storage directory bucket") && !log.contains("trying again"), "{log}");
    assert_eq!(ran.status.code(), Some(1));
}

#[test]
fn the_server_exits_with_an_error_without_secrets() {
    let server = Emulator::start(StoreFaults { ignores_conditions: true, ..StoreFaults::default() });
    let dir = tempfile::tempdir().expect("a directory");
    let run = |flags: &[String]| {
        let mut command = Command::new(binary());
        command.args(LOOPBACK).arg(format!("-pyroscopedb.data-path={}", dir.path().display()));
        let ran = command.args(flags).output().expect("it runs");
        assert!(!ran.status.success());
        String::from_utf8_lossy(&ran.stderr).into_owned()
    };
    let said = run(&server.flags());
    assert!(said.contains("x-goog-if-generation-match"), "{said}");

    let secret = "hunter2hunter2";
    let s3 = |more: &[&str]| {
        let mut flags = vec![
            "-storage.backend=s3".to_owned(),
            format!("-storage.s3.endpoint={}", server.s3().endpoint),
            format!("-storage.s3.bucket-name={BUCKET}"),
            format!("-storage.s3.secret-access-key={secret}"),
        ];
        flags.extend(more.iter().map(|f| (*f).to_owned()));
        let said = run(&flags);
        assert!(!said.contains(secret), "{said}");
        said
    };
    assert!(s3(&[]).contains("storage.s3.access_key_id"));
    assert!(s3(&["-storage.s3.sse.type=SSE-C"]).contains("SSE-KMS"));
    let both = ["-storage.s3.force-path-style=true", "-storage.s3.bucket-lookup-type=virtual-hosted"];
    assert!(s3(&both).contains("storage.s3.force_path_style"));
}

#[test]
fn an_unreachable_store_is_reported_with_the_cause() {
    let port = ReservedPort::reserve();
    let nobody = port.addr();
    let server = Emulator::start(StoreFaults::default());
    let settings = s3::S3Settings { endpoint: nobody.to_string(), ..server.s3() };
    let bucket = s3::open(&settings, "", &|_| None).expect("a bucket");
    let tried = wait(async { tokio::time::timeout(Duration::from_secs(60), self_test::run(&bucket, 1)).await });
    let fault = tried.expect("the number of attempts is limited").expect_err("no server listens");
    assert_eq!(fault.kind, Kind::Unavailable, "{fault}");
    assert!(format!("{fault:?}").contains(&nobody.port().to_string()), "{fault:?}");
}
