//! The bounds of one conversion on work and on written bytes, and its cancellation.

use std::cell::{Cell, RefCell};

use flamestore_model::{Fault, Kind};

/// A step is about one small read. Real files need fewer than ten for each byte.
const STEPS_PER_BYTE: u64 = 64;
const BASE_STEPS: u64 = 1 << 22;
const STEPS_BETWEEN_POLLS: u64 = 1 << 18;
/// Bytes of scratch files and of the table, for each byte of the file.
const WRITTEN_PER_BYTE: u64 = 32;
const BASE_WRITTEN_BYTES: u64 = 16 << 20;
const MAX_WRITTEN_BYTES: u64 = 16 << 30;

/// Also holds the first fault that ends the conversion, because gimli's errors cannot carry it.
pub(crate) struct Budget<'a> {
    steps: Cell<u64>,
    next_poll: Cell<u64>,
    max_steps: Cell<u64>,
    reads_left: Cell<u64>,
    written_bytes: Cell<u64>,
    max_written_bytes: u64,
    failure: RefCell<Option<Fault>>,
    is_cancelled: &'a dyn Fn() -> bool,
}

impl<'a> Budget<'a> {
    pub(crate) fn new(file_bytes: u64, is_cancelled: &'a dyn Fn() -> bool) -> Self {
        let max_written_bytes = file_bytes.saturating_mul(WRITTEN_PER_BYTE).saturating_add(BASE_WRITTEN_BYTES);
        let budget = Budget {
            steps: Cell::new(0),
            next_poll: Cell::new(0),
            max_steps: Cell::new(BASE_STEPS),
            reads_left: Cell::new(u64::MAX),
            written_bytes: Cell::new(0),
            max_written_bytes: max_written_bytes.min(MAX_WRITTEN_BYTES),
            failure: RefCell::new(None),
            is_cancelled,
        };
        budget.add_input(file_bytes);
        budget
    }

    /// Allows the work for more input, such as an inflated section.
    pub(crate) fn add_input(&self, bytes: u64) {
        self.max_steps.set(self.max_steps.get().saturating_add(bytes.saturating_mul(STEPS_PER_BYTE)));
    }

    /// Returns false if the conversion must end. `check` then has the reason.
    #[inline]
    pub(crate) fn try_spend(&self, steps: u64) -> bool {
        self.steps.set(self.steps.get() + steps);
        self.steps.get() < self.next_poll.get() || self.poll()
    }

    #[inline]
    pub(crate) fn spend(&self, steps: u64) -> Result<(), Fault> {
        if self.try_spend(steps) { Ok(()) } else { self.check() }
    }

    #[inline]
    pub(crate) fn try_read(&self) -> bool {
        let Some(left) = self.reads_left.get().checked_sub(1) else { return false };
        self.reads_left.set(left);
        self.try_spend(1)
    }

    /// Bounds a parser that allocates for each read. Also returns the number of its reads.
    pub(crate) fn with_max_reads<T>(&self, max_reads: u64, parse: impl FnOnce() -> T) -> (T, u64) {
        let outer = self.reads_left.replace(max_reads);
        let parsed = parse();
        (parsed, max_reads - self.reads_left.replace(outer))
    }

    pub(crate) fn spend_written(&self, bytes: usize) -> Result<(), Fault> {
        self.written_bytes.set(self.written_bytes.get() + bytes as u64);
        if self.written_bytes.get() > self.max_written_bytes {
            let message = format!("the debug information expands to more than {} bytes", self.max_written_bytes);
            return Err(self.fail(Fault::new(Kind::TooLarge, message)));
        }
        self.spend(bytes as u64 / 16)
    }

    /// Ends the conversion: all later reads fail.
    pub(crate) fn fail(&self, fault: Fault) -> Fault {
        self.next_poll.set(0);
        self.failure.borrow_mut().get_or_insert(fault).again()
    }

    pub(crate) fn check(&self) -> Result<(), Fault> {
        self.failure.borrow().as_ref().map_or(Ok(()), |fault| Err(fault.again()))
    }

    #[cold]
    fn poll(&self) -> bool {
        if (self.is_cancelled)() {
            self.fail(Fault::new(Kind::Cancelled, "the conversion was cancelled"));
        } else if self.steps.get() > self.max_steps.get() {
            self.fail(Fault::new(Kind::TooLarge, "the debug information needs too much work for a file of its size"));
        } else if self.failure.borrow().is_none() {
            self.next_poll.set(self.steps.get() + STEPS_BETWEEN_POLLS);
            return true;
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_ends_at_a_bound_that_grows_with_the_file() {
        let steps = |file_bytes| {
            let budget = Budget::new(file_bytes, &|| false);
            let steps = (0..1_000_000).take_while(|_| budget.try_spend(1024)).count() as u64 * 1024;
            assert_eq!(budget.check().unwrap_err().kind, Kind::TooLarge);
            assert!(!budget.try_read(), "the fault stays");
            steps
        };
        assert!(steps(0).abs_diff(BASE_STEPS) <= 2 * STEPS_BETWEEN_POLLS);
        assert!(steps(1 << 20).abs_diff(BASE_STEPS + (STEPS_PER_BYTE << 20)) <= 2 * STEPS_BETWEEN_POLLS);
    }

    #[test]
    fn a_limit_on_reads_ends_only_one_parser() {
        let budget = Budget::new(0, &|| false);
        assert_eq!(budget.with_max_reads(3, || (0..10).filter(|_| budget.try_read()).count()), (3, 3));
        assert!(budget.try_read() && budget.check().is_ok());
    }
}
