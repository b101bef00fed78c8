//! Divides the cost of each service among its frames, by their amounts in summaries and in the remaining samples.

use std::sync::Arc;

use flamestore_contract::{Answer, FoundSummary, Query, SummarySearch};
use flamestore_flamegraph::LibraryTotals;
use flamestore_flamegraph::quantity::{TreePart, tolerated_error};
use flamestore_flamegraph::summary::{CodeTable, Section, is_cpu_time};
use flamestore_model::frame::{function_of, is_interpreter_frame, selecting_name};
use flamestore_model::{Fault, Matcher, Missing, TimeRange, TreeQuery};
use flamestore_plan::{
    ChosenSection, Interrupt, Needs, Piece, Plan, Planner, Session, SummaryContent, is_day, narrowed, with_origins,
    with_visible_series,
};
use flamestore_tasks::blocking;

use super::batches::batches;
use super::estimate::{Sources, needs_estimate, skip_small_samples};
use super::parts::Parts;
use super::rows::{Scales, Side};
use super::stored::{add_by_ids, add_by_names, add_names};
use super::table::Table;
use super::waste::add_waste;
use super::{CostsRequest, NameSources};
use crate::advice::BY_WASTE;

/// Maximum number of merges of samples in one read.
const MERGES_PER_READ: usize = 5_000;

/// A merge of samples.
struct Merge {
    /// The index of its part.
    part: usize,
    profiles: TreePart,
    /// Other services are likely to have a merge of the same range.
    is_usual: bool,
}

/// The summaries and the samples that have the frames of some parts.
pub(super) struct Frames {
    pub(super) parts: Arc<Parts>,
    /// `None` if no summary helps.
    pub(super) plan: Option<Plan>,
    merges: Vec<Merge>,
    /// For each part, the cost of an amount of 1.
    pub(super) scales: Vec<f64>,
    /// The cost whose division among the frames is an estimate.
    pub(super) estimated_cost: f64,
    /// The cost that may be in wrong frames, because a merge gives all its profiles one weight.
    pub(super) misplaced_cost: f64,
}

/// A section of a plan.
pub(super) struct PartSection<'a> {
    pub(super) piece: &'a Arc<Piece>,
    pub(super) section: &'a Section,
    /// The index of its part.
    pub(super) part: usize,
    /// The fraction of its window that is in the range.
    pub(super) fraction: f64,
}

impl Frames {
    fn pieces(&self) -> impl Iterator<Item = &Arc<Piece>> {
        self.plan.iter().flat_map(|plan| &plan.pieces)
    }

    pub(super) fn sections(&self) -> Vec<PartSection<'_>> {
        let numbers = self.parts.numbers();
        let has_label = self.parts.group_by.len() > 1;
        let mut found = Vec::new();
        for piece in self.pieces() {
            let fraction = piece.window.share_in(piece.range);
            for ChosenSection { section, labels, .. } in &piece.sections {
                let value = if has_label { labels.first().map_or("", |(_, value)| value) } else { &section.service };
                if let Some(&part) = numbers.get(&(&*section.service, value)) {
                    found.push(PartSection { piece, section, part, fraction });
                }
            }
        }
        found
    }

    pub(super) fn add_sources(&self, to: &mut NameSources) {
        to.has_samples |= !self.merges.is_empty();
        let sections = self.pieces().flat_map(|piece| &piece.sections);
        to.symbol_tables.extend(sections.map(|chosen| chosen.section.symbol_tables.clone()));
    }
}

/// Adds the frames of both ranges.
pub(super) async fn add_frames(session: &Session, mut table: Table, frames: &[Frames]) -> Result<Table, Interrupt> {
    let code = table.choice.code();
    let has_ids = frames.iter().all(|it| is_cpu_time(&it.parts.wanted.profile_type));
    let stored = batches(frames, code).await?;
    for side in [Side::First, Side::Earlier] {
        for of_type in frames.iter().filter(|it| it.parts.side == side) {
            table = add_samples(session, table, of_type).await?;
        }
        let of_side = Vec::from_iter(stored.iter().filter(|batch| batch.side == side).cloned());
        let mut added = if table.choice.by == BY_WASTE {
            add_waste(table, of_side).await?
        } else if table.choice.has_all_functions() && has_ids {
            add_by_ids(table, of_side).await?
        } else {
            add_by_names(table, code, of_side).await?
        };
        table = blocking(move || {
            added.rows.end_range();
            added
        })
        .await?;
    }
    let table = add_names(table, &stored).await?;
    note_expired(session, &table, frames)?;
    if code == CodeTable::Libraries || !table.needs_libraries() {
        return Ok(table);
    }
    let libraries = batches(frames, CodeTable::Libraries).await?;
    add_by_names(table, CodeTable::Libraries, libraries).await
}

/// Marks the answer if only expired profiles could make it exact.
fn note_expired(session: &Session, table: &Table, frames: &[Frames]) -> Result<(), Fault> {
    // The earlier costs of a function with a file cannot be found among rows without files.
    let mut earlier = frames.iter().filter(|it| it.parts.side == Side::Earlier).flat_map(Frames::pieces);
    let lacks_earlier_costs =
        earlier.any(|piece| !piece.has_file_names) && table.rows.candidates().any(|(_, names)| !names.file.is_empty());
    if !table.has_upper_bounds && !lacks_earlier_costs {
        return Ok(());
    }
    session.note(
        &session.limits.tenants[0],
        &Answer { completeness: Missing::ExpiredProfiles.into(), ..Answer::whole(()) },
    )
}

pub(super) async fn plan_frames(
    session: &Session,
    request: &CostsRequest,
    parts: Arc<Parts>,
    planner: &mut Planner<'_>,
) -> Result<Frames, Fault> {
    let (plan, is_estimate) = plan_summaries(session, request, &parts, planner).await?;
    let rest = plan.as_ref().map_or(vec![(None, parts.range)], |plan| plan.rest().collect());
    let (merges, mut sources) = plan_merges(session, &parts, rest).await?;
    let mut frames = Frames { parts, plan, merges, scales: Vec::new(), estimated_cost: 0.0, misplaced_cost: 0.0 };
    for PartSection { section, part, fraction, .. } in frames.sections() {
        sources[part].summaries += section.amount * fraction;
        if fraction < 1.0 {
            sources[part].cut_summaries += section.amount * fraction;
        }
    }
    if is_estimate {
        skip_small_samples(&mut sources);
        frames.merges.retain(|merge| !sources[merge.part].skips_samples);
    }
    let range_seconds = frames.parts.range.nanos() as f64 / 1e9;
    for (part, sources) in frames.parts.parts.iter().zip(sources) {
        frames.estimated_cost += part.cost * sources.estimated_share();
        let scale = if sources.of_frames() > 0.0 { part.cost / sources.of_frames() } else { 0.0 };
        // Summaries do not store their error. On average, half of a profile reaches beyond the range.
        let straddling_share = (part.profile_seconds / 2.0 / range_seconds).min(1.0);
        frames.misplaced_cost += (sources.misplaced + sources.summaries * straddling_share) * scale;
        frames.scales.push(scale);
    }
    Ok(frames)
}

/// Also returns whether the plan is an estimate: it then has parts of summaries, and not all of its rest is read.
async fn plan_summaries(
    session: &Session,
    request: &CostsRequest,
    parts: &Parts,
    planner: &mut Planner<'_>,
) -> Result<(Option<Plan>, bool), Fault> {
    let choice = &request.rows;
    // Summaries have no lines, and a part can have profiles of several tenants.
    let needs_frames = choice
        .function
        .as_deref()
        .map(selecting_name)
        .is_some_and(|name| function_of(&name) != name || is_interpreter_frame(&name));
    let ([tenant], false) = (&session.limits.tenants[..], needs_frames) else { return Ok((None, false)) };
    let mut select = parts.wanted.over(parts.range).select;
    with_visible_series(&mut select, tenant);
    session.resolve_pseudo_labels(tenant, &mut select).await?;
    if select.filters_samples() || !select.profile_ids.is_empty() {
        return Ok((None, false));
    }
    let labels = Vec::from_iter(choice.label().map(str::to_owned));
    let needs = Needs { select, labels, ..Needs::of(SummaryContent::Code(choice.code())) };

    let whole = |summary: &FoundSummary, overlap| (overlap == summary.window).then_some(overlap);
    let mut plan = planner.plan(tenant, &needs, &whole).await?;
    let is_estimate = request.may_estimate && needs_estimate(session, parts, plan.as_ref()).await?;
    if is_estimate {
        // A part of an hour is better taken from its five minutes.
        let search = SummarySearch { with_recent: needs.is_code_of_cpu_time(), ..SummarySearch::within(parts.range) };
        let found = session.reader.summaries(&tenant.id, search).await?.value;
        let with_ends = |summary: &FoundSummary, overlap: TimeRange| {
            let is_finer = |other: &FoundSummary| {
                other.window.nanos() < summary.window.nanos() && other.window.contains(overlap.from_nanos)
            };
            (overlap == summary.window || !(is_day(summary) || found.iter().any(is_finer))).then_some(overlap)
        };
        plan = planner.plan(tenant, &needs, &with_ends).await?;
    }
    Ok((plan, is_estimate))
}

/// Adds the samples that no summary has.
async fn add_samples(session: &Session, mut table: Table, frames: &Frames) -> Result<Table, Fault> {
    // The rules of advice need no lines, and the trees of its slices use the same names.
    let is_waste = table.choice.by == BY_WASTE;
    let as_query = if is_waste { with_origins } else { Query::Profile };
    for merges in frames.merges.chunks(MERGES_PER_READ) {
        let queries: Vec<Query> = merges.iter().map(|merge| as_query(query_of(&frames.parts, merge))).collect();
        let mut results = session.read_all(&queries);
        for &Merge { part, profiles: TreePart { weight, .. }, .. } in merges {
            let all = frames.parts.clone();
            let scales = Scales::of(all.side, frames.scales[part] * weight);
            table = if is_waste {
                let tree = results.next_with_origins(&all.parts[part].service, LibraryTotals::default()).await?;
                blocking(move || table.add_waste_of(&tree, &all.parts[part], scales).map(|()| table)).await??
            } else {
                let profile = results.next().await?.profile()?.value;
                blocking(move || table.add_profile(&profile, &all.parts[part], scales).map(|()| table)).await??
            };
        }
    }
    Ok(table)
}

/// Returns the merges for some ranges, and the amount that they have of each part.
async fn plan_merges(
    session: &Session,
    all: &Arc<Parts>,
    rest: Vec<(Option<&str>, TimeRange)>,
) -> Result<(Vec<Merge>, Vec<Sources>), Fault> {
    let mut queries = Vec::new();
    for (service, range) in &rest {
        let mut query = all.query(*range);
        narrowed(&mut query.points.select, *service);
        query.steps.options.plans_by = Some(std::mem::take(&mut query.steps.options.group_by));
        query.steps.has_weights = true;
        queries.push(Query::Quantities(query));
    }
    let numbers = all.numbers();
    let mut sums = session.read_all(&queries);
    let mut merges = Vec::new();
    let mut sources = vec![Sources::default(); all.parts.len()];
    for (_, range) in rest {
        let sum = sums.next().await?.quantities()?.value;
        let group_by = all.group_by.clone();
        let tolerated = tolerated_error(all.range, range);
        for (group, plan) in blocking(move || sum.tree_plans_by(&group_by, tolerated)).await? {
            let Some(at) = numbers.get(&all.names_of(&group)).copied() else { continue };
            sources[at].samples += plan.amount;
            sources[at].misplaced += plan.amount * plan.error;
            for profiles in plan.parts {
                merges.push(Merge {
                    part: at,
                    is_usual: profiles.range == range && profiles.matcher.is_none(),
                    profiles,
                });
            }
        }
    }
    merges.sort_by_key(|merge| read_order(all, merge));
    Ok((merges, sources))
}

/// A reader decodes shared pages once for consecutive merges that differ only in their service.
fn read_order<'a>(all: &'a Parts, merge: &Merge) -> impl Ord + use<'a> {
    let part = &all.parts[merge.part];
    let TimeRange { from_nanos, to_nanos } = merge.profiles.range;
    (merge.is_usual.then_some((from_nanos, to_nanos, &part.value)), &part.service)
}

fn query_of(all: &Parts, merge: &Merge) -> TreeQuery {
    let mut query = all.wanted.over(merge.profiles.range);
    let part = &all.parts[merge.part];
    let own = all.group_by.iter().zip([&part.service, &part.value]).map(|(name, it)| Matcher::equal(name, it));
    query.select.selector.matchers.extend(own.chain(merge.profiles.matcher.clone()));
    query
}
