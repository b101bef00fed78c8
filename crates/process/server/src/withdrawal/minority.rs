//! Tells a process that is cut off from one that has survived most of its cluster. The bucket decides: the logs of ingesters
//! that are alive grow.

use std::collections::HashMap;
use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, WriterRecord};
use flamestore_ring::{Member, Role};
use futures::future::join_all;

use crate::context::Context;

const LOOK_INTERVAL: Duration = Duration::from_secs(5);
const LOOK_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of failed looks in a row after which the bucket counts as unreachable.
const MAX_FAILURES: u32 = 3;
/// The silent ingesters count as dead if their logs have not grown for this many heartbeat timeouts.
const STILL_TIMEOUTS: u32 = 10;

/// `None` while the process is not in the minority.
#[derive(Default)]
pub(super) struct Minority(Option<Looks>);

/// The results of looking at the silent ingesters. Times are monotonic.
#[derive(Default)]
struct Looks {
    looked_nanos: Option<u64>,
    /// The start of the minority, or the last look that has found a longer log or no bucket.
    still_since_nanos: u64,
    /// The time of the last object of each log, by the clock of the bucket.
    written_ms: HashMap<String, Option<i64>>,
    has_grown: bool,
    failures: u32,
    /// One of them answers calls, so only gossip fails, and this process can still work.
    has_answer: bool,
}

impl Minority {
    /// Returns a reason if the process is cut off.
    pub(super) async fn check(&mut self, context: &Context) -> Option<String> {
        let Context { cluster, clock, peers, .. } = context;
        if !cluster.is_in_minority() {
            self.0 = None;
            return None;
        }
        let mut ingesters = cluster.members();
        ingesters.retain(|member| member.has(Role::Ingester));
        let (heard, silent): (Vec<_>, Vec<_>) = ingesters.into_iter().partition(|member| cluster.is_heard(member));
        let bucket = context.opened_bucket.get();
        let now = clock.monotonic_nanos();
        let looks = self.0.get_or_insert_with(|| Looks { still_since_nanos: now, ..Looks::default() });
        if looks.looked_nanos.is_none_or(|nanos| clock.since(nanos) >= LOOK_INTERVAL) {
            looks.looked_nanos = Some(now);
            let called = silent.iter().filter(|member| !member.grpc_address.is_empty());
            let probes: Vec<_> = called.map(|member| peers.of(member)).collect();
            looks.has_answer = join_all(probes.iter().map(|peer| peer.probe(false))).await.iter().any(Result::is_ok);
            if let Some(bucket) = bucket {
                let found = tokio::time::timeout(LOOK_TIMEOUT, last_writes(bucket, &silent)).await;
                looks.note(found.ok().and_then(Result::ok), now);
            }
        }
        let evidence = match bucket {
            _ if looks.has_answer => return None,
            None if heard.iter().all(|member| member.is_withdrawn) => "nor an ingester that works",
            Some(_) if looks.failures >= MAX_FAILURES => "nor can it reach the bucket",
            Some(_) if looks.has_grown && !looks.is_still(context) => "whose ingesters still write to the bucket",
            _ => return None,
        };
        Some(format!("it does not hear most of the cluster, {evidence}"))
    }

    pub(super) fn is_survivor(&self, context: &Context) -> bool {
        self.0.as_ref().is_some_and(|looks| looks.is_still(context))
    }
}

impl Looks {
    /// `found` is `None` if the look has failed.
    fn note(&mut self, found: Option<HashMap<String, Option<i64>>>, now_nanos: u64) {
        let is_longer = |(name, ms): (&String, &Option<i64>)| self.written_ms.get(name).is_some_and(|known| ms > known);
        let has_grown = found.iter().flatten().any(is_longer);
        self.has_grown |= has_grown;
        self.failures = if found.is_some() { 0 } else { self.failures + 1 };
        if let Some(found) = found {
            self.written_ms = found;
        }
        if has_grown || self.failures >= MAX_FAILURES {
            self.still_since_nanos = now_nanos;
        }
    }

    fn is_still(&self, context: &Context) -> bool {
        context.clock.since(self.still_since_nanos)
            >= context.config.ring.heartbeat_timeout.saturating_mul(STILL_TIMEOUTS)
    }
}

async fn last_writes(bucket: &Bucket, ingesters: &[Member]) -> Result<HashMap<String, Option<i64>>, Fault> {
    let mut found = HashMap::new();
    for WriterRecord { name, generation, .. } in WriterRecord::all(bucket).await? {
        if ingesters.iter().any(|member| member.id == name) {
            let written_ms = LogFolder::new(bucket.clone(), &name, generation).copied_until_ms().await?;
            found.insert(name, written_ms);
        }
    }
    Ok(found)
}
