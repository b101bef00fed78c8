//! The stacks behind the causes of a comparison, for callers that follow them in other profiles.

use std::sync::Arc;

use crate::causes::{Cause, Causes};
use crate::ids::{ByFunction, FunctionId};
use crate::keys::Key;
use crate::moves::Moves;
use crate::sides::{Side, Sides};

/// A set of stacks, by the names of its functions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StackSet {
    /// The stacks that contain a function.
    Total(Arc<str>),
    /// The stacks that end in a function.
    SelfValue(Arc<str>),
    /// The stacks in which the first function calls the second.
    Call(Arc<str>, Arc<str>),
}

/// A function that is slower or faster.
#[derive(Debug, Clone)]
pub struct CauseStacks {
    /// Its names on the left and on the right side. They differ if it was renamed.
    pub names: Sides<Arc<str>>,
    /// The stacks that it explains, with the names of both sides.
    pub sets: Vec<StackSet>,
    /// The values of these stacks on both sides, without those of earlier causes.
    pub values: Sides<f64>,
    /// The part of the left value that is the work of other functions, which this one has replaced.
    pub replaced: f64,
    /// Those of the sets that only the right side has, and their value there.
    new_sets: Vec<StackSet>,
    new_value: f64,
}

impl CauseStacks {
    /// Returns all stacks of a function that both sides have.
    pub fn whole(name: Arc<str>, values: Sides<f64>) -> CauseStacks {
        let sets = vec![StackSet::Total(name.clone())];
        let names = Sides { before: name.clone(), after: name };
        CauseStacks { names, sets, values, replaced: 0.0, new_sets: Vec::new(), new_value: 0.0 }
    }

    /// Returns the new stacks of a cause that also has old ones. The noise of the old ones does not apply to them.
    pub fn new_part(&self) -> Option<CauseStacks> {
        (self.values.before > 0.0 && self.new_value > 0.0).then(|| CauseStacks {
            sets: self.new_sets.clone(),
            values: Sides { before: 0.0, after: self.new_value },
            replaced: 0.0,
            ..self.clone()
        })
    }
}

/// The causes and the moves of a comparison.
#[derive(Debug, Clone, Default)]
pub struct Explanation {
    /// The most likely cause is first.
    pub causes: Vec<CauseStacks>,
    /// The whole functions whose growth is most evident. They overlap, and their growth can be spread over many callees.
    pub grown: Vec<CauseStacks>,
    /// The ratio between the sides in the stacks that no cause explains.
    pub scale: f64,
    /// The functions that were renamed or inlined. Each has its new name, if that is known.
    pub moved: Vec<(Arc<str>, Option<Arc<str>>)>,
}

impl Explanation {
    pub(crate) fn new(moves: &Moves, causes: &Causes, names: &ByFunction<Arc<str>>) -> Explanation {
        let names = Names { names, moves };
        let changes = causes.found.values().filter(|cause| cause.moved.is_none() && cause.function != FunctionId::ROOT);
        let moved_causes = causes.found.values().filter(|cause| cause.moved.is_some()).map(|cause| cause.function);
        let moved = moves.moved.keys().copied().chain(moved_causes);
        Explanation {
            causes: changes.map(|cause| names.stacks_of(cause)).collect(),
            grown: causes.grown.iter().map(|cause| names.stacks_of(cause)).collect(),
            scale: causes.scale,
            moved: moved.map(|function| (names.of(function, Side::Left), names.if_renamed(function))).collect(),
        }
    }
}

/// Gives functions the names that they have on each side. The search knows a renamed one only by its old name.
struct Names<'a> {
    names: &'a ByFunction<Arc<str>>,
    moves: &'a Moves,
}

impl Names<'_> {
    fn of(&self, function: FunctionId, side: Side) -> Arc<str> {
        match side {
            Side::Left => self.names[function].clone(),
            Side::Right => self.names[self.moves.new_name(function)].clone(),
        }
    }

    fn if_renamed(&self, function: FunctionId) -> Option<Arc<str>> {
        self.moves.renamed.get(&function).map(|new| self.names[*new].clone())
    }

    fn set_of(&self, key: Key, side: Side) -> StackSet {
        match key {
            Key::Total(function) => StackSet::Total(self.of(function, side)),
            Key::SelfValue(function) => StackSet::SelfValue(self.of(function, side)),
            Key::Call { caller, callee } => StackSet::Call(self.of(caller, side), self.of(callee, side)),
        }
    }

    fn stacks_of(&self, cause: &Cause) -> CauseStacks {
        let on_both_sides = |key: Key| [self.set_of(key, Side::Left), self.set_of(key, Side::Right)];
        let mut sets: Vec<StackSet> = cause.keys.iter().flat_map(|part| on_both_sides(part.key)).collect();
        sets.dedup();
        let new = cause.keys.iter().filter(|part| part.values.before == 0.0);
        CauseStacks {
            names: Sides::from_fn(|side| self.of(cause.function, side)),
            sets,
            values: cause.values,
            replaced: cause.replaced,
            new_sets: new.clone().map(|part| self.set_of(part.key, Side::Right)).collect(),
            new_value: new.map(|part| part.values.after).sum(),
        }
    }
}
