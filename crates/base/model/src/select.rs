//! Selection of profiles and samples in heads and blocks.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use foldhash::fast::RandomState;
use serde::{Deserialize, Serialize};

use crate::annotation::Note;
use crate::ids::ProfileId;
use crate::labels::names;
use crate::labels::{Label, Labels};
use crate::packed_labels::LabelsRef;
use crate::profile_type::ProfileType;
use crate::selector::Selector;
use crate::short_types::TypePart;
use crate::stacks::StackFilter;
use crate::time::TimeRange;

/// Selects profiles and samples. Every condition must hold; an empty list is no condition.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Select {
    /// `None`: every profile type (label calls only; values of different types never add up).
    pub profile_type: Option<ProfileType>,
    pub selector: Selector,
    /// Closed, on the profile's own time.
    pub range: TimeRange,
    pub profile_ids: Vec<ProfileId>,
    /// Only samples that carry one of these spans.
    pub span_ids: Vec<u64>,
    /// Only samples that carry one of these traces.
    pub trace_ids: Vec<u128>,
    /// If there are any, they take the place of `profile_type`, which then only tells the unit. A request reads each of them
    /// as a query of its own, so readers never see them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub type_parts: Vec<TypePart>,
}

impl Select {
    pub fn everything(range: TimeRange) -> Self {
        Select {
            profile_type: None,
            selector: Selector::default(),
            range,
            profile_ids: Vec::new(),
            span_ids: Vec::new(),
            trace_ids: Vec::new(),
            type_parts: Vec::new(),
        }
    }

    /// Whether the selection filters samples, so that stored totals of profiles cannot be used.
    pub fn filters_samples(&self) -> bool {
        !self.span_ids.is_empty() || !self.trace_ids.is_empty()
    }
}

/// A merge of stacks with a filter.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TreeQuery {
    pub select: Select,
    pub stacks: StackFilter,
    /// If set, points need only these labels of their series. Series that differ only in other labels may be merged.
    pub group_by: Option<Vec<String>>,
    /// Points tell when the programs were profiled: they have durations, and a profile without a matching sample has a
    /// point with the total 0.
    pub timed: bool,
    /// Results and names of functions are not cached. This is for scans, which would evict what users read again.
    pub uncached: bool,
    /// A tree has the origin of each frame in its names, for `Tree::with_origins`. That needs all symbols.
    #[serde(default)]
    pub origins: bool,
    /// Like `origins`, except for programs whose names are all qualified. It is enough for `Tree::labelled`.
    #[serde(default)]
    pub files: bool,
    /// Only the sum of the points of each series is needed. They may be joined into fewer, with any time in the range.
    #[serde(default)]
    pub joins_points: bool,
    /// The query only loads the names of its blocks into the cache, for the queries that follow. Its answer is not used.
    #[serde(default)]
    pub only_loads_names: bool,
}

impl TreeQuery {
    /// All stacks of what is selected.
    pub fn whole(select: Select) -> Self {
        TreeQuery {
            select,
            stacks: StackFilter::default(),
            group_by: None,
            timed: false,
            uncached: false,
            origins: false,
            files: false,
            joins_points: false,
            only_loads_names: false,
        }
    }

    /// Whether the totals of profiles depend on their samples, so that the stored totals cannot be used.
    pub fn reads_samples(&self) -> bool {
        !self.stacks.wants_all() || self.select.filters_samples()
    }

    /// Whether its tree may need all symbols, and not only the names of functions.
    pub fn needs_files(&self) -> bool {
        self.origins || self.files || self.stacks.needs_files()
    }

    /// The labels that the points of a series get.
    pub fn labels_of(&self, series: LabelsRef<'_>) -> Labels {
        let Some(names) = &self.group_by else { return series.to_labels() };
        let mut labels = Labels::builder();
        for label in names.iter().filter_map(|name| series.label(name)) {
            labels.put(label.clone());
        }
        labels.build()
    }
}

/// A query for the spans of profiles. Samples without a span are skipped, except those of a selected trace: they have the span 0.
#[derive(Debug, Clone)]
pub struct SpanQuery {
    pub select: Select,
    /// Only this many of the largest spans of each series are needed. The others may be counted instead of listed.
    pub largest: Option<usize>,
}

impl SpanQuery {
    pub fn all(select: Select) -> Self {
        SpanQuery { select, largest: None }
    }
}

/// Time and total of one profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Point {
    pub time_nanos: i64,
    /// 0 if the profile has none, or if the query is not [timed](TreeQuery::timed).
    pub duration_nanos: i64,
    /// Sum of the sample values.
    pub total: i64,
    pub profile_id: ProfileId,
}

/// The matching profiles of one series, in any order.
#[derive(Debug, Clone)]
pub struct SeriesPoints {
    pub labels: Labels,
    pub points: Vec<Point>,
    /// The annotations of those profiles, in any order. Mostly there are none.
    pub notes: Vec<Note>,
}

impl SeriesPoints {
    /// Memory without the labels and the texts of annotations, which are shared.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.points) + size_of_val(&*self.notes)
    }

    /// Returns the profiles in a time range. `None` if there are none.
    pub fn within(&self, range: TimeRange) -> Option<SeriesPoints> {
        let points: Vec<Point> = self.points.iter().filter(|point| range.contains(point.time_nanos)).copied().collect();
        let notes = self.notes.iter().filter(|note| range.contains(note.time_nanos)).cloned().collect();
        (!points.is_empty()).then(|| SeriesPoints { labels: self.labels.clone(), points, notes })
    }
}

/// A query for labels of the matching series.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LabelQuery {
    pub select: Select,
    pub wanted: LabelsWanted,
}

/// The labels to return.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum LabelsWanted {
    /// Label names only: each set is one label without a value.
    Names,
    /// The labels with these names, together. Series without any of them have no set.
    Of(Vec<String>),
    All,
    /// All labels, and [`names::SAMPLING_PERIOD`] where it is stored.
    AllAndPeriod,
}

/// Labels that some series has, by name.
pub type LabelSet = Vec<Label>;

pub fn value_of<'a>(set: &'a LabelSet, name: &str) -> Option<&'a str> {
    set.iter().find(|label| &*label.name == name).map(|label| &*label.value)
}

/// A period of 0 is unknown.
fn with_period(mut set: LabelSet, period: i64) -> LabelSet {
    if period > 0
        && let Err(at) = set.binary_search_by(|label| (*label.name).cmp(names::SAMPLING_PERIOD))
    {
        set.insert(at, Label { name: names::SAMPLING_PERIOD.into(), value: period.to_string().into() });
    }
    set
}

impl LabelsWanted {
    /// Calls `found` with the requested labels of some series, each of which comes with its sampling period. Sets can be repeated.
    pub fn each<'a>(&self, series: impl Iterator<Item = (LabelsRef<'a>, i64)>, mut found: impl FnMut(LabelSet)) {
        match self {
            LabelsWanted::Names => {
                let (no_value, mut known): (Arc<str>, HashSet<&str, RandomState>) = Default::default();
                for label in series.flat_map(|(labels, _)| labels.iter()) {
                    if known.insert(&label.name) {
                        found(vec![Label { name: label.name.clone(), value: no_value.clone() }]);
                    }
                }
            }
            LabelsWanted::Of(names) => {
                let names: BTreeSet<&str> = names.iter().map(String::as_str).collect();
                let wants_period = names.contains(names::SAMPLING_PERIOD);
                let (mut set, mut previous): (Vec<&Label>, Vec<&Label>) = Default::default();
                let mut previous_period = 0;
                for (labels, period) in series {
                    let period = if wants_period { period } else { 0 };
                    set.clear();
                    set.extend(names.iter().filter_map(|name| labels.label(name)));
                    if !set.is_empty() && (set != previous || period != previous_period) {
                        found(with_period(set.iter().copied().cloned().collect(), period));
                        std::mem::swap(&mut set, &mut previous);
                        previous_period = period;
                    }
                }
            }
            LabelsWanted::All => series.map(|(labels, _)| labels.iter().cloned().collect()).for_each(found),
            LabelsWanted::AllAndPeriod => {
                series.map(|(labels, period)| with_period(labels.iter().cloned().collect(), period)).for_each(found);
            }
        }
    }
}

/// One label group and one sample type of a pprof: one profile of one series.
#[derive(Debug, Clone)]
pub struct StoredSeries {
    /// All labels, the private ones too.
    pub labels: Labels,
    /// Index in `pprof::Normalized::groups`.
    pub group: u32,
    /// Index in `pprof::Profile::sample_types`.
    pub column: u32,
}
