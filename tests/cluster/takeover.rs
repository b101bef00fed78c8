//! Loses ingesters and their disks while clients push. Nobody acts, and every acknowledged profile counts once.

use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::load::Load;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::stores::{Emulator, S3, StoreFaults};
use flamestore_tests::{Server, until};

use super::support::{is, metric, now, push, start_with_ingesters, total};

const PAUSE: Duration = Duration::from_millis(100);
const FLAGS: [&str; 2] = ["-distributor.replication-factor=3", "-ingester.max-head-bytes=300000"];

/// Runs `happen` in a cluster of three ingesters under load, and waits for a takeover and a complete response. All
/// responses until then must be complete or marked. Returns the cluster and its load.
fn recover_from(store: &S3, more_flags: &[&str], happen: impl FnOnce(&mut [Member])) -> (Vec<Member>, Load) {
    let mut flags = store.flags();
    flags.extend(FLAGS.iter().chain(more_flags).map(|flag| (*flag).to_owned()));
    let mut members = start_with_ingesters(3, &flags);
    let front = [members[3].server.client()];
    let load = Load::new();
    let clock = SystemClock::default();
    let running = load.run_with(&front, PAUSE);
    let watching = load.watch(&front);
    load.exceeds(100);
    let started = clock.monotonic_nanos();
    happen(&mut members);
    until("a complete response after a takeover", || {
        std::thread::sleep(PAUSE);
        let has_taken_over = members.iter().any(|member| member.server.log().contains("took over the log"));
        if has_taken_over { total(&front[0], "crash") } else { Err("no takeover".into()) }
    });
    let took = clock.since(started);
    load.exceeds(load.acknowledged() + 20);
    running.end();
    watching.end();
    load.compare(&front[0], "after the takeover");
    println!("complete after {took:.1?}; {} pushes acknowledged, {} refused", load.acknowledged(), load.refused());
    (members, load)
}

/// Returns the position of an ingester that has received profiles.
fn busy(members: &[Member]) -> usize {
    let has_profiles =
        |member: &Member| metric(&member.server.client(), "pyroscope_head_profiles ").is_ok_and(|n| n > 0);
    until("an ingester with profiles", || members[..3].iter().position(has_profiles).ok_or_else(String::new))
}

#[test]
#[ignore = "long: takes a minute; needs versitygw"]
fn another_ingester_takes_over_from_one_whose_disk_is_lost() {
    let Some(store) = S3::start() else { return };
    let (_members, load) =
        recover_from(&store, &[DEFAULT_TIMEOUTS], |members| members[busy(members)].server.lose_disk());
    assert!(load.refused() * 100 < load.acknowledged(), "{} of {}", load.refused(), load.acknowledged());
}

#[test]
#[ignore = "long: waits for over a minute; needs versitygw"]
fn an_ingester_of_a_silent_zone_is_taken_over_and_joins_again() {
    let Some(store) = S3::start() else { return };
    let mut silent = 0;
    let (members, load) = recover_from(&store, &[DEFAULT_TIMEOUTS], |members| {
        silent = busy(members);
        members[silent].signal("STOP");
    });
    let front = [members[3].server.client()];
    let running = load.run_with(&front, PAUSE);
    let watching = load.watch(&front);
    members[silent].signal("CONT");
    members[silent].server.wait_for_log("it joins again");
    until("three ingesters", || is(3, metric(&front[0], r#"pyroscope_ring_members{name="ingester",state="ACTIVE"}"#)));
    load.exceeds(load.acknowledged() + 50);
    running.end();
    watching.end();
    until("each profile once", || load.check(&front[0]));
}

#[test]
#[ignore = "needs versitygw"]
fn ingesters_that_all_lose_their_disks_recover_from_the_bucket() {
    let Some(store) = S3::start() else { return };
    recover_from(&store, &[], |members| {
        let front = [members[3].gossip()];
        members[..3].iter_mut().for_each(|member| member.server.lose_disk());
        members[..3].iter_mut().for_each(|member| member.start_again(&front));
    });
}

#[test]
fn the_takeover_of_an_idle_ingester_with_an_async_copy_leaves_no_loss() {
    let dir = tempfile::tempdir().unwrap();
    let own = ["-ingester.log-copy=async", "-ingester.heartbeat-period=500ms", "-ring.heartbeat-timeout=6s"];
    let mut members = start_with_ingesters(2, &[shared_directory(dir.path()), own.map(String::from).to_vec()].concat());
    let front = members[2].server.client();
    push(&front, "api", 5);
    let has_profile = |member: &Member| metric(&member.server.client(), "pyroscope_head_profiles ") == Ok(1);
    let owner = until("the owner", || members[..2].iter().position(has_profile).ok_or_else(String::new));
    until("the claim that the copy is whole", || {
        let known = members[1 - owner].server.client().get("/memberlist?format=json")?;
        known.contains(r#""copied_lsn":1"#).then_some(()).ok_or(known)
    });
    members[owner].server.lose_disk();
    members[1 - owner].server.wait_for_log("took over the log");
    until("a complete response", || is(5, total(&front, "api")));
    assert_eq!(metric(&members[1 - owner].server.client(), "flamestore_wal_lost_total"), Ok(0));
}

#[test]
fn a_single_process_with_an_async_copy_reports_a_possible_loss() {
    let store = Emulator::start(StoreFaults::default());
    let mut server = Server::start(&store.flags().iter().map(String::as_str).collect::<Vec<_>>());
    push(&server.client(), "api", 5);
    until("the copy", || store.keys().into_iter().find(|key| key.contains("/logs/")).ok_or_else(String::new));
    server.lose_disk();
    server.start_again();
    let (flame, missing) = server.client().found_cpu("{service_name=\"api\"}", now() - 60, now() + 1).unwrap();
    assert_eq!((flame.total, missing.as_deref()), (50_000_000, Some("Some(\"the last profiles of a lost ingester\")")));
    assert_eq!(server.client().whole_cpu("{}", now() - 7200, now() - 3600).map(|flame| flame.total), Ok(0));
}

#[test]
fn a_single_process_recovers_from_a_remote_bucket() {
    let store = Emulator::start(StoreFaults::default());
    let flags = [store.flags(), vec!["-ingester.log-copy=sync".into()]].concat();
    let mut server = Server::start(&flags.iter().map(String::as_str).collect::<Vec<_>>());
    for expected in [5, 10] {
        push(&server.client(), "api", 5);
        server.lose_disk();
        server.start_again();
        assert_eq!(total(&server.client(), "api"), Ok(expected));
    }
}

#[test]
fn without_a_copy_a_replaced_ingester_is_retired_and_the_loss_is_reported_until_it_is_accepted() {
    let dir = tempfile::tempdir().unwrap();
    let timeouts = ["-ingester.heartbeat-period=1s", "-ring.heartbeat-timeout=8s"].map(String::from);
    let mut members = start_with_ingesters(1, &[shared_directory(dir.path()), timeouts.to_vec()].concat());
    let front = members[1].server.client();
    let seed = [members[1].gossip()];
    push(&front, "api", 5);
    members[0].server.lose_disk();
    members[0].start_again(&seed);
    until("the metric", || is(1, metric(&members[0].server.client(), "flamestore_wal_lost_total")));
    members[0].server.wait_for_log("its unflushed profiles are lost");
    until("a response that reports only the loss", || match total(&front, "api") {
        Err(why) if why.contains("Some(\"the last profiles of a lost ingester\")") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(front.whole_cpu("{}", now() - 7200, now() - 3600).map(|flame| flame.total), Ok(0), "another time");
    let losses = front.get("/api/v1/losses").unwrap();
    assert!(losses.contains(r#""kind":"log","name":"ingester-0"#), "{losses}");
    assert_eq!(front.post("/api/v1/losses/accept", "text/plain", &[], b""), Ok((200, losses)));
    assert_eq!(total(&front, "api"), Ok(0));
}
