//! Records the targets of `pyroscope.scrape_profiles`, and shows their state.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use flamestore_formats::{Arrival, Identity, RawProfile};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_pprof::Spy;
use flamestore_record::{
    Fetch, Problem, Reason, Recorded, RecorderParts, Refusal, Sink, Target, TargetRecorder, read_targets,
};
use flamestore_rpc::{Access, HttpRoutes, Requester};
use flamestore_server::{Context, scrape};
use flamestore_tasks::blocking;
use flamestore_telemetry::metrics::{gauge, metrics};
use serde_json::{Value, json};
use tokio::runtime::Handle;

use crate::Distributor;

/// The time for the last profiles when the process stops.
const PATIENCE: Duration = Duration::from_secs(2);

metrics! {
    pub(crate) struct ScrapeMetrics("recorded programs") {
        /// Processes of a target that are being profiled, or 1 if its URL answers.
        instances: Gauge["service", "target"] = "flamestore_scrape_instances";
        /// 1 while a target has a problem: not_found, tool, permission, profiler, profile_type, frame_pointers, names,
        /// limit or push.
        problem: Gauge["service", "target", "reason"] = "flamestore_scrape_problem";
        /// Stored profiles of a target.
        pushed_total: Counter["service", "target"] = "flamestore_scrape_profiles_total";
        /// Profiles of a target that were refused, or did not fit into its backlog.
        dropped_total: Counter["service", "target"] = "flamestore_scrape_dropped_profiles_total";
    }
}

pub(crate) struct Scrapers {
    context: Arc<Context>,
    targets: Vec<Target>,
    /// The parts of the configuration without effect.
    ignored: Vec<String>,
    recorders: OnceLock<Vec<Arc<TargetRecorder>>>,
}

impl Scrapers {
    pub(crate) fn new(context: Arc<Context>) -> Arc<Self> {
        let (mut targets, mut ignored) = read_targets(&context.config.scrape_profiles);
        if !context.config.multitenancy_enabled {
            for target in targets.iter_mut().filter(|target| target.tenant != TenantId::anonymous()) {
                ignored.push(format!("the tenant of {:?}: ignored: multitenancy_enabled is false", target.service));
                target.tenant = TenantId::anonymous();
            }
        }
        ignored.iter().for_each(|warning| tracing::warn!("{warning}"));
        Arc::new(Scrapers { context, targets, ignored, recorders: OnceLock::new() })
    }

    pub(crate) fn start(&self, distributor: &Arc<Distributor>) {
        if self.targets.is_empty() {
            return;
        }
        let Context { clock, rng, config, .. } = &*self.context;
        let scratch_dir = config.pyroscopedb.scratch_dir();
        let parts = RecorderParts::new(clock.clone(), rng.clone(), self.fetch(), scratch_dir);
        let start = |target: &Target| {
            let (service, source) = (target.service.clone(), target.source.to_string());
            tracing::info!(service, source, "recording a target of pyroscope.scrape_profiles");
            let log = move |problem: &Problem| {
                tracing::warn!(service, source, reason = problem.reason.as_str(), "{}", problem.message);
            };
            let sink = self.sink(distributor.clone(), target.tenant.clone());
            let started = TargetRecorder::start(target.clone(), parts.clone(), sink, log);
            started.inspect_err(|error| tracing::warn!(service = target.service, %error, "cannot record a target")).ok()
        };
        self.recorders.get_or_init(|| self.targets.iter().filter_map(start).map(Arc::new).collect());
    }

    /// The limits of the tenant apply as to any push.
    fn sink(&self, distributor: Arc<Distributor>, tenant: TenantId) -> Sink {
        let (runtime, context) = (Handle::current(), self.context.clone());
        Box::new(move |Recorded { id, labels, pprof }| {
            let profile = RawProfile {
                labels: labels.as_slice().into(),
                pprof: pprof.clone().into(),
                spy: Spy::Other,
                arrival: Arrival::Push,
                decoded: None,
                identity: Identity::of_client_id(id.as_bytes()),
            };
            let (distributor, tenant, budget) = (distributor.clone(), tenant.clone(), context.request_budget());
            let pushed = wait(&runtime, async move { distributor.push(&tenant, [profile], &budget).await });
            pushed.map(drop).map_err(|fault| Refusal {
                // The limit of series concerns only this profile, which must not hold up the others.
                is_temporary: (fault.kind.invites_retry() && fault.id != FaultId::TooManySeries)
                    || fault.kind == Kind::TimedOut,
                message: fault.to_string(),
            })
        })
    }

    fn fetch(&self) -> Fetch {
        let (runtime, outbound) = (Handle::current(), self.context.outbound.clone());
        Box::new(move |url, timeout, max_bytes| {
            let (outbound, url) = (outbound.clone(), url.to_owned());
            let answer = wait(&runtime, async move { scrape::get(&outbound, &url, timeout, max_bytes).await });
            answer.map_err(|fault| fault.to_string())
        })
    }

    fn recorders(&self) -> impl Iterator<Item = &Arc<TargetRecorder>> {
        self.recorders.get().into_iter().flatten()
    }

    pub(crate) async fn finish(&self) {
        let finish = |recorder: Arc<TargetRecorder>| blocking(move || recorder.finish(PATIENCE));
        futures::future::join_all(self.recorders().cloned().map(finish)).await;
    }

    pub(crate) fn update_metrics(&self) {
        let metrics = self.context.metrics.get::<ScrapeMetrics>();
        for recorder in self.recorders() {
            let (Target { service, source, .. }, status) = (recorder.target(), recorder.status());
            let source = source.to_string();
            metrics.instances.with([service, &source]).set(gauge(status.instances));
            for (counter, total) in [(&metrics.pushed_total, status.pushed), (&metrics.dropped_total, status.dropped)] {
                let counter = counter.with([service, &source]);
                counter.inc_by(total.saturating_sub(counter.get()));
            }
            for reason in Reason::ALL {
                let has_it = status.problems.iter().any(|problem| problem.reason == reason);
                metrics.problem.with([service, &source, reason.as_str()]).set(has_it.into());
            }
        }
    }

    pub(crate) fn routes(self: Arc<Self>) -> HttpRoutes {
        HttpRoutes::new().get("/api/v1/status/targets", Access::Admin, targets).with_state(self)
    }
}

/// Blocks a thread of a recorder. Unlike `Handle::block_on`, it does not panic if the process stops meanwhile.
fn wait<T: Send + 'static>(
    runtime: &Handle,
    work: impl Future<Output = Result<T, Fault>> + Send + 'static,
) -> Result<T, Fault> {
    futures::executor::block_on(runtime.spawn(work)).unwrap_or_else(|error| Err(Fault::internal(error.to_string())))
}

/// Lists the targets of the caller's tenants.
async fn targets(State(scrapers): State<Arc<Scrapers>>, requester: Requester) -> Json<Value> {
    let row = |recorder: &Arc<TargetRecorder>| {
        let (target, status) = (recorder.target(), recorder.status());
        let problem = |problem: &Problem| json!({"reason": problem.reason.as_str(), "message": problem.message});
        json!({
            "service": target.service,
            "tenant": target.tenant.as_str(),
            "target": target.source.to_string(),
            "instances": status.instances,
            "pushed": status.pushed,
            "dropped": status.dropped,
            "problems": status.problems.iter().map(problem).collect::<Value>(),
        })
    };
    let own = scrapers.recorders().filter(|recorder| requester.has_tenant(&recorder.target().tenant));
    Json(json!({"targets": own.map(row).collect::<Value>(), "ignored": scrapers.ignored}))
}
