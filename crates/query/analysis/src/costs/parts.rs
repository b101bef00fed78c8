//! Reads the cost of each service, or of each of its label values.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{QuantityQuery, Query};
use flamestore_flamegraph::group::LabelList;
use flamestore_flamegraph::quantity::{QuantityKind, QuantityOptions, QuantitySeries, is_short_run};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::measure::{Gauge, is_estimate};
use flamestore_model::short_types::StoredTypes;
use flamestore_model::{Fault, ProfileType, TimeRange};
use flamestore_plan::{CountedPart, Session, finished};
use flamestore_report::costs::CostReport;
use flamestore_report::regressions::CORES;
use flamestore_report::wording::cost_unit;
use foldhash::HashMap;

use super::CostsRequest;
use super::rows::Side;
use crate::known_time::{DataTimes, known_seconds};
use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::types::{Counted, count_profilers};

/// A report is marked if its services, weighted by their costs, have data for less of the time.
const MIN_COVERAGE: f64 = 0.9;

/// The profiles of one service with one value of the label.
pub(super) struct Part {
    pub(super) service: String,
    pub(super) value: String,
    /// The mean over the known part of the range, in the unit of the report.
    pub(super) cost: f64,
    pub(super) measured_share: f64,
    pub(super) covered_seconds: f64,
    /// The mean time that an instance has for each profile.
    pub(super) profile_seconds: f64,
    pub(super) marks: Marks,
    /// The start and the end of its data.
    pub(super) first_ms: i64,
    pub(super) last_ms: i64,
}

/// The parts of one profile type in one range.
pub(super) struct Parts {
    pub(super) side: Side,
    pub(super) wanted: CheckedSelect,
    /// Its end is included.
    pub(super) range: TimeRange,
    /// The service, and the label of the rows if there is one.
    pub(super) group_by: Vec<String>,
    pub(super) parts: Vec<Part>,
}

fn unit_of(profile_type: &ProfileType) -> &'static str {
    cost_unit(Gauge::of_type(profile_type)).1
}

/// Sets the running time of each row whose label value has data in only a part of the time.
pub(super) fn set_running_times(report: &mut CostReport, all: &[Arc<Parts>]) {
    let mut by_value: HashMap<&str, Vec<&Part>> = HashMap::default();
    for part in all.iter().filter(|of_type| of_type.side == Side::First).flat_map(|of_type| &of_type.parts) {
        by_value.entry(&part.value).or_default().push(part);
    }
    for row in report.rows.iter_mut().filter(|row| !row.is_short_run) {
        let seconds = by_value.get_mut(&*row.name).and_then(|parts| running_seconds(parts));
        row.running_seconds = seconds.filter(|seconds| *seconds > 0.0 && *seconds < MIN_COVERAGE * report.seconds);
    }
}

/// Returns the time in which any of the parts ran. It is unknown if there are several, and one has gaps.
fn running_seconds(parts: &mut [&Part]) -> Option<f64> {
    if let [only] = parts {
        return Some(only.covered_seconds);
    }
    parts.sort_by_key(|part| part.first_ms);
    let mut running_ms = 0;
    let mut end_ms = i64::MIN;
    for part in parts {
        if part.covered_seconds * 1e3 < MIN_COVERAGE * (part.last_ms - part.first_ms) as f64 {
            return None;
        }
        running_ms += (part.last_ms - part.first_ms.max(end_ms)).max(0);
        end_ms = end_ms.max(part.last_ms);
    }
    Some(running_ms as f64 / 1e3)
}

/// Returns a report without rows, and the parts that count. `stored` has the types of the range.
pub(super) async fn cost_parts(
    session: &Session,
    request: &CostsRequest,
    side: Side,
    range: Option<TimeRange>,
    stored: &StoredTypes,
    unit: &str,
) -> Result<(CostReport, Vec<Parts>), Fault> {
    let CostsRequest { profile_type: wanted, selector, .. } = request;
    let best = wanted.among(&stored.all())?;
    let mut report = CostReport { unit: unit.to_owned(), ..CostReport::default() };
    let Some(asked) = range else { return Ok((report, Vec::new())) };
    let Counted { parts, left_out } =
        count_profilers(session, wanted, stored, selector, asked, &|other| unit_of(other) == unit).await?;
    report.left_out = left_out;

    let range = without_end(asked);
    let group_by: Vec<String> = [SERVICE_NAME].into_iter().chain(request.rows.label()).map(str::to_owned).collect();
    let mut all = Vec::new();
    for part in parts {
        let mut wanted = CheckedSelect::new(part.profile_type, selector.clone());
        wanted.selector.matchers.extend(part.services.matchers);
        all.push(Parts { side, wanted, range: range.cut(part.range), group_by: group_by.clone(), parts: Vec::new() });
    }
    let Some(data) = measure_parts(session, &mut all).await? else { return Ok((report, Vec::new())) };
    let mut all = by_profiler(session, all).await?;
    all.retain(|of_type| !of_type.parts.is_empty());

    report.is_short_run = request.reads_as_amount(QuantityKind::of(&best), data.first_ms, data.last_ms);
    let range_seconds = request.until_ms.saturating_sub(request.from_ms) as f64 / 1e3;
    let fits_range = request.has_default_range && is_short_run(data.first_ms, data.last_ms, range_seconds);
    report.seconds = match fits_range {
        true => data.seconds(),
        false => known_seconds(session, range, data).await?,
    };
    let mut measured_total = 0.0;
    let mut covered_total = 0.0;
    for part in all.iter_mut().flat_map(|of_type| &mut of_type.parts) {
        part.cost /= report.seconds;
        report.total += part.cost;
        measured_total += part.cost * part.measured_share;
        covered_total += part.cost * (part.covered_seconds / report.seconds).min(1.0);
        report.marks |= part.marks;
    }
    if !report.is_short_run && covered_total < MIN_COVERAGE * report.total {
        report.marks.insert(Mark::PART_OF_RANGE);
    }
    let has_estimate = all.iter().flat_map(|of_type| &of_type.parts).any(|part| is_estimate(part.measured_share));
    report.measured_total = has_estimate.then_some(measured_total);
    let types: BTreeSet<&ProfileType> = all.iter().map(|of_type| &of_type.wanted.profile_type).collect();
    report.profile_types = types.into_iter().map(ToString::to_string).collect();
    Ok((report, all))
}

/// Divides the parts that were measured without some profiles, because summaries have the functions of all.
async fn by_profiler(session: &Session, measured: Vec<Parts>) -> Result<Vec<Parts>, Fault> {
    let mut divisions = Vec::new();
    for of_type in &measured {
        divisions.push(session.division_of(of_type.wanted.over(of_type.range).select).await?);
    }
    let mut all = Vec::new();
    for (of_type, division) in measured.into_iter().zip(divisions) {
        if division.is_empty() {
            all.push(of_type);
            continue;
        }
        let mut divided = Vec::new();
        for CountedPart { part, .. } in division.iter() {
            let mut wanted = of_type.wanted.clone();
            wanted.selector.matchers.extend(part.services.matchers.iter().cloned());
            let range = of_type.range.cut(part.range);
            divided.push(Parts {
                side: of_type.side,
                wanted,
                range,
                group_by: of_type.group_by.clone(),
                parts: Vec::new(),
            });
        }
        measure_parts(session, &mut divided).await?;
        let numbers = of_type.numbers();
        for (of_profiler, counted) in divided.iter_mut().zip(division.iter()) {
            for part in &mut of_profiler.parts {
                part.marks.set(Mark::TWO_PROFILERS, counted.is_guess);
                // The other profiler has the rest of the time.
                if let Some(at) = numbers.get(&(&*part.service, &*part.value)) {
                    part.covered_seconds = of_type.parts[*at].covered_seconds;
                }
            }
        }
        all.extend(divided);
    }
    Ok(all)
}

/// Fills in the parts, with amounts as their costs. Returns the times of their data.
async fn measure_parts(session: &Session, all: &mut [Parts]) -> Result<Option<DataTimes>, Fault> {
    let queries: Vec<Query> = all.iter().map(|of_type| Query::Quantities(of_type.query(of_type.range))).collect();
    let mut results = session.read_all(&queries);
    let mut times = Vec::new();
    for of_type in all {
        let quantities = finished(results.next().await?).await?;
        times.extend(DataTimes::of(&quantities));
        let groups = quantities.groups.iter().filter(|group| group.summary.amount > 0.0);
        of_type.parts = groups.map(|group| of_type.part(group)).collect();
    }
    Ok(times.into_iter().reduce(DataTimes::span))
}

impl CostsRequest {
    /// Returns the unit of the report, given the types of its first range.
    pub(super) fn unit_among(&self, stored: &StoredTypes) -> Result<&'static str, Fault> {
        let best = self.profile_type.among(&stored.all())?;
        Ok(if self.profile_type.is_cpu() { CORES } else { unit_of(&best) })
    }

    /// Returns whether data of this length is shown as an amount, and not as a rate.
    pub(super) fn reads_as_amount(&self, kind: QuantityKind, first_ms: i64, last_ms: i64) -> bool {
        let range_seconds = self.until_ms.saturating_sub(self.from_ms) as f64 / 1e3;
        kind == QuantityKind::Rate && is_short_run(first_ms, last_ms, range_seconds)
    }
}

impl Parts {
    /// Asks for the amounts of the parts in a range, whose end is included.
    pub(super) fn query(&self, range: TimeRange) -> QuantityQuery {
        let options = QuantityOptions { group_by: self.group_by.clone(), ..QuantityOptions::default() };
        let with_end = TimeRange { to_nanos: range.to_nanos.saturating_add(1), ..range };
        quantity_query(&self.wanted, with_end, (!range.is_empty()).then_some(with_end), options)
    }

    /// Returns the index of each part by its service and value.
    pub(super) fn numbers(&self) -> HashMap<(&str, &str), usize> {
        self.parts.iter().map(|part| (&*part.service, &*part.value)).zip(0..).collect()
    }

    /// Returns the service of a group, and its value of the label of the rows.
    pub(super) fn names_of<'a>(&self, group: &'a LabelList) -> (&'a str, &'a str) {
        let value = |name: &String| group.iter().find(|label| label.0 == *name).map_or("", |label| &label.1);
        (value(&self.group_by[0]), value(&self.group_by[self.group_by.len() - 1]))
    }

    fn part(&self, QuantitySeries { labels, summary, .. }: &QuantitySeries) -> Part {
        let (service, value) = self.names_of(labels);
        let (scale, _) = cost_unit(Gauge::of_type(&self.wanted.profile_type));
        Part {
            service: service.to_owned(),
            value: value.to_owned(),
            cost: summary.amount * scale,
            measured_share: summary.measured_share(),
            covered_seconds: summary.covered_seconds,
            profile_seconds: summary.profiled_seconds / summary.profiles.max(1) as f64,
            marks: summary.marks,
            first_ms: summary.first_ms,
            last_ms: summary.last_ms,
        }
    }
}
