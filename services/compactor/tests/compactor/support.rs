//! A simulated process with a persistent bucket and data folder, and the list of acknowledged profiles.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use flamestore_admin::{Admin, AdminConfig, AdminObserver, AdminParts};
use flamestore_block::BlockCache;
use flamestore_clock::{Clock, ManualClock, Rng, SeededRng};
use flamestore_compaction::PlanConfig;
use flamestore_compactor::{Compactor, CompactorConfig, CompactorMetrics, CompactorParts, ManifestRules, Members};
use flamestore_contract::{Ingester, PushedProfile, Reader};
use flamestore_engine::{Engine, EngineConfig};
use flamestore_limits::{Limits, Overrides};
use flamestore_model::{
    Annotation, Completeness, Fault, LabelQuery, Labels, LabelsWanted, Missing, ProfileId, ProfileType, Select,
    StoredSeries, TenantId, TimeRange, TreeQuery,
};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_pprof::NormalizeOptions;
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_scan::{ReadConfig, ReadContext};
use flamestore_telemetry::metrics::{By, Counter};
use flamestore_telemetry::{Metrics, Traces};
use futures::{FutureExt, TryStreamExt};
use parking_lot::Mutex;

use crate::call_order::CallOrder;
use crate::disk::FakeDisk;
use crate::peers::OneEngine;

pub(crate) const TYPE: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
/// Far ahead of the system clock, which sets the write times of objects. So all objects look old enough to be deleted.
pub(crate) const START_NANOS: i64 = 4_102_444_800_000_000_000;
const HOUR: i64 = 3_600_000_000_000;
pub(crate) const RETENTION_NANOS: i64 = 24 * HOUR;

/// Counts of events over all seeds, to check that the simulation covers them.
#[derive(Default)]
pub(crate) struct EventCounts {
    metrics: Arc<Metrics>,
    /// Number of bucket outages.
    pub(crate) faults: AtomicU64,
    /// Injected faults, by kind.
    pub(crate) failed_before: AtomicU64,
    pub(crate) failed_after: AtomicU64,
    pub(crate) throttled: AtomicU64,
    pub(crate) partial_reads: AtomicU64,
    pub(crate) flipped_bits: AtomicU64,
    pub(crate) delayed: AtomicU64,
    /// Number of outdated listings.
    pub(crate) stale_lists: Arc<AtomicU64>,
    pub(crate) starts_with_faults: AtomicU64,
    pub(crate) crashes: AtomicU64,
    pub(crate) restarts_with_log: AtomicU64,
    pub(crate) deletions: AtomicU64,
    /// Number of index snapshots that were damaged in the bucket.
    pub(crate) damaged: AtomicU64,
    /// Number of blocks whose objects were deleted by hand. `given_up` is the number of those that counted as lost
    /// before they were restored.
    pub(crate) missing_objects: AtomicU64,
    pub(crate) given_up: AtomicU64,
    /// Number of times another process used the bucket.
    pub(crate) other_processes: AtomicU64,
    /// Number of indexes that were rebuilt from the blocks.
    pub(crate) rebuilt: AtomicU64,
    /// Number of uploaded roll-ups of an hour.
    pub(crate) rolled_up: AtomicU64,
    pub(crate) checks: AtomicU64,
    pub(crate) corrupt: Mutex<Vec<String>>,
}

impl EventCounts {
    pub(crate) fn compactor(&self) -> Arc<CompactorMetrics> {
        self.metrics.get()
    }

    /// The sum of a counter over the tenants of a test.
    pub(crate) fn of_tenants(&self, counter: fn(&CompactorMetrics) -> &By<Counter, 1>) -> u64 {
        (0..4).map(|n| counter(&self.compactor()).with([tenant_of(n).as_str()]).get()).sum()
    }
}

impl AdminObserver for EventCounts {
    fn corrupt(&self, _: &TenantId, fault: &Fault) {
        self.rebuilt.fetch_add(u64::from(fault.to_string().contains("/index/")), SeqCst);
        self.corrupt.lock().push(fault.to_string());
    }
}

impl flamestore_scan::ReadObserver for EventCounts {
    fn unreadable(&self, _: &TenantId, fault: &Fault) {
        self.corrupt.lock().push(fault.to_string());
    }
}

/// Injects random faults into bucket calls while it is active.
pub(crate) struct FaultInjector {
    is_active: AtomicBool,
    rng: SeededRng,
    /// Faults are drawn in the order of the calls, so a simulation fixes that order.
    pub(crate) order: OnceLock<CallOrder>,
    flips_left: AtomicU64,
    /// All calls so far that write, list or fail, with their results.
    trace: Mutex<Vec<String>>,
    events: Arc<EventCounts>,
}

impl FaultInjector {
    pub(crate) fn begin(&self) {
        // Only one bit flip, because a repeated one at the same offset would count as permanent damage, which other
        // tests cover.
        self.flips_left.store(1, SeqCst);
        self.is_active.store(true, SeqCst);
    }

    pub(crate) fn end(&self) {
        self.is_active.store(false, SeqCst);
    }

    pub(crate) fn trace(&self) -> Vec<String> {
        self.trace.lock().clone()
    }

    fn verdict(&self, op: BucketOperation) -> Verdict {
        if !self.is_active.load(SeqCst) {
            return Verdict::Pass;
        }
        let events = &self.events;
        let reads = matches!(op, BucketOperation::Get | BucketOperation::GetRange);
        let (verdict, counter) = match self.rng.next_u64() % 100 {
            0 | 1 => (Verdict::FailBefore, &events.failed_before),
            2 | 3 => (Verdict::FailAfter, &events.failed_after),
            4 | 5 => (Verdict::Throttle, &events.throttled),
            6..=8 if reads => (Verdict::PartialRead, &events.partial_reads),
            9..=20 if reads && self.flips_left.swap(0, SeqCst) > 0 => (Verdict::FlipBit, &events.flipped_bits),
            // The store counts these, because it knows whether the listing would have been different.
            6..=59 if op == BucketOperation::List => return Verdict::StaleList,
            _ => return Verdict::Pass,
        };
        counter.fetch_add(1, SeqCst);
        verdict
    }

    async fn delay(self: Arc<Self>, call: String) {
        if let Some(order) = self.order.get() {
            self.events.delayed.fetch_add(u64::from(order.wait(call).await), SeqCst);
        }
    }
}

/// An acknowledged profile.
#[derive(Debug, Clone)]
pub(crate) struct Pushed {
    pub(crate) tenant: u8,
    pub(crate) service: u64,
    pub(crate) time: i64,
    pub(crate) id: ProfileId,
    pub(crate) value: i64,
}

/// A simulated process with a persistent bucket and data folder.
pub(crate) struct World {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) bucket: Bucket,
    /// Number of calls until the bucket fails. The last one takes effect, but its response is lost. Negative means no
    /// failure.
    pub(crate) calls_left: Arc<AtomicI64>,
    pub(crate) injector: Arc<FaultInjector>,
    pub(crate) clock: Arc<ManualClock>,
    pub(crate) rng: SeededRng,
    pub(crate) events: Arc<EventCounts>,
    pub(crate) setup: Setup,
    pub(crate) process: Option<(Arc<Engine>, Compactor)>,
    pub(crate) pushed: Vec<Pushed>,
}

impl World {
    pub(crate) async fn new(seed: u64, events: Arc<EventCounts>) -> Self {
        Self::tuned(seed, events, |_| {}).await
    }

    pub(crate) async fn tuned(seed: u64, events: Arc<EventCounts>, tune: fn(&mut CompactorConfig)) -> Self {
        let setup = Setup { tune, disk: FakeDisk::new(), members: Arc::new(Mutex::new(Members::Alone)) };
        let calls_left = Arc::new(AtomicI64::new(-1));
        let injector = Arc::new(FaultInjector {
            is_active: AtomicBool::new(false),
            rng: SeededRng::new(seed ^ 0x5707),
            order: OnceLock::new(),
            flips_left: AtomicU64::new(0),
            trace: Mutex::default(),
            events: events.clone(),
        });
        let left = calls_left.clone();
        let counts = events.clone();
        let verdict = {
            let injector = injector.clone();
            move |op: BucketOperation| {
                let verdict = match left.load(SeqCst) {
                    0 => Verdict::FailBefore,
                    1 => Verdict::FailAfter,
                    2.. => Verdict::Pass,
                    _ => return injector.verdict(op),
                };
                let _ = left.fetch_update(SeqCst, SeqCst, |n| (n > 0).then_some(n - 1));
                counts.faults.fetch_add(u64::from(verdict != Verdict::Pass), SeqCst);
                verdict
            }
        };
        let fault_injector = injector.clone();
        let disk = setup.disk.clone();
        let counts = events.clone();
        let rule = move |op: BucketOperation, path: &object_store::path::Path| {
            let verdict = match verdict(op) {
                Verdict::Pass => disk.verdict(op, path),
                verdict => verdict,
            };
            let is_stored = matches!(op, BucketOperation::Put | BucketOperation::PutCreate) && verdict == Verdict::Pass;
            counts.rolled_up.fetch_add(u64::from(is_stored && path.as_ref().contains("/rollup_1h")), SeqCst);
            // Successful reads are not traced, because concurrent reads have no fixed order.
            if matches!(op, BucketOperation::Get | BucketOperation::GetRange) && verdict == Verdict::Pass {
                return verdict;
            }
            fault_injector.trace.lock().push(format!("{} {path} {verdict:?}", op.as_str()));
            verdict
        };
        let delays = injector.clone();
        let delay = move |op, path: &object_store::path::Path| delays.clone().delay(format!("{op:?} {path}")).boxed();
        let faulty =
            Faulty::by_rule(setup.disk.store(), rule).delayed_by_path(delay).counting_stale(events.stale_lists.clone());
        let bucket = Bucket::new(Arc::new(faulty), "").unwrap();
        let clock = ManualClock::at_nanos(START_NANOS);
        let dir = tempfile::tempdir().unwrap();
        let process = Some(start(&dir, &bucket, &clock, &events, &setup).await.unwrap());
        let rng = SeededRng::new(seed);
        World { dir, bucket, calls_left, injector, clock, rng, events, setup, process, pushed: vec![] }
    }

    /// Another process on the same bucket, with its own data folder.
    pub(crate) async fn beside(world: &World) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let setup = world.setup.clone();
        let bucket = world.bucket.clone();
        let clock = world.clock.clone();
        let events = world.events.clone();
        let process = Some(start_as(4, &dir, &bucket, &clock, &events, &setup).await.unwrap());
        let calls_left = world.calls_left.clone();
        let injector = world.injector.clone();
        let rng = SeededRng::new(4);
        World { dir, bucket, calls_left, injector, clock, rng, events, setup, process, pushed: vec![] }
    }

    pub(crate) fn engine(&self) -> &Engine {
        &self.process.as_ref().unwrap().0
    }

    /// Also reports the blocks that queries have missed, as a store-gateway does.
    pub(crate) fn compactor(&self) -> &Compactor {
        let (engine, compactor) = self.process.as_ref().unwrap();
        for block in engine.reads().unreadable.unreported().into_iter().filter(|block| block.is_missing) {
            compactor.note_missed(&block.tenant, flamestore_block::Ulid(block.id));
            engine.reads().unreadable.reported(block);
        }
        compactor
    }

    pub(crate) fn below(&self, n: u64) -> u64 {
        self.rng.next_u64() % n
    }

    /// Kills the process and starts a new one. With injected faults this may take several attempts.
    pub(crate) async fn crash(&mut self) {
        self.calls_left.store(-1, SeqCst);
        // The old process must be dropped first, because it has the lock of the data folder.
        drop(self.process.take());
        let mut attempts = 0;
        while self.process.is_none() {
            let with_faults = self.injector.is_active.load(SeqCst);
            match start(&self.dir, &self.bucket, &self.clock, &self.events, &self.setup).await {
                Ok(process) => {
                    self.events.starts_with_faults.fetch_add(u64::from(with_faults), SeqCst);
                    self.process = Some(process);
                }
                Err(fault) => assert!(with_faults, "the start failed without injected faults: {fault}"),
            }
            attempts += 1;
            if attempts == 20 {
                self.injector.end();
            }
        }
        self.events.crashes.fetch_add(1, SeqCst);
        self.events.restarts_with_log.fetch_add(u64::from(self.engine().stats().memory_bytes > 0), SeqCst);
    }

    /// Damages the newest `many` snapshots of an index.
    pub(crate) async fn damage_index(&self, tenant: u8, many: usize) {
        let folder = format!("{}/index", tenant_of(tenant));
        let mut keys: Vec<String> = self.bucket.list(&folder).map_ok(|o| o.key).try_collect().await.unwrap();
        keys.retain(|key| key.starts_with(&format!("{folder}/0")));
        keys.sort();
        for key in keys.iter().rev().take(many) {
            self.flip_bit(key).await;
            self.events.damaged.fetch_add(1, SeqCst);
        }
    }

    /// The keys of the manifests and their lists, the oldest first.
    pub(crate) async fn manifests(&self, tenant: u8) -> Vec<String> {
        let folder = format!("{}/index/manifests", tenant_of(tenant));
        let mut keys: Vec<String> = self.bucket.list(&folder).map_ok(|o| o.key).try_collect().await.unwrap();
        keys.sort();
        keys
    }

    pub(crate) async fn flip_bit(&self, key: &str) {
        let mut bytes = self.bucket.get(key).await.unwrap().to_vec();
        let at = bytes.len() / 3;
        bytes[at] ^= 1;
        self.bucket.put(key, bytes.into()).await.unwrap();
    }

    /// Pushes a random profile with a recent time. Some of its samples have a span.
    pub(crate) async fn push(&mut self) {
        let tenant = self.below(2) as u8;
        let time = self.clock.now_nanos() - self.below(40 * 60) as i64 * 1_000_000_000;
        let id = ProfileId::v7((time / 1_000_000) as u64, self.rng.next_u128());
        let service = self.below(3);
        let pod = self.below(2);
        let stack = self.below(4);
        let value = 350 + self.below(1000) as i64;
        self.push_one(tenant, service, pod, stack, time, id, value).await;
    }

    #[expect(clippy::too_many_arguments)]
    pub(crate) async fn push_one(
        &mut self,
        tenant: u8,
        service: u64,
        pod: u64,
        stack: u64,
        time: i64,
        id: ProfileId,
        value: i64,
    ) {
        let mut w = PprofWriter::new();
        w.sample_type("cpu", "nanoseconds");
        w.time_nanos(time);
        let frames = [w.frame(&format!("leaf{stack}")), w.frame(&format!("work{}", stack / 2)), w.frame("main")];
        // Many samples, so that the block gets a roll-up.
        let parts = value.min(350);
        for part in 0..parts {
            let span = format!("{:016x}", 0xab00 + stack * 1000 + part as u64);
            let value = value / parts + i64::from(part < value % parts);
            w.sample(&frames, &[value], &[EncodedLabel::Text { key: "span_id", text: &span }]);
        }
        w.sample(&frames[1..], &[1], &[]);
        let labels = Labels::from_pairs([
            ("service_name", format!("svc-{service}")),
            ("pod", format!("p{pod}")),
            ("__profile_type__", TYPE.to_owned()),
        ]);
        let profile = PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: id,
            time_nanos: time,
            raw: w.finish().into(),
            options: NormalizeOptions::default(),
            series: vec![StoredSeries { labels, group: 0, column: 0 }],
            annotations: annotations_of(value + 1),
            decoded: None,
        };
        // The push must succeed, because the log is on a disk without injected faults.
        self.engine().push(&tenant_of(tenant), vec![profile]).await.pop().unwrap().unwrap();
        self.pushed.push(Pushed { tenant, service, time, id, value: value + 1 });
    }

    /// Results of all kinds of queries over all profiles, as sorted text.
    pub(crate) async fn answers(&self) -> Vec<String> {
        let mut out = Vec::new();
        for t in 0..2 {
            let tenant = tenant_of(t);
            let mut select = Select::everything(TimeRange { from_nanos: 0, to_nanos: i64::MAX });
            select.profile_type = Some(ProfileType::parse(TYPE).unwrap());
            let query = TreeQuery::whole(select);
            let mut lines = Vec::new();
            for mut s in self.engine().points(&tenant, &query).await.unwrap().value {
                s.points.sort_by_key(|p| (p.time_nanos, p.profile_id));
                s.notes.sort_by(|a, b| (a.time_nanos, &a.annotation).cmp(&(b.time_nanos, &b.annotation)));
                lines.push(format!("{s:?}"));
            }
            for mut s in self.engine().spans(&tenant, &query.select).await.unwrap().value {
                s.observed.sort_by_key(|o| (o.time_nanos, o.profile_id, o.span_id));
                lines.push(format!("{s:?}"));
            }
            let labels = LabelQuery { select: query.select.clone(), wanted: LabelsWanted::All };
            for set in self.engine().labels(&tenant, &labels).await.unwrap().value {
                lines.push(format!("{set:?}"));
            }
            let tree = self.engine().tree(&tenant, &query).await.unwrap().value;
            lines.push(format!("{:?}", tree.flamegraph()));
            let profile = self.engine().profile(&tenant, &query).await.unwrap().value;
            lines.push(format!("{}", profile.total()));
            lines.sort();
            out.extend(lines);
        }
        out
    }

    /// A random time in the last hours, often at or next to a multiple of an hour or of five minutes.
    fn border(range: TimeRange, rng: &SeededRng) -> i64 {
        let below = |n: u64| (rng.next_u64() % n) as i64;
        let at = range.to_nanos - below(300) * 60_000_000_000;
        let grid = [HOUR, HOUR / 12, 1][below(3) as usize];
        (at.div_euclid(grid) * grid + below(3) - 1).clamp(range.from_nanos, range.to_nanos)
    }

    /// Returns the total of each profile of a tenant, and whether the answer is complete. Each profile must occur once.
    pub(crate) async fn answered(&self, t: u8, when: &str) -> (BTreeMap<ProfileId, i64>, bool) {
        let now = self.clock.now_nanos();
        let range = TimeRange { from_nanos: now - RETENTION_NANOS, to_nanos: now };
        let points = self.engine().points(&tenant_of(t), &all(range)).await.unwrap();
        let mut found = BTreeMap::new();
        for p in points.value.iter().flat_map(|s| &s.points) {
            assert!(found.insert(p.profile_id, p.total).is_none(), "{when}: a profile is returned twice");
        }
        (found, is_whole(&points.completeness))
    }

    /// Compares query results with the acknowledged profiles.
    pub(crate) async fn check(&self, when: &str) {
        let now = self.clock.now_nanos();
        let range = TimeRange { from_nanos: now - RETENTION_NANOS, to_nanos: now };
        for t in 0..2 {
            let expected: BTreeMap<ProfileId, i64> = self
                .pushed
                .iter()
                .filter(|p| p.tenant == t && range.contains(p.time))
                .map(|p| (p.id, p.value))
                .collect();
            let query = all(range);
            let tenant = tenant_of(t);
            let points = self.engine().points(&tenant, &query).await.unwrap();
            assert!(is_whole(&points.completeness), "{when}");
            let mut found = BTreeMap::new();
            for p in points.value.iter().flat_map(|s| &s.points) {
                assert!(found.insert(p.profile_id, p.total).is_none(), "{when}: a profile is returned twice");
            }
            assert_eq!(found, expected, "{when}: tenant {t}");
            let notes = points.value.iter().flat_map(|s| &s.notes);
            let mut notes: Vec<_> = notes.map(|n| (n.time_nanos, n.annotation.clone())).collect();
            let of = |p: &Pushed| annotations_of(p.value).into_iter().map(|a| (p.time, a)).collect::<Vec<_>>();
            let mut noted: Vec<_> = self.pushed.iter().filter(|p| expected.contains_key(&p.id)).flat_map(of).collect();
            notes.sort();
            noted.sort();
            assert_eq!(notes, noted, "{when}: tenant {t}");
            let tree = self.engine().tree(&tenant, &query).await.unwrap().value;
            assert_eq!(tree.total(), expected.values().sum::<i64>(), "{when}: tenant {t}");
            // A range that cuts through roll-ups or ends at their borders.
            let rng = SeededRng::new(now as u64 ^ u64::from(t));
            let a = Self::border(range, &rng);
            let b = Self::border(range, &rng);
            let cut = TimeRange { from_nanos: a.min(b), to_nanos: a.max(b) };
            let inside = self.pushed.iter().filter(|p| p.tenant == t && range.contains(p.time) && cut.contains(p.time));
            let expected: i64 = inside.map(|p| p.value).sum();
            let query = TreeQuery::whole(Select { range: cut, ..query.select });
            let tree = self.engine().tree(&tenant, &query).await.unwrap().value;
            assert_eq!(tree.total(), expected, "{when}: tenant {t}, {cut:?}");
        }
        self.events.checks.fetch_add(1, SeqCst);
    }
}

pub(crate) fn all(range: TimeRange) -> TreeQuery {
    let mut select = Select::everything(range);
    select.profile_type = Some(ProfileType::parse(TYPE).unwrap());
    TreeQuery::whole(select)
}

/// Every third profile has an annotation, depending on its total.
fn annotations_of(total: i64) -> Vec<Annotation> {
    if total % 3 == 0 { vec![Annotation::new("sampled", format!("{{\"body\":{}}}", total % 2))] } else { Vec::new() }
}

pub(crate) fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

pub(crate) fn tenant_of(n: u8) -> TenantId {
    TenantId::parse(&format!("tenant-{n}")).unwrap()
}

/// Options that differ between tests.
#[derive(Clone)]
pub(crate) struct Setup {
    pub(crate) tune: fn(&mut CompactorConfig),
    pub(crate) disk: Arc<FakeDisk>,
    pub(crate) members: Arc<Mutex<Members>>,
}

async fn start(
    dir: &tempfile::TempDir,
    bucket: &Bucket,
    clock: &Arc<ManualClock>,
    events: &Arc<EventCounts>,
    setup: &Setup,
) -> Result<(Arc<Engine>, Compactor), Fault> {
    start_as(3, dir, bucket, clock, events, setup).await
}

/// The name of the store is derived from `seed`.
async fn start_as(
    seed: u64,
    dir: &tempfile::TempDir,
    bucket: &Bucket,
    clock: &Arc<ManualClock>,
    events: &Arc<EventCounts>,
    setup: &Setup,
) -> Result<(Arc<Engine>, Compactor), Fault> {
    let mut config = EngineConfig::in_dir(dir.path().join("data"));
    config.wal.segment_bytes = 40_000;
    let engine = Arc::new(Engine::new(flamestore_engine::EngineParts {
        memory: flamestore_memory::Budget::unlimited(),
        config,
        bucket: bucket.clone(),
        reads: ReadContext::new(
            &ReadConfig::in_dir(dir.path()),
            bucket.clone(),
            BlockCache::new(16 << 20),
            &flamestore_memory::Budget::unlimited(),
            clock.clone(),
            events.clone(),
        ),
        clock: clock.clone(),
        rng: Arc::new(SeededRng::new(seed)),
        observer: Arc::new(flamestore_engine::SilentEngineObserver),
        wal_observer: Arc::new(flamestore_wal::SilentWalObserver),
    }));
    engine.start().await?;
    let compactor = compactor(dir, bucket, clock, events, setup, engine.clone(), None);
    Ok((engine, compactor))
}

/// `name` overrides the name of the store, to simulate a compactor on another machine.
pub(crate) fn compactor(
    dir: &tempfile::TempDir,
    bucket: &Bucket,
    clock: &Arc<ManualClock>,
    events: &Arc<EventCounts>,
    setup: &Setup,
    engine: Arc<Engine>,
    name: Option<&str>,
) -> Compactor {
    let mut limits = Limits::default();
    limits.set("retention_period", &serde_json::json!("24h")).unwrap();
    let mut config = CompactorConfig {
        admin: AdminConfig {
            cleanup_interval: Duration::from_secs(1),
            deletion_delay: Duration::from_secs(1800),
            cleanup_enabled: true,
            max_tenant_bytes: None,
            max_parallel_metas: 4,
        },
        compaction_interval: Duration::from_secs(1),
        enforcement_interval: Duration::from_secs(1),
        plan: PlanConfig {
            ranges: [1, 2, 8].map(|h| Duration::from_secs(3600 * h)).to_vec(),
            settle: Duration::from_secs(300),
            max_memory_bytes: 64 << 20,
            limits: Default::default(),
        },
        data_dir: dir.path().join("compactor"),
        concurrency: 2,
        max_time_on_tenant: None,
        summary_part_services: 64,
        disk: None,
        // Every compacted block and every summary is in a manifest.
        manifests: Some(ManifestRules { open_days: 0, min_entries: 1 }),
        enabled_tenants: vec![],
        disabled_tenants: vec![],
    };
    (setup.tune)(&mut config);
    let admin = Admin::new(
        config.admin.clone(),
        AdminParts {
            bucket: bucket.clone(),
            overrides: Arc::new(Overrides::new(limits)),
            clock: clock.clone(),
            rng: Arc::new(SeededRng::new(11)),
            peers: Arc::new(OneEngine(engine.clone())),
            store: Some(engine.clone()),
            observer: events.clone(),
        },
    );
    let name = name.map(str::to_owned).or(engine.name()).unwrap();
    let members = setup.members.clone();
    Compactor::new(
        config,
        admin,
        CompactorParts {
            members: Box::new(move || *members.lock()),
            pacing: flamestore_tasks::Pacing::default(),
            reads: ReadContext::new(
                &ReadConfig::in_dir(dir.path()),
                bucket.clone(),
                BlockCache::new(4 << 20),
                &flamestore_memory::Budget::unlimited(),
                clock.clone(),
                Arc::new(()),
            ),
            name,
            memory: flamestore_memory::Budget::unlimited(),
            disk: setup.disk.clone(),
            metrics: events.metrics.clone(),
            traces: Traces::off(),
        },
    )
}

/// Whether an answer lacks nothing but the profiles that were deleted for space.
fn is_whole(missing: &Completeness) -> bool {
    missing.iter().all(|part| *part == Missing::DeletedForSpace)
}
