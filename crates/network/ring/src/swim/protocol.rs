//! Runs `memberlist`, and replaces its instance to drop dead nodes and to recover from a panic.
//!
//! `memberlist` 0.8.5 can keep a wrong index when it removes a dead node, and panics later. So it is told to keep dead nodes
//! for ever. A new instance has the same name and sockets, and learns only the living nodes. Other nodes notice no change.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use flamestore_model::Fault;
use flamestore_telemetry::logging::panics;
use futures::StreamExt;
use memberlist::delegate::{CompositeDelegate, VoidDelegate};
use memberlist::proto::MaybeResolvedAddress;
use memberlist::transport::Transport;
use memberlist::{Memberlist, Options};
use smol_str::SmolStr;
use tokio::sync::{RwLock, RwLockReadGuard};
use tokio::time::{Instant, sleep, timeout};

use super::delegate::TableDelegate;
use super::join::PARALLEL_JOINS;
use super::transport::EnvelopeTransport;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Nodes that a new instance has not reached in this time are left to the regular joins.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(2);

type Void = VoidDelegate<SmolStr, SocketAddr>;
type Delegate = CompositeDelegate<SmolStr, SocketAddr, Void, Void, Void, Void, TableDelegate, Void>;
type Nodes = Memberlist<EnvelopeTransport, Delegate>;

pub(super) struct Protocol {
    nodes: RwLock<Nodes>,
    transport: EnvelopeTransport,
    delegate: TableDelegate,
    options: Options,
}

impl Protocol {
    pub(super) async fn start(
        transport: EnvelopeTransport,
        delegate: TableDelegate,
        options: Options,
    ) -> Result<Self, Fault> {
        let nodes = RwLock::new(new_instance(&transport, &delegate, &options).await?);
        Ok(Protocol { nodes, transport, delegate, options })
    }

    /// The instance is not replaced while the guard exists.
    pub(super) async fn nodes(&self) -> RwLockReadGuard<'_, Nodes> {
        self.nodes.read().await
    }

    pub(super) fn address(&self) -> SocketAddr {
        *self.transport.advertise_address()
    }

    /// The nodes that answer probes, including this one.
    pub(super) async fn online_addresses(&self) -> BTreeSet<SocketAddr> {
        self.nodes().await.online_members().await.iter().map(|node| *node.address()).collect()
    }

    pub(super) fn health_score(&self) -> usize {
        self.nodes.try_read().map_or(0, |nodes| nodes.health_score())
    }

    /// Replaces the instance whenever that is due. Returns only if gossip cannot continue.
    pub(super) async fn supervise(&self) -> Fault {
        let mut known_panics = 0;
        let mut all_alive_at = Instant::now();
        while !self.transport.is_closed() {
            // `memberlist` does not expose its tasks, so any panic of the process may have ended one.
            let has_panicked = panics() > known_panics;
            if !has_panicked && !self.has_dead_nodes().await {
                all_alive_at = Instant::now();
            } else if has_panicked || all_alive_at.elapsed() >= self.options.gossip_to_the_dead_time() {
                known_panics = panics();
                if let Err(fault) = self.replace().await {
                    return fault;
                }
                if has_panicked {
                    tracing::warn!("restarted the gossip protocol, because a panic may have ended one of its tasks");
                } else {
                    tracing::debug!("restarted the gossip protocol to drop dead nodes");
                }
                all_alive_at = Instant::now();
            }
            sleep(CHECK_INTERVAL).await;
        }
        Fault::internal("gossip no longer reads its port: start this process again")
    }

    async fn has_dead_nodes(&self) -> bool {
        let nodes = self.nodes().await;
        nodes.num_members().await > nodes.num_online_members().await
    }

    async fn replace(&self) -> Result<(), Fault> {
        let mut nodes = self.nodes.write().await;
        let living: Vec<SocketAddr> = nodes.online_members().await.iter().map(|node| *node.address()).collect();
        drop(nodes.shutdown().await);
        *nodes = new_instance(&self.transport, &self.delegate, &self.options).await?;
        let joins =
            futures::stream::iter(living).for_each_concurrent(PARALLEL_JOINS, |address| rejoin(&nodes, address));
        let _ = timeout(REJOIN_TIMEOUT, joins).await;
        Ok(())
    }

    pub(super) async fn stop(&self) {
        drop(self.nodes().await.shutdown().await);
        if let Err(error) = self.transport.close().await {
            tracing::warn!(%error, "cannot stop gossip cleanly");
        }
    }
}

async fn new_instance(
    transport: &EnvelopeTransport,
    delegate: &TableDelegate,
    options: &Options,
) -> Result<Nodes, Fault> {
    let delegate = CompositeDelegate::new().with_node_delegate(delegate.clone());
    let options = options.clone().with_gossip_to_the_dead_time(Duration::MAX);
    let started = Nodes::with_delegate(delegate, transport.clone(), options).await;
    started.map_err(|error| Fault::unavailable(format!("gossip cannot start: {error}")))
}

/// The first node usually names all others. It does not if it is replacing its own instance.
async fn rejoin(nodes: &Nodes, address: SocketAddr) {
    let is_known = nodes.online_members().await.iter().any(|node| *node.address() == address);
    if !is_known && let Err(error) = nodes.join(MaybeResolvedAddress::Resolved(address)).await {
        tracing::debug!(%address, %error, "cannot join a member");
    }
}
