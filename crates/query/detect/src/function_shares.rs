//! A summary of one tree: the shares of its functions, of their self values and of their calls.

use flamestore_compare::{StackSet, sample_value};
use flamestore_flamegraph::Tree;
use foldhash::{HashMap, HashMapExt};
use xxhash_rust::xxh3::xxh3_64;

use crate::statistics::Share;

/// Smaller shares count as 0, which bounds the number of keys and places.
pub(crate) const MIN_SHARE: f64 = 0.000_2;
/// This many of the largest keys are kept.
const USUAL_KEYS: usize = 3_000;
/// Deep stacks have more large keys than that. Those with this share can be regressions, so they stay, up to a maximum.
const KEPT_SHARE: f64 = 0.003;
const MAX_KEYS: usize = 20_000;

/// The hash of a [`StackSet`]. It is the same in every process, and its two lowest bits are its kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Key(pub(crate) u64);

impl Key {
    pub(crate) fn total(function: &str) -> Key {
        Key(xxh3_64(function.as_bytes()) << 2)
    }

    pub(crate) fn of(set: &StackSet) -> Key {
        match set {
            StackSet::Total(function) => Key::total(function),
            StackSet::SelfValue(function) => Key::total(function).self_value(),
            StackSet::Call(caller, callee) => Key::total(caller).call(Key::total(callee)),
        }
    }

    fn self_value(self) -> Key {
        Key(self.0 | 1)
    }

    fn call(self, callee: Key) -> Key {
        Key((self.0.rotate_left(23) ^ callee.0.rotate_right(2)) << 2 | 2)
    }

    pub(crate) fn is_total(self) -> bool {
        self.0 & 3 == 0
    }

    pub(crate) fn is_self_value(self) -> bool {
        self.0 & 3 == 1
    }
}

#[derive(Debug, Default)]
pub(crate) struct FunctionShares {
    pub(crate) total: f64,
    pub(crate) samples: f64,
    /// Sorted, with the share of each.
    keys: Vec<Key>,
    shares: Vec<f32>,
}

impl FunctionShares {
    pub(crate) fn of(tree: &Tree, unit_seconds: Option<f64>, period: Option<f64>) -> FunctionShares {
        FunctionShares::without(tree, &[], sample_value(tree.self_values(), unit_seconds, period))
    }

    /// Summarises the stacks that belong to none of the keys. `sample` is the value of one sample.
    pub(crate) fn without(tree: &Tree, skipped: &[Key], sample: f64) -> FunctionShares {
        FunctionShares::of_values(tree, &values_without(tree, skipped), sample)
    }

    /// Summarises a tree with other self values.
    pub(crate) fn of_values(tree: &Tree, self_values: &[f64], sample: f64) -> FunctionShares {
        let parents = tree.parents();
        let names = tree.name_ids();
        let mut key_of = key_of_node(tree);
        let (totals, walk) = walk(tree, self_values);
        let total = totals[0];

        // By name: the sum with callees, the self value, and one of its nodes.
        let mut functions = vec![(Counted::default(), 0.0, 0); tree.name_count()];
        for (position, (node, size)) in walk.iter().copied().enumerate() {
            let (sum, self_sum, example) = &mut functions[names[node] as usize];
            sum.add(totals[node], position, size);
            (*self_sum, *example) = (*self_sum + self_values[node], node);
        }
        // No call is larger than its callee.
        let mut calls: HashMap<[u32; 2], (Counted, usize)> = HashMap::with_capacity(walk.len().min(USUAL_KEYS));
        let is_large = |sum: f64| sum / total >= MIN_SHARE;
        for (position, (node, size)) in walk.iter().copied().enumerate() {
            if is_large(functions[names[node] as usize].0.sum) {
                let (sum, _) =
                    calls.entry([names[parents[node] as usize], names[node]]).or_insert((Counted::default(), node));
                sum.add(totals[node], position, size);
            }
        }

        let mut shares: Vec<(Key, f64)> = Vec::new();
        for (Counted { sum, .. }, self_sum, node) in
            functions.into_iter().filter(|(with_callees, ..)| is_large(with_callees.sum))
        {
            shares.push((key_of(node), sum / total));
            shares.extend(is_large(self_sum).then(|| (key_of(node).self_value(), self_sum / total)));
        }
        for (Counted { sum, .. }, node) in calls.into_values().filter(|(call, _)| is_large(call.sum)) {
            shares.push((key_of(parents[node] as usize).call(key_of(node)), sum / total));
        }
        let kept = shares.iter().filter(|(_, share)| *share >= KEPT_SHARE).count().clamp(USUAL_KEYS, MAX_KEYS);
        if shares.len() > kept {
            shares.select_nth_unstable_by(kept, |a, b| b.1.total_cmp(&a.1).then(a.0.cmp(&b.0)));
            shares.truncate(kept);
        }
        shares.sort_unstable_by_key(|(key, _)| *key);
        let (keys, shares) = shares.into_iter().map(|(key, share)| (key, share as f32)).unzip();
        FunctionShares { total, samples: total / sample, keys, shares }
    }

    /// Returns the share of some keys together.
    pub(crate) fn share(&self, keys: &[Key]) -> Share {
        let positions = keys.iter().filter_map(|key| self.keys.binary_search(key).ok());
        let value = positions.fold(0.0, |sum, at| sum + f64::from(self.shares[at]));
        Share { value: value.min(1.0), samples: self.samples }
    }

    pub(crate) fn shares(&self) -> impl Iterator<Item = (Key, f64)> {
        self.keys.iter().copied().zip(self.shares.iter().map(|share| f64::from(*share)))
    }

    /// Returns the value of one sample.
    pub(crate) fn sample(&self) -> f64 {
        if self.samples > 0.0 { self.total / self.samples } else { 1.0 }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.keys.len() * (size_of::<Key>() + size_of::<f32>())
    }
}

/// Returns the self values of a tree, with 0 for the stacks that belong to one of some keys.
pub(crate) fn values_without(tree: &Tree, skipped: &[Key]) -> Vec<f64> {
    let mut values: Vec<f64> = tree.self_values().iter().map(|value| (*value).max(0) as f64).collect();
    values[0] = 0.0;
    if skipped.is_empty() {
        return values;
    }
    let mut key_of = key_of_node(tree);
    let mut is_skipped = vec![false; values.len()];
    for node in 1..values.len() {
        let parent = tree.parents()[node] as usize;
        let function = key_of(node);
        let keys = [function, key_of(parent).call(function)];
        is_skipped[node] = is_skipped[parent] || keys.iter().any(|key| skipped.contains(key));
        if is_skipped[node] || skipped.contains(&function.self_value()) {
            values[node] = 0.0;
        }
    }
    values
}

/// Returns a function that gives the key of the function of a node, and hashes each name once.
fn key_of_node(tree: &Tree) -> impl FnMut(usize) -> Key {
    let mut keys = vec![None; tree.name_count()];
    move |node| *keys[tree.name_ids()[node] as usize].get_or_insert_with(|| Key::total(tree.name_of(node as u32)))
}

/// A sum of nodes, in which a stack counts once, also if it is recursive.
#[derive(Clone, Copy, Default)]
struct Counted {
    sum: f64,
    /// The position in the walk until which an ancestor has counted the nodes.
    until: usize,
}

impl Counted {
    fn add(&mut self, total: f64, position: usize, size: usize) {
        if position >= self.until {
            *self = Counted { sum: self.sum + total, until: position + size };
        }
    }
}

/// Returns the total of each node, and the nodes that have one in the order of a depth-first walk, each with the size of its
/// subtree. The root and truncated nodes are left out.
fn walk(tree: &Tree, self_values: &[f64]) -> (Vec<f64>, Vec<(usize, usize)>) {
    let parents = tree.parents();
    let (mut totals, mut sizes) = (self_values.to_vec(), vec![0; parents.len()]);
    for node in (1..parents.len()).rev() {
        let parent = parents[node] as usize;
        totals[parent] += totals[node];
        sizes[node] += usize::from(totals[node] > 0.0 && !tree.is_cut(node as u32));
        sizes[parent] += sizes[node];
    }
    // The position of the next child of each node.
    let (mut walk, mut next) = (vec![(0, 0); sizes[0]], vec![0; parents.len()]);
    for node in (1..parents.len()).filter(|node| sizes[*node] > 0) {
        let position = next[parents[node] as usize];
        (next[parents[node] as usize], next[node], walk[position]) =
            (position + sizes[node], position + 1, (node, sizes[node]));
    }
    (totals, walk)
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    #[test]
    fn deep_stacks_do_not_displace_a_function_of_some_percent() {
        let mut merger = TreeMerger::default();
        for handler in 0..32 {
            let caller = (0..60).fold(0, |node, depth| merger.add_child(node, &format!("h{handler}.f{depth}"), 0));
            merger.add_child(caller, "work", 3);
        }
        merger.add_child(0, "audit", 2);
        let cell = FunctionShares::without(&merger.finish(), &[], 1.0);
        assert!(cell.share(&[Key::total("audit")]).value > 0.02);
    }

    #[test]
    fn recursion_counts_once_and_skipped_stacks_not_at_all() {
        let mut merger = TreeMerger::default();
        for (stack, value) in [("a b a b", 4), ("a c", 2), ("c b", 1), ("a", 1)] {
            let (callers, leaf) = stack.rsplit_once(' ').unwrap_or(("", stack));
            let caller = callers.split_whitespace().fold(0, |node, name| merger.add_child(node, name, 0));
            merger.add_child(caller, leaf, value);
        }
        let (tree, [a, b, c]) = (merger.finish(), ["a", "b", "c"].map(Key::total));
        let eighths = |cell: &FunctionShares| {
            [a, b, c, a.self_value(), a.call(b), b.call(a)].map(|k| cell.share(&[k]).value * cell.total)
        };
        assert_eq!(eighths(&FunctionShares::without(&tree, &[], 1.0)), [7.0, 5.0, 3.0, 1.0, 4.0, 4.0]);
        assert_eq!(eighths(&FunctionShares::without(&tree, &[a.call(b)], 1.0)), [3.0, 1.0, 3.0, 1.0, 0.0, 0.0]);
    }
}
