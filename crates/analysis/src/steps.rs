//! Reads a time range in several steps if its profiles need more memory than a query may use.

use flamestore_model::{Fault, FaultId, TimeRange};

/// Minimum length of a range that is split.
const MIN_SPLIT_NANOS: i64 = 1_000_000_000;

/// The ranges that a query still has to read. All parts of a profile have the same time, so they are in the same range.
pub struct Steps(Vec<TimeRange>);

impl Steps {
    pub fn new(range: TimeRange) -> Self {
        Self::of(vec![range])
    }

    /// Returns the halves of a range that could not be read because of `fault`.
    ///
    /// # Errors
    /// Returns `fault` if shorter ranges do not help.
    pub fn halves_of(range: TimeRange, fault: Fault) -> Result<Self, Fault> {
        let mut steps = Self::of(Vec::new());
        steps.split(range, fault)?;
        Ok(steps)
    }

    pub fn of(ranges: Vec<TimeRange>) -> Self {
        Steps(ranges)
    }

    pub fn next(&mut self) -> Option<TimeRange> {
        self.0.pop()
    }

    /// Adds the halves of a range that could not be read because of `fault`.
    ///
    /// # Errors
    /// Returns `fault` if shorter ranges do not help.
    pub fn split(&mut self, range: TimeRange, fault: Fault) -> Result<(), Fault> {
        let length = range.to_nanos.saturating_sub(range.from_nanos);
        if fault.id != FaultId::MergeTooLarge || length <= MIN_SPLIT_NANOS {
            return Err(fault);
        }
        let middle = range.from_nanos + length / 2;
        // The last range is read first.
        self.0.push(TimeRange { from_nanos: middle + 1, ..range });
        self.0.push(TimeRange { to_nanos: middle, ..range });
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fault(id: FaultId) -> Fault {
        Fault::of(id, "a reason")
    }

    #[test]
    fn every_nanosecond_is_in_one_step() {
        let whole = TimeRange { from_nanos: -7, to_nanos: 5_000_000_000 };
        let mut steps = Steps::new(whole);
        let mut read: Vec<TimeRange> = Vec::new();
        while let Some(range) = steps.next() {
            if range.to_nanos - range.from_nanos > 2_000_000_000 {
                steps.split(range, fault(FaultId::MergeTooLarge)).unwrap();
            } else {
                read.push(range);
            }
        }
        assert_eq!(read.len(), 4);
        assert!(read.windows(2).all(|pair| pair[0].to_nanos + 1 == pair[1].from_nanos), "{read:?}");
        assert_eq!((read[0].from_nanos, read[3].to_nanos), (whole.from_nanos, whole.to_nanos));
    }

    #[test]
    fn faults_that_shorter_ranges_do_not_avoid_are_returned() {
        let (short, long) =
            (TimeRange { from_nanos: 0, to_nanos: 10 }, TimeRange { from_nanos: 0, to_nanos: i64::MAX });
        let mut steps = Steps::new(long);
        assert_eq!(steps.split(short, fault(FaultId::MergeTooLarge)).unwrap_err().id, FaultId::MergeTooLarge);
        assert_eq!(steps.split(long, fault(FaultId::MemoryFull)).unwrap_err().id, FaultId::MemoryFull);
    }
}
