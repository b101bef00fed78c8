//! Refuses the start of a process that uses another bucket or prefix than its cluster. Its profiles would be missing from answers, or
//! its answers would lack those of the others.

use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::{Bucket, is_disk_full};
use flamestore_recovery::{bucket_id, create_bucket_id, restore_bucket_id};
use flamestore_ring::{Member, MemberState, Role};

use crate::context::Context;
use crate::node::TICK;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Maximum wait for the first other member. The first process of a cluster has none.
const JOIN_WAIT: Duration = Duration::from_secs(1);
/// Time in which other processes that are starting may outvote those with another bucket.
const VOTE_WAIT: Duration = Duration::from_secs(10);
/// Time in which the members restore a missing id.
const RESTORE_WAIT: Duration = Duration::from_secs(5);
/// Interval at which ingesters check that the id still exists.
const KEEP_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) fn shared_bucket(context: &Context) -> Option<&Bucket> {
    context.opened_bucket.get().filter(|_| !context.is_standalone)
}

/// Adds the id of the bucket to the record of this process, if it uses a bucket that has one.
pub(crate) async fn identify(context: &Context) -> Result<(), Fault> {
    if let Some(bucket) = shared_bucket(context)
        && let Some(id) = bucket_id(bucket).await?
    {
        context.membership.set_bucket(id);
    }
    Ok(())
}

/// Waits for the member table, gives the bucket an id if it has none, and then checks the bucket.
pub(crate) async fn check_at_start(context: &Context) -> Result<(), Fault> {
    let Some(bucket) = shared_bucket(context) else { return Ok(()) };
    if !context.config.memberlist.join_members.is_empty() {
        let mut changes = context.cluster.gossip().changed();
        // Not `wait_for`: its predicate holds the lock of the channel, and the member table sends under its own lock.
        let joined = async { while context.cluster.members().len() <= 1 && changes.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(JOIN_WAIT, joined).await;
    }
    let started = context.clock.monotonic_nanos();
    // The members restore their id when they see this process. The id appears only if the bucket is theirs.
    while context.me().bucket.is_empty()
        && context.cluster.bucket().is_some()
        && context.clock.since(started) < RESTORE_WAIT
    {
        tokio::time::sleep(TICK).await;
        identify(context).await?;
    }
    if context.me().bucket.is_empty() {
        match create_bucket_id(bucket, &*context.rng).await {
            Err(fault) if is_disk_full(&fault) => {}
            id => context.membership.set_bucket(id?),
        }
    }
    context.membership.announce(MemberState::Joining).await;
    check(context).await
}

/// Writes the id again if it is gone, as after a lifecycle rule or a restore, or if a process that has not found the cluster has
/// written another one in its place. That process finds itself alone with its id, and gets the error.
pub(crate) async fn keep_id(context: &Context) -> Fault {
    let Member { id: name, bucket: id, roles, .. } = context.me();
    let Some(bucket) = shared_bucket(context).filter(|_| !id.is_empty()) else { return std::future::pending().await };
    let mut checked = context.clock.monotonic_nanos();
    loop {
        tokio::time::sleep(TICK).await;
        let is_asking = |member: &Member| {
            member.state == MemberState::Joining && member.bucket.is_empty() && context.cluster.is_heard(member)
        };
        let members = context.cluster.members();
        let is_alone = members.iter().all(|member| member.id == name || member.running_bucket().is_none());
        let is_due = (is_alone || roles.contains(&Role::Ingester)) && context.clock.since(checked) >= KEEP_INTERVAL;
        if !is_due && !members.iter().any(is_asking) {
            continue;
        }
        checked = context.clock.monotonic_nanos();
        // After a failure, the next check tries again.
        let Ok(stored) = bucket_id(bucket).await else { continue };
        if stored.as_ref() == Some(&id) {
            continue;
        }
        if is_alone && stored.is_some() {
            return Fault::unavailable(
                "the bucket has got another id since this process started: start it again, so that it joins the processes that use the bucket",
            );
        }
        if restore_bucket_id(bucket, id.clone()).await.is_ok() {
            tracing::warn!(
                "restored the id of the bucket, which was deleted: check that no lifecycle rule expires its objects"
            );
        }
    }
}

/// Checks the bucket of a process that did not open it at the start. Returns false if no member has told its bucket yet.
pub(crate) async fn check_late(context: &Context) -> Result<bool, Fault> {
    if context.is_standalone || !context.me().bucket.is_empty() {
        return Ok(true);
    }
    let Some(other) = context.cluster.bucket() else { return Ok(false) };
    let own = bucket_id(&context.bucket()?).await?.unwrap_or_else(|| "none".into());
    if own != other {
        return Err(Fault::unavailable(format!(
            "storage.*: this process uses another bucket or prefix (id {own}) than the members of its cluster (id {other}): \
             give it the storage settings of the ingesters"
        )));
    }
    Ok(true)
}

/// Returns when the cluster uses the bucket of this process. Fails if that takes too long.
async fn check(context: &Context) -> Result<(), Fault> {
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
