//! Deleted profiles that are still in a block. Queries skip them.

use flamestore_model::{LabelsRef, Selector, TimeRange};

use crate::read::Block;
use crate::read::series::SeriesRows;

/// The profiles that one deletion request selects.
#[derive(Debug, Clone)]
pub struct Hidden {
    pub selector: Selector,
    pub range: TimeRange,
}

impl Hidden {
    fn touches(&self, labels: LabelsRef<'_>, range: TimeRange) -> bool {
        self.range.overlaps(range) && self.selector.matches(&labels)
    }
}

impl Block {
    /// The deletions that apply to this block.
    pub fn hidden(&self) -> &[Hidden] {
        &self.hidden
    }
}

/// The hidden time ranges of a series.
pub(crate) fn times(hidden: &[Hidden], series: &SeriesRows, row: usize) -> Vec<TimeRange> {
    hidden.iter().filter(|h| h.touches(series.labels(row), series[row].range)).map(|h| h.range).collect()
}

pub(crate) fn is_in(times: &[TimeRange], time_nanos: i64) -> bool {
    times.iter().any(|range| range.contains(time_nanos))
}
