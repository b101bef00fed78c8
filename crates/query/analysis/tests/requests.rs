//! Runs requests on an engine in this process, and counts their reads.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_analysis::compare::CompareRequest;
use flamestore_analysis::costs::CostsRequest;
use flamestore_analysis::endpoints::EndpointsRequest;
use flamestore_analysis::regressions::{DeploysRequest, ExamineRequest, RecheckRequest, RegressionRequest, Subject};
use flamestore_analysis::search::Search;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_analysis::totals::TotalsRequest;
use flamestore_analysis::{QuerierRequest, QueryLimits, Session};
use flamestore_block::BlockCache;
use flamestore_clock::{ManualClock, Rng, SeededRng};
use flamestore_contract::{AnswerSender, Ingester, PushedProfile, Query, Reader};
use flamestore_detect::{Evidence, Finding, Recheck};
use flamestore_engine::{Engine, EngineConfig, EngineParts, SilentEngineObserver};
use flamestore_limits::Limits;
use flamestore_memory::Budget;
use flamestore_model::{Fault, Labels, ProfileId, ProfileType, QueryText, Selector, StoredSeries, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use flamestore_pprof::encode::PprofWriter;
use flamestore_report::RowKind;
use flamestore_report::regressions::ALL_FUNCTIONS;
use flamestore_request_codec::{decode_request, decode_response, encode_request, encode_response};
use flamestore_scan::{ReadConfig, ReadContext};
use flamestore_wal::SilentWalObserver;
use tempfile::TempDir;

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
const END_MS: i64 = 1_763_697_600_000;
const INTERVAL_MS: i64 = 5 * MINUTE_MS;
/// The version 2 runs from this time on.
const DEPLOY_MS: i64 = END_MS - 2 * HOUR_MS;

struct Store {
    engine: Engine,
    reads: AtomicUsize,
    _dir: TempDir,
}

#[async_trait]
impl Reader for Store {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        self.engine.read(tenant, queries, out).await
    }
}

fn profile_of_deploy(time_ms: i64, pod: u8, rng: &SeededRng) -> PushedProfile {
    let version = 1 + i64::from(time_ms >= DEPLOY_MS);
    let pod = format!("{version}-{pod}");
    let name = version.to_string();
    profile(time_ms, version, &[("pod", pod.as_str()), ("version", name.as_str())], rng)
}

/// The functions beside `encode` take 9 cores.
fn profile(time_ms: i64, encode_cores: i64, labels: &[(&str, &str)], rng: &SeededRng) -> PushedProfile {
    let time_nanos = time_ms * 1_000_000;
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(time_nanos);
    writer.duration_nanos(INTERVAL_MS * 1_000_000);
    // Up to 20 samples of 10 ms move between two functions, so the total is exact.
    let noise = (rng.next_u64() % 41) as i64 - 20;
    for (function, cores, noise) in [("encode", encode_cores, noise), ("parse", 4, -noise), ("wait", 5, 0)] {
        let frames = [writer.frame(function), writer.frame("main")];
        writer.sample(&frames, &[cores * INTERVAL_MS * 1_000_000 + noise * 10_000_000], &[]);
    }
    let labels = labels.iter().copied().chain([("__profile_type__", CPU), ("service_name", "shop")]);
    PushedProfile {
        is_imported: false,
        received_nanos: 0,
        profile_id: ProfileId::v7(0, u128::from(rng.next_u64()) << 50),
        time_nanos,
        raw: writer.finish().into(),
        options: Default::default(),
        series: vec![StoredSeries { labels: Labels::from_pairs(labels), group: 0, column: 0 }],
        annotations: Vec::new(),
        decoded: None,
    }
}

impl Store {
    /// Stores two days of three pods, whose function `encode` takes 1 of 10 cores before the deploy, and 2 of 11 after it.
    /// The last hour is in a head, and the rest in a block.
    async fn start() -> Arc<Store> {
        let rng = Arc::new(SeededRng::new(1));
        let store = Store::empty(rng.clone()).await;
        for range in [END_MS - 48 * HOUR_MS..END_MS - HOUR_MS, END_MS - HOUR_MS..END_MS] {
            store.engine.flush().await.unwrap();
            for time_ms in range.step_by(INTERVAL_MS as usize) {
                store.push([0, 1, 2].map(|pod| profile_of_deploy(time_ms, pod, &rng)).into()).await;
            }
        }
        store
    }

    async fn push(&self, profiles: Vec<PushedProfile>) {
        for pushed in self.engine.push(&TenantId::anonymous(), profiles).await {
            pushed.unwrap();
        }
    }

    async fn empty(rng: Arc<SeededRng>) -> Arc<Store> {
        let dir = tempfile::tempdir().unwrap();
        let bucket = Bucket::in_memory();
        let clock = ManualClock::at_nanos(END_MS * 1_000_000);
        let memory = Budget::unlimited();
        let cache = BlockCache::new(16 << 20);
        let engine = Engine::new(EngineParts {
            reads: ReadContext::new(
                &ReadConfig::in_dir(dir.path()),
                bucket.clone(),
                cache,
                &memory,
                clock.clone(),
                Arc::new(()),
            ),
            config: EngineConfig::in_dir(dir.path().to_owned()),
            memory,
            bucket,
            clock,
            rng,
            observer: Arc::new(SilentEngineObserver),
            wal_observer: Arc::new(SilentWalObserver),
        });
        engine.start().await.unwrap();
        Arc::new(Store { engine, reads: AtomicUsize::new(0), _dir: dir })
    }

    /// Returns the response and the number of reads. Both messages are encoded as between processes.
    async fn run<R: QuerierRequest>(self: &Arc<Self>, request: R) -> (R::Response, usize) {
        self.run_within(64 << 20, request).await
    }

    async fn run_within<R: QuerierRequest>(self: &Arc<Self>, max_bytes: usize, request: R) -> (R::Response, usize) {
        let limits = QueryLimits::new([(&TenantId::anonymous(), &Limits::default())], END_MS * 1_000_000);
        let (limits, request) = decode_request(&encode_request(&limits, &request.into()).unwrap()).unwrap();
        let answer = flamestore_analysis::answer(Session::new(self.clone(), Arc::new(limits), max_bytes), request)
            .await
            .unwrap();
        let response = R::response(decode_response(&encode_response(&answer.value).unwrap()).unwrap()).unwrap();
        (response, self.reads.swap(0, Ordering::Relaxed))
    }
}

fn shop() -> Subject {
    Subject::new("shop", everything().profile_type)
}

fn everything() -> CheckedSelect {
    CheckedSelect::new(ProfileType::parse(CPU).unwrap(), Selector::default())
}

/// The trees have one read. The others come in pairs, because both sides are read at the same time. One pair looks
/// for counts of requests, beside the trees.
#[tokio::test]
async fn a_comparison_makes_nine_reads() {
    let side = |start_ms| MergeRequest::new(everything(), start_ms, start_ms + 2 * HOUR_MS);
    let left = side(DEPLOY_MS - 2 * HOUR_MS);
    let right = side(DEPLOY_MS);
    let request = CompareRequest {
        left,
        right,
        limit: 10,
        search: Search::new("", Vec::new()),
        knows_traffic: true,
        graph: None,
    };
    let (report, reads) = Store::start().await.run(request).await;
    assert_eq!((&*report.rows[0].name, report.rows[0].kind, reads), ("encode", RowKind::Slower, 9));
    assert_eq!([report.left.sum, report.right.sum], [10, 11].map(|cores| 3 * cores * 2 * HOUR_MS * 1_000_000));
    assert!((report.change.unwrap() - 0.1).abs() < 1e-9, "{report:?}");
    assert_eq!(report.rows[0].costs, report.breakdown.unwrap().causes[0].costs);
}

#[tokio::test]
async fn advice_and_endpoints_pass_between_processes() {
    let store = Store::start().await;
    let query = || QueryText::parse("cpu{}").unwrap();
    let (advice, _) = store.run(AdviceRequest::new(query(), END_MS - HOUR_MS, END_MS, 10)).await;
    assert_eq!((advice.services, advice.advice.len(), advice.until_ms), (1, 0, END_MS));
    let (endpoints, _) = store.run(EndpointsRequest::new(query(), END_MS - HOUR_MS, END_MS, None, 10)).await;
    assert_eq!((&*endpoints.unit, endpoints.compare_ms), ("cores", HOUR_MS));
}

/// One of them looks for a young change, and one for the versions of libraries.
#[tokio::test]
async fn an_analysis_of_a_day_makes_at_most_sixteen_reads() {
    let request = RegressionRequest::everything(END_MS - 24 * HOUR_MS, END_MS);
    let (report, reads) =
        Store::start().await.run(ExamineRequest { request, subject: shop(), lists_deploys: true }).await;
    let [found] = &report.regressions[..] else { panic!("{report:?}") };
    assert_eq!((&*found.function, found.version.as_deref(), found.since_ms), ("encode", Some("2"), DEPLOY_MS));
    assert!(reads <= 16 && report.deploys.len() == 1, "{reads} reads for {report:?}");
}

#[tokio::test]
async fn the_newest_of_hundreds_of_versions_is_read_although_it_is_the_smallest() {
    let rng = Arc::new(SeededRng::new(1));
    let store = Store::empty(rng.clone()).await;
    let mut profiles = Vec::new();
    for age in (1..=201_i64).rev() {
        let version = age.to_string();
        profiles.push(profile(END_MS - age * INTERVAL_MS, age.min(2), &[("version", version.as_str())], &rng));
    }
    store.push(profiles).await;
    let request = RegressionRequest::everything(END_MS - 24 * HOUR_MS, END_MS);
    let (deploys, _) =
        store.run(DeploysRequest { request: request.clone(), subject: shop(), further: Vec::new() }).await;
    assert!(deploys.iter().any(|deploy| deploy.version == "1"), "{deploys:?}");

    let subject = Subject { service: "absent".to_owned(), ..shop() };
    assert_eq!(store.run(DeploysRequest { request, subject, further: vec![shop()] }).await.0, deploys);
}

#[tokio::test]
async fn the_restart_of_more_than_a_thousand_pods_is_compared() {
    let rng = Arc::new(SeededRng::new(1));
    let store = Store::empty(rng.clone()).await;
    let restart_ms = END_MS - 2 * INTERVAL_MS;
    // The new pods have less CPU time in all than any old one.
    for time_ms in (END_MS - 9 * INTERVAL_MS..END_MS).step_by(INTERVAL_MS as usize) {
        let cores = 1 + i64::from(time_ms >= restart_ms);
        let pods = (0..1_010).map(|pod| format!("{cores}-{pod}"));
        store.push(pods.map(|pod| profile(time_ms, cores, &[("pod", pod.as_str())], &rng)).collect()).await;
    }
    let request = RegressionRequest::everything(END_MS - HOUR_MS, END_MS);
    let (report, _) = store.run(ExamineRequest { request, subject: shop(), lists_deploys: false }).await;
    let [found] = &report.regressions[..] else { panic!("{report:?}") };
    assert_eq!((&*found.function, found.is_restart, found.since_ms), ("encode", true, restart_ms));
}

#[tokio::test]
async fn the_cost_of_a_deployment_is_that_of_the_last_minutes() {
    let rng = Arc::new(SeededRng::new(1));
    let store = Store::empty(rng.clone()).await;
    // 90 of 110 cores move from blue to green for the last 10 minutes.
    for time_ms in (END_MS - HOUR_MS..END_MS).step_by(INTERVAL_MS as usize) {
        let busy = if time_ms < END_MS - 2 * INTERVAL_MS { "blue" } else { "green" };
        let of = |name: &str| profile(time_ms, if name == busy { 91 } else { 1 }, &[("environment", name)], &rng);
        store.push(vec![of("blue"), of("green")]).await;
    }
    for (name, cores) in [("blue", 10.0), ("green", 100.0)] {
        let request = RegressionRequest::everything(END_MS - HOUR_MS, END_MS);
        let subject = Subject { deployment: [("environment".to_owned(), name.to_owned())].into(), ..shop() };
        let (report, _) = store.run(ExamineRequest { request, subject, lists_deploys: false }).await;
        assert_eq!(report.services[0].cost.map(f64::round), Some(cores), "{name}");
    }
}

#[tokio::test]
async fn each_step_of_a_function_is_listed_with_its_own_id() {
    let rng = Arc::new(SeededRng::new(1));
    let store = Store::empty(rng.clone()).await;
    let from_ms = END_MS - 15 * HOUR_MS;
    // A pod goes from 10 to 13 cores, and then to 14.
    for time_ms in (from_ms..END_MS).step_by(INTERVAL_MS as usize) {
        let cores = [1, 4, 5][((time_ms - from_ms) / (5 * HOUR_MS)) as usize];
        store.push(vec![profile(time_ms, cores, &[], &rng)]).await;
    }
    let request = RegressionRequest::everything(from_ms, END_MS);
    let (report, _) = store.run(ExamineRequest { request, subject: shop(), lists_deploys: false }).await;
    let [first, second] = &report.regressions[..] else { panic!("{report:?}") };
    assert_eq!([first, second].map(|step| step.cost.round()), [3.0, 1.0]);
    assert_eq!(first.id, flamestore_report::wording::id(first));
    assert_ne!(first.id, second.id);
}

#[tokio::test]
async fn the_canary_of_a_rebuild_holds_beside_another_tag_until_its_rollback() {
    let rng = Arc::new(SeededRng::new(1));
    let store = Store::empty(rng.clone()).await;
    let rollback_ms = END_MS - 30 * MINUTE_MS;
    for (tag, digest, cores, end_ms) in [("1", "a", 1, END_MS), ("2", "b", 1, END_MS), ("2", "c", 6, rollback_ms)] {
        let labels = [("image_tag", tag), ("image_digest", digest), ("pod", digest)];
        for time_ms in (END_MS - HOUR_MS..end_ms).step_by(INTERVAL_MS as usize) {
            store.push(vec![profile(time_ms, cores, &labels, &rng)]).await;
        }
    }
    for (until_ms, expected) in [(rollback_ms, Recheck::Holds), (END_MS, Recheck::Ended)] {
        let detected = Finding {
            evidence: Evidence::AllFunctions,
            function: ALL_FUNCTIONS.to_owned(),
            version: Some("c".into()),
            previous_version: Some("b".into()),
            ..Finding::default()
        };
        let version_label = Some("image_digest".to_owned());
        let (result, _) = store.run(RecheckRequest { subject: shop(), detected, version_label, until_ms }).await;
        assert_eq!(result, expected);
    }
}

#[tokio::test]
async fn costs_whose_rows_do_not_fit_are_the_same_in_several_passes() {
    let store = Store::start().await;
    let all = CostsRequest::new(QueryText::parse("cpu{}").unwrap(), END_MS - HOUR_MS, END_MS);
    let request = CostsRequest { compare_ms: Some(24 * HOUR_MS), limit: 3, ..all };
    let (whole, reads) = store.run(request.clone()).await;
    // A row takes 72 bytes, so three of the four fit.
    let (in_passes, more_reads) = store.run_within(250, request).await;
    assert_eq!(Vec::from_iter(whole.rows.iter().map(|row| &*row.name)), ["wait", "parse", "encode"]);
    assert_eq!(format!("{in_passes:?}"), format!("{whole:?}"));
    assert!(whole.matched == 4 && more_reads > reads, "{more_reads} and {reads} reads for {whole:?}");
}

#[tokio::test]
async fn totals_include_the_end_of_a_window_and_limit_its_groups() {
    let ends_ms = [DEPLOY_MS - INTERVAL_MS, DEPLOY_MS];
    let request = |ends_ms: &[i64]| TotalsRequest {
        profiles: everything().over(TimeRange::from_millis(DEPLOY_MS - 2 * INTERVAL_MS, DEPLOY_MS)),
        group_by: vec![("version".into(), String::new()), ("zone".into(), "none".into())],
        ends_nanos: ends_ms.iter().map(|ms| ms * 1_000_000).collect(),
        max_groups: 1,
    };
    let window = |version: &str, cores: i128| {
        Some([([version.to_owned(), "none".to_owned()].into(), 3 * cores * i128::from(INTERVAL_MS) * 1_000_000)].into())
    };
    let store = Store::start().await;
    assert_eq!(store.run(request(&ends_ms)).await.0, [window("1", 20), window("2", 11)]);
    assert_eq!(store.run(request(&ends_ms[1..])).await.0, [None]);
}

/// Each function is `load`, with its file and its cores.
fn profile_of_namesakes(time_ms: i64, functions: &[(&str, i64)], rng: &SeededRng) -> PushedProfile {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(INTERVAL_MS * 1_000_000);
    let main = writer.frame("main");
    writer.sample(&[main], &[INTERVAL_MS * 1_000_000 + 10_000_000], &[]);
    for (file, cores) in functions {
        let [name, file] = ["load", file].map(|text| writer.string(text));
        let function = writer.function(name, name, file, 1);
        let load = writer.location(0, 0, &[(function, 2)], false);
        writer.sample(&[load, main], &[cores * INTERVAL_MS * 1_000_000], &[]);
    }
    PushedProfile { raw: writer.finish().into(), ..profile(time_ms, 0, &[], rng) }
}

#[tokio::test]
async fn a_finding_of_a_namesake_ends_with_its_own_share() {
    let cases: [(&[(&str, i64)], Recheck); 3] = [
        (&[("/app/users.py", 5), ("/app/orders.py", 4)], Recheck::Holds),
        (&[("/app/users.py", 1), ("/app/orders.py", 8)], Recheck::Ended),
        (&[("/app/orders.py", 9)], Recheck::Ended),
    ];
    for (functions, expected) in cases {
        let rng = Arc::new(SeededRng::new(1));
        let store = Store::empty(rng.clone()).await;
        let times = (END_MS - HOUR_MS..END_MS).step_by(INTERVAL_MS as usize);
        store.push(times.map(|time_ms| profile_of_namesakes(time_ms, functions, &rng)).collect()).await;
        let mut detected = Finding { function: "load".into(), file: Some("users.py".into()), ..Finding::default() };
        detected.shares.before.share = 0.1;
        detected.shares.after.share = 0.5;
        let request = RecheckRequest { subject: shop(), detected, version_label: None, until_ms: END_MS };
        assert_eq!(store.run(request).await.0, expected, "{functions:?}");
    }
}
