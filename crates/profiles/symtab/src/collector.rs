//! Receives the scopes, lines and symbols of all sources, in any order.

use std::fs::File;
use std::ops::Range;

use flamestore_model::Fault;

use crate::budget::Budget;
use crate::scratch::NewFile;
use crate::sort::{Layer, Record, Sorted, Sorter};
use crate::span::{Frame, MAX_DEPTH, SpanSink};
use crate::store::{Position, Scope, ScopeId, StoreWriter, TextId};

/// The unit of Go's table. The lowest unit names an address, so that Go programs have the names of their own profiles.
pub(crate) const GO_UNIT: u32 = 0;

pub(crate) struct Collector<'a> {
    pub(crate) store: StoreWriter<'a>,
    sorter: Sorter<'a>,
    records: u64,
    budget: &'a Budget<'a>,
}

impl<'a> Collector<'a> {
    pub(crate) fn new(
        new_file: NewFile<'_>,
        sorter_bytes: usize,
        cache_bytes: usize,
        budget: &'a Budget<'a>,
    ) -> Result<Self, Fault> {
        let store = StoreWriter::new(new_file, cache_bytes, budget)?;
        Ok(Collector { store, sorter: Sorter::new(new_file, sorter_bytes, budget)?, records: 0, budget })
    }

    pub(crate) fn records(&self) -> u64 {
        self.records
    }

    pub(crate) fn add_scope(&mut self, unit: u32, addresses: Range<u64>, scope: ScopeId) -> Result<(), Fault> {
        self.add(Layer::Scope, unit, addresses, scope.0, 0)
    }

    pub(crate) fn add_line(&mut self, unit: u32, addresses: Range<u64>, position: Position) -> Result<(), Fault> {
        self.add(Layer::Line, unit, addresses, position.file.0, position.line)
    }

    pub(crate) fn add_symbol(&mut self, layer: Layer, addresses: Range<u64>, name: TextId) -> Result<(), Fault> {
        self.add(layer, 0, addresses, name.0, 0)
    }

    fn add(&mut self, layer: Layer, unit: u32, addresses: Range<u64>, item: u32, line: u32) -> Result<(), Fault> {
        self.budget.spend(1)?;
        let size = u32::try_from(addresses.end.saturating_sub(addresses.start)).unwrap_or(u32::MAX);
        if size == 0 {
            return Ok(());
        }
        self.records += 1;
        // Many rows of a line table differ only in their columns.
        if let Some(last) = self.sorter.last_mut()
            && (last.layer, last.unit, last.item, last.line) == (Layer::Line, unit, item, line)
            && (layer, last.end()) == (Layer::Line, addresses.start)
            && let Some(sum) = last.size.checked_add(size)
        {
            last.size = sum;
            return Ok(());
        }
        let order = if layer == Layer::Scope { 0 } else { self.records as u32 };
        self.sorter.add(Record { start: addresses.start, size, layer, unit, order, item, line })
    }

    /// Returns the records, and the file of the strings and scopes.
    pub(crate) fn finish(self) -> Result<(Sorted, File), Fault> {
        Ok((self.sorter.finish()?, self.store.finish()?))
    }
}

/// Splits the spans of Go's table into scopes and lines.
pub(crate) struct SpanCollector<'c, 'a> {
    collector: &'c mut Collector<'a>,
    /// The scopes of the last span, the outermost first. The next span shares most of them.
    scopes: Vec<(Scope, ScopeId)>,
}

impl<'c, 'a> SpanCollector<'c, 'a> {
    pub(crate) fn new(collector: &'c mut Collector<'a>) -> Self {
        SpanCollector { collector, scopes: Vec::new() }
    }
}

impl SpanSink for SpanCollector<'_, '_> {
    fn add(&mut self, addresses: Range<u64>, frames: &[Frame<'_>]) -> Result<(), Fault> {
        let store = &mut self.collector.store;
        let (mut caller, mut position) = (None, Position::default());
        for (depth, frame) in frames.iter().rev().take(MAX_DEPTH).enumerate() {
            let scope =
                Scope { caller, name: store.text(frame.function)?, start_line: frame.start_line, call: position };
            if self.scopes.get(depth).is_none_or(|(last, _)| *last != scope) {
                self.scopes.truncate(depth);
                self.scopes.push((scope, store.scope(&scope)?));
            }
            caller = Some(self.scopes[depth].1);
            position = Position { file: store.text(frame.file)?, line: frame.line };
        }
        let Some(scope) = caller else { return Ok(()) };
        self.collector.add_scope(GO_UNIT, addresses.clone(), scope)?;
        self.collector.add_line(GO_UNIT, addresses, position)
    }
}
