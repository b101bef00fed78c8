//! Tests summaries that are divided into parts.
//!
//! `PART_SEEDS=1..100` selects other seeds.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_compactor::{CompactorConfig, Members};
use flamestore_model::{HoleCause, Missing};
use flamestore_summary::{Period, SummaryMeta, summary_folder};
use futures::TryStreamExt;

use crate::summaries::{
    HOUR_MS, INTERVAL_MS, MINUTE_MS, START_MS, assert_same, blocks_read, compare, costs, filled, maintain, profile,
    push, quantities, run, set_limits,
};
use crate::support::{TYPE, World, runtime, tenant_of};
use crate::tenant::{DAY_MS, Tenant, divided, usual};

fn by_four(config: &mut CompactorConfig) {
    usual(config);
    config.summary_part_services = 4;
}

fn joined(config: &mut CompactorConfig) {
    usual(config);
    config.summary_part_services = 0;
}

fn folder_of(key: &str) -> String {
    key.rsplit_once('/').unwrap().0.to_owned()
}

/// Returns the folders of all parts in the bucket.
async fn stored_parts(world: &World) -> BTreeSet<String> {
    let keys = crate::summaries::summary_objects(world).await;
    keys.iter().filter(|key| key.contains("/parts/")).map(|key| folder_of(key)).collect()
}

/// Returns the versions of the listed days.
async fn versions_of_days(world: &World) -> Vec<u32> {
    let index = world.compactor().admin.index(&tenant_of(0)).latest().await.unwrap().snapshot.unwrap();
    index.summaries.iter().filter(|it| it.period == Period::Day && !it.is_empty).map(|it| it.version).collect()
}

/// Returns the folders of the parts that listed summaries name, each with its first service.
async fn named_parts(world: &World) -> Vec<(String, String)> {
    let tenant = tenant_of(0);
    let index = world.compactor().admin.index(&tenant).latest().await.unwrap().snapshot.unwrap();
    let mut named = Vec::new();
    for info in index.all_summaries().filter(|info| info.is_divided()) {
        let meta = SummaryMeta::read(&world.bucket, &summary_folder(&tenant, info.period, info.ulid)).await.unwrap();
        named.extend(meta.parts.iter().map(|part| (part.folder(&tenant, info.period), part.first_service.clone())));
    }
    named
}

async fn assert_no_unused_parts(world: &World) {
    let named: BTreeSet<String> = named_parts(world).await.into_iter().map(|(folder, _)| folder).collect();
    assert_eq!(stored_parts(world).await, named);
}

#[test]
fn parts_give_the_answers_of_samples_through_late_profiles_deletions_and_kills() {
    let text = std::env::var("PART_SEEDS").unwrap_or_else(|_| "1..2".into());
    let (first, end) = text.split_once("..").expect("PART_SEEDS is a range such as 1..100");
    for seed in first.parse().unwrap()..end.parse().unwrap() {
        runtime().block_on(check_random_changes(seed));
    }
}

/// The first day is whole at first, and the second one is divided.
async fn check_random_changes(seed: u64) {
    let mut world = filled(seed).await;
    world.setup.tune = |config| {
        divided(config);
        config.plan.limits.max_bytes = 100_000;
    };
    restart(&mut world).await;
    world.clock.advance(Duration::from_secs(24 * 3600));
    maintain(&world).await;
    assert_eq!(versions_of_days(&world).await, [4, 5]);
    compare_days(&world, &format!("seed {seed}, at first")).await;

    for step in 0..4 {
        let service = world.below(4);
        let from_ms = START_MS + world.below(26 * 60) as i64 * MINUTE_MS;
        if step % 2 == 0 {
            let times = (0..20).map(|n| from_ms + n * INTERVAL_MS);
            let late = times.flat_map(|time_ms| [service, 9].map(|it| profile(&world, it, 5 + step, time_ms, TYPE)));
            push(&world, late.collect()).await;
            world.engine().flush().await.unwrap();
        } else {
            let selector = [format!("{{service_name=\"svc-{service}\",pod=\"p0\"}}"), "{team=\"t1\"}".to_owned()];
            let selector = &selector[world.below(2) as usize];
            world.compactor().admin.delete(&tenant_of(0), selector, from_ms, from_ms + 2 * HOUR_MS).await.unwrap();
        }
        for _ in 0..3 {
            world.calls_left.store(20 + world.below(300) as i64, SeqCst);
            drop(world.compactor().compact_all().await);
            restart(&mut world).await;
            world.clock.advance(Duration::from_secs(60));
            world.compactor().clean_all().await.unwrap();
        }
        compare_days(&world, &format!("seed {seed}, step {step}, after the kills")).await;
        // A change during the work on a day follows in the next run.
        for _ in 0..2 {
            maintain(&world).await;
        }
        assert_eq!(blocks_read(&world).await, 0, "seed {seed}, step {step}");
    }
    compare_days(&world, &format!("seed {seed}, in the end")).await;
    assert_no_unused_parts(&world).await;
}

async fn restart(world: &mut World) {
    world.crash().await;
    set_limits(world, "10d");
}

async fn compare_days(world: &World, when: &str) {
    compare(world, when).await;
    let request = costs("{}", START_MS, START_MS + 2 * DAY_MS);
    assert_same(&run(world, request.clone(), true).await.value, &run(world, request, false).await.value, when);
}

/// Returns the jobs and the bytes of summaries that one late profile causes.
async fn work_for_a_late_profile(services: u64) -> (u64, u64) {
    let mut tenant = Tenant::start(1, by_four).await;
    tenant.send(100..100 + services, 4..6).await;
    tenant.pass(40).await;
    let before = crate::summaries::summary_objects(&tenant.world).await;
    let metrics = tenant.world.events.compactor();
    let jobs_before = metrics.summaries_computed_total.get();
    tenant.send([105], 4..5).await;
    tenant.pass(40).await;
    tenant.assert_whole().await;
    assert_no_unused_parts(&tenant.world).await;
    assert_eq!(run(&tenant.world, costs("{}", START_MS, START_MS + DAY_MS), true).await.reads.blocks, 0);
    let mut objects: Vec<_> = tenant.world.bucket.list("tenant-0/summaries").try_collect().await.unwrap();
    objects.retain(|object| !before.contains(&object.key));
    (metrics.summaries_computed_total.get() - jobs_before, objects.iter().map(|object| object.bytes).sum())
}

#[test]
fn a_late_profile_costs_the_same_with_ten_times_the_services() {
    runtime().block_on(async {
        let (few_jobs, few_bytes) = work_for_a_late_profile(8).await;
        let (many_jobs, many_bytes) = work_for_a_late_profile(80).await;
        println!("{few_jobs} and {many_jobs} jobs, {few_bytes} and {many_bytes} bytes");
        assert_eq!(few_jobs, many_jobs);
        assert!(many_bytes * 2 <= few_bytes * 3, "{few_bytes} and {many_bytes} bytes");
    });
}

#[test]
fn a_tenant_that_fits_into_one_part_has_whole_summaries() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(2, by_four).await;
        tenant.send(0..6, 4..6).await;
        tenant.pass(40).await;
        let index = tenant.index().await;
        assert!(index.summaries.iter().all(|info| info.version == 4) && index.summary_drafts.is_empty());
        assert_eq!(stored_parts(&tenant.world).await, BTreeSet::new());
    });
}

#[test]
fn summaries_are_divided_only_when_no_member_runs_0_7() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(11, divided).await;
        *tenant.world.setup.members.lock() = Members::WithOld;
        tenant.send(0..3, 4..5).await;
        tenant.pass(40).await;
        assert_eq!(stored_parts(&tenant.world).await, BTreeSet::new());
        let index = tenant.world.compactor().admin.index(&tenant_of(0));
        index.list_flushed(&[], |root| root.enter_writer("other", 1, None)).await.unwrap();
        for members in [Members::Alone, Members::Unknown] {
            *tenant.world.setup.members.lock() = members;
            tenant.send([1], 4..5).await;
            tenant.pass(40).await;
            assert_eq!(stored_parts(&tenant.world).await, BTreeSet::new(), "{members:?}");
        }
        *tenant.world.setup.members.lock() = Members::Current;
        tenant.pass(40).await;
        assert_eq!(versions_of_days(&tenant.world).await, [5]);
        tenant.assert_whole().await;
    });
}

#[test]
fn a_query_for_one_service_reads_only_its_parts() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(3, divided).await;
        tenant.send(0..3, 4..6).await;
        tenant.expire().await;
        for (folder, _) in named_parts(&tenant.world).await.iter().filter(|(_, service)| service != "svc-1") {
            tenant.damage(&format!("{folder}/meta.json")).await;
        }
        tenant.restart().await;
        // A range with the tenant's first hour also looks for the first profile of any service.
        let range = [START_MS + 5 * HOUR_MS, START_MS + DAY_MS];
        let answer =
            run(&tenant.world, quantities(TYPE, "{service_name=\"svc-1\"}", range, Default::default()), true).await;
        assert!(answer.value["Quantities"]["total"]["summary"]["profiles"] == 2 && !answer.is_partial());
        let of_pod = quantities(TYPE, "{service_name=\"svc-1\",pod=\"p7\"}", range, Default::default());
        assert!(!run(&tenant.world, of_pod, true).await.is_partial());
        assert_eq!(*tenant.world.events.corrupt.lock(), [""; 0]);
        assert!(tenant.found("{}").await.1.lacks_data());
    });
}

#[test]
fn a_rebuilt_index_finds_the_parts_that_several_summaries_have_written() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(4, divided).await;
        tenant.send(0..3, 4..6).await;
        tenant.pass(40).await;
        tenant.send([1], 4..6).await;
        tenant.expire().await;
        for key in tenant.keys("index").await {
            tenant.world.bucket.delete(&key).await.unwrap();
        }
        tenant.restart().await;
        for _ in 0..3 {
            tenant.pass(600).await;
        }
        tenant.assert_whole().await;
        assert_no_unused_parts(&tenant.world).await;
    });
}

#[test]
fn the_parts_of_a_lost_summary_wait_for_its_return_also_after_an_earlier_deletion() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(5, divided).await;
        tenant.send(0..3, 4..6).await;
        tenant.expire().await;
        tenant.delete("{service_name=~\"svc-2\"}", 0..24).await;
        tenant.sent.remove("svc-2");
        tenant.pass(40).await;
        let mut backup = Vec::new();
        for key in tenant.keys("summaries").await.into_iter().filter(|key| !key.contains("/parts/")) {
            backup.push((tenant.world.bucket.get(&key).await.unwrap(), key.clone()));
            tenant.world.bucket.delete(&key).await.unwrap();
        }
        tenant.restart().await;
        for _ in 0..2 {
            tenant.pass(600).await;
        }
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        for (bytes, key) in backup {
            tenant.world.bucket.put(&key, bytes).await.unwrap();
        }
        tenant.pass(61).await;
        tenant.assert_whole().await;
    });
}

#[test]
fn a_deletion_reaches_every_part_and_writes_no_other() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(6, divided).await;
        tenant.send(1..5, 4..6).await;
        tenant.expire().await;
        let before = named_parts(&tenant.world).await;
        tenant.delete("{service_name=~\"svc-.*\",team=\"t1\"}", 0..24).await;
        for service in ["svc-1", "svc-3"] {
            tenant.sent.remove(service);
        }
        for _ in 0..2 {
            tenant.pass(40).await;
        }
        tenant.assert_whole().await;
        let others = before.into_iter().filter(|(_, service)| tenant.sent.contains_key(service));
        assert_eq!(stored_parts(&tenant.world).await, others.map(|(folder, _)| folder).collect());
        let admin = tenant.world.compactor().admin.clone();
        assert_eq!(serde_json::to_value(admin.deletions(&tenant_of(0)).await.unwrap()[0].state).unwrap(), "done");

        admin.remove_tenant(&tenant_of(0)).await.unwrap();
        maintain(&tenant.world).await;
        assert_eq!(tenant.keys("summaries").await, [""; 0]);
    });
}

#[test]
fn a_deletion_reaches_the_parts_of_a_damaged_summary() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(12, divided).await;
        tenant.send(0..3, 4..5).await;
        tenant.expire().await;
        let mut named = named_parts(&tenant.world).await;
        named.retain(|(folder, _)| folder.contains("/hour/"));
        let keys = tenant.keys("summaries/hour").await;
        tenant.damage(keys.iter().find(|key| !key.contains("/parts/")).unwrap()).await;
        tenant.restart().await;
        tenant.delete("{service_name=\"svc-1\"}", 0..24).await;
        for _ in 0..3 {
            tenant.pass(40).await;
        }
        let others = named.into_iter().filter(|(_, service)| service != "svc-1").map(|(folder, _)| folder);
        assert_eq!(stored_parts(&tenant.world).await, others.collect());
    });
}

#[test]
fn a_rebuilt_index_finds_the_other_parts_beside_a_damaged_one() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(13, divided).await;
        tenant.send(0..3, 4..5).await;
        tenant.expire().await;
        for (folder, _) in named_parts(&tenant.world).await.iter().filter(|(_, service)| service == "svc-1") {
            tenant.damage(&format!("{folder}/meta.json")).await;
        }
        tenant.world.damage_index(0, usize::MAX).await;
        tenant.restart().await;
        for _ in 0..3 {
            tenant.pass(61).await;
        }
        assert_eq!(tenant.found("{service_name=\"svc-2\"}").await.0["svc-2"], 2);
        assert!(tenant.found("{service_name=\"svc-1\"}").await.1.lacks_data());
    });
}

#[test]
fn parts_expire_with_their_summaries() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(7, divided).await;
        tenant.send(0..3, 4..6).await;
        tenant.expire().await;
        for _ in 0..2 {
            tenant.pass(101 * 24 * 60).await;
        }
        assert_eq!(tenant.keys("summaries").await, [""; 0]);
    });
}

#[test]
fn a_damaged_part_of_an_hour_is_written_again_when_its_day_needs_it() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(8, divided).await;
        tenant.send(0..3, 4..12).await;
        tenant.pass(40).await;
        let named = named_parts(&tenant.world).await;
        let (folder, _) = named.iter().find(|(folder, service)| folder.contains("hour") && service == "svc-1").unwrap();
        tenant.damage(&format!("{folder}/functions.parquet")).await;
        tenant.restart().await;
        tenant.send([1], 10..11).await;
        tenant.pass(40).await;
        maintain(&tenant.world).await;
        assert!(!stored_parts(&tenant.world).await.contains(folder));
        tenant.expire().await;
        tenant.assert_whole().await;
    });
}

#[test]
fn parts_are_joined_for_a_rollback_also_if_they_are_the_only_copy() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(9, divided).await;
        tenant.send(0..3, 4..6).await;
        tenant.expire().await;
        let request = costs("{}", START_MS, START_MS + DAY_MS);
        let before = run(&tenant.world, request.clone(), true).await.value;
        assert_eq!(versions_of_days(&tenant.world).await, [5]);
        tenant.world.setup.tune = joined;
        tenant.restart().await;
        maintain(&tenant.world).await;
        assert!(tenant.index().await.summaries.iter().all(|info| info.version == 4));
        assert_eq!(stored_parts(&tenant.world).await, BTreeSet::new());
        assert_same(&run(&tenant.world, request, true).await.value, &before, "after the join");
        tenant.assert_whole().await;
    });
}

#[test]
fn a_join_loses_only_the_damaged_part_and_leaves_a_hole() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(10, divided).await;
        tenant.send(0..3, 4..5).await;
        tenant.expire().await;
        for (folder, _) in named_parts(&tenant.world).await.iter().filter(|(_, service)| service == "svc-1") {
            tenant.damage(&format!("{folder}/meta.json")).await;
        }
        tenant.world.setup.tune = joined;
        tenant.restart().await;
        maintain(&tenant.world).await;
        tenant.sent.remove("svc-1");
        assert_eq!(tenant.found("{}").await, (tenant.sent.clone(), Missing::History.into()));
        assert!(tenant.index().await.holes.iter().any(|hole| hole.cause == HoleCause::Lost));
    });
}
