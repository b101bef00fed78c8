//! Finds the place of a cause in its program: the own code that calls it, and whether it is work of the runtime.

use std::collections::BTreeMap;
use std::iter::successors;
use std::sync::Arc;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, RuntimeWork, without_position};
use foldhash::HashSet;

use crate::history::{History, HistoryScope};

/// Source files are read from this time at the end of a side.
const FILES_MS: i64 = 15 * crate::MINUTE;

/// Tells the own code of a service from its libraries.
#[cfg_attr(test, derive(Default))]
pub(crate) struct Ownership<'a> {
    by_name: OwnCode<'a>,
    by_file: BTreeMap<String, bool>,
}

impl<'a> Ownership<'a> {
    pub(crate) async fn read<H: History>(history: &'a H, side: &HistoryScope) -> Result<Self, H::Error> {
        let end = side.during(side.from_ms.max(side.until_ms - FILES_MS), side.until_ms);
        Ok(Ownership { by_name: history.own_code(), by_file: history.owners(&end).await? })
    }

    /// Returns `None` if neither the name nor the file of a function tells.
    pub(crate) fn is_own(&self, name: &str) -> Option<bool> {
        self.by_file.get(name).copied().or_else(|| {
            let origin = Frame { name, ..Frame::default() }.origin(self.by_name);
            (!origin.library.is_empty()).then_some(origin.kind == CodeKind::Own)
        })
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Place {
    /// The nearest own code above most of the growth, unless the function is own code itself. If there is none, and the
    /// library of the function or of its direct caller is unknown, it is that caller.
    pub(crate) caller: Option<String>,
    /// Set if most of the growth is work of the runtime.
    pub(crate) work: Option<RuntimeWork>,
    /// The share of the second side that is within the function, in code that the first side lacks.
    pub(crate) new_share: f64,
}

impl Place {
    pub(crate) fn of(trees: Sides<&Tree>, names: &Sides<Arc<str>>, ownership: &Ownership<'_>) -> Place {
        let itself = ownership.is_own(&names.after);
        let mut callers = BTreeMap::<Option<&str>, f64>::new();
        let mut works = BTreeMap::<Option<RuntimeWork>, f64>::new();
        for (tree, name, sign) in [(trees.before, &names.before, -1.0), (trees.after, &names.after, 1.0)] {
            let totals = tree.totals();
            let mut facts = vec![None; tree.name_count()];
            // For each node: the nearest own code, the work, and whether it is within the function.
            let mut above = vec![(None, None, false); totals.len()];
            for node in 1..totals.len() as u32 {
                let parent = tree.parents()[node as usize];
                let (caller, work, is_inside) = above[parent as usize];
                let frame = tree.name_of(node);
                let (is_own, own_work) = *facts[tree.name_ids()[node as usize] as usize]
                    .get_or_insert_with(|| (ownership.is_own(frame) == Some(true), RuntimeWork::of(frame)));
                let work = work.or(own_work);
                let share = |values: &[i64]| sign * values[node as usize] as f64 / totals[0] as f64;
                if !is_inside && frame == &**name {
                    let is_unknown = |direct: &&str| itself.is_none() || ownership.is_own(direct).is_none();
                    let direct = if parent == 0 { None } else { Some(tree.name_of(parent)).filter(is_unknown) };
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
        let needs_caller = itself != Some(true) && work.is_none();
        let caller = largest(callers).map(str::to_owned);
        let is_own = |name: &String| ownership.is_own(name) == Some(true);
        let caller = if !needs_caller {
            None
        } else if caller.as_ref().is_some_and(is_own) {
            caller
        } else {
            caller_of_async_twin(trees.after, &names.after, ownership).or(caller)
        };
        Place { caller, work, new_share: unknown_share(trees.after, &names.after, &functions(trees.before)) }
    }
}

/// Asynchronous SQLAlchemy runs `Session.execute` in a greenlet, whose stacks start there. The stacks of its caller have
/// `AsyncSession.execute`. Returns the own code that calls such a twin of the stacks of a function.
fn caller_of_async_twin(tree: &Tree, function: &str, ownership: &Ownership<'_>) -> Option<String> {
    let totals = tree.totals();
    let callers =
        |node: u32| successors(Some(node), |node| Some(tree.parents()[*node as usize])).take_while(|node| *node != 0);
    let heaviest = |is_wanted: &dyn Fn(&str) -> bool, start_of: &dyn Fn(u32) -> Option<u32>| {
        let mut sums = BTreeMap::<Option<&str>, f64>::new();
        for node in (1..totals.len() as u32).filter(|node| is_wanted(tree.name_of(*node))) {
            *sums.entry(start_of(node).map(|start| tree.name_of(start))).or_default() += totals[node as usize] as f64;
        }
        largest(sums)
    };
    let start = heaviest(&|name| name == function, &|node| callers(node).last())?;
    let own_caller = |node: u32| callers(node).find(|node| ownership.is_own(tree.name_of(*node)) == Some(true));
    let is_twin = |name: &str| without_position(name).strip_prefix("Async") == Some(without_position(start));
    heaviest(&is_twin, &own_caller).map(str::to_owned)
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
pub(crate) fn lost_share(trees: Sides<&Tree>, function: &str, moved: &[(Arc<str>, Option<Arc<str>>)]) -> f64 {
    let mut known = functions(trees.after);
    known.extend(moved.iter().map(|(name, _)| &**name));
    unknown_share(trees.before, function, &known)
}

/// Returns the share of a tree that is within a function, and there within one that is not known.
fn unknown_share(tree: &Tree, function: &str, known: &HashSet<&str>) -> f64 {
    // For each node: whether it is within the function, and whether also within unknown code.
    let mut above = vec![(false, false); tree.len() + 1];
    let mut sum = 0.0;
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let (is_inside, is_unknown) = above[tree.parents()[node] as usize];
        let name = tree.name_of(node as u32);
        let is_inside = is_inside || name == function;
        let is_unknown = is_unknown || (is_inside && !known.contains(name));
        above[node] = (is_inside, is_unknown);
        if is_unknown {
            sum += *value as f64;
        }
    }
    sum / (tree.total() as f64).max(1.0)
}

fn largest<T>(growths: impl IntoIterator<Item = (Option<T>, f64)>) -> Option<T> {
    let (item, _) = growths.into_iter().max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    item
}

/// Returns the share of a tree that a runtime spends on compiling.
pub(crate) fn compiling(tree: &Tree) -> f64 {
    let mut is_compiler = vec![None; tree.name_count()];
    let mut is_inside = vec![false; tree.parents().len()];
    let mut sum = 0.0;
    for (node, value) in tree.self_values().iter().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        // Stubs stay after the warm-up.
        let is_entry = || name.contains("::") && RuntimeWork::of(name) == Some(RuntimeWork::Compilation);
        is_inside[node] = is_inside[tree.parents()[node] as usize]
            || *is_compiler[tree.name_ids()[node] as usize].get_or_insert_with(is_entry);
        if is_inside[node] {
            sum += *value as f64;
        }
    }
    sum / (tree.total() as f64).max(1.0)
}
