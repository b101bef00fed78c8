//! Refuses the start of a process that uses another bucket or prefix than its cluster. Its profiles would be missing from answers, or
//! its answers would lack those of the others.

use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::{Bucket, is_disk_full};
use flamestore_recovery::{bucket_id, create_bucket_id, restore_bucket_id};
use flamestore_ring::{Member, MemberState};

use crate::context::Context;
use crate::node::TICK;

const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time in which other processes that are starting may outvote those with another bucket.
const VOTE_WAIT: Duration = Duration::from_secs(10);
/// Time in which the members restore a missing id.
const RESTORE_WAIT: Duration = Duration::from_secs(5);
/// Time after its start in which a process may still find its cluster.
const LATE_JOIN_WAIT: Duration = Duration::from_secs(60);
/// Interval at which members check the stored id.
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
    context.await_members().await;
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
        match create_bucket_id(bucket, &*context.clock, &*context.rng).await {
            Err(fault) if is_disk_full(&fault) => {}
            id => context.membership.set_bucket(id?),
        }
    }
    context.membership.announce(MemberState::Joining).await;
    check(context).await
}

/// Returns if this process must stop, because it has become ready with the wrong bucket or id.
pub(crate) async fn watch(context: &Context) -> Fault {
    let id = context.me().bucket;
    let Some(bucket) = shared_bucket(context).filter(|_| !id.is_empty()) else { return std::future::pending().await };
    tokio::select! {
        Some(fault) = await_late_cluster(context, &id) => fault,
        fault = keep_id(context, bucket, &id) => fault,
    }
}

/// Completes the check at the start for a process that has found no other member by then.
async fn await_late_cluster(context: &Context, id: &str) -> Option<Fault> {
    let name = context.me().id;
    let started = context.clock.monotonic_nanos();
    let is_alone = || context.cluster.members().iter().all(|it| it.id == name || it.running_bucket().is_none());
    while !context.config.memberlist.join_members.is_empty()
        && is_alone()
        && context.clock.since(started) < LATE_JOIN_WAIT
    {
        if let Some(other) = context.cluster.gossip().foreign_bucket() {
            return Some(wrong_bucket(id, &other, ""));
        }
        tokio::time::sleep(TICK).await;
    }
    None
}

/// Writes the id again if it is gone, as after a lifecycle rule or a restore. If a process that has not found the cluster has
/// written another one in its place, the older id wins, and the processes with the other one get the error.
async fn keep_id(context: &Context, bucket: &Bucket, id: &str) -> Fault {
    let mut checked = context.clock.monotonic_nanos();
    loop {
        tokio::time::sleep(TICK).await;
        let is_asking = |member: &Member| {
            member.state == MemberState::Joining && member.bucket.is_empty() && context.cluster.is_heard(member)
        };
        if context.clock.since(checked) < KEEP_INTERVAL && !context.cluster.members().iter().any(is_asking) {
            continue;
        }
        checked = context.clock.monotonic_nanos();
        // After a failure, the next check tries again.
        let Ok(stored) = bucket_id(bucket).await else { continue };
        match stored.as_deref() {
            Some(stored) if stored == id => {}
            Some(stored) if stored < id => {
                return Fault::unavailable(
                    "the bucket has got its former id back: start this process again, so that it joins the others that use it",
                );
            }
            _ if restore_bucket_id(bucket, id.to_owned()).await.is_ok() => tracing::warn!(
                "restored the id of the bucket, which was deleted: check that no lifecycle rule expires its objects"
            ),
            _ => {}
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
            let example = members.iter().find(|member| member.bucket == other);
            return Err(wrong_bucket(
                &own,
                &other,
                &example.map_or(String::new(), |it| format!(", such as {}", it.id)),
            ));
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
    Ok(())
}

fn wrong_bucket(own: &str, other: &str, example: &str) -> Fault {
    Fault::invalid(format!(
        "storage.*: this process uses another bucket or prefix (id {own}) than the members of its cluster{example} (id {other}): \
         correct its settings, or theirs if these are right; to move to another bucket, copy all objects or stop all processes"
    ))
}
