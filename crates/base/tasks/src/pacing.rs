//! Lets flushes, merges and evaluations pause for queries. Users wait for those, while background work can end later.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;

/// A writer pauses for at most its working time divided by this number, so that queries cannot stall it.
const WORK_PER_PAUSE: u32 = 4;
/// Maximum length of a pause.
const MAX_PAUSE: Duration = Duration::from_secs(2);
const STEP: Duration = Duration::from_millis(5);

/// Tells writers when to pause. With the default, they never do.
#[derive(Clone, Default)]
pub struct Pacing(Option<Signals>);

#[derive(Clone)]
struct Signals {
    is_busy: Arc<dyn Fn() -> bool + Send + Sync>,
    clock: Arc<dyn Clock>,
}

impl Pacing {
    /// `is_busy` returns whether queries need the cores.
    pub fn new(is_busy: impl Fn() -> bool + Send + Sync + 'static, clock: Arc<dyn Clock>) -> Self {
        Pacing(Some(Signals { is_busy: Arc::new(is_busy), clock }))
    }

    pub fn is_busy(&self) -> bool {
        self.0.as_ref().is_some_and(|signals| (signals.is_busy)())
    }

    /// Waits while queries need the cores, and subtracts that time from `allowed`.
    pub async fn pause(&self, allowed: &mut Duration) {
        while self.takes_step(allowed) {
            tokio::time::sleep(STEP).await;
        }
    }

    /// Returns the function that one writer calls between its steps. It blocks the thread during a pause.
    pub fn blocking_pauses(&self) -> impl FnMut() + '_ {
        let mut resumed_nanos = self.0.as_ref().map_or(0, |signals| signals.clock.monotonic_nanos());
        let mut allowed = Duration::ZERO;
        move || {
            let Some(Signals { clock, .. }) = &self.0 else { return };
            allowed = MAX_PAUSE.min(allowed + clock.since(resumed_nanos) / WORK_PER_PAUSE);
            while self.takes_step(&mut allowed) {
                std::thread::sleep(STEP);
            }
            resumed_nanos = clock.monotonic_nanos();
        }
    }

    fn takes_step(&self, allowed: &mut Duration) -> bool {
        allowed.checked_sub(STEP).filter(|_| self.is_busy()).map(|rest| *allowed = rest).is_some()
    }
}

impl fmt::Debug for Pacing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Pacing")
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

    use flamestore_clock::ManualClock;

    use super::*;

    #[test]
    fn a_writer_pauses_while_queries_run_and_for_at_most_a_quarter_of_its_work() {
        let (clock, busy_steps) = (ManualClock::at_nanos(0), Arc::new(AtomicU32::new(0)));
        let left = busy_steps.clone();
        let is_busy = move || left.fetch_update(Relaxed, Relaxed, |steps| steps.checked_sub(1)).is_ok();
        let pacing = Pacing::new(is_busy, clock.clone());
        let mut pause = pacing.blocking_pauses();
        let mut paused_steps = |worked_ms, busy| {
            clock.advance(Duration::from_millis(worked_ms));
            busy_steps.store(busy, Relaxed);
            pause();
            busy - busy_steps.load(Relaxed)
        };
        assert_eq!(paused_steps(0, 100), 0);
        assert_eq!(paused_steps(200, 3), 3);
        assert_eq!(paused_steps(0, 100), 7);
        assert_eq!(paused_steps(40, 100), 2);
    }

    #[tokio::test(start_paused = true)]
    async fn a_task_pauses_only_while_queries_run_and_time_is_allowed() {
        let pacing = |is_busy| Pacing::new(move || is_busy, ManualClock::at_nanos(0));
        let (began, mut allowed) = (tokio::time::Instant::now(), Duration::from_millis(52));
        pacing(false).pause(&mut allowed).await;
        assert_eq!(allowed.as_millis(), 52);
        pacing(true).pause(&mut allowed).await;
        assert_eq!((began.elapsed().as_millis(), allowed.as_millis()), (50, 2));
    }
}
