//! Sends each heartbeat once to every node. As a broadcast, it would reach each of them eight times.
//!
//! A node that misses the heartbeats of a living one fetches the member table of a third. So a broken link between two
//! members makes neither unhealthy.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::sections::{MemberlistSection as Settings, RingSection as RingSettings};
use flamestore_tasks::Periodic;
use memberlist::proto::MaybeResolvedAddress;

use super::Shared;

/// Overloaded nodes miss heartbeats too, and frequent fetches would keep them overloaded.
const FETCHES_PER_TIMEOUT: u32 = 4;
/// Less silence than this is only a late heartbeat.
const MIN_MISSED_PERIODS: u32 = 2;

pub(super) struct Heartbeats {
    shared: Arc<Shared>,
    period: Duration,
    gone_timeout: Duration,
}

impl Heartbeats {
    pub(super) fn new(shared: Arc<Shared>, settings: &Settings, ring: &RingSettings) -> Self {
        Heartbeats { shared, period: ring.heartbeat_period, gone_timeout: settings.left_members_timeout }
    }

    pub(super) async fn run(self) {
        let beat = || async {
            if let Some(entry) = self.shared.record_heartbeat() {
                self.shared.send_to_all(&entry).await;
            }
            self.shared.table.clean(self.shared.heartbeat_timeout, self.gone_timeout);
        };
        let beats = Periodic::pausing(self.period).after(self.period).run(beat);
        let fetches = Periodic::pausing(self.fetch_interval()).run(|| self.fetch_missed());
        futures::future::join(beats, fetches).await;
    }

    /// Also the silence of a member that causes a fetch.
    fn fetch_interval(&self) -> Duration {
        (self.shared.heartbeat_timeout / FETCHES_PER_TIMEOUT).max(self.period.saturating_mul(MIN_MISSED_PERIODS))
    }

    async fn fetch_missed(&self) {
        let Some(address) = self.source_of_missed().await else { return };
        // A join exchanges the tables. It can take long, and must not delay a replacement of the instance.
        let nodes = self.shared.protocol.nodes().await.clone();
        if let Err(error) = nodes.join(MaybeResolvedAddress::Resolved(address)).await {
            tracing::debug!(%address, %error, "cannot fetch missed heartbeats");
        }
    }

    /// Chooses a node to ask, if one that answers probes has sent no heartbeats. Those that are heard come first.
    async fn source_of_missed(&self) -> Option<SocketAddr> {
        let Shared { protocol, table, clock, .. } = &*self.shared;
        let mut online = protocol.online_addresses().await;
        online.remove(&protocol.address());
        let recent = table.gossip_addresses(..self.fetch_interval());
        let (heard, silent): (Vec<_>, Vec<_>) = online.into_iter().partition(|address| recent.contains(address));
        let members = table.gossip_addresses(..);
        if !silent.iter().any(|address| members.contains(address)) {
            return None;
        }
        let sources = if heard.is_empty() { silent } else { heard };
        Some(sources[clock.now_millis().unsigned_abs() as usize % sources.len()])
    }
}
