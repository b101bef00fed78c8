//! Handles `/api/v1/advice`: well-known waste, which needs no baseline. See docs/using/advice.md.
//!
//! [`rules`] has the functions that show waste. Their costs in all services come from [`answer_costs`](crate::costs::answer_costs), and so from summaries.
//! Only the services in which these are large enough are suspects. [`stacks`] reads some slices of their time, and finds the
//! callers and the work that lasts.

mod rules;
mod stacks;

use std::collections::BTreeMap;

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{QuantityOptions, Summary};
use flamestore_flamegraph::{LibraryTotals, Tree};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, FaultId, Matcher, QueryText, Selector, TimeRange, TypeWanted};
use flamestore_plan::{MAX_MERGES, Session, finished, with_origins};
use flamestore_report::advice::{Advice, AdviceReport};
use flamestore_report::costs::{CostRow, RowCost};
use flamestore_report::regressions::CORES;
use flamestore_tasks::blocking;
use futures::{FutureExt, StreamExt};
use serde::{Deserialize, Serialize};

use crate::costs::{CostsRequest, cost_reports};
use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::types::{TypesRequest, answer_types};
pub use rules::GARBAGE_COLLECTION;
use rules::{RULES, UNKNOWN_CODE, WITHOUT_CODE};
pub(crate) use rules::{Remedy, has_rules, remedy_of, rule_of};
pub(crate) use stacks::amounts_by_rule;
use stacks::{Slice, Waste, largest_own_code, lasting_waste};

/// The rows of costs with a service as their name, and the id of a rule as their library. No label can have this name.
pub(crate) const BY_WASTE: &str = "(waste)";
/// Maximum number of services whose stacks are read. Those with the most waste are.
const MAX_SUSPECTS: usize = 30;
/// Maximum number of rows of costs that are screened.
const MAX_ROWS: usize = 100_000;
/// The number of slices of the time of a service, and the longest one that is read whole.
const SLICES: i64 = 6;
const MAX_SLICE_MS: i64 = 30 * 60_000;
/// Shorter data may all be start-up work.
const MIN_DATA_MS: i64 = 60_000;
/// Waste is negligible below both of these: for each instance, and for all together. The uploads of a profiler, whose stacks
/// may not show it, are a large share only of a nearly idle process.
const MIN_INSTANCE_CORES: f64 = 0.002;
const MIN_SERVICE_CORES: f64 = 0.1;
/// With a larger part of its time in code of unknown origin, a service gets no all-clear.
const MAX_UNKNOWN_SHARE: f64 = 0.2;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct AdviceRequest {
    /// Has the selection and the range.
    costs: CostsRequest,
    limit: usize,
    /// Judges the profiles of a service together, however few they are. Work of its start then counts too.
    #[serde(default)]
    pub is_whole: bool,
}

impl AdviceRequest {
    pub fn new(query: QueryText, from_ms: i64, until_ms: i64, limit: usize) -> Self {
        let profile_type = match query.profile_type {
            TypeWanted::Unsaid => TypeWanted::Short("cpu".to_owned()),
            named => named,
        };
        let query = QueryText { profile_type, ..query };
        // Exact ends would need the samples of each service of a large fleet.
        let costs = CostsRequest {
            may_estimate: true,
            sorts_by_total: true,
            limit: MAX_ROWS,
            ..CostsRequest::new(query, from_ms, until_ms)
        };
        AdviceRequest { costs, limit, is_whole: false }
    }

    fn costs_by(&self, by: &str) -> CostsRequest {
        let mut request = self.costs.clone();
        by.clone_into(&mut request.rows.by);
        request
    }
}

pub(crate) async fn answer_advice(session: &Session, request: AdviceRequest) -> Result<AdviceReport, Fault> {
    let [waste, costs] = cost_reports(session, [request.costs_by(BY_WASTE), request.costs_by("service")]).await?;
    if waste.unit != CORES {
        return Err(Fault::invalid(format!(
            "advice is about CPU time, but the query has {}: omit its type",
            waste.unit
        )));
    }
    let services: BTreeMap<&str, &CostRow> = costs.rows.iter().map(|row| (&*row.name, row)).collect();
    let CostsRequest { from_ms, until_ms, offset_ms, .. } = request.costs;
    let mut report = AdviceReport {
        from_ms: from_ms.saturating_sub(offset_ms),
        until_ms: until_ms.saturating_sub(offset_ms),
        services: costs.matched,
        ..AdviceReport::default()
    };
    let uncounted = costs.left_out.iter().flat_map(|left_out| &left_out.services);
    report.not_judged.extend(uncounted.filter(|name| !services.contains_key(&***name)).cloned());
    let is_short = |row: &&CostRow| !request.is_whole && (row.is_short_run || costs.seconds * 1e3 < MIN_DATA_MS as f64);
    report.not_judged.extend(costs.rows.iter().filter(is_short).map(|row| row.name.clone()));

    let range =
        session.limits.checked(from_ms, until_ms)?.and_then(|range| session.limits.moved_back(range, offset_ms));
    let without_code = rows_of(WITHOUT_CODE, &waste.rows);
    let suspects = suspects(&waste.rows, &without_code, &services);
    let mut reads = Vec::new();
    if let Some(range) = range {
        for service in suspects.iter().take(MAX_SUSPECTS) {
            reads.push(advice_for(session, service, &request, range).boxed());
        }
    }
    let mut answers = futures::stream::iter(reads).buffered(MAX_MERGES);
    for service in suspects {
        let Some(answer) = answers.next().await else {
            report.skipped.push(service.name.clone());
            continue;
        };
        match answer {
            Ok(Some(items)) => report.advice.extend(items),
            Ok(None) => report.not_judged.push(service.name.clone()),
            Err(fault) if fault.id == FaultId::MergeTooLarge => report.skipped.push(service.name.clone()),
            Err(fault) => return Err(fault),
        }
    }
    report.not_judged.sort_unstable();
    report.not_judged.dedup();
    let unknown = rows_of(UNKNOWN_CODE, &waste.rows);
    for CostRow { name, cost, .. } in &costs.rows {
        if report.not_judged.binary_search(name).is_ok() || report.skipped.contains(name) {
            continue;
        }
        let with_code = cost.total - without_code.get(&**name).map_or(0.0, |it| it.total);
        if unknown.get(&**name).is_some_and(|it| it.own > MAX_UNKNOWN_SHARE * with_code) {
            report.with_unknown_code.push(name.clone());
        } else {
            report.judged += 1;
        }
    }
    report.advice.sort_by(|a, b| b.cost.total_cmp(&a.cost));
    report.matched = report.advice.len();
    report.advice.truncate(request.limit);
    Ok(report)
}

/// Returns `None` if the service has too few profiles.
async fn advice_for(
    session: &Session,
    service: &CostRow,
    AdviceRequest { costs: request, is_whole, .. }: &AdviceRequest,
    range: TimeRange,
) -> Result<Option<Vec<Advice>>, Fault> {
    let selector = request.selector.clone();
    let of_service = Matcher::equal(SERVICE_NAME, &service.name);
    let selector = if selector.matchers.contains(&of_service) { selector } else { selector.and(of_service) };
    let wanted = select_type(session, request.profile_type.clone(), &selector, range).await?;
    let Gauge::Cores(unit_seconds) = Gauge::of_type(&wanted.profile_type) else { return Ok(None) };
    // Only summaries remain of older times, and they have no stacks.
    let from_nanos = range.from_nanos.max(session.limits.profiles_from_ms().saturating_mul(1_000_000));
    let readable = TimeRange { from_nanos, ..range };
    if readable.is_empty() {
        return Ok(None);
    }
    let data = quantity_query(&wanted, readable, Some(readable), QuantityOptions::default());
    let data = finished(session.read(Query::Quantities(data)).await?).await?.total.summary;
    let ranges = if *is_whole { vec![readable] } else { slices(&data) };
    let mut slices = Vec::new();
    each_tree(session, &wanted, &ranges, &service.name, Slice::of, |slice| slices.push(slice)).await?;
    let Some(found) = lasting_waste(&slices, unit_seconds, *is_whole) else { return Ok(None) };

    let is_sampled = readable != range || (!is_whole && data.last_ms - data.first_ms > SLICES * MAX_SLICE_MS);
    let mut items = Vec::new();
    for Waste { rule, function, pattern, caller, other_callers, share } in found {
        if share * data.per_instance * unit_seconds < MIN_INSTANCE_CORES
            && share * data.mean * unit_seconds < MIN_SERVICE_CORES
        {
            continue;
        }
        let stacks_with =
            [Some(function.clone()), caller.clone().filter(|_| other_callers == 0)].into_iter().flatten().collect();
        let is_collection = rule.id == GARBAGE_COLLECTION;
        items.push(Advice {
            service: service.name.clone(),
            rule: rule.id.to_owned(),
            title: rule.title.to_owned(),
            function,
            caller: if is_collection {
                read_allocator(session, &selector, &service.name, &ranges).await?
            } else {
                caller
            },
            other_callers,
            cost: share * service.cost.total,
            cost_while_running: share * data.mean * unit_seconds,
            share,
            is_estimate: service.is_estimate || is_sampled,
            remedy: rule.remedy.to_owned(),
            profile_type: wanted.profile_type.to_string(),
            query: format!("{}{selector}", wanted.profile_type),
            stacks_with,
            function_pattern: pattern,
            link: String::new(),
        });
    }
    Ok(Some(items))
}

/// Returns the own code that allocates most in the last slice, if the service sends allocations.
async fn read_allocator(
    session: &Session,
    selector: &Selector,
    service: &str,
    slices: &[TimeRange],
) -> Result<Option<String>, Fault> {
    let Some(last) = slices.last() else { return Ok(None) };
    let wanted = select_type(session, TypeWanted::Short("alloc_space".to_owned()), selector, *last).await?;
    let mut allocator = None;
    if matches!(Gauge::of_type(&wanted.profile_type), Gauge::Rate(Measure::Bytes(_))) {
        each_tree(session, &wanted, &[*last], service, largest_own_code, |found| allocator = found).await?;
    }
    Ok(allocator)
}

async fn select_type(
    session: &Session,
    wanted: TypeWanted,
    selector: &Selector,
    range: TimeRange,
) -> Result<CheckedSelect, Fault> {
    let chosen =
        answer_types(session, TypesRequest { wanted, selector: selector.clone(), range: Some(range), shown: None })
            .await?;
    Ok(CheckedSelect { type_parts: chosen.parts, ..CheckedSelect::new(chosen.profile_type, selector.clone()) })
}

/// Reads the tree of each range with its origins, and reduces it at once.
async fn each_tree<T: Send + 'static>(
    session: &Session,
    wanted: &CheckedSelect,
    ranges: &[TimeRange],
    service: &str,
    reduce: fn(Tree) -> T,
    mut each: impl FnMut(T),
) -> Result<(), Fault> {
    let queries = Vec::from_iter(ranges.iter().map(|range| with_origins(wanted.over(*range))));
    let mut trees = session.read_all(&queries);
    for _ in ranges {
        let tree = trees.next_with_origins(service, LibraryTotals::default()).await?;
        each(blocking(move || reduce(tree)).await?);
    }
    Ok(())
}

/// Returns the cost of one rule in each service.
fn rows_of<'a>(rule: &str, waste: &'a [CostRow]) -> BTreeMap<&'a str, RowCost> {
    waste.iter().filter(|row| row.library.as_deref() == Some(rule)).map(|row| (&*row.name, row.cost)).collect()
}

/// Returns the services in which the functions of some rule are large enough, in the order of `waste`.
fn suspects<'a>(
    waste: &[CostRow],
    without_code: &BTreeMap<&str, RowCost>,
    services: &BTreeMap<&str, &'a CostRow>,
) -> Vec<&'a CostRow> {
    let mut left = services.clone();
    let take = |row: &CostRow| {
        let rule = RULES.iter().find(|rule| Some(rule.id) == row.library.as_deref())?;
        let total = left.get(&*row.name)?.cost.total;
        let is_large = row.cost.total >= rule.min_value(total, without_code.get(&*row.name).map_or(0.0, |it| it.total));
        is_large.then(|| left.remove(&*row.name))?
    };
    waste.iter().filter_map(take).collect()
}

/// Returns the ranges to read, whose ends are included. They divide the time that has data.
fn slices(data: &Summary) -> Vec<TimeRange> {
    let length_ms = data.last_ms.saturating_sub(data.first_ms);
    let limit = |n: i64| data.first_ms + length_ms / SLICES * n + if n == SLICES { length_ms % SLICES } else { 0 };
    let slice = |n: i64| without_end(part_to_read(limit(n), limit(n + 1)));
    (0..SLICES).filter(|_| length_ms >= MIN_DATA_MS).map(slice).collect()
}

/// A compacted day has the tree of each whole hour.
fn part_to_read(from_ms: i64, until_ms: i64) -> TimeRange {
    if until_ms - from_ms < 2 * HOUR_MS {
        return TimeRange::from_millis(from_ms.max(until_ms - MAX_SLICE_MS), until_ms);
    }
    let end_ms = until_ms - until_ms.rem_euclid(HOUR_MS);
    TimeRange::from_millis(end_ms - HOUR_MS, end_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_sampled_in_whole_hours() {
        let day = Summary { first_ms: 7, last_ms: 24 * HOUR_MS + 7, ..Summary::default() };
        let hour = |n: i64| without_end(TimeRange::from_millis(n * HOUR_MS, (n + 1) * HOUR_MS));
        assert_eq!(slices(&day), [3, 7, 11, 15, 19, 23].map(hour));
    }
}
