//! Counts the blocks that queries read although summaries exist.

use std::time::Duration;

use flamestore_analysis::AnyRequest;
use flamestore_analysis::costs::{CostsRequest, RowChoice};
use flamestore_analysis::quantities::WeightedTreeRequest;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_flamegraph::series::SeriesOptions;
use flamestore_limits::Limits;
use flamestore_model::{LabelQuery, LabelsWanted, Select, TimeRange};
use serde_json::{Value, json};

use crate::summaries::{
    HOUR_MS, MINUTE_MS, START_MS, assert_same, costs, cpu_of, filled, maintain, profile, push, quantities, run, series,
    set_limits, summary_objects,
};
use crate::support::{TYPE, World, runtime, tenant_of};

/// It has all profiles, and the time around them on which summaries depend.
const AROUND_ALL: [i64; 2] = [START_MS - 24 * HOUR_MS, START_MS + 48 * HOUR_MS];
const DAY: [i64; 2] = [START_MS, START_MS + 24 * HOUR_MS];

/// Checks the answer against that of samples, and returns the number of blocks that it has read.
pub(crate) async fn blocks_read(world: &World, request: impl Into<AnyRequest>) -> u64 {
    let request = request.into();
    let answer = run(world, request.clone(), true).await;
    assert_same(&answer.value, &run(world, request.clone(), false).await.value, &format!("{request:?}"));
    answer.reads.blocks
}

fn by(label: &str) -> SeriesOptions {
    SeriesOptions { group_by: vec![label.to_owned()], ..SeriesOptions::default() }
}

fn costs_by(label: &str, selector: &str) -> CostsRequest {
    let rows = RowChoice { by: label.to_owned(), function: None, library: None, file: None };
    CostsRequest { rows, ..costs(selector, DAY[0], DAY[1]) }
}

#[test]
fn time_series_and_labels_with_few_values_need_no_block() {
    runtime().block_on(async {
        let world = filled(6).await;
        // The range of a series includes its end, and a range that ends on its grid would begin a step earlier.
        let range = [AROUND_ALL[0], START_MS + 24 * HOUR_MS - 1];
        for (step_seconds, label) in [(60.0, "service_name"), (7200.0, "version"), (600.0, "team")] {
            let whole = blocks_read(&world, series("{}", range, step_seconds, by(label))).await;
            assert!(whole <= 1, "{whole} blocks for steps of {step_seconds} s; only the last millisecond needs one");
        }
        for selector in ["{team=\"t1\"}", "{zone=\"z1\", version=~\"v[12]\"}", "{team=~\"t.\"}"] {
            let options =
                QuantityOptions { step_ms: Some(HOUR_MS), group_by: vec!["team".into()], ..Default::default() };
            assert_eq!(blocks_read(&world, quantities(TYPE, selector, DAY, options)).await, 0, "{selector}");
            assert_eq!(blocks_read(&world, costs_by("function", selector)).await, 0, "{selector}");
        }
        assert_eq!(blocks_read(&world, costs_by("version", "{}")).await, 0);
    });
}

#[test]
fn late_profiles_of_most_services_cause_one_read_of_the_blocks() {
    runtime().block_on(async {
        let world = filled(6).await;
        let late = (0..3).map(|service| profile(&world, service, 0, START_MS + 5 * HOUR_MS + 1, TYPE));
        push(&world, late.collect()).await;
        world.engine().flush().await.unwrap();
        let request = |selector| quantities(TYPE, selector, DAY, QuantityOptions::default());
        let of_one = blocks_read(&world, request("{service_name=\"svc-0\"}")).await;
        assert!(of_one > 0);
        assert_eq!(blocks_read(&world, request("{}")).await, of_one);
    });
}

#[test]
fn lists_of_values_name_the_pods_and_rule_out_services() {
    runtime().block_on(async {
        let world = filled(7).await;
        world.clock.advance(Duration::from_secs(86_400));
        maintain(&world).await;
        let range = TimeRange::from_millis(AROUND_ALL[0], AROUND_ALL[1] + 2 * HOUR_MS);
        let pods = LabelQuery { select: Select::everything(range), wanted: LabelsWanted::Of(vec!["pod".into()]) };
        assert_eq!(blocks_read(&world, pods).await, 0);
        assert_eq!(
            blocks_read(&world, LabelQuery { select: Select::everything(range), wanted: LabelsWanted::Names }).await,
            0
        );
        let absent = WeightedTreeRequest { wanted: cpu_of("{pod=\"p7\"}"), range: Some(range) };
        assert_eq!(blocks_read(&world, absent.clone()).await, 0);
        assert!(run(&world, absent, false).await.reads.blocks > 0);
    });
}

fn first_point_ms(answer: &Value) -> i64 {
    answer["Series"][0]["points"][0]["time_ms"].as_i64().unwrap()
}

#[test]
fn a_tenant_can_align_long_steps() {
    runtime().block_on(async {
        let world = filled(8).await;
        let start_ms = START_MS + 90 * MINUTE_MS + 1234;
        let first_point = async |step_seconds| {
            let request = series("{}", [start_ms, DAY[1]], step_seconds, by("service_name"));
            first_point_ms(&run(&world, request, true).await.value) - START_MS
        };
        assert_eq!(first_point(600.0).await, 100 * MINUTE_MS + 1234);

        let mut limits = Limits::default();
        limits.set("align_series_steps", &json!(true)).unwrap();
        world.compactor().admin.parts.overrides.replace([(tenant_of(0), limits)]);
        assert_eq!(first_point(600.0).await % MINUTE_MS, 0);
        assert_eq!(first_point(7200.0).await % HOUR_MS, 0);
        assert_eq!(first_point(120.0).await % MINUTE_MS, 1234);
    });
}

#[test]
fn damaged_groups_change_no_answer() {
    runtime().block_on(async {
        let mut world = filled(9).await;
        for key in summary_objects(&world).await.iter().filter(|key| key.ends_with("group_load.parquet")) {
            world.bucket.put(key, "damaged".into()).await.unwrap();
        }
        world.crash().await;
        set_limits(&world, "10d");
        assert!(blocks_read(&world, costs_by("function", "{zone=\"z1\"}")).await > 0);
        assert_eq!(blocks_read(&world, costs_by("function", "{}")).await, 0);
    });
}

#[test]
fn the_largest_functions_get_their_names_and_earlier_costs() {
    runtime().block_on(async {
        let world = filled(10).await;
        let mut all = costs("{}", START_MS + 12 * HOUR_MS, DAY[1]);
        all.compare_ms = Some(12 * HOUR_MS);
        for sorts_by_total in [false, true] {
            all.sorts_by_total = sorts_by_total;
            let rows = run(&world, all.clone(), false).await.value["Costs"]["rows"].clone();
            assert_eq!(rows.as_array().unwrap().len(), 7);
            // With a limit of 1 or 2, candidates are dropped and come back.
            for limit in 1..4 {
                let largest = run(&world, CostsRequest { limit, ..all.clone() }, true).await;
                assert_eq!(largest.reads.blocks, 0);
                let expected = json!(rows.as_array().unwrap()[..limit]);
                assert_same(&largest.value["Costs"]["rows"], &expected, "a row of rows of the largest");
            }
        }
    });
}

#[test]
fn tied_functions_are_the_same_from_summaries_and_samples() {
    runtime().block_on(async {
        let world = filled(11).await;
        // All functions have only earlier costs, so they are tied at 0.
        let mut stopped = costs("{}", START_MS + 48 * HOUR_MS, START_MS + 60 * HOUR_MS);
        stopped.compare_ms = Some(48 * HOUR_MS);
        world.clock.advance(Duration::from_secs(48 * 3600));
        for limit in 1..4 {
            let request = CostsRequest { limit, ..stopped.clone() };
            assert_eq!(
                run(&world, request.clone(), true).await.value["Costs"]["rows"].as_array().unwrap().len(),
                limit
            );
            blocks_read(&world, request).await;
        }
    });
}
