//! Tests the memory of large comparisons. This program counts allocations, so it has only one test.

use flamestore_compare::{Comparer, Setting, Side};
use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_model::QuantityKind;
use flamestore_report::RowKind;
use peak_alloc::PeakAlloc;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

/// Returns a tree in which each node has `width` children. Nearly each node has its own pair of caller and callee.
/// The stacks of the function `f7` have `factor` times the usual value.
fn tree(nodes: u32, width: u32, prefix: &str, functions: u32, factor: i64) -> Tree {
    let mut merger = TreeMerger::default();
    // Each node, with the factor of its stacks.
    let mut added = vec![(0, 1)];
    for node in 1..=nodes {
        let (parent, above) = added[((node - 1) / width) as usize];
        let function = if node == 7 { 7 } else { 8 + (node.wrapping_mul(2_654_435_761) >> 8) % functions };
        let factor = if node == 7 { factor } else { above };
        added.push((merger.add_child(parent, &format!("{prefix}{function}"), 10 * factor), factor));
    }
    merger.finish()
}

/// Returns the first row, whether frames were cut, and the peak of the memory.
fn compare(left: &Tree, right: &Tree, max_bytes: usize) -> ((String, RowKind), bool, usize) {
    let before = HEAP.current_usage();
    HEAP.reset_peak_usage();
    let mut comparer = Comparer::new(QuantityKind::Rate, max_bytes);
    comparer.add_slice(Side::Left, left, 1.0);
    comparer.add_slice(Side::Right, right, 1.0);
    let comparison = comparer.finish(Setting { profiled: [1.0; 2], instances: [1.0; 2], ..Setting::default() });
    assert_eq!((comparison.whole().left.sum, comparison.whole().right.sum), (left.total(), right.total()));
    let first = comparison.rows(None, 100).0.remove(0);
    ((first.name, first.kind), comparison.is_truncated, HEAP.peak_usage() - before)
}

#[test]
fn a_comparison_stays_within_its_memory() {
    let [left, right] = [1, 2].map(|factor| tree(1_000_000, 4, "f", 20_000, factor));
    let (first, is_truncated, bytes) = compare(&left, &right, 256 << 20);
    assert_eq!((first, is_truncated), (("f7".to_owned(), RowKind::Slower), false));
    assert!(bytes < 256 << 20, "a million nodes need {bytes} bytes");

    // All functions renamed, many functions and few, and one very deep stack.
    for (width, functions) in [(4, 1 << 24), (4, 2_000), (1, 1 << 24), (1, 300)] {
        let [left, right] = ["f", "g"].map(|prefix| tree(60_000, width, prefix, functions, 1));
        let (_, is_truncated, bytes) = compare(&left, &right, 24 << 20);
        assert!(is_truncated && bytes < 24 << 20, "{width} wide, {functions} functions: {bytes} bytes");
    }
}
