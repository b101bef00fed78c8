//! The interface for queries, between the querier and the processes that store profiles.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_flamegraph::series::SeriesSum;
use flamestore_flamegraph::{ProfileMerge, SampleTable, Tree};
use flamestore_model::dropped::UsedLabels;
use flamestore_model::{
    Completeness, Fault, Hole, LabelQuery, LabelSet, Missing, QueryCost, Reads, Select, SeriesPoints, SpanQuery,
    TenantId, TimeRange, TreeQuery,
};

use crate::merge::whole;
use crate::stream::{AnswerSender, produce};
use crate::summary::{BlockSize, FoundSummary, ResultCache, SummarySearch};
use crate::sums::{QuantityQuery, SeriesQuery};

/// The result of a query, with information about missing data.
#[derive(Debug, Clone)]
pub struct Answer<T> {
    pub value: T,
    pub completeness: Completeness,
    /// Statistics of what was read for the answer.
    pub reads: Reads,
}

impl<T> Answer<T> {
    /// Creates a complete answer without reads.
    pub fn whole(value: T) -> Self {
        Answer { value, completeness: Completeness::default(), reads: Reads::default() }
    }

    pub fn is_partial(&self) -> bool {
        !self.completeness.is_complete()
    }

    /// Whether the process that answered could not read the bucket, so that another one may have a better answer.
    pub fn lacks_bucket(&self) -> bool {
        self.completeness.lacks(&Missing::Bucket)
    }

    /// Separates the value from the rest of the answer.
    pub fn split(self) -> (T, Answer<()>) {
        let Answer { value, completeness, reads } = self;
        (value, Answer { value: (), completeness, reads })
    }

    /// Converts the value.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> Answer<U> {
        Answer { value: change(self.value), completeness: self.completeness, reads: self.reads }
    }
}

impl Answer<()> {
    /// Merges everything except the value of another answer into this one. Returns that value.
    pub fn add<T>(&mut self, other: Answer<T>) -> T {
        self.completeness.merge(&other.completeness);
        self.reads += other.reads;
        other.value
    }
}

/// Each method converts the result to the type for one kind of query. A result of another kind is an error.
impl Answer<QueryResult> {
    pub fn labels(self) -> Result<Answer<Vec<LabelSet>>, Fault> {
        self.typed(|result| if let QueryResult::Labels(value) = result { Some(value) } else { None })
    }

    pub fn points(self) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
        self.typed(|result| if let QueryResult::Points(value) = result { Some(value) } else { None })
    }

    pub fn spans(self) -> Result<Answer<Vec<ObservedSeries>>, Fault> {
        self.typed(|result| if let QueryResult::Spans(value) = result { Some(value) } else { None })
    }

    pub fn tree(self) -> Result<Answer<Tree>, Fault> {
        self.typed(|result| if let QueryResult::Tree(value) = result { Some(value) } else { None })
    }

    pub fn profile(self) -> Result<Answer<ProfileMerge>, Fault> {
        self.typed(|result| if let QueryResult::Profile(value) = result { Some(value) } else { None })
    }

    pub fn cost(self) -> Result<Answer<QueryCost>, Fault> {
        self.typed(|result| if let QueryResult::Cost(value) = result { Some(value) } else { None })
    }

    pub fn bounds(self) -> Result<Answer<Option<TimeRange>>, Fault> {
        self.typed(|result| if let QueryResult::Bounds(value) = result { Some(value) } else { None })
    }

    pub fn series(self) -> Result<Answer<SeriesSum>, Fault> {
        self.typed(|result| if let QueryResult::Series(value) = result { Some(value) } else { None })
    }

    pub fn quantities(self) -> Result<Answer<QuantitySum>, Fault> {
        self.typed(|result| if let QueryResult::Quantities(value) = result { Some(*value) } else { None })
    }

    pub fn samples(self) -> Result<Answer<SampleTable>, Fault> {
        self.typed(|result| if let QueryResult::Samples(value) = result { Some(value) } else { None })
    }

    fn typed<T>(self, value: impl FnOnce(QueryResult) -> Option<T>) -> Result<Answer<T>, Fault> {
        let (result, rest) = self.split();
        value(result).map(|value| rest.map(|()| value)).ok_or_else(mismatch)
    }
}

/// The fault for a result that does not match the kind of its query.
pub fn mismatch() -> Fault {
    Fault::internal("the result does not match the kind of the query")
}

/// A query for stored profiles.
#[derive(Debug, Clone)]
pub enum Query {
    /// The distinct label sets of the series with a matching profile, unordered.
    Labels(LabelQuery),
    /// Times and totals of the matching profiles. With a call site, the totals include only the stacks below it.
    Points(TreeQuery),
    /// One observation for each span and trace of each matching profile. Series without spans are omitted. A series can
    /// occur several times in the result, each time with different profiles.
    Spans(SpanQuery),
    /// The matching samples, merged by function name.
    Tree(TreeQuery),
    /// The matching samples, merged by location.
    Profile(TreeQuery),
    /// The cost of a query. If `exact` is false, the cost is estimated without reads and includes all data of each
    /// service that can match.
    Cost { select: Select, exact: bool },
    /// The times of the first and the last profile of the tenant. Ignores profiles before `from_nanos`.
    Bounds { from_nanos: i64 },
    /// The totals of the matching profiles, added up on a grid.
    Series(SeriesQuery),
    /// The integrals of the rates or levels of the matching profiles over the steps of a range.
    Quantities(QuantityQuery),
    /// The matching samples of each profile, by function name.
    Samples(TreeQuery),
}

impl Query {
    /// The selection of the query. `None` if the query covers all profiles.
    pub fn select(&self) -> Option<&Select> {
        match self {
            Query::Spans(SpanQuery { select, .. }) | Query::Cost { select, .. } => Some(select),
            Query::Labels(query) => Some(&query.select),
            Query::Points(query)
            | Query::Tree(query)
            | Query::Profile(query)
            | Query::Samples(query)
            | Query::Series(SeriesQuery { points: query, .. })
            | Query::Quantities(QuantityQuery { points: query, .. }) => Some(&query.select),
            Query::Bounds { .. } => None,
        }
    }

    /// The labels by which it selects or groups. `None` if a series cannot lose any of them.
    pub fn used_labels(&self) -> Option<UsedLabels<'_>> {
        let group_by: &[String] = match self {
            Query::Cost { .. } => return None,
            Query::Series(query) => &query.options.group_by,
            Query::Quantities(query) => &query.steps.options.group_by,
            Query::Points(query) => query.group_by.as_deref().unwrap_or_default(),
            _ => &[],
        };
        UsedLabels::of(&self.select()?.selector, group_by)
    }

    /// The time range of the selection.
    pub fn range(&self) -> Option<TimeRange> {
        self.select().map(|select| select.range)
    }

    pub fn select_mut(&mut self) -> Option<&mut Select> {
        match self {
            Query::Spans(SpanQuery { select, .. }) | Query::Cost { select, .. } => Some(select),
            Query::Labels(query) => Some(&mut query.select),
            Query::Points(query)
            | Query::Tree(query)
            | Query::Profile(query)
            | Query::Samples(query)
            | Query::Series(SeriesQuery { points: query, .. })
            | Query::Quantities(QuantityQuery { points: query, .. }) => Some(&mut query.select),
            Query::Bounds { .. } => None,
        }
    }

    /// Whether the result grows with the number of profiles. It then arrives in several parts, which are not merged. The
    /// series of one profile and one service are in the same part.
    pub fn is_list(&self) -> bool {
        matches!(self, Query::Points(_) | Query::Spans(_) | Query::Samples(_))
    }

    /// The result if no profile matches.
    pub fn empty_result(&self) -> QueryResult {
        match self {
            Query::Labels(_) => QueryResult::Labels(Vec::new()),
            Query::Points(_) => QueryResult::Points(Vec::new()),
            Query::Spans(_) => QueryResult::Spans(Vec::new()),
            Query::Tree(_) => QueryResult::Tree(Tree::default()),
            Query::Profile(_) => QueryResult::Profile(ProfileMerge::default()),
            Query::Cost { .. } => QueryResult::Cost(QueryCost::default()),
            Query::Bounds { .. } => QueryResult::Bounds(None),
            Query::Series(query) => QueryResult::Series(query.empty_sum()),
            Query::Quantities(query) => QueryResult::Quantities(Box::new(query.empty_sum(usize::MAX))),
            Query::Samples(_) => QueryResult::Samples(SampleTable::default()),
        }
    }
}

/// The results for each kind of [`Query`].
#[derive(Debug, Clone)]
pub enum QueryResult {
    Labels(Vec<LabelSet>),
    Points(Vec<SeriesPoints>),
    Spans(Vec<ObservedSeries>),
    Tree(Tree),
    Profile(ProfileMerge),
    Cost(QueryCost),
    Bounds(Option<TimeRange>),
    Series(SeriesSum),
    Quantities(Box<QuantitySum>),
    Samples(SampleTable),
}

/// Runs queries on a set of profiles. Each profile counts exactly once. A result is truncated only if it does not
/// fit into memory, and then lacks [`Missing::Stacks`].
///
/// Implementations provide only [`Reader::read`]. The methods for single queries call it and convert the result.
#[async_trait]
pub trait Reader: Send + Sync {
    /// Sends the answers in the order of the queries: one or more parts for each, among which can be signs of life.
    /// Queries of one read share work.
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault>;

    /// Returns a reader for the reads of one request, if they can share work too.
    fn for_request(&self) -> Option<Arc<dyn Reader>> {
        None
    }

    /// Returns summaries. The hours and days come first, sorted by time.
    async fn summaries(&self, _: &TenantId, _: SummarySearch<'_>) -> Result<Answer<Vec<FoundSummary>>, Fault> {
        Ok(Answer::whole(Vec::new()))
    }

    /// Returns the sizes of the blocks that a selection reads. `None` if they are unknown, or more than `max_blocks`.
    async fn block_sizes(&self, _: &TenantId, _: &Select, _max_blocks: usize) -> Option<Vec<BlockSize>> {
        Some(Vec::new())
    }

    fn result_cache(&self) -> Option<Arc<dyn ResultCache>> {
        None
    }

    /// Returns the times whose summaries lack profiles that are gone.
    async fn holes(&self, _: &TenantId) -> Result<Vec<Hole>, Fault> {
        Ok(Vec::new())
    }

    /// Returns the answer to one query in one piece.
    async fn answer(&self, tenant: &TenantId, query: Query) -> Result<Answer<QueryResult>, Fault> {
        let queries = &[query];
        let mut parts = produce(|out| async move { self.read(tenant, queries, &out).await });
        whole(&queries[0], &mut parts, usize::MAX).await
    }

    async fn labels(&self, tenant: &TenantId, query: &LabelQuery) -> Result<Answer<Vec<LabelSet>>, Fault> {
        self.answer(tenant, Query::Labels(query.clone())).await?.labels()
    }

    async fn points(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
        self.answer(tenant, Query::Points(query.clone())).await?.points()
    }

    async fn spans(&self, tenant: &TenantId, select: &Select) -> Result<Answer<Vec<ObservedSeries>>, Fault> {
        self.answer(tenant, Query::Spans(SpanQuery::all(select.clone()))).await?.spans()
    }

    async fn tree(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<Tree>, Fault> {
        self.answer(tenant, Query::Tree(query.clone())).await?.tree()
    }

    async fn profile(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<ProfileMerge>, Fault> {
        self.answer(tenant, Query::Profile(query.clone())).await?.profile()
    }

    async fn cost(&self, tenant: &TenantId, select: &Select, exact: bool) -> Result<Answer<QueryCost>, Fault> {
        self.answer(tenant, Query::Cost { select: select.clone(), exact }).await?.cost()
    }

    async fn bounds(&self, tenant: &TenantId, from_nanos: i64) -> Result<Answer<Option<TimeRange>>, Fault> {
        self.answer(tenant, Query::Bounds { from_nanos }).await?.bounds()
    }
}
