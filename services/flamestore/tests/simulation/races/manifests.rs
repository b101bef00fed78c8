//! Flushes and queries of a tenant whose earlier days are in manifests.

use std::time::Duration;

use flamestore_compactor::ManifestRules;
use object_store::ObjectStoreExt;
use tokio::time::sleep;

use super::cluster::{Cluster, Member, SYNC, until};
use super::run;
use crate::hold::Request;
use crate::model::Profile;
use crate::process::INGESTER;

const READER: &str = "query-frontend,querier,store-gateway";
const DAY_NANOS: i64 = 86_400_000_000_000;

async fn manifests(cluster: &Cluster) -> Vec<String> {
    cluster.keys().await.into_iter().filter(|key| key.contains("/index/manifests/")).collect()
}

fn old_profile(cluster: &mut Cluster) -> Profile {
    let profile = cluster.profile(0);
    Profile { time_nanos: profile.time_nanos - 3 * DAY_NANOS, ..profile }
}

/// Returns an ingester, a distributor and the profiles of a block in a manifest. No compactor runs afterwards.
async fn with_settled_day(cluster: &mut Cluster) -> (Member, Member, [Profile; 2]) {
    let flags = [SYNC, "-validation.reject-older-than=0", "-compactor.compaction-interval=20s"];
    cluster.flags.extend(flags.map(String::from));
    *cluster.world.manifests.lock() = ManifestRules { min_entries: 1, ..ManifestRules::default() };
    let ingester = cluster.add(INGESTER).await;
    let distributor = cluster.add("distributor").await;
    let old = [old_profile(cluster), old_profile(cluster)];
    for profile in &old {
        distributor.push(profile).await;
        ingester.flush().await;
    }
    let compactor = cluster.add("compactor").await;
    until("the conversion of the index", async || !manifests(cluster).await.is_empty()).await;
    sleep(Duration::from_secs(2)).await;
    compactor.kill();
    (ingester, distributor, old)
}

#[test]
fn a_restart_and_a_flush_need_no_manifest() {
    run(async |cluster| {
        let (ingester, distributor, old) = with_settled_day(cluster).await;
        let new = cluster.profile(0);
        distributor.push(&new).await;
        ingester.flush().await;
        // A process that reads a manifest waits from now on.
        let read = cluster.hold(|request| matches!(request, Request::Get(key) if key.as_ref().contains("/manifests/")));
        let ingester = cluster.start(ingester.kill()).await;
        let newer = cluster.profile(0);
        distributor.push(&newer).await;
        ingester.flush().await;
        drop(read);
        cluster.add(READER).await.whole_answer().await.assert_exact(&[&old[0], &old[1], &new, &newer]);
    });
}

#[test]
fn queries_are_exact_without_the_manifests_until_a_compactor_writes_them_again() {
    run(async |cluster| {
        let (ingester, distributor, old) = with_settled_day(cluster).await;
        for key in manifests(cluster).await {
            cluster.world.store.delete(&key.into()).await.unwrap();
        }
        let reader = cluster.add(READER).await;
        sleep(Duration::from_secs(5)).await;
        reader.query().await.assert_exact(&[&old[0], &old[1]]);
        let new = cluster.profile(0);
        distributor.push(&new).await;
        ingester.flush().await;
        reader.query().await.assert_exact(&[&old[0], &old[1], &new]);

        let _compactor = cluster.add("compactor").await;
        until("the rebuild of the index", async || !manifests(cluster).await.is_empty()).await;
        sleep(Duration::from_secs(2)).await;
        reader.query().await.assert_exact(&[&old[0], &old[1], &new]);
    });
}

#[test]
fn an_answer_is_partial_while_its_manifests_do_not_arrive() {
    run(async |cluster| {
        let (_ingester, _distributor, old) = with_settled_day(cluster).await;
        let read = cluster.hold(|request| matches!(request, Request::Get(key) if key.as_ref().contains("/manifests/")));
        let reader = cluster.add(READER).await;
        sleep(Duration::from_secs(5)).await;
        let answer = reader.query_within(Duration::from_secs(60)).await;
        assert!(answer.reply.missing.as_ref().is_some_and(|missing| missing.contains("bucket")), "{answer:?}");
        drop(read);
        reader.whole_answer().await.assert_exact(&[&old[0], &old[1]]);
    });
}
