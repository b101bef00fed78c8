//! Caches the newest index snapshot of each queried tenant.
//!
//! A snapshot gets additional writers if its own may be incomplete after an action of an operator. Queries then ask these
//! too, and are partial if they do not respond.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use flamestore_block::meta::meta_key;
use flamestore_clock::Clock;
use flamestore_index::store::Stamp;
use flamestore_index::writers::{CHECK_INTERVAL, MAX_CHECK_INTERVAL, PARALLEL_METAS};
use flamestore_index::{Index, ManifestCache, Root, Writer};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use flamestore_recovery::WriterRecord;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;

/// Maximum number of tenants with a cached snapshot. The least recently used one is evicted.
const MAX_TENANTS: usize = 1000;
/// Memory for the manifests of all tenants. It is enough for two months of 4,000 blocks a day.
const MANIFEST_CACHE_BYTES: u64 = 128 << 20;
/// Age at which the logs of single processes are listed again, if there were none and if there were some.
const LIST_LOGS_AFTER: Duration = Duration::from_secs(60);
const LIST_FOUND_LOGS_AFTER: Duration = Duration::from_secs(1);

pub(crate) struct Snapshots {
    single_logs: Arc<SingleLogs>,
    manifests: Arc<ManifestCache>,
    /// Each with the monotonic time of its last use.
    tenants: Mutex<HashMap<TenantId, (Arc<TenantSnapshots>, u64)>>,
}

type Check = Shared<BoxFuture<'static, Result<Arc<Root>, Arc<Fault>>>>;

struct TenantSnapshots {
    index: Index,
    single_logs: Arc<SingleLogs>,
    /// Locked during a check.
    loaded: tokio::sync::Mutex<Option<Loaded>>,
    /// The check that has not begun yet. A running one may miss a change that precedes a new query.
    next: Mutex<Option<Check>>,
    /// The next check must also find out whether the index has gone back.
    needs_recheck: AtomicBool,
    /// The next check must load the whole index, because a manifest was damaged or missing.
    needs_view: AtomicBool,
    /// The result of the last check.
    cached: Mutex<Option<Arc<Root>>>,
    /// The last load has found a block that no index lists, and whose `meta.json` is damaged.
    lacks_block: AtomicBool,
}

struct Loaded {
    snapshot: Arc<Root>,
    /// `None` if the tenant has no index.
    stamp: Option<Stamp>,
    /// Monotonic time at which the bucket last had this snapshot.
    seen_nanos: u64,
    /// Writers that the index has lost by going back, each with the monotonic time at which that was noticed.
    lost_writers: Vec<(Writer, u64)>,
}

/// The single processes that have a log in the bucket. No index lists them as writers.
struct SingleLogs {
    bucket: Bucket,
    clock: Arc<dyn Clock>,
    /// With the monotonic time of the listing. Locked while they are listed.
    names: tokio::sync::Mutex<Option<(Vec<String>, u64)>>,
}

impl Snapshots {
    pub(crate) fn new(bucket: Bucket, clock: Arc<dyn Clock>) -> Self {
        Snapshots {
            single_logs: Arc::new(SingleLogs { bucket, clock, names: Default::default() }),
            manifests: ManifestCache::new(MANIFEST_CACHE_BYTES),
            tenants: Mutex::default(),
        }
    }

    /// Returns the newest snapshot. Concurrent calls share their requests, and a load continues if its callers leave.
    pub(crate) async fn newest(&self, tenant: &TenantId) -> Result<Arc<Root>, Fault> {
        self.of(tenant).next_check().await.map_err(|fault| fault.again())
    }

    /// Makes the next call of [`Snapshots::newest`] notice an index that has gone back. Other calls notice it within
    /// [`CHECK_INTERVAL`].
    pub(crate) fn recheck(&self, tenant: &TenantId) {
        self.of(tenant).needs_recheck.store(true, Ordering::Relaxed);
    }

    /// Makes the next call of [`Snapshots::newest`] return a snapshot that needs no manifests. It is rebuilt from the blocks if
    /// one is damaged.
    pub(crate) fn load_whole(&self, tenant: &TenantId) {
        self.of(tenant).needs_view.store(true, Ordering::Relaxed);
    }

    /// Returns the index of a tenant, to read the manifests of its snapshots.
    pub(crate) fn index(&self, tenant: &TenantId) -> Index {
        self.of(tenant).index.clone()
    }

    /// Returns the snapshot that was the newest at the last check.
    pub(crate) fn cached(&self, tenant: &TenantId) -> Option<Arc<Root>> {
        self.tenants.lock().get(tenant).and_then(|(snapshots, _)| snapshots.cached.lock().clone())
    }

    /// Whether the newest snapshot lacks a damaged block, whose services and times are unknown.
    pub(crate) fn lacks_block(&self, tenant: &TenantId) -> bool {
        self.of(tenant).lacks_block.load(Ordering::Relaxed)
    }

    fn of(&self, tenant: &TenantId) -> Arc<TenantSnapshots> {
        let SingleLogs { bucket, clock, .. } = &*self.single_logs;
        let mut tenants = self.tenants.lock();
        if tenants.len() >= MAX_TENANTS && !tenants.contains_key(tenant) {
            let oldest = tenants.iter().min_by_key(|(_, (_, used_nanos))| used_nanos).map(|(tenant, _)| tenant.clone());
            oldest.and_then(|oldest| tenants.remove(&oldest));
        }
        let new = || {
            let snapshots = TenantSnapshots {
                index: Index::with_cache(bucket.clone(), tenant.clone(), clock.clone(), self.manifests.clone()),
                single_logs: self.single_logs.clone(),
                loaded: Default::default(),
                next: Mutex::default(),
                needs_recheck: false.into(),
                needs_view: false.into(),
                cached: Mutex::default(),
                lacks_block: false.into(),
            };
            (Arc::new(snapshots), 0)
        };
        let (snapshots, used_nanos) = tenants.entry(tenant.clone()).or_insert_with(new);
        *used_nanos = clock.monotonic_nanos();
        snapshots.clone()
    }
}

impl TenantSnapshots {
    fn next_check(self: Arc<Self>) -> Check {
        let spawn = || {
            let panicked = |e| Fault::internal("the task that loads an index panicked").caused_by(e);
            let checking = tokio::spawn(self.clone().check());
            checking.map(move |checked| checked.map_err(panicked).flatten().map_err(Arc::new)).boxed().shared()
        };
        self.next.lock().get_or_insert_with(spawn).clone()
    }

    async fn check(self: Arc<Self>) -> Result<Arc<Root>, Fault> {
        let mut loaded = self.loaded.lock().await;
        *self.next.lock() = None;
        // The logs come first, because a takeover lists its blocks before it deletes the record.
        let single_logs = self.single_logs.names().await?;
        let is_newest = match &mut *loaded {
            Some(known) => self.is_newest(known).await?,
            None => false,
        };
        let needs_view = self.needs_view.swap(false, Ordering::Relaxed);
        let loaded = match &mut *loaded {
            Some(known) if is_newest && !needs_view => known,
            known => {
                let new = Box::pin(self.load(known.as_ref(), needs_view)).await?;
                known.insert(new)
            }
        };
        let clock = self.index.clock();
        loaded.lost_writers.retain(|(_, since_nanos)| clock.since(*since_nanos) < MAX_CHECK_INTERVAL);
        let lost = loaded.lost_writers.iter().map(|(writer, _)| writer.clone());
        let singles = single_logs.into_iter().map(|ingester| Writer { ingester, from_epoch: 0, from_nanos: None });
        let mut snapshot = loaded.snapshot.clone();
        for Writer { ingester, from_epoch, from_nanos } in lost.chain(singles) {
            if snapshot.writer(&ingester).is_none() {
                Arc::make_mut(&mut snapshot).enter_writer(&ingester, from_epoch, from_nanos);
            }
        }
        *self.cached.lock() = Some(snapshot.clone());
        Ok(snapshot)
    }

    /// Snapshots are trimmed from the oldest on. So if one exists and the next one does not, it is the newest. The first
    /// half is checked only from time to time, so that a query needs one request.
    async fn is_newest(&self, known: &mut Loaded) -> Result<bool, Fault> {
        let clock = self.index.clock();
        let seq = known.snapshot.seq();
        if !self.needs_recheck.swap(false, Ordering::Relaxed) && clock.since(known.seen_nanos) < CHECK_INTERVAL {
            return Ok(self.index.stamp(seq + 1).await?.is_none());
        }
        let started_nanos = clock.monotonic_nanos();
        let (own, next) = futures::try_join!(self.index.stamp(seq), self.index.stamp(seq + 1))?;
        let is_newest = own == known.stamp && next.is_none();
        if is_newest {
            known.seen_nanos = started_nanos;
        }
        Ok(is_newest)
    }

    async fn load(&self, known: Option<&Loaded>, needs_view: bool) -> Result<Loaded, Fault> {
        let seen_nanos = self.index.clock().monotonic_nanos();
        let (snapshot, unreadable) = match self.index.latest_root().await? {
            Ok(root) if !root.writers().is_empty() && !needs_view => (root, Vec::new()),
            // The index is missing or damaged, or a single process may have left blocks that it does not list.
            _ => self.index.view(PARALLEL_METAS).await.map(|view| (view.snapshot.into(), view.unreadable))?,
        };
        let stamp = self.index.stamp(snapshot.seq()).await?;
        let mut lost_writers = known.map(|known| known.lost_writers.clone()).unwrap_or_default();
        let has_gone_back = |known: &&Loaded| {
            let is_same = needs_view && stamp == known.stamp;
            snapshot.seq() <= known.snapshot.seq() && !is_same
        };
        if let Some(known) = known.filter(has_gone_back) {
            let tenant = self.index.tenant();
            let from = known.snapshot.seq();
            let to = snapshot.seq();
            tracing::warn!(%tenant, from, to, "the index has gone back: the bucket was restored or emptied");
            let now = self.index.clock().monotonic_nanos();
            lost_writers.extend(known.snapshot.writers().iter().map(|writer| (writer.clone(), now)));
        }
        lost_writers
            .retain(|(lost, _)| snapshot.writer(&lost.ingester).is_none() && !snapshot.is_retired(&lost.ingester));
        for (block, fault) in &unreadable {
            self.index.bucket().damaged(&meta_key(self.index.tenant(), *block), fault);
        }
        self.lacks_block.store(!unreadable.is_empty(), Ordering::Relaxed);
        Ok(Loaded { snapshot: Arc::new(snapshot), stamp, seen_nanos, lost_writers })
    }
}

impl SingleLogs {
    async fn names(&self) -> Result<Vec<String>, Fault> {
        let is_recent = |(names, listed_nanos): &(Vec<String>, u64)| {
            self.clock.since(*listed_nanos) < if names.is_empty() { LIST_LOGS_AFTER } else { LIST_FOUND_LOGS_AFTER }
        };
        let mut known = self.names.lock().await;
        if let Some((names, _)) = known.clone().filter(is_recent) {
            return Ok(names);
        }
        let records = WriterRecord::all(&self.bucket).await?;
        let names: Vec<String> =
            records.into_iter().filter(|record| record.is_standalone).map(|record| record.name).collect();
        *known = Some((names.clone(), self.clock.monotonic_nanos()));
        Ok(names)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;
    use flamestore_objstore::BucketOperation;
    use flamestore_objstore_testing::{Faulty, Verdict};
    use futures::TryStreamExt;

    use super::*;

    struct Fixture {
        clock: Arc<ManualClock>,
        index: Index,
        snapshots: Snapshots,
        /// The requests of `snapshots`. Each takes a second.
        requests: Arc<Mutex<Vec<(BucketOperation, String)>>>,
    }

    impl Fixture {
        fn new() -> Self {
            let bucket = Bucket::in_memory();
            let clock = ManualClock::at_nanos(1);
            let requests = Arc::new(Mutex::new(Vec::new()));
            let log = requests.clone();
            let slow = bucket.clone().through(|store| {
                let logged = Faulty::by_rule(store, move |operation, key| {
                    log.lock().push((operation, key.to_string()));
                    Verdict::Pass
                });
                Arc::new(logged.delayed(|_| tokio::time::sleep(Duration::from_secs(1)).boxed()))
            });
            let index = Index::new(bucket, TenantId::anonymous(), clock.clone());
            Fixture { snapshots: Snapshots::new(slow, clock.clone()), clock, index, requests }
        }

        async fn enter(&self, names: &str) {
            for name in names.split(' ') {
                self.index.list_flushed(&[], |root| root.enter_writer(name, 1, None)).await.unwrap();
            }
        }

        async fn writers(&self) -> String {
            let newest = self.snapshots.newest(self.index.tenant()).await.unwrap();
            Vec::from_iter(newest.writers().iter().map(|writer| writer.ingester.as_str())).join(" ")
        }

        async fn empty_bucket(&self) {
            for object in self.index.bucket().list("").try_collect::<Vec<_>>().await.unwrap() {
                self.index.bucket().delete(&object.key).await.unwrap();
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_newest_snapshot_is_read_once_even_if_its_first_caller_leaves() {
        let f = Fixture::new();
        f.enter("a").await;
        assert_eq!(f.writers().await, "a");
        f.enter("b c d").await;
        f.requests.lock().clear();
        tokio::time::timeout(Duration::from_millis(1500), f.writers()).await.unwrap_err();
        assert_eq!(futures::future::join_all((0..10).map(|_| f.writers())).await, ["a b c d"; 10]);
        let reads = f.requests.lock().clone().into_iter().filter(|(operation, _)| *operation == BucketOperation::Get);
        // The second one does not exist.
        assert!(reads.map(|(_, key)| key).eq([4, 5].map(|seq| format!("anonymous/index/{seq:020}.json.zst"))));
    }

    #[tokio::test(start_paused = true)]
    async fn an_unchanged_index_costs_one_request_and_another_one_every_few_seconds() {
        let f = Fixture::new();
        f.enter("a").await;
        f.writers().await;
        for (wait, requests) in [(0, 1), (4, 1), (1, 2), (4, 1)] {
            f.requests.lock().clear();
            f.clock.advance(Duration::from_secs(wait));
            assert_eq!((f.writers().await, f.requests.lock().len()), ("a".into(), requests));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_newest_snapshot_is_found_even_if_the_next_one_was_trimmed() {
        let f = Fixture::new();
        assert_eq!(f.writers().await, "");
        f.enter("a").await;
        assert_eq!(f.writers().await, "a");
        f.enter("b c d e f g h i j k").await;
        f.clock.advance(Duration::from_secs(1 << 33));
        assert_eq!(f.index.trim(None).await.unwrap(), 3);
        assert_eq!(f.writers().await, "a b c d e f g h i j k");
    }

    #[tokio::test(start_paused = true)]
    async fn an_index_that_goes_back_is_noticed_and_keeps_its_writers_for_a_while() {
        let f = Fixture::new();
        f.enter("a b").await;
        assert_eq!(f.writers().await, "a b");
        f.empty_bucket().await;
        f.enter("a the-same-number-again").await;
        f.clock.advance(CHECK_INTERVAL);
        assert_eq!(f.writers().await, "a b the-same-number-again");
        f.empty_bucket().await;
        f.snapshots.recheck(f.index.tenant());
        assert_eq!(f.snapshots.newest(f.index.tenant()).await.unwrap().seq(), 0);
        f.enter("c").await;
        assert_eq!(f.writers().await, "a b c the-same-number-again");
        f.clock.advance(MAX_CHECK_INTERVAL);
        assert_eq!(f.writers().await, "c");
    }

    #[tokio::test(start_paused = true)]
    async fn a_damaged_index_has_a_hole_where_only_summaries_remain() {
        let f = Fixture::new();
        let evict = |snapshot: &mut flamestore_index::Snapshot| {
            snapshot.evicted_until_nanos = Some(7);
            Ok(())
        };
        f.index.amend(1, evict).await.unwrap();
        assert_eq!(f.snapshots.newest(f.index.tenant()).await.unwrap().holes(), []);
        f.index.bucket().put(&format!("anonymous/index/{:020}.json.zst", 2), "?".into()).await.unwrap();
        let rebuilt = f.snapshots.newest(f.index.tenant()).await.unwrap();
        assert!(rebuilt.holes().iter().map(|hole| (hole.range.from_nanos, hole.range.to_nanos)).eq([(0, 7)]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_single_process_is_a_writer_until_its_log_is_taken_over() {
        let f = Fixture::new();
        let record = WriterRecord { name: "one".into(), is_standalone: true, ..WriterRecord::default() };
        record.write(f.index.bucket()).await.unwrap();
        assert_eq!(f.writers().await, "one");
        record.delete(f.index.bucket()).await.unwrap();
        f.clock.advance(LIST_FOUND_LOGS_AFTER);
        assert_eq!(f.writers().await, "");
    }
}
