//! Counts the pages and bytes that costs and advice read of a fleet.

use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::AnyRequest;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_analysis::costs::CostsRequest;
use flamestore_contract::PushedProfile;
use flamestore_model::{QueryText, Selector, TypeWanted};
use flamestore_pprof::encode::PprofWriter;
use serde_json::Value;

use crate::summaries::{
    HOUR_MS, MINUTE_MS, START_MS, assert_same, costs, maintain, profile, push, run, set_limits, set_retentions,
};
use crate::support::{TYPE, World, runtime, tenant_of};

const HOURS: i64 = 4;
const END_MS: i64 = START_MS + HOURS * HOUR_MS;
const SERVICES: u64 = 12;
/// The files of functions are then too large to be cached whole.
const OWN_FUNCTIONS: u64 = 600;

/// Only service 0 spends much time on regular expressions.
fn wide_profile(world: &World, service: u64, time_ms: i64) -> PushedProfile {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(30 * MINUTE_MS * 1_000_000);
    let main = writer.frame("main.main");
    for function in 0..OWN_FUNCTIONS {
        let leaf = writer.frame(&format!("github.com/acme/s{service}.F{function}"));
        writer.sample(&[leaf, main], &[1 + world.below(1_000_000_000) as i64], &[]);
    }
    for function in ["regexp.Compile", "regexp.(*Regexp).Match"] {
        let leaf = writer.frame(function);
        writer.sample(&[leaf, main], &[if service == 0 { 100_000_000_000 } else { 1000 }], &[]);
    }
    PushedProfile { raw: writer.finish().into(), ..profile(world, service, 0, time_ms, TYPE) }
}

async fn flushed() -> World {
    let world = World::tuned(1, Arc::default(), |_| {}).await;
    set_limits(&world, "10d");
    world.clock.advance(Duration::from_secs(8 * 3600));
    for time_ms in (START_MS..END_MS).step_by(30 * MINUTE_MS as usize) {
        push(&world, (0..SERVICES).map(|service| wide_profile(&world, service, time_ms)).collect()).await;
    }
    world.engine().flush().await.unwrap();
    world
}

async fn summarised() -> World {
    let world = flushed().await;
    world.clock.advance(Duration::from_secs(3600));
    maintain(&world).await;
    world
}

struct Counted {
    value: Value,
    pages: u64,
    bytes: u64,
}

async fn counted(world: &World, request: impl Into<AnyRequest>) -> Counted {
    let decoded_pages = || world.engine().reads().cache.decoded_pages();
    let before = decoded_pages();
    let answer = run(world, request, true).await;
    assert!(!answer.is_partial());
    Counted { value: answer.value, pages: decoded_pages() - before, bytes: answer.reads.bytes }
}

async fn cold(world: &mut World, request: impl Into<AnyRequest>) -> Counted {
    world.crash().await;
    set_limits(world, "10d");
    counted(world, request).await
}

fn advice(selector: &str) -> AdviceRequest {
    let query =
        QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::parse(selector).unwrap(), offset_ms: 0 };
    AdviceRequest::new(query, START_MS, END_MS, 10)
}

#[test]
fn both_ranges_of_a_comparison_share_their_summaries() {
    runtime().block_on(async {
        let mut world = summarised().await;
        let whole = cold(&mut world, costs("{}", START_MS, END_MS)).await;
        let marks = whole.value["Costs"]["marks"].to_string();
        assert!(marks.contains("rough-division"), "profiles of 30 minutes are long for four hours: {marks}");
        let request = CostsRequest { compare_ms: Some(HOUR_MS), ..costs("{}", START_MS + HOUR_MS, END_MS) };
        let compared = cold(&mut world, request.clone()).await;
        assert!(compared.bytes < whole.bytes * 21 / 20, "{} bytes, and {} for one range", compared.bytes, whole.bytes);
        assert_same(&compared.value, &run(&world, request, false).await.value, "a comparison");
    });
}

#[test]
fn services_that_share_pages_of_samples_are_read_together() {
    runtime().block_on(async {
        let mut world = flushed().await;
        push(&world, vec![wide_profile(&world, 3, END_MS)]).await;
        let of = |selector| CostsRequest { limit: 10_000, ..costs(selector, START_MS, END_MS + HOUR_MS) };
        let all = counted(&world, of("{}")).await;
        let one = cold(&mut world, of("{service_name=\"svc-3\"}")).await;
        assert!(all.pages < 2 * one.pages, "{} pages, and {} for one service", all.pages, one.pages);

        let own_rows = |answer: &Counted| {
            let rows = answer.value["Costs"]["rows"].as_array().unwrap().iter();
            Vec::from_iter(rows.filter(|row| row["name"].as_str().unwrap().contains("/s3.")).cloned())
        };
        assert_eq!(own_rows(&all).len() as u64, OWN_FUNCTIONS);
        assert_same(&own_rows(&all).into(), &own_rows(&one).into(), "a service in a block and a head");
    });
}

#[test]
fn advice_reads_the_names_of_its_functions_once() {
    runtime().block_on(async {
        let world = summarised().await;
        let found = counted(&world, advice("{}")).await.value;
        assert_eq!(found["Advice"]["advice"][0]["rule"], "regex-compile");
        assert_same(&found, &run(&world, advice("{}"), false).await.value, "advice");

        let without_waste = "{service_name!=\"svc-0\"}";
        let mut by_service = costs(without_waste, START_MS, END_MS);
        by_service.rows.by = "service".to_owned();
        // This fills the block cache, so that the next two requests differ only in their functions.
        counted(&world, costs(without_waste, START_MS, END_MS)).await;
        let of_services = counted(&world, by_service).await.pages;
        // Each summary has a page of libraries, ids, self values and totals. Only the first one needs the four columns of names.
        assert_eq!(counted(&world, advice(without_waste)).await.pages - of_services, HOURS as u64 * 4 + 4);
    });
}

#[test]
fn repeated_costs_read_nothing_until_their_profiles_change() {
    runtime().block_on(async {
        let world = summarised().await;
        let request = CostsRequest { compare_ms: Some(2 * HOUR_MS), ..costs("{}", START_MS + 2 * HOUR_MS, END_MS) };
        let is_cached = async |when: &str| {
            let first = counted(&world, request.clone()).await;
            assert_same(&first.value, &run(&world, request.clone(), false).await.value, when);
            let again = counted(&world, request.clone()).await;
            assert_same(&again.value, &first.value, when);
            again.pages == 0 && again.bytes == 0
        };
        assert!(is_cached("at first").await);

        push(&world, vec![wide_profile(&world, 99, START_MS)]).await;
        assert!(!is_cached("with a late profile in the earlier range").await);
        world.engine().flush().await.unwrap();
        world.clock.advance(Duration::from_secs(3600));
        maintain(&world).await;
        assert!(is_cached("with its new summary").await);

        let admin = world.compactor().admin.clone();
        admin.delete(&tenant_of(0), "{service_name=\"svc-0\"}", START_MS, END_MS).await.unwrap();
        assert!(!is_cached("with a deletion").await);
        maintain(&world).await;
        assert!(is_cached("after the deletion").await);
    });
}

#[test]
fn costs_are_cached_although_the_retention_cuts_their_earlier_range() {
    runtime().block_on(async {
        let world = summarised().await;
        set_retentions(&world, "10d", "0s");
        // It is nine hours after the start.
        let from_ms = START_MS + 10 * HOUR_MS - 10 * 24 * HOUR_MS;
        let request = CostsRequest { compare_ms: Some(2 * HOUR_MS), ..costs("{}", from_ms, END_MS) };
        let first = counted(&world, request.clone()).await;
        world.clock.advance(Duration::from_secs(5));
        let again = counted(&world, request).await;
        assert!(first.pages > 0 && again.pages == 0, "{} pages, and then {}", first.pages, again.pages);
    });
}
