//! Checks that work counts once and that dropped labels are marked, in heads, blocks and summaries.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::costs::CostsRequest;
use flamestore_analysis::quantities::WeightedTreeRequest;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_clock::Rng;
use flamestore_contract::PushedProfile;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::SeriesOptions;
use flamestore_model::dropped::DROPPED_LABEL;
use flamestore_model::{Labels, Missing, ProfileId, StoredSeries, TimeRange};
use flamestore_pprof::encode::PprofWriter;
use serde_json::Value;

use crate::summaries::{
    HOUR_MS, MINUTE_MS, START_MS, costs, cpu_of, maintain, push, quantities, run, series, set_limits,
};
use crate::support::{TYPE, World, runtime};

const HOURS: i64 = 4;
const END_MS: i64 = START_MS + HOURS * HOUR_MS;
const SECONDS: f64 = 3600.0 * HOURS as f64;

/// A label that names a profiler, the label of its pods, and the function that it finds.
#[derive(Clone, Copy)]
struct Profiler((&'static str, &'static str), &'static str, &'static str);

const SDK: Profiler = Profiler(("otel.scope.name", "com.grafana.pyroscope/go"), "pod", "inside");
const DATADOG: Profiler = Profiler(("otel.scope.name", "com.datadoghq/go"), "pod", "outside");
const ALLOY: Profiler = Profiler(("otel.scope.name", "com.grafana.alloy/pyroscope.ebpf"), "pod", "outside");
const OTEL: Profiler = Profiler(("__otel__", "true"), "k8s.pod.name", "outside");

/// A service, a profiler, its pods, and the hours in which it ran. Each pod uses one core.
const RUNS: [(&str, Profiler, &[&str], Range<i64>); 14] = [
    ("alone", SDK, &["a"], 0..HOURS),
    ("both", SDK, &["a", "b"], 0..HOURS),
    ("both", ALLOY, &["a", "b"], 0..HOURS),
    ("otel", SDK, &["a"], 0..HOURS),
    ("otel", OTEL, &["a"], 0..HOURS),
    ("wider", SDK, &["a"], 0..HOURS),
    ("wider", OTEL, &["a", "b"], 0..HOURS),
    ("apart", SDK, &["a"], 0..HOURS),
    ("apart", ALLOY, &["b"], 0..HOURS),
    ("stopped", SDK, &["a"], 0..HOURS),
    ("stopped", SDK, &["b"], 0..2),
    ("stopped", ALLOY, &["a", "b"], 0..HOURS),
    ("datadog", SDK, &["a"], 0..HOURS),
    ("datadog", DATADOG, &["a", "b"], 0..HOURS),
];

/// A selector, and the cores of `inside` and `outside`.
const EXPECTED: [(&str, [f64; 2]); 11] = [
    (r#"{service_name="alone"}"#, [1.0, 0.0]),
    (r#"{service_name="both"}"#, [2.0, 0.0]),
    (r#"{service_name="both", pod="a"}"#, [1.0, 0.0]),
    (r#"{service_name="both", "otel.scope.name"=~".*ebpf"}"#, [0.0, 2.0]),
    (r#"{service_name="otel"}"#, [1.0, 0.0]),
    (r#"{service_name="otel", __otel__="true"}"#, [0.0, 1.0]),
    (r#"{service_name="wider"}"#, [1.0, 1.0]),
    (r#"{service_name="apart"}"#, [1.0, 1.0]),
    (r#"{service_name="stopped"}"#, [1.5, 0.5]),
    (r#"{service_name="datadog"}"#, [1.0, 1.0]),
    ("{}", [8.5, 3.5]),
];

/// Returns a profile of one core for each minute.
fn minutes(world: &World, labels: &[(&str, &str)], function: &str, hours: Range<i64>) -> Vec<PushedProfile> {
    let profile = |minute: i64| {
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        writer.duration_nanos(60_000_000_000);
        let frame = writer.frame(function);
        writer.sample(&[frame], &[60_000_000_000], &[]);
        let labels = Labels::from_pairs(labels.iter().copied().chain([("__profile_type__", TYPE)]));
        PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: ProfileId::v7(0, world.rng.next_u128()),
            time_nanos: (START_MS + minute * MINUTE_MS) * 1_000_000,
            raw: writer.finish().into(),
            options: Default::default(),
            series: vec![StoredSeries { labels, group: 0, column: 0 }],
            annotations: Vec::new(),
            decoded: None,
        }
    };
    (hours.start * 60..hours.end * 60).map(profile).collect()
}

async fn start() -> World {
    let world = World::tuned(1, Arc::default(), |_| {}).await;
    set_limits(&world, "10d");
    world.clock.advance(Duration::from_secs(7 * 3600));
    world
}

async fn summarise(world: &World) {
    world.engine().flush().await.unwrap();
    world.clock.advance(Duration::from_secs(1800));
    maintain(world).await;
    maintain(world).await;
}

async fn expire(world: &World) {
    set_limits(world, "1h");
    maintain(world).await;
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or(0.0)
}

#[track_caller]
fn assert_near(found: f64, wanted: f64, context: &str) {
    assert!((found - wanted).abs() < 1e-3, "{found} cores instead of {wanted}: {context}");
}

/// Returns the caveats of the quantities and of the costs.
async fn check_loads(world: &World, selector: &str, cores: [f64; 2], when: &str) -> [String; 2] {
    let context = &format!("{selector} {when}");
    let total = cores[0] + cores[1];
    let found = run(world, quantities(TYPE, selector, [START_MS, END_MS], QuantityOptions::default()), true).await;
    assert!(!found.is_partial(), "{}: {context}", found.completeness);
    let summary = &found.value["Quantities"]["total"]["summary"];
    assert_near(number(&summary["amount"]) / 1e9 / SECONDS, total, &format!("quantities of {context}"));

    let request = series(selector, [START_MS, END_MS], 3600.0, SeriesOptions::default());
    let found = run(world, request, true).await.value["Series"].take();
    let sum: f64 = found[0]["points"].as_array().unwrap().iter().map(|point| number(&point["value"])).sum();
    assert_near(sum / 1e9 / SECONDS, total, &format!("series of {context}"));

    let report = run(world, costs(selector, START_MS, END_MS), true).await.value["Costs"].take();
    let rows = report["rows"].as_array().unwrap();
    let by_name = BTreeMap::from_iter(rows.iter().map(|row| (row["name"].as_str().unwrap(), number(&row["self"]))));
    for (name, wanted) in ["inside", "outside"].into_iter().zip(cores) {
        assert_near(by_name.get(name).copied().unwrap_or(0.0), wanted, &format!("{name} in costs of {context}"));
    }
    [summary["marks"].to_string(), report["marks"].to_string()]
}

async fn check_all(world: &World, when: &str) {
    for (selector, cores) in EXPECTED {
        let context = &format!("{selector} {when}");
        assert_eq!(check_loads(world, selector, cores, when).await, ["null", "null"], "{context}");

        let graph = run(world, MergeRequest::new(cpu_of(selector), START_MS, END_MS), true).await;
        let total = number(&graph.value["Stacks"]["Flamegraph"]["total"]);
        assert_near(total / 1e9 / SECONDS, cores[0] + cores[1], &format!("flame graph of {context}"));

        let range = Some(TimeRange::from_millis(START_MS, END_MS));
        let weighted = run(world, WeightedTreeRequest { wanted: cpu_of(selector), range }, true).await;
        let scale = number(&weighted.value["WeightedTree"]["quantity"]["scale"]);
        assert!((scale * SECONDS - 1.0).abs() < 1e-6, "the tree has other profiles than its mean: {context}");
    }
}

#[test]
fn a_series_without_a_pod_does_not_make_two_profilers_add_up() {
    runtime().block_on(async {
        let world = start().await;
        for sender in [("job", "unnamed"), OTEL.0] {
            let labels = [("service_name", "shop"), sender, ("pod", "a")];
            push(&world, minutes(&world, &labels, "inside", 0..HOURS)).await;
            push(&world, minutes(&world, &labels[..2], "inside", 0..HOURS)).await;
        }
        check_loads(&world, "{}", [2.0, 0.0], "in heads").await;
    });
}

#[test]
fn hours_without_a_label_of_samples_count_as_zero_beside_summaries() {
    runtime().block_on(async {
        let world = start().await;
        // Each service has one core without a route, and one more with a route in some hours.
        let routed_hours = [("early", 0..1), ("mostly", 0..3), ("late", 3..4), ("a", 0..0), ("b", 0..0), ("c", 0..0)];
        for (service, hours) in routed_hours {
            let labels = [("service_name", service), ("route", service)];
            let mut profiles = minutes(&world, &labels[..1], "inside", 0..HOURS);
            let routed = profiles.iter_mut().skip(hours.start as usize * 60);
            for (profile, labelled) in routed.zip(minutes(&world, &labels, "inside", hours)) {
                profile.series.extend(labelled.series);
            }
            push(&world, profiles).await;
        }
        summarise(&world).await;
        let cores = |series: &Value| number(&series["summary"]["mean"]) / 1e9;
        let by_route = QuantityOptions { group_by: vec!["route".to_owned()], ..QuantityOptions::default() };
        // No summary answers the second half of the last hour.
        for (end_ms, hours) in [(END_MS, 4.0), (END_MS - HOUR_MS / 2, 3.5)] {
            let ask = async |selector: &str, options: &QuantityOptions| {
                let request = quantities(TYPE, selector, [START_MS, end_ms], options.clone());
                run(&world, request, true).await.value["Quantities"].take()
            };
            let grouped = ask("{}", &by_route).await;
            assert_near(cores(&grouped["total"]), 6.0 + (1.0 + hours) / hours, "all");
            for (route, routed_hours) in [("early", 1.0), ("mostly", 3.0), ("late", hours - 3.0)] {
                let wanted = routed_hours / hours;
                let groups = grouped["groups"].as_array().unwrap();
                let group = groups.iter().find(|group| group["labels"].to_string().contains(route)).unwrap();
                assert_near(cores(group), wanted, &format!("the group {route} in {hours} hours"));
                for selector in [format!(r#"{{route="{route}"}}"#), format!(r#"{{service_name="{route}", route!=""}}"#)]
                {
                    let found = ask(&selector, &QuantityOptions::default()).await;
                    assert_near(cores(&found["total"]), wanted, &format!("{selector} in {hours} hours"));
                }
            }
        }
    });
}

#[test]
fn two_profilers_of_one_pod_count_once() {
    runtime().block_on(async {
        let world = start().await;
        let mut of_sdks = Vec::new();
        let mut others = Vec::new();
        for (service, Profiler(name, pod_label, function), pods, hours) in RUNS {
            for pod in pods {
                let profiles =
                    minutes(&world, &[("service_name", service), name, (pod_label, pod)], function, hours.clone());
                if name == SDK.0 { of_sdks.extend(profiles) } else { others.extend(profiles) }
            }
        }
        push(&world, others).await;
        world.engine().flush().await.unwrap();
        push(&world, of_sdks).await;
        check_all(&world, "from a block and a head").await;

        summarise(&world).await;
        check_all(&world, "with summaries").await;
        // The end of a range is read from samples, also with one profiler.
        let blocks = async |service: &str, uses_summaries| {
            let hour = costs(&format!("{{service_name={service:?}}}"), START_MS + HOUR_MS, START_MS + 2 * HOUR_MS);
            run(&world, hour, uses_summaries).await.reads.blocks
        };
        let of_one_profiler = blocks("alone", true).await;
        for service in ["both", "otel"] {
            assert_eq!(blocks(service, true).await, of_one_profiler, "{service} comes from summaries");
            assert!(blocks(service, false).await > of_one_profiler, "{service}");
        }

        expire(&world).await;
        for (service, cores) in [("both", [2.0, 0.0]), ("otel", [1.0, 0.0]), ("wider", [0.0, 2.0])] {
            let marks =
                check_loads(&world, &format!("{{service_name={service:?}}}"), cores, "from summaries alone").await;
            assert!(marks.iter().all(|marks| marks != "null"), "summaries have no pods: {service} {marks:?}");
        }
    });
}

#[test]
fn an_outage_of_the_sdk_in_many_pods_is_filled() {
    runtime().block_on(async {
        let world = start().await;
        let pods = 70;
        for pod in 0..pods {
            let name = pod.to_string();
            let of = |Profiler(label, _, function)| {
                minutes(&world, &[("service_name", "shop"), label, ("pod", &name)], function, 0..1)
            };
            let mut of_sdk = of(SDK);
            of_sdk.drain(20..40);
            let mut all = Vec::from_iter(of_sdk.into_iter().chain(of(ALLOY)));
            all.iter_mut().for_each(|profile| profile.time_nanos += pod * 100_000_000);
            push(&world, all).await;
        }
        let found = run(&world, quantities(TYPE, "{}", [START_MS, END_MS], QuantityOptions::default()), true).await;
        let summary = &found.value["Quantities"]["total"]["summary"];
        let cores = number(&summary["amount"]) / 1e9 / 3600.0;
        assert!((cores / pods as f64 - 1.0).abs() < 0.005 && summary["marks"].is_null(), "{cores} cores: {summary}");
    });
}

#[test]
fn a_range_between_two_profiles_of_the_preferred_profiler_has_none_of_the_other() {
    runtime().block_on(async {
        let world = start().await;
        let of = |Profiler(label, _, function)| {
            minutes(&world, &[("service_name", "shop"), label, ("pod", "a")], function, 0..1)
        };
        let mut later = of(ALLOY);
        later.iter_mut().for_each(|profile| profile.time_nanos += 30_000_000_000);
        push(&world, later).await;
        push(&world, of(SDK)).await;
        let mut totals = Vec::new();
        for from_ms in (START_MS + 10 * MINUTE_MS..).step_by(15_000).take(4) {
            let graph = run(&world, MergeRequest::new(cpu_of("{}"), from_ms, from_ms + 14_999), true).await;
            totals.push(number(&graph.value["Stacks"]["Flamegraph"]["total"]) / 1e9);
        }
        assert_eq!(totals, [60.0, 0.0, 0.0, 0.0]);
    });
}

#[test]
fn a_profiler_that_sees_a_part_of_a_pod_is_marked() {
    runtime().block_on(async {
        let world = start().await;
        for (label, process) in [(SDK.0, "1"), (ALLOY.0, "1"), (ALLOY.0, "2")] {
            let labels = [("service_name", "shop"), label, ("pod", "a"), ("pid", process)];
            push(&world, minutes(&world, &labels, "inside", 0..HOURS)).await;
        }
        let marks = check_loads(&world, "{}", [1.0, 0.0], "of two processes").await;
        assert!(marks[0] != "null" && marks[1].contains("two-profilers"), "{marks:?}");
    });
}

#[test]
fn pods_of_one_name_in_two_namespaces_are_two_pods() {
    runtime().block_on(async {
        let world = start().await;
        let runs = [
            ("shop", SDK, ("namespace", "production")),
            ("shop", OTEL, ("k8s.namespace.name", "production")),
            ("shop", OTEL, ("k8s.namespace.name", "staging")),
            ("unclear", SDK, ("team", "a")),
            ("unclear", ALLOY, ("namespace", "production")),
            ("unclear", ALLOY, ("namespace", "staging")),
        ];
        for (service, Profiler(name, pod_label, function), namespace) in runs {
            let labels = [("service_name", service), name, (pod_label, "shop-0"), namespace];
            push(&world, minutes(&world, &labels, function, 0..HOURS)).await;
        }
        let marks = check_loads(&world, r#"{service_name="shop"}"#, [1.0, 1.0], "with namespaces").await;
        assert_eq!(marks, ["null", "null"]);
        let marks = check_loads(&world, r#"{service_name="unclear"}"#, [1.0, 0.0], "without that of the SDK").await;
        assert!(marks[1].contains("two-profilers"), "{marks:?}");
    });
}

#[test]
fn a_sender_without_a_name_and_opentelemetry_add_up_without_pods() {
    runtime().block_on(async {
        let world = start().await;
        push(&world, minutes(&world, &[("service_name", "shop")], "inside", 0..HOURS)).await;
        push(&world, minutes(&world, &[("service_name", "shop"), OTEL.0], "outside", 0..HOURS)).await;
        check_loads(&world, "{}", [1.0, 1.0], "without names").await;
    });
}

#[test]
fn a_dropped_label_stays_marked() {
    async fn check(world: &World, when: &str) {
        for (selector, group_by, is_marked) in [
            (r#"{customer="c"}"#, "service_name", true),
            (r#"{service_name="shop"}"#, "customer", true),
            (r#"{service_name="shop"}"#, "zone", false),
            (r#"{customer="c", zone="other"}"#, "service_name", false),
            (r#"{service_name="whole", customer="c"}"#, "customer", false),
        ] {
            let options = QuantityOptions { group_by: vec![group_by.to_owned()], ..QuantityOptions::default() };
            let of_quantities = run(world, quantities(TYPE, selector, [START_MS, END_MS], options), true).await;
            let mut request: CostsRequest = costs(selector, START_MS, END_MS);
            group_by.clone_into(&mut request.rows.by);
            for found in [of_quantities, run(world, request, true).await] {
                assert_eq!(
                    found.completeness.lacks(&Missing::DroppedLabel),
                    is_marked,
                    "{selector} by {group_by} {when}"
                );
            }
        }
    }
    runtime().block_on(async {
        let world = start().await;
        let shop = [("service_name", "shop"), ("zone", "z"), (DROPPED_LABEL, "customer")];
        push(&world, minutes(&world, &shop, "work", 0..HOURS)).await;
        push(&world, minutes(&world, &[("service_name", "whole"), ("customer", "c")], "work", 0..HOURS)).await;
        check(&world, "in a head").await;
        summarise(&world).await;
        check(&world, "with summaries").await;
        expire(&world).await;
        check(&world, "in summaries alone").await;
    });
}
