//! A member with a fault of its own steps back, and small faults do not stop a restart.

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::until;

use super::support::{push, start_with_ingesters, total};

#[test]
fn a_cut_off_ingester_is_not_ready_and_takes_nobody_over() {
    let dir = tempfile::tempdir().unwrap();
    let own = ["-ingester.log-copy=async", "-ingester.heartbeat-period=500ms", "-ring.heartbeat-timeout=6s"];
    let flags = [shared_directory(dir.path()), own.map(String::from).to_vec()].concat();
    let mut members = start_with_ingesters(3, &flags);
    let seed = [members[3].gossip()];
    members[0].server.kill();
    // The others then ignore its gossip.
    members[0].add_flags(&["-memberlist.cluster-label=cut-off".into()]);
    members[0].start_again(&seed);
    // The others are idle, so their logs gain no records.
    until("the withdrawal", || match members[0].server.client().try_get("/ready")? {
        (503, text) if text.contains("whose ingesters still write to the bucket") => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert!(members.iter().all(|member| !member.server.log().contains("took over the log")));
    let listed = crate::flamectl::run(&members[0].server, &["members"]).text().to_owned();
    assert!(listed.lines().any(|line| line.starts_with("ingester-0") && line.contains(" withdrawn ")), "{listed}");
    assert!(members[1..].iter().all(|member| member.server.client().get("/ready").is_ok()));
}

#[test]
fn members_restore_a_deleted_bucket_id_for_a_process_that_starts() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let members = start_with_ingesters(1, &flags);
    push(&members[1].server.client(), "api", 5);
    let file = dir.path().join("recovery@flamestore/bucket-id");
    let id = std::fs::read(&file).unwrap();
    std::fs::remove_file(&file).unwrap();
    let late = Member::start("front-1", "query-frontend,querier,store-gateway", &flags, &members);
    assert_eq!(std::fs::read(&file).unwrap(), id);
    assert_eq!(until("an answer", || total(&late.server.client(), "api")), 5);
}
