//! Answers queries for [joined points](TreeQuery::joins_points): the total of each group, or that of a function in it.

use std::collections::BTreeMap;

use flamestore_contract::{Answer, FoundSummary, Query, QueryResult};
use flamestore_flamegraph::group::LabelList;
use flamestore_flamegraph::summary::{CodeTable, may_divide};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{Fault, Labels, Point, ProfileId, SeriesPoints, TimeRange, TreeQuery};
use futures::StreamExt;

use super::LONG_RANGE_NANOS;
use super::function::{Batch, batches, matches, only_function, parallel_reads};
use super::plan::{Content, Needs, Plan, Skipped};
use crate::limits::TenantLimits;
use crate::session::Session;

type Totals = BTreeMap<LabelList, i64>;

impl Session {
    pub(super) async fn stored_totals(
        &self,
        tenant: &TenantLimits,
        query: &TreeQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let function = only_function(&query.stacks);
        let is_of_groups = |names: &&Vec<String>| names.iter().all(|name| may_divide(name) && name != SPAN_NAME);
        let Some(labels) = query.group_by.as_ref().filter(is_of_groups) else { return Ok(None) };
        if query.select.range.nanos() < LONG_RANGE_NANOS || (function.is_none() && query.reads_samples()) {
            return Ok(None);
        }
        let content = if function.is_some() { Content::Code(CodeTable::Functions) } else { Content::Totals };
        let needs =
            Needs { select: query.select.clone(), labels: labels.clone(), needs_profiles: true, ..Needs::of(content) };
        let part_of = |summary: &FoundSummary, overlap| (overlap == summary.window).then_some(overlap);
        let mut skipped = Skipped::default();
        while let Some(plan) = self.plan(tenant, &needs, &mut skipped, &part_of).await? {
            let of_pieces = async {
                let totals = match function {
                    Some(function) => function_totals(&plan, &needs, function, &mut skipped).await?,
                    None => Some(section_totals(&plan)),
                };
                // Only the frames of samples may have a name that no summary has.
                if function.is_some() && totals.as_ref().is_some_and(Totals::is_empty) {
                    skipped.skip_all();
                    return Ok(None);
                }
                let points = |totals: Totals| totals.into_iter().map(|it| one_point(it, query.select.range)).collect();
                Ok(totals.map(points).map(QueryResult::Points))
            };
            if let Some(answer) = self.answer_plan(tenant, &Query::Points(query.clone()), &plan, of_pieces).await? {
                return Ok(Some(answer));
            }
        }
        Ok(None)
    }
}

fn one_point((labels, total): (LabelList, i64), range: TimeRange) -> SeriesPoints {
    let point = Point { time_nanos: range.from_nanos, duration_nanos: 0, profile_id: ProfileId::default(), total };
    SeriesPoints { labels: Labels::from_pairs(labels), points: vec![point], notes: Vec::new() }
}

fn add(totals: &mut Totals, group: &LabelList, total: i64) {
    let sum = totals.entry(group.clone()).or_default();
    *sum = sum.saturating_add(total);
}

fn section_totals(plan: &Plan) -> Totals {
    let mut totals = Totals::new();
    for chosen in plan.pieces.iter().flat_map(|piece| &piece.sections).filter(|it| it.section.times.is_some()) {
        add(&mut totals, &chosen.labels, chosen.section.total);
    }
    totals
}

/// Returns `None` if it has added to `skipped`, so that the query needs a new plan.
async fn function_totals(
    plan: &Plan,
    needs: &Needs,
    function: &str,
    skipped: &mut Skipped,
) -> Result<Option<Totals>, Fault> {
    let read = |batch: Batch| async move { (batch.functions().await, batch) };
    let mut reads = futures::stream::iter(batches(plan)).map(read).buffered(parallel_reads(needs));
    let mut totals = Totals::new();
    let mut is_complete = true;
    while let Some((code, batch)) = reads.next().await {
        let (window, function, count) = (batch.piece.window, function.to_owned(), batch.chosen().len());
        let decode = move |code| matches(&function, code, count);
        let Some(found) = skipped.add_unless_damaged(window, code, decode).await? else { return Ok(None) };
        for (chosen, found) in batch.chosen().iter().zip(found) {
            if found.is_ambiguous() {
                is_complete = false;
                skipped.services.entry(window).or_default().insert(chosen.section.service.to_string());
            } else if found.plain_sum != 0 {
                add(&mut totals, &chosen.labels, found.plain_sum);
            }
        }
    }
    Ok(is_complete.then_some(totals))
}
