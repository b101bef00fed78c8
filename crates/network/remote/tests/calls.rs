//! Tests calls over a real connection.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_clock::{ManualClock, SystemClock};
use flamestore_config::sections::{ClusterSection, SecretMode};
use flamestore_contract::{Answer, AnswerPart, AnswerSender, Query, QueryResult, Reader, Scope, next_part, produce};
use flamestore_memory::{Budget, DecodeBudget, RequestBudget};
use flamestore_model::{Fault, FaultId, LabelSet, TenantId};
use flamestore_remote::{Failover, LocalRoles, Outcome, Peer, Peers, StoreServer, TcpNetwork, Timeouts};
use flamestore_ring::{Member, Role};
use flamestore_tasks::QueryQueue;
use flamestore_trust::ClusterSecret;
use futures::future::ready;
use futures::{FutureExt, StreamExt, TryStreamExt};
use tokio::net::TcpListener;
use tokio::sync::{Notify, mpsc, oneshot};

const QUERY: Query = Query::Bounds { from_nanos: 0 };

/// A reader whose queries never end. For each query it sends a receiver, which fails when the query is cancelled.
struct Endless(mpsc::UnboundedSender<oneshot::Receiver<()>>);

#[async_trait]
impl Reader for Endless {
    async fn read(&self, _: &TenantId, _: &[Query], _: &AnswerSender) -> Result<(), Fault> {
        let (_dropped_with_query, dropped) = oneshot::channel();
        self.0.send(dropped).expect("the test is still running");
        std::future::pending().await
    }
}

struct Labels(Vec<LabelSet>);

#[async_trait]
impl Reader for Labels {
    async fn read(&self, _: &TenantId, _: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        out.send(AnswerPart::last(Answer::whole(QueryResult::Labels(self.0.clone())))).await;
        Ok(())
    }
}

async fn read_from(peer: &Arc<dyn Peer>, query: Query) -> Result<AnswerPart, Fault> {
    let tenant = &TenantId::anonymous();
    let queries = &[query];
    let parts = produce(|out| async move { peer.read(tenant, &Scope::Everything, queries, &out).await });
    next_part(&mut parts.try_filter(|part| ready(!part.is_keep_alive())).boxed()).await
}

async fn serve(reader: Arc<dyn Reader>) -> SocketAddr {
    serve_in(TcpNetwork::plain(), reader).await
}

async fn serve_in(network: TcpNetwork, reader: Arc<dyn Reader>) -> SocketAddr {
    let local = LocalRoles::new("querier", Budget::unlimited());
    local.querier.set(reader.clone());
    let queue = QueryQueue::new(4, 4, Arc::new(SystemClock::default()), Arc::new(()));
    let decode_budget = DecodeBudget::within(&Budget::unlimited(), 1 << 20, 1, Duration::ZERO);
    let routes = StoreServer { local, queue, decode_budget, network: Arc::new(network) }.into_router();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { (axum::serve(listener, routes).await, reader) });
    address
}

fn peers(memory: Budget) -> Arc<Peers> {
    peers_in(TcpNetwork::plain(), memory)
}

fn peers_in(network: TcpNetwork, memory: Budget) -> Arc<Peers> {
    Peers::new(
        LocalRoles::new("caller", memory),
        Timeouts::default(),
        Arc::new(network),
        Arc::new(SystemClock::default()),
    )
}

fn with_secret(secret: &str, secret_mode: SecretMode) -> TcpNetwork {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, secret.repeat(16)).unwrap();
    let secret = ClusterSecret::load(&ClusterSection { secret_file: Some(file.path().into()), secret_mode });
    TcpNetwork { secret: secret.unwrap().map(Arc::new), ..TcpNetwork::plain() }
}

fn member(id: &str, address: SocketAddr) -> Member {
    Member { id: id.into(), grpc_address: address.to_string(), ..Member::default() }
}

#[tokio::test]
async fn dropping_a_call_cancels_the_query_in_the_other_process() {
    let (began, mut begins) = mpsc::unbounded_channel();
    let address = serve(Arc::new(Endless(began))).await;
    let peer = peers(Budget::unlimited()).of(&member("querier", address));
    let dropped = tokio::select! {
        answer = read_from(&peer, QUERY) => panic!("{answer:?}"),
        dropped = begins.recv() => dropped.unwrap(),
    };
    dropped.await.unwrap_err();
}

#[tokio::test]
async fn a_response_without_free_memory_is_refused() {
    let labels = vec![vec![flamestore_model::Label { name: "a".into(), value: "b".repeat(1 << 20).into() }]];
    let address = serve(Arc::new(Labels(labels))).await;
    let read = async |memory: &Budget| read_from(&peers(memory.clone()).of(&member("querier", address)), QUERY).await;
    let memory = Budget::new("answers", 3 << 20);
    let received = read(&memory).await.unwrap();
    let held = received.memory.as_ref().unwrap().bytes();
    assert!(held > 1 << 20 && memory.used_bytes() == held);
    let more = read(&memory).await.unwrap();
    assert_eq!(read(&memory).await.unwrap_err().id, FaultId::MemoryFull);
    drop((received, more));
    assert_eq!(memory.used_bytes(), 0);
    assert_eq!(read(&Budget::new("answers", 1 << 19)).await.unwrap_err().id, FaultId::MergeTooLarge);
}

#[tokio::test]
async fn a_member_whose_address_was_reused_is_unreachable() {
    let address = serve(Arc::new(Labels(Vec::new()))).await;
    let peers = peers(Budget::unlimited());
    let tenant = TenantId::anonymous();
    let replaced = peers.of(&member("replaced", address));
    assert_eq!(read_from(&replaced, QUERY).await.unwrap_err().id, FaultId::PartUnreachable);
    assert_eq!(replaced.flush(None).await.unwrap_err().id, FaultId::PartUnreachable);
    assert!(matches!(replaced.upload(&tenant, Vec::new(), &RequestBudget::default()).await, Outcome::NotSent(_)));
    assert!(peers.is_avoided(&member("replaced", address)) && !peers.is_avoided(&member("querier", address)));
}

#[tokio::test]
async fn an_upload_without_a_connection_counts_as_not_sent() {
    let unused = tokio::net::TcpSocket::new_v4().unwrap();
    unused.bind(([127, 0, 0, 1], 0).into()).unwrap();
    for grpc_address in [unused.local_addr().unwrap().to_string(), "not an address".into()] {
        let peer = peers(Budget::unlimited()).of(&Member { grpc_address, ..Member::default() });
        let outcome = peer.upload(&TenantId::anonymous(), Vec::new(), &RequestBudget::default()).await;
        assert!(matches!(outcome, Outcome::NotSent(_)), "{outcome:?}");
    }
}

#[tokio::test]
async fn a_call_without_the_secret_is_refused_and_has_no_effect() {
    let tenant = TenantId::anonymous();
    let reader = Arc::new(Labels(Vec::new()));
    let strict = member("querier", serve_in(with_secret("a", SecretMode::Require), reader.clone()).await);
    let lenient = member("querier", serve_in(with_secret("a", SecretMode::Send), reader).await);
    for stranger in [TcpNetwork::plain(), with_secret("a", SecretMode::Accept), with_secret("b", SecretMode::Require)] {
        let peers = peers_in(stranger, Budget::unlimited());
        let peer = peers.of(&strict);
        let fault = read_from(&peer, QUERY).await.unwrap_err();
        assert!(fault.message.contains("cluster.secret_file"), "{fault}");
        assert!(matches!(peer.upload(&tenant, Vec::new(), &RequestBudget::default()).await, Outcome::NotSent(_)));
        read_from(&peers.of(&lenient), QUERY).await.unwrap();
    }
    let peers = peers_in(with_secret("a", SecretMode::Send), Budget::unlimited());
    read_from(&peers.of(&strict), QUERY).await.unwrap();
}

/// Its first read ends when the test says so.
struct SlowAtFirst {
    reads: AtomicUsize,
    may_end: Notify,
}

#[async_trait]
impl Reader for SlowAtFirst {
    async fn read(&self, _: &TenantId, _: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        if self.reads.fetch_add(1, Ordering::Relaxed) == 0 {
            self.may_end.notified().await;
        }
        out.send(AnswerPart::last(Answer::whole(QueryResult::Bounds(None)))).await;
        Ok(())
    }
}

#[tokio::test]
async fn a_slow_read_shows_signs_of_life() {
    let reader = Arc::new(SlowAtFirst { reads: AtomicUsize::new(0), may_end: Notify::new() });
    let peer = peers(Budget::unlimited()).of(&member("querier", serve(reader).await));
    let tenant = &TenantId::anonymous();
    let mut parts = produce(|out| async move { peer.read(tenant, &Scope::Everything, &[QUERY], &out).await });
    assert!(next_part(&mut parts).await.unwrap().is_keep_alive());
}

#[tokio::test(start_paused = true)]
async fn a_read_is_hedged_on_silence_but_not_on_duration() {
    for (is_silent, reads, seconds) in [(true, 2, 2), (false, 1, 60)] {
        let peers = peers(Budget::unlimited());
        let reader = Arc::new(SlowAtFirst { reads: AtomicUsize::new(0), may_end: Notify::new() });
        peers.local.querier.set(reader.clone());
        peers.local.set_waiting_for_bucket(is_silent);
        let me = Member { id: peers.local.id.clone(), ..Member::default() };
        let tenant = &TenantId::anonymous();
        let failover = Failover::new(&peers, Role::Querier, [&me, &me]);
        let started = tokio::time::Instant::now();
        let slow = reader.clone();
        tokio::spawn(tokio::time::sleep(Duration::from_secs(60)).map(move |()| slow.may_end.notify_one()));
        let mut parts =
            produce(|out| async move { failover.read(tenant, |_| &Scope::Everything, &[QUERY], &out).await });
        assert!(next_part(&mut parts).await.unwrap().is_last);
        assert_eq!((reader.reads.load(Ordering::Relaxed), started.elapsed().as_secs()), (reads, seconds));
    }
}

#[tokio::test]
async fn a_read_of_blocks_counts_until_it_is_dropped() {
    struct Hanging;

    #[async_trait]
    impl flamestore_remote::StoreGatewayHandler for Hanging {
        async fn read(
            &self,
            _: &TenantId,
            _: &[flamestore_contract::BlockRef],
            _: &[Query],
            _: &AnswerSender,
        ) -> Result<(), Fault> {
            std::future::pending().await
        }
    }

    let local = &LocalRoles::new("gateway", Budget::unlimited());
    let gateway = Arc::new(Hanging);
    local.store_gateway.set(gateway.clone());
    let tenant = &TenantId::anonymous();
    let scope = &Scope::Blocks(Default::default());
    let mut parts = flamestore_contract::produce(|out| async move { local.read(tenant, scope, &[], &out).await });
    assert!(futures::poll!(parts.next()).is_pending());
    assert_eq!(local.running_reads(), 1);
    drop(parts);
    assert_eq!(local.running_reads(), 0);
}

/// Returns a member that refuses connections while the socket exists.
fn dead_member() -> (Member, tokio::net::TcpSocket) {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    (member("dead", socket.local_addr().unwrap()), socket)
}

#[tokio::test]
async fn failover_passes_all_dead_members_but_ends_after_three_refusals() {
    let peers = peers(Budget::unlimited());
    let (dead, _socket) = dead_member();
    // It lacks the role that a flush needs.
    let refusing = Member { id: peers.local.id.clone(), ..Member::default() };
    let mut failover = Failover::new(&peers, Role::Ingester, [[&dead; 5], [&refusing; 5]].concat());
    let mut calls = 0;
    let flush = |member, _| {
        calls += 1;
        let peer = peers.of(member);
        async move { peer.flush(None).await }.boxed()
    };
    failover.first_answer(flush, |()| false).await.unwrap_err();
    assert_eq!(calls, 5 + 3);
}

#[tokio::test]
async fn a_member_is_avoided_until_it_answers_a_probe_or_leaves() {
    let clock = ManualClock::at_nanos(0);
    let local = LocalRoles::new("caller", Budget::unlimited());
    let peers = Peers::new(local, Timeouts::default(), Arc::new(TcpNetwork::plain()), clock.clone());
    let (dead, _socket) = dead_member();
    let members = [dead, member("querier", serve(Arc::new(Labels(Vec::new()))).await)];
    let avoided = || members.each_ref().map(|member| peers.is_avoided(member));
    members.iter().for_each(|member| peers.avoid(member));
    peers.check(&members).await;
    clock.advance(Duration::from_secs(3600));
    assert_eq!(avoided(), [true, true]);
    peers.check(&members).await;
    assert_eq!(avoided(), [true, false]);
    peers.check(&[]).await;
    assert_eq!(avoided(), [false, false]);
}

#[tokio::test(start_paused = true)]
async fn failover_passes_all_silent_members_with_three_calls_at_a_time() {
    let peers = peers(Budget::unlimited());
    let (dead, _socket) = dead_member();
    let members = Vec::from_iter((0..8).map(|n| Member { id: n.to_string(), ..dead.clone() }));
    let calls = Arc::new(());
    let ask = |member: &Member, _| {
        let call = calls.clone();
        let delay = Duration::from_secs(if member.id == "7" { 0 } else { 3600 });
        let id = member.id.clone();
        tokio::time::sleep(delay).map(move |()| Ok((id, Arc::strong_count(&call) - 1))).boxed()
    };
    let (id, running) = Failover::new(&peers, Role::Querier, &members).first_answer(ask, |_| false).await.unwrap();
    assert_eq!((id.as_str(), running), ("7", 3));
    assert!(members.iter().all(|member| peers.is_avoided(member) == (member.id != id)));
}
