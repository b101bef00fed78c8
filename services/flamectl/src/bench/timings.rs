//! Adds up the timed runs: the wall time and CPU time of the commands, or the time of each benchmark.

use std::collections::HashMap;
use std::time::Duration;

use super::interval::{Interval, Pairs};
use crate::failure::Failure;
use crate::harness::Benchmark;

/// The probability that any interval of the rows that decide ever misses its true change.
pub(super) const RISK: f64 = 0.05;
/// A smaller change is not worth a profile.
const MIN_CHANGE: f64 = 0.01;
/// Commands that use less of their wall time mostly wait, so their CPU time says little about their speed.
const MIN_CPU_SHARE: f64 = 0.1;

/// One run of one side.
#[derive(Debug, Clone)]
pub(super) struct Run {
    pub(super) wall: Duration,
    pub(super) cpu: Duration,
    pub(super) benchmarks: Vec<Benchmark>,
}

/// Two commands can each select one benchmark, in order to compare these. With one command, another name is another benchmark.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Commands {
    Equal,
    Different,
}

/// One time on both sides, in nanoseconds.
#[derive(Debug, Clone)]
pub(super) struct Row {
    pub(super) names: [String; 2],
    pub(super) pairs: Pairs,
    /// The allocations of an iteration in the last runs.
    pub(super) bytes: Option<[f64; 2]>,
    risk: f64,
}

impl Row {
    fn new(names: [&str; 2], risk: f64) -> Row {
        Row { names: names.map(str::to_owned), pairs: Pairs::default(), bytes: None, risk }
    }

    pub(super) fn name(&self) -> String {
        let [before, after] = &self.names;
        if before == after { after.clone() } else { format!("{before} → {after}") }
    }

    pub(super) fn interval(&self) -> Option<Interval> {
        self.pairs.interval(self.risk)
    }

    pub(super) fn has_changed(&self) -> bool {
        self.interval().is_some_and(Interval::excludes_zero)
    }
}

#[derive(Debug)]
pub(super) struct Timings {
    /// Of each side.
    pub(super) runs: u32,
    pub(super) wall: Row,
    pub(super) cpu: Row,
    /// Those that both sides have in their first runs.
    pub(super) benchmarks: Vec<Row>,
    /// The benchmarks that only one side has.
    pub(super) unpaired: [Vec<String>; 2],
}

impl Timings {
    pub(super) fn new(first: [Run; 2], commands: Commands) -> Result<Timings, Failure> {
        let [before, after] = first.each_ref().map(|run| Vec::from_iter(run.benchmarks.iter().map(|it| &*it.name)));
        let paired = match (&before[..], &after[..]) {
            ([before], [after]) if commands == Commands::Different => vec![[*before, *after]],
            _ => common(&first),
        };
        // A harness runs for a fixed time, so the time of its command would hide every change.
        if paired.is_empty() && !(before.is_empty() && after.is_empty()) {
            let counts = format!("{} before, and {} after", before.len(), after.len());
            return Err(Failure::nothing(format!("the sides have no benchmark in common: there are {counts}")));
        }
        let unpaired = |side: usize, names: &[&str]| {
            let is_unpaired = |name: &&str| paired.iter().all(|pair| pair[side] != *name);
            names.iter().copied().filter(is_unpaired).map(str::to_owned).collect()
        };
        let mut timings = Timings {
            runs: 0,
            wall: Row::new(["wall time"; 2], RISK),
            cpu: Row::new(["CPU time"; 2], RISK),
            // Bonferroni's correction: one of many benchmarks would otherwise differ by chance.
            benchmarks: paired.iter().map(|names| Row::new(*names, RISK / paired.len() as f64)).collect(),
            unpaired: [unpaired(0, &before), unpaired(1, &after)],
        };
        timings.add(&first)?;
        Ok(timings)
    }

    /// Fails if a benchmark of the first runs is missing.
    pub(super) fn add(&mut self, runs: &[Run; 2]) -> Result<(), Failure> {
        let [before, after] = runs;
        self.runs += 1;
        self.wall.pairs.add(nanos(before.wall), nanos(after.wall));
        self.cpu.pairs.add(nanos(before.cpu), nanos(after.cpu));
        let [before, after]: [HashMap<&str, &Benchmark>; 2] =
            runs.each_ref().map(|run| run.benchmarks.iter().map(|it| (&*it.name, it)).collect());
        for row in &mut self.benchmarks {
            let Some((before, after)) = before.get(&*row.names[0]).zip(after.get(&*row.names[1])) else {
                let message = format!("{} had a result in the first run, but none in run {}", row.name(), self.runs);
                return Err(Failure::nothing(message));
            };
            row.pairs.add(before.nanos, after.nanos);
            row.bytes = before.bytes.zip(after.bytes).map(<[f64; 2]>::from);
        }
        Ok(())
    }

    /// Returns the rows on which conditions are tested.
    pub(super) fn deciding(&self) -> &[Row] {
        if self.benchmarks.is_empty() { std::slice::from_ref(&self.wall) } else { &self.benchmarks }
    }

    /// Returns the rows that CPU profiles can explain.
    pub(super) fn of_profiles(&self) -> &[Row] {
        if self.benchmarks.is_empty() { std::slice::from_ref(&self.cpu) } else { &self.benchmarks }
    }

    pub(super) fn shown(&self) -> Vec<&Row> {
        if self.benchmarks.is_empty() { vec![&self.wall, &self.cpu] } else { self.benchmarks.iter().collect() }
    }

    /// Returns the CPU time if it can replace a wall time that other programs disturb.
    pub(super) fn substitute(&self) -> Option<&Row> {
        let is_computing = self.cpu.pairs.after() >= MIN_CPU_SHARE * self.wall.pairs.after();
        (self.benchmarks.is_empty() && is_computing).then_some(&self.cpu)
    }

    pub(super) fn has_changed(&self) -> bool {
        let mut rows = self.deciding().iter().chain(self.substitute());
        rows.any(|row| row.has_changed() && row.pairs.change().abs() >= MIN_CHANGE)
    }
}

/// Returns the names of the benchmarks that both runs have.
fn common([before, after]: &[Run; 2]) -> Vec<[&str; 2]> {
    let mut names = Vec::new();
    for after in &after.benchmarks {
        if let Some(before) = before.benchmarks.iter().find(|before| before.is_same(after)) {
            names.push([&*before.name, &*after.name]);
        }
    }
    names
}

/// The kernel can report a CPU time of 0, which has no logarithm.
fn nanos(time: Duration) -> f64 {
    time.max(Duration::from_micros(1)).as_secs_f64() * 1e9
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::bench) fn run_of(benchmarks: &[(&str, f64)]) -> Run {
        let benchmark = |&(name, nanos): &(&str, f64)| Benchmark::new(name, nanos);
        let second = Duration::from_secs(1);
        Run { wall: second, cpu: second, benchmarks: benchmarks.iter().map(benchmark).collect() }
    }

    #[test]
    fn benchmarks_are_paired_by_name_unless_each_side_has_one() {
        let paired = |before: &[(&str, f64)], after: &[(&str, f64)]| {
            Timings::new([run_of(before), run_of(after)], Commands::Different)
        };
        let timings = paired(&[("a", 1.0), ("b", 2.0)], &[("c", 9.0), ("b", 3.0)]).unwrap();
        assert_eq!(Vec::from_iter(timings.deciding().iter().map(Row::name)), ["b"]);
        assert!((timings.benchmarks[0].pairs.change() - 0.5).abs() < 1e-9);
        assert_eq!(timings.unpaired, [["a"], ["c"]]);
        assert_eq!(paired(&[("old", 1.0)], &[("new", 1.0)]).unwrap().deciding()[0].name(), "old → new");
        assert_eq!(paired(&[], &[]).unwrap().deciding()[0].name(), "wall time");
        assert!(paired(&[("a", 1.0)], &[]).is_err());
        assert!(Timings::new([run_of(&[("old", 1.0)]), run_of(&[("new", 1.0)])], Commands::Equal).is_err());
    }

    #[test]
    fn a_new_namesake_in_another_package_does_not_replace_a_benchmark() {
        let of_package = |package: &str| format!("pkg: {package}\nBenchmarkTax\t1\t5 ns/op\n");
        let outputs = [of_package("b"), of_package("a") + &of_package("b")];
        let runs = outputs.map(|output| Run { benchmarks: crate::harness::read(&output), ..run_of(&[]) });
        let timings = Timings::new(runs, Commands::Equal).unwrap();
        assert_eq!(timings.benchmarks[0].name(), "BenchmarkTax → b.BenchmarkTax");
        assert_eq!(timings.unpaired, [vec![], vec!["a.BenchmarkTax"]]);
    }
}
