//! The deleted profiles that readers skip in each block.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_block::{Hidden, Ulid};

use crate::snapshot::Snapshot;

/// Returns, by block, which profiles were deleted but are still in the block.
pub fn hidden(snapshot: &Snapshot) -> HashMap<Ulid, Arc<[Hidden]>> {
    let mut by_block: HashMap<Ulid, Vec<Hidden>> = HashMap::new();
    for deletion in snapshot.deletions.iter().filter(|deletion| !deletion.blocks.is_empty()) {
        let Some(Hidden { selector, range }) = deletion.hidden() else { continue };
        for block in &deletion.blocks {
            by_block.entry(*block).or_default().push(Hidden { selector: selector.clone(), range });
        }
    }
    by_block.into_iter().map(|(block, hidden)| (block, hidden.into())).collect()
}
