//! Undoes renaming and inlining, so that the same code has the same stacks on both sides.
//!
//! A renamed function gets its old name back. Other frames that only one side has are inlined into their callers, if the
//! other side has their work there. A new function that adds work stays, and can be a cause.

mod middleware;

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::frame::{is_anonymous, is_closure, names_of};
use foldhash::HashMap;

use crate::keys::{Key, Keys};
use crate::noise::Noise;
use crate::sides::{Side, Sides};
use crate::stacks::{ROOT, Stacks, excess};

/// Minimum part of a function's work that the other side must have in the caller.
const MIN_MATCHED: f64 = 0.5;
/// A function with fewer expected samples may be missing on a side by chance.
const MIN_EXPECTED_SAMPLES: f64 = 5.0;
/// Maximum ratio between the values of an old and a new name, unless the names differ only in numbers.
const MAX_RENAMED_RATIO: f64 = 4.0;
/// Maximum number of renamed functions in a row that get their old names. Deeper ones are inlined.
const MAX_RENAMED_DEPTH: usize = 3;
/// Minimum squared z-score of the change of a call, and of the opposite change in the caller if both sides have the call.
const MIN_EVIDENCE: f64 = 16.0;

/// The stacks without moves.
#[derive(Debug)]
pub(crate) struct Moves {
    pub(crate) stacks: Stacks,
    /// The new name of each renamed function. The stacks have the old one.
    pub(crate) renamed: HashMap<u32, u32>,
    /// The moved functions, each with its other name or with the caller that has its work. That can be the root.
    pub(crate) moved: HashMap<u32, u32>,
}

/// `sums` are the values of the keys of `stacks`. `expected_scale` is the ratio of the totals at equal cost.
pub(crate) fn undo(
    stacks: Stacks,
    names: &[Arc<str>],
    keys: &mut Keys,
    sums: &[Sides<f64>],
    noise: &Noise,
    expected_scale: f64,
) -> Moves {
    let scale = rough_scale(keys, sums, expected_scale);
    let totals: Vec<Sides<f64>> = (0..keys.functions() as u32).map(|function| sums[keys.total(function)]).collect();
    let mut undoing = Undoing {
        moves: Moves { stacks, renamed: HashMap::default(), moved: HashMap::default() },
        totals,
        scale,
        min_value: MIN_EXPECTED_SAMPLES * noise.weight,
    };
    undoing.rename(&undoing.pairs_by_name(names, stem));
    // A function that has moved to another package, class or file can have other callers too.
    undoing.rename(&undoing.of_similar_size(undoing.pairs_by_name(names, unqualified)));
    let mut landings = undoing.landings();
    for _ in 0..MAX_RENAMED_DEPTH {
        let pairs = undoing.pairs_by_place(&landings);
        if pairs.is_empty() {
            break;
        }
        undoing.rename(&pairs);
        landings = undoing.landings();
    }
    if undoing.bypass_middleware() {
        landings = undoing.landings();
    }
    undoing.inline_functions(&landings);
    drop(landings);
    undoing.inline_calls(keys, noise);
    undoing.moves
}

/// Estimates the ratio between the sides for code that did not change. New code distorts the ratio of the totals, and
/// inlining distorts the median ratio of the self values. The one that is closer to the expectation is used.
fn rough_scale(keys: &Keys, sums: &[Sides<f64>], expected: f64) -> f64 {
    let self_values = (0..keys.functions() as u32).map(|function| sums[keys.self_value(function)]);
    let mut on_both_sides: Vec<Sides<f64>> =
        self_values.filter(|value| value.before > 0.0 && value.after > 0.0).collect();
    on_both_sides.sort_by(|a, b| a.ratio().total_cmp(&b.ratio()));
    let mut above = on_both_sides.iter().map(|value| value.before).sum::<f64>() / 2.0;
    let median = on_both_sides.iter().find(|value| {
        above -= value.before;
        above <= 0.0
    });
    let of_totals = sums[keys.total(ROOT)].ratio();
    let distance = |ratio: f64| (ratio / expected).ln().abs();
    median.map(|value| value.ratio()).filter(|ratio| distance(*ratio) < distance(of_totals)).unwrap_or(of_totals)
}

struct Undoing {
    moves: Moves,
    /// The total of each function.
    totals: Vec<Sides<f64>>,
    scale: f64,
    min_value: f64,
}

/// The keys that the work of one-sided functions would have if all of them were inlined.
struct Landings {
    /// For each node in a run of one-sided frames, the function of the first frame. Otherwise the root.
    heads: Vec<u32>,
    /// The value that each first function brings to a key.
    brought: BTreeMap<(u32, Key), f64>,
    /// The value of each of these keys without one-sided frames, and through them.
    values: HashMap<Key, [Sides<f64>; 2]>,
}

impl Undoing {
    /// Returns the side that has a function, if only one has it.
    fn only_side(&self, function: u32) -> Option<Side> {
        let total = self.totals[function as usize];
        match (total.before > 0.0, total.after > 0.0) {
            (true, false) => Some(Side::Left),
            (false, true) => Some(Side::Right),
            _ => None,
        }
    }

    /// Returns the value that a one-sided function would have on the other side.
    fn expected(&self, function: u32) -> f64 {
        let total = self.totals[function as usize];
        total.before * self.scale + total.after / self.scale
    }

    /// Returns the value of a one-sided function at the scale of the left side.
    fn size(&self, function: u32) -> f64 {
        excess(self.totals[function as usize], self.scale).abs()
    }

    /// Pairs old and new names that have the same `part`.
    fn pairs_by_name(&self, names: &[Arc<str>], part: fn(&str) -> String) -> Vec<[u32; 2]> {
        let mut groups: BTreeMap<String, Sides<Vec<u32>>> = BTreeMap::new();
        for function in 1..self.totals.len() as u32 {
            if let Some(side) = self.only_side(function).filter(|_| self.expected(function) >= self.min_value) {
                groups.entry(part(&names[function as usize])).or_default()[side].push(function);
            }
        }
        groups.values().filter_map(only_pair).collect()
    }

    /// Pairs old and new names that have the same main caller and main callee.
    fn pairs_by_place(&self, landings: &Landings) -> Vec<[u32; 2]> {
        self.of_similar_size(self.by_place(landings).values().filter_map(only_pair).collect())
    }

    fn of_similar_size(&self, mut pairs: Vec<[u32; 2]>) -> Vec<[u32; 2]> {
        pairs.retain(|[old, new]| (self.size(*old) / self.size(*new)).ln().abs() <= MAX_RENAMED_RATIO.ln());
        pairs
    }

    /// Groups the one-sided functions by the key that gets most of their work, and by side.
    fn by_place(&self, landings: &Landings) -> BTreeMap<Key, Sides<Vec<u32>>> {
        let mut places: BTreeMap<u32, (Key, f64)> = BTreeMap::new();
        for ((function, key), value) in &landings.brought {
            let place = places.entry(*function).or_insert((*key, *value));
            if *value > place.1 {
                *place = (*key, *value);
            }
        }
        let mut groups: BTreeMap<Key, Sides<Vec<u32>>> = BTreeMap::new();
        for (function, (key, _)) in places {
            if let Some(side) = self.only_side(function).filter(|_| self.expected(function) >= self.min_value) {
                groups.entry(key).or_default()[side].push(function);
            }
        }
        groups
    }

    fn rename(&mut self, pairs: &[[u32; 2]]) {
        if pairs.is_empty() {
            return;
        }
        let Moves { stacks, renamed, moved } = &mut self.moves;
        let mut old_names: Vec<u32> = (0..self.totals.len() as u32).collect();
        for &[old, new] in pairs {
            old_names[new as usize] = old;
            self.totals[old as usize].after = std::mem::take(&mut self.totals[new as usize].after);
            renamed.insert(old, new);
            moved.extend([(old, new), (new, old)]);
        }
        *stacks = stacks.rewritten(|node| Some(old_names[stacks.function[node] as usize]));
    }

    fn landings(&self) -> Landings {
        let stacks = &self.moves.stacks;
        let totals = stacks.totals(&stacks.self_values);
        let (mut heads, mut brought) = (vec![ROOT; stacks.len()], BTreeMap::new());
        let mut values: HashMap<Key, [Sides<f64>; 2]> = HashMap::default();
        // The function of each node, or that of its nearest ancestor that both sides have.
        let mut shared = stacks.function.clone();
        for node in 1..stacks.len() {
            let (parent, function) = (stacks.parent[node] as usize, stacks.function[node]);
            let (head, key, value) = if self.only_side(function).is_some() {
                heads[node] = if heads[parent] == ROOT { function } else { heads[parent] };
                shared[node] = shared[parent];
                (heads[node], Key::SelfValue(shared[node]), stacks.self_values[node])
            } else {
                (heads[parent], Key::Call(shared[parent], function), totals[node])
            };
            if head != ROOT && value != Sides::ZERO {
                *brought.entry((head, key)).or_default() += value.sum();
                let [_, through] = values.entry(key).or_default();
                *through += value;
            }
        }
        for node in (1..stacks.len()).filter(|node| heads[*node] == ROOT) {
            let function = stacks.function[node];
            if let Some([direct, _]) = values.get_mut(&Key::SelfValue(function)) {
                *direct += stacks.self_values[node];
            }
            if let Some([direct, _]) = values.get_mut(&Key::Call(stacks.caller(node), function)) {
                *direct += totals[node];
            }
        }
        Landings { heads, brought, values }
    }

    /// Inlines the one-sided functions whose work the other side has at the same place.
    fn inline_functions(&mut self, landings: &Landings) {
        // The matched part is a mean over the keys. A key counts less if other stacks add their noise to it.
        let mut matched: HashMap<u32, (f64, f64)> = HashMap::default();
        for ((function, key), value) in &landings.brought {
            let (Some(side), [direct, through]) = (self.only_side(*function), landings.values[key]) else { continue };
            let other = (direct[side.other()] + through[side.other()])
                * if side == Side::Right { self.scale } else { 1.0 / self.scale };
            let weight = value / (direct[side] + through[side]);
            let (found, all) = matched.entry(*function).or_default();
            *found += weight * (other - direct[side]);
            *all += weight * through[side];
        }
        let is_moved = |head: u32| matched.get(&head).is_some_and(|(found, all)| *found >= MIN_MATCHED * all);

        let mut found: Vec<(u32, u32)> = Vec::new();
        // Several renamed functions at one place are paired by size. These pairs only name the counterpart.
        for mut group in self.by_place(landings).into_values() {
            for side in [&mut group.before, &mut group.after] {
                side.retain(|function| is_moved(*function));
                side.sort_by(|a, b| self.size(*b).total_cmp(&self.size(*a)));
            }
            found.extend(group.before.iter().zip(&group.after).flat_map(|(old, new)| [(*old, *new), (*new, *old)]));
        }
        let Moves { stacks, moved, .. } = &mut self.moves;
        moved.extend(found);
        let totals = stacks.totals(&stacks.self_values);
        let mut callers = stacks.function.clone();
        // The inlined value of each function, and its largest inlined node with the caller.
        let mut inlined: HashMap<u32, (f64, f64, u32)> = HashMap::default();
        for node in (1..stacks.len()).filter(|node| is_moved(landings.heads[*node])) {
            callers[node] = callers[stacks.parent[node] as usize];
            let value = totals[node].sum();
            let (sum, largest, caller) = inlined.entry(stacks.function[node]).or_default();
            *sum += value;
            if value > *largest {
                (*largest, *caller) = (value, callers[node]);
            }
        }
        for (function, (sum, _, caller)) in &inlined {
            if *sum >= MIN_MATCHED * self.totals[*function as usize].sum() {
                moved.entry(*function).or_insert(*caller);
            }
        }
        if !inlined.is_empty() {
            *stacks = stacks.rewritten(|node| (!is_moved(landings.heads[node])).then(|| stacks.function[node]));
        }
    }

    /// Inlines a call on both sides if its caller changed by the opposite amount in the same callees. Compilers inline a
    /// function into some of its callers, or in some of the time.
    fn inline_calls(&mut self, keys: &mut Keys, noise: &Noise) {
        let (Moves { stacks, moved, .. }, scale) = (&mut self.moves, self.scale);
        let layout = keys.layout(stacks);
        let sums = layout.sums(keys, stacks, &stacks.self_values);
        let dispersion = |(key, values): (usize, &Sides<f64>)| noise.dispersion_if_changed(key, *values, MIN_EVIDENCE);
        let dispersions: Vec<Option<f64>> = sums.iter().enumerate().map(dispersion).collect();
        let changed_call = |node: usize| layout.call(node).filter(|call| dispersions[*call].is_some());
        let totals = stacks.totals(&stacks.self_values);
        // The change that each call would bring to the keys of its caller.
        let mut brought: BTreeMap<(usize, Key), f64> = BTreeMap::new();
        for (node, total) in totals.into_iter().enumerate().skip(1) {
            if let Some(call) = changed_call(node) {
                *brought.entry((call, Key::SelfValue(stacks.caller(node)))).or_default() +=
                    excess(stacks.self_values[node], scale);
            }
            let parent = stacks.parent[node] as usize;
            if let Some(call) = changed_call(parent) {
                let key = Key::Call(stacks.caller(parent), stacks.function[node]);
                *brought.entry((call, key)).or_default() += excess(total, scale);
            }
        }
        // A weighted regression of the changes of these keys on what the call would bring.
        let mut fits: BTreeMap<usize, (f64, f64)> = BTreeMap::new();
        for ((call, key), change) in brought.into_iter().filter(|(_, change)| *change != 0.0) {
            let direct = match key {
                Key::Call(caller, callee) => keys.call(caller, callee).filter(|key| *key != call),
                _ => Some(keys.self_value(key.function())),
            };
            let direct = direct.map_or(Sides::ZERO, |key| sums[key]);
            let variance = dispersions[call].unwrap_or(noise.weight) * (direct.sum() / scale).max(change.abs());
            let (product, squares) = fits.entry(call).or_default();
            *product += -change * excess(direct, scale) / variance;
            *squares += change * change / variance;
        }
        let mut is_inlined = vec![false; keys.all.len()];
        for (call, (product, squares)) in fits {
            let Key::Call(caller, callee) = keys.all[call] else { continue };
            let matched = product / squares;
            let is_one_sided = sums[call].has_empty_side();
            let is_evident = is_one_sided || matched * product >= MIN_EVIDENCE;
            if (MIN_MATCHED..=1.0 / MIN_MATCHED).contains(&matched) && is_evident {
                is_inlined[call] = true;
                moved.entry(callee).or_insert(caller);
            }
        }
        if is_inlined.contains(&true) {
            let stays = |node: usize| !layout.call(node).is_some_and(|call| is_inlined[call]);
            *stacks = stacks.rewritten(|node| stays(node).then(|| stacks.function[node]));
        }
    }
}

fn only_pair(group: &Sides<Vec<u32>>) -> Option<[u32; 2]> {
    match (group.before.as_slice(), group.after.as_slice()) {
        ([old], [new]) => Some([*old, *new]),
        _ => None,
    }
}

/// Removes the digits and the hexadecimal hashes from a name.
fn stem(name: &str) -> String {
    let is_hash = |word: &&str| word.len() >= 8 && word.bytes().skip(2).all(|c| c.is_ascii_hexdigit());
    let words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_hash(word));
    words.flat_map(|word| word.chars().filter(|c| !c.is_ascii_digit()).chain([' '])).collect()
}

/// Returns the last identifier of a name, without its signature. A closure has no such name of its own, so it keeps the whole.
fn unqualified(name: &str) -> String {
    let [.., bare] = names_of(name);
    let last = bare.rsplit(|c: char| !c.is_alphanumeric() && c != '_').find(|word| !word.is_empty());
    match last {
        Some(word) if !is_closure(name) && !is_anonymous(name) => word.to_owned(),
        _ => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stem_has_no_hashes_and_numbers() {
        assert_eq!(stem("cart::total::h0123456789abcdef"), stem("cart::total::hfedcba9876543210"));
        assert_eq!(stem("order (views.py:42)"), stem("order (views.py:107)"));
        assert_ne!(stem("cart::add"), stem("cart::face"));
    }
}
