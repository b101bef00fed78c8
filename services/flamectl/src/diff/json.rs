//! Writes a comparison as JSON.

use std::borrow::Cow;
use std::collections::HashSet;
use std::io;

use flamestore_model::frame::{function_of, split_label};
use flamestore_report::Report;
use flamestore_report::gate::{ConditionOutcome, ConditionResult};
use serde_json::{Value, json};

use crate::diff::Compared;
use crate::diff::changes::Pair;
use crate::diff::verdict::{holds, is_known};
use crate::merged::Selection;

/// Returns an object with both selections and their totals, the functions of both sides, and the conditions. The
/// functions with the largest changes are first. The values are sums, or the means of a gauge, in the unit in `unit`.
/// The explained comparison is added if there is one. No name is a label.
pub(crate) fn object(
    compared: &Compared,
    report: Option<&Report>,
    verdicts: &[ConditionResult],
    is_swapped: bool,
) -> io::Result<Value> {
    let whole = compared.changes.whole;
    let side = |selection: &Selection, total: i64| {
        json!({
            "selector": selection.labels,
            "fromMs": selection.range.from_ms,
            "untilMs": selection.range.until_ms,
            "total": total,
        })
    };
    let functions: Vec<Value> = compared
        .by_name
        .iter()
        .map(|row| json!({"name": row.name, "self": pair(row.own), "total": pair(row.total)}))
        .collect();
    let names = ProfileNames(compared.by_name.iter().map(|row| function_of(&row.name)).collect());
    let conditions: Vec<Value> = verdicts.iter().map(|verdict| condition(verdict, &names)).collect();
    let profile_type = &compared.right.profile_type;
    let mut object = json!({
        "profileType": profile_type.to_string(),
        "unit": profile_type.sample_unit,
        "left": side(&compared.left, whole.left),
        "right": side(&compared.right, whole.right),
        "functions": functions,
        "conditions": conditions,
    });
    if is_swapped {
        object["swapped"] = true.into();
    }
    if let Some(report) = report {
        // The object has the results of all conditions in one list.
        let mut report = Report { conditions: Vec::new(), ..report.clone() };
        report.rename(|name| name.truncate(names.without_label(name).len()));
        object["comparison"] = serde_json::to_value(report)?;
    }
    Ok(object)
}

/// Returns the results of conditions that were judged without profiles.
pub(crate) fn conditions(verdicts: &[ConditionResult]) -> Value {
    verdicts.iter().map(|verdict| condition(verdict, &ProfileNames(HashSet::new()))).collect()
}

/// The names that the profiles have for their functions. Some profilers write them in the form of labels.
struct ProfileNames<'a>(HashSet<Cow<'a, str>>);

impl ProfileNames<'_> {
    fn without_label<'n>(&self, name: &'n str) -> &'n str {
        match split_label(name) {
            Some((bare, _)) if self.0.contains(bare) && !self.0.contains(name) => bare,
            _ => name,
        }
    }
}

fn condition(verdict: &ConditionResult, names: &ProfileNames<'_>) -> Value {
    let mut seen = HashSet::new();
    let found = verdict.found.iter().map(|name| names.without_label(name));
    let found = Vec::from_iter(found.filter(|name| seen.insert(*name)));
    let mut object =
        json!({"condition": verdict.condition, "holds": holds(verdict), "for": found, "known": is_known(verdict)});
    if verdict.outcome == ConditionOutcome::Undecided {
        object["undecided"] = true.into();
    }
    object
}

fn pair(pair: Pair) -> Value {
    json!({"left": pair.left, "right": pair.right})
}

#[cfg(test)]
mod tests {
    use flamestore_report::condition::GateCondition;

    use super::*;
    use crate::diff::tests::{compared, report};
    use crate::diff::verdict::collect;
    use crate::golden;

    #[test]
    fn the_json_is_as_it_was() {
        let compared = compared();
        let conditions = [GateCondition::parse("* self>20pp").unwrap(), GateCondition::parse("total>50%").unwrap()];
        let verdicts = collect(&conditions, &compared.changes, Ok(&report()), compared.measure()).unwrap();
        golden::check("diff.json", &format!("{:#}\n", object(&compared, None, &verdicts, false).unwrap()));
    }

    #[test]
    fn a_label_loses_its_file_and_a_name_of_a_profiler_keeps_it() {
        let names = ProfileNames(["load", "parse (a.py:6)"].into_iter().map(function_of).collect());
        assert_eq!(names.without_label("load (orders.py)"), "load");
        assert_eq!(names.without_label("parse (a.py)"), "parse (a.py)");
    }
}
