//! Forwards uploads to the ingesters of a cluster. Ingesters decode them, so that each profile is decoded only once.

use std::sync::Arc;

use flamestore_formats::RawProfile;
use flamestore_limits::Limits;
use flamestore_model::labels::names;
use flamestore_model::{Fault, TenantId};
use flamestore_pprof::declared_bytes;
use flamestore_remote::fault;

use crate::admission::Admission;
use crate::observe::{ProfileObserver, ProfileReport};
use crate::prepare::{Reception, UploadLabels};
use crate::push::{Distributor, Faults, PushReceipt};
use crate::ring::{IngesterRing, PlacedUpload};
use crate::upload_wire;

impl Distributor {
    /// Applies the limits that need no decoded profile, and sends the uploads to ingesters.
    pub(crate) async fn forward(
        &self,
        ring: &IngesterRing,
        tenant: &TenantId,
        limits: &Arc<Limits>,
        uploads: impl Iterator<Item = RawProfile> + Send,
    ) -> (PushReceipt, Faults) {
        let mut admission = Admission::new(&self.gates, tenant, limits);
        let (mut receipt, mut faults) = (PushReceipt::default(), Faults::default());
        let (mut accepted, mut observers) = (Vec::new(), Vec::new());
        for (index, upload) in uploads.enumerate() {
            let (bytes, declared) = (upload.pprof.len(), declared_bytes(&upload.pprof));
            let mut observer = ProfileObserver::new(&*self.parts.observer, tenant, upload.arrival);
            match self.accept(index, upload, declared, limits, &mut admission, &mut observer) {
                Ok(upload) => {
                    accepted.push(upload);
                    observers.push((observer, bytes, declared));
                }
                Err(fault) => {
                    observer.report(&ProfileReport::of_refused(&fault, bytes));
                    faults.add(fault.at(format_args!("profile {index} of the push")));
                }
            }
        }
        if accepted.is_empty() {
            return (receipt, faults);
        }
        let outcomes = ring.send(tenant, accepted).await;
        for (outcome, (observer, bytes, declared)) in outcomes.into_iter().zip(observers) {
            match outcome {
                Ok(mut result) => {
                    let fault = result.fault.take().map(fault::from_wire);
                    let (report, left_out) = upload_wire::result_from_wire(result);
                    let inflated = report.received.map_or(0, |received| received.inflated_bytes as usize);
                    admission.charge_undeclared(inflated.saturating_sub(declared));
                    observer.report(&report);
                    receipt.left_out.add(&left_out);
                    receipt.profiles += u64::from(report.stored.is_some());
                    fault.into_iter().for_each(|fault| faults.add(fault));
                }
                Err(fault) => {
                    observer.report(&ProfileReport::of_refused(&fault, bytes));
                    faults.add(fault);
                }
            }
        }
        (receipt, faults)
    }

    fn accept<'a>(
        &self,
        index: usize,
        upload: RawProfile,
        declared_bytes: usize,
        limits: &'a Limits,
        admission: &mut Admission<'_>,
        observer: &mut ProfileObserver<'a>,
    ) -> Result<PlacedUpload, Fault> {
        admission.check()?;
        let labels = UploadLabels::of(&upload, limits)?;
        observer.identify(&labels);
        let reception = Reception::now(&*self.parts.clock, &*self.parts.rng);
        let UploadLabels { labels, groups } = labels;
        let annotations = admission.admit(&groups, reception.nanos, declared_bytes, labels.text_bytes())?;
        Ok(PlacedUpload {
            service: labels.get(names::SERVICE_NAME).unwrap_or_default().to_owned(),
            series: labels.fingerprint().0,
            message: upload_wire::to_wire(index, &upload, reception, &annotations),
        })
    }
}
