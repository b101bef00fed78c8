//! The sets of stacks that a comparison tests: those that contain a function, end in it, or contain a call.
//!
//! A stack counts once for each of its keys, also if it is recursive. The stack `a;b;a;b` has the keys `Total(a)`,
//! `Total(b)`, `SelfValue(b)`, and the calls of `a` by the root, of `b` by `a`, and of `a` by `b`.

use std::ops::AddAssign;

use foldhash::HashMap;

use crate::ids::{ByFunction, ByKey, ByNode, FunctionId, Id, KeyId, NodeId, ids};
use crate::stacks::Stacks;

/// Replaces a key of a node if an ancestor has the same key, and so counts its stacks already.
const RECURSIVE: KeyId = KeyId(u32::MAX);

/// A set of stacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Key {
    /// The stacks that contain a function.
    Total(FunctionId),
    /// The stacks that end in a function.
    SelfValue(FunctionId),
    /// The stacks in which one function directly calls another.
    Call { caller: FunctionId, callee: FunctionId },
}

impl Key {
    /// Returns the function that is responsible for a change of these stacks. If only one call of a callee changed,
    /// that is the caller.
    pub(crate) fn function(self) -> FunctionId {
        match self {
            Key::Total(function) | Key::SelfValue(function) | Key::Call { caller: function, .. } => function,
        }
    }

    pub(crate) fn is_total(self) -> bool {
        matches!(self, Key::Total(_))
    }
}

/// Numbers the keys of all trees of a comparison. A key keeps its number when a tree grows or is rebuilt.
#[derive(Debug, Default)]
pub(crate) struct Keys {
    pub(crate) all: ByKey<Key>,
    /// The number of each [`Key::Total`]. The [`Key::SelfValue`] of the function has the next one.
    totals: ByFunction<KeyId>,
    /// By caller and callee.
    calls: HashMap<(FunctionId, FunctionId), KeyId>,
}

impl Keys {
    #[inline]
    pub(crate) fn total(&self, function: FunctionId) -> KeyId {
        self.totals[function]
    }

    #[inline]
    pub(crate) fn self_value(&self, function: FunctionId) -> KeyId {
        KeyId(self.total(function).0 + 1)
    }

    /// Returns `None` for a call that no tree has.
    pub(crate) fn find(&self, key: Key) -> Option<KeyId> {
        match key {
            Key::Total(function) => Some(self.total(function)),
            Key::SelfValue(function) => Some(self.self_value(function)),
            Key::Call { caller, callee } => self.calls.get(&(caller, callee)).copied(),
        }
    }

    /// Returns all functions, including the root.
    pub(crate) fn functions(&self) -> impl Iterator<Item = FunctionId> + Clone + use<> {
        self.totals.ids()
    }

    /// Numbers the new keys of a tree, and returns the keys of its nodes.
    pub(crate) fn layout(&mut self, stacks: &Stacks) -> Layout {
        self.add_functions(stacks);
        let mut nodes = ByNode::filled(NodeKeys { total: self.total(FunctionId::ROOT), call: RECURSIVE }, stacks.len());
        for node in stacks.frames() {
            let function = stacks.function(node);
            nodes[node] = NodeKeys { total: self.total(function), call: self.add_call(stacks.caller(node), function) };
        }
        let mut layout = Layout { nodes };
        layout.mark_recursion(stacks, self.all.len());
        layout
    }

    fn add_functions(&mut self, stacks: &Stacks) {
        let last = stacks.nodes().map(|node| stacks.function(node)).max().unwrap_or(FunctionId::ROOT);
        for function in ids(self.totals.len()..last.index() + 1) {
            self.totals.push(self.all.push(Key::Total(function)));
            self.all.push(Key::SelfValue(function));
        }
    }

    fn add_call(&mut self, caller: FunctionId, callee: FunctionId) -> KeyId {
        *self.calls.entry((caller, callee)).or_insert_with(|| self.all.push(Key::Call { caller, callee }))
    }
}

/// The keys that count all stacks below a node. Each can be [`RECURSIVE`].
#[derive(Debug, Clone, Copy)]
struct NodeKeys {
    /// The total of its function.
    total: KeyId,
    /// The call of its function by that of its parent.
    call: KeyId,
}

impl NodeKeys {
    /// Visits those that are not recursive.
    #[inline]
    fn for_each(self, mut visit: impl FnMut(KeyId)) {
        if self.total != RECURSIVE {
            visit(self.total);
        }
        if self.call != RECURSIVE {
            visit(self.call);
        }
    }
}

/// The keys of the nodes of one tree.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    nodes: ByNode<NodeKeys>,
}

impl Layout {
    /// Walks the tree depth-first, and replaces each key that the path from the root already has.
    fn mark_recursion(&mut self, stacks: &Stacks, key_count: usize) {
        let mut is_on_path = ByKey::filled(false, key_count);
        let mut path: Vec<NodeId> = Vec::new();
        for node in stacks.preorder().into_iter().skip(1) {
            while let Some(finished) = path.pop_if(|last| *last != stacks.parent(node)) {
                self.nodes[finished].for_each(|key| is_on_path[key] = false);
            }
            let NodeKeys { total, call } = &mut self.nodes[node];
            for key in [total, call] {
                if std::mem::replace(&mut is_on_path[*key], true) {
                    *key = RECURSIVE;
                }
            }
            path.push(node);
        }
    }

    /// Returns the number of nodes.
    pub(crate) fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Returns whether no ancestor of a node has its function.
    pub(crate) fn is_outermost(&self, node: NodeId) -> bool {
        self.nodes[node].total != RECURSIVE
    }

    /// Returns the key of the call that leads to a node, unless an ancestor has the same.
    pub(crate) fn call(&self, node: NodeId) -> Option<KeyId> {
        Some(self.nodes[node].call).filter(|key| *key != RECURSIVE)
    }

    /// Sums self values by key.
    pub(crate) fn sums<T: Copy + Default + AddAssign>(
        &self,
        keys: &Keys,
        stacks: &Stacks,
        self_values: &ByNode<T>,
    ) -> ByKey<T> {
        let totals = stacks.totals(self_values);
        let mut sums = ByKey::filled(T::default(), keys.all.len());
        for node in stacks.nodes() {
            sums[keys.self_value(stacks.function(node))] += self_values[node];
            let total = totals[node];
            self.nodes[node].for_each(|key| sums[key] += total);
        }
        sums
    }

    /// Returns for each node whether the stacks that end in it belong to a key.
    pub(crate) fn members(&self, keys: &Keys, stacks: &Stacks, key: KeyId) -> ByNode<bool> {
        if let Key::SelfValue(function) = keys.all[key] {
            return stacks.nodes().map(|node| stacks.function(node) == function).collect();
        }
        let mut members = ByNode::filled(false, stacks.len());
        for node in stacks.frames() {
            let NodeKeys { total, call } = self.nodes[node];
            members[node] = members[stacks.parent(node)] || total == key || call == key;
        }
        members
    }
}
