//! Implements [`Gossip`] with the `memberlist` crate. Only this module uses that crate.
//!
//! `memberlist` finds processes and detects failed ones. It also transports the member table: changed records as
//! broadcasts and direct messages, and the whole table when two nodes synchronise. The name of a node has a random suffix,
//! because `memberlist` rejects a known name with a new address for some time, for example after a restart.

mod delegate;
mod envelope;
mod heartbeats;
mod join;
mod old_members;
mod protocol;
mod transport;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_clock::{Clock, Rng};
use flamestore_config::sections::{MemberlistSection as Settings, RingSection as RingSettings};
use flamestore_model::Fault;
use flamestore_tasks::{Periodic, catching_panic};
use flamestore_trust::ClusterSecret;
use memberlist::net::NetTransportOptions;
use memberlist::proto::Label;
use memberlist::tokio::{TokioSocketAddrResolver, TokioTcp};
use parking_lot::Mutex;
use smol_str::SmolStr;
use socket2::SockRef;
use tokio::sync::{SetOnce, watch};
use tokio::task::JoinHandle;

use crate::address;
use crate::gossip::Gossip;
use crate::member::Member;
use crate::table::{Entry, Table};
use delegate::{Messages, TableDelegate, encode};
use envelope::Envelope;
use heartbeats::Heartbeats;
use join::Joining;
use protocol::Protocol;
use transport::EnvelopeTransport;

/// Maximum size of a datagram. With the headers of UDP and IPv6 it fits the MTU of VXLAN networks, 1,450 bytes. Many
/// networks drop the fragments of larger datagrams.
const MAX_PACKET_BYTES: usize = 1_400;
/// Attempts to bind a port that the system chooses. It may be free for TCP but in use for UDP.
const BIND_TRIES: usize = 20;
/// Delay before the joins start again after a panic.
const RESTART_DELAY: Duration = Duration::from_secs(1);

/// A node of the gossip protocol. Call [`Gossip::leave`] to stop it: if it is only dropped, the other members treat it
/// as failed.
pub struct SwimGossip {
    shared: Arc<Shared>,
    leave_timeout: Duration,
    tasks: Mutex<Vec<JoinHandle<()>>>,
}

struct Shared {
    protocol: Protocol,
    /// The reason why gossip has ended by itself.
    failure: SetOnce<Fault>,
    table: Arc<Table>,
    messages: Arc<Messages>,
    clock: Arc<dyn Clock>,
    heartbeat_timeout: Duration,
    me: Mutex<Option<Member>>,
}

impl SwimGossip {
    /// Starts to listen, and joins the configured members in the background.
    ///
    /// # Errors
    /// If a setting is invalid, if the port is in use, or if `abort_if_join_fails` is set and no member can be joined.
    pub async fn start(
        settings: &Settings,
        ring: &RingSettings,
        secret: Option<Arc<ClusterSecret>>,
        clock: Arc<dyn Clock>,
        rng: &dyn Rng,
    ) -> Result<Arc<Self>, Fault> {
        let joining = Joining::new(settings)?;
        let table = Arc::new(Table::new(clock.clone()));
        let messages = Arc::new(Messages::new(settings.retransmit_factor));
        let delegate = TableDelegate::new(table.clone(), messages.clone());
        let protocol = start_protocol(settings, ring, Arc::new(Envelope::new(secret)), rng, delegate).await?;
        let node = protocol.nodes().await.local_id().clone();
        let shared = Arc::new(Shared {
            protocol,
            failure: SetOnce::new(),
            table,
            messages,
            clock,
            heartbeat_timeout: ring.heartbeat_timeout,
            me: Mutex::default(),
        });
        if settings.abort_if_join_fails
            && !settings.join_members.is_empty()
            && let Err(fault) = joining.join_first(&shared).await
        {
            shared.protocol.stop().await;
            return Err(fault);
        }
        let tasks = vec![
            tokio::spawn(Heartbeats::new(shared.clone(), settings, ring).run()),
            tokio::spawn({
                let shared = shared.clone();
                async move { Periodic::pausing(RESTART_DELAY).run(|| joining.run(&shared)).await }
            }),
            tokio::spawn({
                let shared = shared.clone();
                async move { shared.report_old_members().await }
            }),
            tokio::spawn(supervise(shared.clone())),
        ];
        tracing::info!(address = %shared.protocol.address(), %node, "gossip started");
        Ok(Arc::new(SwimGossip { shared, leave_timeout: settings.leave_timeout, tasks: Mutex::new(tasks) }))
    }

    /// The address at which others reach this node.
    pub fn address(&self) -> SocketAddr {
        self.shared.protocol.address()
    }

    /// Number of reachable nodes, including this one.
    pub async fn online(&self) -> usize {
        self.shared.protocol.nodes().await.num_online_members().await
    }

    /// Number of nodes, including dead ones that are not dropped yet.
    pub async fn known(&self) -> usize {
        self.shared.protocol.nodes().await.num_members().await
    }

    /// Returns if gossip has ended and cannot start again, or if the cluster is too old for this version. The process must
    /// then stop.
    pub async fn failed(&self) -> Fault {
        tokio::select! {
            failure = self.shared.failure.wait() => failure.again(),
            refusal = self.shared.refusal() => refusal,
        }
    }
}

impl Drop for SwimGossip {
    fn drop(&mut self) {
        let tasks = std::mem::take(self.tasks.get_mut());
        if tasks.is_empty() {
            return;
        }
        tasks.iter().for_each(JoinHandle::abort);
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let shared = self.shared.clone();
            runtime.spawn(async move { shared.protocol.stop().await });
        }
    }
}

#[async_trait]
impl Gossip for SwimGossip {
    fn members(&self) -> Vec<Member> {
        self.shared.table.members()
    }

    async fn publish(&self, me: Member) {
        *self.shared.me.lock() = Some(me);
        if let Some(entry) = self.shared.record_heartbeat() {
            self.shared.announce(&entry).await;
        }
    }

    async fn forget(&self, id: &str) {
        if let Some(entry) = self.shared.table.forget(id) {
            self.shared.announce(&entry).await;
        }
    }

    fn recall(&self, silent: Member) {
        self.shared.table.recall(silent).inspect(|entry| self.shared.messages.broadcast(entry));
    }

    fn changed(&self) -> watch::Receiver<u64> {
        self.shared.table.changed()
    }

    fn foreign_bucket(&self) -> Option<String> {
        self.shared.table.foreign_bucket()
    }

    fn health_score(&self) -> usize {
        self.shared.protocol.health_score()
    }

    async fn leave(&self) {
        // With the guard, no task is aborted while it replaces the instance. One that waits to do so would block `forget`.
        let nodes = self.shared.protocol.nodes().await;
        self.tasks.lock().drain(..).for_each(|task| task.abort());
        // This stops the heartbeats. Another one would add this process to the tables again.
        let me = self.shared.me.lock().take();
        if let Some(me) = me {
            self.forget(&me.id).await;
            let sent = self.shared.messages.sent(&me.id);
            let alone = nodes.num_online_members().await <= 1;
            if !alone && tokio::time::timeout(self.leave_timeout, sent).await.is_err() {
                tracing::warn!("cannot tell all members within the leave timeout that this process left");
            }
        }
        if let Err(error) = nodes.leave(self.leave_timeout).await {
            tracing::warn!(%error, "no member confirmed that this process left");
        }
        drop(nodes);
        self.shared.protocol.stop().await;
    }
}

impl Shared {
    /// Returns the new record of this process, unless it is no member.
    fn record_heartbeat(&self) -> Option<Entry> {
        let me = self.me.lock();
        Some(self.table.record_heartbeat(me.clone()?, self.protocol.address().to_string()))
    }

    /// A broadcast goes to random nodes, and so can miss one. That would keep the old record until the next heartbeat.
    async fn announce(&self, entry: &Entry) {
        self.messages.broadcast(entry);
        self.send_to_all(entry).await;
    }

    async fn send_to_all(&self, entry: &Entry) {
        let Some(record) = encode(entry) else { return };
        // `memberlist` can take a slow node for dead, and a starting one has no record yet.
        let mut addresses = self.protocol.online_addresses().await;
        addresses.extend(self.table.gossip_addresses(..self.heartbeat_timeout));
        addresses.remove(&self.protocol.address());
        let nodes = self.protocol.nodes().await;
        for address in addresses {
            if let Err(error) = nodes.send(&address, record.clone()).await {
                tracing::debug!(%address, %error, "cannot send a member record");
            }
        }
    }
}

async fn supervise(shared: Arc<Shared>) {
    let (Ok(fault) | Err(fault)) = catching_panic(async { Ok(shared.protocol.supervise().await) }).await;
    drop(shared.failure.set(fault));
}

/// Binds the addresses and starts the protocol.
async fn start_protocol(
    settings: &Settings,
    ring: &RingSettings,
    envelope: Arc<Envelope>,
    rng: &dyn Rng,
    delegate: TableDelegate,
) -> Result<Protocol, Fault> {
    let label = Label::try_from(settings.cluster_label.as_str())
        .map_err(|e| Fault::invalid(format!("memberlist.cluster_label: {e}")))?;
    // `memberlist` adds the label to a packet after it has filled it.
    let packet_bytes = MAX_PACKET_BYTES - label.encoded_overhead();
    let options = options(settings).with_label(label);
    let bind = bind_addresses(settings)?;
    let advertise_ip = advertise_ip(settings, ring, &bind).await?;
    let name = if settings.node_name.is_empty() { address::host_name() } else { settings.node_name.clone() };

    let mut tries = if settings.bind_port == 0 { BIND_TRIES } else { 1 };
    loop {
        tries -= 1;
        let id = SmolStr::from(format!("{name}-{:08x}", rng.next_u64() as u32));
        let mut transport = NetTransportOptions::<SmolStr, TokioSocketAddrResolver, TokioTcp>::new(id)
            .with_max_packet_size(packet_bytes);
        for address in &bind {
            transport.add_bind_address(*address);
        }
        // The system chooses a port if it is 0. `memberlist` then advertises the bound address.
        if settings.bind_port != 0 {
            let port = if settings.advertise_port == 0 { settings.bind_port } else { settings.advertise_port };
            transport = transport.with_advertise_address(SocketAddr::new(advertise_ip, port));
        }
        match EnvelopeTransport::bind(transport, envelope.clone()).await {
            Ok(transport) => return Protocol::start(transport, delegate, options).await,
            Err(error) if tries == 0 => {
                return Err(Fault::unavailable(format!("gossip cannot start on {bind:?}: {error}")));
            }
            Err(_) => {}
        }
    }
}

/// Converts the settings. A value of 0 means the default of `memberlist`.
fn options(settings: &Settings) -> memberlist::Options {
    let lan = memberlist::Options::lan();
    let time = |set: Duration, default: Duration| if set.is_zero() { default } else { set };
    let count = |set: u64, default: usize| if set == 0 { default } else { usize::try_from(set).unwrap_or(usize::MAX) };
    memberlist::Options::lan()
        .with_timeout(time(settings.stream_timeout, lan.timeout()))
        .with_push_pull_interval(time(settings.push_pull_interval, lan.push_pull_interval()))
        .with_gossip_interval(time(settings.gossip_interval, lan.gossip_interval()))
        .with_gossip_to_the_dead_time(time(settings.gossip_to_dead_time, lan.gossip_to_the_dead_time()))
        .with_gossip_nodes(count(settings.gossip_nodes, lan.gossip_nodes()))
        .with_retransmit_mult(count(settings.retransmit_factor, lan.retransmit_mult()))
}

fn bind_addresses(settings: &Settings) -> Result<Vec<SocketAddr>, Fault> {
    if settings.bind_addr.is_empty() {
        return Ok(all_interfaces().into_iter().map(|ip| SocketAddr::new(ip, settings.bind_port)).collect());
    }
    let parse = |text: &String| {
        let ip: IpAddr =
            text.parse().map_err(|_| Fault::invalid(format!("memberlist.bind_addr: {text:?} is not an IP address")))?;
        Ok(SocketAddr::new(ip, settings.bind_port))
    };
    settings.bind_addr.iter().map(parse).collect()
}

/// Returns the addresses that cover both families. `::` includes IPv4, unless `net.ipv6.bindv6only` is set.
fn all_interfaces() -> Vec<IpAddr> {
    let (v4, v6) = (IpAddr::from(Ipv4Addr::UNSPECIFIED), IpAddr::from(Ipv6Addr::UNSPECIFIED));
    match UdpSocket::bind((v6, 0)).and_then(|socket| SockRef::from(&socket).only_v6()) {
        Ok(false) => vec![v6],
        Ok(true) => vec![v4, v6],
        Err(_) => vec![v4],
    }
}

/// Returns the configured address. If there is none, returns a bound address or the address of this machine.
async fn advertise_ip(settings: &Settings, ring: &RingSettings, bind: &[SocketAddr]) -> Result<IpAddr, Fault> {
    let name = settings.advertise_addr.as_str();
    if !name.is_empty() {
        let found = tokio::net::lookup_host((name, 0)).await.ok().and_then(|mut found| found.next());
        return found
            .map(|address| address.ip())
            .ok_or_else(|| Fault::invalid(format!("memberlist.advertise_addr: cannot resolve {name:?}")));
    }
    let bound = bind.iter().map(SocketAddr::ip).find(|ip| !ip.is_unspecified());
    Ok(bound.unwrap_or_else(|| address::local_ip(&ring.interface_names, ring.enable_inet6)))
}
