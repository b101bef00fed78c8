//! Tests hypotheses against the variation between instances, and counts the instances that have a change.
//!
//! Processes of equal code differ, and a new version always has new processes. So a hypothesis must pass two tests:
//!
//! - It is still significant with the variance that its stacks have between the instances.
//! - It exceeds what any function can differ in one process, as by another decision of a JIT compiler. That limit falls
//!   with the square root of the number of instances that have the change: one pod needs 1.5 % of its cost, and nine
//!   need 0.5 %.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_compare::{MIN_CAUSE, Side, Sides};

use super::hypothesis::Hypothesis;
use super::scatter::median_ratio;
use super::{Contrast, GROSS_RATIO};
use crate::function_shares::{FunctionKey, FunctionShares, Portion};
use crate::grid::Grid;
use crate::history::History;
use crate::reader::Reader;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, MAX_PART_OF_RISE, Share, variance_within};
use crate::suspect::Suspect;

/// Maximum number of the instances of a side that are read for the tests.
const MAX_INSTANCES: usize = 5;
/// Maximum number of instances that are read to count the affected ones. Beyond it, the number is an estimate.
const MAX_COUNTED_INSTANCES: usize = 40;
/// A change in one process must add more than this part to its cost. Its JIT compiler or its garbage collector can make
/// a function take 1 % more than in other processes of equal code, and a single new pod must not give a finding for
/// that.
const PROCESS_CHANGE: f64 = 0.015;
/// The change must also be this multiple of the largest difference between old processes. If they differ by 2 % of
/// their cost in some function, a single new pod needs 3 %. With [`MAX_DIFFERENCE`], it needs at most 3.75 %.
const DIFFERENCE_MARGIN: f64 = 1.5;
/// A larger difference comes from other work, such as the job of a leader, and must not hide a change of 4 % in a
/// canary.
const MAX_DIFFERENCE: f64 = 0.025;
/// Old processes are known to be alike only if each has this many samples. With 2,000, a function can have 0.5 % in one
/// and 1.5 % in another, and sampling still explains that.
const MIN_SAMPLES_IF_ALIKE: f64 = 15_000.0;
/// If most shares of an instance are off by this part, it has other work than the rest. A job that doubles the cost of
/// a leader halves them.
const MIN_OTHER_WORK: f64 = 0.05;

/// Some instances of a side.
struct Instances(Vec<Instance>);

struct Instance {
    shares: Arc<FunctionShares>,
    /// See [`usual_part`].
    usual_part: f64,
}

/// The largest difference of any function between the old processes.
#[derive(Debug, Clone, Copy, PartialEq)]
enum ProcessDifference {
    /// They have enough samples to show one, and have none.
    Absent,
    /// They show none, but have few samples.
    Unknown,
    /// The difference of the shares.
    Measured(f64),
}

/// Returns the suspects of the hypotheses that the instances of both sides confirm.
pub(super) async fn confirm<H: History>(
    reader: &mut Reader<'_, H>,
    grid: &Grid,
    contrast: &Contrast,
    mut hypotheses: Vec<Hypothesis>,
) -> Result<Vec<Suspect>, H::Error> {
    if hypotheses.is_empty() {
        return Ok(Vec::new());
    }
    let Contrast { windows, shares, .. } = contrast;
    let read = Sides::from(reader.instances([&windows.before.scope, &windows.after.scope], MAX_INSTANCES).await?);
    let instances = Sides::from_fn(|side| Instances::new(&shares[side], &read[side]));
    for hypothesis in &mut hypotheses {
        add_variance(hypothesis, contrast, &instances);
        estimate_shares(hypothesis, contrast, grid, &instances);
    }
    hypotheses.retain(Hypothesis::is_significant);

    add_up_by_caller(contrast, &mut hypotheses);
    let difference = ProcessDifference::between(&read.before);
    let count = windows.after.load.instances();
    hypotheses.retain(|hypothesis| exceeds_process_noise(hypothesis, difference, count));

    let mut suspects = one_for_each_function(hypotheses);
    if !suspects.is_empty() && count > MAX_INSTANCES as f64 {
        let [more] = reader.instances([&windows.after.scope], MAX_COUNTED_INSTANCES).await?;
        let more = Instances::new(&shares.after, &more);
        for suspect in &mut suspects {
            suspect.affected = affected_part(suspect, &more.shares_of(suspect.portion()));
        }
    }
    Ok(suspects)
}

/// Adds the variance between instances to the noise of a hypothesis, and counts the instances that have it.
///
/// New processes can differ more than old ones, so both sides count. But a change in only some instances would then
/// hide itself. So only the old ones count for a gross change, which processes of equal code never show.
fn add_variance(hypothesis: &mut Hypothesis, contrast: &Contrast, instances: &Sides<Instances>) {
    let suspect = &mut hypothesis.suspect;
    let groups = instances.as_ref().map(|side| side.shares_of(suspect.portion()));
    let of_function = suspect.shares.map(|estimate| estimate.share);
    let is_gross = of_function.after >= GROSS_RATIO * of_function.before || suspect.levels.before == 0.0;
    let of_old = variance_within([&groups.before]);
    let variance = if is_gross { of_old } else { of_old.max(variance_within([&groups.before, &groups.after])) };
    let counts = instance_counts(contrast);
    hypothesis.variance += variance * (1.0 / counts.before + 1.0 / counts.after);

    // Other causes lower the share of its function, so it can be gross without them.
    let is_gross_alone = hypothesis.shares.after.value >= GROSS_RATIO * hypothesis.shares.before.value;
    suspect.instance_variance = if is_gross || is_gross_alone { 0.0 } else { variance };
    suspect.affected = affected_part(suspect, &groups.after);
}

/// Sets the shares that a finding reports. Their errors include the variation between instances and over time.
fn estimate_shares(hypothesis: &mut Hypothesis, contrast: &Contrast, grid: &Grid, instances: &Sides<Instances>) {
    let function = Portion { keys: &hypothesis.function_keys, beside: &hypothesis.suspect.beside };
    let counts = instance_counts(contrast);
    // One time has half of the variance of a difference.
    let over_time = grid.variance(&grid.timeline(function), grid.step_ms as f64, None) / 2.0;
    for side in [Side::Left, Side::Right] {
        let between = variance_within([&instances[side].shares_of(function)]) / counts[side];
        hypothesis.suspect.shares[side] = contrast.shares[side].share(function).estimate(between + over_time);
    }
    hypothesis.suspect.shares.before.share += hypothesis.replaced;
}

fn instance_counts(contrast: &Contrast) -> Sides<f64> {
    contrast.windows.as_ref().map(|window| window.load.instances().max(1.0))
}

/// Causes below one small caller are one change of that caller. Three of 1 % each so pass a limit of 1.5 %.
fn add_up_by_caller(contrast: &Contrast, hypotheses: &mut [Hypothesis]) {
    let mut by_caller: BTreeMap<FunctionKey, Vec<&mut Suspect>> = BTreeMap::new();
    for Hypothesis { suspect, is_fallback, .. } in hypotheses {
        if !*is_fallback
            && suspect.is_certain
            && let Some(caller) = contrast.small_caller(suspect)
        {
            by_caller.entry(caller).or_default().push(suspect);
        }
    }
    for suspects in by_caller.into_values() {
        let sum: f64 = suspects.iter().map(|suspect| suspect.change).sum();
        for suspect in suspects {
            suspect.caller_change = suspect.caller_change.max(sum);
        }
    }
}

/// Returns whether a change is larger than processes of equal code can show. A measured difference between old
/// processes does not explain new code.
fn exceeds_process_noise(hypothesis: &Hypothesis, difference: ProcessDifference, instances: f64) -> bool {
    let Suspect { affected, part, caller_change, ref site, .. } = hypothesis.suspect;
    let is_old_code = site.new_share < part / 2.0;
    let noise_of_one = match difference {
        ProcessDifference::Absent => 0.0,
        ProcessDifference::Measured(size) if is_old_code => PROCESS_CHANGE.max(DIFFERENCE_MARGIN * size),
        ProcessDifference::Measured(_) | ProcessDifference::Unknown => PROCESS_CHANGE,
    };
    hypothesis.function_change.max(caller_change) / affected >= noise_of_one / (instances * affected).max(1.0).sqrt()
}

/// Joins the changes that lead to one own function. A fallback counts only if no other cause does, and then replaces a
/// cause that is not certain.
fn one_for_each_function(hypotheses: Vec<Hypothesis>) -> Vec<Suspect> {
    let mut suspects: Vec<Suspect> = Vec::new();
    let mut has_fallback = false;
    for Hypothesis { suspect, is_fallback, .. } in hypotheses {
        // Work of the runtime is an effect, so its cause may still be missing.
        let lacks_cause = suspects.iter().all(|other| other.is_of_runtime() && !suspect.is_of_runtime());
        if (is_fallback && !lacks_cause) || (has_fallback && !suspect.is_certain) {
            continue;
        }
        has_fallback |= is_fallback && !suspect.is_of_runtime();
        match suspects.iter_mut().find(|other| other.function == suspect.function) {
            Some(_) if is_fallback || !suspect.is_certain => {}
            Some(other) => {
                other.change += suspect.change;
                other.part += suspect.part;
            }
            None => suspects.push(suspect),
        }
    }
    suspects
}

/// Returns the part of some instances that has the change of a suspect. An instance lacks it if it is near the old
/// level, and below the changed instances beyond noise. The mean of all would be near the old level too if only a few
/// have changed.
fn affected_part(suspect: &Suspect, instances: &[Share]) -> f64 {
    let changed = instances.iter().filter(|share| suspect.progress(share.value) >= MAX_PART_OF_RISE);
    let new = Share::pooled(changed.copied());
    let old = suspect.levels.before;
    let near_old = instances.iter().filter(|share| share.value - old < MAX_PART_OF_RISE * (new.value - old));
    let below_new = near_old.filter(|share| new.score(**share, suspect.instance_variance) < -LIKELY_SCORE);
    // If none of them has changed, one that was not read has.
    let unaffected = if new.samples > 0.0 { below_new.count() } else { instances.len() };
    1.0 - unaffected as f64 / instances.len().max(unaffected + 1) as f64
}

impl Instances {
    fn new(side: &FunctionShares, instances: &[Arc<FunctionShares>]) -> Instances {
        let all = instances.iter().map(|it| Instance { shares: it.clone(), usual_part: usual_part(side, it) });
        Instances(all.collect())
    }

    /// Returns the share that some keys have of the usual work of each instance.
    fn shares_of(&self, portion: Portion<'_>) -> Vec<Share> {
        self.0.iter().map(|instance| instance.shares.share(portion).of_part(instance.usual_part)).collect()
    }
}

/// Returns how much of an instance is the usual work of its side. Work that only some instances have, such as the job
/// of a leader, lowers the shares of all other functions there.
fn usual_part(side: &FunctionShares, instance: &FunctionShares) -> f64 {
    median_ratio(side, instance).filter(|part| part.ln().abs() >= MIN_OTHER_WORK).unwrap_or(1.0)
}

impl ProcessDifference {
    fn between(instances: &[Arc<FunctionShares>]) -> ProcessDifference {
        let large =
            instances.iter().flat_map(|instance| instance.iter()).filter(|(_, share)| *share >= MIN_CAUSE / 2.0);
        let largest = large.map(|(key, _)| gross_difference(key, instances)).fold(0.0, f64::max);
        if largest > 0.0 {
            ProcessDifference::Measured(largest.min(MAX_DIFFERENCE))
        } else if instances.iter().all(|instance| instance.samples >= MIN_SAMPLES_IF_ALIKE) {
            ProcessDifference::Absent
        } else {
            ProcessDifference::Unknown
        }
    }
}

/// Returns the range of a share over some instances if it is gross and beyond sampling, and otherwise 0.
fn gross_difference(key: FunctionKey, instances: &[Arc<FunctionShares>]) -> f64 {
    let shares = instances.iter().map(|instance| instance.share(&[key]));
    let by_value = |a: &Share, b: &Share| a.value.total_cmp(&b.value);
    let low = shares.clone().min_by(by_value).unwrap_or_default();
    let high = shares.max_by(by_value).unwrap_or_default();
    let is_gross = high.value >= GROSS_RATIO * low.value && low.score(high, 0.0) >= CERTAIN_SCORE;
    if is_gross { high.value - low.value } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;
    use crate::contrast::hypothesis::tests::grown;

    /// Returns the difference between two processes that have some samples each, and these thousandths of them in one
    /// function.
    fn difference(samples: i64, thousandths: [i64; 2]) -> ProcessDifference {
        ProcessDifference::between(&thousandths.map(|part| {
            let mut merger = TreeMerger::default();
            merger.add_child(0, "f", samples * part / 1_000);
            merger.add_child(0, "rest", samples - samples * part / 1_000);
            Arc::new(FunctionShares::without(&merger.finish(), &[], 1.0))
        }))
    }

    fn passes(change: f64, difference: ProcessDifference, instances: f64) -> bool {
        exceeds_process_noise(&grown(change, 1.0), difference, instances)
    }

    #[test]
    fn one_percent_is_a_change_in_nine_pods_and_not_in_one() {
        assert_eq!([1.0, 9.0].map(|pods| passes(0.01, ProcessDifference::Unknown, pods)), [false, true]);
    }

    #[test]
    fn a_single_pod_must_exceed_the_difference_between_old_ones_by_half() {
        let two_percent = difference(100_000, [10, 30]);
        assert_eq!([0.028, 0.032].map(|change| passes(change, two_percent, 1.0)), [false, true]);
    }

    #[test]
    fn the_job_of_a_leader_hides_no_change_of_four_percent() {
        assert!(passes(0.04, difference(100_000, [0, 500]), 1.0));
    }

    #[test]
    fn the_job_of_a_leader_is_other_work_from_a_twentieth_of_its_cost() {
        let instance = |job: i64| {
            let mut merger = TreeMerger::default();
            for (name, samples) in [("a", 1_000), ("b", 2_000), ("c", 3_000), ("d", 4_000), ("job", job)] {
                merger.add_child(0, name, samples);
            }
            FunctionShares::without(&merger.finish(), &[], 1.0)
        };
        let percent = |job| (100.0 * usual_part(&instance(0), &instance(job))).round();
        assert_eq!([400, 600, 10_000].map(percent), [100.0, 94.0, 50.0]);
    }

    #[test]
    fn processes_with_few_samples_are_not_known_to_be_alike() {
        assert_eq!(difference(2_000, [5, 15]), ProcessDifference::Unknown);
        assert_eq!(difference(20_000, [10, 10]), ProcessDifference::Absent);
    }
}
