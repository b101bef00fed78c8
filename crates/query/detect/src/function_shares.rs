//! A summary of one tree that is small enough to keep for each cell of a history.
//!
//! It has the shares of three kinds of [`FunctionKey`]s. The stacks `a;b` with 3 samples and `a` with 1 give:
//!
//! | key | share |
//! |---|---|
//! | the total of `a`, of `b` | 100 %, 75 % |
//! | the self value of `a`, of `b` | 25 %, 75 % |
//! | the call from `a` to `b` | 75 % |
//!
//! A recursive stack counts once for each key. Only the largest keys are kept, and all others have the share 0.

use flamestore_compare::{StackSet, sample_value};
use flamestore_flamegraph::Tree;
use foldhash::{HashMap, HashMapExt};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::statistics::Share;

/// Smaller shares count as 0, which bounds the number of keys and places.
pub(crate) const MIN_SHARE: f64 = 0.000_2;
/// This many of the largest keys are kept.
const USUAL_KEYS: usize = 3_000;
/// Keys with this share are kept beyond that, up to a maximum. Thirty handlers of sixty frames each would otherwise
/// displace a new function with 2 %.
const KEPT_SHARE: f64 = 0.003;
const MAX_KEYS: usize = 20_000;

/// The hash of a [`StackSet`]. It is the same in every process. Its two lowest bits are 0 for a total, 1 for a self
/// value, and 2 for a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FunctionKey(pub(crate) u64);

impl FunctionKey {
    pub(crate) fn total(function: &str) -> FunctionKey {
        FunctionKey(xxh3_64(function.as_bytes()) << 2)
    }

    pub(crate) fn of(set: &StackSet) -> FunctionKey {
        match set {
            StackSet::Total(function) => FunctionKey::total(function),
            StackSet::SelfValue(function) => FunctionKey::total(function).self_value(),
            StackSet::Call(caller, callee) => FunctionKey::total(caller).call(FunctionKey::total(callee)),
        }
    }

    fn self_value(self) -> FunctionKey {
        FunctionKey(self.0 | 1)
    }

    fn call(self, callee: FunctionKey) -> FunctionKey {
        FunctionKey((self.0.rotate_left(23) ^ callee.0.rotate_right(2)) << 2 | 2)
    }

    pub(crate) fn is_total(self) -> bool {
        self.0 & 3 == 0
    }

    pub(crate) fn is_self_value(self) -> bool {
        self.0 & 3 == 1
    }
}

/// The stacks of some keys, as a part of all stacks except those of `beside`.
///
/// If one function goes from 10 to 60 of 100, and a second one from 10 to 15, the share of the second falls from 10 to 9.7 %.
/// Beside the first, it rises from 11 to 16 %, and keeps that share when the first is fixed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Portion<'a> {
    pub(crate) keys: &'a [FunctionKey],
    pub(crate) beside: &'a [FunctionKey],
}

impl<'a, K: AsRef<[FunctionKey]> + ?Sized> From<&'a K> for Portion<'a> {
    fn from(keys: &'a K) -> Self {
        Portion { keys: keys.as_ref(), beside: &[] }
    }
}

#[derive(Debug, Default)]
pub(crate) struct FunctionShares {
    /// The sum of the tree, in its unit and in samples.
    pub(crate) total: f64,
    pub(crate) samples: f64,
    /// Sorted, with the share of each.
    keys: Vec<FunctionKey>,
    shares: Vec<f32>,
}

struct KeyShare {
    key: FunctionKey,
    share: f64,
}

impl FunctionShares {
    pub(crate) fn of(tree: &Tree, unit_seconds: Option<f64>, period: Option<f64>) -> FunctionShares {
        FunctionShares::without(tree, &[], sample_value(tree.self_values(), unit_seconds, period))
    }

    /// Summarises the stacks that belong to none of the keys.
    pub(crate) fn without(tree: &Tree, skipped: &[FunctionKey], sample_value: f64) -> FunctionShares {
        FunctionShares::of_values(tree, &values_without(tree, skipped), sample_value)
    }

    /// Summarises a tree with other self values.
    pub(crate) fn of_values(tree: &Tree, self_values: &[f64], sample_value: f64) -> FunctionShares {
        let walk = Walk::of(tree, self_values);
        let mut all = walk.shares();
        keep_largest(&mut all);
        all.sort_unstable_by_key(|one| one.key);
        FunctionShares {
            total: walk.total(),
            samples: walk.total() / sample_value,
            keys: all.iter().map(|one| one.key).collect(),
            shares: all.iter().map(|one| one.share as f32).collect(),
        }
    }

    /// Returns the share of some keys together.
    pub(crate) fn share<'a>(&self, portion: impl Into<Portion<'a>>) -> Share {
        let Portion { keys, beside } = portion.into();
        Share { value: self.sum_of(keys), samples: self.samples }.of_part((1.0 - self.sum_of(beside)).max(MIN_SHARE))
    }

    fn sum_of(&self, keys: &[FunctionKey]) -> f64 {
        let positions = keys.iter().filter_map(|key| self.keys.binary_search(key).ok());
        positions.fold(0.0, |sum, at| sum + f64::from(self.shares[at])).min(1.0)
    }

    /// Returns the sum of some keys, in the unit of the tree.
    pub(crate) fn value(&self, keys: &[FunctionKey]) -> f64 {
        self.share(keys).value * self.total
    }

    /// Returns each key with its share.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (FunctionKey, f64)> {
        self.keys.iter().copied().zip(self.shares.iter().map(|share| f64::from(*share)))
    }

    pub(crate) fn sample_value(&self) -> f64 {
        if self.samples > 0.0 { self.total / self.samples } else { 1.0 }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.keys.len() * (size_of::<FunctionKey>() + size_of::<f32>())
    }
}

fn keep_largest(all: &mut Vec<KeyShare>) {
    let kept = all.iter().filter(|one| one.share >= KEPT_SHARE).count().clamp(USUAL_KEYS, MAX_KEYS);
    if all.len() > kept {
        all.select_nth_unstable_by(kept, |a, b| b.share.total_cmp(&a.share).then(a.key.cmp(&b.key)));
        all.truncate(kept);
    }
}

/// Returns the self values of a tree, with 0 for the stacks that belong to one of some keys.
pub(crate) fn values_without(tree: &Tree, skipped: &[FunctionKey]) -> Vec<f64> {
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
fn key_of_node(tree: &Tree) -> impl FnMut(usize) -> FunctionKey {
    let mut keys = vec![None; tree.name_count()];
    move |node| {
        *keys[tree.name_ids()[node] as usize].get_or_insert_with(|| FunctionKey::total(tree.name_of(node as u32)))
    }
}

/// The nodes of a tree in depth-first order. The descendants of a node follow it directly, so a recursion is easy to
/// skip.
struct Walk<'a> {
    tree: &'a Tree,
    self_values: &'a [f64],
    /// By node: its value with all its descendants.
    totals: Vec<f64>,
    /// Without the root, truncated nodes and those without a value.
    visits: Vec<Visit>,
}

#[derive(Clone, Copy, Default)]
struct Visit {
    node: usize,
    /// The position in the walk after its last descendant.
    end: usize,
}

/// The sum of the nodes of one function or call.
#[derive(Clone, Copy, Default)]
struct Sum {
    total: f64,
    self_value: f64,
    /// One of these nodes, which has the name.
    node: usize,
    /// The position in the walk until which all nodes are descendants of a counted one.
    counted_until: usize,
}

impl<'a> Walk<'a> {
    fn of(tree: &'a Tree, self_values: &'a [f64]) -> Self {
        let parents = tree.parents();
        let mut totals = self_values.to_vec();
        // By node: the visits of its subtree. A parent always comes before its children.
        let mut sizes = vec![0; parents.len()];
        for node in (1..parents.len()).rev() {
            let parent = parents[node] as usize;
            totals[parent] += totals[node];
            sizes[node] += usize::from(totals[node] > 0.0 && !tree.is_cut(node as u32));
            sizes[parent] += sizes[node];
        }
        let mut visits = vec![Visit::default(); sizes[0]];
        // By node: the position of its next child.
        let mut next = vec![0; parents.len()];
        for node in (1..parents.len()).filter(|node| sizes[*node] > 0) {
            let parent = parents[node] as usize;
            let position = next[parent];
            let end = position + sizes[node];
            visits[position] = Visit { node, end };
            next[parent] = end;
            next[node] = position + 1;
        }
        Walk { tree, self_values, totals, visits }
    }

    fn total(&self) -> f64 {
        self.totals[0]
    }

    fn is_large(&self, value: f64) -> bool {
        value / self.total() >= MIN_SHARE
    }

    /// Returns all keys with at least [`MIN_SHARE`].
    fn shares(&self) -> Vec<KeyShare> {
        let functions = self.sums_by_name();
        let calls = self.sums_by_call(&functions);
        let mut key_of = key_of_node(self.tree);
        let mut all = Vec::new();
        let mut add = |key: FunctionKey, value: f64| all.push(KeyShare { key, share: value / self.total() });
        for function in functions.iter().filter(|function| self.is_large(function.total)) {
            add(key_of(function.node), function.total);
            if self.is_large(function.self_value) {
                add(key_of(function.node).self_value(), function.self_value);
            }
        }
        for call in calls.values().filter(|call| self.is_large(call.total)) {
            add(key_of(self.tree.parents()[call.node] as usize).call(key_of(call.node)), call.total);
        }
        all
    }

    fn sums_by_name(&self) -> Vec<Sum> {
        let names = self.tree.name_ids();
        let mut sums = vec![Sum::default(); self.tree.name_count()];
        for (position, visit) in self.visits.iter().enumerate() {
            self.add_to(&mut sums[names[visit.node] as usize], position);
        }
        sums
    }

    /// Returns the sums by the names of caller and callee. No call is larger than its callee, so small callees are
    /// skipped.
    fn sums_by_call(&self, functions: &[Sum]) -> HashMap<[u32; 2], Sum> {
        let names = self.tree.name_ids();
        let mut sums = HashMap::with_capacity(self.visits.len().min(USUAL_KEYS));
        for (position, visit) in self.visits.iter().enumerate() {
            let callee = names[visit.node];
            if self.is_large(functions[callee as usize].total) {
                let caller = names[self.tree.parents()[visit.node] as usize];
                self.add_to(sums.entry([caller, callee]).or_default(), position);
            }
        }
        sums
    }

    fn add_to(&self, sum: &mut Sum, position: usize) {
        let Visit { node, end } = self.visits[position];
        sum.node = node;
        sum.self_value += self.self_values[node];
        if position >= sum.counted_until {
            sum.total += self.totals[node];
            sum.counted_until = end;
        }
    }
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
        assert!(cell.share(&[FunctionKey::total("audit")]).value > 0.02);
    }

    #[test]
    fn recursion_counts_once_and_skipped_stacks_not_at_all() {
        let mut merger = TreeMerger::default();
        for (stack, value) in [("a b a b", 4), ("a c", 2), ("c b", 1), ("a", 1)] {
            let (callers, leaf) = stack.rsplit_once(' ').unwrap_or(("", stack));
            let caller = callers.split_whitespace().fold(0, |node, name| merger.add_child(node, name, 0));
            merger.add_child(caller, leaf, value);
        }
        let tree = merger.finish();
        let [a, b, c] = ["a", "b", "c"].map(FunctionKey::total);
        let eighths = |cell: &FunctionShares| {
            [a, b, c, a.self_value(), a.call(b), b.call(a)].map(|k| cell.share(&[k]).value * cell.total)
        };
        assert_eq!(eighths(&FunctionShares::without(&tree, &[], 1.0)), [7.0, 5.0, 3.0, 1.0, 4.0, 4.0]);
        assert_eq!(eighths(&FunctionShares::without(&tree, &[a.call(b)], 1.0)), [3.0, 1.0, 3.0, 1.0, 0.0, 0.0]);
    }
}
