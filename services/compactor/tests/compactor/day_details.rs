//! Compares the minutes and trees of days with samples, and the hours of their functions with the summaries of hours.

use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::AnyRequest;
use flamestore_analysis::lines::LinesRequest;
use flamestore_analysis::quantities::QuantitiesRequest;
use flamestore_analysis::series::SeriesRequest;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_contract::PushedProfile;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::SeriesOptions;
use flamestore_index::{Index, Snapshot};
use flamestore_model::{FrameFilter, FramePatterns, TimeRange};
use serde_json::Value;

use crate::summaries::{
    HOUR_MS, MEMORY, MINUTE_MS, START_MS, assert_same, cpu_of, maintain, profile, push, quantities, run, set_limits,
    summary_objects,
};
use crate::summary_reads::blocks_read;
use crate::support::{TYPE, World, runtime, tenant_of};

const DAY_MS: i64 = 24 * HOUR_MS;
/// The profiles begin in the evening, and end in the next morning.
const FIRST_MS: i64 = START_MS + 17 * HOUR_MS;
const LAST_MS: i64 = START_MS + 30 * HOUR_MS;

/// The first pod sends at whole minutes. The others have jitter, miss some profiles, and pause for an hour.
fn profiles_of_pod(world: &World, service: u64, pod: u64) -> Vec<PushedProfile> {
    let mut profiles = Vec::new();
    let pause_ms = FIRST_MS + world.below(10 * HOUR_MS as u64) as i64;
    for time_ms in (FIRST_MS + pod as i64 * 7_001..LAST_MS).step_by(2 * MINUTE_MS as usize) {
        let is_missed = world.below(30) == 0 || (pause_ms..pause_ms + HOUR_MS).contains(&time_ms);
        if pod > 0 && is_missed {
            continue;
        }
        let time_nanos = time_ms * 1_000_000 + if pod > 0 { world.below(3_000_000) as i64 } else { 0 };
        profiles
            .extend([TYPE, MEMORY].map(|it| PushedProfile { time_nanos, ..profile(world, service, pod, time_ms, it) }));
    }
    profiles
}

async fn filled(seed: u64) -> World {
    let world =
        World::tuned(seed, Arc::default(), |config| config.compaction_interval = Duration::from_secs(1800)).await;
    set_limits(&world, "10d");
    world.clock.advance(Duration::from_secs(31 * 3600));
    for (service, pod) in [(0, 0), (0, 1), (1, 0), (1, 1), (2, 1), (2, 2)] {
        push(&world, profiles_of_pod(&world, service, pod)).await;
    }
    world.engine().flush().await.unwrap();
    world.clock.advance(Duration::from_secs(45 * 3600));
    maintain(&world).await;
    world
}

/// `is_whole` asks for a range that begins and ends far from all profiles.
fn random_request(world: &World, is_whole: bool) -> AnyRequest {
    let pick = |items: &[&'static str]| items[world.below(items.len() as u64) as usize];
    let (is_series, profile_type) = (world.below(2) == 0, pick(&[TYPE, MEMORY]));
    // Rates have amounts only for whole minutes.
    let needs_minutes = !is_series && profile_type == TYPE;
    let grid_ms = if needs_minutes { MINUTE_MS } else { [1, 1, 1000, MINUTE_MS][world.below(4) as usize] };
    let on_grid = |time_ms: i64| time_ms / grid_ms * grid_ms;
    let within = |length_ms: i64| world.below(length_ms as u64) as i64;
    let range = match is_whole {
        true => [START_MS - DAY_MS + within(HOUR_MS), START_MS + 2 * DAY_MS + 3 * HOUR_MS + within(HOUR_MS)],
        false => [FIRST_MS + within(3 * HOUR_MS), LAST_MS - within(3 * HOUR_MS)],
    };
    let [start_ms, end_ms] = range.map(on_grid);
    let steps_ms =
        [MINUTE_MS, 20 * MINUTE_MS, 2 * HOUR_MS, MINUTE_MS + within(5 * MINUTE_MS), MINUTE_MS + within(DAY_MS)];
    let step_ms = on_grid(steps_ms[world.below(5) as usize]);
    let selector = pick(&["{}", "{}", "{team=\"t1\"}", "{zone=\"z1\"}", "{version=~\"v[45]\"}"]);
    let group_by = vec![pick(&["service_name", "team", "version", "absent"]).to_owned()];
    let options = QuantityOptions { step_ms: Some(step_ms), group_by: group_by.clone(), ..QuantityOptions::default() };
    let request = quantities(profile_type, selector, [start_ms, end_ms], options);
    if !is_series {
        return request.into();
    }
    let options = SeriesOptions { group_by, ..SeriesOptions::default() };
    SeriesRequest { wanted: request.wanted, start_ms, end_ms, step_seconds: (step_ms as f64 + 0.5) / 1e3, options }
        .into()
}

fn random_graph(world: &World, is_whole: bool) -> MergeRequest {
    let first_ms = if is_whole { START_MS - DAY_MS } else { FIRST_MS };
    let start_ms = first_ms + world.below(3 * HOUR_MS as u64) as i64;
    // One service belongs to two teams, so a part of it needs samples.
    let several = if is_whole { "{service_name=~\"svc-[12]\"}" } else { "{team=\"t1\"}" };
    let selector = ["{}", several, "{service_name=\"svc-1\"}"][world.below(3) as usize];
    let profile_type = [TYPE, MEMORY][world.below(2) as usize];
    let wanted = quantities(profile_type, selector, [0; 2], QuantityOptions::default()).wanted;
    MergeRequest {
        max_nodes: Some(100_000),
        max_functions: Some(1000),
        origins: world.below(2) == 0,
        with_files: world.below(2) == 0,
        ..MergeRequest::new(wanted, start_ms, START_MS + 4 * DAY_MS)
    }
}

/// The order of the numbers of a graph matters.
async fn blocks_of_graph(world: &World, request: MergeRequest) -> u64 {
    let (fast, slow) = (run(world, request.clone(), true).await, run(world, request.clone(), false).await);
    assert_eq!(fast.value, slow.value, "{request:?}");
    fast.reads.blocks
}

/// Returns a request for the history of a function in steps that divide its days. The second one reads the summaries of hours,
/// because it has a condition on a label.
fn random_histories(world: &World) -> [QuantitiesRequest; 2] {
    let step_ms = (4 + world.below(30) as i64) * HOUR_MS;
    // Each end is outside of the profiles, or among them.
    let start_ms = [START_MS, START_MS + DAY_MS][world.below(2) as usize] - (1 + world.below(6) as i64) * HOUR_MS;
    let end_ms = [LAST_MS - 2 * HOUR_MS, START_MS + 3 * DAY_MS][world.below(2) as usize];
    let profile_type = [TYPE, MEMORY][world.below(2) as usize];
    let function = ["runtime.gc", "main.run"][world.below(2) as usize];
    ["{}", "{absent=\"\"}"].map(|selector| {
        let group_by = vec!["service_name".to_owned()];
        let options = QuantityOptions { step_ms: Some(step_ms), group_by, ..QuantityOptions::default() };
        let mut request = quantities(profile_type, selector, [start_ms, end_ms], options);
        let patterns = FramePatterns { include: vec![function.to_owned()], ..FramePatterns::default() };
        request.wanted.stacks.frames = FrameFilter::new(patterns).unwrap();
        request
    })
}

/// Leaves out the deviations. Those of nearly equal points magnify the rounding of stored amounts.
async fn history(world: &World, request: QuantitiesRequest) -> Value {
    let mut answer = run(world, request, true).await.value["Quantities"].take();
    answer["total"]["summary"]["deviation"].take();
    for group in answer["groups"].as_array_mut().unwrap() {
        group["summary"]["deviation"].take();
    }
    answer
}

/// Checks the points of a gauge whose range begins and ends among profiles. Returns the number of blocks that were read.
async fn blocks_of_points(world: &World) -> u64 {
    let within = |length_ms: i64| world.below(length_ms as u64) as i64;
    let options = QuantityOptions {
        step_ms: Some(MINUTE_MS + within(2 * HOUR_MS)),
        group_by: vec![["service_name", "version"][world.below(2) as usize].to_owned()],
        only_points: true,
        ..QuantityOptions::default()
    };
    let request = quantities(MEMORY, "{}", [FIRST_MS + within(7 * HOUR_MS), LAST_MS - within(3 * HOUR_MS)], options);
    let points = |answer: &Value| {
        let groups = answer["Quantities"]["groups"].as_array().unwrap().iter();
        let with_points = groups.filter(|group| !group["points"].as_array().unwrap().is_empty());
        Value::from_iter(with_points.map(|group| (group["labels"].to_string(), group["points"].clone())))
    };
    let fast = run(world, request.clone(), true).await;
    let slow = run(world, request.clone(), false).await;
    assert_same(&points(&fast.value), &points(&slow.value), &format!("{request:?}"));
    fast.reads.blocks
}

/// Checks random requests against samples. Returns the number of blocks that those for whole days have read.
async fn compare(world: &World, count: usize) -> u64 {
    let mut blocks = 0;
    for _ in 0..count {
        blocks += blocks_read(world, random_request(world, true)).await;
        blocks_read(world, random_request(world, false)).await;
        blocks += blocks_of_points(world).await;
        blocks += blocks_of_graph(world, random_graph(world, true)).await;
        blocks_of_graph(world, random_graph(world, false)).await;
        let [of_days, of_hours] = random_histories(world);
        let asked = format!("{of_days:?}");
        assert_same(&history(world, of_days).await, &history(world, of_hours).await, &asked);
    }
    blocks
}

/// Version 0.6 does not know that a day has minutes, and drops the mark from the index.
async fn forget_details_of_first_day(world: &World) {
    let index = Index::new(world.bucket.clone(), tenant_of(0), world.clock.clone());
    let base = index.view(4).await.unwrap().snapshot;
    let forget = |snapshot: &mut Snapshot| {
        snapshot.summaries.iter_mut().find(|summary| summary.is_detailed).unwrap().is_detailed = false;
        Ok(())
    };
    index.edit(&base, forget).await.unwrap();
}

fn check_a_history(seed: u64, count: usize) {
    runtime().block_on(async {
        let mut world = filled(seed).await;
        assert_eq!(compare(&world, 3 * count).await, 0);

        let late_ms = FIRST_MS + world.below(10 * HOUR_MS as u64) as i64;
        let late =
            (0..20).flat_map(|n| [TYPE, MEMORY].map(|it| profile(&world, 1, 5, late_ms + n * 2 * MINUTE_MS, it)));
        push(&world, late.collect()).await;
        world.engine().flush().await.unwrap();
        assert!(compare(&world, count).await > 0);
        maintain(&world).await;
        assert_eq!(compare(&world, count).await, 0);

        let from_ms = FIRST_MS + world.below(10 * HOUR_MS as u64) as i64;
        let selector = "{service_name=\"svc-0\",pod=\"p1\"}";
        world.compactor().admin.delete(&tenant_of(0), selector, from_ms, from_ms + HOUR_MS).await.unwrap();
        compare(&world, count).await;
        maintain(&world).await;
        assert_eq!(compare(&world, count).await, 0);

        forget_details_of_first_day(&world).await;
        world.crash().await;
        set_limits(&world, "10d");
        assert!(compare(&world, count).await > 0);
        maintain(&world).await;
        assert_eq!(compare(&world, count).await, 0);
    });
}

#[test]
#[ignore = "long: takes half a minute"]
fn steps_and_graphs_are_exact_through_late_profiles_deletions_and_days_without_details() {
    check_a_history(1, 6);
}

#[test]
#[ignore = "long: repeats a test with other seeds"]
fn steps_and_graphs_are_exact_in_other_histories() {
    (2..8).for_each(|seed| check_a_history(seed, 12));
}

#[test]
fn the_history_of_a_function_needs_no_summary_of_an_hour() {
    runtime().block_on(async {
        let mut world = filled(10).await;
        let [mut request, _] = random_histories(&world);
        request.start_ms = FIRST_MS + 2 * HOUR_MS;
        request.end_ms = LAST_MS - 2 * HOUR_MS;
        request.options.step_ms = Some(4 * HOUR_MS);
        let whole = run(&world, request.clone(), true).await.value;
        for key in summary_objects(&world).await.iter().filter(|key| key.contains("/hour/")) {
            world.bucket.put(key, "damaged".into()).await.unwrap();
        }
        world.crash().await;
        set_limits(&world, "10d");
        let answer = run(&world, request, true).await;
        assert_eq!((answer.value, answer.reads.blocks), (whole, 0));
    });
}

#[test]
fn damaged_details_change_no_answer() {
    runtime().block_on(async {
        let mut world = filled(8).await;
        let is_detail = |key: &&String| ["/minutes", "/tree", "/function_hours"].iter().any(|file| key.contains(file));
        for key in summary_objects(&world).await.iter().filter(is_detail) {
            world.bucket.put(key, "damaged".into()).await.unwrap();
        }
        world.crash().await;
        set_limits(&world, "10d");
        assert!(compare(&world, 4).await > 0);
    });
}

#[test]
fn the_builds_of_lines_are_the_same_from_summaries_and_samples() {
    runtime().block_on(async {
        let world = crate::summaries::filled(9).await;
        for (from_ms, function) in [(START_MS, "runtime.gc"), (START_MS + 1_234_567, "github.com/acme/db.Get[int]")] {
            let range = Some(TimeRange::from_millis(from_ms, START_MS + 27 * HOUR_MS));
            let request =
                LinesRequest { wanted: cpu_of("{}"), range, function: function.to_owned(), only_largest: false };
            let report = run(&world, request.clone(), true).await.value;
            assert_eq!(report["Lines"]["omittedBuilds"], 1, "{report}");
            blocks_read(&world, request).await;
        }
    });
}
