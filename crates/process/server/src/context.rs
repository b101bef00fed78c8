//! The dependencies that all roles of a process share.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use flamestore_auth::Authenticator;
use flamestore_clock::{Clock, Rng};
use flamestore_config::Config;
use flamestore_debuginfo::{DebugFileServer, Debuginfo, DebuginfoConfig, DebuginfoParts};
use flamestore_index::LocalStore;
use flamestore_limits::Overrides;
use flamestore_memory::{DecodeBudget, RequestBudget};
use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_remote::{HandlerSlot, LocalRoles, Network, Peers, Timeouts};
use flamestore_report::targets::RefusedPeer;
use flamestore_ring::{Cluster, Gossip, Member, Role};
use flamestore_rpc::ResponseBudget;
use flamestore_tasks::{Pacing, QueryQueue, QueueObserver, cores};
use flamestore_telemetry::{Metrics, Traces};
use http::Extensions;
use parking_lot::Mutex;

use crate::credentials;
use crate::debuginfod::Debuginfod;
use crate::membership::Membership;
use crate::memory::{self, Memory};
use crate::metrics::{self, BucketRecorder, DebuginfoMetrics, QueueMetrics};
use crate::outbound::Outbound;
use crate::refusals::Refusals;
use crate::role::RoleSpec;
use crate::session::SharedLogouts;
use crate::withdrawal::Standing;

/// Conversions of debug information use at most half of the cores, and at most this many.
const MAX_CONVERSIONS: usize = 4;

type OpenBucket = Box<dyn Fn(&Config) -> Result<Bucket, Fault> + Send + Sync>;

/// The environment of a process. A simulation replaces it.
pub struct Host {
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub open_bucket: OpenBucket,
    pub network: Arc<dyn Network>,
    /// Replaces values of [`Context::shared`], such as the disk of the log.
    pub shared: Extensions,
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
    pub(crate) refusals: Arc<Refusals>,
    pub(crate) membership: Membership,
    pub(crate) standing: Standing,
    pub(crate) decode_budget: Arc<DecodeBudget>,
    pub(crate) opened_bucket: Arc<OnceLock<Bucket>>,
    /// A process without credentials answers the lookups of those that have got them.
    _logouts: Arc<SharedLogouts>,
    shared: Mutex<Extensions>,
    opened_debuginfo: OnceLock<Arc<Debuginfo>>,
    debuginfod: Vec<Arc<dyn DebugFileServer>>,
    open_bucket: OpenBucket,
}

impl Context {
    pub(crate) fn new(mut config: Config, roles: &[RoleSpec], host: Host) -> Result<Arc<Self>, Fault> {
        let memory = memory::fit(&mut config, &roles.iter().flat_map(|spec| spec.memory).copied().collect::<Vec<_>>());
        let membership = Membership::new(&config, roles, &host)?;
        let Host { clock, rng, open_bucket, network, shared, gossip, traces, .. } = host;
        let Config { distributor, querier, server, .. } = &config;
        let metrics = metrics::of_roles(roles).with_max_tenant_histograms(server.max_tenant_histograms);
        let metrics = Arc::new(metrics.with_max_service_labels(server.max_service_labels));
        let answers = memory.budget.part("answers", querier.max_query_bytes.saturating_mul(querier.max_concurrent));
        let timeouts = Timeouts { push: distributor.push_timeout, read: querier.timeout };
        let decodes = match distributor.max_concurrent_decodes {
            0 => cores(),
            n => n,
        };
        // The metrics of a query-frontend are those of its own queue.
        let observer: Arc<dyn QueueObserver> =
            if config.target.runs(Role::QueryFrontend) { Arc::new(()) } else { metrics.get::<QueueMetrics>() };
        let decoding = memory.budget.part("decoding", memory.parts.decoding);
        let outbound = Outbound::new(&config.outbound)?;
        // Other roles share the configuration, but can lack the tokens for repositories.
        if config.target.runs(Role::QueryFrontend) {
            outbound.check_credentials_files()?;
        }
        let peers = Peers::new(LocalRoles::new(&membership.me().id, answers), timeouts, network, clock.clone());
        let opened_bucket = Arc::new(OnceLock::new());
        let logouts =
            SharedLogouts::new(opened_bucket.clone(), membership.cluster.clone(), peers.clone(), clock.clone());
        Ok(Arc::new(Context {
            peers,
            queue: QueryQueue::new(querier.max_concurrent, querier.max_queued, clock.clone(), observer),
            responses: ResponseBudget::new(memory.budget.part("responses", memory.parts.queries)),
            decode_budget: DecodeBudget::within(
                &decoding,
                distributor.max_decoding_bytes,
                decodes,
                distributor.push_timeout,
            ),
            overrides: Arc::new(Overrides::new(config.limits.clone())),
            authenticator: credentials::load(&config, &clock, outbound.clone(), logouts.clone())?,
            refusals: Arc::new(Refusals::new(metrics.get(), clock.clone())),
            cluster: membership.cluster.clone(),
            is_standalone: gossip.is_none(),
            local_store: HandlerSlot::default(),
            standing: Standing::default(),
            opened_bucket,
            _logouts: logouts,
            shared: Mutex::new(shared),
            opened_debuginfo: OnceLock::new(),
            debuginfod: Debuginfod::all(&config.debug_info, &outbound)?,
            outbound,
            config,
            clock,
            rng,
            metrics,
            traces,
            memory,
            membership,
            open_bucket,
        }))
    }

    /// This process as a member of the cluster.
    pub fn me(&self) -> Member {
        self.membership.me()
    }

    /// The peers that this process has refused in the last day.
    pub fn refused_peers(&self) -> Vec<RefusedPeer> {
        self.refusals.peers()
    }

    /// Returns the one value of a type that the roles of this process share, and that this crate does not know. The
    /// first call creates it.
    pub fn shared<T: Clone + Send + Sync + 'static>(&self, create: impl FnOnce() -> T) -> T {
        self.shared.lock().get_or_insert_with(create).clone()
    }

    /// The memory for decoding an upload that the process makes itself.
    pub fn request_budget(&self) -> RequestBudget {
        self.decode_budget.request_budget()
    }

    /// Creates the queue in which a query-frontend holds requests until a querier has room.
    pub fn frontend_queue(&self) -> Arc<QueryQueue> {
        let querier = &self.config.querier;
        QueryQueue::new(
            querier.max_concurrent,
            querier.max_queued,
            self.clock.clone(),
            self.metrics.get::<QueueMetrics>(),
        )
    }

    /// Lets the writers of blocks pause while there is a running query for every second core. A process without
    /// a querier sees queries as reads.
    pub fn pacing(&self) -> Pacing {
        let (queue, local, cores) = (self.queue.clone(), self.peers.local.clone(), cores());
        let has_queue = self.config.target.runs(Role::Querier);
        let running = move || if has_queue { queue.running() } else { local.running_reads() };
        Pacing::new(move || 2 * running() >= cores, self.clock.clone())
    }

    /// Opens the bucket at the first call. The process tests it at the start if a role has opened it.
    pub fn bucket(&self) -> Result<Bucket, Fault> {
        if let Some(bucket) = self.opened_bucket.get() {
            return Ok(bucket.clone());
        }
        let recorder = BucketRecorder::new(&self.metrics, self.clock.clone());
        let bucket = (self.open_bucket)(&self.config)?.observed(recorder, self.clock.clone());
        Ok(self.opened_bucket.get_or_init(|| bucket).clone())
    }

    /// The lookup tables of native code. Opens the bucket at the first call.
    pub fn debuginfo(&self) -> Result<Arc<Debuginfo>, Fault> {
        let bucket = self.bucket()?;
        Ok(self.opened_debuginfo.get_or_init(|| self.open_debuginfo(bucket)).clone())
    }

    fn open_debuginfo(&self, bucket: Bucket) -> Arc<Debuginfo> {
        let Config { debug_info, pyroscopedb, querier, .. } = &self.config;
        let config = DebuginfoConfig {
            scratch_dir: pyroscopedb.scratch_dir(),
            receive_timeout: debug_info.upload_timeout,
            convert_timeout: debug_info.upload_stale_period,
            max_concurrent_uploads: debug_info.max_concurrent_uploads,
            multitenancy: self.config.multitenancy_enabled,
            max_concurrent_conversions: (cores() / 2).clamp(1, MAX_CONVERSIONS),
            cache_bytes: querier.block_cache_bytes / 2,
        };
        let parts = DebuginfoParts {
            bucket,
            overrides: self.overrides.clone(),
            clock: self.clock.clone(),
            rng: self.rng.clone(),
            memory: self.memory.budget.clone(),
            servers: self.debuginfod.clone(),
            observer: self.metrics.get::<DebuginfoMetrics>(),
        };
        Debuginfo::new(config, parts)
    }
}
