//! Combines the index with a listing of the blocks in the bucket.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use flamestore_block::meta::meta_key;
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::{Fault, Kind};
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};

use crate::cover::cover;
use crate::losses::LostPart;
use crate::request::Request;
use crate::snapshot::{Lost, Snapshot, Why};
use crate::store::{Index, KEEP_SNAPSHOTS, Latest};

/// The result of [`Index::read_meta`].
type MetaRead = Result<Option<Meta>, Fault>;

/// All blocks of a tenant, by state.
#[derive(Debug)]
pub struct View {
    /// The live blocks, sorted by id.
    pub live: Vec<Meta>,
    /// `live` as a snapshot, with the dead blocks. It is the base for an edit of a damaged index.
    pub snapshot: Snapshot,
    /// Compressed size of the snapshot in the bucket, without manifests.
    pub bytes: u64,
    /// Write time of the snapshot by the clock of the object store. `None` if no listing shows it yet.
    pub modified_ms: Option<i64>,
    /// Number of blocks in `live` that the snapshot in the bucket does not list.
    pub unlisted: usize,
    /// Blocks that are neither listed nor live. They come from an interrupted compaction, or from profiles that were
    /// flushed twice.
    pub orphans: Vec<Meta>,
    /// Folders without a `meta.json`. The block was never committed, or its deletion was interrupted.
    pub partial: Vec<Ulid>,
    /// Blocks whose `meta.json` cannot be read. Answers lack their profiles.
    pub unreadable: Vec<(Ulid, Fault)>,
    /// Blocks that the snapshot lists but that are not in the bucket, sorted by id. Readers still try to read them, so
    /// that answers are marked as partial.
    pub missing: Vec<Meta>,
    /// Blocks that the snapshot lists as lost but that have a `meta.json` again.
    pub returned: Vec<Meta>,
    /// Blocks that were removed on a full disk; see [`crate::removed`]. `snapshot` lists them as dead.
    pub removed: Vec<Ulid>,
    /// Whether the bucket has a [list of ids](Index::publish_live_ids).
    pub has_live_ids: bool,
    /// The error of a damaged index that was rebuilt from the blocks.
    pub damaged: Option<Fault>,
}

impl View {
    /// The live blocks and the missing ones.
    pub fn listed(&self) -> impl Iterator<Item = &Meta> {
        self.live.iter().chain(&self.missing)
    }

    /// Adds the blocks that were flushed since the last snapshot to `snapshot`.
    pub fn list_in(&self, snapshot: &mut Snapshot) {
        snapshot.list_new(self.live.iter().filter(|meta| meta.level == 0));
    }
}

impl Index {
    /// Reads the latest snapshot and lists the blocks in the bucket. For blocks that the snapshot does not list, it
    /// reads the `meta.json`, `parallel` at a time. The result may lack a block that is flushed during the call.
    pub fn view(&self, parallel: usize) -> BoxFuture<'_, Result<View, Fault>> {
        Box::pin(async move { self.view_knowing([], parallel).await })
    }

    /// Like [`Index::view`], but also looks for the blocks in `known`, because a listing may be outdated.
    pub async fn view_knowing(&self, known: impl IntoIterator<Item = Ulid>, parallel: usize) -> Result<View, Fault> {
        Box::pin(self.compare_with_bucket(known.into_iter().collect(), parallel, true)).await
    }

    /// Like [`Index::view_knowing`], but trusts an index with manifests instead of listing all blocks. The view then shows no
    /// orphans and no partial or missing blocks, and only the flushed ones that are listed or in `known`.
    pub async fn view_for_plans(&self, known: Vec<Ulid>, parallel: usize) -> Result<View, Fault> {
        Box::pin(self.compare_with_bucket(known.into_iter().collect(), parallel, false)).await
    }

    async fn compare_with_bucket(
        &self,
        mut candidates: BTreeSet<Ulid>,
        parallel: usize,
        always_lists: bool,
    ) -> Result<View, Fault> {
        let Latest { seq, bytes, modified_ms, snapshot, removed, has_live_ids } = self.latest().await?;
        let mut requests: BTreeMap<Ulid, Request> = BTreeMap::new();
        let mut last_readable = None;
        let (snapshot, damaged) = match snapshot {
            Ok(snapshot) => (snapshot, None),
            Err(fault) => {
                let mut rebuilt = Snapshot { seq, ..Snapshot::empty(self.tenant().as_str()) };
                last_readable = self.last_readable(seq).await?;
                if let Some(older) = last_readable.clone() {
                    candidates.extend(older.blocks.iter().map(|b| b.ulid));
                    requests.extend(older.deletions.iter().map(|d| (d.id, Request::of(d, &older))));
                    // Blocks that were deleted on purpose stay dead. Compacted blocks may be needed again, if the block
                    // with their profiles no longer exists.
                    rebuilt.dead = older.dead.into_iter().filter(|d| d.why != Why::Compaction).collect();
                    rebuilt.quarantined = older.quarantined;
                    rebuilt.lost = older.lost;
                    rebuilt.writers = older.writers;
                    rebuilt.retired = older.retired;
                    rebuilt.holes = older.holes;
                    rebuilt.losses = older.losses;
                    rebuilt.version = older.version;
                    rebuilt.evicted_until_nanos = older.evicted_until_nanos;
                    rebuilt.summaries_unlisted_since = older.evicted_until_nanos.map(|_| seq);
                    rebuilt.open_from_nanos = older.open_from_nanos;
                    // If only a manifest is damaged, the summaries in the other objects are current.
                    if older.seq == seq {
                        rebuilt.summaries = older.summaries;
                    }
                }
                // Requests since the last readable snapshot are read by name, because a listing may be outdated.
                let first = last_readable.as_ref().map_or(seq.saturating_sub(KEEP_SNAPSHOTS as u64), |older| older.seq);
                for number in (first + 1)..=seq {
                    requests.extend(self.request(number).await?.map(|request| (request.id, request)));
                }
                self.mark_removed(&removed, &mut rebuilt).await?;
                (rebuilt, Some(fault))
            }
        };
        let rebuild = damaged.is_some() || seq == 0;
        if rebuild {
            for number in self.kept().await? {
                requests.extend(self.request(number).await?.map(|request| (request.id, request)));
            }
        }
        let folders = if always_lists || rebuild || snapshot.open_from_nanos.is_none() {
            self.block_folders().await?
        } else {
            snapshot.blocks.iter().map(|meta| meta.ulid).collect()
        };
        candidates.extend(folders.iter().copied());
        candidates.retain(|id| snapshot.block(*id).is_none() && !snapshot.is_dead(*id));
        let found = self.read_metas(candidates, parallel).await?;
        // A listing may be outdated, so check each block that it does not show.
        let unseen: Vec<Ulid> = snapshot.blocks.iter().map(|b| b.ulid).filter(|id| !folders.contains(id)).collect();
        let gone: BTreeSet<Ulid> = futures::stream::iter(unseen)
            .map(|id| async move {
                let there = self.bucket().head(&meta_key(self.tenant(), id)).await?.is_some();
                Ok::<_, Fault>((!there).then_some(id))
            })
            .buffered(parallel.max(1))
            .try_filter_map(async |gone| Ok(gone))
            .try_collect()
            .await?;

        let mut view = View {
            live: vec![],
            snapshot,
            bytes,
            modified_ms,
            unlisted: 0,
            orphans: vec![],
            partial: vec![],
            unreadable: vec![],
            missing: vec![],
            returned: vec![],
            removed,
            has_live_ids,
            damaged,
        };
        let mut unlisted = Vec::new();
        for (id, read) in found {
            match read {
                // The cleanup checks whether the block is complete and restores it, or deletes its remaining objects.
                Ok(Some(meta)) if !rebuild && view.snapshot.is_lost(id) => view.returned.push(meta),
                Ok(None) | Err(_) if view.snapshot.is_lost(id) => {}
                Ok(Some(meta)) => unlisted.push(meta),
                // A block from `known` that does not exist is ignored.
                Ok(None) if !folders.contains(&id) => {}
                Ok(None) => view.partial.push(id),
                Err(fault) => view.unreadable.push((id, fault)),
            }
        }
        if rebuild {
            let (live, redundant) = cover(unlisted);
            view.unlisted = live.len();
            view.live = live;
            // A flushed block is live unless it is listed as dead. Without this entry, it would be live together with
            // the compacted block after the next edit.
            for meta in redundant {
                view.snapshot.add(meta.clone());
                view.snapshot.kill(meta.ulid, Why::Compaction, self.clock().now_millis());
            }
            view.snapshot.deletions = requests.into_values().map(|request| request.over(&view.live)).collect();
            view.snapshot.deletions.sort_by_key(|d| (d.asked_ms, d.id));
            if let Some(older) = &last_readable {
                view.snapshot.apply_deletions_since(older, &view.live);
                view.snapshot.outdate_summaries_since(older, &view.live);
            }
            view.snapshot.quarantined.retain(|q| view.live.iter().any(|meta| meta.ulid == q.ulid));
            let counted: HashSet<&Origin> = view.live.iter().flat_map(Meta::origins).collect();
            let is_back = |lost: &mut Lost| lost.origins.iter().any(|origin| counted.contains(origin));
            for back in Vec::from_iter(view.snapshot.lost.extract_if(.., is_back)) {
                view.snapshot.end_loss(&LostPart::Block(back.ulid));
            }
        } else {
            // A compacted block is live once it is listed. A flushed block is live at once, unless a listed block
            // already has its profiles. Competing takeovers write several blocks with the same profiles.
            let (known, mut new): (HashSet<&Origin>, _) = (view.snapshot.origins().collect(), HashSet::new());
            let is_new = |m: &Meta| m.level == 0 && !known.contains(&m.origin) && new.insert(m.origin.clone());
            let (flushed, orphans) = unlisted.into_iter().partition(is_new);
            view.live = flushed;
            for meta in &view.live {
                view.snapshot.apply_deletions(meta);
                view.snapshot.outdate_summaries(meta);
            }
            view.unlisted = view.live.len();
            view.orphans = orphans;
            for listed in &view.snapshot.blocks {
                let side = if gone.contains(&listed.ulid) { &mut view.missing } else { &mut view.live };
                side.push(listed.clone());
            }
            view.live.sort_by_key(|m| m.ulid);
        }
        view.snapshot.blocks = view.listed().cloned().collect();
        view.snapshot.blocks.sort_by_key(|m| m.ulid);
        Ok(view)
    }

    /// Reads the `meta.json` of each block. A corrupt one is a property of its block; other errors fail the call.
    pub(crate) async fn read_metas(
        &self,
        blocks: BTreeSet<Ulid>,
        parallel: usize,
    ) -> Result<Vec<(Ulid, MetaRead)>, Fault> {
        let read = |id: Ulid| async move {
            match self.read_meta(id).await {
                Err(fault) if fault.kind != Kind::Corrupt => Err(fault),
                read => Ok((id, read)),
            }
        };
        futures::stream::iter(blocks).map(read).buffered(parallel.max(1)).try_collect().await
    }

    /// Returns `None` if the block was never committed. Corrupt data is read a second time, because the error may be in
    /// the transfer.
    pub fn read_meta(&self, id: Ulid) -> BoxFuture<'_, Result<Option<Meta>, Fault>> {
        Box::pin(async move {
            match self.read_meta_once(id).await {
                Err(fault) if fault.kind == Kind::Corrupt => self.read_meta_once(id).await,
                read => read,
            }
        })
    }

    async fn read_meta_once(&self, id: Ulid) -> Result<Option<Meta>, Fault> {
        let key = meta_key(self.tenant(), id);
        match self.bucket().get(&key).await {
            Err(fault) if fault.kind == Kind::NotFound => Ok(None),
            Err(fault) => Err(fault),
            Ok(bytes) => {
                let meta = Meta::from_json(&bytes).map_err(|fault| fault.at(&key))?;
                if meta.tenant != self.tenant().as_str() || meta.ulid != id {
                    return Err(Fault::corrupt(format!(
                        "{key} describes a block with another key: it was moved or copied"
                    )));
                }
                Ok(Some(meta))
            }
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::sync::atomic::Ordering::SeqCst;

    use flamestore_clock::ManualClock;
    use flamestore_model::TenantId;
    use flamestore_objstore::Bucket;

    use super::*;
    use crate::deletion::Deletion;
    use crate::store::tests::stale;

    /// The `meta.json` of a flushed block.
    pub(crate) fn meta(id: u128, level: u32) -> Meta {
        Meta {
            version: 1,
            ulid: Ulid(id),
            tenant: "t".into(),
            min_time_nanos: id as i64,
            max_time_nanos: id as i64,
            level,
            origin: Origin { ingester: "i".into(), epoch: id as u64 },
            sources: vec![],
            origins: vec![],
            deletions: vec![],
            stats: Default::default(),
            datasets: [].into(),
            shard: Default::default(),
            frame_rules: 0,
            files: vec![],
        }
    }

    pub(crate) fn deletion(id: u128, listed_in: u64, blocks: &[u128]) -> Deletion {
        Deletion {
            id: Ulid(id),
            listed_in,
            selector: "{a=\"b\"}".into(),
            from_nanos: 0,
            until_nanos: 5,
            asked_ms: id as i64,
            before_epoch: 0,
            profiles: None,
            summaries: None,
            blocks: blocks.iter().map(|id| Ulid(*id)).collect(),
            replaced: vec![],
            done_ms: None,
        }
    }

    #[tokio::test]
    async fn deletion_requests_survive_a_damaged_index() {
        let w = Fixture::new();
        w.commit(&meta(1, 0)).await;
        w.commit(&meta(2, 0)).await;
        let (bucket, stale) = stale(&w.bucket);
        let with_stale_listing = Index::new(bucket, w.index.tenant().clone(), ManualClock::at_nanos(1));
        with_stale_listing.view(4).await.unwrap();
        stale.store(true, SeqCst);
        let base = w.index.view(4).await.unwrap().snapshot;
        for (seq, asked) in [(1, deletion(8, 1, &[1])), (2, deletion(9, 2, &[1, 2]))] {
            let with_it = |s: &mut Snapshot| {
                s.deletions.push(asked.clone());
                Ok(())
            };
            let listed = w.index.edit(&base, with_it).await.unwrap();
            assert_eq!(listed.seq, seq);
            if seq == 2 {
                w.index.keep(&Request::of(&asked, &listed)).await.unwrap();
            }
        }
        // Committed by a compaction that did not know either request.
        w.commit(&compacted(10, 1, &[&meta(1, 0), &meta(2, 0)])).await;
        for seq in [2, 1] {
            w.bucket.put(&format!("t/index/{seq:020}.json.zst"), b"?".as_slice().into()).await.unwrap();
            let view = w.index.view(4).await.unwrap();
            assert!(view.damaged.is_some() && view.live.iter().map(|m| m.ulid.0).eq([10]));
            let hidden: Vec<_> = view.snapshot.deletions.iter().map(|d| (d.id.0, d.blocks.clone())).collect();
            let wanted = [(8, vec![Ulid(10)]), (9, vec![Ulid(10)])];
            assert_eq!(hidden, wanted[usize::from(seq == 1)..], "snapshot {seq} is damaged");
            let with_stale = with_stale_listing.view(4).await.unwrap().snapshot.deletions.into_iter().map(|d| d.id.0);
            assert!(with_stale.eq(hidden.iter().map(|(id, _)| *id)), "the outdated listing does not show the object");
        }
        for key in [1, 2].map(|seq| format!("t/index/{seq:020}.json.zst")) {
            w.bucket.delete(&key).await.unwrap();
        }
        assert_eq!(w.index.view(4).await.unwrap().snapshot.deletions.len(), 1, "the whole index was deleted");
    }

    #[tokio::test]
    async fn a_rebuilt_index_applies_a_request_to_late_blocks_but_not_to_later_profiles() {
        let w = Fixture::new();
        let of = |ingester: &str, epoch: u128| Meta {
            origin: Origin { ingester: ingester.into(), epoch: epoch as u64 },
            ..meta(epoch, 0)
        };
        let asked = Deletion { before_epoch: 9, ..deletion(100, 1, &[]) };
        let ask = |snapshot: &mut Snapshot| {
            snapshot.enter_writer("slow-clock", 1, None);
            snapshot.deletions.push(asked.clone());
            snapshot.list_new(&[of("slow-clock", 1), of("returned", 2)]);
            snapshot.enter_writer("slow-clock", 3, None);
            Ok(())
        };
        w.index.keep(&Request::of(&asked, &Snapshot::empty("t"))).await.unwrap();
        w.index.edit(&Snapshot::empty("t"), ask).await.unwrap();
        for meta in [of("slow-clock", 1), of("returned", 2), of("slow-clock", 3), of("returned", 4)] {
            w.commit(&meta).await;
        }
        w.bucket.put(&format!("t/index/{:020}.json.zst", 2), b"?".as_slice().into()).await.unwrap();
        assert_eq!(w.index.view(4).await.unwrap().snapshot.deletions[0].blocks, [Ulid(2), Ulid(4)]);
    }

    pub(crate) fn compacted(id: u128, level: u32, sources: &[&Meta]) -> Meta {
        let mut origins: Vec<Origin> = sources.iter().flat_map(|s| s.origins().to_vec()).collect();
        origins.sort();
        Meta {
            origin: Origin::default(),
            sources: sources.iter().map(|s| s.ulid).collect(),
            origins,
            ..meta(id, level)
        }
    }

    struct Fixture {
        bucket: Bucket,
        index: Index,
    }

    impl Fixture {
        fn new() -> Self {
            let bucket = Bucket::in_memory();
            let index = Index::new(bucket.clone(), TenantId::parse("t").unwrap(), ManualClock::at_nanos(1));
            Fixture { bucket, index }
        }

        async fn commit(&self, meta: &Meta) {
            self.bucket.put(&meta.key("series.parquet"), vec![1].into()).await.unwrap();
            self.bucket.put(&meta.key("meta.json"), meta.to_json().unwrap().into()).await.unwrap();
        }

        async fn live(&self) -> Vec<u128> {
            self.index.view(4).await.unwrap().live.iter().map(|m| m.ulid.0).collect()
        }
    }

    #[tokio::test]
    async fn flushed_blocks_are_live_at_once_and_compacted_ones_when_listed() {
        let w = Fixture::new();
        let a = meta(1, 0);
        let b = meta(2, 0);
        let c = meta(3, 0);
        for m in [&a, &b] {
            w.commit(m).await;
        }
        assert_eq!(w.live().await, [1, 2]);
        let view = w.index.view(4).await.unwrap();
        w.index
            .edit(&view.snapshot, |s| {
                view.list_in(s);
                Ok(())
            })
            .await
            .unwrap();
        w.commit(&c).await;
        let ab = compacted(10, 1, &[&a, &b]);
        w.commit(&ab).await;
        let view = w.index.view(4).await.unwrap();
        assert_eq!((w.live().await, view.orphans.len()), (vec![1, 2, 3], 1));
        // The same flush again, with another block id.
        let again = Meta { ulid: Ulid(4), ..a.clone() };
        w.commit(&again).await;
        assert_eq!((w.live().await, w.index.view(4).await.unwrap().orphans.len()), (vec![1, 2, 3], 2));
        w.bucket.delete(&again.key("meta.json")).await.unwrap();
        w.index
            .edit(&view.snapshot, |s| {
                assert!(s.kill(Ulid(1), Why::Compaction, 5) && s.kill(Ulid(2), Why::Compaction, 5));
                s.add(ab.clone());
                Ok(())
            })
            .await
            .unwrap();
        assert_eq!(w.live().await, [3, 10]);
        let view = w.index.view(4).await.unwrap();
        assert_eq!(view.snapshot.origins().count(), 5, "origins of dead blocks are included");
    }

    #[tokio::test]
    async fn a_lost_index_is_rebuilt_from_the_blocks() {
        let w = Fixture::new();
        let a = meta(1, 0);
        let b = meta(2, 0);
        let c = meta(3, 0);
        let ab = compacted(10, 1, &[&a, &b]);
        for m in [&a, &b, &c, &ab] {
            w.commit(m).await;
        }
        assert_eq!(w.live().await, [3, 10]);
        w.bucket.put("t/index/00000000000000000004.json.zst", b"?".as_slice().into()).await.unwrap();
        assert_eq!(w.live().await, [3, 10]);
        assert!(w.index.view(4).await.unwrap().damaged.is_some());
    }

    #[tokio::test]
    async fn a_rebuilt_index_is_stored_by_the_next_edit() {
        for lost in [true, false] {
            let w = Fixture::new();
            let a = meta(1, 0);
            let b = meta(2, 0);
            let c = meta(3, 0);
            let ab = compacted(10, 1, &[&a, &b]);
            for m in [&a, &b, &c, &ab] {
                w.commit(m).await;
            }
            if !lost {
                w.bucket.put("t/index/00000000000000000004.json.zst", b"?".as_slice().into()).await.unwrap();
            }
            let view = w.index.view(4).await.unwrap();
            w.index.edit(&view.snapshot, |_| Ok(())).await.unwrap();
            let view = w.index.view(4).await.unwrap();
            assert!(view.damaged.is_none());
            assert_eq!((w.live().await, view.snapshot.dead.len(), view.unlisted), (vec![3, 10], 2, 0), "lost: {lost}");
        }
    }

    #[tokio::test]
    async fn missing_and_corrupt_metas_are_reported() {
        let w = Fixture::new();
        w.bucket.put(&meta(4, 0).key("series.parquet"), vec![1].into()).await.unwrap();
        w.bucket.put(&meta(5, 0).key("meta.json"), b"{".as_slice().into()).await.unwrap();
        let view = w.index.view(4).await.unwrap();
        assert_eq!((view.partial, view.unreadable.len(), view.live.len()), (vec![Ulid(4)], 1, 0));
    }

    #[tokio::test]
    async fn an_outdated_listing_hides_no_listed_or_known_block() {
        let w = Fixture::new();
        let (bucket, stale) = stale(&w.bucket);
        let index = Index::new(bucket, w.index.tenant().clone(), ManualClock::at_nanos(1));
        let a = meta(1, 0);
        let b = meta(2, 0);
        let c = meta(3, 0);
        let ab = compacted(10, 1, &[&a, &b]);
        w.commit(&a).await;
        index.view(4).await.unwrap();
        stale.store(true, SeqCst);
        w.commit(&b).await;
        w.commit(&ab).await;
        let base = w.index.view(4).await.unwrap().snapshot;
        w.index.edit(&base, |_| Ok(())).await.unwrap();
        w.commit(&c).await;
        let ids = |view: View| view.live.iter().map(|m| m.ulid.0).collect::<Vec<_>>();
        assert_eq!(ids(index.view(4).await.unwrap()), [10], "the outdated listing does not show the flushed block");
        let known = [Ulid(3), Ulid(99)];
        let view = index.view_knowing(known, 4).await.unwrap();
        assert_eq!(view.partial, [], "a block without objects is not partial");
        assert_eq!(ids(view), [3, 10]);
        // Whether a block counts as missing depends only on its object, not on the listing.
        w.bucket.delete(&meta_key(w.index.tenant(), Ulid(10))).await.unwrap();
        let view = index.view_knowing(known, 4).await.unwrap();
        assert_eq!(view.missing.iter().map(|m| m.ulid.0).collect::<Vec<_>>(), [10]);
        assert_eq!(ids(view), [3]);
    }

    #[tokio::test]
    async fn deleted_blocks_stay_deleted_after_the_index_is_rebuilt() {
        let w = Fixture::new();
        let a = meta(1, 0);
        let b = meta(2, 0);
        w.commit(&a).await;
        w.commit(&b).await;
        let base = w.index.view(4).await.unwrap().snapshot;
        for n in [1, 2] {
            let killing = |s: &mut Snapshot| {
                s.kill(a.ulid, Why::Deletion, 5);
                s.quarantine(Ulid(n), &Fault::corrupt(""), 5, None);
                Ok(())
            };
            w.index.edit(&base, killing).await.unwrap();
        }
        w.bucket.put("t/index/00000000000000000002.json.zst", b"?".as_slice().into()).await.unwrap();
        assert_eq!(w.live().await, [2]);
    }
}
