//! Merges blocks with many services, and with one that is too large.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, DatasetInput, Hidden, Meta, Written, write_block};
use flamestore_compaction::{MergeResources, merge};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{ProfileId, Selector, TenantId, TimeRange};
use flamestore_objstore::Bucket;

use crate::held::Dataset;
use crate::made::{self, Size};
use crate::{block_meta, files, merged, open, runtime, stored};

const SMALL: Size = Size { functions: 30, stacks: 40, pods: 2, profiles: 10, samples: 20, links: false };
const LARGE: Size = Size { stacks: 1000, samples: 500, ..SMALL };

/// Writes three blocks with these services.
async fn blocks(services: &[(String, Size)], cache: &Arc<BlockCache>) -> Vec<Block> {
    let (bucket, mut blocks) = (Bucket::in_memory(), Vec::new());
    for number in 0..3u8 {
        let dataset = |(i, (name, size)): (u64, &(String, Size))| made::dataset(name, 3 * i + u64::from(number), *size);
        let mut datasets: Vec<Dataset> = (0..).zip(services).map(dataset).collect();
        let profiles = datasets.iter_mut().flat_map(|d| &mut d.series).flat_map(|series| &mut series.profiles);
        profiles.for_each(|profile| profile.profile_id = ProfileId([number; 16]));
        let inputs: Vec<&dyn DatasetInput> = datasets.iter().map(|dataset| dataset as _).collect();
        let meta = stored(&bucket, &write_block(&inputs, &block_meta(number.into())).unwrap()).await;
        blocks.push(Block::open(bucket.clone(), TenantId::anonymous(), Arc::new(meta), cache.clone()).unwrap());
    }
    blocks
}

#[test]
fn a_merge_decodes_each_page_once_for_each_pass_however_many_services_share_it() {
    let dir = tempfile::tempdir().unwrap();
    let spill = Scratch::new(dir.path(), "compactor.data_dir");
    runtime().block_on(async {
        let cache = BlockCache::new(1 << 20);
        let sources = blocks(&(0..50).map(|i| (format!("s{i:02}"), SMALL)).collect::<Vec<_>>(), &cache).await;
        let mut max_pages = 0;
        for (block, file) in sources.iter().flat_map(|block| block.meta().files.iter().map(move |file| (block, file))) {
            let groups = block.inside(&file.path).await.unwrap().unwrap().row_groups;
            // The survey reads these before they are written.
            let passes =
                1 + usize::from(["series", "profiles", "samples"].iter().any(|name| file.path.starts_with(name)));
            max_pages +=
                passes * groups.iter().flat_map(|group| &group.columns).map(|column| column.pages).sum::<usize>();
        }
        let with_memory = merged(&sources, &spill, 1 << 30).await.unwrap().written;
        assert!((1..=max_pages as u64).contains(&cache.decoded_pages()), "{} of {max_pages}", cache.decoded_pages());
        let without_memory = merged(&sources, &spill, 1).await.unwrap().written;
        assert!(files(&with_memory[0]) == files(&without_memory[0]));
    });
}

#[test]
fn a_merge_with_a_block_of_an_earlier_version_keeps_its_frames_marked_for_conversion() {
    let dir = tempfile::tempdir().unwrap();
    let spill = Scratch::new(dir.path(), "compactor.data_dir");
    runtime().block_on(async {
        let (bucket, mut sources) = (Bucket::in_memory(), Vec::new());
        for frame_rules in [1, 0] {
            let written = write_block(&[&made::dataset("a", 1, SMALL)], &block_meta(frame_rules.into())).unwrap();
            sources.push(open(&bucket, Meta { frame_rules, ..stored(&bucket, &written).await }, Vec::new()));
            assert_eq!(merged(&sources, &spill, 1 << 30).await.unwrap().written[0].meta.frame_rules, frame_rules);
        }
    });
}

#[test]
fn a_service_that_is_too_large_gets_blocks_of_its_own() {
    let dir = tempfile::tempdir().unwrap();
    let spill = Scratch::new(dir.path(), "compactor.data_dir");
    runtime().block_on(async {
        let services = [("a", SMALL), ("large", LARGE), ("z", SMALL)].map(|(name, size)| (name.to_owned(), size));
        let sources = blocks(&services, &BlockCache::new(1 << 20)).await;
        let nodes = |block: &Block| {
            let rows = block.meta().datasets[1].rows;
            rows.stacktraces.count + rows.fn_tree.count
        };
        let max_service_nodes = sources.iter().map(nodes).sum::<u64>() - 1;
        let resources = MergeResources {
            pacing: flamestore_tasks::Pacing::default(),
            max_bytes: 1 << 30,
            limits: flamestore_compaction::BlockLimits { max_service_nodes, ..Default::default() },
            spill,
            memory: Budget::unlimited(),
        };
        let written = Box::pin(merge(&sources, &TenantId::anonymous(), 1, &BTreeSet::new(), &resources)).await;
        let written = written.unwrap().written;
        let names = |block: &Written| block.meta.datasets.iter().map(|d| d.service_name.clone()).collect::<Vec<_>>();
        let found: Vec<_> = written.iter().map(|block| (names(block).join(" "), block.meta.sources.len())).collect();
        assert_eq!(found, [("large".to_owned(), 2), ("large".to_owned(), 1), ("a z".to_owned(), 3)]);
        let samples: u64 = written.iter().map(|block| block.meta.stats.samples).sum();
        assert_eq!(samples, sources.iter().map(|block| block.meta().stats.samples).sum::<u64>());
        let origins: BTreeSet<_> = written.iter().flat_map(|block| block.meta.origins()).collect();
        assert_eq!(origins.len(), 3 + 2 + 2, "no two blocks share an origin");

        let selector = Selector::parse("{service_name!=\"large\"}").unwrap();
        let others: Arc<[Hidden]> =
            [Hidden { selector, range: TimeRange { from_nanos: 0, to_nanos: i64::MAX } }].into();
        let sources: Vec<Block> = sources.iter().map(|block| block.hiding(others.clone())).collect();
        let alone = Box::pin(merge(&sources, &TenantId::anonymous(), 1, &BTreeSet::new(), &resources)).await;
        let alone = alone.unwrap().written;
        let last: BTreeSet<_> = alone[1].meta.origins().iter().filter(|origin| origin.is_flush()).collect();
        let flushes: BTreeSet<_> = sources.iter().flat_map(|block| block.meta().origins()).collect();
        assert_eq!((alone.len(), last), (2, flushes), "the other services are deleted, so another block is the last");
    });
}
