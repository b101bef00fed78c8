//! Trees and merged profiles as plain columns, for transfer to another process. Reading checks every index, so damaged
//! columns cause an error and not a panic.

use flamestore_model::Fault;
use flamestore_stacks::tables::{NO_MAPPING, ROOT};
use flamestore_stacks::{Function, Line, Location, Mapping, Strings};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::profile_merge::{NONE, ProfileMerge, Tables};
use crate::tree::Tree;

/// The columns of a [`Tree`] that was not truncated; node 0 is the root.
#[derive(Debug, Clone, Default)]
pub struct TreeColumns {
    pub strings: Strings,
    pub parents: Vec<u32>,
    pub names: Vec<u32>,
    pub self_values: Vec<i64>,
}

/// The columns of a [`ProfileMerge`]; stack 0 is the root.
#[derive(Debug, Clone, Default)]
pub struct ProfileColumns {
    pub strings: Strings,
    pub functions: Vec<Function>,
    pub mappings: Vec<Mapping>,
    pub locations: Vec<Location>,
    pub lines: Vec<Line>,
    pub stack_parents: Vec<u32>,
    pub stack_locations: Vec<u32>,
    pub values: Vec<i64>,
}

impl Tree {
    pub fn into_columns(self) -> TreeColumns {
        TreeColumns { strings: self.names, parents: self.parent, names: self.name, self_values: self.self_values }
    }

    /// # Errors
    /// `Corrupt` if an index is out of range.
    pub fn from_columns(columns: TreeColumns) -> Result<Tree, Fault> {
        let TreeColumns { strings, parents, names, self_values } = columns;
        let nodes = parents.len();
        if names.len() != nodes || self_values.len() != nodes || !is_forest(&parents) {
            return Err(corrupt("a tree"));
        }
        if names.iter().any(|name| *name as usize >= strings.len()) {
            return Err(corrupt("a tree"));
        }
        Ok(Tree { parent: parents, name: names, self_values, names: strings, ..Tree::default() })
    }
}

/// A tree that was not truncated: its names without the empty one, and its three columns.
impl Serialize for Tree {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let texts: Vec<&str> = (1..self.names.len() as u32).map(|id| self.names.get(id)).collect();
        (texts, &self.parent, &self.name, &self.self_values).serialize(to)
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Tree, D::Error> {
        let (texts, parents, names, self_values): (Vec<String>, _, _, _) = Deserialize::deserialize(from)?;
        let mut strings = Strings::default();
        texts.iter().for_each(|text| _ = strings.push(text));
        Tree::from_columns(TreeColumns { strings, parents, names, self_values }).map_err(de::Error::custom)
    }
}

impl ProfileMerge {
    pub fn into_columns(self) -> ProfileColumns {
        let Tables { strings, functions, mappings, locations, lines, parent, location } = self.tables;
        ProfileColumns {
            strings,
            functions,
            mappings,
            locations,
            lines,
            stack_parents: parent,
            stack_locations: location,
            values: self.values,
        }
    }

    /// # Errors
    /// `Corrupt` if an index is out of range.
    pub fn from_columns(columns: ProfileColumns) -> Result<ProfileMerge, Fault> {
        let ProfileColumns { strings, functions, mappings, locations, lines, stack_parents, stack_locations, values } =
            columns;
        let is_string = |id: u32| (id as usize) < strings.len();
        let is_row = |id: u32, rows: usize| (id as usize) < rows;
        let is_valid = functions.iter().all(|f| [f.name, f.system_name, f.filename].into_iter().all(is_string))
            && mappings.iter().all(|m| is_string(m.filename) && is_string(m.build_id))
            && lines.iter().all(|line| is_row(line.function, functions.len()))
            && locations.iter().all(|l| {
                (l.mapping == NO_MAPPING || is_row(l.mapping, mappings.len()))
                    && l.first_line <= l.end_line
                    && l.end_line as usize <= lines.len()
            })
            && is_forest(&stack_parents)
            && stack_locations.len() == stack_parents.len()
            && stack_locations.first() == Some(&NONE)
            && stack_locations.iter().skip(1).all(|l| is_row(*l, locations.len()))
            && values.len() <= stack_parents.len();
        if !is_valid {
            return Err(corrupt("a merged profile"));
        }
        let tables =
            Tables { strings, functions, mappings, locations, lines, parent: stack_parents, location: stack_locations };
        Ok(ProfileMerge::of(tables, values))
    }
}

/// Returns whether there is a root and each parent precedes its children.
fn is_forest(parents: &[u32]) -> bool {
    parents.first() == Some(&ROOT) && parents.iter().enumerate().skip(1).all(|(node, up)| (*up as usize) < node)
}

fn corrupt(object: &str) -> Fault {
    Fault::corrupt(format!("{object} from another process has inconsistent columns"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::merge::TreeMerger;

    #[test]
    fn columns_round_trip_and_damaged_ones_are_rejected() {
        let mut merger = TreeMerger::default();
        let main = merger.add_child(ROOT, "main", 1);
        merger.add_child(main, "work", 5);
        let tree = merger.finish();
        let columns = tree.clone().into_columns();
        let back = Tree::from_columns(columns.clone()).unwrap();
        assert_eq!((back.total(), back.to_bytes()), (6, tree.to_bytes()));
        for damage in [
            TreeColumns { parents: vec![0, 0, 2], ..columns.clone() },
            TreeColumns { names: vec![0, 1, 9], ..columns.clone() },
            TreeColumns { self_values: vec![0], ..columns },
            TreeColumns::default(),
        ] {
            assert!(Tree::from_columns(damage).is_err());
        }
    }

    #[test]
    fn an_empty_merge_round_trips() {
        let back = ProfileMerge::from_columns(ProfileMerge::default().into_columns()).unwrap();
        assert!(back.is_empty());
        assert!(ProfileMerge::from_columns(ProfileColumns::default()).is_err());
    }
}
