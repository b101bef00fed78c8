//! The cost of groups of frames, such as functions and libraries.

use std::collections::BTreeMap;

use flamestore_model::frame::{CodeKind, CodeOrigin, Frame};
use hashbrown::HashMap;

use crate::origins::profiled_program;
use crate::profile_merge::ProfileMerge;
use crate::profile_merge::marks::{CodeCost, Mark};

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

    /// Returns the marks of all frames that have a group, and the key of each group.
    fn marks_of_groups<G: Ord>(
        &self,
        mut group_of: impl FnMut(Frame<'_>) -> Option<G>,
    ) -> (Vec<Mark>, BTreeMap<G, usize>) {
        let tables = &self.tables;
        let mut groups = BTreeMap::new();
        let program = profiled_program(&tables.strings, &tables.functions, &tables.lines);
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
                let name = &tables.unsymbolized_name(location);
                let key = key_of(Frame { binary, program, ..Frame::named(name) });
                marks.extend(key.map(|key| Mark { location, key, is_leaf: true }));
            }
            for (depth, line) in tables.lines_of(location).iter().enumerate() {
                let function = &tables.functions[line.function as usize];
                let [name, file] = [function.name, function.filename].map(|id| tables.strings.get(id));
                let key = keys
                    .entry((line.function, row.mapping))
                    .or_insert_with(|| key_of(Frame { name, file, start_line: function.start_line, binary, program }));
                marks.extend(key.map(|key| Mark { location, key, is_leaf: depth == 0 }));
            }
        }
        (marks, groups)
    }
}
