//! Profiles the targets of `pyroscope.scrape_profiles` and of discovery. Each distributor records the processes of its own
//! machine. URLs and pods are shared among all.

mod backlog;
mod fetch;
mod push;
mod running;
mod shared;
mod sharing;
mod status;
mod tenants;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use flamestore_model::{Fault, TenantId};
use flamestore_record::{
    RecorderParts, ScrapeMemory, ScrapeParts, ScrapeTarget, Status, Target, TargetRecorder, TargetSource, read_targets,
};
use flamestore_remote::DistributorHandler;
use flamestore_report::targets::TargetsReport;
use flamestore_server::Context;
use flamestore_server::scrape::client_for_pods;
use flamestore_tasks::blocking;
use flamestore_telemetry::metrics::gauge;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use crate::Distributor;
use crate::discovery::PodWatcher;
use fetch::Fetcher;
use push::Pusher;
use running::RunningScrapers;
use shared::SharedTargets;
use sharing::Sharing;
pub(crate) use status::ScrapeMetrics;
use status::{ShownMetrics, TargetName};

/// The time for the last profiles when the process stops, and the same again for their pushes.
const PATIENCE: Duration = Duration::from_secs(2);
/// The interval at which distributors ask each other. A target that moves can have two scrapers, or none, for this long.
const SHARING_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) struct Scrapers {
    context: Arc<Context>,
    pusher: Pusher,
    /// The parts of the configuration without effect.
    ignored: Vec<String>,
    processes: Vec<Target>,
    recorder_parts: Arc<RecorderParts>,
    recorders: OnceLock<Vec<Arc<TargetRecorder>>>,
    shared: SharedTargets,
    running: Mutex<RunningScrapers>,
    /// The ports of pods that belong to this distributor, including those over its limit.
    pod_targets: AtomicUsize,
    shown: Mutex<ShownMetrics>,
    stopping: CancellationToken,
}

fn name_of(target: &Target) -> TargetName {
    let Target { tenant, service, source, .. } = target;
    TargetName { tenant: tenant.clone(), service: service.clone(), source: source.to_string(), pod: None }
}

impl Scrapers {
    pub(crate) fn new(context: Arc<Context>, distributor: Arc<Distributor>) -> Result<Arc<Self>, Fault> {
        let Context { config, clock, rng, memory, outbound, .. } = &*context;
        let (targets, mut ignored) = read_targets(&config.scrape_profiles);
        let mut usable = |tenant: TenantId, setting: String| {
            if config.multitenancy_enabled || tenant == TenantId::anonymous() {
                return Ok(tenant);
            }
            if !config.ignores_tenants() {
                return Err(Fault::invalid(format!(
                    "{setting} is {tenant}, but this server has only the tenant anonymous: set multitenancy_enabled to true \
                     to keep tenants apart, or to false to merge them"
                )));
            }
            ignored.push(format!("{setting}: ignored: multitenancy_enabled is false"));
            Ok(TenantId::anonymous())
        };
        if let Some(tenant) = &config.discovery.tenant {
            usable(tenant.clone(), "discovery.tenant".into())?;
        }
        let mut shared = SharedTargets::new(&context, distributor.namespaces.fallback.clone());
        let mut processes = Vec::new();
        for mut target in targets {
            target.tenant = usable(target.tenant, format!("the tenant of {:?}", target.service))?;
            match &target.source {
                TargetSource::Url(url) => shared.add_url(name_of(&target), url, ScrapeTarget::of_url(&target, url)),
                TargetSource::Prometheus(source) => {
                    let scrape = ScrapeTarget::of_requests(source.clone(), target.labels.clone());
                    shared.add_url(name_of(&target), &source.url, scrape);
                }
                _ => processes.push(target),
            }
        }
        ignored.iter().for_each(|warning| tracing::warn!("{warning}"));

        let of_urls = Fetcher { client: outbound.clone(), access_advice: "the URL needs the right user:password@" };
        let of_pods =
            Fetcher { client: client_for_pods()?, access_advice: "serve profiles on a port without credentials" };
        let memory = ScrapeMemory::new(&memory.budget);
        let url_parts = ScrapeParts { clock: clock.clone(), rng: rng.clone(), fetch: Arc::new(of_urls), memory };
        let pod_parts = ScrapeParts { fetch: Arc::new(of_pods), ..url_parts.clone() };
        let pusher = Pusher::new(context.clone(), distributor);
        let scratch_dir = config.pyroscopedb.scratch_dir();
        Ok(Arc::new(Scrapers {
            recorder_parts: RecorderParts::new(clock.clone(), rng.clone(), url_parts.fetch.clone(), scratch_dir),
            running: Mutex::new(RunningScrapers::new(url_parts, pod_parts, pusher.clone())),
            context,
            pusher,
            ignored,
            processes,
            recorders: OnceLock::new(),
            shared,
            pod_targets: AtomicUsize::new(0),
            shown: Mutex::default(),
            stopping: CancellationToken::new(),
        }))
    }

    /// Runs until [`Scrapers::finish`].
    pub(crate) async fn run(&self) {
        self.recorders.get_or_init(|| self.processes.iter().filter_map(|target| self.record(target)).collect());
        if !self.shared.is_empty() {
            let watching = join_all(self.shared.watchers.iter().map(PodWatcher::run));
            self.stopping.run_until_cancelled(futures::future::join(watching, self.follow())).await;
        }
    }

    fn record(&self, target: &Target) -> Option<Arc<TargetRecorder>> {
        let name = name_of(target);
        tracing::info!(service = name.service, source = name.source, "recording a target of pyroscope.scrape_profiles");
        let sink = self.pusher.sink(target.tenant.clone());
        let started = TargetRecorder::start(target.clone(), self.recorder_parts.clone(), sink, name.logger());
        started
            .inspect_err(|error| tracing::warn!(service = name.service, %error, "cannot record a target"))
            .ok()
            .map(Arc::new)
    }

    /// Follows the changes of the pods and of the distributors.
    async fn follow(&self) {
        let mut sharing = Sharing::new(&self.context);
        let mut known_changes = 0;
        loop {
            let has_moved = sharing.update(&self.context, self.offers()).await;
            let changes = self.shared.changes();
            if has_moved || changes != known_changes {
                known_changes = changes;
                let mut running = self.running.lock();
                let choice = self.shared.choose(&sharing, |key| running.has(key), self.context.clock.now_nanos());
                self.pod_targets.store(choice.pod_targets, Ordering::Relaxed);
                if !self.stopping.is_cancelled() {
                    running.assign(choice.own, |key| choice.all.contains(&key));
                }
            }
            tokio::time::sleep(SHARING_INTERVAL).await;
        }
    }

    fn recorders(&self) -> impl Iterator<Item = &Arc<TargetRecorder>> {
        self.recorders.get().into_iter().flatten()
    }

    /// Takes the last profiles. Other distributors take the shared targets over at once.
    pub(crate) async fn finish(&self) {
        self.stopping.cancel();
        let scrapers = {
            let mut running = self.running.lock();
            running.assign(BTreeMap::new(), |_| true);
            running.tasks.clone()
        };
        let scraping = async {
            for tasks in [&scrapers, &self.pusher.tasks] {
                tasks.close();
                let _ = tokio::time::timeout(PATIENCE, tasks.wait()).await;
            }
        };
        let finish = |recorder: Arc<TargetRecorder>| blocking(move || recorder.finish(PATIENCE));
        tokio::join!(scraping, join_all(self.recorders().cloned().map(finish)));
    }

    /// Returns each target with a key.
    fn statuses(&self) -> Vec<(u64, TargetName, Status)> {
        let mut all: Vec<_> = self.running.lock().statuses().collect();
        all.extend(
            (0..).zip(self.recorders()).map(|(key, recorder)| (key, name_of(recorder.target()), recorder.status())),
        );
        all
    }

    /// Returns the reasons why pods are not scraped, and not listed either.
    fn discovery_problems(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for watcher in &self.shared.watchers {
            let state = watcher.state.lock();
            problems.extend(state.failure.iter().map(|failure| format!("discovery fails: {failure}")));
            if state.pods.as_ref().is_some_and(|pods| pods.is_full) {
                problems.push("some annotated pods did not fit into memory: raise its limit".into());
            }
        }
        let max = self.shared.max_pod_targets;
        let over = self.pod_targets.load(Ordering::Relaxed).saturating_sub(max);
        let advice = "add distributors, or raise their memory or discovery.max_targets";
        problems.extend(
            (over > 0).then(|| format!("{over} targets exceed its limit of {max}, and are not scraped: {advice}")),
        );
        problems
    }

    pub(crate) fn update_metrics(&self) {
        let metrics = self.context.metrics.get::<ScrapeMetrics>();
        self.shown.lock().update(&metrics, self.statuses());
        let watchers = &self.shared.watchers;
        let is_up = !watchers.is_empty() && watchers.iter().all(|watcher| watcher.state.lock().is_up());
        metrics.discovery_up.set(is_up.into());
        metrics.discovery_targets.set(gauge(self.pod_targets.load(Ordering::Relaxed)));
        metrics.discovery_max_targets.set(gauge(self.shared.max_pod_targets));
    }
}

impl DistributorHandler for Scrapers {
    fn offers(&self) -> Vec<u64> {
        if self.stopping.is_cancelled() { Vec::new() } else { self.shared.offers() }
    }

    fn targets(&self) -> TargetsReport {
        let me = self.context.me().id;
        TargetsReport {
            targets: self.statuses().into_iter().map(|(_, name, status)| name.row(&me, status)).collect(),
            ignored: self.ignored.iter().cloned().chain(self.pusher.tenants.warning()).collect(),
            problems: self.discovery_problems(),
            partial: false,
            refused: self.context.refused_peers(),
            refusals: self.pusher.distributor.refusals.rows(),
        }
    }
}
