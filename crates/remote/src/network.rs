//! Connections to other processes.

use std::time::Duration;

use flamestore_telemetry::Traces;
use http::{Request, Response};
use tonic::ConnectError;
use tonic::body::Body;
use tonic::transport::Endpoint;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Layer, ServiceExt, service_fn};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between pings, and the timeout for the response to a ping.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Flow-control window of a call. It is large, so that responses of a few megabytes need no extra round trips.
const WINDOW_BYTES: u32 = 4 << 20;

/// Sends requests to one address. An error that is caused by a [`ConnectError`] means that the request was not sent.
pub type Connection = BoxCloneSyncService<Request<Body>, Response<Body>, tonic::Status>;

pub trait Network: Send + Sync {
    /// Does no I/O: the connection to `address` (`host:port`) is opened by its first request.
    fn connect(&self, address: &str) -> Connection;
}

/// HTTP/2 over TCP. Requests carry the current trace context.
pub struct TcpNetwork(pub Traces);

impl Network for TcpNetwork {
    fn connect(&self, address: &str) -> Connection {
        let Ok(endpoint) = Endpoint::from_shared(format!("http://{address}")) else {
            return Connection::new(service_fn(|_| async { Err(not_connected("the address is invalid")) }));
        };
        let channel = endpoint
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(4 * WINDOW_BYTES)
            .connect_lazy();
        let traced = ServiceExt::<Request<Body>>::map_err(self.0.client().layer(channel), |e| {
            tonic::Status::from_error(e.into())
        });
        Connection::new(traced.map_response(|response| response.map(Body::new)))
    }
}

/// The error of a request that was not sent.
pub fn not_connected(why: &str) -> tonic::Status {
    tonic::Status::from_error(ConnectError(BoxError::from(why)).into())
}
