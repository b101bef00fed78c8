//! Limits the wait of queries for a remote store. Other work outlasts a short outage, but a user prefers a partial answer.
//!
//! A request is given up if no request of any query gets a response for a while. So a store that is slow, or that refuses only some
//! requests, still works.

use std::time::Duration;

use object_store::Error;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

/// It allows for a latency of 3 s, and for two lost requests in a row.
const MAX_SILENCE: Duration = Duration::from_secs(5);
/// For this time after a request was given up, the next ones wait only briefly. A query sends several, one after the other.
const GIVEN_UP_FOR: Duration = Duration::from_secs(10);
const BRIEF_WAIT: Duration = Duration::from_millis(250);

#[derive(Debug, Default)]
pub(crate) struct QueryWait(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    answered_at: Option<Instant>,
    /// A response resets it.
    given_up_at: Option<Instant>,
}

impl State {
    fn was_given_up(&self, time: Instant) -> bool {
        self.given_up_at.is_some_and(|at| (at..at + GIVEN_UP_FOR).contains(&time))
    }

    fn deadline(&self, started: Instant) -> Instant {
        if self.was_given_up(started) {
            return started + BRIEF_WAIT;
        }
        self.answered_at.map_or(started, |at| at.max(started)) + MAX_SILENCE
    }
}

impl QueryWait {
    pub(crate) async fn limit<T>(&self, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        let started = Instant::now();
        let mut request = std::pin::pin!(request);
        loop {
            let deadline = self.0.lock().deadline(started);
            let response = timeout_at(deadline, &mut request).await;
            let now = Instant::now();
            let mut state = self.0.lock();
            if let Ok(response) = response {
                if !matches!(response, Err(Error::Generic { .. })) {
                    *state = State { answered_at: Some(now), given_up_at: None };
                }
                return response;
            }
            if now >= state.deadline(started) {
                if !state.was_given_up(started) {
                    state.given_up_at = Some(now);
                }
                let source = format!("no read has succeeded for {} seconds", MAX_SILENCE.as_secs()).into();
                return Err(Error::Generic { store: "remote", source });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    /// Returns whether a request with this latency succeeds, and after how many milliseconds.
    async fn read(wait: &QueryWait, latency_ms: u64) -> (bool, u128) {
        let started = Instant::now();
        let request = async {
            sleep(Duration::from_millis(latency_ms)).await;
            Ok(())
        };
        (wait.limit(request).await.is_ok(), started.elapsed().as_millis())
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_first_read_of_an_outage_waits_and_a_response_ends_it() {
        let wait = QueryWait::default();
        assert_eq!([read(&wait, 3000).await, read(&wait, 60_000).await], [(true, 3000), (false, 5000)]);
        assert_eq!([read(&wait, 60_000).await, read(&wait, 100).await], [(false, 250), (true, 100)]);
        assert_eq!(read(&wait, 3000).await, (true, 3000));
    }

    #[tokio::test(start_paused = true)]
    async fn a_store_that_returns_with_a_high_latency_is_used_again() {
        let wait = QueryWait::default();
        read(&wait, 60_000).await;
        for _ in 0..40 {
            assert_eq!(read(&wait, 3000).await, (false, 250));
        }
        assert_eq!(read(&wait, 3000).await, (true, 3000));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_read_goes_on_while_others_succeed() {
        let wait = QueryWait::default();
        assert_eq!(tokio::join!(read(&wait, 8000), read(&wait, 4000)), ((true, 8000), (true, 4000)));
    }
}
