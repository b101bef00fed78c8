//! Offers, uploads and replacement.

use std::sync::atomic::Ordering::SeqCst;

use bytes::Bytes;
use flamestore_debuginfo::{Decision, FileLabels, FileState, IncomingFile, Offer, Quality, Uploaded};
use flamestore_model::{Fault, FaultId, Kind};
use futures::StreamExt;
use futures::future::join_all;

use crate::support::{
    DAY, MINUTE, World, id, incoming, link, name, of_agent, of_quality, store, tenant, with_lines, with_symbols,
};

#[tokio::test(start_paused = true)]
async fn the_steps_of_an_upload_may_reach_different_processes() {
    let world = World::new();
    let tenant = tenant();
    let [first, second, third] = [(); 3].map(|()| world.process());
    let file = with_lines(1, "checkout");
    assert_eq!(second.upload(&tenant, &id(1), incoming(file.clone())).await.unwrap(), Uploaded::NotOffered);
    assert_eq!(third.find(&tenant, &id(1)).await.unwrap(), None);
    assert_eq!(first.offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::FirstSeen);
    assert!(matches!(third.list(&tenant).await.unwrap()[..], [(_, FileState::Uploading { .. })]));
    assert_eq!(second.upload(&tenant, &id(1), incoming(file.clone())).await.unwrap(), Uploaded::Stored);
    let Some(FileState::Stored(stored)) = third.find(&tenant, &id(1)).await.unwrap() else { panic!("not stored") };
    assert_eq!((stored.quality, stored.file_bytes, &*stored.file.name), (Quality::Dwarf, file.len() as u64, "shop"));
    assert_eq!(first.offer(&tenant, &id(1), of_agent("b")).await.unwrap(), Decision::AlreadyStored);
    assert_eq!(name(&world.process(), 1).await.as_deref(), Some("checkout:2"));

    third.delete(&tenant, &id(1)).await.unwrap();
    assert_eq!(world.keys("tables").await, [""; 0]);
    assert_eq!(third.delete(&tenant, &id(1)).await.unwrap_err().kind, Kind::NotFound);
    assert_eq!(first.offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::FirstSeen);
}

#[tokio::test(start_paused = true)]
async fn many_agents_cause_one_upload_of_each_file_and_few_writes() {
    let world = World::new();
    let tenant = tenant();
    let processes = [(); 3].map(|()| world.process());
    let offers = (0..600_u32).map(|n| {
        let process = &processes[n as usize % 3];
        let tenant = &tenant;
        async move { process.offer(tenant, &id(n % 50), of_agent("a")).await.unwrap() }
    });
    let decisions = join_all(offers).await;
    let count = |wanted: Decision| decisions.iter().filter(|decision| **decision == wanted).count();
    assert_eq!((count(Decision::FirstSeen), count(Decision::InProgress)), (50, 550));
    let versions = world.keys("catalog").await.len();
    assert!(versions <= 6, "{versions} versions");

    world.clock.advance(6 * MINUTE);
    assert_eq!(processes[0].offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::InProgress);
    world.clock.advance(MINUTE);
    assert_eq!(processes[1].offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::Stale);
    assert_eq!(processes[2].offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::InProgress);
}

#[tokio::test(start_paused = true)]
async fn only_a_better_or_forced_file_replaces_the_stored_one() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let offer = async |quality, force| process.offer(&tenant, &id(1), of_quality(quality, force)).await.unwrap();
    store(&process, 1, with_symbols(1, "first")).await.unwrap();
    assert_eq!(offer(Quality::Symbols, false).await, Decision::AlreadyStored);
    assert_eq!(store(&process, 1, with_symbols(1, "announced_as_better")).await.unwrap(), Uploaded::NotBetter);
    assert_eq!(name(&process, 1).await.as_deref(), Some("first:0"));
    assert_eq!(store(&process, 1, with_lines(1, "better")).await.unwrap(), Uploaded::Stored);
    assert_eq!(name(&process, 1).await.as_deref(), Some("better:2"));
    assert_eq!(offer(Quality::Dwarf, false).await, Decision::AlreadyStored);
    assert_eq!(offer(Quality::Symbols, true).await, Decision::Forced);
    process.upload(&tenant, &id(1), incoming(with_symbols(1, "forced"))).await.unwrap();
    assert_eq!(name(&process, 1).await.as_deref(), Some("forced:0"));

    assert_eq!(world.keys("tables").await.len(), 3, "other processes may still read the replaced tables");
    world.sweep(&process).await;
    assert_eq!(world.keys("tables").await.len(), 1);
    assert_eq!(name(&world.process(), 1).await.as_deref(), Some("forced:0"));
}

#[tokio::test(start_paused = true)]
async fn a_slow_upload_of_a_worse_file_does_not_replace_a_better_one() {
    let world = World::new();
    let tenant = tenant();
    let build_id = id(1);
    let agent = world.process();
    let pipeline = world.process();
    agent.offer(&tenant, &build_id, of_agent("a")).await.unwrap();
    let file = with_symbols(1, "stripped");
    let chunks = futures::stream::once(async move {
        tokio::time::sleep(MINUTE).await;
        Ok(file)
    });
    let slow = agent.upload(&tenant, &build_id, IncomingFile { declared_bytes: None, chunks: chunks.boxed() });
    let fast = async {
        tokio::time::sleep(MINUTE / 2).await;
        store(&pipeline, 1, with_lines(1, "complete")).await
    };
    let (slow, fast) = tokio::join!(slow, fast);
    assert_eq!((slow.unwrap(), fast.unwrap()), (Uploaded::NotBetter, Uploaded::Stored));
    assert_eq!(name(&agent, 1).await.as_deref(), Some("complete:2"));
}

#[tokio::test(start_paused = true)]
async fn clients_without_a_quality_replace_a_stripped_file_and_do_not_repeat_it_forever() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let stripped = with_symbols(1, "stripped");
    let upload = async |offer: Offer, file: &Bytes| {
        let is_wanted = process.offer(&tenant, &id(1), offer).await.unwrap().should_upload();
        if is_wanted {
            process.upload(&tenant, &id(1), incoming(file.clone())).await.unwrap();
        }
        is_wanted
    };
    let by_name = || Offer::new(FileLabels { name: "shop".into(), ..FileLabels::default() }, None, false);
    assert!(upload(of_agent("stripped"), &stripped).await);
    let mut accepted = Vec::new();
    for _ in 0..5 {
        assert!(!upload(of_agent("stripped"), &stripped).await);
        accepted.push(upload(by_name(), &stripped).await);
        assert!(!upload(by_name(), &stripped).await);
        world.clock.advance(MINUTE);
    }
    assert_eq!(accepted, [true, true, true, false, false]);
    assert!(upload(of_agent("unstripped"), &with_lines(1, "complete")).await);
    assert_eq!(name(&process, 1).await.as_deref(), Some("complete:2"));
    assert!(!upload(of_agent("another"), &stripped).await);
}

#[tokio::test(start_paused = true)]
async fn a_bad_file_changes_nothing_and_can_be_retried_at_once() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let good = with_lines(1, "complete");
    store(&process, 1, with_symbols(1, "stripped")).await.unwrap();
    for (file, message) in [
        (good.slice(..good.len() - 100), "truncated"),
        (
            Bytes::from_static(b"#!/bin/sh\necho this is a script, and it is longer than the header of an ELF file\n"),
            "ELF",
        ),
        (Bytes::new(), "ELF"),
        (with_lines(2, "other"), "the GNU build id 0000000000000002, not 0000000000000001"),
        (link(1, "c", "void f(void) {}", &["-g", "-Wl,--build-id=none"]), "no GNU build id"),
    ] {
        assert_eq!(process.offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::MayBeBetter);
        let fault = process.upload(&tenant, &id(1), incoming(file)).await.unwrap_err();
        assert!(fault.id == FaultId::DebugFileUnusable && fault.message.contains(message), "{fault}");
        assert_eq!(name(&process, 1).await.as_deref(), Some("stripped:0"));
    }
    assert_eq!(world.keys("tables").await.len(), 1);
    assert_eq!(process.upload(&tenant, &id(1), incoming(good)).await.unwrap(), Uploaded::Stored);
}

#[tokio::test(start_paused = true)]
async fn agents_are_not_asked_again_for_a_file_without_names() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let offer = async |file_id| process.offer(&tenant, &id(1), of_agent(file_id)).await.unwrap();
    offer("stripped").await;
    let file = link(1, "c", "void f(void) {}", &["-s"]);
    assert_eq!(process.upload(&tenant, &id(1), incoming(file)).await.unwrap_err().id, FaultId::DebugFileUnusable);
    assert!(process.list(&tenant).await.unwrap().is_empty());
    assert_eq!(offer("stripped").await, Decision::RefusedBefore);
    assert_eq!(offer("unstripped").await, Decision::FirstSeen);
    world.clock.advance(DAY);
    world.sweep(&process).await;
    assert_eq!(process.find(&tenant, &id(1)).await.unwrap(), None);
}

#[tokio::test(start_paused = true)]
async fn a_broken_or_stalled_body_ends_the_upload() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let broken = futures::stream::iter([Ok(Bytes::from_static(b"\x7fELF")), Err(Fault::invalid("reset"))]).boxed();
    for (chunks, kind) in [(broken, Kind::Invalid), (futures::stream::pending().boxed(), Kind::TimedOut)] {
        assert_eq!(process.offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::FirstSeen);
        let file = IncomingFile { declared_bytes: None, chunks };
        assert_eq!(process.upload(&tenant, &id(1), file).await.unwrap_err().kind, kind);
    }
    assert_eq!(process.offer(&tenant, &id(1), of_agent("a")).await.unwrap(), Decision::FirstSeen);
    world.events.is_down.store(true, SeqCst);
    let file = with_lines(1, "checkout");
    assert_eq!(process.upload(&tenant, &id(1), incoming(file.clone())).await.unwrap_err().kind, Kind::Unavailable);
    world.events.is_down.store(false, SeqCst);
    assert_eq!(process.upload(&tenant, &id(1), incoming(file)).await.unwrap(), Uploaded::Stored);
}

#[tokio::test(start_paused = true)]
async fn the_golden_catalog_is_read_and_written_back_unchanged() {
    let golden = include_str!("../../../../../tests/golden/debug-info/1.json").trim_end();
    let world = World::new();
    let tenant = tenant();
    let key = |number: u64| format!("debug-info@flamestore/shop/catalog/catalog.{number:020}.json");
    world.bucket.put(&key(1), golden.into()).await.unwrap();
    let process = world.process();
    let listed = process.list(&tenant).await.unwrap();
    let [(_, FileState::Stored(stored)), (_, FileState::Uploading { file, .. })] = &listed[..] else {
        panic!("{listed:?}")
    };
    assert_eq!((stored.quality, stored.table_bytes, &*file.name), (Quality::Symbols, 52_000, "libc.so.6"));
    process.offer(&tenant, &id(1), of_agent("a")).await.unwrap();
    process.delete(&tenant, &id(1)).await.unwrap();
    assert_eq!(world.bucket.get(&key(3)).await.unwrap(), golden);
}

#[tokio::test(start_paused = true)]
async fn partial_dwarf_is_stored_as_version_0_2_can_read_it_and_a_complete_file_replaces_it() {
    let world = World::new();
    let tenant = tenant();
    let process = world.process();
    let split = crate::support::link(1, "c", "void checkout(void) {}", &["-g", "-gsplit-dwarf"]);
    process.offer(&tenant, &id(1), of_quality(Quality::PartialDwarf, false)).await.unwrap();
    process.upload(&tenant, &id(1), incoming(split)).await.unwrap();
    for (number, fields) in [(1, r#""quality":"symbols""#), (2, r#""quality":"symbols","partial_dwarf":true"#)] {
        let catalog = world.bucket.get(&format!("debug-info@flamestore/shop/catalog/catalog.{number:020}.json")).await;
        assert!(str::from_utf8(&catalog.unwrap()).unwrap().contains(fields), "{number}");
    }
    let other = world.process();
    let again = other.offer(&tenant, &id(1), of_quality(Quality::PartialDwarf, false)).await;
    assert_eq!(again.unwrap(), Decision::AlreadyStored);
    assert_eq!(other.offer(&tenant, &id(1), of_agent("complete")).await.unwrap(), Decision::MayBeBetter);
    assert_eq!(other.upload(&tenant, &id(1), incoming(with_lines(1, "checkout"))).await.unwrap(), Uploaded::Stored);
}
