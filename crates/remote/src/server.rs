//! The gRPC service for other processes of the cluster.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_api::{Answer, Health, QueryResult, Scope, UnreadableBlock};
use flamestore_memory::Reservation;
use flamestore_model::{Fault, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_query::QueryQueue;
use flamestore_rpc::DecodeBudget;
use futures::Stream;
use futures::stream::BoxStream;
use prost::Message;
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status};
use wire::store_server::{Store, StoreServer as GrpcServer};

use crate::local::LocalRoles;
use crate::network::Network;
use crate::peer::Peer;
use crate::recipient::CheckRecipient;
use crate::strings::fixed;
use crate::{answer, fault, lookup, memory, query, upload};

/// Size of the messages into which a response is split.
const CHUNK_BYTES: usize = 1 << 20;
/// Maximum message size. The largest messages are pushes of several profiles, whose sizes the sender has already
/// limited.
pub(crate) const MAX_MESSAGE_BYTES: usize = 512 << 20;

/// Passes calls to the roles of this process.
pub struct StoreServer {
    pub local: Arc<LocalRoles>,
    /// Queries of other processes wait in the same queue as those of clients.
    pub queue: Arc<QueryQueue>,
    pub decode_budget: Arc<DecodeBudget>,
    /// Has the secret that callers must show.
    pub network: Arc<dyn Network>,
}

impl StoreServer {
    pub fn into_router(self) -> axum::Router {
        let recipient = CheckRecipient::new(&self.local.id, self.network.secret());
        let service = GrpcServer::new(self)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES);
        Routes::new(InterceptedService::new(service, recipient)).into_axum_router()
    }

    async fn answer(&self, request: wire::ReadRequest) -> Result<Answer<QueryResult>, Fault> {
        let tenant = TenantId::parse(&request.tenant)?;
        let (scope, query) = (query::scope_from_wire(request.scope)?, query::from_wire(request.query)?);
        let _permit = match scope {
            Scope::Everything => Some(self.queue.acquire(std::slice::from_ref(&tenant)).await?),
            _ => None,
        };
        Ok(self.local.read(&tenant, &scope, &query).await?.answer)
    }
}

#[async_trait]
impl Store for StoreServer {
    type ReadStream = BoxStream<'static, Result<wire::Chunk, Status>>;

    async fn read(&self, request: Request<wire::ReadRequest>) -> Result<Response<Self::ReadStream>, Status> {
        let refused = |fault: Fault| wire::ReadAnswer { fault: Some(fault::to_wire(&fault)), ..Default::default() };
        let answer = self.answer(request.into_inner()).await.map_or_else(refused, answer::to_wire);
        let (answer, memory) = match memory::reserve(&self.local.memory, answer.encoded_len()).await {
            Ok(memory) => (answer, memory),
            Err(fault) => (refused(fault), self.local.memory.empty()),
        };
        Ok(Response::new(Box::pin(chunks(&answer, memory))))
    }

    async fn upload(&self, request: Request<wire::UploadRequest>) -> Result<Response<wire::UploadResponse>, Status> {
        let wire::UploadRequest { tenant, uploads } = request.into_inner();
        let count = uploads.len();
        let stored = async {
            let uploads = uploads.into_iter().map(upload::from_wire).collect::<Result<_, _>>()?;
            let (tenant, budget) = (TenantId::parse(&tenant)?, self.decode_budget.request_budget());
            let results = self.local.ingester.get()?.upload(&tenant, uploads, &budget).await;
            Ok::<_, Fault>(results.into_iter().map(upload::result_to_wire).collect())
        };
        let results = stored.await.unwrap_or_else(|refused| {
            vec![wire::UploadResult { fault: Some(fault::to_wire(&refused)), ..Default::default() }; count]
        });
        Ok(Response::new(wire::UploadResponse { results }))
    }

    async fn report(&self, request: Request<wire::ReportRequest>) -> Result<Response<wire::ReportResponse>, Status> {
        let wire::ReportRequest { tenant, block, missing } = request.into_inner();
        let checked = async {
            let (tenant, id) = (TenantId::parse(&tenant)?, u128::from_be_bytes(fixed(&block, "a block id")?));
            self.local.report(&UnreadableBlock { tenant, id, is_missing: missing }).await
        };
        Ok(Response::new(wire::ReportResponse { fault: checked.await.err().as_ref().map(fault::to_wire) }))
    }

    async fn probe(&self, request: Request<wire::ProbeRequest>) -> Result<Response<wire::ProbeResponse>, Status> {
        let health = self.local.probe(request.into_inner().was_unreachable).await.unwrap_or(Health::Starting);
        Ok(Response::new(wire::ProbeResponse {
            starting: health == Health::Starting,
            degraded: health == Health::Degraded,
        }))
    }

    async fn lookup(&self, request: Request<wire::LookupRequest>) -> Result<Response<wire::LookupResponse>, Status> {
        let found = self.local.lookup(&lookup::from_wire(request.into_inner())).await;
        Ok(Response::new(lookup::result_to_wire(found)))
    }

    async fn flush(&self, request: Request<wire::FlushRequest>) -> Result<Response<wire::FlushResponse>, Status> {
        let tenant = request.into_inner().tenant;
        let flushed = async {
            let tenant = if tenant.is_empty() { None } else { Some(TenantId::parse(&tenant)?) };
            self.local.flush(tenant.as_ref()).await
        };
        Ok(Response::new(wire::FlushResponse { fault: flushed.await.err().as_ref().map(fault::to_wire) }))
    }
}

/// Splits a response into messages. `memory` is released after the last one.
fn chunks(answer: &wire::ReadAnswer, memory: Reservation) -> impl Stream<Item = Result<wire::Chunk, Status>> + use<> {
    let bytes = Bytes::from(answer.encode_to_vec());
    let starts = (0..bytes.len().max(1)).step_by(CHUNK_BYTES);
    futures::stream::iter(starts.map(move |start| {
        let _held = &memory;
        let end = bytes.len().min(start + CHUNK_BYTES);
        Ok(wire::Chunk { data: bytes.slice(start..end) })
    }))
}
