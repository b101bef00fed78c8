//! Spans of requests that this process answers.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context as Poller, Poll};

use axum::body::Body;
use http::{Method, Request, Response, StatusCode};
use opentelemetry::trace::{FutureExt, SpanKind, TraceContextExt, Tracer};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::trace::SdkTracer;
use tower::{Layer, Service};

use super::body::{TracedBody, note_head};
use super::propagation;

/// Paths that are asked for every few seconds and say nothing.
const UNTRACED: [&str; 4] = ["/ready", "/metrics", "/healthz", "/grpc.health.v1.Health/Check"];

/// Puts a span around every request.
#[derive(Debug, Clone)]
pub struct TraceServerLayer {
    tracer: Option<SdkTracer>,
}

/// The service that [`TraceServerLayer`] makes.
#[derive(Debug, Clone)]
pub struct TraceServer<S> {
    inner: S,
    tracer: Option<SdkTracer>,
}

impl TraceServerLayer {
    pub(super) fn new(tracer: Option<SdkTracer>) -> Self {
        TraceServerLayer { tracer }
    }
}

impl<S> Layer<S> for TraceServerLayer {
    type Service = TraceServer<S>;

    fn layer(&self, inner: S) -> TraceServer<S> {
        TraceServer { inner, tracer: self.tracer.clone() }
    }
}

impl<S> Service<Request<Body>> for TraceServer<S>
where
    S: Service<Request<Body>, Response = Response<Body>>,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Body>, S::Error>> + Send>>;

    fn poll_ready(&mut self, poller: &mut Poller<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(poller)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let caller = propagation::extract(request.headers());
        let tracer = self.tracer.as_ref().filter(|_| !UNTRACED.contains(&request.uri().path()));
        let Some(tracer) = tracer else {
            let answer = within(&caller, || self.inner.call(request));
            return Box::pin(answer.with_context(caller));
        };
        let method = request.method().clone();
        let span = caller.with_span(start(tracer, &caller, &request));
        let answer = within(&span, || self.inner.call(request)).with_context(span.clone());
        // Ends the span if the caller goes away before there is an answer.
        let mut open = TracedBody::new((), Some(span));
        Box::pin(async move {
            let response = answer.await?;
            let Some(span) = open.take_span() else { return Ok(response) };
            note_head(&span, response.status(), response.headers(), true);
            if response.status() == StatusCode::NOT_FOUND {
                // Names of unknown paths would be unbounded.
                span.span().update_name(method.as_str().to_owned());
            }
            Ok(response.map(|body| Body::new(TracedBody::new(body, Some(span)))))
        })
    }
}

fn within<T>(context: &Context, call: impl FnOnce() -> T) -> T {
    let _current = context.clone().attach();
    call()
}

fn start(tracer: &SdkTracer, caller: &Context, request: &Request<Body>) -> opentelemetry_sdk::trace::Span {
    let path = request.uri().path();
    let mut attributes = vec![
        KeyValue::new("http.request.method", request.method().to_string()),
        KeyValue::new("url.path", path.to_owned()),
    ];
    let name = match rpc_method(request.method(), path) {
        Some((service, method)) => {
            attributes.push(KeyValue::new("rpc.service", service.to_owned()));
            attributes.push(KeyValue::new("rpc.method", method.to_owned()));
            format!("{service}/{method}")
        }
        None => format!("{} {path}", request.method()),
    };
    tracer.span_builder(name).with_kind(SpanKind::Server).with_attributes(attributes).start_with_context(tracer, caller)
}

/// Service and method of a call by gRPC or Connect: `/push.v1.PusherService/Push`.
pub(super) fn rpc_method<'a>(method: &Method, path: &'a str) -> Option<(&'a str, &'a str)> {
    let (service, name) = path.strip_prefix('/')?.split_once('/')?;
    (*method == Method::POST && service.contains('.') && !name.contains('/')).then_some((service, name))
}
