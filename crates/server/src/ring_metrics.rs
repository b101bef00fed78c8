//! Metrics about the members of the cluster.

use std::time::Duration;

use flamestore_config::Role;
use flamestore_ring::{Cluster, TOKENS};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::gauge;
use flamestore_telemetry::metrics::ring::RingMember;

use crate::context::Context;

/// Interval between updates.
const INTERVAL: Duration = Duration::from_secs(5);

/// Updates the metrics periodically.
pub(crate) async fn run(context: &Context) {
    let (Context { cluster, metrics, .. }, me) = (context, context.me().id);
    loop {
        observe(cluster, metrics);
        metrics.ring.clock_skew_seconds.set(cluster.clock_skew_ms(&me) / 1000);
        tokio::time::sleep(INTERVAL).await;
    }
}

fn observe(cluster: &Cluster, metrics: &Metrics) {
    let all = cluster.members();
    for role in Role::ALL {
        let members: Vec<_> = all
            .iter()
            .filter(|member| member.has(role))
            .map(|member| RingMember {
                state: if cluster.is_healthy(member) { member.state.as_str() } else { "Unhealthy" },
                heartbeat_ms: member.heartbeat_ms,
            })
            .collect();
        let tokens = cluster.ring(role).len() * TOKENS as usize;
        metrics.ring.observe(role.as_str(), &members, gauge(tokens));
    }
    metrics.ring.cluster_node_health_score.set(gauge(cluster.gossip().health_score()));
    let healthy = all.iter().filter(|member| cluster.is_healthy(member)).count();
    metrics.ring.cluster_members_count.set(gauge(healthy));
}
