//! Sorts any number of address ranges in fixed memory, through sorted runs in a scratch file.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::fs::File;
use std::ops::Range;

use flamestore_codec::wire::{put_varint, read_varint};
use flamestore_model::Fault;

use crate::budget::Budget;
use crate::pages::ReadAt;
use crate::scratch::{self, NewFile, Scratch};

/// Seven varints.
const MAX_RECORD_BYTES: usize = 70;
const RUN_BUFFER_BYTES: Range<usize> = 512..64 << 10;

/// The meaning of a record, and of its `item`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Layer {
    /// A `ScopeId`.
    Scope,
    /// The `TextId` of a file.
    Line,
    /// The `TextId` of a name in `.symtab`.
    Symbol,
    /// The `TextId` of a name in `.dynsym`.
    DynamicSymbol,
    /// The `TextId` of a symbol without a size.
    Label,
}

impl Layer {
    pub(crate) const ALL: [Layer; 5] = [Layer::Scope, Layer::Line, Layer::Symbol, Layer::DynamicSymbol, Layer::Label];
}

/// One fact about a range of addresses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Record {
    pub(crate) start: u64,
    pub(crate) size: u32,
    pub(crate) layer: Layer,
    /// The part of the debug information that has a scope or a line.
    pub(crate) unit: u32,
    /// The position of a line or a symbol in its source.
    pub(crate) order: u32,
    pub(crate) item: u32,
    pub(crate) line: u32,
}

impl Record {
    pub(crate) fn end(&self) -> u64 {
        self.start + u64::from(self.size)
    }

    fn encode(&self, previous_start: u64, out: &mut Vec<u8>) {
        put_varint(out, self.start - previous_start);
        for field in [self.size, self.layer as u32, self.unit, self.order, self.item, self.line] {
            put_varint(out, field.into());
        }
    }

    fn decode(previous_start: u64, input: &mut &[u8]) -> Option<Self> {
        let start = previous_start.checked_add(read_varint(input)?)?;
        let mut field = || u32::try_from(read_varint(input)?).ok();
        let (size, layer) = (field()?, *Layer::ALL.get(field()? as usize)?);
        Some(Record { start, size, layer, unit: field()?, order: field()?, item: field()?, line: field()? })
    }
}

pub(crate) struct Sorter<'a> {
    records: Vec<Record>,
    memory_bytes: usize,
    file: Scratch<'a>,
    runs: Vec<Range<u64>>,
}

impl<'a> Sorter<'a> {
    pub(crate) fn new(new_file: NewFile<'_>, memory_bytes: usize, budget: &'a Budget<'a>) -> Result<Self, Fault> {
        let records = Vec::with_capacity(memory_bytes / size_of::<Record>());
        Ok(Sorter { records, memory_bytes, file: Scratch::new(new_file, budget)?, runs: Vec::new() })
    }

    /// The most recent record, unless it was written to the file.
    pub(crate) fn last_mut(&mut self) -> Option<&mut Record> {
        self.records.last_mut()
    }

    pub(crate) fn add(&mut self, record: Record) -> Result<(), Fault> {
        if self.records.len() == self.records.capacity() {
            self.write_run()?;
        }
        self.records.push(record);
        Ok(())
    }

    fn write_run(&mut self) -> Result<(), Fault> {
        self.records.sort_unstable_by_key(|record| record.start);
        let (start, mut previous_start, mut bytes) = (self.file.size(), 0, Vec::new());
        for record in self.records.drain(..) {
            bytes.clear();
            record.encode(previous_start, &mut bytes);
            self.file.append(&bytes)?;
            previous_start = record.start;
        }
        self.runs.push(start..self.file.size());
        Ok(())
    }

    pub(crate) fn finish(mut self) -> Result<Sorted, Fault> {
        self.write_run()?;
        drop(self.records);
        // One pass merges all runs. The budget for written bytes bounds their number.
        let buffer_bytes = (self.memory_bytes / self.runs.len()).clamp(RUN_BUFFER_BYTES.start, RUN_BUFFER_BYTES.end);
        let file = self.file.finish()?;
        let new_run = |unread| Run { unread, buffer: Vec::with_capacity(buffer_bytes), used: 0, previous_start: 0 };
        let mut runs: Vec<Run> = self.runs.into_iter().map(new_run).collect();
        let mut heads = BinaryHeap::new();
        for (index, run) in runs.iter_mut().enumerate() {
            heads.extend(run.next(&file)?.map(|record| Reverse((record, index))));
        }
        Ok(Sorted { file, runs, heads })
    }
}

/// Records in the order of their starts.
pub(crate) struct Sorted {
    file: File,
    runs: Vec<Run>,
    heads: BinaryHeap<Reverse<(Record, usize)>>,
}

impl Sorted {
    pub(crate) fn next_record(&mut self) -> Result<Option<Record>, Fault> {
        let Some(mut head) = self.heads.peek_mut() else { return Ok(None) };
        let Reverse((record, run)) = *head;
        match self.runs[run].next(&self.file)? {
            Some(next) => *head = Reverse((next, run)),
            None => drop(PeekMut::pop(head)),
        }
        Ok(Some(record))
    }
}

struct Run {
    unread: Range<u64>,
    buffer: Vec<u8>,
    used: usize,
    previous_start: u64,
}

impl Run {
    fn next(&mut self, file: &dyn ReadAt) -> Result<Option<Record>, Fault> {
        if self.buffer.len() - self.used < MAX_RECORD_BYTES && !self.unread.is_empty() {
            self.buffer.drain(..std::mem::take(&mut self.used));
            let kept = self.buffer.len();
            let length = (self.unread.end - self.unread.start).min((self.buffer.capacity() - kept) as u64);
            self.buffer.resize(kept + length as usize, 0);
            file.read_exact_at(&mut self.buffer[kept..], self.unread.start).map_err(|error| scratch::failed(&error))?;
            self.unread.start += length;
        }
        let mut input = &self.buffer[self.used..];
        if input.is_empty() {
            return Ok(None);
        }
        let record = Record::decode(self.previous_start, &mut input);
        let record = record.ok_or_else(|| Fault::internal("a scratch file of the conversion is damaged"))?;
        (self.used, self.previous_start) = (self.buffer.len() - <[u8]>::len(input), record.start);
        Ok(Some(record))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_runs_merge_to_all_records_in_order() {
        let record = |n: u32| {
            let start = u64::from(n).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 1;
            Record { start, size: n, layer: Layer::ALL[n as usize % 5], unit: !n, order: n / 2, item: n * 7, line: 3 }
        };
        let mut expected: Vec<Record> = (0..10_000).map(record).collect();
        let budget = Budget::new(0, &|| false);
        let mut sorter = Sorter::new(&tempfile::tempfile, 300 * size_of::<Record>(), &budget).unwrap();
        expected.iter().for_each(|&record| sorter.add(record).unwrap());
        let mut sorted = sorter.finish().unwrap();
        assert_eq!(sorted.runs.len(), 34);
        expected.sort();
        assert_eq!(std::iter::from_fn(|| sorted.next_record().unwrap()).collect::<Vec<_>>(), expected);
    }
}
