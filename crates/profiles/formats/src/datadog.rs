//! Decodes the uploads of Datadog's profilers. See ADR 49.
//!
//! An upload is a form. Its part `event` has the time, the tags and the counts of requests. The other parts are compressed pprofs,
//! a flight recording, and files that are no profiles.

mod dotnet;
mod kinds;
mod pprof;
mod tags;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use flamestore_model::senders::{DATADOG_SCOPE_PREFIX, DATADOG_SPY, SCOPE};
use flamestore_model::{Fault, requests, time_text};
use flamestore_pprof::encode_requests;
use serde::Deserialize;

use crate::ingest::{IngestRequest, Upload, without_content_encoding};
use crate::ingested::Ingested;
use crate::multipart::{self, Part};
use crate::{inflate, jfr};
pub(crate) use pprof::{is_datadog_pprof, read_file};
pub use tags::AgentTags;

const VERSION: &str = "4";
const MAX_EVENT_BYTES: usize = 4 << 20;

#[derive(Deserialize)]
struct Event {
    start: String,
    end: String,
    /// The language.
    #[serde(default)]
    family: String,
    #[serde(default)]
    tags_profiler: String,
    endpoint_counts: Option<BTreeMap<String, i64>>,
}

impl Event {
    fn of(parts: &[Part]) -> Result<Event, Fault> {
        #[derive(Deserialize)]
        struct Versioned {
            version: String,
        }

        let Some(part) = parts.iter().find(|part| matches!(part.name.as_str(), "event" | "event.json")) else {
            return Err(Fault::unprocessable(
                "the form has no part event (event.json): only the uploads of Datadog's current profilers are read",
            ));
        };
        if part.body.len() > MAX_EVENT_BYTES {
            return Err(Fault::unprocessable(format!("event.json has more than {MAX_EVENT_BYTES} bytes")));
        }
        let malformed = |error| Fault::unprocessable(format!("event.json cannot be read: {error}"));
        let Versioned { version } = serde_json::from_slice(&part.body).map_err(malformed)?;
        if version != VERSION {
            return Err(Fault::unprocessable(format!(
                "event.json has the version {version:.20}, and only {VERSION} is known: upgrade Flamestore"
            )));
        }
        serde_json::from_slice(&part.body).map_err(malformed)
    }
}

/// Decodes an upload. The parameters of the request have no effect.
///
/// Errors: `Unprocessable` if the form or one of its profiles is damaged, or has an unknown version; `Invalid` for a wrong time;
/// `TooLarge` if its profiles together inflate to more than [`crate::DecodeLimits::max_inflated_bytes`].
pub fn read(request: &IngestRequest<'_>, agent_tags: &AgentTags) -> Result<Ingested, Fault> {
    if !multipart::is_multipart(request.content_type) {
        return Err(Fault::unprocessable("the body must be a form (multipart/form-data): send files to /ingest"));
    }
    let max_bytes = request.caps.max_inflated_bytes;
    let body = inflate::inflated(&without_content_encoding(request)?, max_bytes, "the body")?;
    let parts = multipart::parts(request.content_type, &body)?;
    let event = Event::of(&parts)?;
    let from_nanos = time_text::parse_parameter("start", &event.start, request.now_nanos)?;
    let until_nanos = time_text::parse_parameter("end", &event.end, request.now_nanos)?;
    let mut name = tags::labels_of(&event.tags_profiler, agent_tags);
    name.labels.push((SCOPE.to_owned(), scope_of(&event.family)));
    let upload = Upload {
        from_nanos,
        duration_nanos: until_nanos.saturating_sub(from_nanos).max(0),
        spy_name: DATADOG_SPY,
        marks_assumed: true,
        ..Upload::named(name, request.caps)
    };

    let mut out = Ingested::default();
    let mut bytes_left = max_bytes;
    for part in parts.iter().filter(|part| is_profile(&part.name)) {
        let file = inflate::inflated(&part.body, bytes_left, &format!("the part {:.100}", part.name))?;
        bytes_left = bytes_left.saturating_sub(file.len());
        if file.starts_with(&jfr::MAGIC) {
            jfr::read(&upload, "", &file, &mut out)?;
        } else if !file.is_empty() {
            let profile = flamestore_pprof::decode(&file, max_bytes).map_err(|fault| fault.at(&part.name))?;
            pprof::read_part(&upload, &part.name, profile, &mut out)?;
        }
    }
    push_requests(&upload, None, upload.duration_nanos, &event.endpoint_counts.unwrap_or_default(), &mut out);
    Ok(out)
}

/// The other parts have metrics, traces and the paths of libraries.
fn is_profile(part_name: &str) -> bool {
    part_name == "main" || part_name.ends_with(".pprof") || part_name.ends_with(".jfr")
}

fn scope_of(family: &str) -> String {
    format!("{DATADOG_SCOPE_PREFIX}{family}")
}

/// Returns the label of the profiler for a file, unless its upload has one.
pub(crate) fn scope_label(upload: &Upload<'_>, family: &str) -> Option<(String, String)> {
    upload.derived(SCOPE, &scope_of(family))
}

/// Adds the counts of requests, if there are any.
pub(crate) fn push_requests(
    upload: &Upload<'_>,
    scope: Option<(String, String)>,
    duration_nanos: i64,
    by_endpoint: &BTreeMap<String, i64>,
    out: &mut Ingested,
) {
    if by_endpoint.is_empty() {
        return;
    }
    let mut labels = upload.labels_with_service(requests::NAME, &upload.name.app);
    labels.extend(scope);
    out.push_timed(labels, encode_requests(upload.from_nanos, duration_nanos, by_endpoint), upload.arrival());
}
