//! Finds the [`Peer`] of a member.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_ring::Member;
use futures::future::join_all;
use parking_lot::Mutex;

use crate::client::{GrpcPeer, Timeouts};
use crate::local::LocalRoles;
use crate::network::Network;
use crate::peer::Peer;
use crate::unresponsive::Unresponsive;

/// Maximum number of cached connections. Beyond it the cache is cleared, because it may have connections to processes
/// that no longer exist.
const MAX_CONNECTIONS: usize = 1024;

pub struct Peers {
    pub local: Arc<LocalRoles>,
    remote: Mutex<HashMap<String, Arc<GrpcPeer>>>,
    pub timeouts: Timeouts,
    pub network: Arc<dyn Network>,
    clock: Arc<dyn Clock>,
}

impl Peers {
    pub fn new(
        local: Arc<LocalRoles>,
        timeouts: Timeouts,
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
    ) -> Arc<Self> {
        Arc::new(Peers { local, remote: Mutex::default(), timeouts, network, clock })
    }

    /// Calls to this process are function calls, and others use gRPC.
    pub fn of(&self, member: &Member) -> Arc<dyn Peer> {
        if member.id == self.local.id { self.local.clone() } else { self.remote(member) }
    }

    /// Calls a member over gRPC even if it has the id of this process.
    pub fn at_address(&self, member: &Member) -> Arc<dyn Peer> {
        self.remote(member)
    }

    /// Returns whether a member has not responded since its last failure, so that others should be tried first.
    pub fn is_avoided(&self, member: &Member) -> bool {
        member.id != self.local.id && self.remote(member).unresponsive.is_avoided()
    }

    /// Avoids a member that is slow or cannot work now.
    pub fn avoid(&self, member: &Member) {
        if member.id != self.local.id {
            self.remote(member).unresponsive.failed();
        }
    }

    /// Probes the avoided members that are due, so that no query is risked for that. Closes the connections to former members.
    pub async fn check(&self, members: &[Member]) {
        let ids: HashSet<&String> = members.iter().map(|member| &member.id).collect();
        self.remote.lock().retain(|id, _| ids.contains(id));
        let is_due =
            |member: &&Member| self.remote.lock().get(&member.id).is_some_and(|peer| peer.unresponsive.needs_probe());
        let due: Vec<_> = members.iter().filter(is_due).map(|member| self.remote(member)).collect();
        join_all(due.iter().map(|peer| peer.probe(false))).await;
    }

    fn remote(&self, member: &Member) -> Arc<GrpcPeer> {
        let mut remote = self.remote.lock();
        // A restarted member gets a new connection, and is no longer avoided.
        if let Some(peer) = remote.get(&member.id)
            && (&peer.member.grpc_address, peer.member.started_ms) == (&member.grpc_address, member.started_ms)
        {
            return peer.clone();
        }
        if remote.len() >= MAX_CONNECTIONS {
            remote.clear();
        }
        let peer = Arc::new(GrpcPeer {
            member: Arc::new(member.clone()),
            connection: self.network.connect(&member.grpc_address),
            secret: self.network.secret(),
            pushes: Arc::default(),
            timeouts: self.timeouts,
            memory: self.local.memory.clone(),
            unresponsive: Unresponsive::new(self.clock.clone()),
        });
        remote.insert(member.id.clone(), peer.clone());
        peer
    }
}
