//! Remembers processes that did not respond recently, so that calls go to others first.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use parking_lot::Mutex;

/// Time for which a process is avoided after a call without a response.
const AVOIDED_FOR: Duration = Duration::from_secs(10);
/// Maximum number of remembered members. Beyond it the list is cleared, because it may have processes
/// that no longer exist.
const MAX_MEMBERS: usize = 1024;

pub(crate) struct Unresponsive {
    clock: Arc<dyn Clock>,
    /// Monotonic time until which each member is avoided.
    until_nanos: Mutex<HashMap<String, u64>>,
}

impl Unresponsive {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Unresponsive { clock, until_nanos: Mutex::default() })
    }

    fn next_try_nanos(&self) -> u64 {
        self.clock.monotonic_nanos().saturating_add(AVOIDED_FOR.as_nanos() as u64)
    }

    pub(crate) fn add(&self, member: &str) {
        let mut until = self.until_nanos.lock();
        if until.len() >= MAX_MEMBERS {
            until.clear();
        }
        until.insert(member.to_owned(), self.next_try_nanos());
    }

    pub(crate) fn remove(&self, member: &str) {
        self.until_nanos.lock().remove(member);
    }

    /// Returns whether calls should go to other processes first. When the time is over, only the first caller gets
    /// false. Its call tests whether the process responds again, while other callers still avoid it.
    pub(crate) fn is_avoided(&self, member: &str) -> bool {
        let mut until = self.until_nanos.lock();
        let Some(until) = until.get_mut(member) else { return false };
        let is_avoided = self.clock.monotonic_nanos() < *until;
        if !is_avoided {
            *until = self.next_try_nanos();
        }
        is_avoided
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    #[test]
    fn an_unresponsive_process_is_tried_once_per_period_until_it_responds() {
        let clock = ManualClock::at_nanos(1);
        let unresponsive = Unresponsive::new(clock.clone());
        assert!(!unresponsive.is_avoided("a"));
        unresponsive.add("a");
        assert!(unresponsive.is_avoided("a") && !unresponsive.is_avoided("b"));
        clock.advance(AVOIDED_FOR);
        assert!(!unresponsive.is_avoided("a"), "the first caller tries the process");
        assert!(unresponsive.is_avoided("a"), "the next one avoids it");
        unresponsive.remove("a");
        assert!(!unresponsive.is_avoided("a"));
    }
}
