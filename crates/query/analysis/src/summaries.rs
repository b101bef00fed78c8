//! Answers queries for quantities and labels from summaries, and reads only the rest from samples.
//!
//! Summaries and samples divide the work by time and by service, so no profile counts twice. See ADR 26.

pub(crate) mod plan;

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{
    Answer, FoundSummary, Merger, QuantityQuery, QuantitySteps, Query, QueryResult, produce, whole,
};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Label, LabelQuery, LabelSet, LabelsWanted, MatchOp, Matcher, Select, TimeRange};
use flamestore_tasks::blocking;
use futures::StreamExt;

use crate::limits::TenantLimits;
use crate::session::Session;
use plan::{Content, Needs, Piece, Plan, Skipped, is_day};

/// Number of summaries whose load is read concurrently. Each has up to two megabytes for 1,000 services.
const PARALLEL_LOADS: usize = 32;

/// The blocks of one service are as cheap as the summaries of all.
fn names_one_service(select: &Select) -> bool {
    select.selector.matchers.iter().any(|matcher| matcher.name == SERVICE_NAME && matcher.op == MatchOp::Equal)
}

fn narrowed(select: &mut Select, service: Option<&str>) {
    select.selector.matchers.extend(service.map(|service| Matcher::equal(SERVICE_NAME, service)));
}

impl Session {
    /// Returns `None` if no summary helps.
    pub(crate) async fn summarised(
        &self,
        tenant: &TenantLimits,
        query: &Query,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        if query.select().is_none_or(|select| select.filters_samples() || !select.profile_ids.is_empty()) {
            return Ok(None);
        }
        let found = match query {
            Query::Quantities(query) => Box::pin(self.stored_quantities(tenant, query)).await?,
            Query::Labels(query) => Box::pin(self.stored_labels(tenant, query)).await?,
            _ => None,
        };
        let Some((stored, rest)) = found else { return Ok(None) };
        let (stored, mut merged) = stored.split();
        let (mut merger, rest) = (Merger::new(self.max_bytes).add(stored).await?, &rest);
        let mut parts = produce(|out| async move { self.read_samples(tenant, rest, &out).await });
        for query in rest {
            merger = merger.add(merged.add(whole(query, &mut parts, self.max_bytes).await?)).await?;
        }
        Ok(Some(merged.map(|()| merger.finish(query))))
    }

    /// Returns the sum from summaries, and the queries for the rest.
    async fn stored_quantities(
        &self,
        tenant: &TenantLimits,
        query: &QuantityQuery,
    ) -> Result<Option<(Answer<QueryResult>, Vec<Query>)>, Fault> {
        let (QuantitySteps { range, window, options, has_weights }, select) = (&query.steps, &query.points.select);
        if *has_weights || query.points.reads_samples() {
            return Ok(None);
        }
        let needs = Needs {
            select: Select { range: *window, ..select.clone() },
            labels: options.group_by.clone(),
            annotations: options.step_ms.is_some(),
            prefers_samples: options.exemplars || names_one_service(select),
            ..Needs::of(Content::Load)
        };
        // Whole buckets, if no step ends within one.
        let step_nanos = options.step_ms.map(|step_ms| step_ms.saturating_mul(1_000_000));
        let part_of = |summary: &FoundSummary, overlap: TimeRange| {
            let bucket = summary.bucket_nanos;
            let fits = step_nanos.is_none_or(|step| step % bucket == 0 && range.from_nanos % bucket == 0);
            let from_nanos = overlap.from_nanos + (-overlap.from_nanos).rem_euclid(bucket);
            fits.then(|| TimeRange {
                from_nanos,
                to_nanos: overlap.to_nanos - (overlap.to_nanos + 1).rem_euclid(bucket),
            })
        };
        let mut skipped = Skipped::default();
        loop {
            let Some(plan) = self.plan(tenant, &needs, &mut skipped, &part_of).await? else { return Ok(None) };
            let Some(sum) = self.add_loads(query, &plan, &mut skipped).await? else { continue };
            let rest = |(service, window): (Option<&str>, TimeRange)| {
                let mut points = query.points.clone();
                narrowed(&mut points.select, service);
                Query::Quantities(QuantityQuery::new(points, QuantitySteps { window, ..query.steps.clone() }))
            };
            let stored = plan.answer().map(|()| QueryResult::Quantities(Box::new(sum)));
            return Ok(Some((stored, plan.rest().map(rest).collect())));
        }
    }

    /// Returns `None` if a summary cannot be read. It is then in `skipped`.
    async fn add_loads(
        &self,
        query: &QuantityQuery,
        plan: &Plan,
        skipped: &mut Skipped,
    ) -> Result<Option<QuantitySum>, Fault> {
        let read = |piece: Arc<Piece>| async move {
            let sections = piece.sections().map(|(section, _)| section.clone()).collect();
            (piece.files.loads(sections).await, piece)
        };
        let mut reads = futures::stream::iter(plan.pieces.clone()).map(read).buffered(PARALLEL_LOADS);
        let mut sum = query.empty_sum(self.max_bytes);
        while let Some((decode, piece)) = reads.next().await {
            let (window, group_by) = (piece.window, query.steps.options.group_by.clone());
            let Some(decode) = skipped.unless_read(window, decode) else { return Ok(None) };
            let add = move || {
                let labels: Vec<_> = piece.sections().map(|(_, labels)| labels).collect();
                decode(&mut |at, loads| {
                    let pair = |name: &String| {
                        Some((name.clone(), labels[at].value(name).filter(|it| !it.is_empty())?.to_owned()))
                    };
                    sum.add_loads(piece.range, group_by.iter().filter_map(pair).collect(), loads)
                })?;
                Ok(sum)
            };
            let Some(added) = skipped.unless_damaged(window, blocking(add).await?)? else { return Ok(None) };
            sum = added;
        }
        Ok(Some(sum))
    }

    async fn stored_labels(
        &self,
        tenant: &TenantLimits,
        query: &LabelQuery,
    ) -> Result<Option<(Answer<QueryResult>, Vec<Query>)>, Fault> {
        let (names, prefers_samples) = match &query.wanted {
            LabelsWanted::Of(names) => (names.clone(), names_one_service(&query.select)),
            // A section also has the names of series that ended shortly before its window.
            LabelsWanted::Names => (Vec::new(), true),
            LabelsWanted::All => return Ok(None),
        };
        let (select, wants_names) = (query.select.clone(), query.wanted == LabelsWanted::Names);
        let needs = Needs { select, labels: names.clone(), prefers_samples, ..Needs::of(Content::Series) };
        let part_of =
            |summary: &FoundSummary, overlap| (!is_day(summary) || overlap == summary.window).then_some(overlap);
        let Some(plan) = self.plan(tenant, &needs, &mut Skipped::default(), &part_of).await? else { return Ok(None) };
        let (pieces, names) = (plan.pieces.clone(), BTreeSet::from_iter(names));
        let sets = blocking(move || {
            if wants_names {
                let all = pieces.iter().flat_map(|piece| piece.sections()).flat_map(|(_, labels)| labels.names());
                let set = |name: &str| vec![Label { name: name.into(), value: Arc::default() }];
                return BTreeSet::from_iter(all).into_iter().map(set).collect();
            }
            let values: foldhash::HashSet<Vec<&str>> = (pieces.iter().flat_map(|piece| piece.sections()))
                .map(|(_, labels)| names.iter().map(|name| labels.value(name).unwrap_or_default()).collect())
                .collect();
            let set = |values: Vec<&str>| {
                let present = names.iter().zip(values).filter(|(_, value)| !value.is_empty());
                present
                    .map(|(name, value)| Label { name: name.as_str().into(), value: value.into() })
                    .collect::<LabelSet>()
            };
            values.into_iter().map(set).filter(|set| !set.is_empty()).collect()
        });
        let stored = QueryResult::Labels(sets.await?);
        let rest = |(service, range): (Option<&str>, TimeRange)| {
            let mut select = Select { range, ..query.select.clone() };
            narrowed(&mut select, service);
            Query::Labels(LabelQuery { select, wanted: query.wanted.clone() })
        };
        Ok(Some((plan.answer().map(|()| stored), plan.rest().map(rest).collect())))
    }
}
