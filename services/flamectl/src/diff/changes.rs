//! Joins the functions of both sides.

use std::collections::BTreeMap;

use flamestore_flamegraph::{FunctionTable, Sandwich, Tree, TreeLabels};
use flamestore_model::frame::{NamedPosition, may_be_label, names_of, selecting_name};
use flamestore_model::measure::percent;
use flamestore_report::condition::{GateCondition, What};

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::{Selection, Weights};

/// The values of both sides, in the unit of the profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Pair {
    pub(crate) left: i64,
    pub(crate) right: i64,
}

impl Pair {
    pub(crate) fn change(self) -> i64 {
        self.right.saturating_sub(self.left)
    }

    /// Returns the change in percent of the left value. It is infinite if the left value is 0.
    pub(crate) fn change_percent(self) -> f64 {
        match (self.left, self.right) {
            (0, 0) => 0.0,
            (0, right) if right > 0 => f64::INFINITY,
            (left, _) => self.change() as f64 * 100.0 / left as f64,
        }
    }

    /// Returns the change of the share of the total, in percentage points.
    pub(crate) fn change_points(self, whole: Pair) -> f64 {
        percent(self.right, whole.right) - percent(self.left, whole.left)
    }
}

/// The values of a function on both sides.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) name: String,
    pub(crate) own: Pair,
    pub(crate) total: Pair,
}

/// The changes of all functions.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    pub(crate) whole: Pair,
    /// Sorted by the change of the self value, then by the change of the total, then by name. The largest change is
    /// first.
    pub(crate) rows: Vec<Change>,
    /// The names of conditions that stand for several rows, or for one with another name.
    selected: Vec<Change>,
}

impl Changes {
    pub(crate) fn of(left: &FunctionTable, right: &FunctionTable) -> Changes {
        let mut by_name: BTreeMap<&str, (Pair, Pair)> = BTreeMap::new();
        for row in &left.rows {
            let (own, total) = by_name.entry(&row.name).or_default();
            (own.left, total.left) = (row.self_value, row.total);
        }
        for row in &right.rows {
            let (own, total) = by_name.entry(&row.name).or_default();
            (own.right, total.right) = (row.self_value, row.total);
        }
        let row = |(name, (own, total)): (&str, (Pair, Pair))| Change { name: name.to_owned(), own, total };
        let mut rows: Vec<Change> = by_name.into_iter().map(row).collect();
        let weight = |c: &Change| (c.own.change().unsigned_abs(), c.total.change().unsigned_abs());
        // The sort is stable, so equal changes remain sorted by name.
        rows.sort_by_key(|c| std::cmp::Reverse(weight(c)));
        Changes { whole: Pair { left: left.total, right: right.total }, rows, selected: Vec::new() }
    }

    /// Computes the changes again from the stacks of both sides, if a row of their tables is not a whole function or a
    /// condition is not a row. Totals of rows cannot be added, because a stack can have several.
    pub(crate) fn join_by_function(
        &mut self,
        client: &Client,
        sides: [&Selection; 2],
        weights: Weights,
        conditions: &[GateCondition],
    ) -> Result<(), Failure> {
        let names = Vec::from_iter(conditions.iter().filter_map(|condition| match &condition.what {
            What::Function(name, _) => Some(name.as_str()),
            _ => None,
        }));
        let has_file = |name: &&str| may_be_label(name) || NamedPosition::parse(name).is_some();
        let has_positions = self.rows.iter().any(|row| has_file(&row.name.as_str()));
        let selects_others = |name: &&str| {
            let selecting = selecting_name(name);
            self.rows.iter().any(|row| row.name != *name && names_of(&row.name).contains(&selecting))
        };
        if has_positions || names.iter().any(|name| has_file(name) || selects_others(name)) {
            let labels = TreeLabels::keeping(names.iter().copied().filter(has_file));
            let [left, right] = sides.map(|side| side.whole(client, Some(&labels), weights));
            *self = Changes::of_stacks([left?, right?].map(Tree::into_shown), &names);
        }
        Ok(())
    }

    fn of_stacks(trees: [Tree; 2], names: &[&str]) -> Changes {
        let [left, right] = trees.each_ref().map(|tree| FunctionTable::of(tree.by_function().as_ref().unwrap_or(tree)));
        let mut changes = Changes::of(&left, &right);
        for name in names {
            let [left, right] = trees.each_ref().map(|tree| Sandwich::of(tree, name, 1));
            if left.total > 0 || right.total > 0 {
                let own = Pair { left: left.self_value, right: right.self_value };
                let total = Pair { left: left.total, right: right.total };
                changes.selected.push(Change { name: (*name).to_owned(), own, total });
            }
        }
        changes
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Change> {
        self.selected.iter().chain(&self.rows).find(|row| row.name == name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::tree;
    use crate::diff::tests::compared;

    #[test]
    fn functions_of_both_sides_are_joined_and_the_largest_change_comes_first() {
        let changes = compared().changes;
        assert_eq!(changes.whole, Pair { left: 1_000_000_000, right: 1_260_000_000 });
        assert_eq!(changes.rows[0].name, "encoding/json.(*Decoder).Decode");
        assert_eq!(changes.rows[0].own, Pair { left: 450_000_000, right: 900_000_000 });
        assert_eq!(changes.find("main.fresh").unwrap().own, Pair { left: 0, right: 20_000_000 });
        assert_eq!(changes.find("runtime.mallocgc").unwrap().total, Pair { left: 150_000_000, right: 0 });
        assert_eq!(changes.find("nobody"), None);
    }

    #[test]
    fn a_function_is_one_row_at_all_its_lines_and_a_bare_name_selects_it() {
        let left = tree(&["run (a.py:3);parse (a.py:6);parse (a.py:8) 40", "run (a.py:4);parse (b.py:1) 60"]);
        let right = tree(&["run (a.py:4);parse (a.py:7);parse (a.py:9) 90", "run (a.py:5);parse (b.py:1) 60"]);
        let changes = Changes::of_stacks([left, right], &["parse", "nobody"]);
        assert_eq!(
            Vec::from_iter(changes.rows.iter().map(|row| &*row.name)),
            ["parse (a.py)", "run (a.py)", "parse (b.py)"]
        );
        assert_eq!(changes.find("parse (a.py)").unwrap().total, Pair { left: 40, right: 90 });
        assert_eq!(changes.find("parse").unwrap().total, Pair { left: 100, right: 150 });
        assert_eq!(changes.find("nobody"), None);
    }

    #[test]
    fn growth_from_nothing_is_more_than_any_percentage() {
        assert_eq!(Pair { left: 0, right: 1 }.change_percent(), f64::INFINITY);
        assert_eq!(Pair { left: 0, right: 0 }.change_percent(), 0.0);
        assert_eq!(Pair { left: 4, right: 1 }.change_percent(), -75.0);
        let whole = Pair { left: 100, right: 200 };
        assert_eq!(Pair { left: 10, right: 40 }.change_points(whole), 10.0);
    }
}
