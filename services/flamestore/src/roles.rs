//! Builds each role from its dependencies. Other roles can run in the same process or in another one.

use std::sync::Arc;

use flamestore_api::Reader;
use flamestore_compactor::{Compactor, CompactorConfig, FileSystem, Flush, Follow};
use flamestore_distributor::{Destination, Distributor};
use flamestore_engine::Engine;
use flamestore_ingester::IngesterParts;
use flamestore_model::TenantId;
use flamestore_objstore::DiskCache;
use flamestore_querier::{Querier, QueryQueue, Visibility, VisibleReader};
use flamestore_query_frontend::Frontend;

use crate::common::Common;

/// Creates the store of an ingester. The caller must start it.
pub(crate) fn engine(common: &Common, disk: Option<DiskCache>) -> Arc<Engine> {
    let parts = IngesterParts {
        overrides: common.overrides.clone(),
        bucket: common.bucket.clone(),
        disk,
        memory: common.memory.budget.clone(),
        clock: common.clock.clone(),
        rng: common.rng.clone(),
        observer: common.observers.clone(),
        wal_observer: common.observers.clone(),
    };
    flamestore_ingester::engine(&common.config, parts)
}

/// Creates a distributor, which sends profiles to `destination`. `distributors` returns the number of distributors, which
/// share the rate limits of each tenant.
pub(crate) fn distributor(
    common: &Common,
    destination: Destination,
    distributors: Arc<dyn Fn() -> usize + Send + Sync>,
) -> Arc<Distributor> {
    let parts = flamestore_distributor::DistributorParts {
        destination,
        overrides: common.overrides.clone(),
        clock: common.clock.clone(),
        rng: common.rng.clone(),
        observer: common.observers.clone(),
    };
    Arc::new(Distributor::new(parts).with_distributors(distributors))
}

/// Creates the queue for all queries of this process.
pub(crate) fn queue(common: &Common) -> Arc<QueryQueue> {
    let config = &common.config.querier;
    QueryQueue::new(config.max_concurrent, config.max_queued, common.clock.clone(), common.observers.clone())
}

/// Creates a query-frontend, which reads from `reader`.
pub(crate) fn frontend(common: &Common, reader: Arc<dyn Reader>, queue: Arc<QueryQueue>) -> Arc<Frontend> {
    let (overrides, clock) = (common.overrides.clone(), common.clock.clone());
    let views = Arc::new(move |tenant: &TenantId| {
        let limits = overrides.of(tenant);
        Visibility {
            oldest_nanos: limits.kept_from_nanos(clock.now_nanos()),
            stripped: limits.include_stripped_profiles,
        }
    });
    Frontend::new(flamestore_query_frontend::FrontendParts {
        querier: Querier::new(vec![Arc::new(VisibleReader::new(reader, views))])
            .on_partial(flamestore_rpc::partial::note)
            .on_reads(flamestore_rpc::reads::note)
            .with_queue(queue)
            .with_max_merge_bytes(common.config.querier.max_query_bytes),
        overrides: common.overrides.clone(),
        clock: common.clock.clone(),
    })
}

/// Creates a compactor. Its API also works if it does not run.
pub(crate) fn compactor(common: &Common, flusher: Arc<dyn Flush>, follower: Arc<dyn Follow>) -> Arc<Compactor> {
    let parts = flamestore_compactor::CompactorParts {
        bucket: common.bucket.clone(),
        overrides: common.overrides.clone(),
        memory: common.memory.budget.part("compaction", common.memory.parts.compaction),
        clock: common.clock.clone(),
        rng: common.rng.clone(),
        disk: Arc::new(FileSystem),
        flusher,
        follower,
        observer: common.observers.clone(),
    };
    Arc::new(Compactor::new(CompactorConfig::of(&common.config), parts))
}
