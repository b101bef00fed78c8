//! The distributor as a role of a process.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_ring::Role;
use flamestore_rpc::{Access, BodyCaps};
use flamestore_server::{Component, Context, Endpoints, RoleSpec, debuginfo};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::gauge;
use tokio_util::sync::CancellationToken;

use crate::grpc::PusherRpc;
use crate::metrics::DistributorMetrics;
use crate::namespaces::NamespaceTenants;
use crate::otlp_grpc::OtlpProfilesRpc;
use crate::rates::RateMetrics;
use crate::scrape::{ScrapeMetrics, Scrapers};
use crate::{Distributor, DistributorParts, http, otlp, otlp_http};

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Distributor,
    memory: &[MemoryUse::Requests],
    metrics: &[Metrics::add::<DistributorMetrics>, Metrics::add::<RateMetrics>, Metrics::add::<ScrapeMetrics>],
    needs: Some(Role::Ingester),
    member_id: None,
    ui_constants: None,
    build: |context| Box::pin(async { Ok(Arc::new(DistributorRole::new(context)?) as _) }),
};

struct DistributorRole {
    context: Arc<Context>,
    distributor: Arc<Distributor>,
    scrapers: Arc<Scrapers>,
}

impl DistributorRole {
    fn new(context: Arc<Context>) -> Result<Self, Fault> {
        context.metrics.get::<DistributorMetrics>().replication_factor.set(1);
        let parts = DistributorParts {
            cluster: context.cluster.clone(),
            peers: context.peers.clone(),
            overrides: context.overrides.clone(),
            clock: context.clock.clone(),
            rng: context.rng.clone(),
            metrics: context.metrics.get(),
        };
        let config = &context.config;
        let small_tenant_bytes = if config.multitenancy_enabled { config.distributor.small_tenant_bytes } else { 0 };
        let distributor = Distributor::new(parts).with_small_tenants(small_tenant_bytes);
        let namespaces = NamespaceTenants::new(config, context.overrides.clone())?;
        let distributor = Arc::new(distributor.with_namespaces(namespaces));
        let scrapers = Scrapers::new(context.clone(), distributor.clone())?;
        context.peers.local.distributor.set(scrapers.clone());
        context.peers.local.rates.set(distributor.gates.rate.clone());
        Ok(DistributorRole { context, distributor, scrapers })
    }
}

#[async_trait]
impl Component for DistributorRole {
    fn routes(&self, public: &mut Endpoints, otlp_ports: &mut Endpoints) -> Result<(), Fault> {
        let distributor = &self.distributor;
        let max_bytes = BodyCaps::default().push;
        public.grpc.add(PusherRpc::new(distributor.clone(), max_bytes), Access::Write);
        public.add_http(http::routes(distributor.clone()));
        debuginfo::add_to(public, &self.context);
        for endpoints in [public, otlp_ports] {
            endpoints.grpc.add(OtlpProfilesRpc::new(distributor.clone(), max_bytes), Access::Write);
            endpoints.add_http(otlp_http::routes(distributor.clone())?);
            endpoints.http_services.push(otlp::SERVICE);
            endpoints.push_observer = Some(distributor.refusals.clone());
        }
        Ok(())
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let Distributor { ring, gates, refusals, .. } = &*self.distributor;
        let all = futures::future::join4(self.scrapers.run(), ring.run(), gates.rate.run(), refusals.times.run());
        stop.run_until_cancelled(all).await;
        Ok(())
    }

    async fn before_stop(&self) {
        self.scrapers.finish().await;
    }

    fn update_metrics(&self) {
        self.scrapers.update_metrics();
        self.distributor.gates.rate.update_metrics(&self.context.metrics.get());
        let ingesters = self.context.cluster.ring(Role::Ingester).len();
        self.context.metrics.get::<DistributorMetrics>().ingester_clients.set(gauge(ingesters));
    }
}
