//! Tests summaries as the only copy of old days: each answer is right, or is marked for a true reason.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::stacktraces::{MergeForm, MergeRequest};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_index::{Index, Snapshot};
use flamestore_model::{Completeness, HoleCause, Missing};
use futures::TryStreamExt;

use crate::same::live;
use crate::summaries::{HOUR_MS, MINUTE_MS, START_MS, maintain, profile, push, quantities, run, set_limits};
use crate::support::{TYPE, World, runtime, tenant_of};

const DAY_MS: i64 = 24 * HOUR_MS;

/// A tenant, and the number of profiles that each of its services has sent.
struct Tenant {
    world: World,
    retention: &'static str,
    sent: BTreeMap<String, u64>,
}

impl Tenant {
    /// Its first day is over, and has no profiles yet.
    async fn start(seed: u64, tune: fn(&mut flamestore_compactor::CompactorConfig)) -> Tenant {
        let world = World::tuned(seed, Arc::default(), tune).await;
        world.clock.advance(Duration::from_millis((DAY_MS + HOUR_MS) as u64));
        set_limits(&world, "10d");
        Tenant { world, retention: "10d", sent: BTreeMap::new() }
    }

    /// Stores a block with two profiles of each service in each hour.
    async fn send(&mut self, services: impl IntoIterator<Item = u64>, hours: std::ops::Range<i64>) {
        let mut profiles = Vec::new();
        for service in services {
            for time_ms in hours.clone().flat_map(|hour| [10, 40].map(|at| START_MS + hour * HOUR_MS + at * MINUTE_MS))
            {
                profiles.push(profile(&self.world, service, self.world.below(2), time_ms, TYPE));
                *self.sent.entry(format!("svc-{service}")).or_default() += 1;
            }
        }
        push(&self.world, profiles).await;
        self.world.engine().flush().await.unwrap();
    }

    fn keep(&mut self, retention: &'static str) {
        self.retention = retention;
        set_limits(&self.world, retention);
    }

    async fn restart(&mut self) {
        self.world.crash().await;
        self.keep(self.retention);
    }

    async fn pass(&self, minutes: u64) {
        self.world.clock.advance(Duration::from_secs(60 * minutes));
        // A run fails once if it finds a damaged summary.
        drop(self.world.compactor().compact_all().await);
        self.world.compactor().clean_all().await.unwrap();
    }

    /// Shortens the retention, and waits until the blocks are gone.
    async fn expire(&mut self) {
        self.keep("1h");
        for _ in 0..4 {
            self.pass(40).await;
        }
        assert_eq!(live(&self.world, 0).await, []);
    }

    /// Returns the number of profiles of each selected service.
    async fn found(&self, selector: &str) -> (BTreeMap<String, u64>, Completeness) {
        let options = QuantityOptions { group_by: vec!["service_name".to_owned()], ..QuantityOptions::default() };
        let range = [START_MS - DAY_MS, START_MS + DAY_MS];
        let answer = run(&self.world, quantities(TYPE, selector, range, options), true).await;
        let count = |group: &serde_json::Value| {
            (group["labels"][0][1].as_str().unwrap().to_owned(), group["summary"]["profiles"].as_u64().unwrap())
        };
        (answer.value["Quantities"]["groups"].as_array().unwrap().iter().map(count).collect(), answer.completeness)
    }

    async fn assert_whole(&self) {
        assert_eq!(self.found("{}").await, (self.sent.clone(), Completeness::default()));
    }

    async fn assert_lacks(&self, service: &str) {
        assert!(self.found(&format!("{{service_name={service:?}}}")).await.1.lacks_data());
        let mut others = self.sent.clone();
        others.remove(service);
        assert_eq!(self.found(&format!("{{service_name!={service:?}}}")).await, (others, Completeness::default()));
    }

    async fn index(&self) -> Snapshot {
        let index = Index::new(self.world.bucket.clone(), tenant_of(0), self.world.clock.clone());
        index.latest().await.unwrap().snapshot.unwrap()
    }

    async fn keys(&self, folder: &str) -> Vec<String> {
        let objects = self.world.bucket.list(&format!("{}/{folder}", tenant_of(0)));
        let mut keys: Vec<String> = objects.map_ok(|object| object.key).try_collect().await.unwrap();
        keys.sort();
        keys
    }

    async fn damage(&self, key: &str) {
        let bytes: Vec<u8> = self.world.bucket.get(key).await.unwrap().iter().map(|byte| byte ^ 85).collect();
        self.world.bucket.put(key, bytes.into()).await.unwrap();
    }

    async fn delete(&self, selector: &str, hours: std::ops::Range<i64>) -> serde_json::Value {
        let (admin, [from_ms, until_ms]) =
            (self.world.compactor().admin.clone(), [hours.start, hours.end].map(|hour| START_MS + hour * HOUR_MS));
        let plan = admin.plan_deletion(&tenant_of(0), selector, from_ms, until_ms - 1).await.unwrap();
        let receipt = admin.delete(&tenant_of(0), selector, from_ms, until_ms - 1).await.unwrap();
        assert_eq!((plan.profiles, &plan.summaries), (receipt.profiles, &receipt.summaries));
        serde_json::to_value(receipt.summaries).unwrap()
    }
}

fn usual(config: &mut flamestore_compactor::CompactorConfig) {
    config.compaction_interval = Duration::from_secs(1800);
}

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
        assert_eq!(tenant.found("{service_name=\"svc-0\"}").await.1, Missing::History.into());
        assert!(tenant.found("{service_name=\"svc-2\"}").await.1.is_complete());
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
        let (start_ms, end_ms) = (START_MS, START_MS + DAY_MS);
        let graph = MergeRequest {
            wanted,
            start_ms,
            end_ms,
            offset_ms: 0,
            max_nodes: None,
            form: MergeForm::Flamegraph,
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
fn summaries_that_vanish_leave_a_hole_until_they_return() {
    runtime().block_on(async {
        let mut tenant = Tenant::start(5, usual).await;
        tenant.send(0..2, 0..3).await;
        tenant.expire().await;
        let bucket = tenant.world.bucket.clone();
        let mut backup = Vec::new();
        for key in tenant.keys("summaries").await {
            backup.push((bucket.get(&key).await.unwrap(), key.clone()));
            bucket.delete(&key).await.unwrap();
        }
        tenant.restart().await;
        tenant.pass(61).await;
        assert_eq!(tenant.found("{}").await.1, Missing::History.into());
        for (bytes, key) in backup {
            bucket.put(&key, bytes).await.unwrap();
        }
        tenant.pass(61).await;
        tenant.assert_whole().await;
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
        tenant.pass(40).await;
        tenant.assert_whole().await;

        let part = tenant.delete("{service_name=\"svc-0\",pod=\"nobody\"}", 0..1).await;
        assert_eq!(part, serde_json::json!({ "hours": 1, "inexactHours": 1, "services": ["svc-0"] }));
        tenant.pass(40).await;
        tenant.assert_lacks("svc-0").await;
    });
}

/// Set `SUMMARY_SEEDS` for more runs.
#[test]
fn random_histories_are_right_or_marked_for_a_reason() {
    let seeds = std::env::var("SUMMARY_SEEDS").map_or(4, |count| count.parse().unwrap());
    // In this one, a compaction and an eviction follow the loss of the index.
    for seed in [284].into_iter().chain(1..=seeds) {
        runtime().block_on(async {
            let mut tenant = Tenant::start(100 + seed, usual).await;
            let mut steps = Vec::new();
            let mut is_damaged = false;
            let mut next_service = 0;
            for _ in 0..14 {
                let step =
                    ["send", "send", "run", "run", "clean", "shorten", "lengthen", "restart", "rebuild", "damage"]
                        [tenant.world.below(if seed % 2 == 0 { 10 } else { 9 }) as usize];
                steps.push(step);
                match step {
                    "send" => {
                        let hour = tenant.world.below(20) as i64;
                        tenant.send([next_service], hour..hour + 3).await;
                        next_service += 1;
                        // Profiles that arrive expired are unknown until a cleanup has listed their block.
                        tenant.world.compactor().clean_all().await.unwrap();
                    }
                    "run" => tenant.pass(61).await,
                    "clean" => tenant.world.compactor().clean_all().await.unwrap(),
                    "shorten" => tenant.keep("1h"),
                    "lengthen" => tenant.keep("30d"),
                    "restart" => tenant.restart().await,
                    "rebuild" => {
                        tenant.world.damage_index(0, usize::MAX).await;
                        tenant.restart().await;
                        tenant.pass(61).await;
                    }
                    _ => {
                        let keys = tenant.keys("summaries/hour").await;
                        if let Some(key) = keys.get(tenant.world.below(keys.len().max(1) as u64) as usize) {
                            tenant.damage(key).await;
                            is_damaged = true;
                        }
                        tenant.restart().await;
                    }
                }
                let (found, completeness) = tenant.found("{}").await;
                assert!(found == tenant.sent || completeness.lacks_data(), "seed {seed}, {steps:?}: {found:?}");
            }
            for _ in 0..3 {
                tenant.pass(61).await;
            }
            let (found, completeness) = tenant.found("{}").await;
            let is_whole = found == tenant.sent && completeness.is_complete();
            assert!(is_whole || (is_damaged && completeness.lacks_data()), "seed {seed}, {steps:?}: {completeness}");
        });
    }
}
