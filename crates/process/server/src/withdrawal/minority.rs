//! Tells a process that is cut off from one that has survived most of its cluster. The bucket decides: the logs of ingesters
//! that are alive grow.

use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, WriterRecord};
use flamestore_ring::{Member, Role};

use crate::context::Context;

const LOOK_INTERVAL: Duration = Duration::from_secs(5);
const LOOK_TIMEOUT: Duration = Duration::from_secs(10);
/// The silent ingesters count as dead if their logs have not grown for this many heartbeat timeouts.
const STILL_TIMEOUTS: u32 = 10;

/// `None` while the process is not in the minority.
#[derive(Default)]
pub(super) struct Minority(Option<Looks>);

/// The results of looking at the logs of the silent ingesters. Times are monotonic.
struct Looks {
    looked_nanos: Option<u64>,
    /// The start of the minority, or the last look that has found a change or has failed.
    still_since_nanos: u64,
    /// The time of the newest object of any log, by the clock of the bucket. The outer `None` is before the first result.
    written_ms: Option<Option<i64>>,
    has_grown: bool,
    has_failed: bool,
}

impl Minority {
    /// Returns a reason if the process is cut off.
    pub(super) async fn check(&mut self, context: &Context) -> Option<String> {
        let Context { cluster, clock, .. } = context;
        if !cluster.is_in_minority() {
            self.0 = None;
            return None;
        }
        let mut ingesters = cluster.members();
        ingesters.retain(|member| member.has(Role::Ingester));
        let (heard, silent): (Vec<_>, Vec<_>) = ingesters.into_iter().partition(|member| cluster.is_heard(member));
        let Some(bucket) = context.opened_bucket.get() else {
            let reason = "it hears neither most of the cluster nor an ingester that works";
            return heard.iter().all(|member| member.is_withdrawn).then(|| reason.to_owned());
        };
        let now = clock.monotonic_nanos();
        let new =
            Looks { looked_nanos: None, still_since_nanos: now, written_ms: None, has_grown: false, has_failed: false };
        let looks = self.0.get_or_insert(new);
        if looks.looked_nanos.is_none_or(|nanos| clock.since(nanos) >= LOOK_INTERVAL) {
            let found = tokio::time::timeout(LOOK_TIMEOUT, last_write_ms(bucket, &silent)).await;
            looks.note(found.ok().and_then(Result::ok), now);
        }
        let evidence = match (looks.has_failed, looks.has_grown) {
            (true, _) => "nor can it reach the bucket",
            (false, true) => "whose ingesters still write to the bucket",
            (false, false) => return None,
        };
        (!self.is_survivor(context)).then(|| format!("it does not hear most of the cluster, {evidence}"))
    }

    pub(super) fn is_survivor(&self, context: &Context) -> bool {
        let long = context.config.ring.heartbeat_timeout.saturating_mul(STILL_TIMEOUTS);
        self.0.as_ref().is_some_and(|looks| !looks.has_failed && context.clock.since(looks.still_since_nanos) >= long)
    }
}

impl Looks {
    /// `found` is `None` if the look has failed.
    fn note(&mut self, found: Option<Option<i64>>, now_nanos: u64) {
        let has_grown = self.written_ms.is_some() && found > self.written_ms;
        self.looked_nanos = Some(now_nanos);
        self.written_ms = self.written_ms.max(found);
        self.has_grown |= has_grown;
        self.has_failed = found.is_none();
        if has_grown || self.has_failed {
            self.still_since_nanos = now_nanos;
        }
    }
}

async fn last_write_ms(bucket: &Bucket, ingesters: &[Member]) -> Result<Option<i64>, Fault> {
    let mut last_ms = None;
    for writer in WriterRecord::all(bucket).await? {
        if ingesters.iter().any(|member| member.id == writer.name) {
            last_ms =
                last_ms.max(LogFolder::new(bucket.clone(), &writer.name, writer.generation).copied_until_ms().await?);
        }
    }
    Ok(last_ms)
}
