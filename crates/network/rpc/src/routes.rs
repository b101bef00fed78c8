//! Declares routes. Each declaration includes the role that a caller needs.

use std::convert::Infallible;
use std::sync::Arc;

use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use axum::routing::{self, MethodRouter};
use flamestore_auth::AccessRole;
use flamestore_model::Fault;
use http::{HeaderMap, Method, Request};
use tonic::server::NamedService;
use tonic::service::RoutesBuilder;
use tower::Service;

use crate::observe::route_label;

/// The permission that a route requires if the server has credentials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// No credential.
    Public,
    /// A credential with any role.
    Any,
    Write,
    Upload,
    Read,
    Edit,
    Manage,
    Monitor,
    Admin,
}

impl Access {
    pub(crate) fn role(self) -> Option<AccessRole> {
        match self {
            Access::Public | Access::Any => None,
            Access::Write => Some(AccessRole::Writer),
            Access::Upload => Some(AccessRole::Uploader),
            Access::Read => Some(AccessRole::Reader),
            Access::Edit => Some(AccessRole::Editor),
            Access::Manage => Some(AccessRole::Manager),
            Access::Monitor => Some(AccessRole::Monitor),
            Access::Admin => Some(AccessRole::Admin),
        }
    }

    /// Returns the name of the role, `any` or `none`.
    pub fn as_str(self) -> &'static str {
        self.role().map_or(if self == Access::Any { "any" } else { "none" }, AccessRole::as_str)
    }
}

/// Converts a fault to the response for a request with these headers.
pub(crate) type ErrorFormat = fn(&HeaderMap, Fault) -> Response;

/// The declaration of a plain HTTP route.
#[derive(Debug, Clone)]
pub(crate) struct HttpRule {
    pub(crate) method: Method,
    /// The path, with parameters in braces.
    pub(crate) path: String,
    pub(crate) access: Access,
    pub(crate) label: Arc<str>,
    pub(crate) error_format: Option<ErrorFormat>,
    pub(crate) is_streamed: bool,
}

/// Plain HTTP routes. `S` is the state that their handlers still need.
#[derive(Clone)]
#[must_use]
pub struct HttpRoutes<S = ()> {
    pub(crate) router: axum::Router<S>,
    pub(crate) rules: Vec<HttpRule>,
}

impl<S: Clone + Send + Sync + 'static> Default for HttpRoutes<S> {
    fn default() -> Self {
        Self::new()
    }
}

impl<S: Clone + Send + Sync + 'static> HttpRoutes<S> {
    pub fn new() -> Self {
        HttpRoutes { router: axum::Router::new(), rules: Vec::new() }
    }

    /// Adds a route for GET and HEAD.
    pub fn get<T: 'static>(self, path: &str, access: Access, handler: impl Handler<T, S>) -> Self {
        self.route(Method::GET, path, access, routing::get(handler))
    }

    pub fn post<T: 'static>(self, path: &str, access: Access, handler: impl Handler<T, S>) -> Self {
        self.route(Method::POST, path, access, routing::post(handler))
    }

    pub fn delete<T: 'static>(self, path: &str, access: Access, handler: impl Handler<T, S>) -> Self {
        self.route(Method::DELETE, path, access, routing::delete(handler))
    }

    fn route(mut self, method: Method, path: &str, access: Access, handler: MethodRouter<S>) -> Self {
        let label = route_label(&path.replace(['{', '}'], "")).into();
        self.rules.push(HttpRule {
            method,
            path: path.to_owned(),
            access,
            label,
            error_format: None,
            is_streamed: false,
        });
        HttpRoutes { router: self.router.route(path, handler), rules: self.rules }
    }

    /// Sets the metric label of the route that was added last. The default is made from its path.
    pub fn label(mut self, label: &str) -> Self {
        if let Some(rule) = self.rules.last_mut() {
            rule.label = label.into();
        }
        self
    }

    /// Exempts the route that was added last from the memory budget of bodies and from the timeout of requests. Its
    /// handler must not keep the body in memory, and must limit size and time itself.
    pub fn streamed(mut self) -> Self {
        if let Some(rule) = self.rules.last_mut() {
            rule.is_streamed = true;
        }
        self
    }

    /// Sets the format of refusals for the routes so far, if their protocol has its own.
    pub fn error_format(mut self, format: fn(&HeaderMap, Fault) -> Response) -> Self {
        self.rules.iter_mut().for_each(|rule| rule.error_format = Some(format));
        self
    }

    /// Makes the routes public that require `access`.
    pub fn without_credential_for(mut self, access: Access) -> Self {
        self.rules.iter_mut().filter(|rule| rule.access == access).for_each(|rule| rule.access = Access::Public);
        self
    }

    pub fn merge(mut self, other: Self) -> Self {
        self.rules.extend(other.rules);
        HttpRoutes { router: self.router.merge(other.router), rules: self.rules }
    }

    pub fn with_state(self, state: S) -> HttpRoutes {
        HttpRoutes { router: self.router.with_state(state), rules: self.rules }
    }
}

/// The declaration of an RPC service.
#[derive(Debug, Clone)]
pub(crate) struct RpcRule {
    pub(crate) service: &'static str,
    pub(crate) methods: Vec<(&'static str, Access)>,
    /// The permission for methods that are not listed.
    pub(crate) others: Access,
}

/// A service that tonic has generated.
pub trait RpcService:
    Service<Request<tonic::body::Body>, Error = Infallible, Response: IntoResponse, Future: Send + 'static>
    + NamedService
    + Clone
    + Send
    + Sync
    + 'static
{
}

impl<S> RpcService for S where
    S: Service<Request<tonic::body::Body>, Error = Infallible, Response: IntoResponse, Future: Send + 'static>
        + NamedService
        + Clone
        + Send
        + Sync
        + 'static
{
}

/// RPC services, each prepared with [`crate::served!`].
#[derive(Clone, Default)]
pub struct RpcRoutes {
    pub(crate) services: RoutesBuilder,
    pub(crate) rules: Vec<RpcRule>,
}

impl RpcRoutes {
    /// Returns routes with one service.
    pub fn of(service: impl RpcService, access: Access) -> Self {
        let mut routes = RpcRoutes::default();
        routes.add(service, access);
        routes
    }

    /// Adds a service whose methods all require the same permission.
    pub fn add(&mut self, service: impl RpcService, access: Access) -> &mut Self {
        self.declare(service, &[], access)
    }

    /// Adds a service with a permission for each method. Methods that are not listed require [`Access::Admin`].
    pub fn add_methods(&mut self, service: impl RpcService, methods: &[(&'static str, Access)]) -> &mut Self {
        self.declare(service, methods, Access::Admin)
    }

    fn declare<S: RpcService>(&mut self, service: S, methods: &[(&'static str, Access)], others: Access) -> &mut Self {
        self.services.add_service(service);
        self.rules.push(RpcRule { service: S::NAME, methods: methods.to_vec(), others });
        self
    }
}
