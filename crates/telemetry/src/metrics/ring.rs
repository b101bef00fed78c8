//! Members of the cluster as this process sees them.

use prometheus_client::metrics::gauge::Gauge;

use super::family::GaugeBy;
use super::registrar::Registrar;

/// Rings and gossip.
#[derive(Debug)]
pub struct RingMetrics {
    pub members: GaugeBy<2>,
    pub tokens_total: GaugeBy<1>,
    pub oldest_member_timestamp: GaugeBy<2>,
    pub cluster_members_count: Gauge,
    pub cluster_node_health_score: Gauge,
    pub clock_skew_seconds: Gauge,
}

/// A member as the metrics count it.
#[derive(Debug, Clone, Copy)]
pub struct RingMember {
    /// One of those that a ring can have, `Unhealthy` before all others.
    pub state: &'static str,
    pub heartbeat_ms: i64,
}

/// The states a member can be in.
const STATES: [&str; 5] = ["ACTIVE", "JOINING", "LEAVING", "PENDING", "Unhealthy"];

impl RingMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("ring");
        RingMetrics {
            members: r.gauge_by("pyroscope_ring_members", "Members of a ring by state", ["name", "state"]),
            tokens_total: r.gauge_by("pyroscope_ring_tokens_total", "Tokens in a ring", ["name"]),
            oldest_member_timestamp: r.gauge_by(
                "pyroscope_ring_oldest_member_timestamp",
                "Unix time of the oldest heartbeat among the members of a ring, by state",
                ["name", "state"],
            ),
            cluster_members_count: r
                .gauge("pyroscope_memberlist_client_cluster_members_count", "Live members known through gossip"),
            cluster_node_health_score: r.gauge(
                "pyroscope_memberlist_client_cluster_node_health_score",
                "Gossip health score of this process: 0 is healthy, higher is worse",
            ),
            clock_skew_seconds: r.gauge(
                "flamestore_clock_skew_seconds",
                "By how much the clock of this process is ahead of the median of the other members; negative if it is behind",
            ),
        }
    }

    /// The members of a ring as they are; states without a member are set to 0.
    pub fn observe(&self, name: &str, members: &[RingMember], tokens: i64) {
        for state in STATES {
            let in_state = || members.iter().filter(|member| member.state == state);
            self.members.with([name, state]).set(i64::try_from(in_state().count()).unwrap_or(i64::MAX));
            let oldest = in_state().map(|member| member.heartbeat_ms / 1000).min();
            self.oldest_member_timestamp.with([name, state]).set(oldest.unwrap_or(0));
        }
        self.tokens_total.with([name]).set(tokens);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_counted_by_state_and_those_that_are_gone_are_not() {
        let metrics = RingMetrics::register(&mut Registrar::default());
        let member = |state, heartbeat_ms| RingMember { state, heartbeat_ms };
        let count = |state| metrics.members.with(["ingester", state]).get();
        metrics.observe(
            "ingester",
            &[member("ACTIVE", 9_000), member("ACTIVE", 7_000), member("Unhealthy", 1_000)],
            384,
        );
        assert_eq!([count("ACTIVE"), count("Unhealthy"), count("LEAVING")], [2, 1, 0]);
        assert_eq!(metrics.oldest_member_timestamp.with(["ingester", "ACTIVE"]).get(), 7);
        assert_eq!(metrics.tokens_total.with(["ingester"]).get(), 384);
        metrics.observe("ingester", &[], 0);
        assert_eq!([count("ACTIVE"), count("Unhealthy")], [0, 0]);
    }
}
