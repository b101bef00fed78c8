//! Divides the cost of each service among its frames, by their amounts in summaries and in the remaining samples.

use std::sync::Arc;

use flamestore_contract::{FoundSummary, Query, SummarySearch};
use flamestore_flamegraph::quantity::{TreePart, tolerated_error};
use flamestore_flamegraph::summary::{CodeTable, is_cpu_time};
use flamestore_model::frame::function_of;
use flamestore_model::{Fault, Matcher, Missing, TimeRange};
use flamestore_tasks::blocking;

use super::estimate::{Sources, skip_small_samples};
use super::parts::Parts;
use super::stored::{Batch, Stored, StoredRows, stored_sections};
use super::table::Table;
use crate::limits::TenantLimits;
use crate::session::{Session, with_visible_series};
use crate::summaries::narrowed;
use crate::summaries::plan::{Content, Needs, Plan, Skipped, is_day, nanos};

/// Maximum number of merges of samples in one read.
const MERGES_PER_READ: usize = 5_000;

/// A merge of samples, and the index of the part to which it belongs.
type Merge = (usize, TreePart);

/// The summaries that have frames of a range.
struct StoredFrames<'a> {
    tenant: &'a TenantLimits,
    plan: Plan,
    /// The plan has parts of summaries, and not all of its rest is read.
    is_estimate: bool,
}

impl Session {
    /// Returns `None` if it has added to `skipped`. The table may then have a part of the frames.
    pub(super) async fn add_frames(
        &self,
        table: Table,
        parts: Parts,
        skipped: &mut Skipped,
    ) -> Result<Option<Table>, Fault> {
        let parts = Arc::new(parts);
        let code = table.choice.code();
        let Some(StoredFrames { tenant, plan, is_estimate }) = self.plan_frames(&table, &parts, skipped).await? else {
            return Ok(Some(self.add_samples(table, &parts, vec![(None, parts.range)], &[], false).await?.0));
        };
        let stored = stored_sections(&plan, &parts, code);
        let (table, scales) = self.add_samples(table, &parts, plan.rest().collect(), &stored, is_estimate).await?;
        let mut rows = StoredRows::new(parts.clone(), scales);
        let mut added = match table.choice.has_all_functions() && is_cpu_time(&parts.wanted.profile_type) {
            true => rows.add_by_ids(table, stored, skipped).await?,
            false => rows.add(table, code, stored, skipped).await?,
        };
        if let Some(table) = added.take_if(|table| code == CodeTable::Functions && table.needs_libraries()) {
            let stored = stored_sections(&plan, &parts, CodeTable::Libraries);
            added = rows.add(table, CodeTable::Libraries, stored, skipped).await?;
        }
        if let Some(table) = &added {
            // The earlier costs of a function with a file cannot be found among rows without files.
            let lacks_earlier_costs = table.rows.side() > 0
                && plan.pieces.iter().any(|piece| !piece.has_file_names)
                && table.rows.candidates().any(|(_, candidate)| !candidate.file.is_empty());
            let mut answer = plan.answer();
            answer.completeness.add_if(rows.has_upper_bounds || lacks_earlier_costs, Missing::ExpiredProfiles);
            self.note(tenant, &answer)?;
        }
        Ok(added)
    }

    /// Returns `None` if no summary helps.
    async fn plan_frames(
        &self,
        table: &Table,
        parts: &Parts,
        skipped: &mut Skipped,
    ) -> Result<Option<StoredFrames<'_>>, Fault> {
        let choice = &table.choice;
        // Summaries have no lines, and a part can have profiles of several tenants.
        let has_line = choice.function.as_ref().is_some_and(|function| function_of(function) != **function);
        let ([tenant], false) = (&self.limits.tenants[..], has_line) else { return Ok(None) };
        let mut select = parts.wanted.over(parts.range).select;
        with_visible_series(&mut select, tenant);
        let labels = Vec::from_iter(choice.label().map(str::to_owned));
        let needs = Needs { select, labels, ..Needs::of(Content::Code(choice.code())) };

        let whole = |summary: &FoundSummary, overlap| (overlap == summary.window).then_some(overlap);
        let mut plan = self.plan(tenant, &needs, skipped, &whole).await?;
        let is_estimate = table.request.may_estimate && self.needs_estimate(parts, plan.as_ref()).await?;
        if is_estimate {
            // A part of an hour is better taken from its five minutes.
            let search =
                SummarySearch { with_recent: needs.is_code_of_cpu_time(), ..SummarySearch::within(parts.range) };
            let found = self.reader.summaries(&tenant.id, search).await?.value;
            let with_ends = |summary: &FoundSummary, overlap: TimeRange| {
                let is_finer = |other: &FoundSummary| {
                    nanos(other.window) < nanos(summary.window) && other.window.contains(overlap.from_nanos)
                };
                (overlap == summary.window || !(is_day(summary) || found.iter().any(is_finer))).then_some(overlap)
            };
            plan = self.plan(tenant, &needs, skipped, &with_ends).await?;
        }
        Ok(plan.map(|plan| StoredFrames { tenant, plan, is_estimate }))
    }

    /// Adds the samples that no summary has: those of some ranges, for one service or for all. Also returns for each part
    /// the cost of an amount of 1.
    async fn add_samples(
        &self,
        mut table: Table,
        all: &Arc<Parts>,
        rest: Vec<(Option<&str>, TimeRange)>,
        summaries: &[Batch],
        is_estimate: bool,
    ) -> Result<(Table, Vec<f64>), Fault> {
        let (mut merges, mut sources) = self.plan_merges(all, rest).await?;
        for Stored { section, part, fraction } in summaries.iter().flat_map(|batch| &batch.sections) {
            sources[*part].summaries += section.amount * fraction;
            if *fraction < 1.0 {
                sources[*part].cut_summaries += section.amount * fraction;
            }
        }
        if is_estimate {
            skip_small_samples(&mut sources);
            merges.retain(|(at, _)| !sources[*at].skips_samples);
        }
        let mut scales = Vec::with_capacity(sources.len());
        for (part, sources) in all.parts.iter().zip(sources) {
            table.estimated[table.rows.side()] += part.cost * sources.estimated_share();
            scales.push(if sources.of_frames() > 0.0 { part.cost / sources.of_frames() } else { 0.0 });
        }
        for merges in merges.chunks(MERGES_PER_READ) {
            let queries: Vec<Query> = merges.iter().map(|merge| query_of(all, merge)).collect();
            let mut profiles = self.read_all(&queries);
            for &(at, TreePart { weight, .. }) in merges {
                let profile = profiles.next().await?.profile()?.value;
                let scale = scales[at] * weight;
                let all = all.clone();
                table = blocking(move || table.add_profile(&profile, &all.parts[at], scale).map(|()| table)).await??;
            }
        }
        Ok((table, scales))
    }

    /// Returns the merges for some ranges, sorted by their part, and the amount that they have of each part.
    async fn plan_merges(
        &self,
        all: &Arc<Parts>,
        rest: Vec<(Option<&str>, TimeRange)>,
    ) -> Result<(Vec<Merge>, Vec<Sources>), Fault> {
        let mut queries = Vec::new();
        for (service, range) in &rest {
            let mut query = all.query(*range);
            narrowed(&mut query.points.select, *service);
            query.steps.options.group_by.clear();
            query.steps.has_weights = true;
            queries.push(Query::Quantities(query));
        }
        let numbers = all.numbers();
        let mut sums = self.read_all(&queries);
        let mut merges = Vec::new();
        let mut sources = vec![Sources::default(); all.parts.len()];
        for (_, range) in rest {
            let sum = sums.next().await?.quantities()?.value;
            let group_by = all.group_by.clone();
            let tolerated = tolerated_error(all.range, range);
            for (group, plan) in blocking(move || sum.tree_plans_by(&group_by, tolerated)).await? {
                let Some(at) = numbers.get(&all.names_of(&group)).copied() else { continue };
                sources[at].samples += plan.amount;
                merges.extend(plan.parts.into_iter().map(|part| (at, part)));
            }
        }
        merges.sort_by_key(|(at, _)| *at);
        Ok((merges, sources))
    }
}

fn query_of(all: &Parts, (at, merge): &Merge) -> Query {
    let mut query = all.wanted.over(merge.range);
    let part = &all.parts[*at];
    let own = all.group_by.iter().zip([&part.service, &part.value]).map(|(name, it)| Matcher::equal(name, it));
    query.select.selector.matchers.extend(own.chain(merge.matcher.clone()));
    Query::Profile(query)
}
