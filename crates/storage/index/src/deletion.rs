//! Deletion requests, and the rule by which they apply to profiles that appear later.
//!
//! A request names the blocks that are listed at its commit. Other blocks and logs can have earlier profiles too: the disk
//! of an ingester that was away, or the second block of competing takeovers. The request applies to them by their epoch
//! ([`Snapshot::deleted_below`]). `docs/adr/0024-deletions-and-restores.md` has the reasons.

use std::collections::{BTreeSet, HashSet};

use flamestore_block::{Hidden, Meta, Origin, Ulid};
use flamestore_model::{Selector, TimeRange};
use serde::{Deserialize, Serialize};

use crate::retired::part_of;
use crate::snapshot::Snapshot;

/// A deletion request and its progress.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    pub id: Ulid,
    /// Number of the first snapshot that lists the request. 0 if unknown, in requests of old versions.
    #[serde(default)]
    pub listed_in: u64,
    /// The selector as it was sent.
    pub selector: String,
    /// The time range includes both ends.
    pub from_nanos: i64,
    pub until_nanos: i64,
    pub asked_ms: i64,
    /// Epochs below this one began before the request. 0 in requests of versions up to 0.2.
    #[serde(default)]
    pub before_epoch: u64,
    /// Number of matching profiles. `None` if they were not counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profiles: Option<u64>,
    /// The data that the request deletes from summaries whose profiles are gone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summaries: Option<DeletedHistory>,
    /// Blocks that still have the profiles. Queries skip them.
    pub blocks: Vec<Ulid>,
    /// Dead and lost blocks that may have the profiles.
    pub replaced: Vec<Ulid>,
    /// The time at which no object with the profiles was left, except those of lost and unreadable blocks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub done_ms: Option<i64>,
}

/// The index and receipts have it in the same form.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeletedHistory {
    /// The hours that lose data.
    pub hours: u64,
    /// Those among them that may also lose data that does not match.
    pub inexact_hours: u64,
    pub services: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more_services: bool,
}

impl Deletion {
    pub fn range(&self) -> TimeRange {
        TimeRange { from_nanos: self.from_nanos, to_nanos: self.until_nanos }
    }

    /// The deleted profiles. `None` if the selector is invalid, which the API rules out.
    pub fn hidden(&self) -> Option<Hidden> {
        Some(Hidden { selector: Selector::parse(&self.selector).ok()?, range: self.range() })
    }

    /// Returns whether a block of unknown content may have earlier profiles. Its id starts with its first epoch.
    pub fn may_concern(&self, block: Ulid) -> bool {
        block.unix_ms() < self.before_epoch
    }

    /// Returns whether a cleanup has yet to set `done_ms`. Requests of versions up to 0.2 do not need it.
    pub fn awaits_cleanup(&self) -> bool {
        self.done_ms.is_none() && self.before_epoch > 0
    }

    pub(crate) fn apply_to(&mut self, block: Ulid) {
        if !self.blocks.contains(&block) {
            self.blocks.push(block);
        }
        self.done_ms = None;
    }
}

impl Snapshot {
    /// Returns the first epoch of an ingester that has only profiles from after a request.
    pub fn deleted_below(&self, deletion: &Deletion, origin: &Origin) -> u64 {
        let is_its = |ingester: &str| part_of(origin, ingester).is_some();
        // A request flushes all writers. So the epochs that a writer has registered are later, whatever its clock says.
        let registered_from = match self.retired.iter().find(|retired| is_its(&retired.ingester)) {
            Some(retired) if retired.removed_in < deletion.listed_in => return u64::MAX,
            Some(retired) => Some(retired.from_epoch),
            None => self.writers.iter().find(|writer| is_its(&writer.ingester)).map(|writer| writer.from_epoch),
        };
        deletion.before_epoch.min(registered_from.unwrap_or(u64::MAX))
    }

    /// The first epoch that is later than all requests. A store must not put new profiles into an earlier one.
    pub fn first_epoch_after_deletions(&self) -> u64 {
        self.deletions.iter().map(|deletion| deletion.before_epoch).max().unwrap_or(0)
    }

    /// Makes the requests apply to a flushed block that is listed after them, if its profiles are earlier.
    pub(crate) fn apply_deletions(&mut self, flushed: &Meta) {
        for at in 0..self.deletions.len() {
            let deletion = &self.deletions[at];
            if flushed.origin.epoch < self.deleted_below(deletion, &flushed.origin)
                && flushed.range().overlaps(deletion.range())
            {
                self.deletions[at].apply_to(flushed.ulid);
            }
        }
    }

    /// Makes the requests of versions up to 0.5 apply to a restored block. They do not name the blocks that were marked.
    pub(crate) fn apply_later_deletions(&mut self, restored: &Meta) {
        for deletion in &mut self.deletions {
            if restored.origins().iter().all(|origin| origin.epoch < deletion.before_epoch)
                && restored.range().overlaps(deletion.range())
                && !restored.deletions.contains(&deletion.id)
            {
                deletion.apply_to(restored.ulid);
            }
        }
    }

    /// Applies the requests of a rebuilt index to late blocks, which their stored form does not name. `older` is the last
    /// readable snapshot. Epochs alone cannot tell these blocks from later ones of an ingester whose clock is behind.
    pub(crate) fn apply_deletions_since(&mut self, older: &Snapshot, live: &[Meta]) {
        let known: HashSet<&Origin> = older.origins().collect();
        for flushed in live.iter().filter(|meta| meta.level == 0) {
            if !known.contains(&flushed.origin) {
                self.apply_deletions(flushed);
            }
            for applied in older.deletions.iter().filter(|deletion| deletion.blocks.contains(&flushed.ulid)) {
                self.deletions.iter_mut().filter(|d| d.id == applied.id).for_each(|d| d.apply_to(flushed.ulid));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use flamestore_objstore::sealed;

    use super::*;
    use crate::view::tests::{deletion, meta};
    use crate::{Request, Retired};

    /// Lists the epochs 1 to 5 of ingester `i` after a request. Returns those to which it applies.
    fn deleted(prepare: impl Fn(&mut Snapshot)) -> Vec<u128> {
        let mut snapshot = Snapshot::empty("t");
        snapshot.deletions = vec![Deletion { before_epoch: 4, done_ms: Some(9), ..deletion(100, 7, &[]) }];
        prepare(&mut snapshot);
        snapshot.list_new(&[1, 2, 3, 4, 5].map(|epoch| meta(epoch, 0)));
        let deletion = &snapshot.deletions[0];
        assert_eq!(deletion.done_ms.is_some(), deletion.blocks.is_empty());
        deletion.blocks.iter().map(|block| block.0).collect()
    }

    fn retired(removed_in: u64) -> Retired {
        Retired { ingester: "i".into(), from_epoch: 2, removed_in, removed_ms: 0, is_complete: false }
    }

    #[test]
    fn a_request_applies_to_late_blocks_of_earlier_epochs_in_its_range() {
        assert_eq!(deleted(|_| {}), [1, 2, 3]);
        assert_eq!(deleted(|snapshot| snapshot.enter_writer("i2", 1, None)), [1, 2, 3]);
        assert_eq!(deleted(|snapshot| snapshot.deletions[0].from_nanos = 3), [3]);
    }

    #[test]
    fn the_registration_of_an_ingester_counts_more_than_its_clock() {
        assert_eq!(deleted(|snapshot| snapshot.enter_writer("i", 2, None)), [1]);
        assert_eq!(deleted(|snapshot| snapshot.retired = vec![retired(8)]), [1], "retired after the request");
        assert_eq!(deleted(|snapshot| snapshot.retired = vec![retired(6)]), [1, 2, 3, 4, 5]);
    }

    #[test]
    fn the_first_stored_epochs_can_still_be_read() {
        let snapshot =
            Snapshot::from_bytes(include_bytes!("../../../../tests/golden/index/2-epochs.json.zst")).unwrap();
        let deletion = &snapshot.deletions[0];
        let retired = &snapshot.retired[0];
        assert_eq!(
            (deletion.before_epoch, deletion.done_ms, retired.from_epoch),
            (1_798_325_274_645, Some(1_798_325_277_679), 1_798_325_274_679)
        );
        let request: Request = sealed::open(include_bytes!("../../../../tests/golden/index/deletion-1.json")).unwrap();
        assert_eq!(Deletion { replaced: vec![], done_ms: deletion.done_ms, ..request.over(&[]) }, *deletion);
    }

    #[test]
    fn a_stored_request_keeps_the_history_that_it_deletes() {
        let stored = include_bytes!("../../../../tests/golden/index/deletion-1-with-summaries.json");
        let request: Request = sealed::open(stored).unwrap();
        let services = BTreeSet::from(["cart".to_owned()]);
        let history = DeletedHistory { hours: 2, inexact_hours: 1, services, has_more_services: false };
        assert_eq!(request.over(&[]).summaries, Some(history));
    }

    #[test]
    fn a_request_of_an_old_version_applies_only_to_retired_ingesters() {
        assert_eq!(deleted(|snapshot| snapshot.deletions[0].before_epoch = 0), [0; 0]);
        let retire = |snapshot: &mut Snapshot| {
            snapshot.deletions[0].before_epoch = 0;
            snapshot.retired = vec![retired(6)];
        };
        assert_eq!(deleted(retire).len(), 5);
    }
}
