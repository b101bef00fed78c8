//! The routes about the code of a selection: `/api/v1/lines` and `/api/v1/debuginfo/missing`.
//!
//! A GET has a text query. A POST has a selection in JSON, which can also filter stacks, profiles and spans.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::Response;
use flamestore_analysis::Caller;
use flamestore_analysis::lines::LinesRequest;
use flamestore_analysis::missing_names::MissingNamesRequest;
use flamestore_analysis::quantities::without_end;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::stacktraces::MergeForm;
use flamestore_model::{BuildId, Fault, TimeRange};
use flamestore_rpc::read_body;
use flamestore_tasks::blocking;
use http::Method;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::compare::{MAX_BODY_BYTES, selection_message};
use super::{Parameters, json, refused};
use crate::frontend::Frontend;
use crate::grpc::{aggregating, merge_request};
use crate::text_query::single_selection;

const FUNCTION: &str = "function";

pub(super) async fn lines(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let answer = async {
        let CodeRequest { caller, wanted, range, function, only_largest } =
            CodeRequest::read(&frontend, request).await?;
        let function = function.ok_or_else(|| Fault::invalid(format!("{FUNCTION:?} is required")))?;
        json(&caller.run(LinesRequest { wanted, range, function, only_largest }).await?)
    };
    answer.await.unwrap_or_else(refused)
}

pub(super) async fn missing_names(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let answer = async {
        let CodeRequest { caller, wanted, range, function, .. } = CodeRequest::read(&frontend, request).await?;
        if function.is_some() {
            return Err(Fault::invalid(format!("{FUNCTION}: no such parameter")));
        }
        let mut missing = caller.run(MissingNamesRequest { wanted, range }).await?;
        missing.uploads_enabled = frontend.context.config.debug_info.enabled;
        for binary in &mut missing.binaries {
            if let Some(Ok(build_id)) = binary.build_id.as_deref().map(BuildId::parse) {
                binary.stored = stored_quality(&frontend, &caller, &build_id).await?;
            }
        }
        json(&missing)
    };
    answer.await.unwrap_or_else(refused)
}

/// With several tenants, returns the worst quality, and none if one of them lacks the file.
async fn stored_quality(frontend: &Frontend, caller: &Caller, build_id: &BuildId) -> Result<Option<String>, Fault> {
    let (debuginfo, mut qualities) = (frontend.context.debuginfo()?, Vec::new());
    for tenant in &caller.limits.tenants() {
        qualities.push(debuginfo.state(tenant, build_id).await?.map(|stored| stored.quality));
    }
    Ok(qualities.into_iter().min().flatten().map(|quality| quality.as_str().to_owned()))
}

struct CodeRequest {
    caller: Caller,
    wanted: CheckedSelect,
    range: Option<TimeRange>,
    function: Option<String>,
    only_largest: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
struct Body<'a> {
    #[serde(borrow)]
    selection: &'a RawValue,
    function: Option<String>,
    #[serde(default)]
    only_largest: bool,
}

impl CodeRequest {
    async fn read(frontend: &Arc<Frontend>, request: Request) -> Result<CodeRequest, Fault> {
        let (parts, body) = request.into_parts();
        let caller = frontend.caller(&parts.extensions)?;
        if parts.method != Method::POST {
            let query = parts.uri.query().map(str::to_owned);
            let parameters = Parameters::read(query, &["query", "from", "until", FUNCTION])?;
            let merge =
                single_selection(&caller, &parameters.selection(caller.limits.now_ms)?, MergeForm::Pprof).await?;
            let range = merge.range(&caller.limits)?;
            let function = parameters.get(FUNCTION).map(str::to_owned);
            return Ok(CodeRequest { caller, wanted: merge.wanted, range, function, only_largest: false });
        }
        let body = read_body(&parts, body, MAX_BODY_BYTES).await?;
        let parse = move || {
            let body: Body<'_> = serde_json::from_slice(&body)
                .map_err(|e| Fault::invalid(format!("the body must be a JSON object with selection: {e}")))?;
            let message = selection_message(body.selection).map_err(|fault| fault.at("selection"))?;
            let merge = merge_request(&message).map_err(|fault| fault.at("selection"))?;
            Ok(CodeRequest {
                range: merge.range(&caller.limits)?.map(without_end),
                caller: aggregating(caller, message.aggregation),
                wanted: merge.wanted,
                function: body.function.filter(|name| !name.is_empty()),
                only_largest: body.only_largest,
            })
        };
        blocking(parse).await?
    }
}
