//! Combines sorted records, which can overlap, to spans, which do not.
//!
//! Records overlap because calls are inlined, and because linkers keep one copy of equal functions but the debug information of all.
//! The choices are those of llvm-symbolizer, so that both tools give the same names.

use std::cmp::Reverse;

use flamestore_model::Fault;

use crate::collector::GO_UNIT;
use crate::sort::{Layer, Record, Sorted};
use crate::span::MAX_DEPTH;
use crate::store::{Position, ScopeId, TextId};
use crate::table::{Names, TableWriter};

/// The most records of one layer that are kept for an address.
const MAX_OVERLAP: usize = 2 * MAX_DEPTH;

pub(crate) fn run(mut records: Sorted, writer: &mut TableWriter<'_>) -> Result<(), Fault> {
    let mut layers = Layers::default();
    let mut next = records.next_record()?;
    let mut address = 0;
    loop {
        while let Some(record) = next.filter(|record| record.start == address) {
            layers.add(record);
            next = records.next_record()?;
        }
        let ends = layers.0.iter_mut().filter_map(|cover| cover.advance(address));
        let Some(end) = ends.chain(next.map(|record| record.start)).min() else { return Ok(()) };
        if let Some(names) = layers.names() {
            writer.add(address..end, names)?;
        }
        address = end;
    }
}

#[derive(Default)]
struct Layers([Cover; Layer::ALL.len()]);

impl Layers {
    fn add(&mut self, record: Record) {
        // A symbol without a size ends at the next symbol.
        if !matches!(record.layer, Layer::Scope | Layer::Line) {
            self.0[Layer::Label as usize].0.retain(|label| label.start == record.start);
        }
        self.0[record.layer as usize].add(record);
    }

    fn names(&self) -> Option<Names> {
        let [scope, line, symbol, dynamic, label] = self.0.each_ref().map(|cover| cover.0.last());
        // The symbol has the full name also if DWARF has only its last part, as for the static functions of C++.
        let symbol = symbol.filter(|_| scope.is_none_or(|scope| scope.unit != GO_UNIT));
        let name = |record: Option<&Record>| record.map(|record| TextId(record.item));
        // The lines of another unit belong to another function.
        let line = line.filter(|line| scope.is_none_or(|scope| scope.unit == line.unit));
        let names = Names {
            scope: scope.map(|scope| ScopeId(scope.item)),
            symbol: name(symbol),
            fallback: name(dynamic.or(label)).filter(|_| symbol.is_none()),
            position: line.map(|line| Position { file: TextId(line.item), line: line.line }).unwrap_or_default(),
        };
        (names.scope.is_some() || names.symbol.is_some() || names.fallback.is_some()).then_some(names)
    }
}

/// The records of one layer that cover the current address, the preferred one last. Each ends before those before it.
#[derive(Default)]
struct Cover(Vec<Record>);

impl Cover {
    fn add(&mut self, record: Record) {
        let rank = preference(&record);
        let at = self.0.partition_point(|other| preference(other) < rank);
        if self.0.get(at).is_some_and(|better| better.end() >= record.end()) {
            return;
        }
        let first_hidden = self.0[..at].partition_point(|worse| worse.end() > record.end());
        self.0.drain(first_hidden..at);
        self.0.insert(first_hidden, record);
        if self.0.len() > MAX_OVERLAP {
            self.0.remove(0);
        }
    }

    /// Removes the records that end at or before `address`, and returns the end of the preferred one.
    fn advance(&mut self, address: u64) -> Option<u64> {
        while self.0.pop_if(|record| record.end() <= address).is_some() {}
        self.0.last().map(Record::end)
    }
}

/// The greatest is preferred.
fn preference(record: &Record) -> (Reverse<u32>, u64, u32, u32) {
    match record.layer {
        // An inlined call is stored after its caller.
        Layer::Scope => (Reverse(record.unit), 0, 0, record.item),
        Layer::Line => (Reverse(record.unit), 0, 0, u32::MAX - record.order),
        // Of several aliases, the last is global if any is.
        Layer::Symbol | Layer::DynamicSymbol | Layer::Label => (Reverse(0), record.start, record.size, record.order),
    }
}
