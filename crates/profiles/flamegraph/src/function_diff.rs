//! Comparison of two function tables, joined by name.

use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

use crate::functions::FunctionTable;

/// The values of one function on both sides. They are zero if a side does not contain the function.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FunctionDiffRow {
    pub name: String,
    pub left_self: i64,
    pub left_total: i64,
    pub right_self: i64,
    pub right_total: i64,
}

/// The functions of two trees, sorted by the larger of their two shares, then by name.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FunctionTableDiff {
    pub rows: Vec<FunctionDiffRow>,
    /// The total value of the left side.
    pub left_total: i64,
    pub right_total: i64,
    /// Number of functions on both sides, including those that are not shown.
    pub functions: usize,
}

impl FunctionTableDiff {
    /// Joins two complete tables and keeps the first `max_rows` functions. 0 keeps all.
    pub fn of(left: FunctionTable, right: FunctionTable, max_rows: usize) -> FunctionTableDiff {
        let (left_total, right_total) = (left.total, right.total);
        let mut rows: HashMap<String, FunctionDiffRow> = HashMap::with_capacity(left.rows.len().max(right.rows.len()));
        for row in left.rows {
            let joined = rows.entry_ref(&row.name).or_default();
            (joined.left_self, joined.left_total) = (row.self_value, row.total);
        }
        for row in right.rows {
            let joined = rows.entry_ref(&row.name).or_default();
            (joined.right_self, joined.right_total) = (row.self_value, row.total);
        }
        let mut rows: Vec<FunctionDiffRow> =
            rows.into_iter().map(|(name, row)| FunctionDiffRow { name, ..row }).collect();
        // Shares are compared as products to avoid rounding: l / L > r / R if l * R > r * L.
        let share = |row: &FunctionDiffRow| {
            let of = |value: i64, other_side: i64| i128::from(value) * i128::from(other_side.max(1));
            of(row.left_total, right_total).max(of(row.right_total, left_total))
        };
        rows.sort_unstable_by(|a, b| share(b).cmp(&share(a)).then_with(|| a.name.cmp(&b.name)));
        let functions = rows.len();
        if max_rows > 0 {
            rows.truncate(max_rows);
        }
        FunctionTableDiff { rows, left_total, right_total, functions }
    }
}
