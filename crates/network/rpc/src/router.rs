//! Builds the service of a port from its routes and settings.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_memory::DecodeBudget;
use flamestore_model::Fault;
use tonic_health::pb::health_server::HealthServer;

use crate::body_budget::BodyBudget;
use crate::caps::BodyCaps;
use crate::dispatch::{Inner, ProcessService, no_such_service};
use crate::gate::Gate;
use crate::guard::Guard;
use crate::health::AlwaysServing;
use crate::methods::Methods;
use crate::observe::{RequestObserver, SilentRequestObserver};
use crate::paths::PathPrefix;
use crate::pushes::PushObserver;
use crate::response_budget::ResponseBudget;
use crate::route_table::RouteTable;
use crate::routes::{Access, HttpRoutes, RpcRoutes};
use crate::tenant::Tenancy;

/// Builds the [`ProcessService`] of a process from its endpoints.
///
/// [`Router::build`] adds the services for health checks and reflection. The requests that handlers get have the
/// extensions [`crate::Tenants`], [`crate::Requester`] and [`crate::Capabilities`].
pub struct Router {
    routes: RpcRoutes,
    plain: HttpRoutes,
    gate: Option<Gate>,
    guard: Guard,
    tenancy: Tenancy,
    observer: Arc<dyn RequestObserver>,
    push_observer: Option<Arc<dyn PushObserver>>,
    clock: Arc<dyn Clock>,
    caps: BodyCaps,
    max_timeout: Option<Duration>,
    body_budget: Option<Arc<BodyBudget>>,
    decode_budget: Option<Arc<DecodeBudget>>,
    response_budget: Option<ResponseBudget>,
    path_prefix: Option<PathPrefix>,
    plain_services: Vec<String>,
    internal: Option<axum::Router>,
}

impl Router {
    pub fn new(routes: RpcRoutes) -> Self {
        Router {
            routes,
            plain: HttpRoutes::new(),
            gate: None,
            guard: Guard::default(),
            tenancy: Tenancy::Single,
            observer: Arc::new(SilentRequestObserver),
            push_observer: None,
            clock: Arc::new(SystemClock::default()),
            caps: BodyCaps::default(),
            max_timeout: None,
            body_budget: None,
            decode_budget: None,
            response_budget: None,
            path_prefix: None,
            plain_services: Vec::new(),
            internal: None,
        }
    }

    #[must_use]
    pub fn tenancy(mut self, tenancy: Tenancy) -> Self {
        self.tenancy = tenancy;
        self
    }

    /// Requires credentials. Without a gate, every request that passes the [`Guard`] is allowed.
    #[must_use]
    pub fn gate(mut self, gate: Option<Gate>) -> Self {
        self.gate = gate;
        self
    }

    #[must_use]
    pub fn guard(mut self, guard: Guard) -> Self {
        self.guard = guard;
        self
    }

    #[must_use]
    pub fn observer(mut self, observer: Arc<dyn RequestObserver>) -> Self {
        self.observer = observer;
        self
    }

    /// Sets the receiver of the failed requests to routes with [`Access::Write`].
    #[must_use]
    pub fn push_observer(mut self, observer: Option<Arc<dyn PushObserver>>) -> Self {
        self.push_observer = observer;
        self
    }

    #[must_use]
    pub fn clock(mut self, clock: Arc<dyn Clock>) -> Self {
        self.clock = clock;
        self
    }

    /// Sets the size limits of Connect messages and uncompressed gRPC messages. Plain HTTP endpoints have separate
    /// limits.
    #[must_use]
    pub fn caps(mut self, caps: BodyCaps) -> Self {
        self.caps = caps;
        self
    }

    /// Sets the maximum timeout of calls, even if the client allows a longer one.
    #[must_use]
    pub fn max_timeout(mut self, max_timeout: Duration) -> Self {
        self.max_timeout = Some(max_timeout);
        self
    }

    /// Limits the memory of request bodies. Several routers can share the budget.
    #[must_use]
    pub fn body_budget(mut self, body_budget: Arc<BodyBudget>) -> Self {
        self.body_budget = Some(body_budget);
        self
    }

    /// Limits the memory for inflating and decoding. Several routers can share the budget.
    #[must_use]
    pub fn decode_budget(mut self, decode_budget: Arc<DecodeBudget>) -> Self {
        self.decode_budget = Some(decode_budget);
        self
    }

    /// Limits the memory of large responses to queries.
    #[must_use]
    pub fn response_budget(mut self, response_budget: ResponseBudget) -> Self {
        self.response_budget = Some(response_budget);
        self
    }

    /// Serves all endpoints also below this path, such as `/profiles`. Paths without the prefix still work.
    #[must_use]
    pub fn path_prefix(mut self, prefix: &str) -> Self {
        let prefix = prefix.trim_matches('/');
        self.path_prefix = (!prefix.is_empty()).then(|| PathPrefix(format!("/{prefix}").into()));
        self
    }

    /// Sets the plain HTTP endpoints. They extract [`crate::Tenants`] if they need a tenant.
    #[must_use]
    pub fn plain(mut self, plain: HttpRoutes) -> Self {
        self.plain = plain;
        self
    }

    /// Sends Connect calls of this service to the plain HTTP endpoints, which must have routes with the same paths.
    #[must_use]
    pub fn plain_service(mut self, full_name: &str) -> Self {
        self.plain_services.push(full_name.into());
        self
    }

    /// Sets the handlers of calls between the processes of a cluster. Only the gRPC port accepts these calls.
    #[must_use]
    pub fn internal(mut self, internal: Option<axum::Router>) -> Self {
        self.internal = internal;
        self
    }

    /// # Errors
    /// `Internal` if the descriptors of the API are malformed, or if the declarations of routes do not match them.
    pub fn build(mut self) -> Result<ProcessService, Fault> {
        let sets = [flamestore_proto::DESCRIPTOR_SET, tonic_health::pb::FILE_DESCRIPTOR_SET];
        let methods = Methods::new(&sets, &self.caps, &self.plain_services)?;
        let reflection = |e| Fault::internal("cannot build gRPC reflection").caused_by(e);
        let [describe, describe_alpha] = [(); 2].map(|()| {
            sets.iter().fold(tonic_reflection::server::Builder::configure(), |builder, set| {
                builder.register_encoded_file_descriptor_set(set)
            })
        });
        let describes = [("ServerReflectionInfo", Access::Any)];
        self.routes
            .add(HealthServer::new(AlwaysServing), Access::Public)
            .add_methods(describe.build_v1().map_err(reflection)?, &describes)
            .add_methods(describe_alpha.build_v1alpha().map_err(reflection)?, &describes);
        let table = RouteTable::new(self.plain.rules, self.routes.rules, &methods)?;
        let rpc = self.routes.services.routes().into_axum_router().fallback(no_such_service);
        Ok(ProcessService::new(Inner {
            rpc,
            methods,
            table,
            plain: self.plain.router,
            gate: self.gate,
            guard: self.guard,
            tenancy: self.tenancy,
            observer: self.observer,
            push_observer: self.push_observer,
            clock: self.clock,
            caps: self.caps,
            max_timeout: self.max_timeout,
            body_budget: self.body_budget,
            decode_budget: self.decode_budget,
            response_budget: self.response_budget,
            path_prefix: self.path_prefix,
            internal: self.internal,
        }))
    }
}
