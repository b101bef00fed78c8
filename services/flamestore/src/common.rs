//! The dependencies that all roles of a process share.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{Clock, Rng, SeededRng};
use flamestore_compactor::Compactor;
use flamestore_config::Config;
use flamestore_limits::Overrides;
use flamestore_model::{Fault, Kind};
use flamestore_objstore::{Bucket, self_test};
use flamestore_ring::host_name;
use flamestore_telemetry::traces::{TraceSettings, Traces};
use flamestore_telemetry::{BuildInfo, Metrics};

use crate::membership;
use crate::memory::{self, Memory};
use crate::observers::Observers;
use crate::version;

/// Number of attempts to reach the bucket at the start. An object store that starts at the same time may need a few
/// seconds.
const BUCKET_TRIES: u32 = 10;
const BUCKET_PAUSE: Duration = Duration::from_secs(2);

pub(crate) struct Common {
    pub(crate) config: Config,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) rng: Arc<dyn Rng>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) observers: Arc<Observers>,
    pub(crate) bucket: Bucket,
    pub(crate) overrides: Arc<Overrides>,
    pub(crate) traces: Traces,
    pub(crate) memory: Memory,
}

impl Common {
    pub(crate) fn new(mut config: Config, clock: Arc<dyn Clock>) -> Result<Self, Fault> {
        let memory = memory::fit(&mut config);
        let build = BuildInfo {
            version: version::number(),
            revision: version::REVISION,
            branch: version::BRANCH,
            compiler: version::COMPILER,
        };
        let metrics = Metrics::new(&build).with_max_tenant_histograms(config.server.max_tenant_histograms);
        let metrics = Arc::new(metrics);
        let observers = Observers::new(metrics.clone(), clock.clone());
        let rng = Arc::new(SeededRng::from_system());
        let bucket = flamestore_storage::open(&config)?;
        let bucket = bucket.observed(observers.clone(), clock.clone());
        let overrides = Arc::new(Overrides::new(config.limits.clone()));
        let traces = traces(&config)?;
        Ok(Common { config, clock, rng, metrics, observers, bucket, overrides, traces, memory })
    }
}

fn traces(config: &Config) -> Result<Traces, Fault> {
    let service = match config.target.is_all() {
        true => "flamestore".to_owned(),
        false => format!("flamestore-{}", membership::roles(config)),
    };
    let settings = TraceSettings {
        enabled: config.tracing.enabled,
        otlp_endpoint: config.tracing.otlp_endpoint.clone(),
        service,
        instance: format!("{}:{}", host_name(), config.server.http_listen_port),
        version: version::number().into(),
    };
    Traces::start(&settings, |name| std::env::var(name).ok())
}

/// Tests whether the bucket works. The test writes objects, so a full disk is freed first.
pub(crate) async fn try_bucket(common: &Common, compactor: Option<&Compactor>) -> Result<(), Fault> {
    if let Some(compactor) = compactor
        && let Err(fault) = compactor.make_room().await
    {
        tracing::warn!(%fault, "the disk of the bucket is full, and not enough space could be freed");
    }
    for _ in 1..BUCKET_TRIES {
        match self_test::run(&common.bucket, common.rng.next_u128()).await {
            Err(fault) if flamestore_objstore::is_disk_full(&fault) => {
                tracing::error!(%fault, "the bucket is full: queries work, and new profiles stay in the log");
                return Ok(());
            }
            Err(fault) if fault.kind == Kind::Unavailable => {
                tracing::warn!(%fault, "the bucket does not answer: trying again");
                tokio::time::sleep(BUCKET_PAUSE).await;
            }
            tried => return tried,
        }
    }
    self_test::run(&common.bucket, common.rng.next_u128()).await
}
