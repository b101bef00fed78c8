//! Tests rates and levels with loads whose right value is known.

use std::collections::BTreeMap;

use flamestore_flamegraph::TreeMerger;
use flamestore_flamegraph::quantity::{
    Quantities, QuantityKind, QuantityOptions, QuantitySeries, QuantitySum, Summary, read_range,
};
use flamestore_model::{FaultId, Labels, Matcher, Point, ProfileId, ProfileType, Selector, SeriesPoints, TimeRange};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const T0_MS: i64 = 1_763_697_600_000;
const MAX_BYTES: usize = 256 << 20;

/// Stored profiles. Times are milliseconds after `T0_MS`.
#[derive(Default)]
struct Store {
    series: BTreeMap<Labels, Vec<Point>>,
    profiles: u128,
    /// The labels that tell the sender of the next profiles.
    sender: &'static [(&'static str, &'static str)],
}

const SCRAPER: &[(&str, &str)] = &[("job", "pprof"), ("instance", "shop:6060")];
const PYTHON: &[(&str, &str)] = &[("otel.scope.name", "com.grafana.pyroscope/python")];
const JAVA: &[(&str, &str)] = &[("otel.scope.name", "com.grafana.pyroscope/java")];
const NODE: &[(&str, &str)] = &[("pyroscope_spy", "nodespy"), ("__period_type__", "wall")];

impl Store {
    fn of(sender: &'static [(&'static str, &'static str)]) -> Self {
        Store { sender, ..Store::default() }
    }

    /// Adds a profile of a pod. Each part has the value of the sample label `pool` and a total.
    fn split(&mut self, pod: &str, time_ms: i64, duration_ms: i64, parts: &[(&str, i64)]) {
        self.profiles += 1;
        for (pool, total) in parts {
            let own = [("service_name", "shop"), ("pod", pod), ("pool", pool)];
            let labels = Labels::from_pairs(own.into_iter().chain(self.sender.iter().copied()));
            self.series.entry(labels).or_default().push(Point {
                time_nanos: (T0_MS + time_ms) * 1_000_000,
                duration_nanos: duration_ms * 1_000_000,
                total: *total,
                profile_id: ProfileId(self.profiles.to_be_bytes()),
            });
        }
    }

    /// Adds profiles that start at the given seconds.
    fn pod(&mut self, pod: &str, starts: impl IntoIterator<Item = i64>, duration: i64, total: i64) {
        starts.into_iter().for_each(|start| self.split(pod, start * 1000, duration * 1000, &[("", total)]));
    }

    fn read(&self, range: TimeRange) -> Vec<SeriesPoints> {
        let series = self.series.iter().map(|(labels, points)| SeriesPoints {
            labels: labels.clone(),
            points: points.iter().rev().filter(|point| range.contains(point.time_nanos)).copied().collect(),
            notes: Vec::new(),
        });
        series.filter(|series| !series.points.is_empty()).collect()
    }

    /// Adds the windows between consecutive limits.
    fn sum(&self, kind: QuantityKind, limits_ms: &[i64], options: QuantityOptions) -> QuantitySum {
        let whole = range(limits_ms[0], limits_ms[limits_ms.len() - 1]);
        let mut sum = QuantitySum::new(kind, whole, options, MAX_BYTES).with_weights();
        for window in limits_ms.windows(2).filter(|pair| pair[0] < pair[1]).map(|pair| range(pair[0], pair[1])) {
            sum.add(window, &self.read(read_range(window)), &Selector::default()).unwrap();
        }
        sum
    }

    /// All arguments are in seconds.
    fn ask(&self, kind: QuantityKind, [from, until]: [i64; 2], step: i64, group_by: &[&str]) -> Quantities {
        let group_by = group_by.iter().map(ToString::to_string).collect();
        let options = QuantityOptions { step_ms: Some(step * 1000), group_by, ..QuantityOptions::default() };
        self.sum(kind, &[from * 1000, until * 1000], options).finish()
    }

    /// Runs the plan of a flame graph in which each pod has its own function. Returns the share of each, the number of
    /// merges, and the error that the plan reports.
    fn shares(&self, kind: QuantityKind, [from, until]: [i64; 2]) -> (Vec<f64>, usize, f64) {
        let plan = self.sum(kind, &[from * 1000, until * 1000], QuantityOptions::default()).tree_plan();
        let mut values: BTreeMap<String, i64> = BTreeMap::new();
        for part in &plan.parts {
            let mut merger = TreeMerger::default();
            for series in self.read(part.range) {
                if part.matcher.as_ref().is_none_or(|matcher| matcher.matches(&series.labels)) {
                    merger.add_child(
                        0,
                        series.labels.get("pod").unwrap_or("none"),
                        series.points.iter().map(|p| p.total).sum(),
                    );
                }
            }
            let mut tree = merger.finish();
            plan.weigh(part, &mut tree);
            for node in 1..=tree.len() {
                *values.entry(tree.name_of(node as u32).to_owned()).or_default() += tree.self_values()[node];
            }
        }
        let total: i64 = values.values().sum();
        (values.values().map(|value| *value as f64 / total as f64).collect(), plan.parts.len(), plan.error)
    }
}

fn range(from_ms: i64, until_ms: i64) -> TimeRange {
    TimeRange { from_nanos: (T0_MS + from_ms) * 1_000_000, to_nanos: (T0_MS + until_ms) * 1_000_000 - 1 }
}

fn every(interval: i64, from: i64, until: i64) -> impl Iterator<Item = i64> + Clone {
    (from..until).step_by(interval as usize)
}

/// The second at which each step starts, and its value.
fn points(series: &QuantitySeries) -> Vec<(i64, f64)> {
    series.points.iter().map(|point| ((point.time_ms - T0_MS) / 1000, rounded(point.value))).collect()
}

fn rounded(value: f64) -> f64 {
    (value * 1e6).round() / 1e6
}

#[track_caller]
fn assert_close<const N: usize>(found: [f64; N], wanted: [f64; N]) {
    assert_eq!(found.map(rounded), wanted.map(rounded));
}

#[derive(Debug, Clone, Copy)]
enum Profiler {
    Continuous,
    /// It runs for half of each interval.
    Pausing,
    WithoutDuration,
    Snapshots,
}

/// A pod and the pods that replace it.
#[derive(Debug, Clone)]
struct Replica {
    interval_ms: i64,
    /// The start, as a part of the interval.
    phase: f64,
    /// The rate or level.
    load: i64,
    /// Number of profiles after which the pod is replaced.
    life: usize,
    has_sample_labels: bool,
}

/// A service with a constant load. Times are multiples of the longest interval, and the data ends at 50.
#[derive(Debug, Clone)]
struct Fleet {
    profiler: Profiler,
    replicas: Vec<Replica>,
}

impl Fleet {
    fn ms(&self, time: f64) -> i64 {
        (time * self.replicas.iter().map(|replica| replica.interval_ms).max().unwrap() as f64) as i64
    }

    fn store(&self) -> Store {
        let mut store = Store::of(if matches!(self.profiler, Profiler::Pausing) { SCRAPER } else { &[] });
        for (number, replica) in self.replicas.iter().enumerate() {
            let Replica { interval_ms, load, .. } = *replica;
            // A pod with one or two profiles does not show its interval.
            let may_be_replaced = |time: i64| time < self.ms(46.0);
            let (duration_ms, total) = match self.profiler {
                Profiler::Continuous => (interval_ms, load * interval_ms / 1000),
                Profiler::Pausing => (interval_ms / 2, load * interval_ms / 2000),
                Profiler::WithoutDuration => (0, load * interval_ms / 1000),
                Profiler::Snapshots => (0, load),
            };
            let mut generation = 0;
            let mut age = 0;
            let times = every(interval_ms, (replica.phase * interval_ms as f64) as i64, self.ms(50.0));
            for (at, time) in times.enumerate() {
                if age >= replica.life && may_be_replaced(time) {
                    generation += 1;
                    age = 0;
                }
                age += 1;
                let parts = [("", total - total / 3), (["a", "b", "c"][at % 3], total / 3)];
                let parts = if replica.has_sample_labels { &parts[..] } else { &[("", total)] };
                store.split(&format!("pod-{number}-{generation}"), time, duration_ms, parts);
            }
        }
        store
    }
}

fn fleets() -> impl Strategy<Value = Fleet> {
    let interval_ms =
        || prop_oneof![1..=300i64, prop::sample::select(&[1, 10, 15, 60, 300][..])].prop_map(|s| s * 1000);
    let profilers = [Profiler::Continuous, Profiler::Pausing, Profiler::WithoutDuration, Profiler::Snapshots];
    let replica = (interval_ms(), 0.0..1.0, 1..20i64, 4..80usize, any::<bool>()).prop_map(
        |(interval_ms, phase, load, life, has_sample_labels)| Replica {
            interval_ms,
            phase,
            load: load * 1_000_000,
            life,
            has_sample_labels,
        },
    );
    let parts = (prop::sample::select(profilers.to_vec()), prop::collection::vec(replica, 1..8), any::<bool>());
    parts.prop_map(|(profiler, mut replicas, same_interval)| {
        if same_interval {
            let interval_ms = replicas[0].interval_ms;
            replicas.iter_mut().for_each(|replica| replica.interval_ms = interval_ms);
        }
        Fleet { profiler, replicas }
    })
}

proptest! {
    // PROPTEST_RNG_SEED and PROPTEST_CASES select other cases.
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_constant_load_reads_the_same_at_every_zoom(
        fleet in fleets(),
        views in prop::collection::vec((1.0..49.0, -5.0..4.2f64, 1..300i64, 0.0..1.0), 6),
    ) {
        let store = fleet.store();
        let kind = if matches!(fleet.profiler, Profiler::Snapshots) { QuantityKind::Level } else { QuantityKind::Rate };
        let load: i64 = fleet.replicas.iter().map(|replica| replica.load).sum();
        let is_near = |found: f64, wanted: f64| (found / wanted - 1.0).abs() <= 0.01;
        for (from, log_length, steps, split) in views {
            let from_ms = fleet.ms(from);
            let length_ms = fleet.ms(log_length.exp()).min(fleet.ms(50.0) - from_ms).max(1);
            let limits = [from_ms, from_ms + (length_ms as f64 * split) as i64, from_ms + length_ms];
            let options = QuantityOptions { step_ms: Some(length_ms / steps + 1), ..QuantityOptions::default() };
            let QuantitySeries { summary, points, .. } = store.sum(kind, &limits, options).finish().total;
            prop_assert!(!points.is_empty(), "no data in {limits:?}");
            for point in &points {
                prop_assert!(is_near(point.value, load as f64), "not {load} in {limits:?}: {point:?}");
            }
            let per_instance = load as f64 / fleet.replicas.len() as f64;
            prop_assert!(is_near(summary.mean, load as f64), "not {load} in {limits:?}: {summary:?}");
            prop_assert!(is_near(summary.per_instance, per_instance), "in {limits:?}: {summary:?}");
        }
    }

    #[test]
    fn the_windows_of_a_range_add_up_to_it(
        runs in prop::collection::vec(
            (0..2usize, 0..3600i64, 1..120i64, prop::sample::select(&[10, 15, 60, 290][..]), any::<bool>()),
            1..6,
        ),
        rare_every in 2..70i64,
        (from, length) in (0..4000i64, 1..1500i64),
        sender in prop::sample::select(vec![&[][..], SCRAPER, PYTHON, NODE]),
        kind in prop::sample::select(&[QuantityKind::Rate, QuantityKind::Level][..]),
    ) {
        let mut store = Store::of(sender);
        for (pod, start, count, interval, has_duration) in runs {
            for at in 0..count {
                let parts = &[("usual", 100), ("rare", 7)][..if at % rare_every == 0 { 2 } else { 1 }];
                let duration_ms = if has_duration { interval * 900 } else { 0 };
                store.split(&pod.to_string(), (start + at * interval) * 1000, duration_ms, parts);
            }
        }
        let summary = |limits: &[i64]| {
            let it = store.sum(kind, limits, QuantityOptions::default()).finish().total.summary;
            [it.amount, it.measured_amount, it.covered_seconds, it.profiled_seconds, it.sum]
        };
        let of_all = summary(&[-3_600_000, 86_400_000]);
        let of_kept = summary(&[-3_600_000, from * 1000, (from + length) * 1000, 86_400_000]);
        let is_same = of_all.iter().zip(of_kept).all(|(all, kept)| (all - kept).abs() <= all.abs() * 1e-9);
        prop_assert!(is_same, "{of_all:?} and {of_kept:?}");
    }

    #[test]
    fn any_times_and_values_give_finite_numbers(
        profiles in prop::collection::vec(
            (0..3usize, prop_oneof![any::<i64>(), -9..9i64], prop_oneof![any::<i64>(), -2..9i64], 0..=i64::MAX),
            0..30,
        ),
        (from, to) in prop_oneof![any::<(i64, i64)>(), (-9..9i64, -9..9i64)],
        kind in prop::sample::select(&[QuantityKind::Rate, QuantityKind::Level][..]),
    ) {
        let series = profiles.iter().map(|&(pod, time_nanos, duration_nanos, total)| SeriesPoints {
            labels: Labels::from_pairs([("pod", pod.to_string())]),
            points: vec![Point { time_nanos, duration_nanos, total, profile_id: ProfileId([total as u8 % 4; 16]) }],
            notes: Vec::new(),
        });
        let range = TimeRange { from_nanos: from.min(to), to_nanos: from.max(to) };
        let group_by = vec!["pod".to_owned()];
        let options = QuantityOptions { step_ms: Some(1 << 40), group_by, limit: 1, exemplars: true, ..Default::default() };
        let mut sum = QuantitySum::new(kind, range, options, MAX_BYTES).with_weights();
        sum.add(range, &series.collect::<Vec<_>>(), &Selector::default()).unwrap();
        let text = format!("{:?} {:?}", sum.tree_plan(), sum.finish());
        prop_assert!(!text.contains("NaN") && !text.contains("inf"), "{text}");
    }
}

#[test]
fn a_profile_is_spread_over_its_own_duration() {
    let mut store = Store::default();
    store.pod("a", [0, 15, 45], 15, 15);
    store.pod("a", [30], 15, 150);
    let total = |range, step| store.ask(QuantityKind::Rate, range, step, &[]).total;
    assert_eq!(points(&total([0, 60], 15)), [(0, 1.0), (15, 1.0), (30, 10.0), (45, 1.0)]);
    assert_eq!(points(&total([20, 65], 20)), [(20, 5.5), (40, 3.25)], "the step at 60 has no data");
    assert_eq!(points(&total([44, 46], 1)), [(44, 10.0), (45, 1.0)]);
    let summary = total([0, 120], 15).summary;
    assert_close([summary.mean, summary.coverage, summary.highest], [3.25, 0.5, 10.0]);
    assert_close([summary.deviation], [(3.0 * 2.25f64.powi(2) + 6.75f64.powi(2)).sqrt() / 2.0]);
    assert_eq!((summary.sum, summary.profiles, summary.last_ms - T0_MS), (195.0, 4, 60_000));
}

#[test]
fn the_exemplar_of_a_step_contributes_most_to_it() {
    let mut store = Store::default();
    store.pod("a", [0], 15, 15);
    store.pod("a", [15], 15, 150);
    let options = QuantityOptions { step_ms: Some(8000), exemplars: true, ..QuantityOptions::default() };
    let total = store.sum(QuantityKind::Rate, &[0, 30_000], options).finish().total;
    let totals: Vec<i64> = total.points.iter().map(|point| point.exemplar.as_ref().unwrap().total).collect();
    assert_eq!(totals, [15, 150, 150, 150]);
}

#[test]
fn sides_of_different_length_and_size_have_the_same_cost_for_each_instance() {
    let mut store = Store::default();
    store.pod("v1", every(15, 0, 900), 15, 150);
    store.pod("v2", every(15, 900, 3600), 15, 150);
    store.pod("canary", every(15, 0, 3600), 15, 180);
    let found = store.ask(QuantityKind::Rate, [0, 3600], 60, &["pod"]);
    let row = |at: usize| {
        let summary = found.groups[at].summary;
        [summary.per_instance, summary.coverage, summary.share, summary.profiled_seconds]
    };
    assert_close(row(0), [12.0, 1.0, 12.0 / 22.0, 3600.0]);
    assert_close(row(1), [10.0, 0.75, 7.5 / 22.0, 2700.0]);
    assert_close(row(2), [10.0, 0.25, 2.5 / 22.0, 900.0]);
    assert_close([found.total.summary.mean, found.total.summary.instances], [22.0, 2.0]);
}

#[test]
fn a_pod_that_ends_no_longer_counts() {
    let mut store = Store::default();
    store.pod("stays", every(15, 0, 3600), 0, 100);
    store.pod("ends", every(15, 0, 1200), 0, 100);
    store.pod("returns", every(15, 0, 1200).chain(every(15, 2400, 3600)), 0, 100);
    let total = store.ask(QuantityKind::Level, [0, 3600], 1200, &[]).total;
    assert_eq!(points(&total), [(0, 300.0), (1200, 100.0), (2400, 200.0)]);
    assert_close([total.summary.per_instance, total.summary.coverage], [100.0, 1.0]);
}

#[test]
fn pods_of_a_rolling_deploy_start_and_end_one_after_another() {
    let mut store = Store::default();
    (0..4).for_each(|pod| store.pod(&pod.to_string(), every(60, pod * 50, pod * 50 + 600), 60, 60));
    let values =
        |range| points(&store.ask(QuantityKind::Rate, range, 50, &[]).total).iter().map(|p| p.1).collect::<Vec<_>>();
    assert_eq!(values([0, 200]), [1.0, 2.0, 3.0, 4.0]);
    assert_eq!(values([550, 750]), [4.0, 3.0, 2.0, 1.0]);
}

#[test]
fn the_time_between_jobs_counts_as_zero() {
    let mut store = Store::default();
    store.pod("a", every(900, 0, 7200), 10, 10);
    let total = store.ask(QuantityKind::Rate, [900, 4500], 450, &[]).total;
    assert_eq!(points(&total)[..3], [(900, rounded(10.0 / 450.0)), (1350, 0.0), (1800, rounded(10.0 / 450.0))]);
    let summary = total.summary;
    assert_close(
        [summary.amount, summary.mean, summary.per_instance, summary.coverage],
        [40.0, 1.0 / 90.0, 1.0 / 90.0, 1.0],
    );
}

#[test]
fn a_gap_of_a_busy_pod_is_missing_data_and_adds_nothing() {
    let mut store = Store::default();
    store.pod("a", every(15, 0, 900), 15, 15);
    store.pod("b", every(15, 0, 300).chain(every(15, 600, 900)), 15, 30);
    let found = store.ask(QuantityKind::Rate, [0, 900], 300, &["pod"]);
    assert_eq!(points(&found.total), [(0, 3.0), (300, 1.0), (600, 3.0)]);
    assert_close([found.total.summary.coverage, found.groups[0].summary.coverage], [5.0 / 6.0, 2.0 / 3.0]);
    assert_eq!(points(&found.groups[0]), [(0, 2.0), (600, 2.0)], "the pod itself has no points in its gap");
    assert_close([found.groups[0].summary.mean, found.groups[0].summary.range_mean()], [2.0, 4.0 / 3.0]);
}

#[test]
fn a_gap_also_counts_in_a_window_that_lies_within_it() {
    let mut store = Store::default();
    store.pod("a", every(15, 0, 900), 15, 15);
    store.pod("b", every(15, 0, 300).chain(every(15, 600, 900)), 15, 30);
    let found = store.sum(QuantityKind::Rate, &[360_000, 400_000, 900_000], QuantityOptions::default()).finish();
    assert_close([found.total.summary.coverage], [(540.0 + 300.0) / (540.0 + 540.0)]);
}

#[test]
fn the_same_gap_is_idle_time_if_the_sender_is_silent_when_idle() {
    let mut store = Store::of(PYTHON);
    store.pod("b", every(15, 0, 300).chain(every(15, 600, 900)), 15, 30);
    let total = store.ask(QuantityKind::Rate, [0, 900], 300, &[]).total;
    assert_eq!((points(&total), total.summary.coverage), (vec![(0, 2.0), (300, 0.0), (600, 2.0)], 1.0));
}

#[test]
fn a_scrape_stands_for_its_interval_only_if_it_has_one() {
    let amounts = |starts: &[i64]| {
        let mut store = Store::of(SCRAPER);
        store.pod("a", starts.iter().copied(), 14, 7);
        let summary = store.ask(QuantityKind::Rate, [0, 900], 60, &[]).total.summary;
        [summary.amount, summary.measured_amount]
    };
    assert_close(amounts(&[0, 60, 120, 240]), [120.0, 28.0]);
    assert_close(amounts(&[0, 60]), [14.0, 14.0]);
    // An idle pod has samples in few of its scrapes, which are 15 s apart.
    assert_close(amounts(&[0, 150, 165, 315, 465]), [35.0, 35.0]);
}

#[test]
fn a_java_agent_is_estimated_only_if_its_times_show_pauses() {
    for (name, sender, interval, duration, last_duration, amount) in [
        ("pauses", JAVA, 10, 2, 2, 50.0),
        ("short pauses", JAVA, 15, 10, 10, 15.0),
        ("a shutdown", JAVA, 10, 10, 3, 10.0),
        ("rounded times", JAVA, 10, 9, 9, 10.0),
        ("empty profiles between", JAVA, 30, 10, 10, 10.0),
        ("a job", JAVA, 60, 5, 5, 10.0),
        ("files", &[("pyroscope_spy", "javaspy")][..], 10, 2, 2, 10.0),
    ] {
        let mut store = Store::of(sender);
        store.pod("a", every(interval, 0, 9 * interval), duration, 1);
        store.pod("a", [9 * interval], last_duration, 1);
        let summary = store.ask(QuantityKind::Rate, [0, 900], 60, &[]).total.summary;
        assert_eq!([summary.amount, summary.measured_amount].map(rounded), [amount, 10.0], "{name}");
        let is_ambiguous = matches!(name, "empty profiles between" | "a job");
        assert_eq!(summary.marks.clause(), if is_ambiguous { " [Possible pauses]" } else { "" }, "{name}");
    }
}

#[test]
fn only_groups_with_a_guessed_or_long_duration_are_marked() {
    let mut store = Store::default();
    store.pod("timed", [0], 10, 300);
    store.pod("untimed", [0], 0, 200);
    store.pod("long", [0], 7200, 100);
    let found = store.ask(QuantityKind::Rate, [0, 900], 60, &["pod"]);
    let clauses = Vec::from_iter(found.groups.iter().map(|group| group.summary.marks.clause()));
    assert_eq!(clauses, ["", " [Guessed duration]", " [Long profile]"]);
    assert_eq!(found.total.summary.marks.clause(), " [Guessed duration, Long profile]");
    assert!(store.ask(QuantityKind::Level, [0, 900], 60, &[]).total.summary.marks.is_empty());
}

#[test]
fn a_guess_at_ingest_marks_its_own_time_and_is_no_second_instance() {
    let mut store = Store::default();
    store.pod("a", every(20, 0, 100), 10, 10);
    store.sender = &[("__assumed__", "rate")];
    store.pod("a", every(20, 10, 100), 10, 10);
    let summary = store.ask(QuantityKind::Rate, [0, 100], 10, &[]).total.summary;
    assert_close([summary.instances, summary.mean], [1.0, 1.0]);
    assert_eq!(summary.marks.clause(), " [Assumed sample rate]");
    assert!(store.ask(QuantityKind::Rate, [0, 10], 10, &[]).total.summary.marks.is_empty());
}

#[test]
fn a_sender_can_say_that_it_pauses() {
    let mut store = Store::of(&[("profile_interval", "10m")]);
    store.pod("a", [0], 10, 5);
    let summary = store.ask(QuantityKind::Rate, [300, 900], 60, &[]).total.summary;
    assert_close([summary.mean, summary.amount, summary.measured_amount], [0.5, 150.0, 2.5]);
}

#[test]
fn a_declared_interval_of_an_hour_reaches_a_later_range() {
    let mut store = Store::of(&[("profile_interval", "1h")]);
    store.pod("a", [0], 10, 5);
    assert_close([store.ask(QuantityKind::Rate, [3000, 4000], 60, &[]).total.summary.amount], [300.0]);
}

#[test]
fn a_profile_of_node_is_in_the_time_before_its_end() {
    let mut store = Store::of(NODE);
    for (pod, end) in [("a", 60), ("b", 120), ("c", 180)] {
        store.pod(pod, [end], 60, end);
    }
    assert_eq!(points(&store.ask(QuantityKind::Rate, [0, 240], 60, &[]).total), [(0, 1.0), (60, 2.0), (120, 3.0)]);
    let (shares, _, error) = store.shares(QuantityKind::Rate, [30, 130]);
    assert_close([shares[0], shares[1], shares[2], error], [30.0 / 180.0, 120.0 / 180.0, 30.0 / 180.0, 0.0]);
}

#[test]
fn threads_are_no_instances() {
    let mut store = Store::default();
    for sender in [&[("profile_name", "main")], &[("profile_name", "pool-1")], &[("profile_name", "pool-2")]] {
        store.sender = sender;
        store.pod("a", every(30, 0, 300), 30, 30);
    }
    let summary = store.ask(QuantityKind::Rate, [0, 300], 60, &[]).total.summary;
    assert_close([summary.instances, summary.per_instance], [1.0, 3.0]);
}

#[test]
fn files_that_are_uploaded_together_keep_their_amounts() {
    let mut store = Store::default();
    (0..5).for_each(|file| store.split("a", file * 10, 0, &[("", 15)]));
    let summary = store.ask(QuantityKind::Rate, [-600, 600], 60, &[]).total.summary;
    assert!(rounded(summary.amount) == 75.0 && summary.mean < 5.0 && summary.is_short_run, "{summary:?}");
}

#[test]
fn the_newest_points_wait_for_all_pods() {
    let mut store = Store::default();
    store.pod("early", every(15, 0, 120), 15, 15);
    store.pod("late", every(15, 5, 110), 15, 15);
    let mut found = store.ask(QuantityKind::Rate, [60, 120], 5, &[]);
    assert_eq!(points(&found.total).last(), Some(&(115, 1.0)));
    found.drop_unfinished_points(5000, T0_MS + 100_000);
    assert_eq!(points(&found.total).last(), Some(&(105, 2.0)));
}

#[test]
fn a_usual_burst_in_the_unfinished_step_is_no_spike() {
    let last_point = |work: i64, now: i64| {
        let mut store = Store::default();
        store.pod("worker", [0, 60], 6, 60);
        store.pod("worker", [120], 6, work);
        let mut found = store.ask(QuantityKind::Rate, [0, 180], 60, &[]);
        found.drop_false_spikes(60_000, T0_MS + 180_000, T0_MS + now * 1000);
        points(&found.total).pop()
    };
    assert_eq!(last_point(60, 180), Some((60, 1.0)));
    assert_eq!(last_point(120, 180), Some((120, 20.0)), "more work than in a whole step");
    assert_eq!(last_point(6, 180), Some((120, 1.0)), "the usual rate");
    assert_eq!(last_point(60, 3600), Some((120, 10.0)), "the end of a stopped service");
}

#[test]
fn a_file_that_was_just_uploaded_counts_whole() {
    let mut store = Store::default();
    store.split("a", 59_900, 0, &[("", 150)]);
    store.split("b", 59_900, 20_000, &[("", 200)]);
    let amount = |ends_now| {
        let options = QuantityOptions { ends_now, ..QuantityOptions::default() };
        store.sum(QuantityKind::Rate, &[0, 60_000], options).finish().total.summary.amount
    };
    assert_close([amount(true), amount(false)], [350.0, 2.0]);
}

#[test]
fn a_long_step_with_fewer_pods_does_not_wait() {
    let mut store = Store::default();
    store.pod("stays", every(15, 0, 5400), 15, 15);
    store.pod("leaves", every(15, 0, 3600), 15, 15);
    let mut found = store.ask(QuantityKind::Rate, [0, 5400], 3600, &[]);
    found.drop_unfinished_points(3_600_000, T0_MS + 5_380_000);
    assert_eq!(points(&found.total), [(0, 2.0), (3600, 1.0)]);
}

#[test]
fn the_hours_of_a_long_recording_add_up_to_its_amount() {
    let mut store = Store::default();
    store.pod("a", [1800], 4 * 3600, 14_400);
    let summary = |from, until| store.ask(QuantityKind::Rate, [from, until], 3600, &[]).total.summary;
    let hours = every(3600, 0, 6 * 3600).map(|from| summary(from, from + 3600).amount).sum();
    let whole = summary(0, 6 * 3600);
    assert_close([hours, whole.amount, (whole.per_instance * 1e3).round()], [14_400.0, 14_400.0, 1000.0]);
}

#[test]
fn the_idle_time_of_a_pod_that_works_in_bursts_is_not_filled() {
    let mut store = Store::default();
    store.pod("steady", every(10, 0, 1200), 10, 10);
    store.pod("bursts", every(10, 0, 1200).filter(|time| time % 200 < 20), 10, 100);
    assert_close([store.ask(QuantityKind::Rate, [0, 1200], 60, &[]).total.summary.mean], [2.0]);
}

#[test]
fn a_sample_label_that_a_profile_lacks_has_the_value_zero() {
    let mut store = Store::default();
    store.split("a", 0, 0, &[("x", 10), ("y", 20)]);
    store.split("a", 15_000, 0, &[("x", 10)]);
    store.split("a", 30_000, 0, &[("y", 40)]);
    let found = store.ask(QuantityKind::Level, [0, 45], 15, &["pool"]);
    assert_eq!(points(&found.total), [(0, 30.0), (15, 10.0), (30, 40.0)]);
    assert_eq!(points(&found.groups[0]), [(0, 20.0), (15, 0.0), (30, 40.0)]);
    assert_close([found.total.summary.instances, found.groups[0].summary.mean], [1.0, 20.0]);
}

#[test]
fn a_filter_on_a_sample_label_has_the_values_of_its_group() {
    let mut store = Store::default();
    for time in every(15, 0, 7200) {
        let burst = (time == 3000).then_some(("x", 4800));
        store.split("a", time * 1000, 15_000, &Vec::from_iter([("y", 10)].into_iter().chain(burst)));
        store.split("b", time * 1000, 15_000, &[("y", 10)]);
    }
    let whole = range(0, 7_200_000);
    let selector = Selector::default().and(Matcher::any_of("pool", ["x"]).unwrap());
    for (kind, mean) in [(QuantityKind::Level, 10.0), (QuantityKind::Rate, 10.0 / 15.0)] {
        let options = QuantityOptions { step_ms: Some(600_000), exemplars: true, ..QuantityOptions::default() };
        let mut sum = QuantitySum::new(kind, whole, options, MAX_BYTES);
        sum.add(whole, &store.read(whole), &selector).unwrap();
        let filtered = sum.finish().total;
        let Summary { instances, coverage, profiles, .. } = filtered.summary;
        assert_close([filtered.summary.mean, instances, coverage, profiles as f64], [mean, 1.0, 1.0, 1.0]);
        assert_eq!(points(&filtered), points(&store.ask(kind, [0, 7200], 600, &["pool"]).groups[1]));
        assert_eq!(filtered.points.iter().filter(|point| point.exemplar.is_some()).count(), 1);
    }
}

#[test]
fn processes_with_equal_labels_add_their_rates_and_their_levels() {
    let with_duration = |duration| {
        let mut store = Store::default();
        for phase in [0, 0, 1, 2, 3] {
            store.pod("", every(15, phase, 3600), duration, 30);
        }
        store
    };
    let mean = |duration, kind| with_duration(duration).ask(kind, [600, 1200], 60, &[]).total.summary.mean;
    assert_close([mean(15, QuantityKind::Rate), mean(15, QuantityKind::Level)], [10.0, 150.0]);
    assert_close([mean(0, QuantityKind::Rate)], [10.0]);
}

#[test]
fn irregular_arrival_and_a_new_interval_do_not_change_a_value() {
    let mut cpu = Store::default();
    let mut memory = Store::default();
    for at in 0..100 {
        let time_ms = at * 10_000 + at * 7919 % 3000;
        cpu.split("a", time_ms, 10_000, &[("", 10)]);
        memory.split("a", time_ms, 0, &[("", 1)]);
    }
    cpu.pod("a", every(60, 1000, 2000), 60, 60);
    memory.pod("a", every(60, 1000, 2000), 0, 1);
    let levels = points(&memory.ask(QuantityKind::Level, [0, 2000], 2, &[]).total);
    // The first snapshot of the longer interval looks like one before a gap.
    let known = every(2, 0, 2000).filter(|time| !(1012..1060).contains(time));
    assert_eq!(levels, known.map(|time| (time, 1.0)).collect::<Vec<_>>());
    let summary = cpu.ask(QuantityKind::Rate, [0, 2020], 2, &[]).total.summary;
    assert_close([summary.mean, summary.instances, summary.coverage], [1.0, 1.0, 1.0]);
}

#[test]
fn a_limit_reports_the_groups_that_it_cuts() {
    let mut store = Store::default();
    (0..2000).for_each(|pod| store.pod(&format!("pod-{pod:04}"), [0, 15], 15, 15));
    let group_by = vec!["pod".to_owned()];
    let options = QuantityOptions { step_ms: Some(15_000), group_by, limit: 10, points_limit: 3, ..Default::default() };
    let found = store.sum(QuantityKind::Rate, &[0, 30_000], options.clone()).finish();
    let rest = found.rest.unwrap();
    assert_eq!((found.groups.len(), found.total_groups), (10, 2000));
    assert_eq!(found.groups[9].labels, [("pod".to_owned(), "pod-0009".to_owned())]);
    assert_eq!([2, 3].map(|at| found.groups[at].points.len()), [2, 0]);
    assert_close([found.groups[9].summary.share, rest.summary.share, rest.summary.instances], [0.0005, 0.995, 1990.0]);
    assert_eq!(points(&rest), [(0, 1990.0), (15, 1990.0)]);

    let window = range(0, 30_000);
    let series = store.read(range(0, 30_000));
    let mut small = QuantitySum::new(QuantityKind::Rate, window, options, 100_000);
    assert_eq!(small.add(window, &series, &Selector::default()).unwrap_err().id, FaultId::MergeTooLarge);
}

#[test]
fn a_flame_graph_of_equal_pods_is_one_merge() {
    let mut store = Store::default();
    (0..4).for_each(|pod| store.pod(&pod.to_string(), every(15, pod * 4, 7200), 0, 100));
    let (shares, merges, error) = store.shares(QuantityKind::Level, [1000, 4600]);
    assert!(shares.iter().all(|share| (share - 0.25).abs() <= error), "{shares:?} ± {error}");
    assert!(merges == 1 && error < 0.005, "{merges} merges, error {error}");
}

#[test]
fn a_flame_graph_weights_pods_by_their_intervals() {
    let mut store = Store::default();
    for (pod, interval) in [("", 10), ("a.(1)|", 60), ("ax1", 10), ("b", 300)] {
        store.pod(pod, every(interval, 0, 7200), 0, 100);
    }
    for range in [[0, 3600], [1000, 1400], [1234, 1235]] {
        let (shares, _, error) = store.shares(QuantityKind::Level, range);
        assert_close([shares[0], shares[1], shares[2], shares[3]], [0.25; 4]);
        assert!(error < 0.01, "{range:?}: {error}");
    }
}

#[test]
fn a_flame_graph_has_the_part_of_a_profile_that_is_in_the_range() {
    let mut store = Store::default();
    for (pod, start) in [("a", 0), ("b", 60), ("c", 120), ("d", 180)] {
        store.pod(pod, [start], 60, 60);
    }
    let (shares, merges, error) = store.shares(QuantityKind::Rate, [50, 150]);
    assert_close([shares[0], shares[1], shares[2], error], [0.1, 0.6, 0.3, 0.0]);
    assert_eq!((shares.len(), merges), (3, 3));
    assert_eq!(store.shares(QuantityKind::Rate, [60, 120]).0, [1.0], "the profile at the end of the range is excluded");
}

#[test]
fn pods_that_change_their_intervals_one_after_the_other_keep_their_shares() {
    let mut store = Store::default();
    for (pod, change) in [("a", 600), ("b", 1800)] {
        store.pod(pod, every(15, 0, change), 15, 100);
        store.pod(pod, every(60, change, 2400), 60, 100);
    }
    let (shares, _, error) = store.shares(QuantityKind::Level, [0, 2400]);
    assert_close([shares[0], shares[1], error], [0.5, 0.5, 0.0]);
}

#[test]
fn a_flame_graph_reports_weights_that_it_cannot_apply() {
    let mut store = Store::default();
    store.pod("a", every(10, 0, 3600), 10, 100);
    store.pod("a", every(60, 5, 3600), 60, 100);
    // The first of these two processes has 6 of 7 profiles.
    let (_, _, error) = store.shares(QuantityKind::Level, [0, 3600]);
    assert!((error - (6.0 / 7.0 - 0.5)).abs() < 0.02, "{error}");
}

#[test]
fn snapshots_are_levels() {
    let kind = |id| QuantityKind::of(&ProfileType::parse(id).unwrap());
    for id in
        ["memory:inuse_space:bytes::", "goroutines:goroutine:count::", "memory:live:count::", "memory:space:bytes::"]
    {
        assert_eq!(kind(id), QuantityKind::Level, "{id}");
    }
    for id in ["memory:alloc_space:bytes:space:bytes", "process_cpu:cpu:nanoseconds::", "mutex:delay:nanoseconds::"] {
        assert_eq!(kind(id), QuantityKind::Rate, "{id}");
    }
}

/// The Go SDK rounds the start of its first upload down to a multiple of 15 s, and ends with a short one.
#[test]
fn a_restart_of_a_go_process_draws_no_spike_and_no_dip() {
    const GO: &[(&str, &str)] = &[("pyroscope_spy", "gospy"), ("__period_type__", "goroutine")];
    for (restart, next_pod) in [(77, "a"), (77, "b"), (86, "a"), (86, "b")] {
        let mut store = Store::of(GO);
        for (pod, start, stop) in [("a", 12, restart), (next_pod, restart, 180)] {
            let mut from = start / 15 * 15;
            for until in every(15, start + 15, stop).chain([stop]) {
                store.pod(pod, [until], until - from, 1000);
                from = until;
            }
        }
        let found = store.ask(QuantityKind::Level, [0, 240], 1, &[]);
        let expected = Vec::from_iter((12..180).map(|second| (second, 1000.0)));
        assert_eq!(points(&found.total), expected, "{restart} {next_pod}");
    }
}

#[test]
fn the_mean_up_to_now_has_the_processes_whose_next_snapshot_is_not_yet_due() {
    let mut store = Store::of(&[("pyroscope_spy", "gospy"), ("__period_type__", "goroutine")]);
    for (pod, first) in [("a", 15), ("b", 20), ("c", 25)] {
        store.pod(pod, every(15, first, 118), 15, 1000);
    }
    let options = QuantityOptions { ends_now: true, ..QuantityOptions::default() };
    let summary = store.sum(QuantityKind::Level, &[58_000, 118_000], options).finish().total.summary;
    assert_eq!(summary.mean.round(), 3000.0);
}

#[test]
fn a_process_that_exits_without_a_last_snapshot_holds_until_it_is_replaced() {
    let mut store = Store::of(&[("pyroscope_spy", "gospy"), ("__period_type__", "goroutine")]);
    store.pod("steady", every(15, 15, 181), 15, 1000);
    store.pod("restarted", every(15, 15, 61).chain(every(15, 87, 181)), 15, 1000);
    let found = store.ask(QuantityKind::Level, [0, 165], 15, &[]);
    assert_eq!(points(&found.total), Vec::from_iter(every(15, 0, 165).map(|second| (second, 2000.0))));
}
