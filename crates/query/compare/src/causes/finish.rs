//! Turns the attributions of all rounds into causes, one for each function.

use std::collections::{BTreeMap, BTreeSet};

use super::{Attribution, CALL_PENALTY, Candidate, Cause, Causes, Explained, Search, Test};
use crate::comparison::MIN_CAUSE;
use crate::keys::Key;
use crate::locator::MOST_OF_CHANGE;
use crate::noise::{Sums, deviance};
use crate::stacks::{ROOT, excess};

/// The length of [`Causes::grown`].
const MAX_GROWN: usize = 8;

impl Search<'_> {
    pub(super) fn finish(mut self) -> Causes {
        let of_load = self.stacks_of_load();
        let rest = Sums::total(&of_load);
        let noise = self.noise;
        let scale = rest.after / rest.before;
        // Each attribution was tested against stacks that still had the later ones.
        let stands = |attribution: &Attribution| Candidate { rest, ..attribution.best }.is_significant(noise);
        let standing: Vec<usize> = (0..self.attributions.len()).filter(|i| stands(&self.attributions[*i])).collect();
        let moved = self.moved(&standing, scale);
        // If a call moved, its callee is not the other place. The caller that it had or has there is.
        for (a, b) in &moved {
            let Attribution { function, caller, .. } = self.attributions[*b];
            if matches!(self.keys.all[self.attributions[*a].best.key], Key::Call(_, callee) if callee == function) {
                self.attributions[*b].function = caller.unwrap_or(function);
            }
        }
        let mut moved: BTreeMap<usize, u32> =
            moved.into_iter().map(|(a, b)| (a, self.attributions[b].function)).collect();
        let changes: Vec<usize> = standing.iter().copied().filter(|i| !moved.contains_key(i)).collect();
        moved.extend(self.subtract_replaced(&changes, rest));
        for &i in &changes {
            if let Some(function) = self.function_with_other_caller(&self.attributions[i], scale) {
                moved.entry(i).or_insert(function);
            }
        }
        self.join_callees(changes.into_iter().filter(|i| !moved.contains_key(i)), scale);

        let mut found: Vec<Cause> = Vec::new();
        let mut by_function = BTreeMap::new();
        let mut cause_of = vec![None; self.attributions.len()];
        // A function that also has a real change is listed with that alone.
        let (moves, changes): (Vec<usize>, Vec<usize>) = standing.iter().partition(|i| moved.contains_key(*i));
        for i in changes.into_iter().chain(moves) {
            let Attribution { best, function, rivals, replaced, .. } = &self.attributions[i];
            let moved = moved.get(&i).copied();
            let index = *by_function.entry(*function).or_insert_with(|| {
                found.push(Cause { function: *function, moved, ..Cause::default() });
                found.len() - 1
            });
            let cause = &mut found[index];
            if cause.moved.is_some() == moved.is_some() {
                cause.values += best.values();
                cause.keys.push((self.keys.all[best.key], best.values()));
                cause.dispersion = cause.dispersion.max(best.dispersion);
                cause.replaced += replaced;
                cause.rivals.extend(rivals);
            }
            cause_of[i] = Some(index);
        }
        // Opposite changes within a function can cancel.
        for cause in &mut found {
            if deviance(Sums::of(cause.values), rest) < noise.threshold * cause.dispersion {
                cause.moved.get_or_insert(ROOT);
            }
        }
        // Only the attributions of rounds have nodes, and their number is bounded.
        let of_rounds =
            self.attributions.iter().zip(&cause_of).filter(|(attribution, _)| !attribution.leaves.is_empty());
        for index in BTreeSet::from_iter(of_rounds.filter_map(|(_, cause)| *cause)) {
            found[index].site =
                self.site(found[index].function, scale, |attribution| cause_of[attribution] == Some(index));
        }
        let mut explained = Vec::new();
        let mut tests = Vec::new();
        for (function, total) in self.functions().zip(&self.totals) {
            let key = self.keys.total(function);
            let cause = self.largest_changes[function as usize].attribution.and_then(|i| cause_of[i]);
            let unexplained = self.sums[key];
            explained.push(Explained { values: total.without(unexplained).values(), cause });
            let dispersion = noise.dispersion(key, *total, self.totals[ROOT as usize].without(*total));
            tests.push(Test { dispersion, evidence: deviance(unexplained, rest.without(unexplained)) / dispersion });
        }
        for (key, set) in self.sums.iter().enumerate().filter(|(_, set)| set.size() > 0.0) {
            if let Key::Call(caller, _) | Key::SelfValue(caller) = self.keys.all[key] {
                let rest = rest.without(*set);
                let evidence = deviance(*set, rest) / noise.dispersion(key, *set, rest) - CALL_PENALTY;
                let test = &mut tests[caller as usize];
                test.evidence = test.evidence.max(evidence);
            }
        }
        let has_moved =
            |function: u32| explained[function as usize].cause.is_some_and(|cause| found[cause].moved.is_some());
        Causes {
            grown: self.grown(scale, has_moved),
            found,
            scale,
            rest: of_load.iter().map(|sums| sums.values()).collect(),
            background: self.background + self.whole().without(rest).before,
            explained,
            tests,
        }
    }

    fn grown(&self, scale: f64, has_moved: impl Fn(u32) -> bool) -> Vec<Cause> {
        let evidence = |function: u32| {
            let total = self.totals[function as usize];
            let has_grown = total.before > 0.0 && excess(total.values(), scale) > 0.0 && self.is_specific(function);
            if has_grown { deviance(total, self.totals[ROOT as usize].without(total)) } else { 0.0 }
        };
        let mut all: Vec<(f64, u32)> = self.functions().map(|function| (evidence(function), function)).collect();
        all.retain(|(evidence, function)| {
            *evidence >= self.noise.threshold * self.noise.weight && !has_moved(*function)
        });
        // Of a chain with the same stacks, the callee has the later number.
        all.sort_by(|(evidence_a, a), (evidence_b, b)| evidence_b.total_cmp(evidence_a).then(b.cmp(a)));
        all.dedup_by_key(|(evidence, _)| *evidence);
        let cause = |(_, function): (f64, u32)| {
            let values = self.totals[function as usize].values();
            let keys = vec![(Key::Total(function), values)];
            let dispersion = self.noise.weight;
            Cause { function, values, keys, dispersion, ..Cause::default() }
        };
        all.into_iter().take(MAX_GROWN).map(cause).collect()
    }

    /// Returns the remaining stacks that show the load, in the order of a depth-first walk. The work of the runtime counts only
    /// if too little else remains.
    fn stacks_of_load(&self) -> Vec<Sums> {
        let mut nodes = self.stacks.preorder();
        nodes.retain(|node| self.self_values[*node as usize] != Sums::ZERO);
        let values = |node: &u32| self.self_values[*node as usize];
        let of_program = Vec::from_iter(nodes.iter().filter(|node| !self.is_runtime[**node as usize]).map(values));
        if self.is_large_enough_for_load(Sums::total(&of_program).values()) {
            of_program
        } else {
            nodes.iter().map(values).collect()
        }
    }

    /// Attributes changes with the same direction in several callees of a function to this function. All library code below
    /// an own function counts as its callees.
    fn join_callees(&mut self, attributions: impl Iterator<Item = usize>, scale: f64) {
        let mut groups: BTreeMap<(u32, bool), Vec<(usize, f64)>> = BTreeMap::new();
        let attributions: Vec<usize> = attributions.collect();
        for &i in &attributions {
            let Attribution { best, function, caller, leaves, .. } = &self.attributions[i];
            let change = excess(best.values(), scale);
            // The stacks that remain of a caller can be its self value alone. They are then no callee of its caller.
            let is_self_value = leaves
                .first()
                .is_some_and(|(leaf, value)| leaf == function && value / change > MOST_OF_CHANGE)
                && attributions.iter().any(|other| *other < i && self.attributions[*other].caller == Some(*function));
            let is_whole_function = matches!(self.keys.all[best.key], Key::Total(_)) && !is_self_value;
            let caller = if is_whole_function { caller.unwrap_or(ROOT) } else { *function };
            let owner = if leaves.is_empty() { None } else { self.site(*function, scale, |other| other == i).caller };
            let caller = owner.filter(|owner| self.is_specific(*owner)).unwrap_or(caller);
            // The places of waiting are the answer, also if one function of a framework calls them all.
            let is_place = self.noise.is_waiting() && self.locator.is_own(*function) && !self.locator.is_own(caller);
            let caller = if is_place { ROOT } else { caller };
            groups.entry((caller, change > 0.0)).or_default().push((i, change.abs()));
        }
        for ((caller, _), group) in groups {
            let sum: f64 = group.iter().map(|(_, change)| change).sum();
            let is_spread = group.iter().all(|(_, change)| *change <= MOST_OF_CHANGE * sum);
            let functions = group.iter().map(|(i, _)| self.attributions[*i].function);
            // Callees below the floor would be no causes on their own.
            let has_cause = group.iter().any(|(_, change)| *change >= MIN_CAUSE * self.totals[ROOT as usize].before);
            if is_spread && self.is_specific(caller) && !(has_cause && self.would_hide(caller, functions)) {
                for (i, _) in group {
                    let callee = std::mem::replace(&mut self.attributions[i].function, caller);
                    self.attributions[i].rivals.insert(0, callee);
                }
            }
        }
    }
}
