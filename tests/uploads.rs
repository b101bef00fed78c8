//! Tests uploads in many formats. Every value must be stored, or the response must report why not.

use std::collections::BTreeMap;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::{CPU, Client};
use flamestore_tests::{Server, gzip::gzip};
use serde_json::json;

mod durations;
mod files;
mod otlp;
mod pprof;
mod render;
mod requests;
mod text;

/// Nanoseconds of a sample at the default rate.
const SAMPLE: i64 = 10_000_000;

struct Sender {
    server: Server,
    client: Client,
    now: i64,
}

/// The status and the text of a response, and the headers with the stored and omitted data.
struct Answer {
    status: u16,
    text: String,
    profiles: String,
    left_out: String,
}

impl Sender {
    fn start() -> Sender {
        let server = Server::start(&[]);
        let client = server.client();
        Sender { server, client, now: SystemClock::default().now_nanos() / 1_000_000_000 }
    }

    /// Restarts the server, which replays its log.
    fn restart(&mut self) {
        self.server.stop();
        self.server.start_again();
        self.client = self.server.client();
    }

    fn post(&self, path: &str, kind: &str, headers: &[(&str, &str)], body: &[u8]) -> Answer {
        let answer = self.client.exchange(path, kind, headers, body).expect("an answer");
        let header = |name: &str| {
            answer
                .headers()
                .get(name)
                .map_or(String::new(), |value| String::from_utf8_lossy(value.as_bytes()).into_owned())
        };
        Answer {
            status: answer.status().as_u16(),
            text: String::from_utf8_lossy(answer.body()).into_owned(),
            profiles: header("x-flamestore-profiles"),
            left_out: header("x-flamestore-left-out"),
        }
    }

    fn ingest(&self, query: &str, body: &[u8]) -> Answer {
        self.post(&format!("/ingest?{query}"), "application/octet-stream", &[], body)
    }

    /// Posts a body that must be accepted.
    fn push_accepted(&self, query: &str, body: &[u8]) {
        let answer = self.ingest(query, body);
        assert_eq!((answer.status, answer.left_out.as_str()), (200, ""), "{query}: {}", answer.text);
        assert_ne!(answer.profiles, "0", "{query}");
    }

    /// Returns the total of each profile type of a service in the last hour.
    fn totals(&self, service: &str) -> BTreeMap<String, i64> {
        let from = self.now - 3600;
        let until = self.now + 600;
        let selector = format!("{{service_name={service:?}}}");
        let answer = self.client.call(
            "querier.v1.QuerierService/Series",
            &json!({
                "start": from * 1000, "end": until * 1000,
                "matchers": [selector], "labelNames": ["__profile_type__"],
            }),
        );
        let sets = answer["labelsSet"].as_array().cloned().unwrap_or_default();
        let types = sets.iter().map(|set| set["labels"][0]["value"].as_str().expect("a type").to_owned());
        types.map(|t| (t.clone(), self.client.merged(&t, &selector, from, until).total)).collect()
    }

    /// Returns the self CPU time of each function of a service.
    fn cpu(&self, service: &str) -> BTreeMap<String, i64> {
        self.self_values(CPU, service)
    }

    fn self_values(&self, profile_type: &str, service: &str) -> BTreeMap<String, i64> {
        let selector = format!("{{service_name={service:?}}}");
        self.client.merged(profile_type, &selector, self.now - 3600, self.now + 600).self_values
    }
}

fn values(pairs: &[(&str, i64)]) -> BTreeMap<String, i64> {
    pairs.iter().map(|(name, value)| (name.to_string(), *value)).collect()
}

/// Encodes text as UTF-16 with a byte-order mark, like the `>` operator of PowerShell.
fn utf16(text: &str) -> Vec<u8> {
    std::iter::once(0xfeff).chain(text.encode_utf16()).flat_map(u16::to_le_bytes).collect()
}

/// Returns a text in several encodings and with several line endings.
fn as_saved(text: &str) -> Vec<(&'static str, Vec<u8>)> {
    vec![
        ("plain", text.as_bytes().to_vec()),
        ("marked", [b"\xef\xbb\xbf", text.as_bytes()].concat()),
        ("windows", text.replace('\n', "\r\n").into_bytes()),
        ("utf16", utf16(text)),
        ("gzipped", gzip(text.as_bytes())),
    ]
}

fn cpu_total(total: i64) -> BTreeMap<String, i64> {
    values(&[(CPU, total)])
}
