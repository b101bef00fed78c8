//! Clusters with a member that is older than the previous release. That member is a node of gossip in the test.

use std::sync::Arc;

use flamestore_clock::{Clock, SeededRng, SystemClock};
use flamestore_config::{LoadContext, Loaded, load};
use flamestore_ring::{Gossip, MIN_PROTOCOL, MemberState, Role, SwimGossip};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::until;
use tempfile::tempdir;
use tokio::runtime::Runtime;

use super::support::{is, metric, now, total};

/// The first process joins nobody, so with all roles it would be standalone.
const ROLES: &str = "distributor,ingester,querier,query-frontend,store-gateway";
const STEP: &str = "upgrade all processes to 0.7 first, or stop all of them";

/// Announces a process with all roles, at an address that takes no calls.
fn announce(runtime: &Runtime, version: &str, protocol: u32, join: &[String]) -> Arc<SwimGossip> {
    let mut flags = vec![
        format!("-memberlist.cluster-label=test-{}", std::process::id()),
        "-memberlist.bind-addr=127.0.0.1".to_owned(),
        "-memberlist.bind-port=0".to_owned(),
    ];
    flags.extend(join.iter().map(|address| format!("-memberlist.join={address}")));
    let Ok(Loaded::Run(config)) = load(&flags, &LoadContext::of_process("test")) else { panic!("{flags:?}") };
    let clock = Arc::new(SystemClock::default());
    let member = flamestore_ring::Member {
        id: format!("of-{version}"),
        roles: Role::ALL.into(),
        grpc_address: "not an address".into(),
        state: MemberState::Active,
        started_ms: clock.now_millis(),
        version: version.into(),
        protocol,
        ..Default::default()
    };
    runtime.block_on(async {
        let rng = SeededRng::from_system();
        let gossip = SwimGossip::start(&config.memberlist, &config.ring, None, clock, &rng).await.unwrap();
        gossip.publish(member).await;
        gossip
    })
}

fn join(node: &SwimGossip) -> Vec<String> {
    vec![format!("-memberlist.join={}", node.address())]
}

#[test]
fn an_old_process_gets_no_work_and_prevents_no_start() {
    let dir = tempdir().unwrap();
    let mut flags = shared_directory(dir.path());
    // The old ingester has no record in the bucket, so the others would remove it after each of its heartbeats.
    flags.push("-ingester.unregister-on-shutdown=false".into());
    let first = [Member::start("first", ROLES, &flags, &[])];
    let runtime = Runtime::new().unwrap();
    let _old = announce(&runtime, "0.6.0", MIN_PROTOCOL - 1, &[first[0].gossip()]);
    first[0].server.wait_for_log("of-0.6.0 runs version 0.6.0");
    assert!(first[0].server.log().contains(STEP));

    let second = Member::start("second", ROLES, &flags, &first);
    second.server.wait_for_log(STEP);
    let client = second.server.client();
    for (role, state, count) in [("querier", "ACTIVE", 2), ("ingester", "ACTIVE", 2), ("ingester", "Unhealthy", 1)] {
        let name = format!(r#"pyroscope_ring_members{{name="{role}",state="{state}""#);
        until(&name, || is(count, metric(&client, &name)));
    }
    assert_eq!(client.push_folded("shop", now(), "main 1\n").unwrap().0, 200);
    assert_eq!(total(&first[0].server.client(), "shop"), Ok(1));
}

#[test]
fn a_process_starts_only_when_the_upgrade_to_the_previous_release_is_finished() {
    let dir = tempdir().unwrap();
    let mut new = Member::start("new", "all", &shared_directory(dir.path()), &[]);
    new.server.stop();
    let runtime = Runtime::new().unwrap();
    let old = announce(&runtime, "0.6.0", MIN_PROTOCOL - 1, &[]);
    let log = new.fail_to_start(&join(&old), &[]);
    assert!(log.contains("cannot join the cluster") && log.contains(STEP), "{log}");

    let previous = announce(&runtime, "0.7.0", MIN_PROTOCOL, &[old.address().to_string()]);
    let knows_old = || previous.members().iter().any(|member| member.id == "of-0.6.0");
    until("the old member", || is(1, Ok(knows_old().into())));
    let log = new.fail_to_start(&join(&previous), &[]);
    assert!(log.contains("of-0.6.0 runs version 0.6.0"), "{log}");

    runtime.block_on(old.leave());
    until("its departure", || is(0, Ok(knows_old().into())));
    new.start_again(&[previous.address().to_string()]);
    let name = r#"pyroscope_ring_members{name="querier",state="ACTIVE""#;
    until("both queriers", || is(2, metric(&new.server.client(), name)));
}
