//! OTLP profiles over gRPC. The service receives encoded messages, because revisions of the protocol use the same field
//! numbers for different fields, and no generated type can decode all of them.

use std::sync::Arc;

use bytes::Bytes;
use flamestore_rpc::{request_budget, to_status};
use futures::future::BoxFuture;
use prost::Message;
use tonic::{Request, Response, Status};

use crate::content_id::IdempotencyKey;
use crate::otlp::{self, EXPORT_PATH};
use crate::push::Distributor;
use crate::raw::{RawMethod, RawService, response};

/// The gRPC service of a [`Distributor`] for OTLP exporters.
pub type OtlpProfilesRpc = RawService<OtlpProfilesMethod>;

#[derive(Clone)]
pub struct OtlpProfilesMethod(Arc<Distributor>);

impl From<Arc<Distributor>> for OtlpProfilesMethod {
    fn from(distributor: Arc<Distributor>) -> Self {
        OtlpProfilesMethod(distributor)
    }
}

impl RawMethod for OtlpProfilesMethod {
    const SERVICE: &str = otlp::SERVICE;
    const PATH: &str = EXPORT_PATH;

    fn handle(self, request: Request<Bytes>) -> BoxFuture<'static, Result<Response<Bytes>, Status>> {
        Box::pin(async move {
            let tenant = self.0.namespaces.tenant_of_request(request.metadata().as_ref(), request.extensions());
            let tenant = tenant.map_err(to_status)?;
            let request_budget = request_budget(request.extensions());
            let declared = otlp::declared(request.metadata().as_ref()).map_err(to_status)?;
            let key = IdempotencyKey::of(request.metadata().as_ref());
            let destination = self
                .0
                .namespaces
                .destination(&tenant, request.metadata().as_ref(), request.extensions())
                .map_err(to_status)?;
            let messages = vec![request.into_inner()];
            let receipt = otlp::export(&self.0, destination, messages, declared, key, &request_budget)
                .await
                .map_err(to_status)?;
            Ok(response(otlp::response(&receipt).encode_to_vec().into(), &receipt))
        })
    }
}
