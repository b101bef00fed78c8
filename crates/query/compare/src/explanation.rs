//! The stacks behind the causes of a comparison, for callers that follow them in other profiles.

use std::sync::Arc;

use crate::causes::{Cause, Causes};
use crate::keys::Key;
use crate::moves::Moves;
use crate::sides::{Side, Sides};
use crate::stacks::ROOT;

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
        let part = || CauseStacks {
            sets: self.new_sets.clone(),
            values: Sides { before: 0.0, after: self.new_value },
            replaced: 0.0,
            ..self.clone()
        };
        (self.values.before > 0.0 && self.new_value > 0.0).then(part)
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
    pub(crate) fn new(moves: &Moves, causes: &Causes, names: &[Arc<str>]) -> Explanation {
        let name = |function: u32, side: Side| {
            let renamed = moves.renamed.get(&function).filter(|_| side == Side::Right);
            names[*renamed.unwrap_or(&function) as usize].clone()
        };
        let stacks_of = |cause: &Cause| {
            let set = |key: Key, side: Side| match key {
                Key::Total(function) => StackSet::Total(name(function, side)),
                Key::SelfValue(function) => StackSet::SelfValue(name(function, side)),
                Key::Call(caller, callee) => StackSet::Call(name(caller, side), name(callee, side)),
            };
            let mut sets: Vec<StackSet> =
                cause.keys.iter().flat_map(|(key, _)| [set(*key, Side::Left), set(*key, Side::Right)]).collect();
            sets.dedup();
            let new = cause.keys.iter().filter(|(_, values)| values.before == 0.0);
            CauseStacks {
                names: Sides { before: name(cause.function, Side::Left), after: name(cause.function, Side::Right) },
                sets,
                values: cause.values,
                replaced: cause.replaced,
                new_sets: new.clone().map(|(key, _)| set(*key, Side::Right)).collect(),
                new_value: new.map(|(_, values)| values.after).sum(),
            }
        };
        let changes = causes.found.iter().filter(|cause| cause.moved.is_none() && cause.function != ROOT);
        let moved_work = causes.found.iter().filter(|cause| cause.moved.is_some()).map(|cause| &cause.function);
        let with_new_name =
            |old: &u32| (name(*old, Side::Left), moves.renamed.contains_key(old).then(|| name(*old, Side::Right)));
        Explanation {
            causes: changes.map(stacks_of).collect(),
            grown: causes.grown.iter().map(stacks_of).collect(),
            scale: causes.scale,
            moved: moves.moved.keys().chain(moved_work).map(with_new_name).collect(),
        }
    }
}
