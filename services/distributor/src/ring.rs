//! Sends uploads to ingesters, in this process or in others.
//!
//! If an ingester has certainly not stored a profile, because it is unreachable, starting, stopping or full, the
//! profile is sent to the next ingester in the ring, with the same profile id.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_ingest::{Upload, UploadResult};
use flamestore_model::{Fingerprint, Kind, TenantId};
use flamestore_remote::{Outcome, Peers, no_member};
use flamestore_ring::{Cluster, Member, Placement, Role};
use flamestore_rpc::RequestBudget;
use futures::future::join_all;

/// Maximum number of ingesters that are tried for one profile.
const MAX_TRIES: usize = 4;

pub(crate) struct IngesterRing {
    placement: Placement,
    peers: Arc<Peers>,
}

pub(crate) struct PlacedUpload {
    upload: Upload,
    /// The ingesters that are left to try, in reverse order.
    owners: Vec<Arc<Member>>,
    /// The result of the last attempt.
    result: Option<UploadResult>,
}

impl IngesterRing {
    pub(crate) fn new(cluster: Arc<Cluster>, peers: Arc<Peers>) -> Self {
        IngesterRing { placement: Placement::new(cluster), peers }
    }

    pub(crate) fn place(&self, tenant: &TenantId, service: &str, series: Fingerprint, upload: Upload) -> PlacedUpload {
        let placed = self.placement.place(tenant.as_str(), service, series.0, upload.profile.pprof.len());
        let mut owners: Vec<Arc<Member>> = placed.members().take(MAX_TRIES).cloned().collect();
        owners.sort_by_cached_key(|member| self.peers.is_avoided(member));
        owners.reverse();
        PlacedUpload { upload, owners, result: None }
    }

    /// Returns one result for each upload, in order.
    pub(crate) async fn send(
        &self,
        tenant: &TenantId,
        mut uploads: Vec<PlacedUpload>,
        budget: &RequestBudget,
    ) -> Vec<UploadResult> {
        while uploads.iter().any(|upload| !upload.owners.is_empty()) {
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
        let copies = uploads.iter_mut().map(|placed| placed.copy()).collect();
        let (fault, may_be_stored) = match self.peers.of(&owner).upload(tenant, copies, budget).await {
            Outcome::Answered(results) => {
                for (placed, result) in uploads.into_iter().zip(results) {
                    // Another ingester may accept a profile that this one refused because of its own state.
                    if result.fault.as_ref().is_none_or(|fault| fault.kind != Kind::Unavailable) {
                        placed.owners.clear();
                    }
                    placed.result = Some(result);
                }
                return;
            }
            Outcome::NotSent(fault) => (fault, false),
            Outcome::Unknown(fault) => (fault, true),
        };
        tracing::warn!(%tenant, %fault, may_be_stored, "an ingester did not confirm profiles");
        for placed in uploads {
            if may_be_stored {
                placed.owners.clear();
            }
            placed.result = Some(UploadResult::refused(fault.again(), placed.upload.profile.pprof.len()));
        }
    }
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
