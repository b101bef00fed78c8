//! Answers queries from heads and blocks. A single process, an ingester that skips blocks listed in the index, and a
//! store-gateway without heads all use it.

use std::iter::repeat_n;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_block::BlockCache;
use flamestore_clock::Clock;
use flamestore_contract::{Answer, AnswerPart, AnswerSender, Query, QueryResult, Reader};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, Symbolizers, TenantId, TreeQuery};
use flamestore_objstore::Bucket;
use futures::future::BoxFuture;

use crate::config::ReadConfig;
use crate::naming::NamingContext;
use crate::observe::ReadObserver;
use crate::results::PartCache;
use crate::select::batch::PlacedQuery;
use crate::select::lists::{PointTable, SpanTable};
use crate::select::memory::Bounds;
use crate::snapshot::ReadSnapshot;
use crate::unreadable::UnreadableBlocks;

/// A query of very many series may use this multiple of the memory of a query, and at most this share of that of the process.
const LARGE_FACTOR: usize = 8;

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
    /// Further memory for the rows of one query of very many series.
    pub large_memory: Budget,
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
        let large_bytes = config.max_merge_bytes.saturating_mul(LARGE_FACTOR).min(memory.whole_bytes() / LARGE_FACTOR);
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
                overflow: None,
            }),
            large_memory: memory.part("queries", large_bytes),
            max_parallel_blocks: config.max_parallel_blocks,
        })
    }

    /// Returns a reader of some heads and blocks.
    pub fn reader(&self, snapshot: ReadSnapshot) -> impl Reader + '_ {
        SnapshotReader(self, snapshot)
    }

    /// Size of the cache of partial results.
    pub fn result_cache_bytes(&self) -> u64 {
        self.results.bytes()
    }

    /// Answers queries from all heads and blocks of `snapshot`, like [`Reader::read`].
    pub fn read<'a>(
        &'a self,
        tenant: &'a TenantId,
        snapshot: ReadSnapshot,
        queries: &'a [Query],
        out: &'a AnswerSender,
    ) -> BoxFuture<'a, Result<(), Fault>> {
        Box::pin(async move {
            let snapshot = Box::pin(self.with_details(tenant, snapshot, queries)).await?;
            let batches = self.plan_batches(queries, &snapshot.blocks);
            let is_repeated = queries.len() > 1 || matches!(queries, [Query::Quantities(_)]);
            let snapshot = if is_repeated { snapshot.with_heads_of(queries) } else { snapshot };
            // The last query gets the snapshot itself, so that it can release the heads.
            for (batch, snapshot) in batches.iter().zip(repeat_n(snapshot, batches.len())) {
                let batch = &queries[batch.clone()];
                let (ahead, mut reads) = Box::pin(self.prepare(tenant, &snapshot, batch)).await?;
                for (index, (query, snapshot)) in batch.iter().zip(repeat_n(snapshot, batch.len())).enumerate() {
                    let place = |query: &TreeQuery| PlacedQuery { query: query.clone(), ahead: ahead.clone(), index };
                    let dropped = self.dropped_labels(tenant, &snapshot, query).await?;
                    let mut answer = self.answer(tenant, snapshot, query, place, out).await?;
                    answer.completeness.merge(&dropped.completeness);
                    answer.reads += dropped.reads;
                    answer.reads += std::mem::take(&mut reads);
                    out.send(AnswerPart::last(answer)).await;
                }
            }
            Ok(())
        })
    }

    /// Sends all parts of an answer but the last one, which it returns.
    async fn answer(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &Query,
        place: impl Fn(&TreeQuery) -> PlacedQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        Ok(match query {
            Query::Labels(query) => self.labels(tenant, snapshot, query).await?.map(QueryResult::Labels),
            Query::Points(query) => self.list::<PointTable>(tenant, snapshot, query, out).await?,
            Query::Spans(query) => self.list::<SpanTable>(tenant, snapshot, query, out).await?,
            Query::Tree(query) => self.tree(tenant, snapshot, place(query)).await?.map(QueryResult::Tree),
            Query::Profile(query) => self.profile(tenant, snapshot, place(query)).await?.map(QueryResult::Profile),
            Query::Cost { select, exact } => self.cost(tenant, snapshot, select, *exact).await?.map(QueryResult::Cost),
            Query::Bounds { from_nanos } => self.bounds(snapshot, *from_nanos).await?.map(QueryResult::Bounds),
            Query::Series(query) => Box::pin(self.series(tenant, snapshot, query, out)).await?,
            Query::Quantities(query) => Box::pin(self.quantities(tenant, snapshot, query)).await?,
            Query::Samples(query) => self.samples(tenant, snapshot, query, out).await?,
        })
    }
}

/// Reads one snapshot.
pub(crate) struct SnapshotReader<'a>(pub(crate) &'a ReadContext, pub(crate) ReadSnapshot);

#[async_trait]
impl Reader for SnapshotReader<'_> {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        self.0.read(tenant, self.1.clone(), queries, out).await
    }
}
