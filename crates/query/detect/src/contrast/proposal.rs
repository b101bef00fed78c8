//! Makes hypotheses of the causes of a comparison, and tests them against sampling, the variation over time and the
//! scatter.
//!
//! | source | example | it counts |
//! |---|---|---|
//! | a cause, or the new stacks of one | `parse` calls a new `validate` | always |
//! | a grown function | all callees of `render` are a little slower | as a fallback, if no cause does |
//! | a rewritten function | `load` calls several new helpers instead of the old ones | as a fallback |
//! | the rest of a fallback | one callee of `render` is a cause, and all others are a little slower too | beside the causes, if it has a quarter of the growth |
//! | the largest other place | an upgrade has changed so much that nothing exceeds the scatter | as a notice |

use std::collections::BTreeSet;

use flamestore_compare::{CauseStacks, Explanation, MAX_CALLER_SHARE, MIN_CAUSE, Sides, StackSet, may_be_missed};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::RuntimeWork;

use super::hypothesis::{Hypothesis, SMALL_CHANGE};
use super::{CLEARLY_MORE, Contrast, GROSS_RATIO, LOWER_LOAD, MAX_CAUSES};
use crate::cause_site::{Site, callers_of_new_code};
use crate::effects::{is_of_runtime, runtime_share};
use crate::function_shares::{FunctionKey, FunctionShares, Portion};
use crate::grid::Grid;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, Share};
use crate::suspect::Suspect;

/// Below this part of its former cost, an instance mostly has work that does not depend on load. In a canary with a
/// tenth of the load, a fixed job that needs 30 % more on a slower machine must be no finding.
const MUCH_LOWER_COST: f64 = 0.5;
/// An earlier load counts as equally low up to this factor. If a function keeps its cost in a version with 60 % of the load, a
/// night at 62 % in which it shrank with the load proves it slower. A night at 65 % does not.
const SAME_LOAD: f64 = 1.05;
/// A place beside the causes must have this part of an increase, beyond what the load explains. If an instance goes from 1
/// to 1.4 cores, it needs 0.1 cores.
const MIN_PART_OF_INCREASE: f64 = 0.25;
/// Maximum number of grown functions, and of rewritten ones, that are tested.
const MAX_FALLBACKS: usize = 3;

/// The causes that a comparison proposes, with the data that judges them.
pub(super) struct Proposal<'a> {
    pub(super) contrast: &'a Contrast,
    pub(super) grid: &'a Grid,
    pub(super) trees: Sides<&'a Tree>,
    /// By node of the trees: whether its stacks are work of the runtime.
    pub(super) is_runtime: &'a Sides<Vec<bool>>,
    /// The same for the work of a profiler.
    pub(super) is_profiling: Sides<Vec<bool>>,
    pub(super) explanation: Explanation,
}

impl Proposal<'_> {
    /// Returns the significant hypotheses of all five sources.
    pub(super) fn hypotheses(&self) -> Vec<Hypothesis> {
        let mut kept: Vec<Hypothesis> = Vec::new();
        let mut counted = BTreeSet::new();
        for mut hypothesis in self.of_causes().chain(self.of_grown_functions()).chain(self.of_rewritten_functions()) {
            if !hypothesis.is_fallback {
                self.measure_beside_larger_causes(&mut hypothesis, &kept);
            }
            let Some(hypothesis) = self.if_certain(hypothesis) else { continue };
            match kept.iter_mut().find(|other| !hypothesis.is_fallback && self.are_nested(&hypothesis, other)) {
                // The new part of a cause has its name, and is in its change already.
                Some(larger) if counted.insert(hypothesis.names.after.clone()) => self.add_nested(larger, &hypothesis),
                Some(_) => {}
                None => {
                    counted.insert(hypothesis.names.after.clone());
                    kept.push(hypothesis);
                }
            }
        }
        kept.extend(self.rest_of_fallback(&kept));
        kept.extend(self.largest_other_place(&kept));
        kept
    }

    /// Adds the change of a smaller cause to that of a function that contains it, as far as the whole function has grown.
    fn add_nested(&self, outer: &mut Hypothesis, inner: &Hypothesis) {
        let of_function = self.change_of(&outer.function_keys) - outer.replaced;
        let change = of_function.min(outer.suspect.change + inner.suspect.change);
        if change > outer.suspect.change && self.lies_within(inner, outer) {
            outer.suspect.part *= change / outer.suspect.change;
            outer.suspect.change = change;
            outer.function_change = outer.function_change.max(change);
        }
    }

    /// Returns a hypothesis whose share has risen beyond the variation over time and the scatter.
    fn if_certain(&self, mut hypothesis: Hypothesis) -> Option<Hypothesis> {
        hypothesis.variance = self.variance_over_time(hypothesis.suspect.portion());
        // The scatter costs more to compute.
        if hypothesis.suspect.rise() <= 0.0 || !hypothesis.is_significant() {
            return None;
        }
        hypothesis.variance += self.scatter_beside(&hypothesis.suspect.keys);
        if !hypothesis.is_significant() {
            return None;
        }
        hypothesis.suspect.has_runtime_stacks = self.has_runtime_stacks(&hypothesis.suspect);
        Some(hypothesis)
    }

    /// Takes larger causes out of the shares of a hypothesis, if they hide more than half of its rise. All later tests follow
    /// that rise over time and in single instances.
    fn measure_beside_larger_causes(&self, hypothesis: &mut Hypothesis, larger: &[Hypothesis]) {
        let min_rise = (hypothesis.shares.after.value - hypothesis.shares.before.value) / 2.0;
        let suspect = &mut hypothesis.suspect;
        let beside = distinct(larger.iter().flat_map(|cause| &cause.function_keys).copied());
        let portion = Portion { keys: &suspect.keys, beside: &beside };
        if suspect.rise() < min_rise && self.contrast.rise(portion) >= min_rise {
            let of_function = self.contrast.shares_of(Portion { keys: &hypothesis.function_keys, ..portion });
            suspect.levels = self.contrast.shares_of(portion).map(|share| share.value);
            suspect.shares = of_function.map(|share| share.estimate(0.0));
            suspect.beside = beside;
        }
    }

    fn of_causes(&self) -> impl Iterator<Item = Hypothesis> {
        let causes = &self.explanation.causes;
        let new_parts = Vec::from_iter(causes.iter().filter_map(CauseStacks::new_part));
        let all = causes.iter().chain(&new_parts).filter_map(|cause| self.hypothesis(cause));
        largest_significant(all.collect(), MAX_CAUSES)
    }

    fn of_grown_functions(&self) -> impl Iterator<Item = Hypothesis> {
        let all = self.explanation.grown.iter().filter_map(|cause| self.hypothesis(cause));
        let large =
            all.filter(|it| it.is_significant() && it.suspect.rise() > 0.0 && it.suspect.change >= SMALL_CHANGE);
        large.take(MAX_FALLBACKS).map(|hypothesis| Hypothesis { is_fallback: true, ..hypothesis })
    }

    fn of_rewritten_functions(&self) -> impl Iterator<Item = Hypothesis> {
        let callers = callers_of_new_code(self.trees).into_iter();
        largest_significant(callers.filter_map(|(name, share)| self.rewritten(name, share)).collect(), MAX_FALLBACKS)
    }

    /// Returns the hypothesis of all work below a function of both sides, if its new code is large enough to explain
    /// its growth.
    fn rewritten(&self, name: &str, share_of_new_code: f64) -> Option<Hypothesis> {
        let values = self.contrast.shares.as_ref().map(|side| side.value(&[FunctionKey::total(name)]));
        let hypothesis = self.hypothesis(&CauseStacks::whole(name.into(), values))?;
        let Suspect { change, part, levels, .. } = hypothesis.suspect;
        // One that has more than doubled may only be named in more stacks.
        let is_rewritten =
            change >= SMALL_CHANGE && part <= share_of_new_code && (change..MAX_CALLER_SHARE).contains(&levels.before);
        // Few functions call new code, so their growth needs fewer standard deviations of sampling.
        is_rewritten.then_some(Hypothesis { is_fallback: true, min_score: LIKELY_SCORE, ..hypothesis })
    }

    /// Returns the growth of a fallback that no cause explains, if that is much of the whole. A small cause would otherwise hide
    /// a large change that is spread over a library.
    fn rest_of_fallback(&self, known: &[Hypothesis]) -> Option<Hypothesis> {
        let (fallbacks, causes): (Vec<_>, Vec<_>) = known.iter().partition(|hypothesis| hypothesis.is_fallback);
        let of_program = causes.iter().filter(|cause| !cause.suspect.is_of_runtime());
        let of_causes: f64 = of_program.map(|cause| cause.suspect.change).sum();
        if of_causes == 0.0 || fallbacks.is_empty() {
            return None;
        }
        let replaced: f64 = causes.iter().map(|cause| cause.replaced).sum();
        let explained = Vec::from_iter(causes.iter().flat_map(|cause| &cause.function_keys).copied());
        let unexplained = self.trees.map(|tree| FunctionShares::without(tree, &explained, 1.0));
        fallbacks.into_iter().filter(|fallback| !is_of_runtime(&fallback.suspect.function)).find_map(|fallback| {
            let outside = self.added_by(unexplained.as_ref().map(|side| side.value(&fallback.suspect.keys)));
            // The function of a cause can have more growth than the cause.
            let change = outside.max(fallback.suspect.change - of_causes - replaced).min(fallback.suspect.change);
            let rest = fallback.as_cause_of(change);
            let is_large = change >= SMALL_CHANGE.max(MIN_PART_OF_INCREASE * (change + of_causes));
            (is_large && rest.is_significant()).then_some(rest)
        })
    }

    /// If an instance costs clearly more after a deploy, returns a place of the program that has much of the increase,
    /// and more than each known cause. It need not exceed the scatter, so it is not certain.
    fn largest_other_place(&self, known: &[Hypothesis]) -> Option<Hypothesis> {
        let cost_ratio = self.contrast.cost_ratio();
        if !self.contrast.is_of_deploy() || cost_ratio < 1.0 + CLEARLY_MORE {
            return None;
        }
        let causes = Vec::from_iter(known.iter().filter(|other| !other.is_fallback));
        let explained = Vec::from_iter(causes.iter().flat_map(|cause| &cause.suspect.keys).copied());
        let unexplained = self.trees.map(|tree| FunctionShares::without(tree, &explained, 1.0));
        let of_program = causes.iter().filter(|cause| !cause.suspect.is_of_runtime());
        let largest_cause = of_program.map(|cause| cause.suspect.part).fold(0.0, f64::max);
        let min_part = largest_cause.max(MIN_PART_OF_INCREASE * (cost_ratio - 1.0) / cost_ratio);

        let grown = self.explanation.grown.iter().filter_map(|cause| self.hypothesis(cause));
        let all = self.of_causes().chain(grown).filter(|hypothesis| hypothesis.suspect.rise() > 0.0);
        for mut hypothesis in all.filter(|it| self.part_within(&unexplained, &it.suspect) >= min_part) {
            let is_runtime = hypothesis.suspect.site.work.or(RuntimeWork::of(&hypothesis.suspect.function)).is_some();
            hypothesis.variance = self.variance_over_time(hypothesis.suspect.portion());
            if hypothesis.is_significant() && !is_runtime && !causes.iter().any(|it| self.are_nested(&hypothesis, it)) {
                hypothesis.suspect.is_certain = false;
                hypothesis.suspect.has_runtime_stacks = self.has_runtime_stacks(&hypothesis.suspect);
                return Some(hypothesis);
            }
        }
        None
    }

    /// Returns the [part](Suspect::part) that a suspect has if only some stacks count.
    fn part_within(&self, stacks: &Sides<FunctionShares>, suspect: &Suspect) -> f64 {
        let values = stacks.as_ref().map(|side| side.value(&suspect.keys));
        ((values.after - values.before * self.explanation.scale) / self.contrast.totals().after).min(suspect.part)
    }

    /// Returns `None` if a cause is too small, if its whole function has less than half of its change, if only the load
    /// fell, or if it is overhead.
    fn hypothesis(&self, cause: &CauseStacks) -> Option<Hypothesis> {
        let Contrast { shares, .. } = self.contrast;
        let total_before = shares.before.total;
        let change = self.added_by(cause.values);
        let function_keys = distinct([FunctionKey::total(&cause.names.before), FunctionKey::total(&cause.names.after)]);
        let part_in_function = self.change_of(&function_keys) / change;
        if change < MIN_CAUSE || part_in_function < 0.5 || may_be_missed(&cause.names.after, change) {
            return None;
        }
        let suspect = self.suspect(cause, change, &function_keys);
        let is_slower = !self.is_background(cause, &suspect) && !self.is_overhead(&suspect);
        let before = Share { value: cause.values.before / total_before, samples: shares.before.samples };
        let after = Share { value: (before.value + change) / (1.0 + change), samples: shares.after.samples };
        let replaced = cause.replaced / total_before;
        is_slower.then_some(Hypothesis {
            suspect,
            names: cause.names.clone(),
            function_keys,
            replaced,
            function_change: if replaced > 0.0 { change } else { change * part_in_function.max(1.0) },
            is_fallback: false,
            min_score: CERTAIN_SCORE,
            shares: Sides { before, after },
            variance: 0.0,
        })
    }

    fn suspect(&self, cause: &CauseStacks, change: f64, function_keys: &[FunctionKey]) -> Suspect {
        let mut keys = keys_of(cause);
        // The stored stacks differ from those of the cause if a function between was inlined.
        if !(0.5..2.0).contains(&(self.change_of(&keys) / change)) {
            keys = function_keys.to_vec();
        }
        let totals = self.contrast.totals();
        Suspect {
            function: cause.names.after.clone(),
            levels: self.contrast.shares_of(&keys).map(|share| share.value),
            keys,
            beside: Vec::new(),
            change,
            part: change * self.explanation.scale * totals.before / totals.after,
            site: Site { work: called_work(cause), ..Site::default() },
            has_runtime_stacks: false,
            caller_change: 0.0,
            shares: self.contrast.shares_of(function_keys).map(|share| share.estimate(0.0)),
            is_certain: true,
            affected: 1.0,
            instance_variance: 0.0,
        }
    }

    /// Returns the part that some stacks add to the cost, at equal load.
    fn added_by(&self, values: Sides<f64>) -> f64 {
        (values.after / self.explanation.scale - values.before) / self.contrast.shares.before.total
    }

    /// Returns the part that the stored stacks of some keys add to the cost, at equal load.
    fn change_of(&self, keys: &[FunctionKey]) -> f64 {
        let shares = self.contrast.shares_of(keys);
        let totals = self.contrast.totals();
        shares.after.value * totals.after / self.explanation.scale / totals.before - shares.before.value
    }

    /// Returns whether most of a change is the work of a profiler. That differs between processes, and no change of the program
    /// causes it. So it is a finding only if an instance costs clearly more for it.
    fn is_overhead(&self, suspect: &Suspect) -> bool {
        if suspect.change >= CLEARLY_MORE || !self.is_profiling.after.contains(&true) {
            return false;
        }
        let values = Sides::from_fn(|side| {
            let all = &self.contrast.shares[side];
            let without =
                |keys: &[FunctionKey]| runtime_share(self.trees[side], &self.is_profiling[side], keys, all).value;
            (without(&[]) - without(&suspect.keys)) * all.total
        });
        self.added_by(values) > suspect.change / 2.0
    }

    /// Returns whether a share has risen only because its work does not follow a lower load, as that of a timer does
    /// not. Its cost in an instance is then about the same as before.
    fn is_background(&self, cause: &CauseStacks, suspect: &Suspect) -> bool {
        let scale = self.explanation.scale;
        let load_ratio = self.contrast.load_ratio_at(scale);
        let ratio_of_cause = cause.values.after / scale * load_ratio / cause.values.before;
        let has_kept_cost = (load_ratio < LOWER_LOAD && ratio_of_cause < 1.0 / LOWER_LOAD)
            || (self.contrast.cost_ratio() < MUCH_LOWER_COST && ratio_of_cause < GROSS_RATIO);
        has_kept_cost && !self.follows_load(suspect, load_ratio * self.contrast.windows.before.load.per_instance())
    }

    /// Returns whether a suspect had its old share in most of the earlier cells in which an instance cost this little,
    /// as at night. A lower load then does not explain its rise.
    fn follows_load(&self, suspect: &Suspect, cost: f64) -> bool {
        let until_ms = self.contrast.windows.before.scope.until_ms;
        let shares = self.grid.shares_at_low_load(&suspect.keys, until_ms, SAME_LOAD * cost);
        // A much smaller share can be that of a version with other names.
        let is_old = |share: &&f64| **share >= 0.7 * suspect.levels.before && suspect.progress(**share) < 0.3;
        shares.len() >= 2 && 2 * shares.iter().filter(is_old).count() > shares.len()
    }

    pub(super) fn variance_over_time(&self, portion: Portion<'_>) -> f64 {
        let Sides { before, after } = &self.contrast.windows;
        let lag_ms = (after.load.centre_ms - before.load.centre_ms).abs();
        self.grid.variance(&self.grid.timeline(portion), lag_ms, Some(after.scope.from_ms))
    }

    /// Returns whether a function is the runtime's, and most of its stacks are work of the runtime. The stacks alone do
    /// not tell, because a function of the program may have to help the garbage collector.
    fn has_runtime_stacks(&self, Suspect { function, keys, .. }: &Suspect) -> bool {
        let all = &self.contrast.shares.after;
        let runtime_without =
            |keys: &[FunctionKey]| runtime_share(self.trees.after, &self.is_runtime.after, keys, all).value;
        is_of_runtime(function) && runtime_without(&[]) - runtime_without(keys) > all.share(keys).value / 2.0
    }

    /// Returns whether most stacks of one hypothesis lie within the function of the other. They are then one cause.
    fn are_nested(&self, a: &Hypothesis, b: &Hypothesis) -> bool {
        self.lies_within(a, b) || self.lies_within(b, a)
    }

    fn lies_within(&self, inner: &Hypothesis, outer: &Hypothesis) -> bool {
        self.part_outside(&inner.suspect.keys, &outer.function_keys) < 0.5
    }

    /// Returns the part of some stacks of the second side that is not within others.
    fn part_outside(&self, inner: &[FunctionKey], outer: &[FunctionKey]) -> f64 {
        FunctionShares::without(self.trees.after, outer, 1.0).value(inner) / self.contrast.shares.after.value(inner)
    }
}

/// Returns up to `limit` of the significant hypotheses, the largest change first.
fn largest_significant(mut all: Vec<Hypothesis>, limit: usize) -> impl Iterator<Item = Hypothesis> {
    all.sort_by(|a, b| b.suspect.change.total_cmp(&a.suspect.change));
    all.into_iter().filter(Hypothesis::is_significant).take(limit)
}

pub(super) fn keys_of(cause: &CauseStacks) -> Vec<FunctionKey> {
    distinct(cause.sets.iter().map(FunctionKey::of))
}

/// Returns the work of the runtime, if all stacks of a cause are calls of it.
fn called_work(cause: &CauseStacks) -> Option<RuntimeWork> {
    let work = |set: &StackSet| if let StackSet::Call(_, callee) = set { RuntimeWork::of(callee) } else { None };
    cause.sets.iter().map(work).reduce(|a, b| if a == b { a } else { None })?
}

fn distinct(keys: impl IntoIterator<Item = FunctionKey>) -> Vec<FunctionKey> {
    BTreeSet::from_iter(keys).into_iter().collect()
}
