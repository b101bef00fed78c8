//! Compacts the blocks of many ingesters, and counts the blocks, bytes and requests at two sizes of the fleet.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_clock::Rng;
use flamestore_compactor::{Compactor, CompactorConfig};
use flamestore_contract::{Ingester, PushedProfile};
use flamestore_model::{Labels, ProfileId, StoredSeries};
use flamestore_objstore::{Bucket, BucketCall, BucketObserver, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_pprof::NormalizeOptions;
use flamestore_pprof::encode::PprofWriter;
use futures::FutureExt;

use crate::same::live;
use crate::support::{EventCounts, Pushed, START_NANOS, TYPE, World, compactor, runtime, tenant_of};

const HOUR_NANOS: i64 = 3_600_000_000_000;
const SERVICES_PER_INGESTER: u64 = 24;
const FLUSHES_PER_HOUR: i64 = 2;
const STACKS: usize = 256;

/// A flushed block has about a third of a full one.
fn scaled(config: &mut CompactorConfig) {
    config.plan.limits.max_bytes = 128 << 10;
    config.plan.ranges = [1, 2, 4].map(Duration::from_hours).to_vec();
    config.concurrency = 1;
}

impl World {
    /// Pushes one profile of about 1 kB for each service to tenant 0. Its total is no multiple of three, so it has no
    /// annotations.
    pub(crate) async fn push_fleet(&mut self, services: impl Iterator<Item = u64>, time: i64) {
        let mut profiles = Vec::new();
        for service in services {
            let mut pprof = PprofWriter::new();
            pprof.sample_type("cpu", "nanoseconds");
            pprof.time_nanos(time);
            let functions = ["a", "b", "c", "d"].map(|name| pprof.frame(name));
            let mut total = 0;
            for stack in 0..STACKS {
                let value = 3 * self.below(1 << 32) as i64 + 1;
                pprof.sample(&[0, 2, 4, 6].map(|shift| functions[(stack >> shift) & 3]), &[value], &[]);
                total += value;
            }
            let labels =
                Labels::from_pairs([("service_name", format!("svc-{service}")), ("__profile_type__", TYPE.to_owned())]);
            let id = ProfileId::v7((time / 1_000_000) as u64, self.rng.next_u128());
            profiles.push(PushedProfile {
                is_imported: false,
                received_nanos: 0,
                profile_id: id,
                time_nanos: time,
                raw: pprof.finish().into(),
                options: NormalizeOptions::default(),
                series: vec![StoredSeries { labels, group: 0, column: 0 }],
                annotations: Vec::new(),
                decoded: None,
            });
            self.pushed.push(Pushed { tenant: 0, service, time, id, value: total });
        }
        assert!(self.engine().push(&tenant_of(0), profiles).await.iter().all(Result::is_ok));
    }
}

/// Flushes some hours of a fleet. One store writes all blocks, and each then gets the name of its ingester.
async fn fleet(ingesters: u64, hours: i64) -> World {
    let mut world = World::tuned(7, Arc::default(), scaled).await;
    for flush in 0..hours * FLUSHES_PER_HOUR {
        for ingester in 0..ingesters {
            let services = (0..SERVICES_PER_INGESTER).map(|number| number * ingesters + ingester);
            world.push_fleet(services, START_NANOS + flush * HOUR_NANOS / FLUSHES_PER_HOUR + ingester as i64).await;
            world.engine().flush().await.unwrap();
        }
    }
    for mut meta in live(&world, 0).await {
        meta.origin.ingester = format!("ingester-{}", meta.min_time_nanos % 1000);
        world.bucket.put(&meta.key("meta.json"), meta.to_json().unwrap().into()).await.unwrap();
    }
    world.crash().await;
    world
}

fn another(world: &World, bucket: &Bucket, events: &Arc<EventCounts>, name: &str) -> Compactor {
    let engine = world.process.as_ref().unwrap().0.clone();
    compactor(&world.dir, bucket, &world.clock, events, &world.setup, engine, Some(name))
}

#[derive(Debug, Default)]
struct Traffic {
    requests: AtomicU64,
    /// Without those of the index, which are read whole and not in ranges.
    block_bytes: AtomicU64,
}

impl BucketObserver for Traffic {
    fn observe(&self, call: BucketCall) {
        self.requests.fetch_add(1, SeqCst);
        if call.op == BucketOperation::GetRange {
            self.block_bytes.fetch_add(call.bytes, SeqCst);
        }
    }
}

/// The requests, the bytes that were read, and the blocks and bytes that were written, for each level.
async fn work_by_level(ingesters: u64) -> Vec<[u64; 4]> {
    let mut world = fleet(ingesters, 4).await;
    let flushed = live(&world, 0).await.len();
    // So long after the last profile, no summaries of five minutes read the blocks.
    world.clock.advance(Duration::from_hours(8));
    let mut work = Vec::new();
    // A range that has not ended holds back the later levels.
    let up_to_level: [fn(&mut CompactorConfig); 3] = [
        |config| {
            scaled(config);
            config.plan.ranges[1..].fill(Duration::from_hours(16));
        },
        |config| {
            scaled(config);
            config.plan.ranges[2] = Duration::from_hours(16);
        },
        scaled,
    ];
    for (level, tune) in (1..).zip(up_to_level) {
        world.setup.tune = tune;
        let traffic = Arc::<Traffic>::default();
        let bucket = world.bucket.clone().observed(traffic.clone(), world.clock.clone());
        another(&world, &bucket, &world.events, "one").compact_all().await.unwrap();
        let blocks = live(&world, 0).await;
        assert!(blocks.iter().all(|block| block.level == level), "level {level}");
        assert!(blocks.len() <= 3 * flushed, "{} blocks of level {level} for {flushed}", blocks.len());
        let written: u64 = blocks.iter().map(|block| block.stats.bytes).sum();
        work.push([traffic.requests.load(SeqCst), traffic.block_bytes.load(SeqCst), blocks.len() as u64, written]);
    }
    let blocks: Vec<Meta> = world.compactor().admin.with_details(&tenant_of(0), &live(&world, 0).await).await.unwrap();
    let datasets: usize = blocks.iter().map(|block| block.datasets.len()).sum();
    assert_eq!(datasets as u64, ingesters * SERVICES_PER_INGESTER, "each service is in one block");

    world.damage_index(0, usize::MAX).await;
    world.crash().await;
    assert_eq!(live(&world, 0).await, blocks, "a rebuilt index finds the last level among all replaced blocks");
    world.check("after three levels").await;
    work
}

#[test]
fn ten_times_the_services_need_at_most_twelve_times_the_work_at_each_level() {
    runtime().block_on(async {
        let small = work_by_level(2).await;
        let large = work_by_level(20).await;
        println!("{small:?}\n{large:?}");
        let mut counts = small.as_flattened().iter().zip(large.as_flattened());
        assert!(counts.all(|(small, large)| *large <= 12 * small), "{small:?} {large:?}");
    });
}

fn started_jobs(events: &EventCounts) -> u64 {
    events.compactor().group_compaction_runs_started_total.get()
}

async fn until(is_done: impl Fn() -> bool) {
    for _ in 0..60_000 {
        if is_done() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    panic!("the other compactors do not get on");
}

/// Returns the bucket with uploads of blocks that wait for a condition.
fn delaying_uploads(world: &World, may_upload: impl Fn() -> bool + Clone + Send + Sync + 'static) -> Bucket {
    let delay = move |op: BucketOperation, path: &object_store::path::Path| {
        let is_upload = op == BucketOperation::PutCreate && path.as_ref().contains("/blocks/");
        let may_upload = may_upload.clone();
        until(move || !is_upload || may_upload()).boxed()
    };
    world.bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, |_, _| Verdict::Pass).delayed_by_path(delay)))
}

#[test]
fn four_compactors_share_one_hour() {
    runtime().block_on(async {
        let world = fleet(8, 1).await;
        world.clock.advance(Duration::from_mins(70));
        let events: [Arc<EventCounts>; 4] = Default::default();
        // No job uploads a block before four are running, so the result does not depend on the speed of the compactors.
        let all = events.clone();
        let bucket = delaying_uploads(&world, move || all.iter().map(|events| started_jobs(events)).sum::<u64>() >= 4);
        let compactors = [0, 1, 2, 3].map(|at| another(&world, &bucket, &events[at], &format!("compactor-{at}")));
        futures::future::try_join_all(compactors.iter().map(Compactor::compact_all)).await.unwrap();
        assert_eq!(events.each_ref().map(|events| started_jobs(events)), [1; 4]);
        world.compactor().clean_all().await.unwrap();
        world.check("after four compactors").await;
    });
}

#[test]
fn a_compactor_skips_the_jobs_whose_sources_another_has_merged_since_its_plan() {
    runtime().block_on(async {
        let world = fleet(8, 1).await;
        world.clock.advance(Duration::from_mins(70));
        // The first compactor stops at the upload of its first job, until the other one is done.
        let may_go_on = Arc::new(AtomicBool::new(false));
        let flag = may_go_on.clone();
        let events: [Arc<EventCounts>; 2] = Default::default();
        let first = another(&world, &delaying_uploads(&world, move || flag.load(SeqCst)), &events[0], "first");
        let second = another(&world, &world.bucket, &events[1], "second");
        let meanwhile = async {
            until(|| started_jobs(&events[0]) > 0).await;
            second.compact_all().await.unwrap();
            // The leases of its jobs expire.
            world.clock.advance(Duration::from_mins(10));
            may_go_on.store(true, SeqCst);
        };
        futures::join!(first.compact_all(), meanwhile).0.unwrap();
        assert_eq!(events.each_ref().map(|events| started_jobs(events)), [1, 3]);
    });
}
