//! The head of one service: interned symbols, series, and samples in columns.
//!
//! This is a hot path. Benchmark: `benches/append.rs`.

use flamestore_model::{Annotation, Fault, Fingerprint, Labels, ProfileId, ProfileType, StoredSeries, TimeRange};
use flamestore_pprof::{Group, Normalized, Profile};
use flamestore_stacks::tables::ROOT;
use flamestore_stacks::{Interner, Symbols};

use crate::annotations::AnnotationLists;
use crate::samples::{SampleBuffers, SampleStore, SamplesRef};
use crate::series::{Row, SeriesTable};

/// The result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Appended {
    /// Number of samples in all series.
    pub samples: u64,
    /// Increase of [`DatasetHead::bytes`].
    pub bytes: usize,
}

/// The newest profiles of one service of one tenant. The caller must synchronise access.
#[derive(Debug, Default)]
pub struct DatasetHead {
    service: String,
    interner: Interner,
    pub(crate) series: SeriesTable,
    pub(crate) samples: SampleStore,
    pub(crate) annotations: AnnotationLists,
    profiles: u64,
}

impl DatasetHead {
    pub fn new(service: impl Into<String>) -> Self {
        DatasetHead { service: service.into(), ..Self::default() }
    }

    /// The value of the label `service_name`.
    pub fn service(&self) -> &str {
        &self.service
    }

    pub fn symbols(&self) -> &Symbols {
        self.interner.symbols()
    }

    /// Times of the first and the last profile. `None` if the head is empty.
    pub fn range(&self) -> Option<TimeRange> {
        self.series.range()
    }

    /// Number of stored profiles. Each sample type counts as one.
    pub fn profiles(&self) -> u64 {
        self.profiles
    }

    /// The part of [`DatasetHead::bytes`] for symbols, which grows slowly after the first profiles.
    pub fn symbol_bytes(&self) -> usize {
        self.interner.bytes()
    }

    /// Heap memory, including reserved capacity and indexes. This is cheap to compute.
    pub fn bytes(&self) -> usize {
        self.service.capacity()
            + self.interner.bytes()
            + self.series.bytes()
            + self.samples.bytes()
            + self.annotations.bytes()
    }

    /// Frees the memory that only appends need. Nothing may be appended afterwards.
    pub fn seal(&mut self) {
        self.interner.seal();
    }

    /// Stores the columns and groups listed in `stored` as one profile per label set. Zero values are dropped, and a
    /// series with only zeros gets no profile. The exception is a gauge that is 0 in all series: each gets one sample of 0
    /// with the empty stack, because its time would otherwise be missing from means.
    ///
    /// Appends are atomic: after an error, queries see nothing of the profile. `Unavailable` means that the head must
    /// be cut first.
    pub fn append(
        &mut self,
        normalized: &Normalized,
        time_nanos: i64,
        profile_id: ProfileId,
        stored: &[StoredSeries],
    ) -> Result<Appended, Fault> {
        self.append_annotated(normalized, time_nanos, profile_id, stored, &[])
    }

    /// Like [`DatasetHead::append`], with annotations that queries return.
    pub fn append_annotated(
        &mut self,
        normalized: &Normalized,
        time_nanos: i64,
        profile_id: ProfileId,
        stored: &[StoredSeries],
        annotations: &[Annotation],
    ) -> Result<Appended, Fault> {
        let before = self.bytes();
        let profile = &normalized.profile;
        check_columns(profile, stored)?;
        let groups = used_groups(normalized, stored)?;
        self.series.check_capacity(stored)?;
        self.samples.check_capacity(stored.len())?;
        let rows = groups.iter().flat_map(|group| group.rows.iter().copied());
        let mut stacks = Vec::new();
        self.interner.intern_rows(profile, rows, &mut stacks)?;

        // Nothing can fail from here on.
        let annotations = self.annotations.intern(annotations);
        let gathered = &mut SampleBuffers::with_capacity(profile.samples.len());
        let mut of_this_group: Vec<SamplesRef> = Vec::new();
        let mut group = None;
        let mut appended = Appended::default();
        let zero_gauges = zero_gauges(normalized, stored);
        let same_labels = ProfilesByLabels::of(stored);
        for one in same_labels.iter() {
            gathered.clear();
            for s in one.members.iter().map(|&(_, i)| &stored[i as usize]) {
                gather(profile, &normalized.groups[s.group as usize], s.column as usize, &stacks, gathered);
            }
            if gathered.stacks.is_empty() {
                if !zero_gauges[one.column as usize] {
                    continue;
                }
                gathered.clear();
                gathered.stacks.push(ROOT);
                gathered.values.push(0);
            }
            // The sample types of one group usually have the same stacks, so these are stored once.
            if group.replace(one.group) != Some(one.group) {
                of_this_group.clear();
            }
            let same_stacks =
                of_this_group.iter().find(|samples_ref| self.samples.get(samples_ref).stacks == gathered.stacks);
            let samples_ref = self.samples.put(gathered, same_stacks);
            if same_stacks.is_none() {
                of_this_group.push(samples_ref);
            }
            let row = Row {
                time_nanos,
                duration_nanos: profile.duration_nanos,
                profile_id,
                total: gathered.values.iter().fold(0i64, |sum, v| sum.saturating_add(*v)),
                samples: samples_ref,
                annotations,
            };
            self.series.push(one.labels, one.fingerprint, profile.period, row);
            self.profiles += 1;
            appended.samples += gathered.values.len() as u64;
        }
        appended.bytes = self.bytes().saturating_sub(before);
        Ok(appended)
    }
}

/// Groups the series to store by labels. Two sample groups can have the same labels, if the labels that distinguished
/// them were overridden or dropped. They become one profile.
struct ProfilesByLabels<'a> {
    stored: &'a [StoredSeries],
    /// (fingerprint, index in `stored`), sorted so that equal labels are adjacent.
    order: Vec<(Fingerprint, u32)>,
}

/// A profile to store.
struct PendingProfile<'a> {
    labels: &'a Labels,
    fingerprint: Fingerprint,
    /// The group and the column of the first member.
    group: u32,
    column: u32,
    members: &'a [(Fingerprint, u32)],
}

impl<'a> ProfilesByLabels<'a> {
    fn of(stored: &'a [StoredSeries]) -> Self {
        let mut order: Vec<_> = (0u32..).zip(stored).map(|(i, s)| (s.labels.fingerprint(), i)).collect();
        // Comparing labels is needed only to separate colliding fingerprints.
        order.sort_by(|a, b| {
            let labels = |i: u32| &stored[i as usize].labels;
            a.0.cmp(&b.0).then_with(|| labels(a.1).cmp(labels(b.1)))
        });
        ProfilesByLabels { stored, order }
    }

    /// Iterates over the profiles, sorted by group.
    fn iter(&self) -> impl Iterator<Item = PendingProfile<'_>> {
        let of = |i: u32| &self.stored[i as usize];
        let mut all: Vec<PendingProfile<'_>> = self
            .order
            .chunk_by(|a, b| a.0 == b.0 && of(a.1).labels == of(b.1).labels)
            .map(|members| {
                let (fingerprint, first) = members[0];
                let StoredSeries { labels, group, column } = of(first);
                PendingProfile { labels, fingerprint, group: *group, column: *column, members }
            })
            .collect();
        all.sort_by_key(|one| (one.group, one.members[0].1));
        all.into_iter()
    }
}

/// Returns for each column whether it is a gauge that is 0 in all stored series.
fn zero_gauges(normalized: &Normalized, stored: &[StoredSeries]) -> Vec<bool> {
    let profile = &normalized.profile;
    let mut has_value = vec![false; profile.sample_types.len()];
    let mut labels_of_columns = vec![None; profile.sample_types.len()];
    for series in stored {
        let column = series.column as usize;
        let rows = &normalized.groups[series.group as usize].rows;
        has_value[column] = has_value[column] || rows.iter().any(|row| profile.values_of(*row as usize)[column] != 0);
        labels_of_columns[column] = Some(&series.labels);
    }
    let is_gauge = |labels: &Labels| ProfileType::of(labels).is_some_and(|it| it.is_gauge());
    let columns = labels_of_columns.into_iter().zip(has_value);
    columns.map(|(labels, has_value)| !has_value && labels.is_some_and(is_gauge)).collect()
}

/// Adds the rows of a group that have a value in the column.
fn gather(profile: &Profile, group: &Group, column: usize, stacks: &[u32], into: &mut SampleBuffers) {
    let columns = profile.sample_types.len();
    // A group without spans may follow one with spans.
    let fill = |into: &mut SampleBuffers| {
        if !into.span_ids.is_empty() || !group.span_ids.is_empty() {
            into.span_ids.resize(into.stacks.len(), 0);
        }
        if !into.trace_ids.is_empty() || !group.trace_ids.is_empty() {
            into.trace_ids.resize(into.stacks.len(), 0);
        }
    };
    fill(into);
    for (k, &row) in group.rows.iter().enumerate() {
        let value = profile.values[row as usize * columns + column];
        if value == 0 {
            continue;
        }
        into.stacks.push(stacks[row as usize]);
        into.values.push(value);
        if let Some(id) = group.span_ids.get(k) {
            into.span_ids.push(*id);
        }
        if let Some(id) = group.trace_ids.get(k) {
            into.trace_ids.push(*id);
        }
    }
    fill(into);
}

fn check_columns(profile: &Profile, stored: &[StoredSeries]) -> Result<(), Fault> {
    let columns = profile.sample_types.len();
    if profile.values.len() != profile.samples.len() * columns {
        return Err(Fault::internal(format!(
            "a decoded profile has {} values for {} samples of {columns} types",
            profile.values.len(),
            profile.samples.len()
        )));
    }
    match stored.iter().find(|s| s.column as usize >= columns) {
        Some(s) => Err(missing_part("column", s.column, columns)),
        None => Ok(()),
    }
}

/// The distinct groups that are stored.
fn used_groups<'a>(normalized: &'a Normalized, stored: &[StoredSeries]) -> Result<Vec<&'a Group>, Fault> {
    let mut used: Vec<u32> = stored.iter().map(|s| s.group).collect();
    used.sort_unstable();
    used.dedup();
    let of =
        |g: u32| normalized.groups.get(g as usize).ok_or_else(|| missing_part("group", g, normalized.groups.len()));
    used.into_iter().map(of).collect()
}

#[cold]
fn missing_part(what: &str, index: u32, len: usize) -> Fault {
    Fault::internal(format!("a stored series refers to {what} {index}, but the profile has only {len}"))
}
