//! OTLP profiles over HTTP, as protobuf or JSON.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use flamestore_formats::otlp::check_json;
use flamestore_formats::to_utf8;
use flamestore_ingest::{MAX_INFLATED_BYTES, too_large};
use flamestore_memory::RequestBudget;
use flamestore_model::{Fault, FaultId, Kind};
use flamestore_rpc::errors::{error_mapping, forward_metadata, with_fault};
use flamestore_rpc::json::{MessageIndex, Schema, Unknown};
use flamestore_rpc::{Access, HttpRoutes, plain_response, read_body, request_budget, to_status};
use http::header::{CONTENT_TYPE, HeaderValue};
use http::{HeaderMap, StatusCode};
use prost::Message;

use crate::content_id::IdempotencyKey;
use crate::otlp::{self, EXPORT_PATH};
use crate::push::Distributor;
use crate::receipt::PushReceipt;

const REQUEST: &str = "opentelemetry.proto.collector.profiles.v1development.ExportProfilesServiceRequest";
const PROFILES: &str = "opentelemetry.proto.profiles.v1development";
const EARLIER: &str = "flamestore.otlp.earlier";
/// The request messages of all revisions: opentelemetry-proto 1.8 and later, 1.7, 1.6, and up to 1.5. A JSON request is
/// decoded with the first one that has all its field names.
const REVISIONS: [&str; 4] = [
    REQUEST,
    "flamestore.otlp.earlier.Request7",
    "flamestore.otlp.earlier.Request6",
    "flamestore.otlp.earlier.Request5",
];
/// JSON field names that only opentelemetry-proto 1.8 has: message, name, and the current name if the field still
/// exists. Protobuf does not need this, because the field numbers are the same.
const EARLIER_NAMES: [(&str, &str, Option<&str>); 6] = [
    ("Profile", "sample", Some("samples")),
    ("Profile", "commentStrindices", None),
    ("Profile", "comment_strindices", None),
    ("Location", "line", Some("lines")),
    ("ValueType", "aggregationTemporality", None),
    ("ValueType", "aggregation_temporality", None),
];
/// Memory for converting JSON to protobuf, as a multiple of its size.
const MESSAGE_FROM_JSON: usize = 4;
/// Maximum number of requests in one body.
const MAX_DOCUMENTS: usize = 10_000;
const PROTOBUF: HeaderValue = HeaderValue::from_static("application/x-protobuf");
const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// Returns the routes. They require the tenant that the rpc layer reads from the request.
///
/// # Errors
/// `Internal` if the descriptors of the messages cannot be read.
pub fn routes(distributor: Arc<Distributor>) -> Result<HttpRoutes, Fault> {
    let (schema, requests) = json_schema()?;
    let handler = Arc::new(Handler { distributor, schema, requests });
    Ok(HttpRoutes::new()
        .post("/v1development/profiles", Access::Write, export)
        // The configured address may end with a slash.
        .post("/v1development/profiles/", Access::Write, export)
        .post(EXPORT_PATH, Access::Write, export)
        .error_format(|headers, fault| failure(Encoding::of(headers).unwrap_or(Encoding::Protobuf), fault))
        .with_state(handler))
}

/// Returns the schema for JSON, and the request messages in the order of [`REVISIONS`].
fn json_schema() -> Result<(Schema, Vec<MessageIndex>), Fault> {
    let (mut schema, _) = Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET])?;
    for (message, name, field) in EARLIER_NAMES {
        schema.add_alias(&format!("{PROFILES}.{message}"), name, field)?;
    }
    for package in [PROFILES, EARLIER] {
        for identifier in ["trace_id", "span_id"] {
            schema.accept_hex(&format!("{package}.Link"), identifier)?;
        }
    }
    let find = |name: &str| schema.find(name).ok_or_else(|| Fault::internal(format!("no such message {name}")));
    let requests = REVISIONS.into_iter().map(find).collect::<Result<Vec<_>, Fault>>()?;
    Ok((schema, requests))
}

struct Handler {
    distributor: Arc<Distributor>,
    schema: Schema,
    /// The request messages, in the order of [`REVISIONS`].
    requests: Vec<MessageIndex>,
}

/// The encoding of a request and its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Protobuf,
    Json,
}

impl Encoding {
    fn of(headers: &HeaderMap) -> Option<Self> {
        // Parameters such as a charset are ignored.
        let kind = headers.get(CONTENT_TYPE)?.to_str().ok()?.split(';').next()?.trim().to_ascii_lowercase();
        match kind.as_str() {
            "application/x-protobuf" | "application/protobuf" => Some(Encoding::Protobuf),
            "application/json" => Some(Encoding::Json),
            _ => None,
        }
    }
}

async fn export(State(handler): State<Arc<Handler>>, request: Request) -> Response {
    let Some(encoding) = Encoding::of(request.headers()) else {
        let why = "send Content-Type: application/x-protobuf, application/protobuf or application/json\n";
        return (StatusCode::UNSUPPORTED_MEDIA_TYPE, why).into_response();
    };
    match handler.push(encoding, request).await {
        Ok(receipt) => success(encoding, &receipt),
        Err(fault) if fault.kind == Kind::Unauthenticated => plain_response(fault),
        Err(fault) => failure(encoding, fault),
    }
}

impl Handler {
    async fn push(self: &Arc<Self>, encoding: Encoding, request: Request) -> Result<PushReceipt, Fault> {
        let tenant = self.distributor.namespaces.tenant_of_request(request.headers(), request.extensions())?;
        let destination = self.distributor.namespaces.destination(&tenant, request.headers(), request.extensions())?;
        let max = self.distributor.overrides().of(&tenant).body_limit_bytes().unwrap_or(MAX_INFLATED_BYTES);
        let (parts, body) = request.into_parts();
        let request_budget = request_budget(&parts.extensions);
        let read = read_body(&parts, body, max).await;
        let body =
            read.map_err(|fault| if fault.id == FaultId::of_kind(Kind::TooLarge) { too_large(max) } else { fault })?;
        let messages = match encoding {
            Encoding::Protobuf => vec![body],
            Encoding::Json => self.messages_of(body, max, &request_budget).await?,
        };
        let declared = otlp::declared(&parts.headers)?;
        otlp::export(
            &self.distributor,
            destination,
            messages,
            declared,
            IdempotencyKey::of(&parts.headers),
            &request_budget,
        )
        .await
    }

    /// Converts a JSON body to protobuf messages. It has one request, or one per line.
    async fn messages_of(
        self: &Arc<Self>,
        json: Bytes,
        max: usize,
        request_budget: &RequestBudget,
    ) -> Result<Vec<Bytes>, Fault> {
        let (handler, bytes) = (self.clone(), json.len().saturating_mul(MESSAGE_FROM_JSON));
        let read = move || {
            let messages = to_utf8(&json, max).and_then(|json| {
                let documents = documents(&json)?;
                let is_single = documents.len() == 1;
                let message = |(line, document): (usize, &[u8])| {
                    let message = handler.message_of(document);
                    message
                        .map_err(|fault| if is_single { fault } else { fault.at(format_args!("request {}", line + 1)) })
                };
                documents.into_iter().enumerate().map(message).collect::<Result<Vec<Bytes>, Fault>>()
            });
            let held = messages.iter().flatten().map(Bytes::len).sum();
            (messages, held)
        };
        let (messages, reservation) = request_budget.work(bytes, read).await?;
        request_budget.keep(reservation);
        messages
    }

    fn message_of(&self, json: &[u8]) -> Result<Bytes, Fault> {
        let mut message = Vec::with_capacity(json.len());
        match self.schema.read_first(&self.requests, json, Unknown::Refuse, &mut message) {
            Ok(_) => Ok(message.into()),
            Err(fault) => {
                check_json(json)?;
                best_match(&self.schema, &self.requests, json).map(Bytes::from).ok_or(fault)
            }
        }
    }
}

/// Converts a JSON request with unknown fields, which newer exporters may send. Uses the revision that ignores the
/// least.
fn best_match(schema: &Schema, requests: &[MessageIndex], json: &[u8]) -> Option<Vec<u8>> {
    let mut longest: Option<Vec<u8>> = None;
    for request in requests {
        let mut message = Vec::new();
        let read = schema.read(*request, json, Unknown::Skip, &mut message);
        if read.is_ok() && longest.as_ref().is_none_or(|longest| longest.len() < message.len()) {
            longest = Some(message);
        }
    }
    longest
}

/// Splits a body into JSON requests. The file exporter of the OpenTelemetry Collector writes one per line.
///
/// # Errors
/// `TooLarge` if there are more than [`MAX_DOCUMENTS`].
fn documents(json: &[u8]) -> Result<Vec<&[u8]>, Fault> {
    let mut lines = json.split(|b| *b == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty());
    let is_whole = |line: &[u8]| line.starts_with(b"{") && line.ends_with(b"}");
    let (Some(first), Some(second)) = (lines.next(), lines.next()) else { return Ok(vec![json]) };
    if !is_whole(first) || !second.starts_with(b"{") {
        return Ok(vec![json]);
    }
    let documents: Vec<&[u8]> = [first, second].into_iter().chain(lines).take(MAX_DOCUMENTS + 1).collect();
    if documents.len() > MAX_DOCUMENTS {
        let why = format!("the body has more than {MAX_DOCUMENTS} requests: send them in several bodies");
        return Err(Fault::new(Kind::TooLarge, why));
    }
    Ok(documents)
}

/// Creates the response to an accepted request, in its encoding.
fn success(encoding: Encoding, receipt: &PushReceipt) -> Response {
    let message = otlp::response(receipt);
    let mut response = match (&message.partial_success, encoding) {
        (Some(partial), Encoding::Json) => {
            let partial = serde_json::json!({
                // Protobuf's JSON mapping encodes 64-bit integers as strings.
                "rejectedProfiles": partial.rejected_profiles.to_string(),
                "errorMessage": partial.error_message,
            });
            ([(CONTENT_TYPE, JSON)], serde_json::json!({ "partialSuccess": partial }).to_string()).into_response()
        }
        _ => ([(CONTENT_TYPE, PROTOBUF)], message.encode_to_vec()).into_response(),
    };
    receipt.add_headers(response.headers_mut());
    response
}

/// Creates the response to a failed request. OTLP requires a `google.rpc.Status` as its body.
fn failure(encoding: Encoding, fault: Fault) -> Response {
    let http = error_mapping(fault.kind).http;
    let observed = fault.again();
    let status = to_status(fault);
    let (kind, body) = match encoding {
        // The details of a tonic status contain the encoded message.
        Encoding::Protobuf => (PROTOBUF, status.details().to_vec()),
        Encoding::Json => {
            let json = serde_json::json!({"code": status.code() as i32, "message": status.message()});
            (JSON, json.to_string().into_bytes())
        }
    };
    let mut response = (http, [(CONTENT_TYPE, kind)], body).into_response();
    forward_metadata(status.metadata().as_ref(), response.headers_mut());
    with_fault(response, observed)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const TIME: &str = "1795000200000000000";

    /// Creates a request with one profile. `fields` are its other fields.
    fn request(fields: Value, profile: Value) -> Value {
        let resource = json!({"attributes": [{"key": "service.name", "value": {"stringValue": "svc"}}]});
        let mut request = fields;
        request["resourceProfiles"] = json!([{"resource": resource, "scopeProfiles": [{"profiles": [profile]}]}]);
        request
    }

    fn merged(a: Value, b: &Value) -> Value {
        let (Value::Object(mut a), Value::Object(b)) = (a, b) else { panic!("both are objects") };
        a.extend(b.clone());
        Value::Object(a)
    }

    /// Returns the same request in opentelemetry-proto up to 1.5, 1.6, 1.7, 1.8, and from 1.9 on.
    fn every_revision() -> [(&'static str, Value); 5] {
        let strings = json!(["", "samples", "count", "cpu", "nanoseconds", "main", "work"]);
        let functions = json!([{}, {"nameStrindex": 5}, {"name_strindex": 6}]);
        let locations = |lines: &str| json!([{}, {lines: [{"functionIndex": 1}]}, {lines: [{"functionIndex": 2}]}]);
        let link = json!([{}, {"traceId": "07070707070707070707070707070707", "spanId": "0909090909090909"}]);
        let old_tables = json!({
            "mappingTable": [{"hasFunctions": true}],
            "locationTable": locations("line"),
            "functionTable": functions,
            "linkTable": link,
            "stringTable": strings,
            "attributeTable": [{"key": "thread", "value": {"stringValue": "t1"}}],
            "attributeUnits": [{"attributeKeyStrindex": 1, "unitStrindex": 2}],
        });
        let old_profile = json!({
            "sampleType": [{"typeStrindex": 1, "unitStrindex": 2, "aggregationTemporality": "AGGREGATION_TEMPORALITY_DELTA"}],
            "sample": [{
                "locationsStartIndex": 0, "locationsLength": 2, "value": ["3"], "attributeIndices": [0], "linkIndex": 1,
                "timestampsUnixNano": [TIME],
            }],
            "locationIndices": [2, 1],
            "timeNanos": TIME,
            "durationNanos": 5,
            "periodType": {"typeStrindex": 3, "unitStrindex": 4},
            "period": "1000",
            "commentStrindices": [],
            "profileId": "",
        });
        let tables = |lines: &str| {
            json!({
                "mappingTable": [{}],
                "locationTable": locations(lines),
                "functionTable": functions,
                "linkTable": link,
                "stringTable": ["", "samples", "count", "cpu", "nanoseconds", "main", "work", "thread"],
                "attributeTable": [{}, {"keyStrindex": 7, "value": {"stringValue": "t1"}}],
                "stackTable": [{}, {"locationIndices": [2, 1]}],
            })
        };
        let profile = |samples: &str| {
            json!({
                "sampleType": {"typeStrindex": 1, "unitStrindex": 2},
                samples: [{"stackIndex": 1, "values": ["3"], "attributeIndices": [1], "linkIndex": 1}],
                "timeUnixNano": TIME,
                "durationNano": "5",
                "periodType": {"typeStrindex": 3, "unitStrindex": 4},
                "period": "1000",
            })
        };
        let of_1_5 = merged(old_profile.clone(), &old_tables);
        [
            ("1.5", request(json!({}), merged(of_1_5, &json!({"defaultSampleTypeStrindex": 1})))),
            ("1.6", request(old_tables.clone(), merged(old_profile.clone(), &json!({"defaultSampleTypeIndex": 1})))),
            ("1.7", request(json!({"dictionary": old_tables}), old_profile)),
            ("1.8", request(json!({"dictionary": tables("line")}), profile("sample"))),
            ("1.10", request(json!({"dictionary": tables("lines")}), profile("samples"))),
        ]
    }

    #[test]
    fn json_of_every_revision_is_decoded_equally() {
        let (schema, requests) = json_schema().unwrap();
        for (revision, request) in every_revision() {
            let mut message = Vec::new();
            let read = schema.read_first(&requests, request.to_string().as_bytes(), Unknown::Refuse, &mut message);
            read.unwrap_or_else(|fault| panic!("{revision}: {fault}"));
            let export = flamestore_formats::otlp::read(&message, None, &Default::default()).unwrap();
            assert!(export.first_fault.is_none(), "{revision}: {:?}", export.first_fault);
            let [profile] = &export.ingested.profiles[..] else { panic!("{revision}: {export:?}") };
            assert_eq!((profile.name(), profile.label("service_name")), ("process_cpu", Some("svc")), "{revision}");
            let decoded = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
            let names: Vec<&str> = decoded.functions.iter().map(|f| decoded.str(f.name)).collect();
            assert_eq!(names, ["work", "main"], "{revision}");
            let labels: Vec<(&str, &str)> =
                decoded.labels.iter().map(|l| (decoded.str(l.key), decoded.str(l.text))).collect();
            let ids = [("trace_id", "07070707070707070707070707070707"), ("span_id", "0909090909090909")];
            assert_eq!(labels, [&[("thread", "t1")], &ids[..]].concat(), "{revision}");
            let numbers = (&decoded.values[..], decoded.time_nanos, decoded.duration_nanos, decoded.period);
            assert_eq!(numbers, (&[3000][..], TIME.parse().unwrap(), 5, 1000), "{revision}");
        }
    }

    #[test]
    fn a_body_may_have_one_request_per_line() {
        assert_eq!(documents(b"{}\n{\"a\":1}\r\n\n").unwrap(), [&b"{}"[..], b"{\"a\":1}"]);
        assert_eq!(
            documents(b"{}\n{\"a\":").unwrap().len(),
            2,
            "an incomplete second request is an error of that request"
        );
        assert_eq!(documents("{}\n".repeat(MAX_DOCUMENTS + 1).as_bytes()).unwrap_err().kind, Kind::TooLarge);
        for whole in [&b"{}"[..], b"{\n}", b"{\n\"a\": {}\n}\n", b""] {
            assert_eq!(documents(whole).unwrap(), [whole]);
        }
    }

    #[test]
    fn unknown_fields_are_ignored() {
        let (schema, requests) = json_schema().unwrap();
        for (revision, mut request) in every_revision() {
            request["resourceProfiles"][0]["scopeProfiles"][0]["profiles"][0]["zeal"] = json!(1);
            let message = best_match(&schema, &requests, request.to_string().as_bytes()).unwrap();
            let export = flamestore_formats::otlp::read(&message, None, &Default::default()).unwrap();
            assert_eq!(export.ingested.profiles.len(), 1, "{revision}");
        }
    }

    #[test]
    fn the_error_for_an_unknown_field_names_it_in_every_revision() {
        let (schema, requests) = json_schema().unwrap();
        for (revision, mut request) in every_revision() {
            request["resourceProfiles"][0]["scopeProfiles"][0]["profiles"][0]["zeal"] = json!(1);
            let mut message = Vec::new();
            let read = schema.read_first(&requests, request.to_string().as_bytes(), Unknown::Refuse, &mut message);
            let message = read.unwrap_err().message;
            assert!(message.contains("unknown field \"zeal\""), "{revision}: {message}");
        }
    }

    #[test]
    fn content_types_are_matched_without_case_and_parameters() {
        let encoding = |text: &str| Encoding::of(&HeaderMap::from_iter([(CONTENT_TYPE, text.parse().unwrap())]));
        assert_eq!(encoding("application/json"), Some(Encoding::Json));
        assert_eq!(encoding("application/protobuf"), Some(Encoding::Protobuf));
        assert_eq!(encoding("application/x-protobuf"), Some(Encoding::Protobuf));
        assert_eq!(encoding("Application/JSON; charset=utf-8"), Some(Encoding::Json));
        for other in ["application/proto", "text/plain", ""] {
            assert_eq!(encoding(other), None, "{other}");
        }
        assert_eq!(Encoding::of(&HeaderMap::new()), None);
    }

    #[test]
    fn errors_have_the_encoding_of_the_request() {
        let response = failure(Encoding::Protobuf, Fault::invalid("no dictionary"));
        assert_eq!(response.status(), StatusCode::BAD_REQUEST);
        assert_eq!(response.headers().get(CONTENT_TYPE), Some(&PROTOBUF));
        let response = failure(Encoding::Json, Fault::new(Kind::Unavailable, "replaying"));
        assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
        assert_eq!(response.headers().get(CONTENT_TYPE), Some(&JSON));
        assert!(response.headers().contains_key(http::header::RETRY_AFTER));
        assert_eq!(response.headers()["x-flamestore-error"], "unavailable");
    }
}
