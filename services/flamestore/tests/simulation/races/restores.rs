//! The bucket is restored under running processes.

use super::cluster::{Cluster, SYNC, TENANT};
use super::run;
use crate::process::{FRONT, INGESTER};

/// Returns the number of the last snapshot of the tenant's index.
async fn last_snapshot(cluster: &Cluster) -> u64 {
    let folder = format!("tenant-{TENANT}/index/");
    let number = |key: &String| key.strip_prefix(&folder)?.split('.').next()?.parse().ok();
    cluster.keys().await.iter().filter_map(number).max().unwrap()
}

#[test]
fn a_querier_with_a_snapshot_from_before_a_restore_sees_later_profiles() {
    run(async |cluster| {
        cluster.flags.push(SYNC.into());
        let ingester = cluster.add(INGESTER).await;
        let front = cluster.add(FRONT).await;
        let restored = cluster.profile(0);
        front.push(&restored).await;
        ingester.flush().await;
        cluster.world.store.until_quiet().await;
        let backup = cluster.world.store.backup().await;

        // Profiles of another time raise the number of the snapshot, but queries do not miss their blocks.
        for _ in 0..6 {
            let mut lost = cluster.profile(0);
            lost.time_nanos += 300_000_000_000;
            front.push(&lost).await;
            ingester.flush().await;
        }
        cluster.world.store.until_quiet().await;
        let cached = last_snapshot(cluster).await;
        let until_ms = cluster.world.clock.now_millis() + 60_000;
        front.query_until(until_ms).await.assert_exact(&[&restored]);

        cluster.world.store.restore(backup).await;
        let later = cluster.profile(0);
        front.push(&later).await;
        ingester.flush().await;
        // The querier finds no successor of its snapshot, and the ingester cannot tell by the number that it is outdated.
        assert!(last_snapshot(cluster).await < cached);

        let reads = front.process.machine.responses("Read");
        front.query_until(until_ms).await.assert_exact(&[&restored, &later]);
        let reads = front.process.machine.responses("Read") - reads;
        assert_eq!(reads, 2, "the ingester must refuse the old snapshot, and then answer for the new one");
    });
}
