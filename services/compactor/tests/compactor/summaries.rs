//! Compares answers from summaries with those from samples.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_analysis::costs::{CostsRequest, RowChoice};
use flamestore_analysis::quantities::{QuantitiesRequest, WeightedTreeRequest};
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::series::SeriesRequest;
use flamestore_analysis::{AnyRequest, QueryLimits, Session};
use flamestore_clock::{Clock, Rng};
use flamestore_contract::{Answer, AnswerSender, Ingester, PushedProfile, Query, Reader};
use flamestore_engine::Engine;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::SeriesOptions;
use flamestore_limits::Limits;
use flamestore_model::{
    Fault, LabelQuery, Labels, LabelsWanted, Missing, ProfileId, ProfileType, QueryText, Select, Selector,
    StoredSeries, TenantId, TimeRange, TypeWanted,
};
use flamestore_pprof::encode::PprofWriter;
use futures::TryStreamExt;
use serde_json::{Value, json};

use crate::support::{START_NANOS, TYPE, World, runtime, tenant_of};

pub(crate) const START_MS: i64 = START_NANOS / 1_000_000;
pub(crate) const MINUTE_MS: i64 = 60_000;
pub(crate) const HOUR_MS: i64 = 60 * MINUTE_MS;
const HOURS: i64 = 27;
const SERVICES: u64 = 4;
pub(crate) const INTERVAL_MS: i64 = 2 * MINUTE_MS;
pub(crate) const MEMORY: &str = "memory:inuse_space:bytes:space:bytes";
const FUNCTIONS: [&str; 7] = [
    "main.run",
    "encoding/json.Marshal",
    "github.com/acme/db.Get[int]",
    "github.com/acme/db.Get[bool]",
    "runtime.gc",
    "com/acme/shop/Cart.add",
    "org/rare/pdf/Page.draw",
];

/// A reader that knows no summaries.
struct Samples(Arc<Engine>);

#[async_trait]
impl Reader for Samples {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        self.0.read(tenant, queries, out).await
    }
}

pub(crate) fn set_limits(world: &World, retention: &str) {
    set_retentions(world, retention, "100d");
}

pub(crate) fn set_retentions(world: &World, retention: &str, summary_retention: &str) {
    let mut limits = Limits::default();
    let values = [("retention_period", json!(retention)), ("summary_retention_period", json!(summary_retention))];
    for (name, value) in values.into_iter().chain([("own_code", json!("github.com/acme"))]) {
        limits.set(name, &value).unwrap();
    }
    world.compactor().admin.parts.overrides.replace([(tenant_of(0), limits)]);
}

/// Service 0 has one team for each pod. Service 1 has one zone for each, and a new version every five hours.
pub(crate) fn profile(world: &World, service: u64, pod: u64, time_ms: i64, profile_type: &str) -> PushedProfile {
    let mut writer = PprofWriter::new();
    let time_nanos = time_ms * 1_000_000;
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(time_nanos);
    writer.duration_nanos(INTERVAL_MS * 1_000_000);
    for _ in 0..3 {
        let frames = [0; 3].map(|_| writer.frame(FUNCTIONS[world.below(FUNCTIONS.len() as u64) as usize]));
        writer.sample(&frames, &[(1 + world.below(50) as i64) * 1_000_000_000], &[]);
    }
    let team = if service == 0 { pod } else { service } % 2;
    let labels = [
        ("__profile_type__", profile_type.to_owned()),
        ("service_name", format!("svc-{service}")),
        ("pod", format!("p{pod}")),
        ("team", format!("t{team}")),
    ];
    let version = (time_ms - START_MS + 20 * MINUTE_MS) / (5 * HOUR_MS);
    let more = [("zone", format!("z{pod}")), ("version", format!("v{version}"))];
    let labels = labels.into_iter().chain(more.into_iter().filter(|_| service == 1));
    PushedProfile {
        is_imported: false,
        received_nanos: 0,
        profile_id: ProfileId::v7(0, world.rng.next_u128()),
        time_nanos,
        raw: writer.finish().into(),
        options: Default::default(),
        series: vec![StoredSeries { labels: Labels::from_pairs(labels), group: 0, column: 0 }],
        annotations: Vec::new(),
        decoded: None,
    }
}

pub(crate) async fn push(world: &World, profiles: Vec<PushedProfile>) {
    world
        .engine()
        .push(&tenant_of(0), profiles)
        .await
        .into_iter()
        .for_each(|pushed| assert!(pushed.is_ok(), "{pushed:?}"));
}

/// Runs a compaction and a cleanup.
pub(crate) async fn maintain(world: &World) {
    world.compactor().compact_all().await.unwrap();
    world.compactor().clean_all().await.unwrap();
}

pub(crate) async fn filled(seed: u64) -> World {
    let world = World::tuned(seed, Arc::default(), |config| {
        config.plan.limits.max_bytes = 100_000;
        config.compaction_interval = Duration::from_secs(1800);
    })
    .await;
    set_limits(&world, "10d");
    for hour in (0..HOURS).step_by(3) {
        world.clock.advance(Duration::from_secs(3 * 3600));
        let mut profiles = Vec::new();
        for (service, pod) in (0..SERVICES).flat_map(|service| [(service, 0), (service, 1)]) {
            // The first pod sends exactly at whole minutes, and the second one sometimes lacks data.
            let first_ms = START_MS + hour * HOUR_MS + (service * 2 + pod) as i64 * 7_001;
            let is_sent =
                |time_ms: &i64| (service, pod) != (0, 1) || !(40..43).contains(&((time_ms - first_ms) / INTERVAL_MS));
            for time_ms in (first_ms..first_ms + 3 * HOUR_MS).step_by(INTERVAL_MS as usize).filter(is_sent) {
                profiles.push(profile(&world, service, pod, time_ms, TYPE));
                profiles.extend((service == 3).then(|| profile(&world, service, pod, time_ms, MEMORY)));
            }
        }
        push(&world, profiles).await;
        world.engine().flush().await.unwrap();
    }
    world.clock.advance(Duration::from_secs(1800));
    maintain(&world).await;
    world
}

pub(crate) async fn run(world: &World, request: impl Into<AnyRequest>, uses_summaries: bool) -> Answer<Value> {
    let engine = world.process.as_ref().unwrap().0.clone();
    let tenant = tenant_of(0);
    let reader: Arc<dyn Reader> = if uses_summaries { engine } else { Arc::new(Samples(engine)) };
    let limits = world.compactor().admin.parts.overrides.of(&tenant);
    let limits = Arc::new(QueryLimits::new([(&tenant, &*limits)], world.clock.now_nanos()));
    let answer = flamestore_analysis::answer(Session::new(reader, limits, 64 << 20), request.into()).await.unwrap();
    answer.map(|response| serde_json::to_value(response).unwrap())
}

pub(crate) fn costs(selector: &str, from_ms: i64, until_ms: i64) -> CostsRequest {
    let query =
        QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::parse(selector).unwrap(), offset_ms: 0 };
    CostsRequest::new(query, from_ms, until_ms)
}

pub(crate) fn quantities(
    profile_type: &str,
    selector: &str,
    range: [i64; 2],
    options: QuantityOptions,
) -> QuantitiesRequest {
    let wanted = CheckedSelect::new(ProfileType::parse(profile_type).unwrap(), Selector::parse(selector).unwrap());
    QuantitiesRequest { wanted, start_ms: range[0], end_ms: range[1], options }
}

pub(crate) fn cpu_of(selector: &str) -> CheckedSelect {
    CheckedSelect::new(ProfileType::parse(TYPE).unwrap(), Selector::parse(selector).unwrap())
}

pub(crate) fn series(selector: &str, range: [i64; 2], step_seconds: f64, options: SeriesOptions) -> SeriesRequest {
    SeriesRequest { wanted: cpu_of(selector), start_ms: range[0], end_ms: range[1], step_seconds, options }
}

fn random_request(world: &World) -> AnyRequest {
    let pick = |items: &[&'static str]| items[world.below(items.len() as u64) as usize];
    let grid = [HOUR_MS, HOUR_MS, MINUTE_MS, 1][world.below(4) as usize];
    let ends = [0; 2].map(|_| START_MS + (world.below(34 * HOUR_MS as u64) as i64 - 4 * HOUR_MS) / grid * grid);
    let from_ms = ends[0].min(ends[1]);
    let until_ms = ends[0].max(ends[1]) + grid;
    let selector = pick(&[
        "{}",
        "{}",
        "{team=\"t1\"}",
        "{pod!=\"p1\"}",
        "{service_name=~\"svc-[13]\"}",
        "{service_name=\"svc-2\"}",
        "{zone=\"z0\"}",
        "{version=~\"v[23]\"}",
        "{pod=\"p5\"}",
    ]);
    match world.below(8) {
        5 | 6 => {
            let step_seconds = [60.0, 600.0, 7200.0, 100.0][world.below(4) as usize];
            let group_by = vec![pick(&["service_name", "team", "version", "pod"]).to_owned()];
            let options = SeriesOptions { group_by, limit: world.below(3) as usize, ..SeriesOptions::default() };
            series(selector, [from_ms, until_ms], step_seconds, options).into()
        }
        7 => {
            let range = Some(TimeRange::from_millis(from_ms, until_ms));
            WeightedTreeRequest { wanted: cpu_of(selector), range }.into()
        }
        0 => {
            let range = TimeRange::from_millis(from_ms, until_ms);
            let selector = Selector::parse(selector).unwrap();
            let wanted = LabelsWanted::Of(
                ["service_name", pick(&["__profile_type__", "team", "pod", "zone"])].map(String::from).into(),
            );
            let wanted = if world.below(3) == 0 { LabelsWanted::Names } else { wanted };
            LabelQuery { select: Select { selector, ..Select::everything(range) }, wanted }.into()
        }
        1 | 2 => {
            let step_ms = [None, Some(10 * MINUTE_MS), Some(2 * HOUR_MS), Some(100_000)][world.below(4) as usize];
            let group_by = vec![pick(&["service_name", "team", "zone", "absent"]).to_owned()];
            let options = QuantityOptions { step_ms, group_by, ..QuantityOptions::default() };
            quantities(pick(&[TYPE, TYPE, MEMORY]), selector, [from_ms, until_ms], options).into()
        }
        _ => {
            let some = |name: &str| (!name.is_empty()).then(|| name.to_owned());
            let by = pick(&["function", "library", "service", "team", "version"]).to_owned();
            let function = some(pick(&["", "", "runtime.gc", "github.com/acme/db.Get"]));
            let rows = RowChoice { by, function, library: some(pick(&["", "", "github.com/acme/db"])), file: None };
            CostsRequest { rows, ..costs(selector, from_ms, until_ms) }.into()
        }
    }
}

/// Numbers may differ by rounding. Rows have a name, because that can change their order.
pub(crate) fn assert_same(a: &Value, b: &Value, context: &str) {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) if a.is_f64() => {
            let a = a.as_f64().unwrap();
            let b = b.as_f64().unwrap();
            // The profiles at the ends of a range may be divided among functions only roughly.
            let tolerance = if context.contains(" of rows of ") { 5e-3 } else { 1e-6 };
            assert!((a - b).abs() <= tolerance * a.abs().max(b.abs()).max(1e-3), "{a} and {b}: {context}");
        }
        (Value::Object(a), Value::Object(b)) => {
            // The marks of a summary apply to all of its time.
            let [in_a, in_b] = [a, b].map(|fields| fields.keys().filter(|key| *key != "marks").count());
            assert_eq!(in_a, in_b, "{a:?} and {b:?}: {context}");
            // The nodes of a tree have no order. Its `scale` tells its total.
            a.iter()
                .filter(|(key, _)| *key != "tree" && *key != "marks")
                .for_each(|(key, value)| assert_same(value, &b[key], &format!("{key} of {context}")));
        }
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() => {
            let [mut a, mut b] = [a, b].map(|items| Vec::from_iter(items.iter()));
            [&mut a, &mut b].into_iter().for_each(|items| items.sort_by_key(|item| item["name"].to_string()));
            a.into_iter().zip(b).for_each(|(a, b)| assert_same(a, b, context));
        }
        _ => assert_eq!(a, b, "{context}"),
    }
}

pub(crate) async fn compare(world: &World, when: &str) {
    let whole = costs("{}", START_MS, START_MS + HOURS * HOUR_MS).into();
    for request in [whole].into_iter().chain((0..16).map(|_| random_request(world))) {
        let fast = run(world, request.clone(), true).await;
        let slow = run(world, request.clone(), false).await;
        assert!(!fast.is_partial() && !slow.is_partial(), "{when}: {request:?}");
        assert_same(&fast.value, &slow.value, &format!("{when}: {request:?}"));
    }
}

/// Returns the number of blocks that the costs of all whole hours read.
pub(crate) async fn blocks_read(world: &World) -> u64 {
    run(world, costs("{}", START_MS, START_MS + HOURS * HOUR_MS), true).await.reads.blocks
}

pub(crate) async fn summary_objects(world: &World) -> Vec<String> {
    world.bucket.list(&format!("{}/summaries", tenant_of(0))).map_ok(|object| object.key).try_collect().await.unwrap()
}

#[test]
fn summaries_give_the_answers_of_samples_after_late_profiles_and_deletions() {
    check_late_profiles_and_deletions(1);
}

#[test]
#[ignore = "long: repeats a test with another seed"]
fn summaries_give_the_answers_of_samples_in_another_history() {
    check_late_profiles_and_deletions(2);
}

#[test]
fn a_summary_keeps_a_mark_that_no_label_shows() {
    runtime().block_on(async {
        let world = World::tuned(1, Arc::default(), |_| {}).await;
        set_limits(&world, "10d");
        world.clock.advance(Duration::from_secs(3 * 3600));
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        let main = writer.frame("main.run");
        writer.sample(&[main], &[1_000_000_000], &[]);
        let usual = profile(&world, 0, 0, START_MS + 30 * MINUTE_MS, TYPE);
        push(&world, vec![PushedProfile { raw: writer.finish().into(), ..usual }]).await;
        world.engine().flush().await.unwrap();
        world.clock.advance(Duration::from_secs(1800));
        maintain(&world).await;
        set_limits(&world, "1h");

        let found = run(&world, costs("{}", START_MS, START_MS + HOUR_MS), true).await;
        assert_eq!(found.reads.blocks, 0);
        assert!(found.value["Costs"]["marks"].to_string().contains("guessed-duration"), "{}", found.value);
    });
}

fn check_late_profiles_and_deletions(seed: u64) {
    runtime().block_on(async {
        let mut world = filled(seed).await;
        assert_eq!(blocks_read(&world).await, 0);
        compare(&world, "at first").await;

        let late_ms = START_MS + world.below(20) as i64 * HOUR_MS + 50 * MINUTE_MS;
        let late = |service| (0..20).map(move |n| (service, late_ms + n * INTERVAL_MS));
        let late = late(1).chain(late(9)).map(|(service, time_ms)| profile(&world, service, 5, time_ms, TYPE));
        push(&world, late.collect()).await;
        compare(&world, "with late profiles in memory").await;
        world.engine().flush().await.unwrap();
        compare(&world, "with late profiles in an unlisted block").await;
        world.crash().await;
        set_limits(&world, "10d");
        compare(&world, "after a start").await;
        maintain(&world).await;
        assert_eq!(blocks_read(&world).await, 0);

        let admin = world.compactor().admin.clone();
        let from_ms = START_MS + world.below(20 * HOUR_MS as u64) as i64;
        admin
            .delete(&tenant_of(0), "{service_name=\"svc-2\",pod=\"p0\"}", from_ms, from_ms + 2 * HOUR_MS)
            .await
            .unwrap();
        compare(&world, "with a deletion").await;
        maintain(&world).await;
        assert_eq!(blocks_read(&world).await, 0);
        compare(&world, "after the deletion").await;
    });
}

#[test]
#[ignore = "long: takes over ten seconds"]
fn a_damaged_or_missing_summary_changes_no_answer() {
    runtime().block_on(async {
        let mut world = filled(3).await;
        let keys = summary_objects(&world).await;
        for key in keys.iter().filter(|key| key.contains("/day/") && key.ends_with("functions.parquet")) {
            let mut bytes = world.bucket.get(key).await.unwrap().to_vec();
            bytes[20] ^= 1;
            world.bucket.put(key, bytes.into()).await.unwrap();
        }
        for key in keys.iter().filter(|key| key.contains("/hour/")).step_by(7) {
            world.bucket.delete(key).await.unwrap();
        }
        world.crash().await;
        set_limits(&world, "10d");
        compare(&world, "with damage").await;
        assert!(blocks_read(&world).await > 0 && !world.events.corrupt.lock().is_empty());

        let admin = world.compactor().admin.clone();
        admin.delete(&tenant_of(0), "{service_name=\"svc-1\"}", START_MS, START_MS + HOUR_MS).await.unwrap();
        for _ in 0..6 {
            world.clock.advance(Duration::from_secs(1200));
            drop(world.compactor().compact_all().await);
            world.compactor().clean_all().await.unwrap();
        }
        assert_eq!(serde_json::to_value(admin.deletions(&tenant_of(0)).await.unwrap()[0].state).unwrap(), "done");

        for key in summary_objects(&world).await {
            world.bucket.delete(&key).await.unwrap();
        }
        world.compactor().clean_all().await.unwrap();
        maintain(&world).await;
        assert_eq!(blocks_read(&world).await, 0);
    });
}

#[test]
fn summaries_outlast_their_profiles_but_not_a_deletion() {
    runtime().block_on(async {
        let mut world = filled(4).await;
        let day = [START_MS, START_MS + 24 * HOUR_MS];
        let by_service = vec!["service_name".to_owned()];
        let options = QuantityOptions { step_ms: Some(HOUR_MS), group_by: by_service, ..QuantityOptions::default() };
        let minutes = [START_MS + 70 * MINUTE_MS, START_MS + 80 * MINUTE_MS];
        let requests: [AnyRequest; 4] = [
            costs("{}", day[0], day[1]).into(),
            quantities(TYPE, "{}", day, options.clone()).into(),
            quantities(TYPE, "{zone=\"z1\"}", day, options).into(),
            series("{}", minutes, 60.0, SeriesOptions::default()).into(),
        ];
        let mut before = Vec::new();
        for request in &requests {
            before.push(run(&world, request.clone(), false).await.value);
        }
        world.clock.advance(Duration::from_secs(3 * 86_400));
        set_limits(&world, "1d");
        maintain(&world).await;
        assert_eq!(crate::same::live(&world, 0).await, []);
        world.clock.advance(Duration::from_secs(3600));
        maintain(&world).await;
        before[0]["Costs"]["profilesFromMs"] = json!(world.clock.now_millis() - 24 * HOUR_MS);

        // A longer retention brings no profiles back, and a wrong one deletes nothing at once.
        set_limits(&world, "30d");
        maintain(&world).await;
        let of_service = run(&world, quantities(TYPE, "{service_name=\"svc-1\"}", day, Default::default()), true).await;
        assert_eq!(of_service.value["Quantities"]["total"]["summary"]["profiles"], 2 * 24 * 30);
        world.compactor().admin.parts.overrides.replace([]);
        maintain(&world).await;

        // The summaries return to an index that was lost.
        world.damage_index(0, usize::MAX).await;
        world.crash().await;
        set_limits(&world, "1d");
        world.compactor().clean_all().await.unwrap();
        for (request, before) in requests.iter().zip(&before) {
            let answer = run(&world, request.clone(), true).await;
            assert!(!answer.is_partial());
            assert_same(&answer.value, before, "without profiles");
        }
        for (wanted, is_partial) in [(LabelsWanted::Names, false), (LabelsWanted::All, true)] {
            let select = Select::everything(TimeRange::from_millis(day[0], day[1]));
            let answer = run(&world, LabelQuery { select, wanted }, true).await;
            assert_eq!((answer.is_partial(), answer.value.to_string().contains("pod")), (is_partial, !is_partial));
        }
        let of_pod = quantities(TYPE, "{pod=\"p0\"}", day, QuantityOptions::default());
        for request in [AnyRequest::from(of_pod), costs("{pod=\"p0\"}", day[0], day[1]).into()] {
            assert_eq!(run(&world, request, true).await.completeness, Missing::ExpiredProfiles.into());
        }

        let admin = world.compactor().admin.clone();
        for selector in ["{pod=\"p0\"}", "{pod=\"p0\", service_name!=\"svc-1\"}"] {
            let refused = admin.delete(&tenant_of(0), selector, day[0], day[1]).await.unwrap_err();
            assert!(refused.message.contains("name the services"), "{refused}");
        }
        let receipt = admin.delete(&tenant_of(0), "{service_name=\"svc-1\"}", day[0], day[1]).await.unwrap();
        assert_eq!(serde_json::to_value(receipt.state).unwrap(), "rewritten");
        world.clock.advance(Duration::from_secs(3600));
        maintain(&world).await;
        maintain(&world).await;
        let rows = RowChoice { by: "service".into(), function: None, library: None, file: None };
        let answer = run(&world, CostsRequest { rows, ..costs("{}", day[0], day[1]) }, true).await;
        let mut names: Vec<_> =
            answer.value["Costs"]["rows"].as_array().unwrap().iter().map(|row| &row["name"]).collect();
        names.sort_by_key(|name| name.as_str());
        assert_eq!(json!([names, answer.is_partial()]), json!([["svc-0", "svc-2", "svc-3"], false]));
        assert_eq!(serde_json::to_value(admin.deletions(&tenant_of(0)).await.unwrap()[0].state).unwrap(), "done");

        admin.remove_tenant(&tenant_of(0)).await.unwrap();
        maintain(&world).await;
        assert_eq!(summary_objects(&world).await, [""; 0]);
    });
}
