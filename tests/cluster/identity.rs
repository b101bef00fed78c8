//! Tests that a process with the wrong bucket or with the data folder of another one stays out of a cluster.

use std::fs;

use flamestore_tests::golden::copy;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::until;

use super::support::{is, push, start_with_ingesters, total};

#[test]
fn a_process_with_another_bucket_ends_with_the_reason() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let members = start_with_ingesters(1, &flags);
    let mut other = Member::start("ingester-1", "ingester", &flags, &[]);
    other.server.stop();
    let log = other.fail_to_start(&["-storage.prefix=other".into()], &members);
    assert!(log.contains("uses another bucket or prefix"), "{log}");
    let front = members[1].server.client();
    (0..10).for_each(|_| push(&front, "api", 1));
    until("all profiles", || is(10, total(&front, "api")));
}

#[test]
fn an_ingester_with_a_copy_of_the_folder_of_a_running_one_ends_with_the_reason() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let mut twin = Member::start("ingester-1", "ingester", &flags, &[]);
    twin.server.stop();
    let members = start_with_ingesters(1, &flags);
    let front = members[1].server.client();
    push(&front, "api", 5);
    fs::remove_dir_all(twin.server.local()).unwrap();
    copy(&members[0].server.local(), &twin.server.local(), |_| true);
    let log = twin.fail_to_start(&[], &members);
    assert!(log.contains("is a copy of the data folder of ingester ingester-0"), "{log}");
    push(&front, "api", 2);
    until("both profiles", || is(7, total(&front, "api")));
}
