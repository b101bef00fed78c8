//! Hedged requests: a request is sent again if there is no response for a while.
//!
//! This handles connections that are dead without an error. The first request is not cancelled, because the store may
//! only be slow. The first response is used.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use object_store::Error;

use crate::outage::Outage;

/// Delay before the second request. It doubles with each further one.
const FIRST_WAIT: Duration = Duration::from_secs(2);
/// Maximum number of concurrent copies of a request.
const MAX_REQUESTS: usize = 4;
/// Timeout of a request without a response. It is longer than all connection attempts.
const GIVE_UP_AFTER: Duration = Duration::from_secs(45);
/// Maximum body size of hedged requests. Larger bodies need time to transfer, and a second copy would make that slower.
pub(crate) const MAX_BODY_BYTES: usize = 64 << 10;

/// Returns the first response to `request`, which is sent again if there is none for a while.
pub(crate) async fn first_answer<T, F>(outage: &Outage, request: impl Fn() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let mut under_way = FuturesUnordered::from_iter([request()]);
    let mut waited = Duration::ZERO;
    let mut wait = FIRST_WAIT;
    loop {
        let answer = tokio::time::timeout(wait, under_way.next()).await;
        if let Ok(Some(answer)) = answer {
            return answer;
        }
        waited += wait;
        if waited >= GIVE_UP_AFTER {
            let source = format!("no response within {} seconds", waited.as_secs()).into();
            return Err(Error::Generic { store: "remote", source });
        }
        // Further copies would add to the load of a store that throttles.
        if under_way.len() < MAX_REQUESTS && !outage.is_retrying() {
            under_way.push(request());
        }
        wait = (wait * 2).min(GIVE_UP_AFTER - waited);
    }
}
