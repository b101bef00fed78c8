//! Tests the summaries of five minutes, which large tenants have for their last two hours.

use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::costs::CostsRequest;
use flamestore_contract::{Answer, PushedProfile};
use flamestore_pprof::encode::PprofWriter;
use serde_json::Value;

use crate::summaries::{
    MEMORY, MINUTE_MS, START_MS, assert_same, costs, maintain, profile, push, run, set_limits, summary_objects,
};
use crate::support::{TYPE, World, runtime, tenant_of};

fn at(minute: i64) -> i64 {
    START_MS + minute * MINUTE_MS
}

/// The services have sent for 20 minutes, and 6 more have passed.
async fn fleet(services: u64) -> World {
    let world = World::tuned(5, Arc::default(), |_| {}).await;
    world.clock.advance(Duration::from_secs(26 * 60));
    let mut profiles = Vec::new();
    for service in 0..services {
        profiles.extend([0, 2, 5, 7, 10, 12, 15, 17].map(|minute| profile(&world, service, 0, at(minute), TYPE)));
        profiles.push(profile(&world, service, 0, at(1), MEMORY));
    }
    push(&world, profiles).await;
    world.engine().flush().await.unwrap();
    maintain(&world).await;
    world
}

async fn recent_summaries(world: &World) -> usize {
    summary_objects(world)
        .await
        .iter()
        .filter(|key| key.contains("/5m/") && !key.contains("/parts/") && key.ends_with("meta.json"))
        .count()
}

async fn checked(world: &World, request: CostsRequest) -> Answer<Value> {
    let answer = run(world, request.clone(), true).await;
    assert_same(&answer.value, &run(world, request.clone(), false).await.value, &format!("{request:?}"));
    answer
}

#[test]
fn the_functions_of_recent_minutes_need_no_stacks() {
    runtime().block_on(async {
        assert_eq!(recent_summaries(&fleet(3).await).await, 0);
        let world = fleet(101).await;
        assert_eq!(recent_summaries(&world).await, 4);
        let blocks = checked(&world, costs("{}", at(5), at(20))).await.reads.blocks;
        assert!(blocks < 10, "{blocks} reads of the block: only the load of the services is in it");

        // The stacks of so few profiles are read even if the client would accept an estimate.
        let cut = checked(&world, CostsRequest { may_estimate: true, ..costs("{}", at(2), at(15)) }).await;
        assert!(cut.reads.blocks > 101, "{} reads of the block, for 101 services", cut.reads.blocks);
        assert!(cut.value["Costs"].get("estimatedShare").is_none());
    });
}

#[test]
fn late_and_deleted_profiles_count_as_they_should_and_old_summaries_go() {
    runtime().block_on(async {
        let world = fleet(101).await;
        push(&world, vec![profile(&world, 7, 1, at(6), TYPE), profile(&world, 500, 0, at(11), TYPE)]).await;
        checked(&world, costs("{}", at(0), at(20))).await;
        world.engine().flush().await.unwrap();
        maintain(&world).await;
        checked(&world, costs("{}", at(0), at(20))).await;

        let admin = world.compactor().admin.clone();
        admin.delete(&tenant_of(0), "{service_name=\"svc-3\"}", at(0), at(9)).await.unwrap();
        checked(&world, costs("{}", at(0), at(20))).await;
        let before = summary_objects(&world).await;
        maintain(&world).await;
        assert!(summary_objects(&world).await.iter().all(|key| !before.contains(key)));
        checked(&world, costs("{}", at(0), at(20))).await;

        for _ in 0..2 {
            world.clock.advance(Duration::from_secs(3 * 3600));
            maintain(&world).await;
        }
        assert_eq!(recent_summaries(&world).await, 0);
    });
}

/// Ten minutes in one function. The callers only make the symbols large.
fn busy(world: &World, service: u64, minute: i64, function: &str, seconds: i64, callers: usize) -> PushedProfile {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.time_nanos(at(minute) * 1_000_000);
    writer.duration_nanos(10 * MINUTE_MS * 1_000_000);
    let names = [function.to_owned()].into_iter().chain((0..callers).map(|n| format!("{n}{}", "x".repeat(50_000))));
    let frames: Vec<_> = names.map(|name| writer.frame(&name)).collect();
    writer.sample(&frames, &[seconds * 1_000_000_000], &[]);
    PushedProfile { raw: writer.finish().into(), ..profile(world, service, 0, at(minute), TYPE) }
}

#[test]
fn ends_that_would_take_long_are_estimated_and_marked_if_the_client_allows_it() {
    runtime().block_on(async {
        let world = World::tuned(5, Arc::default(), |_| {}).await;
        set_limits(&world, "10d");
        world.clock.advance(Duration::from_secs(6 * 3600));
        let first_hour = (0..101).flat_map(|service| (0..6).map(move |n| (service, n * 10)));
        push(&world, first_hour.map(|(service, minute)| busy(&world, service, minute, "work", 600, 0)).collect()).await;
        world.engine().flush().await.unwrap();
        maintain(&world).await;
        for service in 0..101 {
            let spin = busy(&world, service, 80, "spin", if service < 32 { 1200 } else { 600 }, 0);
            let series = profile(&world, service, 0, at(80), MEMORY).series;
            push(&world, vec![spin, PushedProfile { series, ..busy(&world, service, 80, "large", 1, 2) }]).await;
        }

        let request = CostsRequest { may_estimate: true, limit: 2, ..costs("{}", at(30), at(90)) };
        let report = run(&world, request, true).await.value["Costs"].take();
        let amount = |cores: &Value| (cores.as_f64().unwrap() * report["seconds"].as_f64().unwrap()).round() as i64;
        let work = 101 * 1800;
        let read = 32 * 1200;
        let skipped = 69 * 600;
        assert_eq!(amount(&report["total"]), work + read + skipped);
        let rows =
            report["rows"].as_array().unwrap().iter().map(|row| (row["name"].as_str().unwrap(), amount(&row["self"])));
        assert_eq!(Vec::from_iter(rows), [("work", work + skipped), ("spin", read)]);
        let share = (work + skipped) as f64 / (work + read + skipped) as f64;
        assert!((report["estimatedShare"].as_f64().unwrap() - share).abs() < 1e-9, "{share}");
    });
}

#[test]
fn a_job_that_crosses_the_end_of_an_hour_counts_once() {
    runtime().block_on(async {
        let world = World::tuned(5, Arc::default(), |_| {}).await;
        set_limits(&world, "10d");
        world.clock.advance(Duration::from_secs(6 * 3600));
        let runs = [(55, "first"), (115, "second"), (175, "third")];
        push(&world, runs.map(|(minute, function)| busy(&world, 0, minute, function, 600, 0)).into()).await;
        world.engine().flush().await.unwrap();
        maintain(&world).await;
        let answer = checked(&world, costs("{}", at(0), at(240))).await;
        let report = &answer.value["Costs"];
        let seconds = |row: &Value| (row["self"].as_f64().unwrap() * report["seconds"].as_f64().unwrap()).round();
        assert_eq!(Vec::from_iter(report["rows"].as_array().unwrap().iter().map(seconds)), [600.0; 3]);
    });
}
