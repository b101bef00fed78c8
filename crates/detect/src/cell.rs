//! A summary of one tree: the shares of its functions, of their own code and of their calls.

use flamestore_compare::{StackSet, sample_value};
use flamestore_flamegraph::Tree;
use foldhash::{HashMap, HashMapExt};
use xxhash_rust::xxh3::xxh3_64;

use crate::statistics::Share;

/// Smaller shares count as 0.
const MIN_SHARE: f64 = 0.000_2;
/// Maximum number of keys of a cell. The largest ones are kept.
const MAX_KEYS: usize = 3_000;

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
            StackSet::Own(function) => Key::total(function).own(),
            StackSet::Call(caller, callee) => Key::total(caller).call(Key::total(callee)),
        }
    }

    fn own(self) -> Key {
        Key(self.0 | 1)
    }

    fn call(self, callee: Key) -> Key {
        Key((self.0.rotate_left(23) ^ callee.0.rotate_right(2)) << 2 | 2)
    }

    pub(crate) fn is_total(self) -> bool {
        self.0 & 3 == 0
    }

    pub(crate) fn is_own(self) -> bool {
        self.0 & 3 == 1
    }
}

#[derive(Debug, Default)]
pub(crate) struct Cell {
    pub(crate) total: f64,
    pub(crate) samples: f64,
    /// Sorted, with the share of each.
    keys: Vec<Key>,
    shares: Vec<f32>,
}

impl Cell {
    pub(crate) fn of(tree: &Tree, unit_seconds: Option<f64>) -> Cell {
        Cell::without(tree, &[], sample_value(tree.self_values(), unit_seconds))
    }

    /// Summarises the stacks that belong to none of the keys. `sample` is the value of one sample.
    pub(crate) fn without(tree: &Tree, skipped: &[Key], sample: f64) -> Cell {
        let parents = tree.parents();
        let functions: Vec<Key> = (0..parents.len() as u32).map(|node| Key::total(tree.name_of(node))).collect();
        let keys_of = |node: usize| [functions[node], functions[parents[node] as usize].call(functions[node])];
        let (mut own, mut is_skipped) = (vec![0.0; parents.len()], vec![false; parents.len()]);
        for node in 1..parents.len() {
            is_skipped[node] = is_skipped[parents[node] as usize] || keys_of(node).iter().any(|k| skipped.contains(k));
            if !is_skipped[node] && !skipped.contains(&functions[node].own()) {
                own[node] = tree.self_values()[node].max(0) as f64;
            }
        }
        let mut sizes = vec![1usize; parents.len()];
        // The children of a node form a list. 0 ends it.
        let (mut totals, mut first, mut next) = (own.clone(), vec![0; parents.len()], vec![0; parents.len()]);
        for node in (1..parents.len()).rev() {
            let parent = parents[node] as usize;
            totals[parent] += totals[node];
            if totals[node] > 0.0 && !tree.is_cut(node as u32) {
                next[node] = std::mem::replace(&mut first[parent], node);
                sizes[parent] += sizes[node];
            }
        }
        // The sum of each key, and the position in the walk until which an ancestor has counted it.
        let mut sums: HashMap<Key, (f64, usize)> = HashMap::with_capacity(sizes[0].min(4 * MAX_KEYS));
        let (mut pending, mut position) = (vec![first[0]], 0);
        while let Some(node) = pending.pop() {
            if node == 0 {
                continue;
            }
            for key in keys_of(node) {
                let (sum, counted_until) = sums.entry(key).or_default();
                if position >= *counted_until {
                    (*sum, *counted_until) = (*sum + totals[node], position + sizes[node]);
                }
            }
            if own[node] > 0.0 {
                sums.entry(functions[node].own()).or_default().0 += own[node];
            }
            pending.extend([next[node], first[node]]);
            position += 1;
        }
        let total = totals[0];
        let shares = sums.into_iter().map(|(key, (sum, _))| (key, sum / total));
        let mut shares: Vec<(Key, f64)> = shares.filter(|(_, share)| *share >= MIN_SHARE).collect();
        if shares.len() > MAX_KEYS {
            shares.select_nth_unstable_by(MAX_KEYS, |a, b| b.1.total_cmp(&a.1).then(a.0.cmp(&b.0)));
            shares.truncate(MAX_KEYS);
        }
        shares.sort_unstable_by_key(|(key, _)| *key);
        let (keys, shares) = shares.into_iter().map(|(key, share)| (key, share as f32)).unzip();
        Cell { total, samples: total / sample, keys, shares }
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

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    #[test]
    fn recursion_counts_once_and_skipped_stacks_not_at_all() {
        let mut merger = TreeMerger::default();
        for (stack, value) in [("a b a b", 4), ("a c", 2), ("c b", 1), ("a", 1)] {
            let (callers, leaf) = stack.rsplit_once(' ').unwrap_or(("", stack));
            let caller = callers.split_whitespace().fold(0, |node, name| merger.add_child(node, name, 0));
            merger.add_child(caller, leaf, value);
        }
        let (tree, [a, b, c]) = (merger.finish(), ["a", "b", "c"].map(Key::total));
        let eighths =
            |cell: &Cell| [a, b, c, a.own(), a.call(b), b.call(a)].map(|k| cell.share(&[k]).value * cell.total);
        assert_eq!(eighths(&Cell::without(&tree, &[], 1.0)), [7.0, 5.0, 3.0, 1.0, 4.0, 4.0]);
        assert_eq!(eighths(&Cell::without(&tree, &[a.call(b)], 1.0)), [3.0, 1.0, 3.0, 1.0, 0.0, 0.0]);
    }
}
