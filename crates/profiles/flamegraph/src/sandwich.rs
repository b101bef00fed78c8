//! The sandwich view: one function with its callers and callees.

use flamestore_model::frame::{function_of, names_of, selecting_name, shown_name, without_position};
use flamestore_stacks::tables::ROOT;
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use crate::children::Children;
use crate::levels::scaled;
use crate::tree::{Tree, sum_up};

/// Maximum depth of each half, including the function itself. Deeper nodes are combined in `other`. The reason is the
/// wire format: nodes are nested in their parents, and protobuf readers accept at most a hundred nested messages.
pub const MAX_SANDWICH_DEPTH: usize = 90;

/// All callers and all callees of a function. Both halves start with the function.
///
/// The halves count each call of the function. Stacks with recursive calls are therefore counted once per call. In
/// contrast, `total` and `self_value` are the values of the function table.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Sandwich {
    /// Each name once.
    pub names: Vec<String>,
    /// An inverted tree: the children of a node are its callers.
    pub callers: Half,
    pub callees: Half,
    /// The value of stacks that contain the function. Recursive stacks count once.
    pub total: i64,
    /// The value of stacks that end in the function.
    pub self_value: i64,
}

/// A tree whose first node is the function. Parents precede their children, and children are in drawing order.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Half(pub Vec<HalfNode>);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HalfNode {
    /// Index in [`Half`]. The first node is its own parent.
    pub parent: usize,
    /// Index in [`Sandwich::names`].
    pub name: usize,
    pub total: i64,
    /// The part of the total that belongs to no child. For a caller, this is the value of stacks that start with it.
    pub self_value: i64,
    /// Whether this node stands for truncated nodes. Its name is then `other`.
    pub truncated: bool,
}

impl Half {
    /// Rounds the edges of the nodes, so that each total stays the sum of its parts.
    fn scale(&mut self, factor: f64) {
        let mut next_starts: Vec<i64> = Vec::with_capacity(self.0.len());
        for node in &mut self.0 {
            let start = next_starts.get(node.parent).copied().unwrap_or(0);
            if let Some(next_sibling) = next_starts.get_mut(node.parent) {
                *next_sibling = start.saturating_add(node.total);
            }
            next_starts.push(start.saturating_add(node.self_value));
            let width = |value: i64| scaled(start.saturating_add(value), factor) - scaled(start, factor);
            node.total = width(node.total);
            node.self_value = width(node.self_value);
        }
    }
}

impl Sandwich {
    /// Multiplies all values by a factor.
    pub fn scale(&mut self, factor: f64) {
        self.total = scaled(self.total, factor);
        self.self_value = scaled(self.self_value, factor);
        self.callers.scale(factor);
        self.callees.scale(factor);
    }

    /// Creates the sandwich view of `function` with about `max_nodes` nodes in each half (0: all). The tree must not be
    /// truncated. If it does not contain the function, both halves have one node with value 0. A name
    /// that no frame has, or that labels share, stands for all frames that it [selects](names_of).
    pub fn of(tree: &Tree, function: &str, max_nodes: usize) -> Sandwich {
        let function = &*shown_name(function);
        let names = || (0..tree.names.len() as u32).map(|id| tree.names.get(id));
        let has_namesakes =
            names().any(|name| name.starts_with(function) && name != function && without_position(name) == function);
        let joined =
            if names().any(|name| name == function) && !has_namesakes { None } else { with_function(tree, function) };
        let tree = joined.as_ref().unwrap_or(tree);
        let wanted: Vec<bool> = (0..tree.names.len() as u32).map(|id| tree.names.get(id) == function).collect();
        let totals = tree.totals();
        // For each node, whether the path to it contains the function.
        let mut inside = vec![false; tree.parent.len()];
        let (mut total, mut self_value) = (0i64, 0i64);
        let mut calls = Vec::new();
        for node in 1..tree.parent.len() {
            let within = inside[tree.parent[node] as usize];
            let is_call = wanted[tree.name[node] as usize];
            inside[node] = within || is_call;
            if is_call {
                calls.push(node as u32);
                self_value = self_value.saturating_add(tree.self_values[node]);
                if !within {
                    total = total.saturating_add(totals[node]);
                }
            }
        }
        let mut names = Names::default();
        let mut half = |mut drawn: Tree| {
            drawn.truncate(max_nodes);
            Half::of(&drawn, function, &mut names)
        };
        let (callers, callees) = (half(callers(tree, &totals, &calls)), half(callees(tree, &totals, &calls)));
        Sandwich { names: names.list, callers, callees, total, self_value }
    }
}

/// Gives the name `function` to the frames that it selects, and removes the lines of all others.
fn with_function(tree: &Tree, function: &str) -> Option<Tree> {
    let selecting = selecting_name(function);
    tree.renamed(|frame| if names_of(frame).contains(&selecting) { function.into() } else { function_of(frame) })
}

/// A node of a half, with the source nodes that it combines and their values.
struct Group {
    half_node: u32,
    depth: usize,
    members: Vec<(u32, i64)>,
}

/// Builds one half, starting at the function.
struct HalfBuilder<'a> {
    source: &'a Tree,
    half: Tree,
    /// The name for nodes beyond the maximum depth.
    other: u32,
    todo: Vec<Group>,
}

impl<'a> HalfBuilder<'a> {
    /// Starts with the function, which combines all of its calls.
    fn from(source: &'a Tree, totals: &[i64], calls: &[u32]) -> Self {
        let mut half = Tree { names: source.names.clone(), cut_name: source.cut_name, ..Tree::default() };
        let other = half.name_for_cut();
        let members: Vec<_> = calls.iter().map(|call| (*call, totals[*call as usize])).collect();
        let mut builder = HalfBuilder { source, half, other, todo: Vec::new() };
        builder.add_children(ROOT, 0, members);
        builder
    }

    /// Creates a child of `parent` for each name in `next`. At the maximum depth, creates a single `other` instead.
    fn add_children(&mut self, parent: u32, depth: usize, mut next: Vec<(u32, i64)>) {
        if depth >= MAX_SANDWICH_DEPTH {
            let cut = next.iter().fold(0i64, |sum, (_, value)| sum.saturating_add(*value));
            if cut != 0 {
                self.half.push(parent, self.other, cut);
            }
            return;
        }
        let name_of = |(node, _): &(u32, i64)| self.source.name[*node as usize];
        next.sort_unstable_by_key(name_of);
        for members in next.chunk_by(|a, b| name_of(a) == name_of(b)) {
            let half_node = self.half.push(parent, name_of(&members[0]), 0);
            self.todo.push(Group { half_node, depth: depth + 1, members: members.to_vec() });
        }
    }

    fn add(&mut self, half_node: u32, value: i64) {
        let sum = &mut self.half.self_values[half_node as usize];
        *sum = sum.saturating_add(value);
    }
}

/// Follows each call up to the root, with the total of the call.
fn callers(tree: &Tree, totals: &[i64], calls: &[u32]) -> Tree {
    let mut builder = HalfBuilder::from(tree, totals, calls);
    while let Some(Group { half_node, depth, members }) = builder.todo.pop() {
        let mut up = Vec::with_capacity(members.len());
        for (node, value) in members {
            match tree.parent[node as usize] {
                ROOT => builder.add(half_node, value),
                parent => up.push((parent, value)),
            }
        }
        builder.add_children(half_node, depth, up);
    }
    builder.half
}

/// Follows each call down to the leaves.
fn callees(tree: &Tree, totals: &[i64], calls: &[u32]) -> Tree {
    let children = Children::of(tree);
    let mut builder = HalfBuilder::from(tree, totals, calls);
    while let Some(Group { half_node, depth, members }) = builder.todo.pop() {
        let mut down = Vec::new();
        for (node, _) in members {
            builder.add(half_node, tree.self_values[node as usize]);
            down.extend(children.get(node).iter().map(|child| (*child, totals[*child as usize])));
        }
        builder.add_children(half_node, depth, down);
    }
    builder.half
}

impl Half {
    fn of(tree: &Tree, function: &str, names: &mut Names) -> Half {
        let totals = sum_up(&tree.parent, tree.self_values.clone());
        let children = Children::of(tree);
        let mut nodes = Vec::with_capacity(tree.len());
        let mut todo: Vec<(u32, usize)> = children.get(ROOT).iter().map(|top| (*top, 0)).collect();
        while let Some((node, parent)) = todo.pop() {
            let (i, name) = (node as usize, tree.name_of(node));
            let half_node = nodes.len();
            nodes.push(HalfNode {
                parent,
                name: names.index(name),
                total: totals[i],
                self_value: tree.self_values[i],
                truncated: tree.is_cut(node),
            });
            todo.extend(children.get(node).iter().rev().map(|child| (*child, half_node)));
        }
        if nodes.is_empty() {
            let name = names.index(function);
            nodes.push(HalfNode { parent: 0, name, total: 0, self_value: 0, truncated: false });
        }
        Half(nodes)
    }
}

/// Names in order of first use.
#[derive(Default)]
struct Names {
    list: Vec<String>,
    index: HashMap<String, usize>,
}

impl Names {
    fn index(&mut self, name: &str) -> usize {
        *self.index.entry_ref(name).or_insert_with(|| {
            self.list.push(name.to_owned());
            self.list.len() - 1
        })
    }
}
