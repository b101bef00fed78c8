//! This process as a member of its cluster. A standalone process is the only member of its own.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::{Config, Role};
use flamestore_model::Fault;
use flamestore_ring::{Cluster, Member, MemberState, PROTOCOL, StaticGossip, host_name};
use parking_lot::Mutex;

use crate::context::{Context, Host};
use crate::role::RoleSpec;
use crate::version;

/// Maximum wait for the first other member. The first process of a cluster has none.
const JOIN_WAIT: Duration = Duration::from_secs(1);

pub(crate) struct Membership {
    pub(crate) cluster: Arc<Cluster>,
    me: Mutex<Member>,
}

impl Context {
    /// Waits a moment for the member table, if this process joins a cluster.
    pub(crate) async fn await_members(&self) {
        if self.config.memberlist.join_members.is_empty() {
            return;
        }
        let me = self.me().id;
        let is_alone = || self.cluster.members().iter().all(|member| member.id == me);
        let mut changes = self.cluster.gossip().changed();
        // Not `wait_for`: its predicate holds the lock of the channel, and the member table sends under its own lock.
        let joined = async { while is_alone() && changes.changed().await.is_ok() {} };
        let _ = tokio::time::timeout(JOIN_WAIT, joined).await;
    }

    /// Tells the other members if [`Member::copied_lsn`] has changed.
    pub async fn announce_copied_lsn(&self, lsn: Option<u64>) {
        if std::mem::replace(&mut self.membership.me.lock().copied_lsn, lsn) != lsn {
            self.cluster.gossip().publish(self.me()).await;
        }
    }
}

impl Membership {
    /// Other members do not see this process before [`Membership::announce`].
    pub(crate) fn new(config: &Config, specs: &[RoleSpec], host: &Host) -> Result<Self, Fault> {
        let id = match specs.iter().find_map(|spec| spec.member_id) {
            Some(member_id) => member_id(config, &*host.rng)?,
            // The port distinguishes several processes on one machine.
            None => format!("{}-{}-{}", roles(config), process_name(config), config.server.grpc_listen_port),
        };
        let at = |port: u16| match config.ingester.address.as_str() {
            "" => SocketAddr::new(host.grpc.ip(), port).to_string(),
            name if name.contains(':') => format!("[{name}]:{port}"),
            name => format!("{name}:{port}"),
        };
        // Other roles often share the configuration file of ingesters, but not their port mapping. Files written for
        // Pyroscope name the HTTP port, which does not serve internal calls.
        let port = Some(config.ingester.port)
            .filter(|port| ![0, host.http_port].contains(port) && config.target.runs(Role::Ingester));
        let me = Member {
            id,
            roles: config.target.roles().collect(),
            grpc_address: at(port.unwrap_or(host.grpc.port())),
            http_address: at(host.http_port),
            zone: config.ingester.availability_zone.clone(),
            state: MemberState::Active,
            started_ms: host.clock.now_millis(),
            version: version::NUMBER.into(),
            protocol: PROTOCOL,
            query_slots: config.target.runs(Role::Querier).then_some(config.querier.max_concurrent),
            ..Member::default()
        };
        let clock = host.clock.clone();
        let ring = &config.ring;
        let cluster = match host.gossip.clone() {
            Some(gossip) => {
                Cluster::new(gossip, clock, ring.heartbeat_timeout).excluding_zones(ring.excluded_zones.clone())
            }
            None => {
                Cluster::new(Arc::new(StaticGossip::new([me.clone()], clock.clone())), clock, ring.heartbeat_timeout)
            }
        };
        Ok(Membership { cluster: Arc::new(cluster), me: Mutex::new(me) })
    }

    pub(crate) fn me(&self) -> Member {
        self.me.lock().clone()
    }

    /// Other members learn the id with the next announcement.
    pub(crate) fn set_bucket(&self, id: String) {
        self.me.lock().bucket = id;
    }

    pub(crate) async fn announce(&self, state: MemberState) {
        self.me.lock().state = state;
        self.cluster.gossip().publish(self.me()).await;
    }

    pub(crate) async fn announce_withdrawal(&self, is_withdrawn: bool) {
        self.me.lock().is_withdrawn = is_withdrawn;
        self.cluster.gossip().publish(self.me()).await;
    }

    pub(crate) async fn announce_bucket(&self, is_lacking: bool) {
        self.me.lock().lacks_bucket = is_lacking;
        self.cluster.gossip().publish(self.me()).await;
    }
}

/// The configured name of the process, or else the name of its host.
pub fn process_name(config: &Config) -> String {
    let named = [&config.ingester.id, &config.memberlist.node_name].into_iter().find(|name| !name.is_empty());
    named.cloned().unwrap_or_else(host_name)
}

/// Returns the names of the roles of this process, joined by `-`.
pub(crate) fn roles(config: &Config) -> String {
    config.target.roles().map(Role::as_str).collect::<Vec<_>>().join("-")
}
