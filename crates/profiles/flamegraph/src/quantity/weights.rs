//! Plans a flame graph in which each profile has the weight that it has in the mean of the range.
//!
//! Stored sums and cached results exist only for unweighted profiles. So the flame graph is the sum of a few plain merges,
//! each of profiles with about the same weight. Usually one is enough. Short ranges need more for the profiles that
//! straddle their ends, and instances with different intervals for each interval.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::{Labels, MatchOp, Matcher, TimeRange};
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use super::extent::Extent;
use super::gaps::MAX_GAP;
use super::readings::Reading;
use super::totals::ratio;
use crate::tree::Tree;

/// Maximum number of sets of series that are merged separately.
const MAX_CLASSES: usize = 8;
/// Weights within this ratio count as equal.
const SAME_WEIGHT: f64 = 1.01;
/// More merges are used only if they reduce the error by more than this.
const TOLERATED_ERROR: f64 = 0.005;
/// The total of a tree of several parts. Rounding does not matter at this size, and JavaScript's numbers are exact.
const WEIGHTED_TOTAL: f64 = (1u64 << 48) as f64;

/// The merges whose weighted sum is the flame graph.
#[derive(Debug, Clone, Default)]
pub struct TreePlan {
    pub parts: Vec<TreePart>,
    /// The largest part of the total that may be attributed to wrong stacks, from 0 to 1.
    pub error: f64,
}

#[derive(Debug, Clone)]
pub struct TreePart {
    pub range: TimeRange,
    /// Restricts the selection.
    pub matcher: Option<Matcher>,
    weight: f64,
}

impl TreePart {
    /// Applies the weight of this part to its merge.
    pub fn weigh(&self, tree: &mut Tree) {
        if self.weight != 1.0 {
            tree.self_values.iter_mut().for_each(|value| *value = (*value as f64 * self.weight).round() as i64);
        }
    }
}

/// Profiles of one series with the same weight.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Entry {
    times: TimeRange,
    stored: f64,
    weighted: f64,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct SeriesWeights {
    /// The profiles far from both ends of the range.
    inner: Vec<Entry>,
    /// The other profiles, one in each entry.
    outer: Vec<Entry>,
    /// The stored sum of the profiles.
    stored: f64,
    /// Their weighted sum, without the effect of gaps and of the ends of the range.
    nominal: f64,
    /// The sum of their values times the seconds that they stand for.
    timed: f64,
}

/// Collects the weights of profiles.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Weights {
    range: Extent,
    /// The start of the profiles that are kept one by one because they may straddle the end of the range.
    outer_from: i64,
    /// The start of the first profile that does so.
    straddling_from: i64,
    /// The times of the profiles with a weight.
    times: Option<TimeRange>,
    /// The index in `series`. It is empty after a transfer to another process.
    #[serde(skip)]
    numbers: HashMap<Labels, usize, RandomState>,
    series: Vec<(Labels, SeriesWeights)>,
    entries: usize,
}

/// A division of the series.
struct Classes {
    of_series: Vec<usize>,
    matchers: Vec<Option<Matcher>>,
}

impl Weights {
    pub(super) fn new(range: Extent) -> Self {
        let (outer_from, straddling_from) = (range.until.saturating_sub(MAX_GAP).max(range.from), i64::MAX);
        let (numbers, series) = Default::default();
        Weights { range, outer_from, straddling_from, times: None, numbers, series, entries: 0 }
    }

    pub(super) fn bytes(&self) -> usize {
        self.entries * size_of::<Entry>() + size_of_val(&*self.series)
    }

    /// Adds the readings of a service that start in the window. The first and the last window also take those outside of
    /// the range.
    pub(super) fn add<'a>(
        &mut self,
        window: Extent,
        series: &[&Labels],
        readings: impl Iterator<Item = &'a Reading<'a>>,
        covered: &[Extent],
    ) {
        let numbers: Vec<usize> = series.iter().map(|labels| self.number_of(labels)).collect();
        let range = self.range;
        let covered: Vec<Extent> = range.within(covered).collect();
        for reading in readings {
            let time = reading.measured.from;
            if !window.contains(time.clamp(range.from, range.until - 1)) {
                continue;
            }
            let weight = reading.factor * reading.held.within(&covered).map(Extent::seconds).sum::<f64>();
            let times = TimeRange { from_nanos: time, to_nanos: time };
            if weight > 0.0 {
                self.times = Some(self.times.map_or(times, |known| known.span(times)));
                if reading.measured.until > range.until && time >= self.outer_from {
                    self.straddling_from = self.straddling_from.min(time);
                }
            }
            for part in reading.parts.iter().filter(|part| part.point.total > 0) {
                let (to, stored) = (&mut self.series[numbers[part.series as usize]].1, part.point.total as f64);
                to.stored += stored;
                to.nominal += stored * reading.factor * reading.measured.seconds();
                to.timed += stored * reading.measured.seconds();
                let is_inner = (range.from..self.outer_from).contains(&time);
                self.entries += usize::from(to.add(Entry { times, stored, weighted: stored * weight }, is_inner));
            }
        }
    }

    fn number_of(&mut self, labels: &Labels) -> usize {
        if self.numbers.is_empty() {
            self.numbers.extend(self.series.iter().map(|(labels, _)| labels.clone()).zip(0..));
        }
        *self.numbers.entry(labels.clone()).or_insert_with(|| {
            self.series.push((labels.clone(), SeriesWeights::default()));
            self.series.len() - 1
        })
    }

    /// Adds the weights of other profiles in the same range.
    pub(super) fn merge(&mut self, other: Weights) {
        self.straddling_from = self.straddling_from.min(other.straddling_from);
        self.times = self.times.into_iter().chain(other.times).reduce(TimeRange::span);
        for (labels, more) in other.series {
            let number = self.number_of(&labels);
            let to = &mut self.series[number].1;
            to.stored += more.stored;
            to.nominal += more.nominal;
            to.timed += more.timed;
            self.entries += more.inner.len() + more.outer.len();
            to.inner.extend(more.inner);
            to.outer.extend(more.outer);
        }
    }

    /// Returns the plan with the fewest merges among those that are about as exact as the best one.
    pub(super) fn plan(&self) -> TreePlan {
        let Some(times) = self.times else { return TreePlan::default() };
        let one = Classes { of_series: vec![0; self.series.len()], matchers: vec![None] };
        let mut plans = Vec::new();
        // The ends of a short range cut a different part of long profiles than of short ones.
        let (by_weight, by_interval) = (self.classes(|series| series.nominal), self.classes(|series| series.timed));
        for classes in [Some(one), by_weight, by_interval].iter().flatten() {
            plans.push(self.plan_of(classes, times, |_| [i64::MIN; 2]));
            let straddling = self.straddling_of(classes);
            plans.push(self.plan_of(classes, times, |class| [self.range.from, straddling[class]]));
        }
        let least = plans.iter().map(|plan| plan.error).fold(1.0, f64::min);
        plans.retain(|plan| plan.error <= least + TOLERATED_ERROR);
        plans.into_iter().min_by_key(|plan| plan.parts.len()).unwrap_or_default()
    }

    /// For each class, the start of its first profile that the end of the range cuts.
    fn straddling_of(&self, classes: &Classes) -> Vec<i64> {
        let mut found = vec![i64::MAX; classes.matchers.len()];
        for ((_, series), class) in self.series.iter().zip(&classes.of_series) {
            let last =
                series.outer.iter().filter(|entry| entry.weighted > 0.0).map(|entry| entry.times.from_nanos).max();
            if let Some(last) = last.filter(|last| *last >= self.straddling_from) {
                found[*class] = found[*class].min(last);
            }
        }
        found
    }

    /// Plans one merge for each class and each of three slices of time. `cuts` gives the starts of the last two slices.
    fn plan_of(&self, classes: &Classes, times: TimeRange, cuts: impl Fn(usize) -> [i64; 2]) -> TreePlan {
        let mut cells: BTreeMap<(usize, usize), Vec<&Entry>> = BTreeMap::new();
        for ((_, series), class) in self.series.iter().zip(&classes.of_series) {
            let cuts = cuts(*class);
            for entry in series.inner.iter().chain(&series.outer).filter(|entry| times.overlaps(entry.times)) {
                let slice = cuts.iter().filter(|cut| **cut <= entry.times.from_nanos).count();
                cells.entry((*class, slice)).or_default().push(entry);
            }
        }
        let (mut parts, mut whole, mut misplaced) = (Vec::new(), 0.0, 0.0);
        for ((class, _), mut entries) in cells {
            let with_weight = entries.iter().filter(|entry| entry.weighted > 0.0);
            let Some(range) = with_weight.map(|entry| entry.times).reduce(TimeRange::span) else { continue };
            entries.retain(|entry| range.overlaps(entry.times));
            let weighted: f64 = entries.iter().map(|entry| entry.weighted).sum();
            let weight = ratio(weighted, entries.iter().map(|entry| entry.stored).sum());
            whole += weighted;
            // One profile lacks what another one has in excess, so the sum counts it twice.
            misplaced += entries.iter().map(|entry| (entry.weighted - weight * entry.stored).abs()).sum::<f64>() / 2.0;
            parts.push(TreePart { range, matcher: classes.matchers[class].clone(), weight });
        }
        match &mut parts[..] {
            [only] => only.weight = 1.0,
            parts => parts.iter_mut().for_each(|part| part.weight *= WEIGHTED_TOTAL / whole),
        }
        TreePlan { parts, error: ratio(misplaced, whole) }
    }

    /// Divides the series by the ratio of `sum` to their stored sum. `None` if it is the same for all, or if no single
    /// label tells the classes apart.
    fn classes(&self, sum: fn(&SeriesWeights) -> f64) -> Option<Classes> {
        let weight = |(at, (_, series)): (usize, &(Labels, SeriesWeights))| {
            let has_weight = series.inner.iter().chain(&series.outer).any(|entry| entry.weighted > 0.0);
            has_weight.then(|| (sum(series) / series.stored, at))
        };
        let mut sorted: Vec<(f64, usize)> = self.series.iter().enumerate().filter_map(weight).collect();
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

    /// The class of each value of a label. `None` if a value occurs in several classes.
    fn class_by_value(&self, name: &str, members: &[Vec<usize>]) -> Option<BTreeMap<&str, usize>> {
        let mut found = BTreeMap::new();
        for (class, members) in members.iter().enumerate() {
            for at in members {
                if *found.entry(self.series[*at].0.get(name).unwrap_or_default()).or_insert(class) != class {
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
            let values = by_value.iter().filter(|(_, of)| (**of == class) != (class == largest));
            let pattern = values.map(|(value, _)| escaped(value)).collect::<Vec<_>>().join("|");
            let op = if class == largest { MatchOp::NotRegex } else { MatchOp::Regex };
            Matcher::new(name, op, pattern).ok().map(Some)
        };
        let class_of = |labels: &Labels| by_value.get(labels.get(name).unwrap_or_default()).copied().unwrap_or(largest);
        let of_series = self.series.iter().map(|(labels, _)| class_of(labels)).collect();
        Some(Classes { of_series, matchers: (0..count).map(matcher).collect::<Option<_>>()? })
    }
}

impl SeriesWeights {
    /// Returns whether the profile needs a new entry.
    fn add(&mut self, new: Entry, is_inner: bool) -> bool {
        if !is_inner {
            self.outer.push(new);
            return true;
        }
        let is_alike = |known: &&mut Entry| {
            let (a, b) = (known.weighted * new.stored, new.weighted * known.stored);
            a <= b * SAME_WEIGHT && b <= a * SAME_WEIGHT
        };
        let Some(known) = self.inner.iter_mut().find(is_alike) else {
            self.inner.push(new);
            return true;
        };
        known.times = known.times.span(new.times);
        known.stored += new.stored;
        known.weighted += new.weighted;
        false
    }
}

/// Divides sorted weights into sets whose largest weight is at most `spread` times the smallest.
fn clusters(sorted: &[(f64, usize)], spread: f64) -> Vec<Vec<usize>> {
    let (mut found, mut rest) = (Vec::new(), sorted);
    while let Some((smallest, _)) = rest.first() {
        let (alike, larger) = rest.split_at(rest.partition_point(|(weight, _)| *weight <= smallest * spread).max(1));
        found.push(alike.iter().map(|(_, at)| *at).collect());
        rest = larger;
    }
    found
}

/// Returns the regular expression that matches a text.
fn escaped(text: &str) -> String {
    let mut pattern = String::with_capacity(text.len());
    for c in text.chars() {
        if r"\.+*?()|[]{}^$".contains(c) {
            pattern.push('\\');
        }
        pattern.push(c);
    }
    pattern
}
