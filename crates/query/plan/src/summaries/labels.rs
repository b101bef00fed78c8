//! Answers queries for labels from summaries, and finds the services that a selector can match.

use flamestore_contract::{Answer, FoundSummary, Query, QueryResult, produce, whole};
use flamestore_model::labels::names::{SERVICE_NAME, is_within_service};
use flamestore_model::{Fault, LabelQuery, LabelsWanted, MatchOp, Matcher, Select, Selector, TimeRange};

use super::LONG_RANGE_NANOS;
use super::plan::{Needs, Plan, Planner, SummaryContent, is_day};
use crate::limits::TenantLimits;
use crate::session::Session;

/// Maximum number of services that a query is restricted to.
const MAX_NAMED_SERVICES: usize = 256;

impl Session {
    pub(super) async fn stored_labels(
        &self,
        tenant: &TenantLimits,
        query: &LabelQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let Some(mut plan) = self.plan_labels(tenant, query).await? else { return Ok(None) };
        let stored = QueryResult::Labels(plan.label_sets.drain().collect());
        self.answer_plan(tenant, &Query::Labels(query.clone()), &plan, async { Ok(stored) }).await.map(Some)
    }

    async fn plan_labels(&self, tenant: &TenantLimits, query: &LabelQuery) -> Result<Option<Plan>, Fault> {
        let (content, mut labels) = match &query.wanted {
            LabelsWanted::Of(names) => (SummaryContent::LabelValues, names.clone()),
            LabelsWanted::Names => (SummaryContent::LabelNames, Vec::new()),
            LabelsWanted::All | LabelsWanted::AllAndPeriod => return Ok(None),
        };
        labels.sort_unstable();
        labels.dedup();
        let select = query.select.clone();
        let mut needs = Needs { select, labels, ..Needs::of(content) };
        let part_of = |summary: &FoundSummary, overlap| {
            let is_exact = match content {
                // A section also has the names of series near its window.
                SummaryContent::LabelNames => query.select.range.covers(summary.inputs),
                _ => !is_day(summary) || overlap == summary.window,
            };
            is_exact.then_some(overlap)
        };
        needs.prefers_samples = self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        Planner::new(self).plan(tenant, &needs, &part_of).await
    }

    /// Names the services of queries that select by a label such as `namespace`. Otherwise they would read the list of the
    /// series of every service in every block.
    pub(crate) async fn name_services(&self, tenant: &TenantLimits, queries: &mut [Query]) -> Result<(), Fault> {
        let Some(select) = common_select(queries) else { return Ok(()) };
        let query = LabelQuery { select, wanted: LabelsWanted::Of(vec![SERVICE_NAME.to_owned()]) };
        let Some(mut plan) = self.plan_labels(tenant, &query).await? else { return Ok(()) };
        let mut sets = Vec::from_iter(plan.label_sets.drain());
        let mut read = plan.answer();
        let rest = &plan.rest_queries(&Query::Labels(query));
        let mut parts = produce(|out| async move { self.reader.read(&tenant.id, rest, &out).await });
        for query in rest {
            sets.extend(read.add(whole(query, &mut parts, self.max_bytes).await?.labels()?));
        }
        // The queries themselves report what is missing.
        self.report.add(read.reads, &Default::default());
        sets.sort_unstable();
        sets.dedup();
        if read.is_partial() || sets.len() > MAX_NAMED_SERVICES {
            return Ok(());
        }
        let services = sets.iter().flatten().map(|label| &*label.value);
        let matcher = Matcher::any_of(SERVICE_NAME, services.chain([""])).ok();
        for select in queries.iter_mut().filter_map(Query::select_mut) {
            select.selector.matchers.extend(matcher.clone());
        }
        Ok(())
    }
}

/// Returns a selection that includes those of all queries. `None` if it is not worth a look at summaries.
fn common_select(queries: &[Query]) -> Option<Select> {
    let reads_profiles = |query: &&Query| !matches!(query, Query::Labels(_) | Query::Cost { .. });
    let all: Vec<&Select> =
        queries.iter().map(|query| Some(query).filter(reads_profiles)?.select()).collect::<Option<_>>()?;
    let first = all.first()?;
    let is_common = |matcher: &&Matcher| all.iter().all(|select| select.selector.matchers.contains(matcher));
    let matchers: Vec<Matcher> = first.selector.matchers.iter().filter(is_common).cloned().collect();
    let range = all.iter().map(|select| select.range).reduce(TimeRange::span)?;
    let has_label = matchers.iter().any(|matcher| is_within_service(&matcher.name));
    let is_long = all.iter().any(|select| select.range.nanos() >= LONG_RANGE_NANOS);
    let has_one_type = all.iter().all(|select| select.profile_type == first.profile_type);
    let profile_type = first.profile_type.clone().filter(|_| has_one_type);
    let is_name = |matcher: &Matcher| matcher.name == SERVICE_NAME && matcher.op == MatchOp::Equal;
    let are_named = all.iter().all(|select| select.selector.matchers.iter().any(is_name));
    (has_label && is_long && !are_named).then(|| Select {
        selector: Selector { matchers },
        profile_type,
        ..Select::everything(range)
    })
}
