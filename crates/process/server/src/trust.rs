//! The certificates of the process and the secret of its cluster.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_config::Config;
use flamestore_config::sections::PortTlsSection;
use flamestore_model::Fault;
use flamestore_tasks::try_blocking;
use flamestore_trust::{ClusterSecret, MemberTls, PortTls};

use crate::reload::{ReloadMetrics, Reloadable, Watched};

/// Each part is `None` unless it is configured.
pub(crate) struct Trust {
    pub(crate) http: Option<Arc<PortTls>>,
    pub(crate) grpc: Option<Arc<PortTls>>,
    pub(crate) client: Option<Arc<MemberTls>>,
    pub(crate) secret: Option<Arc<ClusterSecret>>,
}

impl Trust {
    pub(crate) fn load(config: &Config) -> Result<Self, Fault> {
        let port = |section: &Option<PortTlsSection>| section.as_ref().map(PortTls::load).transpose();
        let trust = Trust {
            http: port(&config.tls.http)?.map(Arc::new),
            grpc: port(&config.tls.grpc)?.map(Arc::new),
            client: config.tls.client.as_ref().map(MemberTls::load).transpose()?.map(Arc::new),
            secret: ClusterSecret::load(&config.cluster)?.map(Arc::new),
        };
        trust.warn(config);
        Ok(trust)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.http.is_none() && self.grpc.is_none() && self.client.is_none() && self.secret.is_none()
    }

    fn warn(&self, config: &Config) {
        for (port, tls) in [("http", &self.http), ("grpc", &self.grpc)] {
            if tls.as_ref().is_some_and(|tls| tls.allows_plaintext) {
                tracing::warn!(
                    "server.{port}_tls_config.allow_plaintext is set: the port also serves clients without TLS"
                );
            }
        }
        if config.auth.file.is_some() && self.http.is_some() && self.grpc.is_none() {
            tracing::warn!("the gRPC port serves the whole API without TLS: set server.grpc_tls_config too");
        }
        match &self.secret {
            _ if config.is_standalone() => {}
            Some(secret) if !secret.is_required() => {
                tracing::warn!("internal calls and gossip are still open: set cluster.secret_mode to require");
            }
            None if config.auth.open && config.auth.file.is_some() => tracing::error!(
                "auth.open lets every process join the cluster and read all profiles without a credential: set cluster.secret_file"
            ),
            _ => {}
        }
    }

    /// Returns the configured parts with their names in logs and metrics. Exports the ends of their certificates.
    pub(crate) fn watched(&self, metrics: &Arc<ReloadMetrics>) -> Vec<Watched> {
        let parts = [
            ("http_tls", self.http.clone().map(Part::Port)),
            ("grpc_tls", self.grpc.clone().map(Part::Port)),
            ("client_tls", self.client.clone().map(Part::Client)),
            ("cluster_secret", self.secret.clone().map(Part::Secret)),
        ];
        let source = |(name, part): (&'static str, Option<Part>)| {
            let source = Source { name, part: part?, metrics: metrics.clone() };
            source.export_expiry();
            Some(metrics.watch(name, Arc::new(source)))
        };
        parts.into_iter().filter_map(source).collect()
    }
}

enum Part {
    Port(Arc<PortTls>),
    Client(Arc<MemberTls>),
    Secret(Arc<ClusterSecret>),
}

struct Source {
    name: &'static str,
    part: Part,
    metrics: Arc<ReloadMetrics>,
}

impl Source {
    fn export_expiry(&self) {
        let expires = match &self.part {
            Part::Port(tls) => tls.expires(),
            Part::Client(tls) => tls.expires(),
            Part::Secret(_) => None,
        };
        if let Some(seconds) = expires {
            self.metrics.certificate_expiry.with([self.name]).set(seconds);
        }
    }
}

#[async_trait]
impl Reloadable for Source {
    async fn reload(self: Arc<Self>) -> Result<bool, Fault> {
        let source = self.clone();
        let reload = move || match &source.part {
            Part::Port(tls) => tls.reload(),
            Part::Client(tls) => tls.reload(),
            Part::Secret(secret) => secret.reload(),
        };
        try_blocking(reload).await.inspect(|_| self.export_expiry())
    }
}
