//! `DELETE /api/v1/adhoc/<id>` deletes an uploaded file. Pyroscope's `AdHocProfileService` has no such method.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use flamestore_rpc::{Access, HttpRoutes, Tenants, plain_response};
use http::StatusCode;

use crate::adhoc::{key, not_found};

/// Returns the route. It needs the tenant that the RPC layer attaches to the request.
pub fn routes(bucket: Bucket) -> HttpRoutes {
    HttpRoutes::new().delete("/api/v1/adhoc/{id}", Access::Edit, answer).label("api_v1_adhoc").with_state(bucket)
}

async fn answer(State(bucket): State<Bucket>, tenants: Tenants, Path(id): Path<String>) -> Response {
    match async { remove(&bucket, tenants.single()?, &id).await }.await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn remove(bucket: &Bucket, tenant: &TenantId, id: &str) -> Result<(), Fault> {
    let key = key(tenant, id)?;
    if bucket.head(&key).await?.is_none() {
        return Err(not_found(id));
    }
    bucket.delete(&key).await?;
    tracing::info!(tenant = tenant.as_str(), id, "uploaded profile deleted");
    Ok(())
}
