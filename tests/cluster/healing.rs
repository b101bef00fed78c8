//! Failures that end without an operator.

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Server, until};
use tempfile::tempdir;

use super::support::{is, metric, now, total};

/// Starts a process that panics once at a fail point.
fn start_panicking(fail_point: &str, flags: &[String]) -> Member {
    Member::start_with("first", "store-gateway", flags, &[("FAILPOINTS", format!("{fail_point}=1*panic"))], &[])
}

fn members(at: &Member, role: &str) -> Result<i64, String> {
    metric(&at.server.client(), &format!("pyroscope_ring_members{{name=\"{role}\""))
}

#[test]
fn gossip_starts_again_after_a_panic() {
    let dir = tempdir().unwrap();
    let flags = [shared_directory(dir.path()), vec!["-memberlist.pullpush-interval=24h".into()]].concat();
    let first = [start_panicking("gossip-message", &flags)];
    let mut second = Member::start_with("second", "compactor", &flags, &[], &first);
    first[0].server.wait_for_log("panicked");
    // Only the task that has panicked receives heartbeats.
    let panicked_at = now();
    until("a later heartbeat", || {
        let name = r#"pyroscope_ring_oldest_member_timestamp{name="compactor",state="ACTIVE""#;
        let heard_at = metric(&first[0].server.client(), name)?;
        if heard_at > panicked_at + 3 { Ok(()) } else { Err(format!("the last one is of {heard_at}")) }
    });
    first[0].server.wait_for_log("restarted the gossip protocol");
    second.server.stop();
    until("the departure", || is(0, members(&first[0], "compactor")));
}

#[test]
fn a_process_stops_in_order_if_gossip_cannot_start_again() {
    let dir = tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let mut first = [start_panicking("gossip-socket", &flags)];
    let _second = Member::start_with("second", "compactor", &flags, &[], &first);
    let server = &mut first[0].server;
    until("the end", || if server.has_ended() { Ok(()) } else { Err(server.log()) });
    let log = server.log();
    assert!(log.contains("stopping") && log.contains("gossip no longer reads its port"), "{log}");
}

#[test]
fn the_ports_and_the_log_work_after_a_panic() {
    let server = Server::start_with(&[], &[("FAILPOINTS", "accept=2*panic;wal-before-write=1*panic")]);
    let client = server.client();
    let push = || client.push_folded("shop", now(), "main 1\n").map(|(status, _)| i64::from(status));
    assert_eq!(push(), Ok(503));
    until("a stored push", || is(200, push()));
    assert_eq!(total(&client, "shop"), Ok(1));
}

#[test]
fn an_ingester_that_ends_after_its_last_flush_without_leaving_is_removed() {
    let dir = tempdir().unwrap();
    let mut flags = shared_directory(dir.path());
    flags.extend(["-ring.heartbeat-timeout=3s", "-ingester.heartbeat-period=500ms"].map(String::from));
    let first = [Member::start_with("first", "ingester", &flags, &[], &[])];
    flags.push("-ingester.unregister-on-shutdown=false".into());
    let mut second = Member::start_with("second", "ingester", &flags, &[], &first);
    until("both ingesters", || is(2, members(&first[0], "ingester")));
    second.server.stop();
    until("the removal", || is(1, members(&first[0], "ingester")));
}
