//! Finds the causes in two runs that did the same work, or the work that their counts give.
//!
//! The totals already show whether the second run costs more. So the search only has to name the place.

use flamestore_report::runs::MAX_MACHINE_CHANGE;

use super::Search;
use crate::stacks::{ROOT, excess};

/// The factor on the noise of a function, if the totals show that something has changed. With 170 samples that become 360,
/// a function that goes from 29 to 134 is the likely cause, although its share alone would not prove a change.
const TOLERANCE_OF_KNOWN_CHANGE: f64 = 0.5;

impl Search<'_> {
    /// Continues a search that has left a clear change of the totals unexplained.
    pub(super) fn remove_likely_cause_of_runs(&mut self) {
        if self.lacks_cause_of_runs() {
            self.tolerance = TOLERANCE_OF_KNOWN_CHANGE;
            self.remove_one_cause();
            self.tolerance = 1.0;
        }
        // The share of a function that is nearly the whole run cannot change.
        if self.lacks_cause_of_runs() {
            self.remove_dominant_functions();
        }
    }

    /// Returns whether the totals differ by more than a machine causes, and the remaining stacks have most of that.
    fn lacks_cause_of_runs(&self) -> bool {
        let all = self.totals[ROOT as usize].values();
        let unexplained = excess(self.whole().values(), self.expected_scale);
        self.cost_change(all.ratio()) >= MAX_MACHINE_CHANGE.ln_1p()
            && unexplained / excess(all, self.expected_scale) > 0.5
    }
}
