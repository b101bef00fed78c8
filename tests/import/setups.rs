//! Imports that are killed and repeated, and imports from S3 into a cluster. The tests here use a bucket that they write
//! themselves, and those in `recorded` use buckets of Pyroscope.

use std::fs;
use std::path::Path;

use flamestore_tests::member::shared_directory;
use flamestore_tests::stores::S3;
use flamestore_tests::{Client, Server, files, until};
use tempfile::TempDir;

use super::writer::{v1_block, v2_segment};
use super::{TENANTS, days_ago, fleet, spawn_import, total};
use crate::cluster::support::{at, start_all_roles};
use crate::flamectl::run_at;

const FLAGS: [&str; 3] = [TENANTS, "-retention-period=0", "-querier.sum-gauges=true"];

/// Kills the first import together with the server, and repeats it twice. Calls `check` after each repetition.
pub(super) fn import_after_a_kill(source: &Path, check: impl Fn(&Client)) {
    // The server stores the first request, but does not answer it.
    let mut server = Server::start(&[FLAGS[0], FLAGS[1], "-distributor.ingestion-artificial-delay=5m"]);
    let client = server.client();
    let mut first = spawn_import(&server, source);
    until("a request", || client.get("/metrics")?.find("received_samples_count{").ok_or("none".into()));
    first.kill().unwrap();
    first.wait().unwrap();
    server.kill();
    server.set_flags(FLAGS.map(String::from).into());
    server.start_again();

    let arguments = ["import", "pyroscope", source.to_str().unwrap()];
    run_at(server.client().url(), &arguments, b"").text();
    check(&server.client());
    server.stop();
    server.start_again();
    assert!(run_at(server.client().url(), &arguments, b"").text().contains("imported 0 profiles"));
    check(&server.client());
}

/// Copies a folder to a prefix in S3, and imports it from there. Calls `check` when the ingester has stopped.
pub(super) fn import_from_s3_into_a_cluster(s3: &S3, prefix: &str, folder: &Path, check: impl Fn(&Client)) {
    upload(s3, prefix, folder);
    let own = tempfile::tempdir().unwrap();
    let mut members = start_all_roles(&[shared_directory(own.path()), FLAGS.map(String::from).into()].concat());
    let [writes, reads] = ["distributor", "query-frontend"].map(|role| at(&mut members, role).server.client());
    until("a querier", || reads.clone().tenant("team-a").get("/api/v1/import/times"));

    let source = format!("s3://{}/{prefix}", s3.settings().bucket);
    let flags: Vec<String> = s3.flags().iter().map(|flag| format!("-{flag}")).collect();
    let mut arguments = vec!["import", "pyroscope", &source, "--query-url", reads.url()];
    arguments.extend(flags.iter().map(String::as_str));
    run_at(writes.url(), &arguments, b"").text();
    at(&mut members, "ingester").server.stop();
    check(&reads);
}

fn upload(s3: &S3, prefix: &str, folder: &Path) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let bucket = runtime.block_on(async { flamestore_objstore::s3::open(&s3.settings(), prefix, &|_| None) }).unwrap();
    for file in files(folder) {
        let key = file.strip_prefix(folder).unwrap().to_str().unwrap();
        runtime.block_on(bucket.put(key, fs::read(&file).unwrap().into())).unwrap();
    }
}

/// Writes two days of `team-a`, one in each storage and the first with a replica, and one day of `team-b`.
fn sample() -> TempDir {
    let bucket = tempfile::tempdir().unwrap();
    let replicated = fleet(days_ago(4));
    v1_block(bucket.path(), "team-a", 1, &replicated);
    v1_block(bucket.path(), "team-a", 2, &replicated);
    v2_segment(bucket.path(), "team-a", 3, &fleet(days_ago(3)));
    v2_segment(bucket.path(), "team-b", 4, &fleet(days_ago(3)));
    bucket
}

fn check_sample(client: &Client) {
    let totals = ["team-a", "team-b"].map(|tenant| total(&client.clone().tenant(tenant), "{}"));
    assert_eq!(totals, [440, 220]);
}

#[test]
fn a_killed_import_is_completed_by_the_next_one() {
    import_after_a_kill(sample().path(), check_sample);
}

#[test]
#[ignore = "long: takes 20 seconds; needs versitygw"]
fn a_cluster_imports_a_bucket_from_s3() {
    let Some(s3) = S3::start() else { return };
    import_from_s3_into_a_cluster(&s3, "pyroscope/data", sample().path(), check_sample);
}
