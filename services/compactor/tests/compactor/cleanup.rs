//! Counts the requests with which one or several compactors delete many blocks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::time::Duration;

use flamestore_block::{Meta, Origin, Ulid};
use flamestore_clock::Clock;
use flamestore_compactor::Compactor;
use flamestore_compactor::lease::{LEASE_FOR, SKEW};
use flamestore_compactor::sweep::BATCH_BLOCKS;
use flamestore_index::{Snapshot, Why};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::{FutureExt, TryStreamExt};
use object_store::path::Path;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::same::filled;
use crate::support::{World, compactor, tenant_of};

const FILES: [&str; 3] = ["meta.json", "samples.parquet", "series.parquet"];
/// The tests pause the clock, so the time that passes is the number of round trips in a row, times this.
const ROUND_TRIP: Duration = Duration::from_millis(30);

/// A compactor behind a bucket with round trips, and its requests.
struct Observed {
    compactor: Compactor,
    requests: Arc<Mutex<Vec<(BucketOperation, String)>>>,
}

impl Observed {
    fn new(world: &World, name: &str) -> Self {
        Self::with_faults(world, name, |_, _| Verdict::Pass)
    }

    fn with_faults(
        world: &World,
        name: &str,
        faults: impl Fn(BucketOperation, &str) -> Verdict + Send + Sync + 'static,
    ) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let noted = requests.clone();
        let rule = move |op: BucketOperation, path: &Path| {
            let verdict = faults(op, path.as_ref());
            if verdict == Verdict::Pass {
                noted.lock().push((op, path.to_string()));
            }
            verdict
        };
        let slow = Faulty::by_rule(world.setup.disk.store(), rule).delayed(|_| tokio::time::sleep(ROUND_TRIP).boxed());
        let bucket = Bucket::new(Arc::new(slow), "").unwrap();
        let engine = world.process.as_ref().unwrap().0.clone();
        let compactor = compactor(&world.dir, &bucket, &world.clock, &world.events, &world.setup, engine, Some(name));
        Observed { compactor, requests }
    }

    fn paths(&self, op: BucketOperation, part: &str) -> Vec<String> {
        let requests = self.requests.lock();
        requests.iter().filter(|(it, path)| *it == op && path.contains(part)).map(|(_, path)| path.clone()).collect()
    }

    fn deleted(&self) -> Vec<String> {
        self.paths(BucketOperation::Delete, "/blocks/")
    }
}

fn block(number: usize) -> Meta {
    Meta {
        version: 1,
        ulid: Ulid::new(1, number as u128),
        tenant: tenant_of(0).to_string(),
        origin: Origin { ingester: "ingester".into(), epoch: number as u64 },
        ..Meta::default()
    }
}

async fn edit(world: &World, mut change: impl FnMut(&mut Snapshot)) {
    let index = world.compactor().admin.index(&tenant_of(0));
    let empty = Snapshot::empty(tenant_of(0).as_str());
    let change = |snapshot: &mut Snapshot| {
        change(snapshot);
        Ok(())
    };
    index.edit(&empty, change).await.unwrap();
}

async fn with_objects(blocks: usize, files: &[&str]) -> World {
    let world = World::new(1, Arc::default()).await;
    // The bucket of the world adds up all objects for each put.
    let bucket = Bucket::new(world.setup.disk.store(), "").unwrap();
    for key in (0..blocks).flat_map(|number| files.iter().map(move |file| block(number).key(file))) {
        bucket.put(&key, "".into()).await.unwrap();
    }
    world
}

/// A tenant with expired blocks whose deletion delay is over.
async fn with_due_blocks(blocks: usize) -> World {
    let world = with_objects(blocks, &FILES).await;
    let mark = |snapshot: &mut Snapshot| {
        for number in 0..blocks {
            snapshot.add(block(number));
            snapshot.kill(block(number).ulid, Why::Retention, world.clock.now_millis());
        }
    };
    edit(&world, mark).await;
    world.clock.advance(Duration::from_secs(3600));
    world
}

async fn objects(world: &World, folder: &str) -> usize {
    world.bucket.list(&format!("{}/{folder}", tenant_of(0))).try_collect::<Vec<_>>().await.unwrap().len()
}

async fn tombstones(world: &World) -> usize {
    world.compactor().admin.index(&tenant_of(0)).latest().await.unwrap().snapshot.unwrap().dead.len()
}

#[tokio::test(start_paused = true)]
async fn a_batch_is_deleted_concurrently_and_with_the_index_requests_of_one_block() {
    let mut index_requests = Vec::new();
    for blocks in [1, BATCH_BLOCKS] {
        let world = with_due_blocks(blocks).await;
        let one = Observed::new(&world, "one");
        let started = Instant::now();
        one.compactor.clean_all().await.unwrap();
        let round_trips = started.elapsed().as_millis() / ROUND_TRIP.as_millis();
        assert!(round_trips < 100, "{blocks} blocks take {round_trips} round trips");
        assert_eq!((objects(&world, "blocks").await, objects(&world, "leases").await), (0, 0));
        assert_eq!(tombstones(&world).await, 0);
        index_requests.push(one.requests.lock().iter().filter(|(_, path)| path.contains("/index")).count());
    }
    assert_eq!(index_requests[0], index_requests[1]);
}

#[tokio::test(start_paused = true)]
async fn a_block_keeps_its_files_until_its_meta_is_gone_and_its_tombstone_until_all_are() {
    let world = with_due_blocks(40).await;
    let refused = [block(3).key("meta.json"), block(20).key("series.parquet")];
    let faults = move |op: BucketOperation, path: &str| {
        let is_refused = op == BucketOperation::Delete && refused.iter().any(|key| key == path);
        if is_refused { Verdict::FailBefore } else { Verdict::Pass }
    };
    Observed::with_faults(&world, "one", faults).compactor.clean_all().await.unwrap_err();
    assert_eq!(objects(&world, &format!("blocks/{}", block(3).ulid)).await, FILES.len());
    assert_eq!(tombstones(&world).await, 2);
    Observed::new(&world, "other").compactor.clean_all().await.unwrap();
    assert_eq!((objects(&world, "blocks").await, tombstones(&world).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn two_compactors_divide_the_blocks_and_repeat_no_deletion() {
    let blocks = 4 * BATCH_BLOCKS;
    // The second one starts with the first, during its first batch, and after it.
    for head_start in [0, 40, 90] {
        let world = with_due_blocks(blocks).await;
        let one = Observed::new(&world, "one");
        let other = Observed::new(&world, "other");
        let later = async {
            tokio::time::sleep(ROUND_TRIP * head_start).await;
            other.compactor.clean_all().await
        };
        futures::try_join!(one.compactor.clean_all(), later).unwrap();
        let deleted = [one.deleted(), other.deleted()];
        assert_eq!(deleted.concat().len(), blocks * FILES.len(), "head start {head_start}");
        assert!(deleted.iter().all(|keys| keys.len() >= BATCH_BLOCKS * FILES.len()), "head start {head_start}");
        assert_eq!((objects(&world, "blocks").await, tombstones(&world).await), (0, 0));
    }
}

#[tokio::test(start_paused = true)]
async fn the_batch_of_a_killed_compactor_is_taken_over_after_its_lease_expires() {
    let world = with_due_blocks(2 * BATCH_BLOCKS).await;
    let deletions = AtomicUsize::new(0);
    let hangs = move |op: BucketOperation, _: &str| {
        let is_dead = op == BucketOperation::Delete && deletions.fetch_add(1, SeqCst) >= 100;
        if is_dead { Verdict::LoseRequest } else { Verdict::Pass }
    };
    let killed = Observed::with_faults(&world, "killed", hangs);
    tokio::time::timeout(Duration::from_secs(60), killed.compactor.clean_all()).await.unwrap_err();

    let other = Observed::new(&world, "other");
    other.compactor.clean_all().await.unwrap();
    assert_eq!((other.deleted().len(), tombstones(&world).await), (BATCH_BLOCKS * FILES.len(), BATCH_BLOCKS));
    world.clock.advance(LEASE_FOR + SKEW + Duration::from_secs(1));
    other.compactor.clean_all().await.unwrap();
    assert_eq!((objects(&world, "blocks").await, tombstones(&world).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn a_block_that_is_restored_during_a_cleanup_is_not_deleted() {
    let world = with_due_blocks(BATCH_BLOCKS + 2).await;
    let one = Observed::new(&world, "one");
    let restored = block(BATCH_BLOCKS + 1);
    let restore = async {
        while one.deleted().is_empty() {
            tokio::time::sleep(ROUND_TRIP).await;
        }
        edit(&world, |snapshot| snapshot.restore(restored.clone(), None)).await;
    };
    futures::join!(one.compactor.clean_all(), restore).0.unwrap();
    assert_eq!(objects(&world, &format!("blocks/{}", restored.ulid)).await, FILES.len());
    assert_eq!(objects(&world, "blocks").await, FILES.len());
}

#[tokio::test(start_paused = true)]
async fn interrupted_uploads_are_deleted_with_the_index_requests_of_one() {
    let mut index_requests = Vec::new();
    for blocks in [1, 100] {
        let world = with_objects(blocks, &FILES[1..]).await;
        let one = Observed::new(&world, "one");
        one.compactor.clean_all().await.unwrap();
        assert_eq!(objects(&world, "blocks").await, 0);
        index_requests.push(one.requests.lock().iter().filter(|(_, path)| path.contains("/index")).count());
    }
    assert_eq!(index_requests[0], index_requests[1]);
}

#[tokio::test(start_paused = true)]
async fn a_lease_is_read_only_once() {
    let world = filled(|_| {}).await;
    world.compactor().compact_all().await.unwrap();
    let other = Observed::new(&world, "other");
    for _ in 0..3 {
        other.compactor.clean_all().await.unwrap();
    }
    let read = other.paths(BucketOperation::Get, "/leases/");
    assert!(!read.is_empty());
    assert_eq!(read.len(), BTreeSet::from_iter(&read).len(), "{read:?}");
}

#[tokio::test(start_paused = true)]
async fn a_limited_list_opens_only_the_newest_blocks_and_counts_all() {
    let mut world = filled(|_| {}).await;
    world.compactor().clean_all().await.unwrap();
    let make_large = |snapshot: &mut Snapshot| {
        snapshot.set_brief(true);
        snapshot.open_from_nanos = Some(0);
    };
    edit(&world, make_large).await;
    // The index does not list this flush yet.
    let now = world.clock.now_nanos();
    world.push_one(0, 9, 0, 0, now, flamestore_model::ProfileId::v7(0, 901 << 64), 77).await;
    world.engine().flush().await.unwrap();

    let one = Observed::new(&world, "one");
    let list = async |limit| {
        serde_json::to_value(one.compactor.admin.list_blocks(&tenant_of(0), limit).await.unwrap()).unwrap()
    };
    let newest = list(Some(2)).await;
    assert_eq!(one.paths(BucketOperation::Get, "/blocks/").len(), 2);
    assert_eq!(one.paths(BucketOperation::List, "/blocks"), [] as [String; 0]);
    let all = list(None).await;
    let mut rows = all["blocks"].as_array().unwrap().clone();
    rows.sort_by_key(|row| -row["maxTimeMs"].as_i64().unwrap());
    assert_eq!((rows.len(), &rows[0]["services"]), (7, &serde_json::json!(["svc-9"])));
    assert_eq!(newest["blocks"].as_array().unwrap()[..], rows[..2]);
    assert_eq!((&newest["total"], &all["total"]["blocks"]), (&all["total"], &7.into()));
}
