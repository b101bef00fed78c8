//! A distributor has a wrong clock, and senders still have connections to it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;

use super::cluster::{Member, until};
use super::run;
use crate::model::Profile;
use crate::process::INGESTER;

/// Returns the status of a push, and whether it ends the connection.
async fn push(distributor: &Member, profile: Profile) -> (u16, bool) {
    let reply = distributor.client().push(&[profile], Duration::from_secs(10)).await;
    (reply.status, reply.closes_connection)
}

#[test]
fn a_distributor_with_a_wrong_clock_sends_its_clients_to_another_one_and_works_as_far_as_it_can_without_one() {
    run(async |cluster| {
        let _ingesters = [cluster.add(INGESTER).await, cluster.add(INGESTER).await];
        let wrong = cluster.add("distributor").await;
        let set_ahead = async |seconds: i64| {
            wrong.process.machine.clock.ahead_secs.store(seconds, Ordering::Relaxed);
            sleep(Duration::from_secs(5)).await;
        };
        let old = cluster.profile(0);
        let old = Profile { time_nanos: old.time_nanos - 7_200_000_000_000, ..old };
        assert_eq!(push(&wrong, old).await, (400, false));

        set_ahead(7200).await;
        assert_eq!(push(&wrong, cluster.profile(0)).await, (503, true));
        set_ahead(300).await;
        until("the withdrawal", async || wrong.process.context.me().is_withdrawn).await;
        assert_eq!(push(&wrong, cluster.profile(0)).await, (200, false));

        let right = cluster.add("distributor").await;
        sleep(Duration::from_secs(5)).await;
        assert_eq!(push(&wrong, cluster.profile(0)).await, (503, true));
        assert_eq!(push(&right, cluster.profile(0)).await, (200, false));
        set_ahead(0).await;
        assert_eq!(push(&wrong, cluster.profile(0)).await, (200, false));
    });
}
