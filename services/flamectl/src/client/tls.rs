//! The trusted CAs and the certificate of the client.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use flamestore_codec::text;
use flamestore_trust::{Cas, ServerTrust};
use rustls::ClientConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::cli::Connection;
use crate::failure::{Exit, Failure};

pub(super) fn trust(connection: &Connection) -> Result<ServerTrust, Failure> {
    let Some(path) = &connection.tls_ca else { return Ok(ServerTrust::System) };
    Cas::new(certificates(path)?).map(ServerTrust::Only).map_err(|error| invalid(path, error))
}

#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
pub(super) fn config(connection: &Connection, trust: ServerTrust) -> Result<ClientConfig, Failure> {
    let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| Failure::usage(format!("cannot set up TLS: {error}")))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(trust));
    match (&connection.tls_cert, &connection.tls_key) {
        (Some(certificate), Some(key)) => builder
            .with_client_auth_cert(certificates(certificate)?, private_key(key)?)
            .map_err(|error| invalid(key, format!("the key does not fit {}: {error}", certificate.display()))),
        (None, None) => Ok(builder.with_no_client_auth()),
        (Some(_), None) => Err(Failure::usage("--tls-cert needs --tls-key")),
        (None, Some(_)) => Err(Failure::usage("--tls-key needs --tls-cert")),
    }
}

/// Returns advice for the message of a failed handshake.
pub(super) fn advice(error: &str) -> &'static str {
    let has = |word| error.contains(word);
    if has("UnknownIssuer") {
        ": name the CA of the server with --tls-ca"
    } else if has("CertificateRequired") {
        ": the server needs a client certificate, use --tls-cert and --tls-key"
    } else if has("received fatal alert") && (has("Certificate") || has("UnknownCA")) {
        ": the server does not accept the certificate of --tls-cert"
    } else if has("InvalidContentType") {
        ": the port has no TLS, use http://"
    } else {
        ""
    }
}

fn private_key(path: &Path) -> Result<PrivateKeyDer<'static>, Failure> {
    PrivateKeyDer::from_pem_slice(pem(path)?.as_bytes())
        .map_err(|_| invalid(path, "the file has no private key: use a PEM file without a passphrase"))
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Failure> {
    match CertificateDer::pem_slice_iter(pem(path)?.as_bytes()).collect::<Result<Vec<_>, _>>() {
        Ok(found) if found.is_empty() => Err(invalid(path, "the file has no certificate: use a PEM file")),
        Ok(found) => Ok(found),
        // The parser's error is not shown, because it can quote a line of a private key.
        Err(_) => Err(invalid(path, "the file is not valid PEM")),
    }
}

fn pem(path: &Path) -> Result<String, Failure> {
    if path.to_string_lossy().contains("-----BEGIN") {
        return Err(Failure::usage("--tls-ca, --tls-cert and --tls-key take the path of a file, not its content"));
    }
    let bytes = std::fs::read(path).map_err(|error| invalid(path, error))?;
    text::decode(&bytes).map_err(|_| invalid(path, "the file is not text: use a PEM file"))
}

fn invalid(path: &Path, why: impl fmt::Display) -> Failure {
    Failure::new(Exit::File, format!("{}: {why}", path.display()))
}
