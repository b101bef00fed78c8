//! Finds the endpoint, and the value of another label, to which the growth of a function is confined.
//!
//! 1. A value is a candidate if its part of the function has risen by as much as the whole growth.
//! 2. A candidate stands if the function has not grown in the other values, relative to their other work. That needs the sums of
//!    the whole service, which are only read if there are candidates.
//! 3. Of the labels other than the endpoint, the one whose value has the least of the service is named.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::Sides;
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_report::regressions::ConfiningLabel;

use super::LabelSums;

/// A value is a candidate if it has this part of the growth. One with four fifths is not.
const MIN_PART_OF_GROWTH: f64 = 0.9;
/// The other values may have this part of the growth. The node of a new pod seems to have all of it, but then the function has
/// grown on the other nodes too.
const MAX_GROWTH_ELSEWHERE: f64 = 0.2;
/// A value that has more of the other work of its service, such as the region with nine tenths of the traffic, confines nothing.
const MAX_PART_OF_SERVICE: f64 = 0.75;

/// The values that may have the growth of a function.
pub struct Candidates<'a> {
    function: &'a Sides<LabelSums>,
    old_part: f64,
    by_label: BTreeMap<&'a str, &'a str>,
}

#[derive(Debug, Default)]
pub struct ConfiningValues {
    pub endpoint: Option<String>,
    pub label: Option<ConfiningLabel>,
}

impl<'a> Candidates<'a> {
    /// Looks among the endpoints and the values of `labels`. Returns `None` if there is no candidate.
    pub fn of(function: &'a Sides<LabelSums>, labels: &'a [String], old_part: f64) -> Option<Self> {
        let names = labels.iter().map(String::as_str).chain([SPAN_NAME]);
        let by_label = BTreeMap::from_iter(names.filter_map(|name| Some((name, candidate(function, name, old_part)?))));
        (!by_label.is_empty()).then_some(Candidates { function, old_part, by_label })
    }

    pub fn labels(&self) -> impl Iterator<Item = &str> {
        self.by_label.keys().copied()
    }

    /// `service` has the sums of all functions, by the [labels](Self::labels) of the candidates.
    pub fn judge(&self, service: &Sides<LabelSums>) -> ConfiningValues {
        let max_elsewhere = MAX_GROWTH_ELSEWHERE * (1.0 - self.old_part) * self.function.after.total();
        let mut standing = self.by_label.clone();
        standing.retain(|label, value| self.growth_elsewhere(service, label, value) <= max_elsewhere);
        let endpoint = standing.remove(SPAN_NAME).map(str::to_owned);

        let part = |(label, value): &(&str, &str)| self.part_of_service(&service.after, label, value);
        let narrow = standing.into_iter().filter(|candidate| part(candidate) <= MAX_PART_OF_SERVICE);
        let narrowest = narrow.min_by(|a, b| part(a).total_cmp(&part(b)));
        let label = narrowest.map(|(name, value)| ConfiningLabel { name: name.to_owned(), value: value.to_owned() });
        ConfiningValues { endpoint, label }
    }

    /// Returns how much the function has grown in the other values of the label.
    fn growth_elsewhere(&self, service: &Sides<LabelSums>, label: &str, value: &str) -> f64 {
        let mut others = service.as_ref().map(|side| BTreeSet::from_iter(side.by(label).into_keys()));
        others.before.remove(value);
        others.after.remove(value);
        // A value that is gone can hide the growth of those that remain, but after a deploy none may remain.
        let in_remaining = self.growth_in(service, label, &(&others.before & &others.after));
        let in_all = self.growth_in(service, label, &(&others.before | &others.after));
        in_remaining.max(in_all)
    }

    /// Returns the amount of the function beyond what the change of the other work predicts.
    fn growth_in(&self, service: &Sides<LabelSums>, label: &str, values: &BTreeSet<&str>) -> f64 {
        let own = self.function.as_ref().map(|side| side.of_all(label, values));
        let other_work = Sides::from_fn(|side| (service[side].of_all(label, values) - own[side]).max(1.0));
        own.after - own.before * other_work.after / other_work.before
    }

    /// Returns the part of a value in the later work outside of the function.
    fn part_of_service(&self, service: &LabelSums, label: &str, value: &str) -> f64 {
        let other_work = service.total() - self.function.after.total();
        let its_work = service.of(label, value) - self.function.after.of(label, value);
        if other_work > 0.0 { its_work / other_work } else { 1.0 }
    }
}

/// Returns the largest value of a label whose part of the function has risen by as much as the growth.
fn candidate<'a>(function: &'a Sides<LabelSums>, label: &str, old_part: f64) -> Option<&'a str> {
    let totals = function.as_ref().map(|side| side.total().max(1.0));
    let old_sums = function.before.by(label);
    let mut sums = function.after.by(label);
    sums.retain(|value, sum| {
        let old_share = old_sums.get(value).map_or(0.0, |old| old / totals.before);
        let part_of_growth = (*sum / totals.after - old_share * old_part) / (1.0 - old_part);
        // A part far above the whole comes from another mix of requests.
        (MIN_PART_OF_GROWTH..1.0 / MIN_PART_OF_GROWTH).contains(&part_of_growth)
    });
    let (largest, _) = sums.into_iter().max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    (!largest.is_empty()).then_some(largest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::confined::tests::sums;

    /// Has the amounts of the function and of the other work in each zone, before and after.
    fn zone(function: [&[f64]; 2], other_work: [&[f64]; 2]) -> Option<String> {
        let function = Sides::from(function);
        let other_work = Sides::from(other_work);
        let service = Sides::from_fn(|side| {
            let all = function[side].iter().zip(other_work[side]).map(|(own, other)| own + other);
            sums("zone", &Vec::from_iter(all))
        });
        let function = function.map(|amounts| sums("zone", amounts));
        let old_part = function.before.total() / function.after.total();
        let labels = ["zone".to_owned()];
        Candidates::of(&function, &labels, old_part)?.judge(&service).label.map(|label| label.value)
    }

    #[test]
    fn a_value_needs_nearly_all_of_the_growth() {
        let other_work: [&[f64]; 2] = [&[500.0, 500.0]; 2];
        assert_eq!(zone([&[10.0, 10.0], &[15.0, 105.0]], other_work).as_deref(), Some("1"));
        assert_eq!(zone([&[10.0, 10.0], &[30.0, 90.0]], other_work), None);
    }

    #[test]
    fn a_new_value_is_not_named_if_the_others_have_grown_too() {
        let other_work: [&[f64]; 2] = [&[500.0, 500.0], &[500.0, 0.0, 500.0]];
        assert_eq!(zone([&[10.0, 10.0], &[20.0, 0.0, 20.0]], other_work), None);
    }

    #[test]
    fn a_value_with_most_of_the_service_confines_nothing() {
        assert_eq!(zone([&[2.0, 18.0], &[2.0, 118.0]], [&[100.0, 900.0]; 2]), None);
    }
}
