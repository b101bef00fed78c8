//! Leads the search away from functions that only pass work on, where no own code is above them.

use flamestore_model::frame::is_operator;

use super::{Candidate, MIN_PART, Search};
use crate::keys::Key;
use crate::locator::{Changed, MOST_OF_CHANGE};
use crate::noise::Sums;
use crate::role::Role;
use crate::sides::Sides;
use crate::stacks::{ROOT, Stacks, excess};

pub(super) struct Plumbing {
    /// By node: whether it and all its callers are built in, as the start of a thread or an event loop are.
    starts_thread: Vec<bool>,
    /// By node: whether it or a caller belongs to the application.
    has_application: Vec<bool>,
    /// By function.
    is_built_in: Vec<bool>,
    is_application: Vec<bool>,
    only_starts_threads: Vec<bool>,
}

/// The function of a library or of the application that has the change of some plumbing.
struct Worker {
    function: u32,
    /// Its part of that change.
    part: f64,
}

impl Plumbing {
    pub(super) fn new(stacks: &Stacks, functions: usize) -> Plumbing {
        let mut starts_thread = vec![true; stacks.len()];
        let mut has_application = vec![false; stacks.len()];
        let mut is_built_in = vec![false; functions];
        let mut is_application = vec![false; functions];
        let mut only_starts_threads = vec![true; functions];
        for (node, role) in stacks.roles.iter().enumerate().skip(1) {
            let parent = stacks.parent[node] as usize;
            starts_thread[node] = starts_thread[parent] && *role == Role::BuiltIn;
            has_application[node] = has_application[parent] || *role == Role::Application;
            is_built_in[stacks.function[node] as usize] |= *role == Role::BuiltIn;
            is_application[stacks.function[node] as usize] |= *role == Role::Application;
            only_starts_threads[stacks.function[node] as usize] &= starts_thread[node];
        }
        only_starts_threads[ROOT as usize] = false;
        Plumbing { starts_thread, has_application, is_built_in, is_application, only_starts_threads }
    }
}

impl Search<'_> {
    /// Like [`Search::remove`]. If that would name plumbing, the function that has the change gets it.
    pub(super) fn remove_beyond_plumbing(&mut self, best: Candidate, candidates: &[Candidate]) {
        let Some(Worker { function, part }) = self.worker(best) else { return self.remove(best, candidates) };
        if part <= MOST_OF_CHANGE {
            // Several threads have one start. Later rounds find the others.
            return self.remove(self.in_place_of(best, function).unwrap_or(best), candidates);
        }
        // The stacks of the plumbing stay the evidence, because those of the function can have more noise.
        self.remove(best, candidates);
        if let Some(attribution) = self.attributions.last_mut() {
            attribution.function = function;
            attribution.rivals.retain(|rival| *rival != function);
        }
    }

    /// Returns whether a caller is plumbing, and says less than some of its callees.
    pub(super) fn would_hide(&self, caller: u32, mut callees: impl Iterator<Item = u32>) -> bool {
        let is_plumbing =
            self.plumbing.only_starts_threads[caller as usize] || is_operator(&self.names[caller as usize]);
        let is_handler =
            |callee: u32| self.plumbing.is_application[callee as usize] && self.totals[callee as usize].before > 0.0;
        is_plumbing && callees.any(|callee| self.may_do_work(callee) && !is_handler(callee))
    }

    fn may_do_work(&self, function: u32) -> bool {
        !self.plumbing.is_built_in[function as usize] && !is_operator(&self.names[function as usize])
    }

    /// A function of a library that is in most stacks passes on work too, if only one of its calls has changed.
    fn is_common_caller(&self, key: Key) -> bool {
        matches!(key, Key::Call(caller, _) if !self.is_specific(caller))
    }

    /// Returns `None` unless the function of a candidate is plumbing.
    fn worker(&self, best: Candidate) -> Option<Worker> {
        let key = self.keys.all[best.key];
        if self.may_do_work(key.function()) && !self.is_common_caller(key) {
            return None;
        }
        let members = self.layout.members(self.keys, self.stacks, best.key);
        let includes = |node: usize| members[node] && self.self_values[node] != Sums::ZERO;
        let changed = Changed { function: Sides::both(key.function()), includes: &includes, scale: best.scale() };
        let parts = self.locator.parts(&changed);
        // The old stacks of the application may be all its requests, which the locator tells from a slower handler.
        let of_application = parts.iter().zip(&self.plumbing.has_application).filter(|(_, has)| **has);
        let is_of_handlers = !best.values().has_empty_side() && of_application.map(|(part, _)| part).sum::<f64>() > 0.5;
        if is_of_handlers || self.part_in_plumbing(key, &parts) <= 0.5 {
            return None;
        }
        let parts = self.layout.sums(self.keys, self.stacks, &parts);
        let whole =
            |function: u32| Candidate { key: self.keys.total(function), set: self.totals[function as usize], ..best };
        let change =
            |candidate: &Candidate| excess(candidate.values(), best.scale()) / excess(best.values(), best.scale());
        let functions = self.functions().filter(|function| parts[self.keys.total(*function)] >= MIN_PART);
        let mut chain =
            Vec::from_iter(functions.filter(|it| self.is_specific(*it) && self.may_do_work(*it)).map(whole));
        chain.retain(|candidate| change(candidate) > parts[candidate.key] / 2.0);
        keep_largest(&mut chain, |candidate| parts[candidate.key]);
        // The stacks of an operator can be only a part of the change of the function that feeds it.
        keep_largest(&mut chain, change);
        chain.sort_by(|a, b| a.set.size().total_cmp(&b.set.size()));
        let chosen = self.end_of_chain(&chain)?;
        Some(Worker { function: self.keys.all[chosen.key].function(), part: parts[chosen.key] })
    }

    /// Returns the part of a change in which the function of its key is plumbing. `parts` has that of each node.
    fn part_in_plumbing(&self, key: Key, parts: &[f64]) -> f64 {
        let function = key.function();
        let is_operator = is_operator(&self.names[function as usize]);
        let is_common = self.is_common_caller(key);
        let is_plumbing = |node: &usize| {
            let passes_on = is_operator || (is_common && self.stacks.roles[*node] == Role::Library);
            self.plumbing.starts_thread[*node] || (passes_on && !self.plumbing.has_application[*node])
        };
        let nodes =
            (1..parts.len()).filter(|node| self.stacks.function[*node] == function && self.layout.is_outermost(*node));
        let totals = self.stacks.totals(parts);
        nodes.filter(is_plumbing).map(|node| totals[node]).sum()
    }
}

/// Keeps the candidates that have most of the largest value.
fn keep_largest(candidates: &mut Vec<Candidate>, value: impl Fn(&Candidate) -> f64) {
    let largest = candidates.iter().map(&value).fold(0.0, f64::max);
    candidates.retain(|candidate| value(candidate) > MOST_OF_CHANGE * largest);
}
