//! Plain HTTP endpoints for uploads: `/ingest` and `/pyroscope/ingest`, and those of Datadog's profilers and Agent.

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use flamestore_formats::datadog::{self, AgentTags};
use flamestore_formats::ingest::{self, IngestRequest};
use flamestore_formats::{DecodeLimits, IngestParams, Ingested};
use flamestore_ingest::{MAX_INFLATED_BYTES, decode_limits, too_large};
use flamestore_limits::Limits;
use flamestore_model::{Fault, FaultId, Kind};
use flamestore_rpc::{Access, HttpRoutes, plain_response, read_raw_body, request_budget};
use http::HeaderMap;
use http::header::{AsHeaderName, CONTENT_ENCODING, CONTENT_TYPE};

use crate::content_id::IdempotencyKey;
use crate::push::Distributor;
use crate::receipt::PushReceipt;
use crate::{reading, undecoded};

/// Returns the routes. They require the tenant that the rpc layer reads from the request.
pub fn routes(distributor: Arc<Distributor>) -> HttpRoutes {
    let paths = ["/ingest", "/ingest/", "/pyroscope/ingest", "/pyroscope/ingest/"];
    let add = |routes: HttpRoutes<_>, path: &&str| routes.post(path, Access::Write, ingest);
    paths
        .iter()
        .fold(HttpRoutes::new(), add)
        .post("/profiling/v1/input", Access::Write, datadog_upload)
        .post("/api/v2/profile", Access::Write, datadog_upload)
        .post("/api/v1/import", Access::Admin, crate::import::import)
        .with_state(distributor)
}

async fn ingest(State(distributor): State<Arc<Distributor>>, request: Request) -> Response {
    respond(push(&distributor, request, |_| None, ingest::read).await)
}

async fn datadog_upload(State(distributor): State<Arc<Distributor>>, request: Request) -> Response {
    let agent_tags = AgentTags {
        container: text(request.headers(), "x-datadog-container-tags").to_owned(),
        additional: text(request.headers(), "x-datadog-additional-tags").to_owned(),
    };
    respond(push(&distributor, request, undecoded::datadog, move |upload| datadog::read(upload, &agent_tags)).await)
}

pub(crate) fn respond(result: Result<PushReceipt, Fault>) -> Response {
    match result {
        Ok(receipt) => {
            let mut response = ().into_response();
            receipt.add_headers(response.headers_mut());
            response
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}

/// Decodes an upload and pushes its profiles. An empty upload succeeds. `labels_in` finds the service in a body without decoding it.
async fn push(
    distributor: &Distributor,
    request: Request,
    labels_in: fn(&[u8]) -> Option<undecoded::Labels>,
    decode: impl Fn(&IngestRequest<'_>) -> Result<Ingested, Fault> + Send + Sync + 'static,
) -> Result<PushReceipt, Fault> {
    let tenant = distributor.namespaces.tenant_of_request(request.headers(), request.extensions())?;
    let destination = distributor.namespaces.destination(&tenant, request.headers(), request.extensions())?;
    let limits = distributor.overrides().of(&tenant);
    let pairs = form_urlencoded::parse(request.uri().query().unwrap_or("").as_bytes());
    let params = IngestParams::from_pairs(pairs);
    let (parts, body) = request.into_parts();
    destination.note([(params.likely_labels(), 1)]);
    let body = read_body(&parts.headers, body, &limits).await?;
    if let Some(labels) = labels_in(&body) {
        destination.note([(labels, 1)]);
    }
    let caps = decode_limits(&limits);
    let bytes = body.len();
    destination.trace.facts().bytes = bytes;
    let key = IdempotencyKey::of(&parts.headers).map(|key| key.with(parts.uri.query().unwrap_or("").as_bytes()));
    // Clients choose a new boundary when they send a form again.
    let is_form = text(&parts.headers, CONTENT_TYPE).to_ascii_lowercase().starts_with("multipart/");
    let of_request = key.filter(|_| !is_form).map(|key| key.of_request(&body));
    let upload = Upload {
        params,
        content_type: text(&parts.headers, CONTENT_TYPE).to_owned(),
        content_encoding: text(&parts.headers, CONTENT_ENCODING).to_owned(),
        body,
        now_nanos: distributor.clock().now_nanos(),
    };
    let declared_bytes = ingest::declared_bytes(&upload.within(caps)).max(bytes);
    let read = move |caps: DecodeLimits| {
        let ingested = decode(&upload.within(caps))?;
        let held = ingested.held_bytes();
        Ok((ingested, held))
    };
    let request_budget = request_budget(&parts.extensions);
    let (mut ingested, _reservation) = reading::within(&request_budget, caps, declared_bytes, read).await?;
    destination.note_profiles(&ingested.profiles);
    distributor.report_notes(&destination, &ingested.notes);
    for profile in &mut ingested.profiles {
        match &of_request {
            Some(identity) => profile.identity = identity.clone(),
            None => key.iter().for_each(|key| key.add_to(profile)),
        }
    }
    let notes = ingested.notes.clone();
    let mut receipt = distributor.push_to(&destination, ingested.profiles, &request_budget).await?;
    receipt.left_out.notes.add(&notes);
    receipt.assumed = ingested.assumed;
    Ok(receipt)
}

/// A request with its complete body.
struct Upload {
    params: IngestParams,
    content_type: String,
    content_encoding: String,
    body: Bytes,
    now_nanos: i64,
}

impl Upload {
    fn within(&self, caps: DecodeLimits) -> IngestRequest<'_> {
        IngestRequest {
            params: &self.params,
            content_type: &self.content_type,
            content_encoding: &self.content_encoding,
            body: self.body.clone(),
            now_nanos: self.now_nanos,
            caps,
        }
    }
}

/// Reads the whole body. Refuses bodies over the tenant's limit.
pub(crate) async fn read_body(headers: &HeaderMap, body: Body, limits: &Limits) -> Result<Bytes, Fault> {
    let max = limits.body_limit_bytes().unwrap_or(MAX_INFLATED_BYTES);
    let read = read_raw_body(headers, body, max).await;
    read.map_err(|fault| if fault.id == FaultId::of_kind(Kind::TooLarge) { too_large(max) } else { fault })
}

fn text(headers: &HeaderMap, name: impl AsHeaderName) -> &str {
    headers.get(name).and_then(|v| v.to_str().ok()).unwrap_or("")
}
