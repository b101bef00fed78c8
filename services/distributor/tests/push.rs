//! Tests pushes with several profiles, of which some are refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_clock::{ManualClock, SeededRng};
use flamestore_contract::{AnswerSender, Health, Ingester, Lookup, Presence, Pushed, PushedProfile, Query, Unlisted};
use flamestore_distributor::{Distributor, DistributorMetrics, DistributorParts};
use flamestore_formats::{Arrival, RawProfile};
use flamestore_ingest::{Snapshots, Upload, UploadResult, UploadStore};
use flamestore_limits::{Limits, Overrides};
use flamestore_memory::{Budget, DecodeBudget, RequestBudget};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_pprof::Spy;
use flamestore_pprof::encode::PprofWriter;
use flamestore_remote::{IngesterHandler, LocalRoles, Peers, TcpNetwork, Timeouts};
use flamestore_ring::{Cluster, Member, MemberState, Role, StaticGossip};
use flamestore_telemetry::Metrics;
use parking_lot::Mutex;

const NOW_NANOS: i64 = 1_795_000_000_000_000_000;

/// Stores up to `max` profiles and refuses others with `TooManySeries`.
struct LimitedIngester {
    max: usize,
    services: Mutex<Vec<String>>,
}

#[async_trait]
impl Ingester for LimitedIngester {
    async fn push(&self, _: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<Pushed, Fault>> {
        let mut services = self.services.lock();
        let store = |profile: PushedProfile| {
            if services.len() == self.max {
                return Err(Fault::over(FaultId::TooManySeries, "too many series", self.max));
            }
            services.push(profile.series[0].labels.get("service_name").unwrap_or_default().to_owned());
            Ok(Pushed::Stored)
        };
        profiles.into_iter().map(store).collect()
    }
}

struct IngesterRole(UploadStore);

#[async_trait]
impl IngesterHandler for IngesterRole {
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        budget: &RequestBudget,
        _: Option<std::time::Duration>,
    ) -> Vec<UploadResult> {
        self.0.store(tenant, uploads, budget, ()).await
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
    _role: Arc<IngesterRole>,
    metrics: Arc<Metrics>,
    distributor: Distributor,
    ingester: Arc<LimitedIngester>,
    clock: Arc<ManualClock>,
}

fn fixture(max_profiles: usize, limits: Limits) -> Fixture {
    fixture_beside(0, max_profiles, limits)
}

fn fixture_beside(dead_ingesters: usize, max_profiles: usize, limits: Limits) -> Fixture {
    let ingester = Arc::new(LimitedIngester { max: max_profiles, services: Mutex::default() });
    let clock = ManualClock::at_nanos(NOW_NANOS);
    let metrics = Arc::new(Metrics::default());
    let overrides = Arc::new(Overrides::new(limits));
    let rng = Arc::new(SeededRng::new(1));
    let role = Arc::new(IngesterRole(UploadStore {
        ingester: ingester.clone(),
        overrides: overrides.clone(),
        clock: clock.clone(),
        rng,
        snapshots: Snapshots::default(),
    }));
    let local = LocalRoles::new("me", Budget::unlimited());
    local.ingester.set(role.clone());
    let me = Member { id: "me".into(), roles: Role::ALL.into(), state: MemberState::Active, ..Member::default() };
    let dead = (0..dead_ingesters).map(|n| Member {
        id: format!("dead-{n}"),
        grpc_address: "not an address".into(),
        ..me.clone()
    });
    let gossip = Arc::new(StaticGossip::new(dead.chain([me.clone()]), clock.clone()));
    let distributor = Distributor::new(DistributorParts {
        cluster: Arc::new(Cluster::new(gossip, clock.clone(), Duration::from_secs(60))),
        peers: Peers::new(local, Timeouts::default(), Arc::new(TcpNetwork::plain()), clock.clone()),
        overrides,
        clock: clock.clone(),
        rng: Arc::new(SeededRng::new(1)),
        metrics: metrics.get(),
    });
    Fixture { _role: role, metrics, distributor, ingester, clock }
}

/// Creates a profile of about `bytes` bytes.
fn profile(service: &str, bytes: usize) -> RawProfile {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(NOW_NANOS);
    writer.string(&"p".repeat(bytes));
    let frame = writer.frame("main");
    writer.sample(&[frame], &[1], &[]);
    let labels = [("__name__", "process_cpu"), ("service_name", service)];
    RawProfile {
        labels: labels.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        pprof: Bytes::from(writer.finish()),
        spy: Spy::Other,
        arrival: Arrival::Push,
        decoded: None,
        identity: flamestore_formats::Identity::Clock,
    }
}

fn malformed() -> RawProfile {
    RawProfile { pprof: Bytes::from_static(b"no pprof"), ..profile("malformed", 0) }
}

impl Fixture {
    async fn push(&self, uploads: Vec<RawProfile>) -> Result<u64, Fault> {
        let receipt = self.distributor.push(&TenantId::anonymous(), uploads, &RequestBudget::default()).await;
        receipt.map(|receipt| receipt.profiles)
    }

    fn services(&self) -> Vec<String> {
        self.ingester.services.lock().clone()
    }
}

/// Limits with a rate of 1 KiB per second and a burst of 10 KiB.
fn slow() -> Limits {
    Limits {
        ingestion_rate_mb: 1.0 / 1024.0,
        ingestion_burst_size_mb: 10.0 / 1024.0,
        max_profile_size_bytes: 10 << 10,
        ..Limits::default()
    }
}

#[tokio::test]
async fn the_rate_limit_accepts_or_refuses_a_push_as_a_whole() {
    let fixture = fixture(100, slow());
    let push = || (0..6).map(|i| profile(&format!("s{i}"), 4 << 10)).collect::<Vec<_>>();
    assert_eq!(fixture.push(push()).await.unwrap(), 6, "a push larger than the burst is accepted");
    let fault = fixture.push(push()).await.unwrap_err();
    assert_eq!((fault.id, fault.kind), (FaultId::RateLimited, Kind::Limited));
    assert_eq!(fixture.services().len(), 6, "nothing of the refused push is stored");
    // The first push used 24 KiB of 10, so 14 KiB are missing, and the next profile needs 4: 18 seconds.
    fixture.clock.advance(Duration::from_secs(fault.again_after_secs.unwrap().into()));
    assert_eq!(fixture.push(push()).await.unwrap(), 6);
    assert!((18..22).contains(&fault.again_after_secs.unwrap()), "{fault:?}");
}

#[tokio::test]
async fn a_partly_stored_push_returns_no_retryable_fault() {
    let fixture = fixture(2, Limits::default());
    let fault = fixture.push(vec![profile("a", 0), profile("b", 0), profile("c", 0)]).await.unwrap_err();
    assert_eq!((fault.id, fault.kind), (FaultId::TooManySeries, Kind::Invalid));
    assert!(fault.message.starts_with("2 other profiles of the push were stored, do not send them again: "), "{fault}");
    assert_eq!(fixture.services(), ["a", "b"]);
    assert_eq!(
        fixture.metrics.get::<DistributorMetrics>().profiles_created_total.with(["process_cpu"]).get(),
        2,
        "refused profiles are not counted"
    );
    let fault = fixture.push(vec![malformed(), profile("d", 0)]).await.unwrap_err();
    assert_eq!(fault.kind, Kind::Limited, "nothing was stored, and one of the profiles can be stored later");
}

#[tokio::test]
async fn a_push_without_memory_for_one_profile_stores_nothing() {
    let fixture = fixture(100, Limits::default());
    let budget = DecodeBudget::new(64 << 20, 1, Duration::from_millis(10));
    // Another request has the whole budget and the permit to exceed it, which the second profile of the push waits for.
    let other = budget.request_budget();
    let work = async || other.work(1 << 30, || ((), 1 << 30)).await.unwrap().1;
    let taken = [work().await, work().await];
    let push = async || {
        let uploads = vec![profile("a", 0), profile("b", 1 << 20)];
        fixture.distributor.push(&TenantId::anonymous(), uploads, &budget.request_budget()).await
    };
    let fault = push().await.unwrap_err();
    assert_eq!((fault.id, fault.kind), (FaultId::MemoryFull, Kind::Unavailable));
    assert!(fixture.services().is_empty());
    drop((taken, other));
    assert_eq!(push().await.unwrap().profiles, 2);
    assert_eq!(fixture.services(), ["a", "b"]);
}

#[tokio::test]
async fn valid_profiles_are_stored_if_another_is_invalid() {
    let fixture = fixture(100, Limits::default());
    let fault = fixture.push(vec![profile("a", 0), malformed(), profile("b", 0)]).await.unwrap_err();
    assert_eq!(fault.kind, Kind::Unprocessable);
    assert!(fault.message.starts_with("profile 1 of the push: "), "{fault}");
    assert_eq!(fixture.services(), ["a", "b"]);
}

#[tokio::test]
async fn the_total_uncompressed_size_of_a_push_is_limited() {
    let fixture = fixture(100, Limits { ingestion_body_limit_mb: 0.01, ..Limits::default() });
    let fault = fixture.push((0..4).map(|_| profile("a", 4 << 10)).collect()).await.unwrap_err();
    assert_eq!((fault.id, fault.kind), (FaultId::BodyTooLarge, Kind::Invalid));
    assert!(fault.message.starts_with("2 other profiles of the push were stored"), "{fault}");
    assert_eq!(fixture.services().len(), 2);
}

#[tokio::test]
async fn a_large_push_yields_between_its_profiles() {
    let fixture = fixture(100, Limits::default());
    let yields = Arc::new(AtomicUsize::new(0));
    let other = tokio::spawn({
        let yields = yields.clone();
        async move {
            loop {
                yields.fetch_add(1, Ordering::Relaxed);
                tokio::task::yield_now().await;
            }
        }
    });
    fixture.push((0..20).map(|_| profile("a", 0)).collect()).await.unwrap();
    other.abort();
    assert!(yields.load(Ordering::Relaxed) >= 19, "{yields:?}");
}

#[tokio::test]
async fn the_differences_that_alloy_pushes_are_not_subtracted() {
    let fixture = fixture(100, Limits::default());
    for time_nanos in [NOW_NANOS - 1, NOW_NANOS] {
        let mut writer = PprofWriter::new();
        writer.sample_type("contentions", "count");
        writer.time_nanos(time_nanos);
        let frame = writer.frame("main");
        writer.sample(&[frame], &[5], &[]);
        let labels = [("__name__", "mutex"), ("service_name", "a"), ("__delta__", "true")];
        let waits = RawProfile {
            labels: labels.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            pprof: Bytes::from(writer.finish()),
            ..profile("a", 0)
        };
        assert_eq!(fixture.push(vec![waits]).await.unwrap(), 1);
    }
}

#[tokio::test]
async fn large_profiles_are_decoded_on_another_thread() {
    let fixture =
        fixture(100, Limits { ingestion_burst_size_mb: 100.0, ingestion_rate_mb: 100.0, ..Limits::default() });
    let large = profile("a", 3 << 20);
    let push = fixture.push(vec![large, malformed(), profile("b", 0)]);
    tokio::pin!(push);
    // No other task runs on this thread, so a pending future means that another thread does the work.
    assert!(futures::poll!(push.as_mut()).is_pending());
    let fault = push.await.unwrap_err();
    assert!(fault.message.starts_with("profile 1 of the push: "), "{fault}");
    assert_eq!(fixture.services(), ["a", "b"], "the order is kept");
}

#[tokio::test]
async fn a_thousand_tenants_fit_into_a_scrape() {
    let Fixture { _role, distributor, metrics, .. } = fixture(1000, Limits::default());
    for tenant in (0..1000).map(|i| TenantId::parse(&format!("t{i}")).unwrap()) {
        distributor.push(&tenant, vec![profile("checkout", 0)], &RequestBudget::default()).await.unwrap();
    }
    let text = String::from_utf8(metrics.expose(None).body).unwrap();
    let values = |name: &str| -> Vec<f64> {
        text.lines().filter_map(|line| line.strip_prefix(name)?.rsplit(' ').next()?.parse().ok()).collect()
    };
    assert!(text.lines().count() < 8500, "{} lines", text.lines().count());
    let histograms = values("pyroscope_distributor_received_samples_count{");
    assert_eq!((histograms.len(), histograms.iter().sum::<f64>()), (21, 1000.0));
    assert_eq!(values("pyroscope_distributor_profiles_received_total{").iter().sum::<f64>(), 1000.0);
    let bytes = values("pyroscope_distributor_received_decompressed_bytes_sum{").iter().sum::<f64>();
    assert_eq!(bytes, 1000.0 * profile("checkout", 0).pprof.len() as f64);
}

#[tokio::test]
async fn a_push_passes_any_number_of_dead_ingesters() {
    for service in ["a", "b", "c"] {
        let fixture = fixture_beside(30, 1, Limits::default());
        assert_eq!(fixture.push(vec![profile(service, 100)]).await.unwrap(), 1);
    }
}
