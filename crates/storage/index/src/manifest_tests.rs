//! Tests of indexes with manifests. A manifest has at most 8 entries here, unless a day has more.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use flamestore_block::{Meta, Origin, Ulid};
use flamestore_clock::{Clock, ManualClock, Rng, SeededRng};
use flamestore_model::{Fault, Kind, TenantId, TimeRange};
use flamestore_objstore::{Bucket, BucketOperation};
use flamestore_objstore_testing::{Faulty, Verdict};
use flamestore_summary::{Period, SummaryInfo};

use crate::view::tests::{deletion, meta};
use crate::{Excerpt, Index, Need, Root, Snapshot, Why};

const DAY: i64 = Period::Day.nanos();
const TODAY: i64 = 20_000 * DAY;
const BLOCKS_A_DAY: i64 = 6;

fn day(age: i64) -> TimeRange {
    Period::Day.around(TODAY - age * DAY)
}

/// A block with one flush of ingester `i`, which has profiles of the middle of a day.
fn block(level: u32, age: i64, flushed_ms: i64) -> Meta {
    let origin = Origin { ingester: "i".into(), epoch: flushed_ms as u64 };
    let ulid = Ulid::new(origin.epoch, level.into());
    let (origin, origins) = if level == 0 { (origin, Vec::new()) } else { (Origin::default(), vec![origin]) };
    let noon = day(age).from_nanos + DAY / 2;
    Meta { ulid, origin, origins, min_time_nanos: noon, max_time_nanos: noon + 9, ..meta(0, level) }
}

fn compacted(age: i64, number: i64) -> Meta {
    block(3, age, day(age).from_nanos / 1_000_000 + number)
}

/// A block that was flushed today.
fn flushed(age: i64, number: i64) -> Meta {
    block(0, age, TODAY / 1_000_000 + 1000 + number)
}

fn summary(age: i64, period: &str, hour: i64) -> SummaryInfo {
    let ulid = Ulid::new((day(age).from_nanos / 1_000_000 + hour * 3_600_000) as u64, period.len() as u128);
    serde_json::from_value(serde_json::json!({"version": 4, "ulid": ulid, "period": period})).unwrap()
}

/// The entries of today and of earlier days.
fn history(days: i64) -> Snapshot {
    let mut snapshot = Snapshot::empty("t");
    snapshot.set_brief(true);
    snapshot.enter_writer("i", (TODAY / 1_000_000) as u64, None);
    for age in 0..=days {
        (0..BLOCKS_A_DAY).for_each(|number| snapshot.add(compacted(age, number)));
        for hour in 10..14 {
            snapshot.enter_summary(summary(age, "hour", hour));
        }
        snapshot.enter_summary(summary(age, "day", 0));
    }
    snapshot
}

struct Fixture {
    bucket: Bucket,
    clock: Arc<ManualClock>,
    requests: Arc<Mutex<Vec<(BucketOperation, String)>>>,
}

impl Fixture {
    /// Today and yesterday are open.
    async fn with(mut snapshot: Snapshot) -> Self {
        let requests = Arc::new(Mutex::new(Vec::new()));
        let log = requests.clone();
        let bucket = Bucket::in_memory().through(|store| {
            Arc::new(Faulty::by_rule(store, move |operation, key| {
                log.lock().unwrap().push((operation, key.to_string()));
                Verdict::Pass
            }))
        });
        let fixture = Fixture { bucket, clock: ManualClock::at_nanos(TODAY + DAY / 2), requests };
        for meta in &snapshot.blocks {
            fixture.upload(meta).await;
        }
        snapshot.open_from_nanos = Some(day(1).from_nanos);
        fixture.index().edit(&snapshot, |_| Ok(())).await.unwrap();
        fixture.take_requests();
        fixture
    }

    /// The index of a process with an empty cache.
    fn index(&self) -> Index {
        Index::new(self.bucket.clone(), TenantId::parse("t").unwrap(), self.clock.clone())
    }

    async fn upload(&self, meta: &Meta) {
        self.bucket.put(&meta.key("meta.json"), meta.to_json().unwrap().into()).await.unwrap();
    }

    async fn whole(&self) -> Snapshot {
        self.index().latest().await.unwrap().snapshot.unwrap()
    }

    async fn root(&self) -> Arc<Root> {
        Arc::new(self.index().latest_root().await.unwrap().unwrap())
    }

    async fn excerpt(&self, need: &Need) -> Excerpt {
        self.index().excerpt(self.root().await, need).await.unwrap()
    }

    async fn edit(&self, change: impl Fn(&mut Snapshot)) -> Snapshot {
        let change = |snapshot: &mut Snapshot| {
            change(snapshot);
            Ok(())
        };
        self.index().amend(4, change).await.unwrap()
    }

    fn take_requests(&self) -> Vec<(BucketOperation, String)> {
        std::mem::take(&mut self.requests.lock().unwrap())
    }

    /// Returns the numbers of manifests and lists that were read and written since the last call.
    fn manifest_requests(&self) -> (usize, usize) {
        let requests = self.take_requests();
        let count = |wanted| requests.iter().filter(|(it, key)| *it == wanted && key.contains("/manifests/")).count();
        (count(BucketOperation::Get), count(BucketOperation::Put))
    }

    async fn names_in(&self, folder: &str) -> BTreeSet<String> {
        self.bucket.list_files(folder).await.unwrap().iter().map(|object| object.name().to_owned()).collect()
    }

    /// The key of the manifest with the blocks of a day.
    async fn manifest_of(&self, age: i64) -> String {
        let excerpt = self.excerpt(&Need { blocks: vec![day(age)], ..Need::default() }).await;
        self.index().manifest_key(*excerpt.manifests.keys().next().unwrap())
    }
}

fn entries(snapshot: &Snapshot) -> Snapshot {
    Snapshot { seq: 0, written_ms: 0, open_from_nanos: None, ..snapshot.clone() }
}

#[tokio::test]
async fn a_flush_reads_and_writes_as_much_with_ten_times_the_history() {
    let mut costs = Vec::new();
    for days in [10, 100] {
        let f = Fixture::with(history(days)).await;
        f.index().list_flushed(&[flushed(0, 1)], |root| root.enter_writer("i", u64::MAX, None)).await.unwrap();
        let requests = f.take_requests();
        assert!(
            requests.iter().all(|(_, key)| !key.contains("/manifests") && !key.contains("/blocks")),
            "{requests:?}"
        );
        let latest = f.index().latest().await.unwrap();
        assert_eq!(latest.snapshot.unwrap().blocks.len() as i64, (days + 1) * BLOCKS_A_DAY + 1);
        costs.push((requests.len(), latest.bytes));
    }
    assert!(costs[1].0 == costs[0].0 && costs[1].1 * 10 <= costs[0].1 * 11, "{costs:?}");
}

#[tokio::test]
async fn a_late_flush_rewrites_only_the_summaries_of_its_day() {
    let f = Fixture::with(history(30)).await;
    f.index().list_flushed(&[flushed(9, 1)], |_| {}).await.unwrap();
    assert_eq!(f.manifest_requests(), (2, 2), "the list and one manifest");
    let mut expected = history(30);
    expected.list_new([&flushed(9, 1)]);
    assert_ne!(expected.summaries, history(30).summaries);
    assert_eq!(entries(&f.whole().await), expected);
}

#[tokio::test]
async fn a_flush_whose_profiles_are_in_a_settled_block_is_not_listed_again() {
    let f = Fixture::with(history(30)).await;
    // Its times do not lead to that block, as after a deletion of its other profiles.
    let again = block(0, 0, compacted(20, 3).origins[0].epoch as i64);
    let listed = f.index().list_flushed(std::slice::from_ref(&again), |_| {}).await.unwrap();
    assert!(listed.origins().any(|origin| *origin == again.origin));
    assert_eq!(entries(&f.whole().await), history(30));
}

#[tokio::test]
async fn an_excerpt_loads_the_manifests_of_its_need() {
    let f = Fixture::with(history(30)).await;
    let recent = f.excerpt(&Need::within(day(0))).await;
    assert_eq!((recent.blocks().count() as i64, f.manifest_requests()), (2 * BLOCKS_A_DAY, (0, 0)));
    let week = day(16).span(day(10));
    let summaries = f.excerpt(&Need { summaries: vec![week], ..Need::default() }).await;
    let infos = |listed: Vec<flamestore_summary::ListedSummary>| Vec::from_iter(listed.into_iter().map(|it| it.info));
    assert_eq!(infos(summaries.summaries_in(week)), infos(history(30).summaries_in(week)));
    assert_eq!(summaries.blocks().count(), recent.blocks().count());

    let bounds = Need { bounds_from_nanos: vec![day(20).from_nanos], ..Need::default() };
    f.take_requests();
    let first = f.excerpt(&bounds).await.blocks().map(|meta| meta.min_time_nanos).min();
    assert_eq!((first, f.manifest_requests()), (Some(compacted(20, 0).min_time_nanos), (3, 0)));
    f.edit(|snapshot| snapshot.deletions = vec![deletion(1, 1, &[compacted(20, 0).ulid.0])]).await;
    assert_eq!(f.excerpt(&bounds).await.blocks().count() as i64, 21 * BLOCKS_A_DAY, "any block may have the bounds");
}

/// The model is a snapshot in memory, to which the same changes are applied.
#[tokio::test]
async fn edits_of_some_days_give_the_same_index_as_edits_of_all() {
    for seed in 0..10 {
        let rng = SeededRng::new(seed);
        let below = |n: i64| (rng.next_u64() % n as u64) as i64;
        let mut model = history(8);
        let f = Fixture::with(model.clone()).await;
        for step in 0..40 {
            let age = below(14);
            let in_day = Vec::from_iter(model.blocks.iter().filter(|it| it.range().overlaps(day(age))).cloned());
            let merge = |snapshot: &mut Snapshot| {
                snapshot.kill_all(in_day.iter().map(|meta| (meta.ulid, Why::Compaction)), 1);
                let mut origins = Vec::from_iter(in_day.iter().flat_map(Meta::origins).cloned());
                origins.sort();
                snapshot.add(Meta { origins, ..compacted(age, 100 + step) });
                snapshot.enter_summary(summary(age, "hour", 12));
                Ok::<_, Fault>(())
            };
            match below(5) {
                0 | 1 => {
                    let block = flushed(age, below(20));
                    model.list_new([&block]);
                    f.index().list_flushed(&[block], |_| {}).await.unwrap();
                }
                2 => {
                    merge(&mut model).unwrap();
                    f.index().edit_within(&model, day(age), merge).await.unwrap();
                }
                3 => {
                    let expire = |snapshot: &mut Snapshot| {
                        snapshot.dead.clear();
                        snapshot.kill_all(in_day.iter().map(|meta| (meta.ulid, Why::Retention)), 1);
                    };
                    expire(&mut model);
                    f.edit(expire).await;
                }
                _ => drop(f.edit(|it| it.open_from_nanos = (age < 10).then(|| day(age - 1).from_nanos)).await),
            }
            assert_eq!(entries(&f.whole().await), model, "seed {seed}, step {step}");
            let range = day(below(14));
            let excerpt = f.excerpt(&Need { blocks: vec![range], ..Need::default() }).await;
            let is_in = |meta: &&Meta| meta.range().overlaps(range);
            assert_eq!(excerpt.blocks().filter(is_in).count(), model.blocks.iter().filter(is_in).count());
            f.clock.advance(Duration::from_secs(1 << 27));
            f.index().trim(None).await.unwrap();
        }
    }
}

#[tokio::test]
async fn manifests_are_deleted_when_no_kept_snapshot_names_them() {
    let f = Fixture::with(history(4)).await;
    let replaced = f.manifest_of(3).await;
    let before = f.names_in("t/index/manifests").await;
    f.edit(|snapshot| _ = snapshot.kill(compacted(3, 0).ulid, Why::Deletion, 1)).await;
    // An edit has written this manifest, but not yet its snapshot.
    let running = f.index().manifest_key(crate::manifest::object_id(4, b"running"));
    f.bucket.put(&running, "running".into()).await.unwrap();
    f.clock.advance(Duration::from_secs(1 << 32));
    assert_eq!(f.index().trim(Some(i64::MAX)).await.unwrap(), 0);
    assert!(f.names_in("t/index/manifests").await.is_superset(&before));

    f.edit(|snapshot| snapshot.enter_writer("other", 1, None)).await;
    let whole = f.whole().await;
    assert_eq!(f.index().trim(Some(i64::MAX)).await.unwrap(), 1);
    assert_eq!(f.names_in("t/index/manifests").await.len(), before.len() + 1);
    assert!(f.bucket.head(&replaced).await.unwrap().is_none() && f.bucket.head(&running).await.unwrap().is_some());
    assert_eq!(f.whole().await, whole);
}

#[tokio::test]
async fn a_damaged_or_missing_manifest_is_rebuilt_from_the_blocks() {
    for is_missing in [false, true] {
        let f = Fixture::with(history(10)).await;
        let hide = |snapshot: &mut Snapshot| snapshot.deletions = vec![deletion(1, 2, &[compacted(5, 0).ulid.0])];
        let mut expected = f.edit(hide).await;
        let key = f.manifest_of(5).await;
        // The other manifest is intact, but has other entries.
        let other = f.bucket.get(&f.manifest_of(6).await).await.unwrap();
        if is_missing { f.bucket.delete(&key).await } else { f.bucket.put(&key, other).await }.unwrap();
        f.upload(&flushed(7, 1)).await;
        // A late flush that was compacted after this snapshot.
        let late = block(1, 8, TODAY / 1_000_000 + 2000);
        f.upload(&late).await;
        expected.list_new([&flushed(7, 1)]);
        expected.outdate_summaries(&late);
        expected.add(late);

        let excerpt = f.index().excerpt(f.root().await, &Need::within(day(5))).await;
        assert!(excerpt.unwrap_err().is_data_loss());
        let view = f.index().view_for_plans(Vec::new(), 4).await.unwrap();
        assert!(view.damaged.is_some() && view.orphans.is_empty());
        f.index().edit(&view.snapshot, |_| Ok(())).await.unwrap();
        assert_eq!(entries(&f.whole().await), entries(&expected));
        assert!(f.root().await.settled.is_some());
    }
}

#[tokio::test]
async fn flushes_cannot_outdate_every_rebuild() {
    let f = Fixture::with(history(10)).await;
    f.bucket.delete(&f.manifest_of(5).await).await.unwrap();
    let view = f.index().view(4).await.unwrap();
    for number in [1, 2] {
        f.upload(&flushed(0, number)).await;
        f.index().list_flushed(&[flushed(0, number)], |_| {}).await.unwrap();
        if number == 1 {
            assert_eq!(f.index().edit(&view.snapshot, |_| Ok(())).await.unwrap_err().kind, Kind::Unavailable);
        }
    }
    assert_eq!(f.whole().await.blocks.len() as i64, 11 * BLOCKS_A_DAY + 2, "the second flush has rebuilt it");
}

#[tokio::test]
async fn a_block_that_was_removed_on_a_full_disk_is_dead_in_every_excerpt() {
    let f = Fixture::with(history(10)).await;
    let removed = compacted(5, 0).ulid;
    f.index().remove(removed).await.unwrap();
    assert!(f.excerpt(&Need::within(day(5))).await.blocks().all(|meta| meta.ulid != removed));
    f.index().list_flushed(&[flushed(0, 1)], |_| {}).await.unwrap();
    f.index().forget_removed(removed).await.unwrap();
    let whole = f.whole().await;
    assert!(whole.is_dead(removed) && whole.block(removed).is_none());
}

#[tokio::test]
async fn an_ingester_and_a_plan_list_no_blocks_of_the_history() {
    let f = Fixture::with(history(30)).await;
    let unlisted = flushed(3, 1);
    f.upload(&unlisted).await;
    f.take_requests();
    let from_epoch = (TODAY / 1_000_000) as u64;
    let found = f.index().flushes_of("i", from_epoch, &BTreeSet::new()).await.unwrap().unwrap();
    assert!(found.root.knows_flushed(unlisted.ulid));
    let reads = Vec::from_iter(f.take_requests().into_iter().filter(|(_, key)| key.ends_with("meta.json")));
    assert_eq!(reads, [(BucketOperation::Get, unlisted.key("meta.json"))]);

    let old = compacted(20, 0).origins[0].epoch;
    let epochs = f.index().list_flushed_of("i", old, |_| {}).await.unwrap();
    assert_eq!(BTreeSet::from_iter(epochs).len() as i64, 21 * BLOCKS_A_DAY + 1);

    f.take_requests();
    let view = f.index().view_for_plans(Vec::new(), 4).await.unwrap();
    assert!(f.take_requests().iter().all(|(_, key)| key.starts_with("t/index")));
    assert_eq!(view.live, f.index().view(4).await.unwrap().live);

    f.clock.advance(Duration::from_secs(2 * 86_400));
    f.edit(|snapshot| snapshot.enter_writer("other", f.clock.now_millis() as u64, None)).await;
    assert!(f.index().flushes_of("i", from_epoch, &BTreeSet::new()).await.unwrap().is_none());
}

#[tokio::test]
async fn an_index_without_open_days_has_version_3_again_and_no_list_of_ids() {
    let f = Fixture::with(history(10)).await;
    f.index().publish_live_ids(&f.whole().await, &Default::default()).await.unwrap();
    let last = f.names_in("t/index").await.pop_last().unwrap();
    let ids: serde_json::Value =
        crate::encoding::decode(&f.bucket.get(&format!("t/index/{last}")).await.unwrap()).unwrap();
    let lengths = ["blocks", "summaries"].map(|key| ids[key].as_array().unwrap().len());
    assert_eq!((ids["seq"].as_u64(), lengths), (Some(1), [66, 55]));

    let joined = f.edit(|snapshot| snapshot.open_from_nanos = None).await;
    f.index().publish_live_ids(&joined, &Default::default()).await.unwrap();
    let last = f.names_in("t/index").await.pop_last().unwrap();
    let stored = f.bucket.get(&format!("t/index/{last}")).await.unwrap();
    assert!(zstd::decode_all(&stored[..]).unwrap().starts_with(br#"{"version":3,"seq":2,"#));
    assert_eq!(entries(&Snapshot::from_bytes(&stored).unwrap()), history(10));
}

#[tokio::test]
async fn the_first_index_with_manifests_can_still_be_read() {
    let golden =
        Bucket::filesystem(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/golden/index/4")).unwrap();
    let index = Index::new(golden, TenantId::anonymous(), ManualClock::at_nanos(1));
    let root = index.latest_root().await.unwrap().unwrap();
    let whole = index.latest().await.unwrap().snapshot.unwrap();
    assert_eq!((root.open.blocks.len(), root.open.summaries.len()), (0, 0));
    assert_eq!((whole.blocks.len(), whole.summaries.len()), (3, 75));
}
