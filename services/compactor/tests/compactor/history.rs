//! Tests summaries as the only copy of old days: each answer is right, or is marked for a true reason.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::Duration;

use flamestore_analysis::regressions::{DeploysRequest, RegressionRequest, Subject};
use flamestore_analysis::stacktraces::{MergeForm, MergeRequest};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_index::Index;
use flamestore_model::{HoleCause, LabelQuery, LabelsWanted, Missing, ProfileType, Select, TimeRange};
use flamestore_objstore::BucketOperation;
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::StreamExt;
use object_store::path::Path;

use crate::same::live;
use crate::summaries::{HOUR_MS, MINUTE_MS, START_MS, maintain, profile, push, quantities, run};
use crate::support::{TYPE, compactor, runtime, tenant_of};
use crate::tenant::{DAY_MS, Tenant, usual};

#[test]
fn retention_waits_for_the_summaries_and_answers_are_marked_meanwhile() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(1, usual).await;
        tenant.send(0..2, 0..6).await;
        tenant.keep("1h");
        tenant.world.compactor().clean_all().await.unwrap();
        assert_ne!(live(&tenant.world, 0).await, []);
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        tenant.expire().await;
        tenant.assert_whole().await;
    });
}

#[test]
fn deploys_are_listed_where_only_summaries_remain() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(3, usual).await;
        tenant.send([1], 0..6).await;
        tenant.expire().await;
        let request = RegressionRequest::everything(START_MS, START_MS + 6 * HOUR_MS);
        let subject = Subject::new("svc-1", ProfileType::parse(TYPE).unwrap());
        let answer = run(&tenant.world, DeploysRequest { request, subject, further: Vec::new() }, true).await;
        let deploy = &answer.value["Deploys"][0];
        assert_eq!((&deploy["previousVersion"], &deploy["version"]), (&"v0".into(), &"v1".into()), "{deploy}");
        assert_eq!(deploy["timeMs"], START_MS + 4 * HOUR_MS + 40 * MINUTE_MS);
    });
}

#[test]
fn profiles_that_arrive_expired_mark_the_answers_for_their_service_at_once() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(9, usual).await;
        tenant.keep("1h");
        tenant.send([0], 2..4).await;
        tenant.assert_lacks("svc-0").await;
        tenant.expire().await;
        tenant.assert_whole().await;
    });
}

#[test]
fn a_damaged_summary_that_the_index_has_lost_leaves_a_hole() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(10, usual).await;
        tenant.send([0], 2..4).await;
        tenant.expire().await;
        let keys = tenant.keys("summaries/hour").await;
        tenant.damage(keys.iter().find(|key| key.ends_with("meta.json")).unwrap()).await;
        tenant.world.damage_index(0, usize::MAX).await;
        tenant.restart().await;
        tenant.pass(61).await;
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
    });
}

#[test]
fn answers_of_a_rebuilt_index_are_partial_until_a_cleanup_has_listed_the_summaries() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(13, usual).await;
        tenant.send([0], 2..4).await;
        tenant.expire().await;
        let index = Index::new(tenant.world.bucket.clone(), tenant_of(0), tenant.world.clock.clone());
        let next = format!("tenant-0/index/{:020}.json.zst", tenant.index().await.seq + 1);
        tenant.world.bucket.put(&next, "?".into()).await.unwrap();
        index.edit(&index.view(4).await.unwrap().snapshot, |_| Ok(())).await.unwrap();
        tenant.restart().await;
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        // A querier reads only the root.
        assert_eq!(index.latest_root().await.unwrap().unwrap().holes().len(), 1);

        tenant.world.compactor().clean_all().await.unwrap();
        tenant.assert_whole().await;
        assert_eq!(index.latest_root().await.unwrap().unwrap().holes(), []);
    });
}

#[test]
fn a_size_limit_does_not_wait_and_leaves_a_hole() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(2, |config| config.admin.max_tenant_bytes = Some(1)).await;
        tenant.send([0], 0..2).await;
        tenant.send([1], 3..4).await;
        for _ in 0..2 {
            tenant.world.compactor().clean_all().await.unwrap();
        }
        let holes = tenant.index().await.holes;
        assert!(holes.len() >= 2 && holes.iter().all(|hole| hole.cause == HoleCause::Unsummarised), "{holes:?}");
        // The hole names its services. The loss for space does not.
        let both = [Missing::History, Missing::DeletedForSpace].into_iter().collect();
        assert_eq!(tenant.found("{service_name=\"svc-0\"}").await.1, both);
        assert_eq!(tenant.found("{service_name=\"svc-2\"}").await.1, Missing::DeletedForSpace.into());
    });
}

#[test]
fn a_damaged_block_costs_only_its_service() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(3, usual).await;
        tenant.send([0], 2..3).await;
        tenant.damage(&live(&tenant.world, 0).await[0].key("profiles.parquet")).await;
        tenant.send(1..3, 0..6).await;
        tenant.restart().await;
        tenant.pass(40).await;
        maintain(&tenant.world).await;
        tenant.assert_lacks("svc-0").await;
        tenant.expire().await;
        tenant.assert_lacks("svc-0").await;
    });
}

#[test]
fn late_profiles_are_seen_after_a_longer_retention() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(4, usual).await;
        tenant.send([0], 4..8).await;
        tenant.expire().await;
        tenant.keep("30d");
        // More services than a summary can name as changed.
        tenant.send(1..70, 5..6).await;
        tenant.send([70], 0..2).await;
        tenant.pass(40).await;
        tenant.send([1], 5..7).await;
        tenant.pass(40).await;
        tenant.assert_whole().await;
        let wanted = quantities(TYPE, "{service_name=~\"svc-1|svc-70\"}", [0; 2], QuantityOptions::default()).wanted;
        let start_ms = START_MS;
        let end_ms = START_MS + DAY_MS;
        let graph = MergeRequest {
            wanted,
            start_ms,
            end_ms,
            offset_ms: 0,
            max_nodes: None,
            form: MergeForm::Flamegraph,
            max_functions: None,
            origins: false,
            with_files: false,
            groups: None,
            go_pgo: None,
        };
        assert!(!run(&tenant.world, graph, true).await.is_partial(), "all profiles of these services exist");

        // These may be copies of profiles that the summary has.
        tenant.send([0], 6..7).await;
        tenant.pass(40).await;
        tenant.assert_lacks("svc-0").await;
    });
}

#[test]
fn blocks_that_return_after_a_wrong_clock_do_not_displace_the_history_of_their_hours() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(11, usual).await;
        tenant.send([0], 2..4).await;
        tenant.expire().await;
        tenant.keep("30d");
        tenant.send([1], 2..4).await;
        tenant.pass(40).await;
        let jump = Duration::from_secs(40 * 86_400);
        tenant.world.clock.jump_ahead(jump);
        tenant.restart().await;
        tenant.world.compactor().clean_all().await.unwrap();
        assert_eq!(live(&tenant.world, 0).await, []);
        tenant.world.clock.jump_back(jump);
        for _ in 0..2 {
            tenant.pass(40).await;
        }
        assert_ne!(live(&tenant.world, 0).await, []);
        assert_eq!(tenant.found("{}").await.0, tenant.sent);
    });
}

#[test]
fn a_cleanup_leaves_the_folder_of_a_summary_whose_upload_has_begun() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(12, usual).await;
        tenant.send([0], 2..3).await;
        tenant.pass(40).await;
        let world = &tenant.world;
        let key = "tenant-0/summaries/day/01KAMX00000000000000000000/load.parquet";
        let folder = key.trim_end_matches("/load.parquet");
        // The first listing of the folder is empty, as it is in a directory while the first file is being written.
        let is_stale = Arc::new(AtomicBool::new(false));
        let is_next_stale = is_stale.clone();
        let rule = move |operation, path: &Path| {
            let is_of_folder = operation == BucketOperation::List && path.as_ref() == folder;
            if is_of_folder && is_next_stale.swap(false, SeqCst) { Verdict::StaleList } else { Verdict::Pass }
        };
        let bucket = world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule)));
        assert_eq!(bucket.list(folder).count().await, 0);
        bucket.put(key, "".into()).await.unwrap();
        is_stale.store(true, SeqCst);
        let engine = world.process.as_ref().unwrap().0.clone();
        let compactor = compactor(&world.dir, &bucket, &world.clock, &world.events, &world.setup, engine, None);
        compactor.clean_all().await.unwrap();
        assert!(!is_stale.load(SeqCst), "the cleanup has listed the folder");
        assert!(bucket.head(key).await.unwrap().is_some());
    });
}

/// Removes the summaries from the bucket, and returns their objects.
async fn take_summaries(tenant: &Tenant) -> Vec<(String, Vec<u8>)> {
    let mut objects = Vec::new();
    for key in tenant.keys("summaries").await {
        objects.push((key.clone(), tenant.world.bucket.get(&key).await.unwrap().to_vec()));
        tenant.world.bucket.delete(&key).await.unwrap();
    }
    objects
}

async fn restore(tenant: &mut Tenant, objects: Vec<(String, Vec<u8>)>) {
    for (key, bytes) in objects {
        tenant.world.bucket.put(&key, bytes.into()).await.unwrap();
    }
    tenant.pass(61).await;
}

#[test]
fn summaries_that_vanish_leave_a_hole_until_they_return() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(5, usual).await;
        tenant.send(0..2, 0..3).await;
        tenant.expire().await;
        let backup = take_summaries(&tenant).await;
        tenant.restart().await;
        tenant.pass(61).await;
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        restore(&mut tenant, backup).await;
        tenant.assert_whole().await;
    });
}

#[test]
fn an_older_summary_does_not_close_the_hole_of_a_newer_one() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(5, usual).await;
        tenant.send([0], 0..1).await;
        tenant.expire().await;
        let older = take_summaries(&tenant).await;
        restore(&mut tenant, older.clone()).await;
        tenant.send([1], 0..1).await;
        tenant.expire().await;
        let newer = take_summaries(&tenant).await;
        restore(&mut tenant, older).await;
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        restore(&mut tenant, newer).await;
        tenant.assert_whole().await;
    });
}

#[test]
fn summaries_without_an_index_are_found_with_their_holes() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(8, usual).await;
        tenant.send(0..2, 0..4).await;
        tenant.send([0; 4], 0..1).await;
        tenant.expire().await;
        tenant.delete("{service_name=\"svc-0\",pod=\"p1\"}", 0..1).await;
        tenant.pass(600).await;
        let before = tenant.found("{}").await;
        assert_eq!(before.1, Missing::History.into());
        let metrics = tenant.world.events.compactor();
        let recovered = metrics.recovered_summaries_total.get();
        for key in tenant.keys("index").await {
            tenant.world.bucket.delete(&key).await.unwrap();
        }
        tenant.restart().await;
        tenant.pass(61).await;
        tenant.pass(61).await;
        assert_eq!(tenant.found("{}").await, before);
        assert!(metrics.recovered_summaries_total.get() > recovered);
    });
}

#[test]
fn an_index_from_a_backup_or_a_rebuilt_one_finds_the_summaries() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(6, usual).await;
        tenant.send(0..2, 0..3).await;
        tenant.expire().await;
        tenant.delete("{service_name=\"svc-1\"}", 0..24).await;
        tenant.sent.remove("svc-1");
        let copied = tenant.keys("index").await;
        tenant.world.compactor().compact_all().await.unwrap();
        for key in tenant.keys("index").await.iter().filter(|key| !copied.contains(key)) {
            tenant.world.bucket.delete(key).await.unwrap();
        }
        for step in ["restored", "rebuilt"] {
            if step == "rebuilt" {
                tenant.keep("30d");
                tenant.world.damage_index(0, usize::MAX).await;
            }
            tenant.restart().await;
            for _ in 0..3 {
                tenant.pass(600).await;
            }
            tenant.assert_whole().await;
        }
    });
}

#[test]
fn a_damaged_summary_fails_one_run_and_keeps_its_load() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(7, usual).await;
        tenant.send([0], 0..8).await;
        tenant.send([1], 6..7).await;
        tenant.expire().await;
        let keys = tenant.keys("summaries/hour").await;
        tenant.damage(keys.iter().find(|key| key.ends_with("functions.parquet")).unwrap()).await;
        tenant.restart().await;
        tenant.delete("{service_name=\"svc-1\"}", 6..7).await;
        tenant.sent.remove("svc-1");
        tenant.pass(40).await;
        maintain(&tenant.world).await;
        assert_eq!(tenant.found("{}").await, (tenant.sent.clone(), Missing::History.into()));
        assert_eq!(tenant.index().await.holes.len(), 1);
    });
}

#[test]
fn a_deletion_names_the_history_that_it_takes() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(8, usual).await;
        tenant.send(0..2, 0..4).await;
        tenant.send([0; 4], 0..1).await;
        tenant.expire().await;
        assert!(tenant.delete("{service_name=\"svc-1\",team=\"other\"}", 0..24).await.is_null());
        let whole = tenant.delete("{service_name=\"svc-1\"}", 1..3).await;
        assert_eq!(whole, serde_json::json!({ "hours": 2, "inexactHours": 0, "services": ["svc-1"] }));
        *tenant.sent.get_mut("svc-1").unwrap() -= 4;
        assert_eq!(tenant.found("{}").await.0, tenant.sent, "the hours around it count at once");
        tenant.pass(40).await;
        tenant.assert_whole().await;

        let part = tenant.delete("{service_name=\"svc-0\",pod=\"p1\"}", 0..1).await;
        assert_eq!(part, serde_json::json!({ "hours": 1, "inexactHours": 1, "services": ["svc-0"] }));
        tenant.pass(40).await;
        tenant.assert_lacks("svc-0").await;
    });
}

#[test]
fn the_hole_of_a_deletion_ends_when_the_blocks_are_back() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(12, |config| config.admin.deletion_delay = Duration::from_secs(12 * 3600)).await;
        tenant.send([0; 4], 0..2).await;
        tenant.pass(40).await;
        tenant.keep("1h");
        tenant.pass(40).await;
        assert_eq!(live(&tenant.world, 0).await, []);
        tenant.delete("{service_name=\"svc-0\",pod=\"p1\"}", 0..1).await;
        tenant.pass(40).await;
        tenant.assert_lacks("svc-0").await;
        tenant.keep("30d");
        for _ in 0..3 {
            tenant.pass(40).await;
        }
        assert_eq!(tenant.index().await.holes, []);
        let (found, missing) = tenant.found("{}").await;
        assert!(missing.is_complete() && (1..tenant.sent["svc-0"]).contains(&found["svc-0"]), "{found:?} {missing}");
    });
}

#[test]
fn a_deleted_value_is_not_listed_by_the_next_hour() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(11, usual).await;
        let of_pod = |pod, minute| profile(&tenant.world, 0, pod, START_MS + minute * MINUTE_MS, TYPE);
        // The last profile of pod 7 reaches into the second hour.
        push(&tenant.world, vec![of_pod(7, 59), of_pod(1, 70)]).await;
        tenant.world.engine().flush().await.unwrap();
        tenant.expire().await;
        tenant.delete("{service_name=\"svc-0\",pod=\"p7\"}", 0..1).await;
        tenant.pass(600).await;
        let select = Select::everything(TimeRange::from_millis(START_MS - 3 * HOUR_MS, START_MS + 5 * HOUR_MS));
        let pods = run(&tenant.world, LabelQuery { select, wanted: LabelsWanted::Of(vec!["pod".into()]) }, true).await;
        assert!(!pods.value.to_string().contains("p7"), "{}", pods.value);
        assert_eq!(tenant.keys("summaries/hour").await.len(), 5, "the second hour stays");
    });
}
