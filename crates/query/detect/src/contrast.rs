//! Tests the causes of the difference between two sides against the noise of the service.
//!
//! The noise of a function has four parts: sampling, its variation over time, its variation between instances, and the
//! scatter of all other functions between the same two sides. The last one shows how much builds differ.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_compare::{
    CauseStacks, Comparer, Explanation, Located, MAX_CALLER_SHARE, Setting, Side, Sides, StackSet, may_be_missed,
};
use flamestore_flamegraph::Tree;
use flamestore_model::QuantityKind;
use flamestore_model::frame::RuntimeWork;

use crate::ShareEstimate;
use crate::affected::affected_part;
use crate::cause_site::{Site, callers_of_new_code, compiling, lost_share};
use crate::cell::{Cell, Key};
use crate::grid::Grid;
use crate::history::{History, ValueMeaning};
use crate::reader::Reader;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, MIN_DIFFERENCES, Share, excess_variance, variance_within};
use crate::window::Window;

/// A regression makes an instance more expensive by at least this part.
pub(crate) const MIN_CHANGE: f64 = 0.007;
/// If a caller has lost code with this part of the change of a cause, it must grow by this many standard deviations of sampling.
const MIN_LOST: f64 = 0.25;
const MIN_CALLER_SCORE: f64 = 2.0;
/// Unchanged code scatters by less than this relative deviation. Another runtime or compiler can do more.
const GROSS_SCATTER: f64 = 0.15;
/// The relative deviation that is assumed even if none is measured.
pub(crate) const MIN_DEVIATION: f64 = 0.012;
/// Single functions differ between builds by more than the scatter shows. Below this change, the assumed deviation is
/// therefore larger.
const SMALL_CHANGE: f64 = 0.02;
const MIN_DEVIATION_IF_SMALL: f64 = 0.03;
/// If the load of an instance falls below this part, work that does not depend on load gets a larger share.
pub(crate) const LOWER_LOAD: f64 = 0.85;
/// Below this part of its former cost, an instance mostly has such work, and a slower machine would make that a large cause.
const MUCH_LOWER_COST: f64 = 0.5;
/// An earlier load counts as equally low up to this factor.
const SAME_LOAD: f64 = 1.05;
/// A side with fewer samples is not compared.
pub(crate) const MIN_SAMPLES: f64 = 200.0;
/// Maximum numbers of tested causes, and of the instances of a side that are read.
const MAX_CAUSES: usize = 8;
pub(crate) const MAX_INSTANCES: usize = 5;
/// Maximum number of instances that are read to count the affected ones. Beyond it, the number is an estimate.
const MAX_COUNTED_INSTANCES: usize = 40;
/// A cause with a larger relative change is never noise, so it does not count for the scatter.
const GROSS_CHANGE: f64 = 0.3;
/// No function differs by this factor between processes of equal code.
const GROSS_RATIO: f64 = 1.5;
/// A change in one process must be larger than this, and than this multiple of the differences between old processes.
const PROCESS_CHANGE: f64 = 0.015;
const JUMP_MARGIN: f64 = 1.5;
/// An instance with fewer samples does not show small differences.
const SAMPLES_FOR_JUMPS: f64 = 15_000.0;
/// A larger difference comes from other work, such as that of a leader.
const MAX_JUMP: f64 = 0.025;
/// Maximum number of whole functions that are tested for the case that no cause stands.
const MAX_FALLBACKS: usize = 3;
/// A runtime that spends this much more on compiling is warming up.
const WARMING_UP: f64 = 0.01;
/// If most shares of an instance are off by this part, it has other work than the rest.
const MIN_OTHER_WORK: f64 = 0.05;
/// The shares of the functions that show the scatter.
const SCATTER_SHARES: std::ops::Range<f64> = 0.005..0.6;

/// A function that is slower beyond noise.
#[derive(Debug, Clone)]
pub(crate) struct Suspect {
    pub(crate) function: Arc<str>,
    /// The stacks that grew, and their shares on both sides.
    pub(crate) keys: Vec<Key>,
    pub(crate) levels: Sides<f64>,
    /// The relative change of the cost of an instance.
    pub(crate) change: f64,
    /// The part of the second side that the change is.
    pub(crate) part: f64,
    pub(crate) site: Site,
    /// The change that the caller of `site` has at least, by its own growth or by that of the causes below it.
    /// 0 if that caller is too large to tell.
    pub(crate) caller_change: f64,
    /// The shares of the whole function. The first includes the work that it has replaced.
    pub(crate) shares: Sides<ShareEstimate>,
    /// The part of the instances of the second side that have the change.
    pub(crate) affected: f64,
    /// The relative variance between instances that the count of the affected ones allows for.
    instance_variance: f64,
}

impl Suspect {
    pub(crate) fn rise(&self) -> f64 {
        self.levels.after - self.levels.before
    }

    /// Returns the part of the rise that a share has: 0 at the old level, and 1 at the new one.
    pub(crate) fn progress(&self, share: f64) -> f64 {
        (share - self.levels.before) / self.rise()
    }

    /// Returns whether a share is clearly nearer to the new level than to the old one.
    pub(crate) fn has_risen(&self, share: f64) -> bool {
        self.progress(share) > 0.6
    }
}

#[derive(Debug)]
pub(crate) struct Contrast {
    pub(crate) windows: Sides<Window>,
    pub(crate) cells: Sides<Arc<Cell>>,
    pub(crate) suspects: Vec<Suspect>,
    /// The functions that were renamed or inlined, with their new names.
    pub(crate) moved: Vec<(Key, Option<Key>)>,
    /// The ratio between the sides of what the unchanged stacks cost in an instance.
    pub(crate) load_ratio: f64,
}

/// Whether a search for causes knows the own code.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OwnCodeUse {
    Ignored,
    Followed,
}

/// Returns the causes of the difference between two trees of a rate. `profiled` turns their totals into the cost of an instance.
pub(crate) fn explain<H: History>(
    reader: &Reader<'_, H>,
    trees: Sides<&Tree>,
    profiled: Sides<f64>,
    own_code: OwnCodeUse,
) -> Explanation {
    let ValueMeaning { unit_seconds, unit_bytes, .. } = reader.measure;
    let setting = Setting {
        profiled: [profiled.before, profiled.after],
        instances: [1.0; 2],
        unit_seconds,
        unit_bytes,
        ..Setting::default()
    };
    let mut comparer = joined(trees, reader.max_bytes);
    if own_code == OwnCodeUse::Ignored {
        comparer.forget_own_code();
    }
    let comparison = comparer.finish(setting);
    if comparison.is_truncated {
        reader.history.note_truncation();
    }
    comparison.explanation
}

/// Leads from each of some functions to the own code that has its change.
pub(crate) fn locate(trees: Sides<&Tree>, functions: &[Sides<Arc<str>>], scale: f64, max_bytes: usize) -> Vec<Located> {
    joined(trees, max_bytes).locate(functions, scale)
}

/// The time of a slice matters only beside other slices.
fn joined(trees: Sides<&Tree>, max_bytes: usize) -> Comparer {
    let mut comparer = Comparer::new(QuantityKind::Rate, max_bytes);
    comparer.add_slice(Side::Left, trees.before, 1.0);
    comparer.add_slice(Side::Right, trees.after, 1.0);
    comparer
}

/// Returns the keys of a cause.
pub(crate) fn keys_of(cause: &CauseStacks) -> Vec<Key> {
    distinct(cause.sets.iter().map(Key::of))
}

/// Returns the keys of the whole function of a cause.
pub(crate) fn function_of(cause: &CauseStacks) -> Vec<Key> {
    distinct([Key::total(&cause.names.before), Key::total(&cause.names.after)])
}

/// Returns the work of the runtime, if all stacks of a cause are calls of it.
fn called_work(cause: &CauseStacks) -> Option<RuntimeWork> {
    let work = |set: &StackSet| if let StackSet::Call(_, callee) = set { RuntimeWork::of(callee) } else { None };
    cause.sets.iter().map(work).reduce(|a, b| a.filter(|_| a == b))?
}

fn distinct(keys: impl IntoIterator<Item = Key>) -> Vec<Key> {
    BTreeSet::from_iter(keys).into_iter().collect()
}

/// A cause under test.
struct Trial {
    suspect: Suspect,
    names: Sides<Arc<str>>,
    function: Vec<Key>,
    /// The share of the first side that it has replaced.
    replaced: f64,
    /// The change of its whole function, if that is larger.
    extent: f64,
    /// It counts only if no narrower cause does.
    is_fallback: bool,
    /// The standard deviations of sampling that it needs.
    min_score: f64,
    /// The shares of its stacks among those and the unchanged ones.
    shares: Sides<Share>,
    /// The relative variance that is known so far.
    variance: f64,
}

impl Trial {
    fn stands(&self) -> bool {
        let assumed = if self.suspect.change < SMALL_CHANGE { MIN_DEVIATION_IF_SMALL } else { MIN_DEVIATION };
        let variance = (self.variance + assumed.powi(2)) * (CERTAIN_SCORE / self.min_score).powi(2);
        self.shares.before.score(self.shares.after, variance) >= self.min_score
    }

    /// A single process can have a function that takes more than in others, by its JIT compiler or its garbage collector.
    /// `jump` is the largest such difference between the old ones, if they have shown that. It does not explain new code.
    fn exceeds_processes(&self, jump: Option<f64>, instances: f64) -> bool {
        let Suspect { affected, part, caller_change, ref site, .. } = self.suspect;
        let of_one = match jump {
            Some(0.0) => 0.0,
            Some(jump) if site.new_share < part / 2.0 => PROCESS_CHANGE.max(JUMP_MARGIN * jump),
            _ => PROCESS_CHANGE,
        };
        self.extent.max(caller_change) / affected >= of_one / (instances * affected).max(1.0).sqrt()
    }
}

impl Contrast {
    /// While the runtime of the second side compiles more than that of the first, the next of `warmer` replaces that side.
    pub(crate) async fn read<H: History>(
        reader: &mut Reader<'_, H>,
        grid: &Grid,
        mut windows: Sides<Window>,
        warmer: Vec<Window>,
    ) -> Result<Contrast, H::Error> {
        let mut sides = reader.sides([&windows.before.scope, &windows.after.scope]).await?;
        for window in warmer {
            let [(before, _), (after, _)] = &sides;
            if compiling(after) < compiling(before) + WARMING_UP {
                break;
            }
            windows.after = window;
            sides = reader.sides([&windows.before.scope, &windows.after.scope]).await?;
        }
        let [(left, left_cell), (right, right_cell)] = sides;
        let trees = Sides { before: &left, after: &right };
        let cells = Sides { before: left_cell, after: right_cell };
        let mut this = Contrast { windows, cells, suspects: Vec::new(), moved: Vec::new(), load_ratio: 1.0 };
        if !this.has_samples() {
            return Ok(this);
        }
        // Profiles may cover only a part of the time, so the costs come from the timeline.
        let profiled = Sides::from_fn(|side| this.cells[side].total / this.windows[side].load.per_instance().max(1e-9));
        let mut explanation = explain(reader, trees, profiled, OwnCodeUse::Ignored);
        let moved = explanation.moved.iter().map(|(old, new)| (Key::total(old), new.as_deref().map(Key::total)));
        this.moved = moved.filter(|(old, _)| this.cells.before.share(&[*old]).value > 0.0).collect();
        this.load_ratio = this.load_ratio_at(explanation.scale);
        let mut trials = this.trials(trees, &explanation, grid);
        if !trials.is_empty() {
            let locate_all = |trials: &[Trial], scale: f64| {
                let functions = Vec::from_iter(trials.iter().map(|trial| trial.names.clone()));
                locate(trees, &functions, scale, reader.max_bytes)
            };
            let mut all = locate_all(&trials, explanation.scale);
            // Only a search that knows the own code can tell more requests from slower ones.
            if all.iter().any(|located| located.wraps_all_requests) {
                explanation = explain(reader, trees, profiled, OwnCodeUse::Followed);
                trials = this.trials(trees, &explanation, grid);
                all = locate_all(&trials, explanation.scale);
            }
            for (Trial { suspect, function, .. }, Located { inner, site, .. }) in trials.iter_mut().zip(all) {
                // A function that only calls the runtime more often can have other growth by chance.
                if suspect.site.work.is_none() {
                    if let Some(inner) = inner {
                        *function = vec![Key::total(&inner)];
                        suspect.function = inner;
                    }
                    suspect.site = Site::of(trees, &suspect.function, site);
                }
                if let Some(key) = this.small_caller(suspect) {
                    let Sides { before, after } = this.shares(&[key]);
                    suspect.caller_change =
                        (after.value - before.value - before.sampling_variance(after).sqrt()) / (1.0 - after.value);
                }
            }
            trials.retain(|trial| this.is_new_work(&trial.suspect, trees, &explanation));
        }
        drop((left, right));
        if trials.is_empty() {
            return Ok(this);
        }
        let [before, after] =
            reader.instances([&this.windows.before.scope, &this.windows.after.scope], MAX_INSTANCES).await?;
        let jump = largest_jump(&before);
        let instances = this.windows.after.load.instances();
        let instance_cells = Sides {
            before: with_usual_parts(&this.cells.before, &before),
            after: with_usual_parts(&this.cells.after, &after),
        };
        for trial in &mut trials {
            this.add_instances(trial, grid, &instance_cells);
        }
        trials.retain(Trial::stands);
        this.add_up_by_caller(&mut trials);
        for trial in trials {
            // Work of the runtime is an effect, so its cause may still be missing.
            let is_effect = |other: &Suspect| other.site.work.is_some() && trial.suspect.site.work.is_none();
            if !trial.exceeds_processes(jump, instances) || (trial.is_fallback && !this.suspects.iter().all(is_effect))
            {
                continue;
            }
            // Several changes can lead to one own function.
            match this.suspects.iter_mut().find(|other| other.function == trial.suspect.function) {
                Some(_) if trial.is_fallback => {}
                Some(other) => {
                    other.change += trial.suspect.change;
                    other.part += trial.suspect.part;
                }
                None => this.suspects.push(trial.suspect),
            }
        }
        if !this.suspects.is_empty() && instances > MAX_INSTANCES as f64 {
            this.count_affected(reader).await?;
        }
        Ok(this)
    }

    /// Returns the caller of a suspect, if the first side has it and it is small enough to tell about its callees.
    fn small_caller(&self, suspect: &Suspect) -> Option<Key> {
        let key = Key::total(suspect.site.caller.as_deref()?);
        let share = self.cells.before.share(&[key]).value;
        (share > 0.0 && share < MAX_CALLER_SHARE).then_some(key)
    }

    /// Causes below one small caller are one change of that caller.
    fn add_up_by_caller(&self, trials: &mut [Trial]) {
        let mut sums: BTreeMap<Key, f64> = BTreeMap::new();
        let caller = |trial: &Trial| self.small_caller(&trial.suspect).filter(|_| !trial.is_fallback);
        for trial in &*trials {
            if let Some(key) = caller(trial) {
                *sums.entry(key).or_default() += trial.suspect.change;
            }
        }
        for trial in trials {
            trial.suspect.caller_change = trial.suspect.caller_change.max(caller(trial).map_or(0.0, |key| sums[&key]));
        }
    }

    pub(crate) fn has_samples(&self) -> bool {
        self.cells.before.samples >= MIN_SAMPLES && self.cells.after.samples >= MIN_SAMPLES
    }

    pub(crate) fn shares(&self, keys: &[Key]) -> Sides<Share> {
        self.cells.as_ref().map(|cell| cell.share(keys))
    }

    /// Returns the change of the share of some keys.
    pub(crate) fn rise(&self, keys: &[Key]) -> f64 {
        self.cells.after.share(keys).value - self.cells.before.share(keys).value
    }

    /// Returns the causes that stand out from sampling, from the variation over time and from the scatter.
    fn trials(&self, trees: Sides<&Tree>, explanation: &Explanation, grid: &Grid) -> Vec<Trial> {
        let Explanation { causes, grown, scale, .. } = explanation;
        let new_parts: Vec<CauseStacks> = causes.iter().filter_map(CauseStacks::new_part).collect();
        let mut candidates: Vec<Trial> =
            causes.iter().chain(&new_parts).filter_map(|cause| self.trial(cause, *scale, grid)).collect();
        candidates.sort_by(|a, b| b.suspect.change.total_cmp(&a.suspect.change));
        let mut trials: Vec<Trial> = Vec::new();
        let fallbacks = grown.iter().filter_map(|cause| self.trial(cause, *scale, grid)).filter(Trial::stands);
        let fallbacks = fallbacks.filter(|trial| trial.suspect.change >= SMALL_CHANGE).take(MAX_FALLBACKS);
        let fallbacks = fallbacks.map(|trial| Trial { is_fallback: true, ..trial });
        let rewritten = callers_of_new_code(trees).into_iter();
        let rewritten = rewritten.filter_map(|(name, share)| self.rewritten(name, share, *scale, grid));
        let mut rewritten: Vec<Trial> = rewritten.filter(Trial::stands).collect();
        rewritten.sort_by(|a, b| b.suspect.change.total_cmp(&a.suspect.change));
        let fallbacks = fallbacks.chain(rewritten.into_iter().take(MAX_FALLBACKS));
        let lag_ms = (self.windows.after.load.centre_ms - self.windows.before.load.centre_ms).abs();
        for mut trial in candidates.into_iter().filter(Trial::stands).take(MAX_CAUSES).chain(fallbacks) {
            trial.variance = grid.trace(&trial.suspect.keys).variance_beside(lag_ms, self.windows.after.scope.from_ms);
            if !trial.stands() {
                continue;
            }
            trial.variance += self.scatter_beside(&trial.suspect.keys, trees, explanation);
            // A function and its caller are one cause.
            let remains = |inner: &[Key], outer: &[Key]| {
                let rest = Cell::without(trees.after, outer, 1.0);
                rest.share(inner).value * rest.total / (self.cells.after.share(inner).value * self.cells.after.total)
            };
            let is_nested = |other: &Trial| {
                remains(&trial.suspect.keys, &other.function).min(remains(&other.suspect.keys, &trial.function)) < 0.5
            };
            if trial.stands() && (trial.is_fallback || !trials.iter().any(is_nested)) {
                trials.push(trial);
            }
        }
        trials
    }

    /// Returns the trial of all work below a function of both sides, if it has grown within the share of its new code.
    fn rewritten(&self, name: &str, new_share: f64, scale: f64, grid: &Grid) -> Option<Trial> {
        let values = self.cells.as_ref().map(|cell| cell.share(&[Key::total(name)]).value * cell.total);
        let trial = self.trial(&CauseStacks::whole(name.into(), values), scale, grid)?;
        let Suspect { change, part, levels, .. } = trial.suspect;
        // One that has more than doubled may only be named in more stacks.
        let is_rewritten =
            change >= SMALL_CHANGE && part <= new_share && (change..MAX_CALLER_SHARE).contains(&levels.before);
        // Few functions call new code, so their growth needs fewer standard deviations of sampling.
        is_rewritten.then_some(Trial { is_fallback: true, min_score: LIKELY_SCORE, ..trial })
    }

    /// Returns the relative variance of some stacks by the scatter of the other ones.
    fn scatter_beside(&self, keys: &[Key], trees: Sides<&Tree>, explanation: &Explanation) -> f64 {
        let Explanation { causes, scale, .. } = explanation;
        let is_gross =
            |cause: &&CauseStacks| (cause.values.after / scale / cause.values.before).ln().abs() >= GROSS_CHANGE;
        let mut changed: Vec<Key> = causes.iter().filter(is_gross).take(MAX_CAUSES).flat_map(keys_of).collect();
        changed.extend(keys);
        let rest = Sides::from_fn(|side| Cell::without(trees[side], &changed, self.cells[side].sample()));
        scatter(&rest, self.concentration(trees.before, keys))
    }

    /// Where a caller has lost code, or all functions have changed, a cause may be old work under another name. It is new
    /// work only if that caller has grown too, beyond sampling and by more than the other functions scatter.
    fn is_new_work(&self, suspect: &Suspect, trees: Sides<&Tree>, explanation: &Explanation) -> bool {
        let Some(caller) = &suspect.site.caller else { return true };
        let keys = [Key::total(caller)];
        let Sides { before: old, after: new } = self.shares(&keys);
        let scatter = self.scatter_beside(&keys, trees, explanation);
        let has_lost = || lost_share(trees, caller, &explanation.moved) >= MIN_LOST * suspect.change;
        if old.value >= MAX_CALLER_SHARE || !(scatter >= GROSS_SCATTER.powi(2) || has_lost()) {
            return true;
        }
        let growth = new.value * self.cells.after.total / self.cells.before.total / explanation.scale - old.value;
        let grown = Share { value: (old.value + growth) / (1.0 + growth), ..new };
        growth >= suspect.change / 2.0 && old.score(grown, scatter / MIN_CALLER_SCORE.powi(2)) >= MIN_CALLER_SCORE
    }

    /// Returns `None` if a cause is too small, if its function did not grow as a whole, or if only the load fell.
    fn trial(&self, cause: &CauseStacks, scale: f64, grid: &Grid) -> Option<Trial> {
        let totals = self.cells.as_ref().map(|cell| cell.total);
        let change = (cause.values.after / scale - cause.values.before) / totals.before;
        let part_in = |keys: &[Key]| {
            let shares = self.shares(keys);
            (shares.after.value * totals.after / scale / totals.before - shares.before.value) / change
        };
        let function = function_of(cause);
        let keys = keys_of(cause);
        if change < MIN_CHANGE || part_in(&function) < 0.5 || may_be_missed(&cause.names.after, change) {
            return None;
        }
        // The stored stacks differ from those of the cause if a function between was inlined.
        let keys = if (0.5..2.0).contains(&part_in(&keys)) { keys } else { function.clone() };
        let levels = self.shares(&keys).map(|share| share.value);
        let before = Share { value: cause.values.before / totals.before, samples: self.cells.before.samples };
        let after = Share { value: (before.value + change) / (1.0 + change), samples: self.cells.after.samples };
        let shares = self.shares(&function).map(|share| share.estimate(0.0));
        let part = change * scale * totals.before / totals.after;
        let site = Site { work: called_work(cause), ..Site::default() };
        let suspect = Suspect {
            function: cause.names.after.clone(),
            keys,
            levels,
            change,
            part,
            site,
            caller_change: 0.0,
            shares,
            affected: 1.0,
            instance_variance: 0.0,
        };
        let load = self.load_ratio_at(scale);
        let ratio_of_cause = cause.values.after / scale * load / cause.values.before;
        let has_kept_cost = (load < LOWER_LOAD && ratio_of_cause < 1.0 / LOWER_LOAD)
            || (self.cost_ratio() < MUCH_LOWER_COST && ratio_of_cause < GROSS_RATIO);
        let is_background =
            has_kept_cost && !self.kept_share(&suspect, grid, load * self.windows.before.load.per_instance());
        let is_slower = suspect.rise() > 0.0 && !is_background;
        let replaced = cause.replaced / totals.before;
        let extent = if replaced > 0.0 { change } else { change * part_in(&function).max(1.0) };
        is_slower.then_some(Trial {
            extent,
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

    /// Returns the ratio between the sides of the cost of an instance.
    pub(crate) fn cost_ratio(&self) -> f64 {
        self.windows.after.load.per_instance() / self.windows.before.load.per_instance()
    }

    /// `scale` is the ratio between the sums of the unchanged stacks.
    fn load_ratio_at(&self, scale: f64) -> f64 {
        scale * self.cells.before.total / self.cells.after.total * self.cost_ratio()
    }

    /// Returns whether a suspect had its old share at earlier times with such a low cost of an instance. Its work then
    /// follows the load, and a lower load does not explain its rise.
    fn kept_share(&self, suspect: &Suspect, grid: &Grid, cost: f64) -> bool {
        let shares = grid.shares_at_low_load(&suspect.keys, self.windows.before.scope.until_ms, SAME_LOAD * cost);
        // A much smaller share can be that of a version with other names.
        let is_old = |share: &&f64| **share >= 0.7 * suspect.levels.before && suspect.progress(**share) < 0.3;
        shares.len() >= 2 && 2 * shares.iter().filter(is_old).count() > shares.len()
    }

    /// Returns the sum of the squared parts that the leaf functions have of some stacks: 1 for a single leaf.
    fn concentration(&self, tree: &Tree, keys: &[Key]) -> f64 {
        let all = &self.cells.before;
        let rest = Cell::without(tree, keys, 1.0);
        let leaves = all.shares().filter(|(key, _)| key.is_self_value());
        let values = leaves.map(|(key, share)| share * all.total - rest.share(&[key]).value * rest.total);
        (values.map(|value| value * value).sum::<f64>() / (all.total - rest.total).max(1.0).powi(2)).min(1.0)
    }

    /// Adds the variation between instances to a trial. Each instance comes with its [`usual_part`].
    fn add_instances(&self, trial: &mut Trial, grid: &Grid, instances: &Sides<Vec<(&Cell, f64)>>) {
        let shares = |keys: &[Key]| {
            instances
                .as_ref()
                .map(|all| all.iter().map(|(cell, part)| cell.share(keys).of_part(*part)).collect::<Vec<_>>())
        };
        let groups = shares(&trial.suspect.keys);
        // New processes can differ more than old ones. But a change in some instances would hide itself, so their variation
        // does not count for a change that processes of equal code never show.
        let of_whole = trial.suspect.shares.map(|estimate| estimate.share);
        let is_gross = of_whole.after >= GROSS_RATIO * of_whole.before || trial.suspect.levels.before == 0.0;
        let of_old = variance_within([&groups.before]);
        let variance = if is_gross { of_old } else { of_old.max(variance_within([&groups.before, &groups.after])) };
        let counts = self.windows.as_ref().map(|window| window.load.instances().max(1.0));
        trial.variance += variance * (1.0 / counts.before + 1.0 / counts.after);

        let of_function = shares(&trial.function);
        let over_time = grid.trace(&trial.function).variance(grid.step_ms as f64) / 2.0;
        for side in [Side::Left, Side::Right] {
            let between = variance_within([&of_function[side]]) / counts[side];
            let variance = between + over_time;
            trial.suspect.shares[side] = self.cells[side].share(&trial.function).estimate(variance);
        }
        trial.suspect.shares.before.share += trial.replaced;
        // Other causes lower its share, so that is no measure of a gross change.
        let is_gross = is_gross || trial.shares.after.value >= GROSS_RATIO * trial.shares.before.value;
        trial.suspect.instance_variance = if is_gross { 0.0 } else { variance };
        trial.suspect.affected = affected_part(&trial.suspect, &groups.after, trial.suspect.instance_variance);
    }

    /// Counts the affected instances among more of them than the tests have read.
    async fn count_affected<H: History>(&mut self, reader: &mut Reader<'_, H>) -> Result<(), H::Error> {
        let [cells] = reader.instances([&self.windows.after.scope], MAX_COUNTED_INSTANCES).await?;
        let parts: Vec<f64> = cells.iter().map(|cell| usual_part(&self.cells.after, cell)).collect();
        for suspect in &mut self.suspects {
            let shares = cells.iter().zip(&parts).map(|(cell, part)| cell.share(&suspect.keys).of_part(*part));
            suspect.affected = affected_part(suspect, &Vec::from_iter(shares), suspect.instance_variance);
        }
        Ok(())
    }
}

/// Returns the shares that the larger functions of one cell have in it and in another one.
fn common_shares(left: &Cell, right: &Cell, is_wanted: fn(Key) -> bool) -> Vec<[Share; 2]> {
    let keys = left.shares().filter(|(key, share)| is_wanted(*key) && SCATTER_SHARES.contains(share));
    let mut pairs: Vec<[Share; 2]> = keys.map(|(key, _)| [left.share(&[key]), right.share(&[key])]).collect();
    // Renamed functions have no counterpart, and a chain of functions with the same stacks counts once.
    pairs.retain(|[_, other]| other.value > 0.0);
    pairs.sort_by(|[a, _], [b, _]| a.value.total_cmp(&b.value));
    pairs.dedup();
    pairs
}

/// Returns the relative variance of the changes of the functions in two cells. The self values of functions vary more
/// than their totals, and count by the concentration of the tested stacks.
fn scatter(cells: &Sides<Cell>, concentration: f64) -> f64 {
    let variance = |is_wanted: fn(Key) -> bool| excess_variance(common_shares(&cells.before, &cells.after, is_wanted));
    variance(Key::is_total).max(variance(Key::is_self_value) * concentration)
}

fn with_usual_parts<'a>(side: &Cell, instances: &'a [Arc<Cell>]) -> Vec<(&'a Cell, f64)> {
    instances.iter().map(|cell| (&**cell, usual_part(side, cell))).collect()
}

/// Returns how much of an instance is the usual work of its side. Work that only some instances have, such as the job of a
/// leader, lowers the shares of all other functions there.
fn usual_part(side: &Cell, instance: &Cell) -> f64 {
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

/// Returns the largest difference of a share between one instance and the others that is gross, and beyond sampling. Returns `None` if
/// there is none, but too few samples to be sure.
fn largest_jump(instances: &[Arc<Cell>]) -> Option<f64> {
    let jumps = instances.iter().flat_map(|cell| cell.shares().filter(|(_, share)| *share >= MIN_CHANGE / 2.0)).map(
        |(key, _)| {
            let shares = instances.iter().map(|cell| cell.share(&[key]));
            let by_value = |a: &Share, b: &Share| a.value.total_cmp(&b.value);
            let low = shares.clone().min_by(by_value).unwrap_or_default();
            let high = shares.max_by(by_value).unwrap_or_default();
            let is_jump = high.value >= GROSS_RATIO * low.value && low.score(high, 0.0) >= CERTAIN_SCORE;
            if is_jump { high.value - low.value } else { 0.0 }
        },
    );
    let largest = jumps.fold(0.0, f64::max).min(MAX_JUMP);
    (largest > 0.0 || instances.iter().all(|cell| cell.samples >= SAMPLES_FOR_JUMPS)).then_some(largest)
}
