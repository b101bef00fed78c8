//! Samples a program as a fleet of pods would.

use std::collections::BTreeSet;

use flamestore_compare::{Comparer, Comparison, Setting, Side};
use flamestore_flamegraph::{Tree, TreeMerger};
use flamestore_model::QuantityKind;

use crate::programs::Program;
use crate::random::Random;

/// The numbers of slices and of single instances that the server reads.
const SLICES: usize = 6;
const MAX_INSTANCES: usize = 6;
const SAMPLES_PER_SECOND: f64 = 100.0;
const SAMPLE_NANOS: i64 = 10_000_000;
/// The standard deviation of the load between pods, and between slices.
const LOAD_DEVIATION: f64 = 0.1;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Fleet {
    pub(crate) pods: usize,
    pub(crate) seconds: f64,
    /// The cores that a pod uses.
    pub(crate) load: f64,
    /// The number of slices without data.
    pub(crate) gap: usize,
    /// The standard deviation of each function between pods, and between slices. The deviations of the functions of a
    /// stack multiply, so 1 % means about 4 % for a stack, and callees vary with their callers.
    pub(crate) deviation: f64,
}

impl Fleet {
    pub(crate) fn random(random: &mut Random) -> Fleet {
        Fleet {
            pods: 1 + random.below(10),
            seconds: random.between(600.0, 3600.0),
            load: random.between(0.3, 2.0),
            gap: 0,
            deviation: random.between(0.005, 0.02),
        }
    }

    fn profiled_by_pod(&self) -> f64 {
        self.seconds * (SLICES - self.gap) as f64 / SLICES as f64
    }

    fn sample(&self, program: &Program, side: Side, comparer: &mut Comparer, random: &mut Random) {
        let distinct = |stack: &[usize]| BTreeSet::from_iter(stack.iter().copied()).into_iter().collect();
        let without_recursion: Vec<Vec<usize>> = program.stacks.iter().map(|(stack, _)| distinct(stack)).collect();
        let mut factors = || -> Vec<f64> {
            let functions: Vec<f64> = program.names.iter().map(|_| self.deviation * random.normal()).collect();
            let load = LOAD_DEVIATION * random.normal();
            let factor = |stack: &Vec<usize>| (load + stack.iter().map(|f| functions[*f]).sum::<f64>()).exp();
            without_recursion.iter().map(factor).collect()
        };
        let pods: Vec<Vec<f64>> = (0..self.pods).map(|_| factors()).collect();
        let slices: Vec<Vec<f64>> = (self.gap..SLICES).map(|_| factors()).collect();
        let seconds = self.seconds / SLICES as f64;
        let tree = trees(program);
        let mut by_pod = vec![vec![0; program.stacks.len()]; self.pods];
        for slice in &slices {
            let mut counts = vec![0; program.stacks.len()];
            for (pod, sums) in pods.iter().zip(&mut by_pod) {
                for (i, (_, cost)) in program.stacks.iter().enumerate() {
                    let count = random.poisson(cost * pod[i] * slice[i] * self.load * seconds * SAMPLES_PER_SECOND);
                    counts[i] += count;
                    sums[i] += count;
                }
            }
            comparer.add_slice(side, &tree(&counts), seconds * self.pods as f64);
        }
        for counts in by_pod.iter().take(MAX_INSTANCES) {
            comparer.add_instance(side, &tree(counts), self.profiled_by_pod());
        }
    }
}

/// Returns a function that makes a tree from the number of samples of each stack.
fn trees(program: &Program) -> impl Fn(&[i64]) -> Tree {
    let mut merger = TreeMerger::default();
    let mut leaf = |stack: &[usize]| stack.iter().fold(0, |node, f| merger.add_child(node, &program.names[*f], 0));
    let leaves: Vec<u32> = program.stacks.iter().map(|(stack, _)| leaf(stack)).collect();
    let empty = merger.finish();
    move |counts| {
        let mut columns = empty.clone().into_columns();
        for (leaf, count) in leaves.iter().zip(counts) {
            columns.self_values[*leaf as usize] += count * SAMPLE_NANOS;
        }
        Tree::from_columns(columns).unwrap()
    }
}

pub(crate) fn compare(sides: [(&Program, Fleet); 2], random: &mut Random) -> Comparison {
    let mut comparer = Comparer::new(QuantityKind::Rate, usize::MAX);
    for ((program, fleet), side) in sides.into_iter().zip([Side::Left, Side::Right]) {
        fleet.sample(program, side, &mut comparer, random);
    }
    comparer.finish(Setting {
        profiled: sides.map(|(_, fleet)| fleet.profiled_by_pod() * fleet.pods as f64),
        instances: sides.map(|(_, fleet)| fleet.pods as f64),
        unit_seconds: Some(1e-9),
        ..Setting::default()
    })
}
