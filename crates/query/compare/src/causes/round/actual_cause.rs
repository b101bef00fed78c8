//! Leads from a candidate whose function [only passes work on](crate::causes::pass_through) to the function that has its change.
//!
//! ```text
//!   Thread.run;FutureTask.run;grpc/Worker.loop;…     a new thread: `Worker.loop` is the cause, and not `Thread.run`
//!   netty/Client.read;Map.onNext;Retry.onError       more errors: `Client.read`, which feeds the operators, is the cause
//! ```

use super::Round;
use crate::causes::attribution::{MIN_PART, PartOfChange};
use crate::causes::candidate::{Candidate, Choice};
use crate::ids::{ByKey, ByNode, FunctionId, NodeId};
use crate::keys::Key;
use crate::locator::{Changed, MOST_OF_CHANGE};
use crate::role::Role;
use crate::sides::Sides;

impl Round<'_> {
    /// Ends the round with a candidate, or with the function to which that passes its work.
    pub(in crate::causes) fn choose(self, best: Candidate) -> Choice {
        let mut choice = Choice { best, instead: None, candidates: Vec::new() };
        if let Some(PartOfChange { function, part }) = self.actual_cause(best) {
            if part <= MOST_OF_CHANGE {
                // Several threads have one start. Later rounds find the others.
                choice.best = self.whole_function(function, best).unwrap_or(best);
            } else {
                // The stacks of the candidate stay the evidence, because those of the function can have more noise.
                choice.instead = Some(function);
            }
        }
        choice.candidates = self.candidates;
        choice
    }

    /// Returns `None` unless the function of a candidate only passes most of the changed work on.
    fn actual_cause(&self, best: Candidate) -> Option<PartOfChange> {
        let key = self.input.key(best.key);
        if self.input.pass_through.may_do_work(key.function()) && !self.is_call_of_common_function(key) {
            return None;
        }
        let parts = self.parts_by_node(best);
        if self.is_change_of_handlers(best, &parts) || self.part_passed_on(key, &parts) <= 0.5 {
            return None;
        }
        self.function_with_change(best, &self.input.sum_by_key(&parts))
    }

    /// A function of a library that is in most stacks passes work on too, if only one of its calls has changed.
    fn is_call_of_common_function(&self, key: Key) -> bool {
        matches!(key, Key::Call { caller, .. } if !self.input.is_specific(caller))
    }

    /// Returns the part of the change of a candidate that ends in each node.
    fn parts_by_node(&self, best: Candidate) -> ByNode<f64> {
        let members = self.input.members(best.key);
        let includes = |node: NodeId| members[node] && self.search.remains(node);
        let function = Sides::both(self.input.key(best.key).function());
        self.input.locator.parts(&Changed { function, includes: &includes, scale: best.scale() })
    }

    /// Old stacks of the application may be all its requests. They keep the name of their server, so that a later
    /// [`Comparer::locate`](crate::Comparer::locate) can tell more load from a slower handler.
    fn is_change_of_handlers(&self, best: Candidate, parts: &ByNode<f64>) -> bool {
        let of_application = parts.ids().filter(|node| self.input.pass_through.is_within_application[*node]);
        !best.set.has_empty_side() && of_application.map(|node| parts[node]).sum::<f64>() > 0.5
    }

    /// Returns the part of a change that lies below the nodes in which the function of its key only passes work on.
    fn part_passed_on(&self, key: Key, parts: &ByNode<f64>) -> f64 {
        let stacks = self.input.stacks;
        let pass_through = &self.input.pass_through;
        let is_operator = pass_through.is_operator(key.function());
        let is_common = self.is_call_of_common_function(key);
        let passes_on = |node: NodeId| {
            let dispatches = is_operator || (is_common && stacks.roles[node] == Role::Library);
            pass_through.starts_thread[node] || (dispatches && !pass_through.is_within_application[node])
        };
        let of_function = stacks.frames().filter(|node| stacks.function(*node) == key.function());
        let totals = stacks.totals(parts);
        of_function
            .filter(|node| self.input.layout.is_outermost(*node) && passes_on(*node))
            .map(|node| totals[node])
            .sum()
    }

    /// Returns the function, above or below that of a candidate, that has the largest part of its change and does work.
    fn function_with_change(&self, best: Candidate, parts: &ByKey<f64>) -> Option<PartOfChange> {
        let input = self.input;
        let has_part = |function: &FunctionId| parts[input.keys.total(*function)] >= MIN_PART;
        let may_be_named =
            |function: &FunctionId| input.is_specific(*function) && input.pass_through.may_do_work(*function);
        let whole = |function| Candidate { key: input.keys.total(function), set: input.totals[function], ..best };
        let mut chain: Vec<Candidate> =
            input.keys.functions().filter(has_part).filter(may_be_named).map(whole).collect();
        // The change in all stacks of a function, as a multiple of that of `best`. It is low if the function only lost
        // elsewhere what it gained here, and high if the stacks of an operator are only a part of its change.
        let whole_change = |candidate: &Candidate| candidate.change() / best.change();
        chain.retain(|candidate| whole_change(candidate) > parts[candidate.key] / 2.0);
        keep_largest(&mut chain, |candidate| parts[candidate.key]);
        keep_largest(&mut chain, whole_change);
        chain.sort_by(|a, b| a.set.size().total_cmp(&b.set.size()));
        let chosen = self.end_of_chain(&chain)?;
        Some(PartOfChange { function: input.key(chosen.key).function(), part: parts[chosen.key] })
    }
}

/// Keeps the candidates that have most of the largest value.
fn keep_largest(candidates: &mut Vec<Candidate>, value: impl Fn(&Candidate) -> f64) {
    let largest = candidates.iter().map(&value).fold(0.0, f64::max);
    candidates.retain(|candidate| value(candidate) > MOST_OF_CHANGE * largest);
}
