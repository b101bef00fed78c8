//! The roles of one process, and the requests that they serve.

use std::sync::Arc;

use flamestore_compactor::Compactor;
use flamestore_distributor::grpc::PusherRpc;
use flamestore_distributor::otlp_grpc::OtlpProfilesRpc;
use flamestore_distributor::{Destination, Distributor};
use flamestore_engine::{BlockReader, Engine, EngineStats};
use flamestore_ingester::cluster::ClusterIngester;
use flamestore_model::Fault;
use flamestore_objstore::DiskCache;
use flamestore_query_frontend::{Frontend, debuginfo, rpc};
use flamestore_rpc::{BodyBudget, BodyCaps, DecodeBudget, ProcessService, Router, Tenancy};
use tonic::service::Routes;

use crate::common::Common;
use crate::observers::compaction::StoreFollows;
use crate::roles;

/// The components of the roles that this process has. The others are `None`.
#[derive(Default)]
pub(crate) struct Services {
    pub(crate) engine: Option<Arc<Engine>>,
    /// Set in a cluster if `engine` is set.
    pub(crate) cluster_ingester: Option<Arc<ClusterIngester>>,
    pub(crate) blocks: Option<Arc<BlockReader>>,
    pub(crate) distributor: Option<Arc<Distributor>>,
    pub(crate) frontend: Option<Arc<Frontend>>,
    pub(crate) compactor: Option<Arc<Compactor>>,
    /// Whether the compactor runs continuously. If not, it only serves the API for blocks and deletions.
    pub(crate) runs_compaction: bool,
    /// The gRPC service for other processes.
    pub(crate) internal: Option<axum::Router>,
}

impl Services {
    /// Creates all roles of a single-process server. They call each other directly.
    pub(crate) fn alone(common: &Common, disk: Option<DiskCache>) -> Self {
        let engine = roles::engine(common, disk);
        let store = Arc::new(StoreFollows(engine.clone()));
        Services {
            distributor: Some(roles::distributor(common, Destination::Local(engine.clone()), Arc::new(|| 1))),
            frontend: Some(roles::frontend(common, engine.clone(), roles::queue(common))),
            compactor: Some(roles::compactor(common, store.clone(), store)),
            runs_compaction: true,
            engine: Some(engine),
            ..Services::default()
        }
    }

    /// Returns the statistics of the ingester or the store-gateway.
    pub(crate) fn stats(&self) -> Option<EngineStats> {
        match (&self.engine, &self.blocks) {
            (Some(engine), _) => Some(engine.stats()),
            (None, Some(blocks)) => Some(blocks.stats()),
            (None, None) => None,
        }
    }

    /// Creates the service of the public port: the endpoints of these roles, and `pages`.
    pub(crate) fn public(
        &self,
        common: &Common,
        body_budget: &Arc<BodyBudget>,
        decode_budget: &Arc<DecodeBudget>,
        pages: axum::Router,
    ) -> Result<ProcessService, Fault> {
        let (config, caps) = (&common.config, BodyCaps::default());
        let (mut routes, mut plain) = (Routes::default(), pages);
        if let Some(distributor) = &self.distributor {
            routes = routes
                .add_service(PusherRpc::new(distributor.clone(), caps.push))
                .add_service(OtlpProfilesRpc::new(distributor.clone(), caps.push));
            plain = plain
                .merge(flamestore_distributor::http::routes(distributor.clone()))
                .merge(flamestore_distributor::otlp_http::routes(distributor.clone())?);
        }
        if let Some(frontend) = &self.frontend {
            let reading = rpc::FrontendServices {
                frontend: frontend.clone(),
                bucket: common.bucket.clone(),
                overrides: common.overrides.clone(),
                clock: common.clock.clone(),
                rng: common.rng.clone(),
                recording_rules: config.recording_rules_enabled,
            };
            routes = reading.add_to(routes);
            plain = plain
                .merge(flamestore_query_frontend::http::routes(frontend.clone()))
                .merge(flamestore_query_frontend::adhoc::routes(common.bucket.clone()))
                .merge(debuginfo::routes());
        }
        if let Some(compactor) = &self.compactor {
            plain = plain.merge(flamestore_compactor::http::routes(compactor.clone()));
        }
        Router::new(routes)
            .tenancy(Tenancy::new(config.multitenancy_enabled))
            .observer(common.observers.clone())
            .clock(common.clock.clone())
            .caps(caps)
            .max_timeout(config.querier.timeout)
            .body_budget(body_budget.clone())
            .decode_budget(decode_budget.clone())
            .path_prefix(&config.server.path_prefix)
            .plain(plain)
            .plain_service(flamestore_distributor::otlp::SERVICE)
            .internal(self.internal.clone())
            .build()
    }
}
