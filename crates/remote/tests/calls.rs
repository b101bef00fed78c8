//! Tests calls over a real connection.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_api::{Answer, Query, QueryResult, Scope, ScopedReader};
use flamestore_clock::SystemClock;
use flamestore_memory::Budget;
use flamestore_model::{Fault, FaultId, LabelSet, TenantId};
use flamestore_remote::{Outcome, Peers, StoreServer, Timeouts};
use flamestore_telemetry::traces::Traces;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, oneshot};

const QUERY: Query = Query::Bounds { from_nanos: 0 };

/// A reader whose queries never end. For each query it sends a receiver, which fails when the query is cancelled.
struct Endless(mpsc::UnboundedSender<oneshot::Receiver<()>>);

#[async_trait]
impl ScopedReader for Endless {
    async fn read_scope(&self, _: &TenantId, _: Scope, _: &Query) -> Result<Answer<QueryResult>, Fault> {
        let (_dropped_with_query, dropped) = oneshot::channel();
        self.0.send(dropped).expect("the test is still running");
        std::future::pending().await
    }
}

struct Labels(Vec<LabelSet>);

#[async_trait]
impl ScopedReader for Labels {
    async fn read_scope(&self, _: &TenantId, _: Scope, _: &Query) -> Result<Answer<QueryResult>, Fault> {
        Ok(Answer::whole(QueryResult::Labels(self.0.clone())))
    }
}

async fn serve(reader: Arc<dyn ScopedReader>) -> SocketAddr {
    let server = StoreServer { reader: Some(reader), ..StoreServer::new(Budget::unlimited()) };
    let routes = tonic::service::Routes::new(server.service("querier")).into_axum_router();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move { axum::serve(listener, routes).await });
    address
}

fn peers(memory: Budget) -> Arc<Peers> {
    Peers::new(Timeouts::default(), Traces::off().client(), memory, Arc::new(SystemClock::default()))
}

#[tokio::test]
async fn dropping_a_call_cancels_the_query_in_the_other_process() {
    let (began, mut begins) = mpsc::unbounded_channel();
    let address = serve(Arc::new(Endless(began))).await;
    let peer = peers(Budget::unlimited()).at(&address.to_string(), "querier").unwrap();
    let tenant = TenantId::anonymous();
    let dropped = tokio::select! {
        answer = peer.read(&tenant, &Scope::Everything, &QUERY) => panic!("{answer:?}"),
        dropped = begins.recv() => dropped.unwrap(),
    };
    dropped.await.unwrap_err();
}

#[tokio::test]
async fn a_response_without_free_memory_is_refused() {
    let labels = vec![vec![flamestore_model::Label { name: "a".into(), value: "b".repeat(1 << 20).into() }]];
    let address = serve(Arc::new(Labels(labels))).await.to_string();
    let tenant = TenantId::anonymous();
    let read = async |memory: &Budget| {
        peers(memory.clone()).at(&address, "querier").unwrap().read(&tenant, &Scope::Everything, &QUERY).await
    };
    let memory = Budget::new("answers", 3 << 20);
    let received = read(&memory).await.unwrap();
    assert!(received.memory.bytes() > 1 << 20 && memory.used_bytes() == received.memory.bytes());
    let more = read(&memory).await.unwrap();
    assert_eq!(read(&memory).await.unwrap_err().id, FaultId::MemoryFull);
    drop((received, more));
    assert_eq!(memory.used_bytes(), 0);
    assert_eq!(read(&Budget::new("answers", 1 << 19)).await.unwrap_err().id, FaultId::MergeTooLarge);
}

#[tokio::test]
async fn a_member_whose_address_was_reused_is_unreachable() {
    let address = serve(Arc::new(Labels(Vec::new()))).await.to_string();
    let (peers, tenant) = (peers(Budget::unlimited()), TenantId::anonymous());
    let replaced = peers.at(&address, "replaced").unwrap();
    assert_eq!(replaced.read(&tenant, &Scope::Everything, &QUERY).await.unwrap_err().id, FaultId::PartUnreachable);
    assert_eq!(replaced.flush(None).await.unwrap_err().id, FaultId::PartUnreachable);
    assert!(matches!(replaced.push(&tenant, Vec::new()).await, Outcome::NotSent(_)));
    assert!(!peers.at(&address, "querier").unwrap().is_unresponsive());
}
