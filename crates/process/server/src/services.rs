//! Assigns the routes of a process to its ports.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use crate::listeners::PortServices;
use crate::ready::Readiness;
use axum::Json;
use flamestore_config::sections::AdminMode;
use flamestore_config::{Config, Role};
use flamestore_model::Fault;
use flamestore_remote::StoreServer;
use flamestore_rpc::{
    Access, BodyBudget, DeclaredRoute, Gate, HttpRoutes, OwnOrigins, ProcessService, Router, Tenancy,
};
use serde_json::{Value, json};

use crate::context::Context;
use crate::forget::Forgetting;
use crate::metrics::RequestMetrics;
use crate::own_url::own_url;
use crate::pages::Pages;
use crate::refusals::Refusals;
use crate::role::{Component, Endpoints};
use crate::{ring_pages, session, targets};

/// Creates the service of each port.
pub(crate) fn build(
    context: &Arc<Context>,
    components: &[Arc<dyn Component>],
    readiness: Readiness,
) -> Result<PortServices<ProcessService>, Fault> {
    let Context { config, memory, clock, decode_budget, metrics, authenticator, .. } = &**context;
    let refusals = Arc::new(Refusals::new(metrics.get(), clock.clone()));
    let gate = authenticator.clone().map(|authenticator| {
        let context = Arc::clone(context);
        Gate::new(authenticator, refusals).with_own_url(move |parts| own_url(&context.config, parts))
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

    let bodies = memory.budget.part("bodies", memory.parts.bodies);
    let bodies = BodyBudget::within(&bodies, config.distributor.max_inflight_bytes, config.distributor.push_timeout);
    let router = |Endpoints { grpc, http, http_services }, listen_address: &str| {
        http_services
            .into_iter()
            .fold(Router::new(grpc), Router::plain_service)
            .plain(http)
            .gate(gate.clone())
            .origins(own_origins(config, listen_address))
            .tenancy(Tenancy::new(config.multitenancy_enabled))
            .observer(metrics.get::<RequestMetrics>())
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
    let http = router(public, &config.server.http_listen_address);
    let http = http.path_prefix(&config.server.path_prefix).internal(internal).build()?;
    let extra = router(otlp, "").build()?;
    let admin = router(admin, &config.admin_server.http_listen_address).build()?.for_admin_port();

    let ports = [("http", &http), ("otlp", &extra), ("admin", &admin)];
    let rows =
        ports.into_iter().flat_map(|(port, service)| service.declared_routes().iter().map(move |r| row(port, r)));
    declared.get_or_init(|| rows.collect());
    Ok(PortServices { grpc: http.for_grpc_port(), http, extra, admin })
}

fn row(port: &str, route: &DeclaredRoute) -> Value {
    json!({ "port": port, "method": route.method, "path": route.path, "role": route.access.as_str() })
}

/// A server without credentials on a loopback address relies on its address, which DNS rebinding defeats. A local proxy
/// forwards any `Host`, so the check of that header starts only when the operator has listed the origins.
fn own_origins(config: &Config, listen_address: &str) -> OwnOrigins {
    let is_loopback = listen_address == "localhost" || listen_address.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    let origins = config.auth.origins.clone();
    OwnOrigins { checks_host: is_loopback && config.auth.file.is_none() && !origins.is_empty(), origins }
}
