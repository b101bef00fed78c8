//! Writes span_filters.parquet: a Bloom filter of the span and trace ids of each [`SPAN_FILTER_SAMPLES`] samples.

use flamestore_model::Fault;
use foldhash::fast::RandomState;
use hashbrown::HashSet;
use parquet::bloom_filter::Sbbf;
use parquet::data_type::ByteArray;

use crate::layout::{SPAN_FILTER_SAMPLES, Table};
use crate::refusal::unwritable;
use crate::write::input::ProfileInput;
use crate::write::table::{EncodeOptions, Encoded, TableWriter};

/// A filter of this size matches one in 200 ids that it does not have.
const BITS_PER_ID: usize = 12;
/// The size of a filter is a multiple of this.
const BLOCK_BYTES: usize = 32;
/// Number of filters of a row group, which is kept in memory until it is complete.
const GROUP_FILTERS: u64 = 64;

pub(crate) struct SpanFilters {
    table: TableWriter,
    /// Number of samples so far.
    samples: u64,
    /// Number of filters that were written.
    filters: u64,
    spans: HashSet<u64, RandomState>,
    traces: HashSet<u128, RandomState>,
}

impl SpanFilters {
    pub(crate) fn new(options: &EncodeOptions) -> Result<Self, Fault> {
        let table = TableWriter::new(Table::SpanFilters, options)?;
        Ok(SpanFilters { table, samples: 0, filters: 0, spans: HashSet::default(), traces: HashSet::default() })
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.table.held_bytes() + self.spans.allocation_size() + self.traces.allocation_size()
    }

    /// Adds the samples of the next profile.
    pub(crate) fn profile(&mut self, profile: &ProfileInput<'_>) -> Result<(), Fault> {
        let mut from = 0;
        while from < profile.stacks.len() {
            let room = (SPAN_FILTER_SAMPLES - self.samples % SPAN_FILTER_SAMPLES) as usize;
            let rows = from..profile.stacks.len().min(from + room);
            self.spans.extend(profile.span_ids.get(rows.clone()).into_iter().flatten().filter(|id| **id != 0));
            self.traces.extend(profile.trace_ids.get(rows.clone()).into_iter().flatten().filter(|id| **id != 0));
            self.samples += rows.len() as u64;
            from = rows.end;
            if rows.len() == room {
                self.write_filter()?;
            }
        }
        Ok(())
    }

    fn write_filter(&mut self) -> Result<(), Fault> {
        let bits = (self.spans.len() + self.traces.len()) * BITS_PER_ID;
        let mut bytes = vec![0; bits.div_ceil(8).next_multiple_of(BLOCK_BYTES)];
        let mut filter = Sbbf::new(&bytes);
        self.spans.drain().for_each(|id| filter.insert(id.to_be_bytes().as_slice()));
        self.traces.drain().for_each(|id| filter.insert(id.to_be_bytes().as_slice()));
        bytes.clear();
        filter.write_bitset(&mut bytes).map_err(unwritable(Table::SpanFilters.file()))?;
        if self.filters.is_multiple_of(GROUP_FILTERS) {
            self.table.open(&[])?;
        }
        let group = self.table.group()?;
        group.u64(0, self.filters * SPAN_FILTER_SAMPLES);
        group.text(1, &ByteArray::from(bytes));
        group.rows(1)?;
        self.filters += 1;
        // Pages can end only between two calls of the encoder.
        group.flush()
    }

    pub(crate) fn finish(mut self) -> Result<Encoded, Fault> {
        if self.filters * SPAN_FILTER_SAMPLES < self.samples {
            self.write_filter()?;
        }
        self.table.finish()
    }
}
