//! Tests that a merge stays within its memory budget regardless of the number of stacks.
//!
//! This is a separate test binary, because its allocator counts the memory of the whole process.

#[path = "shared/many.rs"]
mod many;

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, Origin, upload, write_streams};
use flamestore_compaction::{MergeResources, merge};
use flamestore_memory::Scratch;
use flamestore_model::TenantId;
use flamestore_objstore::Bucket;
use many::Many;
use peak_alloc::PeakAlloc;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// Completely decoded, with indexes and tables of ids, these stacks would need several times the budget.
const STACKS: Many = Many { wide: [20, 200, 250], parts: 4, part: 0, samples: 10_000 };
const BUDGET: usize = 40 << 20;

#[test]
fn a_merge_of_very_many_stacks_stays_within_its_budget() {
    let dir = tempfile::tempdir().unwrap();
    let spill = Scratch::new(dir.path().join("spill"), "compactor.data_dir");
    let tenant = TenantId::anonymous();
    let bucket = Bucket::filesystem(dir.path().join("bucket")).unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let mut blocks = Vec::new();
    for part in 0..STACKS.parts {
        let meta = BlockMeta {
            ulid: flamestore_block::ulid::block_id(u64::from(part), &[b"test"]),
            tenant: tenant.clone(),
            level: 0,
            max_version: flamestore_block::VERSION,
            origin: Origin { ingester: "i".into(), epoch: u64::from(part) },
            sources: vec![],
            origins: vec![],
        };
        let mut many = Many { part, ..STACKS };
        let written = write_streams(&mut [&mut many], &meta, Some(&spill), &mut |_| Ok(())).unwrap().unwrap();
        let meta = runtime.block_on(upload(&bucket, &tenant, &written)).unwrap().meta;
        blocks.push(Block::open(bucket.clone(), tenant.clone(), Arc::new(meta), BlockCache::new(1 << 20)).unwrap());
    }
    let resources = MergeResources {
        pacing: flamestore_tasks::Pacing::default(),
        limits: Default::default(),
        max_bytes: BUDGET as u64,
        spill,
        memory: flamestore_memory::Budget::unlimited(),
    };
    let before = ALLOCATOR.current_usage();
    ALLOCATOR.reset_peak_usage();
    let merged = runtime.block_on(Box::pin(merge(&blocks, &tenant, 1, &BTreeSet::new(), &resources))).unwrap();
    let peak = ALLOCATOR.peak_usage().saturating_sub(before);
    let written = &merged.written[0];
    println!("{} KiB held, {} KiB counted, {:?}", peak >> 10, merged.cost.peak_bytes >> 10, merged.cost);
    assert_eq!(written.meta.datasets[0].rows.stacktraces.count, 20 * 200 * 250 + 20 + 20 * 200);
    assert!(peak < BUDGET, "{peak} bytes");
    assert!(merged.cost.peak_bytes < BUDGET as u64 && merged.cost.spilled_bytes > 0, "{:?}", merged.cost);
}
