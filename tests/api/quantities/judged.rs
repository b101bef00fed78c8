//! Tests what the server derives from quantities for all clients: latest values, trends, outliers and the caveat of idle programs.

use flamestore_tests::Server;
use flamestore_tests::client::CPU;
use serde_json::{Value, json};

use super::{MEMORY, MIB, QUERIER, Scene, list, number, rounded};

impl Scene {
    /// Pushes one profile of one stack for each minute.
    fn each_minute(&self, name: &str, minutes: std::ops::Range<i64>, value: i64) {
        for minute in minutes {
            self.push(name, [60 * minute, 60 * (minute + 1)], "folded", format!("main;work {value}\n").as_bytes());
        }
    }

    /// Returns the quantity of a weighted merge of CPU time.
    fn tree_quantity(&self, mut more: Value) -> Value {
        more["weighted"] = json!(true);
        let request = self.request(CPU, [0, 600], &more);
        self.reader.call(&format!("{QUERIER}/SelectMergeStacktraces"), &request)["quantity"].take()
    }
}

fn latest_mib(series: &Value) -> Option<f64> {
    series["latest"].as_f64().map(|bytes| rounded(bytes / MIB))
}

#[test]
fn the_latest_value_of_a_gauge_depends_on_neither_the_range_nor_the_step() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.each_minute("shop.inuse_space{pod=stopped}", 0..8, 5000 << 20);
    scene.each_minute("shop.inuse_space{pod=leaking}", 0..9, 100 << 20);
    scene.each_minute("shop.inuse_space{pod=leaking}", 9..10, 600 << 20);
    scene.each_minute("shop.inuse_space{pod=small}", 0..10, 10 << 20);
    scene.each_minute("shop.inuse_space{pod=tiny}", 0..10, 1 << 20);
    scene.each_minute("shop.cpu", 0..10, 6000);
    for (range, step) in [([0, 600], 0), ([0, 600], 600), ([-86_400, 1500], 7200)] {
        let found = scene.ask(MEMORY, range, json!({"step": step, "groupBy": ["pod"], "limit": 2, "latest": true}));
        assert_eq!(latest_mib(&found["total"]), Some(611.0), "{range:?}");
        assert_eq!(Vec::from_iter(list(&found["groups"]).iter().map(latest_mib)), [None, Some(600.0)], "{range:?}");
        assert_eq!(latest_mib(&found["rest"]), Some(11.0), "{range:?}");
    }
    assert_eq!(latest_mib(&scene.ask(MEMORY, [0, 600], json!({}))["total"]), None);
    assert_eq!(latest_mib(&scene.ask(MEMORY, [900, 1200], json!({"latest": true}))["total"]), None);
    assert_eq!(latest_mib(&scene.ask(CPU, [0, 600], json!({"latest": true}))["total"]), None);

    // One steady core: 5 % more than 0.952 cores, and 5 % less than 1.053.
    let cpu = scene.ask(CPU, [0, 600], json!({"step": 60, "trendBounds": true}))["total"].take();
    let millicores = |bound: &str| (cpu["trendBounds"][bound].as_f64().unwrap() / 1e6).round();
    assert_eq!([millicores("lowestBaseline"), millicores("highestBaseline")], [952.0, 1053.0], "{cpu}");
    assert_eq!(cpu["summary"].get("isSparse"), None);
    assert_eq!(scene.ask(CPU, [570, 1200], json!({}))["total"]["summary"]["isSparse"], true);
}

#[test]
fn a_last_step_that_lacks_instances_is_not_the_latest_value() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.memory("pod=a", [0, 300], 15, "main");
    scene.memory("pod=b", [0, 315], 15, "main");
    assert_eq!(latest_mib(&scene.ask(MEMORY, [0, 600], json!({"latest": true}))["total"]), Some(200.0));
}

#[test]
fn a_group_whose_next_profile_is_not_due_has_a_latest_value() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    scene.memory("pod=often", [0, 585], 15, "main");
    scene.memory("pod=seldom", [0, 540], 60, "main");
    scene.memory("pod=stopped", [0, 525], 15, "main");
    let found = scene.ask(MEMORY, [0, 600], json!({"groupBy": ["pod"], "latest": true}));
    assert_eq!(Vec::from_iter(list(&found["groups"]).iter().map(latest_mib)), [Some(100.0), Some(100.0), None]);
}

#[test]
fn series_and_graphs_name_the_same_outlier() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for (host, cores) in [("a", 1), ("b", 3), ("c", 1)] {
        scene.cpu(&format!("host.name={host}"), [0, 600], 60, "main", cores);
    }
    let groups = json!({"groupBy": ["pod", "host.name"], "step": 60, "outliers": true});
    for found in [scene.ask(CPU, [0, 600], groups.clone()), scene.tree_quantity(json!({"groups": groups}))] {
        let [outlier] = list(&found["outliers"]) else { panic!("{found}") };
        assert_eq!([&outlier["label"], &outlier["name"]], ["host.name", "b"]);
        assert_eq!(rounded(number(&outlier["factor"])), 3.0);
        assert_eq!(["start", "end"].map(|name| number(&outlier[name]) as i64 / 1000 - scene.start), [0, 600]);
    }

    let without_step = scene.request(CPU, [0, 600], &json!({"groupBy": ["pod"], "outliers": true})).to_string();
    let path = format!("/{QUERIER}/SelectQuantities");
    let (status, text) =
        scene.reader.post(&path, "application/json", &[], without_step.as_bytes()).expect("a response");
    assert!(status == 400 && text.contains("also set step"), "{text}");
}

#[test]
fn only_a_whole_nearly_idle_service_in_go_may_be_undercounted() {
    let server = Server::start(&[]);
    let scene = Scene::of(&server);
    for (service, samples) in [("busy-go", 3000), ("idle-go", 60), ("idle-java", 30)] {
        scene.each_minute(&format!("{service}.cpu{{route=home}}"), 0..10, samples);
    }
    for service in ["busy-go", "idle-go"] {
        scene.each_minute(&format!("{service}.goroutines"), 0..10, 3);
    }
    let is_marked = |series: &Value| list(&series["summary"]["marks"]).iter().any(|mark| mark["id"] == "nearly-idle");
    let by_service = scene.ask(CPU, [0, 600], json!({"groupBy": ["service_name"]}));
    assert_eq!(Vec::from_iter(list(&by_service["groups"]).iter().map(is_marked)), [false, true, false]);
    assert!(!is_marked(&by_service["total"]));

    let idle = r#"{service_name="idle-go"}"#;
    let one_function = json!({"frameFilter": {"include": ["work"]}});
    for (selection, wanted) in [
        (json!({"labelSelector": idle}), true),
        (json!({"labelSelector": r#"{service_name="idle-java"}"#}), false),
        (json!({"labelSelector": r#"{service_name="idle-go",route="home"}"#}), false),
        (json!({"labelSelector": idle, "stackTraceSelector": one_function}), false),
    ] {
        assert_eq!(is_marked(&scene.ask(CPU, [0, 600], selection.clone())["total"]), wanted, "{selection}");
        assert_eq!(is_marked(&scene.tree_quantity(selection.clone())), wanted, "{selection}");
    }
}
