//! The call graph. Equal frames are one node, and all calls between two nodes are one edge.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_stacks::tables::ROOT;
use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};

use crate::dot::name::Frame;
use crate::profile_merge::{NONE, ProfileMerge, Tables};
use crate::tree::sum_up;

/// A line of a function.
#[derive(Debug, Clone)]
pub(super) struct Node {
    pub(super) frame: Frame,
    /// The value of stacks that end in this node.
    pub(super) flat: i64,
    /// The value of stacks that contain this node. Recursive stacks count once.
    pub(super) cum: i64,
}

impl Node {
    /// The flat value, or the cumulative value if the flat value is zero.
    pub(super) fn weight(&self) -> i64 {
        if self.flat != 0 { self.flat } else { self.cum }
    }
}

/// Calls from one node to another.
#[derive(Debug, Clone)]
pub(super) struct Edge {
    /// Indexes in [`Graph::nodes`].
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) weight: i64,
    /// True if all calls were inlined.
    pub(super) inline: bool,
    /// True if all calls pass through nodes that are not shown.
    pub(super) residual: bool,
}

/// Nodes and edges are sorted by weight, the heaviest first.
#[derive(Debug, Default)]
pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) edges: Vec<Edge>,
    /// Number of nodes that were left out because of `max_nodes`.
    pub(super) dropped: usize,
    /// File name of the binary, if known.
    pub(super) binary: Option<String>,
}

impl Graph {
    pub(super) fn of(profile: &ProfileMerge, max_nodes: usize) -> Graph {
        let frames = Frames::of(&profile.tables);
        let binary = main_binary(profile);
        let all = FrameGraph::walk(profile, &frames, |_| true);
        let shown = all.cum.iter().filter(|c| **c != 0).count();
        if shown <= max_nodes {
            return Graph { binary, ..all.finish(frames, 0) };
        }
        let best: HashSet<u32> = all.best(&frames, max_nodes).into_iter().collect();
        let mut graph =
            FrameGraph::walk(profile, &frames, |frame| best.contains(&frame)).finish(frames, shown - best.len());
        graph.drop_redundant_edges();
        Graph { binary, ..graph }
    }

    /// Removes edges that pass through hidden nodes if other edges connect the same nodes. Only edges that are lighter
    /// than a direct call into the same node are removed. Removing heavier ones would make the graph misleading.
    fn drop_redundant_edges(&mut self) {
        // The edges of each node, the heaviest first.
        let (mut into, mut out) = (vec![Vec::new(); self.nodes.len()], vec![Vec::new(); self.nodes.len()]);
        for (e, edge) in self.edges.iter().enumerate() {
            into[edge.to].push(e);
            out[edge.from].push(e);
        }
        let mut removed = vec![false; self.edges.len()];
        for edges in into {
            for e in edges.into_iter().rev().take_while(|e| self.edges[*e].residual) {
                removed[e] = true;
                removed[e] = self.connected(self.edges[e].from, self.edges[e].to, &out, &removed);
            }
        }
        let mut removed = removed.into_iter();
        self.edges.retain(|_| removed.next() == Some(false));
    }

    fn connected(&self, from: usize, to: usize, out: &[Vec<usize>], removed: &[bool]) -> bool {
        let mut reached = vec![false; self.nodes.len()];
        let mut todo = vec![from];
        while let Some(node) = todo.pop() {
            for e in out[node].iter().filter(|e| !removed[**e]) {
                let next = self.edges[*e].to;
                if next == to {
                    return true;
                }
                if !std::mem::replace(&mut reached[next], true) {
                    todo.push(next);
                }
            }
        }
        false
    }
}

/// The distinct frames of a profile.
struct Frames {
    all: Vec<Frame>,
    /// The frames of each location, the innermost first.
    of_location: Vec<Vec<u32>>,
}

impl Frames {
    fn of(tables: &Tables) -> Frames {
        let mut all = Vec::new();
        let mut known: HashMap<(u32, u32, i64), u32, RandomState> = HashMap::default();
        let mut addresses: HashMap<String, u32, RandomState> = HashMap::default();
        let mut of_location = Vec::with_capacity(tables.locations.len());
        for id in 0..tables.locations.len() as u32 {
            let lines = tables.lines_of(id);
            let mut frames = Vec::with_capacity(lines.len().max(1));
            for line in lines {
                let f = tables.functions[line.function as usize];
                frames.push(*known.entry((f.name, f.filename, line.line)).or_insert_with(|| {
                    let text = |id| tables.strings.get(id).to_owned();
                    all.push(Frame { name: text(f.name), file: text(f.filename), line: line.line });
                    all.len() as u32 - 1
                }));
            }
            if lines.is_empty() {
                frames.push(*addresses.entry(tables.unsymbolized_name(id)).or_insert_with_key(|name| {
                    all.push(Frame { name: name.clone(), file: String::new(), line: 0 });
                    all.len() as u32 - 1
                }));
            }
            of_location.push(frames);
        }
        Frames { all, of_location }
    }
}

/// Returns the file name of the binary with the largest total value. If two are equal, the first by name wins.
fn main_binary(profile: &ProfileMerge) -> Option<String> {
    let tables = &profile.tables;
    let totals = sum_up(&tables.parent, profile.values.clone());
    let mut weights: BTreeMap<&str, i64> = BTreeMap::new();
    for (node, total) in totals.iter().enumerate().skip(1) {
        let mapping = tables.mappings.get(tables.locations[tables.location[node] as usize].mapping as usize);
        let path = mapping.map_or("", |mapping| tables.strings.get(mapping.filename));
        if !path.is_empty() {
            add(weights.entry(path).or_default(), *total);
        }
    }
    let (path, _) = weights.into_iter().min_by_key(|(_, weight)| Reverse(*weight))?;
    path.rsplit('/').next().map(str::to_owned)
}

#[derive(Clone, Copy)]
struct Call {
    weight: i64,
    inline: bool,
    residual: bool,
}

/// A graph of frame ids, before nodes are selected.
#[derive(Default)]
struct FrameGraph {
    flat: Vec<i64>,
    cum: Vec<i64>,
    calls: HashMap<(u32, u32), Call, RandomState>,
}

impl FrameGraph {
    /// Builds the graph from all stacks. Frames for which `keep` returns false are skipped.
    fn walk(profile: &ProfileMerge, frames: &Frames, keep: impl Fn(u32) -> bool) -> FrameGraph {
        let count = frames.all.len();
        let mut raw = FrameGraph { flat: vec![0; count], cum: vec![0; count], ..FrameGraph::default() };
        // The last sample that contained each frame.
        let mut seen = vec![NONE; count];
        let mut seen_calls: HashSet<(u32, u32), RandomState> = HashSet::default();
        let mut path = Vec::new();
        let samples = profile.values.iter().enumerate().filter(|(_, value)| **value != 0);
        for (leaf, value) in samples {
            path.clear();
            seen_calls.clear();
            let mut node = leaf as u32;
            while node != ROOT {
                path.push(profile.tables.location[node as usize]);
                node = profile.tables.parent[node as usize];
            }
            let mut caller = None;
            let mut residual = false;
            for location in path.iter().rev() {
                let calls = &frames.of_location[*location as usize];
                for (place, frame) in calls.iter().enumerate().rev() {
                    if !keep(*frame) {
                        residual = true;
                        continue;
                    }
                    if std::mem::replace(&mut seen[*frame as usize], leaf as u32) != leaf as u32 {
                        add(&mut raw.cum[*frame as usize], *value);
                    }
                    let from = caller.replace(*frame).filter(|from| from != frame);
                    if let Some(from) = from.filter(|from| seen_calls.insert((*from, *frame))) {
                        let inline = place + 1 != calls.len();
                        raw.call(from, *frame, *value, inline, residual);
                    }
                    residual = false;
                }
            }
            if let Some(frame) = caller.filter(|_| !residual) {
                add(&mut raw.flat[frame as usize], *value);
            }
        }
        raw
    }

    fn call(&mut self, from: u32, to: u32, weight: i64, inline: bool, residual: bool) {
        let call = self.calls.entry((from, to)).or_insert(Call { weight: 0, inline: true, residual: true });
        add(&mut call.weight, weight);
        call.inline &= inline;
        call.residual &= residual;
    }

    /// Selects the nodes to show: heavy ones, with preference for nodes where paths join or split. A node with one
    /// caller and one callee adds little information.
    ///
    /// The selection depends only on the profile, and not on the order of merging or of map iteration.
    fn best(&self, frames: &Frames, max_nodes: usize) -> Vec<u32> {
        let count = self.cum.len();
        let (mut into, mut out) = (vec![Vec::new(); count], vec![Vec::new(); count]);
        for ((from, to), call) in &self.calls {
            out[*from as usize].push(call.weight);
            into[*to as usize].push(call.weight);
        }
        // The weights are sorted because a floating-point sum depends on the order.
        into.iter_mut().chain(&mut out).for_each(|weights: &mut Vec<i64>| weights.sort_unstable());
        let score = |node: usize| {
            let spread = entropy(&into[node], 0) + entropy(&out[node], self.flat[node]);
            spread * self.cum[node] as f64 + self.flat[node] as f64
        };
        let mut nodes: Vec<(f64, u32)> =
            (0..count).filter(|n| self.cum[*n] != 0).map(|n| (score(n), n as u32)).collect();
        let frame = |node: u32| &frames.all[node as usize];
        nodes.sort_by(|a, b| b.0.total_cmp(&a.0).then_with(|| frame(a.1).cmp(frame(b.1))));
        nodes.into_iter().take(max_nodes).map(|(_, node)| node).collect()
    }

    fn finish(self, frames: Frames, dropped: usize) -> Graph {
        let node = |(id, frame): (usize, Frame)| Node { frame, flat: self.flat[id], cum: self.cum[id] };
        let mut nodes: Vec<(usize, Node)> =
            frames.all.into_iter().enumerate().map(|n| (n.0, node(n))).filter(|(_, n)| n.cum != 0).collect();
        nodes.sort_by(|(_, a), (_, b)| {
            (Reverse(a.flat), Reverse(a.cum), &a.frame).cmp(&(Reverse(b.flat), Reverse(b.cum), &b.frame))
        });
        let mut places = vec![usize::MAX; self.cum.len()];
        for (place, (id, _)) in nodes.iter().enumerate() {
            places[*id] = place;
        }
        let edge = |((from, to), call): ((u32, u32), Call)| Edge {
            from: places[from as usize],
            to: places[to as usize],
            weight: call.weight,
            inline: call.inline,
            residual: call.residual,
        };
        let mut edges: Vec<Edge> = self.calls.into_iter().map(edge).collect();
        edges.sort_unstable_by_key(|e| (Reverse(e.weight), e.from, e.to));
        let nodes = nodes.into_iter().map(|(_, node)| node).collect();
        Graph { nodes, edges, dropped, binary: None }
    }
}

fn add(sum: &mut i64, value: i64) {
    *sum = sum.saturating_add(value);
}

/// Returns the entropy of the edge weights in bits. A side without edges counts as one bit.
fn entropy(edges: &[i64], own: i64) -> f64 {
    if edges.is_empty() {
        return 1.0;
    }
    let all = || edges.iter().copied().chain([own]).filter(|w| *w > 0).map(|w| w as f64);
    let total: f64 = all().sum();
    all().map(|w| -(w / total) * (w / total).log2()).sum()
}
