//! Builds the roles of one process of a cluster. It calls other processes over gRPC.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_api::{Answer, Query, QueryResult, Reader, Scope, ScopedReader};
use flamestore_clock::Clock;
use flamestore_compactor::{Flush, Follow};
use flamestore_config::Role;
use flamestore_distributor::{Destination, IngesterRing, UploadParts, UploadStore};
use flamestore_engine::{BlockReader, Engine};
use flamestore_index::store::Latest;
use flamestore_index::{Index, Snapshot};
use flamestore_ingester::cluster::ClusterIngester;
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_objstore::Bucket;
use flamestore_querier::{ClusterReader, QuerierPool, QueryQueue};
use flamestore_remote::{Flusher, Peers, StoreServer, Timeouts};
use flamestore_ring::Cluster;
use flamestore_rpc::DecodeBudget;

use crate::common::Common;
use crate::membership::Membership;
use crate::roles;
use crate::services::Services;

/// Builds the roles of this process.
pub(crate) async fn services(
    common: &Common,
    membership: &Membership,
    decode_budget: &Arc<DecodeBudget>,
) -> Result<Services, Fault> {
    let (config, cluster) = (&common.config, &membership.cluster);
    let runs = |role| config.target.runs(role);
    let timeouts = Timeouts { read: config.querier.timeout, ..Timeouts::default() };
    let max_answers_bytes = config.querier.max_query_bytes.saturating_mul(config.querier.max_concurrent);
    let memory = common.memory.budget.part("answers", max_answers_bytes);
    let peers = Peers::new(timeouts, common.traces.client(), memory.clone(), common.clock.clone());
    let mut services = Services::default();
    // Queries of other processes use the same queue as those of clients.
    let queue = roles::queue(common);
    let mut readers = ScopedReaders { queue: queue.clone(), ingester: None, store_gateway: None, querier: None };
    let mut server = StoreServer::new(memory);

    let disk = match runs(Role::Ingester) || runs(Role::StoreGateway) {
        true => flamestore_ingester::disk_cache(config, &common.bucket).await?,
        false => None,
    };
    let upload_parts = UploadParts {
        overrides: common.overrides.clone(),
        clock: common.clock.clone(),
        rng: common.rng.clone(),
        decode_budget: decode_budget.clone(),
    };
    if runs(Role::Ingester) {
        let engine = roles::engine(common, disk.clone());
        let ingester = ClusterIngester::new(engine.clone(), common.bucket.clone(), common.clock.clone());
        readers.ingester = Some(engine.clone());
        server.uploads = Some(Arc::new(UploadStore { ingester: ingester.clone(), parts: upload_parts.clone() }));
        server.ingester = Some(ingester.clone());
        server.flusher = Some(Arc::new(IngesterFlusher(ingester.clone())));
        services.engine = Some(engine);
        services.cluster_ingester = Some(ingester);
    }
    if runs(Role::StoreGateway) {
        let cache = flamestore_ingester::block_cache(&config.querier, disk, &common.memory.budget);
        let (bucket, clock) = (common.bucket.clone(), common.clock.clone());
        let engine_config = flamestore_ingester::settings::engine(config);
        let blocks = Arc::new(BlockReader::new(
            &engine_config,
            bucket,
            cache,
            &common.memory.budget,
            clock,
            common.observers.clone(),
        ));
        readers.store_gateway = Some(blocks.clone());
        services.blocks = Some(blocks);
    }
    if runs(Role::Querier) {
        let (bucket, clock) = (common.bucket.clone(), common.clock.clone());
        let max_bytes = config.querier.max_query_bytes;
        let reader = ClusterReader::new(cluster.clone(), peers.clone(), bucket, clock, max_bytes);
        readers.querier = Some(Arc::new(reader));
    }
    if runs(Role::Distributor) {
        let members = cluster.clone();
        let distributors = Arc::new(move || members.ring(Role::Distributor).len().max(1));
        let ring = IngesterRing::new(cluster.clone(), peers.clone(), upload_parts);
        services.distributor = Some(roles::distributor(common, Destination::Ring(ring), distributors));
    }
    if runs(Role::QueryFrontend) {
        // A querier in the same process is called directly.
        let reader: Arc<dyn Reader> = match &readers.querier {
            Some(querier) => querier.clone(),
            None => {
                let overrides = common.overrides.clone();
                let intervals = Arc::new(move |tenant: &TenantId| overrides.of(tenant).split_queries_by_interval.0);
                let max_bytes = config.querier.max_query_bytes;
                Arc::new(QuerierPool::new(cluster.clone(), peers.clone(), intervals, max_bytes))
            }
        };
        services.frontend = Some(roles::frontend(common, reader, queue));
    }
    if runs(Role::Compactor) || runs(Role::QueryFrontend) {
        // A query-frontend needs a compactor for the API for blocks and deletions. This compactor does not run.
        let flusher = RemoteFlusher {
            cluster: cluster.clone(),
            peers,
            bucket: common.bucket.clone(),
            clock: common.clock.clone(),
            id: membership.id(),
        };
        services.compactor = Some(roles::compactor(common, Arc::new(flusher), Arc::new(NoFollower)));
        services.runs_compaction = runs(Role::Compactor);
    }
    server.reader = Some(Arc::new(readers));
    services.internal = Some(tonic::service::Routes::new(server.service(&membership.id())).into_axum_router());
    Ok(services)
}

/// Runs queries of other processes on the roles of this one.
struct ScopedReaders {
    /// Limits the concurrent queries of `querier`.
    queue: Arc<QueryQueue>,
    ingester: Option<Arc<Engine>>,
    store_gateway: Option<Arc<BlockReader>>,
    querier: Option<Arc<ClusterReader>>,
}

#[async_trait]
impl ScopedReader for ScopedReaders {
    async fn read_scope(&self, tenant: &TenantId, scope: Scope, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        match (scope, self) {
            (Scope::Unlisted(unlisted), ScopedReaders { ingester: Some(engine), .. }) => {
                engine.read_unlisted(tenant, &unlisted, query).await
            }
            (Scope::Blocks(blocks), ScopedReaders { store_gateway: Some(reader), .. }) => {
                reader.read(tenant, blocks, query).await
            }
            (Scope::Everything, ScopedReaders { querier: Some(querier), queue, .. }) => {
                let _permit = queue.acquire(std::slice::from_ref(tenant)).await?;
                querier.read(tenant, query).await
            }
            _ => Err(Fault::new(Kind::Unimplemented, "this process has another role")),
        }
    }
}

/// Flushes the ingester of this process on request of others.
struct IngesterFlusher(Arc<ClusterIngester>);

#[async_trait]
impl Flusher for IngesterFlusher {
    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        self.0.flush(tenant).await
    }
}

/// Flushes all ingesters that may have unflushed profiles of a tenant.
struct RemoteFlusher {
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    bucket: Bucket,
    clock: Arc<dyn Clock>,
    id: String,
}

#[async_trait]
impl Flush for RemoteFlusher {
    async fn flush(&self, tenant: &TenantId) -> Result<(), Fault> {
        let index = Index::new(self.bucket.clone(), tenant.clone(), self.clock.clone());
        let Latest { snapshot, .. } = index.latest().await?;
        for writer in snapshot?.writers {
            let Some(member) = self.cluster.member(&writer.ingester) else {
                let message = format!(
                    "ingester {} may have profiles of the tenant but is not a member of the cluster: start it again",
                    writer.ingester
                );
                return Err(Fault::of(FaultId::PartUnreachable, message));
            };
            self.peers.at(&member.grpc_address, &member.id)?.flush(Some(tenant)).await?;
        }
        Ok(())
    }

    fn name(&self) -> Option<String> {
        Some(self.id.clone())
    }
}

/// Ignores changes of the index, because queriers read it for each query.
struct NoFollower;

impl Follow for NoFollower {
    fn follow(&self, _: &TenantId, _: &Snapshot) {}
}
