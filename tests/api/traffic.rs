//! Tests comparisons and findings of a service that has counts of requests.

use std::ops::Range;

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::history::{END, Past};
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::mcp::{call, has};
use super::regressions::{fields, start};
use crate::flamectl::{Ran, run};

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const STEP: i64 = 2;
const OLD: Range<i64> = 160..210;
const NEW: Range<i64> = 210..END;

/// The requests a second of a pod, and the milliseconds of one, for `GET /price` and `GET /search`.
#[derive(Clone, Copy)]
struct Shop {
    requests: [f64; 2],
    millis: [f64; 2],
}

const USUAL: Shop = Shop { requests: [100.0, 20.0], millis: [2.0, 10.0] };
const MORE_SEARCHES: Shop = Shop { requests: [100.0, 60.0], ..USUAL };
const SLOWER_SEARCH: Shop = Shop { millis: [2.0, 30.0], ..USUAL };
const ALL_SLOWER: Shop = Shop { millis: [3.0, 15.0], ..USUAL };

struct Scene {
    server: Server,
    past: Past,
}

impl Scene {
    fn new(flags: &[&str]) -> Scene {
        Scene { server: start(flags), past: Past::start() }
    }

    /// A row has a stack with the leaf first, an endpoint and a value.
    fn post(&self, name: &str, minute: i64, [kind, unit]: [&str; 2], rows: &[(&[&str], &str, f64)]) {
        let mut writer = PprofWriter::new();
        writer.sample_type(kind, unit);
        writer.period(kind, unit, 1);
        writer.time_nanos(self.past.time_ms(minute) * 1_000_000);
        writer.duration_nanos(STEP * 60_000_000_000);
        for (stack, endpoint, value) in rows {
            let stack = Vec::from_iter(stack.iter().map(|name| writer.frame(name)));
            writer.sample(&stack, &[*value as i64], &[EncodedLabel::Text { key: "span_name", text: endpoint }]);
        }
        let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
        let path = format!("/ingest?name={name}&format=pprof");
        let (status, text) = self.server.client().post(&path, "text/plain", &[], &writer.finish()).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }

    /// Pushes the profiles of three pods. `labels` has their version.
    fn profiles(&self, service: &str, labels: &str, minutes: Range<i64>, shop: Shop) {
        for (minute, pod) in minutes.step_by(STEP as usize).flat_map(|minute| (0..3).map(move |pod| (minute, pod))) {
            // Stacks have whole samples of 10 ms, and differ a little.
            let nanos = |endpoint: usize, part: f64, seed: i64| {
                let samples = shop.requests[endpoint] * shop.millis[endpoint] * part * 6.0 * STEP as f64;
                (samples.round() + ((minute * 7 + pod * 3 + seed) % 5) as f64 - 2.0) * 1e7
            };
            let rows = [
                (&["encoding/json.Unmarshal", "main.price", "net/http.serve"][..], "GET /price", nanos(0, 0.7, 0)),
                (&["main.price", "net/http.serve"], "GET /price", nanos(0, 0.3, 1)),
                (&["sort.Strings", "main.search", "net/http.serve"], "GET /search", nanos(1, 0.6, 2)),
                (&["strings.ToLower", "main.search", "net/http.serve"], "GET /search", nanos(1, 0.4, 3)),
            ];
            let name = format!("{service}{{{labels},pod={}-{pod}}}", labels.replace(['=', ','], "-"));
            self.post(&name, minute, ["cpu", "nanoseconds"], &rows);
        }
    }

    /// Pushes the counts of all three pods together.
    fn counts(&self, service: &str, labels: &str, minutes: Range<i64>, shop: Shop) {
        let [prices, searches] = shop.requests.map(|rate| rate * 3.0 * 60.0 * STEP as f64);
        let rows = [(&["requests"][..], "GET /price", prices), (&["requests"], "GET /search", searches)];
        for minute in minutes.step_by(STEP as usize) {
            self.post(&format!("{service}{{{labels}}}"), minute, ["requests", "count"], &rows);
        }
    }

    fn version(&self, service: &str, version: u32, minutes: Range<i64>, shop: Shop) {
        self.profiles(service, &format!("version={version}"), minutes.clone(), shop);
        self.counts(service, &format!("version={version}"), minutes, shop);
    }

    fn deploy(&self, service: &str, shop: Shop) {
        self.version(service, 1, OLD, USUAL);
        self.version(service, 2, NEW, shop);
    }

    fn diff(&self, service: &str) -> Ran {
        let [old, new] = [1, 2].map(|version| format!(r#"{{service_name="{service}",version="{version}"}}"#));
        run(&self.server, &["diff", &old, &new, "--from", "now-3h", "--fail-if", "regression>5%"])
    }

    fn compare(&self, client: &Client, service: &str) -> Value {
        let side = |version: u32| {
            let selector = format!(r#"{{service_name="{service}",version="{version}"}}"#);
            json!({"profileTypeID": CPU, "labelSelector": selector, "start": self.past.time_ms(0), "end": self.past.time_ms(END)})
        };
        let body = json!({"left": side(1), "right": side(2)}).to_string();
        let (_, text) = client.post("/api/v1/compare", "application/json", &[], body.as_bytes()).expect("an answer");
        serde_json::from_str(&text).expect("JSON")
    }

    fn regressions(&self, service: &str) -> Value {
        self.past.get(&self.server.client(), "regressions", 180..END, service)
    }
}

#[track_caller]
fn ends_with(ran: &Ran, code: i32, words: &[&str]) {
    assert_eq!(ran.code, Some(code), "{}", String::from_utf8_lossy(&ran.out));
    has(&String::from_utf8_lossy(&ran.out), words);
}

#[test]
fn a_busier_endpoint_is_traffic_and_a_slower_one_is_a_finding() {
    let scene = Scene::new(&[]);
    scene.deploy("mix", MORE_SEARCHES);
    scene.deploy("slower", SLOWER_SEARCH);
    scene.profiles("uncounted", "version=1", OLD, USUAL);
    scene.profiles("uncounted", "version=2", NEW, MORE_SEARCHES);

    // 120 requests cost 400 ms, and then 160 cost 800 ms.
    let lines =
        ["requests +33 %; cost of each +50 %", "GET /search has 3.0 times the requests, at the same cost of each"];
    ends_with(&scene.diff("mix"), 0, &[lines[0], lines[1], "only the traffic changed", "traffic main.search"]);
    let report = scene.regressions("mix");
    assert_eq!([&report["regressions"], &report["notices"]], [&json!([]), &Value::Null], "{report}");
    has(report["services"][0]["traffic"].as_str().unwrap(), &lines);
    let client = scene.server.client();
    has(
        &call(&client, "compare", json!({"service": "mix", "version": "2"})),
        &[lines[0], "traffic", "because of the requests of"],
    );
    assert_eq!(scene.compare(&client, "mix")["rows"][0]["kind"], "traffic");

    ends_with(&scene.diff("slower"), 1, &["requests 0 %; cost of each +100 %", "slower main.search"]);
    let found = &scene.regressions("slower")["regressions"];
    assert_eq!(fields(found, &["function", "endpoint"]), json!([["main.search", "GET /search"]]));
    has(
        found[0]["summary"].as_str().unwrap(),
        &["main.search spends the extra time", "requests 0 %; cost of each +100 %"],
    );

    ends_with(&scene.diff("uncounted"), 1, &["more calls, or slower ones", "requests_from"]);
    let found = &scene.regressions("uncounted")["regressions"][0];
    assert_eq!(found["cause"], "main.search has more calls, or slower ones");
    has(found["remedy"].as_str().unwrap(), &["requests_from"]);

    let [from, until] = [NEW.start, NEW.end].map(|minute| (scene.past.time_ms(minute) / 1000).to_string());
    let endpoints = run(&scene.server, &["endpoints", "slower", "--from", &from, "--until", &until]);
    has(endpoints.text(), &["REQUESTS EACH", "60.0/s 30.0 ms", "300/s 2.0 ms"]);
}

#[test]
fn the_requests_of_a_finding_are_those_of_the_minutes_of_its_size() {
    let scene = Scene::new(&[]);
    // The traffic was twice as high until 20 minutes before the deploy.
    let usual = Shop { requests: [100.0, 10.0], ..USUAL };
    scene.version("shop", 1, OLD.start..190, Shop { requests: [200.0, 20.0], ..usual });
    scene.version("shop", 1, 190..OLD.end, usual);
    scene.version("shop", 2, NEW, Shop { millis: [2.0, 16.0], ..usual });
    let report = scene.regressions("shop");
    has(
        &report["regressions"][0]["summary"].to_string(),
        &["needs 20 % more CPU per request", "requests 0 %; cost of each +20 %"],
    );
}

#[test]
fn a_growth_in_many_functions_is_a_regression_from_a_tenth_if_the_traffic_is_equal() {
    let scene = Scene::new(&[]);
    let handlers = Vec::from_iter((0..30).map(|number| format!("main.page{number}")));
    let stacks = Vec::from_iter(handlers.iter().map(|handler| [handler.as_str(), "main.serve"]));
    // Each function has one of three factors.
    for (service, factors) in [("spread", [1.0, 1.0, 1.39]), ("machine", [1.13; 3]), ("uncounted", [1.0, 1.0, 1.39])] {
        for (version, minutes, factors) in [(1, OLD, [1.0; 3]), (2, NEW, factors)] {
            let name = format!("{service}{{version={version}}}");
            let nanos = |number: usize| (385.0 + number as f64) * 1e7 * factors[number % 3];
            let rows = Vec::from_iter(stacks.iter().enumerate().map(|(number, stack)| (&stack[..], "", nanos(number))));
            for minute in minutes.step_by(STEP as usize) {
                for pod in ["a", "b"] {
                    let of_pod = format!("{service}{{version={version},pod={pod}{version}}}");
                    scene.post(&of_pod, minute, ["cpu", "nanoseconds"], &rows);
                }
                if service != "uncounted" {
                    scene.post(&name, minute, ["requests", "count"], &[(&["requests"][..], "", 10_000.0)]);
                }
            }
        }
    }
    let found = &scene.regressions("spread")["regressions"];
    assert_eq!(fields(found, &["function"]), json!([["(all functions)"]]));
    has(found[0]["summary"].as_str().unwrap(), &["needs 13 % more CPU per request since version 2"]);
    for service in ["machine", "uncounted"] {
        assert_eq!(scene.regressions(service)["regressions"], json!([]), "{service}");
    }
}

#[test]
fn a_cause_is_only_listed_if_it_is_small_or_other_code_saves_more_or_it_may_be_traffic() {
    let scene = Scene::new(&[]);
    // `searches` multiplies the requests of that endpoint. The profiles have no span names.
    let push = |service: &str, version: u32, minutes: Range<i64>, [save, report, searches]: [f64; 3]| {
        let name = format!("{service}{{version={version}}}");
        let pages = Vec::from_iter((0..8).map(|n| format!("main.page{n}")));
        let pages = Vec::from_iter(pages.iter().map(|page| [page.as_str(), "main.serve"]));
        let mut rows = Vec::from_iter(pages.iter().map(|stack| (&stack[..], "", 7e9)));
        rows.push((&["main.save", "main.serve"], "", save * 1e9));
        rows.push((&["main.report", "main.serve"], "", report * 1e9));
        rows.push((&["sort.Strings", "main.search", "main.serve"], "", searches * 5e9));
        rows.push((&["strings.ToLower", "main.search", "main.serve"], "", searches * 5e9));
        let counts = [(&["requests"][..], "/page", 1000.0), (&["requests"], "/search", 100.0 * searches)];
        for minute in minutes.step_by(STEP as usize) {
            scene.post(&name, minute, ["cpu", "nanoseconds"], &rows);
            scene.post(&name, minute, ["requests", "count"], &counts);
        }
    };
    for (service, later, size, reason) in [
        ("small", [7.0, 30.0, 1.0], "3.0 % more CPU per request", "the causes of this change add less than 5 %"),
        ("cheaper", [12.0, 12.0, 1.0], "8.0 % more CPU from this cause", "the whole cost has fallen by 10 %"),
        (
            "busier",
            [4.0, 30.0, 3.0],
            "20 % more CPU from this cause",
            "the requests have changed too, and can explain it",
        ),
    ] {
        push(service, 1, OLD, [4.0, 30.0, 1.0]);
        push(service, 2, NEW, later);
        let report = scene.regressions(service);
        assert_eq!(report["regressions"], json!([]), "{report:#}");
        assert_eq!(fields(&report["notices"], &["noticeReason"]), json!([[reason]]), "{report:#}");
        assert_eq!(report["notices"][0]["size"]["text"], size);
        let gate =
            run(&scene.server, &["regressions", "--service", service, "--version", "2", "--from", "now-2h", "--fail"]);
        ends_with(&gate, 0, &[&format!("This is a notice, because {reason}.")]);
    }
}

#[test]
fn versions_with_the_same_rate_of_requests_are_no_runs() {
    let scene = Scene::new(&[]);
    // The second one runs half as long again on a faster machine, so most functions have the same amount on both sides.
    for (version, minutes, price, search) in [(1, 150..180, 1500.0, 300.0), (2, 180..225, 1000.0, 3800.0)] {
        for minute in minutes.step_by(STEP as usize) {
            let name = format!("shop{{version={version}}}");
            let stacks = Vec::from_iter((0..6).map(|n| format!("main.page{n}")));
            let stacks = Vec::from_iter(stacks.iter().map(|page| [page.as_str(), "net/http.serve"]));
            let mut rows = Vec::from_iter(stacks.iter().map(|stack| (&stack[..], "", price * 1e7)));
            rows.push((&["main.search", "net/http.serve"], "", search * 1e7));
            scene.post(&name, minute, ["cpu", "nanoseconds"], &rows);
            scene.post(&name, minute, ["requests", "count"], &[(&["requests"], "", 1200.0)]);
        }
    }
    let report = scene.compare(&scene.server.client(), "shop");
    assert_eq!((&report["runSeconds"], &report["requests"]["change"]), (&Value::Null, &json!(0.0)), "{report:#}");
}

#[test]
fn requests_that_all_cost_more_are_a_regression_only_at_equal_traffic() {
    let scene = Scene::new(&[]);
    scene.deploy("dearer", ALL_SLOWER);
    scene.deploy("busier", Shop { requests: [180.0, 36.0], ..USUAL });
    scene.deploy("quieter", Shop { requests: [50.0, 10.0], ..ALL_SLOWER });
    scene.deploy("both", Shop { requests: [180.0, 36.0], ..ALL_SLOWER });

    ends_with(&scene.diff("dearer"), 1, &["FAIL regression>5%: requests cost 50 % more"]);
    let found = &scene.regressions("dearer")["regressions"];
    let expected = json!([["(all functions)", "open", "dearer needs 50 % more CPU per request since version 2"]]);
    assert_eq!(fields(found, &["function", "state", "headline"]), expected);
    assert!((found[0]["cost"].as_f64().unwrap() - 0.6).abs() < 0.01, "{found}");

    for (service, code, words) in [
        ("busier", 0, "requests +80 %; cost of each 0 %"),
        ("quieter", 0, "no verdict: requests cost 50 % more, but equal code can do that with less traffic"),
        ("both", 9, "no verdict: requests cost 50 % more, but the traffic differs"),
    ] {
        ends_with(&scene.diff(service), code, &[words]);
        let report = scene.regressions(service);
        assert_eq!(report["regressions"], json!([]), "{service}");
        has(&report["services"].to_string(), &[words]);
        assert_eq!(report["services"][0]["status"], if code == 0 { "examined" } else { "insufficient" });
    }
}

#[test]
fn neither_a_small_change_of_the_mix_nor_an_unchanged_endpoint_hides_dearer_requests() {
    let scene = Scene::new(&[]);
    scene.deploy("drift", Shop { requests: [100.0, 22.4], ..ALL_SLOWER });
    // The search takes the larger endpoint for the load.
    let large = Shop { millis: [2.0, 40.0], ..USUAL };
    scene.version("large", 1, OLD, large);
    scene.version("large", 2, NEW, Shop { millis: [2.0, 60.0], ..large });
    for service in ["drift", "large"] {
        ends_with(&scene.diff(service), 1, &[]);
        assert_eq!(fields(&scene.regressions(service)["regressions"], &["state"]), json!([["open"]]), "{service}");
    }
}

#[test]
fn a_finding_about_all_requests_lasts_through_a_deploy_and_ends_with_a_fix() {
    let scene = Scene::new(&[]);
    let busier = Shop { requests: [130.0, 26.0], ..ALL_SLOWER };
    for (service, last) in [("kept", busier), ("fixed", USUAL)] {
        scene.version(service, 1, 140..180, USUAL);
        scene.version(service, 2, 180..210, ALL_SLOWER);
        scene.version(service, 3, NEW, last);
    }
    let found = |service| fields(&scene.regressions(service)["regressions"], &["version", "state"]);
    assert_eq!(["kept", "fixed"].map(found), [json!([["2", "open"]]), json!([["2", "resolved"]])]);
}

#[test]
fn the_continuous_evaluation_finds_requests_that_all_cost_more() {
    let mut scene = Scene::new(&["-regressions.enabled=false"]);
    scene.deploy("dearer", ALL_SLOWER);
    scene.deploy("mix", MORE_SEARCHES);
    // Its counts have a gap after the deploy. The newest ones show that it is traffic.
    scene.version("gap", 1, OLD, USUAL);
    scene.profiles("gap", "version=2", NEW, MORE_SEARCHES);
    scene.counts("gap", "version=2", 218..END, MORE_SEARCHES);
    scene.server.stop();
    scene.server.set_flags(vec!["-regressions.evaluation-interval=1s".to_owned()]);
    scene.server.start_again();
    let found = until("a finding", || {
        let text = scene.server.client().get("/api/v1/regressions/current")?;
        let current: Value = serde_json::from_str(&text).map_err(|error| error.to_string())?;
        let found = fields(&current["regressions"], &["service", "function", "state"]);
        if found == json!([]) { Err(text) } else { Ok(found) }
    });
    assert_eq!(found, json!([["dearer", "(all functions)", "open"]]));
}

#[test]
fn the_warm_up_of_a_jvm_is_no_regression() {
    let scene = Scene::new(&[]);
    let labels = |version: u32| format!("version={version},pyroscope_spy=javaspy");
    for (service, warm) in [("young", None), ("warm", Some(USUAL)), ("slower", Some(ALL_SLOWER))] {
        scene.profiles(service, &labels(1), OLD, USUAL);
        scene.profiles(service, &labels(2), 210..224, ALL_SLOWER);
        warm.into_iter().for_each(|shop| scene.profiles(service, &labels(2), 224..END, shop));
        scene.counts(service, "", OLD.start..END, USUAL);
    }
    for service in ["young", "warm"] {
        ends_with(&scene.diff(service), 0, &["that may be the warm-up"]);
        assert_eq!(scene.regressions(service)["regressions"], json!([]), "{service}");
    }
    assert_eq!(fields(&scene.regressions("slower")["regressions"], &["function"]), json!([["(all functions)"]]));
}

#[test]
fn a_canary_with_more_requests_is_no_regression_if_the_counts_have_its_version() {
    let scene = Scene::new(&[]);
    let busier = Shop { requests: [200.0, 40.0], ..USUAL };
    for service in ["by-version", "together"] {
        scene.profiles(service, "version=1", 190..END, USUAL);
        scene.profiles(service, "version=2", 204..END, busier);
    }
    scene.counts("by-version", "version=1", 190..END, USUAL);
    scene.counts("by-version", "version=2", 204..END, busier);
    scene.counts("together", "", 190..END, USUAL);

    ends_with(&scene.diff("by-version"), 0, &["requests +100 %; cost of each 0 %"]);
    ends_with(&scene.diff("together"), 1, &["The counts of requests are not used"]);
    let found = |service| fields(&scene.regressions(service)["regressions"], &["function"]);
    assert_eq!(["by-version", "together"].map(found), [json!([]), json!([["(all functions)"]])]);
}

/// Multiplies the counts of the two minutes from `minute` on.
fn version_with_spike(scene: &Scene, service: &str, version: u32, shop: Shop, minute: i64, factors: [f64; 2]) {
    let (labels, minutes) = (format!("version={version}"), if version == 1 { OLD } else { NEW });
    let requests = [0, 1].map(|endpoint| shop.requests[endpoint] * factors[endpoint]);
    scene.profiles(service, &labels, minutes.clone(), shop);
    scene.counts(service, &labels, minutes.start..minute, shop);
    scene.counts(service, &labels, minute..minute + STEP, Shop { requests, ..shop });
    scene.counts(service, &labels, minute + STEP..minutes.end, shop);
}

#[test]
fn a_spike_of_the_counts_turns_no_gate_around() {
    const LEFT_OUT: &str = "minutes are left out, because their counts do not fit the profiles";
    let scene = Scene::new(&[]);
    scene.version("slower", 1, OLD, USUAL);
    version_with_spike(&scene, "slower", 2, ALL_SLOWER, 230, [28.0; 2]);
    version_with_spike(&scene, "mix", 1, USUAL, 190, [1.0, 50.0]);
    scene.version("mix", 2, NEW, MORE_SEARCHES);

    let lines = ["requests 0 %; cost of each +50 %", LEFT_OUT];
    ends_with(&scene.diff("slower"), 1, &lines);
    has(&scene.regressions("slower")["regressions"][0]["summary"].to_string(), &lines);
    ends_with(&scene.diff("mix"), 0, &["requests +33 %; cost of each +50 %", LEFT_OUT]);
    assert_eq!(scene.regressions("mix")["regressions"], json!([]));

    let report = scene.past.get(&scene.server.client(), "endpoints", OLD, "");
    let rows = report["rows"].as_array().unwrap();
    let search = rows.iter().find(|row| row["service"] == "mix" && row["name"] == "GET /search").unwrap();
    assert_eq!((search["costOfEach"].as_f64().unwrap() / 1e6).round(), 10.0, "{report}");
    assert_eq!(report["marks"][0]["id"], "wrong-counts", "{report}");
}

#[test]
fn an_endpoint_that_lacks_its_counts_for_a_while_hides_no_regression() {
    let scene = Scene::new(&[]);
    scene.profiles("shop", "version=1", OLD, USUAL);
    scene.counts("shop", "version=1", OLD.start..170, USUAL);
    scene.counts("shop", "version=1", 170..192, Shop { requests: [0.0, 20.0], ..USUAL });
    scene.counts("shop", "version=1", 192..OLD.end, USUAL);
    scene.version("shop", 2, NEW, ALL_SLOWER);
    ends_with(&scene.diff("shop"), 1, &["requests 0 %; cost of each +50 %", "minutes are left out"]);
}

#[test]
fn counts_of_two_kinds_of_source_do_not_add_up() {
    let scene = Scene::new(&[]);
    for (service, scope) in [("datadog", "com.datadoghq/go"), ("load-test", "flamectl/record")] {
        scene.profiles(service, "version=1", 0..20, USUAL);
        scene.counts(service, &format!("otel.scope.name={scope},pod=a"), 0..16, USUAL);
        scene.counts(service, "", 6..20, USUAL);
    }
    let report = scene.past.get(&scene.server.client(), "endpoints", 0..20, "");
    let requests = report["rows"].as_array().unwrap().iter().map(|row| row["requests"].as_f64().unwrap().round());
    assert_eq!(requests.sum::<f64>(), 2.0 * 3.0 * 120.0, "{report}");
}

#[test]
fn counts_with_a_long_gap_are_not_used() {
    let scene = Scene::new(&[]);
    scene.version("shop", 1, OLD, USUAL);
    scene.profiles("shop", "version=2", NEW, ALL_SLOWER);
    scene.counts("shop", "version=2", 210..216, USUAL);
    scene.counts("shop", "version=2", 230..END, USUAL);
    let report = scene.compare(&scene.server.client(), "shop");
    assert!(report["requests"].is_null() && report["warnings"].to_string().contains("unused-requests"), "{report}");
}

#[test]
fn counts_create_no_service_or_version_and_are_no_received_profiles() {
    let scene = Scene::new(&[]);
    scene.counts("unprofiled", "version=7", NEW, USUAL);
    scene.counts("shop", "version=8", NEW, USUAL);
    let client = scene.server.client();
    let metrics = client.get("/metrics").unwrap();
    let mut received = metrics.lines().filter(|line| line.starts_with("pyroscope_distributor_profiles_received_total"));
    assert!(received.all(|line| line.ends_with(" 0")), "{metrics}");

    scene.profiles("shop", "version=1", NEW, USUAL);
    let values = |arguments: &[&str]| run(&scene.server, &[&["labels"], arguments].concat()).text().to_owned();
    assert_eq!([values(&["service_name"]), values(&["version"])], ["shop\n", "1\n"]);
    assert_eq!(values(&["service_name", "--match", r#"{__name__="requests"}"#]), "shop\nunprofiled\n");
    let report = scene.past.get(&client, "regressions", NEW, "");
    assert_eq!(fields(&report["services"], &["service", "profileType"]), json!([["shop", CPU]]));
    assert_eq!([&report["unexaminedTypes"], &report["deploys"]], [&Value::Null, &json!([])]);
    let services = call(&client, "services", json!({}));
    assert!(services.contains("shop") && !services.contains("unprofiled") && !services.contains(" 8"), "{services}");
}

#[test]
fn the_cost_and_the_requests_of_an_endpoint_are_means_over_the_same_time() {
    let scene = Scene::new(&[]);
    scene.version("shop", 1, 0..10, USUAL);
    let report = scene.past.get(&scene.server.client(), "endpoints", 0..40, "");
    let rows = report["rows"].as_array().unwrap();
    let price = rows.iter().find(|row| row["name"] == "GET /price").unwrap();
    let [cores, requests, each] = ["cost", "requests", "costOfEach"].map(|name| price[name].as_f64().unwrap());
    assert_eq!(requests.round(), 300.0 / 4.0, "{report}");
    assert!((requests * each / 1e9 / cores - 1.0).abs() < 1e-9, "{report}");
    assert_eq!(report["marks"][0]["id"], "part-of-range");
}

#[test]
fn the_counts_of_a_profiler_cover_its_idle_minutes() {
    let scene = Scene::new(&[]);
    let labels = "version=1,otel.scope.name=com.datadoghq/go";
    scene.profiles("shop", labels, 0..20, USUAL);
    scene.counts("shop", labels, 0..10, USUAL);
    let report = scene.past.get(&scene.server.client(), "endpoints", 0..20, "");
    let requests = report["rows"].as_array().unwrap().iter().map(|row| row["requests"].as_f64().unwrap());
    assert_eq!(requests.sum::<f64>().round(), 3.0 * 120.0 / 2.0, "{report}");
}
