//! Reads the counts of requests that belong to some profiles. See ADR 45.
//!
//! Counts divide nothing, because equal code has no constant cost of a request. They answer two questions that the search for
//! causes leaves open: [`mix`] whether a cause is only a busier endpoint, and [`verdict`] whether growth in all functions is load.

mod mix;
mod outliers;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::Sides;
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantityPoint, QuantitySeries, Summary};
use flamestore_model::labels::names::{PROFILE_NAME, PROFILE_TYPE, SERVICE_NAME, SPAN_NAME};
use flamestore_model::marks::Mark;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::profilers::{PROFILER_LABELS, ProfilerKind};
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS};
use flamestore_model::{
    Fault, LabelQuery, LabelSet, Labels, LabelsWanted, Matcher, ProfileType, Select, Selector, TimeRange, requests,
    senders,
};

use crate::quantities::{finished, quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::session::Session;
pub(crate) use mix::ChangedFunction;
pub(crate) use verdict::{Changes, Circumstances, MIN_CHANGE};

/// Counts apply if they cover this part of the profiles.
const MIN_COVERAGE: f64 = 0.9;
/// The counts of a minute arrive from Prometheus within this time after its start.
const MAX_DELAY_MS: i64 = 5 * MINUTE_MS;
/// The largest endpoints are told apart. The others count as one.
const MAX_ENDPOINTS: usize = 1_000;
/// The counts are checked for each minute, or in this many steps of a longer range.
const MAX_STEPS: i64 = 120;

/// The counts that a service has.
#[derive(Debug, Clone)]
pub(crate) struct StoredCounts {
    service: String,
    profile_type: ProfileType,
    label_names: BTreeSet<String>,
    /// A profiler sends the counts with its profiles, so a time without counts had no requests.
    are_of_profiler: bool,
}

/// The requests of some profiles, and their cost, in the time that has both.
#[derive(Debug, Clone)]
pub(crate) struct Traffic {
    /// The profiles of the counted requests. Their selection is wider than asked if the counts lack some labels.
    wanted: CheckedSelect,
    /// Its end is excluded.
    range: TimeRange,
    profiles: Summary,
    /// The requests are one number, as a load test states it.
    pub(crate) is_one_number: bool,
    pub(crate) requests: Rates,
    pub(crate) costs: Rates,
    /// The rates lack these steps, because their counts are wrong.
    left_out: LeftOut,
}

/// Some steps of a range.
#[derive(Debug, Clone, Default)]
struct LeftOut {
    starts_ms: BTreeSet<i64>,
    step_ms: i64,
}

impl LeftOut {
    /// Returns the steps of a series that overlap these steps.
    fn in_steps_of(&self, series: &QuantitySeries, step_ms: i64) -> LeftOut {
        let overlaps =
            |start_ms: &i64| self.starts_ms.range(start_ms - self.step_ms + 1..start_ms + step_ms).next().is_some();
        LeftOut { starts_ms: series.points.iter().map(|point| point.time_ms).filter(overlaps).collect(), step_ms }
    }

    /// Integrates a figure of a series over these steps.
    fn integral(&self, series: &QuantitySeries, figure: fn(&QuantityPoint) -> f64) -> f64 {
        let points = series.points.iter().filter(|point| self.starts_ms.contains(&point.time_ms));
        points.map(|point| figure(point) * point.seconds).sum()
    }

    fn seconds(&self, series: &QuantitySeries) -> f64 {
        self.integral(series, |_| 1.0)
    }
}

/// Rates of all instances together, in a second.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rates {
    total: f64,
    /// Without the work that has no endpoint.
    by_endpoint: BTreeMap<String, f64>,
}

impl Rates {
    /// `seconds` include the steps that are left out.
    fn of(quantities: &Quantities, seconds: f64, left_out: &LeftOut) -> Rates {
        let seconds = seconds - left_out.seconds(&quantities.total);
        let rate = |series: &QuantitySeries| {
            (series.summary.amount - left_out.integral(series, |point| point.value)).max(0.0) / seconds
        };
        let named = quantities.groups.iter().filter_map(|group| Some((endpoint_of(group)?.to_owned(), rate(group))));
        Rates { total: rate(&quantities.total), by_endpoint: named.collect() }
    }

    pub(crate) fn of_endpoint(&self, name: &str) -> f64 {
        self.by_endpoint.get(name).copied().unwrap_or(0.0)
    }
}

impl StoredCounts {
    /// Returns the conditions of a selector that the counts can have.
    fn selector_within(&self, selector: &Selector) -> Selector {
        let is_known = |matcher: &&Matcher| {
            self.label_names.contains(&matcher.name) && !matcher.name.starts_with("__") && matcher.name != SERVICE_NAME
        };
        let matchers = selector.matchers.iter().filter(is_known).cloned().collect();
        Selector { matchers }.and(Matcher::equal(SERVICE_NAME, &self.service))
    }
}

impl Session {
    /// Returns the counts that a service has in a range, whose end is excluded.
    pub(crate) async fn stored_counts(&self, service: &str, range: TimeRange) -> Result<Option<StoredCounts>, Fault> {
        let matchers = vec![Matcher::equal(SERVICE_NAME, service), Matcher::equal(PROFILE_NAME, requests::NAME)];
        let select = Select { selector: Selector { matchers }, ..Select::everything(without_end(range)) };
        let wanted = LabelsWanted::Of([PROFILE_TYPE].into_iter().chain(PROFILER_LABELS).map(str::to_owned).collect());
        let sources =
            Vec::from_iter(self.labels(LabelQuery { select: select.clone(), wanted }).await?.iter().map(labels_of));
        let are_of_profiler = sources.iter().any(|labels| ProfilerKind::of(labels) == ProfilerKind::Datadog);
        let types = sources.iter().filter_map(|labels| ProfileType::parse(labels.get(PROFILE_TYPE)?).ok());
        let Some(profile_type) = types.filter(|one| REQUESTS.includes(one)).max() else { return Ok(None) };
        let names = self.labels(LabelQuery { select, wanted: LabelsWanted::Names }).await?;
        let label_names = names.iter().flatten().map(|label| label.name.to_string()).collect();
        Ok(Some(StoredCounts { service: service.to_owned(), profile_type, label_names, are_of_profiler }))
    }

    /// Returns `None` unless the counts cover the profiles, and hardly any others.
    pub(crate) async fn traffic(
        &self,
        counts: &StoredCounts,
        asked: &CheckedSelect,
        range: TimeRange,
    ) -> Result<Option<Traffic>, Fault> {
        self.traffic_within(counts, asked, range, None).await
    }

    /// A part of a range takes the wrong steps from the `whole_range`, because they can be most of the part.
    async fn traffic_within(
        &self,
        counts: &StoredCounts,
        asked: &CheckedSelect,
        range: TimeRange,
        whole_range: Option<&LeftOut>,
    ) -> Result<Option<Traffic>, Fault> {
        if asked.has_ids() || !asked.stacks.wants_all() {
            return Ok(None);
        }
        let whole = self.summary_of(asked, range).await?;
        let selector = counts.selector_within(&asked.selector);
        let counted = CheckedSelect::new(counts.profile_type.clone(), selector.clone());
        let profiled = time_of(&whole).cut(range);
        let steps = MinuteSteps::over(profiled);
        let requests = self.by_endpoint(&counted, profiled, steps).await?;
        let mut of_requests = requests.total.summary;
        if counts.are_of_profiler {
            of_requests = Summary { amount: of_requests.amount, profiles: of_requests.profiles, ..whole };
        }
        let awaited_ms = whole.last_ms - of_requests.last_ms.max(self.limits.now_ms - MAX_DELAY_MS);
        let due_seconds = whole.covered_seconds - awaited_ms.max(0) as f64 / 1e3;
        if of_requests.amount <= 0.0 || of_requests.covered_seconds < MIN_COVERAGE * due_seconds {
            return Ok(None);
        }

        let range = time_of(&of_requests).cut(range);
        let wanted = CheckedSelect { selector, ..asked.clone() };
        let (costs, own) = futures::try_join!(self.by_endpoint(&wanted, range, steps), self.summary_of(asked, range))?;
        let mut profiles = costs.total.summary;
        let is_covered = profiles.amount > 0.0 && own.amount >= MIN_COVERAGE * profiles.amount;
        let left_out = match whole_range {
            Some(known) => known.in_steps_of(&requests.total, steps.step_ms),
            None if verdict::is_work(&wanted.profile_type) => {
                LeftOut { starts_ms: outliers::wrong_steps(&requests, &costs), step_ms: steps.step_ms }
            }
            None => LeftOut::default(),
        };
        let kept_seconds = profiles.covered_seconds - left_out.seconds(&costs.total);
        if !left_out.starts_ms.is_empty() {
            // Several endpoints can each be wrong in other steps. Too few steps then remain to stand for the range.
            let min_seconds = if whole_range.is_some() { 1.0 } else { profiles.covered_seconds / 3.0 };
            if kept_seconds < min_seconds {
                return Ok(None);
            }
            let left_out_seconds = left_out.integral(&costs.total, |point| point.instances);
            profiles.instances = (profiles.profiled_seconds - left_out_seconds) / kept_seconds;
        }
        let requests = Rates::of(&requests, of_requests.covered_seconds, &left_out);
        // A number for more than an hour is stored in parts.
        let max_parts = (of_requests.covered_seconds / 3600.0).ceil();
        let is_one_number = of_requests.profiles as f64 <= max_parts && requests.by_endpoint.is_empty();
        let costs = Rates::of(&costs, profiles.covered_seconds, &left_out);
        Ok(is_covered.then_some(Traffic { wanted, range, profiles, is_one_number, requests, costs, left_out }))
    }

    /// Returns `None` unless the counts cover both sides, and their profiles are exact enough for a verdict.
    pub(crate) async fn traffic_of_sides(
        &self,
        counts: Sides<&StoredCounts>,
        wanted: Sides<&CheckedSelect>,
        ranges: Sides<TimeRange>,
    ) -> Result<Option<Sides<Traffic>>, Fault> {
        let (before, after) = futures::try_join!(
            Box::pin(self.traffic(counts.before, wanted.before, ranges.before)),
            Box::pin(self.traffic(counts.after, wanted.after, ranges.after)),
        )?;
        let is_exact = |side: &Traffic| side.profiles.marks.iter().all(|mark| mark != Mark::ROUGH_ENDPOINTS);
        Ok(before.filter(is_exact).zip(after.filter(is_exact)).map(|(before, after)| Sides { before, after }))
    }

    async fn summary_of(&self, wanted: &CheckedSelect, range: TimeRange) -> Result<Summary, Fault> {
        Ok(self.read_quantities(wanted, range, range, QuantityOptions::default()).await?.total.summary)
    }

    async fn by_endpoint(
        &self,
        wanted: &CheckedSelect,
        range: TimeRange,
        steps: MinuteSteps,
    ) -> Result<Quantities, Fault> {
        let options = QuantityOptions {
            step_ms: Some(steps.step_ms),
            group_by: vec![SPAN_NAME.to_owned()],
            limit: MAX_ENDPOINTS,
            ..QuantityOptions::default()
        };
        self.read_quantities(wanted, steps.range, range, options).await
    }

    async fn read_quantities(
        &self,
        wanted: &CheckedSelect,
        of_steps: TimeRange,
        range: TimeRange,
        options: QuantityOptions,
    ) -> Result<Quantities, Fault> {
        let readable = (range.from_nanos < range.to_nanos).then_some(range);
        finished(self.read(Query::Quantities(quantity_query(wanted, of_steps, readable, options))).await?).await
    }
}

/// Steps that begin at whole minutes, as the counts of Prometheus do.
#[derive(Clone, Copy)]
struct MinuteSteps {
    range: TimeRange,
    step_ms: i64,
}

impl MinuteSteps {
    fn over(range: TimeRange) -> Self {
        if range.from_nanos >= range.to_nanos {
            return MinuteSteps { range: TimeRange::from_millis(0, MINUTE_MS), step_ms: MINUTE_MS };
        }
        let minute_nanos = MINUTE_MS * MILLISECOND_NANOS;
        let range = TimeRange { from_nanos: range.from_nanos - range.from_nanos.rem_euclid(minute_nanos), ..range };
        let minutes = (range.to_nanos - range.from_nanos - 1) / (MAX_STEPS * minute_nanos) + 1;
        MinuteSteps { range, step_ms: minutes * MINUTE_MS }
    }
}

/// Returns whether some series are of a runtime that costs more for many minutes after its start.
pub(crate) fn warms_up_slowly(series: &[LabelSet]) -> bool {
    series.first().is_some_and(|set| senders::warms_up_slowly(&labels_of(set)))
}

fn labels_of(set: &LabelSet) -> Labels {
    Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)))
}

/// Returns `None` for the work that has no endpoint.
fn endpoint_of(group: &QuantitySeries) -> Option<&str> {
    group.labels.first().map(|(_, name)| name.as_str()).filter(|name| !name.is_empty())
}

fn time_of(summary: &Summary) -> TimeRange {
    TimeRange { from_nanos: summary.first_ms * MILLISECOND_NANOS, to_nanos: summary.last_ms * MILLISECOND_NANOS }
}

impl Traffic {
    /// Returns the requests of all instances in a second.
    pub(crate) fn rate(&self) -> f64 {
        self.requests.total
    }

    /// Returns the number of minutes that the rates lack, because their counts are wrong.
    pub(crate) fn left_out_minutes(&self) -> u64 {
        self.left_out.starts_ms.len() as u64 * (self.left_out.step_ms / MINUTE_MS) as u64
    }

    /// Returns the number of all requests.
    pub(crate) fn number(&self) -> f64 {
        self.rate() * self.profiles.covered_seconds
    }

    fn cost_of_each(&self) -> f64 {
        self.costs.total / self.rate()
    }

    /// Returns the mean cost of the requests of the other endpoints.
    fn cost_of_each_beside(&self, endpoint: &str) -> f64 {
        let others = |rates: &Rates| rates.by_endpoint.values().sum::<f64>() - rates.of_endpoint(endpoint);
        others(&self.costs) / others(&self.requests)
    }

    /// Returns the part of the cost within spans whose endpoints have counts.
    fn counted_part(&self) -> f64 {
        let costs = &self.costs.by_endpoint;
        let counted = costs.iter().filter(|(name, _)| self.requests.of_endpoint(name) > 0.0);
        counted.map(|(_, cost)| cost).sum::<f64>() / costs.values().sum::<f64>().max(f64::MIN_POSITIVE)
    }

    /// Returns `None` unless the counts and the profiles both have the endpoint.
    pub(crate) fn cost_of_each_in(&self, endpoint: &str) -> Option<f64> {
        let cost = self.costs.of_endpoint(endpoint) / self.requests.of_endpoint(endpoint);
        cost.is_normal().then_some(cost)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Ten minutes of some instances. An endpoint has its requests and its cost. The empty one is the work outside of them.
    pub(super) fn traffic(instances: f64, endpoints: &[(&str, f64, f64)]) -> Traffic {
        let rates = |value: fn(&(&str, f64, f64)) -> f64| Rates {
            total: endpoints.iter().map(value).sum(),
            by_endpoint: endpoints.iter().filter(|it| !it.0.is_empty()).map(|it| (it.0.into(), value(it))).collect(),
        };
        let profile_type = ProfileType::parse("process_cpu:cpu:nanoseconds:cpu:nanoseconds").unwrap();
        Traffic {
            wanted: CheckedSelect::new(profile_type, Selector::default()),
            range: TimeRange::EMPTY,
            profiles: Summary { instances, covered_seconds: 600.0, ..Summary::default() },
            is_one_number: false,
            requests: rates(|it| it.1),
            costs: rates(|it| it.2),
            left_out: LeftOut::default(),
        }
    }

    #[test]
    fn counts_get_only_the_conditions_on_their_own_labels() {
        let counts = StoredCounts {
            service: "shop".into(),
            profile_type: ProfileType::default(),
            label_names: ["__name__", "service_name", "version"].map(str::to_owned).into(),
            are_of_profiler: false,
        };
        let asked = Selector::parse(r#"{__name__="process_cpu",service_name=~"sh.*",version="2",pod="a"}"#).unwrap();
        let expected = Selector::parse(r#"{service_name="shop",version="2"}"#).unwrap();
        assert!(counts.selector_within(&asked).has_conditions_of(&expected));
    }
}
