//! Finds the few instances to which the growth of a function is confined. They are named if
//!
//! - the function has at least doubled in one of them,
//! - they are few, and at most half of all, and
//! - together they have most of the growth.
//!
//! A deploy gives the instances new names, so none is compared with itself. Each is compared with the most expensive instance
//! before, because one of them, such as a leader, may always have had more than the others.

use flamestore_compare::Sides;
use flamestore_flamegraph::quantity::{Quantities, Summary};

use super::LabelSums;
use crate::labels::{group_name, splits_processes};

/// An instance has risen if it has this part of the largest rise. One that rose by 10 beside one that rose by 90 has not.
const MIN_PART_OF_LARGEST: f64 = 0.25;
/// The risen instances must have this part of the growth. One that stands out while all others grow too does not.
const MIN_PART_OF_GROWTH: f64 = 0.75;
/// Nine names would tell a reader no more than "many".
pub const MAX_NAMED: usize = 8;

/// The function in one instance, or in the mean of all.
struct Instance<'a> {
    name: &'a str,
    cost: f64,
    profiled_seconds: f64,
}

/// Returns their names, the largest first. `service` is grouped by `label`.
pub fn with_growth(
    function: &Sides<LabelSums>,
    service: Sides<&Quantities>,
    label: &str,
    old_part: f64,
) -> Vec<String> {
    if splits_processes(service.after) {
        return Vec::new();
    }
    let mean = mean_instance(&function.after, service.after);
    let old_mean = old_part * mean.cost;
    let old_peak = old_mean * peak_to_mean(&function.before, service.before, label);
    let rise = |instance: &Instance<'_>| instance.cost - old_peak;

    let all = instances(&function.after, service.after, label);
    let max_named = MAX_NAMED.min(all.len() / 2);
    let largest_rise = all.iter().map(rise).fold(0.0, f64::max);
    let mut risen = Vec::from_iter(all.into_iter().filter(|one| rise(one) >= MIN_PART_OF_LARGEST * largest_rise));
    let growth_of_risen: f64 = risen.iter().map(|one| rise(one) * one.profiled_seconds).sum();
    let growth = (mean.cost - old_mean) * mean.profiled_seconds;
    if largest_rise <= old_peak || risen.len() > max_named || growth_of_risen < MIN_PART_OF_GROWTH * growth {
        return Vec::new();
    }
    risen.sort_by(|a, b| b.amount().total_cmp(&a.amount()).then(a.name.cmp(b.name)));
    risen.iter().filter(|one| !one.name.is_empty()).map(|one| one.name.to_owned()).collect()
}

/// Returns the ratio of the most expensive instance to the mean of all.
fn peak_to_mean(function: &LabelSums, service: &Quantities, label: &str) -> f64 {
    let mean = mean_instance(function, service).cost;
    let peak = instances(function, service, label).iter().map(|one| one.cost).fold(mean, f64::max);
    if mean > 0.0 { peak / mean } else { 1.0 }
}

fn mean_instance(function: &LabelSums, service: &Quantities) -> Instance<'static> {
    Instance::new("", function.total(), &service.total.summary)
}

fn instances<'a>(function: &LabelSums, service: &'a Quantities, label: &str) -> Vec<Instance<'a>> {
    let sums = function.by(label);
    let mut all = Vec::new();
    for group in &service.groups {
        let name = group_name(group);
        all.push(Instance::new(name, sums.get(name).copied().unwrap_or(0.0), &group.summary));
    }
    all
}

impl<'a> Instance<'a> {
    /// `sum` is that of the function, and `whole` is about all functions.
    fn new(name: &'a str, sum: f64, whole: &Summary) -> Self {
        Instance { name, cost: whole.per_instance * sum / whole.sum.max(1.0), profiled_seconds: whole.profiled_seconds }
    }

    fn amount(&self) -> f64 {
        self.cost * self.profiled_seconds
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::confined::tests::sums;
    use crate::labels::tests::{group, quantities};

    /// Has the cost of the function in each pod.
    fn named(before: &[f64], after: &[f64]) -> Vec<String> {
        let pods =
            |count: f64| Summary { per_instance: 1.0, sum: count, profiled_seconds: count, ..Summary::default() };
        let groups = (0..after.len()).map(|pod| group("pod", &pod.to_string(), pods(1.0))).collect();
        let service = quantities(pods(after.len() as f64), groups);
        let function = Sides { before, after }.map(|costs| sums("pod", costs));
        let old_part = function.before.total() / function.after.total();
        with_growth(&function, Sides { before: &service, after: &service }, "pod", old_part)
    }

    #[test]
    fn few_instances_with_most_of_the_growth_are_named() {
        assert_eq!(named(&[10.0; 4], &[10.0, 100.0, 20.0, 10.0]), ["1"]);
        assert_eq!(named(&[10.0; 4], &[10.0, 60.0, 100.0, 10.0]), ["2", "1"]);
        assert!(named(&[10.0; 4], &[30.0, 100.0, 30.0, 30.0]).is_empty(), "all have grown");
        assert!(named(&[10.0; 4], &[10.0, 18.0, 10.0, 10.0]).is_empty(), "it has not doubled");
        assert!(named(&[50.0, 10.0, 10.0, 10.0], &[10.0, 90.0, 10.0, 10.0]).is_empty(), "another leader");
    }

    #[test]
    fn many_instances_are_not_named() {
        let with_risen = |count| named(&[10.0; 20], &[vec![100.0; count], vec![10.0; 20 - count]].concat()).len();
        assert_eq!(with_risen(8), 8);
        assert_eq!(with_risen(9), 0);
    }
}
