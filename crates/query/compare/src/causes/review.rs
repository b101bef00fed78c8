//! Turns the attributions of a finished search into causes, one for each function.
//!
//! A round sees one change at a time. The review sees them all, and knows the load:
//!
//! 1. It tests each attribution again, now against the stacks that show the load.
//! 2. `moved` pairs opposite changes of the same work.
//! 3. `replaced` subtracts the work that a new function has taken over from others.
//! 4. `common_caller` attributes changes in several callees of one function to that function.
//! 5. The attributions of each function become one cause, and `functions` describes all other functions.

mod common_caller;
mod functions;
mod moved;
mod replaced;

use std::collections::{BTreeMap, BTreeSet};

use super::attribution::Attribution;
use super::candidate::Candidate;
use super::input::Input;
use super::search::Search;
use super::{Cause, Causes, KeyValues};
use crate::ids::{AttributionId, CauseId, Column, FunctionId, NodeId};
use crate::noise::LARGE_CHANGE;
use crate::runtime::runtime_work_of;
use crate::sums::{Sums, deviance};

struct Review<'a> {
    search: Search<'a>,
    input: &'a Input<'a>,
    /// The values of the stacks that show the load, and their ratio.
    rest: Sums,
    scale: f64,
    /// The attributions whose work has only moved, each with the function that has the opposite change.
    moved: BTreeMap<AttributionId, FunctionId>,
}

/// The causes, and the cause to which each attribution belongs.
struct Grouped {
    causes: Column<CauseId, Cause>,
    cause_of: Column<AttributionId, Option<CauseId>>,
}

pub(super) fn review(search: Search<'_>) -> Causes {
    let stacks_of_load = stacks_of_load(&search);
    let rest: Sums = stacks_of_load.iter().copied().sum();
    let mut review = Review { input: search.input, search, rest, scale: rest.ratio(), moved: BTreeMap::new() };

    let confirmed = review.confirmed_attributions();
    review.pair_opposite_changes(&confirmed);
    review.subtract_replaced_work(&review.without_moves(&confirmed));
    review.find_changed_callers(&review.without_moves(&confirmed));
    review.attribute_to_common_callers(&review.without_moves(&confirmed));

    let mut grouped = review.group_by_function(&confirmed);
    review.mark_cancelled_causes(&mut grouped);
    review.locate_causes(&mut grouped);
    let functions = review.function_results(&grouped);
    Causes {
        grown: review.grown_functions(&functions, &grouped),
        found: grouped.causes,
        scale: review.scale,
        rest: stacks_of_load.iter().map(|stack| stack.values()).collect(),
        background: review.search.background + review.search.all_remaining().without(rest).before,
        functions,
    }
}

/// Returns the remaining stacks that show the load, in the order of a depth-first walk. The work of the runtime counts only
/// if too little else remains.
fn stacks_of_load(search: &Search<'_>) -> Vec<Sums> {
    let input = search.input;
    let is_runtime_work = runtime_work_of(input.stacks, input.names);
    let is_of_program = |node: &&NodeId| {
        !is_runtime_work[**node] || input.noise.compares_amounts || input.locator.owner(**node).is_some()
    };
    let values = |node: &NodeId| search.remaining()[*node];
    let mut nodes = input.stacks.preorder();
    nodes.retain(|node| search.remains(*node));
    let of_program: Vec<Sums> = nodes.iter().filter(is_of_program).map(values).collect();
    if can_show_load(of_program.iter().copied().sum(), input.whole()) {
        of_program
    } else {
        nodes.iter().map(values).collect()
    }
}

fn can_show_load(stacks: Sums, whole: Sums) -> bool {
    !stacks.has_empty_side() && (stacks.before / whole.before).max(stacks.after / whole.after) >= LARGE_CHANGE
}

impl Review<'_> {
    fn attribution(&self, id: AttributionId) -> &Attribution {
        &self.search.attributions[id]
    }

    fn change_of(&self, id: AttributionId) -> f64 {
        self.attribution(id).change(self.scale)
    }

    /// Returns the own function that calls the function of an attribution in its stacks.
    fn own_caller_of(&self, id: AttributionId) -> Option<FunctionId> {
        let attribution = self.attribution(id);
        if !attribution.has_stacks() {
            return None;
        }
        self.search.site(attribution.function, self.scale, |other| other == id).caller
    }

    /// A round has tested each attribution against stacks that still had the later ones.
    fn confirmed_attributions(&self) -> Vec<AttributionId> {
        let against_load = |id: AttributionId| Candidate { rest: self.rest, ..self.attribution(id).best };
        self.search.attributions.ids().filter(|id| against_load(*id).is_significant(self.input.noise)).collect()
    }

    fn without_moves(&self, ids: &[AttributionId]) -> Vec<AttributionId> {
        ids.iter().copied().filter(|id| !self.moved.contains_key(id)).collect()
    }

    /// A function that has both a real change and a move is listed with the real change alone. So the moves come last.
    fn group_by_function(&self, ids: &[AttributionId]) -> Grouped {
        let mut causes = Column::<CauseId, Cause>::default();
        let mut cause_of = Column::filled(None, self.search.attributions.len());
        let mut by_function = BTreeMap::new();
        let moves = ids.iter().copied().filter(|id| self.moved.contains_key(id));
        for id in self.without_moves(ids).into_iter().chain(moves) {
            let attribution = self.attribution(id);
            let function = attribution.function;
            let moved = self.moved.get(&id).copied();
            let cause = *by_function
                .entry(function)
                .or_insert_with(|| causes.push(Cause { function, moved, ..Cause::default() }));
            if causes[cause].moved.is_some() == moved.is_some() {
                self.add_to_cause(&mut causes[cause], attribution);
            }
            cause_of[id] = Some(cause);
        }
        Grouped { causes, cause_of }
    }

    fn add_to_cause(&self, cause: &mut Cause, attribution: &Attribution) {
        let values = attribution.best.set.values();
        cause.values += values;
        cause.keys.push(KeyValues { key: self.input.key(attribution.best.key), values });
        cause.dispersion = cause.dispersion.max(attribution.best.dispersion);
        cause.replaced += attribution.replaced;
        cause.alternatives.extend(&attribution.alternatives);
    }

    /// Opposite changes within one function can cancel. Its work has then moved within itself.
    fn mark_cancelled_causes(&self, grouped: &mut Grouped) {
        for cause in grouped.causes.values_mut() {
            if deviance(Sums::of(cause.values), self.rest) < self.input.noise.threshold * cause.dispersion {
                cause.moved.get_or_insert(FunctionId::ROOT);
            }
        }
    }

    /// Sets the sites of the causes that have stacks. Each takes a pass over the tree, but the rounds bound their number.
    fn locate_causes(&self, grouped: &mut Grouped) {
        let Grouped { causes, cause_of } = grouped;
        let with_stacks = cause_of.ids().filter(|id| self.attribution(*id).has_stacks());
        for cause in BTreeSet::from_iter(with_stacks.filter_map(|id| cause_of[id])) {
            causes[cause].site = self.search.site(causes[cause].function, self.scale, |id| cause_of[id] == Some(cause));
        }
    }
}
