//! Connects summaries to the bucket, the caches, the lookup tables and the queries of a process.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_block::Block;
use flamestore_block::read::ProfileIds;
use flamestore_contract::Answer;
use flamestore_flamegraph::quantity::{FoldOptions, InstanceSum};
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_memory::Scratch;
use flamestore_model::{Fault, TenantId, TreeQuery};
use flamestore_stacks::native::UsedTables;
use flamestore_summary::{BlockScanner, ServiceOutcomes, SummaryHost, SummaryJob, SummaryStore, WrittenSummary};

use crate::fold::RowScan;
use crate::naming::QueryTables;
use crate::observe::ReadObserver;
use crate::read_context::ReadContext;
use crate::select::batch::PlacedQuery;
use crate::select::by_service::ProfilesByService;
use crate::snapshot::ReadSnapshot;

impl ReadContext {
    /// Returns the summaries of a tenant, for one query or one job.
    pub fn summaries(&self, tenant: &TenantId) -> SummaryStore {
        let tables = QueryTables::new(self.naming.clone(), tenant.clone());
        let host = Arc::new(Host { tenant: tenant.clone(), tables, observer: self.observer.clone() });
        SummaryStore { tenant: tenant.clone(), bucket: self.bucket.clone(), cache: self.cache.clone(), host }
    }

    /// Runs [`SummaryStore::summarise`] with the queries of this context.
    pub async fn summarise(
        &self,
        tenant: &TenantId,
        job: SummaryJob,
    ) -> Result<(WrittenSummary, ServiceOutcomes), Fault> {
        self.summaries(tenant).summarise(&Scanner { context: self, tenant }, job).await
    }
}

struct Host {
    tenant: TenantId,
    tables: Arc<QueryTables>,
    observer: Arc<dyn ReadObserver>,
}

#[async_trait]
impl SummaryHost for Host {
    async fn has_current_names(&self, used: &UsedTables) -> bool {
        self.tables.are_current(used).await
    }

    fn unreadable(&self, fault: &Fault) {
        self.observer.unreadable(&self.tenant, fault);
    }
}

struct Scanner<'a> {
    context: &'a ReadContext,
    tenant: &'a TenantId,
}

fn snapshot_of(blocks: Vec<Arc<Block>>) -> ReadSnapshot {
    ReadSnapshot { heads: Vec::new(), blocks: Arc::new(blocks), partial: false }
}

#[async_trait]
impl BlockScanner for Scanner<'_> {
    fn max_bytes(&self) -> usize {
        self.context.bounds.max_bytes
    }

    fn scratch(&self) -> &Scratch {
        &self.context.bounds.scratch
    }

    async fn fold<T: InstanceSum + Send + 'static>(
        &self,
        blocks: Vec<Arc<Block>>,
        query: &TreeQuery,
        options: FoldOptions,
        sum: T,
    ) -> Result<Answer<T>, Fault> {
        let scan = RowScan::new(self.context, self.tenant, query, ProfileIds::Ambiguous);
        let sum = scan.fold_blocks(&blocks, options, sum).await?;
        Ok(scan.reads.finish(self.context).map(|()| sum))
    }

    async fn profiles_by_service(
        &self,
        blocks: Vec<Arc<Block>>,
        query: &TreeQuery,
    ) -> Result<(Answer<BTreeMap<String, ProfileMerge>>, UsedTables), Fault> {
        let bounds = self.context.bounds.clone();
        let (answer, tables) = self
            .context
            .gather_with_tables::<ProfilesByService>(self.tenant, snapshot_of(blocks), query, bounds)
            .await?;
        Ok((answer.map(|ProfilesByService(profiles)| profiles), tables))
    }

    async fn tree(&self, blocks: Vec<Arc<Block>>, query: TreeQuery) -> Result<Answer<Tree>, Fault> {
        self.context.tree(self.tenant, snapshot_of(blocks), PlacedQuery::alone(query)).await
    }
}
