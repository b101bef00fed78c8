//! Limits, timeouts and state of remote stores.

use std::sync::{Arc, Once};
use std::time::Duration;

use object_store::{BackoffConfig, ClientOptions, Error, RetryConfig};

use crate::credentials::CredentialSource;
use crate::hedge;
use crate::outage::Outage;
use crate::query_wait::QueryWait;
use crate::s3::Checksums;

/// Maximum number of concurrent requests to one bucket. Other requests wait.
pub const MAX_REQUESTS: usize = 256;
/// Number of idle connections to keep open.
pub const MAX_IDLE_CONNECTIONS: usize = MAX_REQUESTS;
/// Maximum idle time of a connection. It must be shorter than the keep-alive timeout of the store, so that the store
/// does not close a connection that is being reused. Stores based on Node.js have a timeout of 5 seconds.
pub const IDLE_CONNECTION: Duration = Duration::from_secs(4);
/// Timeout for opening a connection.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Timeout for one request including its content. It is long enough for a large file over a slow connection. A
/// request without a response is sent again earlier; see [`crate::hedge`].
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
/// A request that failed in the store or was throttled is repeated for this long; see [`crate::outage`]. Queries give up
/// earlier; see [`crate::query_wait`].
pub const MAX_OUTAGE: Duration = Duration::from_secs(30);
/// Number of quick retries that the client library adds, also in a longer outage.
pub const MAX_RETRIES: usize = 5;
/// Retries start only within this time after the first attempt, so a request that timed out is retried once. After
/// that, the caller has to repeat the call, which then uses new credentials.
pub const RETRY_FOR: Duration = Duration::from_secs(150);
/// Delay before the first retry. It doubles with each retry.
pub const FIRST_BACKOFF: Duration = Duration::from_millis(100);
/// Maximum delay between two attempts.
pub const MAX_BACKOFF: Duration = Duration::from_secs(5);

/// The parts of a bucket that only a remote store has.
#[derive(Default)]
pub(crate) struct Remote {
    pub(crate) outage: Arc<Outage>,
    pub(crate) query_wait: QueryWait,
    pub(crate) credentials: Option<CredentialSource>,
    /// Only for S3.
    pub(crate) checksums: Option<Checksums>,
    /// Whether the provider bills every object for weeks, even if it is deleted earlier.
    pub(crate) has_minimum_duration: bool,
}

impl Remote {
    /// The HTTP clients of the store must report to `outage`.
    pub(crate) fn new(outage: Arc<Outage>, credentials: CredentialSource) -> Self {
        Remote { outage, credentials: Some(credentials), ..Remote::default() }
    }

    /// Sends a request, and sends it again if there is no response for a while.
    pub(crate) async fn send<T, F>(&self, body_bytes: usize, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        hedge::first_answer(&self.outage, body_bytes, request).await
    }
}

pub(crate) fn retries(max_retries: usize) -> RetryConfig {
    RetryConfig {
        backoff: BackoffConfig { init_backoff: FIRST_BACKOFF, max_backoff: MAX_BACKOFF, base: 2.0 },
        max_retries,
        retry_timeout: RETRY_FOR,
    }
}

/// Returns the options for HTTP clients. `plain` allows connections without TLS.
pub(crate) fn client(plain: bool) -> ClientOptions {
    choose_tls();
    ClientOptions::new()
        .with_allow_http(plain)
        .with_connect_timeout(CONNECT_TIMEOUT)
        .with_timeout(REQUEST_TIMEOUT)
        .with_pool_idle_timeout(IDLE_CONNECTION)
        .with_pool_max_idle_per_host(MAX_IDLE_CONNECTIONS)
}

/// Selects the cryptography provider of the TLS library. This is required once per process.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
fn choose_tls() {
    static CHOSEN: Once = Once::new();
    // An error means that a provider was selected before. Any provider works.
    CHOSEN.call_once(|| drop(rustls::crypto::ring::default_provider().install_default()));
}
