//! The output of each source of names: DWARF, Go's table and the symbol tables.

use std::ops::Range;

use flamestore_model::Fault;

/// One function of a span.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Frame<'a> {
    /// Demangled.
    pub(crate) function: &'a str,
    pub(crate) file: &'a str,
    pub(crate) line: u32,
    pub(crate) start_line: u32,
}

/// Receives spans: ranges of virtual addresses that have the same frames.
pub(crate) trait SpanSink {
    /// `frames` has the innermost function first. The spans of a function come in ascending order; functions can come in any order.
    fn add(&mut self, addresses: Range<u64>, frames: &[Frame<'_>]) -> Result<(), Fault>;
}
