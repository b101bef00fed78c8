//! Compares series, timelines and heatmaps with recorded responses.

use flamestore_flamegraph::heatmap::{
    HeatmapOptions, HeatmapSum, Observation, Observations, ObservedSeries, ValueRange, heatmap,
};
use flamestore_flamegraph::series::{
    Aggregation, Grid, MAX_POINT_ANNOTATIONS, Series, SeriesOptions, SeriesPoint, SeriesSum, select_series,
};
use flamestore_flamegraph::timeline::{Timeline, render_step_seconds};
use flamestore_model::{Annotation, Labels, Note, Point, ProfileId, SeriesPoints};

use crate::build::strings;

const T0: i64 = 1_763_697_600_000;

fn series(labels: &[(&str, &str)], points: &[(i64, i64)]) -> SeriesPoints {
    let point = |(ms, total): &(i64, i64)| Point {
        time_nanos: (T0 + ms) * 1_000_000,
        duration_nanos: 0,
        total: *total,
        profile_id: ProfileId::v7((T0 + ms) as u64, 1),
    };
    SeriesPoints {
        labels: Labels::from_pairs(labels.iter().copied()),
        points: points.iter().map(point).collect(),
        notes: Vec::new(),
    }
}

fn two_hosts() -> Vec<SeriesPoints> {
    vec![series(&[("host", "h1")], &[(30_000, 110), (61_000, 10)]), series(&[("host", "h2")], &[(60_000, 64)])]
}

fn grid(from: i64, to: i64, step_ms: i64) -> Grid {
    Grid { start_ms: T0 + from, end_ms: T0 + to, step_ms }
}

fn points(series: &Series) -> Vec<(i64, f64)> {
    series.points.iter().map(|p| (p.time_ms - T0, p.value)).collect()
}

fn by(names: &[&str]) -> SeriesOptions {
    SeriesOptions { group_by: strings(names), ..SeriesOptions::default() }
}

fn pairs(labels: &[(&str, &str)]) -> Vec<(String, String)> {
    labels.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect()
}

#[test]
fn a_profile_counts_at_the_next_point() {
    let answer = |step| select_series(&two_hosts(), grid(0, 120_000, step), &by(&[]));
    assert_eq!(points(&answer(30_000)[0]), [(30_000, 110.0), (60_000, 64.0), (90_000, 10.0)]);
    assert_eq!(points(&answer(50_000)[0]), [(50_000, 110.0), (100_000, 74.0)]);
    assert!(answer(30_000)[0].labels.is_empty());
    assert!(select_series(&[], grid(0, 120_000, 30_000), &by(&[])).is_empty());
}

#[test]
fn series_are_sorted_by_total_and_have_the_requested_labels() {
    let answer = select_series(&two_hosts(), grid(0, 120_000, 30_000), &by(&["host", "nope"]));
    let labels: Vec<_> = answer.iter().map(|s| s.labels.clone()).collect();
    assert_eq!(labels, [pairs(&[("host", "h1")]), pairs(&[("host", "h2")])]);
    let top = SeriesOptions { limit: 1, ..by(&["host"]) };
    assert_eq!(select_series(&two_hosts(), grid(0, 120_000, 30_000), &top).len(), 1);

    let two = [series(&[("a", "1"), ("b", "2")], &[(0, 5)]), series(&[("b", "1"), ("a", "1")], &[(0, 5)])];
    let answer = select_series(&two, grid(0, 0, 1000), &by(&["b", "a"]));
    let labels: Vec<_> = answer.iter().map(|s| s.labels.clone()).collect();
    assert_eq!(labels, [pairs(&[("b", "1"), ("a", "1")]), pairs(&[("b", "2"), ("a", "1")])]);
}

/// Computes the series from the points in `read_range`, because a query reads only these.
fn select_in_range(all: &SeriesPoints, grid: Grid) -> Vec<(i64, f64)> {
    let mut read = all.clone();
    read.points.retain(|p| grid.read_range().contains(p.time_nanos));
    select_series(&[read], grid, &by(&[])).first().map(points).unwrap_or_default()
}

#[test]
fn the_total_of_a_range_does_not_depend_on_the_step() {
    // One profile every 5 s, starting at 0.
    let many: Vec<(i64, i64)> = (0..100).map(|i| (i * 5_000, 1 + i)).collect();
    let all = series(&[], &many);
    for (from, to) in [(1, 60_000), (20_000, 34_123), (7_001, 7_002), (12_345, 371_234), (20_000, 20_000)] {
        for step in [1, 7, 1000, 15_000, 60_000, 300_000] {
            let grid = grid(from, to, step);
            if grid.start_ms % step == 0 && grid.end_ms % step == 0 {
                continue;
            }
            let expected: i64 = many.iter().filter(|(at, _)| (from..=to).contains(at)).map(|(_, v)| v).sum();
            let found = select_in_range(&all, grid);
            assert_eq!(found.iter().map(|(_, v)| v).sum::<f64>(), expected as f64, "{from} to {to} by {step}");
            assert!(found.iter().all(|(at, _)| (from..=to).contains(at)), "{found:?}");
        }
    }
    // The last step is incomplete.
    assert_eq!(select_in_range(&all, grid(1, 70_000, 60_000)), [(60_001, 90.0), (70_000, 29.0)]);
}

#[test]
fn ranges_on_the_same_grid_have_equal_points() {
    let many: Vec<(i64, i64)> = (0..100).map(|i| (i * 5_000, 1 + i)).collect();
    let all = series(&[], &many);
    let whole = select_in_range(&all, grid(0, 240_000, 15_000));
    for start in (0..240_000).step_by(15_000) {
        let later: Vec<_> = whole.iter().copied().filter(|(at, _)| *at >= start).collect();
        assert_eq!(select_in_range(&all, grid(start, 240_000, 15_000)), later, "from {start}");
    }
}

#[test]
fn step_boundaries_are_exact_to_the_nanosecond() {
    let grid = grid(0, 60_000, 15_000);
    let point = |after_nanos: i64| grid.point_of((T0 + 15_000) * 1_000_000 + after_nanos) - T0;
    assert_eq!((point(-1), point(0), point(1), point(999_999)), (15_000, 15_000, 30_000, 30_000));
    let read = grid.read_range();
    let step_before = (T0 - 15_000) * 1_000_000;
    assert!(!read.contains(step_before) && read.contains(step_before + 1));
}

#[test]
fn averages_are_per_profile() {
    let options = SeriesOptions { aggregation: Aggregation::Average, ..by(&[]) };
    assert_eq!(points(&select_series(&two_hosts(), grid(0, 120_000, 100_000), &options)[0]), [(100_000, 184.0 / 3.0)]);
}

#[test]
fn the_exemplar_is_the_profile_with_the_largest_total() {
    // One profile is split into two series by a sample label. Another profile is larger than each part, but smaller
    // than their sum.
    let id = [("__profile_type__", "t"), ("__name__", "n"), ("__service_name__", "s"), ("service_name", "s")];
    let with = |extra: &[(&'static str, &'static str)]| [&id[..], extra].concat();
    let mut parts = [
        series(&with(&[("step", "a")]), &[(10_000, 6)]),
        series(&with(&[("step", "b"), ("pod", "p")]), &[(10_000, 5), (20_000, 9)]),
    ];
    parts[1].points[0].profile_id = parts[0].points[0].profile_id;
    let options = SeriesOptions { exemplars: true, ..by(&["service_name"]) };
    let answer = select_series(&parts, grid(0, 60_000, 60_000), &options);
    let exemplar = answer[0].points[0].exemplar.as_ref().unwrap();
    assert_eq!((exemplar.value, exemplar.time_ms), (11, T0 + 10_000));
    assert_eq!(exemplar.profile_id, parts[0].points[0].profile_id);
    assert_eq!(exemplar.labels, pairs(&[("__profile_type__", "t"), ("__service_name__", "s"), ("__name__", "n")]));
    // If grouped by the sample label, the parts are separate.
    let options = SeriesOptions { exemplars: true, ..by(&["step"]) };
    let values: Vec<i64> = select_series(&parts, grid(0, 60_000, 60_000), &options)
        .iter()
        .map(|s| s.points[0].exemplar.as_ref().unwrap().value)
        .collect();
    assert_eq!(values, [9, 6]);
}

fn observed(series: &[SeriesPoints]) -> Observations {
    Observations::Profiles(series.to_vec())
}

#[test]
fn heatmaps_match_recorded_responses() {
    let map = heatmap(&observed(&two_hosts()), grid(0, 120_000, 60_000), &HeatmapOptions::default());
    assert_eq!(map.y_min, (0..20).map(|i| 10 + 5 * i).collect::<Vec<i64>>());
    let cells: Vec<(i64, Vec<usize>)> =
        map.series[0].slots.iter().map(|s| (s.time_ms - T0, (0..20).filter(|i| s.counts[*i] > 0).collect())).collect();
    assert_eq!(cells, [(60_000, vec![10, 19]), (120_000, vec![0])]);
    assert!(heatmap(&observed(&[]), grid(0, 1, 1), &HeatmapOptions::default()).series.is_empty());
}

#[test]
fn heatmaps_of_spans_count_each_span() {
    let span = |span_id, value| Observation {
        time_nanos: T0 * 1_000_000,
        value,
        profile_id: ProfileId::default(),
        span_id,
        trace_id: 0,
    };
    let labels = Labels::from_pairs([("service_name", "s")]);
    let series = ObservedSeries::new(labels, vec![span(1, 7), span(2, 1), span(2, 2)]);
    let all = Observations::Spans(vec![series]);
    let options = HeatmapOptions { exemplars: true, ..HeatmapOptions::default() };
    let map = heatmap(&all, grid(0, 60_000, 30_000), &options);
    assert_eq!(map.y_min, [3, 3, 3, 3, 3, 4, 4, 4, 4, 4, 5, 5, 5, 5, 5, 6, 6, 6, 6, 6]);
    let slot = &map.series[0].slots[0];
    assert_eq!((slot.counts[4], slot.counts[19]), (1, 1));
    let spans: Vec<_> = slot.exemplars.iter().map(|e| (e.span_id, e.value)).collect();
    assert_eq!(spans, [(2, 3), (1, 7)]);
}

#[test]
fn heatmaps_and_exemplars_do_not_depend_on_the_division_into_parts() {
    // These are so many profiles that they are also divided into windows.
    let hosts = ["h1", "h2"].map(|host| {
        let points: Vec<(i64, i64)> = (0..20_000).map(|i| (i * 6, i * i % 1713)).collect();
        series(&[("host", host)], &points)
    });
    let grid = grid(0, 120_000, 30_000);
    let options = HeatmapOptions { exemplars: true, group_by: vec!["host".into()], limit: 0 };
    let whole = heatmap(&observed(&hosts), grid, &options);
    let of_series = SeriesOptions { exemplars: true, ..by(&["host"]) };
    let whole_series = select_series(&hosts, grid, &of_series);
    assert_eq!(whole.series.iter().flat_map(|s| &s.slots).flat_map(|slot| slot.counts).sum::<u32>(), 40_000);
    for parts in [3, 20] {
        let part = |n: usize| -> Vec<SeriesPoints> {
            let some = |s: &SeriesPoints| s.points.iter().copied().skip(n).step_by(parts).collect();
            hosts.iter().map(|s| SeriesPoints { points: some(s), ..s.clone() }).collect()
        };
        let values = (0..parts).filter_map(|n| ValueRange::of(&observed(&part(n)), grid, &options));
        let mut sum = HeatmapSum::new(grid, options.clone(), values.reduce(ValueRange::span).unwrap());
        let mut series = SeriesSum::new(grid, of_series.clone());
        // The order of the parts does not matter.
        for n in (0..parts).rev() {
            sum.add(&observed(&part(n)));
            series.add(&part(n));
        }
        assert_eq!(sum.finish(), whole, "{parts} parts");
        assert_eq!(series.finish(), whole_series, "{parts} parts");
    }
}

#[test]
fn equal_values_are_in_the_last_bucket() {
    let map = heatmap(&observed(&[series(&[], &[(0, 5)])]), grid(0, 60_000, 60_000), &HeatmapOptions::default());
    assert_eq!(map.y_min, [5; 20]);
    assert_eq!(map.series[0].slots[0].counts[19], 1);
}

#[test]
fn timeline_steps_are_round_numbers() {
    let step = |seconds: i64| render_step_seconds(T0, T0 + seconds * 1000);
    for (range, rounded) in [
        (60, 15),
        (1500 * 15, 15),
        (1500 * 20, 20),
        (1500 * 40, 30),
        (1500 * 60, 60),
        (1500 * 300, 300),
        (1500 * 3600, 3600),
        (1500 * 86_400, 43_200),
        (1500 * 86_400 * 30, 30 * 86_400),
        (1500 * 86_400 * 400, 365 * 86_400),
    ] {
        assert_eq!(step(range), rounded, "a range of {range} s");
    }
    assert_eq!(render_step_seconds(5, 0), 15);
}

#[test]
fn timelines_are_zero_where_there_is_no_data() {
    let points = [(105_000, 10.0), (120_000, 20.0), (240_000, 1.0)].map(|(ms, v)| (T0 + ms, v));
    let line = Timeline::of(points, T0, T0 + 240_000, 15);
    assert_eq!((line.start_seconds, line.step_seconds, line.samples.len()), (T0 / 1000, 15, 17));
    assert_eq!((line.samples[7], line.samples[8], line.samples[16]), (10, 20, 1));
    assert_eq!(line.samples.iter().sum::<u64>(), 31);
    assert_eq!(Timeline::of([], T0, T0 + 240_000, 15).samples, [0; 16]);
    // Both ends are rounded down, unless there is data in the incomplete last step.
    let line = Timeline::of([], T0 + 14_000, T0 + 44_000, 15);
    assert_eq!((line.start_seconds, line.samples.len()), (T0 / 1000, 2));
    let line = Timeline::of([(T0 + 45_000, 7.0)], T0 + 14_000, T0 + 44_000, 15);
    assert_eq!(line.samples, [0, 0, 0, 7]);
    assert!(Timeline::of([], i64::MIN, i64::MAX, 1).samples.len() <= 50_000);
}

#[test]
fn a_point_has_the_distinct_annotations_of_its_profiles_up_to_a_limit() {
    let note = |ms: i64, key: &str, n: usize| Note {
        time_nanos: (T0 + ms) * 1_000_000,
        annotation: Annotation::new(key, format!("{n:03}")),
    };
    let mut one = series(&[("host", "h1")], &[(30_000, 1), (31_000, 1), (90_000, 1)]);
    one.notes = vec![note(30_000, "sampled", 1), note(31_000, "sampled", 1), note(31_000, "throttled", 2)];
    let mut two = series(&[("host", "h2")], &[(45_000, 1)]);
    two.notes = vec![note(45_000, "sampled", 0)];
    let messages = |found: &Series| -> Vec<Vec<String>> {
        let texts = |p: &SeriesPoint| p.annotations.iter().map(|a| format!("{} {}", a.key, a.value)).collect();
        found.points.iter().map(texts).collect()
    };
    let all = [one.clone(), two];
    let merged = select_series(&all, grid(0, 120_000, 60_000), &by(&[]));
    assert_eq!(messages(&merged[0]), [vec!["sampled 000", "sampled 001", "throttled 002"], vec![]]);
    let by_host = select_series(&all, grid(0, 120_000, 60_000), &by(&["host"]));
    assert_eq!(messages(&by_host[0]), [vec!["sampled 001", "throttled 002"], vec![]]);
    assert_eq!(messages(&by_host[1]), [["sampled 000"]]);

    // If there are too many annotations, the same ones are kept regardless of their order.
    one.notes = (0..2 * MAX_POINT_ANNOTATIONS).map(|n| note(30_000, "sampled", n)).collect();
    let first = select_series(std::slice::from_ref(&one), grid(0, 60_000, 60_000), &by(&[]));
    one.notes.reverse();
    assert_eq!(select_series(&[one], grid(0, 60_000, 60_000), &by(&[])), first);
    let kept = &first[0].points[0].annotations;
    assert_eq!((kept.len(), &*kept[MAX_POINT_ANNOTATIONS - 1].value), (MAX_POINT_ANNOTATIONS, "031"));
}
