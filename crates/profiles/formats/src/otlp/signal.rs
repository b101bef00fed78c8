//! Detects requests with traces, metrics or logs that were sent to the endpoint for profiles.
//!
//! All requests of OpenTelemetry have resources in field 1, scopes in their field 2 and records in the field 2 of those.
//! The fields of the records tell the signals apart. Only requests without a dictionary can be of other signals.

use flamestore_codec::fields::{FieldValue, Fields, messages};
use flamestore_model::{Fault, FaultId};
use serde::Deserialize;
use serde::de::IgnoredAny;

/// The error for a request with another signal, such as `traces`.
fn refusal(signal: &str) -> Fault {
    Fault::of(
        FaultId::OtlpMalformed,
        format!("OTLP: the request has {signal}, and only profiles are taken here: send {signal} to another endpoint"),
    )
}

/// Refuses a request in protobuf with another signal.
pub(super) fn check_protobuf(body: &[u8]) -> Result<(), Fault> {
    let scopes = messages(body, 1).flat_map(|resource| messages(resource, 2));
    match scopes.flat_map(|scope| messages(scope, 2)).find_map(signal_of) {
        Some(signal) => Err(refusal(signal)),
        None => Ok(()),
    }
}

/// Returns the signal of a record, or `None` if it may be a profile.
fn signal_of(record: &[u8]) -> Option<&'static str> {
    let mut is_named = false;
    for field in Fields::of(record) {
        match field.ok()? {
            // Start and end of a span.
            (7 | 8, FieldValue::Fixed64(_)) => return Some("traces"),
            // Time and time of observation of a log record.
            (1 | 11, FieldValue::Fixed64(_)) => return Some("logs"),
            // The name of a metric. Profiles have messages in this field.
            (1, FieldValue::Bytes(name)) => is_named = !name.is_empty() && name.iter().all(u8::is_ascii_graphic),
            // The data of a metric: a gauge, a sum, a histogram or a summary.
            (5 | 7 | 9 | 10 | 11, FieldValue::Bytes(_)) if is_named => return Some("metrics"),
            _ => {}
        }
    }
    None
}

/// Refuses a request in JSON with another signal and without profiles. Invalid JSON passes.
pub fn check_json(body: &[u8]) -> Result<(), Fault> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Signals {
        #[serde(alias = "resource_profiles")]
        resource_profiles: Option<IgnoredAny>,
        #[serde(alias = "resource_spans")]
        resource_spans: Option<IgnoredAny>,
        #[serde(alias = "resource_metrics")]
        resource_metrics: Option<IgnoredAny>,
        #[serde(alias = "resource_logs")]
        resource_logs: Option<IgnoredAny>,
    }
    let Ok(found) = serde_json::from_slice::<Signals>(body) else { return Ok(()) };
    let signals =
        [(found.resource_spans, "traces"), (found.resource_metrics, "metrics"), (found.resource_logs, "logs")];
    match signals.into_iter().find(|(records, _)| records.is_some()) {
        Some((_, signal)) if found.resource_profiles.is_none() => Err(refusal(signal)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_messages::{bytes, fixed, number};

    #[test]
    fn other_signals_are_refused_by_their_name() {
        let span = [bytes(1, [7; 16]), bytes(2, [9; 8]), bytes(4, [8; 8]), bytes(5, "GET /"), fixed(7, 1)].concat();
        let log = [fixed(1, 1), number(2, 9), bytes(5, bytes(1, "started"))].concat();
        let metric = [bytes(1, "http.requests"), bytes(3, "1"), bytes(7, bytes(1, fixed(3, 1)))].concat();
        for (record, signal) in [(span, "traces"), (log, "logs"), (metric, "metrics")] {
            let request = bytes(1, [bytes(1, ""), bytes(2, bytes(2, record))].concat());
            let fault = crate::otlp::read(&request, None, &Default::default()).unwrap_err();
            assert!(fault.message.contains(&format!("has {signal}")), "{fault}");
        }
        for (name, signal) in [("resourceSpans", "traces"), ("resource_metrics", "metrics"), ("resourceLogs", "logs")] {
            let fault = check_json(format!("{{\"x\":1,\"{name}\":[{{}}]}}").as_bytes()).unwrap_err();
            assert!(fault.message.contains(&format!("has {signal}")), "{fault}");
        }
        for body in ["{}", "{", "[]", r#"{"resourceProfiles":[],"resourceLogs":[]}"#] {
            assert!(check_json(body.as_bytes()).is_ok(), "{body}");
        }
    }
}
