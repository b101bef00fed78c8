//! The ports of a process: binds and serves them, and drains their connections on shutdown.

mod connection;
mod handshake;
mod limits;
mod slots;
mod timeouts;
mod write_timeout;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::body::Body;
use flamestore_model::Fault;
use flamestore_tasks::Periodic;
use flamestore_trust::PortTls;
use http::{Request, Response};
use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::Service;

use handshake::Port;
use limits::PortKind;
use slots::{ActiveRequests, ConnectionSlots};

/// Addresses and timeouts.
#[derive(Debug, Clone)]
pub struct ListenerConfig {
    /// The public port for HTTP/1.1 and HTTP/2. Port 0 selects a free port.
    pub http: SocketAddr,
    /// The port for gRPC clients, if any.
    pub grpc: Option<SocketAddr>,
    /// Additional ports.
    pub extra: Vec<ExtraPort>,
    pub admin: Option<AdminPort>,
    /// TLS of the public port and the additional ports.
    pub http_tls: Option<Arc<PortTls>>,
    pub grpc_tls: Option<Arc<PortTls>>,
    /// Maximum number of concurrent connections on each port.
    pub max_connections: usize,
    /// The limit of open files of the process. The ports get only a part of it.
    pub max_open_files: Option<u64>,
    /// The memory limit of the process. The connections get only a part of it.
    pub memory_limit_bytes: Option<u64>,
    /// Timeout for the header of a request after its first byte, for the first byte of a connection, and for a TLS
    /// handshake.
    pub header_read: Duration,
    /// Maximum pause between two parts of a request body.
    pub body_idle: Duration,
    /// Timeout for a client that does not read its response.
    pub write_timeout: Duration,
    /// Idle connections are closed after this time. HTTP/2 clients then have the same time to read pending data.
    pub keep_alive: Duration,
    /// The public port and the additional ports ask their clients to reconnect after about this time.
    pub max_age: Option<Duration>,
    /// Maximum time for requests in progress after the stop. Then their connections are aborted.
    pub drain: Duration,
}

/// An additional port.
#[derive(Debug, Clone, Copy)]
pub struct ExtraPort {
    pub address: SocketAddr,
    /// The configuration key of the port, for the error message if it cannot be bound.
    pub config_key: &'static str,
}

/// The port for operators. It has no TLS.
#[derive(Debug, Clone, Copy)]
pub struct AdminPort {
    pub address: SocketAddr,
    /// Whether the process starts without this port if it is in use.
    pub is_optional: bool,
}

/// The services that the ports serve.
#[derive(Debug, Clone)]
pub struct PortServices<S> {
    pub http: S,
    pub grpc: S,
    /// For all ports in [`ListenerConfig::extra`].
    pub extra: S,
    pub admin: S,
}

impl Default for ListenerConfig {
    fn default() -> Self {
        ListenerConfig {
            http: SocketAddr::from(([0, 0, 0, 0], 4040)),
            grpc: Some(SocketAddr::from(([0, 0, 0, 0], 9095))),
            extra: Vec::new(),
            admin: None,
            http_tls: None,
            grpc_tls: None,
            max_connections: 25_000,
            max_open_files: None,
            memory_limit_bytes: None,
            header_read: Duration::from_secs(10),
            body_idle: Duration::from_secs(30),
            write_timeout: Duration::from_secs(30),
            keep_alive: Duration::from_secs(120),
            max_age: None,
            drain: Duration::from_secs(30),
        }
    }
}

/// Bound ports. Clients can connect already, and get responses after [`Listeners::run`] has started.
#[derive(Debug)]
pub struct Listeners {
    http: TcpListener,
    grpc: Option<TcpListener>,
    extra: Vec<TcpListener>,
    admin: Option<TcpListener>,
    config: Arc<ListenerConfig>,
    open: OpenConnections,
}

/// The current numbers of open connections. Clones share the counters.
#[derive(Debug, Clone, Default)]
pub struct OpenConnections {
    /// Connections of all ports but the gRPC port.
    http: Arc<AtomicUsize>,
    grpc: Arc<AtomicUsize>,
    /// The slots of each port, in the order of the fields of [`Listeners`].
    ports: Vec<(PortKind, Arc<ConnectionSlots>)>,
}

/// The limit of a port, and how often it was reached since the last report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PortReport {
    pub port: &'static str,
    pub max_connections: usize,
    pub refused_requests: u64,
    pub waited_connections: u64,
}

impl OpenConnections {
    pub fn take_reports(&self) -> Vec<PortReport> {
        self.ports.iter().map(|(kind, slots)| slots.take_report(kind.as_str())).collect()
    }

    pub fn http(&self) -> usize {
        self.http.load(Ordering::Relaxed)
    }

    pub fn grpc(&self) -> usize {
        self.grpc.load(Ordering::Relaxed)
    }
}

/// Counts an open connection until it is dropped.
struct CountedConnection(Arc<AtomicUsize>);

impl CountedConnection {
    fn new(count: &Arc<AtomicUsize>) -> Self {
        count.fetch_add(1, Ordering::Relaxed);
        CountedConnection(count.clone())
    }
}

impl Drop for CountedConnection {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The result of draining the connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DrainResult {
    /// Number of connections that were aborted, because their requests did not finish within [`ListenerConfig::drain`].
    pub aborted: usize,
}

/// Pause after a connection could not be accepted. The usual cause is a lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

impl Listeners {
    /// Binds all ports.
    ///
    /// # Errors
    /// `Unavailable` if a port cannot be bound.
    pub async fn bind(config: ListenerConfig) -> Result<Self, Fault> {
        let http = bind(config.http, "server.http_listen_port")?;
        let grpc = match config.grpc {
            Some(address) => Some(bind(address, "server.grpc_listen_port")?),
            None => None,
        };
        let mut extra = Vec::new();
        for port in &config.extra {
            extra.push(bind(port.address, port.config_key)?);
        }
        let admin = match config.admin.map(|port| (bind(port.address, "admin_server"), port.is_optional)) {
            Some((Err(fault), true)) => {
                tracing::warn!(%fault, "starting without the admin port: set admin_server.http_listen_port");
                None
            }
            bound => bound.map(|(listener, _)| listener).transpose()?,
        };
        let mut kinds = vec![PortKind::Http];
        kinds.extend(grpc.iter().map(|_| PortKind::Grpc));
        kinds.extend(extra.iter().map(|_| PortKind::Otlp));
        kinds.extend(admin.iter().map(|_| PortKind::Admin));
        let ports = kinds.into_iter().map(|kind| (kind, ConnectionSlots::new(config.limits_of(kind)))).collect();
        let open = OpenConnections { ports, ..OpenConnections::default() };
        Ok(Listeners { http, grpc, extra, admin, config: Arc::new(config), open })
    }

    /// Returns the bound address of the public port.
    pub fn http_addr(&self) -> SocketAddr {
        self.http.local_addr().unwrap_or(self.config.http)
    }

    /// Returns the bound address of the gRPC port.
    pub fn grpc_addr(&self) -> Option<SocketAddr> {
        self.grpc.as_ref().and_then(|l| l.local_addr().ok()).or(self.config.grpc)
    }

    /// Returns the bound address of the admin port.
    pub fn admin_addr(&self) -> Option<SocketAddr> {
        self.admin.as_ref()?.local_addr().ok()
    }

    /// Returns the bound addresses of [`ListenerConfig::extra`], in the same order.
    pub fn extra_addrs(&self) -> Vec<SocketAddr> {
        let bound = |(listener, port): (&TcpListener, &ExtraPort)| listener.local_addr().unwrap_or(port.address);
        self.extra.iter().zip(&self.config.extra).map(bound).collect()
    }

    /// Returns the counters of open connections.
    pub fn open(&self) -> OpenConnections {
        self.open.clone()
    }

    /// Serves until `stop`. Then it accepts no more connections and waits for the requests in progress.
    pub async fn run<S>(self, services: PortServices<S>, stop: CancellationToken) -> DrainResult
    where
        S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
        S::Future: Send + 'static,
    {
        let connections = TaskTracker::new();
        let abort = CancellationToken::new();
        let open = self.open;
        let ListenerConfig { http_tls, grpc_tls, max_age, .. } = &*self.config;
        let listeners = [self.http].into_iter().chain(self.grpc).chain(self.extra).chain(self.admin);
        let accepting = listeners.zip(&open.ports).map(|(listener, (kind, slots))| {
            let (service, tls, max_age, open) = match kind {
                PortKind::Http => (&services.http, http_tls, *max_age, &open.http),
                PortKind::Grpc => (&services.grpc, grpc_tls, None, &open.grpc),
                PortKind::Otlp => (&services.extra, http_tls, *max_age, &open.http),
                PortKind::Admin => (&services.admin, &None, None, &open.http),
            };
            let port = Arc::new(Port {
                service: service.clone(),
                tls: tls.clone(),
                max_age,
                config: self.config.clone(),
                slots: slots.clone(),
            });
            let connections = connections.clone();
            let open = open.clone();
            let stop = stop.clone();
            let abort = abort.clone();
            tokio::spawn(async move {
                // A round ends only by a panic.
                let round = || accept(&listener, &port, &connections, &open, &stop, &abort);
                stop.run_until_cancelled(Periodic::pausing(ACCEPT_PAUSE).run(round)).await;
            })
        });
        let accepting = Vec::from_iter(accepting);
        futures::future::join_all(accepting).await;
        connections.close();
        let drained = tokio::time::timeout(self.config.drain, connections.wait()).await;
        let remaining = connections.len();
        if drained.is_err() {
            tracing::warn!(connections = remaining, "aborting connections whose requests did not finish in time");
            abort.cancel();
            connections.wait().await;
            return DrainResult { aborted: remaining };
        }
        DrainResult { aborted: 0 }
    }
}

fn bind(address: SocketAddr, what_for: &str) -> Result<TcpListener, Fault> {
    let refused = |e| Fault::unavailable(format!("cannot listen on {address} for {what_for}")).caused_by(e);
    listen(address).map_err(refused)
}

/// Like [`TcpListener::bind`], but a socket on `::` always accepts IPv4 too. Otherwise this depends on a kernel
/// setting.
fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    // Without this, binding fails after a restart while connections of the previous process are still closing.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// Length of the queue of connections that are not accepted yet. Tokio uses the same value.
const BACKLOG: i32 = 1024;

async fn accept<S>(
    listener: &TcpListener,
    port: &Arc<Port<S>>,
    connections: &TaskTracker,
    open: &Arc<AtomicUsize>,
    stop: &CancellationToken,
    abort: &CancellationToken,
) where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
    S::Future: Send + 'static,
{
    loop {
        #[cfg(debug_assertions)]
        fail::fail_point!("accept");
        let (stream, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(e) => {
                tracing::warn!(err = %e, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let slot = port.slots.acquire().await;
        let has_spare_slot = port.slots.is_crowded();
        // Each response is written at once, so waiting for more data would only add latency.
        let _ = stream.set_nodelay(true);
        let port = port.clone();
        let close = stop.child_token();
        let abort = abort.clone();
        let counted = CountedConnection::new(open);
        connections.spawn(async move {
            let requests = ActiveRequests::new(port.slots.clone());
            let close_if_displaced = async {
                requests.until_displaced(has_spare_slot).await;
                close.cancel();
                std::future::pending().await
            };
            tokio::select! {
                // It must be polled first, to see the first request.
                biased;
                () = close_if_displaced => {}
                result = port.serve(stream, peer, &requests, &close) => {
                    if let Err(e) = result {
                        tracing::debug!(%peer, err = %e, "connection ended");
                    }
                }
                () = abort.cancelled() => {}
            }
            drop((slot, counted));
        });
    }
}
