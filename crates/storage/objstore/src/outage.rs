//! Retries the requests to a remote store through a short outage, such as throttling.
//!
//! The client library retries a request a few times, which takes about a second. This layer below it retries a request
//! for [`MAX_OUTAGE`], but only if the store has worked before. So a wrong address is reported at once, and in a long
//! outage only the first requests wait.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService};
use parking_lot::Mutex;
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::observe::BucketObserver;
use crate::remote::{FIRST_BACKOFF, MAX_BACKOFF, MAX_OUTAGE};

/// No request is retried for this long after one was given up, even if others succeed. The retries of the library and
/// the next requests of a query would each wait again otherwise.
const GIVEN_UP_FOR: Duration = Duration::from_secs(10);

/// The state of a store, as its responses show it.
#[derive(Debug, Default)]
pub(crate) struct Outage(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// False before the first response, and from giving up a request until the next response.
    is_up: bool,
    given_up_at: Option<Instant>,
    /// The latest time at which a failed request will be sent again.
    retries_until: Option<Instant>,
    observer: Option<Arc<dyn BucketObserver>>,
}

impl Outage {
    pub(crate) fn report_to(&self, observer: Arc<dyn BucketObserver>) {
        self.0.lock().observer = Some(observer);
    }

    /// Whether a failed request waits for its next attempt.
    pub(crate) fn is_retrying(&self) -> bool {
        self.0.lock().retries_until.is_some_and(|until| Instant::now() <= until)
    }

    /// Returns the time of the next attempt of a failed request, or `None` if it is given up.
    fn next_attempt(&self, started: Instant, backoff: Duration) -> Option<Instant> {
        let mut state = self.0.lock();
        let now = Instant::now();
        if now - started >= MAX_OUTAGE {
            state.is_up = false;
            state.given_up_at = Some(now);
        }
        let is_retried = state.is_up && state.given_up_at.is_none_or(|at| now - at >= GIVEN_UP_FOR);
        let next = is_retried.then(|| now + backoff);
        state.retries_until = state.retries_until.max(next);
        if is_retried && let Some(observer) = &state.observer {
            observer.retried();
        }
        next
    }

    /// Returns a connector whose clients retry requests.
    pub(crate) fn around(self: &Arc<Self>, connector: impl HttpConnector) -> impl HttpConnector {
        Retrying { inner: connector, outage: self.clone() }
    }
}

#[derive(Debug)]
struct Retrying<T> {
    inner: T,
    outage: Arc<Outage>,
}

impl<T: HttpConnector> HttpConnector for Retrying<T> {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(Retrying { inner: self.inner.connect(options)?, outage: self.outage.clone() }))
    }
}

#[async_trait]
impl HttpService for Retrying<HttpClient> {
    /// Every request may be retried: the writer of a create-only put recognises its own object.
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let started = Instant::now();
        let mut backoff = FIRST_BACKOFF;
        loop {
            let response = self.inner.execute(request.clone()).await;
            if response.as_ref().is_ok_and(|response| !is_temporary(response.status().as_u16())) {
                self.outage.0.lock().is_up = true;
                return response;
            }
            let Some(next) = self.outage.next_attempt(started, with_jitter(backoff, &request)) else { return response };
            drop(response);
            tokio::time::sleep_until(next).await;
            backoff = (backoff * 2).min(MAX_BACKOFF);
        }
    }
}

/// 501 means that the store lacks a feature.
fn is_temporary(status: u16) -> bool {
    matches!(status, 408 | 429 | 500 | 502..)
}

/// Shortens a backoff by up to half, so that requests that have failed together are not retried together.
fn with_jitter(backoff: Duration, request: &HttpRequest) -> Duration {
    let hash = xxh3_64_with_seed(request.uri().path().as_bytes(), backoff.as_millis() as u64);
    backoff.mul_f64(1.0 - (hash % 500) as f64 / 1000.0)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

    use bytes::Bytes;
    use object_store::client::HttpRequestBody;

    use super::*;
    use crate::hedge;

    /// A store that responds with a status until some time, and then with 200.
    #[derive(Debug, Clone, Default)]
    struct Store {
        failure: Arc<Mutex<Option<(u16, Instant)>>>,
        requests: Arc<AtomicU32>,
        outage: Arc<Outage>,
    }

    #[async_trait]
    impl HttpService for Store {
        async fn call(&self, _: HttpRequest) -> Result<HttpResponse, HttpError> {
            self.requests.fetch_add(1, Relaxed);
            let mut response = HttpResponse::new(Bytes::new().into());
            if let Some((status, _)) = self.failure.lock().filter(|(_, until)| Instant::now() < *until) {
                *response.status_mut() = status.try_into().unwrap();
            }
            Ok(response)
        }
    }

    impl Store {
        /// Sends a hedged request while the store fails. Returns its status and its duration in seconds.
        async fn get(&self, status: u16, failing_seconds: u64) -> (u16, u64) {
            let started = Instant::now();
            *self.failure.lock() = Some((status, started + Duration::from_secs(failing_seconds)));
            self.requests.store(0, Relaxed);
            let client = Retrying { inner: HttpClient::new(self.clone()), outage: self.outage.clone() };
            let get = || async { Ok(client.call(HttpRequest::new(HttpRequestBody::empty())).await.unwrap()) };
            let response = hedge::first_answer(&self.outage, 0, get).await.unwrap();
            (response.status().as_u16(), started.elapsed().as_secs())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_outlasts_half_a_minute_of_throttling_without_hedged_copies() {
        let store = Store::default();
        assert_eq!(store.get(200, 0).await, (200, 0));
        for status in [429, 500, 503] {
            assert!(matches!(store.get(status, 30).await, (200, 30..=35)), "{status}");
            assert!(store.requests.load(Relaxed) <= 18, "{:?}", store.requests);
        }
        assert_eq!([store.get(501, 30).await, store.get(403, 30).await], [(501, 0), (403, 0)]);
    }

    #[tokio::test(start_paused = true)]
    async fn requests_fail_at_once_before_the_first_response_and_in_a_long_outage() {
        let store = Store::default();
        assert_eq!([store.get(503, 600).await, store.get(200, 0).await], [(503, 0), (200, 0)]);
        assert!(matches!(store.get(503, 600).await, (503, 30..=35)));
        tokio::time::sleep(GIVEN_UP_FOR).await;
        assert_eq!([store.get(503, 600).await, store.get(200, 0).await], [(503, 0), (200, 0)]);
        assert_eq!(store.get(503, 4).await.0, 200);
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_was_given_up_does_not_wait_again_because_others_succeed() {
        let store = Store::default();
        for expected in [200, 503, 200] {
            assert_eq!(store.get(expected, 600).await.0, expected);
        }
        assert_eq!(store.get(503, 600).await, (503, 0));
    }

    #[tokio::test(start_paused = true)]
    async fn each_retry_is_reported_although_the_call_succeeds() {
        #[derive(Debug, Default)]
        struct Retries(AtomicU32);

        impl BucketObserver for Retries {
            fn observe(&self, _: crate::BucketCall) {}

            fn retried(&self) {
                self.0.fetch_add(1, Relaxed);
            }
        }

        let store = Store::default();
        let retries = Arc::new(Retries::default());
        store.outage.report_to(retries.clone());
        assert_eq!([store.get(200, 0).await.0, store.get(503, 5).await.0], [200, 200]);
        assert_eq!(retries.0.load(Relaxed), store.requests.load(Relaxed) - 1);
    }
}
