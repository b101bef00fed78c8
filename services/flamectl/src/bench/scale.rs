//! Scales the profiles of both sides, so that they differ as the timed runs did.
//!
//! The few profiled runs are noisier than the timed ones, and a harness gives each benchmark the same time however slow it is.
//! So the profiles give only the shares of functions. The side that is too large shrinks, so that no sample counts twice.

use std::collections::BTreeMap;

use flamestore_pprof::Profile;

use super::timings::{Row, Timings};

/// The benchmarks of one function, such as those of `BenchmarkParse/small` and `BenchmarkParse/large`.
#[derive(Default)]
struct Group {
    ratios: Vec<f64>,
    /// The indexes of its samples on each side.
    samples: [Vec<usize>; 2],
}

/// The profiles must have one sample type. Of a harness, only the stacks of its benchmarks stay, if their frames are known.
pub(super) fn to_measured(profiles: &mut [Profile; 2], timings: &Timings) {
    let groups = by_function(profiles, &timings.benchmarks).unwrap_or_else(|| {
        let samples = profiles.each_ref().map(|profile| (0..profile.values.len()).collect());
        vec![Group { ratios: timings.of_profiles().iter().map(ratio).collect(), samples }]
    });
    let mut scaled = profiles.each_ref().map(|profile| vec![0; profile.values.len()]);
    for Group { ratios, samples } in groups {
        let [before, after] = [0, 1].map(|side| samples[side].iter().map(|at| profiles[side].values[*at]).sum::<i64>());
        let measured = ratios.iter().sum::<f64>() / ratios.len() as f64;
        let excess = after.max(1) as f64 / before.max(1) as f64 / measured;
        for (side, factor) in [excess.min(1.0), excess.recip().min(1.0)].into_iter().enumerate() {
            for &at in &samples[side] {
                scaled[side][at] = (profiles[side].values[at] as f64 * factor).round() as i64;
            }
        }
    }
    profiles.iter_mut().zip(scaled).for_each(|(profile, values)| profile.values = values);
}

fn ratio(row: &Row) -> f64 {
    1.0 + row.pairs.change()
}

/// Returns `None` unless each benchmark has samples on both sides. Those of criterion, for example, are closures without names.
fn by_function(profiles: &[Profile; 2], benchmarks: &[Row]) -> Option<Vec<Group>> {
    let mut groups: BTreeMap<[&str; 2], Group> = BTreeMap::new();
    for row in benchmarks {
        groups.entry(row.names.each_ref().map(|name| function_of(name))).or_default().ratios.push(ratio(row));
    }
    let (functions, mut groups): (Vec<[&str; 2]>, Vec<Group>) = groups.into_iter().unzip();
    for (side, profile) in profiles.iter().enumerate() {
        let group_of = |name: &str| functions.iter().position(|it| words(name).any(|word| word == it[side]));
        let of_functions = Vec::from_iter(profile.functions.iter().map(|it| group_of(profile.str(it.name))));
        for (at, sample) in profile.samples.iter().enumerate() {
            let locations = profile.locations_of(sample).iter().filter_map(|at| profile.locations.get(*at as usize));
            let lines = locations.flat_map(|it| &profile.lines[it.first_line as usize..it.end_line as usize]);
            // One benchmark can call the function of another, so the outermost frame decides.
            if let Some(group) = lines.rev().find_map(|line| *of_functions.get(line.function as usize)?) {
                groups[group].samples[side].push(at);
            }
        }
    }
    let has_samples = |group: &Group| group.samples.iter().all(|samples| !samples.is_empty());
    (!groups.is_empty() && groups.iter().all(has_samples)).then_some(groups)
}

/// Returns `BenchmarkParse` of `BenchmarkParse/n=1-8`, and `parse` of `Shop.parse/10`.
fn function_of(benchmark: &str) -> &str {
    let of_go = words(benchmark).find(|word| word.starts_with("Benchmark") && !benchmark.contains(&format!("{word}.")));
    let without_parameters = benchmark.split(['/', '[']).next().unwrap_or_default();
    of_go.or_else(|| words(without_parameters).next_back()).unwrap_or_default()
}

fn words(name: &str) -> impl DoubleEndedIterator<Item = &str> {
    name.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::encode::PprofWriter;

    use super::*;
    use crate::bench::timings::Commands;
    use crate::bench::timings::tests::run_of;

    /// Both sides have 1,000 in each stack, as after a fixed time. The first benchmark has become four times as slow.
    fn scaled(benchmarks: [&str; 2]) -> [Vec<i64>; 2] {
        let mut out = PprofWriter::new();
        out.sample_type("cpu", "nanoseconds");
        for root in ["shop.BenchmarkPrice.func1", "shop.BenchmarkPriceList", "runtime.gcBgMarkWorker"] {
            let stack = [out.frame("shop.work"), out.frame(root)];
            out.sample(&stack, &[1000], &[]);
        }
        let profile = flamestore_pprof::decode(&out.finish(), 0).unwrap();
        let mut profiles = [profile.clone(), profile];
        let runs = [1.0, 4.0].map(|nanos| run_of(&[(benchmarks[0], nanos), (benchmarks[1], 1.0)]));
        to_measured(&mut profiles, &Timings::new(runs, Commands::Equal).unwrap());
        profiles.map(|profile| profile.values)
    }

    #[test]
    fn each_benchmark_gets_its_measured_change() {
        assert_eq!(scaled(["BenchmarkPrice/n=1-8", "BenchmarkPriceList-8"]), [[250, 1000, 0], [1000, 1000, 0]]);
    }

    #[test]
    fn benchmarks_without_frames_get_their_mean_change() {
        assert_eq!(scaled(["fib 20", "fib 30"]), [[400; 3], [1000; 3]]);
    }

    #[test]
    fn the_name_of_a_benchmark_has_its_function() {
        let names = ["shop/a.BenchmarkTax-2", "c.s.BenchmarkShop.parse/10", "test_parse[a.b]"];
        assert_eq!(names.map(function_of), ["BenchmarkTax", "parse", "test_parse"]);
    }
}
