//! Finds the place of a cause in its program, and measures new and lost code around it.
//!
//! For a slower `regexp.compile` in the stack `main.search;regexp.MatchString;regexp.compile`, the caller is
//! `main.search`, and the call is `regexp.MatchString`. Code is *new* or *lost* if only one side has a function of its
//! name.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_compare::{CauseSite, Explanation, Sides};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::RuntimeWork;
use foldhash::HashSet;

/// A function has grown as a whole if this part of its division among its leaves is the same on both sides. If they go
/// from 50 and 50 % to 55 and 45 %, it may only run more often. At 70 and 30 %, one of them is slower.
const MIN_KEPT_SHAPE: f64 = 0.9;

#[derive(Debug, Clone, Default)]
pub(crate) struct Site {
    /// The nearest own code above the function. If the stacks disagree, the answer with the largest part of the growth
    /// wins, even with less than half, and "none" is an answer too. If there is none, and the library of the function
    /// or of its direct caller is unknown, it is that caller. Own code and work of the runtime have no caller.
    pub(crate) caller: Option<String>,
    /// The function of a library that the own code calls.
    pub(crate) call: Option<String>,
    /// The kind of the runtime's work that has more of the growth than the program and than any other kind.
    pub(crate) work: Option<RuntimeWork>,
    /// The share of the second side that is within the function, in code that the first side lacks.
    pub(crate) new_share: f64,
    /// The own function has grown with all its callees alike.
    pub(crate) has_grown_as_whole: bool,
}

impl Site {
    pub(crate) fn of(trees: Sides<&Tree>, function: &str, site: CauseSite<Arc<str>>) -> Site {
        let caller = site.caller.or(site.parent).map(|name| name.to_string());
        Site {
            has_grown_as_whole: site.work.is_none() && has_kept_shape(trees, caller.as_deref().unwrap_or(function)),
            caller,
            call: site.call.map(|name| name.to_string()),
            work: site.work,
            new_share: unknown_share(trees.after, function, &functions(trees.before)),
        }
    }
}

/// Returns whether a function divides its time among its callees as before. One with a single part has no shape.
fn has_kept_shape(trees: Sides<&Tree>, function: &str) -> bool {
    let Sides { before, after } = trees.map(|tree| parts_of(tree, function));
    let shared: f64 = before.iter().map(|(name, part)| after.get(name).map_or(0.0, |other| other.min(*part))).sum();
    shared >= MIN_KEPT_SHAPE && before.values().all(|part| *part < MIN_KEPT_SHAPE)
}

/// Returns the parts of a function by the functions in which its stacks end.
fn parts_of<'a>(tree: &'a Tree, function: &str) -> BTreeMap<&'a str, f64> {
    let mut is_inside = vec![false; tree.len() + 1];
    let mut parts = BTreeMap::<&str, f64>::new();
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        is_inside[node] = is_inside[tree.parents()[node] as usize] || name == function;
        if is_inside[node] && *value > 0 {
            *parts.entry(name).or_default() += *value as f64;
        }
    }
    let total: f64 = parts.values().sum();
    parts.values_mut().for_each(|part| *part /= total);
    parts
}

fn functions(tree: &Tree) -> HashSet<&str> {
    (1..=tree.len() as u32).map(|node| tree.name_of(node)).collect()
}

/// Returns the functions of both sides that call new code, each with the share of the second side that this code has.
pub(crate) fn callers_of_new_code(trees: Sides<&Tree>) -> BTreeMap<&str, f64> {
    let known = functions(trees.before);
    let tree = trees.after;
    let totals = tree.totals();
    let mut callers = BTreeMap::new();
    let mut is_new = vec![false; totals.len()];
    for node in 1..totals.len() {
        let parent = tree.parents()[node];
        is_new[node] = is_new[parent as usize] || !known.contains(tree.name_of(node as u32));
        if is_new[node] && !is_new[parent as usize] && parent != 0 {
            *callers.entry(tree.name_of(parent)).or_default() += totals[node] as f64 / totals[0] as f64;
        }
    }
    callers
}

/// Returns the share of the first side that is within a function, in code that has neither stayed nor moved.
pub(crate) fn lost_share(trees: Sides<&Tree>, function: &str, explanation: &Explanation) -> f64 {
    let mut known = functions(trees.after);
    known.extend(explanation.moved.iter().map(|(name, _)| &**name));
    unknown_share(trees.before, function, &known)
}

/// Returns the share of a tree that is within a function, and there within one that is not known.
fn unknown_share(tree: &Tree, function: &str, known: &HashSet<&str>) -> f64 {
    let mut is_inside = vec![false; tree.len() + 1];
    let mut is_unknown = vec![false; tree.len() + 1];
    let mut sum = 0.0;
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let parent = tree.parents()[node] as usize;
        let name = tree.name_of(node as u32);
        is_inside[node] = is_inside[parent] || name == function;
        is_unknown[node] = is_unknown[parent] || (is_inside[node] && !known.contains(name));
        if is_unknown[node] {
            sum += *value as f64;
        }
    }
    sum / (tree.total() as f64).max(1.0)
}

/// Returns the share of a tree that a JIT compiler has.
pub(crate) fn compilation_share(tree: &Tree) -> f64 {
    let mut is_compiler = vec![None; tree.name_count()];
    let mut is_inside = vec![false; tree.parents().len()];
    let mut sum = 0.0;
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        // Only the C++ code of the compiler counts, because its stubs stay after the warm-up.
        let is_entry = || name.contains("::") && RuntimeWork::of(name) == Some(RuntimeWork::Compilation);
        is_inside[node] = is_inside[tree.parents()[node] as usize]
            || *is_compiler[tree.name_ids()[node] as usize].get_or_insert_with(is_entry);
        if is_inside[node] {
            sum += *value as f64;
        }
    }
    sum / (tree.total() as f64).max(1.0)
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    fn handler(parse: i64, render: i64) -> Tree {
        let mut merger = TreeMerger::default();
        let node = merger.add_child(0, "handle", 0);
        merger.add_child(node, "parse", parse);
        merger.add_child(node, "render", render);
        merger.finish()
    }

    #[test]
    fn a_function_has_grown_as_a_whole_only_if_its_leaves_keep_their_parts() {
        let keeps_shape = |after: Tree| has_kept_shape(Sides { before: &handler(50, 50), after: &after }, "handle");
        assert_eq!([handler(110, 90), handler(140, 60)].map(keeps_shape), [true, false]);
    }
}
