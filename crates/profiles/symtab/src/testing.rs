//! Support for the tests of the sources.

use std::ops::Range;

use flamestore_model::{Fault, SourceFrame};

use crate::span::{Frame, SpanSink};

/// Keeps all spans.
#[derive(Debug, Default)]
pub(crate) struct Spans(pub(crate) Vec<(Range<u64>, Vec<SourceFrame>)>);

impl SpanSink for Spans {
    fn add(&mut self, addresses: Range<u64>, frames: &[Frame<'_>]) -> Result<(), Fault> {
        let owned = |frame: &Frame<'_>| SourceFrame {
            function: frame.function.into(),
            file: frame.file.into(),
            line: frame.line,
            start_line: frame.start_line,
        };
        self.0.push((addresses, frames.iter().map(owned).collect()));
        Ok(())
    }
}
