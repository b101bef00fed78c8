//! Decodes and stores the uploads that distributors send to this ingester.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_api::Ingester;
use flamestore_clock::{Clock, Rng};
use flamestore_limits::{Limits, Overrides};
use flamestore_model::{Fault, TenantId};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_remote::{UploadHandler, fault};
use flamestore_rpc::{DecodeBudget, RequestBudget};

use crate::left_out::LeftOut;
use crate::observe::ProfileReport;
use crate::prepare::{PreparedProfile, Preparer, StoreBatch, UploadLabels};
use crate::upload_wire::{self, ReceivedUpload};

/// Checks uploads as a distributor does in a single process, but without limits that concern several ingesters.
pub struct UploadStore {
    pub ingester: Arc<dyn Ingester>,
    pub parts: UploadParts,
}

/// The other dependencies of an [`UploadStore`].
#[derive(Clone)]
pub struct UploadParts {
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub decode_budget: Arc<DecodeBudget>,
}

/// The result of an upload so far.
struct StoreResult {
    report: ProfileReport,
    left_out: LeftOut,
    bytes: usize,
    fault: Option<Fault>,
}

#[async_trait]
impl UploadHandler for UploadStore {
    async fn store(&self, tenant: &TenantId, uploads: Vec<wire::Upload>) -> Vec<wire::UploadResult> {
        let (limits, request_budget) = (self.parts.overrides.of(tenant), self.parts.decode_budget.request_budget());
        let (mut results, mut accepted) = (Vec::with_capacity(uploads.len()), StoreBatch::default());
        for upload in uploads {
            let mut result = StoreResult {
                report: ProfileReport::default(),
                left_out: LeftOut::default(),
                bytes: upload.pprof.len(),
                fault: None,
            };
            let index = upload.index;
            match self.prepare(upload, &limits, &request_budget, &mut result.report).await {
                Ok(PreparedProfile { profile, left_out }) => {
                    result.left_out = left_out;
                    accepted.add(profile);
                }
                Err(fault) => result.refuse(fault.at(format_args!("profile {index} of the push"))),
            }
            results.push(result);
            // Other tasks of this thread must not wait for all uploads.
            tokio::task::yield_now().await;
        }
        let stored = accepted.store(&*self.ingester, tenant).await;
        let waiting = results.iter_mut().filter(|result| result.report.stored.is_some());
        for (result, stored) in waiting.zip(stored) {
            if let Err(fault) = stored {
                result.refuse(fault);
            }
        }
        results.into_iter().map(StoreResult::into_wire).collect()
    }
}

impl UploadStore {
    async fn prepare(
        &self,
        upload: wire::Upload,
        limits: &Arc<Limits>,
        request_budget: &RequestBudget,
        report: &mut ProfileReport,
    ) -> Result<PreparedProfile, Fault> {
        let ReceivedUpload { profile, reception, annotations, .. } = upload_wire::from_wire(upload)?;
        let labels = UploadLabels::of(&profile, limits)?;
        let UploadParts { clock, rng, .. } = &self.parts;
        let preparer = Preparer { limits, clock, rng: &**rng, request_budget };
        preparer.prepare(profile, labels, reception, report, |_| Ok(annotations)).await
    }
}

impl StoreResult {
    fn refuse(&mut self, fault: Fault) {
        self.report.refused(&fault, self.bytes);
        self.fault = Some(fault);
    }

    fn into_wire(self) -> wire::UploadResult {
        let fault = self.fault.as_ref().map(fault::to_wire);
        wire::UploadResult { fault, ..upload_wire::result_to_wire(self.report, &self.left_out) }
    }
}
