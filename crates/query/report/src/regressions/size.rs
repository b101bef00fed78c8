//! The figure with which a finding about a cost starts, and its parts.
//!
//! It is the measured change of the cost: that of a request if requests are counted, and otherwise that of an instance. If the
//! causes do not account for that change, the finding starts with its own cause instead, and only its parts have the whole change.
//! A notice never starts with more than its causes add, because that figure would contradict its reason.
//!
//! | measured | cause | size |
//! |---|---|---|
//! | +66 % in an instance, +13 % in a request | +10 % | `13 % more CPU per request` |
//! | +46 %, mostly unexplained | +1.5 % | `1.5 % more CPU from this cause` |
//! | −10 %, with less load | +8 % | `8.0 % more CPU from this cause` |

use flamestore_model::measure::instances;

use super::{ALL_FUNCTIONS, MeasuredChange, Regression};
use crate::MAX_INSTANCE_RATIO;

/// A larger factor says only that the baseline was near zero.
pub(super) const MAX_FACTOR: f64 = 100.0;
/// One figure accounts for another if it has this part of it. So 15 % of causes do not account for a change of 66 %.
const MIN_ACCOUNTED: f64 = 0.5;
/// Without the work of the runtime, the causes must still have this part. A function that adds 10 % can cause 30 % of garbage
/// collection, but one that adds 2 % is not the reason why a young JVM compiles.
const MIN_PART_OF_CAUSES: f64 = 0.2;

/// The texts of a size.
pub(super) struct SizeWords {
    pub(super) size: String,
    pub(super) parts: String,
}

impl Regression {
    /// Returns `None` without a measured change, and if its baseline is near zero. `own_change` is the part that the cause adds at
    /// equal load.
    pub(super) fn size_in_words(&self, own_change: f64, resource: &str) -> Option<SizeWords> {
        let of_instance = self.measured.filter(|measured| measured.change.max(measured.function) < MAX_FACTOR)?;
        let (measured, basis, rest) = match self.change_of_request(of_instance) {
            Some(of_request) => (of_request, " per request".to_owned(), "unexplained"),
            None => (of_instance, self.basis_of_instances(), "load or unexplained"),
        };
        let of_causes = at_equal_load(measured, own_change);
        let exceeds_causes = rounded(measured.change) > rounded(of_causes.function + of_causes.other_functions);
        if (self.notice_reason.is_some() && exceeds_causes) || !is_accounted_for(measured) {
            let parts = self.parts_in_words(of_causes, rest);
            return Some(SizeWords {
                size: format!("{} more {resource} from this cause", percent(own_change)),
                parts: format!("{parts}, together {}{basis}", signed_percent(measured.change)),
            });
        }
        let MeasuredChange { change, function, runtime, other_functions, .. } = measured;
        let mut size = format!("{} more {resource}{basis}", percent(change));
        // The size stands alone in lists, so it has the part of this cause if that is far from it.
        if !is_near(function + runtime, change) || other_functions > function {
            size += &format!(" ({} from this cause)", signed_percent(function));
        }
        Some(SizeWords { size, parts: self.parts_in_words(measured, rest) })
    }

    /// The counts are those of a whole version, so they would dilute a cause that only some of its instances have.
    fn change_of_request(&self, of_instance: MeasuredChange) -> Option<MeasuredChange> {
        let change = self.requests.as_ref()?.cost_of_each.filter(|change| *change < MAX_FACTOR)?;
        if self.function == ALL_FUNCTIONS {
            let other_functions = of_instance.other_functions;
            let function = of_instance.function.min(change - other_functions);
            return Some(MeasuredChange::new(change, function, 0.0, other_functions));
        }
        let is_in_all = of_instance.at_equal_load.is_some() || self.instances.affected == self.instances.total;
        is_in_all.then(|| of_instance.with_change(change))
    }

    /// If the number of instances has changed, an instance and all of them have different changes. A canary says its number anyway.
    fn basis_of_instances(&self) -> String {
        let Some(MeasuredChange { ranges: Some(ranges), is_of_all_instances, .. }) = self.measured else {
            return String::new();
        };
        let [before, after] = ranges.map(|range| range.instances.round().max(1.0));
        if before.max(after) <= MAX_INSTANCE_RATIO * before.min(after) {
            String::new()
        } else if is_of_all_instances {
            format!(" in all ({before} → {})", instances(after))
        } else if self.instances.affected == self.instances.total {
            format!(" per instance ({before} → {})", instances(after))
        } else {
            String::new()
        }
    }

    /// The rest is the difference of the rounded figures, so that they add up as they are written.
    fn parts_in_words(&self, measured: MeasuredChange, name_of_rest: &str) -> String {
        let place = match self.runtime_work {
            Some(work) => format!("for {}", work.words()),
            None if self.requests.as_ref().is_some_and(|it| it.regression().is_some()) => {
                "in the cost of a request".to_owned()
            }
            None if self.is_spread() => "in many functions".to_owned(),
            None if self.function == ALL_FUNCTIONS => "in all functions alike".to_owned(),
            None => format!("in {}", self.place()),
        };
        let runtime = if self.runtime_work.is_some() { "for other work of the runtime" } else { "for the runtime" };
        let known =
            [(measured.function, &*place), (measured.runtime, runtime), (measured.other_functions, "in other causes")];
        let rest = rounded(measured.change) - known.iter().map(|(part, _)| rounded(*part)).sum::<f64>();
        let all = known.into_iter().chain([(rest, name_of_rest)]).filter(|(part, _)| rounded(*part) != 0.0);
        Vec::from_iter(all.map(|(part, words)| format!("{} {words}", signed_percent(part)))).join(", ")
    }
}

/// Returns whether a measured change is a growth that mostly comes from its causes, and that no lower load hides.
fn is_accounted_for(measured: MeasuredChange) -> bool {
    let MeasuredChange { change, function, runtime, other_functions, at_equal_load, .. } = measured;
    let causes = function + other_functions;
    let expected = at_equal_load.unwrap_or(causes).min(causes);
    change > (MIN_ACCOUNTED * expected).max(0.0)
        && causes + runtime >= MIN_ACCOUNTED * change
        && causes >= MIN_PART_OF_CAUSES * change
}

fn is_near(part: f64, change: f64) -> bool {
    part.min(change) >= MIN_ACCOUNTED * part.max(change)
}

/// Returns the same change, with causes that have their size at equal load. Their growth with the load goes to the rest.
fn at_equal_load(measured: MeasuredChange, own_change: f64) -> MeasuredChange {
    let factor = if measured.function > 0.0 { own_change / measured.function } else { 1.0 };
    MeasuredChange::new(measured.change, own_change, factor * measured.runtime, factor * measured.other_functions)
}

/// Rounds a fraction to whole percent, or to tenths below 10 %.
fn rounded(fraction: f64) -> f64 {
    let steps = if fraction.abs() < 0.0995 { 1000.0 } else { 100.0 };
    (fraction * steps).round() / steps
}

/// Formats a fraction that is not negative as findings do, such as `9.3 %` or `76 %`.
pub fn percent(fraction: f64) -> String {
    let decimals = usize::from(fraction < 0.0995);
    format!("{:.decimals$} %", rounded(fraction) * 100.0)
}

fn signed_percent(fraction: f64) -> String {
    format!("{}{}", if fraction < 0.0 { '-' } else { '+' }, percent(fraction.abs()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::regressions::{InstanceCount, MeasuredRange};
    use crate::traffic::TrafficChange;

    fn finding(measured: MeasuredChange) -> Regression {
        let instances = InstanceCount { affected: 4, total: 4 };
        Regression { function: "save".into(), measured: Some(measured), instances, ..Regression::default() }
    }

    fn words(found: &Regression, own_change: f64) -> [String; 2] {
        let SizeWords { size, parts } = found.size_in_words(own_change, "CPU").unwrap();
        [size, parts]
    }

    fn with_counts(found: Regression, cost_of_each: f64) -> Regression {
        Regression { requests: Some(TrafficChange { cost_of_each: Some(cost_of_each), ..Default::default() }), ..found }
    }

    #[test]
    fn a_finding_starts_with_the_measured_change_and_its_parts_add_up() {
        assert_eq!(
            words(&finding(MeasuredChange::new(0.864, 0.606, 0.126, 0.0)), 0.54),
            ["86 % more CPU", "+61 % in save, +13 % for the runtime, +12 % load or unexplained"]
        );
        assert_eq!(
            words(&finding(MeasuredChange::new(0.8, 0.15, 0.0, 0.65)), 0.15),
            ["80 % more CPU (+15 % from this cause)", "+15 % in save, +65 % in other causes"]
        );
        assert_eq!(words(&finding(MeasuredChange::new(0.4, 0.1, 0.3, 0.0)), 0.1)[0], "40 % more CPU");
    }

    #[test]
    fn a_small_cause_never_stands_under_a_large_unexplained_change() {
        assert_eq!(
            words(&finding(MeasuredChange::new(0.66, 0.15, 0.0, 0.0)), 0.1),
            ["10 % more CPU from this cause", "+10 % in save, +56 % load or unexplained, together +66 %"]
        );
        let in_young_jvm = finding(MeasuredChange::new(0.46, 0.02, 0.4, 0.0));
        assert_eq!(words(&in_young_jvm, 0.02)[0], "2.0 % more CPU from this cause");
        assert_eq!(
            words(&with_counts(finding(MeasuredChange::new(0.46, 0.02, 0.0, 0.0)), 0.46), 0.02),
            ["2.0 % more CPU from this cause", "+2.0 % in save, +44 % unexplained, together +46 % per request"]
        );
    }

    #[test]
    fn a_notice_for_a_small_cause_starts_with_the_size_of_that() {
        let found = finding(MeasuredChange::new(0.15, 0.04, 0.05, 0.0));
        assert_eq!(words(&found, 0.04)[0], "15 % more CPU");
        let notice = Regression { notice_reason: Some("the causes of this change add less than 5 %".into()), ..found };
        assert_eq!(
            words(&notice, 0.04),
            [
                "4.0 % more CPU from this cause",
                "+4.0 % in save, +5.0 % for the runtime, +6.0 % load or unexplained, together +15 %"
            ]
        );
    }

    #[test]
    fn a_lower_load_does_not_lead_and_a_saving_does() {
        assert_eq!(
            words(&finding(MeasuredChange::new(-0.1, 0.066, 0.0, 0.0)), 0.08),
            ["8.0 % more CPU from this cause", "+8.0 % in save, -18 % load or unexplained, together -10 %"]
        );
        let size = |at_equal_load| {
            let measured = MeasuredChange { at_equal_load, ..MeasuredChange::new(0.1, 0.3, 0.0, 0.0) };
            words(&finding(measured), 0.3)[0].clone()
        };
        assert_eq!(size(Some(0.3)), "30 % more CPU from this cause");
        assert_eq!(size(Some(0.1)), "10 % more CPU (+30 % from this cause)");
    }

    #[test]
    fn with_counts_a_finding_starts_with_the_cost_of_a_request() {
        // Half as many requests again, each of which costs 12 % more.
        let found = with_counts(finding(MeasuredChange::new(0.68, 0.15, 0.0, 0.0)), 0.12);
        assert_eq!(words(&found, 0.1), ["12 % more CPU per request", "+10 % in save, +2.0 % unexplained"]);

        let in_one_pod = Regression {
            instances: InstanceCount { affected: 1, total: 4 },
            ..with_counts(finding(MeasuredChange::new(0.4, 0.4, 0.0, 0.0)), 0.1)
        };
        assert_eq!(words(&in_one_pod, 0.4)[0], "40 % more CPU");
        let everywhere = Regression { function: ALL_FUNCTIONS.into(), ..with_counts(in_one_pod, 0.25) };
        assert_eq!(words(&everywhere, 0.4), ["25 % more CPU per request", "+25 % in all functions alike"]);
    }

    #[test]
    fn with_another_number_of_instances_a_size_says_whose_it_is() {
        let size = |after: f64, is_of_all_instances: bool| {
            let ranges = Some([2.0, after].map(|instances| MeasuredRange { from_ms: 0, until_ms: 1, instances }));
            let measured =
                MeasuredChange { ranges, is_of_all_instances, ..MeasuredChange::new(0.093, 0.093, 0.0, 0.0) };
            words(&finding(measured), 0.093)[0].clone()
        };
        assert_eq!(size(2.1, false), "9.3 % more CPU");
        assert_eq!(size(4.0, false), "9.3 % more CPU per instance (2 → 4 instances)");
        assert_eq!(size(4.0, true), "9.3 % more CPU in all (2 → 4 instances)");
    }
}
