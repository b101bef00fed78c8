//! Sends every error of the table through each protocol, with an ingester that answers as the name of the tenant says.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use axum::body::Body;
use flamestore_clock::{ManualClock, SeededRng};
use flamestore_contract::{AnswerSender, Health, Lookup, Presence, Query, Unlisted};
use flamestore_ingest::{Upload, UploadResult};
use flamestore_limits::{Limits, Overrides};
use flamestore_memory::{Budget, RequestBudget};
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::types::v1::LabelPair;
use flamestore_remote::{IngesterHandler, LocalRoles, Peers, TcpNetwork, Timeouts};
use flamestore_ring::{Cluster, Member, MemberState, Role, StaticGossip};
use flamestore_rpc::{Access, ProcessService, Router, RpcRoutes, Tenancy};
use flamestore_telemetry::Metrics;
use http::{HeaderValue, Request};
use prost::Message;

use super::*;
use crate::grpc::PusherRpc;
use crate::otlp_grpc::OtlpProfilesRpc;
use crate::{Distributor, otlp, otlp_http};

const NOW_NANOS: i64 = 1_795_000_000 * SECOND_NANOS;
const PUSH: &str = "/push.v1.PusherService/Push";

/// Refuses with the error whose id is the name of the tenant, and never answers another tenant.
struct RefusingIngester;

#[async_trait]
impl IngesterHandler for RefusingIngester {
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        _: &RequestBudget,
        _: Option<Duration>,
    ) -> Vec<UploadResult> {
        let Some(id) = FaultId::ALL.iter().find(|id| id.as_str() == tenant.as_str()) else {
            return std::future::pending().await;
        };
        uploads.iter().map(|_| UploadResult::refused(Fault::of(*id, "no"), 1)).collect()
    }
    async fn read(&self, _: &TenantId, _: &Unlisted, _: &[Query], _: &AnswerSender) -> Result<(), Fault> {
        unreachable!("distributors only upload")
    }
    async fn read_copy(&self, _: &TenantId, _: &str, _: &Unlisted, _: &[Query], _: &AnswerSender) -> Result<(), Fault> {
        unreachable!("distributors only upload")
    }
    async fn flush(&self, _: Option<&TenantId>) -> Result<(), Fault> {
        unreachable!("distributors only upload")
    }
    fn probe(&self, _: bool) -> Health {
        Health::Ready
    }
    async fn lookup(&self, _: &Lookup) -> Result<Vec<Presence>, Fault> {
        unreachable!("there is only one ingester")
    }
}

struct Fixture {
    _ingester: Arc<RefusingIngester>,
    clock: Arc<ManualClock>,
    refusals: Arc<Refusals>,
    service: ProcessService,
}

impl Fixture {
    fn new() -> Self {
        let clock = ManualClock::at_nanos(NOW_NANOS);
        let ingester = Arc::new(RefusingIngester);
        let local = LocalRoles::new("me", Budget::unlimited());
        local.ingester.set(ingester.clone());
        let me = Member { id: "me".into(), roles: Role::ALL.into(), state: MemberState::Active, ..Member::default() };
        let gossip = Arc::new(StaticGossip::new([me], clock.clone()));
        // Otherwise the distributor would repeat `push-pending` for ever, because its clock stands still.
        let timeouts = Timeouts { push: Duration::ZERO, ..Timeouts::default() };
        let distributor = Arc::new(Distributor::new(DistributorParts {
            cluster: Arc::new(Cluster::new(gossip, clock.clone(), Duration::from_secs(3600))),
            peers: Peers::new(local, timeouts, Arc::new(TcpNetwork::plain()), clock.clone()),
            overrides: Arc::new(Overrides::new(Limits::default())),
            clock: clock.clone(),
            rng: Arc::new(SeededRng::new(1)),
            metrics: Metrics::default().get(),
        }));
        let mut calls = RpcRoutes::of(PusherRpc::new(distributor.clone(), 1 << 20), Access::Write);
        calls.add(OtlpProfilesRpc::new(distributor.clone(), 1 << 20), Access::Write);
        let router = Router::new(calls)
            .plain(crate::http::routes(distributor.clone()).merge(otlp_http::routes(distributor.clone()).unwrap()))
            .plain_service(otlp::SERVICE)
            .tenancy(Tenancy::Several)
            .max_timeout(Duration::from_secs(60))
            .push_observer(Some(distributor.refusals.clone()));
        Fixture { _ingester: ingester, clock, refusals: distributor.refusals.clone(), service: router.build().unwrap() }
    }

    /// Returns the profiles by service and reason.
    fn listed(&self, tenant: &str) -> BTreeMap<(String, String), u64> {
        let rows = self.refusals.rows().into_iter().filter(|row| row.tenant == tenant);
        rows.map(|row| ((row.service, row.reason), row.profiles)).collect()
    }
}

fn pprof() -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu-time", "nanoseconds");
    let frame = writer.frame("main");
    writer.sample(&[frame], &[1], &[]);
    writer.finish()
}

fn push(service: &str) -> Vec<u8> {
    let label = |(name, value): (&str, &str)| LabelPair { name: name.into(), value: value.into() };
    let series = RawProfileSeries {
        labels: [("__name__", "process_cpu"), (SERVICE_NAME, service)].map(label).into(),
        samples: vec![RawSample { raw_profile: pprof().into(), id: String::new() }],
        annotations: Vec::new(),
    };
    PushRequest { series: vec![series] }.encode_to_vec()
}

fn export(service: &str) -> Vec<u8> {
    let json = serde_json::json!({
        "resourceProfiles": [{
            "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
            "scopeProfiles": [{"profiles": [{
                "sampleType": {"typeStrindex": 1, "unitStrindex": 2},
                "samples": [{"stackIndex": 1, "values": [3]}],
            }]}],
        }],
        "dictionary": {
            "mappingTable": [{}],
            "locationTable": [{}, {"lines": [{"functionIndex": 1}]}],
            "functionTable": [{}, {"nameStrindex": 3}],
            "stringTable": ["", "cpu", "nanoseconds", "work"],
            "stackTable": [{}, {"locationIndices": [1]}],
        },
    });
    let (schema, _) = flamestore_rpc::json::Schema::from_descriptor_sets(&[flamestore_proto::DESCRIPTOR_SET]).unwrap();
    let request = "opentelemetry.proto.collector.profiles.v1development.ExportProfilesServiceRequest";
    let mut message = Vec::new();
    let unknown = flamestore_rpc::json::Unknown::Refuse;
    schema.read(schema.find(request).unwrap(), json.to_string().as_bytes(), unknown, &mut message).unwrap();
    message
}

fn form(service: &str) -> Vec<u8> {
    let event = format!(r#"{{"version":"4","start":"now-1m","end":"now","tags_profiler":"service:{service}"}}"#);
    let head = |name| format!("--B\r\nContent-Disposition: form-data; name={name}; filename={name}\r\n\r\n");
    let start = format!("{}{event}\r\n{}", head("event"), head("cpu.pprof"));
    [start.as_bytes(), &pprof(), b"\r\n--B--"].concat()
}

fn framed(message: Vec<u8>) -> Vec<u8> {
    [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat()
}

/// A valid push of one profile, whose service is the name of its protocol.
struct Push {
    service: &'static str,
    path: &'static str,
    content_type: &'static str,
    body: Vec<u8>,
}

impl Push {
    fn of_each_protocol() -> [Push; 7] {
        [
            ("connect", PUSH, "application/proto", push("connect")),
            ("grpc", PUSH, "application/grpc", framed(push("grpc"))),
            ("grpc-web", PUSH, "application/grpc-web", framed(push("grpc-web"))),
            ("ingest", "/ingest?name=ingest.cpu", "text/plain", b"main 1\n".to_vec()),
            ("otlp-http", "/v1development/profiles", "application/x-protobuf", export("otlp-http")),
            ("otlp-grpc", otlp::EXPORT_PATH, "application/grpc", framed(export("otlp-grpc"))),
            ("datadog", "/api/v2/profile", "multipart/form-data; boundary=B", form("datadog")),
        ]
        .map(|(service, path, content_type, body)| Push { service, path, content_type, body })
    }

    fn request(&self, tenant: &str) -> Request<Body> {
        let head = Request::post(self.path).header("content-type", self.content_type).header("x-scope-orgid", tenant);
        head.body(Body::from(self.body.clone())).unwrap()
    }
}

fn once_each(pushes: &[Push], id: FaultId) -> BTreeMap<(String, String), u64> {
    pushes.iter().map(|push| ((push.service.to_owned(), id.as_str().to_owned()), 1)).collect()
}

#[tokio::test(start_paused = true)]
async fn every_error_of_every_protocol_is_listed_once_with_its_service_and_gives_the_caveat() {
    let fixture = Fixture::new();
    let pushes = Push::of_each_protocol();
    for id in FaultId::ALL {
        let tenant = TenantId::parse(id.as_str()).unwrap();
        for push in &pushes {
            assert_eq!(fixture.refusals.annotation(&tenant, push.service), None);
            let response = fixture.service.answer(push.request(id.as_str())).await;
            assert_eq!(response.headers()["x-flamestore-error"], id.as_str(), "{}", push.service);
            assert_eq!(fixture.refusals.annotation(&tenant, push.service), Some(annotations::refused()));
        }
        assert_eq!(fixture.listed(id.as_str()), once_each(&pushes, *id));
    }
    let tenant = TenantId::parse(FaultId::RateLimited.as_str()).unwrap();
    fixture.clock.advance(Duration::from_secs(120));
    assert!(fixture.refusals.annotation(&tenant, "grpc").is_some());
    fixture.clock.advance(Duration::from_secs(1));
    assert_eq!(fixture.refusals.annotation(&tenant, "grpc"), None);
}

#[tokio::test(start_paused = true)]
async fn a_push_that_times_out_or_that_its_sender_gives_up_is_listed_with_its_service() {
    let fixture = Fixture::new();
    let pushes = Push::of_each_protocol();
    for push in &pushes {
        fixture.service.answer(push.request("waits")).await;
        let answer = fixture.service.answer(push.request("leaves"));
        tokio::time::timeout(Duration::from_secs(5), answer).await.unwrap_err();
    }
    assert_eq!(fixture.listed("waits"), once_each(&pushes, FaultId::TimedOut));
    assert_eq!(fixture.listed("leaves"), once_each(&pushes, FaultId::Cancelled));
}

#[tokio::test(start_paused = true)]
async fn only_a_second_disconnect_within_two_minutes_gives_the_caveat() {
    let fixture = Fixture::new();
    let tenant = TenantId::parse("leaves").unwrap();
    // Two messages in a row are one message with two series.
    let body = push("shop").repeat(2);
    let two_series = Push { service: "shop", path: PUSH, content_type: "application/proto", body };
    for (pause_seconds, has_caveat) in [(0, false), (121, false), (120, true)] {
        fixture.clock.advance(Duration::from_secs(pause_seconds));
        let answer = fixture.service.answer(two_series.request("leaves"));
        tokio::time::timeout(Duration::from_secs(5), answer).await.unwrap_err();
        assert_eq!(fixture.refusals.annotation(&tenant, "shop").is_some(), has_caveat, "{pause_seconds}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_of_flamectl_is_listed_and_only_its_recorder_gives_the_caveat() {
    let fixture = Fixture::new();
    let pushes = Push::of_each_protocol();
    for id in [FaultId::RateLimited, FaultId::Overloaded, FaultId::UnreadableUpload, FaultId::ProfileTooLarge] {
        let tenant = TenantId::parse(id.as_str()).unwrap();
        for has_key in [true, false] {
            let mut request = pushes[0].request(id.as_str());
            request.headers_mut().insert("user-agent", HeaderValue::from_static("flamectl/1"));
            if has_key {
                request.headers_mut().insert("idempotency-key", HeaderValue::from_static("1"));
            }
            fixture.service.answer(request).await;
            assert_eq!(fixture.listed(id.as_str()).len(), 1);
            assert_eq!(fixture.refusals.annotation(&tenant, pushes[0].service).is_none(), has_key);
        }
    }
}
