//! The interface between a process and its roles.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_clock::Rng;
use flamestore_config::{Config, Role};
use flamestore_memory::MemoryUse;
use flamestore_model::Fault;
use flamestore_rpc::{HttpRoutes, PushObserver, RpcRoutes};
use flamestore_telemetry::Metrics;
use futures::future::BoxFuture;
use tokio_util::sync::CancellationToken;

use crate::context::Context;

type Build = fn(Arc<Context>) -> BoxFuture<'static, Result<Arc<dyn Component>, Fault>>;
type MemberId = fn(&Config, &dyn Rng) -> Result<String, Fault>;

/// The facts that a process needs about a role before it builds it.
#[derive(Clone, Copy)]
pub struct RoleSpec {
    pub role: Role,
    pub memory: &'static [MemoryUse],
    /// [`Metrics::add`] for each set of metrics that the role counts.
    pub metrics: &'static [fn(&Metrics)],
    /// The process is not ready while no member has this role.
    pub needs: Option<Role>,
    /// Set if the role has state that determines the id of the process.
    pub member_id: Option<MemberId>,
    /// Set if the role has the routes of the web UI. Generates the constants that the UI shares with it.
    pub ui_constants: Option<fn() -> String>,
    pub build: Build,
}

/// A role that was built. The process calls the asynchronous methods once, in this order.
#[async_trait]
pub trait Component: Send + Sync {
    fn routes(&self, _public: &mut Endpoints, _otlp_ports: &mut Endpoints) -> Result<(), Fault> {
        Ok(())
    }

    /// Runs before the process writes to the bucket for the first time.
    async fn prepare(&self) {}

    /// Runs before other members learn of the process. An error stops it.
    async fn may_join(&self) -> Result<(), Fault> {
        Ok(())
    }

    /// Runs while the process serves requests and is not ready.
    async fn start(&self) -> Result<(), Fault> {
        Ok(())
    }

    /// Works until `stop`, and then saves its state. An error stops the process, which then stays in the ring.
    async fn run(&self, _stop: CancellationToken) -> Result<(), Fault> {
        Ok(())
    }

    /// Runs when the process begins to stop, while all roles still work.
    async fn before_stop(&self) {}

    fn ready(&self) -> Result<(), Fault> {
        Ok(())
    }

    /// Called twice a second, to set gauges.
    fn update_metrics(&self) {}
}

/// The endpoints of a port.
#[derive(Default)]
pub struct Endpoints {
    pub grpc: RpcRoutes,
    pub(crate) http: HttpRoutes,
    /// gRPC services whose Connect calls go to the HTTP routes.
    pub http_services: Vec<&'static str>,
    pub push_observer: Option<Arc<dyn PushObserver>>,
}

impl Endpoints {
    pub fn add_http(&mut self, routes: HttpRoutes) {
        self.http = std::mem::take(&mut self.http).merge(routes);
    }
}
