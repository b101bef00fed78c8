//! Tests that a merge creates exactly the same bytes as a block written from all profiles at once.

mod fleet;
#[path = "../../../block/tests/blocks/held.rs"]
mod held;
mod hourly;
#[path = "../../../block/tests/blocks/made.rs"]
mod made;
#[path = "../shared/many.rs"]
mod many;
mod order;
mod same;
#[path = "../../../block/tests/blocks/shuffled.rs"]
mod shuffled;

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, Hidden, Meta, Origin, Ulid, Written, upload};
use flamestore_compaction::{BlockLimits, MergeOutput, MergeResources, merge};
use flamestore_memory::Scratch;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;

fn block_meta(number: u64) -> BlockMeta {
    BlockMeta {
        ulid: flamestore_block::ulid::block_id(number, &[b"test"]),
        tenant: TenantId::anonymous(),
        level: 0,
        max_version: flamestore_block::VERSION,
        origin: Origin { ingester: "i".into(), epoch: number },
        sources: vec![],
        origins: vec![],
    }
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().build().unwrap()
}

async fn stored(bucket: &Bucket, written: &Written) -> Meta {
    upload(bucket, &TenantId::anonymous(), written).await.unwrap().meta
}

fn open(bucket: &Bucket, meta: Meta, hidden: Vec<Hidden>) -> Block {
    let block = Block::open(bucket.clone(), TenantId::anonymous(), Arc::new(meta), BlockCache::new(1 << 20)).unwrap();
    block.hiding(hidden.into())
}

async fn merged(sources: &[Block], spill: &Scratch, max_bytes: u64) -> Result<MergeOutput, Fault> {
    merged_within(BlockLimits::default(), sources, spill, max_bytes).await
}

async fn merged_within(
    limits: BlockLimits,
    sources: &[Block],
    spill: &Scratch,
    max_bytes: u64,
) -> Result<MergeOutput, Fault> {
    let resources = MergeResources {
        pacing: flamestore_tasks::Pacing::default(),
        limits,
        max_bytes,
        spill: spill.clone(),
        memory: flamestore_memory::Budget::unlimited(),
    };
    Box::pin(merge(sources, &TenantId::anonymous(), 1, &BTreeSet::<Ulid>::new(), &resources)).await
}

fn files(written: &Written) -> Vec<(&'static str, Vec<u8>)> {
    written.files.iter().map(|(name, content)| (*name, content.bytes().unwrap().to_vec())).collect()
}
