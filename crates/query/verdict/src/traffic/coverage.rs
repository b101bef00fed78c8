//! Joins the counts of requests with the profiles that they belong to. The counts apply only if
//!
//! - they cover nearly all the time of the profiles,
//! - they count hardly any other profiles, as they would if they lacked a label of the selection, and
//! - enough steps remain without those whose counts are wrong.

use std::collections::BTreeSet;

use flamestore_flamegraph::quantity::{Quantities, QuantityPoint, QuantitySeries, Summary};
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{ProfileType, TimeRange};

use super::{Rates, Traffic, endpoint_of, is_work, outliers};

/// Counts must cover this part of the time, and the selection this part of the counted cost. Counts that began in the middle of
/// the range do not apply, and neither do those of two versions for one of them.
const MIN_COVERAGE: f64 = 0.9;
/// The counts of a minute arrive from Prometheus within this time after its start. Until then, they are not missing.
const MAX_DELAY_MS: i64 = 5 * MINUTE_MS;
/// Several endpoints can each be wrong in other steps. If less than this part of the time remains, it cannot stand for the range.
const MIN_KEPT_PART: f64 = 1.0 / 3.0;
/// A stated number of requests for a longer time is stored in parts of this length.
const STATED_PART_SECONDS: f64 = 3600.0;

/// The counts of a selection and its profiles. Both have the same steps, and are grouped by endpoint.
pub struct CountsAndCosts<'a> {
    pub profile_type: &'a ProfileType,
    /// The time that has both. Its end is excluded.
    pub range: TimeRange,
    pub step_ms: i64,
    pub requests: &'a Quantities,
    /// The result of [`covering_counts`].
    pub counted: Summary,
    /// The profiles of the counted requests. They are more than were selected if the counts lack some labels.
    pub costs: &'a Quantities,
    /// The amount of the selected profiles.
    pub selected_amount: f64,
}

/// Some steps of a range.
#[derive(Debug, Clone, Default)]
pub(super) struct LeftOut {
    starts_ms: BTreeSet<i64>,
    step_ms: i64,
}

/// Returns the summary of some counts, if they cover the time of the profiles. If a profiler sends the counts with its profiles,
/// a time without counts had no requests, so they cover all of it.
pub fn covering_counts(counts: Summary, profiles: Summary, are_of_profiler: bool, now_ms: i64) -> Option<Summary> {
    let mut counts = counts;
    if are_of_profiler {
        counts = Summary { amount: counts.amount, profiles: counts.profiles, ..profiles };
    }
    let awaited_ms = profiles.last_ms - counts.last_ms.max(now_ms - MAX_DELAY_MS);
    let due_seconds = profiles.covered_seconds - awaited_ms.max(0) as f64 / 1e3;
    if counts.amount <= 0.0 || counts.covered_seconds < MIN_COVERAGE * due_seconds {
        return None;
    }
    Some(counts)
}

impl CountsAndCosts<'_> {
    /// Returns `None` unless the counts apply. A part of a range takes the wrong steps from the traffic of the `whole` range,
    /// because they can be most of the part.
    pub fn traffic(&self, whole: Option<&Traffic>) -> Option<Traffic> {
        let mut profiles = self.costs.total.summary;
        let is_of_selection = profiles.amount > 0.0 && self.selected_amount >= MIN_COVERAGE * profiles.amount;
        if !is_of_selection {
            return None;
        }
        let left_out = self.wrong_steps(whole);
        if !left_out.starts_ms.is_empty() {
            let kept_seconds = profiles.covered_seconds - left_out.seconds(&self.costs.total);
            let min_seconds = if whole.is_some() { 1.0 } else { MIN_KEPT_PART * profiles.covered_seconds };
            if kept_seconds < min_seconds {
                return None;
            }
            let left_out_seconds = left_out.integral(&self.costs.total, |point| point.instances);
            profiles.instances = (profiles.profiled_seconds - left_out_seconds) / kept_seconds;
        }
        let requests = left_out.other_rates(self.requests, self.counted.covered_seconds);
        let costs = left_out.other_rates(self.costs, profiles.covered_seconds);
        let stated_parts = (self.counted.covered_seconds / STATED_PART_SECONDS).ceil();
        Some(Traffic {
            range: self.range,
            profiles,
            is_work: is_work(self.profile_type),
            is_one_number: self.counted.profiles as f64 <= stated_parts && requests.by_endpoint.is_empty(),
            requests,
            costs,
            left_out,
        })
    }

    fn wrong_steps(&self, whole: Option<&Traffic>) -> LeftOut {
        let starts_ms = match whole {
            Some(whole) => {
                let all = self.requests.total.points.iter().map(|point| point.time_ms);
                all.filter(|start_ms| whole.left_out.overlaps(*start_ms, start_ms + self.step_ms)).collect()
            }
            None if is_work(self.profile_type) => outliers::wrong_steps(self.requests, self.costs),
            None => BTreeSet::new(),
        };
        LeftOut { starts_ms, step_ms: self.step_ms }
    }
}

impl LeftOut {
    pub(super) fn minutes(&self) -> u64 {
        self.starts_ms.len() as u64 * (self.step_ms / MINUTE_MS) as u64
    }

    fn overlaps(&self, from_ms: i64, until_ms: i64) -> bool {
        self.starts_ms.range(from_ms - self.step_ms + 1..until_ms).next().is_some()
    }

    /// Integrates a figure of a series over these steps.
    fn integral(&self, series: &QuantitySeries, figure: fn(&QuantityPoint) -> f64) -> f64 {
        let points = series.points.iter().filter(|point| self.starts_ms.contains(&point.time_ms));
        points.map(|point| figure(point) * point.seconds).sum()
    }

    fn seconds(&self, series: &QuantitySeries) -> f64 {
        self.integral(series, |_| 1.0)
    }

    /// Returns the rates in the other steps. `all_seconds` include these steps.
    fn other_rates(&self, quantities: &Quantities, all_seconds: f64) -> Rates {
        let seconds = all_seconds - self.seconds(&quantities.total);
        let rate = |series: &QuantitySeries| self.other_amount(series) / seconds;
        let named = quantities.groups.iter().filter_map(|group| Some((endpoint_of(group)?.to_owned(), rate(group))));
        Rates { total: rate(&quantities.total), by_endpoint: named.collect() }
    }

    fn other_amount(&self, series: &QuantitySeries) -> f64 {
        (series.summary.amount - self.integral(series, |point| point.value)).max(0.0)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::HOUR_MS;

    use super::*;
    use crate::labels::tests::{group, quantities};
    use crate::traffic::tests::cpu;

    /// A rate of 1 from the start.
    fn minutes(count: i64) -> Summary {
        let seconds = count as f64 * 60.0;
        Summary { amount: seconds, covered_seconds: seconds, last_ms: count * MINUTE_MS, ..Summary::default() }
    }

    fn traffic(requests: &Quantities, costs: &Quantities, selected_part: f64) -> Option<Traffic> {
        let read = CountsAndCosts {
            profile_type: &cpu(),
            range: TimeRange::EMPTY,
            step_ms: MINUTE_MS,
            requests,
            counted: requests.total.summary,
            costs,
            selected_amount: selected_part * costs.total.summary.amount,
        };
        read.traffic(None)
    }

    #[test]
    fn counts_must_cover_the_time_unless_they_are_still_awaited() {
        let covers = |count, now_ms| covering_counts(minutes(count), minutes(20), false, now_ms).is_some();
        assert!(covers(19, HOUR_MS));
        assert!(!covers(16, HOUR_MS));
        assert!(covers(16, 20 * MINUTE_MS));
        assert!(!covers(10, 20 * MINUTE_MS));
        assert!(covering_counts(minutes(10), minutes(20), true, HOUR_MS).is_some());
    }

    #[test]
    fn the_counts_of_two_versions_do_not_apply_to_one() {
        let all = quantities(minutes(20), Vec::new());
        assert!(traffic(&all, &all, 0.95).is_some());
        assert!(traffic(&all, &all, 0.5).is_none());
    }

    #[test]
    fn a_stated_number_has_one_part_for_each_hour() {
        let is_one_number = |profiles| {
            let all = quantities(Summary { profiles, ..minutes(90) }, Vec::new());
            traffic(&all, &all, 1.0).unwrap().is_one_number
        };
        assert!(is_one_number(2));
        assert!(!is_one_number(90));
    }

    #[test]
    fn counts_that_are_wrong_in_most_steps_do_not_apply() {
        // Each of three endpoints has a spike in `length` other minutes of twelve.
        let with_spikes = |length: i64| {
            let step = |minute, value| QuantityPoint {
                time_ms: minute * MINUTE_MS,
                value,
                instances: 1.0,
                seconds: 60.0,
                annotations: Vec::new(),
                exemplar: None,
            };
            let mut all = quantities(minutes(12), Vec::new());
            all.total.points =
                (0..12).map(|minute| step(minute, if minute < 3 * length { 40.0 } else { 30.0 })).collect();
            for endpoint in 0..3 {
                let mut series = group("span_name", &endpoint.to_string(), Summary { share: 0.3, ..minutes(12) });
                let has_spike = |minute| length > 0 && minute / length == endpoint;
                series.points =
                    (0..12).map(|minute| step(minute, if has_spike(minute) { 20.0 } else { 10.0 })).collect();
                all.groups.push(series);
            }
            all
        };
        let left_out = |length| traffic(&with_spikes(length), &with_spikes(0), 1.0).map(|it| it.left_out_minutes());
        assert_eq!(left_out(2), Some(6));
        assert_eq!(left_out(3), None);
    }
}
