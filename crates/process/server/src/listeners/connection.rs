//! Serves one connection with HTTP/1.1 or HTTP/2. The version is detected by the HTTP/2 connection preface.

use std::convert::Infallible;
use std::future::pending;
use std::io;
use std::pin::pin;
use std::time::Duration;

use axum::body::Body;
use axum::response::IntoResponse;
use flamestore_rpc::{Connection, is_internal, plain_response};
use http::header::{CONNECTION, EXPECT, HeaderValue};
use http::{Request, Response};
use http_body_util::BodyExt;
use hyper::body::{Body as _, Incoming};
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tower::Service;

use super::ListenerConfig;
use super::limits::WIDE_WINDOW_BYTES;
use super::slots::ActiveRequests;
use super::timeouts::{Drain, HeaderTimeoutStream, MustClose, TimeoutBody};
use super::write_timeout::WriteTimeoutStream;

/// The HTTP/2 connection preface (RFC 9113 §3.4).
const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Maximum number of concurrent requests on one HTTP/2 connection.
const MAX_STREAMS: u32 = 250;
/// The flow-control window of one stream of a wide HTTP/2 connection.
const WIDE_STREAM_WINDOW_BYTES: u32 = 1 << 20;
/// The window of the other HTTP/2 connections, and of their streams. It is the protocol's default.
const NARROW_WINDOW_BYTES: u32 = 65_535;
/// On a crowded port, an idle HTTP/2 client has this long to confirm the end of its connection. A stalled one never does.
const CROWDED_CLOSE_WAIT: Duration = Duration::from_millis(250);
/// Size limit for the headers of one request.
const MAX_HEADER_BYTES: u32 = 64 << 10;

/// Serves a connection until it is closed. After `stop` it finishes the requests in progress and closes the connection.
pub(crate) async fn serve<S>(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    peer: Connection,
    service: S,
    config: &ListenerConfig,
    max_age: Option<Duration>,
    requests: &ActiveRequests,
    stop: &CancellationToken,
) -> Result<(), hyper::Error>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone,
    S::Future: Send + 'static,
{
    let version = tokio::select! {
        version = tokio::time::timeout(config.header_read, read_start(&mut stream)) => version,
        () = stop.cancelled() => return Ok(()),
    };
    // The client closed the connection or sent nothing in time. There is no request that needs a response.
    let Ok(Ok((version, start))) = version else { return Ok(()) };
    let (reader, writer) = tokio::io::split(stream);
    let stream = tokio::io::join(io::Cursor::new(start).chain(reader), writer);
    let body_idle = config.body_idle;
    let stop = stop.child_token();
    let old_at = max_age.and_then(|age| Instant::now().checked_add(age));
    let answer = service_fn(|mut request: Request<Incoming>| {
        request.extensions_mut().insert(peer.clone());
        let active = requests.start();
        let requests = requests.clone();
        let stop = stop.clone();
        let is_internal = is_internal(request.uri().path());
        let is_http2 = request.version() == http::Version::HTTP_2;
        let must_close = MustClose::default();
        // An unread body has to be discarded only on HTTP/1.1, where it blocks the next request. A client that waits
        // for `100 Continue` may never send its body.
        let blocks_next = request.version() < http::Version::HTTP_2 && !request.headers().contains_key(EXPECT);
        let drain = blocks_next.then(|| Drain { must_close: must_close.clone(), slots: requests.slots.clone() });
        let request = request.map(|body| {
            if body.is_end_stream() {
                return Body::empty();
            }
            Body::new(TimeoutBody::new(body, body_idle, drain))
        });
        let admitted = if is_internal || is_probe(request.uri().path()) { Ok(()) } else { requests.slots.admit() };
        let answer = admitted.map(|()| service.clone().call(request));
        async move {
            let mut response = match answer {
                Ok(answer) => answer.await,
                Err(refusal) => Ok(plain_response(refusal).into_response()),
            };
            // HTTP/2 has GOAWAY instead of this header.
            if is_http2 && response.as_mut().is_ok_and(|response| response.headers_mut().remove(CONNECTION).is_some()) {
                stop.cancel();
            }
            // Closing an idle HTTP/1.1 connection would race with the next request, so a response announces the end.
            let is_old = old_at.is_some_and(|old_at| Instant::now() >= old_at);
            let should_end = !is_http2 && (is_old || requests.slots.is_crowded());
            if let (Ok(response), true) = (&mut response, must_close.is_set() || should_end) {
                response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
            }
            // A member can pause a stream for long. That of a client keeps its connection open only while it moves.
            let active = is_internal.then_some(active);
            let keep_open = |body: Body| {
                if !is_http2 || body.size_hint().exact().is_some() {
                    return body;
                }
                Body::new(body.map_frame(move |frame| {
                    let _while_it_lives = (&active, requests.start());
                    frame
                }))
            };
            response.map(|response| response.map(keep_open))
        }
    });
    // A macro, because the connection types of the two versions have the same methods but no common trait.
    macro_rules! until_stopped {
        ($connection:expr, $idle:expr, $old:expr) => {{
            let mut connection = pin!($connection);
            let idle = tokio::select! {
                biased;
                result = connection.as_mut() => return result,
                () = stop.cancelled() => false,
                () = $old => false,
                () = $idle => true,
            };
            connection.as_mut().graceful_shutdown();
            if !idle {
                return connection.await;
            }
            // An idle connection may still have data that the client has not read. Waits for that only for a limited
            // time.
            tokio::time::timeout(config.keep_alive, connection).await.unwrap_or(Ok(()))
        }};
    }
    let io = WriteTimeoutStream::new(stream, config.write_timeout);
    match version {
        Version::One => {
            let io = TokioIo::new(HeaderTimeoutStream::new(io, requests.clone(), config.header_read));
            let mut builder = http1::Builder::new();
            builder
                .timer(TokioTimer::new())
                .header_read_timeout(config.keep_alive)
                .max_buf_size(MAX_HEADER_BYTES as usize);
            // `header_read_timeout` closes idle HTTP/1.1 connections, so no other idle check is needed.
            until_stopped!(builder.serve_connection(io, answer), pending(), pending())
        }
        Version::Two => {
            let wide = requests.slots.try_widen();
            let (stream_window, connection_window) = match wide {
                Some(_) => (WIDE_STREAM_WINDOW_BYTES, WIDE_WINDOW_BYTES),
                None => (NARROW_WINDOW_BYTES, NARROW_WINDOW_BYTES),
            };
            let mut builder = http2::Builder::new(TokioExecutor::new());
            builder
                .timer(TokioTimer::new())
                .max_concurrent_streams(MAX_STREAMS)
                .initial_stream_window_size(stream_window)
                .initial_connection_window_size(connection_window)
                .max_header_list_size(MAX_HEADER_BYTES)
                .keep_alive_interval(config.keep_alive / 4)
                .keep_alive_timeout(config.header_read);
            // Clients respond to pings even if they no longer use the connection. Therefore it counts as idle if it has
            // no requests.
            let idle = requests.idle_for(config.keep_alive);
            let old = async {
                match old_at {
                    Some(old_at) => tokio::time::sleep_until(old_at).await,
                    None => pending().await,
                }
            };
            let unconfirmed_end = async {
                stop.cancelled().await;
                loop {
                    requests.idle_for(CROWDED_CLOSE_WAIT).await;
                    if requests.slots.is_crowded() {
                        break;
                    }
                }
            };
            let serving = async { until_stopped!(builder.serve_connection(TokioIo::new(io), answer), idle, old) };
            tokio::select! {
                result = serving => result,
                () = unconfirmed_end => Ok(()),
            }
        }
    }
}

/// The path can have a prefix.
fn is_probe(path: &str) -> bool {
    ["/ready", "/metrics", "/healthz", "/grpc.health.v1.Health/Check"].iter().any(|probe| path.ends_with(probe))
}

enum Version {
    One,
    Two,
}

/// Reads the first bytes of a connection, until they differ from the preface or complete it.
async fn read_start(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<(Version, Vec<u8>)> {
    let mut start = Vec::with_capacity(PREFACE.len());
    while start.len() < PREFACE.len() && PREFACE.starts_with(&start) {
        if stream.read_buf(&mut start).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok((if start.starts_with(PREFACE) { Version::Two } else { Version::One }, start))
}
