//! Endpoints with information about the process: metrics, configuration, version, limits, and its own profiles.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse, Response};
use flamestore_config::{ConfigValues, dump, runtime};
use flamestore_limits::Overrides;
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId};
use flamestore_rpc::{Access, HttpRoutes, Requester, Tenants, plain_response};
use flamestore_tasks::try_blocking;
use flamestore_telemetry::Metrics;
use flamestore_telemetry::self_profile::{SelfProfiler, parse_seconds};
use http::HeaderMap;
use http::header::{ACCEPT, CONTENT_DISPOSITION, CONTENT_TYPE};
use parking_lot::Mutex;
use serde_json::json;

use crate::context::Context;
use crate::version;

/// YAML is served as text, so that browsers show it.
const YAML: &str = "text/plain; charset=utf-8";

/// Memory for profiling the process: stack traces, and the unwind tables and symbols of the whole program.
const PROFILE_BYTES: usize = 128 << 20;
/// The part of [`PROFILE_BYTES`] that the profiler does not free after the first CPU profile.
const KEPT_PROFILE_BYTES: usize = 32 << 20;

/// The data sources of the endpoints.
pub(crate) struct Pages {
    values: ConfigValues,
    overrides: Arc<Overrides>,
    has_runtime_files: bool,
    metrics: Arc<Metrics>,
    profiler: SelfProfiler,
    memory: Budget,
    /// Reservation of the memory that the profiler does not free.
    profiler_memory: Mutex<Option<Reservation>>,
}

impl Pages {
    pub(crate) fn new(Context { config, overrides, metrics, clock, memory, .. }: &Context) -> Arc<Self> {
        let (overrides, metrics, clock, memory) =
            (overrides.clone(), metrics.clone(), clock.clone(), memory.budget.clone());
        Arc::new(Pages {
            values: config.values.clone(),
            overrides,
            has_runtime_files: !config.runtime_config.files.is_empty(),
            metrics,
            profiler: SelfProfiler::new(clock, config.pyroscopedb.scratch_dir()),
            memory,
            profiler_memory: Mutex::default(),
        })
    }

    /// Reserves memory for a profile. Without this, the kernel could kill a server in a small container.
    fn reserve_profile(&self) -> Result<Reservation, Fault> {
        let kept = self.profiler_memory.lock().as_ref().map_or(0, Reservation::bytes);
        self.memory.try_reserve(PROFILE_BYTES - kept).ok_or_else(|| {
            let needed = PROFILE_BYTES >> 20;
            let limit = self.memory.max_bytes() >> 20;
            let message = format!(
                "a profile of the server needs {needed} MiB of free memory, of {limit} MiB in total (memory_limit): try \
                 again later, or raise the limit"
            );
            Fault::of(FaultId::MemoryFull, message)
        })
    }

    /// Keeps a reservation for the memory that the profiler does not free.
    fn keep_profiler_memory(&self, mut reserved: Reservation) {
        let mut kept = self.profiler_memory.lock();
        if kept.is_none() {
            reserved.shrink_to(KEPT_PROFILE_BYTES);
            *kept = Some(reserved);
        }
    }

    /// Returns the routes for all users.
    pub(crate) fn routes(self: Arc<Self>) -> HttpRoutes {
        HttpRoutes::new()
            .get("/api/v1/status/buildinfo", Access::Any, build_info)
            .get("/version", Access::Any, || async { version::line() + "\n" })
            .get("/api/v1/tenant_limits", Access::Read, tenant_limits)
            .with_state(self)
    }

    /// Returns the routes that can move to the admin port.
    pub(crate) fn operator_routes(self: Arc<Self>) -> HttpRoutes {
        let effective = |p: State<Arc<Pages>>| async move { yaml(dump::effective(&p.values)) };
        let diff = |p: State<Arc<Pages>>| async move { yaml(dump::diff(&p.values)) };
        HttpRoutes::new()
            .get("/metrics", Access::Monitor, metrics)
            .get("/debug/pprof/profile", Access::Monitor, cpu_profile)
            .get("/debug/pprof/heap", Access::Monitor, heap_profile)
            .get("/debug/pprof/allocs", Access::Monitor, heap_profile)
            .get("/config", Access::Admin, effective)
            .get("/api/v1/status/config", Access::Admin, effective)
            .get("/api/v1/status/config/diff", Access::Admin, diff)
            .get("/api/v1/status/config/default", Access::Admin, || async { yaml(dump::default()) })
            .get("/runtime_config", Access::Admin, runtime_config)
            .with_state(self)
    }
}

fn yaml(text: String) -> Response {
    ([(CONTENT_TYPE, YAML)], text).into_response()
}

async fn metrics(State(pages): State<Arc<Pages>>, headers: HeaderMap) -> Response {
    let accept = headers.get(ACCEPT).and_then(|v| v.to_str().ok());
    let exposed = pages.metrics.expose(accept);
    ([(CONTENT_TYPE, exposed.content_type)], exposed.body).into_response()
}

/// Returns the same JSON as the endpoint of Prometheus with this name.
async fn build_info() -> Response {
    let data = json!({
        "version": version::NUMBER,
        "revision": version::REVISION,
        "branch": version::BRANCH,
        "buildUser": "",
        "buildDate": "",
        "goVersion": "",
        "optimized": !cfg!(debug_assertions),
    });
    axum::Json(json!({"status": "success", "data": data})).into_response()
}

/// Returns the overrides of the caller's tenants.
async fn runtime_config(State(pages): State<Arc<Pages>>, requester: Requester, RawQuery(query): RawQuery) -> Response {
    if !pages.has_runtime_files {
        return plain_response(Fault::new(
            flamestore_model::Kind::NotFound,
            "there is no runtime configuration: set -runtime-config.file",
        ))
        .into_response();
    }
    let only_differing = query.as_deref() == Some("mode=diff");
    yaml(runtime::to_page(&pages.overrides, only_differing, |tenant| requester.has_tenant(tenant)))
}

/// Returns the current limits of the tenant.
async fn tenant_limits(State(pages): State<Arc<Pages>>, tenants: Tenants) -> Response {
    match tenants.single() {
        Ok(tenant) => axum::Json(&*pages.overrides.of(tenant)).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn cpu_profile(State(pages): State<Arc<Pages>>, RawQuery(query): RawQuery) -> Response {
    let text = query.as_deref().and_then(|q| q.split('&').find_map(|pair| pair.strip_prefix("seconds=")));
    let profile = async {
        let seconds = parse_seconds(text)?;
        let reserved = pages.reserve_profile()?;
        let running = pages.profiler.start_cpu()?;
        tokio::time::sleep(seconds).await;
        let taken = try_blocking(move || running.finish()).await;
        pages.keep_profiler_memory(reserved);
        taken
    };
    pprof("profile", profile.await)
}

async fn heap_profile(State(pages): State<Arc<Pages>>) -> Response {
    let taken = async {
        let _reserved = pages.reserve_profile()?;
        let taking = pages.clone();
        try_blocking(move || taking.profiler.heap()).await
    };
    pprof("heap", taken.await)
}

fn pprof(name: &str, taken: Result<Vec<u8>, Fault>) -> Response {
    match taken {
        Ok(bytes) => {
            let disposition = format!("attachment; filename=\"{name}\"");
            (
                [(CONTENT_TYPE, "application/octet-stream".to_owned()), (CONTENT_DISPOSITION, disposition)],
                Body::from(bytes),
            )
                .into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}
