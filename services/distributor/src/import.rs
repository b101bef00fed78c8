//! The route `/api/v1/import`, which takes profiles that another server has stored. Its body is a `push.v1.PushRequest`.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use flamestore_formats::Arrival;
use flamestore_model::Fault;
use flamestore_rpc::{Tenants, request_budget};

use crate::content_id::of_import;
use crate::http::{read_body, respond};
use crate::push::Distributor;
use crate::push_message;
use crate::receipt::PushReceipt;
use crate::refusals::{Cause, Refusal};

pub(crate) async fn import(State(distributor): State<Arc<Distributor>>, request: Request) -> Response {
    let receipt = push(&distributor, request).await;
    let duplicates = receipt.as_ref().map_or(0, |receipt| receipt.duplicates);
    ([("x-flamestore-duplicates", duplicates)], respond(receipt)).into_response()
}

async fn push(distributor: &Distributor, request: Request) -> Result<PushReceipt, Fault> {
    let tenant = Tenants::of(request.extensions())?.single()?.clone();
    let (limits, request_budget) = (distributor.overrides().of(&tenant), request_budget(request.extensions()));
    let (parts, body) = request.into_parts();
    let read = async { push_message::read(read_body(&parts.headers, body, &limits).await?, &request_budget).await };
    let message = read
        .await
        .inspect_err(|fault| distributor.refusals.add_undecoded(Refusal::new(&tenant, "", Cause::Refused(fault)), 0))?;
    let uploads = push_message::uploads(message, Arrival::Import, of_import);
    distributor.import(&tenant, uploads, &request_budget).await
}
