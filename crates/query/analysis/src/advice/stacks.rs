//! Finds the waste in the stacks of a service, with the own code that causes it.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{CallSite, CallTree};
use flamestore_flamegraph::summary::CodeAmount;
use flamestore_flamegraph::{FrameOrigin, Tree};
use flamestore_model::frame::{function_of, is_profiler};
use foldhash::HashMap;

use super::rules::{
    GARBAGE_COLLECTION, RULES, Rule, STACK_TRACE, is_start_up, is_without_code, number_of_rule, rule_of,
};

// Each rule, and the two kinds of frames without one, have a bit in `amounts_by_rule`.
const _: () = assert!(RULES.len() + 2 <= u64::BITS as usize);

/// A slice with less CPU time shows nothing, and fewer slices cannot tell start-up from lasting work.
const MIN_SLICE_SECONDS: f64 = 0.2;
const MIN_SLICES: usize = 3;
/// Waste lasts if all of this many last slices have at least half of the minimum share of its rule. If only some of them
/// have, it needs [`MIN_LASTING`] of all slices.
const LAST_SLICES: usize = 2;
const MIN_LASTING: f64 = 0.66;
/// Less waste may be a few samples by chance.
const MIN_WASTE_SECONDS: f64 = 0.5;
/// Maximum number of functions in the link of an item. It has the largest.
const MAX_LINKED_FUNCTIONS: usize = 30;

/// The stacks of one rule below one own function.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    /// The index in [`RULES`].
    rule: usize,
    caller: Option<String>,
    function: String,
}

/// The waste in a part of the time.
pub(super) struct Slice {
    total: f64,
    without_code: f64,
    waste: BTreeMap<Place, f64>,
}

pub(super) struct Waste {
    pub(super) rule: &'static Rule,
    pub(super) function: String,
    /// Matches all functions that do the work, if there are several.
    pub(super) pattern: Option<String>,
    pub(super) caller: Option<String>,
    pub(super) other_callers: usize,
    /// The part of the CPU time of the service.
    pub(super) share: f64,
}

/// The meaning of a frame.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Role {
    StartUp,
    Profiler,
    WithoutCode,
    Own,
    Waste { rule: usize },
    Other,
}

impl Role {
    fn of_node(tree: &Tree, node: u32) -> Role {
        let Some(FrameOrigin { library, file, .. }) = tree.origin(node) else { return Role::Other };
        let name = tree.name_of(node);
        // Generated code has no library, and nobody can edit it. A bundle has own code too.
        let is_own = tree.is_own_code(node).unwrap_or(!library.is_empty());
        match number_of_rule(name, library, file) {
            _ if is_start_up(name, library, file) => Role::StartUp,
            _ if is_without_code(name, library) => Role::WithoutCode,
            _ if is_profiler(library) => Role::Profiler,
            Some(rule) => Role::Waste { rule },
            None if is_own => Role::Own,
            None => Role::Other,
        }
    }
}

/// The state of a walk along a stack, from its root to the current frame.
#[derive(Clone, Copy, Default)]
struct Path {
    is_start_up: bool,
    /// Own code ends this, because an SDK also calls the code that it gives labels.
    is_in_profiler: bool,
    is_without_code: bool,
    found: Option<Found>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Found {
    rule: usize,
    node: u32,
}

impl Path {
    fn with(self, role: Role, node: u32) -> Path {
        match role {
            Role::WithoutCode => Path { is_without_code: true, ..self },
            Role::StartUp => Path { is_start_up: true, ..self },
            Role::Profiler => Path { is_in_profiler: true, ..self },
            Role::Own => Path { is_in_profiler: false, ..self },
            Role::Waste { rule } if !self.is_in_profiler && self.found.is_none_or(|found| rule < found.rule) => {
                Path { found: Some(Found { rule, node }), ..self }
            }
            Role::Waste { .. } | Role::Other => self,
        }
    }
}

/// The stacks of a slice, with the own code that is responsible for each.
struct Stacks {
    tree: Tree,
    /// By node.
    roles: Vec<Role>,
    sites: Vec<CallSite>,
}

impl Stacks {
    fn of(tree: Tree) -> Stacks {
        let tree = tree.by_function().unwrap_or(tree);
        let mut known = HashMap::default();
        let mut roles = vec![Role::Other];
        for (node, name) in (0..).zip(tree.name_ids()).skip(1) {
            roles.push(*known.entry((name, tree.origin(node))).or_insert_with(|| Role::of_node(&tree, node)));
        }
        let is_own = roles.iter().map(|role| *role == Role::Own).collect();
        let values = tree.self_values().iter().map(|value| *value as f64).collect();
        let is_profiler = roles.iter().map(|role| *role == Role::Profiler).collect();
        let sites =
            CallTree { parents: tree.parents(), functions: tree.name_ids(), is_own, is_profiler, values }.call_sites();
        Stacks { tree, roles, sites }
    }

    /// Returns the own functions of a stack, from the innermost one.
    fn owners(&self, node: u32) -> impl Iterator<Item = &str> {
        let outer = |own: &u32| Some(self.sites[self.tree.parents()[*own as usize] as usize].own);
        let nodes = std::iter::successors(Some(self.sites[node as usize].own), outer).take_while(|own| *own != 0);
        nodes.map(|own| self.tree.name_of(own))
    }

    fn place(&self, Found { rule, node }: Found) -> Place {
        let caller = match RULES[rule].id {
            // The function in which a collection runs did not cause it, and nor did the constructor of an exception.
            GARBAGE_COLLECTION => None,
            STACK_TRACE => self.owners(node).find(|name| !name.contains(".<init>")),
            _ => self.owners(node).next(),
        };
        Place { rule, caller: caller.map(str::to_owned), function: self.tree.name_of(node).to_owned() }
    }
}

impl Slice {
    pub(super) fn of(tree: Tree) -> Slice {
        let stacks = Stacks::of(tree);
        let mut paths = vec![Path::default()];
        let mut without_code = 0.0;
        let mut sums = BTreeMap::<Found, f64>::new();
        for (node, value) in (0..).zip(stacks.tree.self_values()).skip(1) {
            let value = *value as f64;
            let path = paths[stacks.tree.parents()[node as usize] as usize].with(stacks.roles[node as usize], node);
            paths.push(path);
            if path.is_without_code {
                without_code += value;
            }
            if let Some(found) = path.found
                && !path.is_start_up
                && value > 0.0
            {
                *sums.entry(found).or_default() += value;
            }
        }
        let mut waste = BTreeMap::new();
        for (found, value) in sums {
            *waste.entry(stacks.place(found)).or_default() += value;
        }
        Slice { total: stacks.tree.total() as f64, without_code, waste }
    }
}

/// Returns the values of the functions of each [rule](rule_of) in a tree with origins. A stack counts once for a rule.
pub(crate) fn amounts_by_rule(tree: &Tree) -> Vec<(&'static str, CodeAmount)> {
    let mut amounts = Vec::<(&str, CodeAmount)>::new();
    let mut known = HashMap::default();
    // For each node, a bit for each position in `amounts` that its path has.
    let mut paths = vec![0u64];
    for ((node, name), total) in (0..).zip(tree.name_ids()).zip(tree.totals()).skip(1) {
        let position = *known.entry((name, tree.origin(node))).or_insert_with(|| {
            let FrameOrigin { library, file, .. } = tree.origin(node).filter(|_| !tree.is_cut(node))?;
            let rule = rule_of(&function_of(tree.name_of(node)), library, file)?;
            amounts.iter().position(|(other, _)| *other == rule).or_else(|| {
                amounts.push((rule, CodeAmount::default()));
                Some(amounts.len() - 1)
            })
        });
        let above = paths[tree.parents()[node as usize] as usize];
        paths.push(position.map_or(above, |at| above | 1 << at));
        if let Some(at) = position {
            amounts[at].1.own += tree.self_values()[node as usize] as f64;
            amounts[at].1.total += if above >> at & 1 == 0 { total as f64 } else { 0.0 };
        }
    }
    amounts
}

/// Returns the own function that is responsible for most stacks.
pub(super) fn largest_own_code(tree: Tree) -> Option<String> {
    let stacks = Stacks::of(tree);
    let values = (0..).zip(stacks.tree.self_values()).filter(|(_, value)| **value > 0);
    largest(values.filter_map(|(node, value)| Some((stacks.owners(node).next()?, *value as f64)))).map(str::to_owned)
}

/// Returns an item for each caller that has enough waste of a rule, and one for the other callers if they have it together.
/// Returns `None` if the slices are too few. With `is_whole`, there is one slice, and its waste need not last.
pub(super) fn lasting_waste(all: &[Slice], unit_seconds: f64, is_whole: bool) -> Option<Vec<Waste>> {
    let slices: Vec<&Slice> = all.iter().filter(|slice| slice.total * unit_seconds >= MIN_SLICE_SECONDS).collect();
    if slices.is_empty() || (!is_whole && slices.len() < MIN_SLICES) {
        return None;
    }
    let total: f64 = all.iter().map(|slice| slice.total).sum();
    let mut found = Vec::new();
    for (number, rule) in RULES.iter().enumerate() {
        let min_value = rule.min_value(total, all.iter().map(|slice| slice.without_code).sum());
        let mut by_caller: BTreeMap<Option<&str>, Vec<Part<'_>>> = BTreeMap::new();
        for (slice, Slice { waste, .. }) in slices.iter().enumerate() {
            for (place, value) in waste.iter().filter(|(place, _)| place.rule == number) {
                by_caller.entry(place.caller.as_deref()).or_default().push(Part { slice, place, value: *value });
            }
        }
        let judge = |parts: &[Part<'_>]| {
            let sum: f64 = parts.iter().map(|part| part.value).sum();
            let has_it = |at: &usize| {
                let of_slice: f64 = parts.iter().filter(|part| part.slice == *at).map(|part| part.value).sum();
                of_slice >= rule.min_value(slices[*at].total, slices[*at].without_code) / 2.0
            };
            let is_frequent = (0..slices.len()).filter(has_it).count() as f64 >= MIN_LASTING * slices.len() as f64;
            let recent = (0..slices.len()).rev().take(LAST_SLICES).filter(has_it).count();
            let lasts = is_whole || recent == LAST_SLICES || (recent > 0 && is_frequent);
            (lasts && sum >= min_value && sum * unit_seconds >= MIN_WASTE_SECONDS)
                .then(|| describe(rule, parts, sum / total))
        };
        let mut others = Vec::new();
        for parts in by_caller.into_values() {
            let sum: f64 = parts.iter().map(|part| part.value).sum();
            // A large caller that does not last is start-up work, which must not lift the small ones above the limit.
            if sum >= min_value {
                found.extend(judge(&parts));
            } else {
                others.extend(parts);
            }
        }
        found.extend(judge(&others));
    }
    Some(found)
}

/// The value of a place in one slice.
struct Part<'a> {
    slice: usize,
    place: &'a Place,
    value: f64,
}

fn describe(rule: &'static Rule, parts: &[Part<'_>], share: f64) -> Waste {
    let callers = || parts.iter().filter_map(|part| Some((part.place.caller.as_deref()?, part.value)));
    Waste {
        rule,
        function: largest(parts.iter().map(|part| (&*part.place.function, part.value)))
            .map(str::to_owned)
            .unwrap_or_default(),
        pattern: pattern_of(parts),
        caller: largest(callers()).map(str::to_owned),
        other_callers: BTreeSet::from_iter(parts.iter().map(|part| &part.place.caller)).len().saturating_sub(1),
        share,
    }
}

fn pattern_of(parts: &[Part<'_>]) -> Option<String> {
    let functions = ranked(parts.iter().map(|part| (&*part.place.function, part.value)));
    let patterns = Vec::from_iter(functions.take(MAX_LINKED_FUNCTIONS).map(frame_pattern));
    (patterns.len() > 1).then(|| format!(r"^(?:{})(?:$|[:)]|_\[)", patterns.join("|")))
}

/// Matches the start of the frames of a function. They also have the line and the tier that [`function_of`] removes.
fn frame_pattern(function: &str) -> String {
    regex::escape(function.trim_end_matches(')')).replace(r" \- ", r"[:0-9]* \- ").replace("JS:", "JS:[*~^+]?")
}

/// Returns the name with the largest sum.
fn largest<'a>(values: impl Iterator<Item = (&'a str, f64)>) -> Option<&'a str> {
    ranked(values).next()
}

/// Returns each name once, that with the largest sum first.
fn ranked<'a>(values: impl Iterator<Item = (&'a str, f64)>) -> impl Iterator<Item = &'a str> {
    let mut sums = BTreeMap::<&str, f64>::new();
    values.for_each(|(name, value)| *sums.entry(name).or_default() += value);
    let mut sums = Vec::from_iter(sums);
    sums.sort_by(|a, b| a.1.total_cmp(&b.1));
    sums.into_iter().rev().map(|(name, _)| name)
}
