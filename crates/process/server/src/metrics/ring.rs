//! The members of the cluster as this process sees them.

use flamestore_ring::{Cluster, Member, Role, TOKENS};
use flamestore_telemetry::metrics::{gauge, metrics};

/// The values of the label `state`.
const STATES: [&str; 5] = ["ACTIVE", "JOINING", "LEAVING", "PENDING", "Unhealthy"];

metrics! {
    pub(crate) struct RingMetrics("ring") {
        /// Members of a ring by state.
        members: Gauge["name", "state"] = "pyroscope_ring_members";
        /// Tokens in a ring.
        tokens_total: Gauge["name"] = "pyroscope_ring_tokens_total";
        /// Unix time of the oldest heartbeat among the members of a ring, by state.
        oldest_member_timestamp: Gauge["name", "state"] = "pyroscope_ring_oldest_member_timestamp";
        /// Live members known through gossip.
        cluster_members_count: Gauge = "pyroscope_memberlist_client_cluster_members_count";
        /// Gossip health score of this process: 0 is healthy, higher is worse.
        cluster_node_health_score: Gauge = "pyroscope_memberlist_client_cluster_node_health_score";
        /// By how much the clock of this process is ahead of the median of the other members; negative if it is behind.
        clock_skew_seconds: Gauge = "flamestore_clock_skew_seconds";
        /// 1 while this process has withdrawn, because it is cut off, cannot call other members, or has a wrong clock.
        withdrawn: Gauge = "flamestore_member_withdrawn";
    }
}

impl RingMetrics {
    pub(crate) fn update(&self, cluster: &Cluster, me: &str) {
        let all = cluster.members();
        let state_of = |member: &Member| if cluster.is_healthy(member) { member.state.as_str() } else { "Unhealthy" };
        for role in Role::ALL {
            for state in STATES {
                let members = all.iter().filter(|member| member.has(role) && state_of(member) == state);
                let oldest = members.clone().map(|member| member.heartbeat_ms / 1000).min();
                self.members.with([role.as_str(), state]).set(gauge(members.count()));
                self.oldest_member_timestamp.with([role.as_str(), state]).set(oldest.unwrap_or(0));
            }
            self.tokens_total.with([role.as_str()]).set(gauge(cluster.ring(role).len() * TOKENS as usize));
        }
        self.cluster_node_health_score.set(gauge(cluster.gossip().health_score()));
        self.cluster_members_count.set(gauge(all.iter().filter(|member| cluster.is_healthy(member)).count()));
        self.withdrawn.set(all.iter().any(|member| member.id == me && member.is_withdrawn).into());
        self.clock_skew_seconds.set(cluster.clock_skew_ms(me) / 1000);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use flamestore_clock::ManualClock;
    use flamestore_ring::{MemberState, StaticGossip};
    use flamestore_telemetry::Metrics;

    use super::*;

    #[test]
    fn members_are_counted_by_role_and_state() {
        let (clock, metrics) = (ManualClock::at_nanos(7_000_000_000), Metrics::default().get::<RingMetrics>());
        let member = |id: &str, role, state| Member { id: id.into(), roles: vec![role], state, ..Member::default() };
        let update = |members: &[Member]| {
            let gossip = Arc::new(StaticGossip::new(members.to_vec(), clock.clone()));
            metrics.update(&Cluster::new(gossip, clock.clone(), Duration::from_secs(60)), "a");
            ["ACTIVE", "JOINING", "LEAVING"].map(|state| metrics.members.with(["ingester", state]).get())
        };
        let members = [
            member("a", Role::Ingester, MemberState::Active),
            member("b", Role::Ingester, MemberState::Active),
            member("c", Role::Ingester, MemberState::Leaving),
            member("d", Role::Querier, MemberState::Joining),
        ];
        assert_eq!(update(&members), [2, 0, 1]);
        assert_eq!(metrics.oldest_member_timestamp.with(["ingester", "ACTIVE"]).get(), 7);
        assert_eq!(update(&[]), [0, 0, 0]);
    }
}
