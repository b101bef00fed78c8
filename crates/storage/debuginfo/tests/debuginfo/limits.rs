//! Limits, retention and the sweep.

use flamestore_clock::Clock;
use flamestore_debuginfo::{Debuginfo, IncomingFile, Uploaded};
use flamestore_limits::{HumanDuration, Limits};
use flamestore_model::{FaultId, Kind, TenantId};
use futures::StreamExt;

use crate::support::{
    DAY, MINUTE, World, id, incoming, name, of_agent, settle, store, tenant, with_lines, with_symbols,
};

async fn listed(process: &Debuginfo) -> Vec<u32> {
    let listed = process.list(&tenant()).await.unwrap();
    listed.iter().map(|(id, _)| u32::from_str_radix(id, 16).unwrap()).collect()
}

#[tokio::test(start_paused = true)]
async fn the_size_of_a_file_is_limited_with_or_without_a_declared_size() {
    let (world, file) = (World::new(), with_lines(1, "f"));
    let (process, bytes) = (world.process(), file.len() as u64);
    world.limit(Limits { max_debug_info_size_bytes: bytes - 1, ..Limits::default() });
    assert_eq!(store(&process, 1, file.clone()).await.unwrap_err().id, FaultId::DebugFileTooLarge);
    let declared = IncomingFile { declared_bytes: Some(bytes), chunks: futures::stream::pending().boxed() };
    assert_eq!(process.upload(&tenant(), &id(1), declared).await.unwrap_err().id, FaultId::DebugFileTooLarge);
    world.limit(Limits { max_debug_info_size_bytes: bytes, ..Limits::default() });
    assert_eq!(store(&process, 1, file).await.unwrap(), Uploaded::Stored);
}

#[tokio::test(start_paused = true)]
async fn at_the_limit_only_files_unused_for_the_retention_of_blocks_make_room() {
    let world = World::new();
    let process = world.process();
    world.limit(Limits { max_debug_info_files: 3, ..Limits::default() });
    for n in 1..=3 {
        store(&process, n, with_symbols(n, "f")).await.unwrap();
        world.clock.advance(MINUTE);
    }
    store(&process, 3, with_lines(3, "f")).await.expect("a replacement needs no room");
    let other = TenantId::parse("other").unwrap();
    assert!(process.offer(&other, &id(4), of_agent("a")).await.unwrap().should_upload());

    world.clock.advance(31 * DAY);
    assert_eq!(store(&process, 4, with_lines(4, "f")).await.unwrap_err().id, FaultId::TooManyDebugFiles);
    name(&process, 1).await.unwrap();
    settle().await;
    world.clock.advance(DAY);
    store(&process, 4, with_lines(4, "f")).await.unwrap();
    assert_eq!(listed(&process).await, [1, 3, 4]);
}

#[tokio::test(start_paused = true)]
async fn the_total_size_is_limited() {
    let world = World::new();
    let process = world.process();
    store(&process, 1, with_lines(1, "f")).await.unwrap();
    let bytes = process.state(&tenant(), &id(1)).await.unwrap().unwrap().table_bytes;
    world.limit(Limits { max_debug_info_storage_bytes: bytes + 10, ..Limits::default() });
    assert_eq!(store(&process, 2, with_lines(2, "f")).await.unwrap_err().id, FaultId::DebugStorageFull);
    world.sweep(&process).await;
    assert_eq!((listed(&process).await, world.keys("tables").await.len()), (vec![1], 1));
    process.delete(&tenant(), &id(1)).await.unwrap();
    world.limit(Limits { max_debug_info_storage_bytes: 2 * bytes, ..Limits::default() });
    assert_eq!(process.upload(&tenant(), &id(2), incoming(with_lines(2, "f"))).await.unwrap(), Uploaded::Stored);
}

#[tokio::test(start_paused = true)]
async fn files_expire_only_with_a_retention_period_and_only_if_unused() {
    let world = World::new();
    let (process, compactor) = (world.process(), world.process());
    for n in 1..=3 {
        store(&process, n, with_lines(n, "f")).await.unwrap();
    }
    world.clock.advance(1000 * DAY);
    world.sweep(&compactor).await;
    assert_eq!(listed(&process).await, [1, 2, 3]);

    name(&process, 1).await.unwrap();
    assert!(!process.offer(&tenant(), &id(2), of_agent("a")).await.unwrap().should_upload());
    settle().await;
    world.limit(Limits { debug_info_retention_period: HumanDuration(10 * DAY), ..Limits::default() });
    world.clock.advance(10 * DAY);
    world.sweep(&compactor).await;
    assert_eq!((listed(&process).await, world.keys("tables").await.len()), (vec![1, 2], 2));
    assert_eq!(compactor.sweep(world.clock.now_millis()).await.unwrap().files, 2);
    world.clock.advance(DAY);
    world.sweep(&compactor).await;
    assert_eq!((listed(&process).await.len(), world.keys("tables").await.len()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn an_unlisted_table_is_deleted_late_and_not_while_the_catalog_is_damaged() {
    let world = World::new();
    let process = world.process();
    store(&process, 1, with_lines(1, "f")).await.unwrap();
    world.bucket.put("debug-info@flamestore/shop/tables/ab.7", "of a crashed upload".into()).await.unwrap();
    for _ in 0..2 {
        process.sweep(world.clock.now_millis()).await.unwrap();
        world.clock.advance(9 * MINUTE);
    }
    assert_eq!(world.keys("tables").await.len(), 2);

    let damaged = "debug-info@flamestore/shop/catalog/catalog.00000000000000000099.json";
    world.bucket.put(damaged, "{".into()).await.unwrap();
    assert_eq!(process.sweep(world.clock.now_millis()).await.unwrap_err().kind, Kind::Corrupt);
    assert_eq!(world.keys("tables").await.len(), 2);
    world.bucket.delete(damaged).await.unwrap();
    world.sweep(&process).await;
    assert_eq!(world.keys("tables").await.len(), 1);
    assert_eq!(name(&world.process(), 1).await.as_deref(), Some("f:2"));
}

#[tokio::test(start_paused = true)]
async fn slow_uploads_of_one_tenant_do_not_delay_another_tenant() {
    let mut world = World::new();
    world.multitenancy = true;
    let (process, slow, file) = (world.process(), TenantId::parse("slow").unwrap(), with_lines(1, "f"));
    let hang = async |n| {
        process.offer(&slow, &id(n), of_agent("a")).await.unwrap();
        let file = IncomingFile { declared_bytes: None, chunks: futures::stream::pending().boxed() };
        process.upload(&slow, &id(n), file).await
    };
    let other = async {
        settle().await;
        store(&process, 1, file).await
    };
    tokio::select! {
        ended = hang(1) => panic!("{ended:?}"),
        ended = hang(2) => panic!("{ended:?}"),
        stored = other => assert_eq!(stored.unwrap(), Uploaded::Stored),
    }
}

#[tokio::test(start_paused = true)]
async fn an_upload_that_was_started_by_a_clock_ahead_blocks_no_other() {
    let world = World::new();
    let process = world.process();
    world.clock.jump_ahead(1000 * DAY);
    process.offer(&tenant(), &id(2), of_agent("a")).await.unwrap();
    world.clock.jump_back(1000 * DAY);
    assert!(process.offer(&tenant(), &id(2), of_agent("a")).await.unwrap().should_upload());
}
