//! The sets of stacks that a comparison tests: those of a function, of its own code, and of each call.

use std::ops::AddAssign;

use foldhash::HashMap;

use crate::stacks::{ROOT, Stacks};

/// Marks a node that does not count for a key, because one of its ancestors has the same key.
const RECURSIVE: u32 = u32::MAX;

/// A set of stacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Key {
    /// The stacks that contain a function.
    Total(u32),
    /// The stacks that end in a function.
    SelfValue(u32),
    /// The stacks in which the first function calls the second.
    Call(u32, u32),
}

impl Key {
    /// Returns the function that is responsible for a change of these stacks. If only one call of a callee changed,
    /// that is the caller.
    pub(crate) fn function(self) -> u32 {
        match self {
            Key::Total(function) | Key::SelfValue(function) | Key::Call(function, _) => function,
        }
    }
}

/// Numbers the keys of all trees of a comparison.
#[derive(Debug, Default)]
pub(crate) struct Keys {
    pub(crate) all: Vec<Key>,
    /// The number of [`Key::Total`] of each function. [`Key::SelfValue`] has the next one.
    functions: Vec<u32>,
    calls: HashMap<(u32, u32), u32>,
}

impl Keys {
    pub(crate) fn total(&self, function: u32) -> usize {
        self.functions[function as usize] as usize
    }

    pub(crate) fn self_value(&self, function: u32) -> usize {
        self.total(function) + 1
    }

    pub(crate) fn call(&self, caller: u32, callee: u32) -> Option<usize> {
        self.calls.get(&(caller, callee)).map(|key| *key as usize)
    }

    /// Returns the number of functions, including the root.
    pub(crate) fn functions(&self) -> usize {
        self.functions.len()
    }

    /// Adds the keys of a tree.
    pub(crate) fn layout(&mut self, stacks: &Stacks) -> Layout {
        let last = stacks.function.iter().copied().max().unwrap_or(ROOT);
        for function in self.functions.len() as u32..=last {
            self.functions.push(self.all.len() as u32);
            self.all.extend([Key::Total(function), Key::SelfValue(function)]);
        }
        let mut nodes = vec![[RECURSIVE; 2]; stacks.len()];
        for (node, keys) in nodes.iter_mut().enumerate().skip(1) {
            let (caller, callee) = (stacks.caller(node), stacks.function[node]);
            let call = *self.calls.entry((caller, callee)).or_insert_with(|| {
                self.all.push(Key::Call(caller, callee));
                self.all.len() as u32 - 1
            });
            *keys = [self.total(callee) as u32, call];
        }
        nodes[0][0] = self.total(ROOT) as u32;

        let mut is_open = vec![false; self.all.len()];
        let mut path: Vec<u32> = Vec::new();
        for node in stacks.preorder().into_iter().skip(1) {
            while let Some(left) = path.pop_if(|last| *last != stacks.parent[node as usize]) {
                for key in nodes[left as usize].into_iter().filter(|key| *key != RECURSIVE) {
                    is_open[key as usize] = false;
                }
            }
            for key in &mut nodes[node as usize] {
                if std::mem::replace(&mut is_open[*key as usize], true) {
                    *key = RECURSIVE;
                }
            }
            path.push(node);
        }
        Layout { nodes }
    }
}

/// The keys of the nodes of one tree.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    /// The numbers of [`Key::Total`] and of [`Key::Call`].
    nodes: Vec<[u32; 2]>,
}

impl Layout {
    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Returns whether no ancestor of a node has its function.
    pub(crate) fn is_outermost(&self, node: usize) -> bool {
        self.nodes[node][0] != RECURSIVE
    }

    /// Returns the key of the call that leads to a node, unless an ancestor has the same.
    pub(crate) fn call(&self, node: usize) -> Option<usize> {
        Some(self.nodes[node][1]).filter(|key| *key != RECURSIVE).map(|key| key as usize)
    }

    /// Sums self values by key. A stack counts once for each key. The total of the root has all stacks.
    pub(crate) fn sums<T: Copy + Default + AddAssign>(
        &self,
        keys: &Keys,
        stacks: &Stacks,
        self_values: &[T],
    ) -> Vec<T> {
        let mut sums = vec![T::default(); keys.all.len()];
        for (node, total) in stacks.totals(self_values).into_iter().enumerate() {
            sums[keys.self_value(stacks.function[node])] += self_values[node];
            for key in self.nodes[node].into_iter().filter(|key| *key != RECURSIVE) {
                sums[key as usize] += total;
            }
        }
        sums
    }

    /// Returns for each node whether the stacks that end in it belong to a key.
    pub(crate) fn members(&self, keys: &Keys, stacks: &Stacks, key: usize) -> Vec<bool> {
        if let Key::SelfValue(function) = keys.all[key] {
            return stacks.function.iter().map(|other| *other == function).collect();
        }
        let mut members = vec![false; stacks.len()];
        for node in 1..stacks.len() {
            members[node] = members[stacks.parent[node] as usize] || self.nodes[node].contains(&(key as u32));
        }
        members
    }
}
