//! Converts a tree of functions to a merged profile, which then has no lines, addresses and binaries.

use flamestore_model::StackFilter;
use flamestore_stacks::{Function, Line, Location, Mapping, Symbols};

use crate::profile_merge::tables::EMPTY_MAPPING;
use crate::profile_merge::{NONE, ProfileMerge, Tables};
use crate::tree::Tree;

/// The flag of the mapping of converted trees. It survives merges and transfers, and a pprof has no such flag.
const OF_TREE: u8 = 1 << 7;

impl ProfileMerge {
    /// Whether some or all of it was converted from a tree, and so has lost its lines and binaries.
    pub fn has_functions_only(&self) -> bool {
        (0..self.tables.mappings.len() as u32).any(|mapping| self.tables.is_of_tree(mapping))
    }
}

impl Tables {
    pub(super) fn is_of_tree(&self, mapping: u32) -> bool {
        self.mappings.get(mapping as usize).is_some_and(|row| row.flags & OF_TREE != 0)
    }
}

impl From<Tree> for ProfileMerge {
    fn from(tree: Tree) -> Self {
        let Tree { parent, name, self_values, names, .. } = tree;
        let mut symbols = Symbols::default();
        symbols.mappings.push(Mapping { flags: OF_TREE, ..EMPTY_MAPPING });
        // The ids of functions, lines and locations equal those of the names.
        for name in 0..names.len() as u32 {
            symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
            symbols.lines.push(Line { function: name, line: 0 });
            let (first_line, end_line) = (name, name + 1);
            symbols.locations.push(Location { mapping: 0, address: 0, is_folded: false, first_line, end_line });
        }
        symbols.strings = names;
        symbols.stacks.parent = parent;
        symbols.stacks.location = name;
        if let Some(root) = symbols.stacks.location.first_mut() {
            *root = NONE;
        }
        let mut merge = ProfileMerge::default();
        merge.add(&symbols, self_values, &StackFilter::default());
        merge
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::merge::TreeMerger;

    #[test]
    fn every_stack_has_its_value_and_its_functions() {
        let mut merger = TreeMerger::default();
        let main = merger.add_child(0, "main", 1);
        let work = merger.add_child(main, "work", 5);
        merger.add_child(work, "main", 7);
        let merge = ProfileMerge::from(merger.finish());
        assert_eq!((merge.total(), merge.values.as_slice()), (13, &[0, 1, 5, 7][..]));
        let tables = &merge.tables;
        let names: Vec<_> = tables.functions.iter().map(|function| tables.strings.get(function.name)).collect();
        assert_eq!(names, ["main", "work"]);
        assert_eq!(tables.location[1..], [0, 1, 0]);
        assert!(ProfileMerge::from(Tree::default()).is_empty());
    }
}
