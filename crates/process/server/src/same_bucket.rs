//! Stops a process that uses another bucket or prefix than its cluster. Its profiles would be missing from answers, or
//! its answers would lack those of the others.

use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::is_disk_full;
use flamestore_recovery::bucket_id;

use crate::context::Context;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum wait for the first other member. The first process of a cluster has none.
const JOIN_WAIT: Duration = Duration::from_secs(1);
/// Time in which other processes that are starting may outvote those with another bucket.
const VOTE_WAIT: Duration = Duration::from_secs(10);

/// Adds the id of the bucket to the record of this process, if it uses one.
pub(crate) async fn identify(context: &Context) -> Result<(), Fault> {
    let Some(bucket) = context.opened_bucket.get().filter(|_| !context.is_standalone) else { return Ok(()) };
    match bucket_id(bucket, &*context.rng).await {
        Err(fault) if is_disk_full(&fault) => Ok(()),
        id => id.map(|id| context.membership.set_bucket(id)),
    }
}

/// Waits for the member table, and then checks the bucket.
pub(crate) async fn check_at_start(context: &Context) -> Result<(), Fault> {
    if !context.me().bucket.is_empty() && !context.config.memberlist.join_members.is_empty() {
        let mut changes = context.cluster.gossip().changed();
        // Not `wait_for`: its predicate holds the lock of the channel, and the member table sends under its own lock.
        let joined = async { while context.cluster.members().len() <= 1 && changes.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(JOIN_WAIT, joined).await;
    }
    check(context).await
}

/// Checks the bucket of a process that did not open it at the start. Returns false if no member has told its bucket yet.
pub(crate) async fn check_late(context: &Context) -> Result<bool, Fault> {
    if context.is_standalone || !context.me().bucket.is_empty() {
        return Ok(true);
    }
    let Some(other) = context.cluster.bucket() else { return Ok(false) };
    let own = bucket_id(&context.bucket()?, &*context.rng).await?;
    if own != other {
        return Err(Fault::unavailable(format!(
            "storage.*: this process uses another bucket or prefix (id {own}) than the members of its cluster (id {other}): \
             give it the storage settings of the ingesters"
        )));
    }
    Ok(true)
}

/// Returns when the cluster uses the bucket of this process. Fails if that takes too long.
pub(crate) async fn check(context: &Context) -> Result<(), Fault> {
    let (own, started) = (context.me().bucket, context.clock.monotonic_nanos());
    while let Some(other) = context.cluster.bucket().filter(|id| !own.is_empty() && *id != own) {
        if context.clock.since(started) >= VOTE_WAIT {
            let members = context.cluster.members();
            let example = members.iter().find(|member| member.bucket == other).map_or("", |member| &member.id);
            return Err(Fault::invalid(format!(
                "storage.*: this process uses another bucket or prefix (id {own}) than the members of its cluster, such as \
                 {example} (id {other}): correct the settings; to move to another bucket, copy all objects or stop all processes"
            )));
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    Ok(())
}
