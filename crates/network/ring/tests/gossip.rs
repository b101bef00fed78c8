//! Tests gossip with real nodes on the loopback address.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{SeededRng, SystemClock};
use flamestore_config::{Config, LoadContext, Loaded, load};
use flamestore_model::Fault;
use flamestore_ring::{Cluster, Gossip, Member, MemberState, PROTOCOL, Role, SwimGossip};
use flamestore_trust::ClusterSecret;

/// Maximum time to wait for a condition.
const MAX_WAIT: Duration = Duration::from_secs(60);

fn config(label: &str, join: &[String], more: &[&str]) -> Config {
    let mut args = vec![
        "-memberlist.bind-addr=127.0.0.1".to_owned(),
        "-memberlist.bind-port=0".to_owned(),
        "-memberlist.min-join-backoff=100ms".to_owned(),
        "-memberlist.rejoin-interval=1s".to_owned(),
        "-ingester.heartbeat-period=200ms".to_owned(),
        "-ring.heartbeat-timeout=5s".to_owned(),
        format!("-memberlist.cluster-label={label}"),
    ];
    args.extend(join.iter().map(|address| format!("-memberlist.join={address}")));
    args.extend(more.iter().map(|arg| (*arg).to_owned()));
    match load(&args, &LoadContext::of_process("test")) {
        Ok(Loaded::Run(config)) => *config,
        other => panic!("{other:?}"),
    }
}

fn member(id: &str, started_ms: i64) -> Member {
    Member {
        id: id.into(),
        roles: vec![Role::Ingester],
        grpc_address: format!("{id}-{started_ms}:9095"),
        http_address: format!("{id}:4040"),
        zone: String::new(),
        state: MemberState::Active,
        started_ms,
        heartbeat_ms: 0,
        version: "test".into(),
        protocol: PROTOCOL,
        ..Member::default()
    }
}

async fn start(config: &Config) -> Result<Arc<SwimGossip>, Fault> {
    let rng = SeededRng::from_system();
    let secret = ClusterSecret::load(&config.cluster)?.map(Arc::new);
    SwimGossip::start(&config.memberlist, &config.ring, secret, Arc::new(SystemClock::default()), &rng).await
}

async fn join(id: &str, join: &[String]) -> Arc<SwimGossip> {
    let gossip = start(&config("one", join, &[])).await.unwrap();
    gossip.publish(member(id, 1)).await;
    gossip
}

/// Starts a node on all interfaces and a fixed port, which is the only way to advertise another address.
async fn start_advertising(ip: &str, port: u16, join: &[String]) -> Arc<SwimGossip> {
    let mut config = config("one", join, &[]);
    config.memberlist.bind_addr.clear();
    (config.memberlist.advertise_addr, config.memberlist.advertise_port) = (ip.to_owned(), port);
    start_on_fixed_port(config).await
}

async fn start_on_fixed_port(mut config: Config) -> Arc<SwimGossip> {
    // The system does not assign these ports to other tests.
    for free in 17_946..18_046 {
        config.memberlist.bind_port = free;
        match start(&config).await {
            Ok(node) => return node,
            Err(fault) => assert!(fault.message.contains("in use"), "{fault}"),
        }
    }
    panic!("no free port");
}

async fn until<T: PartialEq + std::fmt::Debug>(what: &str, expected: T, mut seen: impl AsyncFnMut() -> T) {
    let mut last = None;
    let waited = tokio::time::timeout(MAX_WAIT, async {
        loop {
            let seen = seen().await;
            if seen == expected {
                return;
            }
            last = Some(seen);
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    });
    if waited.await.is_err() {
        panic!("{what}: expected {expected:?}, last value {last:?}");
    }
}

fn ids(members: Vec<Member>) -> String {
    members.into_iter().map(|m| m.id).collect::<Vec<_>>().join(" ")
}

/// A node in a separate thread, which can be paused like a process with SIGSTOP.
struct PausableNode {
    gossip: Arc<SwimGossip>,
    runtime: tokio::runtime::Handle,
    thread: std::thread::JoinHandle<()>,
    end: tokio::sync::oneshot::Sender<()>,
}

impl PausableNode {
    async fn join(id: &'static str, address: String) -> Self {
        let (started, node) = tokio::sync::oneshot::channel();
        let (end, ended) = tokio::sync::oneshot::channel();
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async {
                let gossip = join(id, &[address]).await;
                drop(started.send((gossip.clone(), tokio::runtime::Handle::current())));
                drop(ended.await);
                gossip.leave().await;
            });
        });
        let (gossip, runtime) = node.await.unwrap();
        PausableNode { gossip, runtime, thread, end }
    }

    /// Pauses the node until the returned sender is dropped.
    fn pause(&self) -> std::sync::mpsc::Sender<()> {
        let (resume, wait) = std::sync::mpsc::channel::<()>();
        self.runtime.spawn(async move {
            let _ = wait.recv();
        });
        resume
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_find_each_other_and_recover_from_a_pause() {
    let a = join("a", &[]).await;
    let address = a.address().to_string();
    let b = join("b", std::slice::from_ref(&address)).await;
    let c = PausableNode::join("c", address).await;
    for node in [&a, &b, &c.gossip] {
        until("all members are known", "a b c".to_owned(), async || ids(node.members())).await;
    }
    let cluster = Cluster::new(a.clone(), Arc::new(SystemClock::default()), Duration::from_secs(5));
    let on_ring = async || ids(cluster.ring(Role::Ingester).members().cloned().collect());
    until("all members are on the ring", "a b c".to_owned(), on_ring).await;

    let paused = c.pause();
    until("the paused member is not on the ring", "a b".to_owned(), on_ring).await;
    until("the paused member is offline", 2, async || a.online().await).await;
    assert_eq!(ids(a.members()), "a b c");
    drop(paused);
    until("the member is on the ring again", "a b c".to_owned(), on_ring).await;
    until("the member is online again", 3, async || a.online().await).await;
    assert_eq!(ids(c.gossip.members()), "a b c");

    b.leave().await;
    for node in [&a, &c.gossip] {
        until("b has left", "a c".to_owned(), async || ids(node.members())).await;
    }
    let _ = c.end.send(());
    tokio::task::spawn_blocking(move || c.thread.join().unwrap()).await.unwrap();
    until("c has left", "a".to_owned(), async || ids(a.members())).await;
    a.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crashed_member_can_return_immediately() {
    let a = join("a", &[]).await;
    let crashed = join("b", &[a.address().to_string()]).await;
    until("both members are known", "a b".to_owned(), async || ids(a.members())).await;
    drop(crashed);
    let b = start(&config("one", &[a.address().to_string()], &[])).await.unwrap();
    b.publish(member("b", 2)).await;
    let address = async || a.members().into_iter().find(|m| m.id == "b").map(|m| m.grpc_address);
    until("the new address is known", Some("b-2:9095".to_owned()), address).await;
    b.leave().await;
    a.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_and_a_departure_reach_more_nodes_than_a_broadcast() {
    // Each node passes a broadcast on to one other node, and no heartbeat or exchange of tables follows.
    let flags = [
        "-memberlist.retransmit-factor=1",
        "-memberlist.pullpush-interval=24h",
        "-memberlist.rejoin-interval=24h",
        "-ingester.heartbeat-period=1h",
        "-ring.heartbeat-timeout=24h",
    ];
    let (mut others, mut addresses) = (Vec::new(), Vec::new());
    for _ in 0..8 {
        let node = start(&config("one", &[], &flags)).await.unwrap();
        addresses.push(node.address().to_string());
        others.push(node);
    }
    let a = start(&config("one", &addresses, &flags)).await.unwrap();
    until("all nodes are joined", 9, async || a.online().await).await;
    let knowing = async || others.iter().filter(|node| ids(node.members()) == "a").count();
    a.publish(member("a", 1)).await;
    until("all know the member", 8, knowing).await;
    a.leave().await;
    until("all have removed it", 0, knowing).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clusters_with_different_labels_do_not_join() {
    let a = join("a", &[]).await;
    let strict = ["-memberlist.abort-if-join-fails=true", "-memberlist.max-join-retries=2"];
    let other = config("two", &[a.address().to_string()], &strict);
    assert!(start(&other).await.is_err());
    let same = start(&config("one", &[a.address().to_string()], &strict)).await.unwrap();
    same.publish(member("b", 1)).await;
    until("members with the same label find each other", "a b".to_owned(), async || ids(a.members())).await;
    same.leave().await;
    a.leave().await;
}

/// If `memberlist` removes the dead nodes itself, most clusters get a wrong index.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gossip_drops_departed_nodes_and_continues() {
    futures::future::join_all([1, 1, 1, 1, 2, 3].map(scale_down_to)).await;
}

async fn scale_down_to(remaining: usize) {
    let mut nodes: Vec<Arc<SwimGossip>> = Vec::new();
    for n in 0..5 {
        let seeds = Vec::from_iter(nodes.first().map(|first| first.address().to_string()));
        let flags = ["-memberlist.gossip-to-dead-nodes-time=2s", "-ingester.heartbeat-period=2s"];
        nodes.push(start(&config("shrinking", &seeds, &flags)).await.unwrap());
        nodes[n].publish(member(&n.to_string(), 1)).await;
    }
    for node in &nodes {
        until("all nodes are online", 5, async || node.online().await).await;
    }
    for node in nodes.split_off(remaining) {
        node.leave().await;
    }
    for (n, node) in nodes.iter().enumerate() {
        until("only the living are known", [remaining; 2], async || [node.known().await, node.online().await]).await;
        node.publish(member(&n.to_string(), 2)).await;
    }
    for node in &nodes {
        let changed = async || node.members().iter().filter(|member| member.started_ms == 2).count();
        until("changes arrive", remaining, changed).await;
    }
    for node in nodes {
        node.leave().await;
    }
}

#[tokio::test]
async fn errors_name_the_invalid_setting() {
    for (arg, named) in [
        ("-memberlist.join=srv+x", "memberlist.join_members"),
        ("-memberlist.bind-addr=nowhere", "memberlist.bind_addr"),
    ] {
        let fault = start(&config("one", &[], &[arg])).await.err().unwrap();
        assert!(fault.message.contains(named), "{fault}");
    }
}

async fn check_cluster_without_bind_address(ip: &str) {
    let a = start_advertising(ip, 0, &[]).await;
    let b = start_advertising(ip, 0, &[a.address().to_string()]).await;
    assert_eq!(a.address().ip().to_string(), ip);
    a.publish(member("a", 1)).await;
    b.publish(member("b", 1)).await;
    for node in [&a, &b] {
        until("both members are known", "a b".to_owned(), async || ids(node.members())).await;
    }
    b.leave().await;
    until("b has left", "a".to_owned(), async || ids(a.members())).await;
    a.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_forms_on_ipv4_without_a_bind_address() {
    check_cluster_without_bind_address("127.0.0.1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs IPv6 on the loopback interface"]
async fn a_cluster_forms_on_ipv6_without_a_bind_address() {
    check_cluster_without_bind_address("::1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_records_of_a_hundred_members_arrive_in_datagrams_that_fit_the_mtu() {
    let a = join("a", &[]).await;
    // The second node advertises this socket, which therefore gets its datagrams.
    let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let _b = start_advertising("127.0.0.1", socket.local_addr().unwrap().port(), &[a.address().to_string()]).await;
    let mut missing: BTreeSet<String> = (100..200).map(|n| format!("ingester-{n}")).collect();
    for id in &missing {
        a.recall(member(id, 1));
    }
    let mut datagram = vec![0; 1 << 16];
    while !missing.is_empty() {
        let received = tokio::time::timeout(MAX_WAIT, socket.recv(&mut datagram)).await;
        let len = received.unwrap_or_else(|_| panic!("not received: {missing:?}")).unwrap();
        assert!(len <= 1400, "{len} bytes");
        let text = String::from_utf8_lossy(&datagram[..len]);
        missing.retain(|id| !text.contains(id));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_gets_no_datagrams_fetches_the_heartbeats() {
    let a = join("a", &[]).await;
    let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let mut config = config("one", &[a.address().to_string()], &["-memberlist.pullpush-interval=24h"]);
    config.memberlist.advertise_port = socket.local_addr().unwrap().port();
    // Joins would exchange the tables too.
    config.memberlist.rejoin_interval = MAX_WAIT;
    let deaf = start_on_fixed_port(config).await;
    until("the member is known", "a".to_owned(), async || ids(deaf.members())).await;
    let heard_ms = || deaf.members()[0].heartbeat_ms;
    let first_ms = heard_ms();
    until("a later heartbeat", true, async || heard_ms() >= first_ms + 300).await;
}

/// Starts a node with a secret and a mode, or without a secret if both are empty.
async fn join_with_secret(id: &str, (secret, mode): (&str, &str), join: &[String]) -> Result<Arc<SwimGossip>, Fault> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, secret.repeat(16)).unwrap();
    let flags = [format!("-cluster.secret-file={}", file.path().display()), format!("-cluster.secret-mode={mode}")];
    let flags: Vec<_> = flags.iter().map(String::as_str).filter(|_| !secret.is_empty()).collect();
    let flags = [&flags[..], &["-memberlist.abort-if-join-fails", "-memberlist.max-join-retries=1"]].concat();
    let gossip = start(&config("one", join, &flags)).await?;
    gossip.publish(member(id, 1)).await;
    Ok(gossip)
}

#[tokio::test]
async fn each_stage_of_the_secret_gossips_with_the_next_one() {
    let stages = [("", ""), ("a", "accept"), ("a", "send"), ("a", "require"), ("a", "require")];
    for pair in stages.windows(2) {
        for (first, second) in [(pair[0], pair[1]), (pair[1], pair[0])] {
            let a = join_with_secret("a", first, &[]).await.unwrap();
            let b = join_with_secret("b", second, &[a.address().to_string()]).await.unwrap();
            // Joining uses a stream. These changes travel in packets, long before the next full sync.
            a.publish(member("a", 2)).await;
            b.publish(member("b", 2)).await;
            for node in [&a, &b] {
                let starts = async || node.members().iter().map(|member| member.started_ms).collect::<Vec<_>>();
                until(&format!("{first:?} and {second:?}"), vec![2, 2], starts).await;
            }
        }
    }
}

#[tokio::test]
async fn a_node_without_the_secret_cannot_join() {
    let a = join_with_secret("a", ("a", "require"), &[]).await.unwrap();
    for stranger in [("", ""), ("a", "accept"), ("b", "send"), ("b", "require")] {
        let fault = join_with_secret("b", stranger, &[a.address().to_string()]).await.map(drop).unwrap_err();
        assert!(fault.message.contains("cannot join"), "{stranger:?}: {fault}");
    }
    assert_eq!((ids(a.members()), a.online().await), ("a".into(), 1));
}
