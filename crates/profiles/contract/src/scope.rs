//! Parts of a tenant's profiles, with which several processes share the work of a query.

use std::ops::Range;

use flamestore_model::{Selector, TenantId, TimeRange};

/// The profiles that one process reads for a query.
#[derive(Debug, Clone)]
pub enum Scope {
    Everything,
    Unlisted(Unlisted),
    /// The same profiles of another ingester, from the copy of its log.
    Copy {
        ingester: String,
        unlisted: Unlisted,
    },
    Blocks(Vec<BlockRef>),
}

/// Selects the profiles of an ingester that are in none of the blocks that an index snapshot lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unlisted {
    /// Number of the snapshot.
    pub snapshot: u64,
    /// All earlier epochs of the ingester are listed.
    pub from_epoch: u64,
    /// Later epochs that are listed, or that were listed and then deleted. Sorted.
    pub listed_epochs: Vec<u64>,
}

impl Unlisted {
    /// Whether an epoch is selected: its profiles are in no listed block.
    pub fn has(&self, epoch: u64) -> bool {
        epoch >= self.from_epoch && self.listed_epochs.binary_search(&epoch).is_err()
    }
}

/// A block, and the profiles that were deleted from it on request.
#[derive(Debug, Clone)]
pub struct BlockRef {
    /// The ULID of the block.
    pub id: u128,
    pub deleted: Vec<DeletedProfiles>,
    /// The services to read, as sorted ranges of indexes in the list of the block. Empty means all.
    pub datasets: Vec<Range<usize>>,
}

#[derive(Debug, Clone)]
pub struct DeletedProfiles {
    pub selector: Selector,
    pub range: TimeRange,
}

/// A block that a query could not read.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct UnreadableBlock {
    pub tenant: TenantId,
    pub id: u128,
    /// Objects of the block are missing. Otherwise they are damaged.
    pub is_missing: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unlisted_epochs_are_selected() {
        let unlisted = Unlisted { snapshot: 1, from_epoch: 5, listed_epochs: vec![6, 8] };
        let found: Vec<u64> = (3..10).filter(|epoch| unlisted.has(*epoch)).collect();
        assert_eq!(found, [5, 7, 9]);
    }
}
