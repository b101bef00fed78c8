//! The entry in the index of a summary that is being written.
//!
//! The index marks changed services in a draft as it does in a summary. So the work on it stays valid while blocks are merged
//! or added, whichever snapshot each compactor reads.

use flamestore_block::{Shard, Ulid};
use serde::{Deserialize, Serialize};

use crate::info::SummaryInfo;

/// The last bits of the id of a summary tell the attempts at one draft apart.
const ATTEMPT_MASK: u128 = u32::MAX as u128;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    /// It has the id of the draft, the deletions that were known at its start, and the changes since then.
    pub summary: SummaryInfo,
    pub started_ms: i64,
    /// The summaries that were listed in its window at its start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub follows: Vec<Ulid>,
    /// If the summary is divided: the ranges that get a new part. It keeps the earlier parts of the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ranges: Vec<Shard>,
    /// Profiles of its window have expired or returned since its start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_void: bool,
}

impl Draft {
    /// Returns the id of the draft from which a summary was made.
    pub fn id_of(summary: Ulid) -> Ulid {
        Ulid(summary.0 & !ATTEMPT_MASK)
    }

    pub fn id(&self) -> Ulid {
        self.summary.ulid
    }

    /// Returns the entry with which an attempt starts. Its id has some bits of `unique`, so attempts share no folder.
    pub fn attempt(&self, unique: Ulid) -> SummaryInfo {
        SummaryInfo {
            ulid: Ulid(self.id().0 | (unique.0 & ATTEMPT_MASK)),
            changed: Default::default(),
            is_outdated: false,
            ..self.summary.clone()
        }
    }
}
