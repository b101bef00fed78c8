//! Answers queries for [joined points](TreeQuery::joins_points): the total of each group, or that of a function in it.

use std::collections::BTreeMap;

use async_trait::async_trait;
use flamestore_contract::{FoundSummary, QueryResult};
use flamestore_flamegraph::group::LabelList;
use flamestore_flamegraph::summary::{CodeTable, may_divide};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{Labels, Point, ProfileId, SeriesPoints, TimeRange, TreeQuery};

use super::LONG_RANGE_NANOS;
use super::execute::{PieceRead, add_reads};
use super::function::{batches, matches, only_function, parallel_reads};
use super::interrupt::Interrupt;
use super::plan::{Needs, Plan, SummaryContent};
use super::projection::Projection;
use crate::limits::TenantLimits;
use crate::session::Session;

type Totals = BTreeMap<LabelList, i64>;

pub(super) struct GroupTotals<'a> {
    query: &'a TreeQuery,
    labels: &'a [String],
    function: Option<&'a str>,
}

impl<'a> GroupTotals<'a> {
    pub(super) fn of(query: &'a TreeQuery) -> Option<Self> {
        let function = only_function(&query.stacks);
        let is_of_groups = |names: &&Vec<String>| names.iter().all(|name| may_divide(name) && name != SPAN_NAME);
        let labels = query.group_by.as_ref().filter(is_of_groups)?;
        if query.select.range.nanos() < LONG_RANGE_NANOS || (function.is_none() && query.reads_samples()) {
            return None;
        }
        Some(GroupTotals { query, labels, function })
    }
}

#[async_trait]
impl Projection for GroupTotals<'_> {
    fn needs(&self) -> Needs {
        let content =
            if self.function.is_some() { SummaryContent::Code(CodeTable::Functions) } else { SummaryContent::Totals };
        Needs {
            select: self.query.select.clone(),
            labels: self.labels.to_vec(),
            needs_profiles: true,
            ..Needs::of(content)
        }
    }

    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
        (overlap == summary.window).then_some(overlap)
    }

    async fn read_pieces(&self, _: &Session, _: &TenantLimits, plan: &Plan) -> Result<QueryResult, Interrupt> {
        let totals = match self.function {
            Some(function) => function_totals(plan, function).await?,
            None => section_totals(plan),
        };
        // Only the frames of samples may have a name that no summary has.
        if self.function.is_some() && totals.is_empty() {
            return Err(Interrupt::without_summaries());
        }
        Ok(QueryResult::Points(totals.into_iter().map(|it| one_point(it, self.query.select.range)).collect()))
    }

    fn may_prefer_blocks(&self) -> bool {
        false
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

async fn function_totals(plan: &Plan, function: &str) -> Result<Totals, Interrupt> {
    let mut reads = Vec::new();
    for batch in batches(plan) {
        let function = function.to_owned();
        let to_fetch = batch.clone();
        let fetch = async move { to_fetch.functions().await };
        reads.push(PieceRead::new(batch.piece.window, fetch, move |totals, code, missed| {
            for (chosen, found) in batch.chosen().iter().zip(matches(&function, code, batch.chosen().len())?) {
                if found.is_ambiguous() {
                    missed.insert(chosen.section.service.to_string());
                } else if found.plain_sum != 0 {
                    add(totals, &chosen.labels, found.plain_sum);
                }
            }
            Ok(())
        }));
    }
    add_reads(Totals::new(), reads, parallel_reads(&plan.needs)).await
}
