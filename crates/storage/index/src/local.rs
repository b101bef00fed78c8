//! The list of blocks that a standalone process keeps in memory, so that its queries need not read the index.

use flamestore_block::Ulid;
use flamestore_model::{Fault, TenantId};

use crate::snapshot::Snapshot;

pub trait LocalStore: Send + Sync {
    /// Switches new queries to the blocks in `now`, without their deleted profiles, and those flushed since. Snapshots
    /// must be passed in the order in which they were written.
    fn follow(&self, tenant: &TenantId, now: &Snapshot) -> Result<(), Fault>;

    /// The blocks that new queries read. A bucket listing may not show them yet.
    fn block_ids(&self, tenant: &TenantId) -> Vec<Ulid>;

    /// The blocks that the store may be writing, now or in a retry.
    fn pending_block_ids(&self, tenant: &TenantId) -> Vec<Ulid>;

    /// The tenants with profiles in heads. They may have no folder in the bucket yet. A tenant can occur repeatedly.
    fn tenants_in_heads(&self) -> Vec<TenantId>;
}
