//! Recognises the benchmark tools that run for a fixed time by default. Slower code then does fewer iterations, and can look unchanged.
//!
//! So a comparison of two such runs gives advice on how to fix the iterations. The label of a run decides first whether it had a
//! fixed time, then the frames of its tool, and then its total.

use std::collections::BTreeMap;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::frame::without_position;
use flamestore_report::runs::RunKind;

/// If the frames do not tell what ends a run, one that needs less than this part of the baseline had no fixed time. That is a
/// benchmark that has become ten times as fast, but not one with half the total.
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
    modes: &'static [Mode],
    advice: &'static str,
}

/// A frame that reveals what ends a run.
struct Mode {
    /// The end of its name.
    suffix: &'static str,
    limit: RunLimit,
}

/// The tool that has run a program.
#[derive(Debug, Clone, Copy)]
pub struct Benchmark {
    limit: RunLimit,
    advice: &'static str,
}

const TOOLS: [Tool; 5] = [
    Tool {
        marker: "testing.(*B).",
        modes: &[],
        advice: "By default, go test -bench runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with -benchtime=1000x.",
    },
    Tool {
        marker: "_jmhStub",
        modes: &[
            Mode { suffix: "_ss_jmhStub", limit: RunLimit::Iterations },
            Mode { suffix: "_thrpt_jmhStub", limit: RunLimit::Time },
            Mode { suffix: "_avgt_jmhStub", limit: RunLimit::Time },
            Mode { suffix: "_sample_jmhStub", limit: RunLimit::Time },
        ],
        advice: "By default, JMH runs for a fixed time, which can hide slower code. Give both runs the same number of \
                 iterations, as with -f 1 -bm ss -wi 1 -wbs 1000 -i 1 -bs 1000.",
    },
    Tool {
        marker: "BenchmarkFixture.",
        modes: &[
            Mode { suffix: "BenchmarkFixture._raw_pedantic", limit: RunLimit::Iterations },
            Mode { suffix: "BenchmarkFixture._raw", limit: RunLimit::Time },
        ],
        advice: "By default, pytest-benchmark runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with benchmark.pedantic(f, rounds=1000).",
    },
    Tool {
        marker: "criterion::",
        modes: &[],
        advice: "Criterion runs for a fixed time, which can hide slower code. Profile a test or a program that does a \
                 fixed number of iterations instead.",
    },
    Tool { marker: "benchmark::internal::BenchmarkRunner", modes: &[], advice: ADVICE_FOR_ANY_TOOL },
];

impl Benchmark {
    /// Returns `None` unless a tree has the frames of a known tool.
    pub fn of(tree: &Tree) -> Option<Benchmark> {
        let node_of_name: BTreeMap<u32, u32> = tree.name_ids().iter().copied().zip(0..).collect();
        let names = Vec::from_iter(node_of_name.into_values().map(|node| tree.name_of(node)));
        let tool = TOOLS.iter().find(|tool| names.iter().any(|name| name.contains(tool.marker)))?;
        let is_in_tree = |end: &str| names.iter().any(|name| without_position(name).ends_with(end));
        let limits = tool.modes.iter().filter(|mode| is_in_tree(mode.suffix)).map(|mode| mode.limit);
        Some(Benchmark { limit: limits.reduce(common_limit).unwrap_or(RunLimit::Unknown), advice: tool.advice })
    }

    /// Joins the results of two trees.
    pub fn and(self, other: Benchmark) -> Benchmark {
        Benchmark { limit: common_limit(self.limit, other.limit), ..self }
    }
}

/// Returns how to fix the iterations, if two runs may have a fixed time. `ratio` is that of their totals.
pub fn advice(benchmark: Option<Benchmark>, kinds: Sides<Option<RunKind>>, ratio: f64) -> Option<&'static str> {
    let kinds = [kinds.before, kinds.after];
    if kinds.iter().all(|kind| matches!(kind, Some(RunKind::FixedWork | RunKind::Measured))) {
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

fn common_limit(a: RunLimit, b: RunLimit) -> RunLimit {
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

    #[test]
    fn a_run_with_far_less_than_the_baseline_had_no_fixed_time() {
        let of_go = Some(Benchmark { limit: RunLimit::Unknown, advice: "fix it" });
        assert_eq!(advice(of_go, Sides::default(), 0.5), Some("fix it"));
        assert_eq!(advice(of_go, Sides::default(), 0.1), None);
        assert_eq!(advice(of_go, Sides::from([Some(RunKind::FixedWork); 2]), 1.0), None);
    }
}
