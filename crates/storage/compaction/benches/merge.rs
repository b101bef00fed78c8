//! Measures the CPU time and the memory of a merge of blocks with very many stacks.
//!
//! `cargo bench -p flamestore-compaction --bench merge -- <million stacks> <sources> <folder>`. The defaults are 1, 8
//! and the system's temporary folder. Fifty million stacks need 2 GB of disk temporarily.

#[path = "../tests/shared/many.rs"]
mod many;

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, Origin, upload, write_streams};
use flamestore_compaction::{MergeResources, merge};
use flamestore_memory::Scratch;
use flamestore_model::TenantId;
use flamestore_objstore::Bucket;
use many::Many;

/// The default of `compactor.max_memory_bytes`.
const BUDGET: u64 = 512 << 20;

fn main() {
    // Cargo adds `--bench`.
    let args: Vec<String> = std::env::args().skip(1).filter(|arg| !arg.starts_with("--")).collect();
    let number = |i: usize, default: u32| args.get(i).map_or(default, |arg| arg.parse().expect("a number"));
    let (millions, parts) = (number(0, 1), number(1, 8));
    let folder = args.get(2).map_or_else(std::env::temp_dir, Into::into);
    let dir = tempfile::tempdir_in(folder).expect("a folder");
    let wide = (f64::from(millions) * 10_000.0).sqrt().ceil() as u32;
    let many = Many { wide: [100, wide, wide], parts, part: 0, samples: 16_000 };

    let spill = Scratch::new(dir.path().join("spill"), "compactor.data_dir");
    let bucket = Bucket::filesystem(dir.path().join("bucket")).expect("a bucket");
    let tenant = TenantId::anonymous();
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    let blocks: Vec<Block> = (0..parts)
        .map(|part| {
            let block = BlockMeta {
                ulid: flamestore_block::ulid::block_id(u64::from(part), &[b"bench"]),
                tenant: tenant.clone(),
                level: 0,
                max_version: flamestore_block::VERSION,
                origin: Origin { ingester: "i".into(), epoch: u64::from(part) },
                sources: vec![],
                origins: vec![],
            };
            let mut many = Many { part, ..many.clone() };
            let written = write_streams(&mut [&mut many], &block, Some(&spill), &mut |_| Ok(()));
            let written = written.expect("rows in order").expect("profiles");
            let meta = runtime.block_on(upload(&bucket, &tenant, &written)).expect("a stored block").meta;
            Block::open(bucket.clone(), tenant.clone(), Arc::new(meta), BlockCache::new(8 << 20)).expect("a block")
        })
        .collect();

    // Resets the peak memory. If this is not permitted, the peak includes the creation of the sources.
    let _ = std::fs::write("/proc/self/clear_refs", "5");
    let before = resident("VmRSS");
    let resources = MergeResources {
        pacing: flamestore_tasks::Pacing::default(),
        limits: Default::default(),
        max_bytes: BUDGET,
        spill,
        memory: flamestore_memory::Budget::unlimited(),
    };
    let merged = runtime.block_on(Box::pin(merge(&blocks, &tenant, 1, &BTreeSet::new(), &resources))).expect("a merge");
    let cost = merged.cost;
    let meta = &merged.written[0].meta;
    let stacks: u64 = meta.datasets.iter().map(|d| d.rows.stacktraces.count).sum();
    println!("{parts} sources of {} MB become {} MB", cost.source_bytes / 1_000_000, meta.stats.bytes / 1_000_000);
    println!("{stacks} stacks, {} samples", meta.stats.samples);
    println!("{:.1} s of CPU", cost.cpu.as_secs_f64());
    println!("at most {} resident (VmHWM), {before} before the merge", resident("VmHWM"));
    println!("{} MiB held as counted, {} MB spilled", cost.peak_bytes >> 20, cost.spilled_bytes / 1_000_000);
}

/// Returns a value from `/proc/self/status`.
fn resident(name: &str) -> String {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or(": unknown");
    line.trim_start_matches(':').trim().to_owned()
}
