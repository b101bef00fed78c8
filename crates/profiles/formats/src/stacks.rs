//! Aggregates stacks of names in a prefix tree and converts the tree to a pprof.
//!
//! This code is performance-critical: [`Stacks::child`] is called for each frame of a folded line. `benches/formats.rs`
//! measures it.

mod idle;
mod pprof;

use std::hash::BuildHasher;

use flamestore_pprof::CUT_FRAME;
use hashbrown::HashMap;
use hashbrown::hash_table::{Entry, HashTable};

use crate::caps::{DecodeLimits, or_unlimited};
pub(crate) use crate::stacks::idle::is_idle_task;
pub(crate) use crate::stacks::pprof::PprofHead;

/// Approximate memory of a path without its text.
const PATH_BYTES: usize = 32;

/// A node of the tree, which stands for the stack from the root to this node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodeId(u32);

impl NodeId {
    pub(crate) const ROOT: NodeId = NodeId(0);
}

/// A longer path counts as unknown, because it is hashed for each use of its frame.
const MAX_PATH_BYTES: usize = 1024;

/// The place of a frame in its program, from [`Stacks::source`]. Paths are numbered from 1, and 0 means unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Source {
    file: u32,
    binary: u32,
    line: u32,
    /// The first line of the function.
    start_line: u32,
}

impl Source {
    pub(crate) fn starting_at(self, start_line: u32) -> Source {
        Source { start_line, ..self }
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct StackFrame<'a> {
    pub(crate) name: &'a [u8],
    pub(crate) source: Source,
}

impl<'a> From<&'a [u8]> for StackFrame<'a> {
    fn from(name: &'a [u8]) -> Self {
        StackFrame { name, source: Source::default() }
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct Node {
    parent: u32,
    frame: u32,
    depth: u32,
    value: i64,
}

/// There may be one distinct frame for so many bytes of [`DecodeLimits::max_profile_bytes`].
const BYTES_PER_FRAME: usize = 8;

/// Values by stack. Each frame is stored once, and each distinct prefix has one node. Their numbers are limited by
/// [`DecodeLimits::max_profile_bytes`], and their names by [`DecodeLimits::max_inflated_bytes`].
pub(crate) struct Stacks {
    text: Vec<u8>,
    /// The end of each name in `text`. A name starts at the end of the previous one.
    ends: Vec<u32>,
    /// The source of each frame, up to the last one that has one.
    sources: Vec<Source>,
    by_name: HashTable<u32>,
    paths: HashMap<Box<str>, u32, foldhash::fast::RandomState>,
    path_bytes: usize,
    /// The root of each thread with its name, sorted. Stacks below [`NodeId::ROOT`] have no thread.
    threads: Vec<(NodeId, Box<str>)>,
    nodes: Vec<Node>,
    by_edge: HashTable<u32>,
    hasher: foldhash::fast::FixedState,
    max_depth: usize,
    max_bytes: usize,
    max_text_bytes: usize,
    is_full: bool,
    /// The value of one sample.
    factor: i64,
}

impl Stacks {
    /// `factor` is the value of one sample.
    pub(crate) fn new(caps: &DecodeLimits, factor: i64) -> Self {
        Stacks {
            text: Vec::new(),
            ends: Vec::new(),
            sources: Vec::new(),
            by_name: HashTable::new(),
            paths: HashMap::default(),
            path_bytes: 0,
            threads: Vec::new(),
            nodes: vec![Node::default()],
            by_edge: HashTable::new(),
            hasher: foldhash::fast::FixedState::default(),
            max_depth: or_unlimited(caps.max_depth),
            max_bytes: or_unlimited(caps.max_profile_bytes).min(u32::MAX as usize - 1),
            max_text_bytes: caps.max_inflated_bytes.min(u32::MAX as usize),
            is_full: false,
            factor,
        }
    }

    pub(crate) fn factor(&self) -> i64 {
        self.factor
    }

    /// Returns the source of a frame. Empty paths and the line 0 are unknown. So are paths beyond the size limit.
    pub(crate) fn source(&mut self, file: &str, binary: &str, line: u32) -> Source {
        Source { file: self.path(file), binary: self.path(binary), line, start_line: 0 }
    }

    fn path(&mut self, path: &str) -> u32 {
        if path.is_empty() || path.len() > MAX_PATH_BYTES {
            return 0;
        }
        if let Some(id) = self.paths.get(path) {
            return *id;
        }
        if self.path_bytes + PATH_BYTES + path.len() > self.max_bytes {
            return 0;
        }
        self.path_bytes += PATH_BYTES + path.len();
        let id = self.paths.len() as u32 + 1;
        self.paths.insert(path.into(), id);
        id
    }

    /// Gives the following stacks to a thread. Their samples get its name as the label `profile_name`.
    pub(crate) fn start_thread(&mut self, name: &str) {
        if self.threads.last().is_none_or(|(_, last)| **last != *name) {
            self.threads.push((NodeId(self.nodes.len() as u32), name.into()));
            self.nodes.push(Node::default());
        }
    }

    fn root(&self) -> NodeId {
        self.threads.last().map_or(NodeId::ROOT, |(root, _)| *root)
    }

    /// Returns the node of a frame below its callers, which start with the root. If the stack exceeds the depth limit,
    /// the root side is kept and [`CUT_FRAME`] replaces the other callers.
    pub(crate) fn under<'f>(&mut self, callers: &[NodeId], frame: impl Into<StackFrame<'f>>) -> NodeId {
        let last = callers.last().copied().unwrap_or(self.root());
        if callers.len() < self.max_depth {
            return self.child(last, frame);
        }
        let kept = self.max_depth.saturating_sub(2).checked_sub(1).and_then(|last| callers.get(last));
        self.behind_cut(kept.copied().unwrap_or(self.root()), frame)
    }

    /// Returns the node of a stack that starts with the root. It is truncated like in [`Stacks::under`].
    pub(crate) fn stack<'f>(&mut self, frames: impl ExactSizeIterator<Item = impl Into<StackFrame<'f>>>) -> NodeId {
        let depth = frames.len();
        let mut node = self.root();
        let kept = if depth > self.max_depth { self.max_depth.saturating_sub(2) } else { depth };
        for (at, frame) in frames.enumerate() {
            if at < kept {
                node = self.child(node, frame);
            } else if at + 1 == depth {
                node = self.behind_cut(node, frame);
            }
        }
        node
    }

    /// Returns the node of a leaf if the frames between it and `above` were removed.
    fn behind_cut<'f>(&mut self, above: NodeId, leaf: impl Into<StackFrame<'f>>) -> NodeId {
        let cut = if self.max_depth >= 2 { self.child(above, CUT_FRAME.as_bytes()) } else { above };
        self.child(cut, leaf)
    }

    /// Returns the node of a frame that `parent` calls. If this exceeds the depth limit, returns the deepest node.
    pub(crate) fn child<'f>(&mut self, parent: NodeId, frame: impl Into<StackFrame<'f>>) -> NodeId {
        let depth = self.node(parent.0).depth;
        if depth as usize >= self.max_depth {
            return parent;
        }
        let Some(frame) = self.frame(frame.into()) else { return parent };
        let hasher = &self.hasher;
        let nodes = &mut self.nodes;
        let max_nodes = self.max_bytes;
        let hash = hasher.hash_one((parent.0, frame));
        let edge = |nodes: &[Node], id: u32| nodes.get(id as usize).map_or((0, 0), |n| (n.parent, n.frame));
        let found = self.by_edge.entry(
            hash,
            |id| edge(nodes, *id) == (parent.0, frame),
            |id| hasher.hash_one(edge(nodes, *id)),
        );
        match found {
            Entry::Occupied(known) => NodeId(*known.get()),
            Entry::Vacant(_) if nodes.len() >= max_nodes => {
                self.is_full = true;
                parent
            }
            Entry::Vacant(new) => {
                let id = nodes.len() as u32;
                new.insert(id);
                nodes.push(Node { parent: parent.0, frame, depth: depth + 1, value: 0 });
                NodeId(id)
            }
        }
    }

    /// Returns the index of a frame, or `None` if a limit for frames is reached.
    fn frame(&mut self, StackFrame { name, source }: StackFrame<'_>) -> Option<u32> {
        let Stacks { hasher, text, ends, sources, .. } = self;
        let hash = |name: &[u8], source: Source| {
            hasher.hash_one(name) ^ if source == Source::default() { 0 } else { hasher.hash_one(source) }
        };
        let found = self.by_name.entry(
            hash(name, source),
            |id| name_of(text, ends, *id) == name && source_of(sources, *id) == source,
            |id| hash(name_of(text, ends, *id), source_of(sources, *id)),
        );
        match found {
            Entry::Occupied(known) => Some(*known.get()),
            Entry::Vacant(_)
                if text.len() + name.len() > self.max_text_bytes || ends.len() >= self.max_bytes / BYTES_PER_FRAME =>
            {
                self.is_full = true;
                None
            }
            Entry::Vacant(new) => {
                let id = ends.len() as u32;
                new.insert(id);
                text.extend_from_slice(name);
                ends.push(text.len() as u32);
                if source != Source::default() {
                    sources.resize(id as usize, Source::default());
                    sources.push(source);
                }
                Some(id)
            }
        }
    }

    /// Returns the approximate memory in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.text.len() + self.path_bytes + std::mem::size_of::<Node>() * self.nodes.len()
    }

    /// Returns whether the size limit is reached, so that reading more input is useless.
    pub(crate) fn is_full(&self) -> bool {
        self.is_full
    }

    /// Adds samples to a stack.
    pub(crate) fn count(&mut self, node: NodeId, samples: i64) {
        self.add(node, samples.saturating_mul(self.factor));
    }

    /// Adds a value to a stack. Values of a root are ignored, because it has no frames.
    pub(crate) fn add(&mut self, node: NodeId, value: i64) {
        if let Some(node) = self.nodes.get_mut(node.0 as usize) {
            node.value = node.value.saturating_add(value);
        }
    }

    pub(crate) fn total(&self) -> i64 {
        self.valued().fold(0, |total, (_, value)| total.saturating_add(value))
    }

    fn node(&self, id: u32) -> Node {
        self.nodes.get(id as usize).copied().unwrap_or_default()
    }

    /// Returns the frames of a stack, the leaf first.
    fn leaf_first(&self, node: NodeId) -> impl Iterator<Item = u32> {
        let mut at = self.node(node.0);
        std::iter::from_fn(move || {
            let frame = (at.depth > 0).then_some(at.frame)?;
            at = self.node(at.parent);
            Some(frame)
        })
    }

    /// Returns stacks with a value in order of first occurrence.
    fn valued(&self) -> impl Iterator<Item = (NodeId, i64)> {
        self.nodes
            .iter()
            .enumerate()
            .filter(|(_, n)| n.depth > 0 && n.value > 0)
            .map(|(i, n)| (NodeId(i as u32), n.value))
    }
}

fn source_of(sources: &[Source], id: u32) -> Source {
    sources.get(id as usize).copied().unwrap_or_default()
}

fn name_of<'t>(text: &'t [u8], ends: &[u32], id: u32) -> &'t [u8] {
    let at = id as usize;
    let start = at.checked_sub(1).and_then(|before| ends.get(before)).map_or(0, |end| *end as usize);
    let end = ends.get(at).map_or(start, |end| *end as usize);
    text.get(start..end).unwrap_or_default()
}

/// The nodes of the previous stack. A stack with a common prefix can continue at the last common node.
#[derive(Default)]
pub(crate) struct Path {
    /// The end of each frame in the text of the stack, and its node, up to the depth limit.
    nodes: Vec<(usize, NodeId)>,
}

impl Path {
    /// Returns the node of a stack. Its frames are separated by `;`, the root first. The first `common` bytes are equal
    /// to those of the previous stack.
    pub(crate) fn walk(&mut self, stack: &[u8], common: usize, stacks: &mut Stacks) -> NodeId {
        let is_end = |at: usize| stack.get(at).is_none_or(|b| *b == b';');
        while self.nodes.last().is_some_and(|(end, _)| *end > common || !is_end(*end)) {
            self.nodes.pop();
        }
        let (mut start, mut node) = match self.nodes.last() {
            Some((end, node)) => (end + 1, *node),
            None => (0, NodeId::ROOT),
        };
        while let Some(rest) = stack.get(start..) {
            if self.nodes.len() >= stacks.max_depth {
                self.nodes.truncate(stacks.max_depth.saturating_sub(2));
                let above = self.nodes.last().map_or(NodeId::ROOT, |(_, node)| *node);
                let leaf = memchr::memrchr(b';', stack).map_or(0, |end| end + 1);
                return stacks.behind_cut(above, stack.get(leaf..).unwrap_or_default());
            }
            let end = start + memchr::memchr(b';', rest).unwrap_or(rest.len());
            node = stacks.child(node, stack.get(start..end).unwrap_or_default());
            self.nodes.push((end, node));
            start = end + 1;
        }
        node
    }
}

#[cfg(test)]
impl Stacks {
    /// Returns sorted folded text.
    pub(crate) fn folded(&self) -> Vec<(String, i64)> {
        let mut all: Vec<(String, i64)> = self
            .valued()
            .map(|(node, value)| {
                let names = self.leaf_first(node).map(|f| String::from_utf8_lossy(name_of(&self.text, &self.ends, f)));
                let mut frames: Vec<_> = names.collect();
                frames.reverse();
                (frames.join(";"), value)
            })
            .collect();
        all.sort();
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(depth: usize, stack: &str) -> String {
        let mut stacks = Stacks::new(&DecodeLimits { max_depth: depth, ..DecodeLimits::default() }, 1);
        // Tests both methods, the second one after a stack with a common prefix.
        let mut path = Path::default();
        let before = stack.rsplit_once(';').map_or("", |(callers, _)| callers).as_bytes();
        path.walk(before, 0, &mut stacks);
        let walked = path.walk(stack.as_bytes(), before.len(), &mut stacks);
        let mut callers: Vec<NodeId> = Vec::new();
        for frame in stack.split(';') {
            callers.push(stacks.under(&callers, frame.as_bytes()));
        }
        assert_eq!(callers.last(), Some(&walked), "{depth} {stack}");
        let frames: Vec<&[u8]> = stack.split(';').map(str::as_bytes).collect();
        assert_eq!(stacks.stack(frames.into_iter()), walked, "{depth} {stack}");
        stacks.add(walked, 1);
        stacks.folded().remove(0).0
    }

    #[test]
    fn a_deep_stack_keeps_its_leaf_and_has_the_truncation_frame() {
        for (depth, stack, kept) in [
            (4, "a;b;c;d", "a;b;c;d"),
            (4, "a;b;c;d;e", "a;b;[truncated];e"),
            (4, "a;b;c;d;e;f;g", "a;b;[truncated];g"),
            (3, "a;b;c;d", "a;[truncated];d"),
            (2, "a;b;c;d", "[truncated];d"),
            (1, "a;b;c;d", "d"),
            (0, "a;b;c;d", "a;b;c;d"),
        ] {
            assert_eq!(cut(depth, stack), kept, "{depth} {stack}");
        }
    }
}
