//! The gRPC service `push.v1.PusherService`, which SDKs and Alloy call.

use std::sync::Arc;

use bytes::Bytes;
use flamestore_formats::{Arrival, Identity, RawProfile};
use flamestore_ingest::too_large;
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_proto::push::v1::PushRequest;
use flamestore_rpc::{request_budget, to_status};
use futures::future::BoxFuture;
use tonic::{Request, Response, Status};

use crate::content_id::IdempotencyKey;
use crate::push::Distributor;
use crate::push_message;
use crate::raw::{RawMethod, RawService, response};

/// The gRPC service of a [`Distributor`]. Connect requests use it, too.
pub type PusherRpc = RawService<PusherMethod>;

#[derive(Clone)]
pub struct PusherMethod(Arc<Distributor>);

impl From<Arc<Distributor>> for PusherMethod {
    fn from(distributor: Arc<Distributor>) -> Self {
        PusherMethod(distributor)
    }
}

impl RawMethod for PusherMethod {
    const SERVICE: &str = "push.v1.PusherService";
    const PATH: &str = "/push.v1.PusherService/Push";

    fn handle(self, request: Request<Bytes>) -> BoxFuture<'static, Result<Response<Bytes>, Status>> {
        Box::pin(async move { self.push(request).await })
    }
}

impl PusherMethod {
    async fn push(&self, request: Request<Bytes>) -> Result<Response<Bytes>, Status> {
        let tenant = self.0.namespaces.tenant_of_request(request.metadata().as_ref(), request.extensions());
        let tenant = tenant.map_err(to_status)?;
        let request_budget = request_budget(request.extensions());
        let key = IdempotencyKey::of(request.metadata().as_ref());
        let destination = self.0.namespaces.destination(&tenant, request.metadata().as_ref(), request.extensions());
        let destination = destination.map_err(to_status)?;
        destination.trace.facts().bytes = request.get_ref().len();
        let request = push_message::read(request.into_inner(), &request_budget).await.map_err(to_status)?;
        if let Err(fault) = self.check_size(&tenant, &request).and_then(|()| check_has_profiles(&request)) {
            destination.note(request.series.into_iter().map(|series| {
                let labels = Vec::from_iter(series.labels.into_iter().map(|label| (label.name, label.value)));
                (labels, series.samples.len().max(1) as u64)
            }));
            return Err(to_status(fault));
        }
        let uploads = uploads(request, key);
        destination.note_profiles(&uploads);
        let receipt = self.0.push_to(&destination, uploads, &request_budget).await.map_err(to_status)?;
        Ok(response(Bytes::new(), &receipt))
    }

    /// Refuses a push over the tenant's size limit. The limit for all tenants was already checked when the message was
    /// received.
    fn check_size(&self, tenant: &TenantId, request: &PushRequest) -> Result<(), Fault> {
        let Some(max) = self.0.overrides().of(tenant).body_limit_bytes() else { return Ok(()) };
        let profiles = request.series.iter().flat_map(|s| &s.samples).map(|s| s.raw_profile.len()).sum::<usize>();
        let labels = request.series.iter().flat_map(|s| &s.labels).map(|l| l.name.len() + l.value.len()).sum::<usize>();
        if profiles + labels <= max { Ok(()) } else { Err(too_large(max)) }
    }
}

fn check_has_profiles(request: &PushRequest) -> Result<(), Fault> {
    if request.series.iter().all(|series| series.samples.is_empty()) {
        return Err(Fault::of(FaultId::NoProfiles, "no profiles received: send at least one series with one sample"));
    }
    Ok(())
}

fn uploads(request: PushRequest, key: Option<IdempotencyKey>) -> Vec<RawProfile> {
    let uploads = push_message::uploads(request, Arrival::Push, |id| Identity::of_client_id(id.as_bytes()));
    let mut uploads = Vec::from_iter(uploads);
    if let Some(key) = key {
        uploads.iter_mut().for_each(|profile| key.add_to(profile));
    }
    uploads
}
