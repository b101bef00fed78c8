//! Reads a head in canonical order: series by profile type and labels, profiles by time and id.

use flamestore_model::{Annotation, Labels, ProfileId, TimeRange};

use crate::annotations::AnnotationLists;
use crate::dataset::DatasetHead;
use crate::samples::{SampleStore, Samples};
use crate::series::{Row, Series};

impl DatasetHead {
    /// Returns all series, sorted by (profile type, labels).
    pub fn sorted_series(&self) -> impl ExactSizeIterator<Item = SortedSeries<'_>> {
        let mut all: Vec<Series<'_>> = self.series.iter().collect();
        all.sort_unstable_by(|a, b| {
            a.profile_type().cmp(b.profile_type()).then_with(|| a.labels.iter().cmp(b.labels.iter()))
        });
        all.into_iter().map(|series| SortedSeries { series, samples: &self.samples, annotations: &self.annotations })
    }
}

/// One series, with at least one profile.
#[derive(Debug, Clone, Copy)]
pub struct SortedSeries<'a> {
    series: Series<'a>,
    samples: &'a SampleStore,
    annotations: &'a AnnotationLists,
}

impl<'a> SortedSeries<'a> {
    pub fn labels(&self) -> Labels {
        self.series.labels.to_labels()
    }

    /// The label `__profile_type__`, or an empty string.
    pub fn profile_type(&self) -> &'a str {
        self.series.profile_type()
    }

    /// The largest sampling period of the profiles. 0 if none has one.
    pub fn period(&self) -> i64 {
        self.series.period
    }

    /// Times of the first and the last profile.
    pub fn range(&self) -> TimeRange {
        self.series.range
    }

    /// The profiles, sorted by (time, id). Equal ones are in order of arrival.
    pub fn profiles(&self) -> impl ExactSizeIterator<Item = StoredProfile<'a>> + use<'a> {
        let mut rows: Vec<&Row> = self.series.rows.iter().collect();
        rows.sort_by_key(|row| (row.time_nanos, row.profile_id));
        let (samples, annotations) = (self.samples, self.annotations);
        rows.into_iter().map(move |row| StoredProfile {
            time_nanos: row.time_nanos,
            duration_nanos: row.duration_nanos,
            profile_id: row.profile_id,
            total: row.total,
            samples: samples.get(&row.samples),
            annotations: annotations.get(row.annotations),
        })
    }
}

/// One profile, borrowed from the head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StoredProfile<'a> {
    pub time_nanos: i64,
    pub duration_nanos: i64,
    pub profile_id: ProfileId,
    /// Sum of the sample values, limited to `i64::MAX`.
    pub total: i64,
    pub samples: Samples<'a>,
    pub annotations: &'a [Annotation],
}
