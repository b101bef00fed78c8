//! The strategy for waiting: it looks for [dominant](super::dominant) functions in the own code alone.
//!
//! The threads of libraries follow the own code, and would hide it:
//!
//! ```text
//!                          before   after
//!   serve;my.report;get     2,900   6,300     the cause
//!   dial;write              5,400  11,400     one thread for each open connection: a larger change, but an effect
//! ```

use super::dominant::Dominant;
use super::search::Search;
use crate::sums::Sums;

/// The waiting of own code explains a change if it has at least this part of the change of the other threads. A handler that
/// gains 100 samples does not explain 6,000 more in the threads of a library.
const MIN_PART_OF_OWN_CODE: f64 = 0.25;

pub(super) struct OwnWaiting<'s, 'a> {
    search: &'s mut Search<'a>,
}

impl<'s, 'a> OwnWaiting<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        OwnWaiting { search }
    }

    /// Returns whether it has found a cause. Otherwise it leaves the search as it was.
    pub(super) fn run(self) -> bool {
        let input = self.search.input;
        if !input.noise.is_waiting() {
            return false;
        }
        let other_threads = self.search.set_aside(|node| input.locator.owner(node).is_none());
        let others: Sums = other_threads.values().copied().sum();
        let has_cause = self.may_explain(others) && Dominant::new(self.search).run();
        if has_cause {
            self.search.background += others.before;
        } else {
            self.search.put_back(&other_threads);
        }
        has_cause
    }

    /// Returns whether the own code, which is all that remains, has changed enough to explain the change of the other threads.
    fn may_explain(&self, others: Sums) -> bool {
        let own = self.search.all_remaining();
        let size_of_change = |stacks: Sums| self.search.input.change_against_constant(stacks).abs();
        own.before > 0.0 && size_of_change(own) >= MIN_PART_OF_OWN_CODE * size_of_change(others)
    }
}
