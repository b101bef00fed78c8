//! The client side of TLS, for calls to other members.

use std::io;
use std::sync::Arc;

use flamestore_config::security::ClientTlsSection;
use flamestore_model::Fault;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::pem;
use crate::protocols::{provider, unusable, versions};
use crate::reloaded::{Inputs, Reloaded};

const KEYS: &str = "ingester_client.grpc_client_config";

/// The CAs of other members, and the certificate that this process shows them.
pub struct MemberTls {
    state: Reloaded<State>,
    server_name: Option<ServerName<'static>>,
}

struct State {
    connector: TlsConnector,
    expires: Option<i64>,
}

impl MemberTls {
    /// # Errors
    /// `Invalid`, with the configuration key whose value cannot be used.
    pub fn load(section: &ClientTlsSection) -> Result<Self, Fault> {
        let section = section.clone();
        let server_name = match section.server_name.clone() {
            none if none.is_empty() => None,
            name => Some(ServerName::try_from(name).map_err(|_| {
                Fault::invalid(format!("{KEYS}.tls_server_name: {:?} is not a host name", section.server_name))
            })?),
        };
        Ok(MemberTls { state: Reloaded::new(move |inputs| State::build(&section, inputs))?, server_name })
    }

    /// Returns whether a file has changed. Blocks on the disk.
    pub fn reload(&self) -> Result<bool, Fault> {
        self.state.reload()
    }

    /// The end of the client certificate, in seconds since the Unix epoch.
    pub fn expires(&self) -> Option<i64> {
        self.state.get().expires
    }

    /// Does the handshake with `host`, a name or an IP address. The caller limits its time.
    pub async fn connect<S: AsyncRead + AsyncWrite + Unpin>(&self, host: &str, stream: S) -> io::Result<TlsStream<S>> {
        let name = match &self.server_name {
            Some(name) => name.clone(),
            None => ServerName::try_from(host.to_owned()).map_err(io::Error::other)?,
        };
        self.state.get().connector.connect(name, stream).await
    }
}

impl State {
    fn build(section: &ClientTlsSection, inputs: &mut Inputs) -> Result<Self, Fault> {
        let provider = provider(&section.protocols)?;
        let key_pair = section.key_pair.as_ref().map(|source| pem::key_pair(inputs, source, &provider)).transpose()?;
        let algorithms = provider.signature_verification_algorithms;
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(versions(&section.protocols))
            .map_err(unusable)?;
        let builder = match &section.ca {
            _ if section.skips_verification => {
                builder.dangerous().with_custom_certificate_verifier(Arc::new(AnyCertificate(algorithms)))
            }
            Some(ca) => builder.with_root_certificates(pem::roots(inputs, ca)?),
            None => builder.with_root_certificates(system_roots()?),
        };
        let expires = key_pair.as_ref().and_then(|pair| pair.expires);
        let mut config = match key_pair {
            Some(pair) => builder.with_client_cert_resolver(pair.resolver),
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"h2".into()];
        Ok(State { connector: Arc::new(config).into(), expires })
    }
}

fn system_roots() -> Result<RootCertStore, Fault> {
    let mut roots = RootCertStore::empty();
    match roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs) {
        (0, _) => Err(Fault::invalid(format!("{KEYS}.tls_ca_path: must be set, because the system has no CAs"))),
        _ => Ok(roots),
    }
}

/// The verifier of `tls_insecure_skip_verify`.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}
