//! Tells a process that is cut off from one that has survived most of its cluster. The bucket decides whether the silent
//! ingesters are alive. If they are, the smaller side of the partition steps back.

use std::collections::HashMap;
use std::time::Duration;

use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogWatch, WriterRecord};
use flamestore_ring::{Member, Role};
use futures::future::join_all;

use crate::context::Context;

const LOOK_INTERVAL: Duration = Duration::from_secs(5);
const LOOK_TIMEOUT: Duration = Duration::from_secs(10);
/// The number of failed looks in a row after which the bucket counts as unreachable.
const MAX_FAILURES: u32 = 3;

/// `None` while the process is not in the minority.
#[derive(Default)]
pub(super) struct Minority(Option<Looks>);

/// The results of looking at the silent ingesters. Times are monotonic.
#[derive(Default)]
struct Looks {
    looked_nanos: Option<u64>,
    logs: HashMap<String, LogWatch>,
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
        let looks = self.0.get_or_insert_default();
        if looks.looked_nanos.is_none_or(|nanos| clock.since(nanos) >= LOOK_INTERVAL) {
            looks.looked_nanos = Some(now);
            let called = silent.iter().filter(|member| !member.grpc_address.is_empty());
            let probes: Vec<_> = called.map(|member| peers.of(member)).collect();
            looks.has_answer = join_all(probes.iter().map(|peer| peer.probe(false))).await.iter().any(Result::is_ok);
            if let Some(bucket) = bucket {
                let looked = tokio::time::timeout(LOOK_TIMEOUT, looks.look_at_logs(context, bucket, &silent)).await;
                looks.failures = if matches!(looked, Ok(Ok(()))) { 0 } else { looks.failures + 1 };
            }
        }
        let evidence = match bucket {
            _ if looks.has_answer => return None,
            None if heard.iter().all(|member| member.is_withdrawn) => "nor an ingester that works",
            Some(_) if looks.failures >= MAX_FAILURES => "nor can it reach the bucket",
            Some(_) if looks.logs.values().any(LogWatch::is_alive) => "whose ingesters still write to the bucket",
            _ => return None,
        };
        Some(format!("it does not hear most of the cluster, {evidence}"))
    }
}

impl Looks {
    async fn look_at_logs(&mut self, context: &Context, bucket: &Bucket, silent: &[Member]) -> Result<(), Fault> {
        let mut writers = WriterRecord::all(bucket).await?;
        writers.retain(|writer| silent.iter().any(|member| member.id == writer.name));
        self.logs.retain(|name, _| writers.iter().any(|writer| writer.name == *name));
        for writer in &writers {
            let new = || LogWatch::new(context.config.ring.heartbeat_timeout);
            self.logs.entry(writer.name.clone()).or_insert_with(new).look(bucket, writer, &*context.clock).await?;
        }
        Ok(())
    }
}
