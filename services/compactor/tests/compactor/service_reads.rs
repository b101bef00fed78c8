//! Checks when the queries for one service read summaries.

use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::quantities::{QuantitiesRequest, WeightedTree, WeightedTreeRequest};
use flamestore_contract::PushedProfile;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions};
use flamestore_flamegraph::series::SeriesOptions;
use flamestore_model::{
    FrameFilter, FramePatterns, LabelQuery, Labels, LabelsWanted, Select, Selector, StoredSeries, TimeRange,
};
use flamestore_pprof::encode::PprofWriter;

use crate::summaries::{
    HOUR_MS, MINUTE_MS, START_MS, cpu_of, filled, maintain, profile, push, quantities, run, series, set_limits,
};
use crate::summary_reads::blocks_read;
use crate::support::{TYPE, World, runtime};

const LARGE: &str = "{service_name=\"large\"}";
const END_MS: i64 = START_MS + 7 * HOUR_MS;

/// One block has the service `large` with 1,000 series, and `svc-2` with one.
async fn large_and_small() -> World {
    let world = World::tuned(1, Arc::default(), |_| {}).await;
    set_limits(&world, "10d");
    world.clock.advance(Duration::from_secs(9 * 3600));
    let series = Vec::from_iter((0..1000).map(|span| {
        let labels = [("__profile_type__", TYPE), ("service_name", "large"), ("span_name", &span.to_string())];
        StoredSeries { labels: Labels::from_pairs(labels), group: 0, column: 0 }
    }));
    for time_ms in (START_MS..END_MS).step_by(2 * MINUTE_MS as usize) {
        let mut large = profile(&world, 0, 0, time_ms, TYPE);
        large.series.clone_from(&series);
        push(&world, vec![large, profile(&world, 2, 0, time_ms, TYPE)]).await;
    }
    world.engine().flush().await.unwrap();
    world.clock.advance(Duration::from_secs(3600));
    maintain(&world).await;
    world
}

#[test]
fn the_size_of_a_service_chooses_between_summaries_and_blocks() {
    runtime().block_on(async {
        let world = large_and_small().await;
        let range = [START_MS + HOUR_MS, START_MS + 5 * HOUR_MS];
        let options = QuantityOptions { step_ms: Some(10 * MINUTE_MS), ..QuantityOptions::default() };
        for (selector, is_large) in [
            (LARGE, true),
            ("{service_name=~\"large|none\"}", true),
            ("{service_name=\"svc-2\"}", false),
            ("{service_name=~\"svc-2|none\"}", false),
        ] {
            let blocks = blocks_read(&world, quantities(TYPE, selector, range, options.clone())).await;
            assert_eq!(blocks == 0, is_large, "{selector}");
        }
        let all = [START_MS - HOUR_MS, END_MS + HOUR_MS];
        assert_eq!(blocks_read(&world, series(LARGE, all, 600.0, SeriesOptions::default())).await, 0);
        let select = cpu_of(LARGE).over(TimeRange::from_millis(range[0], range[1])).select;
        assert_eq!(
            blocks_read(&world, LabelQuery { select, wanted: LabelsWanted::Of(vec!["service_name".into()]) }).await,
            0
        );
    });
}

#[test]
fn a_graph_has_the_same_weights_from_summaries_as_from_profiles() {
    runtime().block_on(async {
        let world = filled(15).await;
        let range = Some(TimeRange::from_millis(START_MS + HOUR_MS, START_MS + 24 * HOUR_MS));
        let graph = async |selector: String| {
            let mut answer = run(&world, WeightedTreeRequest { wanted: cpu_of(&selector), range }, true).await;
            serde_json::from_value::<WeightedTree>(answer.value["WeightedTree"].take()).unwrap()
        };
        // One pod of `svc-0` has gaps.
        for service in ["svc-0", "svc-2"] {
            let whole = graph(format!("{{service_name={service:?}}}")).await;
            let of_pods = graph(format!("{{service_name={service:?},pod=~\"p.+\"}}")).await;
            assert_eq!(whole.tree.total(), of_pods.tree.total(), "{service}");
            assert!((whole.quantity.scale / of_pods.quantity.scale - 1.0).abs() < 1e-6, "{service}");
        }
    });
}

fn history(selector: &str, function: &str, step_hours: i64) -> QuantitiesRequest {
    let options =
        QuantityOptions { step_ms: Some(step_hours * HOUR_MS), group_by: vec!["zone".into()], ..Default::default() };
    let mut request = quantities(TYPE, selector, [START_MS, START_MS + 24 * HOUR_MS], options);
    let patterns = FramePatterns { include: vec![function.to_owned()], ..FramePatterns::default() };
    request.wanted.stacks.frames = FrameFilter::new(patterns).unwrap();
    request
}

#[test]
fn the_history_of_a_function_in_long_steps_needs_no_block() {
    runtime().block_on(async {
        let world = filled(12).await;
        for request in [history("{service_name=\"svc-1\"}", "runtime.gc", 24), history("{}", "main.run", 6)] {
            let fast = run(&world, request.clone(), true).await;
            assert_eq!(fast.reads.blocks, 0);
            let [fast, slow] = [fast, run(&world, request, false).await]
                .map(|mut answer| serde_json::from_value::<Quantities>(answer.value["Quantities"].take()).unwrap());
            assert!(fast.is_estimate && !slow.is_estimate);
            assert!(slow.groups.len() >= 2 && fast.groups.len() == slow.groups.len());
            for slow in &slow.groups {
                let fast = fast.groups.iter().find(|group| group.labels == slow.labels).unwrap();
                assert_eq!((fast.summary.sum, fast.summary.profiles), (slow.summary.sum, slow.summary.profiles));
                assert_eq!(fast.points.len(), slow.points.len());
                for (fast, slow) in fast.points.iter().zip(&slow.points) {
                    // The profiles at the ends of a step count whole.
                    assert!((fast.value / slow.value - 1.0).abs() < 5e-3, "{fast:?} and {slow:?}");
                    assert!((fast.instances - slow.instances).abs() < 1e-6, "{fast:?} and {slow:?}");
                }
            }
        }
    });
}

#[test]
fn the_history_of_a_function_reads_samples_where_summaries_cannot_tell_it() {
    runtime().block_on(async {
        let world = filled(13).await;
        let mut unaligned = history("{}", "runtime.gc", 6);
        unaligned.start_ms += MINUTE_MS;
        let namesakes = history("{}", "github.com/acme/db.Get", 24);
        let with_long_profiles = history("{}", "runtime.gc", 1);
        for request in [unaligned, namesakes, with_long_profiles, history("{}", "main.absent", 24)] {
            assert!(blocks_read(&world, request).await > 0);
        }
    });
}

async fn push_and_summarise(world: &World, late: Vec<PushedProfile>) {
    push(world, late).await;
    world.engine().flush().await.unwrap();
    world.clock.advance(Duration::from_secs(6 * 3600));
    maintain(world).await;
}

#[test]
fn summaries_divide_a_job_that_runs_across_midnight_as_samples_do() {
    runtime().block_on(async {
        let world = filled(14).await;
        let starts = [START_MS + HOUR_MS, START_MS + 24 * HOUR_MS - MINUTE_MS];
        push_and_summarise(&world, starts.map(|start_ms| profile(&world, 9, 0, start_ms, TYPE)).into()).await;
        let mut request = history("{}", "main.run", 24);
        request.options.group_by = vec!["service_name".into()];
        let fast = run(&world, request.clone(), true).await;
        assert_eq!(fast.reads.blocks, 0);
        let [fast, slow] = [fast, run(&world, request, false).await].map(|mut answer| {
            let groups = serde_json::from_value::<Quantities>(answer.value["Quantities"].take()).unwrap().groups;
            groups.iter().find(|group| group.labels[0].1 == "svc-9").unwrap().summary.amount
        });
        assert!((fast / slow - 1.0).abs() < 1e-6, "{fast} and {slow}");
    });
}

#[test]
fn work_at_the_border_of_summaries_and_samples_counts_once() {
    runtime().block_on(async {
        let world = filled(15).await;
        let start_ms = START_MS + 24 * HOUR_MS - 1000;
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        writer.time_nanos(start_ms * 1_000_000);
        writer.duration_nanos(15_000_000_000);
        let nightly = writer.frame("main.nightly");
        writer.sample(&[nightly], &[10_000_000_000], &[]);
        let mut pushed = profile(&world, 2, 5, start_ms, TYPE);
        pushed.raw = writer.finish().into();
        push_and_summarise(&world, vec![pushed]).await;

        let past_midnight =
            |function| QuantitiesRequest { end_ms: start_ms + 30 * MINUTE_MS, ..history("{}", function, 24) };
        let mut rare = run(&world, past_midnight("main.nightly"), true).await;
        assert_eq!(rare.value["Quantities"]["is_estimate"], false);
        let total = serde_json::from_value::<Quantities>(rare.value["Quantities"].take()).unwrap().total;
        assert!((total.summary.amount / 1e10 - 1.0).abs() < 1e-6, "{total:?}");
        let steady = run(&world, past_midnight("main.run"), true).await;
        assert_eq!(steady.value["Quantities"]["is_estimate"], true);
        assert!(steady.reads.blocks < rare.reads.blocks, "steady work needs only the blocks at the border");
    });
}

#[test]
fn a_list_of_services_has_those_that_only_a_later_hour_has_or_matches() {
    runtime().block_on(async {
        let world = filled(16).await;
        let jobs = [(8, 3), (9, 7)].map(|(service, hour)| profile(&world, service, 0, START_MS + hour * HOUR_MS, TYPE));
        push_and_summarise(&world, jobs.into()).await;
        let range = TimeRange::from_millis(START_MS + HOUR_MS, START_MS + 12 * HOUR_MS);
        for (selector, late) in [("{}", "svc-8"), ("{team=\"t1\"}", "svc-9"), ("{version=\"v2\"}", "svc-1")] {
            for names in [&["service_name"][..], &["service_name", "__profile_type__"]] {
                let select = Select { selector: Selector::parse(selector).unwrap(), ..Select::everything(range) };
                let wanted = LabelsWanted::Of(names.iter().map(|name| (*name).to_owned()).collect());
                let query = LabelQuery { select, wanted };
                assert!(run(&world, query.clone(), true).await.value.to_string().contains(late), "{selector}");
                assert_eq!(blocks_read(&world, query).await, 0, "{selector}");
            }
        }
    });
}
