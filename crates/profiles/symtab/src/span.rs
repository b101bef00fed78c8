//! The output of a source of names that knows all frames of an address at once, as Go's table does.

use std::ops::Range;

use flamestore_model::Fault;

/// The most frames at one address. Calls that are inlined deeper are left out.
pub(crate) const MAX_DEPTH: usize = 256;
/// Longer names of functions and files are cut.
pub(crate) const MAX_NAME_BYTES: usize = 4096;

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
