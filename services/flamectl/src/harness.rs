//! Reads the results that `go test -bench`, JMH, pytest-benchmark and criterion print, and recognises those of other harnesses.

use std::collections::{BTreeMap, BTreeSet};

const JMH_MODES: [&str; 4] = ["thrpt", "avgt", "sample", "ss"];
const PYTEST_HEAD: &str = "Name (time in ";
/// The first of these that a table has is used. Only the mean shows a slowdown of some of the iterations.
const PYTEST_COLUMNS: [&str; 3] = ["Mean", "Median", "Min"];
/// Go, JMH and pytest-benchmark print these before their results.
const HEADS: [&str; 3] = ["goarch: ", "# JMH version", PYTEST_HEAD];
/// A speed is one of these for a unit of time, or the reverse.
const ITERATIONS: [&str; 13] = [
    "op",
    "ops",
    "operations",
    "i",
    "iter",
    "iters",
    "iteration",
    "iterations",
    "loop",
    "loops",
    "req",
    "requests",
    "events",
];
/// The units of time that [`unit_nanos`] lacks.
const LONG_TIME_UNITS: [&str; 6] = ["nsec", "usec", "msec", "sec", "second", "seconds"];
/// The words of Google Benchmark, pyperf, Vitest, Catch2, Divan, BenchmarkDotNet and Benchee, whose results have no unit of speed.
const OTHER_HEADS: [&str; 7] = [
    "time cpu iterations",
    "mean std dev",
    "hz min max",
    "name samples iterations",
    "fastest slowest median",
    "mean error stddev",
    "name ips average",
];

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Benchmark {
    pub(crate) name: String,
    /// Only Go has it. The name starts with it if another package has a namesake.
    pub(crate) package: Option<String>,
    /// The time of one iteration.
    pub(crate) nanos: f64,
    /// The allocations of one iteration.
    pub(crate) bytes: Option<f64>,
}

impl Benchmark {
    pub(crate) fn new(name: &str, nanos: f64) -> Benchmark {
        Benchmark { name: name.to_owned(), package: None, nanos, bytes: None }
    }

    /// Whether both are one benchmark, even if only one of their runs had a namesake.
    pub(crate) fn is_same(&self, other: &Benchmark) -> bool {
        self.name == other.name || (self.package == other.package && self.short_name() == other.short_name())
    }

    fn short_name(&self) -> &str {
        let short = self.package.as_ref().and_then(|package| self.name.strip_prefix(package)?.strip_prefix('.'));
        short.unwrap_or(&self.name)
    }
}

/// Returns the benchmarks in the standard output of a command, in their order. Repeated results are averaged.
pub(crate) fn read(output: &str) -> Vec<Benchmark> {
    let output = without_colours(output);
    let all = [go(&output), jmh(&output), pytest(&output), criterion(&output)].concat();
    averaged(all.into_iter().filter(|it| it.nanos.is_finite() && it.nanos > 0.0))
}

/// Whether a harness has written to this output, even if [`read`] finds no result.
pub(crate) fn has_run(output: &str) -> bool {
    HEADS.iter().any(|head| output.contains(head))
}

/// Whether a command asks for benchmarks. If it selects none, Go, pytest and criterion succeed, and print no head.
pub(crate) fn is_started_by(command: &str) -> bool {
    let command = format!("{command} ");
    let has = |text: &str| command.contains(text);
    let is_go = has("-test.bench") || (has("go test ") && has(" -bench"));
    let is_pytest = has("pytest") && has(" --benchmark-") && !has(" --benchmark-skip") && !has(" --benchmark-disable ");
    let words = Vec::from_iter(command.split_whitespace().filter(|word| !word.starts_with(['+', '-'])));
    let is_criterion = words.windows(2).any(|it| it[0].ends_with("cargo") && it[1] == "bench") && !has(" --no-run");
    is_go || is_pytest || is_criterion
}

/// Returns the first line with a speed, such as `ops/sec` or `usec per loop`, or with the head of a table of speeds.
pub(crate) fn line_with_speed(output: &str) -> Option<String> {
    without_colours(output).lines().find(|line| has_speed(line)).map(str::to_owned)
}

fn has_speed(line: &str) -> bool {
    let line = line.to_lowercase().replace('/', " per ");
    let words = Vec::from_iter(line.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()));
    let is_time = |word: &str| unit_nanos(word).is_some() || LONG_TIME_UNITS.contains(&word);
    let is_speed = |count: &str, time: &str| ITERATIONS.contains(&count) && is_time(time);
    words.windows(3).any(|three| match three {
        [first, "per", second] => is_speed(first, second) || is_speed(second, first),
        _ => OTHER_HEADS.iter().any(|head| head.split(' ').eq(three.iter().copied())),
    })
}

fn without_colours(text: &str) -> String {
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    plain.extend(parts.filter_map(|part| Some(part.split_once(|c: char| c.is_ascii_alphabetic())?.1)));
    plain
}

fn averaged(results: impl Iterator<Item = Benchmark>) -> Vec<Benchmark> {
    let mut places = BTreeMap::new();
    let mut means: Vec<(Benchmark, f64)> = Vec::new();
    for result in results {
        let at = *places.entry(result.name.clone()).or_insert(means.len());
        let Some((mean, count)) = means.get_mut(at) else {
            means.push((result, 1.0));
            continue;
        };
        *count += 1.0;
        mean.nanos += (result.nanos - mean.nanos) / *count;
        mean.bytes = mean.bytes.zip(result.bytes).map(|(mean, bytes)| mean + (bytes - mean) / *count);
    }
    means.into_iter().map(|(mean, _)| mean).collect()
}

fn unit_nanos(unit: &str) -> Option<f64> {
    Some(match unit {
        "ps" => 1e-3,
        "ns" => 1.0,
        "us" | "µs" | "μs" => 1e3,
        "ms" => 1e6,
        "s" => 1e9,
        "min" => 60e9,
        _ => return None,
    })
}

/// Reads `BenchmarkParse-8  1000  1234 ns/op  56 B/op`. What a benchmark prints stands between its name and its numbers.
fn go(output: &str) -> Vec<Benchmark> {
    let mut package = "";
    let mut name = None;
    let mut found = Vec::new();
    let mut packages: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for line in output.lines() {
        package = line.strip_prefix("pkg: ").unwrap_or(package);
        if line.starts_with("Benchmark") {
            name = line.split_whitespace().next();
        }
        // JMH has the same units, but no tabs.
        let value = |unit: &str| line.split('\t').skip(1).find_map(|it| it.strip_suffix(unit)?.trim().parse().ok());
        if let Some((name, nanos)) = name.zip(value(" ns/op")) {
            packages.entry(name).or_default().insert(package);
            let benchmark =
                Benchmark { package: Some(package.to_owned()), bytes: value(" B/op"), ..Benchmark::new(name, nanos) };
            found.push((package, benchmark));
        }
    }
    for (package, benchmark) in &mut found {
        if packages[benchmark.name.as_str()].len() > 1 {
            benchmark.name = format!("{package}.{}", benchmark.name);
        }
    }
    found.into_iter().map(|(_, benchmark)| benchmark).collect()
}

/// Reads the last table, whose head is `Benchmark  (size)  Mode  Cnt  Score  Error  Units`.
fn jmh(output: &str) -> Vec<Benchmark> {
    let is_head = |line: &&str| line.starts_with("Benchmark ") && line.trim_end().ends_with(" Units");
    let mut found: Vec<Benchmark> = Vec::new();
    for line in output.lines().skip_while(|line| !is_head(line)) {
        let words = Vec::from_iter(line.split_whitespace());
        let Some(mode) = words.iter().rposition(|word| JMH_MODES.contains(word)).filter(|at| *at > 0) else { continue };
        // A single result has no count and no error.
        let ([score, unit] | [_, score, unit] | [_, score, _, _, unit]) = words[mode + 1..] else { continue };
        let Ok(score) = score.replace(',', ".").parse::<f64>() else { continue };
        if words[0].contains(':') {
            if let Some(last) = found.last_mut().filter(|_| words[0].ends_with("gc.alloc.rate.norm")) {
                // JMH divides its own few allocations among the operations, which leaves a fraction of a byte.
                last.bytes = Some(score.round());
            }
            continue;
        }
        let nanos = match unit.split_once('/') {
            Some(("ops", time)) => unit_nanos(time).map(|nanos| nanos / score),
            Some((time, "op")) => unit_nanos(time).map(|nanos| nanos * score),
            _ => None,
        };
        let name = Vec::from_iter(words[..mode].iter().copied().filter(|word| *word != "N/A")).join("/");
        found.extend(nanos.map(|nanos| Benchmark::new(&name, nanos)));
    }
    found
}

/// Reads the tables whose head is `Name (time in us)  Min  Max  Mean …`. Their rows stand between two rules.
fn pytest(output: &str) -> Vec<Benchmark> {
    let mut found = Vec::new();
    let mut lines = output.lines();
    while let Some(head) = lines.find_map(|line| line.strip_prefix(PYTEST_HEAD)) {
        let Some((unit, titles)) = head.split_once(')') else { continue };
        let titles = Vec::from_iter(titles.split_whitespace().filter(|word| !word.starts_with('(')));
        let column = PYTEST_COLUMNS.iter().find_map(|wanted| titles.iter().position(|title| title == wanted));
        let Some((unit, column)) = unit_nanos(unit).zip(column) else { continue };
        for row in lines.by_ref().skip(1).take_while(|line| !line.starts_with("--")) {
            found.extend(pytest_row(row, titles.len(), column, unit));
        }
    }
    found
}

/// A name can have spaces, so the columns count from the end. A value can have a ratio in parentheses after it.
fn pytest_row(row: &str, columns: usize, column: usize, unit_nanos: f64) -> Option<Benchmark> {
    let words = Vec::from_iter(row.split_whitespace());
    let mut values = words.iter().enumerate().rev().filter(|(_, word)| !word.starts_with('('));
    let (_, value) = values.clone().nth(columns - 1 - column)?;
    let (first, _) = values.nth(columns - 1)?;
    let nanos = value.replace(',', "").parse::<f64>().ok()? * unit_nanos;
    Some(Benchmark::new(&words[..first].join(" "), nanos))
}

/// Reads `parse  time: [1.1 µs 1.2 µs 1.3 µs]`, where a long name has its own line, and `test parse ... bench: 1,200 ns/iter`.
fn criterion(output: &str) -> Vec<Benchmark> {
    let mut found = Vec::new();
    let mut previous = "";
    for line in output.lines() {
        let result = criterion_line(line, previous).or_else(|| bencher_line(line));
        found.extend(result.map(|(name, nanos)| Benchmark::new(name.trim(), nanos)));
        previous = line;
    }
    found
}

fn criterion_line<'a>(line: &'a str, previous: &'a str) -> Option<(&'a str, f64)> {
    let (name, interval) = line.rsplit_once("time:   [")?;
    let [_, _, estimate, unit, _, _] = Vec::from_iter(interval.split_whitespace())[..] else { return None };
    let nanos = estimate.parse::<f64>().ok()? * unit_nanos(unit)?;
    Some((if name.trim().is_empty() { previous } else { name }, nanos))
}

fn bencher_line(line: &str) -> Option<(&str, f64)> {
    let (name, result) = line.strip_prefix("test ")?.split_once(" ... bench:")?;
    let (nanos, _) = result.split_once(" ns/iter")?;
    Some((name, nanos.trim().replace(',', "").parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn results(output: &str) -> Vec<String> {
        let text = |it: &Benchmark| format!("{} {:.1} {:?}", it.name, it.nanos, it.bytes);
        read(output).iter().map(text).collect()
    }

    #[test]
    fn go_has_repeats_prints_and_namesakes_in_other_packages() {
        let output = "goarch: amd64\npkg: shop/a\n\
            BenchmarkPrice-2   \t    1000\t      1200 ns/op\t      64 B/op\t       2 allocs/op\n\
            BenchmarkPrice-2   \t    1000\t      1400 ns/op\t      64 B/op\t       2 allocs/op\n\
            BenchmarkTax/n=1-2 \tloading\n     500\t         0.5 ns/op\n\
            pkg: shop/b\nBenchmarkPrice-2\n\
            BenchmarkPrice-2   \t    1000\t      7 ns/op\t  12.5 MB/s\nPASS\n";
        let expected = [
            "shop/a.BenchmarkPrice-2 1300.0 Some(64.0)",
            "BenchmarkTax/n=1-2 0.5 None",
            "shop/b.BenchmarkPrice-2 7.0 None",
        ];
        assert_eq!(results(output), expected);
    }

    #[test]
    fn the_throughput_of_jmh_becomes_a_time() {
        let output = "Iteration   1: 99.0 ns/op\n\n\
            Benchmark                       (size)    Mode  Cnt     Score    Error   Units\n\
            Shop.price                          10   thrpt    5  2000.000 ± 10.000   ops/s\n\
            Shop.price:·gc.alloc.rate.norm      10   thrpt    5    24.000 ±  0.001    B/op\n\
            Shop.tax                           N/A    avgt    2     1,500            us/op\n\
            Shop.tax:gc.alloc.rate.norm        N/A    avgt    2     0,002             B/op\n\
            Shop.ship                          N/A  sample  900     3.000 ?  0.100   ms/op\n\
            Shop.ship:p0.99                    N/A  sample          9.000            ms/op\n\
            Shop.once                          N/A      ss          2.000             s/op\n";
        let expected = [
            "Shop.price/10 500000.0 Some(24.0)",
            "Shop.tax 1500.0 Some(0.0)",
            "Shop.ship 3000000.0 None",
            "Shop.once 2000000000.0 None",
        ];
        assert_eq!(results(output), expected);
    }

    #[test]
    fn each_table_of_pytest_has_its_unit() {
        let output = "\
            Name (time in us)     Min               Mean              Outliers  OPS (Kops/s)       Rounds\n\
            ---------\n\
            test_small         1.6235 (1.0)       \x1b[32m2.5000 (1.0)\x1b[0m    56;375  461.9714 (1.0)    9091\n\
            test_large[a (b)]  3,024.9650 (>1000.0)  3,262.4000 (>1000.0)   2;4    0.5180 (0.00)     16\n\
            ---------\n\n\
            Name (time in ms)     Min    Mean\n\
            ---------\n\
            test_one          24.9660  30.250\n\
            ---------\n4 passed in 0.26 1\n";
        let expected = ["test_small 2500.0 None", "test_large[a (b)] 3262400.0 None", "test_one 30250000.0 None"];
        assert_eq!(results(output), expected);
    }

    #[test]
    fn the_change_that_criterion_prints_is_no_result() {
        let output = "fib 20                  time:   [26.0 µs 26.5 µs 27.0 µs]\n\
            a/name/that/is/too/long/for/its/column\n      time:   [990.0 ps 1.5 ns 1.6 ns]\n\
            change:\n      time:   [-1.2% +0.1% +1.0%] (p = 0.9 > 0.05)\n\
            test parse ... bench:       1,200 ns/iter (+/- 12)\n";
        let expected = ["fib 20 26500.0 None", "a/name/that/is/too/long/for/its/column 1.5 None", "parse 1200.0 None"];
        assert_eq!(results(output), expected);
    }

    #[test]
    fn a_build_or_a_run_of_tests_asks_for_no_benchmarks() {
        for command in [
            "go test -bench=.",
            "pytest --benchmark-only",
            "pytest --benchmark-disable-gc",
            "cargo +nightly -q bench x",
        ] {
            assert!(is_started_by(command), "{command}");
        }
        for command in ["go test", "pytest", "pytest --benchmark-disable", "cargo bench --no-run"] {
            assert!(!is_started_by(command), "{command}");
        }
    }

    #[test]
    fn other_harnesses_are_recognised_by_their_speeds() {
        for line in [
            "parse x 1,204 ops/sec ±0.61% (92 runs sampled)",
            "│ Task name │ Throughput avg (ops/s) │",
            "parse      12.40 µs/iter",
            "5000 loops, best of 5: 41.2 usec per loop",
            "parse     1.204k (± 1.2%) i/s",
            "Requests/sec:   7480.20",
            "events per second:  1204.61",
            "| Method |     Mean |   Error |  StdDev |",
            "Name           ips        average  deviation",
            "parse: Mean +- std dev: 41.2 us +- 0.3 us",
            "Benchmark      Time      CPU   Iterations",
        ] {
            assert_eq!(line_with_speed(&format!("start\n\x1b[1m{line}\nend")).as_deref(), Some(line));
        }
        for line in ["4 passed in 0.26s", "1000 iterations in 2 s", "12 MB/s", "src/ops/sum.py", "I/O: 3 ms"] {
            assert_eq!(line_with_speed(line), None);
        }
    }

    #[test]
    fn other_output_has_no_results() {
        for output in ["", "Benchmark 1: sleep\n", "BenchmarkA\t1\tNaN ns/op\n", "Name (time in us)\n--\nx\n", "\x1b["]
        {
            assert_eq!(read(output), [], "{output:?}");
        }
    }
}
