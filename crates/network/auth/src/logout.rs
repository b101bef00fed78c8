//! Ends a session before its time. A cookie cannot be taken back, so the processes remember the session until its end.

use async_trait::async_trait;
use flamestore_model::Fault;

/// Identifies the session of a cookie, and of the code and the token that were made from it. It is no secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SessionId {
    pub hash: u128,
    /// The time at which the session ends by itself.
    pub end_ms: i64,
}

/// The sessions that were logged out, in any process.
#[async_trait]
pub trait Logouts: Send + Sync {
    /// It is called for every request of a session, so it must be fast.
    async fn contains(&self, session: SessionId) -> bool;

    /// # Errors
    /// If the other processes cannot be told.
    async fn add(&self, session: SessionId) -> Result<(), Fault>;
}
