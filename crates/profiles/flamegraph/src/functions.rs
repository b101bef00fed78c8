//! The function table: exact self and total values of each function.

use serde::{Deserialize, Serialize};

use crate::children::Children;
use crate::levels::scaled;
use crate::tree::Tree;

/// One function.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FunctionTableRow {
    pub name: String,
    /// The value of stacks that end in this function.
    pub self_value: i64,
    /// The value of stacks that contain this function. Recursive stacks count once.
    pub total: i64,
}

/// The functions of a tree, sorted by self value, then total (both descending), then name.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FunctionTable {
    pub rows: Vec<FunctionTableRow>,
    /// The value of all stacks.
    pub total: i64,
    /// Number of functions, including those that are not shown.
    pub functions: usize,
}

impl FunctionTable {
    /// Multiplies all values by a factor, and rounds each.
    pub fn scale(&mut self, factor: f64) {
        self.total = scaled(self.total, factor);
        for row in &mut self.rows {
            row.total = scaled(row.total, factor);
            row.self_value = scaled(row.self_value, factor);
        }
    }

    /// Builds the table. It is exact if the tree was not truncated. Recursive calls do not add to the total of their
    /// function.
    pub fn of(tree: &Tree) -> FunctionTable {
        let totals = tree.totals();
        let children = Children::of(tree);
        let mut sums = vec![(0i64, 0i64); tree.names.len()];
        // Number of calls of each name on the path to the current node.
        let mut open = vec![0u32; tree.names.len()];
        let mut todo: Vec<Step> = children.get(0).iter().map(|child| Step::Enter(*child)).collect();
        while let Some(step) = todo.pop() {
            match step {
                Step::Enter(node) => {
                    let name = tree.name[node as usize] as usize;
                    let (own, total) = &mut sums[name];
                    *own = own.saturating_add(tree.self_values[node as usize]);
                    if open[name] == 0 {
                        *total = total.saturating_add(totals[node as usize]);
                    }
                    open[name] += 1;
                    todo.push(Step::Leave(name));
                    todo.extend(children.get(node).iter().map(|child| Step::Enter(*child)));
                }
                Step::Leave(name) => open[name] -= 1,
            }
        }
        let rows: Vec<FunctionTableRow> = sums
            .into_iter()
            .enumerate()
            .filter(|(_, (_, total))| *total != 0)
            .map(|(id, (self_value, total))| FunctionTableRow {
                name: tree.names.get(id as u32).to_owned(),
                self_value,
                total,
            })
            .collect();
        let mut table = FunctionTable { functions: rows.len(), total: tree.total(), rows };
        table.order();
        table
    }

    /// Keeps only the `max_rows` functions with the largest totals. 0 keeps all. The values do not change.
    pub fn truncate(&mut self, max_rows: usize) {
        if max_rows == 0 || self.rows.len() <= max_rows {
            return;
        }
        let heavier = |a: &FunctionTableRow, b: &FunctionTableRow| {
            (b.total, b.self_value).cmp(&(a.total, a.self_value)).then_with(|| a.name.cmp(&b.name))
        };
        self.rows.select_nth_unstable_by(max_rows - 1, heavier);
        self.rows.truncate(max_rows);
        self.order();
    }

    fn order(&mut self) {
        self.rows.sort_unstable_by(|a, b| {
            (b.self_value, b.total).cmp(&(a.self_value, a.total)).then_with(|| a.name.cmp(&b.name))
        });
    }
}

enum Step {
    Enter(u32),
    /// Id of the name.
    Leave(usize),
}
