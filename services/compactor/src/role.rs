//! The compactor as a role of a process.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_admin::Admin;
use flamestore_block::{BlockCache, Ulid};
use flamestore_config::Role;
use flamestore_contract::UnreadableBlock;
use flamestore_memory::{Budget, MemoryUse};
use flamestore_model::{Fault, ProfileId};
use flamestore_remote::CompactorHandler;
use flamestore_ring::Cluster;
use flamestore_scan::{ReadConfig, ReadContext};
use flamestore_server::{Component, Context, Endpoints, RoleSpec};
use flamestore_telemetry::Metrics;
use tokio_util::sync::CancellationToken;

use crate::debug_info::SweepMetrics;
use crate::metrics::{CompactorMetrics, TenantGauges};
use crate::{Compactor, CompactorConfig, CompactorParts, FileSystem, Members, debug_info};

/// Time after its start in which a process may not know all members.
const GOSSIP_TIME: Duration = Duration::from_secs(60);

/// The first protocol whose members read an index with manifests.
const MANIFESTS_SINCE: u32 = 9;

const PAUSE_CHECK: Duration = Duration::from_secs(1);

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Compactor,
    memory: &[MemoryUse::Compaction],
    metrics: &[Metrics::add::<CompactorMetrics>, Metrics::add::<TenantGauges>, Metrics::add::<SweepMetrics>],
    needs: None,
    member_id: None,
    ui_constants: None,
    build: |context| Box::pin(async move { build(&context) }),
};

fn build(context: &Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let memory = context.memory.budget.part("compaction", context.memory.parts.compaction);
    let started_nanos = context.clock.monotonic_nanos();
    let cluster = (!context.is_standalone).then(|| context.cluster.clone());
    let me = context.me().id;
    let parts = CompactorParts {
        members: Box::new(move || cluster.as_ref().map_or(Members::Alone, |it| members(it, &me, started_nanos))),
        name: context.me().id,
        reads: reads(context, &memory)?,
        memory,
        pacing: context.pacing(),
        disk: Arc::new(FileSystem),
        metrics: context.metrics.clone(),
        traces: context.traces.clone(),
    };
    let mut config = CompactorConfig::of(&context.config);
    config.manifests = config.manifests.map(|rules| context.shared(|| rules));
    let compactor = Arc::new(Compactor::new(config, Admin::of(context)?, parts));
    context.peers.local.compactor.set(compactor.clone());
    Ok(Arc::new(CompactorRole { context: context.clone(), compactor, has_wrong_clock: false.into() }))
}

fn members(cluster: &Cluster, me: &str, started_nanos: u64) -> Members {
    let members = cluster.members();
    if members.iter().any(|member| member.protocol < MANIFESTS_SINCE) {
        Members::WithOld
    } else if cluster.clock().since(started_nanos) < GOSSIP_TIME {
        Members::Unknown
    } else if members.iter().any(|member| member.id != me && cluster.is_healthy(member)) {
        Members::Current
    } else {
        Members::Alone
    }
}

/// Creates caches of its own, because summaries must not evict the data of queries.
fn reads(context: &Context, memory: &Budget) -> Result<Arc<ReadContext>, Fault> {
    let max_bytes = usize::try_from(context.config.compactor.max_memory_bytes).unwrap_or(usize::MAX);
    let cache = BlockCache::within(memory, None, max_bytes as u64 / 4);
    let config = ReadConfig {
        scratch_dir: context.config.compactor.data_dir.clone(),
        max_query_memory_bytes: max_bytes,
        max_merge_bytes: context.config.querier.max_query_bytes,
        result_cache_bytes: 0,
        ..ReadConfig::in_dir(&context.config.pyroscopedb.data_path)
    };
    // A large read waits until its whole budget is free, so the cache and the results must not count for that.
    let bucket = context.bucket()?;
    let clock = context.clock.clone();
    let whole = &context.memory.budget;
    Ok(ReadContext::with_symbolizers(&config, bucket, cache, whole, clock, Arc::new(()), context.debuginfo()?))
}

struct CompactorRole {
    context: Arc<Context>,
    compactor: Arc<Compactor>,
    /// The result of the last comparison with other members.
    has_wrong_clock: AtomicBool,
}

#[async_trait]
impl Component for CompactorRole {
    fn routes(&self, public: &mut Endpoints, _: &mut Endpoints) -> Result<(), Fault> {
        public.add_http(self.compactor.admin.clone().routes());
        Ok(())
    }

    async fn prepare(&self) {
        if let Err(fault) = self.compactor.make_room().await {
            tracing::warn!(%fault, "the disk of the bucket is full, and not enough space could be freed");
        }
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let compact = async || {
            let end = stop.child_token();
            let watch = async {
                stop.run_until_cancelled(self.until_pause()).await;
                end.cancel();
            };
            let sweeps = end.run_until_cancelled(debug_info::sweep_periodically(&self.context, &self.compactor.admin));
            tokio::join!(watch, sweeps, self.compactor.run(end.cancelled()));
        };
        stop.run_until_cancelled(self.await_peer()).await;
        while !stop.is_cancelled() {
            if let Some(reason) = self.reason_to_pause() {
                tracing::warn!(target: "compactor", "compactor: nothing is compacted, marked or deleted here while {reason}");
                stop.run_until_cancelled(self.until_resumption()).await;
            } else {
                compact().await;
            }
        }
        Ok(())
    }
}

impl CompactorRole {
    fn has_peer(&self) -> bool {
        let Context { cluster, .. } = &*self.context;
        let me = self.context.me().id;
        cluster.members().iter().any(|member| member.id != me && cluster.is_healthy(member))
    }

    /// Only another member can show that the clock is wrong.
    async fn await_peer(&self) {
        let Context { clock, config, .. } = &*self.context;
        let started = clock.monotonic_nanos();
        while !config.memberlist.join_members.is_empty() && !self.has_peer() && clock.since(started) < GOSSIP_TIME {
            tokio::time::sleep(PAUSE_CHECK).await;
        }
    }

    /// With a wrong clock, the retention would take recent blocks.
    fn reason_to_pause(&self) -> Option<&'static str> {
        let me = self.context.me();
        let is_in_ring = self.context.cluster.ring(Role::Compactor).members().any(|member| member.id == me.id);
        if self.has_peer() {
            self.has_wrong_clock.store(self.context.clock_error_ms().is_some(), Ordering::Relaxed);
        }
        if self.has_wrong_clock.load(Ordering::Relaxed) {
            Some("the clock of this process differs from those of the others")
        } else {
            (me.is_withdrawn && !is_in_ring).then_some("this process has withdrawn")
        }
    }

    async fn until_pause(&self) {
        while self.reason_to_pause().is_none() {
            tokio::time::sleep(PAUSE_CHECK).await;
        }
    }

    async fn until_resumption(&self) {
        while self.reason_to_pause().is_some() {
            tokio::time::sleep(PAUSE_CHECK).await;
        }
    }
}

#[async_trait]
impl CompactorHandler for Compactor {
    async fn report(&self, UnreadableBlock { tenant, id, is_missing }: &UnreadableBlock) -> Result<(), Fault> {
        if *is_missing {
            self.note_missed(tenant, Ulid(*id));
            return Ok(());
        }
        self.check_reported_block(tenant, Ulid(*id)).await
    }

    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault> {
        self.duplicates.send(ids).await
    }
}
