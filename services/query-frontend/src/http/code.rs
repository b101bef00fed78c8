//! The routes about the code of a selection: `/api/v1/lines` and `/api/v1/debuginfo/missing`.
//!
//! A GET has a text query. A POST has a selection in JSON, which can also filter stacks, profiles and spans.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::Response;
use flamestore_model::{Fault, TimeRange};
use flamestore_query::blocking;
use flamestore_rpc::{RequestBudget, read_body};
use http::Method;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::compare::{MAX_BODY_BYTES, selection};
use super::{Parameters, json, refused};
use crate::frontend::Frontend;
use flamestore_analysis::frontend::Caller;
use flamestore_analysis::quantities::without_end;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::stacktraces::MergeForm;

const FUNCTION: &str = "function";

pub(super) async fn lines(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let answer = async {
        let CodeRequest { caller, wanted, range, function } = CodeRequest::read(&frontend, request).await?;
        let function = function.ok_or_else(|| Fault::invalid(format!("{FUNCTION:?} is required")))?;
        json(&frontend.lines(&caller, &wanted, range, &function).await?)
    };
    answer.await.unwrap_or_else(refused)
}

pub(super) async fn missing_names(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let answer = async {
        let CodeRequest { caller, wanted, range, function } = CodeRequest::read(&frontend, request).await?;
        if function.is_some() {
            return Err(Fault::invalid(format!("{FUNCTION}: no such parameter")));
        }
        json(&frontend.missing_names(&caller, &wanted, range).await?)
    };
    answer.await.unwrap_or_else(refused)
}

struct CodeRequest {
    caller: Caller,
    wanted: CheckedSelect,
    range: Option<TimeRange>,
    function: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body<'a> {
    #[serde(borrow)]
    selection: &'a RawValue,
    function: Option<String>,
}

impl CodeRequest {
    async fn read(frontend: &Frontend, request: Request) -> Result<CodeRequest, Fault> {
        let (parts, body) = request.into_parts();
        let (caller, now_ms) = (Caller::of(&parts.extensions)?, frontend.now_ms());
        if parts.method != Method::POST {
            let query = parts.uri.query().map(str::to_owned);
            let parameters = Parameters::read(query, &["query", "from", "until", FUNCTION])?;
            let merge = frontend.single_selection(&caller, &parameters.selection(now_ms)?, MergeForm::Pprof).await?;
            let range = merge.range(&frontend.limits(&caller), now_ms)?;
            let function = parameters.get(FUNCTION).map(str::to_owned);
            return Ok(CodeRequest { caller, wanted: merge.wanted, range, function });
        }
        let body = read_body(&parts.headers, body, MAX_BODY_BYTES, &RequestBudget::of(&parts.extensions)).await?;
        let parse = move || {
            let body: Body<'_> = serde_json::from_slice(&body)
                .map_err(|e| Fault::invalid(format!("the body must be a JSON object with selection: {e}")))?;
            let merge = selection(body.selection).map_err(|fault| fault.at("selection"))?;
            Ok::<_, Fault>((merge, body.function.filter(|name| !name.is_empty())))
        };
        let (merge, function) = blocking(parse).await??;
        let range = merge.range(&frontend.limits(&caller), now_ms)?.map(without_end);
        Ok(CodeRequest { caller, wanted: merge.wanted, range, function })
    }
}
