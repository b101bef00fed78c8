//! The gRPC service for other processes of the cluster.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_api::{Answer, Ingester, QueryResult, ScopedReader};
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use futures::Stream;
use futures::stream::BoxStream;
use prost::Message;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status};
use wire::store_server::{Store, StoreServer as GrpcServer};

use crate::recipient::CheckRecipient;
use crate::{answer, fault, memory, push, query};

/// Size of the messages into which a response is split.
const CHUNK_BYTES: usize = 1 << 20;
/// Maximum message size. The largest messages are pushes of several profiles, whose sizes the sender has already
/// limited.
const MAX_MESSAGE_BYTES: usize = 512 << 20;

/// Flushes the profiles of an ingester.
#[async_trait]
pub trait Flusher: Send + Sync {
    /// Returns when all profiles of the tenant that were acknowledged before the call are in blocks that the index
    /// lists. `None` selects all tenants.
    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault>;
}

/// Stores the profiles that distributors send.
#[async_trait]
pub trait UploadHandler: Send + Sync {
    /// Returns one result for each upload, in order.
    async fn store(&self, tenant: &TenantId, uploads: Vec<wire::Upload>) -> Vec<wire::UploadResult>;
}

/// The services of this process for others. Calls to a service that is `None` fail with `Unimplemented`.
#[derive(Clone)]
pub struct StoreServer {
    /// The budget for responses that are being sent.
    pub memory: Budget,
    pub reader: Option<Arc<dyn ScopedReader>>,
    pub uploads: Option<Arc<dyn UploadHandler>>,
    pub ingester: Option<Arc<dyn Ingester>>,
    pub flusher: Option<Arc<dyn Flusher>>,
}

impl StoreServer {
    /// Creates a server without services.
    pub fn new(memory: Budget) -> Self {
        StoreServer { memory, reader: None, uploads: None, ingester: None, flusher: None }
    }

    /// Returns the gRPC service of the member with this id.
    pub fn service(self, member: &str) -> InterceptedService<GrpcServer<StoreServer>, CheckRecipient> {
        let service = GrpcServer::new(self)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES);
        InterceptedService::new(service, CheckRecipient(member.to_owned()))
    }

    async fn answer(&self, request: wire::ReadRequest) -> Result<Answer<QueryResult>, Fault> {
        let reader = self.reader.as_ref().ok_or_else(|| wrong_role("run queries"))?;
        let tenant = TenantId::parse(&request.tenant)?;
        let (scope, query) = (query::scope_from_wire(request.scope)?, query::from_wire(request.query)?);
        reader.read_scope(&tenant, scope, &query).await
    }
}

#[async_trait]
impl Store for StoreServer {
    type ReadStream = BoxStream<'static, Result<wire::Chunk, Status>>;

    async fn read(&self, request: Request<wire::ReadRequest>) -> Result<Response<Self::ReadStream>, Status> {
        let refused = |fault: Fault| wire::ReadAnswer { fault: Some(fault::to_wire(&fault)), ..Default::default() };
        let answer = self.answer(request.into_inner()).await.map_or_else(refused, answer::to_wire);
        let (answer, memory) = match memory::reserve(&self.memory, answer.encoded_len()).await {
            Ok(memory) => (answer, memory),
            Err(fault) => (refused(fault), self.memory.empty()),
        };
        Ok(Response::new(Box::pin(chunks(&answer, memory))))
    }

    async fn upload(&self, request: Request<wire::UploadRequest>) -> Result<Response<wire::UploadResponse>, Status> {
        let wire::UploadRequest { tenant, uploads } = request.into_inner();
        let count = uploads.len();
        let stored = async {
            let handler = self.uploads.as_ref().ok_or_else(|| wrong_role("store profiles"))?;
            Ok::<_, Fault>(handler.store(&TenantId::parse(&tenant)?, uploads).await)
        };
        let results = stored.await.unwrap_or_else(|refused| {
            vec![wire::UploadResult { fault: Some(fault::to_wire(&refused)), ..Default::default() }; count]
        });
        Ok(Response::new(wire::UploadResponse { results }))
    }

    async fn push(&self, request: Request<wire::PushRequest>) -> Result<Response<wire::PushResponse>, Status> {
        let wire::PushRequest { tenant, profiles } = request.into_inner();
        let count = profiles.len();
        let stored = async {
            let ingester = self.ingester.as_ref().ok_or_else(|| wrong_role("store profiles"))?;
            let tenant = TenantId::parse(&tenant)?;
            let profiles = profiles.into_iter().map(push::from_wire).collect::<Result<Vec<_>, _>>()?;
            Ok::<_, Fault>(ingester.push(&tenant, profiles).await)
        };
        let results = match stored.await {
            Ok(results) => results,
            Err(refused) => (0..count).map(|_| Err(refused.again())).collect(),
        };
        let result = |one: Result<(), Fault>| wire::PushResult { fault: one.err().as_ref().map(fault::to_wire) };
        Ok(Response::new(wire::PushResponse { results: results.into_iter().map(result).collect() }))
    }

    async fn flush(&self, request: Request<wire::FlushRequest>) -> Result<Response<wire::FlushResponse>, Status> {
        let tenant = request.into_inner().tenant;
        let flushed = async {
            let flusher = self.flusher.as_ref().ok_or_else(|| wrong_role("store profiles"))?;
            let tenant = if tenant.is_empty() { None } else { Some(TenantId::parse(&tenant)?) };
            flusher.flush(tenant.as_ref()).await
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

fn wrong_role(what: &str) -> Fault {
    Fault::new(Kind::Unimplemented, format!("this process does not {what}: its -target is another role"))
}
