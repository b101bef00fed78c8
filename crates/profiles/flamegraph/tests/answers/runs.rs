//! Tests that merging trees as runs has the same result as merging them in memory.

use flamestore_flamegraph::runs::{heaviest, merge_runs};
use flamestore_flamegraph::{Tree, TreeMerger};
use proptest::prelude::*;

use crate::decode;

const PLENTY: usize = 1 << 30;

fn tree(stacks: &[(Vec<u8>, i64)]) -> Tree {
    let mut merger = TreeMerger::default();
    for (stack, value) in stacks {
        let mut node = 0;
        for (i, frame) in stack.iter().enumerate() {
            let own = if i + 1 == stack.len() { *value } else { 0 };
            node = merger.add_child(node, &format!("f{frame}"), own);
        }
    }
    merger.finish()
}

fn run(tree: &Tree) -> Vec<u8> {
    let mut out = Vec::new();
    tree.write_run(&mut out).unwrap();
    out
}

fn merged(runs: &[Vec<u8>], max_bytes: usize) -> Tree {
    heaviest(|| Ok(runs.iter().map(Vec::as_slice).collect()), max_bytes).unwrap()
}

/// Returns the totals of all nodes, the largest first.
fn weights(tree: &Tree) -> Vec<i64> {
    let mut totals = tree.totals().split_off(1);
    totals.sort_unstable_by(|a, b| b.cmp(a));
    totals
}

fn stacks() -> impl Strategy<Value = Vec<(Vec<u8>, i64)>> {
    prop::collection::vec((prop::collection::vec(0u8..6, 1..6), 1i64..1000), 0..60)
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn runs_add_up_to_the_sum_of_their_trees(parts in prop::collection::vec(stacks(), 1..6)) {
        let whole = tree(&parts.concat());
        let runs: Vec<_> = parts.iter().map(|part| run(&tree(part))).collect();
        prop_assert_eq!(decode::tree(&merged(&runs, PLENTY)), decode::tree(&whole));
        let (first, rest) = runs.split_at(runs.len() / 2);
        let mut joined = Vec::new();
        merge_runs(first.iter().map(Vec::as_slice).collect(), &mut joined).unwrap();
        prop_assert_eq!(decode::tree(&merged(&[&[joined], rest].concat(), PLENTY)), decode::tree(&whole));
    }

    #[test]
    fn the_truncated_tree_does_not_depend_on_the_memory(
        parts in prop::collection::vec(stacks(), 1..6),
        max_bytes in 2000usize..8000,
        max_nodes in 1usize..12,
    ) {
        let whole = tree(&parts.concat());
        let runs: Vec<_> = parts.iter().map(|part| run(&tree(part))).collect();
        let mut pruned = merged(&runs, max_bytes);
        prop_assert_eq!(pruned.total(), whole.total());
        let weights = weights(&whole);
        let kept = (1..=pruned.len() as u32).filter(|node| !pruned.is_cut(*node)).count();
        prop_assert!(kept == weights.len() || kept >= max_bytes / 128 / 4, "{} nodes", kept);
        let (least, last) = (weights.get(kept.wrapping_sub(1)), weights.get(max_nodes - 1));
        if kept == weights.len() || least.zip(last).is_some_and(|(least, last)| least < last) {
            let mut exact = whole;
            exact.truncate(max_nodes);
            pruned.truncate(max_nodes);
            prop_assert_eq!(decode::tree(&pruned), decode::tree(&exact));
        }
    }
}

#[test]
fn long_names_reduce_the_number_of_nodes_but_not_the_total() {
    let mut merger = TreeMerger::default();
    for i in 0..500 {
        merger.add_child(0, &format!("{i}{}", "x".repeat(10_000)), 1000 + i);
    }
    let whole = merger.finish();
    let pruned = merged(&[run(&whole)], 1 << 20);
    assert!(pruned.len() > 4 && pruned.bytes() < 3 << 20, "{} nodes, {} bytes", pruned.len(), pruned.bytes());
    assert_eq!(pruned.total(), whole.total());
    assert!(
        decode::tree(&pruned).iter().any(|(path, ..)| path[0].starts_with("499x")),
        "the largest node must be kept"
    );
}

#[test]
fn a_truncated_run_is_an_error() {
    let whole = run(&tree(&[(vec![1, 2, 3], 5)]));
    assert!(heaviest(|| Ok(vec![&whole[..whole.len() - 1]]), PLENTY).is_err());
}
