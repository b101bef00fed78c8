//! Plans the plain merges whose weighted sum is a flame graph. Usually one is enough. Short ranges need more for the
//! profiles that straddle their ends. Different intervals need one each, whether they are those of several instances or of one.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Labels, Matcher, TimeRange};

use super::{Entry, SAME_WEIGHT, SeriesWeights, Weights};
use crate::profile_merge::ProfileMerge;
use crate::quantity::Summary;
use crate::quantity::totals::ratio;
use crate::tree::Tree;

/// Maximum number of sets of series that are merged separately.
const MAX_CLASSES: usize = 8;
/// Maximum number of times at which the merge of such a set is divided because intervals change.
const MAX_CHANGES: usize = 4;
/// The ratio between the weights of consecutive profiles from which their interval has changed. Jitter stays below it.
const CHANGED_WEIGHT: f64 = 1.2;
/// More merges are used only if they reduce the error by more than this.
pub(super) const TOLERATED_ERROR: f64 = 0.005;
/// In an hour or more, a profile counts whole at its time as long as that misplaces at most this share. The shares of
/// functions then do not depend on how a range is divided, so summaries give exactly what samples give.
pub(crate) const TOLERATED_IN_HOURS: f64 = 0.05;
/// The total of a tree of several parts. Rounding does not matter at this size, and JavaScript's numbers are exact.
const WEIGHTED_TOTAL: f64 = (1u64 << 48) as f64;

/// The merges whose weighted sum is the flame graph.
#[derive(Debug, Clone, Default)]
pub struct TreePlan {
    pub parts: Vec<TreePart>,
    /// The largest part of the total that may be attributed to wrong stacks, from 0 to 1.
    pub error: f64,
    /// The sum of the weighted merges. It differs from the amount of the range by the profiles that count whole.
    pub amount: f64,
}

#[derive(Debug, Clone)]
pub struct TreePart {
    pub range: TimeRange,
    /// Restricts the selection.
    pub matcher: Option<Matcher>,
    /// The amount of a stored value of 1.
    pub weight: f64,
}

impl TreePlan {
    /// Plans one plain merge if the summary of a rate shows that its profiles need no weights.
    pub fn without_weights(range: TimeRange, summary: &Summary) -> Option<Self> {
        let amount = summary.amount;
        // Estimates raise weights above 1. Without any, an amount that equals the plain sum leaves none below 1 either.
        let error = ratio((amount - summary.measured_amount).abs() + (amount - summary.sum).abs(), amount);
        let parts = vec![TreePart { range, matcher: None, weight: 1.0 }];
        (amount > 0.0 && error <= TOLERATED_ERROR).then_some(TreePlan { parts, error, amount })
    }

    /// Applies the weight of a part to its merge. The only part keeps its values.
    pub fn weigh(&self, part: &TreePart, tree: &mut Tree) {
        self.weigh_values(part, &mut tree.self_values);
    }

    /// Like [`TreePlan::weigh`].
    pub fn weigh_profile(&self, part: &TreePart, profile: &mut ProfileMerge) {
        self.weigh_values(part, &mut profile.values);
    }

    fn weigh_values(&self, part: &TreePart, values: &mut [i64]) {
        if self.parts.len() > 1 {
            let factor = part.weight * WEIGHTED_TOTAL / self.amount;
            values.iter_mut().for_each(|value| *value = (*value as f64 * factor).round() as i64);
        }
    }
}

/// Returns the share of a piece of a range that may be misplaced when the amount of that range is divided among functions.
pub fn tolerated_error(range: TimeRange, piece: TimeRange) -> f64 {
    let nanos = |range: TimeRange| (range.to_nanos - range.from_nanos + 1) as f64;
    let of_range = if nanos(range) >= HOUR_NANOS as f64 { TOLERATED_IN_HOURS } else { TOLERATED_ERROR };
    of_range * nanos(range) / nanos(piece)
}

/// A division of the series.
struct Classes {
    of_series: Vec<usize>,
    matchers: Vec<Option<Matcher>>,
}

pub(super) struct Planner<'a> {
    pub(super) weights: &'a Weights,
    pub(super) series: Vec<&'a (Labels, SeriesWeights)>,
    /// The merges are added to those of other times, so their amount must be about right too.
    pub(super) is_piece: bool,
}

impl Planner<'_> {
    /// Plans merges of whole profiles if they misplace at most `tolerated`. Otherwise also tries slices of time.
    pub(super) fn plan(&self, tolerated: f64) -> TreePlan {
        let Some(times) = self.weights.times else { return TreePlan::default() };
        let one = Classes { of_series: vec![0; self.series.len()], matchers: vec![None] };
        let mut all = vec![one];
        all.extend(self.classes(|series| series.nominal));
        let whole = simplest(all.iter().filter_map(|classes| self.plan_of_whole_profiles(classes)).collect());
        if let Some(whole) = whole.filter(|plan| plan.error <= tolerated) {
            return whole;
        }
        // The ends of a short range cut a different part of long profiles than of short ones.
        all.extend(self.classes(|series| series.timed));
        let inner_from = self.weights.range.from.max(self.weights.straddling_until.saturating_add(1));
        let mut plans = Vec::new();
        for classes in &all {
            plans.push(self.plan_of(classes, times, |_| Vec::new()));
            let straddling = self.straddling_of(classes);
            let ends = |class: usize| vec![inner_from, straddling[class]];
            plans.push(self.plan_of(classes, times, ends));
            if plans.iter().all(|plan| plan.error > tolerated.max(TOLERATED_IN_HOURS)) {
                plans.push(
                    self.plan_of(classes, times, |class| [ends(class), self.changes_of(classes, class)].concat()),
                );
            }
        }
        simplest(plans).unwrap_or_default()
    }

    /// Plans one merge for each class, of the profiles whose time is in the range. Caches and stored sums fit these best.
    fn plan_of_whole_profiles(&self, classes: &Classes) -> Option<TreePlan> {
        let range = TimeRange { from_nanos: self.weights.range.from, to_nanos: self.weights.range.until - 1 };
        let merged = |entry: &Entry| if range.overlaps(entry.times) { entry.stored } else { 0.0 };
        let with_class = || self.series.iter().map(|(_, series)| series).zip(&classes.of_series);
        let mut parts = Vec::new();
        for (class, matcher) in classes.matchers.iter().enumerate() {
            let members = || with_class().filter(|(_, of)| **of == class).map(|(series, _)| series);
            let weight =
                ratio(members().map(|series| series.nominal).sum(), members().map(|series| series.stored).sum());
            parts.push(TreePart { range, matcher: matcher.clone(), weight });
        }
        // The amount of each entry in the range, and in the merges.
        let amounts: Vec<(f64, f64)> = with_class()
            .flat_map(|(series, class)| {
                series.entries().map(|entry| (entry.weighted, parts[*class].weight * merged(entry)))
            })
            .collect();
        let exact: f64 = amounts.iter().map(|(exact, _)| exact).sum();
        let amount: f64 = amounts.iter().map(|(_, merged)| merged).sum();
        let misplaced = amounts.iter().map(|(own, merged)| (ratio(*own, exact) - ratio(*merged, amount)).abs());
        let excess = if self.is_piece { ratio((amount - exact).abs(), exact) } else { 0.0 };
        (exact > 0.0 && amount > 0.0).then(|| TreePlan {
            parts,
            error: excess.max(misplaced.sum::<f64>() / 2.0),
            amount,
        })
    }

    /// For each class, the time of its first profile that the end of the range cuts.
    fn straddling_of(&self, classes: &Classes) -> Vec<i64> {
        let mut found = vec![i64::MAX; classes.matchers.len()];
        for ((_, series), class) in self.series.iter().zip(&classes.of_series) {
            let last =
                series.outer.iter().filter(|entry| entry.weighted > 0.0).map(|entry| entry.times.from_nanos).max();
            if let Some(last) = last.filter(|last| *last >= self.weights.straddling_from) {
                found[*class] = found[*class].min(last);
            }
        }
        found
    }

    /// The times at which the series of a class change their intervals. Of too many, it has evenly spread ones.
    fn changes_of(&self, classes: &Classes, class: usize) -> Vec<i64> {
        let with_class = || self.series.iter().map(|(_, series)| series).zip(&classes.of_series);
        let members = || with_class().filter(|(_, of)| **of == class).map(|(series, _)| series);
        let mut changes: BTreeSet<i64> = members().flat_map(changes_of_weight).collect();
        // The profiles of an entry belong to one merge.
        for Entry { times, .. } in members().flat_map(|series| &series.inner) {
            changes.retain(|time| *time <= times.from_nanos || *time > times.to_nanos);
        }
        changes.iter().copied().step_by(changes.len().div_ceil(MAX_CHANGES).max(1)).collect()
    }

    /// Plans one merge for each class and slice of time. `cuts` gives the starts of all slices of a class but the first.
    fn plan_of(&self, classes: &Classes, times: TimeRange, cuts: impl Fn(usize) -> Vec<i64>) -> TreePlan {
        let cuts = Vec::from_iter((0..classes.matchers.len()).map(cuts));
        let mut cells: BTreeMap<(usize, usize), Vec<&Entry>> = BTreeMap::new();
        for ((_, series), class) in self.series.iter().zip(&classes.of_series) {
            for entry in series.entries().filter(|entry| times.overlaps(entry.times)) {
                let slice = cuts[*class].iter().filter(|cut| **cut <= entry.times.from_nanos).count();
                cells.entry((*class, slice)).or_default().push(entry);
            }
        }
        let mut parts = Vec::new();
        let mut amount = 0.0;
        let mut misplaced = 0.0;
        for ((class, _), mut entries) in cells {
            let with_weight = entries.iter().filter(|entry| entry.weighted > 0.0);
            let Some(range) = with_weight.map(|entry| entry.times).reduce(TimeRange::span) else { continue };
            entries.retain(|entry| range.overlaps(entry.times));
            let weighted: f64 = entries.iter().map(|entry| entry.weighted).sum();
            let weight = ratio(weighted, entries.iter().map(|entry| entry.stored).sum());
            amount += weighted;
            // One profile lacks what another one has in excess, so the sum counts it twice.
            misplaced += entries.iter().map(|entry| (entry.weighted - weight * entry.stored).abs()).sum::<f64>() / 2.0;
            parts.push(TreePart { range, matcher: classes.matchers[class].clone(), weight });
        }
        TreePlan { parts, error: ratio(misplaced, amount), amount }
    }

    /// Divides the series by the ratio of `sum` to their stored sum. `None` if it is the same for all, or if no single
    /// label tells the classes apart.
    fn classes(&self, sum: fn(&SeriesWeights) -> f64) -> Option<Classes> {
        let weight = |(at, (_, series)): (usize, &(Labels, SeriesWeights))| {
            series.entries().any(|entry| entry.weighted > 0.0).then(|| (sum(series) / series.stored, at))
        };
        let mut sorted: Vec<(f64, usize)> = self.series.iter().copied().enumerate().filter_map(weight).collect();
        sorted.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut spread = SAME_WEIGHT;
        let members = loop {
            match clusters(&sorted, spread) {
                found if found.len() <= MAX_CLASSES => break found,
                _ => spread *= spread,
            }
        };
        if members.len() < 2 {
            return None;
        }
        let labels = sorted.iter().flat_map(|(_, at)| self.series[*at].0.iter());
        let names: BTreeSet<&str> = labels.map(|label| &*label.name).collect();
        let separating = names.into_iter().filter_map(|name| Some((name, self.class_by_value(name, &members)?)));
        let (name, by_value) = separating.min_by_key(|(_, by_value)| by_value.len())?;
        self.classes_by(name, &by_value, members.len())
    }

    /// The class of each value of a label. `None` if a value occurs in several classes, or is unknown.
    fn class_by_value(&self, name: &str, members: &[Vec<usize>]) -> Option<BTreeMap<&str, usize>> {
        let mut found = BTreeMap::new();
        for (class, members) in members.iter().enumerate() {
            for at in members {
                let (labels, series) = self.series[*at];
                if series.varying.contains(name)
                    || *found.entry(labels.get(name).unwrap_or_default()).or_insert(class) != class
                {
                    return None;
                }
            }
        }
        Some(found)
    }

    /// The class with the most values takes all values that the others do not name, which keeps the matchers short.
    fn classes_by(&self, name: &str, by_value: &BTreeMap<&str, usize>, count: usize) -> Option<Classes> {
        let largest = (0..count).max_by_key(|class| by_value.values().filter(|other| *other == class).count())?;
        let matcher = |class: usize| {
            let named = by_value.iter().filter(|(_, of)| (**of == class) != (class == largest));
            let matcher = Matcher::any_of(name, named.map(|(value, _)| *value)).ok()?;
            Some(Some(if class == largest { matcher.negated() } else { matcher }))
        };
        let class_of = |labels: &Labels| by_value.get(labels.get(name).unwrap_or_default()).copied().unwrap_or(largest);
        let of_series = self.series.iter().map(|(labels, _)| class_of(labels)).collect();
        Some(Classes { of_series, matchers: (0..count).map(matcher).collect::<Option<_>>()? })
    }
}

/// Returns the times from which the profiles of a series have another weight than those before them.
fn changes_of_weight(series: &SeriesWeights) -> Vec<i64> {
    let mut entries = Vec::from_iter(series.entries().filter(|entry| entry.weighted > 0.0));
    entries.sort_by_key(|entry| entry.times.from_nanos);
    let mut changes = Vec::new();
    for [earlier, later] in entries.array_windows() {
        let change = (later.weighted / later.stored) / (earlier.weighted / earlier.stored);
        if earlier.times.to_nanos < later.times.from_nanos && change.max(change.recip()) > CHANGED_WEIGHT {
            changes.push(later.times.from_nanos);
        }
    }
    changes
}

/// Returns the plan with the fewest merges among those that are about as exact as the best one.
fn simplest(mut plans: Vec<TreePlan>) -> Option<TreePlan> {
    let least = plans.iter().map(|plan| plan.error).fold(1.0, f64::min);
    plans.retain(|plan| plan.error <= least + TOLERATED_ERROR);
    plans.into_iter().min_by_key(|plan| plan.parts.len())
}

/// Divides sorted weights into sets whose largest weight is at most `spread` times the smallest.
fn clusters(sorted: &[(f64, usize)], spread: f64) -> Vec<Vec<usize>> {
    let mut found = Vec::new();
    let mut rest = sorted;
    while let Some((smallest, _)) = rest.first() {
        let (alike, larger) = rest.split_at(rest.partition_point(|(weight, _)| *weight <= smallest * spread).max(1));
        found.push(alike.iter().map(|(_, at)| *at).collect());
        rest = larger;
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_measured_amount_that_equals_the_sum_needs_no_weights() {
        let needs_none = |amount, measured_amount, sum| {
            let summary = Summary { amount, measured_amount, sum, ..Summary::default() };
            TreePlan::without_weights(TimeRange::EMPTY, &summary).is_some()
        };
        assert!(needs_none(1000.0, 1000.0, 1001.0));
        assert!(!needs_none(1000.0, 900.0, 900.0), "gaps between scrapes");
        assert!(!needs_none(1000.0, 1000.0, 1100.0), "overlapping profiles");
        assert!(!needs_none(1000.0, 900.0, 1000.0), "both");
        assert!(!needs_none(0.0, 0.0, 0.0));
    }
}
