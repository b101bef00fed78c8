//! Connections to other processes.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use flamestore_telemetry::Traces;
use flamestore_trust::{ClusterSecret, MemberTls};
use http::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tonic::ConnectError;
use tonic::body::Body;
use tonic::transport::Endpoint;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, Layer, ServiceExt, service_fn};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between pings, and the timeout for the response to a ping.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Flow-control window of a call: the bytes of a response that can arrive before the caller asks for them.
const WINDOW_BYTES: u32 = 1 << 20;
/// The window of a connection is no further limit. Otherwise a few streams with slow readers would stop all others.
const CONNECTION_WINDOW_BYTES: u32 = 1 << 30;

/// Sends requests to one address. An error that is caused by a [`ConnectError`] means that the request was not sent.
pub type PeerConnection = BoxCloneSyncService<Request<Body>, Response<Body>, tonic::Status>;

pub trait Network: Send + Sync {
    /// Does no I/O: the connection to `address` (`host:port`) is opened by its first request.
    fn connect(&self, address: &str) -> PeerConnection;

    /// The secret that members show each other.
    fn secret(&self) -> Option<Arc<ClusterSecret>> {
        None
    }
}

/// HTTP/2 over TCP. Requests carry the current trace context.
pub struct TcpNetwork {
    pub traces: Traces,
    pub tls: Option<Arc<MemberTls>>,
    pub secret: Option<Arc<ClusterSecret>>,
}

impl TcpNetwork {
    /// A network without traces, TLS and a secret.
    pub fn plain() -> Self {
        TcpNetwork { traces: Traces::off(), tls: None, secret: None }
    }
}

impl Network for TcpNetwork {
    fn connect(&self, address: &str) -> PeerConnection {
        let Ok(endpoint) = Endpoint::from_shared(format!("http://{address}")) else {
            return PeerConnection::new(service_fn(|_| async { Err(not_connected("the address is invalid")) }));
        };
        let endpoint = endpoint
            .connect_timeout(CONNECT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(KEEP_ALIVE)
            .keep_alive_timeout(KEEP_ALIVE)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES);
        let channel = match self.tls.clone() {
            None => endpoint.connect_lazy(),
            Some(tls) => endpoint.connect_with_connector_lazy(service_fn(move |uri| connect_tls(tls.clone(), uri))),
        };
        let traced = ServiceExt::<Request<Body>>::map_err(self.traces.client().layer(channel), |e| {
            tonic::Status::from_error(e.into())
        });
        PeerConnection::new(traced.map_response(|response| response.map(Body::new)))
    }

    fn secret(&self) -> Option<Arc<ClusterSecret>> {
        self.secret.clone()
    }
}

/// The TLS of `tonic` is not used, because a reconnect must use the current certificates.
async fn connect_tls(tls: Arc<MemberTls>, uri: Uri) -> io::Result<TokioIo<impl AsyncRead + AsyncWrite + Unpin>> {
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let stream = TcpStream::connect((host, uri.port_u16().unwrap_or_default())).await?;
    stream.set_nodelay(true)?;
    Ok(TokioIo::new(tls.connect(host, stream).await?))
}

/// The error of a request that was not sent.
pub fn not_connected(why: &str) -> tonic::Status {
    tonic::Status::from_error(ConnectError(BoxError::from(why)).into())
}
