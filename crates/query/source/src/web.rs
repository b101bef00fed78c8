//! The network, as this crate needs it.

use async_trait::async_trait;
use flamestore_model::Fault;
use http::{HeaderMap, StatusCode};

#[async_trait]
pub trait Web: Send + Sync {
    /// Sends a GET with the credentials that are configured for its URL, and follows redirects.
    ///
    /// `server` is a URL from the configuration. `path` is percent-encoded, and may have a query. No error has a secret.
    async fn get(&self, server: &str, path: &str, accept: &str, max_bytes: usize) -> Result<Reply, Fault>;

    /// Names the credentials that such a request gets. The name is from the configuration, and is no secret.
    fn account(&self, server: &str, path: &str) -> String;
}

pub struct Reply {
    pub status: StatusCode,
    pub headers: HeaderMap,
    /// `None` if it is longer than the limit.
    pub body: Option<Vec<u8>>,
}

impl Reply {
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }
}
