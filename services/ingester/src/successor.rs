//! Decides which ingesters this one takes over.
//!
//! | the other ingester does not respond, and | with a copy of its log | without one |
//! |---|---|---|
//! | its log is fenced, because it was forgotten or a takeover was interrupted | at once | at once |
//! | this process has replaced it: same name and data folder, but another disk | at once | when it is unhealthy |
//! | otherwise | when it is unhealthy, and its log shows [no sign of life](LogWatch) | never: its disk may come back |

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_engine::{Engine, TakenOver};
use flamestore_model::Fault;
use flamestore_model::time_text::rfc3339;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, LogWatch, WriterRecord, life_interval};
use flamestore_ring::{Member, Role, key};
use flamestore_server::{Context, LossMetrics};

use crate::lookups::Lookups;
use crate::metrics::WalMetrics;

const INTERVAL: Duration = Duration::from_secs(1);
/// Delay of each further successor after the first one in the ring, which may itself be unable to work.
const BACKUP_DELAY: Duration = Duration::from_secs(20);
/// Intervals at which a single process looks for a cluster on its bucket: if it has found one, and if not.
const RECHECK: Duration = Duration::from_secs(10);
const CLUSTER_CHECK_INTERVAL: Duration = Duration::from_secs(60);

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
    log: LogWatch,
}

impl Successor {
    /// Takes over the copied logs in the bucket, for a single process, except those of a running cluster. Call this before
    /// the store starts. Returns whether any ingester of a cluster has a record.
    pub(crate) async fn take_over_all(&self) -> Result<bool, Fault> {
        let mut others = WriterRecord::all(&self.bucket).await?;
        others.retain(|writer| writer.name != self.me.name);
        let is_running = self.is_cluster_running(&others).await?;
        for writer in others.iter().filter(|writer| writer.has_copy && (writer.is_standalone || !is_running)) {
            self.take_over(writer).await?;
        }
        let has_cluster = others.iter().any(|writer| !writer.is_standalone);
        if has_cluster {
            self.report_cluster().await?;
        }
        Ok(has_cluster)
    }

    /// Waits until any ingester of a cluster is known to be alive, or all to be dead.
    async fn is_cluster_running(&self, writers: &[WriterRecord]) -> Result<bool, Fault> {
        let Context { clock, config, .. } = &*self.context;
        let of_cluster = writers.iter().filter(|writer| writer.has_copy && !writer.is_standalone);
        let mut logs = Vec::from_iter(of_cluster.map(|writer| (writer, LogWatch::new(config.ring.heartbeat_timeout))));
        if !logs.is_empty() {
            tracing::info!("the bucket has WAL archives of a cluster: waiting to see whether its ingesters still run");
        }
        loop {
            for (writer, log) in &mut logs {
                log.look(&self.bucket, writer, &**clock).await?;
                if log.is_alive() {
                    return Ok(true);
                }
            }
            logs.retain(|(_, log)| !log.is_fenced() && log.dead_for().is_none());
            if logs.is_empty() {
                return Ok(false);
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Looks for ingesters of a cluster on the bucket of a single process, until the future is dropped. `has_cluster` is
    /// the result of [`Successor::take_over_all`].
    pub(crate) async fn watch_for_cluster(&self, mut has_cluster: bool) {
        // Ingesters that are still running write their records again after a takeover.
        let mut delay = if has_cluster { INTERVAL } else { CLUSTER_CHECK_INTERVAL };
        loop {
            tokio::time::sleep(delay).await;
            has_cluster = self.report_cluster().await.unwrap_or(has_cluster);
            delay = if has_cluster { RECHECK } else { (delay + INTERVAL).min(CLUSTER_CHECK_INTERVAL) };
        }
    }

    /// Marks answers as partial while ingesters of a cluster have records. Returns whether there are any.
    async fn report_cluster(&self) -> Result<bool, Fault> {
        let records = WriterRecord::all(&self.bucket).await?.into_iter();
        let is_missing = |writer: &WriterRecord| !writer.is_standalone && writer.name != self.me.name;
        let names: Vec<String> = records.filter(is_missing).map(|writer| writer.name).collect();
        if self.engine.set_missing_ingesters(&names) && !names.is_empty() {
            tracing::error!(
                ingesters = names.join(", "),
                "a cluster uses the bucket of this single process, so answers are partial: join the cluster, or stop it, or \
                 forget its ingesters"
            );
        }
        Ok(!names.is_empty())
    }

    /// Watches the other ingesters of a cluster until the future is dropped.
    pub(crate) async fn run(&self) {
        let Context { cluster, clock, config, .. } = &*self.context;
        let timeout = config.ring.heartbeat_timeout;
        let recheck = life_interval(timeout);
        let (mut changes, mut candidates) = (cluster.gossip().changed(), HashMap::<String, Candidate>::new());
        let (mut recorded, started_ms) = (None, self.context.me().started_ms);
        loop {
            if changes.has_changed().unwrap_or(false) || recorded.is_none() {
                changes.mark_unchanged();
                recorded = WriterRecord::names(&self.bucket).await.ok();
            }
            let members = cluster.members();
            let member = |name: &str| members.iter().find(|member| member.id == name);
            // A log is watched early enough to know at the timeout whether its ingester is dead.
            let is_silent =
                |member: &Member| cluster.silence(member) >= timeout / 3 || member.heartbeat_ms < started_ms;
            let silent = members.iter().filter(|member| member.has(Role::Ingester) && is_silent(member));
            let unknown = recorded.iter().flatten().filter(|name| member(name).is_none());
            let names: Vec<String> = silent.map(|member| &member.id).chain(unknown).cloned().collect();
            candidates.retain(|name, _| names.contains(name));
            for name in names.into_iter().filter(|name| *name != self.me.name) {
                let now = clock.monotonic_nanos();
                let new = || Candidate { since_nanos: now, checked_nanos: None, log: LogWatch::new(timeout) };
                let candidate = candidates.entry(name.clone()).or_insert_with(new);
                if candidate.checked_nanos.is_some_and(|checked| clock.since(checked) < recheck) {
                    continue;
                }
                candidate.checked_nanos = Some(now);
                match self.consider(&name, member(&name), candidate).await {
                    Ok(true) => {}
                    Ok(false) => recorded.iter_mut().for_each(|recorded| recorded.retain(|other| *other != name)),
                    Err(fault) => {
                        candidate.log.interrupt();
                        tracing::warn!(ingester = name, %fault, "cannot take over a silent ingester, or read its WAL archive; will retry");
                    }
                }
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Takes over an ingester if that is due. Returns whether the ingester still has a record.
    async fn consider(&self, name: &str, member: Option<&Member>, candidate: &mut Candidate) -> Result<bool, Fault> {
        let Context { clock, cluster, config, peers, .. } = &*self.context;
        let Some(writer) = WriterRecord::read(&self.bucket, name).await? else {
            self.forget_if_unhealthy(name).await;
            return Ok(false);
        };
        let was_alive = candidate.log.is_alive();
        candidate.log.look(&self.bucket, &writer, &**clock).await?;
        if candidate.log.is_alive() && !was_alive {
            tracing::warn!(
                ingester = name,
                "an ingester sends no heartbeats but writes to the bucket, so it is not taken over: check its network"
            );
        }
        let watched = clock.since(candidate.since_nanos);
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
            (false, false) => false,
            (false, true) => {
                let is_dead = overdue.is_some() && candidate.log.dead_for().is_some_and(|time| time >= delay);
                is_dead && !self.context.me().is_withdrawn
            }
        };
        let is_left_unfinished = candidate.log.is_fenced() && watched >= delay;
        if !is_due && !is_left_unfinished {
            return Ok(true);
        }
        // Gossip may fail while calls work. A member that responds to them is left alone.
        if let Some(member) = heard
            && peers.of(member).probe(false).await.is_ok()
        {
            return Ok(true);
        }
        self.take_over(&writer).await?;
        cluster.gossip().forget(name).await;
        Ok(false)
    }

    /// Removes an ingester without a record, which was killed after its last flush.
    async fn forget_if_unhealthy(&self, name: &str) {
        let Context { cluster, config, .. } = &*self.context;
        let is_gone = cluster.member(name).is_some_and(|member| !cluster.is_healthy(&member));
        if is_gone && config.ring.unregister_on_shutdown {
            tracing::info!(ingester = name, "removed an ingester that has flushed everything and sends no heartbeats");
            cluster.gossip().forget(name).await;
        }
    }

    async fn take_over(&self, writer: &WriterRecord) -> Result<(), Fault> {
        let Context { clock, cluster, metrics, .. } = &*self.context;
        let started = clock.monotonic_nanos();
        let folder = LogFolder::new(self.bucket.clone(), &writer.name, writer.generation);
        let copied_until_ms = folder.copied_until_ms().await?;
        // Gossip also knows of profiles that have arrived during an outage of the bucket.
        let copied_lsn = match cluster.member(&writer.name).filter(|member| member.heartbeat_ms > 0) {
            Some(heard) => heard.copied_lsn,
            None => folder.idle_lsn().await?,
        };
        let TakenOver { profiles, has_whole_copy } = Box::pin(self.engine.take_over(writer, copied_lsn)).await?;
        self.lookups.reload_absent();
        if writer.has_copy {
            metrics.get::<WalMetrics>().takeovers_total.inc();
            let seconds = clock.since(started).as_secs_f64();
            tracing::info!(
                ingester = writer.name,
                profiles,
                seconds,
                "took over the log of an ingester from its WAL archive"
            );
            if !has_whole_copy {
                // The indexes record the possible loss until the disk returns.
                metrics.get::<LossMetrics>().async_takeovers_total.inc();
                metrics.get::<LossMetrics>().lost_total.inc();
                let (from, until) =
                    (rfc3339(copied_until_ms.unwrap_or(writer.session as i64)), rfc3339(clock.now_millis()));
                tracing::warn!(
                    ingester = writer.name,
                    from,
                    until,
                    "the WAL archive may lack profiles that the ingester has acknowledged in this time: they are lost unless \
                     its disk returns"
                );
            }
        } else {
            metrics.get::<LossMetrics>().lost_total.inc();
            tracing::error!(
                ingester = writer.name,
                "retired an ingester that was replaced without its disk: its unflushed profiles are lost (see ingester.log_copy)"
            );
        }
        Ok(())
    }
}
