//! Names in blocks that a flush of this version does not write.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use flamestore_block::{Block, BlockCache, BlockMeta, Meta, Origin, upload, write_block};
use flamestore_contract::{Query, produce, whole};
use flamestore_engine::HeadInput;
use flamestore_head::DatasetHead;
use flamestore_model::{Select, TenantId, TreeQuery};
use flamestore_pprof::{decode, normalize};
use flamestore_scan::ReadSnapshot;

use super::tables::{NativeSpec, Versions, frames_at};
use super::{Stacks, Store};
use crate::support::{everything, paths, runtime, shared_fail_points, tenant};

/// Reads a block with the tables of a tenant, with and without the caches.
async fn tree(store: &Store, block: &Block, tables_of: u8) -> Stacks {
    let read = async |uncached| {
        let blocks = Arc::new(vec![Arc::new(block.clone())]);
        let snapshot = ReadSnapshot { heads: Vec::new(), blocks, partial: false };
        let query = Query::Tree(TreeQuery { uncached, ..TreeQuery::whole(Select::everything(everything())) });
        let tenant = &tenant(tables_of);
        let queries = &[query];
        let mut parts = produce(|out| async move { store.engine.reads().read(tenant, snapshot, queries, &out).await });
        let answer = whole(&queries[0], &mut parts, usize::MAX).await.unwrap().tree().unwrap();
        assert!(!answer.is_partial());
        paths(&answer.value)
    };
    let stacks = read(false).await;
    assert_eq!(read(true).await, stacks);
    stacks
}

fn open(store: &Store, meta: Meta) -> Block {
    let tenant = TenantId::parse(&meta.tenant).unwrap();
    Block::open(store.disk.bucket.clone(), tenant, Arc::new(meta), BlockCache::new(16 << 20)).unwrap()
}

/// Replaces the addresses of a binary by the names in a table.
fn with_names(stacks: &Stacks, prefix: &str, build: &str) -> Stacks {
    let names = |frame: &String| {
        let offset = frame.strip_prefix(prefix).map(|offset| u64::from_str_radix(offset, 16).unwrap());
        let frames = offset.map(|offset| frames_at(build, 1, offset)).unwrap_or_default();
        let names: Vec<String> = frames.iter().rev().map(|frame| frame.function.to_string()).collect();
        if names.is_empty() { vec![frame.clone()] } else { names }
    };
    let mut named = BTreeMap::new();
    for (stack, value) in stacks {
        *named.entry(stack.iter().flat_map(names).collect()).or_default() += value;
    }
    assert_ne!(named, *stacks);
    named
}

#[test]
fn a_block_of_version_1_with_load_addresses_gets_names() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start().await;
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../block/tests/golden/v1");
        let meta = Meta::from_json(&std::fs::read(folder.join("meta.json")).unwrap()).unwrap();
        for file in &meta.files {
            let content = std::fs::read(folder.join(&file.path)).unwrap();
            store.disk.bucket.put(&meta.key(&file.path), content.into()).await.unwrap();
        }
        let block = open(&store, meta);
        let addresses = tree(&store, &block, 0).await;
        store.tables.upload("abc", 1);
        assert_eq!(tree(&store, &block, 0).await, with_names(&addresses, "app+0x", "abc"));
    });
}

#[test]
fn roll_ups_get_names() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let store = Store::start().await;
        let mut head = DatasetHead::new("svc-0");
        for second in 0..200 {
            let pushed = NativeSpec { second, ..NativeSpec::of(0, 100) }.pushed(second as u64, &Versions::new());
            let normalized = normalize(decode(&pushed.raw, 1 << 20).unwrap(), &pushed.options);
            head.append(&normalized, pushed.time_nanos, pushed.profile_id, &pushed.series).unwrap();
        }
        let meta = BlockMeta {
            ulid: flamestore_block::ulid::block_id(1, &[b"test"]),
            tenant: tenant(0),
            level: 1,
            max_version: flamestore_block::VERSION,
            origin: Origin::default(),
            sources: Vec::new(),
            origins: Vec::new(),
        };
        let written = write_block(&[&HeadInput(&head)], &meta).unwrap();
        let meta = upload(&store.disk.bucket, &tenant(0), &written).await.unwrap().meta;
        // Only the roll-ups can answer.
        store.disk.bucket.delete(&meta.key("samples.parquet")).await.unwrap();
        let block = open(&store, meta);
        store.tables.upload("aa", 1);
        let addresses = tree(&store, &block, 1).await;
        assert_eq!(addresses.values().sum::<i64>(), 200 * 100);
        assert_eq!(tree(&store, &block, 0).await, with_names(&addresses, "shop+0x", "aa"));
    });
}
