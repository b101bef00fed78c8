//! Sends uploads to ingesters, in this process or in others.
//!
//! If an ingester does not confirm a profile, it is sent to the next ingester in the ring. All attempts have the same profile
//! id, which the ingesters store once. They ask each other only about ids that a retry gets again. So a profile with a random
//! id stays with an ingester that may have stored it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_ingest::{Upload, UploadResult};
use flamestore_memory::RequestBudget;
use flamestore_model::{FaultId, Fingerprint, Kind, TenantId};
use flamestore_remote::{Outcome, Peers, no_member};
use flamestore_ring::{Cluster, Member, Placement, Role};
use futures::future::join_all;

use crate::pauses::Pauses;
use crate::repeats::RepeatBudget;
use crate::sick::{Rank, SickIngesters};

/// Maximum number of ingesters that are tried for one profile, apart from those that cannot be reached.
const MAX_TRIES: usize = 4;
/// Time for which an upload with an unknown outcome is repeated, as a multiple of the timeout of a call.
const REPEAT_TIMEOUTS: u32 = 2;
/// The delay before a repetition is half the time since the first attempt, within these bounds.
const MIN_DELAY: Duration = Duration::from_millis(50);
const MAX_DELAY: Duration = Duration::from_secs(2);
/// An ingester is slow if it needs this long for a call of at most this size.
const SLOW_CALL: Duration = Duration::from_secs(1);
const SMALL_CALL_BYTES: usize = 256 << 10;
/// The [pause](Pauses) after a refusal, as a share of the timeout of a call.
const PAUSE_SHARE: u32 = 8;

pub(crate) struct IngesterRing {
    placement: Placement,
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    sick: SickIngesters,
    pauses: Pauses,
    repeats: RepeatBudget,
}

pub(crate) struct PlacedUpload {
    upload: Upload,
    /// The ingesters that are left to try, in reverse order.
    owners: Vec<Arc<Member>>,
    /// The number of those that have not had an attempt.
    untried: usize,
    /// The ids of the ingesters that have certainly not stored the profile.
    tried: Vec<String>,
    /// An ingester may have stored the profile. The owners are then tried in turns, until one confirms it.
    in_doubt: bool,
    /// The result of the last attempt.
    result: Option<UploadResult>,
}

impl IngesterRing {
    pub(crate) fn new(cluster: Arc<Cluster>, peers: Arc<Peers>) -> Self {
        IngesterRing {
            placement: Placement::new(cluster.clone()),
            cluster,
            peers,
            sick: SickIngesters::default(),
            pauses: Pauses::default(),
            repeats: RepeatBudget::new(),
        }
    }

    /// See [`Placement::with_small_tenants`].
    pub(crate) fn with_small_tenants(self, bytes_per_second: usize) -> Self {
        IngesterRing { placement: self.placement.with_small_tenants(bytes_per_second), ..self }
    }

    /// Probes sick ingesters until the future is dropped.
    pub(crate) async fn run(&self) {
        self.sick.run(&self.cluster, &self.peers).await;
    }

    pub(crate) fn place(&self, tenant: &TenantId, service: &str, series: Fingerprint, upload: Upload) -> PlacedUpload {
        let placed = self.placement.place(tenant.as_str(), service, series.0, upload.profile.pprof.len());
        let mut owners: Vec<Arc<Member>> = placed.members().take(MAX_TRIES).cloned().collect();
        if owners.iter().any(|member| self.sick.rank(member) != Rank::Healthy) {
            owners = placed.members().cloned().collect();
            owners.sort_by_cached_key(|member| self.sick.rank(member));
            owners.truncate(MAX_TRIES);
        }
        owners.reverse();
        PlacedUpload { upload, untried: owners.len(), owners, tried: Vec::new(), in_doubt: false, result: None }
    }

    /// Returns one result for each upload, in order.
    pub(crate) async fn send(
        &self,
        tenant: &TenantId,
        mut uploads: Vec<PlacedUpload>,
        budget: &RequestBudget,
    ) -> Vec<UploadResult> {
        let started = self.cluster.clock().monotonic_nanos();
        self.repeats.note_pushes(uploads.len());
        while uploads.iter().any(|upload| !upload.owners.is_empty()) {
            let elapsed = self.cluster.clock().since(started);
            if elapsed >= REPEAT_TIMEOUTS * self.peers.timeouts.push && uploads.iter().any(|upload| upload.in_doubt) {
                break;
            }
            if uploads.iter().all(|upload| upload.untried == 0 || upload.owners.is_empty()) {
                tokio::time::sleep((elapsed / 2).clamp(MIN_DELAY, MAX_DELAY)).await;
            }
            let mut by_owner = BTreeMap::new();
            for upload in &mut uploads {
                if let Some(owner) = upload.owners.pop() {
                    by_owner.entry(owner.id.clone()).or_insert_with(|| (owner, Vec::new())).1.push(upload);
                }
            }
            let mut calls = Vec::new();
            for (owner, uploads) in by_owner.into_values() {
                calls.push(self.send_to(tenant, owner, uploads, budget));
            }
            join_all(calls).await;
        }
        let result = |placed: PlacedUpload| {
            placed
                .result
                .unwrap_or_else(|| UploadResult::refused(no_member(Role::Ingester), placed.upload.profile.pprof.len()))
        };
        uploads.into_iter().map(result).collect()
    }

    async fn send_to(
        &self,
        tenant: &TenantId,
        owner: Arc<Member>,
        mut uploads: Vec<&mut PlacedUpload>,
        budget: &RequestBudget,
    ) {
        let started = self.cluster.clock().monotonic_nanos();
        if let Some(refusal) = self.pauses.refusal(tenant, &owner.id, started) {
            for placed in uploads {
                let result = UploadResult::refused(refusal.again(), placed.upload.profile.pprof.len());
                self.record(placed, &owner, result, false);
            }
            return;
        }
        let copies: Vec<Upload> = uploads.iter_mut().map(|placed| placed.copy()).collect();
        let is_small = copies.iter().map(|upload| upload.profile.pprof.len()).sum::<usize>() <= SMALL_CALL_BYTES;
        let outcome = self.peers.of(&owner).upload(tenant, copies, budget).await;
        let (fault, may_be_stored) = match outcome {
            Outcome::Answered(results) => {
                let is_slow = is_small && self.cluster.clock().since(started) > SLOW_CALL;
                if is_slow || results.iter().any(|result| result.is_degraded) {
                    self.sick.add(&owner, false);
                }
                let mut faults = results.iter().filter_map(|result| result.fault.as_ref());
                if let Some(refusal) = faults.find(|fault| fault.id == FaultId::Overloaded) {
                    let pause_nanos = (self.peers.timeouts.push / PAUSE_SHARE).as_nanos() as u64;
                    self.pauses.start(tenant, &owner.id, refusal, self.cluster.clock().monotonic_nanos(), pause_nanos);
                }
                for (placed, result) in uploads.into_iter().zip(results) {
                    if is_for_load(&result) && placed.result.is_some() {
                        self.repeats.note_refused_repetition();
                    }
                    let is_pending = result.fault.as_ref().is_some_and(|fault| fault.id == FaultId::PushPending);
                    self.record(placed, &owner, result, is_pending);
                }
                return;
            }
            Outcome::NotSent(fault) => (fault, false),
            Outcome::Unknown(fault) => (fault, true),
        };
        self.sick.add(&owner, true);
        tracing::warn!(%tenant, %fault, may_be_stored, "an ingester did not confirm profiles");
        for placed in uploads {
            let result = UploadResult::refused(fault.again(), placed.upload.profile.pprof.len());
            self.record(placed, &owner, result, may_be_stored);
            if !placed.in_doubt {
                self.add_owner(placed);
            }
        }
    }

    /// Replaces an owner that could not be reached.
    fn add_owner(&self, placed: &mut PlacedUpload) {
        let is_new = |member: &&Member| {
            !placed.tried.contains(&member.id) && placed.owners.iter().all(|owner| owner.id != member.id)
        };
        let ring = self.cluster.ring(Role::Ingester);
        if let Some(next) = ring.members().filter(is_new).find(|member| self.sick.rank(member) != Rank::Unreachable) {
            placed.owners.insert(0, Arc::new(next.clone()));
            placed.untried += 1;
        }
    }

    /// Records the result of an attempt, and decides about the next one.
    fn record(&self, placed: &mut PlacedUpload, owner: &Member, result: UploadResult, may_be_stored: bool) {
        placed.in_doubt |= may_be_stored;
        if !placed.in_doubt && is_unavailable(&result) {
            placed.tried.push(owner.id.clone());
        }
        placed.untried = placed.untried.saturating_sub(1);
        if (!is_unavailable(&result) && !may_be_stored) || (is_for_load(&result) && !self.repeats.allows_repetition()) {
            placed.owners.clear();
        } else if placed.in_doubt {
            if placed.upload.content_id.is_none() {
                placed.owners.clear();
                placed.untried = 0;
            }
            // The ingester may have restarted at another address.
            if let Some(again) = self.cluster.member(&owner.id) {
                placed.owners.insert(0, Arc::new(again));
            }
        }
        // A refusal would tell the client that the profile is not stored.
        if !placed.in_doubt || may_be_stored || result.fault.is_none() {
            placed.result = Some(result);
        }
    }
}

/// Returns whether an ingester has refused a profile because of its own state, so that another attempt is useful.
fn is_unavailable(result: &UploadResult) -> bool {
    result.fault.as_ref().is_some_and(|fault| fault.kind == Kind::Unavailable)
}

fn is_for_load(result: &UploadResult) -> bool {
    let id = result.fault.as_ref().map(|fault| fault.id);
    matches!(id, Some(FaultId::Overloaded | FaultId::MemoryFull | FaultId::LogBusy))
}

impl PlacedUpload {
    /// Copies share the file. Only the first one has the decoded profile.
    fn copy(&mut self) -> Upload {
        let decoded = self.upload.profile.decoded.take();
        let mut copy = self.upload.clone();
        copy.profile.decoded = decoded;
        copy
    }
}
