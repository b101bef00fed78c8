//! The client for other processes of the cluster.

use std::collections::HashMap;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use flamestore_api::{Answer, PushedProfile, Query, QueryResult, Scope};
use flamestore_clock::Clock;
use flamestore_flamegraph::budget;
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_telemetry::traces::{self, TraceClient, TraceClientLayer};
use parking_lot::Mutex;
use prost::Message;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, ConnectError, Status};
use tower::Layer;
use wire::store_client::StoreClient;

use crate::push_queue::{Caller, PushOutcome, PushQueue};
use crate::recipient::{self, AddRecipient};
use crate::unresponsive::Unresponsive;
use crate::{answer, fault, memory, push, query};

const MAX_MESSAGE_BYTES: usize = 512 << 20;
/// Flow-control window of a call. It is large, so that responses of a few megabytes need no extra round trips.
const WINDOW_BYTES: u32 = 4 << 20;
/// Maximum number of cached connections. Beyond it the cache is cleared, because it may have connections to processes
/// that no longer exist.
const MAX_CHANNELS: usize = 1024;

#[derive(Debug, Clone, Copy)]
pub struct Timeouts {
    pub connect: Duration,
    /// Interval between pings, and the timeout for the response to a ping.
    pub keep_alive: Duration,
    pub push: Duration,
    pub read: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Timeouts {
            connect: Duration::from_secs(2),
            keep_alive: Duration::from_secs(5),
            push: Duration::from_secs(15),
            read: Duration::from_secs(60),
        }
    }
}

/// The outcome of a call that stores data.
#[derive(Debug)]
pub enum Outcome<T> {
    /// The process responded.
    Answered(T),
    /// The request was not sent, so it can safely be sent to another process.
    NotSent(Fault),
    /// There was no valid response. The process may have stored the data.
    Unknown(Fault),
    /// The process has an earlier version without this call.
    Unsupported,
}

/// Connections to other processes by address. A connection is opened by its first call.
pub struct Peers {
    channels: Mutex<HashMap<String, (Connection, Arc<PushQueue>)>>,
    timeouts: Timeouts,
    traces: TraceClientLayer,
    memory: Budget,
    unresponsive: Arc<Unresponsive>,
}

/// A connection that propagates the trace context of the current request.
type Connection = TraceClient<Channel>;

impl Peers {
    /// `memory` is the budget for received responses.
    pub fn new(timeouts: Timeouts, traces: TraceClientLayer, memory: Budget, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Peers { channels: Mutex::default(), timeouts, traces, memory, unresponsive: Unresponsive::new(clock) })
    }

    /// Moves processes that did not respond recently to the end. `id` returns the member id of a process.
    pub fn unresponsive_last<T>(&self, processes: &mut [T], id: impl Fn(&T) -> &str) {
        processes.sort_by_cached_key(|process| self.unresponsive.is_avoided(id(process)));
    }

    /// The budget for received responses.
    pub fn memory(&self) -> &Budget {
        &self.memory
    }

    /// Returns the member with this id at `address` (`host:port`). Any other process there refuses its calls.
    pub fn at(&self, address: &str, member: &str) -> Result<Peer, Fault> {
        let name = format!("{member} at {address}");
        let known = self.channels.lock().get(&name).cloned();
        let (channel, pushes) = match known {
            Some(known) => known,
            None => {
                let made = (self.connect(address)?, Arc::default());
                let mut channels = self.channels.lock();
                if channels.len() >= MAX_CHANNELS {
                    // Connections in use stay open, because their users have clones.
                    channels.clear();
                }
                channels.entry(name.clone()).or_insert(made).clone()
            }
        };
        Ok(Peer {
            channel,
            pushes,
            member: member.to_owned(),
            name,
            timeouts: self.timeouts,
            memory: self.memory.clone(),
            unresponsive: self.unresponsive.clone(),
        })
    }

    fn connect(&self, address: &str) -> Result<Connection, Fault> {
        let refuse = |e| Fault::invalid(format!("{address:?} is not a valid address of a process")).caused_by(e);
        let endpoint = Endpoint::from_shared(format!("http://{address}")).map_err(refuse)?;
        let channel = endpoint
            .connect_timeout(self.timeouts.connect)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(self.timeouts.keep_alive)
            .keep_alive_timeout(self.timeouts.keep_alive)
            .initial_stream_window_size(WINDOW_BYTES)
            .initial_connection_window_size(4 * WINDOW_BYTES)
            .connect_lazy();
        Ok(self.traces.layer(channel))
    }
}

/// Another process. Cheap to clone.
#[derive(Clone)]
pub struct Peer {
    channel: Connection,
    pushes: Arc<PushQueue>,
    member: String,
    name: String,
    timeouts: Timeouts,
    memory: Budget,
    unresponsive: Arc<Unresponsive>,
}

/// The answer of another process, with the reservation of its memory.
#[derive(Debug)]
pub struct ReceivedAnswer {
    pub answer: Answer<QueryResult>,
    pub memory: Reservation,
}

impl Peer {
    /// The name of the process for error messages.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns whether the process did not respond recently. From time to time one caller gets false, so that its call
    /// tests the process.
    pub fn is_unresponsive(&self) -> bool {
        self.unresponsive.is_avoided(&self.member)
    }

    /// Marks the process as unresponsive, because another one was faster with the same request.
    pub fn mark_unresponsive(&self) {
        self.unresponsive.add(&self.member);
    }

    fn client(&self) -> StoreClient<InterceptedService<Connection, AddRecipient>> {
        StoreClient::with_interceptor(self.channel.clone(), AddRecipient::new(&self.member))
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES)
    }

    /// Runs a query on the profiles in `scope`. Dropping the future also cancels the work of the other process.
    ///
    /// # Errors
    /// The fault that the process returns, `PartUnreachable` if it does not respond, or `MemoryFull` if there is no
    /// memory for the response.
    pub async fn read(&self, tenant: &TenantId, scope: &Scope, query: &Query) -> Result<ReceivedAnswer, Fault> {
        let request = wire::ReadRequest {
            tenant: tenant.as_str().into(),
            query: Some(query::to_wire(query)),
            scope: Some(query::scope_to_wire(scope)),
        };
        let reading = tokio::time::timeout(self.timeouts.read, self.receive(request));
        let (encoded, memory) = reading.await.unwrap_or_else(|_| Err(self.late(self.timeouts.read)))?;
        let decoded = wire::ReadAnswer::decode(encoded.as_slice());
        let decoded = decoded.map_err(|e| Fault::corrupt("an answer of another process").caused_by(e))?;
        drop(encoded);
        Ok(ReceivedAnswer { answer: answer::from_wire(decoded)?, memory })
    }

    async fn receive(&self, request: wire::ReadRequest) -> Result<(Vec<u8>, Reservation), Fault> {
        let unreachable = |status| self.unreachable(status);
        let mut chunks = self.client().read(request).await.map_err(unreachable)?.into_inner();
        let (mut whole, mut memory) = (Vec::new(), self.memory.empty());
        while let Some(chunk) = chunks.message().await.map_err(unreachable)? {
            budget::within(whole.len() + chunk.data.len(), self.memory.max_bytes())?;
            memory::grow(&mut memory, chunk.data.len(), &self.memory)?;
            whole.extend_from_slice(&chunk.data);
        }
        self.unresponsive.remove(&self.member);
        Ok((whole, memory))
    }

    /// Uploads profiles. If there is a response, it has one result for each profile, in the same order. While many calls
    /// are in progress, the profiles of several pushes are sent together.
    pub async fn push(&self, tenant: &TenantId, profiles: Vec<wire::Upload>) -> PushOutcome {
        if traces::is_sampled() {
            // A joined call would belong to the trace of another push.
            return self.push_now(tenant, profiles).await;
        }
        let (outcome, caller) = self.pushes.add(tenant, profiles);
        if let Some(caller) = caller {
            tokio::spawn(self.clone().push_waiting(caller));
        }
        outcome.await.unwrap_or_else(|_| Outcome::Unknown(Fault::internal("a call to another process has ended early")))
    }

    /// Sends batches until no push waits.
    async fn push_waiting(self, mut caller: Caller) {
        while let Some(mut batch) = caller.next() {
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
        let request = wire::UploadRequest { tenant: tenant.as_str().into(), uploads: profiles };
        let mut client = self.client();
        match tokio::time::timeout(self.timeouts.push, client.upload(request)).await {
            Ok(Ok(response)) => {
                self.unresponsive.remove(&self.member);
                let results = response.into_inner().results;
                if results.len() != count {
                    return Outcome::Unknown(Fault::corrupt(format!(
                        "{} returned a wrong number of results",
                        self.name
                    )));
                }
                Outcome::Answered(results)
            }
            Ok(Err(status)) if status.code() == Code::Unimplemented => Outcome::Unsupported,
            Ok(Err(status)) if was_not_sent(&status) => Outcome::NotSent(self.unreachable(status)),
            Ok(Err(status)) => Outcome::Unknown(self.unreachable(status)),
            Err(_) => Outcome::Unknown(self.late(self.timeouts.push)),
        }
    }

    /// Stores checked profiles in an ingester that does not support [`Peer::push`]. Returns one result for each profile.
    pub async fn push_checked(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<(), Fault>> {
        let count = profiles.len();
        let request = wire::PushRequest {
            tenant: tenant.as_str().into(),
            profiles: profiles.iter().map(push::to_wire).collect(),
        };
        let mut client = self.client();
        let fault = match tokio::time::timeout(self.timeouts.push, client.push(request)).await {
            Ok(Ok(response)) => {
                let result = |one: wire::PushResult| one.fault.map_or(Ok(()), |fault| Err(fault::from_wire(fault)));
                return response.into_inner().results.into_iter().map(result).collect();
            }
            Ok(Err(status)) => self.unreachable(status),
            Err(_) => self.late(self.timeouts.push),
        };
        // The ingester may have stored the profiles, so the id must not be `PartUnreachable`, after which they would be
        // sent to another one.
        (0..count).map(|_| Err(Fault::new(Kind::Unavailable, fault.message.clone()))).collect()
    }

    /// Flushes the profiles of a tenant, or of all tenants if `tenant` is `None`. See [`crate::Flusher::flush`].
    pub async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        let tenant = tenant.map(TenantId::as_str).unwrap_or_default().into();
        let mut client = self.client();
        match tokio::time::timeout(self.timeouts.read, client.flush(wire::FlushRequest { tenant })).await {
            Ok(Ok(response)) => response.into_inner().fault.map_or(Ok(()), |fault| Err(fault::from_wire(fault))),
            Ok(Err(status)) => Err(self.unreachable(status)),
            Err(_) => Err(self.late(self.timeouts.read)),
        }
    }

    fn unreachable(&self, status: Status) -> Fault {
        if status.code() == Code::Unimplemented {
            return Fault::new(
                Kind::Unimplemented,
                format!("{} does not support this call, because it has another role", self.name),
            );
        }
        self.unresponsive.add(&self.member);
        let message = format!("{} does not answer: {}", self.name, status.message());
        Fault::of(FaultId::PartUnreachable, message).caused_by(status)
    }

    fn late(&self, after: Duration) -> Fault {
        self.unresponsive.add(&self.member);
        Fault::of(FaultId::PartUnreachable, format!("{} has not answered within {after:?}", self.name))
    }
}

/// Returns whether a call failed because no connection could be opened, or because another member has the address.
fn was_not_sent(status: &Status) -> bool {
    if status.code() == recipient::MISMATCH {
        return true;
    }
    let mut cause = status.source();
    while let Some(error) = cause {
        if error.is::<ConnectError>() {
            return true;
        }
        cause = error.source();
    }
    false
}
