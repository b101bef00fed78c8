//! The calls that a role can make to a member of the cluster, which may be its own process.

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_contract::{Answer, AnswerSender, Health, Lookup, Presence, Query, Scope, UnreadableBlock};
use flamestore_ingest::{Upload, UploadResult};
use flamestore_memory::{RequestBudget, Reservation};
use flamestore_model::{Fault, FaultId, Kind, ProfileId, TenantId};
use flamestore_report::targets::TargetsReport;
use flamestore_ring::Role;
use flamestore_rpc::SessionId;
use flamestore_tasks::Priority;

use crate::failover::SignsOfLife;
use crate::refused_times::RefusedTime;

/// Calls fail with `PartUnreachable` if the member does not respond or lacks the role.
#[async_trait]
pub trait Peer: Send + Sync {
    /// Stores profiles in an ingester. A response has one result for each upload, in order.
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        budget: &RequestBudget,
    ) -> Outcome<Vec<UploadResult>>;

    /// Runs queries in the role that `scope` belongs to, like [`Reader::read`](flamestore_contract::Reader::read). Dropping the
    /// future cancels them.
    async fn read(&self, tenant: &TenantId, scope: &Scope, queries: &[Query], out: &AnswerSender) -> Result<(), Fault>;

    /// Runs an encoded request in a querier. Dropping the future cancels it.
    async fn run(
        &self,
        tenants: &[TenantId],
        priority: Priority,
        request: Bytes,
        signs: &SignsOfLife,
    ) -> Result<RunOutput, Fault>;

    /// Returns when all profiles of the tenant that an ingester acknowledged before the call are in live blocks. `None`
    /// selects all tenants.
    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault>;

    /// Makes a compactor check a block.
    async fn report(&self, block: &UnreadableBlock) -> Result<(), Fault>;

    /// Returns the health of a member of any role. `was_unreachable` tells an ingester that others may have stored
    /// profiles without asking it.
    async fn probe(&self, was_unreachable: bool) -> Result<Health, Fault>;

    /// Returns the state of each id in an ingester.
    async fn lookup(&self, lookup: &Lookup) -> Result<Vec<Presence>, Fault>;

    /// Makes a compactor merge the recent blocks that have these profiles, so that one copy of each remains.
    async fn deduplicate(&self, ids: &[ProfileId]) -> Result<(), Fault>;

    /// Returns the hashes of the groups of targets that a distributor can scrape.
    async fn offers(&self) -> Result<Vec<u64>, Fault>;

    /// Returns the state of the targets that a distributor profiles.
    async fn targets(&self) -> Result<TargetsReport, Fault>;

    /// Charges the rate limits of a distributor with the bytes that the caller has admitted.
    async fn charge(&self, admitted: &[(TenantId, u64)]) -> Result<(), Fault>;

    /// Tells a member of any role the times of which the caller has refused profiles.
    async fn note_refused(&self, times: &[RefusedTime]) -> Result<(), Fault>;

    /// Makes a member that uses the bucket check or end a session of the UI. Returns whether the session has ended.
    async fn session(&self, session: SessionId, action: SessionAction) -> Result<bool, Fault>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionAction {
    Check,
    End,
}

/// The encoded response of a querier, with the reservation of its memory.
#[derive(Debug)]
pub struct RunOutput {
    pub answer: Answer<Bytes>,
    pub memory: Reservation,
}

/// The outcome of a call that stores data.
#[derive(Debug)]
pub enum Outcome<T> {
    Answered(T),
    /// The member has not received the request.
    NotSent(Fault),
    /// There was no valid response. The member may have stored the data.
    Unknown(Fault),
}

pub fn no_member(role: Role) -> Fault {
    Fault::of(FaultId::PartUnreachable, format!("no {} is running: start one", role.as_str()))
}

/// Returns whether a member did not respond or does not serve queries now. Other faults concern the query itself.
pub fn is_unreachable(fault: &Fault) -> bool {
    matches!(fault.id, FaultId::PartUnreachable | FaultId::Starting | FaultId::Stopping)
        || fault.kind == Kind::Unimplemented
}

/// Returns whether a query failed because of the state of one member, so that another one may answer it.
pub fn can_try_another(fault: &Fault) -> bool {
    is_unreachable(fault)
        || matches!(
            fault.id,
            FaultId::TooManyQueries | FaultId::MemoryFull | FaultId::BucketFailing | FaultId::BucketDenied
        )
}
