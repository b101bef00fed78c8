//! Answers queries from heads and blocks. A single process, an ingester that skips blocks listed in the index, and a
//! store-gateway without heads all use it.

use std::sync::Arc;

use flamestore_api::{Answer, Query, QueryResult};
use flamestore_block::BlockCache;
use flamestore_clock::Clock;
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, Symbolizers, TenantId};
use flamestore_objstore::Bucket;
use futures::future::BoxFuture;

use crate::config::ReadConfig;
use crate::naming::NamingContext;
use crate::observe::ReadObserver;
use crate::results::PartCache;
use crate::select::memory::Bounds;
use crate::snapshot::ReadSnapshot;
use crate::unreadable::UnreadableBlocks;

/// The dependencies and limits of queries.
pub struct ReadContext {
    pub bucket: Bucket,
    pub cache: Arc<BlockCache>,
    pub(crate) results: Arc<PartCache>,
    pub(crate) clock: Arc<dyn Clock>,
    pub observer: Arc<dyn ReadObserver>,
    pub unreadable: Arc<UnreadableBlocks>,
    /// Memory budget for reading heads and blocks.
    pub(crate) memory: Budget,
    /// Memory limits for merged results.
    pub(crate) bounds: Arc<Bounds>,
    pub(crate) max_parallel_blocks: usize,
    pub(crate) naming: Arc<NamingContext>,
}

impl ReadContext {
    /// Creates a context whose answers have addresses for native code.
    pub fn new(
        config: &ReadConfig,
        bucket: Bucket,
        cache: Arc<BlockCache>,
        memory: &Budget,
        clock: Arc<dyn Clock>,
        observer: Arc<dyn ReadObserver>,
    ) -> Arc<Self> {
        Self::create(config, bucket, cache, memory, clock, observer, None)
    }

    /// Creates a context whose answers have the names of native code from the lookup tables of the tenant.
    pub fn with_symbolizers(
        config: &ReadConfig,
        bucket: Bucket,
        cache: Arc<BlockCache>,
        memory: &Budget,
        clock: Arc<dyn Clock>,
        observer: Arc<dyn ReadObserver>,
        symbolizers: Arc<dyn Symbolizers>,
    ) -> Arc<Self> {
        Self::create(config, bucket, cache, memory, clock, observer, Some(symbolizers))
    }

    fn create(
        config: &ReadConfig,
        bucket: Bucket,
        cache: Arc<BlockCache>,
        memory: &Budget,
        clock: Arc<dyn Clock>,
        observer: Arc<dyn ReadObserver>,
        symbolizers: Option<Arc<dyn Symbolizers>>,
    ) -> Arc<Self> {
        let reading = memory.part("queries", config.max_query_memory_bytes);
        Arc::new(ReadContext {
            naming: NamingContext::new(symbolizers, reading.clone(), memory.part("head_names", usize::MAX)),
            bucket,
            results: PartCache::new(config.result_cache_bytes, &memory.part("result_cache", usize::MAX)),
            clock,
            observer,
            cache,
            unreadable: Arc::default(),
            memory: reading,
            bounds: Arc::new(Bounds {
                max_bytes: config.max_merge_bytes,
                memory: memory.part("queries", config.max_query_memory_bytes),
                scratch: Scratch::new(config.scratch_dir.clone(), "pyroscopedb.data_path"),
            }),
            max_parallel_blocks: config.max_parallel_blocks,
        })
    }

    /// Size of the cache of partial results.
    pub fn result_cache_bytes(&self) -> u64 {
        self.results.bytes()
    }

    /// Answers a query from all heads and blocks of `snapshot`.
    pub fn read<'a>(
        &'a self,
        tenant: &'a TenantId,
        snapshot: ReadSnapshot,
        query: &'a Query,
    ) -> BoxFuture<'a, Result<Answer<QueryResult>, Fault>> {
        Box::pin(async move {
            Ok(match query {
                Query::Labels(query) => self.labels(tenant, snapshot, query).await?.map(QueryResult::Labels),
                Query::Points(query) => self.points(tenant, snapshot, query).await?.map(QueryResult::Points),
                Query::Spans(select) => self.spans(tenant, snapshot, select).await?.map(QueryResult::Spans),
                Query::Tree(query) => self.tree(tenant, snapshot, query).await?.map(QueryResult::Tree),
                Query::Profile(query) => self.profile(tenant, snapshot, query).await?.map(QueryResult::Profile),
                Query::Cost { select, exact } => {
                    self.cost(tenant, snapshot, select, *exact).await?.map(QueryResult::Cost)
                }
                Query::Bounds { from_nanos } => self.bounds(snapshot, *from_nanos).await?.map(QueryResult::Bounds),
            })
        })
    }
}
