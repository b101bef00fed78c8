//! Converts a pprof of Datadog's profilers to the usual types and labels.
//!
//! Such a file has a row for each sample, and a column for each measure. The rows are merged, and the columns become several profiles.

use flamestore_model::labels::names::{SPAN_ID, SPAN_NAME};
use flamestore_model::senders::INTERVAL_LABEL;
use flamestore_model::time::SECOND_NANOS;
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::{Profile, Sample, SampleLabel, StrRef, ValueType, sum};

use super::dotnet;
use super::kinds::{Column, KINDS, Kind, PYTHON_COLUMN, UNUSED_COLUMNS};
use crate::ingest::Upload;
use crate::ingested::{Ingested, Notes};

const ROOT_SPAN_LABEL: &str = "local root span id";
const SPAN_LABEL: &str = "span id";
const ENDPOINT_LABEL: &str = "trace endpoint";
/// Only the profiler for Node.js has it.
const NODE_LABEL: &str = "os thread id";

/// Longer labels of samples are dropped, because merging rows compares them.
const MAX_LABEL_BYTES: u32 = 1024;

/// With `DD_PROFILING_DELTA=false`, Go sends these parts, whose rates count from the start of the process.
const CUMULATIVE_PARTS: [&str; 3] = ["heap.pprof", "mutex.pprof", "block.pprof"];

fn has_label(profile: &Profile, key: &str) -> bool {
    profile.labels.iter().any(|label| profile.bytes_of(label.key) == key.as_bytes())
}

/// Returns the language of the profiler that has written a file, if it needs a conversion.
fn family_of(profile: &Profile) -> Option<&'static str> {
    if profile.sample_types.iter().any(|column| profile.bytes_of(column.kind) == PYTHON_COLUMN.as_bytes()) {
        Some("python")
    } else if dotnet::has_methods(profile) {
        Some("dotnet")
    } else if has_label(profile, NODE_LABEL) {
        has_only_known_columns(profile).then_some("node")
    } else if has_label(profile, SPAN_LABEL) && has_only_known_columns(profile) {
        // The files of Ruby and PHP do not name their language. Unlike those of Go, they have dashes in their types.
        let has_dashes = profile.sample_types.iter().any(|column| profile.str(column.kind).contains('-'));
        Some(if has_dashes { "unknown" } else { "go" })
    } else {
        None
    }
}

/// Other profilers can have the same labels. Their files must lose no measure.
fn has_only_known_columns(profile: &Profile) -> bool {
    let is_stored = |of: &ValueType| {
        of.kind.len.max(of.unit.len) <= MAX_LABEL_BYTES
            && KINDS.iter().any(|kind| kind.column_for("", profile.str(of.kind), profile.str(of.unit)).is_some())
    };
    let is_unused = |of: &ValueType| UNUSED_COLUMNS.contains(&profile.str(of.kind));
    profile.sample_types.iter().all(|of| is_stored(of) || is_unused(of)) && profile.sample_types.iter().any(is_stored)
}

pub(crate) fn is_datadog_pprof(profile: &Profile) -> bool {
    family_of(profile).is_some()
}

/// Converts a file that comes alone. It keeps its own time.
pub(crate) fn read_file(upload: &Upload<'_>, profile: Profile, out: &mut Ingested) -> Result<(), Fault> {
    let scope = family_of(&profile).and_then(|family| super::scope_label(upload, family));
    convert(upload, "", profile, scope, out)
}

/// Converts a part of a form. It gets the time of the form, because the profilers give some files their end as the time.
pub(super) fn read_part(
    upload: &Upload<'_>,
    part_name: &str,
    mut profile: Profile,
    out: &mut Ingested,
) -> Result<(), Fault> {
    // Go can profile the CPU for a part of each period.
    let rest_nanos = upload.duration_nanos.saturating_sub(profile.duration_nanos);
    let pauses = part_name == "cpu.pprof" && profile.duration_nanos > 0 && rest_nanos > upload.duration_nanos / 10;
    let seconds = upload.duration_nanos.saturating_add(SECOND_NANOS / 2) / SECOND_NANOS;
    let interval = pauses.then(|| upload.derived(INTERVAL_LABEL, &format!("{seconds}s"))).flatten();
    profile.time_nanos = upload.from_nanos;
    if !pauses {
        profile.duration_nanos = upload.duration_nanos;
    }
    convert(upload, part_name, profile, interval, out)
}

fn convert(
    upload: &Upload<'_>,
    part_name: &str,
    mut profile: Profile,
    label: Option<(String, String)>,
    out: &mut Ingested,
) -> Result<(), Fault> {
    out.notes.attributes_dropped += drop_long_labels(&mut profile);
    relabel(&mut profile);
    dotnet::rename_methods(&mut profile);
    let sent = SentColumns::take(&mut profile);
    let mut stored = Vec::new();
    for kind in &KINDS {
        let mut columns = sent.columns_of(kind, part_name);
        columns.retain(|(column, _)| !CUMULATIVE_PARTS.contains(&part_name) || column.name.starts_with("inuse_"));
        if columns.is_empty() {
            continue;
        }
        stored.extend(columns.iter().map(|(_, index)| *index));
        sent.select(kind, &columns, &mut profile);
        let mut labels = upload.labels_with_service(kind.name, &upload.name.app);
        labels.extend(label.clone());
        let pprof = sum(&[&profile]);
        if pprof.len() > upload.caps.max_inflated_bytes {
            let limit = format_args!("{} bytes", upload.caps.max_inflated_bytes);
            return Err(Fault::over(FaultId::UnfoldsTooLarge, "a converted profile takes more than allowed", limit));
        }
        out.push_timed(labels, pprof, upload.arrival());
    }
    sent.note_others(&stored, &mut out.notes);
    Ok(())
}

/// The values of a file as they were sent.
struct SentColumns {
    /// The name and the unit of each column.
    types: Vec<(String, String)>,
    samples: Vec<Sample>,
    values: Vec<i64>,
    period_type: (String, String),
    period: i64,
}

impl SentColumns {
    fn take(profile: &mut Profile) -> Self {
        let text = |of: StrRef| if of.len > MAX_LABEL_BYTES { String::new() } else { profile.str(of).to_owned() };
        let texts = |of: &ValueType| (text(of.kind), text(of.unit));
        SentColumns {
            types: profile.sample_types.iter().map(texts).collect(),
            period_type: texts(&profile.period_type),
            period: profile.period,
            samples: std::mem::take(&mut profile.samples),
            values: std::mem::take(&mut profile.values),
        }
    }

    fn rows(&self) -> impl Iterator<Item = &[i64]> {
        self.values.chunks_exact(self.types.len().max(1))
    }

    fn count_values(&self, index: usize) -> usize {
        self.rows().filter(|row| row[index] > 0).count()
    }

    /// Returns the columns of a kind that have values, in its order, each with its position in the file. A file of only that kind
    /// keeps its gauges at 0, too. One of several kinds may have columns that its profiler does not measure.
    fn columns_of(&self, kind: &Kind, part_name: &str) -> Vec<(&'static Column, usize)> {
        let stored_as = Vec::from_iter(self.types.iter().map(|(name, unit)| kind.column_for(part_name, name, unit)));
        let is_only_kind = stored_as.iter().all(Option::is_some);
        let index_of = |column: &Column| {
            let is_it = |index: usize| stored_as[index].is_some_and(|stored| stored.name == column.name);
            let with_values = (0..self.types.len()).find(|index| is_it(*index) && self.count_values(*index) > 0);
            if with_values.is_none() && is_only_kind && column.is_gauge() {
                return (0..self.types.len()).find(|index| is_it(*index));
            }
            with_values
        };
        kind.columns.iter().filter_map(|column| Some((column, index_of(column)?))).collect()
    }

    /// Gives a profile some of the columns, and the rows that have a value in them.
    fn select(&self, kind: &Kind, columns: &[(&Column, usize)], profile: &mut Profile) {
        let mut value_type =
            |name: &str, unit: &str| ValueType { kind: profile.add_text(name), unit: profile.add_text(unit) };
        let sample_types = columns.iter().map(|(column, _)| value_type(column.name, column.unit)).collect();
        let (period_name, period_unit) = kind.period_type;
        profile.period_type = value_type(period_name, period_unit);
        profile.sample_types = sample_types;
        profile.default_sample_type = StrRef::default();
        let has_period = self.period_type.0.ends_with(period_name) && self.period_type.1 == period_unit;
        profile.period = if has_period { self.period } else { 0 };
        profile.samples.clear();
        profile.values.clear();
        for (sample, row) in self.samples.iter().zip(self.rows()) {
            if columns.iter().any(|(_, index)| row[*index] > 0) {
                profile.samples.push(*sample);
                profile.values.extend(columns.iter().map(|(_, index)| row[*index]));
            }
        }
    }

    fn note_others(&self, stored: &[usize], notes: &mut Notes) {
        for (index, (name, _)) in self.types.iter().enumerate() {
            let count = self.count_values(index);
            if count > 0 && !stored.contains(&index) && !UNUSED_COLUMNS.contains(&name.as_str()) {
                notes.ignore_events(name, count as u64);
            }
        }
    }
}

/// Returns their number.
fn drop_long_labels(profile: &mut Profile) -> u64 {
    let mut count = 0;
    for label in profile.labels.iter_mut().filter(|label| label.key.len.max(label.text.len) > MAX_LABEL_BYTES) {
        label.key = StrRef::default();
        label.text = StrRef::default();
        count += 1;
    }
    count
}

/// Renames the labels of spans, and removes the others of the profiler, which have spaces in their names. Those of the user stay.
fn relabel(profile: &mut Profile) {
    let [span_id, span_name] = [SPAN_ID, SPAN_NAME].map(|name| profile.add_text(name));
    for row in 0..profile.samples.len() {
        let sample = profile.samples[row];
        let root = span_of(profile, &sample, ROOT_SPAN_LABEL).or_else(|| span_of(profile, &sample, SPAN_LABEL));
        let mut id_text = root.map(|id| profile.add_text(&format!("{id:016x}")));
        for at in sample.first_label as usize..sample.end_label as usize {
            let label = profile.labels[at];
            let (key, text) = match profile.str(label.key) {
                ENDPOINT_LABEL => (span_name, label.text),
                ROOT_SPAN_LABEL | SPAN_LABEL => (span_id, id_text.take().unwrap_or_default()),
                name if name.contains(' ') => (label.key, StrRef::default()),
                _ => continue,
            };
            // A label without text is dropped.
            profile.labels[at] = SampleLabel { key, text, ..label };
        }
    }
}

/// Go has its ids as decimal text.
fn span_of(profile: &Profile, sample: &Sample, key: &str) -> Option<u64> {
    let label = profile.labels_of(sample).iter().find(|label| profile.str(label.key) == key)?;
    Some(profile.str(label.text).parse().unwrap_or(label.num.cast_unsigned())).filter(|id| *id != 0)
}
