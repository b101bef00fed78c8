//! The requests of clients, over the public API.

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::atomic::Ordering;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use flamestore_clock::{Rng, SeededRng};
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::querier::v1::{SelectMergeStacktracesRequest, SelectMergeStacktracesResponse};
use flamestore_proto::types::v1::LabelPair;
use flamestore_rpc::ProcessService;
use http::Request;
use prost::Message;
use serde_json::{Value, json};

use crate::environment::Machine;
use crate::model::Profile;
use crate::process::Process;

/// The value of one sample of folded text, which all profiles have.
const SAMPLE_NANOS: i64 = 10_000_000;
/// The length of queries and deletions.
const RANGE_MS: i64 = 7 * 86_400_000;
const TYPE: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const TIMEOUT: Duration = Duration::from_secs(10);
const DEBUG_INFO: &str = "debuginfo.v1alpha1.DebuginfoService";
const BUILD_ID: &str = "0123456789abcdef";

/// 128 kB of text that makes a profile large, and that compresses badly.
static PADDING: LazyLock<String> = LazyLock::new(|| {
    let rng = SeededRng::new(0);
    (0..128_000).map(|_| char::from(b'!' + (rng.next_u64() % 90) as u8)).collect()
});

/// A library with one function.
static LIBRARY: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("work.c"), "void work(void) {}\n").unwrap();
    let arguments = ["-shared", "-nostdlib", &format!("-Wl,--build-id=0x{BUILD_ID}"), "work.c", "-o", "work.so"];
    assert!(Command::new("cc").args(arguments).current_dir(&dir).status().unwrap().success());
    std::fs::read(dir.path().join("work.so")).unwrap()
});

#[derive(Clone)]
pub(crate) struct Client {
    machine: Arc<Machine>,
    http: ProcessService,
}

#[derive(Debug, Default)]
pub(crate) struct Reply {
    /// 0 if there was no response.
    pub(crate) status: u16,
    pub(crate) missing: Option<String>,
    pub(crate) reports_loss: bool,
    pub(crate) reports_duplicates: bool,
    pub(crate) closes_connection: bool,
    pub(crate) body: Bytes,
}

impl Client {
    pub(crate) fn of(process: &Process) -> Self {
        Client { machine: process.machine.clone(), http: process.http.clone() }
    }

    pub(crate) fn is_impaired(&self) -> bool {
        self.machine.is_impaired.load(Ordering::Relaxed)
    }

    pub(crate) async fn post(
        &self,
        tenant: usize,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
        timeout: Duration,
    ) -> Reply {
        self.send(tenant, Request::post(path).header("content-type", content_type), body, timeout).await
    }

    async fn send(&self, tenant: usize, request: http::request::Builder, body: Vec<u8>, timeout: Duration) -> Reply {
        let request = request.header("x-scope-orgid", format!("tenant-{tenant}"));
        let request = request.header("accept", "*/*; reads-partial-headers=true");
        let exchange = async {
            self.machine.running().await;
            let (parts, body) = self.http.answer(request.body(Body::from(body)).unwrap()).await.into_parts();
            let text = |name: &str| parts.headers.get(name).map(|value| value.to_str().unwrap().to_owned());
            // Some profiles are expired when they arrive. That excuses no others from the answer.
            let no_failures = ["expired-profiles", "history", "lost", "deduplication"];
            let has_failure = |kinds: &String| kinds.split(", ").any(|it| !no_failures.contains(&it));
            let missing = text("x-flamestore-missing-kinds").filter(has_failure).and(text("x-flamestore-missing"));
            let reports = |kind: &str| text("x-flamestore-missing-kinds").is_some_and(|kinds| kinds.contains(kind));
            let reports_loss = reports("lost");
            let reports_duplicates = reports("deduplication");
            let closes_connection = text("connection").is_some_and(|value| value == "close");
            let body = axum::body::to_bytes(Body::new(body), usize::MAX).await.unwrap();
            self.machine.running().await;
            Reply { status: parts.status.as_u16(), missing, reports_loss, reports_duplicates, closes_connection, body }
        };
        tokio::select! {
            biased;
            () = self.machine.died() => Reply::default(),
            reply = tokio::time::timeout(timeout, exchange) => reply.unwrap_or_default(),
        }
    }

    /// Pushes pprofs with a clock. Each has a frame of its own.
    pub(crate) async fn push(&self, profiles: &[Profile], timeout: Duration) -> Reply {
        let series = |profile: &Profile| {
            let mut pprof = PprofWriter::new();
            pprof.sample_type("cpu", "nanoseconds");
            pprof.period("cpu", "nanoseconds", SAMPLE_NANOS);
            pprof.time_nanos(profile.time_nanos);
            if profile.is_large {
                pprof.string(&PADDING);
            }
            let frame = pprof.frame(&profile.number.to_string());
            pprof.sample(&[frame], &[SAMPLE_NANOS], &[]);
            let labels = [("__name__", "process_cpu".into()), ("service_name", format!("s{}", profile.service))];
            RawProfileSeries {
                labels: labels.map(|(name, value)| LabelPair { name: name.into(), value }).into(),
                samples: vec![RawSample { raw_profile: pprof.finish().into(), ..Default::default() }],
                ..Default::default()
            }
        };
        let body = PushRequest { series: profiles.iter().map(series).collect() }.encode_to_vec();
        self.post(profiles[0].tenant, "/push.v1.PusherService/Push", "application/proto", body, timeout).await
    }

    /// Pushes folded text, which has no id.
    pub(crate) async fn push_folded(&self, profile: &Profile, timeout: Duration) -> Reply {
        let from = profile.time_nanos / 1_000_000_000;
        let path = format!("/ingest?name=s{}.cpu&format=folded&from={from}&until={}", profile.service, from + 1);
        self.post(profile.tenant, &path, "text/plain", format!("{} 1", profile.number).into(), timeout).await
    }

    /// Returns how often each profile up to `until_ms` counts.
    pub(crate) async fn query(&self, tenant: usize, until_ms: i64) -> (Reply, BTreeMap<usize, i64>) {
        self.query_within(tenant, until_ms, Duration::from_secs(8)).await
    }

    pub(crate) async fn query_within(
        &self,
        tenant: usize,
        until_ms: i64,
        timeout: Duration,
    ) -> (Reply, BTreeMap<usize, i64>) {
        let request = SelectMergeStacktracesRequest {
            profile_type_id: TYPE.into(),
            label_selector: "{}".into(),
            start: until_ms - RANGE_MS,
            end: until_ms,
            ..Default::default()
        };
        let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
        let reply = self.post(tenant, path, "application/proto", request.encode_to_vec(), timeout).await;
        let response = SelectMergeStacktracesResponse::decode(reply.body.clone()).ok().filter(|_| reply.status == 200);
        let graph = response.and_then(|response| response.flamegraph).unwrap_or_default();
        let nodes = graph.levels.iter().skip(1).flat_map(|level| level.values.chunks(4));
        (reply, nodes.map(|node| (graph.names[node[3] as usize].parse().unwrap(), node[2] / SAMPLE_NANOS)).collect())
    }

    /// Returns the profiles up to `until_ms` that have a cost.
    pub(crate) async fn costs(&self, tenant: usize, until_ms: i64) -> (Reply, Vec<usize>) {
        let path = format!("/api/v1/costs?from={}&until={}&limit=1000", until_ms - RANGE_MS, until_ms + 1);
        let reply = self.send(tenant, Request::get(path), Vec::new(), Duration::from_secs(8)).await;
        let report: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        let rows = report["rows"].as_array().into_iter().flatten();
        (reply, rows.map(|row| row["name"].as_str().unwrap().parse().unwrap()).collect())
    }

    /// Deletes the profiles of a service. Without one, removes the tenant.
    pub(crate) async fn delete(&self, tenant: usize, service: Option<u64>, until_ms: i64) -> Reply {
        let path = match service {
            Some(service) => format!("/api/v1/delete?query=s{service}&from={}&until={until_ms}", until_ms - RANGE_MS),
            None => format!("/api/v1/tenants/tenant-{tenant}/remove"),
        };
        self.post(tenant, &path, "text/plain", Vec::new(), TIMEOUT).await
    }

    /// Returns the state of each deletion, or `None` if the request fails.
    pub(crate) async fn deletion_states(&self, tenant: usize) -> Option<Vec<String>> {
        let reply = self.send(tenant, Request::get("/api/v1/delete"), Vec::new(), TIMEOUT).await;
        let receipts: Value = serde_json::from_slice(&reply.body).ok()?;
        receipts["deletions"].as_array()?.iter().map(|receipt| Some(receipt["state"].as_str()?.to_owned())).collect()
    }

    async fn call(&self, tenant: usize, method: &str, request: Value) -> Result<Value, String> {
        let reply =
            self.post(tenant, &format!("/{method}"), "application/json", request.to_string().into(), TIMEOUT).await;
        let response = serde_json::from_slice(&reply.body).ok().filter(|_| reply.status == 200);
        response.ok_or_else(|| format!("{method} got {reply:?}"))
    }

    /// Stores a setting, a recording rule and debug information.
    pub(crate) async fn store_documents(&self, tenant: usize) -> Result<(), String> {
        let rule =
            json!({ "metricName": "profiles_recorded_a", "matchers": [format!("{{__profile_type__={TYPE:?}}}")] });
        let offer = json!({ "file": { "gnuBuildId": BUILD_ID, "type": "TYPE_EXECUTABLE_FULL" } });
        self.call(tenant, "settings.v1.SettingsService/Set", json!({ "setting": { "name": "a", "value": "b" } }))
            .await?;
        self.call(tenant, "settings.v1.RecordingRulesService/UpsertRecordingRule", rule).await?;
        self.call(tenant, &format!("{DEBUG_INFO}/ShouldInitiateUpload"), offer).await?;
        let reply = self
            .post(tenant, &format!("/{DEBUG_INFO}/Upload/{BUILD_ID}"), "text/plain", LIBRARY.clone(), TIMEOUT)
            .await;
        (reply.status == 200).then_some(()).ok_or_else(|| format!("an upload got {reply:?}"))
    }

    /// Returns for each of these whether the tenant has it.
    pub(crate) async fn documents(&self, tenant: usize) -> Result<[bool; 3], String> {
        let has = async |method: &str| self.call(tenant, method, json!({})).await.map(|found| found != json!({}));
        Ok([
            has("settings.v1.SettingsService/Get").await?,
            has("settings.v1.RecordingRulesService/ListRecordingRules").await?,
            has(&format!("{DEBUG_INFO}/ListDebuginfo")).await?,
        ])
    }

    /// Returns the number of members that are listed as lacking their bucket.
    pub(crate) async fn members_without_bucket(&self) -> usize {
        let reply = self.send(0, Request::get("/memberlist?format=json"), Vec::new(), TIMEOUT).await;
        let list: Value = serde_json::from_slice(&reply.body).unwrap();
        list["shards"].as_array().unwrap().iter().filter(|member| member["lacks_bucket"] == true).count()
    }

    pub(crate) async fn is_ready(&self) -> bool {
        self.send(0, Request::get("/ready"), Vec::new(), TIMEOUT).await.status == 200
    }

    pub(crate) async fn forget(&self, member: &str) -> Reply {
        let form = format!("forget={member}").into();
        self.post(0, "/ring?format=json", "application/x-www-form-urlencoded", form, TIMEOUT).await
    }
}
