//! The series of a dataset and the profiles of each.

use flamestore_model::labels::names;
use flamestore_model::{
    Fault, Filter, Fingerprint, Labels, LabelsRef, PackedLabels, ProfileId, StoredSeries, TimeRange,
};
use flamestore_stacks::tables::push;
use hashbrown::HashTable;

use crate::annotations::ListId;
use crate::samples::SamplesRef;

/// One profile of one series.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Row {
    pub(crate) time_nanos: i64,
    pub(crate) duration_nanos: i64,
    pub(crate) profile_id: ProfileId,
    /// Sum of the values, limited to `i64::MAX`.
    pub(crate) total: i64,
    pub(crate) samples: SamplesRef,
    pub(crate) annotations: ListId,
}

impl Row {
    /// Returns whether the profile matches, regardless of its samples.
    pub(crate) fn matches(&self, filter: &Filter<'_>) -> bool {
        filter.takes(self.time_nanos, Some(&self.profile_id))
    }
}

#[derive(Debug)]
struct StoredRows {
    fingerprint: Fingerprint,
    /// Times of the first and the last profile.
    range: TimeRange,
    period: i64,
    rows: Vec<Row>,
}

/// One series, borrowed from the table.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Series<'a> {
    pub(crate) labels: LabelsRef<'a>,
    /// Times of the first and the last profile.
    pub(crate) range: TimeRange,
    /// The largest sampling period of the profiles. 0 if none has one.
    pub(crate) period: i64,
    /// The profiles in order of arrival. Never empty.
    pub(crate) rows: &'a [Row],
}

impl<'a> Series<'a> {
    /// The label of the profile type, or an empty string.
    pub(crate) fn profile_type(&self) -> &'a str {
        self.labels.label(names::PROFILE_TYPE).map_or("", |label| &label.value)
    }

    /// Returns whether the series can have matching profiles.
    pub(crate) fn may_match(&self, filter: &Filter<'_>) -> bool {
        filter.admits(self.range, self.profile_type(), &self.labels)
    }

    /// Heap memory of the ids of the labels and of the list of profiles.
    pub(crate) fn bytes(&self) -> usize {
        self.labels.iter().len() * size_of::<u32>() + size_of_val(self.rows)
    }
}

/// The series by labels, in order of first arrival.
#[derive(Debug, Default)]
pub(crate) struct SeriesTable {
    all: Vec<StoredRows>,
    /// The labels of `all`.
    labels: PackedLabels,
    /// Series indexes by fingerprint. Labels are compared too, so colliding label sets are separate series.
    index: HashTable<u32>,
    row_bytes: usize,
    range: Option<TimeRange>,
}

impl SeriesTable {
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = Series<'_>> {
        let all = self.all.iter().enumerate();
        all.map(|(i, series)| Series {
            labels: self.labels.get(i),
            range: series.range,
            period: series.period,
            rows: &series.rows,
        })
    }

    /// Times of the first and the last profile of all series.
    pub(crate) fn range(&self) -> Option<TimeRange> {
        self.range
    }

    /// Checks that these series can be added.
    pub(crate) fn check_capacity(&self, more: &[StoredSeries]) -> Result<(), Fault> {
        let labels: usize = more.iter().map(|series| series.labels.len().max(1)).sum();
        if self.labels.label_count().max(self.all.len()) + labels >= u32::MAX as usize {
            return Err(Fault::unavailable(
                "the head of this service has the maximum of 4294967295 labels: push again after the next flush",
            ));
        }
        Ok(())
    }

    /// Adds a profile to the series with these labels. Creates the series if it does not exist.
    pub(crate) fn push(&mut self, labels: &Labels, fingerprint: Fingerprint, period: i64, row: Row) {
        let SeriesTable { all, labels: packed, index, row_bytes, range } = self;
        let time = TimeRange { from_nanos: row.time_nanos, to_nanos: row.time_nanos };
        *range = Some(range.map_or(time, |range| range.span(time)));
        let same = |&i: &u32| all[i as usize].fingerprint == fingerprint && packed.get(i as usize).iter().eq(labels);
        let at = index.find(fingerprint.0, same).copied().unwrap_or_else(|| {
            let at = all.len() as u32;
            packed.push_labels(labels);
            push(all, StoredRows { fingerprint, range: time, period: 0, rows: Vec::new() });
            index.insert_unique(fingerprint.0, at, |&i| all[i as usize].fingerprint.0);
            at
        });
        let series = &mut all[at as usize];
        let capacity = series.rows.capacity();
        if series.rows.len() == capacity {
            series.rows.reserve_exact(1 + capacity / 2);
            *row_bytes += (series.rows.capacity() - capacity) * size_of::<Row>();
        }
        series.rows.push(row);
        series.period = series.period.max(period);
        series.range = series.range.span(time);
    }

    pub(crate) fn bytes(&self) -> usize {
        self.row_bytes
            + self.labels.bytes()
            + self.all.capacity() * size_of::<StoredRows>()
            + self.index.allocation_size()
    }
}
