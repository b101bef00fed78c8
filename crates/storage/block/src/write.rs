//! Writes blocks: encodes rows in canonical order as Parquet files, in memory or in a folder.
//!
//! Rows have one canonical order, so that the same profiles always give the same bytes. This module sorts heads; a
//! merge of blocks must provide sorted rows ([`stream`]). This code is hot; `benches/block.rs` measures it.

mod dataset;
mod hours;
mod in_memory;
mod input;
mod instances;
mod pieces;
mod renumber;
mod rolled_spans;
mod rollup;
mod runs;
mod samples;
mod series;
mod sink;
mod span_filters;
pub mod stream;
mod symbols;
pub(crate) mod table;

use flamestore_memory::Scratch;
use flamestore_model::{Fault, TenantId};
use flamestore_stacks::FRAME_RULES;
use parquet::data_type::ByteArray;

pub use input::{DatasetInput, ProfileInput, SeriesInput};
pub use runs::MAX_GROUP_ROWS;
pub use sink::{FileContent, MAX_HELD_BYTES};

use crate::layout::{BY_HOUR_SINCE, Packing, SPAN_FILTER_SAMPLES, Table};
use crate::meta::{BlockStats, DatasetMeta, DatasetRows, Meta, Origin, Rows, share_lists};
use crate::shard::Shard;
use crate::ulid::Ulid;
use dataset::DatasetWriter;
use hours::Place;
use in_memory::InMemoryDataset;
use rolled_spans::RolledSpans;
use rollup::RollUps;
use runs::Survey;
use samples::Samples;
use series::{ProfileRows, Series};
use span_filters::SpanFilters;
use stream::{DatasetStream, Pass};
use symbols::{SymbolRows, SymbolTables};
use table::{EncodeOptions, Encoded};

/// The fields of [`Meta`] that do not depend on the profiles.
#[derive(Debug, Clone)]
pub struct BlockMeta {
    pub ulid: Ulid,
    pub tenant: TenantId,
    pub level: u32,
    /// The newest version of the format that it may have.
    pub max_version: u32,
    pub origin: Origin,
    /// Sorted, like `origins`. Both are empty for flushed blocks.
    pub sources: Vec<Ulid>,
    pub origins: Vec<Origin>,
}

/// An encoded block that is not uploaded yet.
#[derive(Debug, Clone)]
pub struct Written {
    /// Names and contents of the files, without `meta.json`.
    pub files: Vec<(&'static str, FileContent)>,
    pub meta: Meta,
}

/// Encodes a block from data in memory. Services must be sorted and unique. [`DatasetInput`] has the other
/// requirements.
///
/// This only computes, about 18 µs for a profile of 140 samples. In addition to the input and the result, it needs
/// memory for a few words per stack and for one row group of each file (at most about [`MAX_GROUP_ROWS`] rows, a few
/// MiB).
///
/// Fails with `Internal` if the input violates the requirements, and with `Invalid` if there are no profiles.
pub fn write_block(datasets: &[&dyn DatasetInput], block: &BlockMeta) -> Result<Written, Fault> {
    write_block_counted(datasets, block, |_| {})
}

/// Like [`write_block`], and calls `on_progress` regularly with the memory of the files and their buffers.
pub fn write_block_counted(
    datasets: &[&dyn DatasetInput],
    block: &BlockMeta,
    mut on_progress: impl FnMut(usize),
) -> Result<Written, Fault> {
    let mut in_memory: Vec<InMemoryDataset<'_>> =
        datasets.iter().map(|dataset| InMemoryDataset::of(*dataset)).collect();
    let mut streams: Vec<&mut dyn DatasetStream> = in_memory.iter_mut().map(|dataset| dataset as _).collect();
    let mut count = |bytes| {
        on_progress(bytes);
        Ok(())
    };
    write_streams(&mut streams, block, None, &mut count)?
        .ok_or_else(|| Fault::invalid("a block needs at least one profile"))
}

/// Encodes a block from rows in canonical order. Services must be sorted and unique. Returns `None` if there are no
/// profiles.
///
/// Files larger than [`MAX_HELD_BYTES`] are written to `spill`. Without it, all files stay in memory. `on_progress` is
/// called regularly with the memory that the writer uses, and can abort it by returning an error.
///
/// Fails with `Internal` if the streams violate the requirements, with `Unavailable` if the folder cannot be written,
/// and with errors of the streams.
pub fn write_streams(
    datasets: &mut [&mut dyn DatasetStream],
    block: &BlockMeta,
    spill: Option<&Scratch>,
    on_progress: &mut dyn FnMut(usize) -> Result<(), Fault>,
) -> Result<Option<Written>, Fault> {
    if let Some(pair) = datasets.windows(2).find(|pair| pair[0].service_name() >= pair[1].service_name()) {
        return Err(Fault::internal(format!("block input: service {:?} is out of order", pair[1].service_name())));
    }
    let mut surveys = Vec::with_capacity(datasets.len());
    for dataset in datasets.iter_mut() {
        surveys.push(Survey::of(&mut **dataset, block.max_version >= BY_HOUR_SINCE)?);
        on_progress(0)?;
    }
    if surveys.iter().all(|survey| survey.profiles == 0) {
        return Ok(None);
    }
    runs::check_sizes(&surveys)?;
    let is_by_hour = surveys.iter().flat_map(|survey| &survey.runs).any(|run| !run.hours.is_empty());
    let version = if is_by_hour { BY_HOUR_SINCE } else { 1 };
    let options = EncodeOptions { version, packing: Packing::of(block.level, surveys.len()), spill: spill.cloned() };
    let has_ids = surveys.iter().any(|survey| survey.spans || survey.traces);
    let has_filters = has_ids && surveys.iter().map(|survey| survey.samples).sum::<u64>() > SPAN_FILTER_SAMPLES;
    let mut writer = Writer {
        span_filters: has_filters.then(|| SpanFilters::new(&options)).transpose()?,
        rolled_spans: (has_ids && is_by_hour).then(|| RolledSpans::new(&options)).transpose()?,
        series: Series::new(&options)?,
        profiles: ProfileRows::new(&options, surveys.iter().any(|s| s.annotations))?,
        samples: Samples::new(&surveys, &options)?,
        symbols: SymbolTables::new(&options)?,
        // Flushed blocks get no roll-ups, because they are soon compacted and their series are short.
        roll_ups: if block.level > 0 { Some(RollUps::new(&options)?) } else { None },
        next: Place::default(),
        options,
        on_progress,
    };
    let mut collected = DatasetCollector::default();
    for (dataset, survey) in datasets.iter_mut().zip(surveys).filter(|(_, survey)| survey.profiles > 0) {
        let rows = writer.dataset(&mut **dataset, &survey)?;
        let rolled = writer.roll_ups.as_mut().map(RollUps::end_dataset).unwrap_or_default();
        collected.add(dataset.service_name(), survey, &rows, rolled);
    }
    writer.finish(block, collected.datasets).map(Some)
}

/// The writers of all tables.
struct Writer<'t> {
    series: Series,
    profiles: ProfileRows,
    samples: Samples,
    symbols: SymbolTables,
    roll_ups: Option<RollUps>,
    span_filters: Option<SpanFilters>,
    rolled_spans: Option<RolledSpans>,
    /// The place of the next profile that is written.
    next: Place,
    options: EncodeOptions,
    on_progress: &'t mut dyn FnMut(usize) -> Result<(), Fault>,
}

impl Writer<'_> {
    fn dataset(&mut self, dataset: &mut dyn DatasetStream, survey: &Survey) -> Result<SymbolRows, Fault> {
        let service = ByteArray::from(dataset.service_name());
        let same = self.roll_ups.as_mut().map(|roll_ups| &mut roll_ups.same_functions);
        let rows = self.symbols.dataset(&service, dataset, same)?;
        self.report_progress(0)?;
        self.series.dataset()?;
        self.profiles.dataset()?;
        let mut writing = DatasetWriter::new(self, service, survey);
        dataset.profiles(Pass::Write, &mut writing)?;
        writing.finish()?;
        self.report_progress(0)?;
        Ok(rows)
    }

    /// Writes the rows of the next profile. Returns its place.
    fn profile(
        &mut self,
        service: &ByteArray,
        profile_type: &ByteArray,
        series: u32,
        profile: &ProfileInput<'_>,
    ) -> Result<Place, Fault> {
        let place = self.next;
        self.next.advance(1, profile.stacks.len() as u64)?;
        self.profiles.profile(service, profile_type, series, place.profile, profile)?;
        self.samples.profile(service, place.profile, profile)?;
        if let Some(filters) = &mut self.span_filters {
            filters.profile(profile)?;
        }
        Ok(place)
    }

    fn report_progress(&mut self, other_bytes: usize) -> Result<(), Fault> {
        let in_memory = self.series.held_bytes() + self.profiles.held_bytes() + other_bytes;
        let rolled = self.roll_ups.as_ref().map_or(0, RollUps::held_bytes)
            + self.rolled_spans.as_ref().map_or(0, RolledSpans::held_bytes);
        let filters = self.span_filters.as_ref().map_or(0, SpanFilters::held_bytes);
        (self.on_progress)(in_memory + self.samples.held_bytes() + self.symbols.held_bytes() + rolled + filters)
    }

    fn finish(self, block: &BlockMeta, datasets: Vec<DatasetMeta>) -> Result<Written, Fault> {
        let symbols = self.symbols.finish()?;
        let mut encoded: Vec<(Table, Encoded)> = vec![
            (Table::Series, self.series.finish()?),
            (Table::Profiles, self.profiles.finish()?),
            (Table::Samples, self.samples.finish()?),
            (Table::Stacktraces, symbols.stacktraces),
            (Table::FnTree, symbols.fn_tree),
            (Table::Locations, symbols.locations),
            (Table::Functions, symbols.functions),
        ];
        if let Some(roll_ups) = self.roll_ups {
            encoded.extend(roll_ups.finish()?);
        }
        if let Some(filters) = self.span_filters {
            encoded.push((Table::SpanFilters, filters.finish()?));
        }
        if let Some(spans) = self.rolled_spans {
            encoded.extend(spans.finish()?.map(|file| (Table::RollUpSpans, file)));
        }
        let collected: Vec<_> = encoded.iter().map(|(table, encoded)| encoded.describe(table.file())).collect();
        let meta = Meta {
            version: self.options.version,
            ulid: block.ulid,
            tenant: block.tenant.as_str().to_owned(),
            min_time_nanos: datasets.iter().map(|d| d.min_time_nanos).min().unwrap_or(0),
            max_time_nanos: datasets.iter().map(|d| d.max_time_nanos).max().unwrap_or(0),
            level: block.level,
            origin: block.origin.clone(),
            sources: block.sources.clone(),
            origins: block.origins.clone(),
            deletions: Vec::new(),
            shard: Shard::default(),
            frame_rules: FRAME_RULES,
            stats: BlockStats {
                series: datasets.iter().map(|d| d.rows.series.count).sum(),
                profiles: datasets.iter().map(|d| d.rows.profiles.count).sum(),
                samples: datasets.iter().map(|d| d.rows.samples.count).sum(),
                bytes: collected.iter().map(|f| f.size).sum(),
            },
            datasets: share_lists(datasets),
            files: collected,
        };
        let files = encoded.into_iter().map(|(table, encoded)| (table.file(), encoded.content)).collect();
        Ok(Written { files, meta })
    }
}

/// Collects the descriptions of datasets for `meta.json`.
#[derive(Default)]
struct DatasetCollector {
    next: DatasetRows,
    datasets: Vec<DatasetMeta>,
}

impl DatasetCollector {
    /// `rolled` has only the rows of roll-ups.
    fn add(&mut self, service_name: &str, survey: Survey, symbols: &SymbolRows, rolled: DatasetRows) {
        let mut take = |rows: fn(&mut DatasetRows) -> &mut Rows, count: u64| {
            let at = rows(&mut self.next);
            let taken = Rows { first: at.first, count };
            at.first += count;
            taken
        };
        let rows = DatasetRows {
            series: take(|r| &mut r.series, survey.series.len() as u64),
            profiles: take(|r| &mut r.profiles, survey.profiles),
            samples: take(|r| &mut r.samples, survey.samples),
            stacktraces: take(|r| &mut r.stacktraces, symbols.stacktraces),
            fn_tree: take(|r| &mut r.fn_tree, symbols.fn_tree),
            locations: take(|r| &mut r.locations, symbols.locations),
            functions: take(|r| &mut r.functions, symbols.functions),
            ..rolled
        };
        self.datasets.push(DatasetMeta {
            service_name: service_name.to_owned(),
            min_time_nanos: survey.series.iter().map(|s| s.min_time).min().unwrap_or(0),
            max_time_nanos: survey.series.iter().map(|s| s.max_time).max().unwrap_or(0),
            profile_types: survey.runs.into_iter().map(|run| run.profile_type).collect(),
            labels: survey.labels.into(),
            rows,
        });
    }
}
