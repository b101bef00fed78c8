//! The client side of TLS, for calls to other members.

use std::io;
use std::sync::Arc;

use flamestore_config::sections::ClientTlsSection;
use flamestore_model::Fault;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use crate::cas::{SYSTEM, ServerTrust};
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
        let trust = match &section.ca {
            _ if section.skips_verification => ServerTrust::Any,
            Some(ca) => ServerTrust::Only(pem::cas(inputs, ca)?),
            None if SYSTEM.roots.is_empty() => {
                return Err(Fault::invalid(format!("{KEYS}.tls_ca_path: must be set, because the system has no CAs")));
            }
            None => ServerTrust::System,
        };
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(versions(&section.protocols))
            .map_err(unusable)?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(trust));
        let expires = key_pair.as_ref().and_then(|pair| pair.expires);
        let mut config = match key_pair {
            Some(pair) => builder.with_client_cert_resolver(pair.resolver),
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"h2".into()];
        Ok(State { connector: Arc::new(config).into(), expires })
    }
}
