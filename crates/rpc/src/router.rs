//! Dispatches the requests of a port to the handlers of gRPC, gRPC-web, Connect and plain HTTP.

use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::Body;
use flamestore_clock::{Clock, SystemClock};
use flamestore_model::{Fault, Kind};
use futures::FutureExt;
use futures::future::BoxFuture;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, HeaderValue, VARY};
use http::{Request, Response, StatusCode, Uri};
use http_body::Body as _;
use http_body_util::BodyExt;
use tonic::Status;
use tonic::service::Routes;
use tonic_health::pb::health_server::HealthServer;
use tower::Service;

use crate::body::declared_size;
use crate::body_budget::{BodyBudget, FREE_BYTES};
use crate::caps::BodyCaps;
use crate::decode_budget::DecodeBudget;
use crate::encoding::{COMPRESS_ABOVE_BYTES, Encoding};
use crate::errors::{connect_response, plain_response, text_response, to_status};
use crate::health::AlwaysServing;
use crate::internal::{self, is_internal};
use crate::methods::{Method, Methods};
use crate::observe::{PathLabels, RequestObserver, SilentRequestObserver, Watch};
use crate::report::QueryReport;
use crate::tenant::Tenancy;
use crate::{accept, connect, grpc, gzip, origin};

/// Builds the [`ProcessService`] of a process from its endpoints.
///
/// [`Router::build`] adds the services for health checks and reflection. The requests that handlers get have the
/// extensions [`crate::Tenants`] and [`crate::Capabilities`].
pub struct Router {
    routes: Routes,
    plain: axum::Router,
    tenancy: Tenancy,
    observer: Arc<dyn RequestObserver>,
    clock: Arc<dyn Clock>,
    caps: BodyCaps,
    max_timeout: Option<Duration>,
    body_budget: Option<Arc<BodyBudget>>,
    decode_budget: Option<Arc<DecodeBudget>>,
    path_prefix: String,
    plain_services: Vec<String>,
    internal: Option<axum::Router>,
}

impl Router {
    /// Creates a router. `routes` has the gRPC services, each prepared with [`crate::served!`].
    pub fn new(routes: Routes) -> Self {
        Router {
            routes,
            plain: axum::Router::new(),
            tenancy: Tenancy::new(false),
            observer: Arc::new(SilentRequestObserver),
            clock: Arc::new(SystemClock::default()),
            caps: BodyCaps::default(),
            max_timeout: None,
            body_budget: None,
            decode_budget: None,
            path_prefix: String::new(),
            plain_services: Vec::new(),
            internal: None,
        }
    }

    #[must_use]
    pub fn tenancy(mut self, tenancy: Tenancy) -> Self {
        self.tenancy = tenancy;
        self
    }

    #[must_use]
    pub fn observer(mut self, observer: Arc<dyn RequestObserver>) -> Self {
        self.observer = observer;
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

    /// Serves all endpoints also below this path, such as `/profiles`. Paths without the prefix still work.
    #[must_use]
    pub fn path_prefix(mut self, prefix: &str) -> Self {
        let prefix = prefix.trim_matches('/');
        self.path_prefix = if prefix.is_empty() { String::new() } else { format!("/{prefix}") };
        self
    }

    /// Sets the plain HTTP endpoints. They extract [`crate::Tenants`] if they need a tenant.
    #[must_use]
    pub fn plain(mut self, plain: axum::Router) -> Self {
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
    /// `Internal` if the descriptors of the API are malformed.
    pub fn build(self) -> Result<ProcessService, Fault> {
        let sets = [flamestore_proto::DESCRIPTOR_SET, tonic_health::pb::FILE_DESCRIPTOR_SET];
        let methods = Methods::new(&sets, &self.caps, &self.plain_services)?;
        let reflection = |e| Fault::internal("cannot build gRPC reflection").caused_by(e);
        let [describe, describe_alpha] = [(); 2].map(|()| {
            sets.iter().fold(tonic_reflection::server::Builder::configure(), |builder, set| {
                builder.register_encoded_file_descriptor_set(set)
            })
        });
        let rpc = self
            .routes
            .add_service(HealthServer::new(AlwaysServing))
            .add_service(describe.build_v1().map_err(reflection)?)
            .add_service(describe_alpha.build_v1alpha().map_err(reflection)?)
            .into_axum_router()
            .fallback(no_such_service);
        Ok(ProcessService {
            port: Port::Http,
            inner: Arc::new(Inner {
                rpc,
                methods,
                plain: self.plain,
                tenancy: self.tenancy,
                observer: self.observer,
                clock: self.clock,
                caps: self.caps,
                max_timeout: self.max_timeout,
                body_budget: self.body_budget,
                decode_budget: self.decode_budget,
                path_prefix: self.path_prefix,
                labels: PathLabels::default(),
                internal: self.internal,
            }),
        })
    }
}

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
}

pub(crate) struct Inner {
    pub(crate) rpc: axum::Router,
    pub(crate) methods: Methods,
    pub(crate) caps: BodyCaps,
    pub(crate) max_timeout: Option<Duration>,
    body_budget: Option<Arc<BodyBudget>>,
    decode_budget: Option<Arc<DecodeBudget>>,
    /// Empty, or a path that starts with a slash.
    path_prefix: String,
    plain: axum::Router,
    tenancy: Tenancy,
    observer: Arc<dyn RequestObserver>,
    clock: Arc<dyn Clock>,
    labels: PathLabels,
    internal: Option<axum::Router>,
}

impl ProcessService {
    /// Returns the same services for the gRPC port. Its requests are measured with the labels of gRPC.
    #[must_use]
    pub fn for_grpc_port(&self) -> Self {
        ProcessService { inner: self.inner.clone(), port: Port::Grpc }
    }

    /// Handles a request. If a handler panics, the response has status 500.
    pub async fn answer(&self, request: Request<Body>) -> Response<Body> {
        if self.port == Port::Grpc
            && is_internal(request.uri().path())
            && let Some(router) = &self.inner.internal
        {
            let watch = self.watch(&request, Some(internal::route(request.uri().path())));
            let answering = internal::answer(router.clone(), self.inner.body_budget.as_ref(), request);
            let answered = AssertUnwindSafe(answering).catch_unwind().await;
            return watch.follow(answered.unwrap_or_else(|_| self.panicked(Protocol::Grpc)));
        }
        let mut request = self.inner.without_prefix(with_single_slashes(request));
        let protocol = Protocol::of(&request);
        let path = request.uri().clone();
        let method = self.inner.methods.get(path.path());
        let known = method.map(|m| if self.port == Port::Grpc { m.path.clone() } else { m.label.clone() });
        let watch = self.watch(&request, known);
        let report = QueryReport::default();
        request.extensions_mut().insert(report.clone());
        let answering = self.route(protocol, method, request);
        let mut response = match AssertUnwindSafe(answering).catch_unwind().await {
            Ok(response) => response,
            Err(_) => self.panicked(protocol),
        };
        report.add_headers(response.headers_mut());
        let mut watch = watch;
        if method.is_none() {
            watch.route = match (self.port, protocol) {
                (Port::Http, Protocol::Other) => self.inner.labels.of(path.path(), &response),
                _ => "other".into(),
            };
        }
        response = watch.follow(response);
        response
    }

    fn panicked(&self, protocol: Protocol) -> Response<Body> {
        self.inner.observer.panicked();
        match protocol {
            Protocol::Grpc | Protocol::GrpcWeb => to_status(Fault::internal(PANICKED)).into_http(),
            Protocol::Other => plain_response(Fault::internal(PANICKED)),
        }
    }

    /// Starts to measure a request. `route` is the label, if it is known before the response.
    fn watch(&self, request: &Request<Body>, route: Option<Arc<str>>) -> Watch {
        let inner = &self.inner;
        let grpc = self.port == Port::Grpc;
        // This label is used if the client disconnects before a plain HTTP route is found.
        let route = route.or_else(|| inner.labels.known(request.uri().path())).unwrap_or_else(|| "other".into());
        let in_flight = inner.observer.started(if grpc { "gRPC" } else { request.method().as_str() }, &route);
        Watch {
            observer: inner.observer.clone(),
            clock: inner.clock.clone(),
            started_nanos: inner.clock.monotonic_nanos(),
            method: request.method().clone(),
            route,
            status: StatusCode::from_u16(499).unwrap_or(StatusCode::BAD_REQUEST),
            grpc: grpc.then_some(true),
            bytes_in: declared_size(request.headers()).unwrap_or(0) as u64,
            bytes_out: 0,
            _in_flight: in_flight,
        }
    }

    async fn route(&self, protocol: Protocol, method: Option<&Method>, mut request: Request<Body>) -> Response<Body> {
        let inner = &self.inner;
        let Some(capabilities) = accept::read(request.headers()) else {
            return text_response(
                StatusCode::BAD_REQUEST,
                "Invalid header format: Accept is not a list of media types\n",
            );
        };
        let reads = request.method().is_safe() || method.is_some_and(|method| method.reads);
        if let (false, Err(fault)) = (reads, origin::checked(request.uri(), request.headers())) {
            return match (protocol, method) {
                (Protocol::Grpc | Protocol::GrpcWeb, _) => to_status(fault).into_http(),
                (Protocol::Other, Some(method)) if !method.plain => connect_response(&to_status(fault)),
                _ => plain_response(fault),
            };
        }
        let (mut parts, body) = request.into_parts();
        parts.extensions.insert(capabilities);
        inner.tenancy.note(&parts.headers, &mut parts.extensions);
        // This budget and its reservations exist until the response is complete.
        let request_budget = inner.decode_budget.as_ref().map(DecodeBudget::request_budget).unwrap_or_default();
        parts.extensions.insert(request_budget.clone());
        let small = declared_size(&parts.headers).map_or(body.is_end_stream(), |size| size <= FREE_BYTES);
        // The reservation exists until the response is complete, which is longer than the body itself.
        let (body, _reservation) = match inner.body_budget.as_ref().filter(|_| !small) {
            None => (body, None),
            Some(body_budget) => {
                let (body, reservation) = body_budget.limit(body);
                (body, Some(reservation))
            }
        };
        request = Request::from_parts(parts, body);

        match (protocol, method) {
            (Protocol::Grpc, _) => grpc::answer(inner, request).await,
            (Protocol::GrpcWeb, _) => grpc::answer_web(inner, request).await,
            (Protocol::Other, Some(method)) if !method.plain => connect::answer(inner, method, request).await,
            _ => plain(inner, request).await,
        }
    }
}

impl Inner {
    fn without_prefix(&self, mut request: Request<Body>) -> Request<Body> {
        let short = |uri: &Uri| {
            let rest = uri.path_and_query()?.as_str().strip_prefix(&self.path_prefix)?;
            let rest = if rest.starts_with('/') { rest.to_owned() } else { format!("/{rest}") };
            // `/profilesX` does not have the prefix `/profiles`.
            let whole = uri.path().get(self.path_prefix.len()..).is_some_and(|p| p.is_empty() || p.starts_with('/'));
            let mut parts = uri.clone().into_parts();
            parts.path_and_query = Some(rest.parse().ok().filter(|_| whole)?);
            Uri::from_parts(parts).ok()
        };
        if !self.path_prefix.is_empty()
            && let Some(uri) = short(request.uri())
        {
            *request.uri_mut() = uri;
        }
        request
    }
}

/// Replaces repeated slashes. Clients append paths to a configured address that may end with a slash, which results in
/// `//ingest`.
fn with_single_slashes(mut request: Request<Body>) -> Request<Body> {
    let short = |uri: &Uri| {
        let mut path = String::with_capacity(uri.path().len());
        uri.path().chars().for_each(|c| {
            if c != '/' || !path.ends_with('/') {
                path.push(c);
            }
        });
        if let Some(query) = uri.query() {
            path = format!("{path}?{query}");
        }
        let mut parts = uri.clone().into_parts();
        parts.path_and_query = Some(path.parse().ok()?);
        Uri::from_parts(parts).ok()
    };
    if request.uri().path().contains("//")
        && let Some(uri) = short(request.uri())
    {
        *request.uri_mut() = uri;
    }
    request
}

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

async fn no_such_service() -> Response<Body> {
    let mut response = Status::unimplemented("unknown service or method").into_http::<Body>();
    response.extensions_mut().insert(NoSuchService);
    response
}

pub(crate) fn not_found() -> Response<Body> {
    let mut response = text_response(StatusCode::NOT_FOUND, "404 page not found\n");
    response.extensions_mut().insert(NoSuchService);
    response
}

/// Prefix of pages without a timeout, because the request contains their duration.
const DEBUG_PAGES: &str = "/debug/";

async fn plain(inner: &Inner, request: Request<Body>) -> Response<Body> {
    let gzip = Encoding::accepts_gzip(request.headers());
    let limit = inner.max_timeout.filter(|_| !request.uri().path().starts_with(DEBUG_PAGES));
    let mut plain = inner.plain.clone();
    let work = plain.call(request);
    let answer = match limit {
        None => work.await,
        Some(limit) => match tokio::time::timeout(limit, work).await {
            Ok(answer) => answer,
            Err(_) => {
                let text = format!("timeout after {} ms (querier.timeout)", limit.as_millis());
                return plain_response(Fault::new(Kind::TimedOut, text));
            }
        },
    };
    let response = match answer {
        Ok(response) => response,
        Err(never) => match never {},
    };
    if response.status() == StatusCode::NOT_FOUND && response.body().size_hint().exact() == Some(0) {
        return not_found();
    }
    if gzip { compress(response).await } else { response }
}

/// Compresses the response of a plain HTTP endpoint if it is text, large enough and not streamed.
async fn compress(response: Response<Body>) -> Response<Body> {
    let size = response.body().size_hint().exact().unwrap_or(0);
    let headers = response.headers();
    let kind = headers.get(CONTENT_TYPE).and_then(|v| v.to_str().ok()).unwrap_or("");
    let text = ["text/", "application/json", "application/javascript", "image/svg"].iter().any(|t| kind.starts_with(t));
    if !text || size < COMPRESS_ABOVE_BYTES as u64 || headers.contains_key(CONTENT_ENCODING) {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    let Ok(bytes) = body.collect().await.map(http_body_util::Collected::to_bytes) else {
        return plain_response(Fault::internal("the response is incomplete"));
    };
    parts.headers.insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    parts.headers.append(VARY, HeaderValue::from_static("Accept-Encoding"));
    parts.headers.remove(http::header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(gzip::deflate(&bytes)))
}
