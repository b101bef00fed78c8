//! Cached partial results are reused only for matching queries and blocks.

use flamestore_block::Ulid;
use flamestore_contract::{Answer, Reader};
use flamestore_engine::Engine;
use flamestore_flamegraph::Tree;
use flamestore_index::LocalStore;
use flamestore_index::{Deletion, Snapshot};
use flamestore_model::{Matcher, TimeRange, TreeQuery};

use crate::support::{Disk, Model, Spec, everything, query, runtime, shared_fail_points, tenant};

async fn run_query(engine: &Engine, query: &TreeQuery) -> Answer<Tree> {
    engine.tree(&tenant(0), query).await.unwrap()
}

/// Returns the range between two seconds, including both.
fn seconds(from: i64, to: i64) -> TimeRange {
    let at = |second| Spec { second, ..Spec::simple(1) }.time_nanos();
    TimeRange { from_nanos: at(from), to_nanos: at(to) }
}

/// Creates blocks with the profiles of two seconds each. The value of a profile is its second plus one.
async fn filled(disk: &Disk, engine: &Engine, blocks: i64) {
    let mut model = Model::default();
    for block in 0..blocks {
        for second in [2 * block, 2 * block + 1] {
            model.push(engine, Spec { second, ..Spec::simple(second + 1) }).await.unwrap();
        }
        engine.flush().await.unwrap();
        disk.clock.advance(std::time::Duration::from_secs(2));
    }
}

#[test]
fn a_fully_covered_block_is_read_once_while_the_time_range_moves() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.start().await;
        filled(&disk, &engine, 6).await;
        let first = run_query(&engine, &query(None, 0, seconds(0, 9))).await;
        assert_eq!((first.value.total(), first.reads.blocks, first.reads.cached_blocks), (55, 5, 0));
        // One block enters the range, one leaves it, and one is partly covered.
        let moved = run_query(&engine, &query(None, 0, seconds(3, 11))).await;
        assert_eq!((moved.value.total(), moved.reads.blocks, moved.reads.cached_blocks), (72, 5, 3));
        let again = run_query(&engine, &query(None, 0, seconds(3, 11))).await;
        assert_eq!((again.value.total(), again.reads.cached_blocks, again.reads.requests), (72, 5, 0));
        // Another query does not use the cached results.
        let other = run_query(&engine, &query(Some(0), 0, seconds(3, 11))).await;
        assert_eq!((other.value.total(), other.reads.cached_blocks), (72, 0));
        assert_eq!(run_query(&engine, &query(None, 1, seconds(3, 11))).await.reads.cached_blocks, 0);
        let mut same = query(Some(0), 0, seconds(3, 11));
        same.select.selector.matchers.push(Matcher::equal("pod", "p0"));
        run_query(&engine, &same).await;
        same.select.selector.matchers.reverse();
        assert_eq!(run_query(&engine, &same).await.reads.cached_blocks, 5, "the order of conditions does not matter");
        assert!(engine.reads().result_cache_bytes() > 0);
    });
}

#[test]
fn the_results_of_an_uncached_query_are_not_kept() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.start().await;
        filled(&disk, &engine, 3).await;
        let scan = TreeQuery { uncached: true, ..query(None, 0, everything()) };
        assert_eq!(run_query(&engine, &scan).await.value.total(), 21);
        assert_eq!(engine.points(&tenant(0), &scan).await.unwrap().value[0].points.len(), 6);
        assert_eq!(engine.reads().result_cache_bytes(), 0);
    });
}

#[test]
fn cached_results_follow_deletions_and_their_cancellation() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        let disk = Disk::in_memory();
        let engine = disk.start().await;
        filled(&disk, &engine, 2).await;
        let all = query(None, 0, everything());
        let blocks: Vec<Ulid> = {
            let names = disk.bucket.list_dirs("tenant-0/blocks").await.unwrap();
            names.iter().filter_map(|name| Ulid::parse(name)).collect()
        };
        assert_eq!(blocks.len(), 2);
        let hide = |deleted: Vec<(&str, TimeRange)>| {
            let mut now = Snapshot::empty("tenant-0");
            now.deletions.extend(deleted.into_iter().map(|(selector, range)| Deletion {
                id: Ulid(1),
                listed_in: 1,
                selector: selector.to_owned(),
                from_nanos: range.from_nanos,
                until_nanos: range.to_nanos,
                asked_ms: 0,
                profiles: None,
                summaries: None,
                blocks: blocks.clone(),
                replaced: vec![],
                before_epoch: 0,
                done_ms: None,
            }));
            engine.follow(&tenant(0), &now).unwrap();
        };
        let of = |from, to| ("{}", seconds(from, to));
        let without_matches = || ("{pod=\"none\"}", everything());
        for _ in 0..2 {
            assert_eq!(run_query(&engine, &all).await.value.total(), 10);
            hide(vec![of(1, 1)]);
            assert_eq!(run_query(&engine, &all).await.value.total(), 8);
            hide(vec![of(1, 1), of(2, 9)]);
            assert_eq!(run_query(&engine, &all).await.value.total(), 1);
            hide(vec![without_matches()]);
            assert_eq!(run_query(&engine, &all).await.value.total(), 10);
            hide(vec![]);
        }
        assert_eq!(run_query(&engine, &all).await.reads.cached_blocks, 2, "each state of the blocks has its own parts");
    });
}

#[test]
fn the_cache_respects_its_size_and_can_be_disabled() {
    let _shared = shared_fail_points();
    runtime().block_on(async {
        for bound in [0, 20_000] {
            let disk = Disk::in_memory();
            let engine = disk.reading_with(|config| config.result_cache_bytes = bound);
            engine.start().await.unwrap();
            filled(&disk, &engine, 8).await;
            for _ in 0..2 {
                for from in 0..16 {
                    let answer = run_query(&engine, &query(None, 0, seconds(from, 15))).await;
                    assert_eq!(answer.value.total(), (from + 1..=16).sum::<i64>());
                    assert!(engine.reads().result_cache_bytes() <= bound);
                    assert!(bound > 0 || answer.reads.cached_blocks == 0);
                }
            }
        }
    });
}
