//! Makes hypotheses of the causes of a comparison, and tests them against sampling, the variation over time and the scatter.

use std::collections::BTreeSet;

use flamestore_compare::{CauseStacks, Explanation, MAX_CALLER_SHARE, MIN_CAUSE, Sides, StackSet, may_be_missed};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::RuntimeWork;

use super::hypothesis::{Hypothesis, SMALL_CHANGE};
use super::{Contrast, GROSS_RATIO, LOWER_LOAD, MAX_CAUSES};
use crate::cause_site::{Site, callers_of_new_code};
use crate::effects::{is_of_runtime, runtime_share};
use crate::function_shares::{FunctionShares, Key};
use crate::grid::Grid;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, Share};
use crate::suspect::Suspect;

/// Below this part of its former cost, an instance mostly has work that does not depend on load. A slower machine would make
/// that a large cause.
const MUCH_LOWER_COST: f64 = 0.5;
/// An earlier load counts as equally low up to this factor.
const SAME_LOAD: f64 = 1.05;
/// An instance costs clearly more after a deploy if its cost has grown by this part. If so many functions have changed
/// that none exceeds their scatter, such a deploy still gets a notice for its largest place.
const CLEARLY_MORE: f64 = 0.1;
/// A place has far more than its share of that if it has this part of it beyond its share.
const MIN_PART_OF_INCREASE: f64 = 0.25;
/// Maximum number of whole functions that are tested for the case that no cause stands.
const MAX_FALLBACKS: usize = 3;

/// The causes that a comparison proposes, with the data that judges them.
pub(super) struct Proposal<'a> {
    pub(super) contrast: &'a Contrast,
    pub(super) grid: &'a Grid,
    pub(super) trees: Sides<&'a Tree>,
    /// By node of the trees: whether its stacks are work of the runtime.
    pub(super) is_runtime: &'a Sides<Vec<bool>>,
    pub(super) explanation: Explanation,
}

impl Proposal<'_> {
    /// Returns the hypotheses that stand: those of the causes, the fallbacks, and the largest place that these leave.
    pub(super) fn hypotheses(&self) -> Vec<Hypothesis> {
        let mut standing: Vec<Hypothesis> = Vec::new();
        for mut hypothesis in self.of_causes().chain(self.of_grown_functions()).chain(self.of_rewritten_functions()) {
            hypothesis.variance = self.variance_over_time(&hypothesis.suspect.keys);
            if !hypothesis.stands() {
                continue;
            }
            hypothesis.variance += self.scatter_beside(&hypothesis.suspect.keys);
            let is_known = || standing.iter().any(|other| self.are_nested(&hypothesis, other));
            if hypothesis.stands() && (hypothesis.is_fallback || !is_known()) {
                hypothesis.suspect.has_runtime_stacks = self.has_runtime_stacks(&hypothesis.suspect);
                standing.push(hypothesis);
            }
        }
        standing.extend(self.largest_other_place(&standing));
        standing
    }

    /// If an instance costs clearly more after a deploy, returns a place that has far more than its share of the increase, apart
    /// from some known causes and more than each of them. It need not exceed the scatter, so it is only listed.
    fn largest_other_place(&self, known: &[Hypothesis]) -> Option<Hypothesis> {
        let cost_ratio = self.contrast.cost_ratio();
        if !self.contrast.is_of_deploy() || cost_ratio < 1.0 + CLEARLY_MORE {
            return None;
        }
        let causes = || known.iter().filter(|other| !other.is_fallback);
        let explained = Vec::from_iter(causes().flat_map(|other| &other.suspect.keys).copied());
        let rest = self.trees.map(|tree| FunctionShares::without(tree, &explained, 1.0));
        let of_program = causes().filter(|other| !other.suspect.is_of_runtime());
        let largest_cause = of_program.map(|other| other.suspect.part).fold(0.0, f64::max);
        let min_part = largest_cause.max(MIN_PART_OF_INCREASE * (cost_ratio - 1.0) / cost_ratio);
        let is_large = |hypothesis: &Hypothesis| {
            let values = rest.as_ref().map(|rest| rest.share(&hypothesis.suspect.keys).value * rest.total);
            let part = (values.after - values.before * self.explanation.scale) / self.contrast.shares.after.total;
            part.min(hypothesis.suspect.part) >= min_part
        };
        let grown = self.explanation.grown.iter().filter_map(|cause| self.hypothesis(cause));
        for mut hypothesis in self.of_causes().chain(grown).filter(is_large) {
            let is_runtime = hypothesis.suspect.site.work.or(RuntimeWork::of(&hypothesis.suspect.function)).is_some();
            hypothesis.variance = self.variance_over_time(&hypothesis.suspect.keys);
            if hypothesis.stands() && !is_runtime && !causes().any(|other| self.are_nested(&hypothesis, other)) {
                hypothesis.suspect.is_certain = false;
                hypothesis.suspect.has_runtime_stacks = self.has_runtime_stacks(&hypothesis.suspect);
                return Some(hypothesis);
            }
        }
        None
    }

    fn of_causes(&self) -> impl Iterator<Item = Hypothesis> {
        let causes = &self.explanation.causes;
        let new_parts: Vec<CauseStacks> = causes.iter().filter_map(CauseStacks::new_part).collect();
        largest_standing(
            causes.iter().chain(&new_parts).filter_map(|cause| self.hypothesis(cause)).collect(),
            MAX_CAUSES,
        )
    }

    fn of_grown_functions(&self) -> impl Iterator<Item = Hypothesis> {
        let all = self.explanation.grown.iter().filter_map(|cause| self.hypothesis(cause));
        let large = all.filter(|hypothesis| hypothesis.stands() && hypothesis.suspect.change >= SMALL_CHANGE);
        large.take(MAX_FALLBACKS).map(|hypothesis| Hypothesis { is_fallback: true, ..hypothesis })
    }

    fn of_rewritten_functions(&self) -> impl Iterator<Item = Hypothesis> {
        let callers = callers_of_new_code(self.trees).into_iter();
        largest_standing(callers.filter_map(|(name, share)| self.rewritten(name, share)).collect(), MAX_FALLBACKS)
    }

    /// Returns the hypothesis of all work below a function of both sides, if it has grown within the share of its new code.
    fn rewritten(&self, name: &str, new_share: f64) -> Option<Hypothesis> {
        let values = self.contrast.shares.as_ref().map(|side| side.share(&[Key::total(name)]).value * side.total);
        let hypothesis = self.hypothesis(&CauseStacks::whole(name.into(), values))?;
        let Suspect { change, part, levels, .. } = hypothesis.suspect;
        // One that has more than doubled may only be named in more stacks.
        let is_rewritten =
            change >= SMALL_CHANGE && part <= new_share && (change..MAX_CALLER_SHARE).contains(&levels.before);
        // Few functions call new code, so their growth needs fewer standard deviations of sampling.
        is_rewritten.then_some(Hypothesis { is_fallback: true, min_score: LIKELY_SCORE, ..hypothesis })
    }

    fn variance_over_time(&self, keys: &[Key]) -> f64 {
        let Sides { before, after } = &self.contrast.windows;
        let lag_ms = (after.load.centre_ms - before.load.centre_ms).abs();
        self.grid.variance(&self.grid.timeline(keys), lag_ms, Some(after.scope.from_ms))
    }

    /// A function of the program can have mostly such stacks too, if it must help the garbage collector.
    fn has_runtime_stacks(&self, Suspect { function, keys, .. }: &Suspect) -> bool {
        let all = &self.contrast.shares.after;
        let runtime_without = |keys: &[Key]| runtime_share(self.trees.after, &self.is_runtime.after, keys, all).value;
        is_of_runtime(function) && runtime_without(&[]) - runtime_without(keys) > all.share(keys).value / 2.0
    }

    /// A function and its caller are one cause.
    fn are_nested(&self, a: &Hypothesis, b: &Hypothesis) -> bool {
        self.part_outside(&a.suspect.keys, &b.function).min(self.part_outside(&b.suspect.keys, &a.function)) < 0.5
    }

    /// Returns the part of some stacks of the second side that is not within others.
    fn part_outside(&self, inner: &[Key], outer: &[Key]) -> f64 {
        let all = &self.contrast.shares.after;
        let rest = FunctionShares::without(self.trees.after, outer, 1.0);
        rest.share(inner).value * rest.total / (all.share(inner).value * all.total)
    }

    /// Returns `None` if a cause is too small, if its function did not grow as a whole, or if only the load fell.
    fn hypothesis(&self, cause: &CauseStacks) -> Option<Hypothesis> {
        let contrast = self.contrast;
        let scale = self.explanation.scale;
        let totals = contrast.shares.as_ref().map(|side| side.total);
        let change = (cause.values.after / scale - cause.values.before) / totals.before;
        let part_in = |keys: &[Key]| {
            let shares = contrast.shares_of(keys);
            (shares.after.value * totals.after / scale / totals.before - shares.before.value) / change
        };
        let function = distinct([Key::total(&cause.names.before), Key::total(&cause.names.after)]);
        if change < MIN_CAUSE || part_in(&function) < 0.5 || may_be_missed(&cause.names.after, change) {
            return None;
        }
        let mut keys = keys_of(cause);
        // The stored stacks differ from those of the cause if a function between was inlined.
        if !(0.5..2.0).contains(&part_in(&keys)) {
            keys.clone_from(&function);
        }
        let suspect = Suspect {
            function: cause.names.after.clone(),
            levels: contrast.shares_of(&keys).map(|share| share.value),
            keys,
            change,
            part: change * scale * totals.before / totals.after,
            site: Site { work: called_work(cause), ..Site::default() },
            has_runtime_stacks: false,
            caller_change: 0.0,
            shares: contrast.shares_of(&function).map(|share| share.estimate(0.0)),
            is_certain: true,
            affected: 1.0,
            instance_variance: 0.0,
        };
        let is_slower = suspect.rise() > 0.0 && !self.is_background(cause, &suspect);
        let before = Share { value: cause.values.before / totals.before, samples: contrast.shares.before.samples };
        let after = Share { value: (before.value + change) / (1.0 + change), samples: contrast.shares.after.samples };
        let replaced = cause.replaced / totals.before;
        is_slower.then_some(Hypothesis {
            extent: if replaced > 0.0 { change } else { change * part_in(&function).max(1.0) },
            suspect,
            names: cause.names.clone(),
            function,
            replaced,
            is_fallback: false,
            min_score: CERTAIN_SCORE,
            shares: Sides { before, after },
            variance: 0.0,
        })
    }

    /// Returns whether a share has risen only because its work does not follow a lower load.
    fn is_background(&self, cause: &CauseStacks, suspect: &Suspect) -> bool {
        let scale = self.explanation.scale;
        let load = self.contrast.load_ratio_at(scale);
        let ratio_of_cause = cause.values.after / scale * load / cause.values.before;
        let has_kept_cost = (load < LOWER_LOAD && ratio_of_cause < 1.0 / LOWER_LOAD)
            || (self.contrast.cost_ratio() < MUCH_LOWER_COST && ratio_of_cause < GROSS_RATIO);
        has_kept_cost && !self.kept_share(suspect, load * self.contrast.windows.before.load.per_instance())
    }

    /// Returns whether a suspect had its old share at earlier times with such a low cost of an instance. Its work then
    /// follows the load, and a lower load does not explain its rise.
    fn kept_share(&self, suspect: &Suspect, cost: f64) -> bool {
        let shares =
            self.grid.shares_at_low_load(&suspect.keys, self.contrast.windows.before.scope.until_ms, SAME_LOAD * cost);
        // A much smaller share can be that of a version with other names.
        let is_old = |share: &&f64| **share >= 0.7 * suspect.levels.before && suspect.progress(**share) < 0.3;
        shares.len() >= 2 && 2 * shares.iter().filter(is_old).count() > shares.len()
    }
}

/// Returns up to `limit` of the hypotheses that stand, the largest change first.
fn largest_standing(mut all: Vec<Hypothesis>, limit: usize) -> impl Iterator<Item = Hypothesis> {
    all.sort_by(|a, b| b.suspect.change.total_cmp(&a.suspect.change));
    all.into_iter().filter(Hypothesis::stands).take(limit)
}

pub(super) fn keys_of(cause: &CauseStacks) -> Vec<Key> {
    distinct(cause.sets.iter().map(Key::of))
}

/// Returns the work of the runtime, if all stacks of a cause are calls of it.
fn called_work(cause: &CauseStacks) -> Option<RuntimeWork> {
    let work = |set: &StackSet| if let StackSet::Call(_, callee) = set { RuntimeWork::of(callee) } else { None };
    cause.sets.iter().map(work).reduce(|a, b| if a == b { a } else { None })?
}

fn distinct(keys: impl IntoIterator<Item = Key>) -> Vec<Key> {
    BTreeSet::from_iter(keys).into_iter().collect()
}
