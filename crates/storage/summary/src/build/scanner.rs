//! The queries on blocks from which a summary is computed.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_block::Block;
use flamestore_contract::Answer;
use flamestore_flamegraph::quantity::{FoldOptions, InstanceSum};
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_memory::Scratch;
use flamestore_model::{Fault, TreeQuery};
use flamestore_stacks::native::UsedTables;

/// Reads the blocks of one tenant with the code that answers queries. So a summary has the same sums as the samples.
#[async_trait]
pub trait BlockScanner: Send + Sync {
    /// The memory limit of one result.
    fn max_bytes(&self) -> usize;

    /// The folder for files that do not fit into memory.
    fn scratch(&self) -> &Scratch;

    /// Adds all selected instances to `sum`.
    async fn fold<T: InstanceSum + Send + 'static>(
        &self,
        blocks: Vec<Arc<Block>>,
        query: &TreeQuery,
        options: FoldOptions,
        sum: T,
    ) -> Result<Answer<T>, Fault>;

    /// Merges the profiles of each service. Also returns the lookup tables from which their names came.
    async fn profiles_by_service(
        &self,
        blocks: Vec<Arc<Block>>,
        query: &TreeQuery,
    ) -> Result<(Answer<BTreeMap<String, ProfileMerge>>, UsedTables), Fault>;

    async fn tree(&self, blocks: Vec<Arc<Block>>, query: TreeQuery) -> Result<Answer<Tree>, Fault>;
}
