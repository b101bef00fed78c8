//! The routes `/api/v1/regressions` and `/api/v1/deploys`.

use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::Response;
use flamestore_analysis::regressions::RegressionRequest;
use flamestore_findings::search;
use flamestore_model::{Fault, QueryText};
use flamestore_rpc::{Access, HttpRoutes};

use crate::frontend::Frontend;
use crate::http::{FromCaller, Parameters, json, refused};

pub(crate) fn routes(frontend: Arc<Frontend>) -> HttpRoutes {
    HttpRoutes::new()
        .get("/api/v1/regressions", Access::Read, regressions)
        .get("/api/v1/deploys", Access::Read, deploys)
        .with_state(frontend)
}

async fn regressions(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let mut report =
            search::regressions(&frontend.context, &caller, &request(query, caller.limits.now_ms)?).await?;
        report.set_locks_apart();
        // Both reports have the field `partial`.
        caller.report.note_marked();
        json(&report)
    };
    answer.await.unwrap_or_else(refused)
}

async fn deploys(
    State(frontend): State<Arc<Frontend>>,
    FromCaller(caller): FromCaller,
    RawQuery(query): RawQuery,
) -> Response {
    let answer = async {
        let report = search::deploys(&frontend.context, &caller, &request(query, caller.limits.now_ms)?).await?;
        caller.report.note_marked();
        json(&report)
    };
    answer.await.unwrap_or_else(refused)
}

fn request(query: Option<String>, now_ms: i64) -> Result<RegressionRequest, Fault> {
    let parameters = Parameters::read(query, &["from", "until", "query"])?;
    let (from_ms, until_ms) = parameters.range_ms("from", "until", now_ms)?;
    let selector = parameters.get("query").map(QueryText::selector_of).transpose()?.unwrap_or_default();
    // The API treats the time 0 as missing, but here it was given.
    Ok(RegressionRequest { selector, from_ms: from_ms.max(1), until_ms: until_ms.max(1) })
}
