//! Tests the values of Pyroscope's calls: means of gauges for all clients, and rates for Grafana.

use flamestore_tests::Server;
use flamestore_tests::client::{CPU, Client, Flame};
use serde_json::{Value, json};

use super::{CORE, MEMORY, MIB, QUERIER, Scene, list, number, push_fleet, rounded};

const SUM: &str = "TIME_SERIES_AGGREGATION_TYPE_SUM";
const NEW_AGENT: &str = "connect-go/1.21.1 (go1.26.8)";
const OLD_AGENT: &str = "connect-go/1.17.0 (go1.23.7)";

impl Scene {
    /// Calls a method for the first ten minutes.
    fn call(&self, client: &Client, method: &str, profile_type: &str, more: Value) -> Value {
        client.call(&format!("{QUERIER}/{method}"), &self.request(profile_type, [0, 600], &more))
    }

    fn render(&self, client: &Client, more: &str) -> String {
        let range = format!("from={}&until={}", self.start, self.start + 600);
        client.get(&format!("/pyroscope/render?query={MEMORY}%7B%7D&{range}{more}")).unwrap()
    }

    /// Returns the total of the heap in MiB, by the name of each form of a merge.
    fn totals(&self, client: &Client, is_summed: bool) -> Vec<(&'static str, f64)> {
        let with = |mut more: Value| {
            if is_summed {
                more["aggregation"] = json!(SUM);
            }
            more
        };
        let merge = |more: Value| self.call(client, "SelectMergeStacktraces", MEMORY, with(more));
        let side = self.request(MEMORY, [0, 600], &with(json!({})));
        let diff = |format: &str| {
            let request = json!({"left": side, "right": side, "format": format, "sandwichFunction": "main"});
            client.call(&format!("{QUERIER}/Diff"), &request)
        };
        let of_pprof = |pprof: &Value| list(&pprof["sample"]).iter().map(|it| number(&it["value"][0])).sum::<f64>();
        let aggregation = if is_summed { "&aggregation=sum" } else { "" };
        let rendered: Value = serde_json::from_str(&self.render(client, aggregation)).unwrap();
        let folded = self.render(client, &format!("{aggregation}&format=collapsed"));
        let sandwich = json!({"format": "PROFILE_FORMAT_SANDWICH", "sandwichFunction": "main"});
        let spans = self.call(client, "SelectMergeSpanProfile", MEMORY, with(json!({})));
        let lines = client.call("api/v1/lines", &json!({"selection": side, "function": "main"}));
        let totals = [
            ("lines", number(&lines["builds"][0]["total"])),
            ("graph", number(&merge(json!({}))["flamegraph"]["total"])),
            ("table of a graph", number(&merge(json!({"maxFunctions": 5, "origins": true}))["functions"]["total"])),
            ("table", number(&merge(json!({"format": "PROFILE_FORMAT_FUNCTIONS"}))["functions"]["total"])),
            ("sandwich", number(&merge(sandwich)["sandwich"]["callers"]["total"])),
            ("pprof of a merge", of_pprof(&merge(json!({"format": "PROFILE_FORMAT_PPROF"}))["pprof"]["profile"])),
            ("pprof", of_pprof(&self.call(client, "SelectMergeProfile", MEMORY, with(json!({}))))),
            ("span profile", number(&spans["flamegraph"]["total"])),
            ("diff", number(&diff("PROFILE_FORMAT_FLAMEGRAPH")["flamegraph"]["leftTicks"])),
            ("diff of tables", number(&diff("PROFILE_FORMAT_FUNCTIONS")["functions"]["rightTotal"])),
            ("diff of sandwiches", number(&diff("PROFILE_FORMAT_SANDWICH")["sandwich"]["left"]["total"])),
            ("render", number(&rendered["flamebearer"]["numTicks"])),
            ("folded", folded.lines().map(|line| number(&line.rsplit(' ').next().into())).sum()),
        ];
        totals.map(|(name, total)| (name, rounded(total / MIB))).into()
    }

    fn check_totals(&self, client: &Client, is_summed: bool, expected: f64) {
        for (name, total) in self.totals(client, is_summed) {
            assert_eq!(total, expected, "{name}");
        }
    }

    /// Returns the points of the only series, in `unit`.
    fn series(&self, client: &Client, profile_type: &str, more: Value, unit: f64) -> Vec<(i64, f64)> {
        self.points(&self.call(client, "SelectSeries", profile_type, more)["series"][0], unit)
    }
}

fn grafana(server: &Server, agent: &str) -> Client {
    server.client().with_header("User-Agent", agent).with_header("X-Grafana-Org-Id", "1")
}

/// The points of a constant value in ten minutes.
fn level(step: i64, value: f64) -> Vec<(i64, f64)> {
    Vec::from_iter((1..=600 / step).map(|n| (n * step, value)))
}

#[test]
fn a_gauge_is_a_mean_unless_the_request_asks_for_the_sum() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    push_fleet(&scene, [0, 600]);
    let client = &scene.reader;
    scene.check_totals(client, false, 300.0);
    scene.check_totals(&grafana(&server, NEW_AGENT), false, 300.0);
    // The pods have sent 60 snapshots.
    scene.check_totals(client, true, 6000.0);
    scene.check_totals(&server.client().with_header("User-Agent", "flamectl/0.7.0"), false, 6000.0);

    // The pods send at different intervals, which must not change their shares.
    let graph = Flame::read(&scene.call(client, "SelectMergeStacktraces", MEMORY, json!({}))["flamegraph"]);
    assert_eq!(["a", "b", "c"].map(|pod| rounded(graph.self_values[pod] as f64 / MIB)), [100.0, 100.0, 50.0]);
    let folded = scene.render(client, "&format=collapsed");
    assert!(folded.contains(&format!("main;c {}\n", 50 << 20)), "{folded}");

    for step in [15, 120, 600] {
        assert_eq!(scene.series(client, MEMORY, json!({"step": step}), MIB), level(step, 300.0));
    }
    let sums = scene.series(client, MEMORY, json!({"step": 600, "aggregation": SUM}), MIB);
    assert_eq!(sums.iter().map(|(_, sum)| sum).sum::<f64>(), 6000.0);
    let rendered: Value = serde_json::from_str(&scene.render(client, "")).unwrap();
    let timeline = list(&rendered["timeline"]["samples"]).iter().map(|value| rounded(number(value) / MIB));
    assert_eq!(Vec::from_iter(timeline.skip(1)), [300.0; 40]);
}

#[test]
fn one_setting_restores_the_sums_of_pyroscope() {
    let server = Server::start(&["-querier.sum-gauges=true"]);
    let scene = Scene::of(&server);
    push_fleet(&scene, [0, 600]);
    let series = |client: &Client, more| scene.series(client, MEMORY, more, MIB);
    let sums = series(&scene.reader, json!({"step": 60, "aggregation": SUM}));
    for client in [server.client(), grafana(&server, NEW_AGENT)] {
        scene.check_totals(&client, false, 6000.0);
        assert_eq!(series(&client, json!({"step": 60})), sums);
    }
    scene.check_totals(&server.client().with_header("X-Flamestore-Client", "grafana"), false, 300.0);
    assert_eq!(scene.functions(MEMORY, [0, 600], MIB, json!({}))[0], ("a".to_owned(), 100.0));
}

#[test]
fn selected_snapshots_keep_their_size() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    push_fleet(&scene, [0, 600]);
    let request = json!({"step": 60, "groupBy": ["pod"], "exemplarType": "EXEMPLAR_TYPE_INDIVIDUAL"});
    let found = scene.call(&scene.reader, "SelectSeries", MEMORY, request);
    let exemplar = |pod: usize, point: usize| &found["series"][pod]["points"][point]["exemplars"][0];
    assert_eq!(number(&exemplar(0, 0)["value"]), 100.0 * MIB);
    assert!(list(&exemplar(0, 0)["labels"]).contains(&json!({"name": "service_name", "value": "shop"})), "{found}");

    let mib = |range, more: Value| {
        let request = scene.request(MEMORY, range, &more);
        number(&scene.reader.call(&format!("{QUERIER}/SelectMergeStacktraces"), &request)["flamegraph"]["total"]) / MIB
    };
    let of = |exemplars: &[&Value]| {
        let ids = Vec::from_iter(exemplars.iter().map(|it| &it["profileId"]));
        mib([0, 600], json!({"profileIdSelector": ids}))
    };
    assert_eq!(of(&[exemplar(0, 0)]), 100.0);
    assert_eq!(of(&[exemplar(0, 0), exemplar(0, 5)]), 100.0);
    assert_eq!(of(&[exemplar(0, 0), exemplar(1, 0)]), 200.0);
    // The first snapshots are exactly at the end of this range.
    assert_eq!(mib([-60, 0], json!({})), 300.0);
}

#[test]
fn small_counts_keep_their_total() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    // Each snapshot has 3 objects of one function, with a caller that no other snapshot has.
    for time in (0..600).step_by(15) {
        scene.push("shop.inuse_objects", [time, time], "folded", format!("main;at{time};keep 3\n").as_bytes());
    }
    let ask = |method, more| scene.call(&scene.reader, method, "memory:inuse_objects:count::", more);
    let graph = Flame::read(&ask("SelectMergeStacktraces", json!({}))["flamegraph"]);
    assert_eq!([graph.total, graph.self_values["keep"]], [3, 3]);
    let table = ask("SelectMergeStacktraces", json!({"format": "PROFILE_FORMAT_FUNCTIONS"}));
    assert_eq!(number(&table["functions"]["functions"][0]["self"]), 3.0);
    let pprof = ask("SelectMergeProfile", json!({}));
    assert_eq!(Vec::from_iter(list(&pprof["sample"]).iter().map(|sample| number(&sample["value"][0]))), [1.0; 3]);
}

#[test]
fn grafana_draws_one_core_at_any_step_and_interval() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for interval in [10, 15, 60] {
        scene.cpu(&format!("pod=each{interval}"), [0, 600], interval, "main", 1);
    }
    (0..600).step_by(15).for_each(|from| scene.cpu("pod=short,profile_interval=15s", [from, from + 5], 5, "main", 1));
    let declared = server.client().with_header("X-Flamestore-Client", "grafana");
    let go_client = server.client().with_header("User-Agent", NEW_AGENT);
    for pod in ["each10", "each15", "each60", "short"] {
        for step in [15, 25, 100] {
            let request = json!({"step": step, "labelSelector": format!("{{pod={pod:?}}}")});
            for client in [&grafana(&server, NEW_AGENT), &declared, &go_client] {
                assert_eq!(scene.series(client, CPU, request.clone(), CORE * step as f64), level(step, 1.0), "{pod}");
            }
            assert_eq!(scene.series(&grafana(&server, OLD_AGENT), CPU, request, CORE), level(step, 1.0), "{pod}");
        }
    }

    let request = json!({"step": 15, "labelSelector": r#"{pod="each60"}"#, "exemplarType": "EXEMPLAR_TYPE_INDIVIDUAL"});
    let found = scene.call(&declared, "SelectSeries", CPU, request);
    let exemplars = list(&found["series"][0]["points"]).iter().flat_map(|point| list(&point["exemplars"]));
    assert_eq!(Vec::from_iter(exemplars.map(|exemplar| number(&exemplar["value"]) / 15.0)), [CORE; 10]);
}

#[test]
fn only_grafana_gets_the_rate_of_a_partly_covered_step() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.cpu("", [10, 20], 10, "main", 1);
    let seconds = |client: &Client, more| scene.series(client, CPU, more, CORE);
    let go_client = server.client().with_header("User-Agent", NEW_AGENT);
    assert_eq!(seconds(&grafana(&server, NEW_AGENT), json!({"step": 60})), [(60, 60.0)]);
    assert_eq!(seconds(&go_client, json!({"step": 60})), [(60, 10.0)]);
    assert_eq!(seconds(&scene.reader, json!({"step": 60})), [(60, 10.0)]);
    assert_eq!(seconds(&grafana(&server, NEW_AGENT), json!({"step": 60, "aggregation": SUM})), [(60, 10.0)]);
}

#[test]
fn a_series_is_multiplied_by_the_step_only_where_grafana_divides_it() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.memory("", [0, 600], 15, "main");
    for time in (0..600).step_by(15) {
        scene.push("shop.alloc_objects", [time, time + 15], "folded", b"main 30\n");
    }
    let series =
        |agent, profile_type, unit| scene.series(&grafana(&server, agent), profile_type, json!({"step": 60}), unit);
    // The data source knows neither type. It takes bytes for a rate, and a count for a gauge.
    assert_eq!(series(NEW_AGENT, MEMORY, 60.0 * MIB), level(60, 100.0));
    assert_eq!(series(OLD_AGENT, MEMORY, MIB), level(60, 100.0));
    assert_eq!(series(NEW_AGENT, "memory:alloc_objects:count::", 1.0), level(60, 2.0));
}
