//! The times of which acknowledged profiles are lost, or may be. Answers over them are partial until the profiles return,
//! an operator accepts the loss, or the time expires.

use flamestore_block::Ulid;
use flamestore_model::{Completeness, Missing, TimeRange};
use serde::{Deserialize, Serialize};

use crate::snapshot::{Snapshot, Why};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    pub part: LostPart,
    /// Covers the times of all lost profiles.
    pub range: TimeRange,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LostPart {
    Block(Ulid),
    /// The profiles that only the disk of this ingester has. They return with it.
    Log(String),
    /// Records in the log of this ingester.
    DamagedRecords(String),
}

impl LostPart {
    /// All blocks that were deleted for a full disk, and for a size limit. They are stored as blocks with ids that no real one has,
    /// because a reader refuses a snapshot with a kind of part that it does not know.
    pub const DISK: LostPart = LostPart::Block(Ulid(u128::MAX));
    pub const SIZE: LostPart = LostPart::Block(Ulid(u128::MAX - 1));

    /// Returns `None` if a deletion for this reason is no loss.
    pub(crate) fn of_deleted(why: Why) -> Option<Self> {
        match why {
            Why::Disk => Some(LostPart::DISK),
            Why::Size => Some(LostPart::SIZE),
            Why::Compaction | Why::Retention | Why::Deletion => None,
        }
    }

    pub fn is_for_space(&self) -> bool {
        matches!(*self, LostPart::DISK | LostPart::SIZE)
    }
}

impl Loss {
    /// Returns what a read of some ranges lacks.
    pub fn missing_in(losses: &[Loss], ranges: impl IntoIterator<Item = TimeRange>) -> Completeness {
        let ranges = ranges.into_iter().filter(|range| !range.is_empty());
        let overlapping = ranges.flat_map(|range| losses.iter().filter(move |loss| loss.range.overlaps(range)));
        let missing = |loss: &Loss| match loss.part {
            LostPart::DISK | LostPart::SIZE => Missing::DeletedForSpace,
            LostPart::Block(_) => Missing::LostBlock,
            LostPart::Log(_) | LostPart::DamagedRecords(_) => Missing::LostDisk,
        };
        overlapping.map(missing).collect()
    }
}

impl Snapshot {
    pub fn has_lost_log(&self, ingester: &str) -> bool {
        self.losses.iter().any(|loss| matches!(&loss.part, LostPart::Log(name) if name == ingester))
    }

    pub fn add_loss(&mut self, part: LostPart, range: TimeRange) {
        match self.losses.iter_mut().find(|known| known.part == part) {
            Some(known) => known.range = known.range.span(range),
            None => self.losses.push(Loss { part, range }),
        }
    }

    /// Ends a loss for the time after `gone_until_nanos`.
    pub(crate) fn shorten_loss(&mut self, part: &LostPart, gone_until_nanos: Option<i64>) {
        for loss in self.losses.iter_mut().filter(|loss| loss.part == *part) {
            loss.range.to_nanos = loss.range.to_nanos.min(gone_until_nanos.unwrap_or(i64::MIN));
        }
        self.losses.retain(|loss| loss.part != *part || !loss.range.is_empty());
    }

    pub(crate) fn end_loss(&mut self, part: &LostPart) {
        self.losses.retain(|loss| loss.part != *part);
    }
}

#[cfg(test)]
mod tests {
    use flamestore_block::Meta;

    use super::*;
    use crate::view::tests::meta;

    fn block(id: i64) -> Meta {
        Meta { min_time_nanos: id * 10, max_time_nanos: id * 10 + 9, ..meta(id as u128, 0) }
    }

    fn after_deletions(reasons: &[Why]) -> Snapshot {
        let mut snapshot = Snapshot::empty("t");
        for (id, why) in (1..).zip(reasons) {
            snapshot.add(block(id));
            snapshot.kill(block(id).ulid, *why, 0);
        }
        snapshot
    }

    fn loss(part: LostPart, from_nanos: i64, to_nanos: i64) -> Loss {
        Loss { part, range: TimeRange { from_nanos, to_nanos } }
    }

    #[test]
    fn only_deletions_for_space_are_losses_with_one_for_each_cause() {
        let reasons = [Why::Retention, Why::Disk, Why::Disk, Why::Size, Why::Deletion, Why::Compaction];
        assert_eq!(after_deletions(&reasons).losses, [loss(LostPart::DISK, 20, 39), loss(LostPart::SIZE, 40, 49)]);
    }

    #[test]
    fn restored_blocks_shorten_their_loss() {
        let mut snapshot = after_deletions(&[Why::Retention, Why::Size, Why::Size]);
        snapshot.restore(block(3), Some(29));
        assert_eq!(snapshot.losses, [loss(LostPart::SIZE, 20, 29)]);
        snapshot.restore(block(2), Some(19));
        assert_eq!(snapshot.losses, []);
    }

    #[test]
    fn losses_for_space_are_stored_as_blocks() {
        let json = r#"[{"block":"7ZZZZZZZZZZZZZZZZZZZZZZZZZ"},{"block":"7ZZZZZZZZZZZZZZZZZZZZZZZZY"}]"#;
        assert_eq!(serde_json::from_str::<[LostPart; 2]>(json).unwrap(), [LostPart::DISK, LostPart::SIZE]);
    }
}
