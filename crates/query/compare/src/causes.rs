//! Finds the functions that explain the difference between the sides.
//!
//! Each round tests every key against the other stacks, takes the one with the highest likelihood, and removes its
//! stacks. A caller of the cause has the same change in more stacks, and a callee has only a part of it, so both are
//! less likely. The stacks that remain show the change that all functions share.

mod dominant;
mod finish;
mod moved;
mod own_code;
mod plumbing;
mod replacements;
mod runs;

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::QuantityKind;
use flamestore_model::frame::is_closure;

use crate::keys::{Key, Keys, Layout};
use crate::locator::{CauseSite, Locator, MOST_OF_CHANGE};
use crate::noise::{LARGE_CHANGE, Noise, Sums, deviance};
use crate::runtime::runtime_work_in;
use crate::sides::Sides;
use crate::stacks::{ROOT, Stacks, excess};
use own_code::Lead;
use plumbing::Plumbing;
pub(crate) use replacements::MIN_PART;

/// The number of nodes and keys that all rounds may visit together, and the limits for the number of rounds.
const WORK: usize = 50_000_000;
const MIN_ROUNDS: usize = 16;
const MAX_ROUNDS: usize = 200;
/// Smaller relative changes of a key are no causes, however many samples show them. A day of a large service would
/// otherwise show a function that went from 40.0 to 40.2 cores.
const MIN_CHANGE: f64 = 0.01;
/// The squared z-score by which a call must beat a whole function, which is the simpler explanation.
const CALL_PENALTY: f64 = 4.0;
/// Explanations whose squared z-scores differ by less are about equally likely.
const TIE: f64 = 8.0;
/// A cost that changed by less is considered as unchanged when two explanations tie.
pub(crate) const STEADY_COST: f64 = 0.05;
/// A change of a cost that a steady one cannot be mistaken for, if it is also [`STEADIER`] times as large.
const GROSS_COST: f64 = 0.25;
/// A figure has stayed if it has changed by this factor less than another. If a run takes 30 % longer while the stacks
/// beside one function take 5 % longer, these have kept their amount, and the function is the cause.
pub const STEADIER: f64 = 3.0;
/// A smaller part of the baseline does not show the change that all functions share.
const MIN_REFERENCE: f64 = 0.15;
/// The size of the constant reference, in baselines.
const CONSTANT_REFERENCE: f64 = 100.0;
/// The number of the largest changes of self values that an attribution keeps. They show whether work has only moved:
/// if a new caller gains time in `malloc` and `memcpy`, and an old one loses as much in the same two, neither is a
/// cause.
const MAX_LEAVES: usize = 64;
/// A caller with more of the baseline says too little about a change of its callees. `main` has every change, so it is
/// never named as the caller that may have made one.
pub const MAX_CALLER_SHARE: f64 = 0.5;
/// The number of callers that are searched for one that both sides have.
const MAX_DEPTH: usize = 8;

/// A function that explains a change.
#[derive(Debug, Default)]
pub(crate) struct Cause {
    pub(crate) function: u32,
    /// The values of the stacks that it explains.
    pub(crate) values: Sides<f64>,
    /// The keys of these stacks, each with its values.
    pub(crate) keys: Vec<(Key, Sides<f64>)>,
    pub(crate) dispersion: f64,
    /// The part of the left value that is the work of other functions, which this one has replaced.
    pub(crate) replaced: f64,
    /// The function that has the opposite change, if the work only moved.
    pub(crate) moved: Option<u32>,
    /// Other functions that may be the cause.
    pub(crate) rivals: Vec<u32>,
    pub(crate) site: CauseSite<u32>,
}

/// The result of the search.
#[derive(Debug)]
pub(crate) struct Causes {
    pub(crate) found: Vec<Cause>,
    /// The whole functions whose growth is most evident, the most evident first. It can be spread over many callees.
    pub(crate) grown: Vec<Cause>,
    /// The ratio between the sides in the stacks that no cause explains.
    pub(crate) scale: f64,
    /// The self values of these stacks, in the order of a depth-first walk.
    pub(crate) rest: Vec<Sides<f64>>,
    /// The left value of further unexplained stacks, which did not follow the requests.
    pub(crate) background: f64,
    /// These have an entry for each function.
    pub(crate) explained: Vec<Explained>,
    pub(crate) tests: Vec<Test>,
}

/// The stacks of a function that causes explain.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Explained {
    pub(crate) values: Sides<f64>,
    /// The index of the cause that changed the function most.
    pub(crate) cause: Option<usize>,
}

/// The test of a function for a change that no cause explains.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Test {
    pub(crate) dispersion: f64,
    /// The highest squared z-score of its unexplained stacks or calls.
    pub(crate) evidence: f64,
}

/// A key that changed.
#[derive(Debug, Clone, Copy)]
struct Candidate {
    key: usize,
    set: Sums,
    rest: Sums,
    dispersion: f64,
    /// The deviance without the penalty of the key.
    score: f64,
}

impl Candidate {
    fn values(&self) -> Sides<f64> {
        self.set.values()
    }

    fn scale(&self) -> f64 {
        self.rest.after / self.rest.before
    }

    fn has_grown(&self) -> bool {
        excess(self.values(), self.scale()) > 0.0
    }

    fn is_significant(&self, noise: &Noise) -> bool {
        excess(self.values(), self.scale()).abs() >= MIN_CHANGE * self.set.before
            && deviance(self.set, self.rest) >= noise.threshold * self.dispersion
            && noise.has_enough_objects(self.values(), self.scale())
    }
}

/// The result of a round.
#[derive(Debug, Clone)]
struct Attribution {
    best: Candidate,
    /// The function that is responsible, and its main caller.
    function: u32,
    caller: Option<u32>,
    /// The chain of the main callers of these stacks.
    callers: Vec<u32>,
    rivals: Vec<u32>,
    /// The largest changes of self values in these stacks.
    leaves: Vec<(u32, f64)>,
    /// The functions that have a large part of the change, with their parts.
    within: Vec<(u32, f64)>,
    /// The nearest caller of most of these stacks that is large enough on both sides to have had their work.
    place: u32,
    /// See [`Cause::replaced`].
    replaced: f64,
}

impl Attribution {
    fn change(&self, scale: f64) -> f64 {
        excess(self.best.values(), scale)
    }

    /// Returns the part of the change that a function has, if it is large.
    fn part_within(&self, function: u32) -> Option<f64> {
        self.within.iter().find(|(other, _)| *other == function).map(|(_, part)| *part)
    }
}

/// The largest change of a function in one attribution.
#[derive(Debug, Clone, Copy, Default)]
struct LargestChange {
    size: f64,
    attribution: Option<usize>,
}

struct Search<'a> {
    stacks: &'a Stacks,
    names: &'a [Arc<str>],
    keys: &'a Keys,
    layout: &'a Layout,
    locator: &'a Locator<'a>,
    plumbing: &'a Plumbing,
    noise: &'a Noise,
    expected_scale: f64,
    /// Unchanged code has kept its amount, apart from the speed of the machine.
    is_of_runs: bool,
    /// The factor on the noise of the keys that are tested.
    tolerance: f64,
    /// By node: whether its stacks are work of the runtime outside of own code.
    is_runtime: Vec<bool>,
    /// The values of the nodes and of the keys, without the stacks that are explained.
    self_values: Vec<Sums>,
    sums: Vec<Sums>,
    /// The values of the functions before the first round.
    totals: Vec<Sums>,
    /// By function.
    largest_changes: Vec<LargestChange>,
    attributions: Vec<Attribution>,
    /// The attribution that has removed each node.
    explained_by: Vec<Option<u16>>,
    rounds_left: usize,
    /// See [`Causes::background`].
    background: f64,
}

/// Both sides must have stacks. `expected_scale` is the ratio of the totals at equal cost.
pub(crate) fn find(
    stacks: &Stacks,
    names: &[Arc<str>],
    keys: &mut Keys,
    noise: &Noise,
    expected_scale: f64,
    is_of_runs: bool,
) -> Causes {
    let layout = keys.layout(stacks);
    let locator = Locator::new(stacks, &layout, names);
    let plumbing = Plumbing::new(stacks, names.len());
    let self_values: Vec<Sums> = stacks.self_values.iter().map(|value| Sums::of(*value)).collect();
    let sums = layout.sums(keys, stacks, &self_values);
    let mut is_runtime =
        runtime_work_in(&stacks.parent, &stacks.function, |node| &names[stacks.function[node] as usize]);
    for (node, is_runtime) in is_runtime.iter_mut().enumerate() {
        *is_runtime &= !noise.compares_amounts && locator.owner(node).is_none();
    }
    let mut search = Search {
        stacks,
        names,
        keys,
        layout: &layout,
        locator: &locator,
        plumbing: &plumbing,
        noise,
        expected_scale,
        is_of_runs,
        tolerance: 1.0,
        is_runtime,
        totals: (0..keys.functions() as u32).map(|function| sums[keys.total(function)]).collect(),
        sums,
        self_values,
        largest_changes: vec![LargestChange::default(); keys.functions()],
        attributions: Vec::new(),
        explained_by: vec![None; stacks.len()],
        rounds_left: (WORK / (stacks.len() + keys.all.len())).clamp(MIN_ROUNDS, MAX_ROUNDS),
        background: 0.0,
    };
    if search.remove_dominant_places() || search.remove_dominant() {
        return search.finish();
    }
    search.remove_all_causes();
    if is_of_runs && !noise.compares_amounts {
        search.remove_likely_cause_of_runs();
    }
    search.finish()
}

impl Search<'_> {
    fn remove_all_causes(&mut self) {
        while let Some(requests) = self.remove_causes() {
            self.remove_background(&requests);
        }
        if self.rounds_left == 0 {
            self.add_changes_of_self_values();
        }
    }

    /// Runs rounds until no cause is left. If all requests have changed together, it stops and returns their nodes.
    fn remove_causes(&mut self) -> Option<Vec<bool>> {
        while self.rounds_left > 0 {
            let candidates = self.candidates();
            let best = self.choose(&candidates).or_else(|| self.growth_beside_constants(&candidates))?;
            self.rounds_left -= 1;
            match self.follow(best, &candidates) {
                Lead::Cause(cause) => self.remove_beyond_plumbing(cause, &candidates),
                Lead::AllRequests(nodes) => return Some(nodes),
            }
        }
        None
    }

    /// Runs one round, in which all requests can be a cause too.
    fn remove_one_cause(&mut self) {
        let candidates = self.candidates();
        if let Some(best) = self.choose(&candidates) {
            let members = self.layout.members(self.keys, self.stacks, best.key);
            self.remove_beyond_plumbing(self.own_function_of(best, &members).unwrap_or(best), &candidates);
        }
    }

    /// Adds stacks to the root that have kept their cost, and are so large that the real ones hardly move their ratio.
    fn add_constant_reference(&mut self) {
        let constant = self.constant_reference();
        self.self_values[ROOT as usize] += constant;
        self.sums = self.layout.sums(self.keys, self.stacks, &self.self_values);
    }

    fn constant_reference(&self) -> Sums {
        let before = CONSTANT_REFERENCE * self.whole().before;
        Sums::of(Sides { before, after: before * self.expected_scale })
    }

    /// Finds the causes among the stacks beside the requests, and then keeps only the requests.
    fn remove_background(&mut self, is_request: &[bool]) {
        let requests = self.take_stacks(is_request);
        self.remove_causes();
        self.background += self.whole().before;
        self.self_values.fill(Sums::ZERO);
        self.add_stacks(&requests);
    }

    /// Takes the stacks of some nodes out of the search. Returns their values by node.
    fn take_stacks(&mut self, is_taken: &[bool]) -> Vec<Sums> {
        let mut taken = vec![Sums::ZERO; self.self_values.len()];
        for node in (0..taken.len()).filter(|node| is_taken[*node]) {
            taken[node] = std::mem::take(&mut self.self_values[node]);
        }
        self.sums = self.layout.sums(self.keys, self.stacks, &self.self_values);
        taken
    }

    fn add_stacks(&mut self, values: &[Sums]) {
        for (sum, value) in self.self_values.iter_mut().zip(values) {
            *sum += *value;
        }
        self.sums = self.layout.sums(self.keys, self.stacks, &self.self_values);
    }

    fn is_large_enough_for_load(&self, values: Sides<f64>) -> bool {
        let all = self.totals[ROOT as usize];
        !values.has_empty_side() && (values.before / all.before).max(values.after / all.after) >= LARGE_CHANGE
    }

    fn functions(&self) -> std::ops::Range<u32> {
        0..self.keys.functions() as u32
    }

    fn is_specific(&self, caller: u32) -> bool {
        self.totals[caller as usize].before <= MAX_CALLER_SHARE * self.totals[ROOT as usize].before
    }

    fn whole(&self) -> Sums {
        self.sums[self.keys.total(ROOT)]
    }

    fn candidates(&self) -> Vec<Candidate> {
        (0..self.keys.all.len()).filter_map(|key| self.candidate(key)).collect()
    }

    /// Returns a key if its change is beyond sampling noise.
    fn candidate(&self, key: usize) -> Option<Candidate> {
        let set = self.sums[key];
        let whole = self.whole();
        let noise = self.noise;
        let rest = whole.without(set);
        // The factors allow for rounding errors.
        let has_rest = rest.before > whole.before * 1e-9 && rest.after > whole.after * 1e-9;
        if set.size() == 0.0 || !has_rest || self.keys.all[key].function() == ROOT {
            return None;
        }
        let deviance = deviance(set, rest);
        let penalty = if matches!(self.keys.all[key], Key::Total(_)) { 0.0 } else { CALL_PENALTY * noise.weight };
        if deviance >= noise.threshold * noise.weight * self.tolerance {
            let dispersion = noise.dispersion(key, set, rest) * self.tolerance;
            Some(Candidate { key, set, rest, dispersion, score: deviance - penalty })
        } else {
            None
        }
    }

    /// Returns how far a ratio between the sides is from that at equal cost.
    fn cost_change(&self, ratio: f64) -> f64 {
        (ratio / self.expected_scale).ln().abs()
    }

    /// Most of the baseline has not changed if it has kept its cost far better than the rest, such as the threads of a runtime.
    /// Many stacks that are nearly the whole program are a cause only if the few others have kept their cost.
    /// Stacks that have vanished are never the load. In two runs, stacks of any size can be those that have not changed.
    fn is_reference(&self, candidate: &Candidate) -> bool {
        let Candidate { set, rest, .. } = candidate;
        if set.values().has_empty_side() {
            return false;
        }
        let set_change = self.cost_change(set.after / set.before);
        let rest_change = self.cost_change(rest.after / rest.before);
        if self.is_of_runs {
            return rest_change > GROSS_COST.max(set_change);
        }
        let is_program = rest.before < MIN_REFERENCE * self.totals[ROOT as usize].before
            && set.concentration() < rest.concentration();
        let limit = if is_program { STEADY_COST } else { GROSS_COST.max(STEADIER * set_change) };
        set.before > rest.before && rest_change > limit
    }

    fn choose(&self, candidates: &[Candidate]) -> Option<Candidate> {
        let best = |has_grown: bool| {
            let is_cause = |c: &&Candidate| c.is_significant(self.noise) && !self.is_reference(c);
            let all = candidates.iter().filter(move |c| c.has_grown() == has_grown).filter(is_cause);
            let top = all.clone().map(|c| c.score).reduce(f64::max)?;
            self.end_of_chain(&all.filter(|c| c.score >= top - top.abs() * 1e-9).copied().collect::<Vec<_>>())
        };
        let (grown, shrunk) = match (best(true), best(false)) {
            (Some(grown), Some(shrunk)) => (grown, shrunk),
            (grown, shrunk) => return grown.or(shrunk),
        };
        if (grown.score - shrunk.score).abs() > TIE * grown.dispersion.max(shrunk.dispersion) {
            return Some(if grown.score > shrunk.score { grown } else { shrunk });
        }
        // Shares cannot tell whether a function grew or all others shrank. The cost of an instance can, at equal load.
        // Otherwise the smaller set of stacks is the cause.
        let steady =
            if self.noise.quantity == QuantityKind::Rate { self.noise.of_cost.max(STEADY_COST) } else { STEADY_COST };
        let rank = |c: &Candidate| (self.cost_change(c.scale()) > steady, c.set.size());
        Some(if rank(&grown) <= rank(&shrunk) { grown } else { shrunk })
    }

    /// If most of a level stays constant, its growth is in some function, however much that varies within a side.
    fn growth_beside_constants(&self, candidates: &[Candidate]) -> Option<Candidate> {
        let change = |sums: Sums| sums.after / sums.before / self.expected_scale - 1.0;
        let is_constant = |value: &&Sums| change(**value).abs() <= STEADY_COST / 2.0;
        let has_grown = self.noise.quantity == QuantityKind::Level && change(self.whole()) > STEADY_COST;
        if !has_grown
            || self.self_values.iter().filter(is_constant).map(|value| value.before).sum::<f64>()
                < self.whole().before / 4.0
        {
            return None;
        }
        let grown = candidates.iter().filter(|c| c.has_grown());
        self.choose(&grown.map(|c| Candidate { dispersion: self.noise.weight, ..*c }).collect::<Vec<_>>())
    }

    /// Chooses among candidates with the same stacks. New code begins at the top of their chain; otherwise its end does
    /// the work. One of these stacks gives the order, because a shared function has any depth in the other ones.
    fn end_of_chain(&self, chain: &[Candidate]) -> Option<Candidate> {
        let [first, _, ..] = chain else { return chain.first().copied() };
        let members = self.layout.members(self.keys, self.stacks, first.key);
        let mut node =
            (0..members.len()).find(|node| members[*node] && self.self_values[*node] != Sums::ZERO).unwrap_or(0);
        // The distance of each function from the end of the stack. Its outermost call counts.
        let mut heights = BTreeMap::new();
        let mut height = 0_i64;
        while node != ROOT as usize {
            heights.insert(self.stacks.function[node], height);
            node = self.stacks.parent[node] as usize;
            height += 1;
        }
        chain.iter().copied().max_by_key(|c| {
            let height = heights.get(&self.keys.all[c.key].function());
            height.map(|height| if c.values().has_empty_side() { *height } else { -*height })
        })
    }

    /// Records an attribution and removes its stacks.
    fn remove(&mut self, best: Candidate, candidates: &[Candidate]) {
        let Search { keys, stacks, layout, .. } = *self;
        for (node, is_member) in layout.members(keys, stacks, best.key).into_iter().enumerate() {
            if is_member && std::mem::take(&mut self.self_values[node]) != Sums::ZERO {
                self.explained_by[node] = u16::try_from(self.attributions.len()).ok();
            }
        }
        let previous = std::mem::replace(&mut self.sums, layout.sums(keys, stacks, &self.self_values));
        // The change of a key in the removed stacks.
        let change = |key: usize| {
            let mut removed = previous[key].values();
            removed -= self.sums[key].values();
            excess(removed, best.scale())
        };
        let has_most = |key: usize| change(key) / change(best.key) > 0.5;

        let function = keys.all[best.key].function();
        let caller_of = |callee: u32| {
            let is_caller = |key: &usize| matches!(keys.all[*key], Key::Call(from, to) if to == callee && from != to);
            (0..keys.all.len()).filter(is_caller).find(|key| has_most(*key)).map(|key| keys.all[key].function())
        };
        let caller = caller_of(function);
        let is_rival = |c: &&Candidate| {
            c.score >= best.score - TIE * best.dispersion && c.values() != best.values() && has_most(c.key)
        };
        let mut rivals: Vec<&Candidate> = candidates.iter().filter(is_rival).collect();
        rivals.sort_by(|a, b| b.score.total_cmp(&a.score));
        let mut rivals: Vec<u32> = rivals.iter().map(|c| keys.all[c.key].function()).collect();
        // The constant reference of a dominant function is no part of the baseline.
        let baseline = previous[keys.total(ROOT)].before.min(self.totals[ROOT as usize].before);
        let is_specific = |caller: &u32| previous[keys.total(*caller)].before <= MAX_CALLER_SHARE * baseline;
        // Samples do not show whether a function is called more often or takes longer. So the caller may be the cause
        // of a new function, of one without callees, and of one that has all its stacks.
        let other_end = match keys.all[best.key] {
            Key::Call(_, callee) => Some(callee),
            _ if best.set.before == 0.0 || previous[keys.self_value(function)] == best.set => {
                caller.filter(is_specific)
            }
            _ => caller.filter(|caller| previous[keys.total(*caller)] == best.set),
        };
        rivals.retain(|rival| *rival != function && Some(*rival) != other_end);
        rivals.splice(0..0, other_end);

        let leaves = self.functions().map(|function| (function, change(keys.self_value(function))));
        let mut leaves: Vec<(u32, f64)> = leaves.filter(|(_, change)| *change != 0.0).collect();
        leaves.sort_by(|(_, a), (_, b)| b.abs().total_cmp(&a.abs()));
        let leaves = leaves[..leaves.len().min(MAX_LEAVES)].to_vec();
        let mut within = Vec::new();
        for (function, largest) in (0..).zip(&mut self.largest_changes) {
            let part = change(keys.total(function)) / change(best.key);
            if part >= MIN_PART {
                within.push((function, part));
            }
            let size = change(keys.total(function)).abs();
            if size > largest.size {
                *largest = LargestChange { size, attribution: Some(self.attributions.len()) };
            }
        }
        // Recursion can make the main callers a circle.
        let callers = std::iter::successors(Some(function), |callee| caller_of(*callee)).take(MAX_DEPTH);
        let is_whole_function = matches!(keys.all[best.key], Key::Total(_));
        let callers: Vec<u32> = if is_whole_function { callers.skip(1).collect() } else { callers.collect() };
        let with_room = |part: f64| {
            let has_room = |other: &u32| {
                let total = self.totals[*other as usize];
                total.before.min(total.after / best.scale()) >= part * change(best.key).abs()
            };
            callers.iter().copied().find(has_room).filter(|other| self.is_specific(*other))
        };
        let place = with_room(0.5).or_else(|| with_room(MIN_PART)).unwrap_or(ROOT);
        let wrapped = |key: usize| match keys.all[key] {
            Key::Call(from, to) if from == function && change(key) / change(best.key) > MOST_OF_CHANGE => Some(to),
            _ => None,
        };
        // The locator cannot pass a closure in code of unknown origin.
        let is_wrapper = !self.locator.is_own(function)
            && self.totals[function as usize].before == 0.0
            && is_closure(&self.names[function as usize]);
        let function = if is_wrapper { (0..keys.all.len()).find_map(wrapped).unwrap_or(function) } else { function };
        self.attributions.push(Attribution {
            best,
            function,
            caller,
            callers,
            rivals,
            leaves,
            within,
            place,
            replaced: 0.0,
        });
    }

    /// Adds the changes of self values that the rounds did not reach. They do not overlap, so one pass finds all.
    fn add_changes_of_self_values(&mut self) {
        for function in self.functions() {
            if let Some(best) = self.candidate(self.keys.self_value(function)).filter(|c| c.is_significant(self.noise))
            {
                self.attributions.push(Attribution {
                    best,
                    function,
                    caller: None,
                    callers: Vec::new(),
                    rivals: Vec::new(),
                    leaves: Vec::new(),
                    within: Vec::new(),
                    place: ROOT,
                    replaced: 0.0,
                });
            }
        }
    }
}
