//! Handles calls between the processes of a cluster. Only the gRPC port accepts them. The calls have no tenant
//! header, because their messages contain the tenant.

use std::sync::Arc;

use axum::body::Body;
use http::{Request, Response};
use tower::ServiceExt;

use crate::body_budget::BodyBudget;

/// Prefix of the paths of these calls.
const PACKAGE: &str = "/flamestore.internal.";

/// Whether a path is that of a call between members.
pub fn is_internal(path: &str) -> bool {
    path.starts_with(PACKAGE)
}

/// Returns the metric label of a call. The calls are defined in `proto/flamestore/internal`.
pub(crate) fn route(path: &str) -> Arc<str> {
    let is_known = flamestore_proto::INTERNAL_METHODS.lines().any(|method| method == path);
    if is_known { path.into() } else { "other".into() }
}

/// Handles a call. Its body counts towards the budget for request bodies.
pub(crate) async fn answer(
    router: axum::Router,
    body_budget: Option<&Arc<BodyBudget>>,
    request: Request<Body>,
) -> Response<Body> {
    let (parts, body) = request.into_parts();
    let (body, _reservation) = match body_budget {
        None => (body, None),
        Some(body_budget) => {
            let (body, reservation) = body_budget.limit_call(body);
            (body, Some(reservation))
        }
    };
    match router.oneshot(Request::from_parts(parts, body)).await {
        Ok(response) => response,
        Err(never) => match never {},
    }
}
