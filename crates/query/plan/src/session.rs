//! Reads for one request: from one snapshot, for all its tenants, and only what their limits let them see.

mod selection_marks;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{slice, vec};

use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, AnswerStream, FoundSummary, MergeLimits, QuantityQuery, Query, QueryResult,
    Reader, combine, produce, whole,
};
use flamestore_flamegraph::quantity::Quantities;
use flamestore_model::selector::visible_series;
use flamestore_model::short_types::TypePart;
use flamestore_model::{
    Completeness, Fault, FaultId, LabelQuery, LabelSet, Missing, QueryReport, Reads, Select, TenantId, TimeRange,
    TreeQuery,
};
use flamestore_tasks::{Priority, blocking};
use futures::{StreamExt, TryStreamExt};

use crate::expired::RemoteQuerier;
use crate::limits::{QueryLimits, TenantLimits};
use crate::profilers::{Contested, Decisions};
use crate::pseudo_labels::RealLabels;
use selection_marks::SelectionMarks;

/// Maximum number of tenants that one query reads concurrently.
const MAX_FAN_OUT: usize = 16;
/// The same limit for queries whose answers may each use the whole memory limit of a query.
pub const MAX_MERGES: usize = 4;
/// A range that ends at most this long ago ends now.
const PRESENT_MS: i64 = 10_000;

pub struct Session {
    pub reader: Arc<dyn Reader>,
    pub limits: Arc<QueryLimits>,
    /// The memory for one result.
    pub max_bytes: usize,
    /// Set if `reader` has no summaries.
    pub(crate) querier: Option<Arc<dyn RemoteQuerier>>,
    pub report: QueryReport,
    pub(crate) real_labels: Arc<RealLabels>,
    pub(crate) decisions: Arc<Decisions>,
    /// `None` if its reads do not look for services with two profilers.
    pub(crate) contested: Option<Contested>,
    has_missed_data: Arc<AtomicBool>,
}

/// The results of one read, in the order of its queries.
pub struct Results<'a> {
    queries: slice::Iter<'a, Query>,
    parts: AnswerStream<'a>,
    /// One for each remaining query. They are read before `parts` starts and holds memory.
    marks: Option<vec::IntoIter<SelectionMarks>>,
    pub(crate) session: &'a Session,
}

impl Session {
    pub fn new(reader: Arc<dyn Reader>, limits: Arc<QueryLimits>, max_bytes: usize) -> Self {
        let reader = reader.for_request().unwrap_or(reader);
        Session {
            reader,
            limits,
            max_bytes,
            querier: None,
            report: QueryReport::default(),
            real_labels: Arc::default(),
            decisions: Arc::default(),
            contested: None,
            has_missed_data: Arc::default(),
        }
    }

    /// Returns a session for a reader without summaries.
    #[must_use]
    pub fn asking(self, querier: Arc<dyn RemoteQuerier>) -> Self {
        Session { querier: Some(querier), ..self }
    }

    /// Adds to a result what the session has read and missed.
    pub fn finish<T>(self, value: T) -> Answer<T> {
        let totals = self.report.totals().unwrap_or_default();
        Answer { value, completeness: totals.completeness, reads: totals.reads }
    }

    /// Returns a session for a part of the request, so that [`Session::has_missed_data`] concerns only that part.
    pub fn fork(&self) -> Session {
        let reader = self.reader.clone();
        let limits = self.limits.clone();
        let report = self.report.clone();
        Session {
            reader,
            limits,
            max_bytes: self.max_bytes,
            querier: self.querier.clone(),
            report,
            real_labels: self.real_labels.clone(),
            decisions: self.decisions.clone(),
            contested: None,
            has_missed_data: Arc::default(),
        }
    }

    /// Returns a session for one read, so that `contested` concerns only that read.
    pub(crate) fn with_probes(&self, has_probes: bool) -> Session {
        let contested = has_probes.then(Contested::default);
        Session { contested, has_missed_data: self.has_missed_data.clone(), ..self.fork() }
    }

    /// Whether a read lacked data that a later one may find. Losses do not count.
    pub fn has_missed_data(&self) -> bool {
        self.has_missed_data.load(Ordering::Relaxed)
    }

    pub async fn read(&self, query: Query) -> Result<Answer<QueryResult>, Fault> {
        self.read_all(&[query]).next().await
    }

    pub async fn labels(&self, query: LabelQuery) -> Result<Vec<LabelSet>, Fault> {
        Ok(self.read(Query::Labels(query)).await?.labels()?.value)
    }

    /// Loads the names that the trees of a query will need. These trees report what fails or is missing, and count their blocks.
    pub async fn load_names(&self, query: TreeQuery) {
        let apart = Session { report: QueryReport::default(), ..self.fork() };
        if let Ok(Answer { reads, .. }) = apart.read(Query::Tree(TreeQuery { only_loads_names: true, ..query })).await {
            self.note_reads_ahead(reads);
        }
    }

    /// The later reads count the blocks.
    pub fn note_reads_ahead(&self, reads: Reads) {
        self.report.add(Reads { blocks: 0, cached_blocks: 0, ..reads }, &Completeness::default());
    }

    /// Counts what was read of some summaries, which no plan will count.
    pub fn note_opened<'a>(&self, summaries: impl IntoIterator<Item = &'a FoundSummary>) {
        for files in summaries.into_iter().filter_map(|summary| summary.files.as_ref()) {
            self.note_reads_ahead(files.reads());
        }
    }

    /// Runs several queries with one read. Only one of their results is in memory at a time.
    pub fn read_all<'a>(&'a self, queries: &'a [Query]) -> Results<'a> {
        Results { queries: queries.iter(), parts: self.parts(queries), marks: None, session: self }
    }

    /// Adds each part of a [list](Query::is_list) to `sum`, so the list need not fit into memory.
    pub async fn fold<S: Send + 'static>(
        &self,
        query: Query,
        mut sum: S,
        add: fn(&mut S, Answer<QueryResult>) -> Result<(), Fault>,
    ) -> Result<S, Fault> {
        let queries = [query];
        let mut parts = self.parts(&queries);
        while let Some(AnswerPart { answer, memory: _memory, .. }) = parts.try_next().await? {
            let Some(result) = answer.value else { continue };
            sum = blocking(move || add(&mut sum, Answer::whole(result)).map(|()| sum)).await??;
        }
        Ok(sum)
    }

    /// Returns the parts of a list for each tenant. A stream reads only when it is polled.
    pub fn parts_by_tenant<'a>(&'a self, query: &'a Query) -> Vec<(&'a TenantId, AnswerStream<'a>)> {
        let of_tenant = |tenant: &'a TenantLimits| (&tenant.id, self.parts_of(tenant, slice::from_ref(query)));
        self.limits.tenants.iter().map(of_tenant).collect()
    }

    /// An error for one tenant fails the whole read, because an incomplete result would look exact.
    fn parts<'a>(&'a self, queries: &'a [Query]) -> AnswerStream<'a> {
        if let [only] = &self.limits.tenants[..] {
            return self.parts_of(only, queries);
        }
        // A stream with several queries would work ahead, and those of all tenants would be open at the same time.
        produce(|out| async move {
            for query in queries.iter().filter(|query| has_range(query)) {
                let is_small = matches!(query, Query::Labels(_) | Query::Cost { .. } | Query::Bounds { .. });
                let limits = MergeLimits {
                    max_bytes: self.max_bytes,
                    parallel: if is_small { MAX_FAN_OUT } else { MAX_MERGES },
                };
                let one = slice::from_ref(query);
                let sources = self.limits.tenants.iter().map(|tenant| self.parts_of(tenant, one)).collect();
                combine(one, sources, limits, &out).await?;
            }
            Ok(())
        })
    }

    /// Queries without a range get no part.
    pub(crate) fn parts_of<'a>(&'a self, tenant: &'a TenantLimits, queries: &'a [Query]) -> AnswerStream<'a> {
        let mut read: Vec<Query> = queries.iter().filter(|it| has_range(it)).cloned().collect();
        if read.is_empty() {
            return futures::stream::empty().boxed();
        }
        read.iter_mut().filter_map(Query::select_mut).for_each(|select| with_visible_series(select, tenant));
        for query in &mut read {
            if let Query::Quantities(QuantityQuery { steps, .. }) = query {
                steps.options.ends_now = steps.range.to_nanos / 1_000_000 >= self.limits.now_ms - PRESENT_MS;
            }
        }
        let parts = produce(|out| async move {
            for select in read.iter_mut().filter_map(Query::select_mut) {
                self.resolve_pseudo_labels(tenant, select).await?;
            }
            for queries in read.chunk_by(|a, b| type_parts(a).is_empty() && type_parts(b).is_empty()) {
                match type_parts(&queries[0]) {
                    [] => self.read_once(tenant, queries, &out).await?,
                    _ => Box::pin(self.read_types(tenant, &queries[0], &out)).await?,
                }
            }
            Ok(())
        });
        parts.map(move |part| part.and_then(|part| self.note(tenant, &part.answer).map(|()| part))).boxed()
    }

    /// Adds up the answers for the parts of the types of a query.
    async fn read_types(&self, tenant: &TenantLimits, query: &Query, out: &AnswerSender) -> Result<(), Fault> {
        let mut sources = Vec::new();
        for part in type_parts(query) {
            let Some(query) = of_part(query, part) else { continue };
            let answers = produce(|out| async move { self.read_once(tenant, &[query], &out).await });
            let count_instances_once = move |mut found: AnswerPart| {
                if let (Some(QueryResult::Quantities(sum)), true) = (&mut found.answer.value, part.shares_instances) {
                    sum.forget_instances();
                }
                found
            };
            sources.push(answers.map_ok(count_instances_once).boxed());
        }
        self.add_parts(query, sources, out).await
    }

    /// Adds up the answers for some parts of a query, one after the other.
    pub(crate) async fn add_parts(
        &self,
        query: &Query,
        sources: Vec<AnswerStream<'_>>,
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        combine(slice::from_ref(query), sources, MergeLimits { max_bytes: self.max_bytes, parallel: 1 }, out).await
    }

    /// Reads summaries where they help, and samples otherwise. Consecutive queries of samples stay in one read.
    pub(crate) async fn read_stored(
        &self,
        tenant: &TenantLimits,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let mut first = 0;
        for (at, query) in queries.iter().enumerate() {
            if let Some(mut answer) = self.summarised(tenant, query).await? {
                answer.completeness.merge(&self.missing_in_summaries(tenant, query).await?);
                self.read_samples(tenant, &queries[first..at], out).await?;
                out.send(AnswerPart::last(answer)).await;
                first = at + 1;
            }
        }
        self.read_samples(tenant, &queries[first..], out).await
    }

    /// Hides expired profiles, which are deleted only with their whole block. The answers are partial if summaries show that
    /// there were some.
    pub(crate) async fn read_samples(
        &self,
        tenant: &TenantLimits,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        if queries.is_empty() {
            return Ok(());
        }
        let mut kept: Vec<Query> = queries.iter().map(|query| kept(query, tenant)).collect();
        Box::pin(self.name_services(tenant, &mut kept)).await?;
        let kept = &kept;
        let missing = Box::pin(self.missing_in_samples(tenant, queries)).await?;
        if missing.is_complete() {
            return self.read_probing(&tenant.id, kept, out).await;
        }
        let mut parts = produce(|out| async move { self.read_probing(&tenant.id, kept, &out).await });
        while let Some(mut part) = parts.try_next().await? {
            part.answer.completeness.merge(&missing);
            out.send(part).await;
        }
        Ok(())
    }

    /// Adds what an answer has read and missed to the report. Fails if the tenant refuses answers that lack data.
    pub fn note<T>(&self, tenant: &TenantLimits, answer: &Answer<T>) -> Result<(), Fault> {
        // Rules and findings would otherwise stall at a loss until an operator accepts it.
        let missing = &match self.limits.priority {
            Priority::Interactive => answer.completeness.clone(),
            Priority::Background => answer.completeness.without_losses(),
        };
        if missing.lacks_data() && tenant.fails_if_partial {
            let message =
                format!("the result would be incomplete (limits.fail_partial_queries): cannot read {missing}");
            return Err(Fault::of(FaultId::PartialResult, message));
        }
        self.has_missed_data.fetch_or(missing.without_losses().lacks_data(), Ordering::Relaxed);
        self.report.add(answer.reads, if self.limits.reports_losses { &answer.completeness } else { missing });
        Ok(())
    }

    pub fn note_truncation(&self, is_truncated: bool) {
        if is_truncated {
            self.report.add(Reads::default(), &Missing::Stacks.into());
        }
    }
}

impl Results<'_> {
    pub async fn next(&mut self) -> Result<Answer<QueryResult>, Fault> {
        if self.marks.is_none() {
            self.marks = Some(Box::pin(self.session.selection_marks(self.queries.as_slice())).await?.into_iter());
        }
        let marks = self.marks.as_mut().and_then(Iterator::next).unwrap_or_default();
        match self.queries.next() {
            Some(query) if has_range(query) => {
                let mut answer = whole(query, &mut self.parts, self.session.max_bytes).await?;
                marks.add_to(&mut answer.value);
                self.session.note_truncation(answer.completeness.lacks(&Missing::Stacks));
                Ok(answer)
            }
            Some(query) => Ok(Answer::whole(query.empty_result())),
            None => Err(Fault::internal("a read has no further query")),
        }
    }
}

/// Turns the sum of a query for quantities into its series.
pub async fn finished(answer: Answer<QueryResult>) -> Result<Quantities, Fault> {
    let sum = answer.quantities()?.value;
    blocking(move || sum.finish()).await
}

fn has_range(query: &Query) -> bool {
    query.select().is_none_or(|select| !select.range.is_empty())
}

/// Hides stripped profiles if the tenant's limits exclude them.
pub fn with_visible_series(select: &mut Select, tenant: &TenantLimits) {
    select.selector.matchers.extend(visible_series(tenant.includes_stripped).matchers);
}

fn type_parts(query: &Query) -> &[TypePart] {
    query.select().map_or(&[], |select| &select.type_parts)
}

/// Restricts a query to a part of its profiles. `None` if no time is left.
pub(crate) fn of_part(query: &Query, part: &TypePart) -> Option<Query> {
    let mut query = query.clone();
    // Quantities read around their window.
    let range = match &mut query {
        Query::Quantities(QuantityQuery { steps, .. }) => {
            steps.window = steps.window.cut(part.range);
            if steps.window.is_empty() { TimeRange::EMPTY } else { TimeRange::ALL }
        }
        _ => part.range,
    };
    if let Some(select) = query.select_mut() {
        select.type_parts.clear();
        select.profile_type = Some(part.profile_type.clone());
        select.selector.matchers.extend(part.services.matchers.iter().cloned());
        select.range = select.range.cut(range);
    }
    Some(query).filter(has_range)
}

fn kept(query: &Query, tenant: &TenantLimits) -> Query {
    let mut query = query.clone();
    if let Some(select) = query.select_mut() {
        select.range.from_nanos = select.range.from_nanos.max(tenant.kept_from_nanos);
    }
    if let Query::Bounds { from_nanos } = &mut query {
        *from_nanos = tenant.kept_from_nanos.max(*from_nanos);
    }
    query
}
