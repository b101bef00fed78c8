//! Time series of profile totals on a grid.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, btree_map};

use flamestore_model::{Annotation, Labels, Note, Point, ProfileId, SeriesPoints, TimeRange};
use serde::{Deserialize, Serialize};

use crate::group::{LabelList, ProfileCells, WholeProfile, common, key_of, windows};
use crate::quantity::{Instance, Part, ProfileRows, SeriesGroup};
use crate::summary::SectionLoad;

/// Maximum number of annotations of one point. If there are more, the first in sort order are kept.
pub const MAX_POINT_ANNOTATIONS: usize = 32;

/// The points of a response: `start_ms + k * step_ms`. If the range is not a multiple of the step, the last point is at
/// `end_ms`. A profile counts at the first point that is not before its time, so a point covers the step that ends
/// there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grid {
    pub start_ms: i64,
    pub end_ms: i64,
    /// At least 1.
    pub step_ms: i64,
}

impl Grid {
    /// Returns the time range of the profiles that count.
    ///
    /// This is normally the range itself, as in a flame graph. If both ends are multiples of the step since the epoch,
    /// the first point also covers the step that ends at `start_ms`. Adjacent and overlapping ranges on such a grid
    /// then have the same values at common points.
    pub fn read_range(&self) -> TimeRange {
        let range = TimeRange::from_millis(self.start_ms, self.end_ms);
        let step = self.step_ms.max(1);
        if self.start_ms % step != 0 || self.end_ms % step != 0 {
            return range;
        }
        let step_before = TimeRange::from_millis(self.start_ms.saturating_sub(step), self.end_ms);
        TimeRange { from_nanos: step_before.from_nanos.saturating_add(1), ..range }
    }

    /// Returns the point at which a profile with this time counts.
    pub fn point_of(&self, time_nanos: i64) -> i64 {
        let step = i128::from(self.step_ms.max(1)) * 1_000_000;
        let after_start = i128::from(time_nanos) - i128::from(self.start_ms) * 1_000_000;
        let steps = if after_start <= 0 { 0 } else { (after_start + step - 1) / step };
        let point = i128::from(self.start_ms) + steps * i128::from(self.step_ms.max(1));
        i64::try_from(point).unwrap_or(i64::MAX).min(self.end_ms.max(self.start_ms))
    }

    /// Divides rows into runs that count at the same point. They are nearly sorted, so few runs need a division.
    fn runs<T>(self, mut rows: &[T], time_nanos: impl Fn(&T) -> i64) -> impl Iterator<Item = (i64, &[T])> {
        let nanos = |point: i64| point.saturating_mul(1_000_000);
        let mut point = self.start_ms;
        std::iter::from_fn(move || {
            let (first, later) = rows.split_first()?;
            let time = time_nanos(first);
            let next = point.saturating_add(self.step_ms).min(self.end_ms);
            point = if nanos(point) < time && time <= nanos(next) { next } else { self.point_of(time) };
            let step = time..=nanos(point);
            let run;
            (run, rows) = rows.split_at(1 + later.iter().take_while(|row| step.contains(&time_nanos(row))).count());
            Some((point, run))
        })
    }
}

/// The aggregation that gives the value of a point.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum Aggregation {
    #[default]
    Sum,
    /// The mean of the totals of whole profiles, not over time.
    Average,
}

/// Options for time series.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct SeriesOptions {
    /// Labels by which series are grouped. If empty, there is one series.
    pub group_by: Vec<String>,
    pub aggregation: Aggregation,
    /// Maximum number of series, the largest first. 0: all.
    pub limit: usize,
    /// Whether each point has an exemplar, which is its largest profile.
    pub exemplars: bool,
}

impl SeriesOptions {
    /// Whether the result depends on which series share a profile.
    pub fn needs_whole_profiles(&self) -> bool {
        self.exemplars || self.aggregation == Aggregation::Average
    }
}

/// The largest profile of a point.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exemplar {
    pub time_ms: i64,
    pub profile_id: ProfileId,
    pub value: i64,
    /// Labels that are common to all series with a part of this profile, without the labels of the group.
    pub labels: LabelList,
}

/// The value of one time step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SeriesPoint {
    pub time_ms: i64,
    pub value: f64,
    pub exemplar: Option<Exemplar>,
    /// The distinct annotations of all profiles of this point, sorted.
    pub annotations: Vec<Annotation>,
}

/// The time series of one group. Steps without profiles have no point.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Series {
    /// Labels in the order of `group_by`, without those that the series do not have.
    pub labels: LabelList,
    /// Sorted by time.
    pub points: Vec<SeriesPoint>,
}

/// Groups profiles and aggregates them on the grid. The result is sorted by total (descending), then by labels. All
/// given profiles count, so callers must select them with [`Grid::read_range`].
pub fn select_series(series: &[SeriesPoints], grid: Grid, options: &SeriesOptions) -> Vec<Series> {
    let mut sum = SeriesSum::new(grid, options.clone());
    sum.add(series);
    sum.finish()
}

/// Like [`select_series`], for profiles that do not fit into memory together. They are added in several parts.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SeriesSum {
    grid: Grid,
    options: SeriesOptions,
    groups: BTreeMap<LabelList, Group>,
}

impl SeriesSum {
    pub fn new(grid: Grid, options: SeriesOptions) -> Self {
        SeriesSum { grid, options, groups: BTreeMap::new() }
    }

    /// Adds profiles. All parts of one profile must be added in the same call.
    pub fn add(&mut self, series: &[SeriesPoints]) {
        let SeriesSum { grid, options, groups } = self;
        for s in series {
            let group = groups.entry(key_of(&s.labels, &options.group_by)).or_default();
            let sum_of = |run: &[Point]| run.iter().map(|point| i128::from(point.total)).sum();
            let runs = grid.runs(&s.points, |point| point.time_nanos);
            group.add_sums(runs.map(|(point, run)| PointSum { point, sum: sum_of(run), count: 0 }));
            group.add_notes(*grid, &s.notes);
        }
        if options.aggregation == Aggregation::Average {
            self.count_profiles(series);
        }
        if self.options.exemplars {
            self.choose_exemplars(series);
        }
    }

    /// Adds rows of one series to a sum that does not [need whole profiles](SeriesOptions::needs_whole_profiles). Returns the
    /// memory by which it has grown.
    pub fn add_rows(&mut self, labels: &Labels, rows: &ProfileRows) -> usize {
        let group = self.groups.entry(key_of(labels, &self.options.group_by)).or_default();
        let mut totals = rows.totals.iter();
        let added = group.add_sums(self.grid.runs(&rows.times, |time| *time).map(|(point, run)| {
            let sum = totals.by_ref().take(run.len()).map(|total| i128::from(*total)).sum();
            PointSum { point, sum, count: 0 }
        }));
        group.add_notes(self.grid, &rows.notes);
        added
    }

    /// Adds the whole profiles of an instance. Returns the memory by which the sum has grown.
    pub fn add_instance(&mut self, instance: &Instance<'_>) -> usize {
        let time_of = |part: &Part| instance.profile_of(*part).time;
        let mut added = 0;
        let mut groups = instance.groups(Some(&self.options.group_by));
        while let Some(SeriesGroup { labels, series, parts }) = groups.next_group() {
            let group = self.groups.entry(labels).or_default();
            let mut parts: Vec<Part> = parts.iter().filter(|part| instance.contains(time_of(part))).copied().collect();
            parts.sort_by_key(time_of);
            added += group.add_sums(self.grid.runs(&parts, time_of).map(|(point, run)| {
                let sum = run.iter().map(|part| i128::from(part.total)).sum();
                PointSum { point, sum, count: run.len() as u64 }
            }));
            let notes = series.iter().flat_map(|one| &one.notes);
            group.add_notes(self.grid, notes.filter(|note| instance.contains(note.time_nanos)));
            if !self.options.exemplars {
                continue;
            }
            for (point, run) in self.grid.runs(&parts, time_of) {
                let largest = run.iter().max_by_key(|part| (part.total, Reverse(instance.profile_of(**part).id)));
                let Some(&part) = largest else { continue };
                let profile = instance.profile_of(part);
                if group.is_new_exemplar(point, part.total, profile.id) {
                    let labels = series.iter().filter(|one| instance.has_row(one, part)).map(|one| one.labels.clone());
                    let labels = labels.reduce(|a, b| common(&a, &b)).unwrap_or_default();
                    let whole = WholeProfile { time_nanos: profile.time, value: part.total, labels };
                    added += group.set_exemplar(point, profile.id, &whole, &self.options);
                }
            }
        }
        added
    }

    /// Removes groups until they exceed `max_bytes`, and returns them.
    #[must_use]
    pub fn take_groups(&mut self, max_bytes: usize) -> SeriesSum {
        let mut taken = SeriesSum::new(self.grid, self.options.clone());
        let mut bytes = 0;
        while bytes <= max_bytes
            && let Some((labels, group)) = self.groups.pop_first()
        {
            bytes += group.bytes();
            taken.groups.insert(labels, group);
        }
        taken
    }

    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Adds the profiles of a section in a range. That is exact for sums if no point of the grid lies within a row.
    pub fn add_section(&mut self, range: TimeRange, section: &SectionLoad) {
        let group = self.groups.entry(section.group.clone()).or_default();
        for load in section.rows.iter().filter(|load| load.profiles > 0) {
            // A profile exactly at the start of a bucket has a row without a length.
            let time_nanos = load.until_nanos.min(load.from_nanos + 1);
            if range.contains(time_nanos) {
                group.slots.entry(self.grid.point_of(time_nanos)).or_default().sum += i128::from(load.total);
            }
        }
    }

    /// A profile that sample labels split into several series of a group counts once.
    fn count_profiles(&mut self, series: &[SeriesPoints]) {
        let mut members: BTreeMap<LabelList, Vec<&SeriesPoints>> = BTreeMap::new();
        for s in series {
            members.entry(key_of(&s.labels, &self.options.group_by)).or_default().push(s);
        }
        for (labels, members) in members {
            let group = self.groups.entry(labels).or_default();
            let mut profiles: Vec<&Point> = members.iter().flat_map(|s| &s.points).collect();
            profiles.sort_unstable_by_key(|point| (point.time_nanos, point.profile_id));
            profiles.dedup_by_key(|point| (point.time_nanos, point.profile_id));
            for profile in profiles {
                group.slots.entry(self.grid.point_of(profile.time_nanos)).or_default().count += 1;
            }
        }
    }

    fn choose_exemplars(&mut self, series: &[SeriesPoints]) {
        let SeriesSum { grid, options, groups } = self;
        for window in windows(series.iter().flat_map(|s| &s.points).map(|point| point.time_nanos)) {
            let mut profiles: BTreeMap<LabelList, ProfileCells<i64>> = BTreeMap::new();
            for s in series {
                let cells = profiles.entry(key_of(&s.labels, &options.group_by)).or_default();
                for point in s.points.iter().filter(|point| window.contains(point.time_nanos)) {
                    let time_ms = grid.point_of(point.time_nanos);
                    cells.add(time_ms, point.profile_id, point.time_nanos, point.total, &s.labels);
                }
            }
            for (labels, cells) in profiles {
                groups.entry(labels).or_default().choose_exemplars(cells, options);
            }
        }
    }

    /// Approximate heap memory.
    pub fn bytes(&self) -> usize {
        self.groups.values().map(Group::bytes).sum()
    }

    /// Divides profiles into those of each group, for [`SeriesSum::add_within`].
    pub fn by_group(&self, series: Vec<SeriesPoints>) -> BTreeMap<LabelList, Vec<SeriesPoints>> {
        let mut groups: BTreeMap<LabelList, Vec<SeriesPoints>> = BTreeMap::new();
        series
            .into_iter()
            .for_each(|one| groups.entry(key_of(&one.labels, &self.options.group_by)).or_default().push(one));
        groups
    }

    /// Takes groups and adds them until the sum exceeds `max_bytes`. Returns whether it does.
    pub fn add_within(&mut self, groups: &mut BTreeMap<LabelList, Vec<SeriesPoints>>, max_bytes: usize) -> bool {
        let mut bytes = self.bytes();
        while bytes <= max_bytes
            && let Some((labels, members)) = groups.pop_first()
        {
            bytes -= self.groups.get(&labels).map_or(0, Group::bytes);
            self.add(&members);
            bytes += self.groups.get(&labels).map_or(0, Group::bytes);
        }
        bytes > max_bytes
    }

    /// Adds a sum of other profiles with the same grid and options.
    pub fn merge(&mut self, other: SeriesSum) {
        for (labels, more) in other.groups {
            let group = self.groups.entry(labels).or_default();
            for (point, more) in more.slots {
                let slot = group.slots.entry(point).or_default();
                slot.sum += more.sum;
                slot.count += more.count;
                more.annotations.iter().for_each(|annotation| annotate(&mut slot.annotations, annotation));
            }
            for (point, exemplar) in more.exemplars {
                if group.is_new_exemplar(point, exemplar.value, exemplar.profile_id) {
                    group.exemplars.insert(point, exemplar);
                }
            }
        }
    }

    pub fn finish(self) -> Vec<Series> {
        let mut result: Vec<(i128, Series)> = self
            .groups
            .into_iter()
            .filter(|(_, group)| !group.slots.is_empty())
            .map(|(labels, group)| {
                let points = |group: Group| Series { labels, points: group.points(&self.options) };
                (group.slots.values().map(|s| s.sum).sum(), points(group))
            })
            .collect();
        // Groups are already sorted by labels, and this sort is stable.
        result.sort_by_key(|(total, _)| Reverse(*total));
        if self.options.limit > 0 {
            result.truncate(self.options.limit);
        }
        result.into_iter().map(|(_, s)| s).collect()
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Group {
    slots: BTreeMap<i64, Slot>,
    /// Exemplars by point.
    exemplars: BTreeMap<i64, Exemplar>,
}

/// Slots are most of a message, so they have no field names.
type SlotFields = (i128, u64, BTreeSet<Annotation>);

impl From<Slot> for SlotFields {
    fn from(Slot { sum, count, annotations }: Slot) -> Self {
        (sum, count, annotations)
    }
}

impl From<SlotFields> for Slot {
    fn from((sum, count, annotations): SlotFields) -> Self {
        Slot { sum, count, annotations }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(from = "SlotFields", into = "SlotFields")]
struct Slot {
    sum: i128,
    /// Number of profiles. Only averages need it.
    count: u64,
    annotations: BTreeSet<Annotation>,
}

/// Adds an annotation to those of a point. The result does not depend on the order of profiles.
pub(crate) fn annotate(annotations: &mut BTreeSet<Annotation>, annotation: &Annotation) {
    if !annotations.contains(annotation) {
        annotations.insert(annotation.clone());
        if annotations.len() > MAX_POINT_ANNOTATIONS {
            annotations.pop_last();
        }
    }
}

/// Some profiles that count at the same point.
struct PointSum {
    point: i64,
    sum: i128,
    count: u64,
}

impl Slot {
    fn add(&mut self, more: &PointSum) {
        self.sum += more.sum;
        self.count += more.count;
    }
}

impl Exemplar {
    fn bytes(&self) -> usize {
        let texts = self.labels.iter().map(|pair| size_of_val(pair) + pair.0.len() + pair.1.len());
        size_of::<(i64, Exemplar)>() + texts.sum::<usize>()
    }
}

impl Group {
    fn bytes(&self) -> usize {
        self.slots.len() * size_of::<(i64, Slot)>() + self.exemplars.values().map(Exemplar::bytes).sum::<usize>()
    }

    /// Returns the memory of the new slots. Most sums belong to the slot after the previous one, which needs no search.
    fn add_sums(&mut self, sums: impl Iterator<Item = PointSum>) -> usize {
        let before = self.slots.len();
        let mut later = btree_map::RangeMut::<i64, Slot>::default();
        for more in sums {
            if let Some((&point, slot)) = later.next()
                && point == more.point
            {
                slot.add(&more);
            } else {
                self.slots.entry(more.point).or_default().add(&more);
                later = self.slots.range_mut(more.point.saturating_add(1)..);
            }
        }
        (self.slots.len() - before) * size_of::<(i64, Slot)>()
    }

    fn add_notes<'a>(&mut self, grid: Grid, notes: impl IntoIterator<Item = &'a Note>) {
        for note in notes {
            if let Some(slot) = self.slots.get_mut(&grid.point_of(note.time_nanos)) {
                annotate(&mut slot.annotations, &note.annotation);
            }
        }
    }

    /// The choice does not depend on the order of profiles.
    fn is_new_exemplar(&self, point: i64, value: i64, profile_id: ProfileId) -> bool {
        self.exemplars
            .get(&point)
            .is_none_or(|known| (value, Reverse(profile_id)) > (known.value, Reverse(known.profile_id)))
    }

    fn choose_exemplars(&mut self, profiles: ProfileCells<i64>, options: &SeriesOptions) {
        for ((point, profile_id), whole) in profiles.0 {
            if self.is_new_exemplar(point, whole.value, profile_id) {
                self.set_exemplar(point, profile_id, &whole, options);
            }
        }
    }

    /// Returns its memory if the point had none.
    fn set_exemplar(
        &mut self,
        point: i64,
        profile_id: ProfileId,
        whole: &WholeProfile,
        options: &SeriesOptions,
    ) -> usize {
        let time_ms = whole.time_nanos.div_euclid(1_000_000);
        let exemplar = Exemplar { time_ms, profile_id, value: whole.value, labels: whole.labels(&options.group_by) };
        let bytes = exemplar.bytes();
        if self.exemplars.insert(point, exemplar).is_none() { bytes } else { 0 }
    }

    fn points(mut self, options: &SeriesOptions) -> Vec<SeriesPoint> {
        let value = |slot: &Slot| match options.aggregation {
            Aggregation::Sum => slot.sum as f64,
            Aggregation::Average => slot.sum as f64 / slot.count as f64,
        };
        let point = |(time_ms, slot): (i64, Slot)| SeriesPoint {
            time_ms,
            value: value(&slot),
            exemplar: self.exemplars.remove(&time_ms),
            annotations: slot.annotations.into_iter().collect(),
        };
        self.slots.into_iter().map(point).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_stops_taking_groups_when_their_exemplars_fill_it() {
        let point = Point { time_nanos: 0, total: 1, profile_id: ProfileId::v7(0, 1), duration_nanos: 0 };
        let of_pod = |pod: u8| SeriesPoints {
            labels: flamestore_model::Labels::from_pairs([("pod", pod.to_string()), ("long", "x".repeat(1000))]),
            points: vec![point],
            notes: Vec::new(),
        };
        let options = SeriesOptions { group_by: vec!["pod".into()], exemplars: true, ..SeriesOptions::default() };
        let mut sum = SeriesSum::new(Grid { start_ms: 0, end_ms: 1, step_ms: 1 }, options);
        let mut groups = sum.by_group((0..5).map(of_pod).collect());
        assert!(sum.add_within(&mut groups, 2000));
        assert_eq!((sum.finish().len(), groups.len()), (2, 3));
    }
}
