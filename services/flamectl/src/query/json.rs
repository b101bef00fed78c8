//! Converts functions to JSON.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use flamestore_flamegraph::FunctionTableRow;
use flamestore_model::frame::{split_label, split_line};
use serde_json::{Value, json};

use crate::answer::Functions;

/// The name that V8 has for all functions without one.
const ANONYMOUS: &str = "(anonymous)";

/// The functions of a selection with their sums, and with their rates or levels if these are wanted.
pub(crate) struct Tables {
    pub(crate) sums: Functions,
    pub(crate) means: Option<Functions>,
}

impl Tables {
    /// Returns whether the JSON needs the same tables with labels.
    pub(crate) fn needs_labels(&self) -> bool {
        self.sums.table.rows.iter().any(|row| self.is_listed_by_file(&row.name))
    }

    /// Scripts that read a service expect one row for each name.
    fn is_listed_by_file(&self, name: &str) -> bool {
        name == ANONYMOUS || self.sums.selection.file.is_some()
    }

    fn functions(&self) -> Vec<Value> {
        let means = self.means.as_ref().and_then(|means| Some((means.quantity?, &means.table)));
        let weighted: HashMap<&str, _> =
            means.iter().flat_map(|(_, table)| &table.rows).map(|row| (&*row.name, row)).collect();
        let function = |row: &FunctionTableRow| {
            let mut function = json!({"name": row.name, "self": row.self_value, "total": row.total});
            if let Some((quantity, table)) = means {
                let (own, total) = weighted.get(&*row.name).map_or((0, 0), |row| (row.self_value, row.total));
                function["selfMean"] = quantity.part(own, table.total).into();
                function["totalMean"] = quantity.part(total, table.total).into();
            }
            function
        };
        self.sums.table.rows.iter().map(function).collect()
    }

    /// Like [`Tables::functions`], with the rows of the same selection with labels for the functions that are listed by file.
    fn functions_by_file(&self, labelled: &Tables) -> Vec<Value> {
        let names: HashSet<&str> = self.sums.table.rows.iter().map(|row| &*row.name).collect();
        let rows = self.sums.table.rows.iter().zip(self.functions());
        let mut functions =
            Vec::from_iter(rows.filter(|(row, _)| !self.is_listed_by_file(&row.name)).map(|(_, it)| it));
        for (row, mut function) in labelled.sums.table.rows.iter().zip(labelled.functions()) {
            match split_label(&row.name) {
                // Some profilers write names in the form of labels.
                Some((name, position)) if self.is_listed_by_file(name) && !names.contains(&*row.name) => {
                    let (file, line) = split_line(position);
                    function["name"] = name.into();
                    function["file"] = file.into();
                    if line > 0 {
                        function["line"] = line.into();
                    }
                    functions.push(function);
                }
                _ if self.is_listed_by_file(&row.name) => functions.push(function),
                _ => {}
            }
        }
        functions.sort_by_key(|function| Reverse(function["self"].as_i64()));
        functions
    }
}

/// Returns an object with the selection, the total, and the self value and total of each function. The largest self
/// value is first. The values are in the unit in `unit`: sums of a rate, and means of a gauge unless its sums are wanted.
/// Rates or levels are added if the tables have them.
pub(crate) fn object(by_name: &Tables, labelled: Option<&Tables>) -> Value {
    let functions = match labelled {
        Some(labelled) => by_name.functions_by_file(labelled),
        None => by_name.functions(),
    };
    let answer = &by_name.sums;
    let selection = &answer.selection;
    let mut object = json!({
        "profileType": selection.profile_type.to_string(),
        "selector": selection.labels,
        "fromMs": selection.range.from_ms,
        "untilMs": selection.range.until_ms,
        "unit": selection.profile_type.sample_unit,
        "total": answer.table.total,
        "functions": functions,
    });
    if let Some(Functions { quantity: Some(quantity), marks, .. }) = &by_name.means {
        object["quantity"] = json!({
            "kind": if quantity.is_rate { "rate" } else { "level" },
            "mean": quantity.mean,
            "perInstance": quantity.per_instance,
            "instances": quantity.instances,
            "coverage": quantity.coverage,
            "amount": quantity.amount,
            "measuredAmount": quantity.measured_amount,
            "rangeMean": quantity.range_mean,
        });
        if !marks.is_empty() {
            object["quantity"]["marks"] = json!(Vec::from_iter(marks.iter()));
        }
    } else if !answer.marks.is_empty() {
        object["marks"] = json!(Vec::from_iter(answer.marks.iter()));
    }
    object
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::FunctionTable;

    use super::*;
    use crate::answer::tests::{functions, tree};
    use crate::golden;

    #[test]
    fn the_json_form_is_as_it_was() {
        golden::check("query.json", &format!("{:#}\n", object(&Tables { sums: functions(), means: None }, None)));
    }

    #[test]
    fn anonymous_functions_are_listed_by_file_and_all_namesakes_of_a_local_file() {
        let tables = |stacks: &[&str]| Tables {
            sums: Functions { table: FunctionTable::of(&tree(stacks)), ..functions() },
            means: None,
        };
        let mut by_name = tables(&["(anonymous) 9", "load 5"]);
        let labelled = tables(&["(anonymous) (a.js:3) 6", "(anonymous) 3", "load (a.js) 4", "load (b.js) 1"]);
        let expected = json!([
            {"name": "(anonymous)", "file": "a.js", "line": 3, "self": 6, "total": 6},
            {"name": "load", "self": 5, "total": 5},
            {"name": "(anonymous)", "self": 3, "total": 3},
        ]);
        assert_eq!(object(&by_name, Some(&labelled))["functions"], expected);
        by_name.sums.selection.file = Some("shop.heapprofile".to_owned());
        let of_file = &object(&by_name, Some(&labelled))["functions"];
        assert_eq!(of_file[1], json!({"name": "load", "file": "a.js", "self": 4, "total": 4}));
        assert_eq!(of_file[3], json!({"name": "load", "file": "b.js", "self": 1, "total": 1}));
    }
}
