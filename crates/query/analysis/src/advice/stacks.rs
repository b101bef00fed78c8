//! Finds the waste in the stacks of a service, with the own code that causes it.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::ProfileMerge;
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of};

use super::rules::{
    GARBAGE_COLLECTION, RULES, Rule, STACK_TRACE, is_profiler, is_start_up, is_without_code, number_of_rule,
};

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

/// The meaning of a frame. Names are indexes in [`Roles::names`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Role {
    StartUp,
    Profiler,
    WithoutCode,
    Own { name: usize, is_constructor: bool },
    Waste { rule: usize, name: usize },
}

/// The state of a walk along a stack, from its root to the current frame.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Path {
    is_start_up: bool,
    /// Own code ends this, because an SDK also calls the code that it gives labels.
    is_in_profiler: bool,
    is_without_code: bool,
    nearest_own: Option<usize>,
    /// The same without constructors, such as that of an exception.
    nearest_method: Option<usize>,
    found: Option<Found>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Found {
    rule: usize,
    name: usize,
    caller: Option<usize>,
}

impl Path {
    fn with(self, role: Role) -> Path {
        match role {
            Role::WithoutCode => Path { is_without_code: true, ..self },
            Role::StartUp => Path { is_start_up: true, ..self },
            Role::Profiler => Path { is_in_profiler: true, ..self },
            Role::Own { name, is_constructor: true } => Path { is_in_profiler: false, nearest_own: Some(name), ..self },
            Role::Own { name, .. } => {
                Path { is_in_profiler: false, nearest_own: Some(name), nearest_method: Some(name), ..self }
            }
            Role::Waste { .. } if self.is_in_profiler => self,
            Role::Waste { rule, .. } if self.found.is_some_and(|found| found.rule <= rule) => self,
            Role::Waste { rule, name } => {
                let caller = match RULES[rule].id {
                    // The function in which a collection runs did not cause it.
                    GARBAGE_COLLECTION => None,
                    STACK_TRACE => self.nearest_method,
                    _ => self.nearest_own,
                };
                Path { found: Some(Found { rule, name, caller }), ..self }
            }
        }
    }
}

struct Roles<'a> {
    own: OwnCode<'a>,
    /// The libraries that only look like own code.
    foreign: BTreeSet<String>,
    names: Vec<String>,
}

impl Roles<'_> {
    /// Returns the sum of the stacks for each path, and the names that these refer to.
    fn sum_paths(profile: &ProfileMerge, own: OwnCode<'_>) -> (BTreeMap<Path, i64>, Vec<String>) {
        let totals = profile.own_totals(own);
        let foreign = own.foreign(&Vec::from_iter(totals.iter().map(|(library, total)| (&**library, *total))));
        let mut roles = Roles { own, foreign: foreign.into_iter().map(str::to_owned).collect(), names: Vec::new() };
        let sums = profile.sum_by_stack(|frame| roles.of(frame), Path::with);
        (sums, roles.names)
    }

    fn of(&mut self, frame: Frame<'_>) -> Option<Role> {
        let origin = frame.origin(self.own);
        let function = function_of(frame.name);
        let file = frame.file_beside_name();
        let name = self.names.len();
        let role = match number_of_rule(&function, &origin.library, file) {
            _ if is_start_up(&function, &origin.library, file) => return Some(Role::StartUp),
            _ if is_without_code(&function, &origin.library) => return Some(Role::WithoutCode),
            _ if is_profiler(&origin.library) => return Some(Role::Profiler),
            Some(rule) => Role::Waste { rule, name },
            // Generated code has no library, and nobody can edit it. A bundle has own code too.
            None if !matches!(origin.kind, CodeKind::Own | CodeKind::Unknown)
                || origin.library.is_empty()
                || self.foreign.contains(&origin.library) =>
            {
                return None;
            }
            None => Role::Own { name, is_constructor: function.contains(".<init>") },
        };
        self.names.push(function.into_owned());
        Some(role)
    }
}

impl Slice {
    pub(super) fn of(profile: &ProfileMerge, own: OwnCode<'_>) -> Slice {
        let (sums, names) = Roles::sum_paths(profile, own);
        let without_code = sums.iter().filter(|(path, _)| path.is_without_code).map(|(_, value)| *value as f64).sum();
        let mut waste = BTreeMap::new();
        for (path, value) in sums {
            if let Some(Found { rule, name, caller }) = path.found.filter(|_| !path.is_start_up) {
                let place =
                    Place { rule, caller: caller.map(|caller| names[caller].clone()), function: names[name].clone() };
                *waste.entry(place).or_default() += value as f64;
            }
        }
        Slice { total: profile.total() as f64, without_code, waste }
    }
}

/// Returns the own function that is nearest to the leaves of most stacks.
pub(super) fn largest_own_code(profile: &ProfileMerge, own: OwnCode<'_>) -> Option<String> {
    let (sums, names) = Roles::sum_paths(profile, own);
    largest(sums.into_iter().filter_map(|(path, value)| Some((&names[path.nearest_own?], value as f64)))).cloned()
}

/// Returns an item for each caller that has enough waste of a rule, and one for the other callers if they have it together.
/// Returns `None` if the slices are too few.
pub(super) fn lasting_waste(all: &[Slice], unit_seconds: f64) -> Option<Vec<Waste>> {
    let slices: Vec<&Slice> = all.iter().filter(|slice| slice.total * unit_seconds >= MIN_SLICE_SECONDS).collect();
    if slices.len() < MIN_SLICES {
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
            let recent = (slices.len() - LAST_SLICES..slices.len()).filter(has_it).count();
            let lasts = recent == LAST_SLICES || (recent > 0 && is_frequent);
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
    let callers = || parts.iter().filter_map(|part| Some((part.place.caller.as_ref()?, part.value)));
    Waste {
        rule,
        function: largest(parts.iter().map(|part| (&part.place.function, part.value))).cloned().unwrap_or_default(),
        pattern: pattern_of(parts),
        caller: largest(callers()).cloned(),
        other_callers: BTreeSet::from_iter(parts.iter().map(|part| &part.place.caller)).len().saturating_sub(1),
        share,
    }
}

fn pattern_of(parts: &[Part<'_>]) -> Option<String> {
    let functions = ranked(parts.iter().map(|part| (&part.place.function, part.value)));
    let patterns = Vec::from_iter(functions.take(MAX_LINKED_FUNCTIONS).map(|function| frame_pattern(function)));
    (patterns.len() > 1).then(|| format!(r"^(?:{})(?:$|[:)]|_\[)", patterns.join("|")))
}

/// Matches the start of the frames of a function. They also have the line and the tier that [`function_of`] removes.
fn frame_pattern(function: &str) -> String {
    regex::escape(function.trim_end_matches(')')).replace(r" \- ", r"[:0-9]* \- ").replace("JS:", "JS:[*~^+]?")
}

/// Returns the name with the largest sum.
fn largest<'a>(values: impl Iterator<Item = (&'a String, f64)>) -> Option<&'a String> {
    ranked(values).next()
}

/// Returns each name once, that with the largest sum first.
fn ranked<'a>(values: impl Iterator<Item = (&'a String, f64)>) -> impl Iterator<Item = &'a String> {
    let mut sums = BTreeMap::<&String, f64>::new();
    values.for_each(|(name, value)| *sums.entry(name).or_default() += value);
    let mut sums = Vec::from_iter(sums);
    sums.sort_by(|a, b| a.1.total_cmp(&b.1));
    sums.into_iter().rev().map(|(name, _)| name)
}
