//! The requests of clients, over the public API.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::querier::v1::{SelectMergeStacktracesRequest, SelectMergeStacktracesResponse};
use flamestore_proto::types::v1::LabelPair;
use flamestore_rpc::ProcessService;
use http::Request;
use prost::Message;

use crate::environment::Machine;
use crate::model::Profile;
use crate::process::Process;

/// The value of one sample of folded text, which all profiles have.
const SAMPLE_NANOS: i64 = 10_000_000;
const DAY_MS: i64 = 86_400_000;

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
    pub(crate) body: Bytes,
}

impl Client {
    pub(crate) fn of(process: &Process) -> Self {
        Client { machine: process.machine.clone(), http: process.http.clone() }
    }

    pub(crate) async fn post(
        &self,
        tenant: usize,
        path: &str,
        content_type: &str,
        body: Vec<u8>,
        timeout: Duration,
    ) -> Reply {
        let request = Request::post(path)
            .header("content-type", content_type)
            .header("x-scope-orgid", format!("tenant-{tenant}"));
        let exchange = async {
            self.machine.running().await;
            let (parts, body) = self.http.answer(request.body(Body::from(body)).unwrap()).await.into_parts();
            let text = |name: &str| parts.headers.get(name).map(|value| value.to_str().unwrap().to_owned());
            let missing = text("x-flamestore-partial").map(|_| text("x-flamestore-missing").unwrap_or_default());
            let body = axum::body::to_bytes(Body::new(body), usize::MAX).await.unwrap();
            self.machine.running().await;
            Reply { status: parts.status.as_u16(), missing, body }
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
        let request = SelectMergeStacktracesRequest {
            profile_type_id: "process_cpu:cpu:nanoseconds:cpu:nanoseconds".into(),
            label_selector: "{}".into(),
            start: until_ms - 3 * DAY_MS,
            end: until_ms,
            ..Default::default()
        };
        let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
        let reply = self.post(tenant, path, "application/proto", request.encode_to_vec(), Duration::from_secs(8)).await;
        let response = SelectMergeStacktracesResponse::decode(reply.body.clone()).ok().filter(|_| reply.status == 200);
        let graph = response.and_then(|response| response.flamegraph).unwrap_or_default();
        let nodes = graph.levels.iter().skip(1).flat_map(|level| level.values.chunks(4));
        (reply, nodes.map(|node| (graph.names[node[3] as usize].parse().unwrap(), node[2] / SAMPLE_NANOS)).collect())
    }

    pub(crate) async fn delete(&self, tenant: usize, service: u64, until_ms: i64) -> Reply {
        let path = format!(
            "/api/v1/delete?query=%7Bservice_name%3D%22s{service}%22%7D&from={}&until={until_ms}",
            until_ms - 3 * DAY_MS
        );
        self.post(tenant, &path, "text/plain", Vec::new(), Duration::from_secs(10)).await
    }

    pub(crate) async fn forget(&self, member: &str) -> Reply {
        let form = format!("forget={member}").into();
        self.post(0, "/ring?format=json", "application/x-www-form-urlencoded", form, Duration::from_secs(10)).await
    }
}
