//! Requests of the server to others that have a private CA and want a token, as the API server of Kubernetes does.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::Arc;
use std::thread;

use flamestore_tests::Server;
use flamestore_tests::certificates::{TestCa, TestCertificate};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::json;

use super::support::{AuthFiles, credential, issuer, now};

const OVERRIDES: &str = "overrides: {a: {max_label_names_per_series: 7}}";

/// Serves a text to clients with the token `mounted`, and redirects `/plain` to HTTP. Returns the URL.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
fn serve(certificate: &TestCertificate, text: String) -> String {
    let chain = vec![CertificateDer::from_pem_file(&certificate.cert_path).unwrap()];
    let key = PrivateKeyDer::from_pem_file(&certificate.key_path).unwrap();
    let config = ServerConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let config = Arc::new(config.with_single_cert(chain, key).unwrap());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for socket in listener.incoming() {
            let mut stream = StreamOwned::new(ServerConnection::new(config.clone()).unwrap(), socket.unwrap());
            let lines = BufReader::new(&mut stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            let status = match () {
                () if head.starts_with("GET /plain") => format!("302 Found\r\nLocation: http://{address}/"),
                () if head.contains("authorization: Bearer mounted") => "200 OK".into(),
                () => "403 Forbidden".into(),
            };
            // The client may have refused the certificate.
            let _ = write!(
                stream,
                "HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{text}",
                text.len()
            );
        }
    });
    format!("https://{address}")
}

#[test]
fn keys_are_fetched_with_a_ca_file_and_a_token_file() {
    let (ca, files) = (TestCa::new("kubernetes"), AuthFiles::new(&json!({})));
    let url = serve(&ca.server(), files.keys());
    files.set(
        &json!({ "issuers": [issuer(&format!("{url}/openid/v1/jwks"), &[credential("perf", "reader", &["a"])])] }),
    );
    let with_ca = format!("-outbound.ca-files={}", ca.path.display());
    let with_token = format!("-outbound.credentials-files={url} {}", files.write("token", "mounted"));
    let jwt = files.jwt(&["perf"], now() + 600);
    let status = |server: &Server| server.client().bearer(&jwt).try_get("/api/v1/tenant_limits").unwrap().0;
    assert_eq!(status(&files.start(&[&with_ca, &with_token])), 200);
    for (flag, says) in [(with_ca, "403 Forbidden"), (with_token, "UnknownIssuer")] {
        let server = files.start(&[&flag]);
        assert_eq!(status(&server), 503);
        server.wait_for_log(says);
    }
}

#[test]
fn a_runtime_file_is_fetched_with_the_cas_of_the_environment_and_never_leaves_https() {
    let dir = tempfile::tempdir().unwrap();
    let own = TestCa::self_signed(dir.path());
    let url = serve(&own, OVERRIDES.into());
    let flags =
        [format!("-runtime-config.file={url}/a"), format!("-outbound.headers={url} Authorization=Bearer mounted")];
    let mut server = Server::start_with(&[&flags[0], &flags[1]], &[("SSL_CERT_FILE", own.cert_path.to_str().unwrap())]);
    assert!(server.client().get("/runtime_config?mode=diff").unwrap().contains("max_label_names_per_series: 7"));
    server.stop();
    server.set_flags(vec![format!("-runtime-config.file={}/plain", url.replace("//", "//u:hush@"))]);
    let log = server.fail_to_start();
    assert!(log.contains("leaves HTTPS") && !log.contains("hush"), "{log}");
}
