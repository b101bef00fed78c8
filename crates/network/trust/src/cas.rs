//! Decides whether the certificate of a server or a client is trusted.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use flamestore_config::sections::{TextPlace, TextSource};
use flamestore_model::Fault;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};

use crate::pem;
use crate::reloaded::Inputs;

#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| ring::default_provider().signature_verification_algorithms);

/// The CAs of the system, or those of `SSL_CERT_FILE` and `SSL_CERT_DIR`. They are read when they are first needed.
pub(crate) static SYSTEM: LazyLock<Cas> = LazyLock::new(|| {
    let (mut roots, certificates) = (RootCertStore::empty(), rustls_native_certs::load_native_certs().certs);
    roots.add_parsable_certificates(certificates.iter().cloned());
    Cas { roots: Arc::new(roots), certificates }
});

/// Trusted certificates.
#[derive(Debug)]
pub struct Cas {
    pub(crate) roots: Arc<RootCertStore>,
    certificates: Vec<CertificateDer<'static>>,
}

impl Cas {
    /// # Errors
    /// A certificate cannot be parsed.
    pub fn new(certificates: Vec<CertificateDer<'static>>) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        certificates.iter().try_for_each(|certificate| roots.add(certificate.clone()))?;
        Ok(Cas { roots: Arc::new(roots), certificates })
    }

    /// Reads the PEM files that a configuration key names.
    pub fn load(config_key: &str, paths: &[PathBuf]) -> Result<Self, Fault> {
        let mut certificates = Vec::new();
        for path in paths {
            let source = TextSource { config_key: config_key.to_owned(), place: TextPlace::File(path.clone()) };
            certificates.extend(pem::cas(&mut Inputs::default(), &source)?.certificates);
        }
        Cas::new(certificates).map_err(|error| Fault::invalid(format!("{config_key}: {error}")))
    }

    fn verify_server(
        &self,
        leaf: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(leaf)?;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, issuers, now, ALGORITHMS.all)
            .or_else(|error| self.accept_own_ca(leaf, error))
    }

    /// `openssl req -x509` marks a self-signed certificate as a CA, and `webpki` refuses a peer that shows one. OpenSSL
    /// and Go accept it if it is itself trusted. `webpki` has checked the validity before it reports this error, but
    /// not the extended key usage.
    fn accept_own_ca(&self, leaf: &CertificateDer<'_>, error: Error) -> Result<(), Error> {
        let Error::InvalidCertificate(CertificateError::Other(other)) = &error else { return Err(error) };
        match other.0.downcast_ref() {
            Some(webpki::Error::CaUsedAsEndEntity) if self.certificates.iter().any(|ca| ca[..] == leaf[..]) => Ok(()),
            Some(webpki::Error::CaUsedAsEndEntity) => Err(CertificateError::UnknownIssuer.into()),
            _ => Err(error),
        }
    }
}

/// The servers that a client accepts.
#[derive(Debug)]
pub enum ServerTrust {
    /// Neither the issuer, nor the name, nor the validity is checked.
    Any,
    System,
    Only(Cas),
    SystemAnd(Cas),
}

impl ServerCertVerifier for ServerTrust {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verify = |cas: &Cas| cas.verify_server(leaf, issuers, now);
        match self {
            ServerTrust::Any => return Ok(ServerCertVerified::assertion()),
            ServerTrust::System => verify(&SYSTEM)?,
            ServerTrust::Only(cas) => verify(cas)?,
            ServerTrust::SystemAnd(cas) => verify(cas).or_else(|error| match error {
                Error::InvalidCertificate(CertificateError::UnknownIssuer) => verify(&SYSTEM),
                error => verify(&SYSTEM).or(Err(error)),
            })?,
        }
        verify_server_name(&ParsedCertificate::try_from(leaf)?, name).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}

/// The clients that a port accepts. `verifier` has the roots of `cas`.
#[derive(Debug)]
pub(crate) struct ClientTrust {
    pub(crate) verifier: Arc<dyn ClientCertVerifier>,
    pub(crate) cas: Cas,
}

impl ClientCertVerifier for ClientTrust {
    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self.verifier.verify_client_cert(leaf, issuers, now);
        verified.or_else(|error| self.cas.accept_own_ca(leaf, error).map(|()| ClientCertVerified::assertion()))
    }

    fn client_auth_mandatory(&self) -> bool {
        self.verifier.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.verifier.root_hint_subjects()
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &ALGORITHMS)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        ALGORITHMS.supported_schemes()
    }
}
