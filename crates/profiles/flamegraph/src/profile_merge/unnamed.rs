//! The cost of native code that has addresses but no names.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_stacks::Line;

use crate::profile_merge::ProfileMerge;
use crate::profile_merge::marks::{CodeCost, Mark};
use flamestore_model::frame::unnamed_binary;

/// The key of all frames without names.
const ALL: usize = 0;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnnamedCode {
    /// The cost of all frames without names.
    pub cost: CodeCost,
    /// By self value and then by total, the most expensive first.
    pub binaries: Vec<UnnamedBinary>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnnamedBinary {
    /// Empty if the profiles have none.
    pub build_id: String,
    /// The name of the file. Empty if the profiles have none.
    pub name: String,
    /// The cost of its frames without names.
    pub cost: CodeCost,
}

impl ProfileMerge {
    /// Parts that [have functions only](ProfileMerge::has_functions_only) count, but their binaries are not listed.
    pub fn unnamed(&self) -> UnnamedCode {
        let tables = &self.tables;
        let build_ids = tables.build_ids();
        let name_of = |line: &Line| tables.strings.get(tables.functions[line.function as usize].name);
        // Binaries without a build id differ by name.
        let mut binaries: BTreeMap<(&str, &str), (usize, &str)> = BTreeMap::new();
        let mut marks = Vec::new();
        for (location, row) in (0..).zip(&tables.locations) {
            let mark = |key| Mark { location, key, is_leaf: true };
            match tables.lines_of(location) {
                [] => {
                    let build_id = build_ids.get(row.mapping as usize).map_or("", String::as_str);
                    let name = tables.binary_path(row.mapping).rsplit(['/', '\\']).next().unwrap_or_default();
                    let new_key = binaries.len() + 1;
                    let identity = (build_id, if build_id.is_empty() { name } else { "" });
                    marks.extend([ALL, binaries.entry(identity).or_insert((new_key, name)).0].map(mark));
                }
                [line] if tables.is_of_tree(row.mapping) && unnamed_binary(name_of(line)).is_some() => {
                    marks.push(mark(ALL));
                }
                _ => {}
            }
        }
        let costs = self.cost_of_marks(&marks, binaries.len() + 1);
        let binary = |((build_id, _), (key, name)): ((&str, &str), (usize, &str))| UnnamedBinary {
            build_id: build_id.to_owned(),
            name: name.to_owned(),
            cost: costs[key],
        };
        let mut binaries: Vec<_> = binaries.into_iter().map(binary).filter(|binary| binary.cost.total != 0).collect();
        binaries.sort_by_key(|binary| Reverse((binary.cost.self_value, binary.cost.total)));
        UnnamedCode { cost: costs[ALL], binaries }
    }
}
