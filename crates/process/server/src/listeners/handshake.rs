//! Starts a connection with or without TLS, as its port and its client ask.

use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::IntoResponse;
use flamestore_rpc::Connection;
use flamestore_trust::{ClientCertificate, PortTls};
use http::{Request, Response, StatusCode};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;
use tower::{Service, service_fn};

use super::ListenerConfig;
use super::connection;
use super::slots::{ActiveRequests, ConnectionSlots};

/// The first byte of a TLS handshake. No HTTP request begins with it.
const HANDSHAKE_RECORD: u8 = 0x16;
/// `flamectl ready` recognises this text.
const NEEDS_TLS: &str = "this port needs TLS: use https://\n";

/// The state that the connections of one port share.
pub(crate) struct Port<S> {
    pub(crate) service: S,
    pub(crate) tls: Option<Arc<PortTls>>,
    pub(crate) max_age: Option<Duration>,
    pub(crate) config: Arc<ListenerConfig>,
    pub(crate) slots: Arc<ConnectionSlots>,
}

impl<S> Port<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone,
    S::Future: Send + 'static,
{
    /// Serves a connection until it is closed. After `close` it finishes the requests in progress.
    pub(crate) async fn serve(
        &self,
        stream: TcpStream,
        address: SocketAddr,
        requests: &ActiveRequests,
        close: &CancellationToken,
    ) -> Result<(), hyper::Error> {
        let handshake = tokio::time::timeout(self.config.header_read, handshake(stream, self.tls.as_deref()));
        let (stream, certificate) = match close.run_until_cancelled(handshake).await {
            Some(Ok(Ok(started))) => started,
            // Other errors mean that the client has left, as TCP probes do.
            Some(Ok(Err(error))) if error.kind() == io::ErrorKind::InvalidData => {
                tracing::warn!(%address, %error, "a TLS handshake failed");
                return Ok(());
            }
            _ => return Ok(()),
        };
        let is_tls = matches!(stream, Either::Right(_));
        let service = if is_tls || self.tls.as_ref().is_none_or(|tls| tls.allows_plaintext) {
            tower::util::Either::Left(self.service.clone())
        } else {
            tracing::warn!(%address, "refused a client without TLS");
            let refuse = |_| std::future::ready(Ok((StatusCode::BAD_REQUEST, NEEDS_TLS).into_response()));
            tower::util::Either::Right(service_fn(refuse))
        };
        let peer = Connection { address, is_tls, certificate: certificate.as_ref().map(|leaf| leaf.der().into()) };
        // Clients that have connected together must not return together. Their ports are as good as random.
        let max_age = self.max_age.map(|age| age.mul_f64(0.9 + f64::from(address.port() % 200) / 1000.0));
        let mut serving = pin!(connection::serve(stream, peer, service, &self.config, max_age, requests, close));
        if let Some(certificate) = certificate {
            tokio::select! {
                served = &mut serving => return served,
                () = certificate.distrusted() => close.cancel(),
            }
        }
        serving.await
    }
}

async fn handshake(
    stream: TcpStream,
    tls: Option<&PortTls>,
) -> io::Result<(Either<TcpStream, impl AsyncRead + AsyncWrite + Unpin + use<>>, Option<ClientCertificate>)> {
    let Some(tls) = tls else { return Ok((Either::Left(stream), None)) };
    let mut first = [0];
    if stream.peek(&mut first).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    if first != [HANDSHAKE_RECORD] {
        return Ok((Either::Left(stream), None));
    }
    // The state of TLS is large. Connections without it should not pay for it.
    let (stream, certificate) = Box::pin(tls.accept(stream)).await?;
    Ok((Either::Right(Box::new(stream)), certificate))
}
