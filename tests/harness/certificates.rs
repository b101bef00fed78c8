//! Certificate authorities and certificates, generated for one test.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SanType};
use tempfile::TempDir;
use ureq::tls::{Certificate, ClientCert, PrivateKey, RootCerts, TlsConfig};

use crate::client::Client;

pub struct TestCa {
    issuer: CertifiedIssuer<'static, KeyPair>,
    pub pem: String,
    pub path: PathBuf,
    dir: TempDir,
}

/// A certificate for servers and clients. Its files exist as long as its CA.
#[derive(Clone)]
pub struct TestCertificate {
    pub cert_pem: String,
    pub key_pem: String,
    pub cert_path: PathBuf,
    pub key_path: PathBuf,
}

impl TestCa {
    pub fn new(name: &str) -> TestCa {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![rcgen::KeyUsagePurpose::KeyCertSign];
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().expect("a key")).expect("a CA");
        let (dir, pem) = (tempfile::tempdir().expect("a directory"), issuer.pem());
        let path = dir.path().join("ca.pem");
        fs::write(&path, &pem).expect("a file");
        TestCa { issuer, pem, path, dir }
    }

    /// Returns a certificate for the loopback address as `openssl req -x509` makes it: it is its own CA.
    pub fn self_signed(dir: &Path) -> TestCertificate {
        let mut params = CertificateParams::new(["127.0.0.1".to_owned()]).expect("a name");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        TestCertificate::save(dir, params.self_signed(&key).expect("a certificate").pem(), &key)
    }

    /// Issues a certificate for the loopback addresses.
    pub fn server(&self) -> TestCertificate {
        self.issue(&["localhost", "127.0.0.1", "::1"])
    }

    /// Issues a certificate for DNS names, IP addresses and URIs.
    pub fn issue(&self, names: &[&str]) -> TestCertificate {
        let mut params = CertificateParams::default();
        params.use_authority_key_identifier_extension = true;
        params.subject_alt_names = names.iter().map(|name| alternative_name(name)).collect();
        let key = KeyPair::generate().expect("a key");
        let dir = tempfile::tempdir_in(&self.dir).expect("a directory").keep();
        TestCertificate::save(&dir, params.signed_by(&key, &self.issuer).expect("a certificate").pem(), &key)
    }

    /// Returns the flags with which the port `http` or `grpc` verifies clients with this CA.
    pub fn client_auth_flags(&self, port: &str, auth_type: &str) -> Vec<String> {
        vec![
            format!("-server.{port}-tls-ca-path={}", self.path.display()),
            format!("-server.{port}-tls-client-auth={auth_type}"),
        ]
    }

    /// Returns a client that verifies the server with this CA.
    pub fn client(&self, address: SocketAddr, identity: Option<&TestCertificate>) -> Client {
        Client::over_tls(&format!("https://{address}"), self.trust(identity))
    }

    pub fn trust(&self, identity: Option<&TestCertificate>) -> TlsConfig {
        trusting(&[self], identity)
    }
}

impl TestCertificate {
    fn save(dir: &Path, cert_pem: String, key: &KeyPair) -> TestCertificate {
        let (key_pem, cert_path, key_path) = (key.serialize_pem(), dir.join("cert.pem"), dir.join("key.pem"));
        fs::write(&cert_path, &cert_pem).and_then(|()| fs::write(&key_path, &key_pem)).expect("files");
        TestCertificate { cert_pem, key_pem, cert_path, key_path }
    }

    /// Returns the flags with which the port `http` or `grpc` uses this certificate.
    pub fn flags(&self, port: &str) -> Vec<String> {
        vec![
            format!("-server.{port}-tls-cert-path={}", self.cert_path.display()),
            format!("-server.{port}-tls-key-path={}", self.key_path.display()),
        ]
    }
}

/// Returns the settings of a client that accepts servers of any of these CAs.
pub fn trusting(cas: &[&TestCa], identity: Option<&TestCertificate>) -> TlsConfig {
    let parse = |pem: &str| Certificate::from_pem(pem.as_bytes()).expect("a certificate");
    let identity = identity.map(|identity| {
        let key = PrivateKey::from_pem(identity.key_pem.as_bytes()).expect("a key");
        ClientCert::new_with_certs(&[parse(&identity.cert_pem)], key)
    });
    let roots: Vec<_> = cas.iter().map(|ca| parse(&ca.pem)).collect();
    TlsConfig::builder().root_certs(RootCerts::new_with_certs(&roots)).client_cert(identity).build()
}

fn alternative_name(name: &str) -> SanType {
    match name.parse() {
        Ok(ip) => SanType::IpAddress(ip),
        Err(_) if name.contains("://") => SanType::URI(name.try_into().expect("ASCII")),
        Err(_) => SanType::DnsName(name.try_into().expect("ASCII")),
    }
}
