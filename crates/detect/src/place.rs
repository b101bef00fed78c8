//! Finds the place of a cause in its program: the own code that calls it, and whether it is work of the runtime.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork};
use foldhash::HashSet;

#[derive(Debug, Clone, Default)]
pub(crate) struct Place {
    /// The nearest own code above most of the growth, unless the function is own code itself. If no name tells its library,
    /// it is the direct caller.
    pub(crate) caller: Option<String>,
    /// Set if most of the growth is work of the runtime.
    pub(crate) work: Option<RuntimeWork>,
    /// The share of the second side that is within the function, in code that the first side lacks.
    pub(crate) new_share: f64,
}

impl Place {
    pub(crate) fn of(trees: [&Tree; 2], names: &[Arc<str>; 2], own: OwnCode<'_>) -> Place {
        let origin = |name: &str| Frame { name, ..Frame::default() }.origin(own);
        let itself = origin(&names[1]);
        let (mut callers, mut works) =
            (BTreeMap::<Option<&str>, f64>::new(), BTreeMap::<Option<RuntimeWork>, f64>::new());
        for ((tree, name), sign) in trees.into_iter().zip(names).zip([-1.0, 1.0]) {
            let (totals, mut facts) = (tree.totals(), vec![None; tree.name_count()]);
            // For each node: the nearest own code, the work, and whether it is within the function.
            let mut above = vec![(None, None, false); totals.len()];
            for node in 1..totals.len() as u32 {
                let parent = tree.parents()[node as usize];
                let (caller, work, is_inside) = above[parent as usize];
                let frame = tree.name_of(node);
                let (is_own, own_work) = *facts[tree.name_ids()[node as usize] as usize].get_or_insert_with(|| {
                    let found = origin(frame);
                    (found.kind == CodeKind::Own && !found.library.is_empty(), RuntimeWork::of(frame))
                });
                let work = work.or(own_work);
                let share = |values: &[i64]| sign * values[node as usize] as f64 / totals[0] as f64;
                if !is_inside && frame == &**name {
                    let direct = Some(tree.name_of(parent)).filter(|_| parent != 0 && itself.library.is_empty());
                    *callers.entry(caller.or(direct)).or_default() += share(&totals);
                }
                let is_inside = is_inside || frame == &**name;
                if is_inside {
                    *works.entry(work).or_default() += share(tree.self_values());
                }
                above[node as usize] = (if is_own { Some(frame) } else { caller }, work, is_inside);
            }
        }
        let work = largest(works);
        let is_own = itself.kind == CodeKind::Own && !itself.library.is_empty();
        Place {
            caller: largest(callers).filter(|_| !is_own && work.is_none()).map(str::to_owned),
            work,
            new_share: new_share(trees, &names[1]),
        }
    }
}

fn new_share([old, new]: [&Tree; 2], function: &str) -> f64 {
    let known: HashSet<&str> = (1..=old.len() as u32).map(|node| old.name_of(node)).collect();
    // For each node: whether it is within the function, and whether also within new code.
    let (mut above, mut sum) = (vec![(false, false); new.len() + 1], 0.0);
    for (node, value) in new.self_values().iter().enumerate().skip(1) {
        let ((is_inside, is_new), name) = (above[new.parents()[node] as usize], new.name_of(node as u32));
        let is_inside = is_inside || name == function;
        above[node] = (is_inside, is_new || (is_inside && !known.contains(name)));
        sum += if above[node].1 { *value as f64 } else { 0.0 };
    }
    sum / (new.total() as f64).max(1.0)
}

fn largest<T>(growths: impl IntoIterator<Item = (Option<T>, f64)>) -> Option<T> {
    growths.into_iter().max_by(|a, b| a.1.total_cmp(&b.1))?.0
}

/// Returns the share of a tree that a runtime spends on compiling.
pub(crate) fn compiling(tree: &Tree) -> f64 {
    let (mut is_compiler, mut is_inside) = (vec![None; tree.name_count()], vec![false; tree.parents().len()]);
    let mut sum = 0.0;
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        // Stubs stay after the warm-up.
        let is_entry = || name.contains("::") && RuntimeWork::of(name) == Some(RuntimeWork::Compilation);
        is_inside[node] = is_inside[tree.parents()[node] as usize]
            || *is_compiler[tree.name_ids()[node] as usize].get_or_insert_with(is_entry);
        sum += if is_inside[node] { *value as f64 } else { 0.0 };
    }
    sum / (tree.total() as f64).max(1.0)
}
