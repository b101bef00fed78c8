//! Compares blocks with a naive implementation of queries on the same profiles.

mod annotated;
mod cold;
mod commit;
mod corruption;
mod fleet;
mod golden;
mod held;
mod hourly;
mod made;
mod naive;
mod revision;
mod rolled;
mod round_trip;
mod shuffled;
mod spans;
mod verified;

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, DatasetInput, Origin, Written, upload, write_block};
use flamestore_model::{Fault, LabelQuery, LabelSet, Labels, LabelsWanted, Select, TenantId, TimeRange, TreeQuery};
use flamestore_objstore::Bucket;

fn block_meta() -> BlockMeta {
    BlockMeta {
        ulid: flamestore_block::ulid::block_id(1_763_697_600_000, &[b"test"]),
        tenant: TenantId::anonymous(),
        level: 0,
        max_version: flamestore_block::VERSION,
        origin: Origin { ingester: "ingester-0".into(), epoch: 7 },
        sources: vec![],
        origins: vec![],
    }
}

fn written(datasets: &[held::Dataset]) -> Written {
    let inputs: Vec<&dyn DatasetInput> = datasets.iter().map(|d| d as _).collect();
    write_block(&inputs, &block_meta()).unwrap()
}

/// Writes the datasets as a block in a new bucket.
async fn stored(datasets: &[held::Dataset]) -> (Bucket, Block) {
    let bucket = Bucket::in_memory();
    let committed = upload(&bucket, &TenantId::anonymous(), &written(datasets)).await.unwrap();
    assert!(committed.new);
    let block = open(&bucket, committed.meta);
    (bucket, block)
}

fn open(bucket: &Bucket, meta: flamestore_block::Meta) -> Block {
    Block::open(bucket.clone(), TenantId::anonymous(), Arc::new(meta), BlockCache::new(64 << 20)).unwrap()
}

/// The distinct label sets of a query, sorted.
async fn labels(block: &Block, select: &Select, wanted: LabelsWanted) -> Result<Vec<Labels>, Fault> {
    let mut found = BTreeSet::new();
    let add = |set: LabelSet| found.extend([Labels::from_pairs(set.iter().map(|l| (&*l.name, &*l.value)))]);
    block.labels(&LabelQuery { select: select.clone(), wanted }, add).await?;
    Ok(found.into_iter().collect())
}

async fn series(block: &Block, select: &Select) -> Result<Vec<Labels>, Fault> {
    labels(block, select, LabelsWanted::All).await
}

fn everything() -> TreeQuery {
    let range = TimeRange { from_nanos: i64::MIN, to_nanos: i64::MAX };
    TreeQuery::whole(Select::everything(range))
}
