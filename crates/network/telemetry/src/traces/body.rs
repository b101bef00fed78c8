//! The body of a traced answer: the span ends with it.

use std::pin::Pin;
use std::task::{Context as Poller, Poll, ready};

use http::{HeaderMap, StatusCode};
use http_body::{Body, Frame, SizeHint};
use opentelemetry::trace::{Status, TraceContextExt};
use opentelemetry::{Context, KeyValue};

/// Passes a body on and ends its span when the body ends or is dropped.
#[derive(Debug)]
pub struct TracedBody<B> {
    body: B,
    span: Option<Context>,
}

impl<B> TracedBody<B> {
    /// `span` is a context whose span is still open, or `None`.
    pub(super) fn new(body: B, span: Option<Context>) -> Self {
        TracedBody { body, span }
    }

    /// Leaves the span open.
    pub(super) fn take_span(&mut self) -> Option<Context> {
        self.span.take()
    }
}

impl<B: Body + Unpin> Body for TracedBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        poller: &mut Poller<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        let this = &mut *self;
        // A streamed answer makes its calls while it is read.
        let current = this.span.clone().map(Context::attach);
        let frame = ready!(Pin::new(&mut this.body).poll_frame(poller));
        drop(current);
        if let Some(span) = &this.span {
            match &frame {
                Some(Ok(frame)) => {
                    if let Some(trailers) = frame.trailers_ref() {
                        note_grpc_status(span, trailers);
                    }
                }
                Some(Err(_)) => span.span().set_status(Status::error("the body broke off")),
                None => {}
            }
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B> Drop for TracedBody<B> {
    fn drop(&mut self) {
        if let Some(span) = self.span.take() {
            span.span().end();
        }
    }
}

/// Records the status of a response. `is_server`: for a server, a caller's mistake is no error.
pub(super) fn note_head(span: &Context, status: StatusCode, headers: &HeaderMap, is_server: bool) {
    span.span().set_attribute(KeyValue::new("http.response.status_code", i64::from(status.as_u16())));
    if status.is_server_error() || (status.is_client_error() && !is_server) {
        span.span().set_status(Status::error(status.to_string()));
    }
    note_grpc_status(span, headers);
}

/// gRPC tells how a call ended in trailers, or in headers if there is no body.
fn note_grpc_status(span: &Context, headers: &HeaderMap) {
    let Some(code) = headers.get("grpc-status").and_then(|value| value.to_str().ok()?.parse::<i64>().ok()) else {
        return;
    };
    span.span().set_attribute(KeyValue::new("rpc.grpc.status_code", code));
    if code != 0 {
        span.span().set_status(Status::error(format!("gRPC status {code}")));
    }
}
