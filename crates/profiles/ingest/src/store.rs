//! Prepares the uploads of one call and stores them together.

use std::sync::Arc;

use flamestore_clock::{Clock, Rng};
use flamestore_contract::{Ingester, Pushed};
use flamestore_formats::RawProfile;
use flamestore_limits::Overrides;
use flamestore_memory::RequestBudget;
use flamestore_model::{Fault, FaultId, Kind, ProfileId, TenantId};
use flamestore_pprof::encode::encode_profile;

use crate::prepare::{PreparedProfile, Preparer};
use crate::size::check_total;
use crate::snapshots::{Newest, Snapshots, is_cumulative};
use crate::upload::{Upload, UploadResult};

pub struct UploadStore {
    pub ingester: Arc<dyn Ingester>,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub snapshots: Snapshots,
}

impl UploadStore {
    /// Returns one result for each upload, in order. `turn` is the caller's permission to decode, which ends
    /// before the wait for the log.
    pub async fn store(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        request_budget: &RequestBudget,
        turn: impl Send,
    ) -> Vec<UploadResult> {
        let limits = self.overrides.of(tenant);
        let preparer = Preparer { limits: &limits, clock: &self.clock, rng: &*self.rng, request_budget };
        let sizes: Vec<usize> = uploads.iter().map(|upload| upload.profile.pprof.len()).collect();
        let mut results: Vec<UploadResult> = sizes.iter().map(|_| UploadResult::default()).collect();
        let (mut profiles, mut accepted) = (Vec::new(), Vec::new());
        // The distributor has only checked declared sizes. A call can have several pushes, each with ascending indexes.
        let (mut push_bytes, mut last_index) = (0, 0);
        for (at, (mut upload, result)) in uploads.into_iter().zip(&mut results).enumerate() {
            if at > 0 {
                // A push with many small profiles can take seconds. Other tasks of this thread must not wait that long.
                tokio::task::yield_now().await;
            }
            let index = upload.index;
            if index <= std::mem::replace(&mut last_index, index) {
                push_bytes = 0;
            }
            let mut newest = None;
            let prepare = async {
                check_total(push_bytes, &limits)?;
                if is_cumulative(&upload.profile) {
                    let id = upload.content_id.map(|content| content.id);
                    newest = self.subtract_stored(tenant, id, &mut upload.profile, &preparer).await?;
                }
                preparer.prepare(upload, &mut result.report).await
            };
            let prepared = prepare.await;
            let inflated_bytes = result.report.received.map_or(0, |received| received.inflated_bytes as usize);
            push_bytes += prepared.as_ref().ok().and_then(|prepared| prepared.divided_bytes).unwrap_or(inflated_bytes);
            match prepared {
                Ok(PreparedProfile { parts, reservation, left_out, .. }) => {
                    result.left_out = left_out;
                    accepted.push((at, parts.len(), newest, reservation));
                    profiles.extend(parts);
                }
                // There is no memory. Nothing has been stored yet, so all uploads can be sent again.
                Err(fault) if fault.kind == Kind::Unavailable => {
                    return sizes.iter().map(|bytes| UploadResult::refused(fault.again(), *bytes)).collect();
                }
                Err(fault) => result.refuse(fault.at(format_args!("profile {index} of the push")), sizes[at]),
            }
        }
        drop(turn);
        let stored = if profiles.is_empty() { Vec::new() } else { self.ingester.push(tenant, profiles).await };
        let mut of_parts = stored.into_iter();
        for (at, parts, newest, _reservation) in accepted {
            let Some(stored) = of_parts.by_ref().take(parts).reduce(together) else { continue };
            // A file that is sent again can be older than the last stored one, so it starts no sequence.
            if let (Ok(pushed), Some(newest)) = (&stored, newest)
                && (newest.has_predecessor() || !matches!(pushed, Pushed::Duplicate))
            {
                newest.keep();
            }
            match stored {
                Ok(Pushed::Stored) => {}
                Ok(Pushed::StoredWithout(labels)) => results[at].left_out.dropped_labels.insert_all(labels.names()),
                Ok(Pushed::Duplicate) => results[at].report.is_duplicate = true,
                Err(fault) => results[at].refuse(fault, sizes[at]),
            }
        }
        results
    }

    /// Leaves in a file that counts from the start of its process what the stored files of that process lack.
    async fn subtract_stored(
        &self,
        tenant: &TenantId,
        id: Option<ProfileId>,
        upload: &mut RawProfile,
        preparer: &Preparer<'_>,
    ) -> Result<Option<Newest>, Fault> {
        upload.decoded = None;
        let (mut profile, _, _decoding) = preparer.decode(upload.pprof.clone()).await?;
        let bytes = profile.held_bytes();
        let snapshots = self.snapshots.clone();
        let tenant = tenant.clone();
        let mut labels = upload.labels.to_vec();
        let subtract = move || {
            let newest = snapshots.subtract(tenant, id, &mut labels, &mut profile);
            ((newest, labels, encode_profile(&profile)), 0)
        };
        let ((newest, labels, pprof), _) = preparer.request_budget.work(2 * bytes, subtract).await?;
        upload.labels = labels.into();
        upload.pprof = pprof.into();
        Ok(newest)
    }
}

/// Combines the results of two parts of one profile.
fn together(first: Result<Pushed, Fault>, second: Result<Pushed, Fault>) -> Result<Pushed, Fault> {
    match (first, second) {
        (Err(fault), _) | (_, Err(fault)) if fault.id == FaultId::PushPending => Err(fault),
        (Err(fault), Err(_)) => Err(fault),
        // Any other fault promises that nothing is stored, so the distributor would try the next ingester.
        (Err(fault), Ok(_)) | (Ok(_), Err(fault)) => {
            Err(Fault::of(FaultId::PushPending, format!("only a part of a long profile is stored: {fault}")))
        }
        (Ok(Pushed::Duplicate), Ok(pushed)) | (Ok(_), Ok(pushed @ Pushed::StoredWithout(_))) => Ok(pushed),
        (Ok(pushed), Ok(_)) => Ok(pushed),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_of_which_a_part_is_stored_is_pending() {
        let full = || Err(Fault::of(FaultId::MemoryFull, "no memory"));
        let id = |result: Result<Pushed, Fault>| result.err().map(|fault| fault.id);
        assert_eq!(id(together(Ok(Pushed::Stored), full())), Some(FaultId::PushPending));
        assert_eq!(id(together(full(), full())), Some(FaultId::MemoryFull));
        assert!(matches!(together(Ok(Pushed::Duplicate), Ok(Pushed::Stored)), Ok(Pushed::Stored)));
    }
}
