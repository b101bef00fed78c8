//! The route `/api/v1/advice`.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::Response;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_findings::search;

use super::{FromCaller, Parameters, json, refused};
use crate::frontend::Frontend;

pub(super) async fn advice(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let parameters = Parameters::read(query, &["query", "from", "until", "limit", "whole"])?;
        let (from_ms, until_ms) = parameters.range_ms("from", "until", caller.limits.now_ms)?;
        let mut request = AdviceRequest::new(parameters.single_query()?, from_ms, until_ms, parameters.limit()?);
        request.is_whole = parameters.switch("whole")?;
        json(&search::advice(&frontend.context, &caller, request).await?)
    };
    answer.await.unwrap_or_else(refused)
}
