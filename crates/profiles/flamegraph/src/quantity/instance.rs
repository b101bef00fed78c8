//! One instance in a window of time, as the sums see it: a process, or several with equal labels.

use std::collections::BTreeMap;

use flamestore_model::senders::{MarkFinder, Timing};
use flamestore_model::{Labels, Note};

use super::extent::NanosRange;
use super::fold::FoldOptions;
use super::presence::Presence;
use super::readings::{self, Reading};
use super::rows::{HeldSeries, InstanceRows, Profile, Row};
use crate::group::{LabelList, common, key_of};

/// Takes the place of an index.
const NONE: u32 = u32::MAX;

pub struct Instance<'a> {
    rows: &'a InstanceRows,
    pub(super) window: NanosRange,
    /// Those in the window and around it, selected or not, sorted by their start.
    pub(super) readings: Vec<Reading>,
    /// The index of the reading of each profile.
    reading_of: Vec<u32>,
    /// The total in all selected series of each reading that they have.
    pub(super) whole: Vec<Part>,
    pub(super) presence: Presence,
}

/// The sum of a profile in some series.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part {
    /// The index in [`Instance::readings`].
    pub(super) reading: u32,
    pub(crate) total: i64,
}

/// Some selected series of an instance, with one part for each of their profiles.
pub(crate) struct SeriesGroup<'a> {
    pub(crate) labels: LabelList,
    pub(crate) series: Vec<&'a HeldSeries>,
    pub(crate) parts: &'a [Part],
}

impl<'a> Instance<'a> {
    /// The rows of each series must be sorted. Returns `None` if none is selected, or if the window is empty.
    pub(super) fn of(
        rows: &'a mut InstanceRows,
        window: NanosRange,
        options: FoldOptions,
        mark_finder: &mut MarkFinder,
    ) -> Option<Self> {
        if !rows.selected().any(|series| series.is_in_range || !series.rows.is_empty()) {
            return None;
        }
        let timing = Timing::of(&rows.series.iter().find(|series| !series.rows.is_empty())?.labels);
        let range = NanosRange::of(options.range);
        let window = window.cut(range)?;
        let mut readings = readings::of_instance(rows, options.kind, timing, options.ends_now.then_some(range.until));
        let mut reading_of = vec![NONE; rows.profiles.all.len()];
        for (at, reading) in (0..).zip(&readings) {
            reading_of[reading.profile as usize] = at;
        }
        let mut totals = vec![None::<i64>; readings.len()];
        for series in rows.series.iter_mut().filter(|series| series.is_selected) {
            let index = |row: &Row| reading_of[row.profile as usize] as usize;
            series.is_in_range |=
                series.rows.iter().filter_map(|row| readings.get(index(row))).any(|it| it.is_in(range));
            let marks = mark_finder.marks_of(&series.labels);
            for row in &series.rows {
                if let Some(total) = totals.get_mut(index(row)) {
                    *total = Some(total.unwrap_or(0).saturating_add(row.total));
                    readings[index(row)].marks |= marks;
                }
            }
        }
        let mut whole = Vec::with_capacity(readings.len());
        whole.extend((0..).zip(totals).filter_map(|(reading, total)| Some(Part { reading, total: total? })));

        // An instance with a selected profile in the range counts for all its time. Its other profiles have the value 0.
        let presence = if rows.selected().any(|series| series.is_in_range) {
            Presence::of(&readings, options.kind, timing)
        } else {
            let selected = Vec::from_iter(whole.iter().map(|part| readings[part.reading as usize]));
            Presence::of(&selected, options.kind, timing)
        };
        let presence = presence.within(window);
        Some(Instance { rows, window, readings, reading_of, whole, presence })
    }

    pub fn service(&self) -> &str {
        self.rows.series[0].labels.service()
    }

    /// The selected series, without those that have no profile near the range.
    pub(super) fn series(&self) -> impl Iterator<Item = &HeldSeries> {
        self.rows.selected().filter(|series| series.is_in_range || !series.rows.is_empty())
    }

    /// Whether the selection lacks some of its series.
    pub(super) fn is_filtered(&self) -> bool {
        self.rows.series.iter().any(|series| !series.is_selected)
    }

    /// Whether it ran in the window, or has a profile with a time in it.
    pub(super) fn is_present(&self) -> bool {
        !self.presence.covered.is_empty() || self.whole.iter().any(|part| self.contains(self.profile_of(*part).time))
    }

    /// Whether it lacks data in the window, and has a profile in the range that the window is a part of.
    pub(super) fn is_missing(&self) -> bool {
        !self.presence.missing.is_empty() && self.series().any(|series| series.is_in_range)
    }

    /// Whether a time is in the window.
    pub(crate) fn contains(&self, time: i64) -> bool {
        self.window.contains(time)
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = &Note> {
        self.series().flat_map(|series| &series.notes).filter(|note| self.contains(note.time_nanos))
    }

    pub(crate) fn profile_of(&self, part: Part) -> &Profile {
        &self.rows.profiles.all[self.readings[part.reading as usize].profile as usize]
    }

    /// Whether a series has a row of the profile of a part.
    pub(crate) fn has_row(&self, series: &HeldSeries, part: Part) -> bool {
        let Reading { time, profile, .. } = self.readings[part.reading as usize];
        self.rows.at_time(series, time).any(|row| row.profile == profile)
    }

    /// Returns the labels that all series with the profile of a part have.
    pub(super) fn labels_of(&self, part: Part) -> Option<Labels> {
        let with_row = self.series().filter(|series| self.has_row(series, part));
        with_row.map(|series| series.labels.clone()).reduce(|a, b| common(&a, &b))
    }

    /// Divides the series by some labels. Without a list, each series is a group of its own.
    pub(crate) fn groups(&self, names: Option<&[String]>) -> SeriesGroups<'_> {
        let mut groups = Vec::new();
        if let Some(names) = names {
            let mut by_labels = BTreeMap::<LabelList, Vec<&HeldSeries>>::new();
            for series in self.series() {
                by_labels.entry(key_of(&series.labels, names)).or_default().push(series);
            }
            groups.extend(by_labels);
        } else {
            groups.extend(self.series().map(|series| (LabelList::new(), vec![series])));
        }
        let part_of = (groups.len() > 1).then(|| vec![NONE; self.readings.len()]);
        SeriesGroups { instance: self, groups, parts: Vec::new(), part_of }
    }
}

/// Computes the parts of one group at a time, in the same memory.
pub(crate) struct SeriesGroups<'a> {
    instance: &'a Instance<'a>,
    groups: Vec<(LabelList, Vec<&'a HeldSeries>)>,
    parts: Vec<Part>,
    /// The index in `parts` of each reading. `None` if one group has all series.
    part_of: Option<Vec<u32>>,
}

impl SeriesGroups<'_> {
    pub(crate) fn next_group(&mut self) -> Option<SeriesGroup<'_>> {
        let (labels, series) = self.groups.pop()?;
        let Some(part_of) = &mut self.part_of else {
            return Some(SeriesGroup { labels, series, parts: &self.instance.whole });
        };
        for part in self.parts.drain(..) {
            part_of[part.reading as usize] = NONE;
        }
        for one in &series {
            for row in &one.rows {
                let reading = self.instance.reading_of[row.profile as usize];
                let Some(at) = part_of.get_mut(reading as usize) else { continue };
                if let Some(part) = self.parts.get_mut(*at as usize) {
                    part.total = part.total.saturating_add(row.total);
                } else {
                    *at = self.parts.len() as u32;
                    self.parts.push(Part { reading, total: row.total });
                }
            }
        }
        Some(SeriesGroup { labels, series, parts: &self.parts })
    }
}
