//! This process as a member of its cluster.

use std::net::SocketAddr;
use std::sync::Arc;

use flamestore_config::{Config, Role};
use flamestore_engine::identity;
use flamestore_model::Fault;
use flamestore_ring::{Cluster, Gossip, Member, MemberState, StaticGossip, SwimGossip, host_name};
use parking_lot::Mutex;

use crate::common::Common;
use crate::version;

pub(crate) struct Membership {
    pub(crate) cluster: Arc<Cluster>,
    gossip: Arc<SwimGossip>,
    me: Mutex<Member>,
}

impl Membership {
    /// Starts gossip. Other members do not see this process before [`Membership::announce`].
    pub(crate) async fn start(common: &Common, id: String, http: SocketAddr, grpc: SocketAddr) -> Result<Self, Fault> {
        let config = &common.config;
        let (settings, ring) = (&config.memberlist, &config.ring);
        let gossip = SwimGossip::start(settings, ring, common.clock.clone(), &*common.rng).await?;
        let host = match config.ingester.address.as_str() {
            "" => gossip.address().ip().to_string(),
            address => address.to_owned(),
        };
        let me = member(common, id, &host, http, grpc);
        let cluster = Cluster::new(gossip.clone(), common.clock.clone(), ring.heartbeat_timeout);
        let cluster = Arc::new(cluster.excluding_zones(ring.excluded_zones.clone()));
        Ok(Membership { cluster, gossip, me: Mutex::new(me) })
    }

    pub(crate) async fn announce(&self, state: MemberState) {
        let me = {
            let mut me = self.me.lock();
            me.state = state;
            me.clone()
        };
        self.gossip.publish(me).await;
    }

    pub(crate) fn id(&self) -> String {
        self.me.lock().id.clone()
    }

    /// Removes this process from the member tables of the others, unless the configuration disables this to keep its
    /// place in the ring during a restart.
    pub(crate) async fn leave(&self, config: &Config) {
        if config.ring.unregister_on_shutdown {
            self.gossip.leave().await;
        }
    }

    /// Returns a role that this process needs and that no member has.
    pub(crate) fn missing_role(&self, config: &Config) -> Option<&'static str> {
        let needed = [
            (Role::Distributor, Role::Ingester),
            (Role::QueryFrontend, Role::Querier),
            (Role::Querier, Role::StoreGateway),
        ];
        let missing = |(own, other): &(Role, Role)| config.target.runs(*own) && self.cluster.ring(*other).is_empty();
        needed.iter().find(|pair| missing(pair)).map(|(_, other)| other.as_str())
    }
}

/// Creates a cluster with only this process, for the ring pages of a single-process server.
pub(crate) fn alone(common: &Common, http: SocketAddr, grpc: SocketAddr) -> Arc<Cluster> {
    let me = Member { state: MemberState::Active, ..member(common, host_name(), &http.ip().to_string(), http, grpc) };
    let gossip = Arc::new(StaticGossip::new([me], common.clock.clone()));
    Arc::new(Cluster::new(gossip, common.clock.clone(), common.config.ring.heartbeat_timeout))
}

fn member(common: &Common, id: String, host: &str, http: SocketAddr, grpc: SocketAddr) -> Member {
    let at = |port: u16| if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
    Member {
        id,
        roles: common.config.target.roles().collect(),
        grpc_address: at(grpc.port()),
        http_address: at(http.port()),
        zone: common.config.ingester.availability_zone.clone(),
        state: MemberState::Joining,
        started_ms: common.clock.now_millis(),
        heartbeat_ms: 0,
        version: version::number().into(),
    }
}

/// Returns the name of this process in the cluster. An ingester stores its name in its data directory, so that it keeps
/// its blocks and its place in the ring after a restart.
pub(crate) fn name(common: &Common) -> Result<String, Fault> {
    let config = &common.config;
    let named = [&config.ingester.id, &config.memberlist.node_name].into_iter().find(|name| !name.is_empty());
    let process = named.cloned().unwrap_or_else(host_name);
    if config.target.runs(Role::Ingester) {
        let dir = &config.pyroscopedb.data_path;
        std::fs::create_dir_all(dir)
            .map_err(|e| Fault::unavailable(format!("{} cannot be created", dir.display())).caused_by(e))?;
        return identity::load_or_make(dir, &*common.rng, &process);
    }
    // The port distinguishes several processes on one machine.
    Ok(format!("{}-{process}-{}", roles(config), config.server.grpc_listen_port))
}

/// Returns the names of the roles of this process, joined by `-`.
pub(crate) fn roles(config: &Config) -> String {
    config.target.roles().map(Role::as_str).collect::<Vec<_>>().join("-")
}
