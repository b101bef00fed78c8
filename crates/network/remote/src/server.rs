//! The gRPC service for other processes of the cluster.

use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_contract::{AnswerPart, Health, Query, Scope, UnreadableBlock, produce};
use flamestore_memory::{DecodeBudget, Reservation};
use flamestore_model::{Fault, FaultId, TenantId, TimeRange};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_rpc::SessionId;
use flamestore_tasks::{Priority, QueryQueue};
use flamestore_telemetry::traces;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt, TryStreamExt};
use prost::Message;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval_at};
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status};
use wire::store_server::{Store, StoreServer as GrpcServer};

use crate::failover::{FIRST_SIGN_OF_LIFE_AFTER, SIGN_OF_LIFE_EVERY};
use crate::local::LocalRoles;
use crate::network::Network;
use crate::peer::{Peer, SessionAction};
use crate::recipient::CheckRecipient;
use crate::refused_times::RefusedTime;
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
    /// The requests and reads that query-frontends send wait here.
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
}

/// An encoded message of a response, with the reservation of its memory.
type Encoded = (Bytes, Reservation);

type Chunks = BoxStream<'static, Result<wire::Chunk, Status>>;

/// A read or a request that is being answered.
#[derive(Clone)]
struct Call {
    local: Arc<LocalRoles>,
    queue: Arc<QueryQueue>,
    messages: mpsc::Sender<Encoded>,
}

impl StoreServer {
    /// Answers in a task of its own. So it works on the next part while the last one is sent, and a full connection never
    /// stops it in the middle of a part. The task ends when the caller has gone.
    async fn respond<F>(&self, answer: impl FnOnce(Call) -> F) -> Response<Chunks>
    where
        F: Future<Output = Result<(), Fault>> + Send + 'static,
    {
        let (sender, mut messages) = mpsc::channel(1);
        let call = Call { local: self.local.clone(), queue: self.queue.clone(), messages: sender };
        let answering = Box::pin(answer(call.clone()));
        tokio::spawn(traces::in_current(async move {
            let answered = async {
                if let Err(fault) = answering.await {
                    drop(call.messages.send(refusal(&fault, &call.local)).await);
                }
            };
            tokio::select! {
                biased;
                () = call.messages.closed() => {}
                () = answered => {}
            }
        }));
        let local = self.local.clone();
        let mut signs = interval_at(Instant::now() + FIRST_SIGN_OF_LIFE_AFTER, SIGN_OF_LIFE_EVERY);
        signs.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut all = stream::poll_fn(move |context| match messages.poll_recv(context) {
            Poll::Pending => {
                while signs.poll_tick(context).is_ready() {
                    if !local.is_waiting_for_bucket() {
                        return Poll::Ready(Some(sign_of_life(&local)));
                    }
                }
                Poll::Pending
            }
            message => message,
        });
        // The headers are sent together with the first message.
        let all = stream::iter(all.next().await).chain(all);
        Response::new(Box::pin(all.flat_map(chunks)))
    }
}

impl Call {
    async fn run(self, request: wire::RunRequest) -> Result<(), Fault> {
        let tenants = request.tenants.iter().map(|name| TenantId::parse(name)).collect::<Result<Vec<_>, _>>()?;
        let priority = if request.background { Priority::Background } else { Priority::Interactive };
        let _permit = self.queue.acquire(&tenants, priority).await?;
        let answer = self.local.requests.get()?.run(request.request, priority).await?;
        drop(self.messages.send(encode(answer::response_to_wire(answer), &self.local).await?).await);
        Ok(())
    }

    async fn read(self, request: wire::ReadRequest) -> Result<(), Fault> {
        let tenant = &TenantId::parse(&request.tenant)?;
        let scope = &query::scope_from_wire(request.scope)?;
        let queries = request.queries.into_iter().map(query::from_wire);
        let queries = &queries.collect::<Result<Vec<_>, _>>()?;
        // Samples are only passed on, at the pace of a client.
        let is_merged = queries.iter().any(|query| !matches!(query, Query::Samples(_)));
        let _permit = match scope {
            Scope::Everything if is_merged => {
                Some(self.queue.acquire(std::slice::from_ref(tenant), Priority::Interactive).await?)
            }
            _ => None,
        };
        let local = &self.local;
        let mut parts = produce(|out| async move { local.read(tenant, scope, queries, &out).await });
        while let Some(part) = parts.try_next().await? {
            self.send(part).await?;
        }
        Ok(())
    }

    async fn send(&self, part: AnswerPart) -> Result<(), Fault> {
        // This fails only if the caller has gone, which ends this task.
        if let Ok(room) = self.messages.reserve().await {
            room.send(encode(answer::to_wire(part)?, &self.local).await?);
        }
        Ok(())
    }
}

#[async_trait]
impl Store for StoreServer {
    type ReadStream = Chunks;
    type RunStream = Chunks;

    async fn read(&self, request: Request<wire::ReadRequest>) -> Result<Response<Chunks>, Status> {
        let request = request.into_inner();
        Ok(self.respond(|call| call.read(request)).await)
    }

    async fn run(&self, request: Request<wire::RunRequest>) -> Result<Response<Chunks>, Status> {
        let request = request.into_inner();
        Ok(self.respond(|call| call.run(request)).await)
    }

    async fn upload(&self, request: Request<wire::UploadRequest>) -> Result<Response<wire::UploadResponse>, Status> {
        let wire::UploadRequest { tenant, uploads, time_left_ms } = request.into_inner();
        let time_left = Duration::from_millis(time_left_ms);
        let count = uploads.len();
        let has_several_pushes = !uploads.is_sorted_by(|earlier, later| earlier.index < later.index);
        let stored = async {
            let uploads = uploads.into_iter().map(upload::from_wire).collect::<Result<_, _>>()?;
            let tenant = TenantId::parse(&tenant)?;
            let budget = self.decode_budget.request_budget();
            let mut results = self.local.ingester.get()?.upload(&tenant, uploads, &budget, Some(time_left)).await;
            // The pushes of a call share its memory, so one that did not fit may fit alone.
            for fault in results.iter_mut().filter_map(|result| result.fault.as_mut()) {
                if has_several_pushes && fault.id == FaultId::TooLargeForMemory {
                    let message = "other pushes have taken the memory for decoding: send it again in a moment";
                    *fault = Fault::of(FaultId::MemoryFull, message);
                }
            }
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
            let tenant = TenantId::parse(&tenant)?;
            let id = u128::from_be_bytes(fixed(&block, "a block id")?);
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

    async fn deduplicate(
        &self,
        request: Request<wire::DeduplicateRequest>,
    ) -> Result<Response<wire::DeduplicateResponse>, Status> {
        let merged = self.local.deduplicate(&lookup::ids_from_wire(&request.into_inner().ids)).await;
        Ok(Response::new(wire::DeduplicateResponse { fault: merged.err().as_ref().map(fault::to_wire) }))
    }

    async fn offers(&self, _: Request<wire::OffersRequest>) -> Result<Response<wire::OffersResponse>, Status> {
        let offers = self.local.offers().await;
        let fault = offers.as_ref().err().map(fault::to_wire);
        Ok(Response::new(wire::OffersResponse { fault, offers: offers.unwrap_or_default() }))
    }

    async fn targets(&self, _: Request<wire::TargetsRequest>) -> Result<Response<wire::TargetsResponse>, Status> {
        let report = self.local.targets().await;
        let fault = report.as_ref().err().map(fault::to_wire);
        let report = serde_json::to_vec(&report.unwrap_or_default()).unwrap_or_default().into();
        Ok(Response::new(wire::TargetsResponse { fault, report }))
    }

    async fn session(&self, request: Request<wire::SessionRequest>) -> Result<Response<wire::SessionResponse>, Status> {
        let wire::SessionRequest { hash, end_ms, ends } = request.into_inner();
        let hash =
            hash.as_ref().try_into().map_err(|_| Status::invalid_argument("the id of a session has 16 bytes"))?;
        let action = if ends { SessionAction::End } else { SessionAction::Check };
        let has_ended = self.local.session(SessionId { hash: u128::from_be_bytes(hash), end_ms }, action).await;
        let fault = has_ended.as_ref().err().map(fault::to_wire);
        Ok(Response::new(wire::SessionResponse { fault, has_ended: has_ended.unwrap_or_default() }))
    }

    async fn charge(&self, request: Request<wire::ChargeRequest>) -> Result<Response<wire::ChargeResponse>, Status> {
        let charged = async {
            let mut admitted = Vec::new();
            for wire::Admitted { tenant, bytes } in request.into_inner().admitted {
                admitted.push((TenantId::parse(&tenant)?, bytes));
            }
            self.local.charge(&admitted).await
        };
        Ok(Response::new(wire::ChargeResponse { fault: charged.await.err().as_ref().map(fault::to_wire) }))
    }

    async fn note_refused(
        &self,
        request: Request<wire::NoteRefusedRequest>,
    ) -> Result<Response<wire::NoteRefusedResponse>, Status> {
        let noted = async {
            let mut times = Vec::new();
            for wire::RefusedTime { tenant, service, from_nanos, to_nanos } in request.into_inner().times {
                let range = TimeRange { from_nanos, to_nanos };
                times.push(RefusedTime { tenant: TenantId::parse(&tenant)?, service, range });
            }
            self.local.note_refused(&times).await
        };
        Ok(Response::new(wire::NoteRefusedResponse { fault: noted.await.err().as_ref().map(fault::to_wire) }))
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

async fn encode(message: wire::ReadAnswer, local: &LocalRoles) -> Result<Encoded, Fault> {
    let memory = memory::reserve(&local.memory, message.encoded_len()).await?;
    Ok((message.encode_to_vec().into(), memory))
}

fn sign_of_life(local: &LocalRoles) -> Encoded {
    (wire::ReadAnswer { has_more: true, ..Default::default() }.encode_to_vec().into(), local.memory.empty())
}

fn refusal(fault: &Fault, local: &LocalRoles) -> Encoded {
    let message = wire::ReadAnswer { fault: Some(fault::to_wire(fault)), ..Default::default() };
    (message.encode_to_vec().into(), local.memory.empty())
}

/// Splits a message into chunks. Its memory is released after the last one.
fn chunks((bytes, memory): Encoded) -> impl Stream<Item = Result<wire::Chunk, Status>> {
    stream::iter((0..bytes.len()).step_by(CHUNK_BYTES).map(move |start| {
        let _held = &memory;
        let end = bytes.len().min(start + CHUNK_BYTES);
        Ok(wire::Chunk { data: bytes.slice(start..end), ends_message: end == bytes.len() })
    }))
}
