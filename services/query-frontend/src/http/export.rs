//! The route `/api/v1/export`, from which the web UI and flamectl get their files of stacks.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::export::ExportRequest;
use flamestore_model::Fault;
use flamestore_proto::querier::v1::SelectMergeStacktracesRequest;
use flamestore_proto::types::v1::TimeSeriesAggregationType;
use flamestore_rpc::read_body;
use flamestore_tasks::blocking;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::compare::{MAX_BODY_BYTES, selection_message};
use super::refused;
use crate::frontend::Frontend;
use crate::grpc::merge_request;
use crate::render::StackFormat;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body<'a> {
    #[serde(borrow)]
    selection: &'a RawValue,
    format: StackFormat,
}

/// The response is empty if no sample matches, so that clients save no empty file.
pub(super) async fn export(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let answer = async {
        let mut caller = frontend.caller(&parts.extensions)?;
        let body = read_body(&parts, body, MAX_BODY_BYTES).await?;
        let (selection, format) = blocking(move || parse(&body)).await??;
        if selection.aggregation == Some(TimeSeriesAggregationType::Sum.into()) {
            caller = caller.summing();
        }
        let merge = merge_request(&selection).map_err(|fault| fault.at("selection"))?;
        let request = ExportRequest { merge, is_weighted: selection.weighted };
        let file = frontend.stack_file(&caller, request, format).await?;
        Ok(if file.is_empty { "".into_response() } else { file.response })
    };
    answer.await.unwrap_or_else(refused)
}

fn parse(json: &[u8]) -> Result<(SelectMergeStacktracesRequest, StackFormat), Fault> {
    let body: Body<'_> = serde_json::from_slice(json)
        .map_err(|e| Fault::invalid(format!("the body must be a JSON object with selection and format: {e}")))?;
    Ok((selection_message(body.selection).map_err(|fault| fault.at("selection"))?, body.format))
}
