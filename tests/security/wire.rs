//! An HTTP/2 connection that sends a request of any protocol, optionally with a client certificate.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use flamestore_tests::certificates::{TestCa, TestCertificate};
use http::{Request, Response};
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::runtime::Runtime;

pub(super) type Headers = Vec<(&'static str, String)>;

/// The ways to call a route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    Http(&'static str),
    ConnectPost,
    ConnectGet,
    Grpc,
    GrpcWeb,
}

pub(super) struct Wire {
    sender: SendRequest<Body>,
    address: SocketAddr,
    runtime: Runtime,
}

impl Wire {
    pub(super) fn plain(address: SocketAddr) -> Wire {
        Self::connect(address, async |tcp| tcp)
    }

    #[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
    pub(super) fn tls(address: SocketAddr, ca: &TestCa, client: &TestCertificate) -> Wire {
        let certificate = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = rustls::RootCertStore::empty();
        roots.add(certificate(&ca.pem)).unwrap();
        let key = PrivateKeyDer::from_pem_slice(client.key_pem.as_bytes()).unwrap();
        let mut config =
            rustls::ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
                .with_safe_default_protocol_versions()
                .unwrap()
                .with_root_certificates(roots)
                .with_client_auth_cert(vec![certificate(&client.cert_pem)], key)
                .unwrap();
        config.alpn_protocols = vec![b"h2".to_vec()];
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        Self::connect(address, async |tcp| connector.connect(ServerName::from(address.ip()), tcp).await.unwrap())
    }

    fn connect<S>(address: SocketAddr, wrap: impl AsyncFnOnce(TcpStream) -> S) -> Wire
    where
        S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let sender = runtime.block_on(async {
            let tcp = TcpStream::connect(address).await.unwrap();
            tcp.set_nodelay(true).unwrap();
            let (sender, connection) = handshake(TokioExecutor::new(), TokioIo::new(wrap(tcp).await)).await.unwrap();
            tokio::spawn(connection);
            sender
        });
        Wire { sender, address, runtime }
    }

    /// Calls a route with an empty message.
    pub(super) fn call(&self, protocol: Protocol, path: &str, headers: &Headers) -> Response<String> {
        let body = match protocol {
            Protocol::Grpc | Protocol::GrpcWeb => Body::from(vec![0; 5]),
            Protocol::ConnectPost => Body::from("{}"),
            Protocol::Http(_) | Protocol::ConnectGet => Body::empty(),
        };
        self.send(protocol, path, headers, body)
    }

    pub(super) fn send(&self, protocol: Protocol, path: &str, headers: &Headers, body: Body) -> Response<String> {
        let (method, query, kind) = match protocol {
            Protocol::Http(method) => (method, "", "application/json"),
            Protocol::ConnectPost => ("POST", "", "application/json"),
            Protocol::ConnectGet => ("GET", "?connect=v1&encoding=json&message=%7B%7D", "application/json"),
            Protocol::Grpc => ("POST", "", "application/grpc"),
            Protocol::GrpcWeb => ("POST", "", "application/grpc-web+proto"),
        };
        let request = Request::builder().method(method).uri(format!("http://{}{path}{query}", self.address));
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, value));
        let request = request.header("content-type", kind).body(body).unwrap();
        self.runtime.block_on(async {
            let (parts, body) = self.sender.clone().send_request(request).await.expect(path).into_parts();
            let body = to_bytes(Body::new(body), usize::MAX).await.expect(path);
            Response::from_parts(parts, String::from_utf8_lossy(&body).into_owned())
        })
    }
}

/// Returns the value of a header, or an empty text.
pub(super) fn header<'a, B>(response: &'a Response<B>, name: &str) -> &'a str {
    response.headers().get(name).map_or("", |value| value.to_str().unwrap())
}

/// Returns 401 or 403 if the response is a refusal in the format of its protocol, and otherwise 0.
pub(super) fn refusal(protocol: Protocol, response: &Response<String>) -> u16 {
    match (protocol, header(response, "grpc-status"), response.status().as_u16()) {
        (Protocol::Grpc | Protocol::GrpcWeb, "16", 200) => 401,
        (Protocol::Grpc | Protocol::GrpcWeb, "7", 200) => 403,
        (Protocol::Grpc | Protocol::GrpcWeb, ..) => 0,
        (_, _, status @ (401 | 403)) => status,
        _ => 0,
    }
}
