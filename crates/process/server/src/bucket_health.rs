//! Lets the cluster avoid this process while it cannot use the bucket. It costs no request while the bucket works.

use std::time::Duration;

use flamestore_objstore::Bucket;
use flamestore_recovery::probe_bucket;

use crate::context::Context;
use crate::node::TICK;

/// Time without a successful probe after which the other members are told. A bucket with a latency of 3 s still works.
const ANNOUNCE_AFTER: Duration = Duration::from_secs(5);
/// A probe is replaced after this time, because it would wait longer and longer between its own attempts.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_PAUSE: Duration = Duration::from_secs(1);

/// Works until the future is dropped.
pub(crate) async fn run(context: &Context) {
    if context.is_standalone {
        return std::future::pending().await;
    }
    loop {
        tokio::time::sleep(TICK).await;
        let Some(bucket) = context.opened_bucket.get().filter(|bucket| bucket.is_suspect()) else { continue };
        context.peers.local.set_waiting_for_bucket(true);
        let mut works = std::pin::pin!(until_it_works(bucket));
        if tokio::time::timeout(ANNOUNCE_AFTER, &mut works).await.is_err() {
            tracing::warn!("the bucket does not answer this process: others get its work if they can");
            context.membership.announce_bucket(true).await;
            works.await;
            tracing::info!("this process can use the bucket again");
            context.membership.announce_bucket(false).await;
        }
        context.peers.local.set_waiting_for_bucket(false);
    }
}

async fn until_it_works(bucket: &Bucket) {
    while !matches!(tokio::time::timeout(PROBE_TIMEOUT, probe_bucket(bucket)).await, Ok(Ok(()))) {
        tokio::time::sleep(PROBE_PAUSE).await;
    }
}
