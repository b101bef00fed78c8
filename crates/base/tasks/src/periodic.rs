//! Repeats background work. A round that panics counts as failed, and the next one runs.

use std::panic::AssertUnwindSafe;
use std::time::Duration;

use flamestore_model::Fault;
use futures::FutureExt;
use tokio::time::{Instant, sleep};

use crate::blocking::panicked;

/// The schedule of some work. Rounds never overlap. The work ends when its future is dropped, and logs its own errors.
#[derive(Debug, Clone, Copy)]
pub struct Periodic {
    interval: Duration,
    /// Whether the interval begins with a round rather than after it.
    includes_work: bool,
    first_delay: Duration,
}

impl Periodic {
    /// Starts a round at each interval. After a longer round, the next one starts at once.
    pub fn every(interval: Duration) -> Self {
        Periodic { includes_work: true, ..Self::pausing(interval) }
    }

    /// Pauses between rounds, however long they take.
    pub fn pausing(interval: Duration) -> Self {
        Periodic { interval, includes_work: false, first_delay: Duration::ZERO }
    }

    /// Delays the first round, which otherwise starts at once.
    #[must_use]
    pub fn after(self, first_delay: Duration) -> Self {
        Periodic { first_delay, ..self }
    }

    pub async fn run<F: Future<Output = ()>>(self, mut work: impl FnMut() -> F) {
        self.retrying(self.interval, || work().map(Ok)).await;
    }

    /// Like [`Periodic::run`], with another interval after a failed round.
    pub async fn retrying<F>(self, retry_interval: Duration, mut work: impl FnMut() -> F)
    where
        F: Future<Output = Result<(), Fault>>,
    {
        if !self.first_delay.is_zero() {
            sleep(self.first_delay).await;
        }
        loop {
            let started = Instant::now();
            let interval = if catching_panic(work()).await.is_ok() { self.interval } else { retry_interval };
            sleep(if self.includes_work { interval.saturating_sub(started.elapsed()) } else { interval }).await;
        }
    }
}

/// Turns a panic of `work` into an error. The panic hook has logged it.
pub async fn catching_panic<T>(work: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
    AssertUnwindSafe(work).catch_unwind().await.unwrap_or_else(|_| Err(panicked()))
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    const fn seconds(n: u64) -> Duration {
        Duration::from_secs(n)
    }

    /// Returns the seconds at which rounds start in a minute. Each takes 3 s, except the second, which does `second`.
    async fn starts(schedule: Periodic, second: impl AsyncFn() -> Result<(), Fault>) -> Vec<u64> {
        let (began, starts) = (Instant::now(), RefCell::new(Vec::new()));
        let rounds = schedule.retrying(seconds(1), || async {
            starts.borrow_mut().push(began.elapsed().as_secs());
            if starts.borrow().len() == 2 {
                return second().await;
            }
            sleep(seconds(3)).await;
            Ok(())
        });
        tokio::time::timeout(seconds(60), rounds).await.unwrap_err();
        starts.into_inner()
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_round_delays_the_later_ones_and_none_is_made_up() {
        let long = async || {
            sleep(seconds(25)).await;
            Ok(())
        };
        assert_eq!(starts(Periodic::every(seconds(10)), long).await, [0, 10, 35, 45, 55]);
        assert_eq!(starts(Periodic::pausing(seconds(10)).after(seconds(5)), long).await, [5, 18, 53]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_round_that_fails_or_panics_is_retried() {
        let schedule = Periodic::pausing(seconds(20));
        assert_eq!(starts(schedule, async || Err(Fault::unavailable("away"))).await, [0, 23, 24, 47]);
        assert_eq!(starts(schedule, async || panic!("a bug")).await, [0, 23, 24, 47]);
    }
}
