//! Records the sessions that were logged out in the bucket, so that every process refuses them.
//!
//! A process looks a session up when it is used, and again after [`RECHECK`]. A process without the bucket, such as a
//! distributor, asks an ingester. If the bucket does not answer, a session that is not known to have ended goes on, so
//! that operators can use the Status page in an outage.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_auth::{Logouts, SessionId};
use flamestore_clock::Clock;
use flamestore_model::Fault;
use flamestore_objstore::{Bucket, Object};
use flamestore_recovery::FOLDER;
use flamestore_remote::{Peers, SessionAction, SessionHandler, no_member};
use flamestore_ring::{Cluster, Role};
use futures::TryStreamExt;
use quick_cache::sync::Cache;

/// Time for which a process believes that a session is running.
const RECHECK: Duration = Duration::from_secs(30);
/// Time for which a request waits for a lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
const LOGOUT_TIMEOUT: Duration = Duration::from_secs(10);
/// A record outlasts its session also if the clocks differ.
const KEEP_MS: i64 = 24 * 3_600_000;
const CACHED_SESSIONS: usize = 10_000;
/// Number of ingesters that a process without the bucket asks, one after the other.
const MAX_ASKED: usize = 3;

#[derive(Clone, Copy)]
enum State {
    Running { checked_nanos: u64 },
    Ended,
}

pub(crate) struct SharedLogouts {
    bucket: Arc<OnceLock<Bucket>>,
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    clock: Arc<dyn Clock>,
    known: Cache<SessionId, State>,
}

impl SharedLogouts {
    /// `bucket` is set if a role of the process has opened it.
    pub(crate) fn new(
        bucket: Arc<OnceLock<Bucket>>,
        cluster: Arc<Cluster>,
        peers: Arc<Peers>,
        clock: Arc<dyn Clock>,
    ) -> Arc<Self> {
        let logouts = Arc::new(SharedLogouts { bucket, cluster, peers, clock, known: Cache::new(CACHED_SESSIONS) });
        logouts.peers.local.sessions.set(logouts.clone());
        logouts
    }

    /// Returns whether the session has ended.
    async fn apply(&self, session: SessionId, action: SessionAction, timeout: Duration) -> Result<bool, Fault> {
        let applied = async {
            match self.bucket.get() {
                Some(_) => self.session(session, action).await,
                None => self.ask_ingesters(session, action).await,
            }
        };
        let applied = tokio::time::timeout(timeout, applied).await;
        applied.unwrap_or_else(|_| Err(Fault::unavailable("the bucket does not answer")))
    }

    async fn ask_ingesters(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault> {
        let mut answer = Err(no_member(Role::Ingester));
        for ingester in self.cluster.healthy(Role::Ingester).iter().take(MAX_ASKED) {
            answer = self.peers.of(ingester).session(session, action).await;
            if answer.is_ok() {
                break;
            }
        }
        answer
    }
}

#[async_trait]
impl Logouts for SharedLogouts {
    async fn contains(&self, session: SessionId) -> bool {
        match self.known.get(&session) {
            Some(State::Ended) => return true,
            Some(State::Running { checked_nanos }) if self.clock.since(checked_nanos) < RECHECK => return false,
            _ => {}
        }
        let checked_nanos = self.clock.monotonic_nanos();
        let found = self.apply(session, SessionAction::Check, LOOKUP_TIMEOUT).await;
        // A logout in this process can have overtaken the lookup.
        let has_ended = found.unwrap_or(false) || matches!(self.known.peek(&session), Some(State::Ended));
        self.known.insert(session, if has_ended { State::Ended } else { State::Running { checked_nanos } });
        has_ended
    }

    async fn add(&self, session: SessionId) -> Result<(), Fault> {
        self.known.insert(session, State::Ended);
        self.apply(session, SessionAction::End, LOGOUT_TIMEOUT).await.map(drop)
    }
}

#[async_trait]
impl SessionHandler for SharedLogouts {
    async fn session(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault> {
        let bucket = self.bucket.get().ok_or_else(|| Fault::unavailable("this process does not use the bucket"))?;
        let key = format!("{}/{}-{:032x}", folder(), session.end_ms, session.hash);
        if action == SessionAction::Check {
            return Ok(bucket.head(&key).await?.is_some());
        }
        bucket.put(&key, Bytes::new()).await?;
        if let Err(fault) = delete_old(bucket, self.clock.now_millis()).await {
            tracing::warn!(%fault, "cannot delete the records of old logouts; the next logout will");
        }
        Ok(true)
    }
}

fn folder() -> String {
    format!("{FOLDER}/ended-sessions")
}

async fn delete_old(bucket: &Bucket, now_ms: i64) -> Result<(), Fault> {
    let records: Vec<Object> = bucket.list(&folder()).try_collect().await?;
    for old in records.iter().filter(|record| end_ms(&record.key).is_some_and(|end_ms| end_ms < now_ms - KEEP_MS)) {
        bucket.delete(&old.key).await?;
    }
    Ok(())
}

fn end_ms(key: &str) -> Option<i64> {
    key.rsplit('/').next()?.split('-').next()?.parse().ok()
}
