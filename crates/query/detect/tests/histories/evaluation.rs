//! Measures the detection on random histories of two days. `tests/bench/README.md` has the results.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::Ordering;

use flamestore_detect::{Finding, Sufficiency};

use crate::generator::{DAY, HOUR, Plan};
use crate::service::{MINUTE_MS, Service, ms};

/// The additional CPU of the regressions. 0 stands for a history with harmless events only.
const SIZES: [f64; 4] = [0.0, 0.01, 0.03, 0.1];

struct Truth {
    function: String,
    version: Option<String>,
    minute: usize,
}

impl Truth {
    /// The package of the function may have been renamed.
    fn is(&self, found: &Finding) -> bool {
        found.function.trim_start_matches("moved/") == self.function
            && found.version == self.version
            && self.is_at(found)
    }

    fn is_at(&self, found: &Finding) -> bool {
        (found.since_ms - ms(self.minute)).abs() <= 30 * MINUTE_MS
    }
}

/// For memory, the size is the growth in an hour.
fn history(seed: u64, size: f64, is_level: bool) -> (Service, Option<Truth>) {
    let mut plan = Plan::new(seed);
    let has_deploy = size > 0.0 && plan.random.unit() < 0.6;
    let has_labels = [has_deploy || plan.random.unit() < 0.8, plan.random.unit() < 0.9];
    let starts = plan.add_deploys(usize::from(has_deploy));
    plan.add_harmless_events();
    let truth = (size > 0.0).then(|| {
        let (function, way) = (plan.random.pick(&plan.original.distinct), plan.random.below(5));
        plan.fixed.push(function);
        let last_hours = if is_level { 6 } else { 2 };
        let build = 1 + plan.random.below(starts.len().max(1));
        let is_rolled_back = plan.rollouts.iter().skip_while(|r| r.build != build).any(|r| r.build < build);
        let minute = if has_deploy { starts[build - 1] } else { plan.within(3 * HOUR..2 * DAY - last_hours * HOUR) };
        // The time of a regression within a gap cannot be known.
        plan.gaps.retain(|gap| gap.end + 10 < minute || gap.start > minute + 30);
        let (function, work) = plan.add_work(function, way, size);
        if is_level {
            work.by_age = Some(|hours| hours);
        }
        if has_deploy {
            work.builds = build..if is_rolled_back { build + 1 } else { usize::MAX };
        } else {
            work.times[0].start = minute;
        }
        Truth { function, version: has_deploy.then(|| format!("1.{build}")), minute }
    });
    let [has_versions, has_pods] = has_labels;
    // A leak in a library would be named by its own caller.
    let own_function = if is_level { truth.as_ref().map(|truth| truth.function.clone()) } else { None };
    (Service { is_level, own_function, has_versions, has_pods, ..plan.finish() }, truth)
}

#[derive(Debug, Default, Clone, Copy)]
struct Counts {
    histories: usize,
    right: usize,
    /// The regressions with a finding that has only the right time or function.
    misnamed: usize,
    /// All further findings.
    wrong: usize,
    trees: usize,
}

/// Returns the counts for each size.
fn evaluate(seeds: Range<u64>, is_level: bool) -> [Counts; SIZES.len()] {
    let mut counts: BTreeMap<(usize, bool), Counts> = BTreeMap::new();
    let mut by_size = [Counts::default(); SIZES.len()];
    for seed in seeds {
        let size = seed as usize % SIZES.len();
        let (service, truth) = history(seed, SIZES[size], is_level);
        let found = service.detect(0..2 * DAY).regressions;
        let right = usize::from(truth.as_ref().is_some_and(|truth| found.iter().any(|found| truth.is(found))));
        let is_near = |truth: &Truth| found.iter().any(|f| truth.is_at(f) || f.function.ends_with(&truth.function));
        let misnamed = usize::from(right == 0 && truth.as_ref().is_some_and(is_near));
        let wrong = found.len() - right - misnamed;
        if wrong + misnamed > 0 || (right == 0 && SIZES[size] > 0.01) {
            let truth = truth.as_ref().map(|truth| (&truth.function, &truth.version, truth.minute));
            let brief = |f: &Finding| {
                let minutes = [Some(f.since_ms), f.ended_ms].map(|time| time.map(|time| (time - ms(0)) / MINUTE_MS));
                format!("{} {:?} {minutes:?} {:.3}+{:.3}", f.function, f.version, f.shares.before.share, f.change)
            };
            println!(
                "seed {seed}, {}: {truth:?}, found {:?}",
                SIZES[size],
                found.iter().map(brief).collect::<Vec<_>>()
            );
        }
        let has_deploy = truth.is_some_and(|truth| truth.version.is_some());
        for counts in [counts.entry((size, has_deploy)).or_default(), &mut by_size[size]] {
            counts.histories += 1;
            counts.right += right;
            counts.misnamed += misnamed;
            counts.wrong += wrong;
            counts.trees += service.trees_read.load(Ordering::Relaxed);
        }
    }
    for ((size, has_deploy), counts) in counts {
        println!("{} {}: {counts:?}", SIZES[size], if has_deploy { "deploy" } else { "no deploy" });
    }
    by_size
}

#[test]
#[ignore = "long: examines many random histories"]
fn regressions_in_random_histories_are_found_and_harmless_events_are_not() {
    let [harmless, small, medium, large] = evaluate(0..12, false);
    assert_eq!([harmless, small, medium, large].map(|counts| counts.wrong), [0; 4]);
    assert!(small.right >= 1 && medium.right + large.right == 6);
    assert!(large.trees / large.histories <= 200);
}

#[test]
#[ignore = "long: examines many random histories"]
fn harmless_restarts_are_no_regressions_and_drift_is_no_young_change() {
    for seed in seeds_or(500_000..500_008) {
        let mut plan = Plan::new(seed);
        let starts = plan.add_deploys(3);
        let service = Service { has_versions: false, ..plan.finish() };
        assert_eq!(service.detect(0..2 * DAY).regressions, [], "{seed}");
        // No rollout runs at these times.
        for start in &starts[starts.len() - 3..] {
            assert_eq!(service.detect(start - HOUR..*start).young, [], "{seed}, before minute {start}");
        }
    }
}

#[test]
#[ignore = "long: examines many random histories"]
fn spikes_jobs_and_scaling_seldom_keep_a_gate_waiting() {
    let mut asked = 0;
    let mut waiting = 0;
    for seed in seeds_or(600_000..600_010) {
        let mut plan = Plan::new(seed);
        plan.add_harmless_events();
        let service = plan.finish();
        for minute in (DAY + 2 * HOUR..2 * DAY).step_by(131) {
            let detection = service.detect(minute - HOUR..minute);
            let young_change: f64 = detection.young.iter().map(|step| step.change).sum();
            asked += 1;
            waiting += usize::from(young_change >= 0.05 || detection.sufficiency == Sufficiency::YoungDeploy);
        }
    }
    println!("{waiting} of {asked} gates wait");
    assert!(waiting * 30 <= asked, "{waiting} of {asked}");
}

#[test]
fn a_renamed_package_hides_no_step_at_another_time() {
    // Four hours after the step of this history, a deploy gives more than 40 functions new names.
    let [.., large] = evaluate(100_019..100_020, false);
    assert_eq!((large.right, large.wrong), (1, 0));
}

/// Returns the range of seeds in `DETECT_SEEDS`, if that is set.
pub(crate) fn seeds_or(usual: Range<u64>) -> Range<u64> {
    let Ok(seeds) = std::env::var("DETECT_SEEDS") else { return usual };
    let (first, end) = seeds.split_once("..").expect("DETECT_SEEDS must be a range such as 0..200");
    first.parse().unwrap()..end.parse().unwrap()
}

/// Counts that the detection has reached with the usual seeds. Raise them when it improves.
#[derive(Debug)]
struct Reached {
    histories: usize,
    right: usize,
    wrong: usize,
}

/// Compares the sum of some counts. Other seeds than the usual ones must reach the same shares.
#[track_caller]
fn assert_no_decline(counts: &[Counts], reached: Reached) {
    let histories: usize = counts.iter().map(|counts| counts.histories).sum();
    let right: usize = counts.iter().map(|counts| counts.right).sum();
    let wrong: usize = counts.iter().map(|counts| counts.wrong).sum();
    assert!(right * reached.histories >= reached.right * histories, "{right} of {histories} are right: {reached:?}");
    assert!(wrong * reached.histories <= reached.wrong * histories, "{wrong} wrong ones in {histories}: {reached:?}");
}

#[test]
#[ignore = "long: takes minutes"]
fn large_evaluation_of_cpu() {
    let [harmless, small, medium, large] = evaluate(seeds_or(300_000..300_400), false);
    assert_no_decline(&[harmless], Reached { histories: 100, right: 0, wrong: 0 });
    assert_no_decline(&[small], Reached { histories: 100, right: 86, wrong: 0 });
    assert_no_decline(&[medium], Reached { histories: 100, right: 93, wrong: 2 });
    assert_no_decline(&[large], Reached { histories: 100, right: 90, wrong: 2 });
}

#[test]
#[ignore = "long: takes minutes"]
fn large_evaluation_of_memory() {
    let [harmless, leaks @ ..] = evaluate(seeds_or(0..60), true);
    assert_no_decline(&[harmless], Reached { histories: 15, right: 0, wrong: 0 });
    assert_no_decline(&leaks, Reached { histories: 45, right: 35, wrong: 2 });
}
