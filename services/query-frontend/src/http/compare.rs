//! The route of comparisons, and the validation of its requests.

use std::sync::{Arc, LazyLock};

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use flamestore_analysis::compare::{CompareRequest, GraphOptions};
use flamestore_analysis::search::Search;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_model::Fault;
use flamestore_proto::querier::v1::SelectMergeStacktracesRequest;
use flamestore_report::gate::Files;
use flamestore_rpc::json::{MessageIndex, Schema, Unknown};
use flamestore_rpc::{Access, HttpRoutes, plain_response, read_body};
use flamestore_tasks::blocking;
use flamestore_verdict::gate::ComparisonGate;
use prost::Message;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::frontend::Frontend;
use crate::grpc::merge_request;

pub(crate) const MAX_BODY_BYTES: usize = 4 << 20;
const DEFAULT_ROWS: usize = 100;
const MAX_ROWS: usize = 10_000;
const MAX_FUNCTIONS: usize = 1_000;
/// The reader for a side, which is a protobuf message in JSON.
static SIDE: LazyLock<Option<(Schema, MessageIndex)>> = LazyLock::new(|| {
    let (schema, _) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).ok()?;
    let message = schema.find("querier.v1.SelectMergeStacktracesRequest")?;
    Some((schema, message))
});

pub(crate) fn routes(frontend: Arc<Frontend>) -> HttpRoutes {
    HttpRoutes::new().post("/api/v1/compare", Access::Read, compare).with_state(frontend)
}

async fn compare(State(frontend): State<Arc<Frontend>>, request: Request) -> Response {
    let (parts, body) = request.into_parts();
    let answer = async {
        let caller = frontend.caller(&parts.extensions)?;
        let body = read_body(&parts, body, MAX_BODY_BYTES).await?;
        let Parsed { mut request, baseline, mut gate } = blocking(move || parse(&body)).await??;
        let swapped = baseline == Baseline::Earlier && request.take_earlier_baseline();
        if swapped {
            gate.swap_sides();
        }
        let are_endpoints = request.compares_endpoints();
        let mut report = caller.run(request).await?;
        report.swapped = swapped;
        report.are_endpoints = are_endpoints;
        blocking(move || {
            flamestore_verdict::complete(&mut report, &gate);
            report
        })
        .await
    };
    match answer.await {
        Ok(report) => axum::Json(report).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body<'a> {
    #[serde(borrow)]
    left: &'a RawValue,
    #[serde(borrow)]
    right: &'a RawValue,
    limit: Option<usize>,
    search: Option<String>,
    functions: Option<Vec<String>>,
    #[serde(default)]
    baseline: Baseline,
    graph: Option<GraphOptions>,
    conditions: Option<Vec<String>>,
    files: Option<Files>,
}

#[derive(Debug)]
struct Parsed {
    request: CompareRequest,
    baseline: Baseline,
    gate: ComparisonGate,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Baseline {
    #[default]
    Left,
    /// The earlier side if the sides differ only in time, and otherwise the left one.
    Earlier,
}

fn parse(json: &[u8]) -> Result<Parsed, Fault> {
    let body: Body<'_> = serde_json::from_slice(json)
        .map_err(|e| Fault::invalid(format!("the body must be a JSON object with left and right: {e}")))?;
    let left = selection(body.left).map_err(|f| f.at("left"))?;
    let right = selection(body.right).map_err(|f| f.at("right"))?;
    let of_left = &left.wanted.profile_type;
    let of_right = &right.wanted.profile_type;
    if !of_left.is_comparable_with(of_right) {
        return Err(Fault::invalid(format!("profile types must match: left is {of_left}, right is {of_right}")));
    }
    let limit = body.limit.unwrap_or(DEFAULT_ROWS);
    if limit > MAX_ROWS {
        return Err(Fault::invalid(format!("limit is {limit} but must be at most {MAX_ROWS}")));
    }
    let names = body.functions.unwrap_or_default();
    if names.len() > MAX_FUNCTIONS {
        let count = names.len();
        return Err(Fault::invalid(format!("functions has {count} names, but at most {MAX_FUNCTIONS} are allowed")));
    }
    let search = Search::new(&body.search.unwrap_or_default(), names);
    let gate = ComparisonGate::new(&body.conditions.unwrap_or_default(), body.files)?;
    gate.check_filter(!search.is_empty())?;
    let limit = gate.rows(limit);
    let request = CompareRequest { left, right, limit, search, knows_traffic: true, graph: body.graph };
    Ok(Parsed { request, baseline: body.baseline, gate })
}

/// Reads a `SelectMergeStacktracesRequest` in JSON.
pub(crate) fn selection(json: &RawValue) -> Result<MergeRequest, Fault> {
    merge_request(&selection_message(json)?)
}

pub(super) fn selection_message(json: &RawValue) -> Result<SelectMergeStacktracesRequest, Fault> {
    let (schema, message) = SIDE.as_ref().ok_or_else(|| Fault::internal("the schema of the API is invalid"))?;
    let mut bytes = Vec::new();
    schema.read(*message, json.get().as_bytes(), Unknown::Refuse, &mut bytes)?;
    let side = SelectMergeStacktracesRequest::decode(bytes.as_slice());
    side.map_err(|e| Fault::invalid("the selection cannot be read").caused_by(e))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn errors_name_the_invalid_field() {
        let side = |id: &str| json!({"profileTypeID": id, "labelSelector": "{}", "start": "1", "end": 2});
        let with = |field: &str, value: Value| {
            let mut body = json!({"left": side("a:b:c:d:e"), "right": side("a:b:c:d:e")});
            body[field] = value;
            parse(body.to_string().as_bytes())
        };
        assert_eq!(with("limit", json!(7)).unwrap().request.limit, 7);
        for (field, value, words) in [
            ("limit", json!(10_001), "at most 10000"),
            ("limt", json!(1), "unknown field `limt`"),
            ("right", side("x:b:c:d:e"), "profile types must match"),
            ("left", json!({"selector": "{}"}), "left"),
            ("functions", json!(vec!["f"; 1001]), "1001 names"),
        ] {
            let fault = with(field, value).unwrap_err();
            assert!(fault.message.contains(words), "{fault}");
        }
    }
}
