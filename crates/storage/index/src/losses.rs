//! The times of which acknowledged profiles are lost, or may be. Answers over them are partial until the profiles return,
//! an operator accepts the loss, or the time expires.

use flamestore_block::Ulid;
use flamestore_model::TimeRange;
use serde::{Deserialize, Serialize};

use crate::snapshot::Snapshot;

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
    /// The profiles that only the disk of this ingester has.
    Log(String),
}

impl Loss {
    pub fn any_overlaps(losses: &[Loss], mut ranges: impl Iterator<Item = TimeRange>) -> bool {
        ranges.any(|range| !range.is_empty() && losses.iter().any(|loss| loss.range.overlaps(range)))
    }
}

impl Snapshot {
    pub(crate) fn add_loss(&mut self, part: LostPart, range: TimeRange) {
        match self.losses.iter_mut().find(|known| known.part == part) {
            Some(known) => known.range = known.range.span(range),
            None => self.losses.push(Loss { part, range }),
        }
    }

    pub(crate) fn end_loss(&mut self, part: &LostPart) {
        self.losses.retain(|loss| loss.part != *part);
    }
}
