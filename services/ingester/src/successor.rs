//! Decides which ingesters this one takes over.
//!
//! | the other ingester does not respond, and | with a copy of its log | without one |
//! |---|---|---|
//! | its log is fenced, because it was forgotten or a takeover was interrupted | at once | at once |
//! | this process has replaced it: same name and data folder, but another disk | at once | when it is unhealthy |
//! | otherwise | when it is unhealthy | never: its disk may come back |

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_engine::Engine;
use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, WriterRecord};
use flamestore_ring::{Member, Role, key};
use flamestore_server::{Context, silent_member};

use crate::lookups::Lookups;

const INTERVAL: Duration = Duration::from_secs(1);
/// Delay before an ingester is considered again that this one may not or cannot take over.
const RECHECK: Duration = Duration::from_secs(10);
/// Delay of each further successor after the first one in the ring, which may itself be unable to work.
const BACKUP_DELAY: Duration = Duration::from_secs(20);

pub(crate) struct Successor {
    pub(crate) context: Arc<Context>,
    pub(crate) engine: Arc<Engine>,
    pub(crate) lookups: Arc<Lookups>,
    pub(crate) bucket: Bucket,
    /// Describes this process.
    pub(crate) me: WriterRecord,
}

/// An ingester that may be gone. Times are monotonic.
struct Candidate {
    since_nanos: u64,
    checked_nanos: Option<u64>,
}

impl Successor {
    /// Takes over the logs of earlier standalone processes on the bucket. Call this before the store starts.
    pub(crate) async fn take_over_standalone(&self) -> Result<(), Fault> {
        for name in WriterRecord::names(&self.bucket).await?.iter().filter(|name| **name != self.me.name) {
            if let Some(writer) = WriterRecord::read(&self.bucket, name).await?.filter(|writer| writer.is_standalone) {
                self.take_over(&writer).await?;
            }
        }
        Ok(())
    }

    /// Watches the other ingesters of a cluster until the future is dropped.
    pub(crate) async fn run(&self) {
        let Context { cluster, clock, .. } = &*self.context;
        let (mut changes, mut candidates) = (cluster.gossip().changed(), HashMap::<String, Candidate>::new());
        let (mut recorded, started_ms) = (None, self.context.me().started_ms);
        loop {
            if changes.has_changed().unwrap_or(false) || recorded.is_none() {
                changes.mark_unchanged();
                recorded = WriterRecord::names(&self.bucket).await.ok();
            }
            let members = cluster.members();
            let member = |name: &str| members.iter().find(|member| member.id == name);
            let is_silent = |member: &Member| !cluster.is_healthy(member) || member.heartbeat_ms < started_ms;
            let silent = members.iter().filter(|member| member.has(Role::Ingester) && is_silent(member));
            let unknown = recorded.iter().flatten().filter(|name| member(name).is_none());
            let names: Vec<String> = silent.map(|member| &member.id).chain(unknown).cloned().collect();
            candidates.retain(|name, _| names.contains(name));
            for name in names.into_iter().filter(|name| *name != self.me.name) {
                let now = clock.monotonic_nanos();
                let candidate =
                    candidates.entry(name.clone()).or_insert(Candidate { since_nanos: now, checked_nanos: None });
                if candidate.checked_nanos.is_some_and(|checked| clock.since(checked) < RECHECK) {
                    continue;
                }
                candidate.checked_nanos = Some(now);
                match self.consider(&name, member(&name), clock.since(candidate.since_nanos)).await {
                    Ok(true) => {}
                    Ok(false) => recorded.iter_mut().for_each(|recorded| recorded.retain(|other| *other != name)),
                    Err(fault) => tracing::warn!(ingester = name, %fault, "cannot take over an ingester; will retry"),
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Takes over an ingester if that is due. `watched` is the time for which this process has missed it. Returns
    /// whether the ingester still has a record.
    async fn consider(&self, name: &str, member: Option<&Member>, watched: Duration) -> Result<bool, Fault> {
        let Context { cluster, config, peers, .. } = &*self.context;
        let Some(writer) = WriterRecord::read(&self.bucket, name).await? else { return Ok(false) };
        let heard = member.filter(|member| member.heartbeat_ms > 0);
        let overdue =
            heard.map_or(watched, |member| cluster.silence(member)).checked_sub(config.ring.heartbeat_timeout);
        let is_replaced = (&writer.process, &writer.data_dir) == (&self.me.process, &self.me.data_dir)
            && heard.is_none_or(|member| member.heartbeat_ms < self.context.me().started_ms);
        let ring = cluster.ring(Role::Ingester);
        let rank =
            ring.owners(key(&[name])).filter(|other| other.id != name).position(|other| other.id == self.me.name);
        let delay = BACKUP_DELAY * rank.map_or(1, |rank| rank as u32);
        let is_due = match (is_replaced, writer.has_copy) {
            (true, true) => true,
            (true, false) => overdue.is_some(),
            (false, has_copy) => has_copy && overdue.is_some_and(|overdue| overdue >= delay),
        };
        if !is_due {
            let folder = LogFolder::new(self.bucket.clone(), name, writer.generation);
            if watched < delay || !folder.last().await?.1.is_fence {
                return Ok(true);
            }
        }
        // Gossip may fail while calls work. An ingester that responds to them is left alone.
        if peers.of(heard.unwrap_or(&silent_member(&writer))).probe(false).await.is_ok() {
            return Ok(true);
        }
        self.take_over(&writer).await?;
        cluster.gossip().forget(name).await;
        Ok(false)
    }

    async fn take_over(&self, writer: &WriterRecord) -> Result<(), Fault> {
        let Context { clock, metrics, .. } = &*self.context;
        let started = clock.monotonic_nanos();
        let profiles = Box::pin(self.engine.take_over(writer)).await?;
        self.lookups.reload_absent();
        if writer.has_copy {
            metrics.wal.takeovers_total.inc();
            let seconds = clock.since(started).as_secs_f64();
            tracing::info!(ingester = writer.name, profiles, seconds, "took over the log of an ingester from its copy");
        } else {
            metrics.wal.lost_total.inc();
            tracing::error!(
                ingester = writer.name,
                "retired an ingester that was replaced without its disk: its unflushed profiles are lost (see ingester.log_copy)"
            );
        }
        Ok(())
    }
}
