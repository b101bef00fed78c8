//! Measures the steps from stack values to a query response: folding, merging, truncating and drawing a tree of 12,000
//! nodes, and merging and writing a pprof.

use flamestore_flamegraph::{PprofMeta, ProfileMerge, Tree, TreeMerger};
use flamestore_model::StackFilter;
use flamestore_stacks::tables::NO_MAPPING;
use flamestore_stacks::{Function, Line, Location, Symbols};

fn main() {
    divan::main();
}

const NODES: u32 = 12_000;
const FUNCTIONS: u32 = 3_000;

/// Returns a tree like those of real services, with a depth of about a hundred frames and repeated names. It is the
/// same in each run.
fn dataset(nodes: u32) -> (Symbols, Vec<i64>) {
    let mut symbols = Symbols::default();
    for i in 0..FUNCTIONS {
        let name = symbols.strings.push(&format!("example.com/team/service/package{}.(*Type).method{i}", i % 50));
        symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
        symbols.lines.push(Line { function: i, line: 10 });
        symbols.locations.push(Location {
            mapping: NO_MAPPING,
            address: 0,
            is_folded: false,
            first_line: i,
            end_line: i + 1,
        });
    }
    let mut values = vec![0];
    let mut rng = 1u32;
    for node in 1..=nodes {
        rng = rng.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        let back = 1 + (rng >> 16) % 200.min(node);
        // No two nodes have the same parent and function.
        let location = (node * 7) % FUNCTIONS;
        symbols.stacks.parent.push(node - back);
        symbols.stacks.location.push(location);
        symbols.stacks.fn_node.push(node);
        symbols.fn_tree.parent.push(node - back);
        symbols.fn_tree.name.push(symbols.functions[location as usize].name);
        values.push(i64::from(rng >> 20));
    }
    (symbols, values)
}

fn merge(parts: &[(Symbols, Vec<i64>)]) -> Tree {
    let mut merger = TreeMerger::default();
    for (symbols, values) in parts {
        merger.add_stacks(symbols, values.clone(), &StackFilter::default());
    }
    merger.finish()
}

/// Merges the cached trees of eight time windows with mostly equal stacks.
#[divan::bench(args = [12_000, 120_000])]
fn cached_parts(bencher: divan::Bencher<'_, '_>, nodes: u32) {
    let parts: Vec<Tree> = (0..8).map(|part| merge(&[dataset(nodes + part * nodes / 50)])).collect();
    bencher.bench(|| {
        let mut merger = TreeMerger::default();
        for part in &parts {
            merger.add_tree(part);
        }
        merger.finish()
    });
}

#[divan::bench(args = [1, 4])]
fn flamegraph(bencher: divan::Bencher<'_, '_>, datasets: usize) {
    let parts = vec![dataset(NODES); datasets];
    bencher.bench(|| {
        let mut tree = merge(&parts);
        tree.truncate(8192);
        tree.flamegraph()
    });
}

#[divan::bench]
fn merge_only(bencher: divan::Bencher<'_, '_>) {
    let parts = [dataset(NODES)];
    bencher.bench(|| merge(&parts));
}

#[divan::bench]
fn truncate_only(bencher: divan::Bencher<'_, '_>) {
    let tree = merge(&[dataset(NODES)]);
    bencher.with_inputs(|| tree.clone()).bench_values(|mut tree| {
        tree.truncate(8192);
        tree
    });
}

#[divan::bench]
fn levels_only(bencher: divan::Bencher<'_, '_>) {
    let tree = merge(&[dataset(NODES)]);
    bencher.bench(|| tree.flamegraph());
}

#[divan::bench(args = [1, 4])]
fn pprof(bencher: divan::Bencher<'_, '_>, datasets: usize) {
    let parts = vec![dataset(NODES); datasets];
    bencher.bench(|| {
        let mut profile = ProfileMerge::default();
        for (symbols, values) in &parts {
            profile.add(symbols, values.clone(), &StackFilter::default());
        }
        profile.to_pprof(&PprofMeta::default())
    });
}
