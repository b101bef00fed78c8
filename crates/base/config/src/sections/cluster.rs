//! Settings of membership: gossip and the ring.

use std::time::Duration;

use crate::key::active;
use crate::setting::{positive, section};

section! {
    /// Gossip.
    pub struct MemberlistSection {
        /// Member name in the cluster; empty = the hostname.
        node_name: String = "", active("memberlist.node_name", "memberlist.nodename");
        /// Gossip listen addresses; empty = all interfaces, or loopback without `cluster.secret_file` and `auth.open`.
        bind_addr: Vec<String> = "", active("memberlist.bind_addr", "memberlist.bind-addr");
        /// Gossip listen port.
        bind_port: u16 = "7946", active("memberlist.bind_port", "memberlist.bind-port");
        /// Gossip address advertised to other members; empty = detected.
        advertise_addr: String = "", active("memberlist.advertise_addr", "memberlist.advertise-addr");
        /// Gossip port advertised to other members; bind_port if not set.
        advertise_port: u16 = "7946", active("memberlist.advertise_port", "memberlist.advertise-port");
        /// Members to join: host:port, or names with the prefix dns+, dnssrv+ or dnssrvnoa+.
        join_members: Vec<String> = "", active("memberlist.join_members", "memberlist.join");
        /// Cluster label. Members with a different label cannot join.
        cluster_label: String = "", active("memberlist.cluster_label", "memberlist.cluster-label");
        /// Exits if joining the cluster fails.
        abort_if_join_fails: bool = "false",
            active("memberlist.abort_if_cluster_join_fails", "memberlist.abort-if-join-fails");
        /// Minimum backoff between join attempts.
        min_join_backoff: Duration = "1s", active("memberlist.min_join_backoff", "memberlist.min-join-backoff");
        /// Maximum backoff between join attempts.
        max_join_backoff: Duration = "1m", active("memberlist.max_join_backoff", "memberlist.max-join-backoff");
        /// Maximum join attempts.
        max_join_retries: u64 = "10", active("memberlist.max_join_retries", "memberlist.max-join-retries");
        /// Interval between attempts to rejoin unreachable members after a partition; 0 = 15s.
        rejoin_interval: Duration = "0s", active("memberlist.rejoin_interval", "memberlist.rejoin-interval");
        /// Timeout for announcing that this member leaves.
        leave_timeout: Duration = "20s", active("memberlist.leave_timeout", "memberlist.leave-timeout");
        /// How long the tombstone of a member that left or was forgotten is kept.
        left_members_timeout: Duration = "5m",
            active("memberlist.left_ingesters_timeout", "memberlist.left-ingesters-timeout");
        /// Timeout for connecting, reading and writing during a full state sync.
        stream_timeout: Duration = "10s", active("memberlist.stream_timeout", "memberlist.stream-timeout");
        /// Retransmissions of a gossip message, multiplied by log10 of the cluster size.
        retransmit_factor: u64 = "4", active("memberlist.retransmit_factor", "memberlist.retransmit-factor");
        /// Interval between full state syncs with another member; 0 = 30s.
        push_pull_interval: Duration = "30s", active("memberlist.pull_push_interval", "memberlist.pullpush-interval");
        /// Interval between gossip rounds; 0 = 200ms.
        gossip_interval: Duration = "200ms", active("memberlist.gossip_interval", "memberlist.gossip-interval");
        /// Members contacted per round; 0 = 3.
        gossip_nodes: u64 = "3", active("memberlist.gossip_nodes", "memberlist.gossip-nodes");
        /// How long dead members still receive gossip; 0 = 30s.
        gossip_to_dead_time: Duration = "30s",
            active("memberlist.gossip_to_dead_nodes_time", "memberlist.gossip-to-dead-nodes-time");
    }
}

section! {
    /// Ring membership: addresses, heartbeats and timeouts.
    pub struct RingSection {
        /// Heartbeat interval, for every role.
        heartbeat_period: Duration = "5s", active("ingester.lifecycler.heartbeat_period", "ingester.heartbeat-period"),
            positive;
        /// Time without a heartbeat after which a member of any role is unhealthy and gets no new work.
        heartbeat_timeout: Duration = "1m",
            active("ingester.lifecycler.ring.heartbeat_timeout", "ring.heartbeat-timeout"), positive;
        /// Zones whose ingesters get no profiles.
        excluded_zones: Vec<String> = "",
            active("ingester.lifecycler.ring.excluded_zones", "distributor.excluded-zones");
        /// Network interfaces searched in order for the address to advertise; empty = that of the default route.
        interface_names: Vec<String> = "",
            active("ingester.lifecycler.interface_names", "ingester.lifecycler.interface");
        /// Advertises an IPv6 address if there is one.
        enable_inet6: bool = "false", active("ingester.lifecycler.enable_inet6", "ingester.enable-inet6");
        /// Removes this process from the ring on shutdown. If false, it is listed as unhealthy until it restarts.
        unregister_on_shutdown: bool = "true",
            active("ingester.lifecycler.unregister_on_shutdown", "ingester.unregister-on-shutdown");
    }
}
