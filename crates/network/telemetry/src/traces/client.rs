//! Spans of calls that this process makes.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context as Poller, Poll};

use http::{Request, Response};
use opentelemetry::trace::{SpanKind, Status, TraceContextExt, Tracer};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::trace::SdkTracer;
use tower::{Layer, Service};

use super::body::{TracedBody, note_head};
use super::propagation;
use super::server::rpc_method;

/// Puts a span around every call and sends its context along. Fits `tonic` channels and HTTP clients.
#[derive(Debug, Clone)]
pub struct TraceClientLayer {
    tracer: Option<SdkTracer>,
}

/// The service that [`TraceClientLayer`] makes.
#[derive(Debug, Clone)]
pub struct TraceClient<S> {
    inner: S,
    tracer: Option<SdkTracer>,
}

impl TraceClientLayer {
    pub(super) fn new(tracer: Option<SdkTracer>) -> Self {
        TraceClientLayer { tracer }
    }
}

impl<S> Layer<S> for TraceClientLayer {
    type Service = TraceClient<S>;

    fn layer(&self, inner: S) -> TraceClient<S> {
        TraceClient { inner, tracer: self.tracer.clone() }
    }
}

impl<S, B, R> Service<Request<B>> for TraceClient<S>
where
    S: Service<Request<B>, Response = Response<R>>,
    S::Future: Send + 'static,
    R: Send + 'static,
{
    type Response = Response<TracedBody<R>>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, poller: &mut Poller<'_>) -> Poll<Result<(), S::Error>> {
        self.inner.poll_ready(poller)
    }

    fn call(&mut self, mut request: Request<B>) -> Self::Future {
        let parent = Context::current();
        let Some(tracer) = &self.tracer else {
            propagation::inject(&parent, request.headers_mut());
            let answer = self.inner.call(request);
            return Box::pin(async move { Ok(answer.await?.map(|body| TracedBody::new(body, None))) });
        };
        let span = parent.with_span(start(tracer, &parent, &request));
        propagation::inject(&span, request.headers_mut());
        let answer = self.inner.call(request);
        // Ends the span if the call is cancelled.
        let mut open = TracedBody::new((), Some(span));
        Box::pin(async move {
            let answer = answer.await;
            let Some(span) = open.take_span() else { return Ok(answer?.map(|body| TracedBody::new(body, None))) };
            match answer {
                Ok(response) => {
                    note_head(&span, response.status(), response.headers(), false);
                    Ok(response.map(|body| TracedBody::new(body, Some(span))))
                }
                Err(error) => {
                    span.span().set_status(Status::error("no answer"));
                    span.span().end();
                    Err(error)
                }
            }
        })
    }
}

fn start<B>(tracer: &SdkTracer, parent: &Context, request: &Request<B>) -> opentelemetry_sdk::trace::Span {
    let (path, authority) = (request.uri().path(), request.uri().authority());
    let name = match rpc_method(request.method(), path) {
        Some((service, method)) => format!("{service}/{method}"),
        None => request.method().to_string(),
    };
    let mut attributes = vec![KeyValue::new("url.path", path.to_owned())];
    attributes.extend(authority.map(|a| KeyValue::new("server.address", a.to_string())));
    tracer.span_builder(name).with_kind(SpanKind::Client).with_attributes(attributes).start_with_context(tracer, parent)
}
