//! Tests the memory limits of queries and pushes. Trees and profiles that exceed the limit are reduced to the nodes with
//! the largest totals. Other results are rejected.

use std::time::Duration;

use flamestore_contract::{Ingester, PushedProfile, Reader};
use flamestore_model::{Kind, ProfileId};
use flamestore_pprof::{decode, normalize};

use crate::support::{Disk, Model, Spec, everything, query, runtime, shared_fail_points, tenant};

const HEAVY: i64 = 100;
const PROFILES: i64 = 5;

#[test]
fn a_merge_over_its_budget_keeps_its_total_and_its_heaviest_nodes() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.reading_with(|config| config.max_merge_bytes = 8000);
        engine.start().await.unwrap();
        let mut model = Model::default();
        let (small, all) = (query(Some(0), 0, everything()), query(Some(1), 0, everything()));
        let value = |a: u8| if a == 7 { HEAVY } else { 1 };
        let many: Vec<_> = (0..20u8).flat_map(|a| (0..30u8).map(move |b| (vec![a, 50 + b], value(a), 1))).collect();
        model.push(&engine, Spec::simple(3)).await.unwrap();
        for second in 0..PROFILES {
            let spec = Spec { service: 1, second, samples: many.clone(), ..Spec::simple(1) };
            model.push(&engine, spec).await.unwrap();
        }
        let total = PROFILES * 30 * (19 + HEAVY);
        for source in ["heads", "blocks", "blocks again"] {
            assert_eq!(engine.tree(&tenant(0), &small).await.unwrap().value.total(), 3, "{source}");
            let tree = engine.tree(&tenant(0), &all).await.unwrap().value;
            assert_eq!(tree.total(), total, "{source}");
            assert!(tree.len() < 100, "{source}: {} nodes", tree.len());
            let heavy =
                (1..=tree.len() as u32).find(|node| tree.name_of(*node) == "f7").expect("the heaviest function");
            assert_eq!(tree.totals()[heavy as usize], PROFILES * 30 * HEAVY, "{source}");
            let below = tree.parents().iter().filter(|parent| **parent == heavy).count();
            assert_eq!(below, 30, "{source}: each of them is heavier than all other functions");
            let profile = engine.profile(&tenant(0), &all).await.unwrap().value;
            assert_eq!(profile.total(), total, "{source}");
            let spans = engine.spans(&tenant(0), &all.select).await.unwrap().value;
            let in_spans: i64 = spans.iter().flat_map(|series| &series.observed).map(|span| span.value).sum();
            assert_eq!(in_spans, total, "{source}: a list arrives in parts");
            engine.flush().await.unwrap();
        }
    });
}

/// A profile with deep stacks. Either they differ only in their first frame, or they share no frames.
fn deep(is_shared: bool) -> Spec {
    const DEPTH: u8 = 60;
    let frame = |n: u8, i| if i == DEPTH - 1 || !is_shared { n.wrapping_mul(i + 1) } else { i };
    let samples = (0..200).map(|n| ((0..DEPTH).map(|i| frame(n, i)).collect(), 1, 1)).collect();
    Spec { samples, ..Spec::simple(1) }
}

#[test]
fn profiles_that_do_not_fit_into_memory_together_are_stored_in_batches() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.engine_with(|config| config.max_push_memory_bytes = 200_000);
        engine.start().await.unwrap();
        let pushed = [true, false, true, true].map(deep);
        let profiles = (1u128..).zip(&pushed).map(|(id, spec)| {
            let profile = spec.pushed(ProfileId::v7(0, id << 50 | 7));
            let normalized = normalize(decode(&profile.raw, 0).unwrap(), &profile.options);
            PushedProfile { decoded: Some(Box::new(normalized)), ..profile }
        });
        let results = engine.push(&tenant(0), profiles.collect()).await;
        let kinds: Vec<Option<Kind>> = results.into_iter().map(|result| result.err().map(|fault| fault.kind)).collect();
        assert_eq!(kinds, [None, Some(Kind::TooLarge), None, None]);
        let tree = engine.tree(&tenant(0), &query(Some(0), 0, everything())).await.unwrap().value;
        assert_eq!(tree.total(), 3 * 200);
    });
}

#[test]
fn pushes_that_wait_for_a_flush_do_not_cut_tiny_blocks() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.engine_with(|config| {
            (config.max_head_bytes, config.max_memory_bytes) = (400_000, 700_000);
            config.max_push_wait = Duration::from_millis(10);
        });
        engine.start().await.unwrap();
        // Nothing flushes the heads. Each large push finds the memory full, while the small ones still fit.
        let (mut model, mut refused) = (Model::default(), 0);
        for second in 0.. {
            let small = Spec { service: (second % 200) as u8, second, ..Spec::simple(1) };
            if model.push(&engine, small).await.is_err() {
                break;
            }
            let large = Spec { second, samples: deep(true).samples[..100].to_vec(), ..Spec::simple(1) };
            refused += usize::from(model.push(&engine, large).await.is_err());
        }
        assert!(refused > 10, "{refused}");
        assert_eq!(engine.stats().epochs_flushing, 1);
        engine.flush().await.unwrap();
        model.check(&engine, "after the flush").await;
    });
}
