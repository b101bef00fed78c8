//! Reads and caches the series of a dataset.

mod places;

use std::ops::Range;
use std::sync::Arc;

use flamestore_flamegraph::quantity::SeriesInstance;
use flamestore_model::{Fault, LabelsRef, PackedLabels, TimeRange};
use flamestore_tasks::try_blocking;
use parquet::data_type::ByteArray;

use crate::layout::{HOURS, Table};
use crate::meta::{DatasetMeta, DatasetRows};
use crate::read::Block;
use crate::read::batches::contents;
use crate::read::cache::{CachedItem, Entry};
use crate::read::columns::{Checked, Decoded};
use crate::read::pieces::Piece;
use crate::refusal::corrupt;
use places::Places;

/// Number of series whose labels are decoded at once.
const LABEL_ROWS: u64 = 256;

#[derive(Debug)]
pub(crate) struct SeriesRow {
    pub(crate) profile_type: Arc<str>,
    /// Times of the first and the last profile.
    pub(crate) range: TimeRange,
    pub(crate) profiles: u64,
    pub(crate) samples: u64,
    /// Blocks of versions before 0.5 lack it.
    pub(crate) instance: Option<SeriesInstance>,
    /// The largest sampling period. 0 if it is unknown, as in blocks of versions before 0.7.
    pub(crate) period: i64,
}

#[derive(Debug)]
pub(crate) struct SeriesRows {
    rows: Vec<SeriesRow>,
    labels: PackedLabels,
    places: Places,
}

impl std::ops::Deref for SeriesRows {
    type Target = [SeriesRow];
    fn deref(&self) -> &[SeriesRow] {
        &self.rows
    }
}

impl SeriesRows {
    pub(crate) fn bytes(&self) -> usize {
        self.rows.capacity() * size_of::<SeriesRow>() + self.labels.bytes() + self.places.bytes()
    }

    /// The rows of a series, in the order of their time.
    pub(crate) fn pieces(&self, row: usize) -> impl Iterator<Item = Piece> {
        self.places.pieces(row, &self.rows[row])
    }

    pub(crate) fn labels(&self, row: usize) -> LabelsRef<'_> {
        self.labels.get(row)
    }

    pub(crate) fn labels_and_period(&self, row: usize) -> (LabelsRef<'_>, i64) {
        (self.labels(row), self.rows[row].period)
    }
}

const PATHS: [&str; 13] = [
    "profile_type",
    "labels.key_value.key",
    "labels.key_value.value",
    "min_time",
    "max_time",
    "profile_count",
    "first_profile",
    "sample_count",
    "first_sample",
    "instance.id",
    "instance.has_unique_times",
    "instance.has_durations",
    "period",
];

impl Block {
    /// Returns the series of each dataset, which must be in ascending order.
    pub(crate) async fn series_of(&self, datasets: &[usize]) -> Result<Vec<Arc<SeriesRows>>, Fault> {
        let load = async |missing: Vec<usize>| {
            let rows: Vec<_> = missing.iter().map(|dataset| self.rows_of(*dataset).series.range()).collect();
            let paths = [&PATHS[..], &HOURS.map(|column| column.path)].concat();
            let columns = self.columns(Table::Series, &paths, &rows).await?;
            try_blocking(move || {
                let columns = columns.check()?;
                rows.into_iter().map(|rows| Ok(Entry::Series(Arc::new(decode(&columns, rows)?)))).collect()
            })
            .await
        };
        let entries =
            self.cached(datasets, |i| CachedItem::Series(i as u32), |missing| Box::pin(load(missing))).await?;
        contents(entries, |entry| if let Entry::Series(rows) = entry { Some(rows) } else { None })
    }

    pub(crate) fn dataset(&self, i: usize) -> Result<&DatasetMeta, Fault> {
        self.meta.datasets.get(i).ok_or_else(|| Fault::internal(format!("block {}: no dataset {i}", self.meta.ulid)))
    }

    /// A dataset that does not exist has no rows.
    pub(crate) fn rows_of(&self, dataset: usize) -> DatasetRows {
        self.meta.datasets.get(dataset).map(|dataset| dataset.rows).unwrap_or_default()
    }
}

/// Decodes rows of series.parquet.
pub(crate) fn decode(columns: &Checked, range: Range<u64>) -> Result<SeriesRows, Fault> {
    let mut labels = PackedLabels::default();
    for start in range.clone().step_by(LABEL_ROWS as usize) {
        let rows = start..range.end.min(start + LABEL_ROWS);
        let texts = |path| columns.texts(path, std::slice::from_ref(&rows));
        add_label_sets(columns, &texts("labels.key_value.key")?, &texts("labels.key_value.value")?, &mut labels)?;
    }
    let rows = std::slice::from_ref(&range);
    let types = columns.texts("profile_type", rows)?.values;
    let min_time = columns.i64s("min_time", rows)?;
    let max_time = columns.i64s("max_time", rows)?;
    let profiles = columns.u32s("profile_count", rows)?;
    let samples = columns.i64s("sample_count", rows)?;
    let instances = instances(columns, rows)?;
    let periods = if columns.has("period") { columns.i64s("period", rows)? } else { Vec::new() };
    if labels.len() != min_time.len() || types.len() != min_time.len() {
        return Err(corrupt(columns.name(), "the numbers of series and label sets differ"));
    }
    let mut out = Vec::with_capacity(types.len());
    let mut last_type: Arc<str> = "".into();
    for i in 0..types.len() {
        if last_type.as_bytes() != types[i].data() {
            last_type = columns.text(&types[i])?.into();
        }
        out.push(SeriesRow {
            profile_type: last_type.clone(),
            range: TimeRange { from_nanos: min_time[i], to_nanos: max_time[i] },
            profiles: u64::from(profiles[i] as u32),
            samples: samples[i] as u64,
            instance: instances.get(i).copied(),
            period: periods.get(i).copied().unwrap_or(0),
        });
    }
    let places = Places::decode(columns, rows, &out)?;
    Ok(SeriesRows { rows: out, labels, places })
}

/// The result is empty if the file has no instances.
fn instances(columns: &Checked, rows: &[Range<u64>]) -> Result<Vec<SeriesInstance>, Fault> {
    if !columns.has("instance.id") {
        return Ok(Vec::new());
    }
    let ids = columns.u32s("instance.id", rows)?.into_iter().map(i32::cast_unsigned);
    let unique_times = columns.bools("instance.has_unique_times", rows)?;
    let durations = columns.bools("instance.has_durations", rows)?;
    let each = ids.zip(unique_times).zip(durations);
    Ok(each
        .map(|((id, has_unique_times), has_durations)| SeriesInstance { id, has_unique_times, has_durations })
        .collect())
}

/// Adds the labels of each row, decoded from the two columns of the map.
fn add_label_sets(
    columns: &Checked,
    keys: &Decoded<ByteArray>,
    values: &Decoded<ByteArray>,
    to: &mut PackedLabels,
) -> Result<(), Fault> {
    if keys.definition_levels != values.definition_levels
        || keys.repetition_levels != values.repetition_levels
        || keys.definition_levels.len() != keys.repetition_levels.len()
        || keys.values.len() != values.values.len()
        || to.label_count() + keys.values.len() >= u32::MAX as usize
    {
        return Err(corrupt(columns.name(), "the numbers of label names and values differ"));
    }
    let (mut levels, mut previous) = (keys.definition_levels.iter(), 0..0);
    for row in keys.repetition_levels.chunk_by(|_, level| *level > 0) {
        let pairs = previous.end..previous.end + levels.by_ref().take(row.len()).filter(|level| **level > 0).count();
        if pairs.end > keys.values.len() {
            return Err(corrupt(columns.name(), "a label is missing"));
        }
        let pair = |at: usize| (keys.values[at].data(), values.values[at].data());
        let label = |position: usize| {
            let (name, value) = pair(pairs.start + position);
            // Equal entries of a dictionary are the same slice, which saves comparing them.
            let is_above = |(n, v): (&[u8], &[u8])| std::ptr::eq(n, name) && std::ptr::eq(v, value);
            (position >= previous.len() || !is_above(pair(previous.start + position))).then_some((name, value))
        };
        to.push(pairs.len(), label, |text| {
            str::from_utf8(text).map(Arc::from).map_err(|_| corrupt(columns.name(), "a label is not UTF-8"))
        })?;
        previous = pairs;
    }
    Ok(())
}
