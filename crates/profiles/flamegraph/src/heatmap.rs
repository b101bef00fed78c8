//! Heatmaps: the number of profiles or spans by time and value.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_model::{Labels, Point, ProfileId, SeriesPoints, TimeRange};
use serde::{Deserialize, Serialize};

use crate::group::{LabelList, ProfileCells, key_of, windows};
use crate::series::Grid;

/// Number of value buckets of a heatmap.
pub const BUCKETS: usize = 20;

/// One counted object: a profile, or one span of a profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Observation {
    pub time_nanos: i64,
    pub value: i64,
    pub profile_id: ProfileId,
    /// 0 if the observation is the whole profile.
    pub span_id: u64,
    /// 0: none.
    pub trace_id: u128,
}

/// The observations of one series, in any order.
#[derive(Debug, Clone)]
pub struct ObservedSeries {
    pub labels: Labels,
    pub observed: Vec<Observation>,
    /// None are omitted unless the query [allows it](flamestore_model::SpanQuery::largest).
    pub omitted: OmittedSpans,
}

/// Spans that are counted, but not listed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OmittedSpans {
    pub count: u64,
    pub total: i64,
}

impl ObservedSeries {
    pub fn new(labels: Labels, observed: Vec<Observation>) -> Self {
        ObservedSeries { labels, observed, omitted: OmittedSpans::default() }
    }

    /// Memory without the labels, which are shared.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.observed)
    }
}

/// The observations of a heatmap.
#[derive(Debug, Clone)]
pub enum Observations {
    /// One observation per profile.
    Profiles(Vec<SeriesPoints>),
    Spans(Vec<ObservedSeries>),
}

impl Observations {
    fn windows(&self) -> Vec<TimeRange> {
        match self {
            Observations::Profiles(series) => windows(series.iter().flat_map(|s| &s.points).map(|p| p.time_nanos)),
            Observations::Spans(series) => windows(series.iter().flat_map(|s| &s.observed).map(|o| o.time_nanos)),
        }
    }

    /// Combines the observations of a window by group.
    fn grouped(&self, window: TimeRange, grid: Grid, options: &HeatmapOptions) -> Groups {
        let mut groups = Groups::new();
        let mut add = |labels: &Labels, observed: &mut dyn Iterator<Item = Observation>| {
            let mut observed = observed.filter(|o| window.contains(o.time_nanos)).peekable();
            if observed.peek().is_none() {
                return;
            }
            let group = groups.entry(key_of(labels, &options.group_by)).or_default();
            for o in observed {
                let cell = (grid.point_of(o.time_nanos), o.span_id, o.trace_id);
                group.add(cell, o.profile_id, o.time_nanos, o.value, labels);
            }
        };
        match self {
            Observations::Profiles(series) => {
                series.iter().for_each(|s| add(&s.labels, &mut s.points.iter().map(Observation::of_profile)));
            }
            Observations::Spans(series) => {
                series.iter().for_each(|s| add(&s.labels, &mut s.observed.iter().copied()));
            }
        }
        groups
    }
}

impl Observation {
    pub fn of_profile(point: &Point) -> Self {
        let Point { time_nanos, total: value, profile_id, .. } = *point;
        Observation { time_nanos, value, profile_id, span_id: 0, trace_id: 0 }
    }
}

/// Options for a heatmap.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct HeatmapOptions {
    /// Labels by which series are grouped. If empty, there is one series.
    pub group_by: Vec<String>,
    /// Maximum number of series. Those with the most observations are returned. 0: all.
    pub limit: usize,
    /// Whether each cell has an exemplar, which is its largest observation.
    pub exemplars: bool,
}

/// A heatmap. All series use the same buckets.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Heatmap {
    /// Lower bounds of [`BUCKETS`] buckets of equal width. Empty if there is no data. The last bucket includes the
    /// maximum.
    pub y_min: Vec<i64>,
    /// Sorted by number of observations (descending), then by labels.
    pub series: Vec<HeatmapSeries>,
}

/// One group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeatmapSeries {
    pub labels: LabelList,
    /// Sorted by time. Steps without observations have no slot.
    pub slots: Vec<Slot>,
}

/// One time step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    /// The end of the step.
    pub time_ms: i64,
    /// Number of observations in each bucket.
    pub counts: [u32; BUCKETS],
    /// One exemplar for each bucket that is not empty.
    pub exemplars: Vec<CellExemplar>,
}

/// The largest observation of a cell.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CellExemplar {
    pub time_ms: i64,
    pub value: i64,
    pub profile_id: ProfileId,
    /// 0: none.
    pub span_id: u64,
    /// 0: none.
    pub trace_id: u128,
    pub labels: LabelList,
}

/// Time step, span id and trace id of an observation.
type Cell = (i64, u64, u128);

/// The observations of each group, by cell.
type Groups = BTreeMap<LabelList, ProfileCells<Cell>>;

/// Counts observations by time step and value. If parts of a profile (or of a span) are in several series of a group,
/// they are one observation.
pub fn heatmap(observations: &Observations, grid: Grid, options: &HeatmapOptions) -> Heatmap {
    if let [window] = observations.windows()[..] {
        // These observations are grouped only once.
        let groups = observations.grouped(window, grid, options);
        let Some(values) = ValueRange::of_groups(&groups) else { return Heatmap::default() };
        let mut sum = HeatmapSum::new(grid, options.clone(), values);
        sum.add_groups(groups);
        return sum.finish();
    }
    let Some(values) = ValueRange::of(observations, grid, options) else { return Heatmap::default() };
    let mut sum = HeatmapSum::new(grid, options.clone(), values);
    sum.add(observations);
    sum.finish()
}

/// The smallest and the largest value of some observations, which determine the buckets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValueRange {
    min: i64,
    max: i64,
}

impl ValueRange {
    /// Returns `None` if there are no observations.
    pub fn of(observations: &Observations, grid: Grid, options: &HeatmapOptions) -> Option<Self> {
        let of_window = |window| Self::of_groups(&observations.grouped(window, grid, options));
        observations.windows().into_iter().filter_map(of_window).reduce(Self::span)
    }

    fn of_groups(groups: &Groups) -> Option<Self> {
        let values = groups.values().flat_map(|group| group.0.values().map(|whole| whole.value));
        values.map(|value| ValueRange { min: value, max: value }).reduce(Self::span)
    }

    #[must_use]
    pub fn span(self, other: Self) -> Self {
        ValueRange { min: self.min.min(other.min), max: self.max.max(other.max) }
    }

    /// Returns the lower bounds of the buckets, rounded down.
    fn edges(self) -> Vec<i64> {
        let (min, max) = (i128::from(self.min), i128::from(self.max));
        let width = (max - min).max(1);
        (0..BUCKETS as i128).map(|i| (min + width * i / BUCKETS as i128) as i64).collect()
    }
}

/// Like [`heatmap`], for observations that do not fit into memory together. They are added in several parts.
#[derive(Debug)]
pub struct HeatmapSum {
    grid: Grid,
    options: HeatmapOptions,
    y_min: Vec<i64>,
    groups: BTreeMap<LabelList, GroupCounts>,
}

#[derive(Debug, Default)]
struct GroupCounts {
    observations: usize,
    slots: BTreeMap<i64, SlotCounts>,
}

#[derive(Debug, Default)]
struct SlotCounts {
    counts: [u32; BUCKETS],
    /// Exemplars by bucket.
    exemplars: BTreeMap<usize, CellExemplar>,
}

impl HeatmapSum {
    /// `values` is the range of all observations. Values outside of it count in the first or the last bucket.
    pub fn new(grid: Grid, options: HeatmapOptions, values: ValueRange) -> Self {
        HeatmapSum { grid, options, y_min: values.edges(), groups: BTreeMap::new() }
    }

    /// Adds observations. All parts of one profile must be added in the same call.
    pub fn add(&mut self, observations: &Observations) {
        for window in observations.windows() {
            self.add_groups(observations.grouped(window, self.grid, &self.options));
        }
    }

    fn add_groups(&mut self, groups: Groups) {
        for (labels, group) in groups {
            let sum = self.groups.entry(labels).or_default();
            sum.observations += group.0.len();
            for (((time_ms, span_id, trace_id), profile_id), whole) in group.0 {
                let bucket = self.y_min.partition_point(|edge| *edge <= whole.value).saturating_sub(1);
                let slot = sum.slots.entry(time_ms).or_default();
                slot.counts[bucket] += 1;
                if !self.options.exemplars {
                    continue;
                }
                // The result does not depend on the order of observations.
                let rank = (whole.value, Reverse((span_id, trace_id, profile_id)));
                let is_heavier = |e: &CellExemplar| rank > (e.value, Reverse((e.span_id, e.trace_id, e.profile_id)));
                if slot.exemplars.get(&bucket).is_none_or(is_heavier) {
                    let exemplar = CellExemplar {
                        time_ms: whole.time_nanos.div_euclid(1_000_000),
                        value: whole.value,
                        profile_id,
                        span_id,
                        trace_id,
                        labels: whole.labels(&self.options.group_by),
                    };
                    slot.exemplars.insert(bucket, exemplar);
                }
            }
        }
    }

    pub fn finish(self) -> Heatmap {
        let slot = |(time_ms, SlotCounts { counts, exemplars }): (i64, SlotCounts)| Slot {
            time_ms,
            counts,
            exemplars: exemplars.into_values().collect(),
        };
        let mut result: Vec<(usize, HeatmapSeries)> = self
            .groups
            .into_iter()
            .map(|(labels, group)| {
                (group.observations, HeatmapSeries { labels, slots: group.slots.into_iter().map(slot).collect() })
            })
            .collect();
        // Groups are already sorted by labels, and this sort is stable.
        result.sort_by_key(|(size, _)| Reverse(*size));
        if self.options.limit > 0 {
            result.truncate(self.options.limit);
        }
        Heatmap { y_min: self.y_min, series: result.into_iter().map(|(_, s)| s).collect() }
    }
}
