//! The server side of TLS.

use std::sync::Arc;
use std::{fmt, io};

use flamestore_config::sections::PortTlsSection;
use flamestore_model::Fault;
use rustls::ServerConfig;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::cas::ClientTrust;
use crate::pem;
use crate::protocols::{provider, unusable, versions};
use crate::reloaded::{Inputs, Reloaded};

/// The certificate of a port, and the CAs of its clients.
pub struct PortTls {
    state: Reloaded<State>,
    /// Whether the port also serves clients without TLS.
    pub allows_plaintext: bool,
}

struct State {
    acceptor: TlsAcceptor,
    verifier: Arc<dyn ClientCertVerifier>,
    expires: Option<i64>,
}

impl PortTls {
    /// # Errors
    /// `Invalid`, with the configuration key whose file cannot be used.
    pub fn load(section: &PortTlsSection) -> Result<Self, Fault> {
        let (allows_plaintext, section) = (section.allows_plaintext, section.clone());
        Ok(PortTls { state: Reloaded::new(move |inputs| State::build(&section, inputs))?, allows_plaintext })
    }

    /// Returns whether a file has changed. Blocks on the disk.
    pub fn reload(&self) -> Result<bool, Fault> {
        self.state.reload()
    }

    /// The end of the certificate, in seconds since the Unix epoch.
    pub fn expires(&self) -> Option<i64> {
        self.state.get().expires
    }

    /// Does the handshake. The caller limits its time.
    pub async fn accept<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
    ) -> io::Result<(TlsStream<S>, Option<ClientCertificate>)> {
        let mut state = self.state.subscribe();
        let acceptor = state.borrow_and_update().acceptor.clone();
        let stream = acceptor.accept(stream).await?;
        let chain = stream.get_ref().1.peer_certificates().and_then(<[_]>::split_first);
        let certificate =
            chain.map(|(leaf, issuers)| ClientCertificate { leaf: leaf.clone(), issuers: issuers.to_vec(), state });
        Ok((stream, certificate))
    }
}

impl fmt::Debug for PortTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PortTls").field("allows_plaintext", &self.allows_plaintext).finish_non_exhaustive()
    }
}

impl State {
    fn build(section: &PortTlsSection, inputs: &mut Inputs) -> Result<Self, Fault> {
        let provider = provider(&section.protocols)?;
        let key_pair = pem::key_pair(inputs, &section.key_pair, &provider)?;
        let verifier = match &section.client_ca {
            None => WebPkiClientVerifier::no_client_auth(),
            Some(ca) => {
                let cas = pem::cas(inputs, ca)?;
                let builder = WebPkiClientVerifier::builder_with_provider(cas.roots.clone(), provider.clone());
                let builder =
                    if section.requires_client_certificate { builder } else { builder.allow_unauthenticated() };
                Arc::new(ClientTrust { verifier: builder.build().map_err(unusable)?, cas })
            }
        };
        let mut config = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(versions(&section.protocols))
            .map_err(unusable)?
            .with_client_cert_verifier(verifier.clone())
            .with_cert_resolver(key_pair.resolver);
        config.alpn_protocols = vec![b"h2".into(), b"http/1.1".into(), b"http/1.0".into()];
        Ok(State { acceptor: Arc::new(config).into(), verifier, expires: key_pair.expires })
    }
}

/// The verified certificate of a client.
pub struct ClientCertificate {
    leaf: CertificateDer<'static>,
    issuers: Vec<CertificateDer<'static>>,
    state: watch::Receiver<Arc<State>>,
}

impl ClientCertificate {
    pub fn der(&self) -> &[u8] {
        &self.leaf
    }

    /// Returns when a reload has removed the CA of the certificate, or finds that it has expired.
    pub async fn distrusted(mut self) {
        while self.state.changed().await.is_ok() {
            let verifier = self.state.borrow_and_update().verifier.clone();
            if verifier.verify_client_cert(&self.leaf, &self.issuers, UnixTime::now()).is_err() {
                return;
            }
        }
        std::future::pending().await
    }
}
