//! Tests that heatmaps and exemplars of many profiles need little memory beside the profiles.
//!
//! This is a separate binary, because the allocator counts the memory of the whole process.

use flamestore_flamegraph::heatmap::{HeatmapOptions, Observations, heatmap};
use flamestore_flamegraph::series::{Grid, SeriesOptions, select_series};
use flamestore_model::{Labels, Point, ProfileId, SeriesPoints};
use peak_alloc::PeakAlloc;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

const PROFILES: usize = 200_000;

#[test]
fn profiles_are_grouped_in_small_parts() {
    let point = |i: usize| Point {
        time_nanos: i as i64 * 1_000_000,
        duration_nanos: 0,
        total: i as i64 % 1713,
        profile_id: ProfileId::v7(0, (i as u128) << 50 | 7),
    };
    let labels = Labels::from_pairs([("service_name", "s")]);
    let series = vec![SeriesPoints { labels, points: (0..PROFILES).map(point).collect(), notes: Vec::new() }];
    let max_bytes = size_of_val(&*series[0].points);
    let grid = Grid { start_ms: 0, end_ms: PROFILES as i64, step_ms: 10_000 };
    let before = ALLOCATOR.current_usage();

    ALLOCATOR.reset_peak_usage();
    let found = select_series(&series, grid, &SeriesOptions { exemplars: true, ..SeriesOptions::default() });
    assert!(found[0].points.iter().all(|point| point.exemplar.is_some()));
    let peak = ALLOCATOR.peak_usage() - before;
    assert!(peak < max_bytes, "series: {peak} bytes for {max_bytes} bytes of profiles");

    let observations = Observations::Profiles(series);
    ALLOCATOR.reset_peak_usage();
    let found = heatmap(&observations, grid, &HeatmapOptions { exemplars: true, ..HeatmapOptions::default() });
    assert_eq!(found.series.len(), 1);
    let peak = ALLOCATOR.peak_usage() - before;
    assert!(peak < max_bytes, "heatmap: {peak} bytes for {max_bytes} bytes of profiles");
}
