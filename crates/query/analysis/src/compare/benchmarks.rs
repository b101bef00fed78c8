//! Recognises the benchmark tools that run for a fixed time by default. Slower code then does fewer iterations, and can look unchanged.

use flamestore_flamegraph::Tree;

struct Tool {
    /// The name of one of its frames contains this.
    marker: &'static str,
    advice: &'static str,
}

const TOOLS: [Tool; 4] = [
    Tool {
        marker: "testing.(*B).",
        advice: "By default, go test -bench runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with -benchtime=1000x.",
    },
    Tool {
        marker: "_jmhStub",
        advice: "By default, JMH runs for a fixed time, which can hide slower code. Give both runs the same number of \
                 iterations, as with -f 1 -bm ss -wi 1 -wbs 1000 -i 1 -bs 1000.",
    },
    Tool {
        marker: "BenchmarkFixture.",
        advice: "By default, pytest-benchmark runs for a fixed time, which can hide slower code. Give both runs the same \
                 number of iterations, as with benchmark.pedantic(f, rounds=1000).",
    },
    Tool {
        marker: "criterion::",
        advice: "Criterion runs for a fixed time, which can hide slower code. Profile a test or a program that does a \
                 fixed number of iterations instead.",
    },
];

/// Returns how to fix the iterations, if a tree has the frames of such a tool.
pub(super) fn advice(tree: &Tree) -> Option<&'static str> {
    let is_in_tree = |tool: &&Tool| (1..=tree.len() as u32).any(|node| tree.name_of(node).contains(tool.marker));
    TOOLS.iter().find(is_in_tree).map(|tool| tool.advice)
}
