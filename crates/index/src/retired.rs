//! Ingesters that were removed from the writers by another process.
//!
//! Queries and deletions no longer wait for such an ingester. If it returns with profiles, the deletions that it has
//! missed apply to its blocks. It removes its entry when all of them are listed.

use flamestore_block::{Meta, Origin};
use flamestore_model::{Fault, TimeRange};
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::snapshot::Snapshot;
use crate::store::Index;
use crate::writers::{PARALLEL_METAS, PARALLEL_TENANTS, Writer};

/// Time after which an entry may be removed. Finished deletions are listed for as long.
const KEEP_MS: i64 = 30 * 86_400_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retired {
    pub ingester: String,
    /// The number of the first snapshot without this writer.
    pub removed_in: u64,
    pub removed_ms: i64,
}

impl Snapshot {
    pub fn is_retired(&self, ingester: &str) -> bool {
        self.retired.iter().any(|retired| retired.ingester == ingester)
    }

    pub fn end_retirement(&mut self, ingester: &str) {
        self.retired.retain(|retired| retired.ingester != ingester);
    }

    fn retire(&mut self, ingester: &str, now_ms: i64) {
        self.remove_writer(ingester);
        self.retired.retain(|retired| now_ms.saturating_sub(retired.removed_ms) < KEEP_MS);
        if !self.is_retired(ingester) {
            self.retired.push(Retired { ingester: ingester.to_owned(), removed_in: self.seq + 1, removed_ms: now_ms });
        }
    }

    /// Makes the deletions that were requested from `since_ms` on apply to the blocks of an ingester that is no writer.
    pub fn retire_since(&mut self, ingester: &str, since_ms: i64) {
        self.retire(ingester, since_ms);
        let missed = self.deletions.iter().filter(|deletion| deletion.asked_ms >= since_ms);
        let before_first = missed.map(|deletion| deletion.listed_in.saturating_sub(1)).min();
        for retired in self.retired.iter_mut().filter(|retired| retired.ingester == ingester) {
            retired.removed_in = retired.removed_in.min(before_first.unwrap_or(u64::MAX));
        }
    }

    pub(crate) fn apply_missed_deletions(&mut self, flushed: &Meta) {
        let of_block = |retired: &&Retired| part_of(&flushed.origin, &retired.ingester).is_some();
        let Some(retired) = self.retired.iter().find(of_block) else { return };
        for deletion in self.deletions.iter_mut().filter(|deletion| deletion.listed_in > retired.removed_in) {
            if flushed.range().overlaps(TimeRange { from_nanos: deletion.from_nanos, to_nanos: deletion.until_nanos }) {
                deletion.blocks.push(flushed.ulid);
            }
        }
    }
}

/// Returns the part of an epoch that a flushed block has: 0, unless a replay has split the epoch. `None` if another
/// ingester has received the profiles.
pub fn part_of(origin: &Origin, ingester: &str) -> Option<u32> {
    match origin.ingester.strip_prefix(ingester)? {
        "" => Some(0),
        part => part.strip_prefix('.')?.parse().ok(),
    }
}

/// Lists the flushed blocks of an ingester and removes it from the writers. An entry that has changed since it was read
/// stays, because the ingester has then returned.
pub async fn retire(registrations: Vec<(Index, Writer)>) -> Result<(), Fault> {
    let edits = futures::stream::iter(registrations).map(|(index, writer)| async move {
        let view = Box::pin(index.view(PARALLEL_METAS)).await?;
        let is_flushed = |meta: &&Meta| meta.level == 0 && part_of(&meta.origin, &writer.ingester).is_some();
        let flushed: Vec<&Meta> = view.live.iter().filter(is_flushed).collect();
        let edit = |snapshot: &mut Snapshot| {
            snapshot.list_new(flushed.iter().copied());
            if snapshot.writer(&writer.ingester).is_some_and(|now| now.from_epoch == writer.from_epoch) {
                snapshot.retire(&writer.ingester, index.clock().now_millis());
            }
            Ok(())
        };
        Box::pin(index.edit(&view.snapshot, edit)).await.map(drop)
    });
    edits.buffer_unordered(PARALLEL_TENANTS).try_collect().await
}

#[cfg(test)]
mod tests {
    use flamestore_block::Ulid;

    use super::*;
    use crate::view::tests::{deletion, meta};

    #[test]
    fn a_retirement_can_start_in_the_past() {
        let mut snapshot = Snapshot { seq: 9, ..Snapshot::empty("t") };
        snapshot.deletions = vec![deletion(100, 3, &[]), deletion(101, 6, &[])];
        (snapshot.deletions[0].asked_ms, snapshot.deletions[1].asked_ms) = (10, 20);
        snapshot.retire_since("i", 15);
        snapshot.list_new(&[meta(1, 0)]);
        let hidden: Vec<_> = snapshot.deletions.iter().map(|deletion| deletion.blocks.clone()).collect();
        assert_eq!(hidden, [vec![], vec![Ulid(1)]]);
    }

    #[test]
    fn only_deletions_after_the_retirement_apply_to_late_blocks() {
        let mut snapshot = Snapshot { seq: 4, ..Snapshot::empty("t") };
        snapshot.retire("i", 0);
        snapshot.deletions = vec![deletion(100, 3, &[]), deletion(101, 6, &[])];
        let of_another = Meta { origin: Origin { ingester: "i2".into(), epoch: 2 }, ..meta(2, 0) };
        snapshot.list_new(&[meta(1, 0), of_another, meta(9, 0)]);
        snapshot.end_retirement("i");
        snapshot.list_new(&[meta(3, 0)]);
        let hidden: Vec<_> = snapshot.deletions.iter().map(|deletion| deletion.blocks.clone()).collect();
        assert_eq!(hidden, [vec![], vec![Ulid(1)]]);
    }
}
