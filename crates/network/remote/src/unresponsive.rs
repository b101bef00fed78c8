//! Remembers that a member did not respond, so that calls go to others first until it responds again.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use parking_lot::Mutex;

/// A slow member answers probes, so this is also the time for which it is avoided.
const PROBE_AFTER: Duration = Duration::from_secs(10);

pub(crate) struct Unresponsive {
    clock: Arc<dyn Clock>,
    /// Monotonic time of the last failure.
    since_nanos: Mutex<Option<u64>>,
}

impl Unresponsive {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Unresponsive { clock, since_nanos: Mutex::default() })
    }

    pub(crate) fn failed(&self) {
        *self.since_nanos.lock() = Some(self.clock.monotonic_nanos());
    }

    pub(crate) fn responded(&self) {
        *self.since_nanos.lock() = None;
    }

    pub(crate) fn is_avoided(&self) -> bool {
        self.since_nanos.lock().is_some()
    }

    pub(crate) fn needs_probe(&self) -> bool {
        self.since_nanos.lock().is_some_and(|since| self.clock.since(since) >= PROBE_AFTER)
    }
}
