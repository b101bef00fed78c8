//! Measures the cost of the first query on a block: requests, bytes and sequential round trips to the bucket.

use std::path::Path;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::{Arc, Mutex};

use flamestore_block::read::WHOLE_FILE_BYTES;
use flamestore_block::{Block, BlockCache, Meta, upload};
use flamestore_flamegraph::TreeMerger;
use flamestore_model::{Fault, Matcher, ProfileType, Reads, Select, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::disk_cache::{self, DiskCache};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::try_join_all;
use object_store::memory::InMemory;
use tokio::runtime::{Builder, Runtime};

use crate::made::{self, START_NANOS, STEP_NANOS, Size};
use crate::{held, naive, open, written};

/// With this size, all files are small enough to be fetched completely.
const SMALL: Size = Size { functions: 50, stacks: 200, pods: 2, profiles: 20, samples: 20, links: false };
/// With this size, profiles, samples, stacks and function nodes are fetched in parts.
const LARGE: Size = Size { functions: 3000, stacks: 50_000, pods: 20, profiles: 900, samples: 10, links: false };
/// If there is no new request for this many scheduler rounds, all possible requests were sent. Between two requests, a
/// reader switches threads a few times.
const QUIET_ROUNDS: usize = 100;

/// One worker thread and one blocking thread, so that the execution order is deterministic.
fn runtime() -> Runtime {
    Builder::new_current_thread().max_blocking_threads(1).enable_all().build().unwrap()
}

/// Waits until the blocking thread has finished its queue.
async fn settle() {
    tokio::task::spawn_blocking(|| {}).await.unwrap();
    for _ in 0..4 {
        tokio::task::yield_now().await;
    }
}

/// Delays all reads until no new ones arrive, then releases them together. This is one round trip.
#[derive(Default)]
struct Rounds {
    gets: AtomicUsize,
    waiting: Mutex<Vec<oneshot::Sender<()>>>,
}

impl Rounds {
    fn bucket(self: &Arc<Self>) -> Bucket {
        let rounds = self.clone();
        let store = Faulty::by_rule(Arc::new(InMemory::new()), |_, _| Verdict::Pass).delayed(move |op| {
            if op != BucketOperation::GetRange {
                return async {}.boxed();
            }
            rounds.gets.fetch_add(1, SeqCst);
            let (go, told) = oneshot::channel();
            rounds.waiting.lock().unwrap().push(go);
            told.map(|_| ()).boxed()
        });
        Bucket::new(Arc::new(store), "").unwrap()
    }

    /// Returns the result and the numbers of round trips and requests.
    async fn count<T>(&self, asked: impl Future<Output = T>) -> (T, usize, usize) {
        let before = self.gets.load(SeqCst);
        let mut rounds = 0;
        let letting_go = async {
            let mut seen = self.gets.load(SeqCst);
            let mut quiet = 0;
            loop {
                settle().await;
                quiet += 1;
                let now = self.gets.load(SeqCst);
                if now != seen {
                    seen = now;
                    quiet = 0;
                } else if quiet >= QUIET_ROUNDS {
                    let waiting = std::mem::take(&mut *self.waiting.lock().unwrap());
                    rounds += usize::from(!waiting.is_empty());
                    for go in waiting {
                        // The reader may have been dropped.
                        let _ = go.send(());
                    }
                    quiet = 0;
                }
            }
        };
        let answer = tokio::select! {
            biased;
            answer = asked => answer,
            () = letting_go => unreachable!("it never ends"),
        };
        (answer, rounds, self.gets.load(SeqCst) - before)
    }
}

/// A range that covers the block only partly, so profiles must be read.
fn cut() -> TreeQuery {
    TreeQuery::whole(Select::everything(TimeRange { from_nanos: START_NANOS + 3 * STEP_NANOS, to_nanos: i64::MAX }))
}

async fn tree(block: &Block, query: &TreeQuery) -> Result<(naive::Stacks, Reads), Fault> {
    let account = Bucket::in_memory().open_account();
    let mut merger = TreeMerger::default();
    block.on(account.clone()).add_tree(query, &mut merger).await?;
    Ok((naive::stacks_of(&merger.finish()), account.reads()))
}

async fn stored(bucket: &Bucket, datasets: &[held::Dataset]) -> Meta {
    upload(bucket, &TenantId::anonymous(), &written(datasets)).await.unwrap().meta
}

fn above(cache: &Arc<BlockCache>, bucket: &Bucket, meta: &Meta) -> Block {
    Block::open(bucket.clone(), TenantId::anonymous(), Arc::new(meta.clone()), cache.clone()).unwrap()
}

#[test]
fn a_cold_query_on_small_files_needs_one_round_trip() {
    runtime().block_on(async {
        let rounds = Arc::new(Rounds::default());
        let datasets = [made::dataset("a", 7, SMALL)];
        let bucket = rounds.bucket();
        let meta = stored(&bucket, &datasets).await;
        for query in [cut(), crate::everything()] {
            let (answer, waited, gets) = rounds.count(tree(&open(&bucket, meta.clone()), &query)).await;
            let (answer, reads) = answer.unwrap();
            assert_eq!(answer, naive::tree(&datasets, &query));
            // One request each for series, samples, stacks, nodes and functions, and for profiles if the range covers
            // the block partly.
            assert!(gets <= 6 && waited == 1, "{gets} requests in {waited} rounds");
            assert_eq!((reads.requests, reads.blocks), (gets as u64, 0));
            assert!(reads.bytes <= meta.stats.bytes, "{reads:?}");
        }
    });
}

#[test]
fn a_cold_query_on_large_files_needs_three_round_trips_and_a_warm_one_one() {
    runtime().block_on(async {
        let rounds = Arc::new(Rounds::default());
        let datasets = [made::dataset("a", 9, LARGE)];
        let bucket = rounds.bucket();
        let meta = stored(&bucket, &datasets).await;
        for file in ["profiles.parquet", "samples.parquet", "stacktraces.parquet", "fn_tree.parquet"] {
            let size = meta.files.iter().find(|f| f.path == file).unwrap().size;
            assert!(size > WHOLE_FILE_BYTES, "{file}: {size}");
        }
        let block = open(&bucket, meta);
        let (answer, waited, gets) = rounds.count(tree(&block, &cut())).await;
        let (answer, cold) = answer.unwrap();
        assert_eq!(answer, naive::tree(&datasets, &cut()));
        // Footers and small files; then pages of profiles, stacks and nodes; then those of samples.
        assert!(waited <= 3 && gets <= 14, "{gets} requests in {waited} rounds");
        // The footers of profiles and samples were preloaded, and the latter is used twice.
        assert_eq!((cold.requests, cold.cached_tables), (gets as u64, 3), "{cold:?}");

        let (answer, waited, gets) = rounds.count(tree(&block, &cut())).await;
        let warm = answer.unwrap().1;
        assert!(waited == 1 && gets <= 6, "{gets} requests in {waited} rounds");
        assert!(warm.bytes < cold.bytes && warm.cached_tables == warm.tables, "{warm:?}");
    });
}

#[test]
fn concurrent_queries_fetch_the_same_profiles_once() {
    runtime().block_on(async {
        let rounds = Arc::new(Rounds::default());
        let bucket = rounds.bucket();
        let meta = stored(&bucket, &[made::dataset("a", 9, LARGE)]).await;
        let query = TreeQuery { timed: true, ..cut() };
        let (alone, rounds_of_one, gets_of_one) = rounds.count(open(&bucket, meta.clone()).points(&query)).await;
        let alone = format!("{:?}", alone.unwrap());

        let block = open(&bucket, meta.clone());
        let (all, waited, gets) = rounds.count(try_join_all([(); 3].map(|()| block.points(&query)))).await;
        assert!(all.unwrap().iter().all(|points| format!("{points:?}") == alone));
        assert_eq!((waited, gets), (rounds_of_one, gets_of_one));
        assert_eq!(rounds.count(block.points(&query)).await.2, 0);

        // A cache without room keeps nothing, and no query waits for another in vain.
        let block = above(&BlockCache::new(1), &bucket, &meta);
        let (all, ..) = rounds.count(try_join_all([(); 3].map(|()| block.points(&query)))).await;
        assert!(all.unwrap().iter().all(|points| format!("{points:?}") == alone));
    });
}

#[test]
fn a_thousand_services_need_few_round_trips_and_their_footers_are_read_once() {
    runtime().block_on(async {
        let size = Size { functions: 10, stacks: 20, pods: 2, profiles: 120, samples: 3, links: false };
        let datasets: Vec<_> = (0..1000).map(|i| made::dataset(&format!("s{i:03}"), i, size)).collect();
        let rounds = Arc::new(Rounds::default());
        let bucket = rounds.bucket();
        let block = open(&bucket, stored(&bucket, &datasets).await);
        let mut sparklines = TreeQuery { timed: true, ..cut() };
        sparklines.select.profile_type = ProfileType::parse(made::TYPES[1]).ok();
        let (points, waited, _) = rounds.count(block.points(&sparklines)).await;
        assert!(points.unwrap().len() > 1800 && waited <= 10, "{waited} rounds");

        let mut one = sparklines;
        one.select.selector.matchers.push(Matcher::equal("service_name", "s500"));
        let first = rounds.count(tree(&block, &one)).await.0.unwrap().1;
        one.select.range.from_nanos += STEP_NANOS;
        let (answer, second) = rounds.count(tree(&block, &one)).await.0.unwrap();
        assert_eq!(answer, naive::tree(&datasets, &one));
        assert!(first.cached_tables < first.tables && second.cached_tables == second.tables, "{first:?}, {second:?}");
    });
}

async fn on_disk(dir: &Path) -> Arc<BlockCache> {
    let disk = DiskCache::open(dir, disk_cache::MIN_BYTES).await.unwrap();
    BlockCache::above(Some(disk), 64 << 20)
}

#[test]
fn damaged_pages_in_the_disk_cache_are_read_from_the_bucket() {
    runtime().block_on(async {
        let dir = tempfile::tempdir().unwrap();
        let bucket = Bucket::in_memory();
        let datasets = [made::dataset("a", 11, LARGE)];
        let meta = stored(&bucket, &datasets).await;
        let truth = naive::tree(&datasets, &cut());
        let cache = on_disk(dir.path()).await;
        let (answer, cold) = tree(&above(&cache, &bucket, &meta), &cut()).await.unwrap();
        assert_eq!(answer, truth);
        // The disk cache is written after the query.
        settle().await;
        assert!(cache.disk_bytes() > 0);
        drop(cache);
        let (answer, warm) = tree(&above(&on_disk(dir.path()).await, &bucket, &meta), &cut()).await.unwrap();
        assert_eq!(answer, truth);
        assert!(cold.requests > 0 && warm.requests == 0 && warm.cached_pages == warm.pages, "{warm:?}");

        let mut rotten = 0;
        for shelf in std::fs::read_dir(dir.path().join("pages-v1")).unwrap() {
            for file in std::fs::read_dir(shelf.unwrap().path()).unwrap() {
                let path = file.unwrap().path();
                let mut bytes = std::fs::read(&path).unwrap();
                let middle = bytes.len() / 2;
                bytes[middle] ^= 0x40;
                std::fs::write(&path, bytes).unwrap();
                rotten += 1;
            }
        }
        let (answer, healed) = tree(&above(&on_disk(dir.path()).await, &bucket, &meta), &cut()).await.unwrap();
        assert_eq!(answer, truth);
        assert!(rotten > 4 && healed.damaged_pages == rotten, "{rotten} {healed:?}");
    });
}
