//! The windows into which a range of compaction divides time.

use std::time::Duration;

use flamestore_block::Meta;

/// A time range whose blocks are merged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Window {
    number: i64,
    nanos: i64,
}

impl Window {
    /// A block belongs to the window of its first profile.
    pub(crate) fn of(block: &Meta, range: Duration) -> Self {
        let nanos = i64::try_from(range.as_nanos()).unwrap_or(i64::MAX).max(1);
        Window { number: block.min_time_nanos.div_euclid(nanos), nanos }
    }

    /// Returns the time at which all blocks of the window are expected to exist.
    pub(crate) fn over_at(self, settle: Duration) -> i64 {
        let end = self.number.saturating_add(1).saturating_mul(self.nanos);
        end.saturating_add(i64::try_from(settle.as_nanos()).unwrap_or(i64::MAX))
    }
}
