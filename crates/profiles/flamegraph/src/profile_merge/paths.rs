//! The source files and binaries of a profile, with their cost.

use std::collections::BTreeMap;

use flamestore_model::frame::NamedPosition;

use crate::profile_merge::ProfileMerge;
use crate::profile_merge::lines::{position, source_file};
use crate::profile_merge::marks::Mark;

/// A source file or a binary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CodePath {
    pub path: String,
    /// The value of the stacks that contain it.
    pub total: i64,
    /// It has the function that was asked for, or code that this function calls.
    pub is_called: bool,
}

impl ProfileMerge {
    /// Returns the paths of all frames with a cost, in alphabetical order.
    pub fn paths(&self, function: &str) -> Vec<CodePath> {
        let tables = &self.tables;
        let files = Vec::from_iter(tables.functions.iter().map(|row| source_file(tables, row)));
        let is_called = self.called_locations(function);
        let mut keys: BTreeMap<&str, usize> = BTreeMap::new();
        let mut found: Vec<CodePath> = Vec::new();
        let mut marks = Vec::new();
        for (location, row) in (0..).zip(&tables.locations) {
            let frames = tables.lines_of(location).iter().map(|frame| &*files[frame.function as usize]);
            for path in frames.chain([tables.binary_path(row.mapping)]).filter(|path| !path.is_empty()) {
                let key = *keys.entry(path).or_insert(found.len());
                if key == found.len() {
                    found.push(CodePath { path: path.to_owned(), total: 0, is_called: false });
                }
                found[key].is_called |= is_called[location as usize];
                marks.push(Mark { location, key, is_leaf: false });
            }
        }
        let costs = self.cost_of_marks(&marks, found.len());
        for (path, cost) in found.iter_mut().zip(costs) {
            path.total = cost.total;
        }
        found.retain(|path| path.total > 0);
        found.sort_by(|a, b| a.path.cmp(&b.path));
        found
    }

    /// Returns for each location whether it has a function, or lies below it in some stack.
    fn called_locations(&self, function: &str) -> Vec<bool> {
        let tables = &self.tables;
        let asked = NamedPosition::parse(function);
        let is_asked = |row| position(tables, row, function, asked).is_some();
        let is_function = Vec::from_iter(tables.functions.iter().map(is_asked));
        let mut locations = vec![false; tables.locations.len()];
        let mut stacks = vec![false];
        for (&parent, &location) in tables.parent.iter().zip(&tables.location).skip(1) {
            let has_function = tables.lines_of(location).iter().any(|frame| is_function[frame.function as usize]);
            let is_called = has_function || stacks[parent as usize];
            stacks.push(is_called);
            locations[location as usize] |= is_called;
        }
        locations
    }
}
