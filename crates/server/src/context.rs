//! The dependencies that all roles of a process share.

use std::net::SocketAddr;
use std::num::NonZero;
use std::sync::{Arc, OnceLock};

use flamestore_auth::Authenticator;
use flamestore_block::BlockCache;
use flamestore_clock::{Clock, Rng};
use flamestore_config::Config;
use flamestore_debuginfo::{DebugFileServer, Debuginfo, DebuginfoConfig, DebuginfoParts};
use flamestore_index::LocalStore;
use flamestore_limits::Overrides;
use flamestore_memory::{Budget, DecodeBudget, RequestBudget};
use flamestore_model::Fault;
use flamestore_objstore::{Bucket, DiskCache};
use flamestore_remote::{HandlerSlot, LocalRoles, Network, Peers, Timeouts};
use flamestore_ring::{Cluster, Gossip, Member, Role};
use flamestore_rpc::ResponseBudget;
use flamestore_scan::{ReadConfig, ReadContext};
use flamestore_tasks::{Pacing, QueryQueue, QueueObserver};
use flamestore_telemetry::{Metrics, Traces};
use flamestore_wal::LogDisk;
use tokio::sync::OnceCell;

use crate::debuginfod::Debuginfod;
use crate::membership::Membership;
use crate::memory::{self, Memory};
use crate::metrics::Recorder;
use crate::outbound::Outbound;
use crate::role::RoleSpec;
use crate::{credentials, version};

/// Conversions of debug information use at most half of the cores, and at most this many.
const MAX_CONVERSIONS: usize = 4;

type OpenBucket = Box<dyn Fn(&Config) -> Result<Bucket, Fault> + Send + Sync>;

/// The environment of a process. A simulation replaces it.
pub struct Host {
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub open_bucket: OpenBucket,
    pub network: Arc<dyn Network>,
    pub disk: Arc<dyn LogDisk>,
    /// `None` for a standalone process.
    pub gossip: Option<Arc<dyn Gossip>>,
    pub traces: Traces,
    /// The address at which other members reach the gRPC port.
    pub grpc: SocketAddr,
    pub http_port: u16,
}

pub struct Context {
    /// The limits of memory are lowered to what the process has.
    pub config: Config,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub disk: Arc<dyn LogDisk>,
    pub metrics: Arc<Metrics>,
    pub traces: Traces,
    pub overrides: Arc<Overrides>,
    pub memory: Memory,
    pub cluster: Arc<Cluster>,
    pub peers: Arc<Peers>,
    pub outbound: Outbound,
    /// The requests whose results this process computes, so their number is limited by its memory.
    pub queue: Arc<QueryQueue>,
    pub responses: ResponseBudget,
    /// The process has all roles and joins no cluster.
    pub is_standalone: bool,
    /// Set by the ingester of a standalone process.
    pub local_store: HandlerSlot<dyn LocalStore>,
    /// `None` without `auth.file`.
    pub(crate) authenticator: Option<Arc<Authenticator>>,
    pub(crate) membership: Membership,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) decode_budget: Arc<DecodeBudget>,
    pub(crate) opened_bucket: OnceLock<Bucket>,
    pub(crate) opened_reads: OnceCell<Arc<ReadContext>>,
    pub(crate) disk_cache: OnceLock<DiskCache>,
    opened_debuginfo: OnceLock<Arc<Debuginfo>>,
    debuginfod: Vec<Arc<dyn DebugFileServer>>,
    open_bucket: OpenBucket,
}

impl Context {
    pub(crate) fn new(mut config: Config, roles: &[RoleSpec], host: Host) -> Result<Arc<Self>, Fault> {
        let memory = memory::fit(&mut config, &roles.iter().flat_map(|spec| spec.memory).copied().collect::<Vec<_>>());
        let membership = Membership::new(&config, roles, &host)?;
        let Host { clock, rng, open_bucket, network, disk, gossip, traces, .. } = host;
        let Config { distributor, querier, server, .. } = &config;
        let metrics =
            Arc::new(Metrics::new(&version::build()).with_max_tenant_histograms(server.max_tenant_histograms));
        let recorder = Recorder::new(metrics.clone(), traces.clone(), clock.clone());
        let answers = memory.budget.part("answers", querier.max_query_bytes.saturating_mul(querier.max_concurrent));
        let timeouts = Timeouts { push: distributor.push_timeout, read: querier.timeout };
        let decodes = match distributor.max_concurrent_decodes {
            0 => std::thread::available_parallelism().map_or(1, NonZero::get),
            n => n,
        };
        // The metrics of a query-frontend are those of its own queue.
        let observer: Arc<dyn QueueObserver> =
            if config.target.runs(Role::QueryFrontend) { Arc::new(()) } else { recorder.clone() };
        let decoding = memory.budget.part("decoding", memory.parts.decoding);
        let outbound = Outbound::new(&config.outbound)?;
        Ok(Arc::new(Context {
            peers: Peers::new(LocalRoles::new(&membership.me().id, answers), timeouts, network, clock.clone()),
            queue: QueryQueue::new(querier.max_concurrent, querier.max_queued, clock.clone(), observer),
            responses: ResponseBudget::new(memory.budget.part("responses", memory.parts.queries)),
            decode_budget: DecodeBudget::within(
                &decoding,
                distributor.max_decoding_bytes,
                decodes,
                distributor.push_timeout,
            ),
            overrides: Arc::new(Overrides::new(config.limits.clone())),
            authenticator: credentials::load(&config, &clock, outbound.clone())?,
            cluster: membership.cluster.clone(),
            is_standalone: gossip.is_none(),
            local_store: HandlerSlot::default(),
            opened_bucket: OnceLock::new(),
            opened_reads: OnceCell::new(),
            disk_cache: OnceLock::new(),
            opened_debuginfo: OnceLock::new(),
            debuginfod: Debuginfod::all(&config.debug_info, &outbound)?,
            outbound,
            config,
            clock,
            rng,
            disk,
            metrics,
            traces,
            memory,
            membership,
            recorder,
            open_bucket,
        }))
    }

    /// This process as a member of the cluster.
    pub fn me(&self) -> Member {
        self.membership.me()
    }

    /// The memory for decoding an upload that the process makes itself.
    pub fn request_budget(&self) -> RequestBudget {
        self.decode_budget.request_budget()
    }

    /// Creates the queue in which a query-frontend holds requests until a querier has room.
    pub fn frontend_queue(&self) -> Arc<QueryQueue> {
        let querier = &self.config.querier;
        QueryQueue::new(querier.max_concurrent, querier.max_queued, self.clock.clone(), self.recorder.clone())
    }

    /// Lets the writers of blocks pause while there is a running query for every second core.
    pub fn pacing(&self) -> Pacing {
        let (queue, cores) = (self.queue.clone(), std::thread::available_parallelism().map_or(1, NonZero::get));
        Pacing::new(move || 2 * queue.running() >= cores, self.clock.clone())
    }

    /// Opens the bucket at the first call. The process tests it at the start if a role has opened it.
    pub fn bucket(&self) -> Result<Bucket, Fault> {
        if let Some(bucket) = self.opened_bucket.get() {
            return Ok(bucket.clone());
        }
        let bucket = (self.open_bucket)(&self.config)?.observed(self.recorder.clone(), self.clock.clone());
        Ok(self.opened_bucket.get_or_init(|| bucket).clone())
    }

    /// The lookup tables of native code. Opens the bucket at the first call.
    pub fn debuginfo(&self) -> Result<Arc<Debuginfo>, Fault> {
        let bucket = self.bucket()?;
        Ok(self.opened_debuginfo.get_or_init(|| self.open_debuginfo(bucket)).clone())
    }

    fn open_debuginfo(&self, bucket: Bucket) -> Arc<Debuginfo> {
        let Config { debug_info, pyroscopedb, querier, .. } = &self.config;
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let config = DebuginfoConfig {
            scratch_dir: ReadConfig::in_dir(&pyroscopedb.data_path).scratch_dir,
            receive_timeout: debug_info.upload_timeout,
            convert_timeout: debug_info.upload_stale_period,
            max_concurrent_uploads: debug_info.max_concurrent_uploads,
            multitenancy: self.config.multitenancy_enabled,
            max_concurrent_conversions: (cores / 2).clamp(1, MAX_CONVERSIONS),
            cache_bytes: querier.block_cache_bytes / 2,
        };
        let parts = DebuginfoParts {
            bucket,
            overrides: self.overrides.clone(),
            clock: self.clock.clone(),
            rng: self.rng.clone(),
            memory: self.memory.budget.clone(),
            servers: self.debuginfod.clone(),
            observer: self.recorder.clone(),
        };
        Debuginfo::new(config, parts)
    }

    /// Creates the caches for reading heads and blocks at the first call.
    pub async fn reads(&self) -> Result<Arc<ReadContext>, Fault> {
        self.opened_reads.get_or_try_init(|| self.open_reads()).await.cloned()
    }

    /// Creates a context for the reads of a compactor, which must not evict what queries have cached.
    pub fn compactor_reads(&self, memory: &Budget) -> Result<Arc<ReadContext>, Fault> {
        let max_bytes = usize::try_from(self.config.compactor.max_memory_bytes).unwrap_or(usize::MAX);
        let cache = BlockCache::within(memory, None, max_bytes as u64 / 4);
        let config = ReadConfig {
            scratch_dir: self.config.compactor.data_dir.clone(),
            max_query_memory_bytes: max_bytes,
            max_merge_bytes: self.config.querier.max_query_bytes,
            result_cache_bytes: 0,
            ..ReadConfig::in_dir(&self.config.pyroscopedb.data_path)
        };
        // A large read waits until its whole budget is free, so the cache and the results must not count for that.
        let (bucket, clock, whole) = (self.bucket()?, self.clock.clone(), &self.memory.budget);
        Ok(ReadContext::with_symbolizers(&config, bucket, cache, whole, clock, Arc::new(()), self.debuginfo()?))
    }

    async fn open_reads(&self) -> Result<Arc<ReadContext>, Fault> {
        let (querier, bucket, memory) = (&self.config.querier, self.bucket()?, &self.memory.budget);
        let mut disk = None;
        if querier.disk_cache_bytes > 0 && self.config.target.runs(Role::StoreGateway) {
            match bucket.is_remote() {
                true => disk = Some(DiskCache::open(&querier.disk_cache_dir, querier.disk_cache_bytes).await?),
                false => tracing::info!("querier.disk_cache_bytes has no effect: the bucket is a local directory"),
            }
        }
        let disk = disk.map(|disk| self.disk_cache.get_or_init(|| disk).clone());
        let max_bytes = querier.block_cache_bytes;
        let cache = BlockCache::within(&memory.part("block_cache", max_bytes), disk, max_bytes as u64);
        let config = ReadConfig {
            max_query_memory_bytes: querier.max_query_bytes.saturating_mul(querier.max_concurrent),
            max_merge_bytes: querier.max_query_bytes,
            result_cache_bytes: querier.result_cache_bytes,
            ..ReadConfig::in_dir(&self.config.pyroscopedb.data_path)
        };
        let (clock, observer) = (self.clock.clone(), self.recorder.clone());
        Ok(ReadContext::with_symbolizers(&config, bucket, cache, memory, clock, observer, self.debuginfo()?))
    }
}
