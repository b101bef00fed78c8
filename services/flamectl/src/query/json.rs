//! Converts functions to JSON.

use std::collections::HashMap;

use flamestore_flamegraph::FunctionTableRow;
use serde_json::{Value, json};

use crate::answer::Functions;

/// Returns an object with the selection, the total, and the self value and total of each function. The largest self
/// value is first. The values are sums in the unit in `unit`. If `means` has rates or levels, they are added.
pub(crate) fn object(answer: &Functions, means: Option<&Functions>) -> Value {
    let means = means.and_then(|means| Some((means.quantity?, &means.table)));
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
    let functions: Vec<_> = answer.table.rows.iter().map(function).collect();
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
    if let Some((quantity, _)) = means {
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
        if !quantity.marks.is_empty() {
            object["quantity"]["marks"] = json!(Vec::from_iter(quantity.marks.iter()));
        }
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::functions;
    use crate::golden;

    #[test]
    fn the_json_form_is_as_it_was() {
        golden::check("query.json", &format!("{:#}\n", object(&functions(), None)));
    }
}
