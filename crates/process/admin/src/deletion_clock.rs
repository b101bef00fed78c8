//! The time by which blocks expire and are deleted. It does not follow a jump of the system clock at once, because a
//! wrong clock would delete everything.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use parking_lot::Mutex;

/// Difference of two clocks, or of one clock before and after a correction, that is not taken for a jump.
pub const MAX_STEP: Duration = Duration::from_secs(3600);

pub struct DeletionClock {
    clock: Arc<dyn Clock>,
    /// Time after which a jump ahead is believed: the machine was suspended, or its clock was wrong before.
    believe_after: Duration,
    last: Mutex<Reading>,
}

/// The last time that was believed.
struct Reading {
    nanos: i64,
    monotonic_nanos: u64,
    /// Monotonic time since which the system clock is ahead.
    ahead_since: Option<u64>,
}

impl DeletionClock {
    pub fn new(clock: Arc<dyn Clock>, believe_after: Duration) -> Self {
        let (nanos, monotonic_nanos) = (clock.now_nanos(), clock.monotonic_nanos());
        DeletionClock { clock, believe_after, last: Mutex::new(Reading { nanos, monotonic_nanos, ahead_since: None }) }
    }

    /// Nanoseconds since the Unix epoch.
    pub fn now_nanos(&self) -> i64 {
        let mut last = self.last.lock();
        let (nanos, monotonic_nanos) = (self.clock.now_nanos(), self.clock.monotonic_nanos());
        let elapsed = monotonic_nanos.saturating_sub(last.monotonic_nanos);
        let expected = last.nanos.saturating_add(i64::try_from(elapsed).unwrap_or(i64::MAX));
        let ahead = Duration::from_nanos(u64::try_from(nanos.saturating_sub(expected)).unwrap_or(0));
        if ahead > MAX_STEP {
            let since = *last.ahead_since.get_or_insert_with(|| {
                tracing::warn!(
                    target: "compactor", ?ahead, believed_after = ?self.believe_after,
                    "compactor: retention: the clock has jumped ahead: blocks expire by the old time until the new one has \
                     lasted for compactor.deletion_delay"
                );
                monotonic_nanos
            });
            if Duration::from_nanos(monotonic_nanos.saturating_sub(since)) < self.believe_after {
                return expected;
            }
        }
        *last = Reading { nanos, monotonic_nanos, ahead_since: None };
        nanos
    }

    pub fn now_millis(&self) -> i64 {
        self.now_nanos() / 1_000_000
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    #[test]
    fn a_jump_ahead_is_believed_only_after_the_delay() {
        let clock = ManualClock::at_nanos(0);
        let hours = |now: i64| now / 3_600_000_000_000;
        let deletion_clock = DeletionClock::new(clock.clone(), DAY);
        clock.advance(3 * DAY);
        assert_eq!(hours(deletion_clock.now_nanos()), 72, "no jump, although nobody has asked for days");
        clock.jump_ahead(100 * DAY);
        assert_eq!(hours(deletion_clock.now_nanos()), 72);
        clock.advance(DAY / 2);
        assert_eq!(hours(deletion_clock.now_nanos()), 84);
        clock.jump_back(100 * DAY);
        assert_eq!(hours(deletion_clock.now_nanos()), 84);
        clock.jump_ahead(100 * DAY);
        assert_eq!(hours(deletion_clock.now_nanos()), 84);
        clock.advance(DAY);
        assert_eq!(hours(deletion_clock.now_nanos()), 2400 + 108);
    }
}
