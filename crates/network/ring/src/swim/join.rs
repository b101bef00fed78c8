//! Joins the cluster, and reconnects to members after a network partition.

use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_config::sections::MemberlistSection as Settings;
use flamestore_model::Fault;
use futures::StreamExt;
use memberlist::proto::MaybeResolvedAddress;

use super::Shared;
use crate::lookup::{Lookup, Seed};

/// Interval between attempts to join unreachable members if `memberlist.rejoin_interval` is 0.
const SEARCH_INTERVAL: Duration = Duration::from_secs(15);
/// Number of addresses that are joined concurrently.
pub(super) const PARALLEL_JOINS: usize = 4;
/// Number of addresses that are tried in one round.
const MAX_ADDRESSES: usize = 16;

/// Joins the configured members, and later members that became unreachable.
pub(super) struct Joining {
    seeds: Vec<Seed>,
    lookup: Lookup,
    min_backoff: Duration,
    max_backoff: Duration,
    max_retries: u64,
    interval: Duration,
}

impl Joining {
    pub(super) fn new(settings: &Settings) -> Result<Self, Fault> {
        let seeds = settings.join_members.iter().map(|text| {
            Seed::parse(text, settings.bind_port)
                .map_err(|why| Fault::invalid(format!("memberlist.join_members: {text:?}: {why}")))
        });
        Ok(Joining {
            seeds: seeds.collect::<Result<_, _>>()?,
            lookup: Lookup::default(),
            min_backoff: settings.min_join_backoff.max(Duration::from_millis(10)),
            max_backoff: settings.max_join_backoff,
            max_retries: settings.max_join_retries,
            interval: match settings.rejoin_interval {
                Duration::ZERO => SEARCH_INTERVAL,
                interval => interval,
            },
        })
    }

    /// Joins at least one member. Used at the start if `abort_if_join_fails` is set.
    pub(super) async fn join_first(&self, shared: &Shared) -> Result<(), Fault> {
        let mut backoff = self.min_backoff;
        for attempt in 1.. {
            if self.round(shared).await > 0 {
                return Ok(());
            }
            if attempt >= self.max_retries.max(1) {
                break;
            }
            tokio::time::sleep(backoff).await;
            backoff = (2 * backoff).min(self.max_backoff);
        }
        Err(Fault::unavailable(format!(
            "cannot join any of memberlist.join_members in {} attempts",
            self.max_retries.max(1)
        )))
    }

    pub(super) async fn run(&self, shared: &Shared) {
        let mut backoff = self.min_backoff;
        // The last member after a scale-down is alone too, which needs no warning.
        let mut is_first_round = true;
        loop {
            let joined = self.round(shared).await;
            let alone = shared.protocol.nodes().await.num_online_members().await <= 1;
            let warns = std::mem::take(&mut is_first_round);
            if alone && !self.seeds.is_empty() {
                if warns {
                    tracing::warn!(retry_after = ?backoff, "found no other member yet");
                }
                tokio::time::sleep(backoff).await;
                backoff = (2 * backoff).min(self.max_backoff.min(self.interval)).max(self.min_backoff);
                continue;
            }
            if joined > 0 {
                tracing::info!(joined, "joined members");
            }
            backoff = self.min_backoff;
            tokio::time::sleep(self.interval).await;
        }
    }

    /// Tries to join known addresses that are not online. Returns the number of joined members.
    async fn round(&self, shared: &Shared) -> usize {
        let mut addresses = BTreeSet::new();
        for seed in &self.seeds {
            match self.lookup.addresses(seed).await {
                Ok(found) => addresses.extend(found),
                Err(error) => tracing::debug!(%seed, %error, "cannot resolve an address to join"),
            }
        }
        addresses.extend(shared.table.gossip_addresses(..));
        // A join can take long, and must not delay a replacement of the instance.
        let nodes = &shared.protocol.nodes().await.clone();
        let online = shared.protocol.online_addresses().await;
        addresses.retain(|address| !online.contains(address));
        // Starts at a varying address, so that all are tried in time if there are many.
        let skip = match addresses.len() {
            0 => return 0,
            n => shared.clock.now_nanos().unsigned_abs() as usize % n,
        };
        let selected: Vec<_> =
            addresses.iter().cycle().skip(skip).take(addresses.len().min(MAX_ADDRESSES)).copied().collect();
        let joins = selected.into_iter().map(|address| async move {
            let joined = nodes.join(MaybeResolvedAddress::Resolved(address)).await;
            if let Err(error) = &joined {
                tracing::debug!(%address, %error, "cannot join a member");
            }
            usize::from(joined.is_ok())
        });
        futures::stream::iter(joins).buffer_unordered(PARALLEL_JOINS).fold(0, |sum, n| async move { sum + n }).await
    }
}
