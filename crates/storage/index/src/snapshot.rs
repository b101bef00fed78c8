//! The content of a snapshot.

use std::collections::{HashMap, HashSet};

use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::{Fault, Hole, TimeRange};
use flamestore_summary::{Draft, SummaryInfo};
use serde::{Deserialize, Serialize};

use crate::deletion::Deletion;
use crate::encoding::{BRIEF, WITHOUT_WRITERS};
use crate::losses::{Loss, LostPart};
use crate::retired::Retired;
use crate::writers::Writer;

/// Time for which a lost block can be restored.
pub const KEEP_LOST_MS: i64 = 30 * 86_400_000;

/// The live blocks of a tenant, and those that will be deleted. It includes the entries of all manifests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot<B = Meta> {
    pub version: u32,
    /// Number of the snapshot, starting at 1. 0 if none was written yet.
    pub seq: u64,
    pub tenant: String,
    pub written_ms: i64,
    /// Sorted by id.
    pub blocks: Vec<B>,
    /// Sorted by id.
    pub dead: Vec<Dead>,
    /// Blocks that compaction skips because they cannot be read. Sorted by id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub quarantined: Vec<Quarantined>,
    /// Blocks that were removed from `blocks` because objects of them are missing in the bucket. Sorted by id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Lost>,
    /// Deletion requests, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<Deletion>,
    /// Ingesters of a cluster that may have profiles outside of `blocks`. Sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub writers: Vec<Writer>,
    /// Former writers that may return with profiles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retired: Vec<Retired>,
    /// Sorted by time, and a day before its first hour.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub summaries: Vec<SummaryInfo>,
    /// Those of five minutes, sorted by time. They are never the only copy of profiles.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recent_summaries: Vec<SummaryInfo>,
    /// The summaries that are being written, at most one for each window.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub summary_drafts: Vec<Draft>,
    /// The time of the newest profile that was deleted by retention or for lack of space.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evicted_until_nanos: Option<i64>,
    /// The number of the damaged snapshot, from its rebuild until a cleanup has listed the summaries again. Absent if no profiles
    /// were evicted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summaries_unlisted_since: Option<u64>,
    /// One for each hour and cause, sorted by these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holes: Vec<Hole>,
    /// Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<Loss>,
    /// The compacted blocks and the summaries of earlier days are stored in manifests, which needs version 4.
    #[serde(skip)]
    pub open_from_nanos: Option<i64>,
}

impl<B> Snapshot<B> {
    pub(crate) fn with_blocks<C>(&self, version: u32, blocks: Vec<C>) -> Snapshot<C> {
        Snapshot {
            version,
            seq: self.seq,
            tenant: self.tenant.clone(),
            written_ms: self.written_ms,
            blocks,
            dead: self.dead.clone(),
            quarantined: self.quarantined.clone(),
            lost: self.lost.clone(),
            deletions: self.deletions.clone(),
            writers: self.writers.clone(),
            retired: self.retired.clone(),
            summaries: self.summaries.clone(),
            recent_summaries: self.recent_summaries.clone(),
            summary_drafts: self.summary_drafts.clone(),
            evicted_until_nanos: self.evicted_until_nanos,
            summaries_unlisted_since: self.summaries_unlisted_since,
            holes: self.holes.clone(),
            losses: self.losses.clone(),
            open_from_nanos: self.open_from_nanos,
        }
    }
}

/// A block that new queries do not read. Its objects are deleted after the deletion delay.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dead {
    pub ulid: Ulid,
    pub marked_ms: i64,
    pub why: Why,
    pub bytes: u64,
    /// Origins of its profiles, so that a log that still has them does not restore them.
    pub origins: Vec<Origin>,
    /// The `evicted_until_nanos` of the snapshot before this mark, so that a wrong mark can be taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub evicted_before_nanos: Option<i64>,
    /// The time of the last profile of an evicted block. Marks of versions up to 0.5 lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_time_nanos: Option<i64>,
}

/// The reason why a block is deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Why {
    /// Its profiles are in a compacted block.
    Compaction,
    /// It is older than the retention period of the tenant.
    Retention,
    /// The blocks of the tenant exceed its size limit.
    Size,
    /// The disk is full.
    Disk,
    /// All its profiles were deleted on request.
    Deletion,
}

impl Why {
    /// Returns whether the profiles of the block are lost to a limit, so that only summaries still have them.
    pub fn is_eviction(self) -> bool {
        matches!(self, Why::Retention | Why::Size | Why::Disk)
    }

    pub const ALL: [Why; 5] = [Why::Compaction, Why::Retention, Why::Size, Why::Disk, Why::Deletion];

    /// The label value in metrics and logs.
    pub const fn as_str(self) -> &'static str {
        match self {
            Why::Compaction => "compaction",
            Why::Retention => "retention",
            Why::Size => "size",
            Why::Disk => "disk",
            Why::Deletion => "deletion",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quarantined {
    pub ulid: Ulid,
    pub since_ms: i64,
    /// Description of the damage.
    pub fault: String,
    /// Number of consecutive cleanups that found objects of the block missing. 0 if the block is damaged instead.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub gone: u32,
    /// Time at which the last of its files was written, by the clock of the object store. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written_ms: Option<i64>,
}

fn is_zero(n: &u32) -> bool {
    *n == 0
}

/// A block with missing objects. Queries skip it, and read it again if its objects reappear.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lost {
    pub ulid: Ulid,
    pub lost_ms: i64,
    /// Description of the missing objects.
    pub fault: String,
    pub level: u32,
    /// Times of its first and last profile.
    pub min_time_nanos: i64,
    pub max_time_nanos: i64,
    pub profiles: u64,
    pub bytes: u64,
    /// Origins of its profiles, so that they are not restored from a log while the block itself may reappear.
    pub origins: Vec<Origin>,
}

impl Lost {
    pub fn range(&self) -> TimeRange {
        TimeRange { from_nanos: self.min_time_nanos, to_nanos: self.max_time_nanos }
    }
}

impl Snapshot {
    pub fn empty(tenant: &str) -> Self {
        Snapshot {
            version: WITHOUT_WRITERS,
            seq: 0,
            tenant: tenant.to_owned(),
            written_ms: 0,
            blocks: Vec::new(),
            dead: Vec::new(),
            quarantined: Vec::new(),
            lost: Vec::new(),
            deletions: Vec::new(),
            writers: Vec::new(),
            retired: Vec::new(),
            summaries: Vec::new(),
            recent_summaries: Vec::new(),
            summary_drafts: Vec::new(),
            evicted_until_nanos: None,
            summaries_unlisted_since: None,
            holes: Vec::new(),
            losses: Vec::new(),
            open_from_nanos: None,
        }
    }

    /// Returns whether the blocks are written as [brief](Meta::is_brief) entries.
    pub fn is_brief(&self) -> bool {
        self.version == BRIEF
    }

    pub fn set_brief(&mut self, is_brief: bool) {
        self.version = if is_brief { BRIEF } else { WITHOUT_WRITERS };
    }

    pub fn block(&self, ulid: Ulid) -> Option<&Meta> {
        self.blocks.binary_search_by_key(&ulid, |b| b.ulid).ok().map(|at| &self.blocks[at])
    }

    pub fn is_dead(&self, ulid: Ulid) -> bool {
        self.dead.binary_search_by_key(&ulid, |d| d.ulid).is_ok()
    }

    pub fn is_quarantined(&self, ulid: Ulid) -> bool {
        self.quarantined.binary_search_by_key(&ulid, |q| q.ulid).is_ok()
    }

    pub fn is_lost(&self, ulid: Ulid) -> bool {
        self.lost.binary_search_by_key(&ulid, |l| l.ulid).is_ok()
    }

    /// Adds a block unless it is already listed, dead or lost.
    pub fn add(&mut self, meta: Meta) {
        if self.is_dead(meta.ulid) || self.is_lost(meta.ulid) {
            return;
        }
        if let Err(at) = self.blocks.binary_search_by_key(&meta.ulid, |b| b.ulid) {
            self.blocks.insert(at, meta);
        }
    }

    /// Replaces the brief entry of a listed block.
    pub fn add_details(&mut self, meta: Meta) {
        if let Ok(at) = self.blocks.binary_search_by_key(&meta.ulid, |b| b.ulid) {
            self.blocks[at] = meta;
        }
    }

    /// Moves a block from the list to the dead blocks. Returns false if it was not listed.
    pub fn kill(&mut self, ulid: Ulid, why: Why, now_ms: i64) -> bool {
        let Some(meta) = self.remove_listed(ulid) else { return false };
        let dead = self.record_deletion(&meta, why, now_ms);
        if let Err(at) = self.dead.binary_search_by_key(&ulid, |d| d.ulid) {
            self.dead.insert(at, dead);
        }
        true
    }

    /// Like [`Snapshot::kill`] for each block in turn, in one pass over the list. Returns those that were listed.
    pub fn kill_all(&mut self, marks: impl IntoIterator<Item = (Ulid, Why)>, now_ms: i64) -> HashSet<Ulid> {
        let marks = Vec::from_iter(marks);
        let ids: HashSet<Ulid> = marks.iter().map(|(ulid, _)| *ulid).collect();
        let removed = self.blocks.extract_if(.., |meta| ids.contains(&meta.ulid));
        let mut removed: HashMap<Ulid, Meta> = removed.map(|meta| (meta.ulid, meta)).collect();
        let killed = removed.keys().copied().collect();
        for (ulid, why) in marks {
            let Some(meta) = removed.remove(&ulid) else { continue };
            self.remove_references(ulid);
            let dead = self.record_deletion(&meta, why, now_ms);
            self.dead.push(dead);
        }
        self.dead.sort_by_key(|dead| dead.ulid);
        self.dead.dedup_by_key(|dead| dead.ulid);
        killed
    }

    fn record_deletion(&mut self, meta: &Meta, why: Why, now_ms: i64) -> Dead {
        let evicted_before_nanos = self.evicted_until_nanos.filter(|_| why.is_eviction());
        if why.is_eviction() {
            self.record_eviction(meta);
        }
        if let Some(part) = LostPart::of_deleted(why) {
            self.add_loss(part, meta.range());
        }
        Dead {
            ulid: meta.ulid,
            marked_ms: now_ms,
            why,
            bytes: meta.stats.bytes,
            origins: meta.origins().to_vec(),
            evicted_before_nanos,
            max_time_nanos: why.is_eviction().then_some(meta.max_time_nanos),
        }
    }

    fn remove_listed(&mut self, ulid: Ulid) -> Option<Meta> {
        let at = self.blocks.binary_search_by_key(&ulid, |b| b.ulid).ok()?;
        self.remove_references(ulid);
        Some(self.blocks.remove(at))
    }

    fn remove_references(&mut self, ulid: Ulid) {
        self.quarantined.retain(|q| q.ulid != ulid);
        for deletion in &mut self.deletions {
            if let Some(at) = deletion.blocks.iter().position(|b| *b == ulid) {
                deletion.replaced.push(deletion.blocks.swap_remove(at));
            }
        }
    }

    /// Moves a block from the list to the lost blocks. Returns false if it was not listed.
    pub fn lose(&mut self, ulid: Ulid, fault: &str, now_ms: i64) -> bool {
        let Some(meta) = self.remove_listed(ulid) else { return false };
        self.outdate_summaries(&meta);
        self.add_loss(LostPart::Block(ulid), meta.range());
        let lost = Lost {
            ulid,
            lost_ms: now_ms,
            fault: fault.to_owned(),
            level: meta.level,
            min_time_nanos: meta.min_time_nanos,
            max_time_nanos: meta.max_time_nanos,
            profiles: meta.stats.profiles,
            bytes: meta.stats.bytes,
            origins: meta.origins().to_vec(),
        };
        if let Err(at) = self.lost.binary_search_by_key(&ulid, |l| l.ulid) {
            self.lost.insert(at, lost);
        }
        true
    }

    /// Moves a lost block back to the list and hides its deleted profiles again. Returns false if it was not lost, or
    /// if its profiles are in another block.
    pub fn take_back(&mut self, meta: Meta) -> bool {
        let Ok(at) = self.lost.binary_search_by_key(&meta.ulid, |l| l.ulid) else { return false };
        // Dead blocks are not checked, because the sources of this block have its profiles too.
        let known: HashSet<&Origin> = self.blocks.iter().flat_map(Meta::origins).collect();
        let elsewhere = meta.origins().iter().any(|origin| known.contains(origin));
        self.lost.remove(at);
        self.end_loss(&LostPart::Block(meta.ulid));
        if elsewhere {
            return false;
        }
        self.list_again(meta);
        true
    }

    /// Moves a dead block back to the list and hides its deleted profiles again. Profiles up to `gone_until_nanos` may be
    /// in other blocks that stay evicted.
    pub fn restore(&mut self, meta: Meta, gone_until_nanos: Option<i64>) {
        if let Ok(at) = self.dead.binary_search_by_key(&meta.ulid, |d| d.ulid) {
            if let Some(part) = LostPart::of_deleted(self.dead.remove(at).why) {
                self.shorten_loss(&part, gone_until_nanos);
            }
            self.undo_eviction(&meta, gone_until_nanos);
            self.apply_later_deletions(&meta);
            self.list_again(meta);
        }
    }

    fn list_again(&mut self, meta: Meta) {
        for deletion in &mut self.deletions {
            if let Some(at) = deletion.replaced.iter().position(|b| *b == meta.ulid) {
                deletion.replaced.swap_remove(at);
                deletion.apply_to(meta.ulid);
            }
        }
        self.outdate_summaries(&meta);
        self.add(meta);
    }

    /// The origins of all profiles that are in listed blocks, or were in blocks that have been deleted or lost.
    pub fn origins(&self) -> impl Iterator<Item = &Origin> {
        let of_dead = self.dead.iter().flat_map(|dead| &dead.origins);
        let of_lost = self.lost.iter().flat_map(|lost| &lost.origins);
        self.blocks.iter().flat_map(Meta::origins).chain(of_dead).chain(of_lost)
    }

    /// The requests that hide profiles of a block.
    pub fn deletions_of(&self, ulid: Ulid) -> impl Iterator<Item = &Deletion> {
        self.deletions.iter().filter(move |d| d.blocks.contains(&ulid))
    }

    /// Marks a block as damaged, so that compaction skips it.
    pub fn quarantine(&mut self, ulid: Ulid, fault: &Fault, now_ms: i64, written_ms: Option<i64>) {
        if let Err(at) = self.quarantined.binary_search_by_key(&ulid, |q| q.ulid) {
            let fault = fault.to_string();
            self.quarantined.insert(at, Quarantined { ulid, since_ms: now_ms, fault, gone: 0, written_ms });
        }
    }

    /// Marks a listed block as missing objects, so that compaction skips it. `gone` is the number of consecutive
    /// cleanups that found this.
    pub fn miss(&mut self, ulid: Ulid, fault: &str, since_ms: i64, gone: u32) {
        if self.block(ulid).is_none() {
            return;
        }
        let entry = Quarantined { ulid, since_ms, fault: fault.to_owned(), gone, written_ms: None };
        match self.quarantined.binary_search_by_key(&ulid, |q| q.ulid) {
            Ok(at) => self.quarantined[at] = entry,
            Err(at) => self.quarantined.insert(at, entry),
        }
    }

    /// Allows compaction to read a block again. Returns false if it was not quarantined.
    pub fn release(&mut self, ulid: Ulid) -> bool {
        let before = self.quarantined.len();
        self.quarantined.retain(|q| q.ulid != ulid);
        self.quarantined.len() < before
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::tests::{compacted, meta};

    fn filled() -> Snapshot {
        let mut s = Snapshot::empty("t");
        (1..=5).for_each(|i| s.add(meta(i, 0)));
        s.kill(Ulid(2), Why::Retention, 7);
        s.quarantine(Ulid(3), &Fault::corrupt("bad"), 8, Some(3));
        s
    }

    #[test]
    fn the_keys_of_version_0_4_are_read_and_written_again() {
        let stored = include_str!("../../../../tests/golden/index/keys-of-0.4.json");
        let snapshot: Snapshot = serde_json::from_str(stored).unwrap();
        assert_eq!(serde_json::to_value(snapshot).unwrap(), stored.parse::<serde_json::Value>().unwrap());
    }

    #[test]
    fn the_keys_of_version_0_6_are_read_and_written_again() {
        let stored = include_str!("../../../../tests/golden/index/keys-of-0.6.json");
        let snapshot: Snapshot = serde_json::from_str(stored).unwrap();
        assert_eq!((snapshot.losses.len(), snapshot.dead[0].max_time_nanos), (2, Some(1_798_000_000_000_000_000)));
        assert_eq!(serde_json::to_value(snapshot).unwrap(), stored.parse::<serde_json::Value>().unwrap());
    }

    #[test]
    fn the_keys_of_version_0_7_are_read_and_written_again() {
        let stored = include_str!("../../../../tests/golden/index/keys-of-0.7.json");
        let snapshot: Snapshot = serde_json::from_str(stored).unwrap();
        assert!(snapshot.summaries[0].is_detailed && snapshot.holes[0].is_accepted);
        assert_eq!(serde_json::to_value(snapshot).unwrap(), stored.parse::<serde_json::Value>().unwrap());
    }

    #[test]
    fn snapshots_round_trip_and_damage_is_detected() {
        let s = filled();
        let bytes = s.to_bytes().unwrap();
        assert_eq!(Snapshot::from_bytes(&bytes).unwrap(), s);
        for at in 0..bytes.len() {
            let mut broken = bytes.clone();
            broken[at] ^= 0x10;
            if let Ok(read) = Snapshot::from_bytes(&broken) {
                assert_eq!(read, s, "byte {at}");
            }
        }
        assert!(Snapshot::from_bytes(&[]).is_err());
    }

    #[test]
    fn a_dead_block_cannot_be_added_again() {
        let mut s = filled();
        assert!(s.is_dead(Ulid(2)) && s.block(Ulid(2)).is_none());
        s.add(meta(2, 0));
        assert!(s.block(Ulid(2)).is_none());
        assert!(!s.kill(Ulid(2), Why::Disk, 9));
        assert!(s.is_quarantined(Ulid(3)));
        assert!(s.kill(Ulid(3), Why::Disk, 9) && !s.is_quarantined(Ulid(3)));
        assert_eq!(s.blocks.iter().map(|b| b.ulid.0).collect::<Vec<_>>(), [1, 4, 5]);
    }

    #[test]
    fn a_lost_block_can_be_restored_with_its_deletions_unless_its_profiles_are_in_another_block() {
        let mut s = filled();
        s.deletions.push(crate::view::tests::deletion(9, 1, &[3]));
        assert!(s.lose(Ulid(3), "gone", 9) && !s.lose(Ulid(3), "gone", 9));
        assert!(!s.is_quarantined(Ulid(3)) && s.deletions_of(Ulid(3)).count() == 0);
        s.add(meta(3, 0));
        assert!(s.block(Ulid(3)).is_none(), "only `take_back` restores it");
        assert_eq!(Snapshot::from_bytes(&s.to_bytes().unwrap()).unwrap(), s);
        let mut replaced = s.clone();
        replaced.add(compacted(10, 1, &[&meta(3, 0), &meta(7, 0)]));
        assert!(!replaced.take_back(meta(3, 0)) && replaced.block(Ulid(3)).is_none() && replaced.lost.is_empty());
        assert!(s.take_back(meta(3, 0)) && !s.take_back(meta(3, 0)));
        s.add(compacted(11, 1, &[&meta(4, 0), &meta(5, 0)]));
        assert!(s.kill(Ulid(4), Why::Compaction, 10) && s.kill(Ulid(5), Why::Compaction, 10));
        assert!(s.lose(Ulid(11), "gone", 11) && s.take_back(compacted(11, 1, &[&meta(4, 0), &meta(5, 0)])));
        assert_eq!((s.block(Ulid(3)).is_some(), s.deletions_of(Ulid(3)).count(), s.lost.len()), (true, 1, 0));
    }

    #[test]
    fn many_blocks_are_marked_like_single_ones() {
        let marks = [(Ulid(5), Why::Size), (Ulid(2), Why::Disk), (Ulid(3), Why::Retention), (Ulid(5), Why::Disk)];
        let mut singly = filled();
        singly.deletions.push(crate::view::tests::deletion(9, 1, &[1, 3, 5]));
        let mut at_once = singly.clone();
        let killed = marks.iter().filter(|(ulid, why)| singly.kill(*ulid, *why, 9)).map(|(ulid, _)| *ulid).collect();
        assert_eq!(at_once.kill_all(marks, 9), killed);
        assert_eq!(at_once, singly);
    }
}
