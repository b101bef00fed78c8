//! Why the reads of a plan have ended early.

use std::collections::BTreeSet;

use flamestore_model::{Fault, TimeRange};
use foldhash::{HashMap, HashSet};

/// The request has failed, or it needs a new plan. [`execute`](super::execute::execute) handles both.
pub struct Interrupt(pub(super) Reason);

pub(super) enum Reason {
    Failed(Fault),
    Replan(Box<Skipped>),
}

/// The summaries that a request has found to be of no use, and single services in them.
#[derive(Default)]
pub(super) struct Skipped {
    pub(super) all: bool,
    /// All summaries whose samples remain.
    pub(super) with_samples: bool,
    pub(super) windows: HashSet<TimeRange>,
    pub(super) services: HashMap<TimeRange, BTreeSet<String>>,
}

impl Skipped {
    /// Skips a summary that is damaged or missing, and all of them if the bucket fails. Samples then give the answer, or
    /// report the failure.
    pub(super) fn add_unreadable(&mut self, window: TimeRange, fault: &Fault) {
        self.all |= !fault.is_data_loss();
        self.windows.insert(window);
    }

    pub(super) fn merge(&mut self, other: Skipped) {
        self.all |= other.all;
        self.with_samples |= other.with_samples;
        self.windows.extend(other.windows);
        for (window, services) in other.services {
            self.services.entry(window).or_default().extend(services);
        }
    }
}

impl From<Fault> for Interrupt {
    fn from(fault: Fault) -> Self {
        Interrupt(Reason::Failed(fault))
    }
}

impl Interrupt {
    pub(super) fn skipping(skipped: Skipped) -> Self {
        Interrupt(Reason::Replan(Box::new(skipped)))
    }

    /// The rows of the summary of a window could not be fetched.
    pub fn not_fetched(window: TimeRange, fault: &Fault) -> Self {
        let mut skipped = Skipped::default();
        skipped.add_unreadable(window, fault);
        Self::skipping(skipped)
    }

    /// They could not be added: they are damaged, or the request exceeds its limits.
    pub fn not_added(window: TimeRange, fault: Fault) -> Self {
        if fault.is_data_loss() { Self::not_fetched(window, &fault) } else { fault.into() }
    }

    /// Leaves the time of some summaries to shorter ones.
    pub(super) fn without(windows: Vec<TimeRange>) -> Self {
        Self::skipping(Skipped { windows: windows.into_iter().collect(), ..Skipped::default() })
    }

    /// Leaves the whole answer to samples.
    pub(super) fn without_summaries() -> Self {
        Self::skipping(Skipped { all: true, ..Skipped::default() })
    }

    /// Uses summaries only where no samples remain.
    pub(super) fn preferring_samples() -> Self {
        Self::skipping(Skipped { with_samples: true, ..Skipped::default() })
    }
}
