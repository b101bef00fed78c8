//! Tests hypotheses against the variation between instances, and counts the instances that have a change.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_compare::{MIN_CAUSE, Side, Sides};

use super::hypothesis::Hypothesis;
use super::scatter::common_shares;
use super::{Contrast, GROSS_RATIO};
use crate::function_shares::{FunctionShares, Key};
use crate::grid::Grid;
use crate::history::History;
use crate::reader::Reader;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, MAX_PART_OF_RISE, MIN_DIFFERENCES, Share, variance_within};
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
/// their cost in some function, a single new pod needs 3 %. With [`MAX_JUMP`], it needs at most 3.75 %.
const JUMP_MARGIN: f64 = 1.5;
/// An instance with fewer samples does not show small differences.
const SAMPLES_FOR_JUMPS: f64 = 15_000.0;
/// A larger difference comes from other work, such as that of a leader.
const MAX_JUMP: f64 = 0.025;
/// If most shares of an instance are off by this part, it has other work than the rest.
const MIN_OTHER_WORK: f64 = 0.05;

/// Some instances of a side, each with its [`usual_part`].
struct Instances(Vec<(Arc<FunctionShares>, f64)>);

impl Instances {
    fn new(side: &FunctionShares, instances: Vec<Arc<FunctionShares>>) -> Instances {
        Instances(instances.iter().map(|instance| (instance.clone(), usual_part(side, instance))).collect())
    }

    /// Returns the share that some keys have of the usual work of each instance.
    fn shares_of(&self, keys: &[Key]) -> Vec<Share> {
        self.0.iter().map(|(instance, part)| instance.share(keys).of_part(*part)).collect()
    }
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
    let [before, after] = reader.instances([&windows.before.scope, &windows.after.scope], MAX_INSTANCES).await?;
    let jump = largest_jump(&before);
    let instances =
        Sides { before: Instances::new(&shares.before, before), after: Instances::new(&shares.after, after) };
    for hypothesis in &mut hypotheses {
        add_variation(hypothesis, contrast, grid, &instances);
    }
    hypotheses.retain(Hypothesis::stands);
    add_up_by_caller(contrast, &mut hypotheses);
    let count = windows.after.load.instances();
    hypotheses.retain(|hypothesis| exceeds_processes(hypothesis, jump, count));
    let mut suspects = one_for_each_function(hypotheses);
    if !suspects.is_empty() && count > MAX_INSTANCES as f64 {
        let [more] = reader.instances([&windows.after.scope], MAX_COUNTED_INSTANCES).await?;
        let more = Instances::new(&shares.after, more);
        for suspect in &mut suspects {
            suspect.affected = affected_part(suspect, &more.shares_of(&suspect.keys));
        }
    }
    Ok(suspects)
}

/// Adds the variation between instances to the noise of a hypothesis, and to the errors of its shares.
fn add_variation(hypothesis: &mut Hypothesis, contrast: &Contrast, grid: &Grid, instances: &Sides<Instances>) {
    let suspect = &mut hypothesis.suspect;
    let groups = instances.as_ref().map(|side| side.shares_of(&suspect.keys));
    // New processes can differ more than old ones. But a change in some instances would hide itself, so their variation
    // does not count for a change that processes of equal code never show.
    let of_whole = suspect.shares.map(|estimate| estimate.share);
    let is_gross = of_whole.after >= GROSS_RATIO * of_whole.before || suspect.levels.before == 0.0;
    let of_old = variance_within([&groups.before]);
    let variance = if is_gross { of_old } else { of_old.max(variance_within([&groups.before, &groups.after])) };
    let counts = contrast.windows.as_ref().map(|window| window.load.instances().max(1.0));
    hypothesis.variance += variance * (1.0 / counts.before + 1.0 / counts.after);

    let over_time = grid.variance(&grid.timeline(&hypothesis.function), grid.step_ms as f64, None) / 2.0;
    for side in [Side::Left, Side::Right] {
        let between = variance_within([&instances[side].shares_of(&hypothesis.function)]) / counts[side];
        suspect.shares[side] = contrast.shares[side].share(&hypothesis.function).estimate(between + over_time);
    }
    suspect.shares.before.share += hypothesis.replaced;
    // Other causes lower its share, so that is no measure of a gross change.
    let is_gross = is_gross || hypothesis.shares.after.value >= GROSS_RATIO * hypothesis.shares.before.value;
    suspect.instance_variance = if is_gross { 0.0 } else { variance };
    suspect.affected = affected_part(suspect, &groups.after);
}

/// Causes below one small caller are one change of that caller.
fn add_up_by_caller(contrast: &Contrast, hypotheses: &mut [Hypothesis]) {
    let mut by_caller: BTreeMap<Key, Vec<&mut Suspect>> = BTreeMap::new();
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

/// A single process can have a function that takes more than in others, by its JIT compiler or its garbage collector.
/// `jump` is the largest such difference between the old ones, if they have shown that. It does not explain new code.
fn exceeds_processes(hypothesis: &Hypothesis, jump: Option<f64>, instances: f64) -> bool {
    let Suspect { affected, part, caller_change, ref site, .. } = hypothesis.suspect;
    let of_one = match jump {
        Some(0.0) => 0.0,
        Some(jump) if site.new_share < part / 2.0 => PROCESS_CHANGE.max(JUMP_MARGIN * jump),
        _ => PROCESS_CHANGE,
    };
    hypothesis.extent.max(caller_change) / affected >= of_one / (instances * affected).max(1.0).sqrt()
}

/// Joins the changes that lead to one own function. A fallback counts only if no other cause does, and then replaces a cause
/// that is not certain.
fn one_for_each_function(hypotheses: Vec<Hypothesis>) -> Vec<Suspect> {
    let mut suspects: Vec<Suspect> = Vec::new();
    let mut has_fallback = false;
    for Hypothesis { suspect, is_fallback, .. } in hypotheses {
        // Work of the runtime is an effect, so its cause may still be missing.
        let is_effect = |other: &Suspect| other.is_of_runtime() && !suspect.is_of_runtime();
        if (is_fallback && !suspects.iter().all(is_effect)) || (has_fallback && !suspect.is_certain) {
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

/// Returns the part of some instances that has the change of a suspect.
///
/// The new level is that of the changed instances alone. The mean of all is near the old level if only a few have changed.
fn affected_part(suspect: &Suspect, instances: &[Share]) -> f64 {
    let changed = instances.iter().filter(|share| suspect.progress(share.value) >= MAX_PART_OF_RISE);
    let new = Share::pooled(changed.copied());
    let old = suspect.levels.before;
    let is_unaffected = |share: &&Share| {
        share.value - old < MAX_PART_OF_RISE * (new.value - old)
            && new.score(**share, suspect.instance_variance) < -LIKELY_SCORE
    };
    // If none of them has changed, one that was not read has.
    let unaffected = if new.samples > 0.0 { instances.iter().filter(is_unaffected).count() } else { instances.len() };
    1.0 - unaffected as f64 / instances.len().max(unaffected + 1) as f64
}

/// Returns how much of an instance is the usual work of its side. Work that only some instances have, such as the job of a
/// leader, lowers the shares of all other functions there.
fn usual_part(side: &FunctionShares, instance: &FunctionShares) -> f64 {
    let mut pairs = common_shares(side, instance, Key::is_self_value);
    let ratio = |[usual, share]: &[Share; 2]| share.value / usual.value;
    pairs.sort_by(|a, b| ratio(a).total_cmp(&ratio(b)));
    // The median by cost, because a single handler can have most of the functions.
    let mut remaining = pairs.iter().map(|[usual, _]| usual.value).sum::<f64>() / 2.0;
    let median = pairs.iter().find(|[usual, _]| {
        remaining -= usual.value;
        remaining <= 0.0
    });
    match median.map(ratio) {
        Some(part) if pairs.len() >= MIN_DIFFERENCES && part.ln().abs() >= MIN_OTHER_WORK => part,
        _ => 1.0,
    }
}

/// Returns the largest difference of a share between two instances that is gross, and beyond sampling. Returns `None` if
/// there is none, but too few samples to be sure.
fn largest_jump(instances: &[Arc<FunctionShares>]) -> Option<f64> {
    let large = instances.iter().flat_map(|instance| instance.shares()).filter(|(_, share)| *share >= MIN_CAUSE / 2.0);
    let largest = large.map(|(key, _)| jump_of(key, instances)).fold(0.0, f64::max).min(MAX_JUMP);
    (largest > 0.0 || instances.iter().all(|instance| instance.samples >= SAMPLES_FOR_JUMPS)).then_some(largest)
}

fn jump_of(key: Key, instances: &[Arc<FunctionShares>]) -> f64 {
    let shares = instances.iter().map(|instance| instance.share(&[key]));
    let by_value = |a: &Share, b: &Share| a.value.total_cmp(&b.value);
    let low = shares.clone().min_by(by_value).unwrap_or_default();
    let high = shares.max_by(by_value).unwrap_or_default();
    let is_jump = high.value >= GROSS_RATIO * low.value && low.score(high, 0.0) >= CERTAIN_SCORE;
    if is_jump { high.value - low.value } else { 0.0 }
}
