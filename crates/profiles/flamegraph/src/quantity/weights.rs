//! Collects the weight that each profile has in the amount of a range.
//!
//! Stored sums and cached results exist only for unweighted profiles. So a weighted flame graph is the sum of a few plain
//! merges, each of profiles with about the same weight. [`plan`] chooses them.

mod plan;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_model::{Labels, TimeRange};
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use super::extent::NanosRange;
use super::instance::{Instance, Part, SeriesGroup};
use super::schedule::MAX_INTERVAL;
use crate::group::{LabelList, common, key_of};
pub(super) use plan::TOLERATED_IN_HOURS;
use plan::{Planner, TOLERATED_ERROR};
pub use plan::{TreePart, TreePlan, tolerated_error};

/// Weights within this ratio count as equal.
const SAME_WEIGHT: f64 = 1.01;

/// Profiles of one series with the same weight.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Entry {
    times: TimeRange,
    stored: f64,
    weighted: f64,
}

/// The weights of one series, or of several of one instance.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct SeriesWeights {
    /// The names of the labels in which these series differ.
    #[serde(default)]
    varying: BTreeSet<Arc<str>>,
    /// The profiles far from both ends of the range.
    inner: Vec<Entry>,
    /// The other profiles, one in each entry.
    outer: Vec<Entry>,
    /// The stored sum of the profiles.
    stored: f64,
    /// Their weighted sum, without the effect of the ends of the range.
    nominal: f64,
    /// The sum of their values times the seconds that they stand for.
    timed: f64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Weights {
    range: NanosRange,
    /// The time of the profiles that are kept one by one because they may straddle the end of the range.
    outer_from: i64,
    /// The time of the first profile that does so.
    straddling_from: i64,
    /// The time of the last profile that straddles the start of the range.
    #[serde(default)]
    straddling_until: i64,
    /// The times of the profiles with a weight.
    times: Option<TimeRange>,
    /// The index in `series`. It is empty after a transfer to another process.
    #[serde(skip)]
    numbers: HashMap<Labels, usize, RandomState>,
    series: Vec<(Labels, SeriesWeights)>,
    entries: usize,
}

impl Weights {
    pub(super) fn new(range: NanosRange) -> Self {
        Weights {
            range,
            outer_from: range.until.saturating_sub(MAX_INTERVAL).max(range.from),
            straddling_from: i64::MAX,
            straddling_until: i64::MIN,
            times: None,
            numbers: HashMap::default(),
            series: Vec::new(),
            entries: 0,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.entries * size_of::<Entry>() + size_of_val(&*self.series)
    }

    /// Keeps the series of an instance apart only if they differ in one of the labels `plans_by`, or if there is no such list.
    pub(super) fn add(&mut self, instance: &Instance<'_>, plans_by: Option<&[String]>) {
        let mut groups = instance.groups(plans_by);
        while let Some(SeriesGroup { series, parts, .. }) = groups.next_group() {
            let labels = series[1..].iter().fold(series[0].labels.clone(), |labels, one| common(&labels, &one.labels));
            let number = self.number_of(&labels);
            let names = series.iter().flat_map(|one| &one.labels).map(|label| &label.name);
            self.series[number].1.varying.extend(names.filter(|name| labels.get(name).is_none()).cloned());
            self.add_parts(instance, parts, number);
        }
    }

    /// Adds the profiles whose time is in the window. The first and the last window also take those outside of the range.
    fn add_parts(&mut self, instance: &Instance<'_>, parts: &[Part], number: usize) {
        let range = self.range;
        // A profile whose time is its end can straddle the start of the range up to here.
        let inner = range.from.saturating_add(MAX_INTERVAL)..self.outer_from;
        let to = &mut self.series[number].1;
        for part in parts {
            let reading = &instance.readings[part.reading as usize];
            let time = reading.time;
            if !instance.contains(time.clamp(range.from, range.until - 1)) {
                continue;
            }
            let weight = reading.factor * reading.extent.cut(range).map_or(0.0, NanosRange::seconds);
            let times = TimeRange { from_nanos: time, to_nanos: time };
            if weight > 0.0 {
                self.times = Some(self.times.map_or(times, |known| known.span(times)));
                if reading.extent.from < range.from {
                    self.straddling_until = self.straddling_until.max(time);
                }
                if reading.extent.until > range.until && time >= self.outer_from {
                    self.straddling_from = self.straddling_from.min(time);
                }
            }
            if part.total > 0 {
                let stored = part.total as f64;
                to.stored += stored;
                to.nominal += stored * reading.factor * reading.extent.seconds();
                to.timed += stored * reading.extent.seconds();
                let entry = Entry { times, stored, weighted: stored * weight };
                self.entries += usize::from(to.add(entry, inner.contains(&time)));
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
        self.straddling_until = self.straddling_until.max(other.straddling_until);
        self.times = self.times.into_iter().chain(other.times).reduce(TimeRange::span);
        for (labels, more) in other.series {
            let number = self.number_of(&labels);
            let to = &mut self.series[number].1;
            to.varying.extend(more.varying);
            to.stored += more.stored;
            to.nominal += more.nominal;
            to.timed += more.timed;
            self.entries += more.inner.len() + more.outer.len();
            to.inner.extend(more.inner);
            to.outer.extend(more.outer);
        }
    }

    /// Plans a flame graph of the whole range.
    pub(super) fn plan(&self) -> TreePlan {
        Planner { weights: self, series: self.series.iter().collect(), is_piece: false }.plan(TOLERATED_ERROR)
    }

    /// Plans a piece of a longer range, for each combination of the values of some labels.
    pub(super) fn plans_by(&self, labels: &[String], tolerated_error: f64) -> BTreeMap<LabelList, TreePlan> {
        let mut groups = BTreeMap::<LabelList, Vec<_>>::new();
        for series in &self.series {
            groups.entry(key_of(&series.0, labels)).or_default().push(series);
        }
        let plan = |(group, series)| (group, Planner { weights: self, series, is_piece: true }.plan(tolerated_error));
        groups.into_iter().map(plan).collect()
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
            let a = known.weighted * new.stored;
            let b = new.weighted * known.stored;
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

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.inner.iter().chain(&self.outer)
    }
}
