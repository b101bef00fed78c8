//! Finds the change of the few functions that hold most of a level or of the waiting, such as a leak or a lock.
//!
//! Their share can hardly change, and the few other stacks cannot show whether the load has.

use flamestore_model::frame::{CodeKind, Frame, OwnCode};

use super::{Candidate, STEADY_COST, Search};
use crate::noise::{LARGE_CHANGE, Sums, deviance};
use crate::stacks::{ROOT, excess};

/// The changes are spread unless this many functions hold this part of them together.
const MAX_DOMINANT: usize = 3;
const MIN_PART_OF_CHANGE: f64 = 0.9;
/// A stack has changed with the level if its relative change is at least this part of that of the level.
const MIN_FOLLOWED: f64 = 0.25;
/// The usual search compares each function with the stacks that have kept their level, and needs this many samples of
/// them. If a heap of 80 samples gains 40 in one function, shares cannot tell that function from its callers, so it is
/// compared with a constant level instead.
const MIN_STEADY_SAMPLES: f64 = 100.0;
/// The waiting of own code explains a change if it has at least this part of the change of the other threads.
const MIN_PART_OF_PLACES: f64 = 0.25;

impl Search<'_> {
    /// Like [`Search::remove_dominant`], among the waiting of own code. The threads of libraries follow it, such as one for each
    /// open connection, and would hide it.
    pub(super) fn remove_dominant_places(&mut self) -> bool {
        if !self.noise.is_waiting() {
            return false;
        }
        let all = self.self_values.clone();
        let mut background = Sums::ZERO;
        for node in (0..all.len()).filter(|node| self.locator.owner(*node).is_none()) {
            background += std::mem::take(&mut self.self_values[node]);
        }
        let sums = std::mem::replace(&mut self.sums, self.layout.sums(self.keys, self.stacks, &self.self_values));
        let is_large = self.change_of(self.whole()).abs() >= MIN_PART_OF_PLACES * self.change_of(background).abs();
        if self.whole().before > 0.0 && is_large && self.remove_dominant() {
            self.background += background.before;
            return true;
        }
        self.self_values = all;
        self.sums = sums;
        false
    }

    /// Records the dominant functions of a level that has changed, and returns whether it has some.
    pub(super) fn remove_dominant(&mut self) -> bool {
        self.noise.compares_amounts && self.lacks_reference() && self.remove_dominant_functions()
    }

    /// Compares the dominant functions with constant stacks, which are added to the root. Returns whether one has changed.
    pub(super) fn remove_dominant_functions(&mut self) -> bool {
        let constant = self.constant_reference();
        let candidate = |search: &Self, function: u32| {
            let key = search.keys.total(function);
            let set = search.sums[key];
            Candidate { key, set, rest: constant, dispersion: search.noise.weight, score: deviance(set, constant) }
        };
        let mut dominant = self.dominant();
        dominant.retain(|function| candidate(self, *function).is_significant(self.noise));
        if dominant.is_empty() {
            return false;
        }
        // The smaller function goes first, so that a caller does not take the stacks of its callee.
        dominant.sort_by(|a, b| self.totals[*a as usize].size().total_cmp(&self.totals[*b as usize].size()));
        self.add_constant_reference();
        for function in dominant {
            self.remove(candidate(self, function), &[]);
        }
        true
    }

    /// Returns whether the level has changed, and too little of its baseline has not. Otherwise the shares show the cause.
    fn lacks_reference(&self) -> bool {
        let whole = self.whole();
        let change = self.change_of(whole) / whole.before;
        let has_followed = |stack: &&Sums| self.change_of(**stack) / change >= MIN_FOLLOWED * stack.before;
        let steady = whole.before - self.self_values.iter().filter(has_followed).map(|stack| stack.before).sum::<f64>();
        let is_too_little = steady <= whole.before / 2.0 || steady < MIN_STEADY_SAMPLES * self.noise.weight;
        change.abs() > self.noise.of_cost.max(STEADY_COST) && is_too_little
    }

    /// Returns the functions that hold a large change, or none if the changes are spread over many.
    fn dominant(&self) -> Vec<u32> {
        let sizes = self.held().into_iter().map(|set| self.change_of(set).abs());
        let mut changes: Vec<(u32, f64)> = self.functions().zip(sizes).collect();
        let all: f64 = changes.iter().map(|(_, size)| size).sum();
        changes.retain(|(function, size)| *function != ROOT && *size >= LARGE_CHANGE * self.whole().before);
        changes.sort_by(|(_, a), (_, b)| b.total_cmp(a));
        let largest: f64 = changes.iter().take(MAX_DOMINANT).map(|(_, size)| size).sum();
        if largest < MIN_PART_OF_CHANGE * all {
            return Vec::new();
        }
        changes.into_iter().map(|(function, _)| function).collect()
    }

    /// Returns the stacks that each function holds. A stack without own code is held by its innermost function outside the
    /// runtime and the standard library, or else by its outermost one outside the runtime.
    fn held(&self) -> Vec<Sums> {
        let kind_of = |name: &str| Frame { name, ..Frame::default() }.origin(OwnCode::default()).kind;
        let kinds: Vec<CodeKind> = self.names.iter().map(|name| kind_of(name)).collect();
        let mut holders = vec![ROOT; self.stacks.len()];
        let mut held = vec![Sums::ZERO; self.keys.functions()];
        for node in 1..holders.len() {
            let function = self.stacks.function[node];
            let outer = holders[self.stacks.parent[node] as usize];
            holders[node] = match kinds[function as usize] {
                CodeKind::Runtime => outer,
                CodeKind::StandardLibrary if outer != ROOT => outer,
                _ => function,
            };
            held[self.locator.owner(node).unwrap_or(holders[node]) as usize] += self.self_values[node];
        }
        held
    }

    /// Returns the change of some stacks against a constant level.
    fn change_of(&self, set: Sums) -> f64 {
        excess(set.values(), self.expected_scale)
    }
}
