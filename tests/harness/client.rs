//! A small HTTP client with the pushes and queries that tests need.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use ureq::RequestBuilder;
use ureq::tls::TlsConfig;
use ureq::typestate::WithoutBody;

/// The profile type of CPU time.
pub const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

/// A client of one server. It can send a tenant, a credential and other headers with every request.
#[derive(Clone)]
pub struct Client {
    url: String,
    agent: ureq::Agent,
    headers: BTreeMap<String, String>,
}

/// The status and the body of a response. `Err` if there was no response.
pub type Reply = Result<(u16, String), String>;

impl Client {
    pub fn new(url: &str) -> Client {
        Client::over_tls(url, TlsConfig::default())
    }

    pub fn over_tls(url: &str, tls: TlsConfig) -> Client {
        let config =
            ureq::Agent::config_builder().timeout_global(Some(Duration::from_secs(300))).http_status_as_error(false);
        Client { url: url.to_owned(), agent: config.tls_config(tls).build().into(), headers: BTreeMap::new() }
    }

    #[must_use]
    pub fn tenant(self, tenant: &str) -> Client {
        self.with_header("X-Scope-OrgID", tenant)
    }

    #[must_use]
    pub fn bearer(self, token: &str) -> Client {
        self.with_header("Authorization", &format!("Bearer {token}"))
    }

    #[must_use]
    pub fn basic(self, name: &str, secret: &str) -> Client {
        self.with_header("Authorization", &format!("Basic {}", crate::base64(format!("{name}:{secret}").as_bytes())))
    }

    /// Sets a header for all requests.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Client {
        self.headers.insert(name.to_ascii_lowercase(), value.to_owned());
        self
    }

    pub fn url(&self) -> &str {
        &self.url
    }

    pub fn get(&self, path: &str) -> Result<String, String> {
        match self.try_get(path)? {
            (200, body) => Ok(body),
            (status, body) => Err(format!("{status}: {body}")),
        }
    }

    pub fn try_get(&self, path: &str) -> Reply {
        self.ask(self.agent.get(format!("{}{path}", self.url)))
    }

    /// Sends a GET and returns the unchanged response.
    pub fn fetch(&self, path: &str) -> Result<http::Response<Vec<u8>>, String> {
        let request = self.agent.get(format!("{}{path}", self.url));
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        let (parts, mut body) = request.call().map_err(|e| e.to_string())?.into_parts();
        Ok(http::Response::from_parts(parts, body.read_to_vec().map_err(|e| e.to_string())?))
    }

    pub fn delete(&self, path: &str) -> Reply {
        self.ask(self.agent.delete(format!("{}{path}", self.url)))
    }

    fn ask(&self, mut request: RequestBuilder<WithoutBody>) -> Reply {
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        let mut response = request.call().map_err(|e| e.to_string())?;
        let body = response.body_mut().read_to_string().map_err(|e| e.to_string())?;
        Ok((response.status().as_u16(), body))
    }

    pub fn post(&self, path: &str, content_type: &str, headers: &[(&str, &str)], body: &[u8]) -> Reply {
        let answer = self.exchange(path, content_type, headers, body)?;
        Ok((answer.status().as_u16(), String::from_utf8_lossy(answer.body()).into_owned()))
    }

    /// Sends a JSON merge patch.
    pub fn merge_patch(&self, path: &str, change: &Value) -> Reply {
        let request = self.agent.patch(format!("{}{path}", self.url)).content_type("application/merge-patch+json");
        let request = self.headers.iter().fold(request, |request, (name, value)| request.header(name, value));
        let mut answer = request.send(change.to_string()).map_err(|e| e.to_string())?;
        Ok((answer.status().as_u16(), answer.body_mut().read_to_string().map_err(|e| e.to_string())?))
    }

    /// Sends a POST and returns the unchanged response.
    pub fn exchange(
        &self,
        path: &str,
        content_type: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Result<http::Response<Vec<u8>>, String> {
        let mut request = self.agent.post(format!("{}{path}", self.url)).header("Content-Type", content_type);
        for (name, value) in &self.headers {
            request = request.header(name, value);
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (parts, mut body) = request.send(body).map_err(|e| e.to_string())?.into_parts();
        let body = body.read_to_vec().map_err(|e| e.to_string())?;
        Ok(http::Response::from_parts(parts, body))
    }

    /// Sends a Connect call with a JSON body. Panics if the status is not 200.
    pub fn call(&self, method: &str, body: &Value) -> Value {
        let (status, text) =
            self.post(&format!("/{method}"), "application/json", &[], body.to_string().as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{method} {body}: {text}");
        serde_json::from_str(&text).expect("JSON")
    }

    /// Pushes folded stacks as a CPU profile of `service`. A sample is 10 ms. `at` is in seconds since the Unix epoch.
    pub fn push_folded(&self, service: &str, at: i64, stacks: &str) -> Reply {
        let path = format!("/ingest?name={service}.cpu&format=folded&from={at}&until={at}&sampleRate=100");
        self.post(&path, "text/plain", &[], stacks.as_bytes())
    }

    /// Returns the merged CPU flame graph for a selector. Times are in seconds.
    pub fn cpu(&self, selector: &str, from: i64, until: i64) -> Flame {
        self.merged(CPU, selector, from, until)
    }

    /// Like [`Client::cpu`]. Returns `Err` if the query fails or the response is partial.
    pub fn whole_cpu(&self, selector: &str, from: i64, until: i64) -> Result<Flame, String> {
        match self.found_cpu(selector, from, until)? {
            (flame, None) => Ok(flame),
            (_, Some(missing)) => Err(format!("partial response: {missing}")),
        }
    }

    /// Like [`Client::cpu`]. Also returns the missing processes if the response is partial. Returns `Err` if the query
    /// fails.
    pub fn found_cpu(&self, selector: &str, from: i64, until: i64) -> Result<(Flame, Option<String>), String> {
        let body = json!({
            "profileTypeID": CPU, "labelSelector": selector,
            "start": from * 1000, "end": until * 1000, "maxNodes": 1_000_000,
        });
        let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
        let accept = [("Accept", "*/*; reads-partial-headers=true")];
        let answer = self.exchange(path, "application/json", &accept, body.to_string().as_bytes())?;
        let text = String::from_utf8_lossy(answer.body());
        if answer.status() != 200 {
            return Err(format!("{}: {text}", answer.status()));
        }
        let missing = answer.headers().contains_key("x-flamestore-partial");
        let missing = missing.then(|| format!("{:?}", answer.headers().get("x-flamestore-missing")));
        let answer: Value = serde_json::from_str(&text).map_err(|e| e.to_string())?;
        Ok((Flame::read(&answer["flamegraph"]), missing))
    }

    /// Returns the sums of the stored stacks for a profile type and a selector, also of a gauge. Times are in seconds.
    pub fn merged(&self, profile_type: &str, selector: &str, from: i64, until: i64) -> Flame {
        Flame::read(&self.graph(profile_type, selector, from, until))
    }

    /// Returns the `FlameGraph` message of [`Client::merged`].
    pub fn graph(&self, profile_type: &str, selector: &str, from: i64, until: i64) -> Value {
        let mut answer = self.call(
            "querier.v1.QuerierService/SelectMergeStacktraces",
            &json!({
                "profileTypeID": profile_type,
                "labelSelector": selector,
                "start": from * 1000, "end": until * 1000, "maxNodes": 1_000_000,
                "aggregation": "TIME_SERIES_AGGREGATION_TYPE_SUM",
            }),
        );
        answer["flamegraph"].take()
    }
}

/// The parts of a flame graph that tests check.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Flame {
    pub total: i64,
    /// Sum of the self values of each function name.
    pub self_values: BTreeMap<String, i64>,
    /// Sum of the totals of each function name. Recursive calls count at each depth.
    pub totals: BTreeMap<String, i64>,
}

impl Flame {
    /// Parses a `FlameGraph` message in JSON.
    pub fn read(graph: &Value) -> Flame {
        let mut flame = Flame { total: number(&graph["total"]), ..Flame::default() };
        for bar in bars(graph) {
            *flame.totals.entry(bar.name.to_owned()).or_default() += bar.total;
            if bar.self_value != 0 {
                *flame.self_values.entry(bar.name.to_owned()).or_default() += bar.self_value;
            }
        }
        // The root is not a function.
        flame.totals.remove(graph["names"][0].as_str().unwrap_or_default());
        flame
    }
}

/// Returns the total of the stacks that have a function whose name contains `part`. Each stack counts once.
pub fn total_with(graph: &Value, part: &str) -> i64 {
    let mut bars = Vec::from_iter(bars(graph).into_iter().skip(1).filter(|bar| bar.name.contains(part)));
    // The sort is stable, so a caller stays before its callees.
    bars.sort_by_key(|bar| bar.start);
    let (mut total, mut end) = (0, 0);
    for bar in bars {
        if bar.start >= end {
            total += bar.total;
            end = bar.start + bar.total;
        }
    }
    total
}

struct Bar<'a> {
    name: &'a str,
    start: i64,
    total: i64,
    self_value: i64,
}

/// Returns the bars of a `FlameGraph` message, level by level.
fn bars(graph: &Value) -> Vec<Bar<'_>> {
    let mut bars = Vec::new();
    for level in graph["levels"].as_array().expect("levels") {
        let values: Vec<i64> = level["values"].as_array().expect("values").iter().map(number).collect();
        let mut end = 0;
        for node in values.chunks(4) {
            let name = graph["names"][node[3] as usize].as_str().expect("a name");
            bars.push(Bar { name, start: end + node[0], total: node[1], self_value: node[2] });
            end += node[0] + node[1];
        }
    }
    bars
}

/// Reads an integer of protobuf's JSON, which can be a string and is omitted if it is zero.
pub fn number(value: &Value) -> i64 {
    value.as_i64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0)
}

/// Returns a line of folded stacks.
pub fn folded(stack: &[&str], count: i64) -> String {
    format!("{} {count}\n", stack.join(";"))
}
