//! Lookups, their caches, and failures of the bucket.

use std::fmt::Write;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use flamestore_clock::{Rng, SeededRng};
use flamestore_model::{CodeAddress, Kind, Symbolizers, TenantId};
use flamestore_objstore::{BucketOperation, PART_BYTES};
use futures::future::join_all;
use tokio::time::Instant;

use crate::support::{MINUTE, TEXT, World, id, link, name, name_for, store, tenant, with_lines};

const REFRESH: Duration = Duration::from_secs(10);

#[tokio::test(start_paused = true)]
async fn names_appear_at_once_in_the_uploading_process_and_after_ten_seconds_in_others() {
    let world = World::new();
    let (uploader, reader) = (world.process(), world.process());
    assert_eq!((name(&uploader, 1).await, name(&reader, 1).await), (None, None));
    store(&uploader, 1, with_lines(1, "checkout")).await.unwrap();
    assert_eq!((name(&uploader, 1).await.as_deref(), name(&reader, 1).await), (Some("checkout:2"), None));
    world.clock.advance(REFRESH);
    assert_eq!(name(&reader, 1).await.as_deref(), Some("checkout:2"));
    assert_eq!(name_for(&reader, &TenantId::parse("other").unwrap(), 1).await, None);
}

#[tokio::test(start_paused = true)]
async fn a_tenant_without_tables_costs_one_request_in_ten_seconds() {
    let (world, tenant) = (World::new(), tenant());
    let process = world.process();
    for expected in [BucketOperation::List, BucketOperation::Head, BucketOperation::Head] {
        for _ in 0..2 {
            let found = join_all((0..20).map(|_| process.of(&tenant))).await;
            assert!(found.iter().all(|found| matches!(found, Ok(None))));
        }
        assert_eq!(world.take_requests(), [expected]);
        world.clock.advance(REFRESH);
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_folder_is_noticed() {
    let world = World::new();
    let process = world.process();
    store(&process, 1, with_lines(1, "f")).await.unwrap();
    for key in world.keys("").await {
        world.bucket.delete(&key).await.unwrap();
    }
    world.clock.advance(5 * MINUTE);
    assert_eq!(name(&process, 1).await, None);
}

#[tokio::test(start_paused = true)]
async fn the_last_known_catalog_serves_while_the_bucket_fails_or_hangs() {
    let world = World::new();
    let process = world.process();
    for n in 1..=2 {
        store(&process, n, with_lines(n, "f")).await.unwrap();
    }
    name(&process, 1).await.unwrap();
    world.events.is_down.store(true, SeqCst);
    world.clock.advance(REFRESH);
    assert_eq!(name(&process, 1).await.as_deref(), Some("f:2"));
    let symbolizer = process.of(&tenant()).await.unwrap().unwrap();
    let uncached = symbolizer.frames(&id(2), &[CodeAddress::Virtual(TEXT)]).await;
    assert_eq!((uncached.unwrap_err().kind, *world.events.failed_reads.lock()), (Kind::Unavailable, 2));

    world.events.is_down.store(false, SeqCst);
    world.events.hangs.store(true, SeqCst);
    let started = Instant::now();
    for _ in 0..5 {
        world.clock.advance(REFRESH);
        assert_eq!(name(&process, 1).await.as_deref(), Some("f:2"));
    }
    assert_eq!(started.elapsed().as_secs(), 2, "only the first query waits");
    let uncached = symbolizer.frames(&id(2), &[CodeAddress::Virtual(TEXT)]).await;
    assert_eq!((uncached.unwrap_err().kind, started.elapsed().as_secs()), (Kind::Unavailable, 2 + 15));
}

#[tokio::test(start_paused = true)]
async fn lookups_fail_if_an_unread_or_old_catalog_may_lack_their_table() {
    let world = World::new();
    let [uploader, idle, restarted] = [(); 3].map(|()| world.process());
    assert_eq!(name(&idle, 1).await, None);
    store(&uploader, 1, with_lines(1, "f")).await.unwrap();
    world.clock.advance(2 * MINUTE);
    world.events.is_down.store(true, SeqCst);
    for process in [&idle, &restarted] {
        let symbolizer = process.of(&tenant()).await.unwrap().unwrap();
        assert!(symbolizer.version(&id(1)).is_some(), "a query looks the address up");
        let frames = symbolizer.frames(&id(1), &[CodeAddress::Virtual(TEXT)]).await;
        assert_eq!(frames.unwrap_err().kind, Kind::Unavailable);
    }
    world.events.is_down.store(false, SeqCst);
    world.clock.advance(REFRESH);
    for process in [&idle, &restarted] {
        assert_eq!((name(process, 1).await.as_deref(), name(process, 2).await), (Some("f:2"), None));
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_table_gives_no_names_and_is_reported_unless_it_was_deleted_on_purpose() {
    let world = World::new();
    let (uploader, reader) = (world.process(), world.process());
    for n in 1..=3 {
        store(&uploader, n, with_lines(n, "f")).await.unwrap();
    }
    reader.of(&tenant()).await.unwrap().unwrap();
    let keys = world.keys("tables").await;
    uploader.delete(&tenant(), &id(1)).await.unwrap();
    world.bucket.delete(&keys[1]).await.unwrap();
    let flipped: Vec<u8> = world.bucket.get(&keys[2]).await.unwrap().iter().map(|byte| byte ^ 1).collect();
    world.bucket.put(&keys[2], flipped.into()).await.unwrap();
    for (n, reports) in [(1, 0), (2, 1), (3, 2)] {
        assert_eq!(name(&reader, n).await.as_deref(), Some(""));
        assert_eq!(*world.events.failed_reads.lock(), reports);
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_table_is_written_in_parts_and_read_once_in_few_requests() {
    // Random names do not compress.
    let rng = SeededRng::new(7);
    let letters = || rng.next_u64().to_le_bytes().map(|byte| char::from(b'a' + byte % 26));
    let names: Vec<String> = (0..4200).map(|_| (0..450).flat_map(|_| letters()).collect()).collect();
    let mut source = String::from(".text\n");
    for name in &names {
        writeln!(source, ".type {name}, %function\n{name}: .skip 16\n.size {name}, 16").unwrap();
    }
    let (world, build_id) = (World::new(), id(1));
    let process = world.process();
    store(&process, 1, link(1, "assembler", &source, &[])).await.unwrap();
    let table_bytes = process.state(&tenant(), &build_id).await.unwrap().unwrap().table_bytes;
    assert!(table_bytes > PART_BYTES as u64, "{table_bytes}");

    let symbolizer = process.of(&tenant()).await.unwrap().unwrap();
    let addresses: Vec<_> = (0..=names.len() as u64).rev().map(|n| CodeAddress::Virtual(TEXT + 16 * n + 3)).collect();
    let cached = || world.memory.usage().iter().find(|usage| usage.name == "debug_cache").unwrap().used_bytes;
    world.take_requests();
    symbolizer.frames(&build_id, &addresses[1..2]).await.unwrap();
    assert!(world.take_requests().len() == 2 && cached() < 2 << 20, "the index and one chunk: {} bytes", cached());
    for frames in join_all((0..4).map(|_| symbolizer.frames(&build_id, &addresses))).await {
        let frames = frames.unwrap();
        assert!(frames[0].is_empty(), "this address is after the last function");
        assert!(frames[1..].iter().rev().map(|frames| &*frames[0].function).eq(names.iter().map(String::as_str)));
    }
    let requests = world.take_requests().len() as u64;
    assert!(requests <= 2 * (table_bytes >> 20), "{requests} requests for {table_bytes} bytes");

    assert!(cached() > 8 << 20, "{}", cached());
    let _others = world.memory.try_reserve(world.memory.max_bytes() - (2 << 20)).expect("the cache releases memory");
}
