//! Real programs as weighted stacks, and changes of them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::random::Random;

/// CPU profiles of programs in five languages.
const FILES: [&str; 7] = [
    "tests/bench/corpus/compiler/cpu.pb.gz",
    "tests/bench/corpus/nethttp/cpu.pb.gz",
    "tests/bench/corpus/webapp/cpu.pb.gz",
    "tests/recordings/programs/java-cpu.pprof",
    "tests/recordings/programs/python-cpu.pprof",
    "tests/recordings/programs/cpp-cpu.pprof",
    "tests/recordings/programs/rust-cpu.pprof",
];

#[derive(Debug, Clone, Default)]
pub(crate) struct Program {
    pub(crate) names: Vec<String>,
    /// The functions from the root, and the cost. The costs of an unchanged program add up to 1.
    pub(crate) stacks: Vec<(Vec<usize>, f64)>,
}

/// A real program, and the functions that changes can choose from.
pub(crate) struct Original {
    pub(crate) program: Program,
    /// Functions with callers and 0.5 to 30 % of the cost, most of it in callees.
    pub(crate) middle: Vec<usize>,
    /// Those of them that share at most 90 % of their stacks with any other function. No profile can tell the others
    /// from their neighbours.
    pub(crate) distinct: Vec<usize>,
    /// Functions with at least five callers, such as those that allocate and copy.
    shared: Vec<usize>,
}

pub(crate) fn originals() -> Vec<Original> {
    FILES.iter().map(|path| Original::of(read(path))).collect()
}

fn read(path: &str) -> Program {
    let file = std::fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(path)).unwrap();
    let profile = flamestore_pprof::decode(&file, 0).unwrap();
    let mut program = Program::default();
    let mut numbers = BTreeMap::new();
    let mut stacks = BTreeMap::new();
    for (row, sample) in profile.samples.iter().enumerate() {
        let locations = profile.locations_of(sample).iter().map(|location| &profile.locations[*location as usize]);
        let lines = locations.flat_map(|l| &profile.lines[l.first_line as usize..l.end_line as usize]);
        let names = lines.map(|line| profile.str(profile.functions[line.function as usize].name));
        let names = names.rev().map(flamestore_model::frame::function_of);
        let stack = names.map(|name| *numbers.entry(name).or_insert_with_key(|name| program.add_function(name)));
        *stacks.entry(stack.collect::<Vec<usize>>()).or_insert(0.0) += profile.values_of(row)[0] as f64;
    }
    stacks.retain(|stack, cost| !stack.is_empty() && *cost > 0.0);
    let total: f64 = stacks.values().sum();
    program.stacks = stacks.into_iter().map(|(stack, cost)| (stack, cost / total)).collect();
    program
}

impl Original {
    fn of(program: Program) -> Original {
        let count = program.names.len();
        let mut totals = vec![0.0; count];
        let mut own = vec![0.0; count];
        let mut callers = vec![BTreeSet::new(); count];
        let sets: Vec<BTreeSet<usize>> =
            program.stacks.iter().map(|(stack, _)| stack.iter().copied().collect()).collect();
        for ((stack, cost), set) in program.stacks.iter().zip(&sets) {
            set.iter().for_each(|function| totals[*function] += cost);
            own[stack[stack.len() - 1]] += cost;
            for call in stack.windows(2) {
                callers[call[1]].insert(call[0]);
            }
        }
        let is_middle =
            |f: &usize| (0.005..0.3).contains(&totals[*f]) && own[*f] < totals[*f] / 2.0 && !callers[*f].is_empty();
        let middle: Vec<usize> = (0..count).filter(is_middle).collect();
        let is_distinct = |f: &usize| {
            let mut both = vec![0.0; count];
            for ((_, cost), set) in program.stacks.iter().zip(&sets).filter(|(_, set)| set.contains(f)) {
                set.iter().for_each(|other| both[*other] += cost);
            }
            (0..count).all(|other| other == *f || both[other] <= 0.9 * (totals[*f] + totals[other] - both[other]))
        };
        let distinct = middle.iter().copied().filter(is_distinct).collect();
        let shared = (0..count).filter(|f| callers[*f].len() >= 5 && totals[*f] >= 0.005).collect();
        Original { program, middle, distinct, shared }
    }

    /// Makes a function more expensive by `cost`, in one of five ways. Returns the program and the name of the cause.
    pub(crate) fn regressed(&self, function: usize, way: usize, cost: f64, random: &mut Random) -> (Program, String) {
        let mut program = self.program.clone();
        let mut cause = function;
        let mut shared = || loop {
            let callee = random.pick(&self.shared);
            if callee != function {
                break Some(callee);
            }
        };
        // Each addition is the new frames below the function, and the shared function that they call.
        let additions = match way % 5 {
            0 => {
                let share: f64 = program.through(function).map(|(_, _, cost)| cost).sum();
                let stacks = program.stacks.iter_mut().filter(|(stack, _)| stack.contains(&function));
                stacks.for_each(|(_, value)| *value *= 1.0 + cost / share);
                Vec::new()
            }
            1 => vec![(vec![], shared())],
            2 => vec![(vec![], shared()), (vec![], shared()), (vec![], None)],
            3 => {
                cause = program.add_function("added.Validate");
                vec![(vec![cause], shared()), (vec![cause], shared()), (vec![cause], None)]
            }
            _ => ["added.Encode", "added.Log"].map(|name| (vec![program.add_function(name)], shared())).into(),
        };
        for (frames, callee) in &additions {
            let callers = heaviest(self.program.through(function).map(|(stack, at, cost)| (&stack[..=at], cost)));
            let callees = callee.map_or(vec![(&[][..], 1.0)], |callee| {
                heaviest(self.program.through(callee).map(|(stack, at, cost)| (&stack[at..], cost)))
            });
            for ((above, a), (below, b)) in callers.iter().flat_map(|a| callees.iter().map(move |b| (a, b))) {
                program.stacks.push(([*above, frames, *below].concat(), cost / additions.len() as f64 * a * b));
            }
        }
        let name = program.names[cause].clone();
        (program, name)
    }
}

/// Returns the 12 most expensive paths, with costs that add up to 1.
fn heaviest<'a>(paths: impl Iterator<Item = (&'a [usize], f64)>) -> Vec<(&'a [usize], f64)> {
    let mut sums = BTreeMap::new();
    paths.for_each(|(path, cost)| *sums.entry(path).or_insert(0.0) += cost);
    let mut paths: Vec<(&[usize], f64)> = sums.into_iter().collect();
    paths.sort_by(|a, b| b.1.total_cmp(&a.1));
    paths.truncate(12);
    let total: f64 = paths.iter().map(|(_, cost)| cost).sum();
    paths.into_iter().map(|(path, cost)| (path, cost / total)).collect()
}

impl Program {
    fn add_function(&mut self, name: &str) -> usize {
        self.names.push(name.to_owned());
        self.names.len() - 1
    }

    /// Returns the stacks that contain a function, with its first position and their cost.
    fn through(&self, function: usize) -> impl Iterator<Item = (&[usize], usize, f64)> {
        let stacks = self.stacks.iter();
        stacks.filter_map(move |(stack, cost)| Some((&stack[..], stack.iter().position(|f| *f == function)?, *cost)))
    }

    /// Renames a function, or all functions of its package.
    pub(crate) fn renamed(mut self, function: usize, whole_package: bool) -> Program {
        let name = self.names[function].clone();
        let package = &name[..name.find('.').map_or(name.len(), |dot| dot + 1)];
        for other in
            self.names.iter_mut().filter(|other| **other == name || (whole_package && other.starts_with(package)))
        {
            *other = format!("moved/{other}");
        }
        self
    }

    /// Inlines a function into all of its callers, or only into that of its most expensive stack.
    pub(crate) fn inlined(mut self, function: usize, everywhere: bool) -> Program {
        let calls = self.through(function).filter(|(_, at, _)| *at > 0);
        let caller = calls.max_by(|a, b| a.2.total_cmp(&b.2)).map(|(stack, at, _)| stack[at - 1]);
        for (stack, _) in &mut self.stacks {
            let mut previous = None;
            stack.retain(|frame| {
                let above = previous.replace(*frame);
                *frame != function || above.is_none() || !(everywhere || above == caller)
            });
        }
        self
    }
}
