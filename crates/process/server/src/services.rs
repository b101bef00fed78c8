//! Assigns the routes of a process to its ports.

use std::sync::{Arc, OnceLock};

use crate::listeners::PortServices;
use crate::ready::Readiness;
use axum::Json;
use flamestore_config::sections::AdminMode;
use flamestore_config::{Config, Role};
use flamestore_model::Fault;
use flamestore_remote::StoreServer;
use flamestore_rpc::{
    Access, BodyBudget, BodyLimits, DeclaredRoute, Gate, Guard, HttpRoutes, OwnOrigins, ProcessService, Router, Tenancy,
};
use serde_json::{Value, json};

use crate::context::Context;
use crate::forget::Forgetting;
use crate::metrics::RequestMetrics;
use crate::own_url::own_url;
use crate::pages::Pages;
use crate::role::{Component, Endpoints};
use crate::{confinement, ports, ring_pages, session, targets};

/// The largest body is the memory for decoding one request divided by this number. A body is held as it was received, and again
/// as it is sent to an ingester.
const BODY_SHARE: usize = 8;

/// Creates the service of each port.
pub(crate) fn build(
    context: &Arc<Context>,
    components: &[Arc<dyn Component>],
    readiness: Readiness,
) -> Result<PortServices<ProcessService>, Fault> {
    let Context { config, memory, clock, decode_budget, metrics, authenticator, refusals, .. } = &**context;
    let gate = authenticator.clone().map(|authenticator| {
        let context = Arc::clone(context);
        Gate::new(authenticator, refusals.clone()).with_own_url(move |parts| own_url(&context.config, parts))
    });
    let pages = Pages::new(context);
    let declared = Arc::new(OnceLock::<Vec<Value>>::new());
    let list = declared.clone();
    let ready = HttpRoutes::new().get("/ready", Access::Public, async move || readiness.page());
    let for_operators = pages.clone().operator_routes().merge(ring_pages::routes(&Forgetting::of(context))).get(
        "/api/v1/status/routes",
        Access::Admin,
        async move || Json(json!({ "routes": list.get() })),
    );

    let [mut public, mut otlp, mut admin] = [(); 3].map(|()| Endpoints::default());
    // Scrapers need no credential on this port. Pages that show or change more still require one.
    admin.add_http(ready.clone().merge(for_operators.clone().without_credential_for(Access::Monitor)));
    if config.admin_server.mode != AdminMode::Exclusive {
        public.add_http(for_operators);
    }
    public.add_http(ready.merge(pages.routes()));
    let answers_queries = [Role::QueryFrontend, Role::Querier].into_iter().any(|role| config.target.runs(role));
    let queries_url = Some(config.external_url.as_str()).filter(|url| !answers_queries && !url.is_empty());
    public.add_http(
        flamestore_ui::routes(&config.base_url, &config.frame_ancestors, queries_url)
            .merge(session::routes(context.clone(), gate.clone())),
    );
    public.add_http(targets::routes(context.clone()));
    for component in components {
        component.routes(&mut public, &mut otlp)?;
    }

    let body_limits = BodyLimits {
        shared_bytes: memory.parts.bodies,
        max_body_bytes: decode_budget.max_request_bytes() / BODY_SHARE,
        max_requests: ports::limits(config).max_public_connections(),
        max_wait: config.distributor.push_timeout,
    };
    let bodies = BodyBudget::new(&memory.budget, body_limits);
    let guard = Guard {
        confines_routes: confinement::confines_routes(config),
        confines_members: confinement::confines_cluster(config),
        origins: own_origins(config),
        observer: Some(refusals.clone()),
    };
    let router = |Endpoints { grpc, http, http_services, push_observer }| {
        http_services
            .into_iter()
            .fold(Router::new(grpc), Router::plain_service)
            .plain(http)
            .gate(gate.clone())
            .guard(guard.clone())
            .tenancy(tenancy(config))
            .observer(metrics.get::<RequestMetrics>())
            .push_observer(push_observer)
            .clock(clock.clone())
            .max_timeout(config.querier.timeout)
            .body_budget(bodies.clone())
            .decode_budget(decode_budget.clone())
            .response_budget(context.responses.clone())
    };
    let local = context.peers.local.clone();
    let queue = context.queue.clone();
    let network = context.peers.network.clone();
    let internal = StoreServer { local, queue, decode_budget: decode_budget.clone(), network };
    let internal = (!context.is_standalone).then(|| internal.into_router());
    let http = router(public).path_prefix(&config.server.path_prefix).internal(internal).build()?;
    let extra = router(otlp).build()?;
    let admin = router(admin).build()?.for_admin_port();

    let ports = [("http", &http), ("otlp", &extra), ("admin", &admin)];
    let rows =
        ports.into_iter().flat_map(|(port, service)| service.declared_routes().iter().map(move |r| row(port, r)));
    declared.get_or_init(|| rows.collect());
    Ok(PortServices { grpc: http.for_grpc_port(), http, extra, admin })
}

fn row(port: &str, route: &DeclaredRoute) -> Value {
    json!({ "port": port, "method": route.method, "path": route.path, "role": route.access.as_str() })
}

/// A server without credentials trusts the peers on loopback, and a browser is such a peer for any page that points its
/// own name at 127.0.0.1. An open server on loopback is guarded too, if the operator has listed its names.
fn own_origins(config: &Config) -> OwnOrigins {
    let auth = &config.auth;
    let is_named = !auth.origins.is_empty() && confinement::is_loopback(&config.server.http_listen_address);
    let mut origins = auth.origins.clone();
    origins.push(config.external_url.clone());
    OwnOrigins { origins, checks_host: auth.file.is_none() && (!auth.open || is_named) }
}

fn tenancy(config: &Config) -> Tenancy {
    if config.multitenancy_enabled {
        Tenancy::Several
    } else if config.ignores_tenants() {
        Tenancy::Ignored
    } else {
        Tenancy::Single
    }
}
