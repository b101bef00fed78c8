//! Reads the blocks once for consecutive queries for profiles that differ only in their service.

use std::collections::VecDeque;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::{Answer, Query};
use flamestore_flamegraph::ProfileMerge;
use flamestore_memory::Reservation;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, MatchOp, Matcher, Missing, TenantId, TimeRange, TreeQuery};
use flamestore_tasks::blocking;

use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::Gather;
use crate::select::by_service::ProfilesByService;
use crate::snapshot::ReadSnapshot;

/// Maximum number of services that are read together.
const MAX_SERVICES: usize = 64;
/// The usual memory of a merged profile for each stored stack, and for each function, with its indexes.
const STACK_BYTES: u64 = 64;
const FUNCTION_BYTES: u64 = 512;

/// The queries for profiles of one read.
pub(crate) struct ProfileBatch<'a> {
    context: &'a ReadContext,
    tenant: &'a TenantId,
    /// The results of the blocks for the next queries.
    ahead: VecDeque<Answer<ProfileMerge>>,
    memory: Reservation,
    /// It is lowered whenever some services cannot be read together.
    max_services: usize,
}

/// A query that names a service.
struct ServiceQuery {
    service: String,
    /// The same query for all services.
    of_all: TreeQuery,
    /// It is the same for queries that can be read together.
    key: (String, TimeRange),
}

impl<'a> ProfileBatch<'a> {
    pub(crate) fn new(context: &'a ReadContext, tenant: &'a TenantId) -> Self {
        ProfileBatch {
            context,
            tenant,
            ahead: VecDeque::new(),
            memory: context.bounds.memory.empty(),
            max_services: MAX_SERVICES,
        }
    }

    /// Must be called for each query for a profile, in their order. `later` has the rest of the read.
    pub(crate) async fn answer(
        &mut self,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
        later: &[Query],
    ) -> Result<Answer<ProfileMerge>, Fault> {
        let ProfileBatch { context, tenant, .. } = *self;
        while self.ahead.is_empty() && !later.is_empty() {
            let later = &later[..later.len().min(self.max_services - 1)];
            let together = neighbours(query, later, &snapshot.blocks, context.bounds.max_bytes);
            if together.len() < 2 {
                break;
            }
            match Box::pin(self.read_together(&snapshot, &together)).await? {
                Some(found) => self.keep(found, &together),
                None => self.max_services = together.len() / 2,
            }
        }
        let Some(of_blocks) = self.ahead.pop_front() else {
            return context.profile(tenant, snapshot, query).await;
        };
        let (mut profile, mut rest) = of_blocks.split();
        self.memory.set(self.memory.bytes().saturating_sub(profile.bytes()));
        let heads = ReadSnapshot { blocks: Arc::default(), ..snapshot };
        let of_heads = rest.add(context.profile(tenant, heads, query).await?);
        let merge = move || {
            profile.merge(of_heads);
            rest.map(|()| profile)
        };
        blocking(merge).await
    }

    fn keep(&mut self, found: Answer<ProfilesByService>, queries: &[ServiceQuery]) {
        self.memory.set(found.value.bytes());
        let Answer { value: ProfilesByService(mut profiles), completeness, mut reads } = found;
        for query in queries {
            let value = profiles.remove(&query.service).unwrap_or_default();
            let reads = std::mem::take(&mut reads);
            self.ahead.push_back(Answer { value, completeness: completeness.clone(), reads });
        }
    }

    /// Returns `None` if the profiles are too large together, or if damage to one service may have cost the others theirs.
    async fn read_together(
        &self,
        snapshot: &ReadSnapshot,
        queries: &[ServiceQuery],
    ) -> Result<Option<Answer<ProfilesByService>>, Fault> {
        let Ok(services) = Matcher::any_of(SERVICE_NAME, queries.iter().map(|it| &*it.service)) else {
            return Ok(None);
        };
        let mut query = queries[0].of_all.clone();
        query.select.selector.matchers.push(services);
        let has_service = |block: &&Arc<Block>| queries.iter().any(|it| block.meta().shard.has(&it.service));
        let blocks = Arc::new(snapshot.blocks.iter().filter(has_service).cloned().collect());
        match self.context.gather(self.tenant, ReadSnapshot { heads: Vec::new(), blocks, partial: false }, &query).await
        {
            Err(fault) if fault.id == FaultId::MergeTooLarge => Ok(None),
            Ok(found) if found.completeness.lacks(&Missing::Block) => Ok(None),
            found => found.map(Some),
        }
    }
}

/// Returns `first` and the next queries of its kind, as long as their services ascend and their profiles fit into memory.
fn neighbours(first: &TreeQuery, later: &[Query], blocks: &[Arc<Block>], max_bytes: usize) -> Vec<ServiceQuery> {
    let later = later.iter().map_while(|query| if let Query::Profile(query) = query { Some(query) } else { None });
    let mut found = Vec::<ServiceQuery>::new();
    let mut bytes = 0;
    for next in [first].into_iter().chain(later).map_while(ServiceQuery::of) {
        if found.last().is_some_and(|last| last.key != next.key || last.service >= next.service) {
            break;
        }
        bytes += next.estimated_bytes(blocks);
        if bytes > max_bytes as u64 {
            break;
        }
        found.push(next);
    }
    found
}

impl ServiceQuery {
    fn of(query: &TreeQuery) -> Option<Self> {
        let mut of_all = query.clone();
        let matchers = &mut of_all.select.selector.matchers;
        let at = matchers.iter().rposition(|matcher| matcher.name == SERVICE_NAME && matcher.op == MatchOp::Equal)?;
        let service = matchers.remove(at).value;
        Some(ServiceQuery { service, key: (canonical_query("", &of_all)?, query.select.range), of_all })
    }

    /// The blocks of a service have mostly the same functions, but many different stacks.
    fn estimated_bytes(&self, blocks: &[Arc<Block>]) -> u64 {
        let metas = blocks.iter().map(|block| block.meta()).filter(|it| it.range().overlaps(self.of_all.select.range));
        let mut stacks = 0;
        let mut functions = 0;
        for dataset in metas.flat_map(|meta| meta.datasets.iter()).filter(|it| *it.service_name == *self.service) {
            stacks += dataset.rows.stacktraces.count;
            functions = dataset.rows.functions.count.max(functions);
        }
        stacks * STACK_BYTES + functions * FUNCTION_BYTES
    }
}
