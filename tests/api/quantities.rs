//! Tests rates, levels and weighted flame graphs.

mod judged;
mod plain_calls;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::{CPU, Client, Flame};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Server, until};
use serde_json::{Value, json};

use crate::open_format::lived::until_compacted;

const QUERIER: &str = "querier.v1.QuerierService";
const MEMORY: &str = "memory:inuse_space:bytes::";
const MIB: f64 = (1 << 20) as f64;
const CORE: f64 = 1e9;

/// Pushes and queries. Times are seconds after a start in the past.
struct Scene {
    writer: Client,
    reader: Client,
    start: i64,
}

impl Scene {
    fn new(writer: Client, reader: Client) -> Self {
        Scene { writer, reader, start: SystemClock::default().now_nanos() / 1_000_000_000 / 60 * 60 - 1800 }
    }

    fn of(server: &Server) -> Self {
        Scene::new(server.client(), server.client())
    }

    /// Moves all profiles to blocks.
    fn flush(&mut self, server: &mut Server) {
        server.stop();
        server.start_again();
        self.writer = server.client();
        self.reader = server.client();
    }

    fn push(&self, name: &str, [from, until]: [i64; 2], format: &str, body: &[u8]) {
        let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
        let from = self.start + from;
        let until = self.start + until;
        let path = format!("/ingest?name={name}&format={format}&from={from}&until={until}&sampleRate=100");
        let (status, text) = self.writer.post(&path, "application/octet-stream", &[], body).expect("a response");
        assert_eq!(status, 200, "{text}");
    }

    /// Pushes consecutive CPU profiles of one stack.
    fn cpu(&self, labels: &str, [from, until]: [i64; 2], interval: i64, stack: &str, cores: i64) {
        for time in (from..until).step_by(interval as usize) {
            let body = format!("{stack} {}\n", cores * interval * 100);
            self.push(&format!("shop.cpu{{{labels}}}"), [time, time + interval], "folded", body.as_bytes());
        }
    }

    /// Pushes snapshots of 100 MiB, without durations.
    fn memory(&self, labels: &str, [from, until]: [i64; 2], interval: usize, stack: &str) {
        for time in (from..until).step_by(interval) {
            let body = format!("{stack} {}\n", 100 << 20);
            self.push(&format!("shop.inuse_space{{{labels}}}"), [time, time], "folded", body.as_bytes());
        }
    }

    fn request(&self, profile_type: &str, [from, until]: [i64; 2], more: &Value) -> Value {
        let start = (self.start + from) * 1000;
        let end = (self.start + until) * 1000;
        let mut body = json!({"profileTypeID": profile_type, "labelSelector": "{}", "start": start, "end": end});
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        body
    }

    fn ask(&self, profile_type: &str, range: [i64; 2], more: Value) -> Value {
        self.reader.call(&format!("{QUERIER}/SelectQuantities"), &self.request(profile_type, range, &more))
    }

    /// The self value of each function that has one, in `unit`.
    fn functions(&self, profile_type: &str, range: [i64; 2], unit: f64, mut more: Value) -> Vec<(String, f64)> {
        more["weighted"] = json!(true);
        more["format"] = json!("PROFILE_FORMAT_FUNCTIONS");
        let request = self.request(profile_type, range, &more);
        let answer = self.reader.call(&format!("{QUERIER}/SelectMergeStacktraces"), &request);
        let scale = number(&answer["quantity"]["scale"]);
        let row =
            |row: &Value| (row["name"].as_str().unwrap().to_owned(), rounded(number(&row["self"]) * scale / unit));
        let mut rows: Vec<_> = list(&answer["functions"]["functions"]).iter().map(row).collect();
        rows.retain(|(_, value)| *value != 0.0);
        rows.sort_by(|a, b| a.0.cmp(&b.0));
        rows
    }

    /// The start and the value of each step, in `unit`.
    fn points(&self, series: &Value, unit: f64) -> Vec<(i64, f64)> {
        let time = |point: &Value| number(&point["timestamp"]) as i64 / 1000 - self.start;
        list(&series["points"]).iter().map(|point| (time(point), rounded(number(&point["value"]) / unit))).collect()
    }
}

fn number(value: &Value) -> f64 {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0.0)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn rounded(value: f64) -> f64 {
    (value * 1e4).round() / 1e4
}

/// Returns fields of a summary, each divided by its unit.
fn summary<const N: usize>(series: &Value, fields: [(&str, f64); N]) -> [f64; N] {
    fields.map(|(name, unit)| rounded(number(&series["summary"][name]) / unit))
}

fn rows<const N: usize>(rows: [(&str, f64); N]) -> Vec<(String, f64)> {
    rows.map(|(name, value)| (name.to_owned(), value)).to_vec()
}

/// Three pods with different intervals, of which one is replaced. They use four cores and 300 MiB.
fn push_fleet(scene: &Scene, [from, until]: [i64; 2]) {
    for (pod, [start, end], interval, cores) in
        [("a", [0, 600], 60, 1), ("b", [0, 600], 20, 2), ("c", [0, 300], 30, 1), ("d", [300, 600], 30, 1)]
    {
        let range = [from.max(start), until.min(end)];
        scene.cpu(&format!("pod={pod}"), range, interval, &format!("main;{pod}"), cores);
        scene.memory(&format!("pod={pod}"), range, interval as usize, &format!("main;{pod}"));
    }
}

fn check_period(scene: &Scene) {
    let request = json!({
        "matchers": [r#"{__name__="process_cpu"}"#],
        "labelNames": ["__sampling_period__", "service_name"],
        "start": scene.start * 1000,
        "end": (scene.start + 600) * 1000,
    });
    let labels = [["__sampling_period__", "10000000"], ["service_name", "shop"]];
    let labels = labels.map(|[name, value]| json!({"name": name, "value": value}));
    assert_eq!(scene.reader.call(&format!("{QUERIER}/Series"), &request)["labelsSet"], json!([{"labels": labels}]));
}

fn check_fleet(scene: &Scene) {
    // The plain series is cached first: its points have no durations.
    scene.reader.call(&format!("{QUERIER}/SelectSeries"), &scene.request(CPU, [-1800, 1700], &json!({"step": 7})));
    for (range, step) in [([0, 600], 1), ([0, 600], 45), ([-600, 1200], 600), ([70, 80], 2), ([290, 310], 15)] {
        let steps = (range[0]..range[1]).step_by(step).filter(|time| (0..600).contains(time));
        for (profile_type, unit, value) in [(CPU, CORE, 4.0), (MEMORY, MIB, 300.0)] {
            let total = &scene.ask(profile_type, range, json!({"step": step}))["total"];
            let wanted: Vec<_> = steps.clone().map(|time| (time, value)).collect();
            assert_eq!(scene.points(total, unit), wanted, "{profile_type} in {range:?}");
            assert_eq!(summary(total, [("mean", unit), ("instances", 1.0)]), [value, 3.0]);
        }
    }
    let functions = |profile_type, range, unit| scene.functions(profile_type, range, unit, json!({}));
    assert_eq!(functions(CPU, [0, 600], CORE), rows([("a", 1.0), ("b", 2.0), ("c", 0.5), ("d", 0.5)]));
    assert_eq!(functions(MEMORY, [0, 600], MIB), rows([("a", 100.0), ("b", 100.0), ("c", 50.0), ("d", 50.0)]));
    assert_eq!(functions(CPU, [70, 80], CORE), rows([("a", 1.0), ("b", 2.0), ("c", 1.0)]));

    // Profiles without the function count as 0, not as missing.
    let filter = json!({"step": 300, "stackTraceSelector": {"frameFilter": {"include": ["d"]}}});
    let total = &scene.ask(CPU, [0, 600], filter)["total"];
    assert_eq!(scene.points(total, CORE), [(0, 0.0), (300, 1.0)]);
    assert_eq!(summary(total, [("mean", CORE), ("coverage", 1.0), ("profiledSeconds", 1.0)]), [0.5, 1.0, 1800.0]);
}

#[test]
fn a_constant_load_reads_the_same_from_heads_blocks_and_roll_ups() {
    let mut server = Server::start(&["-compactor.compaction-interval=50ms", "-validation.reject-older-than=0"]);
    let mut scene = Scene::of(&server);
    scene.start = (scene.start / 3600 - 5) * 3600;
    push_fleet(&scene, [0, 240]);
    scene.flush(&mut server);
    push_fleet(&scene, [240, 600]);
    check_fleet(&scene);
    check_period(&scene);
    scene.flush(&mut server);
    until_compacted(&server);
    check_fleet(&scene);
    check_period(&scene);
}

#[test]
fn a_constant_load_reads_the_same_in_a_cluster() {
    let dir = tempfile::tempdir().expect("a directory");
    let flags = shared_directory(dir.path());
    let mut members = Vec::new();
    let roles = ["ingester", "ingester", "store-gateway,querier", "distributor,query-frontend"];
    for (n, roles) in roles.into_iter().enumerate() {
        members.push(Member::start(&format!("member-{n}"), roles, &flags, &members));
    }
    let scene = Scene::new(members[3].server.client(), members[3].server.client());
    until("both ingesters", || {
        let metrics = scene.writer.get("/metrics")?;
        metrics.contains("pyroscope_distributor_ingester_clients 2").then_some(()).ok_or(String::new())
    });
    push_fleet(&scene, [0, 600]);
    check_fleet(&scene);
    members[..2].iter_mut().for_each(|ingester| ingester.server.stop());
    until("all profiles in blocks", || {
        let total = scene.reader.whole_cpu("{}", scene.start, scene.start + 600)?.total;
        (total == 2400 * CORE as i64).then_some(()).ok_or(total.to_string())
    });
    check_fleet(&scene);
}

#[test]
fn a_range_that_exceeds_the_memory_of_a_query_is_read_in_windows() {
    // The 150 profiles of the range need 13 KB, and the 90 around a window less than the limit.
    let server = Server::start(&["-querier.max-query-bytes=11000", "-validation.reject-older-than=0s"]);
    let scene = Scene::of(&server);
    scene.cpu("pod=a", [-4500, 0], 30, "main", 2);
    let total = &scene.ask(CPU, [-4500, 0], json!({"step": 100}))["total"];
    assert_eq!(scene.points(total, CORE), (-45..0).map(|step| (step * 100, 2.0)).collect::<Vec<_>>());
    assert_eq!(summary(total, [("profiles", 1.0), ("coverage", 1.0)]), [150.0, 1.0]);
}

#[test]
fn levels_of_pods_add_up_and_a_limit_reports_the_rest() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for pod in 0..10 {
        scene.memory(&format!("pod=p{pod},zone={}", if pod == 0 { "small" } else { "large" }), [0, 60], 15, "cache");
    }
    assert_eq!(scene.functions(MEMORY, [0, 60], MIB, json!({})), rows([("cache", 1000.0)]));
    let zones = scene.ask(MEMORY, [0, 120], json!({"groupBy": ["zone"]}));
    assert_eq!(zones["kind"], "QUANTITY_KIND_LEVEL");
    let fields = [("mean", MIB), ("perInstance", MIB), ("share", 1.0), ("coverage", 1.0)];
    assert_eq!(summary(&zones["groups"][0], fields), [900.0, 100.0, 0.9, 0.5]);
    assert_eq!(zones["groups"][1]["labels"], json!([{"name": "zone", "value": "small"}]));
    assert!(zones["total"]["points"].is_null() && zones["rest"].is_null(), "{zones}");

    let pods = scene.ask(MEMORY, [0, 60], json!({"groupBy": ["pod"], "limit": 3}));
    assert_eq!((list(&pods["groups"]).len(), &pods["totalGroups"]), (3, &json!("10")));
    assert_eq!(summary(&pods["rest"], fields), [700.0, 100.0, 0.7, 1.0]);
    assert_eq!(scene.ask(MEMORY, [600, 660], json!({"step": 15}))["total"], json!({"summary": {"isSparse": true}}));
}

#[test]
fn a_weighted_graph_comes_with_the_series_of_its_pods() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.cpu("pod=a", [0, 120], 15, "main;work", 1);
    scene.cpu("pod=b", [60, 120], 10, "main;work", 3);
    scene.cpu("pod=c", [0, 30], 15, "main;work", 1);
    let groups = json!({"groupBy": ["pod", "host"], "step": 60, "limit": 2});
    let request = scene.request(CPU, [0, 120], &json!({"weighted": true, "groups": groups}));
    let graph = scene.reader.call(&format!("{QUERIER}/SelectMergeStacktraces"), &request);
    let found = &graph["quantity"]["groups"];
    assert_eq!(scene.points(&found[0], CORE), [(60, 3.0)]);
    assert_eq!(scene.points(&found[1], CORE), [(0, 1.0), (60, 1.0)]);
    assert_eq!(*found, scene.ask(CPU, [0, 120], groups)["groups"]);
}

#[test]
fn one_profile_reads_as_its_own_rate() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.cpu("pod=a", [0, 30], 15, "usual", 1);
    scene.cpu("pod=a", [30, 45], 15, "spike", 10);
    scene.cpu("pod=a", [45, 60], 15, "usual", 1);
    let total = &scene.ask(CPU, [0, 60], json!({"step": 15, "exemplars": true}))["total"];
    assert_eq!(scene.points(total, CORE), [(0, 1.0), (15, 1.0), (30, 10.0), (45, 1.0)]);
    let by_id = json!({"profileIdSelector": [total["points"][2]["exemplar"]["profileId"]]});
    assert_eq!(scene.functions(CPU, [-100, 200], CORE, by_id), rows([("spike", 10.0)]));
    assert_eq!(scene.functions(CPU, [30, 45], CORE, json!({})), rows([("spike", 10.0)]));
    assert_eq!(scene.functions(CPU, [25, 50], CORE, json!({})), rows([("spike", 6.0), ("usual", 0.4)]));
}

#[test]
fn a_profile_with_sample_labels_counts_once() {
    const TYPE: &str = "goroutines:goroutine:count:goroutine:count";
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for time in [10, 25, 40] {
        let mut writer = PprofWriter::new();
        writer.sample_type("goroutine", "count");
        writer.period("goroutine", "count", 1);
        let wait = writer.frame("wait");
        for pool in ["a", "b", "c"] {
            writer.sample(&[wait], &[10], &[EncodedLabel::Text { key: "pool", text: pool }]);
        }
        scene.push("shop", [time, time], "pprof", &writer.finish());
    }
    let average = json!({"step": 15, "aggregation": "TIME_SERIES_AGGREGATION_TYPE_AVERAGE"});
    let answer = scene.reader.call(&format!("{QUERIER}/SelectSeries"), &scene.request(TYPE, [0, 45], &average));
    assert_eq!(scene.points(&answer["series"][0], 1.0), [(15, 30.0), (30, 30.0), (45, 30.0)]);
    let total = &scene.ask(TYPE, [0, 60], json!({}))["total"];
    assert_eq!(summary(total, [("mean", 1.0), ("instances", 1.0), ("profiles", 1.0)]), [30.0, 1.0, 3.0]);
}

#[test]
fn profiles_without_a_selected_sample_count_as_zero_in_heads_and_blocks() {
    const TYPE: &str = "goroutines:goroutine:count:goroutine:count";
    let mut server = Server::start(&[]);
    let mut scene = Scene::of(&server);
    let push = |scene: &Scene, from: i64, until: i64| {
        for time in (from..until).step_by(15) {
            let mut writer = PprofWriter::new();
            writer.sample_type("goroutine", "count");
            writer.period("goroutine", "count", 1);
            let wait = writer.frame("wait");
            writer.sample(&[wait], &[10], &[]);
            if time == 300 {
                writer.sample(&[wait], &[800], &[EncodedLabel::Text { key: "namespace", text: "x" }]);
            }
            scene.push("shop{pod=a}", [time, time + 15], "pprof", &writer.finish());
        }
    };
    let filter = json!({"labelSelector": r#"{namespace="x"}"#});
    let mean = |scene: &Scene, until| summary(&scene.ask(TYPE, [0, until], filter.clone())["total"], [("mean", 1.0)]);
    push(&scene, 0, 600);
    assert_eq!(mean(&scene, 600), [20.0]);
    scene.flush(&mut server);
    assert_eq!(mean(&scene, 600), [20.0]);
    // The head now has no selected series.
    push(&scene, 600, 1200);
    assert_eq!(mean(&scene, 1200), [10.0]);
    scene.flush(&mut server);
    assert_eq!(scene.functions(TYPE, [0, 1200], 1.0, filter.clone()), rows([("wait", 10.0)]));
}

#[test]
fn equal_labels_in_two_tenants_are_two_instances() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let mut scene = Scene::new(server.client(), server.client().tenant("a|b"));
    for tenant in ["a", "b"] {
        scene.writer = server.client().tenant(tenant);
        scene.memory("pod=a", [0, 60], 15, "cache");
    }
    assert_eq!(scene.functions(MEMORY, [0, 60], MIB, json!({})), rows([("cache", 200.0)]));
}

#[test]
fn invalid_requests_are_refused_with_the_reason() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    let request = |more: Value| scene.request(CPU, [0, 600], &more);
    let weighted = request(json!({"weighted": true}));
    for (method, body, reason) in [
        ("SelectQuantities", request(json!({"step": 0.01})), "increase the step"),
        ("SelectQuantities", request(json!({"step": -1})), "at least 1 ms"),
        ("SelectQuantities", request(json!({"end": 0})), "missing time range"),
        ("SelectMergeStacktraces", request(json!({"weighted": true, "format": 4})), "cannot be weighted"),
        ("SelectMergeStacktraces", request(json!({"groups": {"groupBy": ["pod"]}})), "also set weighted"),
        ("Diff", json!({"left": weighted, "right": weighted}), "cannot be weighted"),
    ] {
        let path = format!("/{QUERIER}/{method}");
        let (status, text) = scene.reader.post(&path, "application/json", &[], body.to_string().as_bytes()).unwrap();
        assert!(status == 400 && text.contains(reason), "{body}: {status} {text}");
    }
}

#[test]
fn a_long_profile_counts_once_in_each_of_its_hours() {
    let server = Server::start(&["-validation.reject-older-than=24h"]);
    let scene = Scene::of(&server);
    let path = format!("/ingest?name=shop.cpu&format=folded&from={}&until={}", scene.start - 10_800, scene.start);
    for _attempt in 0..2 {
        let sent = scene.writer.post(&path, "text/plain", &[("Idempotency-Key", "long")], b"work 1080001\n");
        assert_eq!(sent.expect("a response").0, 200);
    }
    let whole = scene.ask(CPU, [-10_800, 0], json!({}));
    assert_eq!(number(&whole["total"]["summary"]["sum"]), 10_800_010_000_000.0);
    assert_eq!(scene.functions(CPU, [-1200, -600], CORE, json!({})), rows([("work", 1.0)]));
}

#[test]
fn the_lines_of_a_gauge_have_its_mean() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.memory("", [0, 600], 15, "main;keep");
    let [from, until] = [0, 600].map(|second| (scene.start + second).to_string());
    let ran = crate::flamectl::run(
        &server,
        &["lines", "shop", "keep", "--type", "inuse_space", "--from", &from, "--until", &until],
    );
    assert!(String::from_utf8_lossy(&ran.out).contains("self 100 MiB"), "{ran:?}");
}

#[test]
fn a_range_has_its_share_of_a_profile_only_for_grafana() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.cpu("", [0, 15], 15, "main;first", 1);
    scene.cpu("", [15, 30], 15, "main;second", 2);
    let grafana = server.client().with_header("X-Grafana-User", "admin");
    let ask = |client: &Client, range, more: Value| {
        client.call(&format!("{QUERIER}/SelectMergeStacktraces"), &scene.request(CPU, range, &more))
    };
    let within = &ask(&grafana, [20, 23], json!({}))["flamegraph"];
    assert!(within["names"][0].as_str().unwrap().contains("the profiles are long for this range"), "{within}");
    assert_eq!(Flame::read(within).self_values["second"], 6_000_000_000);
    let table = ask(&grafana, [20, 23], json!({"format": "PROFILE_FORMAT_FUNCTIONS"}));
    assert_eq!(number(&table["functions"]["total"]), 6.0 * CORE);

    let across = Flame::read(&ask(&grafana, [14, 17], json!({}))["flamegraph"]).self_values;
    assert_eq!([across["first"], across["second"]], [1_000_000_000, 4_000_000_000]);
    let sums = json!({"aggregation": "TIME_SERIES_AGGREGATION_TYPE_SUM"});
    assert_eq!(ask(&grafana, [14, 17], sums), ask(&scene.reader, [14, 17], json!({})));
    assert_eq!(ask(&grafana, [0, 31], json!({})), ask(&scene.reader, [0, 31], json!({})));
    assert_eq!(ask(&grafana, [40, 43], json!({})), ask(&scene.reader, [40, 43], json!({})));
    assert_eq!(number(&ask(&scene.reader, [20, 23], json!({}))["flamegraph"]["total"]), 0.0);
}

#[test]
fn a_series_that_changes_its_interval_keeps_the_shares_of_its_functions() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for (range, interval, stack) in [([0, 600], 15, "main;old"), ([600, 1200], 60, "main;new")] {
        for time in (range[0]..range[1]).step_by(interval as usize) {
            scene.push("shop.inuse_space", [time, time + interval], "folded", format!("{stack} 100\n").as_bytes());
        }
    }
    assert_eq!(scene.functions(MEMORY, [0, 1200], 1.0, json!({})), rows([("new", 50.0), ("old", 50.0)]));
}

#[test]
fn grafana_is_told_if_snapshots_of_one_series_have_unequal_weights() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for (range, interval) in [([0, 1200], 15), ([600, 1200], 60)] {
        for time in (range[0]..range[1]).step_by(interval as usize) {
            scene.push("shop.inuse_space", [time, time + interval], "folded", format!("f{interval} 9\n").as_bytes());
        }
    }
    let grafana = server.client().with_header("X-Grafana-User", "admin");
    let root = |range| {
        let request = scene.request(MEMORY, range, &json!({}));
        grafana.call(&format!("{QUERIER}/SelectMergeStacktraces"), &request)["flamegraph"]["names"][0].to_string()
    };
    assert_eq!(root([0, 600]), r#""total""#);
    assert!(root([0, 1200]).contains("in wrong functions"));
}

#[test]
fn goroutines_are_compared_across_the_renaming_in_the_go_sdk() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for (name, version, goroutines) in [("goroutines", 1, 1000), ("goroutine", 2, 3000)] {
        let mut out = PprofWriter::new();
        out.sample_type("goroutine", "count");
        out.period("goroutine", "count", 1);
        let frame = out.frame("main.parked");
        out.sample(&[frame], &[goroutines], &[]);
        scene.push(&format!("shop{{__name__={name},version={version}}}"), [0, 15], "pprof", &out.finish());
    }
    let diff = crate::flamectl::run(&server, &["diff", "--type=goroutines", "{version=\"1\"}", "{version=\"2\"}"]);
    assert!(diff.text().contains("main.parked") && diff.text().contains("+200"), "{diff:?}");
}

#[test]
fn the_points_of_a_series_keep_their_times_if_the_retention_shortens_its_range() {
    let server = Server::start(&["-retention-period=2d"]);
    let scene = Scene::of(&server);
    scene.cpu("", [10, 20], 10, "main", 1);
    let request = scene.request(CPU, [-3 * 86_400, 600], &json!({"step": 300}));
    let series = scene.reader.call(&format!("{QUERIER}/SelectSeries"), &request);
    assert_eq!(scene.points(&series["series"][0], CORE), [(300, 10.0)]);
}
