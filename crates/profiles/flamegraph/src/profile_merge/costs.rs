//! The cost of groups of frames, such as functions and libraries.

use std::collections::BTreeMap;

use flamestore_model::frame::{CodeKind, CodeOrigin, Frame, ProfiledProgram};
use hashbrown::HashMap;

use crate::profile_merge::ProfileMerge;
use crate::profile_merge::marks::{CodeCost, Mark};

/// The stacks of a profile with one node for each frame. Node 0 is the root, and parents precede their children.
#[derive(Debug)]
pub struct FrameTree<G> {
    pub parents: Vec<u32>,
    /// The key in `groups` of each node but the root.
    pub keys: Vec<u32>,
    pub self_values: Vec<f64>,
    pub groups: BTreeMap<u32, G>,
}

impl ProfileMerge {
    /// Returns the total of each library whose frames look like own code, for
    /// [`OwnCode::foreign`](flamestore_model::frame::OwnCode::foreign).
    pub fn own_totals(&self, mut origin_of: impl FnMut(Frame<'_>) -> CodeOrigin) -> BTreeMap<String, f64> {
        let costs = self.cost_by(|frame| {
            let origin = origin_of(frame);
            (origin.kind == CodeKind::Own).then_some(origin.library)
        });
        costs.into_iter().map(|(library, cost)| (library, cost.total as f64)).collect()
    }

    /// Returns the cost of each group that has one. A stack counts once for a group. Frames without a group count for none.
    pub fn cost_by<G: Ord>(&self, group_of: impl FnMut(Frame<'_>) -> Option<G>) -> Vec<(G, CodeCost)> {
        let (marks, groups) = self.marks_of_groups(group_of);
        let costs = self.cost_of_marks(&marks, groups.len());
        groups.into_iter().map(|(group, key)| (group, costs[key])).filter(|(_, cost)| cost.total != 0).collect()
    }

    /// Returns the stacks with the group of each frame.
    pub fn frame_tree<G: Ord>(&self, mut group_of: impl FnMut(Frame<'_>) -> G) -> FrameTree<G> {
        let (marks, keys) = self.marks_of_groups(|frame| Some(group_of(frame)));
        let groups = keys.into_iter().map(|(group, key)| (key as u32, group)).collect();
        let mut tree = FrameTree { parents: vec![0], keys: vec![0], self_values: vec![0.0], groups };
        let mut innermost = vec![0; self.values.len()];
        for (node, value) in self.values.iter().enumerate().skip(1) {
            let location = self.tables.location[node];
            let first = marks.partition_point(|mark| mark.location < location);
            let end = marks.partition_point(|mark| mark.location <= location);
            innermost[node] = innermost[self.tables.parent[node] as usize];
            // The first frame of a location is its innermost one.
            for mark in marks[first..end].iter().rev() {
                tree.parents.push(innermost[node]);
                innermost[node] = tree.keys.len() as u32;
                tree.keys.push(mark.key as u32);
                tree.self_values.push(0.0);
            }
            tree.self_values[innermost[node] as usize] += (*value).max(0) as f64;
        }
        tree
    }

    fn program(&self) -> ProfiledProgram {
        let tables = &self.tables;
        let mut lines = Vec::from_iter(tables.functions.iter().map(|function| function.start_line));
        for line in tables.lines.iter().filter(|line| line.line > 0) {
            lines[line.function as usize] = line.line;
        }
        let frames = tables.functions.iter().map(|function| Frame {
            name: tables.strings.get(function.name),
            file: tables.strings.get(function.filename),
            ..Frame::default()
        });
        ProfiledProgram::of(frames.zip(lines))
    }

    /// Returns the marks of all frames that have a group, and the key of each group.
    fn marks_of_groups<G: Ord>(
        &self,
        mut group_of: impl FnMut(Frame<'_>) -> Option<G>,
    ) -> (Vec<Mark>, BTreeMap<G, usize>) {
        let tables = &self.tables;
        let mut groups = BTreeMap::new();
        let program = self.program();
        let program = Some(&program);
        let mut key_of = |frame: Frame<'_>| {
            let new_key = groups.len();
            group_of(frame).map(|group| *groups.entry(group).or_insert(new_key))
        };
        let mut marks = Vec::new();
        let mut keys = HashMap::new();
        for (location, row) in (0..).zip(&tables.locations) {
            let binary = tables.binary_path(row.mapping);
            if tables.lines_of(location).is_empty() {
                let key = key_of(Frame { name: &tables.unsymbolized_name(location), file: "", binary, program });
                marks.extend(key.map(|key| Mark { location, key, is_leaf: true }));
            }
            for (depth, line) in tables.lines_of(location).iter().enumerate() {
                let function = &tables.functions[line.function as usize];
                let [name, file] = [function.name, function.filename].map(|id| tables.strings.get(id));
                let key = keys
                    .entry((line.function, row.mapping))
                    .or_insert_with(|| key_of(Frame { name, file, binary, program }));
                marks.extend(key.map(|key| Mark { location, key, is_leaf: depth == 0 }));
            }
        }
        (marks, groups)
    }
}
