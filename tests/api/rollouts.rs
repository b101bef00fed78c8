//! Tests that a comparison measures two versions at times of equal load.

use std::ops::Range;

use flamestore_tests::Server;
use flamestore_tests::history::{END, Past};
use serde_json::{Value, json};

use super::regressions::start;

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
/// The minute in which the data begins.
const START: i64 = END - 30;

struct Shop {
    server: Server,
    past: Past,
}

impl Shop {
    /// Each pod begins and ends in the given minutes after [`START`]. One of version 1 needs 1 core, and one of version 2 needs 1.15.
    fn with_pods(old: &[Range<i64>], new: &[Range<i64>]) -> Shop {
        let shop = Shop { server: start(&[]), past: Past::start() };
        for (version, pods, body) in [(1, old, "main;serve 6000\n"), (2, new, "main;serve 6000\nmain;hash 900\n")] {
            for (pod, minutes) in pods.iter().enumerate() {
                let name = format!("shop.cpu%7Bversion={version},pod=shop-{version}-{pod}%7D");
                minutes.clone().for_each(|minute| shop.push(&name, minute, body));
            }
        }
        shop
    }

    fn push(&self, name: &str, minute: i64, body: &str) {
        let from = self.past.time_ms(START + minute) / 1000;
        let path = format!("/ingest?name={name}&format=folded&sampleRate=100&from={from}&until={}", from + 60);
        let (status, text) = self.server.client().post(&path, "text/plain", &[], body.as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }

    /// Pushes the history of a service whose pods share a load of 2 cores. Version 2 needs `percent` more for it.
    fn push_history(&self, service: &str, versions: [&str; 2], percent: u32) {
        for (version, history) in (1..).zip(versions) {
            for (minute, pods) in history.char_indices() {
                let serving: u32 = versions.iter().filter_map(|it| it.chars().nth(minute)?.to_digit(10)).sum();
                let (count, samples) = match pods {
                    's' => (2, 100),
                    _ => (pods.to_digit(10).unwrap_or(0), 12_000 / serving),
                };
                let mut body = format!("main;serve {samples}\n");
                if version == 2 && percent > 0 {
                    body += &format!("main;hash {}\n", samples * percent / 100);
                }
                let attempt = history[..minute].matches('.').count();
                for pod in 0..count {
                    self.push(
                        &format!("{service}.cpu%7Bversion={version},pod=p{version}-{attempt}-{pod}%7D"),
                        minute as i64,
                        &body,
                    );
                }
            }
        }
    }

    fn side(&self, conditions: &str, minutes: Range<i64>) -> Value {
        self.side_of("shop", conditions, minutes)
    }

    fn side_of(&self, service: &str, conditions: &str, minutes: Range<i64>) -> Value {
        json!({
            "profileTypeID": CPU,
            "labelSelector": format!(r#"{{service_name="{service}"{conditions}}}"#),
            "start": self.past.time_ms(START + minutes.start),
            "end": self.past.time_ms(START + minutes.end),
        })
    }

    fn compare(&self, left: Value, right: Value) -> Value {
        let body = json!({"left": left, "right": right, "conditions": ["cost>5%", "regression>5%"]}).to_string();
        let (status, text) =
            self.server.client().post("/api/v1/compare", "application/json", &[], body.as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{text}");
        serde_json::from_str(&text).expect("JSON")
    }

    fn compare_versions(&self, old: Range<i64>, new: Range<i64>) -> Value {
        self.compare(self.side(r#",version="1""#, old), self.side(r#",version="2""#, new))
    }
}

/// Returns the cores and the instances of both sides, and the change of the total.
fn totals(report: &Value) -> String {
    let side = |name: &str| {
        let cores = report[name]["value"].as_f64().unwrap() / 1e9;
        format!("{cores:.2} in {:.1}", report[name]["instances"].as_f64().unwrap())
    };
    let change = report["totalChange"].as_f64().map_or("none".to_owned(), |change| format!("{:+.1} %", 100.0 * change));
    format!("{} → {}: {change}", side("left"), side("right"))
}

#[test]
fn the_leading_figure_and_the_conditions_have_the_true_change_of_each_kind_of_deploy() {
    let shop = Shop::with_pods(&[], &[]);
    // A digit is the number of pods in a minute, and `s` stands for two pods on standby.
    let histories = [
        ("late-canary", "instance", ["22222", "   11"]),
        ("second-canary", "instance", ["22222222", " 11..111"]),
        ("quick-rollback", "instance", ["222222.22", "   22222"]),
        ("rolling", "total", ["221", "  122"]),
        ("surge", "total", ["22221", "   12222"]),
        ("blue-green", "total", ["222", "  222"]),
        ("standby", "total", ["222ss", "  s22"]),
        ("earlier-scale-down", "total", ["4422", "    22"]),
        ("later-scale-down", "total", ["333", "   444222"]),
    ];
    for (name, basis, versions) in histories {
        for (percent, outcome) in [(15, "holds"), (0, "passes")] {
            let service = format!("{name}-{percent}");
            shop.push_history(&service, versions, percent);
            let side = |version: u32| shop.side_of(&service, &format!(r#",version="{version}""#), -5..15);
            let report = shop.compare(side(1), side(2));
            let lead = &report["answer"]["lead"];
            let error = 100.0 * lead["change"].as_f64().unwrap() - f64::from(percent);
            assert!(lead["basis"] == basis && error.abs() < 0.1, "{service}: {report}");
            let [cost, regression] = [0, 1].map(|index| &report["conditions"][index]);
            // The condition on cost includes the load of an instance, which doubles with half of the pods.
            let of_cost = if name == "earlier-scale-down" { "holds" } else { outcome };
            assert_eq!([&cost["outcome"], &regression["outcome"]], [of_cost, outcome], "{service}: {report}");
        }
    }
}

#[test]
fn a_version_that_comes_back_has_its_true_change() {
    let shop = Shop::with_pods(&[], &[]);
    // After a `.`, the pods have new names. Alone, each version has two pods, and version 1 needs 1 core in each.
    let histories = [
        ("at-once", ["222..22", "   22"]),
        ("overlap", ["2222..222", "   2222"]),
        ("rolling", ["221..12", "  1221"]),
        ("same-names", ["2222  222", "   2222"]),
        ("standby", ["222ss2222", "  s22ss"]),
        ("second-attempt", ["222..2222", "  2222..2222"]),
    ];
    for (name, versions) in histories {
        for (percent, outcome) in [(15, "holds"), (0, "passes")] {
            let service = format!("{name}-{percent}");
            shop.push_history(&service, versions, percent);
            let side = |version: u32, until| shop.side_of(&service, &format!(r#",version="{version}""#), -5..until);
            // The shorter baseline ends before the rollback.
            for until in [15, 5] {
                let report = shop.compare(side(1, until), side(2, 15));
                for figure in ["change", "totalChange"] {
                    let error = report[figure].as_f64().map(|change| 100.0 * change - f64::from(percent));
                    assert!(error.is_some_and(|it| it.abs() < 0.5), "{figure} of {service} until {until}: {report}");
                }
                assert_eq!(report["conditions"][0]["outcome"], outcome, "{service} until {until}: {report}");
            }
        }
    }
}

#[test]
fn the_minutes_of_a_rollout_do_not_change_the_total() {
    // Three pods are replaced, one in each minute. 3 cores become 3.45.
    let shop = Shop::with_pods(&[0..20, 0..21, 0..22], &[20..28, 21..28, 22..28]);
    let expected = "3.00 in 3.0 → 3.45 in 3.0: +15.0 %";
    assert_eq!(totals(&shop.compare_versions(0..25, 0..25)), expected, "three minutes after the last pod");
    assert_eq!(totals(&shop.compare_versions(0..30, 0..30)), expected, "a range with time to spare");
    assert_eq!(totals(&shop.compare_versions(0..20, 20..25)), expected, "ranges that meet at the first new pod");
    assert_eq!(totals(&shop.compare_versions(0..22, 22..25)), expected, "ranges that meet at the last one");
}

#[test]
fn a_scale_up_after_a_rollout_counts() {
    // Version 2 has two pods in five whole minutes, and four in five more: 3 pods of 1.15 cores.
    let shop = Shop::with_pods(&[0..15, 0..16], &[15..26, 16..26, 21..26, 21..26]);
    assert_eq!(totals(&shop.compare_versions(0..30, 0..30)), "2.00 in 2.0 → 3.45 in 3.0: +72.5 %");
    // Without a version, all minutes count. Minute 15 has 2.15 cores, the next five have 2.3, and the last four 4.6.
    let times = shop.compare(shop.side("", 5..15), shop.side("", 15..25));
    assert_eq!(times["right"]["value"].as_f64().map(|value| (value / 1e6).round()), Some(3205.0));
}

#[test]
fn a_peak_beside_a_stuck_pod_is_no_rollout() {
    // Version 2 has two pods, and six in five of twenty minutes: 3 pods. The last pod of version 1 ends at that peak.
    let stuck = 0..22;
    let shop = Shop::with_pods(&[stuck], &[10..30, 10..30, 20..25, 20..25, 20..25, 20..25]);
    assert_eq!(totals(&shop.compare_versions(0..10, 10..30)), "1.00 in 1.0 → 3.45 in 3.0: +245.0 %");
}

#[test]
fn a_canary_keeps_all_its_minutes() {
    let shop = Shop::with_pods(&[0..28, 0..28, 0..14], &[14..28, 21..28]);
    assert_eq!(totals(&shop.compare_versions(0..28, 0..28)).rsplit(" in ").next(), Some("1.5: none"));
}
