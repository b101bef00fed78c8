//! One process fails, and the answers do not show it.

use std::process::Command;
use std::time::Duration;

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::programs::binary;
use flamestore_tests::run::run;
use flamestore_tests::{Client, tools, until};
use tempfile::{TempDir, tempdir};

use super::support::{metric, now, push, start_with_ingesters, total};

const SERVICES: i64 = 12;

/// Returns two ingesters with unflushed profiles, and a process with the other roles.
fn start(log_copy: &str) -> (TempDir, Vec<Member>, Client) {
    let dir = tempdir().unwrap();
    let mut flags = shared_directory(dir.path());
    // A query must not wait long for a paused ingester.
    flags.extend([format!("-ingester.log-copy={log_copy}"), "-querier.timeout=1m".into()]);
    let mut members = start_with_ingesters(2, &flags);
    let front = members[2].server.client();
    (0..SERVICES).for_each(|n| push(&front, &format!("service-{n}"), 1));
    members[..2].sort_by_cached_key(|member| until("the metrics", || profiles_of(member)));
    members[..2].reverse();
    (dir, members, front)
}

fn profiles_of(ingester: &Member) -> Result<i64, String> {
    metric(&ingester.server.client(), "flamestore_wal_records_total")
}

fn samples(front: &Client) -> (i64, Option<String>) {
    let (flame, missing) = front.found_cpu("{}", now() - 3600, now() + 1).unwrap();
    (flame.total / 10_000_000, missing)
}

#[test]
fn the_first_query_after_a_pause_or_a_crash_is_complete_without_a_takeover() {
    let (_dir, mut members, front) = start("sync");
    members[0].signal("STOP");
    assert_eq!(samples(&front), (SERVICES, None));
    members[0].signal("CONT");
    (0..SERVICES).for_each(|n| push(&front, &format!("service-{n}"), 10));
    members[0].server.kill();
    assert_eq!(samples(&front), (11 * SERVICES, None));
    let seed = [members[2].gossip()];
    members[0].start_again(&seed);
    assert_eq!(samples(&front), (11 * SERVICES, None));
    let stand_in = members[1].server.client();
    assert!(metric(&stand_in, "flamestore_wal_stand_in_reads_total").unwrap() >= 2);
    assert_eq!(metric(&stand_in, "flamestore_wal_takeovers_total"), Ok(0));
}

#[test]
fn an_answer_from_an_async_copy_is_marked() {
    let (_dir, mut members, front) = start("async");
    members[0].signal("STOP");
    let (_, missing) = samples(&front);
    assert!(missing.as_ref().is_some_and(|it| it.contains("the newest profiles of ingester")), "{missing:?}");
    members[0].signal("CONT");
    until("a complete answer", || total(&front, "service-0"));
    members[0].server.kill();
    assert_eq!(front.whole_cpu("{}", now() - 7200, now() - 3600).map(|flame| flame.total), Ok(0));
}

#[test]
#[ignore = "long: takes over a minute; needs Go and versitygw"]
fn no_push_and_no_query_fails_while_one_process_is_killed_paused_or_cut_off() {
    if !tools::have("Go", "go", &["version"]) || !tools::have("versitygw", "versitygw", &["--version"]) {
        return;
    }
    let mut bench = Command::new("go");
    bench.args(["run", "-buildvcs=false", ".", "faults", "-short", "-alerts", "none", "-binary"]).arg(binary());
    run(bench.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/bench")), Duration::from_secs(900));
}
