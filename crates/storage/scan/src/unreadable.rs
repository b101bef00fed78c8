//! Missing and damaged blocks that queries found, until they are reported to a compactor.

use std::collections::BTreeMap;

use flamestore_block::Ulid;
use flamestore_contract::UnreadableBlock;
use flamestore_model::{Fault, Kind, TenantId};
use parking_lot::Mutex;

use crate::observe::ReadObserver;

/// The compactor finds further blocks when it merges them.
const MAX_BLOCKS: usize = 2000;

/// Each block, and whether it was reported.
#[derive(Debug, Default)]
pub struct UnreadableBlocks(Mutex<BTreeMap<UnreadableBlock, bool>>);

impl UnreadableBlocks {
    /// Logs and counts that a query cannot read a block, and remembers the block.
    pub fn found(&self, observer: &dyn ReadObserver, tenant: &TenantId, block: Ulid, fault: &Fault) {
        tracing::error!(%tenant, %block, %fault, "a block cannot be read: the answer is partial");
        observer.unreadable(tenant, fault);
        self.add(UnreadableBlock { tenant: tenant.clone(), id: block.0, is_missing: fault.kind == Kind::NotFound });
    }

    fn add(&self, block: UnreadableBlock) {
        let mut blocks = self.0.lock();
        if blocks.len() < MAX_BLOCKS {
            blocks.entry(block).or_default();
        }
    }

    pub fn unreported(&self) -> Vec<UnreadableBlock> {
        self.0.lock().iter().filter(|(_, reported)| !**reported).map(|(block, _)| block.clone()).collect()
    }

    /// A damaged block is reported only once, because the compactor reads all of it.
    pub fn reported(&self, block: UnreadableBlock) {
        let mut blocks = self.0.lock();
        if block.is_missing {
            blocks.remove(&block)
        } else {
            blocks.insert(block, true)
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_blocks_are_reported_again_and_the_list_is_limited() {
        let blocks = UnreadableBlocks::default();
        let block = |id, is_missing| UnreadableBlock { tenant: TenantId::anonymous(), id, is_missing };
        for expected in [vec![block(1, false), block(2, true)], vec![block(2, true)]] {
            [block(1, false), block(2, true), block(2, true)].into_iter().for_each(|found| blocks.add(found));
            assert_eq!(blocks.unreported(), expected);
            expected.into_iter().for_each(|found| blocks.reported(found));
        }
        (0..2 * MAX_BLOCKS as u128).for_each(|id| blocks.add(block(id, true)));
        assert_eq!(blocks.unreported().len(), MAX_BLOCKS - 1);
    }
}
