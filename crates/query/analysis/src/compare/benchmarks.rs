//! Recognises the benchmark tools that run for a fixed time by default. Slower code then does fewer iterations, and can look unchanged.

use flamestore_flamegraph::Tree;
use flamestore_model::frame::without_position;
use flamestore_report::runs::RunKind;
use foldhash::HashMap;

/// If the frames do not tell what ends a run, one that needs less than this part of the baseline had no fixed time.
const MIN_PART_IN_FIXED_TIME: f64 = 1.0 / 3.0;
const ADVICE_FOR_ANY_TOOL: &str = "The benchmark runs for a fixed time by default, which can hide slower code. Give both runs \
    the same number of iterations.";

/// The limit that ends the run of a benchmark.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RunLimit {
    Time,
    Iterations,
    Unknown,
}

struct Tool {
    /// The name of one of its frames contains this.
    marker: &'static str,
    /// The ends of the names of frames that reveal what ends its run.
    limits: &'static [(&'static str, RunLimit)],
    advice: &'static str,
}

/// The tool that has run a program.
#[derive(Debug, Clone, Copy)]
pub(super) struct Benchmark {
    limit: RunLimit,
    advice: &'static str,
}

const TOOLS: [Tool; 5] = [
    Tool {
        marker: "testing.(*B).",
        limits: &[],
        advice: "By default, go test -bench runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with -benchtime=1000x.",
    },
    Tool {
        marker: "_jmhStub",
        limits: &[
            ("_ss_jmhStub", RunLimit::Iterations),
            ("_thrpt_jmhStub", RunLimit::Time),
            ("_avgt_jmhStub", RunLimit::Time),
            ("_sample_jmhStub", RunLimit::Time),
        ],
        advice: "By default, JMH runs for a fixed time, which can hide slower code. Give both runs the same number of \
                 iterations, as with -f 1 -bm ss -wi 1 -wbs 1000 -i 1 -bs 1000.",
    },
    Tool {
        marker: "BenchmarkFixture.",
        limits: &[("BenchmarkFixture._raw_pedantic", RunLimit::Iterations), ("BenchmarkFixture._raw", RunLimit::Time)],
        advice: "By default, pytest-benchmark runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with benchmark.pedantic(f, rounds=1000).",
    },
    Tool {
        marker: "criterion::",
        limits: &[],
        advice: "Criterion runs for a fixed time, which can hide slower code. Profile a test or a program that does a \
                 fixed number of iterations instead.",
    },
    Tool { marker: "benchmark::internal::BenchmarkRunner", limits: &[], advice: ADVICE_FOR_ANY_TOOL },
];

impl Benchmark {
    /// Returns `None` unless a tree has the frames of a known tool.
    pub(super) fn of(tree: &Tree) -> Option<Benchmark> {
        let node_of_name: HashMap<u32, u32> = tree.name_ids().iter().copied().zip(0..).collect();
        let names = Vec::from_iter(node_of_name.into_values().map(|node| tree.name_of(node)));
        let tool = TOOLS.iter().find(|tool| names.iter().any(|name| name.contains(tool.marker)))?;
        let is_in_tree = |end: &str| names.iter().any(|name| without_position(name).ends_with(end));
        let limits = tool.limits.iter().filter(|(end, _)| is_in_tree(end)).map(|(_, limit)| *limit);
        Some(Benchmark { limit: limits.reduce(shared).unwrap_or(RunLimit::Unknown), advice: tool.advice })
    }

    pub(super) fn and(self, other: Benchmark) -> Benchmark {
        Benchmark { limit: shared(self.limit, other.limit), ..self }
    }
}

/// Returns how to fix the iterations, if two runs may have a fixed time. `ratio` is that of their totals.
pub(super) fn advice(benchmark: Option<Benchmark>, kinds: [Option<RunKind>; 2], ratio: f64) -> Option<&'static str> {
    if kinds == [Some(RunKind::FixedWork); 2] {
        return None;
    }
    if kinds.contains(&Some(RunKind::FixedTime)) {
        return Some(benchmark.map_or(ADVICE_FOR_ANY_TOOL, |benchmark| benchmark.advice));
    }
    let Benchmark { limit, advice } = benchmark?;
    let may_have_fixed_time = match limit {
        RunLimit::Time => true,
        RunLimit::Iterations => false,
        RunLimit::Unknown => ratio >= MIN_PART_IN_FIXED_TIME,
    };
    may_have_fixed_time.then_some(advice)
}

fn shared(a: RunLimit, b: RunLimit) -> RunLimit {
    if a == b { a } else { RunLimit::Unknown }
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    #[test]
    fn the_frames_of_jmh_and_of_pytest_tell_what_ends_a_run() {
        for (stack, expected) in [
            ("main;work", None),
            ("testing.(*B).runN", Some(RunLimit::Unknown)),
            ("a/B_jmhTest.run_ss_jmhStub", Some(RunLimit::Iterations)),
            ("a/B_jmhTest.run_thrpt_jmhStub", Some(RunLimit::Time)),
            ("BenchmarkFixture._raw (fixture.py:7)", Some(RunLimit::Time)),
            ("BenchmarkFixture._raw_pedantic (fixture.py:9)", Some(RunLimit::Iterations)),
            ("BenchmarkFixture._raw;BenchmarkFixture._raw_pedantic", Some(RunLimit::Unknown)),
        ] {
            let mut merger = TreeMerger::default();
            stack.split(';').fold(0, |node, name| merger.add_child(node, name, 1));
            assert_eq!(Benchmark::of(&merger.finish()).map(|it| it.limit), expected, "{stack}");
        }
    }
}
