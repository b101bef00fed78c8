//! Dispatches the requests of a port to the handlers of gRPC, gRPC-web, Connect and plain HTTP.

use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use flamestore_clock::Clock;
use flamestore_memory::DecodeBudget;
use flamestore_model::{Fault, QueryReport, TenantId};
use futures::FutureExt;
use futures::future::BoxFuture;
use http::header::{CONTENT_TYPE, HeaderValue};
use http::request::Parts;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body::Body as _;
use tonic::Status;
use tower::Service;

use crate::body::declared_size;
use crate::body_budget::BodyBudget;
use crate::caps::BodyCaps;
use crate::errors::{connect_response, plain_response, text_response, to_status};
use crate::gate::{Gate, Requester, is_browser};
use crate::guard::{Guard, Route};
use crate::internal::{self, is_internal};
use crate::methods::{Method, Methods};
use crate::observe::{RequestObserver, Watch};
use crate::paths::{self, PathPrefix};
use crate::pushes::{PushObserver, PushTrace, PushWatch};
use crate::response_budget::ResponseBudget;
use crate::route_table::{DeclaredRoute, RouteTable};
use crate::routes::{Access, ErrorFormat};
use crate::tenant::{Tenancy, Tenants};
use crate::{accept, connect, grpc, plain, report};

/// All endpoints of a process as one service. Cheap to clone.
#[derive(Clone)]
pub struct ProcessService {
    inner: Arc<Inner>,
    port: Port,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Port {
    Http,
    Grpc,
    Admin,
}

pub(crate) struct Inner {
    pub(crate) rpc: axum::Router,
    pub(crate) methods: Methods,
    pub(crate) caps: BodyCaps,
    pub(crate) max_timeout: Option<Duration>,
    pub(crate) body_budget: Option<Arc<BodyBudget>>,
    pub(crate) decode_budget: Option<Arc<DecodeBudget>>,
    pub(crate) response_budget: Option<ResponseBudget>,
    pub(crate) path_prefix: Option<PathPrefix>,
    pub(crate) plain: axum::Router,
    pub(crate) table: RouteTable,
    pub(crate) gate: Option<Gate>,
    pub(crate) guard: Guard,
    pub(crate) tenancy: Tenancy,
    pub(crate) observer: Arc<dyn RequestObserver>,
    pub(crate) push_observer: Option<Arc<dyn PushObserver>>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) internal: Option<axum::Router>,
}

impl ProcessService {
    pub(crate) fn new(inner: Inner) -> Self {
        ProcessService { inner: Arc::new(inner), port: Port::Http }
    }

    /// Returns the same services for the gRPC port. Its requests are measured with the labels of gRPC.
    #[must_use]
    pub fn for_grpc_port(&self) -> Self {
        ProcessService { inner: self.inner.clone(), port: Port::Grpc }
    }

    /// Returns the same services for the admin port, where browsers ask for a password with their own dialog.
    #[must_use]
    pub fn for_admin_port(&self) -> Self {
        ProcessService { inner: self.inner.clone(), port: Port::Admin }
    }

    /// Returns all routes, sorted by path.
    pub fn declared_routes(&self) -> &[DeclaredRoute] {
        &self.inner.table.declared
    }

    /// Handles a request. If a handler panics, the response has status 500.
    pub async fn answer(&self, request: Request<Body>) -> Response<Body> {
        if self.port == Port::Grpc
            && is_internal(request.uri().path())
            && let Some(router) = &self.inner.internal
        {
            let label = internal::route(request.uri().path());
            let watch = self.watch(&request, label.clone(), None);
            let (parts, body) = request.into_parts();
            if let Err(fault) = self.inner.guard.check_member(&parts, &label) {
                return watch.follow(to_status(fault).into_http());
            }
            let request = Request::from_parts(parts, body);
            let answering = internal::answer(router.clone(), self.inner.body_budget.as_ref(), request);
            let answered = AssertUnwindSafe(answering).catch_unwind().await;
            return watch.follow(answered.unwrap_or_else(|_| Self::panicked(Protocol::Grpc)));
        }
        let mut request = paths::normalised(request, self.inner.path_prefix.as_ref());
        let target = self.target(&request);
        let (protocol, watch) = (target.protocol, self.watch(&request, target.label.clone(), Some(target.access)));
        let (report, is_head) = (QueryReport::default(), request.method() == http::Method::HEAD);
        request.extensions_mut().insert(report.clone());
        let is_push = target.access == Access::Write && request.method() == http::Method::POST;
        let push = match &self.inner.push_observer {
            Some(observer) if is_push => Some(PushWatch::start(&**observer, &mut request)),
            _ => None,
        };
        let mut response = match AssertUnwindSafe(self.check(target, request)).catch_unwind().await {
            Ok(response) => response,
            Err(_) => Self::panicked(protocol),
        };
        if let Some(push) = push {
            push.finish(&mut response);
        }
        report::add_headers(&report, response.headers_mut());
        // hyper would send the body of an error over HTTP/2, which clients treat as a protocol error.
        if is_head {
            *response.body_mut() = Body::empty();
        }
        watch.follow(response)
    }

    /// Selects the handler of a request, and with it the permission. Both depend on the protocol: a path can have an
    /// RPC and a plain HTTP route.
    fn target(&self, request: &Request<Body>) -> Target<'_> {
        let (protocol, path) = (Protocol::of(request), request.uri().path());
        let method = self.inner.methods.get(path);
        let connect = method.filter(|method| protocol == Protocol::Other && !method.plain);
        let (access, route) = match (protocol, connect) {
            (Protocol::Other, None) => self.inner.table.http(request.method(), path),
            _ => (self.inner.table.rpc(path), None),
        };
        let label = match self.port {
            Port::Grpc => method.map(|method| method.path.clone()),
            Port::Http | Port::Admin => method.map(|method| method.label.clone()).or(route.map(|r| r.label.clone())),
        };
        let reads = request.method().is_safe() || method.is_some_and(|method| method.reads);
        let (label, error_format) = (label.unwrap_or_else(|| "other".into()), route.and_then(|r| r.error_format));
        let is_streamed = route.is_some_and(|route| route.is_streamed);
        Target { protocol, connect, access, reads, label, error_format, is_streamed }
    }

    fn panicked(protocol: Protocol) -> Response<Body> {
        match protocol {
            Protocol::Grpc | Protocol::GrpcWeb => to_status(Fault::internal(PANICKED)).into_http(),
            Protocol::Other => plain_response(Fault::internal(PANICKED)),
        }
    }

    /// Starts to measure a request. `route` is its label.
    fn watch(&self, request: &Request<Body>, route: Arc<str>, access: Option<Access>) -> Watch {
        let inner = &self.inner;
        let grpc = self.port == Port::Grpc;
        let in_flight = inner.observer.started(if grpc { "gRPC" } else { request.method().as_str() }, &route);
        Watch {
            observer: inner.observer.clone(),
            clock: inner.clock.clone(),
            started_nanos: inner.clock.monotonic_nanos(),
            method: request.method().clone(),
            route,
            access,
            status: StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST),
            grpc_code: None,
            grpc: grpc.then_some(true),
            bytes_in: declared_size(request.headers()).unwrap_or(0) as u64,
            bytes_out: 0,
            _in_flight: in_flight,
        }
    }

    /// Checks the headers of a request and handles it if they allow that. The body is not read before.
    async fn check(&self, target: Target<'_>, request: Request<Body>) -> Response<Body> {
        let inner = &self.inner;
        let (mut parts, body) = request.into_parts();
        let route = Route { label: &target.label, access: target.access, reads: target.reads };
        if let Err(fault) = inner.guard.check(&parts, &route, inner.tenancy) {
            return target.error(&parts.headers, fault);
        }
        let Some(capabilities) = accept::read(&parts.headers) else {
            return text_response(
                StatusCode::BAD_REQUEST,
                "Invalid header format: Accept is not a list of media types\n",
            );
        };
        parts.extensions.insert(capabilities);
        let gate = match &inner.gate {
            None => {
                Tenants::attach(inner.tenancy.read(&parts.headers), &mut parts.extensions);
                parts.extensions.insert(Requester::new(None, target.access, inner.tenancy));
                None
            }
            // A public route gets no tenants, because nobody has checked them.
            Some(gate) => Some(gate).filter(|_| target.access != Access::Public),
        };
        let mut admission = None;
        if let Some(gate) = gate {
            match gate.admit(inner.tenancy, target.access, target.label.clone(), &mut parts).await {
                Ok(admitted) => admission = Some(admitted),
                Err(fault) => {
                    let mut response = target.error(&parts.headers, fault);
                    // The admin port has no login page.
                    gate.challenge(&parts, &mut response, self.port == Port::Admin || !is_browser(&parts.headers));
                    return response;
                }
            }
        }
        let mut response = self.dispatch(&target, parts, body).await;
        if let Some(admission) = admission {
            admission.finish(&mut response);
        }
        response
    }

    /// Returns the tenants whose shares a request takes. The only tenant of a server need not leave room for others.
    fn sharing_tenants(&self, parts: &Parts) -> Vec<TenantId> {
        if self.inner.tenancy != Tenancy::Several {
            return Vec::new();
        }
        parts.extensions.get::<Tenants>().map_or_else(|| vec![TenantId::anonymous()], |tenants| tenants.all().to_vec())
    }

    async fn dispatch(&self, target: &Target<'_>, mut parts: Parts, body: Body) -> Response<Body> {
        let inner = &self.inner;
        if let Some(trace) = parts.extensions.get::<PushTrace>() {
            trace.facts().tenant = Tenants::of(&parts.extensions).and_then(|it| it.single().cloned()).ok();
        }
        let tenants = self.sharing_tenants(&parts);
        // This budget and its reservations exist until the response is complete.
        let request_budget = inner.decode_budget.as_ref().map(|it| it.request_budget_of(tenants.first().cloned()));
        let request_budget = request_budget.unwrap_or_default();
        parts.extensions.insert(request_budget.clone());
        // Probes of gRPC have a body, and must be answered under any load.
        let is_counted = !body.is_end_stream() && !target.is_streamed && !parts.uri.path().starts_with(HEALTH_SERVICE);
        // The reservation exists until the response is complete, which is longer than the body itself.
        let (body, _reservation) = match &inner.body_budget {
            Some(body_budget) if is_counted => match body_budget.limit(&tenants, target.access, body) {
                Ok((body, reservation)) => (body, Some(reservation)),
                Err(fault) => return target.error(&parts.headers, fault),
            },
            _ => (body, None),
        };
        let budget = inner.response_budget.as_ref().filter(|_| target.access == Access::Read);
        let budget = budget.and_then(|budget| Some((budget, parts.extensions.get::<Tenants>()?.all().to_vec())));
        let reads_headers = parts.extensions.get::<accept::Capabilities>().is_some_and(|it| it.reads_partial_headers);
        let report = parts.extensions.get::<QueryReport>().cloned().unwrap_or_default();
        let request = Request::from_parts(parts, body);
        let response = match (target.protocol, target.connect) {
            (Protocol::Grpc, _) => grpc::answer(inner, request).await,
            (Protocol::GrpcWeb, _) => grpc::answer_web(inner, request).await,
            (Protocol::Other, Some(method)) => connect::answer(inner, method, request).await,
            (Protocol::Other, None) => plain::answer(inner, request, target.is_streamed).await,
        };
        if !reads_headers && let Err(fault) = report::check_marked(&report, &response) {
            return target.error(&HeaderMap::new(), fault);
        }
        let Some((budget, tenants)) = budget else { return response };
        let (parts, body) = response.into_parts();
        match budget.limit(tenants, body).await {
            Ok(body) => Response::from_parts(parts, body),
            Err(fault) => target.error(&HeaderMap::new(), fault),
        }
    }
}

/// The handler of a request and the declaration of its route.
struct Target<'a> {
    protocol: Protocol,
    /// The method, if this is a Connect call.
    connect: Option<&'a Method>,
    access: Access,
    /// Whether the request has no side effects.
    reads: bool,
    label: Arc<str>,
    error_format: Option<ErrorFormat>,
    is_streamed: bool,
}

impl Target<'_> {
    /// Returns an error in the format of the protocol.
    fn error(&self, headers: &HeaderMap, fault: Fault) -> Response<Body> {
        match (self.protocol, self.connect) {
            (Protocol::Grpc, _) => to_status(fault).into_http(),
            (Protocol::GrpcWeb, _) => {
                let mut response = to_status(fault).into_http();
                response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc-web+proto"));
                response
            }
            (Protocol::Other, Some(_)) => connect_response(&to_status(fault)),
            (Protocol::Other, None) => match self.error_format {
                Some(format) => format(headers, fault),
                None => plain_response(fault),
            },
        }
    }
}

const HEALTH_SERVICE: &str = "/grpc.health.v1.Health/";
const PANICKED: &str = "this request triggered a bug in the server: see its log";

impl Service<Request<Body>> for ProcessService {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let front = self.clone();
        Box::pin(async move { Ok(front.answer(request).await) })
    }
}

/// The protocol according to the content type. Connect and plain HTTP have different paths.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Grpc,
    GrpcWeb,
    Other,
}

impl Protocol {
    fn of(request: &Request<Body>) -> Self {
        let kind = request.headers().get(CONTENT_TYPE).map_or(&b""[..], HeaderValue::as_bytes);
        if request.method() != http::Method::POST {
            return Protocol::Other;
        }
        match kind {
            b"application/grpc" | b"application/grpc+proto" => Protocol::Grpc,
            _ if kind.starts_with(b"application/grpc;") || kind.starts_with(b"application/grpc+proto;") => {
                Protocol::Grpc
            }
            b"application/grpc-web"
            | b"application/grpc-web+proto"
            | b"application/grpc-web-text"
            | b"application/grpc-web-text+proto" => Protocol::GrpcWeb,
            _ => Protocol::Other,
        }
    }
}

/// Marks the response for an unknown gRPC service.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NoSuchService;

pub(crate) async fn no_such_service() -> Response<Body> {
    let mut response = Status::unimplemented("unknown service or method").into_http::<Body>();
    response.extensions_mut().insert(NoSuchService);
    response
}

pub(crate) fn not_found() -> Response<Body> {
    let mut response = text_response(StatusCode::NOT_FOUND, "404 page not found\n");
    response.extensions_mut().insert(NoSuchService);
    response
}
