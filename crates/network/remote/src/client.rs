//! Calls another process over gRPC.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_contract::{AnswerPart, AnswerSender, Health, Lookup, Presence, Query, Scope, UnreadableBlock};
use flamestore_flamegraph::budget;
use flamestore_ingest::{Upload, UploadResult};
use flamestore_memory::{Budget, RequestBudget, Reservation};
use flamestore_model::{Fault, FaultId, Kind, ProfileId, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_report::targets::TargetsReport;
use flamestore_ring::Member;
use flamestore_rpc::SessionId;
use flamestore_tasks::Priority;
use flamestore_telemetry::traces;
use flamestore_trust::ClusterSecret;
use prost::Message;
use tonic::service::interceptor::InterceptedService;
use tonic::{Code, ConnectError, Response, Status, Streaming};
use wire::store_client::StoreClient;

use crate::failover::SignsOfLife;
use crate::network::PeerConnection;
use crate::peer::{Outcome, Peer, RunOutput, SessionAction};
use crate::push_queue::{Caller, PushOutcome, PushQueue};
use crate::recipient::{self, AddRecipient};
use crate::refused_times::RefusedTime;
use crate::server::MAX_MESSAGE_BYTES;
use crate::unresponsive::Unresponsive;
use crate::{answer, fault, lookup, memory, query, upload};

/// A compactor reads the whole block before it responds to a report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3600);
/// Pushes wait for lookups, so an ingester that does not respond must not delay them much.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum wait of a push for a call that it can share with others.
const MAX_QUEUE_WAIT: Duration = Duration::from_millis(10);
/// A push is refused if no call is free for this share of its timeout.
const UNSENT_SHARE: u32 = 6;

#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    pub push: Duration,
    pub read: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Timeouts { push: Duration::from_secs(5), read: Duration::from_secs(60) }
    }
}

#[derive(Clone)]
pub(crate) struct GrpcPeer {
    pub(crate) member: Arc<Member>,
    pub(crate) connection: PeerConnection,
    pub(crate) secret: Option<Arc<ClusterSecret>>,
    pub(crate) pushes: Arc<PushQueue>,
    pub(crate) timeouts: Timeouts,
    pub(crate) memory: Budget,
    pub(crate) unresponsive: Arc<Unresponsive>,
}

#[async_trait]
impl Peer for GrpcPeer {
    async fn upload(&self, tenant: &TenantId, uploads: Vec<Upload>, _: &RequestBudget) -> Outcome<Vec<UploadResult>> {
        match self.push(tenant, uploads.into_iter().map(upload::to_wire).collect()).await {
            Outcome::Answered(results) => {
                Outcome::Answered(results.into_iter().map(upload::result_from_wire).collect())
            }
            Outcome::NotSent(fault) => Outcome::NotSent(fault),
            Outcome::Unknown(fault) => Outcome::Unknown(fault),
        }
    }

    async fn read(&self, tenant: &TenantId, scope: &Scope, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let wire_queries = queries.iter().map(query::to_wire).collect::<Result<_, _>>()?;
        let request = wire::ReadRequest {
            tenant: tenant.as_str().into(),
            queries: wire_queries,
            scope: Some(query::scope_to_wire(scope)),
        };
        let mut chunks = self.call(self.timeouts.read, self.client().read(request)).await?.into_inner();
        let mut left = queries.len();
        while left > 0 {
            let (message, memory) = self.receive(&mut chunks).await?;
            let part = AnswerPart { memory: Some(memory), ..answer::from_wire(message)? };
            left -= usize::from(part.is_last);
            if left == 0 {
                self.finish(&mut chunks).await;
            }
            out.send(part).await;
        }
        Ok(())
    }

    async fn run(
        &self,
        tenants: &[TenantId],
        priority: Priority,
        request: Bytes,
        signs: &SignsOfLife,
    ) -> Result<RunOutput, Fault> {
        let request = wire::RunRequest {
            tenants: tenants.iter().map(ToString::to_string).collect(),
            request,
            background: priority == Priority::Background,
            wants_signs_of_life: true,
        };
        let timeout = self.timeouts.read;
        let started = tokio::time::Instant::now();
        let mut chunks = self.call(timeout, self.client().run(request)).await?.into_inner();
        while started.elapsed() < timeout {
            let (message, memory) = self.receive(&mut chunks).await?;
            if !message.has_more {
                self.finish(&mut chunks).await;
                return Ok(RunOutput { answer: answer::response_from_wire(message)?, memory });
            }
            signs.note();
        }
        Err(Fault::new(Kind::TimedOut, format!("{} has not finished in {timeout:?} (querier.timeout)", self.member.id)))
    }

    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        let request = wire::FlushRequest { tenant: tenant.map(TenantId::as_str).unwrap_or_default().into() };
        fault::check(self.call(self.timeouts.read, self.client().flush(request)).await?.into_inner().fault)
    }

    async fn report(&self, UnreadableBlock { tenant, id, is_missing }: &UnreadableBlock) -> Result<(), Fault> {
        let request = wire::ReportRequest {
            tenant: tenant.as_str().into(),
            block: id.to_be_bytes().to_vec().into(),
            missing: *is_missing,
        };
        fault::check(self.call(REPORT_TIMEOUT, self.client().report(request)).await?.into_inner().fault)
    }

    async fn probe(&self, was_unreachable: bool) -> Result<Health, Fault> {
        let response = self.call(PROBE_TIMEOUT, self.client().probe(wire::ProbeRequest { was_unreachable })).await?;
        Ok(match response.into_inner() {
            wire::ProbeResponse { starting: true, .. } => Health::Starting,
            wire::ProbeResponse { degraded: true, .. } => Health::Degraded,
            _ => Health::Ready,
        })
    }

    async fn lookup(&self, request: &Lookup) -> Result<Vec<Presence>, Fault> {
        let response = self.call(LOOKUP_TIMEOUT, self.client().lookup(lookup::to_wire(request))).await?;
        lookup::result_from_wire(response.into_inner(), request.ids.len())
    }

    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault> {
        let request = wire::DeduplicateRequest { ids: lookup::ids_to_wire(ids) };
        fault::check(self.call(self.timeouts.read, self.client().deduplicate(request)).await?.into_inner().fault)
    }

    async fn offers(&self) -> Result<Vec<u64>, Fault> {
        let response = self.call(self.timeouts.push, self.client().offers(wire::OffersRequest {})).await?.into_inner();
        fault::check(response.fault).map(|()| response.offers)
    }

    async fn targets(&self) -> Result<TargetsReport, Fault> {
        let response =
            self.call(self.timeouts.push, self.client().targets(wire::TargetsRequest {})).await?.into_inner();
        fault::check(response.fault)?;
        serde_json::from_slice(&response.report).map_err(|_| crate::strings::malformed("the list of targets"))
    }

    async fn session(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault> {
        let request = wire::SessionRequest {
            hash: Bytes::copy_from_slice(&session.hash.to_be_bytes()),
            end_ms: session.end_ms,
            ends: action == SessionAction::End,
        };
        // A slow bucket is no reason to avoid the member. The caller has a timeout.
        let response = self.client().session(request).await.map_err(|status| self.unreachable(status))?.into_inner();
        fault::check(response.fault).map(|()| response.has_ended)
    }

    async fn charge(&self, admitted: &[(TenantId, u64)]) -> Result<(), Fault> {
        let admitted =
            admitted.iter().map(|(tenant, bytes)| wire::Admitted { tenant: tenant.to_string(), bytes: *bytes });
        let request = wire::ChargeRequest { admitted: admitted.collect() };
        // Its success must not end the avoidance of a member whose other roles are slow. The caller has a timeout.
        let response = self.client().charge(request).await.map_err(|status| self.unreachable(status))?;
        fault::check(response.into_inner().fault)
    }

    async fn note_refused(&self, times: &[RefusedTime]) -> Result<(), Fault> {
        let times = times.iter().map(|RefusedTime { tenant, service, range }| wire::RefusedTime {
            tenant: tenant.to_string(),
            service: service.clone(),
            from_nanos: range.from_nanos,
            to_nanos: range.to_nanos,
        });
        let request = wire::NoteRefusedRequest { times: times.collect() };
        // As for `charge`, the caller has a timeout.
        let response = self.client().note_refused(request).await.map_err(|status| self.unreachable(status))?;
        fault::check(response.into_inner().fault)
    }
}

impl GrpcPeer {
    fn client(&self) -> StoreClient<InterceptedService<PeerConnection, AddRecipient>> {
        let recipient = AddRecipient::new(&self.member.id, self.secret.as_deref());
        StoreClient::with_interceptor(self.connection.clone(), recipient)
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES)
    }

    /// Runs a call with a timeout, and records whether the member responded.
    async fn call<T>(&self, timeout: Duration, call: impl Future<Output = Result<T, Status>>) -> Result<T, Fault> {
        let late = |_| Err(Status::deadline_exceeded(format!("timeout after {timeout:?}")));
        let result = tokio::time::timeout(timeout, call).await.unwrap_or_else(late);
        match &result {
            Err(status) if status.code() != Code::Unimplemented => self.unresponsive.failed(),
            _ => self.unresponsive.responded(),
        }
        result.map_err(|status| self.unreachable(status))
    }

    fn unreachable(&self, status: Status) -> Fault {
        let message = match &*self.member {
            Member { id, grpc_address, .. } if grpc_address.is_empty() => {
                format!("{id} has not joined the cluster")
            }
            Member { id, grpc_address, .. } => {
                format!("{id} at {grpc_address} does not answer: {}", status.message())
            }
        };
        Fault::of(FaultId::PartUnreachable, message).caused_by(status)
    }

    /// Receives the next message of a stream. The timeout applies to each chunk.
    async fn receive(&self, chunks: &mut Streaming<wire::Chunk>) -> Result<(wire::ReadAnswer, Reservation), Fault> {
        let mut whole = Vec::new();
        let mut memory = self.memory.empty();
        while let Some(chunk) = self.call(self.timeouts.read, chunks.message()).await? {
            budget::within(whole.len() + chunk.data.len(), self.memory.max_bytes())?;
            memory::grow(&mut memory, chunk.data.len(), &self.memory)?;
            whole.extend_from_slice(&chunk.data);
            if chunk.ends_message {
                break;
            }
        }
        if whole.is_empty() {
            return Err(Fault::internal(format!("{} has ended a response early: see its log", self.member.id)));
        }
        let message = wire::ReadAnswer::decode(Bytes::from(whole));
        Ok((message.map_err(|e| Fault::corrupt("an answer of another process").caused_by(e))?, memory))
    }

    /// Reads the end of a complete stream, so that the member does not count the call as cancelled.
    async fn finish(&self, chunks: &mut Streaming<wire::Chunk>) {
        let ended = async { while let Ok(Some(_sign_of_life)) = chunks.message().await {} };
        drop(tokio::time::timeout(PROBE_TIMEOUT, ended).await);
    }

    /// While many calls are in progress, the profiles of several pushes are sent together.
    async fn push(&self, tenant: &TenantId, profiles: Vec<wire::Upload>) -> PushOutcome {
        if traces::is_sampled() {
            // A joined call would belong to the trace of another push.
            return self.push_now(tenant, profiles).await;
        }
        let (mut outcome, mut caller) = self.pushes.add(tenant, profiles);
        let ended_early = |_| Outcome::Unknown(Fault::internal("a call to another process has ended early"));
        if caller.is_none() {
            match tokio::time::timeout(MAX_QUEUE_WAIT, &mut outcome).await {
                Ok(outcome) => return outcome.unwrap_or_else(ended_early),
                Err(_) => caller = self.pushes.extra_caller(),
            }
        }
        if let Some(caller) = caller {
            tokio::spawn(self.clone().push_waiting(caller));
        }
        outcome.await.unwrap_or_else(ended_early)
    }

    /// Sends batches until no push waits.
    async fn push_waiting(self, mut caller: Caller) {
        while let Some(mut batch) = caller.next(self.timeouts.push / UNSENT_SHARE) {
            let profiles = std::mem::take(&mut batch.profiles);
            let outcome = self.push_now(&batch.tenant, profiles).await;
            if let Outcome::NotSent(fault) | Outcome::Unknown(fault) = &outcome {
                self.pushes.refuse_waiting(fault);
            }
            batch.finish(outcome);
        }
    }

    async fn push_now(&self, tenant: &TenantId, profiles: Vec<wire::Upload>) -> PushOutcome {
        let count = profiles.len();
        let time_left_ms = u64::try_from(self.timeouts.push.as_millis()).unwrap_or(u64::MAX);
        let request = wire::UploadRequest { tenant: tenant.as_str().into(), uploads: profiles, time_left_ms };
        match self.call(self.timeouts.push, self.client().upload(request)).await.map(Response::into_inner) {
            Ok(response) if response.results.len() == count => Outcome::Answered(response.results),
            Ok(_) => Outcome::Unknown(Fault::corrupt(format!("{} returned a wrong number of results", self.member.id))),
            Err(fault) if was_not_received(&fault) => Outcome::NotSent(fault),
            Err(fault) => Outcome::Unknown(fault),
        }
    }
}

/// Returns whether a call failed because no connection could be opened, or because the process at the address refused it.
fn was_not_received(fault: &Fault) -> bool {
    let is_refusal =
        |status: &Status| [recipient::MISMATCH, recipient::NOT_A_MEMBER, Code::Unimplemented].contains(&status.code());
    std::iter::successors(fault.source(), |error| (*error).source())
        .any(|error| error.is::<ConnectError>() || error.downcast_ref().is_some_and(is_refusal))
}
