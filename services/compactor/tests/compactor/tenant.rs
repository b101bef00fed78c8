//! A tenant whose summaries outlast its profiles, for the tests of history.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_index::{Index, Snapshot};
use flamestore_model::Completeness;
use futures::TryStreamExt;

use crate::same::live;
use crate::summaries::{HOUR_MS, MINUTE_MS, START_MS, profile, push, quantities, run, set_retentions};
use crate::support::{TYPE, World, tenant_of};

pub(crate) const DAY_MS: i64 = 24 * HOUR_MS;

/// A tenant, and the number of profiles that each of its services has sent.
pub(crate) struct Tenant {
    pub(crate) world: World,
    retention: &'static str,
    summary_retention: &'static str,
    pub(crate) sent: BTreeMap<String, u64>,
    /// The CPU time of these profiles.
    pub(crate) sent_seconds: BTreeMap<String, f64>,
}

impl Tenant {
    /// Its first day is over, and has no profiles yet.
    pub(crate) async fn start(seed: u64, tune: fn(&mut flamestore_compactor::CompactorConfig)) -> Tenant {
        let world = World::tuned(seed, Arc::default(), tune).await;
        world.clock.advance(Duration::from_millis((DAY_MS + HOUR_MS) as u64));
        set_retentions(&world, "10d", "100d");
        Tenant {
            world,
            retention: "10d",
            summary_retention: "100d",
            sent: BTreeMap::new(),
            sent_seconds: BTreeMap::new(),
        }
    }

    /// Stores a block with two profiles of each service in each hour.
    pub(crate) async fn send(&mut self, services: impl IntoIterator<Item = u64>, hours: std::ops::Range<i64>) {
        let mut profiles = Vec::new();
        for service in services {
            for time_ms in hours.clone().flat_map(|hour| [10, 40].map(|at| START_MS + hour * HOUR_MS + at * MINUTE_MS))
            {
                let new = profile(&self.world, service, self.world.below(2), time_ms, TYPE);
                let decoded = flamestore_pprof::decode(&new.raw, 0).unwrap();
                let nanos: i64 = (0..decoded.samples.len()).map(|row| decoded.values_of(row)[0]).sum();
                profiles.push(new);
                *self.sent_seconds.entry(format!("svc-{service}")).or_default() += nanos as f64 / 1e9;
                *self.sent.entry(format!("svc-{service}")).or_default() += 1;
            }
        }
        push(&self.world, profiles).await;
        self.world.engine().flush().await.unwrap();
    }

    pub(crate) fn keep(&mut self, retention: &'static str) {
        self.keep_both(retention, self.summary_retention);
    }

    pub(crate) fn keep_both(&mut self, retention: &'static str, summary_retention: &'static str) {
        self.retention = retention;
        self.summary_retention = summary_retention;
        set_retentions(&self.world, retention, summary_retention);
    }

    pub(crate) async fn restart(&mut self) {
        self.world.crash().await;
        self.keep(self.retention);
    }

    pub(crate) async fn pass(&self, minutes: u64) {
        self.world.clock.advance(Duration::from_secs(60 * minutes));
        // A run fails once if it finds a damaged summary.
        drop(self.world.compactor().compact_all().await);
        self.world.compactor().clean_all().await.unwrap();
    }

    /// Shortens the retention, and waits until the blocks are gone.
    pub(crate) async fn expire(&mut self) {
        self.keep("1h");
        for _ in 0..4 {
            self.pass(40).await;
        }
        assert_eq!(live(&self.world, 0).await, []);
    }

    /// Returns the number of profiles of each selected service.
    pub(crate) async fn found(&self, selector: &str) -> (BTreeMap<String, u64>, Completeness) {
        let options = QuantityOptions { group_by: vec!["service_name".to_owned()], ..QuantityOptions::default() };
        let range = [START_MS - DAY_MS, START_MS + DAY_MS];
        let answer = run(&self.world, quantities(TYPE, selector, range, options), true).await;
        let count = |group: &serde_json::Value| {
            (group["labels"][0][1].as_str().unwrap().to_owned(), group["summary"]["profiles"].as_u64().unwrap())
        };
        (answer.value["Quantities"]["groups"].as_array().unwrap().iter().map(count).collect(), answer.completeness)
    }

    pub(crate) async fn assert_whole(&self) {
        assert_eq!(self.found("{}").await, (self.sent.clone(), Completeness::default()));
    }

    pub(crate) async fn assert_lacks(&self, service: &str) {
        assert!(self.found(&format!("{{service_name={service:?}}}")).await.1.lacks_data());
        let mut others = self.sent.clone();
        others.remove(service);
        assert_eq!(self.found(&format!("{{service_name!={service:?}}}")).await, (others, Completeness::default()));
    }

    pub(crate) async fn index(&self) -> Snapshot {
        let index = Index::new(self.world.bucket.clone(), tenant_of(0), self.world.clock.clone());
        index.latest().await.unwrap().snapshot.unwrap()
    }

    pub(crate) async fn keys(&self, folder: &str) -> Vec<String> {
        let objects = self.world.bucket.list(&format!("{}/{folder}", tenant_of(0)));
        let mut keys: Vec<String> = objects.map_ok(|object| object.key).try_collect().await.unwrap();
        keys.sort();
        keys
    }

    pub(crate) async fn damage(&self, key: &str) {
        let bytes: Vec<u8> = self.world.bucket.get(key).await.unwrap().iter().map(|byte| byte ^ 85).collect();
        self.world.bucket.put(key, bytes.into()).await.unwrap();
    }

    pub(crate) async fn delete(&self, selector: &str, hours: std::ops::Range<i64>) -> serde_json::Value {
        let admin = self.world.compactor().admin.clone();
        let [from_ms, until_ms] = [hours.start, hours.end].map(|hour| START_MS + hour * HOUR_MS);
        let plan = admin.plan_deletion(&tenant_of(0), selector, from_ms, until_ms - 1).await.unwrap();
        let receipt = admin.delete(&tenant_of(0), selector, from_ms, until_ms - 1).await.unwrap();
        assert_eq!((plan.profiles, &plan.summaries), (receipt.profiles, &receipt.summaries));
        serde_json::to_value(receipt.summaries).unwrap()
    }
}

/// Each service has a part of its own.
pub(crate) fn divided(config: &mut flamestore_compactor::CompactorConfig) {
    usual(config);
    config.summary_part_services = 1;
}

pub(crate) fn usual(config: &mut flamestore_compactor::CompactorConfig) {
    config.compaction_interval = Duration::from_secs(1800);
}
