//! Dispatches calls to the roles of this process.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_contract::{
    Answer, AnswerSender, BlockRef, Health, Lookup, Presence, Query, Reader, Scope, Unlisted, UnreadableBlock,
};
use flamestore_ingest::{Upload, UploadResult};
use flamestore_memory::{Budget, RequestBudget};
use flamestore_model::{Fault, FaultId, ProfileId, TenantId};
use flamestore_report::targets::TargetsReport;
use flamestore_rpc::SessionId;
use flamestore_tasks::Priority;

use crate::failover::SignsOfLife;
use crate::peer::{Outcome, Peer, RunOutput, SessionAction};
use crate::refused_times::{RefusedTime, RefusedTimes};

/// The calls of [`Peer`] that an ingester handles.
#[async_trait]
pub trait IngesterHandler: Send + Sync {
    /// `time_left` is the time for which another process waits for the results. Callers in this process have no limit.
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        budget: &RequestBudget,
        time_left: Option<Duration>,
    ) -> Vec<UploadResult>;
    /// Fails with `IndexMoved` if the snapshot is too old.
    async fn read(
        &self,
        tenant: &TenantId,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault>;
    /// Like `read`, for the profiles of another ingester. Fails with `PartUnreachable` if its WAL archive cannot be used.
    async fn read_copy(
        &self,
        tenant: &TenantId,
        ingester: &str,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault>;
    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault>;
    fn probe(&self, was_unreachable: bool) -> Health;
    async fn lookup(&self, lookup: &Lookup) -> Result<Vec<Presence>, Fault>;
}

#[async_trait]
pub trait StoreGatewayHandler: Send + Sync {
    /// If a block is missing or damaged, the answer is partial.
    async fn read(
        &self,
        tenant: &TenantId,
        blocks: &[BlockRef],
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault>;
}

/// The querier's handler of whole requests.
#[async_trait]
pub trait RequestHandler: Send + Sync {
    async fn run(&self, request: Bytes, priority: Priority) -> Result<Answer<Bytes>, Fault>;
}

#[async_trait]
pub trait CompactorHandler: Send + Sync {
    async fn report(&self, block: &UnreadableBlock) -> Result<(), Fault>;
    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault>;
}

pub trait DistributorHandler: Send + Sync {
    fn offers(&self) -> Vec<u64>;
    fn targets(&self) -> TargetsReport;
}

/// The distributor's handler of what other distributors have admitted.
pub trait RateHandler: Send + Sync {
    fn charge(&self, admitted: &[(TenantId, u64)]);
}

/// The handler of [`Peer::session`].
#[async_trait]
pub trait SessionHandler: Send + Sync {
    async fn session(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault>;
}

/// The handler of a role, if this process has it. The reference is weak, because handlers make calls themselves.
pub struct HandlerSlot<T: ?Sized>(OnceLock<Weak<T>>);

impl<T: ?Sized> Default for HandlerSlot<T> {
    fn default() -> Self {
        HandlerSlot(OnceLock::new())
    }
}

impl<T: ?Sized> HandlerSlot<T> {
    pub fn set(&self, handler: Arc<T>) {
        self.0.get_or_init(|| Arc::downgrade(&handler));
    }

    pub fn get(&self) -> Result<Arc<T>, Fault> {
        let missing = || Fault::of(FaultId::PartUnreachable, "this process has another role (-target)");
        self.0.get().and_then(Weak::upgrade).ok_or_else(missing)
    }
}

/// This process as a [`Peer`].
pub struct LocalRoles {
    pub id: String,
    /// The budget for responses that are being sent or received.
    pub memory: Budget,
    pub ingester: HandlerSlot<dyn IngesterHandler>,
    pub store_gateway: HandlerSlot<dyn StoreGatewayHandler>,
    pub querier: HandlerSlot<dyn Reader>,
    pub requests: HandlerSlot<dyn RequestHandler>,
    pub compactor: HandlerSlot<dyn CompactorHandler>,
    pub distributor: HandlerSlot<dyn DistributorHandler>,
    pub rates: HandlerSlot<dyn RateHandler>,
    pub sessions: HandlerSlot<dyn SessionHandler>,
    pub refused_times: RefusedTimes,
    /// Each running read of heads or blocks holds a clone.
    reading: Arc<()>,
    is_waiting_for_bucket: AtomicBool,
}

impl LocalRoles {
    pub fn new(id: &str, memory: Budget) -> Arc<Self> {
        Arc::new(LocalRoles {
            id: id.to_owned(),
            memory,
            ingester: HandlerSlot::default(),
            store_gateway: HandlerSlot::default(),
            querier: HandlerSlot::default(),
            requests: HandlerSlot::default(),
            compactor: HandlerSlot::default(),
            distributor: HandlerSlot::default(),
            rates: HandlerSlot::default(),
            sessions: HandlerSlot::default(),
            refused_times: RefusedTimes::default(),
            reading: Arc::default(),
            is_waiting_for_bucket: AtomicBool::default(),
        })
    }

    /// Returns the number of reads that the ingester and the store-gateway of this process are answering.
    pub fn running_reads(&self) -> usize {
        Arc::strong_count(&self.reading) - 1
    }

    /// Stops or resumes the signs of life of this process.
    pub fn set_waiting_for_bucket(&self, is_waiting: bool) {
        self.is_waiting_for_bucket.store(is_waiting, Ordering::Relaxed);
    }

    pub fn is_waiting_for_bucket(&self) -> bool {
        self.is_waiting_for_bucket.load(Ordering::Relaxed)
    }
}

#[async_trait]
impl Peer for LocalRoles {
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        budget: &RequestBudget,
    ) -> Outcome<Vec<UploadResult>> {
        match self.ingester.get() {
            Ok(ingester) => Outcome::Answered(ingester.upload(tenant, uploads, budget, None).await),
            Err(fault) => Outcome::NotSent(fault),
        }
    }

    async fn read(&self, tenant: &TenantId, scope: &Scope, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let _reading = (!matches!(scope, Scope::Everything)).then(|| self.reading.clone());
        match scope {
            Scope::Everything => self.querier.get()?.read(tenant, queries, out).await,
            Scope::Unlisted(unlisted) => self.ingester.get()?.read(tenant, unlisted, queries, out).await,
            Scope::Copy { ingester, unlisted } => {
                self.ingester.get()?.read_copy(tenant, ingester, unlisted, queries, out).await
            }
            Scope::Blocks(blocks) => self.store_gateway.get()?.read(tenant, blocks, queries, out).await,
        }
    }

    async fn run(
        &self,
        _: &[TenantId],
        priority: Priority,
        request: Bytes,
        _: &SignsOfLife,
    ) -> Result<RunOutput, Fault> {
        Ok(RunOutput { answer: self.requests.get()?.run(request, priority).await?, memory: self.memory.empty() })
    }

    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        self.ingester.get()?.flush(tenant).await
    }

    async fn report(&self, block: &UnreadableBlock) -> Result<(), Fault> {
        self.compactor.get()?.report(block).await
    }

    async fn probe(&self, was_unreachable: bool) -> Result<Health, Fault> {
        Ok(self.ingester.get().map_or(Health::Ready, |ingester| ingester.probe(was_unreachable)))
    }

    async fn lookup(&self, lookup: &Lookup) -> Result<Vec<Presence>, Fault> {
        self.ingester.get()?.lookup(lookup).await
    }

    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault> {
        self.compactor.get()?.deduplicate(ids).await
    }

    async fn offers(&self) -> Result<Vec<u64>, Fault> {
        Ok(self.distributor.get()?.offers())
    }

    async fn targets(&self) -> Result<TargetsReport, Fault> {
        Ok(self.distributor.get()?.targets())
    }

    async fn charge(&self, admitted: &[(TenantId, u64)]) -> Result<(), Fault> {
        self.rates.get()?.charge(admitted);
        Ok(())
    }

    async fn note_refused(&self, times: &[RefusedTime]) -> Result<(), Fault> {
        times.iter().cloned().for_each(|time| self.refused_times.add(time));
        Ok(())
    }

    async fn session(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault> {
        self.sessions.get()?.session(session, action).await
    }
}
