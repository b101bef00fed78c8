//! The bucket loses single requests, is slow, or is away.

use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::Verdict;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::cluster::{Cluster, Member, SYNC, until};
use super::run;
use crate::environment::Condition;
use crate::model::Profile;
use crate::process::{INGESTER, SINGLE};

fn set_all<'a>(members: impl IntoIterator<Item = &'a Member>, condition: Condition) {
    members.into_iter().for_each(|member| member.process.set(condition, false));
}

#[test]
fn no_push_fails_or_waits_for_five_seconds_if_the_bucket_loses_one_request_in_a_hundred() {
    run(async |cluster| {
        cluster.world.hedges.store(true, Ordering::Relaxed);
        cluster.flags.push("-ingester.max-head-age=30s".into());
        if cluster.world.seed.is_multiple_of(2) {
            cluster.flags.push(SYNC.into());
        }
        let mut profiles = vec![cluster.profile(0)];
        let ([ingester, other], front) = cluster.start_with(&profiles[0]).await;
        set_all([&ingester, &other, &front], Condition { bucket_loses_one_in: 100, ..Condition::default() });

        let mut pushes = JoinSet::new();
        for _ in 0..180 {
            sleep(Duration::from_millis(600)).await;
            let profile = cluster.profile(0);
            profiles.push(profile.clone());
            let client = front.client();
            pushes.spawn(async move { client.push(&[profile], Duration::from_secs(5)).await });
        }
        for reply in pushes.join_all().await {
            assert_eq!(reply.status, 200, "{reply:?}");
        }
        let losses = ingester.process.machine.losses.lock().clone();
        for verdict in [Verdict::LoseRequest, Verdict::LoseResponse] {
            assert!(losses.contains(&(BucketOperation::PutCreate, verdict)), "{losses:?}");
        }
        front.whole_answer().await.assert_exact(&Vec::from_iter(&profiles));
    });
}

/// Starts each role in processes of its own, and stores one profile in a block and one in memory. The query-frontend is the last
/// member, and the distributor the one before.
async fn start_roles(cluster: &mut Cluster) -> (Vec<Member>, [Profile; 2]) {
    cluster.world.hedges.store(true, Ordering::Relaxed);
    let mut members = Vec::new();
    for (target, count) in
        [(INGESTER, 1), ("store-gateway", 3), ("querier", 3), ("distributor", 1), ("query-frontend", 1)]
    {
        for _ in 0..count {
            members.push(cluster.add(target).await);
        }
    }
    let distributor = &members[members.len() - 2];
    let flushed = cluster.profile(0);
    distributor.push(&flushed).await;
    members[0].flush().await;
    let in_memory = cluster.profile(0);
    distributor.push(&in_memory).await;
    sleep(Duration::from_secs(5)).await;
    (members, [flushed, in_memory])
}

#[test]
fn the_first_query_of_an_outage_fails_or_is_marked_within_ten_seconds() {
    run(async |cluster| {
        let (members, [flushed, in_memory]) = start_roles(cluster).await;
        let frontend = members.last().unwrap();
        // With a known index, queriers also ask the store-gateways. A query of earlier times leaves their caches empty.
        let knows_index = cluster.world.seed.is_multiple_of(2);
        if knows_index {
            for _ in 0..9 {
                frontend.query_until(flushed.time_nanos / 1_000_000 - 3_600_000).await.assert_exact(&[]);
            }
        }
        set_all(&members, Condition { bucket_loses_one_in: 1, ..Condition::default() });

        let answer = frontend.query_within(Duration::from_secs(10)).await;
        if knows_index {
            assert_eq!((answer.reply.status, answer.reply.missing.as_deref()), (200, Some("bucket")), "{answer:?}");
            assert!(answer.counts.contains_key(&in_memory.number), "{answer:?}");
        } else {
            assert_eq!(answer.reply.status, 503, "{answer:?}");
            assert!(String::from_utf8_lossy(&answer.reply.body).contains("bucket-failing"), "{answer:?}");
        }
        until("a member without its bucket", async || frontend.client().members_without_bucket().await > 0).await;

        set_all(&members, Condition::default());
        frontend.whole_answer().await.assert_exact(&[&flushed, &in_memory]);
        until("the return of the bucket", async || frontend.client().members_without_bucket().await == 0).await;
    });
}

#[test]
fn a_single_process_marks_the_first_query_of_an_outage_within_ten_seconds() {
    run(async |cluster| {
        cluster.world.hedges.store(true, Ordering::Relaxed);
        let mut single = cluster.add(SINGLE).await;
        single.push(&cluster.profile(0)).await;
        single.flush().await;
        // A block comes from a flush, or from the index.
        if cluster.world.seed.is_multiple_of(2) {
            single = cluster.start(single.kill()).await;
        }
        single.push(&cluster.profile(0)).await;
        set_all([&single], Condition { bucket_loses_one_in: 1, ..Condition::default() });
        let answer = single.query_within(Duration::from_secs(10)).await;
        assert_eq!((answer.reply.status, answer.reply.missing.as_deref()), (200, Some("bucket")), "{answer:?}");
    });
}

#[test]
fn a_bucket_with_a_latency_of_three_seconds_serves_queries_and_no_member_is_blamed_for_it() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let (members, [flushed, in_memory]) = start_roles(cluster).await;
        let [.., distributor, frontend] = &members[..] else { unreachable!() };
        set_all(&members, Condition { bucket_delay: Duration::from_secs(3), ..Condition::default() });
        frontend.query_within(Duration::from_secs(60)).await.assert_exact(&[&flushed, &in_memory]);

        // The first push of a tenant needs several requests in a row.
        let first = Profile { tenant: 1, ..cluster.profile(0) };
        let reply = distributor.client().push(&[first], Duration::from_secs(60)).await;
        assert!(
            reply.status == 503 && String::from_utf8_lossy(&reply.body).contains("the bucket is slow"),
            "{reply:?}"
        );
        for _ in 0..20 {
            assert_eq!(frontend.client().members_without_bucket().await, 0);
            sleep(Duration::from_millis(500)).await;
        }
    });
}
