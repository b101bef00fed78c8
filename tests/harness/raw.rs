//! Sends an HTTP/1.1 request without changing its bytes.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use http::Response;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use crate::gzip::gunzip;

const TIMEOUT: Duration = Duration::from_secs(300);

/// Sends `request` on a new connection. Decodes chunks and gzip in the body of the response, but does not change the
/// headers. Panics if the response is invalid.
pub fn exchange(address: SocketAddr, request: &[u8]) -> Response<Vec<u8>> {
    exchange_on(connect(address), request)
}

/// Like [`exchange`], over TLS. The server's certificate must be of this CA.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
pub fn exchange_over_tls(address: SocketAddr, ca_pem: &str, request: &[u8]) -> Response<Vec<u8>> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_slice(ca_pem.as_bytes()).expect("PEM")).expect("a CA");
    let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().expect("versions of TLS");
    let config = config.with_root_certificates(roots).with_no_client_auth();
    let connection = ClientConnection::new(Arc::new(config), address.ip().into()).expect("a TLS client");
    exchange_on(StreamOwned::new(connection, connect(address)), request)
}

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("a connection");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    stream
}

fn exchange_on(mut stream: impl Read + Write, request: &[u8]) -> Response<Vec<u8>> {
    stream.write_all(request).expect("the request is sent");
    let mut answer = BufReader::new(stream);
    let status = line(&mut answer);
    let mut response = Response::builder().status(status.split(' ').nth(1).expect("a status"));
    loop {
        let header = line(&mut answer);
        if header.is_empty() {
            break;
        }
        let (name, value) = header.split_once(':').expect("a header");
        response = response.header(name, value.trim());
    }
    let mut response = response.body(Vec::new()).expect("an answer");
    let has = |name: &str, value: &str| response.headers().get(name).is_some_and(|found| found == value);
    let body = if has("transfer-encoding", "chunked") {
        chunks(&mut answer)
    } else if response.status() == 204 {
        Vec::new()
    } else {
        let length = response.headers()["content-length"].to_str().expect("text").parse().expect("a length");
        exactly(&mut answer, length)
    };
    *response.body_mut() = if has("content-encoding", "gzip") { gunzip(&body) } else { body };
    response
}

fn chunks(from: &mut impl BufRead) -> Vec<u8> {
    let mut body = Vec::new();
    loop {
        let length = usize::from_str_radix(&line(from), 16).expect("the length of a chunk");
        body.extend(exactly(from, length));
        assert_eq!(line(from), "", "the end of a chunk");
        if length == 0 {
            return body;
        }
    }
}

fn exactly(from: &mut impl Read, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes).expect("all of the body");
    bytes
}

fn line(from: &mut impl BufRead) -> String {
    let mut line = String::new();
    from.read_line(&mut line).expect("a line");
    line.strip_suffix("\r\n").expect("an end of line").to_owned()
}
