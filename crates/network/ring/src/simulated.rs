//! An in-process gossip network for tests, which control its time and its partitions.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_clock::Clock;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::gossip::Gossip;
use crate::member::Member;
use crate::table::Table;

/// Connects [`SimulatedGossip`] nodes. A message immediately reaches all nodes that are not partitioned.
pub struct SimulatedNetwork {
    clock: Arc<dyn Clock>,
    nodes: Mutex<Vec<Arc<Node>>>,
}

struct Node {
    table: Table,
    me: Mutex<Option<Member>>,
    partition: Mutex<Partition>,
}

/// The directions in which the gossip of a node is lost.
#[derive(Debug, Clone, Copy, Default)]
pub struct Partition {
    pub is_deaf: bool,
    pub is_mute: bool,
    /// Only nodes on the same side hear each other.
    pub side: u8,
}

impl Partition {
    fn both(is_partitioned: bool) -> Self {
        Partition { is_deaf: is_partitioned, is_mute: is_partitioned, side: 0 }
    }
}

/// One process in a [`SimulatedNetwork`].
pub struct SimulatedGossip {
    network: Arc<SimulatedNetwork>,
    node: Arc<Node>,
}

impl SimulatedNetwork {
    pub fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(SimulatedNetwork { clock, nodes: Mutex::default() })
    }

    /// Adds a node. It knows all members immediately, and becomes a member when it calls [`Gossip::publish`].
    pub fn node(self: &Arc<Self>) -> Arc<SimulatedGossip> {
        self.node_with_clock(self.clock.clone())
    }

    /// Like [`SimulatedNetwork::node`], for a process with its own clock.
    pub fn node_with_clock(self: &Arc<Self>, clock: Arc<dyn Clock>) -> Arc<SimulatedGossip> {
        let node = Arc::new(Node { table: Table::new(clock), me: Mutex::default(), partition: Mutex::default() });
        self.nodes.lock().push(node.clone());
        self.exchange();
        Arc::new(SimulatedGossip { network: self.clone(), node })
    }

    /// Sends a heartbeat from every member.
    pub fn heartbeat(&self) {
        for node in &*self.nodes.lock() {
            if let Some(me) = node.me.lock().clone() {
                node.table.record_heartbeat(me, String::new());
            }
        }
        self.exchange();
    }

    /// Partitions a member from the others, or reconnects it.
    pub fn set_partitioned(&self, id: &str, is_partitioned: bool) {
        for node in &*self.nodes.lock() {
            if node.me.lock().as_ref().is_some_and(|me| me.id == id) {
                *node.partition.lock() = Partition::both(is_partitioned);
            }
        }
        self.exchange();
    }

    fn exchange(&self) {
        let nodes = self.nodes.lock();
        let heard = nodes.iter().filter(|node| !node.partition.lock().is_mute);
        let tables: Vec<_> = heard.map(|node| (node.partition.lock().side, node.table.entries())).collect();
        for node in nodes.iter().filter(|node| !node.partition.lock().is_deaf) {
            let own_side = node.partition.lock().side;
            for entry in tables.iter().filter(|(side, _)| *side == own_side).flat_map(|(_, entries)| entries) {
                node.table.merge(entry.clone());
            }
        }
    }
}

impl SimulatedGossip {
    pub fn set_partition(&self, partition: Partition) {
        *self.node.partition.lock() = partition;
        self.network.exchange();
    }

    /// Ends the node without a message to the others.
    pub fn kill(&self) {
        self.network.nodes.lock().retain(|node| !Arc::ptr_eq(node, &self.node));
    }
}

#[async_trait]
impl Gossip for SimulatedGossip {
    fn members(&self) -> Vec<Member> {
        self.node.table.members()
    }

    async fn publish(&self, me: Member) {
        *self.node.me.lock() = Some(me.clone());
        self.node.table.record_heartbeat(me, String::new());
        self.network.exchange();
    }

    async fn forget(&self, id: &str) {
        self.node.table.forget(id);
        self.network.exchange();
    }

    fn recall(&self, silent: Member) {
        self.node.table.recall(silent);
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.node.table.changed()
    }

    async fn leave(&self) {
        let me = self.node.me.lock().take();
        if let Some(me) = me {
            self.forget(&me.id).await;
        }
    }
}
