//! The profiles of a dataset, in the order of their series and times.

use std::collections::HashMap;
use std::rc::Rc;

use flamestore_model::{Fault, Kind};

use crate::blob::Source;
use crate::bucket::{Dataset, SymbolPlaces};
use crate::content::{Content, location_hashes};
use crate::damaged;
use crate::pprof::{Encoder, Samples};
use crate::series::{SeriesIndex, SourceSeries};
use crate::symbols::{Partition, Symbols, Tables};
use crate::table::{Column, Table};

/// Partitions are kept until they have this much memory.
const MAX_KEPT_BYTES: u64 = 64 << 20;

#[derive(Debug, Clone)]
pub struct ProfileRow {
    /// Consecutive rows of a series share it.
    pub series: Rc<SourceSeries>,
    pub time_nanos: i64,
    number: u64,
}

pub struct ImportedRows<'a> {
    source: &'a dyn Source,
    dataset: &'a Dataset,
    index: SeriesIndex,
    columns: Columns,
    count: u64,
    next: u64,
    series: Option<(i64, Rc<SourceSeries>)>,
    /// They are fetched for the first profile that is wanted.
    symbols: Option<Symbols>,
    /// Each with the hashes of its locations. `None` for a damaged partition.
    partitions: HashMap<u64, Option<(Partition, Vec<u64>)>>,
    kept_bytes: u64,
    damage: Option<Fault>,
    samples: Samples,
    /// The row that `samples` has, and its partition. To read a row again, a column would go back to the start of its group.
    read: Option<(u64, u64)>,
    encoder: Encoder,
}

struct Columns {
    series: Column,
    time: Column,
    duration: Column,
    partition: Column,
    stacks: Column,
    values: Column,
    spans: Option<Column>,
    traces: Option<Column>,
}

impl<'a> ImportedRows<'a> {
    pub fn open(source: &'a dyn Source, dataset: &'a Dataset) -> Result<Self, Fault> {
        let index = dataset.series.fetch(source).and_then(SeriesIndex::open).map_err(|fault| fault.at("the series"))?;
        let table = dataset.profiles.fetch(source).and_then(Table::open).map_err(|fault| fault.at("the profiles"))?;
        let columns = Columns {
            series: table.column("SeriesIndex")?,
            time: table.column("TimeNanos")?,
            duration: table.column("DurationNanos")?,
            partition: table.column("StacktracePartition")?,
            stacks: table.column("Samples.StacktraceID")?,
            values: table.column("Samples.Value")?,
            spans: table.optional_column("Samples.SpanID"),
            traces: table.optional_column("Samples.TraceID"),
        };
        let (series, symbols, partitions, damage, samples, encoder) = Default::default();
        let count = table.rows();
        let next = 0;
        let kept_bytes = 0;
        Ok(ImportedRows {
            source,
            dataset,
            index,
            columns,
            count,
            next,
            series,
            symbols,
            partitions,
            kept_bytes,
            damage,
            samples,
            read: None,
            encoder,
        })
    }

    /// The part of the rows that has been read, from 0 to 1.
    pub fn progress(&self) -> f64 {
        self.next as f64 / self.count.max(1) as f64
    }

    /// After the last row, this fails if [`ImportedRows::pprof`] has left out profiles because of damaged symbols.
    pub fn next_row(&mut self) -> Result<Option<ProfileRow>, Fault> {
        let number = self.next;
        if number == self.count {
            return self.damage.take().map_or(Ok(None), Err);
        }
        self.next += 1;
        let id = self.columns.series.number(number)?;
        let series = match self.series.take() {
            Some((last, series)) if last == id => series,
            _ => Rc::new(self.index.get(id as u32)?),
        };
        self.series = Some((id, series.clone()));
        Ok(Some(ProfileRow { series, time_nanos: self.columns.time.number(number)?, number }))
    }

    /// Returns `None` for a profile without values, and for one whose symbols are damaged.
    pub fn pprof(&mut self, row: &ProfileRow) -> Result<Option<Vec<u8>>, Fault> {
        let Some(id) = self.read_samples(row)? else { return Ok(None) };
        self.load(id)?;
        let Some(Some((partition, _))) = self.partitions.get(&id) else { return Ok(None) };
        let encoded = self.encoder.encode(&row.series, &self.samples, partition);
        Ok(encoded.map_err(|fault| self.damage.get_or_insert(fault)).ok())
    }

    /// Returns `None` for a profile without values. Only `with_stacks` needs the symbols.
    pub fn content(&mut self, row: &ProfileRow, with_stacks: bool) -> Result<Option<Content>, Fault> {
        let Some(id) = self.read_samples(row)? else { return Ok(None) };
        if with_stacks {
            self.load(id)?;
        }
        let symbols = self.partitions.get(&id).and_then(Option::as_ref).filter(|_| with_stacks);
        Ok(Some(Content::of(&self.samples, symbols.map(|(partition, hashes)| (partition, &hashes[..])))))
    }

    /// Returns the partition of the row, or `None` if it has no values.
    fn read_samples(&mut self, row: &ProfileRow) -> Result<Option<u64>, Fault> {
        let Columns { duration, partition, stacks, values, spans, traces, .. } = &mut self.columns;
        let samples = &mut self.samples;
        if self.read.is_none_or(|(number, _)| number != row.number) {
            self.read = None;
            stacks.numbers(row.number, &mut samples.stacks)?;
            values.numbers(row.number, &mut samples.values)?;
            spans.as_mut().map(|spans| spans.numbers(row.number, &mut samples.spans)).transpose()?;
            traces.as_mut().map(|traces| traces.texts(row.number, &mut samples.traces)).transpose()?;
            samples.time_nanos = row.time_nanos;
            samples.duration_nanos = duration.number(row.number)?;
            if samples.stacks.len() != samples.values.len() {
                return Err(damaged("the columns of a profile differ in length"));
            }
            self.read = Some((row.number, partition.number(row.number)? as u64));
        }
        Ok(samples.with_values().next().and(self.read).map(|(_, partition)| partition))
    }

    fn load(&mut self, id: u64) -> Result<(), Fault> {
        if self.partitions.contains_key(&id) {
            return Ok(());
        }
        if self.kept_bytes > MAX_KEPT_BYTES {
            (self.partitions, self.kept_bytes) = Default::default();
        }
        let symbols = self.symbols.take().map_or_else(|| self.open_symbols(), Ok);
        let partition = match self.symbols.insert(symbols.map_err(|fault| fault.at("the symbols"))?).load(id) {
            Ok(partition) => {
                let hashes = location_hashes(&partition);
                self.kept_bytes += partition.bytes + size_of_val(&hashes[..]) as u64;
                Some((partition, hashes))
            }
            Err(fault) if fault.kind == Kind::Corrupt => {
                self.damage.get_or_insert(fault.at("the symbols"));
                None
            }
            Err(fault) => return Err(fault),
        };
        self.kept_bytes += size_of::<Partition>() as u64;
        self.partitions.insert(id, partition);
        Ok(())
    }

    fn open_symbols(&self) -> Result<Symbols, Fault> {
        match &self.dataset.symbols {
            SymbolPlaces::Runs(place) => Symbols::of_v2(place.fetch(self.source)?),
            SymbolPlaces::Tables { directory, trees, tables } => {
                let [locations, mappings, functions, strings] =
                    tables.each_ref().map(|place| Table::open(place.fetch(self.source)?));
                let tables = Tables([locations?, mappings?, functions?, strings?]);
                Symbols::of_v1(&directory.fetch(self.source)?, trees.fetch(self.source)?, tables)
            }
        }
    }
}
