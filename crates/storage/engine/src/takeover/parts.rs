//! Makes the block of an epoch that does not fit into the memory of a successor.
//!
//! The parts of the epoch are blocks on the local disk, and are merged there. They cannot be uploaded as in a replay
//! from a disk, because the ingester or a successor with more memory may commit the whole epoch at the same time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, FLUSHED_VERSION, Meta, Written, upload};
use flamestore_compaction::plan::{MAX_SOURCES, memory};
use flamestore_compaction::{BlockLimits, MergeResources, merge};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use flamestore_tasks::Pacing;
use parking_lot::Mutex;

use crate::download::TemporaryFolder;

pub(super) struct Parts {
    disk: Bucket,
    blocks: Mutex<BTreeMap<TenantId, VecDeque<Meta>>>,
    resources: MergeResources,
    _dir: TemporaryFolder,
}

impl Parts {
    /// The caller has reserved `max_bytes`.
    pub(super) fn create(dir: &Path, max_bytes: usize, pacing: Pacing) -> Result<Self, Fault> {
        let dir = TemporaryFolder::create(dir.join("parts"))?;
        let resources = MergeResources {
            max_bytes: max_bytes as u64,
            spill: Scratch::new(&dir.0, "pyroscopedb.data_path"),
            memory: Budget::unlimited(),
            limits: BlockLimits { max_version: FLUSHED_VERSION, ..BlockLimits::default() },
            pacing,
        };
        Ok(Parts { disk: Bucket::filesystem(&dir.0)?, blocks: Mutex::default(), resources, _dir: dir })
    }

    pub(super) async fn add(&self, tenant: &TenantId, part: &Written) -> Result<(), Fault> {
        let meta = upload(&self.disk, tenant, part).await?.meta;
        self.blocks.lock().entry(tenant.clone()).or_default().push_back(meta);
        Ok(())
    }

    pub(super) fn tenants(&self) -> Vec<TenantId> {
        self.blocks.lock().keys().cloned().collect()
    }

    /// Merges the parts of a tenant into `block`, in several passes if they are too many for the memory.
    pub(super) async fn merge(&self, block: BlockMeta) -> Result<Option<Written>, Fault> {
        let BlockMeta { ulid, tenant, origin, sources, origins, level, .. } = block;
        let no_deletions = BTreeSet::new();
        loop {
            let (batch, is_last) = self.next_batch(&tenant);
            let cache = BlockCache::new(0);
            let open = |meta| Block::open(self.disk.clone(), tenant.clone(), Arc::new(meta), cache.clone());
            let batch: Vec<Block> = batch.into_iter().map(open).collect::<Result<_, _>>()?;
            let merged = Box::pin(merge(&batch, &tenant, level, &no_deletions, &self.resources)).await?.written.pop();
            match merged {
                Some(Written { files, meta }) if is_last => {
                    return Ok(Some(Written { files, meta: Meta { ulid, origin, sources, origins, ..meta } }));
                }
                Some(part) => self.add(&tenant, &part).await?,
                None if is_last => return Ok(None),
                None => {}
            }
        }
    }

    /// Takes as many parts as half of the memory can read, but at least two. Returns whether they are the last ones.
    fn next_batch(&self, tenant: &TenantId) -> (Vec<Meta>, bool) {
        let mut blocks = self.blocks.lock();
        let mut bytes = 0;
        let parts = blocks.entry(tenant.clone()).or_default();
        let fitting = parts.iter().take_while(|part| {
            bytes += memory(part);
            bytes <= self.resources.max_bytes / 2
        });
        let count = fitting.count().clamp(2, MAX_SOURCES).min(parts.len());
        (parts.drain(..count).collect(), parts.is_empty())
    }
}
