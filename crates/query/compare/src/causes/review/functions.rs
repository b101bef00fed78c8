//! Describes all functions, whether they are causes or not: how much of each the causes explain, and which have grown most
//! evidently as a whole.

use super::{Grouped, Review};
use crate::causes::candidate::CALL_PENALTY;
use crate::causes::{Cause, FunctionResult, KeyValues};
use crate::ids::{ByFunction, FunctionId, KeyId};
use crate::keys::Key;
use crate::sums::deviance;

/// The length of [`Causes::grown`](crate::causes::Causes::grown). A caller tests each entry in other profiles, so of 20
/// functions that have grown, it gets only the 8 most evident.
const MAX_GROWN: usize = 8;

/// The deviance of all stacks of a function against the others.
struct Growth {
    function: FunctionId,
    deviance: f64,
}

impl Review<'_> {
    pub(super) fn function_results(&self, grouped: &Grouped) -> ByFunction<FunctionResult> {
        let keys = self.input.keys;
        let mut results: ByFunction<_> =
            keys.functions().map(|function| self.result_of_total(function, grouped)).collect();
        for (id, key) in keys.all.iter() {
            if !key.is_total() && self.search.remaining_of(id).size() > 0.0 {
                let highest = &mut results[key.function()].unexplained_evidence;
                *highest = highest.max(self.unexplained_evidence_of_call(id));
            }
        }
        results
    }

    fn result_of_total(&self, function: FunctionId, grouped: &Grouped) -> FunctionResult {
        let key = self.input.keys.total(function);
        let total = self.input.totals[function];
        let unexplained = self.search.remaining_of(key);
        let dispersion = self.input.noise.dispersion(key, total, self.input.whole().without(total));
        FunctionResult {
            explained: total.without(unexplained).values(),
            cause: self.search.main_attribution_of(function).and_then(|id| grouped.cause_of[id]),
            dispersion,
            unexplained_evidence: deviance(unexplained, self.rest.without(unexplained)) / dispersion,
        }
    }

    /// Returns the squared z-score of the remaining stacks of a call or a self value, less its penalty.
    fn unexplained_evidence_of_call(&self, key: KeyId) -> f64 {
        let set = self.search.remaining_of(key);
        let rest = self.rest.without(set);
        deviance(set, rest) / self.input.noise.dispersion(key, set, rest) - CALL_PENALTY
    }

    /// Returns the functions whose growth is beyond sampling noise and is no move, the most evident first.
    pub(super) fn grown_functions(&self, results: &ByFunction<FunctionResult>, grouped: &Grouped) -> Vec<Cause> {
        let noise = self.input.noise;
        let has_moved =
            |function: FunctionId| results[function].cause.is_some_and(|id| grouped.causes[id].moved.is_some());
        let mut growths: Vec<Growth> = results.ids().filter_map(|function| self.growth_of(function)).collect();
        growths
            .retain(|growth| growth.deviance >= noise.threshold * noise.sample_weight && !has_moved(growth.function));
        // Of a chain with the same stacks, only the innermost function stays. It has the highest number.
        growths.sort_by(|a, b| b.deviance.total_cmp(&a.deviance).then(b.function.cmp(&a.function)));
        growths.dedup_by_key(|growth| growth.deviance);
        growths.iter().take(MAX_GROWN).map(|growth| self.whole_function_as_cause(growth.function)).collect()
    }

    /// Returns `None` unless a function is old and specific, and has grown.
    fn growth_of(&self, function: FunctionId) -> Option<Growth> {
        let total = self.input.totals[function];
        let has_grown = total.before > 0.0 && total.change(self.scale) > 0.0 && self.input.is_specific(function);
        has_grown.then(|| Growth { function, deviance: deviance(total, self.input.whole().without(total)) })
    }

    fn whole_function_as_cause(&self, function: FunctionId) -> Cause {
        let values = self.input.totals[function].values();
        let keys = vec![KeyValues { key: Key::Total(function), values }];
        Cause { function, values, keys, dispersion: self.input.noise.sample_weight, ..Cause::default() }
    }
}
