//! Replays the uploads of real SDKs from `tests/recordings/truth`, and compares what the pages show with what was sent.

use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use flamestore_tests::golden::TIMELESS;
use flamestore_tests::gzip::gunzip;
use serde_json::{Value, json};

/// The profilers for Python send some samples without a stack, which are not stored.
const SAMPLE_SECONDS: f64 = 0.0101;

fn recordings() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("recordings/truth")
}

fn replay(client: &Client, service: &str) {
    let lines = gunzip(&fs::read(recordings().join(format!("{service}.jsonl.gz"))).unwrap());
    for line in String::from_utf8(lines).unwrap().lines() {
        let request: Value = serde_json::from_str(line).unwrap();
        let header = |name: &str| request["headers"][name].as_str();
        let encoding = Vec::from_iter(header("Content-Encoding").map(|encoding| ("Content-Encoding", encoding)));
        let content_type = header("Content-Type").unwrap_or("application/octet-stream");
        let body = BASE64_STANDARD.decode(request["body"].as_str().unwrap()).unwrap();
        let (status, text) = client.post(request["path"].as_str().unwrap(), content_type, &encoding, &body).unwrap();
        assert_eq!(status, 200, "{service}: {text}");
    }
}

fn number(value: &Value) -> f64 {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0.0)
}

struct Recorded {
    client: Client,
    services: Vec<Value>,
    from_ms: i64,
    until_ms: i64,
}

impl Recorded {
    fn costs(&self, query: &str, parameters: &str) -> Value {
        let query: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
        let path = format!("/api/v1/costs?query={query}&from={}&until={}&{parameters}", self.from_ms, self.until_ms);
        serde_json::from_str(&self.client.get(&path).unwrap()).unwrap()
    }

    /// Returns the summary of each service, as the first page asks for it.
    fn first_page(&self, word: &str) -> impl Fn(&str) -> Value + use<> {
        let request = json!({
            "profileTypeID": word, "labelSelector": "{}", "groupBy": ["service_name"],
            "start": self.from_ms, "end": self.until_ms,
        });
        let answer = self.client.call("querier.v1.QuerierService/SelectQuantities", &request);
        move |service| {
            let group = answer["groups"].as_array().unwrap().iter().find(|it| it["labels"][0]["value"] == service);
            group.unwrap_or_else(|| panic!("no {service} in {answer}"))["summary"].clone()
        }
    }

    fn check_cpu_time(&self) {
        let first_page = self.first_page("cpu");
        let costs = self.costs("cpu{}", "by=service");
        for truth in &self.services {
            let service = truth["service"].as_str().unwrap();
            let sent = number(&truth["sentSeconds"]);
            let summary = first_page(service);
            let row = costs["rows"].as_array().unwrap().iter().find(|row| row["name"] == service).unwrap();
            for (view, shown) in [
                ("the first page", number(&summary["rangeMean"]) * number(&summary["rangeSeconds"]) / 1e9),
                ("Costs", number(&row["total"]) * number(&costs["seconds"])),
            ] {
                assert!((shown - sent).abs() <= SAMPLE_SECONDS.max(0.02 * sent), "{view}: {shown} s for {truth}");
            }
            assert_eq!(summary["measuredAmount"], summary["amount"], "{service} does not pause");
            if truth["situation"] == "steady" {
                let seconds = (number(&truth["untilMs"]) - number(&truth["fromMs"])) / 1e3;
                let mean = number(&summary["perInstance"]) / 1e9;
                assert!((mean * seconds / sent - 1.0).abs() < 0.03, "{service} is one instance: {summary}");
                assert!((number(&summary["firstTime"]) - number(&truth["fromMs"])).abs() < 1500.0, "{summary}");
            }
        }
    }

    /// The workers have equal labels, and each has one heap. One worker of Python has no sampled object in use.
    fn check_heaps(&self) {
        let cpu = self.first_page("cpu");
        let heaps = self.first_page("inuse_space");
        for service in ["go-workers", "python-workers", "node-workers"] {
            let workers = number(&cpu(service)["instances"]);
            let with_heap = number(&heaps(service)["instances"]);
            assert!((1.5..1.25 * workers).contains(&with_heap), "{service}: {with_heap} of {workers}");
        }
    }

    fn check_kinds(&self) {
        let labels = fs::read_to_string(recordings().join("kinds.tsv")).unwrap();
        let rows: Vec<Vec<&str>> = labels.lines().skip(1).map(|line| line.split('\t').collect()).collect();
        for labelled in rows.chunk_by(|a, b| a[0] == b[0]) {
            let runtime = labelled[0][0];
            let costs = self.costs(&format!("cpu{{service_name=\"{runtime}-steady\"}}"), "by=function&limit=10000");
            let has_kind = |label: &&Vec<&str>| {
                let is_same = |row: &&Value| row["name"] == label[1] && row["library"] == label[2];
                let row = costs["rows"].as_array().unwrap().iter().find(is_same);
                row.is_some_and(|row| label[3].starts_with(&row["kind"].as_str().unwrap().replace('-', " ")))
            };
            let wrong: Vec<_> = labelled.iter().filter(|label| !has_kind(label)).collect();
            assert!(labelled.len() == 40 && wrong.len() <= 2, "{wrong:?}");
        }
    }
}

#[test]
fn the_pages_show_the_cpu_time_and_the_kinds_of_real_programs() {
    let server = Server::start(&TIMELESS);
    let services: Vec<Value> = serde_json::from_slice(&fs::read(recordings().join("truth.json")).unwrap()).unwrap();
    let client = server.client();
    services.iter().for_each(|truth| replay(&client, truth["service"].as_str().unwrap()));
    let times = || services.iter().flat_map(|truth| ["fromMs", "untilMs"].map(|name| truth[name].as_i64().unwrap()));
    let from_ms = times().min().unwrap() - 90_000;
    let until_ms = times().max().unwrap() + 90_000;
    let recorded = Recorded { client, services, from_ms, until_ms };
    recorded.check_cpu_time();
    recorded.check_heaps();
    recorded.check_kinds();
}
