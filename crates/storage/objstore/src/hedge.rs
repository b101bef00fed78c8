//! Hedged requests: a request is sent again if there is no response for a while.
//!
//! This handles connections that are dead without an error. The first request is not cancelled, because the store may
//! only be slow. The first response is used.

use std::time::Duration;

use futures::future::select_all;
use object_store::Error;

use crate::outage::Outage;

/// Delay before the second request, beside the time for its body. Each further delay is the time since the first request.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// Maximum delay, as a multiple of the first one.
const MAX_WAITS: u32 = 4;
/// Maximum number of concurrent copies of a request. A further one replaces the oldest, except for the first.
const MAX_REQUESTS: usize = 4;
/// Timeout of a request without a body or a response. It is longer than all connection attempts.
const GIVE_UP_AFTER: Duration = Duration::from_secs(45);
/// A body gets the time that it needs at this rate, because a second copy would make its transfer slower.
const BYTES_PER_SECOND: f64 = (1 << 20) as f64;
/// The timeout allows for a transfer that is so many times slower.
const SLOWEST_TRANSFER: u32 = 16;

/// Returns the first response to `request`, which is sent again if there is none for a while.
pub(crate) async fn first_answer<T, F>(outage: &Outage, body_bytes: usize, request: impl Fn() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let transfer = Duration::from_secs_f64(body_bytes as f64 / BYTES_PER_SECOND);
    let timeout = GIVE_UP_AFTER + transfer * SLOWEST_TRANSFER;
    let mut under_way = vec![Box::pin(request())];
    let mut waited = Duration::ZERO;
    let first_wait = FIRST_WAIT + transfer;
    loop {
        let wait = waited.clamp(first_wait, first_wait * MAX_WAITS).min(timeout - waited);
        if let Ok((answer, ..)) = tokio::time::timeout(wait, select_all(under_way.iter_mut())).await {
            return answer;
        }
        waited += wait;
        if waited >= timeout {
            let source = format!("no response within {} seconds", waited.as_secs()).into();
            return Err(Error::Generic { store: "remote", source });
        }
        // Further copies would add to the load of a store that throttles.
        if !outage.is_retrying() {
            if under_way.len() == MAX_REQUESTS {
                drop(under_way.remove(1));
            }
            under_way.push(Box::pin(request()));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::time::{Instant, sleep};

    use super::*;

    /// The first request takes `first_seconds`, and later ones no time. Returns the seconds and the number of requests.
    async fn send(body_bytes: usize, first_seconds: u64) -> (u64, u32) {
        let requests = Cell::new(0);
        let request = || async {
            if requests.replace(requests.get() + 1) == 0 {
                sleep(Duration::from_secs(first_seconds)).await;
            }
            Ok(())
        };
        let started = Instant::now();
        first_answer(&Outage::default(), body_bytes, request).await.unwrap();
        (started.elapsed().as_secs(), requests.get())
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_without_a_response_is_sent_again_after_a_delay_that_follows_its_size() {
        assert_eq!(send(0, 1000).await, (2, 2));
        assert_eq!(send(1 << 20, 1000).await, (3, 2));
        assert_eq!(send(8 << 20, 1000).await, (10, 2));
        assert_eq!(send(8 << 20, 9).await, (9, 1));
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_succeeds_soon_after_a_time_in_which_all_were_lost() {
        for (lost_seconds, seconds) in [(1, 2), (3, 4), (10, 16), (35, 40)] {
            let started = Instant::now();
            let request = || async {
                if started.elapsed().as_secs() < lost_seconds {
                    std::future::pending::<()>().await;
                }
                Ok(())
            };
            first_answer(&Outage::default(), 0, request).await.unwrap();
            assert_eq!(started.elapsed().as_secs(), seconds);
        }
    }
}
