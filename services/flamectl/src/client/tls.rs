//! The trusted CAs and the certificate of the client.

use std::fmt;
use std::path::Path;

use flamestore_auth::decode_text;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use ureq::tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, TlsConfigBuilder, parse_pem};

use crate::cli::Connection;
use crate::failure::{Exit, Failure};

pub(super) fn config(connection: &Connection) -> Result<TlsConfigBuilder, Failure> {
    let roots = match &connection.tls_ca {
        None => RootCerts::PlatformVerifier,
        Some(path) => RootCerts::new_with_certs(&certificates(path)?),
    };
    let identity = match (&connection.tls_cert, &connection.tls_key) {
        (Some(certificate), Some(key)) => Some(identity(certificate, key)?),
        (None, None) => None,
        (Some(_), None) => return Err(Failure::usage("--tls-cert needs --tls-key")),
        (None, Some(_)) => return Err(Failure::usage("--tls-key needs --tls-cert")),
    };
    Ok(TlsConfig::builder().root_certs(roots).client_cert(identity))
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

fn identity(certificate_path: &Path, key_path: &Path) -> Result<ClientCert, Failure> {
    let chain = certificates(certificate_path)?;
    let key = PrivateKey::from_pem(pem(key_path)?.as_bytes())
        .map_err(|_| invalid(key_path, "the file has no private key: use a PEM file without a passphrase"))?;
    // The HTTP client panics if the key does not fit.
    let der = chain.iter().map(|certificate| CertificateDer::from(certificate.der().to_vec())).collect();
    let pair = PrivateKeyDer::try_from(key.der().to_vec())
        .map_err(|why| rustls::Error::General(why.to_owned()))
        .and_then(|key| CertifiedKey::from_der(der, key, &rustls::crypto::ring::default_provider()));
    match pair {
        Ok(_) => Ok(ClientCert::new_with_certs(&chain, key)),
        Err(error) => Err(invalid(key_path, format!("the key does not fit {}: {error}", certificate_path.display()))),
    }
}

fn certificates(path: &Path) -> Result<Vec<Certificate<'static>>, Failure> {
    let mut found = Vec::new();
    for item in parse_pem(pem(path)?.as_bytes()) {
        // The parser's error is not shown, because it can quote a line of a private key.
        if let PemItem::Certificate(certificate) = item.map_err(|_| invalid(path, "the file is not valid PEM"))? {
            found.push(certificate);
        }
    }
    if found.is_empty() {
        return Err(invalid(path, "the file has no certificate: use a PEM file"));
    }
    Ok(found)
}

fn pem(path: &Path) -> Result<String, Failure> {
    if path.to_string_lossy().contains("-----BEGIN") {
        return Err(Failure::usage("--tls-ca, --tls-cert and --tls-key take the path of a file, not its content"));
    }
    let bytes = std::fs::read(path).map_err(|error| invalid(path, error))?;
    decode_text(&bytes).map_err(|_| invalid(path, "the file is not text: use a PEM file"))
}

fn invalid(path: &Path, why: impl fmt::Display) -> Failure {
    Failure::new(Exit::File, format!("{}: {why}", path.display()))
}
