//! Remembers that a member did not respond, so that calls go to others first.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use parking_lot::Mutex;

const AVOIDED_FOR: Duration = Duration::from_secs(10);

pub(crate) struct Unresponsive {
    clock: Arc<dyn Clock>,
    /// Monotonic time of the last failure, or of the last probe since then.
    since_nanos: Mutex<Option<u64>>,
}

impl Unresponsive {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Unresponsive { clock, since_nanos: Mutex::default() })
    }

    pub(crate) fn failed(&self) {
        *self.since_nanos.lock() = Some(self.clock.monotonic_nanos());
    }

    /// A call to a failed member is a probe. Other callers avoid the member until it responds.
    pub(crate) fn calling(&self) {
        if let Some(since) = &mut *self.since_nanos.lock() {
            *since = self.clock.monotonic_nanos();
        }
    }

    pub(crate) fn responded(&self) {
        *self.since_nanos.lock() = None;
    }

    pub(crate) fn is_avoided(&self) -> bool {
        self.since_nanos.lock().is_some_and(|since| self.clock.since(since) < AVOIDED_FOR)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    #[test]
    fn only_a_call_uses_up_the_probe_of_an_unresponsive_member() {
        let clock = ManualClock::at_nanos(1);
        let member = Unresponsive::new(clock.clone());
        member.calling();
        assert!(!member.is_avoided());
        member.failed();
        assert!(member.is_avoided());
        clock.advance(AVOIDED_FOR);
        assert_eq!([member.is_avoided(), member.is_avoided()], [false, false]);
        member.calling();
        assert!(member.is_avoided());
        member.responded();
        assert!(!member.is_avoided());
    }
}
