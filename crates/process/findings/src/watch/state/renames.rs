//! Decides whether a later analysis has a better name for a stored cause.
//!
//! With more data, an analysis may name a callee or a caller of the stored function, such as a hook in place of its
//! dispatcher. It may also miss the cause, and list a small one beside it. The size tells the two apart.

use flamestore_analysis::regressions::Candidate;
use flamestore_detect::Recheck;
use flamestore_report::regressions::{ALL_FUNCTIONS, Regression};

use super::Tracked;

/// The sizes of one cause under two names differ by at most this factor.
const MAX_SIZE_FACTOR: f64 = 2.0;
/// A finding that has had this many other names takes no further one.
const MAX_FORMER_FUNCTIONS: usize = 4;

/// Returns the size of a cause in its measure. Unlike the cost, it does not grow with a rollout.
fn size(finding: &Regression) -> f64 {
    let waiting = finding.waiting.map(|it| (it.after - it.before) / f64::from(finding.instances.affected.max(1)));
    finding.growth_per_hour.or(waiting).unwrap_or(finding.after.share - finding.before.share)
}

/// Returns whether a finding is too large to be a known one under another name.
pub(super) fn is_far_larger(finding: &Regression, known: &Regression) -> bool {
    size(finding) > MAX_SIZE_FACTOR * size(known)
}

/// Returns whether a notice has become a regression that its acceptance must not hide.
pub(super) fn has_outgrown_notice(finding: &Regression, known: &Regression) -> bool {
    known.is_notice && !finding.is_notice && is_far_larger(finding, known)
}

fn names_function(finding: &Regression) -> bool {
    finding.function != ALL_FUNCTIONS
}

fn names_own_code(finding: &Regression) -> bool {
    names_function(finding) && finding.library.is_none()
}

impl Tracked {
    /// Returns whether a candidate that resembles this finding replaces it. It does if:
    ///
    /// - the finding is open, because an acceptance is for the name that its author saw;
    /// - the newest profiles show the candidate, and it has at least half of the size;
    /// - it loses neither the version, nor the function, nor the own code.
    pub(super) fn is_improved_by(&self, candidate: &Candidate) -> bool {
        let known = &self.regression;
        let seen = &candidate.regression;
        let has_room =
            self.former_functions.len() < MAX_FORMER_FUNCTIONS || self.former_functions.contains(&seen.function);
        self.is_open()
            && has_room
            && candidate.recheck == Recheck::Holds
            && !is_far_larger(known, seen)
            && (known.version.is_none() || known.version == seen.version)
            && (names_function(seen) || !names_function(known))
            && (names_own_code(seen) || !names_own_code(known))
    }

    /// Keeps the present function before it is replaced, because the links of earlier notifications have it.
    pub(super) fn remember_function(&mut self, next: &str) {
        let function = &self.regression.function;
        let has_room = self.former_functions.len() < MAX_FORMER_FUNCTIONS;
        if function != next && has_room && !self.former_functions.contains(function) {
            self.former_functions.push(function.clone());
        }
    }
}
