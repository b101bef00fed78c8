//! Sends uploads to the ingesters of a cluster.
//!
//! If an ingester has certainly not stored a profile, because it is unreachable, starting, stopping or full, the
//! profile is sent to the next ingester in the ring, with the same profile id.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_api::{Ingester, PushedProfile};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_remote::{Outcome, Peer, Peers, UploadHandler, fault};
use flamestore_ring::{Cluster, Member, Placement};
use futures::future::join_all;

use crate::uploads::{UploadParts, UploadStore};

/// Maximum number of ingesters that are tried for one profile.
const MAX_TRIES: usize = 4;

/// The ingesters of a cluster.
pub struct IngesterRing {
    placement: Placement,
    peers: Arc<Peers>,
    /// For ingesters of an earlier version, which do not check uploads.
    parts: UploadParts,
}

/// An ingester of an earlier version, which stores checked profiles.
struct EarlierIngester(Peer);

#[async_trait]
impl Ingester for EarlierIngester {
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<(), Fault>> {
        self.0.push_checked(tenant, profiles).await
    }
}

/// An upload, with the values that determine its ingester.
pub(crate) struct PlacedUpload {
    pub(crate) message: wire::Upload,
    pub(crate) service: String,
    /// The hash of the series labels.
    pub(crate) series: u64,
}

/// An upload that is not stored yet.
struct Pending {
    /// Index in the push.
    index: usize,
    message: wire::Upload,
    /// The ingesters to try, in reverse order.
    owners: Vec<Arc<Member>>,
}

/// The result of an ingester, or the fault if there was none.
pub(crate) type UploadOutcome = Result<wire::UploadResult, Fault>;

/// The outcome of one attempt, and whether the upload can be sent to another ingester.
enum Attempt {
    Final(UploadOutcome),
    Retry(UploadOutcome),
}

impl IngesterRing {
    pub fn new(cluster: Arc<Cluster>, peers: Arc<Peers>, parts: UploadParts) -> Self {
        IngesterRing { placement: Placement::new(cluster), peers, parts }
    }

    /// Returns one outcome for each upload, in order.
    pub(crate) async fn send(&self, tenant: &TenantId, uploads: Vec<PlacedUpload>) -> Vec<UploadOutcome> {
        let no_ingester = || Fault::of(FaultId::PartUnreachable, "no ingester is running: start one");
        let mut outcomes: Vec<UploadOutcome> = uploads.iter().map(|_| Err(no_ingester())).collect();
        let mut pending: Vec<Pending> =
            uploads.into_iter().enumerate().map(|(index, upload)| self.pending(tenant, index, upload)).collect();
        while !pending.is_empty() {
            let mut by_owner: BTreeMap<String, (Arc<Member>, Vec<Pending>)> = BTreeMap::new();
            for mut upload in pending.drain(..) {
                // If there are no more ingesters to try, the last outcome is the result.
                if let Some(owner) = upload.owners.pop() {
                    by_owner.entry(owner.id.clone()).or_insert_with(|| (owner, Vec::new())).1.push(upload);
                }
            }
            let calls = by_owner.into_values().map(|(owner, uploads)| self.send_to(tenant, owner, uploads));
            for (upload, attempt) in join_all(calls).await.into_iter().flatten() {
                let index = upload.index;
                outcomes[index] = match attempt {
                    Attempt::Final(outcome) => outcome,
                    Attempt::Retry(outcome) => {
                        pending.push(upload);
                        outcome
                    }
                };
            }
        }
        outcomes
    }

    fn pending(&self, tenant: &TenantId, index: usize, upload: PlacedUpload) -> Pending {
        let PlacedUpload { message, service, series } = upload;
        let placed = self.placement.place(tenant.as_str(), &service, series, message.pprof.len());
        let mut owners: Vec<Arc<Member>> = placed.members().take(MAX_TRIES).cloned().collect();
        self.peers.unresponsive_last(&mut owners, |member| &member.id);
        owners.reverse();
        Pending { index, message, owners }
    }

    /// Sends uploads to one ingester.
    async fn send_to(&self, tenant: &TenantId, owner: Arc<Member>, uploads: Vec<Pending>) -> Vec<(Pending, Attempt)> {
        let all_failed = |uploads: Vec<Pending>, attempt: fn(UploadOutcome) -> Attempt, fault: &Fault| {
            uploads.into_iter().map(|one| (one, attempt(Err(fault.again())))).collect()
        };
        let peer = match self.peers.at(&owner.grpc_address, &owner.id) {
            Ok(peer) => peer,
            Err(fault) => return all_failed(uploads, Attempt::Retry, &fault),
        };
        // The original messages are needed for a retry. Cloning is cheap, because clones share the profile.
        let messages = || uploads.iter().map(|one| one.message.clone()).collect();
        match peer.push(tenant, messages()).await {
            Outcome::Answered(results) => uploads.into_iter().zip(results.into_iter().map(attempt)).collect(),
            Outcome::Unsupported => {
                let store = UploadStore { ingester: Arc::new(EarlierIngester(peer)), parts: self.parts.clone() };
                let results = store.store(tenant, messages()).await;
                uploads.into_iter().zip(results.into_iter().map(attempt)).collect()
            }
            Outcome::NotSent(fault) => {
                tracing::warn!(%tenant, %fault, "sending profiles to the next ingester");
                all_failed(uploads, Attempt::Retry, &fault)
            }
            Outcome::Unknown(fault) => {
                tracing::warn!(%tenant, %fault, "an ingester did not confirm profiles; it may have stored them");
                all_failed(uploads, Attempt::Final, &fault)
            }
        }
    }
}

fn attempt(result: wire::UploadResult) -> Attempt {
    match &result.fault {
        Some(fault) if is_not_stored(&fault::from_wire(fault.clone())) => Attempt::Retry(Ok(result)),
        _ => Attempt::Final(Ok(result)),
    }
}

/// Returns whether an ingester refused a profile because of its own state. It has not stored the profile then, and
/// another ingester may accept it.
fn is_not_stored(fault: &Fault) -> bool {
    matches!(
        fault.id,
        FaultId::Starting
            | FaultId::Stopping
            | FaultId::MemoryFull
            | FaultId::LogFull
            | FaultId::BucketFailing
            | FaultId::PartUnreachable
    )
}
