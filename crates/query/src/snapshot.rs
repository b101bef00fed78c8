//! The heads and blocks that one query reads.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_model::{Select, TimeRange};

use crate::naming::SharedHead;

/// Heads and blocks of a tenant at one moment. Each profile occurs once.
#[derive(Clone)]
pub struct ReadSnapshot {
    pub heads: Vec<Arc<dyn Heads>>,
    pub blocks: Arc<Vec<Arc<Block>>>,
    /// Further blocks cannot be read.
    pub partial: bool,
}

/// The heads of all services of a tenant.
pub trait Heads: Send + Sync {
    /// The services that the selector may match with their heads, sorted by service.
    fn matching(&self, select: &Select) -> Vec<(Arc<str>, Arc<SharedHead>)>;
    /// The times of the first and the last profile since `from_nanos`.
    fn range_since(&self, from_nanos: i64) -> Option<TimeRange>;
}
