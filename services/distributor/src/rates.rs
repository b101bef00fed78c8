//! Enforces the rate limits of tenants together with the other distributors.
//!
//! Each one reports to the others what it has admitted. No push waits for that, and a lost report is not repeated.

use std::sync::Arc;
use std::time::Duration;

use flamestore_limits::{Overrides, RateLimiter};
use flamestore_model::TenantId;
use flamestore_remote::{Peers, RateHandler};
use flamestore_ring::{Cluster, Member, Role};
use flamestore_tasks::Periodic;
use flamestore_telemetry::metrics::{MAX_SERIES, metrics};
use futures::future::join_all;
use tokio::time::timeout;

use crate::DistributorParts;

const REPORT_INTERVAL: Duration = Duration::from_millis(500);
/// A distributor that hangs delays the next report to the others by at most this time.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);
/// The number of services of a tenant in the metrics.
const SHOWN_SENDERS: usize = 10;

metrics! {
    pub(crate) struct RateMetrics("distributor") {
        /// Recent bytes a second, admitted or refused, of the ten largest services of each tenant that is near its rate limit.
        offered_bytes_per_second: Gauge["tenant", "service_name"] = "flamestore_distributor_offered_bytes_per_second";
    }
}

pub(crate) struct Rates {
    pub(crate) limiter: RateLimiter,
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    overrides: Arc<Overrides>,
}

impl Rates {
    pub(crate) fn new(parts: &DistributorParts) -> Self {
        Rates {
            limiter: RateLimiter::new(parts.clock.clone()),
            cluster: parts.cluster.clone(),
            peers: parts.peers.clone(),
            overrides: parts.overrides.clone(),
        }
    }

    /// Shows the largest senders of the tenants that are near their limits.
    pub(crate) fn update_metrics(&self, metrics: &RateMetrics) {
        let senders = self.limiter.largest_senders(SHOWN_SENDERS);
        metrics.offered_bytes_per_second.clear();
        for sender in senders.iter().take(MAX_SERIES) {
            let gauge = metrics.offered_bytes_per_second.with([sender.tenant.as_str(), &sender.service]);
            gauge.set(sender.bytes_per_second as i64);
        }
    }

    /// See [`RateLimiter::refund`].
    pub(crate) fn refund(&self, tenant: &TenantId, bytes: usize) {
        self.limiter.refund(tenant, bytes);
    }

    /// Sends reports until the future is dropped.
    pub(crate) async fn run(&self) {
        Periodic::every(REPORT_INTERVAL).run(|| self.report()).await;
    }

    async fn report(&self) {
        let ring = self.cluster.ring(Role::Distributor);
        self.limiter.set_distributors(ring.len());
        self.limiter.forget_senders();
        let admitted = self.limiter.take_report();
        if admitted.is_empty() {
            return;
        }
        let others = ring.members().filter(|member| member.id != self.peers.local.id);
        join_all(others.map(|member| timeout(REPORT_TIMEOUT, self.report_to(member, &admitted)))).await;
    }

    async fn report_to(&self, member: &Member, admitted: &[(TenantId, u64)]) {
        if let Err(fault) = self.peers.of(member).charge(admitted).await {
            tracing::debug!(%fault, "cannot report admitted bytes to a distributor");
        }
    }
}

impl RateHandler for Rates {
    fn charge(&self, admitted: &[(TenantId, u64)]) {
        for (tenant, bytes) in admitted {
            self.limiter.charge_reported(tenant, *bytes, &self.overrides.of(tenant));
        }
    }
}
