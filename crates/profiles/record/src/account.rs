//! The kernel's account of the CPU time of a process.
//!
//! py-spy and the flight recorder sample by the wall clock, so they also count threads that wait for a core, and the flight recorder
//! samples only a few threads at a time. Their samples give the shares, and this account gives the total.

use crate::process::Process;
use crate::stacks::{Location, Stacks};

pub(crate) struct Account {
    process: Process,
    used_nanos: i64,
    /// The part of `used_nanos` that is in profiles, or older than the recording.
    settled_nanos: i64,
}

impl Account {
    pub(crate) fn open(process: Process) -> Account {
        let used_nanos = process.stat().map_or(0, |stat| stat.cpu_nanos());
        Account { process, used_nanos, settled_nanos: used_nanos }
    }

    /// Must be called often, because the account disappears with the process.
    pub(crate) fn update(&mut self) {
        self.used_nanos = self.process.stat().map_or(self.used_nanos, |stat| stat.cpu_nanos());
    }

    /// Gives the samples the time since the last call, without `other_nanos`, which the caller can attribute.
    pub(crate) fn settle(&mut self, samples: &mut Stacks, other_nanos: i64) {
        let nanos = (self.used_nanos - self.settled_nanos - other_nanos).max(0);
        self.settled_nanos = self.used_nanos;
        match samples.is_empty() {
            true => samples.add(vec![Location::named("[not sampled]")], nanos),
            false => samples.scale_to(nanos),
        }
    }
}
