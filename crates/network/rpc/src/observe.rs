//! Measures requests of all protocols.

use std::any::Any;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use flamestore_clock::Clock;
use http_body::{Frame, SizeHint};
use tonic::Code;

use crate::errors::connect_http;
use crate::routes::Access;

/// The measurements of a finished request, with the label values of `pyroscope_request_duration_seconds`.
#[derive(Debug, Clone, Copy)]
pub struct ObservedRequest<'a> {
    /// The HTTP method, or `gRPC` on the gRPC port.
    pub method: &'a str,
    /// On the HTTP port, the path in lower case with `_` for all characters except letters and digits. On the gRPC
    /// port, the unchanged path.
    pub route: &'a str,
    /// The HTTP status, or `success` or `error` on the gRPC port.
    pub status_code: &'a str,
    /// The permission that the route requires. `None` for calls between members.
    pub access: Option<Access>,
    /// The HTTP status, or the one that corresponds to the status of a gRPC call.
    pub outcome: http::StatusCode,
    /// Whether the request uses a web socket. Always false.
    pub ws: bool,
    pub seconds: f64,
    /// Size of the compressed body, if the request declares it.
    pub bytes_in: u64,
    pub bytes_out: u64,
}

/// Receives the measurements. The methods are called for every request, so they must be fast.
pub trait RequestObserver: Send + Sync + 'static {
    /// Called when a request starts. The returned value is dropped when the request ends.
    fn started(&self, _method: &str, _route: &str) -> Box<dyn Any + Send + Sync> {
        Box::new(())
    }
    /// Called exactly once for each `started`, even if the client disconnects.
    fn finished(&self, request: &ObservedRequest<'_>);
}

/// Ignores all measurements.
#[derive(Debug, Default)]
pub struct SilentRequestObserver;

impl RequestObserver for SilentRequestObserver {
    fn finished(&self, _: &ObservedRequest<'_>) {}
}

/// Converts a path to a label: `/push.v1.PusherService/Push` to `push_v1_pusherservice_push`, and `/` to `root`.
pub fn route_label(path: &str) -> String {
    let path = path.trim_matches('/');
    if path.is_empty() {
        return "root".into();
    }
    path.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' }).collect()
}

/// A request in progress. Reports its measurements on drop.
pub(crate) struct Watch {
    pub(crate) observer: Arc<dyn RequestObserver>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) started_nanos: u64,
    pub(crate) method: http::Method,
    pub(crate) route: Arc<str>,
    pub(crate) access: Option<Access>,
    pub(crate) status: http::StatusCode,
    /// The status of a gRPC call on any port.
    pub(crate) grpc_code: Option<Code>,
    /// Whether a call on the gRPC port succeeded. `None` on the HTTP port.
    pub(crate) grpc: Option<bool>,
    pub(crate) bytes_in: u64,
    pub(crate) bytes_out: u64,
    pub(crate) _in_flight: Box<dyn Any + Send + Sync>,
}

impl Watch {
    /// Keeps measuring until the end of the response body.
    pub(crate) fn follow(mut self, response: Response) -> Response {
        self.status = response.status();
        self.grpc_status(response.headers());
        if let Some(size) = http_body::Body::size_hint(response.body()).exact() {
            self.bytes_out = size;
            return response;
        }
        response.map(|body| Body::new(WatchedBody { body, watch: self }))
    }

    fn grpc_status(&mut self, headers: &http::HeaderMap) {
        let Some(status) = headers.get("grpc-status") else { return };
        self.grpc_code = Some(Code::from_bytes(status.as_bytes()));
        if let Some(success) = &mut self.grpc {
            *success &= status == "0";
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        let nanos = self.clock.monotonic_nanos().saturating_sub(self.started_nanos);
        let (method, status_code) = match self.grpc {
            Some(true) => ("gRPC", "success"),
            Some(false) => ("gRPC", "error"),
            None => (self.method.as_str(), self.status.as_str()),
        };
        self.observer.finished(&ObservedRequest {
            method,
            route: &self.route,
            status_code,
            access: self.access,
            outcome: self.grpc_code.map_or(self.status, connect_http),
            ws: false,
            seconds: nanos as f64 / 1e9,
            bytes_in: self.bytes_in,
            bytes_out: self.bytes_out,
        });
    }
}

struct WatchedBody {
    body: Body,
    watch: Watch,
}

impl http_body::Body for WatchedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => {
                if let Some(data) = frame.data_ref() {
                    self.watch.bytes_out += data.len() as u64;
                }
                if let Some(trailers) = frame.trailers_ref() {
                    self.watch.grpc_status(trailers);
                }
            }
            Some(Err(_)) => self.watch.grpc = self.watch.grpc.map(|_| false),
            None => {}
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

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;
    use flamestore_model::Fault;
    use parking_lot::Mutex;

    use super::*;
    use crate::errors::{plain_response, to_status};

    impl RequestObserver for Mutex<Vec<(String, u16)>> {
        fn finished(&self, request: &ObservedRequest<'_>) {
            self.lock().push((request.status_code.to_owned(), request.outcome.as_u16()));
        }
    }

    #[test]
    fn a_failed_call_has_the_same_outcome_in_each_protocol() {
        let seen = Arc::new(Mutex::new(Vec::<(String, u16)>::new()));
        let fault = || Fault::unavailable("away");
        let over_grpc = || to_status(fault()).into_http::<Body>();
        for (grpc, response) in [(None, plain_response(fault())), (None, over_grpc()), (Some(true), over_grpc())] {
            let watch = Watch {
                observer: seen.clone(),
                clock: ManualClock::at_nanos(0),
                started_nanos: 0,
                method: http::Method::POST,
                route: "push".into(),
                access: Some(Access::Write),
                status: http::StatusCode::OK,
                grpc_code: None,
                grpc,
                bytes_in: 0,
                bytes_out: 0,
                _in_flight: Box::new(()),
            };
            drop(watch.follow(response));
        }
        assert_eq!(*seen.lock(), ["503", "200", "error"].map(|label| (label.to_owned(), 503)));
    }

    #[test]
    fn labels_are_made_from_paths() {
        for (path, label) in [
            ("/", "root"),
            ("/ready", "ready"),
            ("/push.v1.PusherService/Push", "push_v1_pusherservice_push"),
            ("/querier.v1.QuerierService/SelectMergeStacktraces", "querier_v1_querierservice_selectmergestacktraces"),
            ("/pyroscope/render", "pyroscope_render"),
            ("/pyroscope/render-diff", "pyroscope_render_diff"),
        ] {
            assert_eq!(route_label(path), label);
        }
    }
}
