//! The interface for queries, between the querier and the processes that store profiles.

use async_trait::async_trait;
use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_model::{
    Fault, LabelQuery, LabelSet, QueryCost, Reads, Select, SeriesPoints, TenantId, TimeRange, TreeQuery,
};

/// The entry of [`Answer::missing`] if the bucket could not be read.
pub const MISSING_BUCKET: &str = "bucket";

/// The result of a query, with information about missing data.
#[derive(Debug, Clone)]
pub struct Answer<T> {
    pub value: T,
    /// Whether data may be missing from `value`.
    pub partial: bool,
    /// The processes that did not respond, and [`MISSING_BUCKET`]. Damaged blocks have no entry.
    pub missing: Vec<String>,
    /// Statistics of what was read for the answer.
    pub reads: Reads,
}

impl<T> Answer<T> {
    /// Creates a complete answer without reads.
    pub fn whole(value: T) -> Self {
        Answer { value, partial: false, missing: Vec::new(), reads: Reads::default() }
    }

    /// Whether the process that answered could not read the bucket, so that another one may have a better answer.
    pub fn lacks_bucket(&self) -> bool {
        self.missing.iter().any(|name| name == MISSING_BUCKET)
    }

    /// Separates the value from the rest of the answer.
    pub fn split(self) -> (T, Answer<()>) {
        let Answer { value, partial, missing, reads } = self;
        (value, Answer { value: (), partial, missing, reads })
    }

    /// Converts the value.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> Answer<U> {
        Answer { value: change(self.value), partial: self.partial, missing: self.missing, reads: self.reads }
    }
}

impl Answer<()> {
    /// Merges everything except the value of another answer into this one. Returns that value.
    pub fn add<T>(&mut self, other: Answer<T>) -> T {
        self.partial |= other.partial;
        self.missing.extend(other.missing);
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
    Spans(Select),
    /// The matching samples, merged by function name.
    Tree(TreeQuery),
    /// The matching samples, merged by location.
    Profile(TreeQuery),
    /// The cost of a query. If `exact` is false, the cost is estimated without reads and includes all data of each
    /// service that can match.
    Cost { select: Select, exact: bool },
    /// The times of the first and the last profile of the tenant. Ignores profiles before `from_nanos`.
    Bounds { from_nanos: i64 },
}

impl Query {
    /// The selection of the query. `None` if the query covers all profiles.
    pub fn select(&self) -> Option<&Select> {
        match self {
            Query::Spans(select) | Query::Cost { select, .. } => Some(select),
            Query::Labels(query) => Some(&query.select),
            Query::Points(query) | Query::Tree(query) | Query::Profile(query) => Some(&query.select),
            Query::Bounds { .. } => None,
        }
    }

    pub fn select_mut(&mut self) -> Option<&mut Select> {
        match self {
            Query::Spans(select) | Query::Cost { select, .. } => Some(select),
            Query::Labels(query) => Some(&mut query.select),
            Query::Points(query) | Query::Tree(query) | Query::Profile(query) => Some(&mut query.select),
            Query::Bounds { .. } => None,
        }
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
}

/// Runs queries on a set of profiles. Each profile counts exactly once. The results are never truncated, because only
/// the query-frontend truncates them, after all results are merged.
///
/// Implementations provide only [`Reader::read`]. The other methods call it and convert the result.
#[async_trait]
pub trait Reader: Send + Sync {
    async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault>;

    async fn labels(&self, tenant: &TenantId, query: &LabelQuery) -> Result<Answer<Vec<LabelSet>>, Fault> {
        self.read(tenant, &Query::Labels(query.clone())).await?.labels()
    }

    async fn points(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<Vec<SeriesPoints>>, Fault> {
        self.read(tenant, &Query::Points(query.clone())).await?.points()
    }

    async fn spans(&self, tenant: &TenantId, select: &Select) -> Result<Answer<Vec<ObservedSeries>>, Fault> {
        self.read(tenant, &Query::Spans(select.clone())).await?.spans()
    }

    async fn tree(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<Tree>, Fault> {
        self.read(tenant, &Query::Tree(query.clone())).await?.tree()
    }

    async fn profile(&self, tenant: &TenantId, query: &TreeQuery) -> Result<Answer<ProfileMerge>, Fault> {
        self.read(tenant, &Query::Profile(query.clone())).await?.profile()
    }

    async fn cost(&self, tenant: &TenantId, select: &Select, exact: bool) -> Result<Answer<QueryCost>, Fault> {
        self.read(tenant, &Query::Cost { select: select.clone(), exact }).await?.cost()
    }

    async fn bounds(&self, tenant: &TenantId, from_nanos: i64) -> Result<Answer<Option<TimeRange>>, Fault> {
        self.read(tenant, &Query::Bounds { from_nanos }).await?.bounds()
    }
}
