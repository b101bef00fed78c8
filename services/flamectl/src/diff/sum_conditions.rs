//! Evaluates the conditions on plain sums, such as `total>10%`. They also work with Pyroscope.

use flamestore_model::measure::{Measure, percent};
use flamestore_report::condition::{GateCondition, LimitUnit, SumColumn, What};
use flamestore_report::gate::{ConditionOutcome, ConditionResult, Doubt, TOTAL, listed};

use crate::diff::changes::{Change, Changes, Pair};
use crate::failure::Failure;

/// A function that is on neither side has not changed, so this doubt leaves its condition decided.
pub(super) const UNKNOWN_FUNCTION: Doubt =
    Doubt::new("unknown-function", "neither side has the function", "Check its name");

/// Returns `None` for a condition that the server judges. Fails if its unit does not match the profile.
pub(super) fn judge(
    condition: &GateCondition,
    changes: &Changes,
    measure: Measure,
) -> Result<Option<ConditionResult>, Failure> {
    let verdict = match &condition.what {
        What::Finding(_) => return Ok(None),
        What::Whole => judge_sums(condition, vec![(TOTAL, changes.whole)], changes, measure)?,
        What::Function(name, column) => {
            let change = changes.find(name);
            let pair = change.map_or(Pair::default(), |change| pair_of(change, *column));
            let verdict = judge_sums(condition, vec![(name, pair)], changes, measure)?;
            match change {
                Some(_) => verdict,
                None => ConditionResult {
                    doubt: Some(UNKNOWN_FUNCTION),
                    text: format!("neither side knows {name}"),
                    ..verdict
                },
            }
        }
        What::AnyFunction(column) => {
            let all = changes.rows.iter().map(|change| (change.name.as_str(), pair_of(change, *column)));
            judge_sums(condition, all.collect(), changes, measure)?
        }
    };
    Ok(Some(verdict))
}

fn pair_of(change: &Change, column: SumColumn) -> Pair {
    match column {
        SumColumn::Own => change.own,
        SumColumn::Total => change.total,
    }
}

/// Evaluates a condition that is true if it is true for any of the `tested` sums.
fn judge_sums(
    condition: &GateCondition,
    mut tested: Vec<(&str, Pair)>,
    changes: &Changes,
    measure: Measure,
) -> Result<ConditionResult, Failure> {
    let limit = match &condition.unit {
        LimitUnit::Percent | LimitUnit::Points => condition.number,
        LimitUnit::Amount(unit) => measure
            .read(condition.number, unit)
            .map_err(|why| Failure::usage(format!("--fail-if {:?}: {why}", condition.to_string())))?,
    };
    let holds = |pair: Pair| {
        let change = match condition.unit {
            LimitUnit::Percent => pair.change_percent(),
            LimitUnit::Points => pair.change_points(changes.whole),
            LimitUnit::Amount(_) => pair.change() as f64,
        };
        condition.is.holds(change, limit)
    };
    let show = |pair: Pair| match (&condition.unit, changes.whole) {
        (LimitUnit::Points, whole) => {
            let [left, right] = [percent(pair.left, whole.left), percent(pair.right, whole.right)];
            format!("{left:.2}% to {right:.2}% of the whole, {:+.2}pp", pair.change_points(whole))
        }
        _ => format!("{} to {}, {}", measure.show(pair.left), measure.show(pair.right), signed_percent(pair)),
    };
    let only = tested.first().filter(|_| !matches!(condition.what, What::AnyFunction(_))).map(|(_, pair)| *pair);
    tested.retain(|(_, pair)| holds(*pair));
    tested.sort_by_key(|(_, pair)| std::cmp::Reverse(pair.change().unsigned_abs()));
    let text = match only {
        Some(pair) => show(pair),
        None if tested.is_empty() => "no function".to_owned(),
        None => listed(&tested.iter().map(|(name, pair)| format!("{name} ({})", show(*pair))).collect::<Vec<_>>()),
    };
    let found: Vec<String> = tested.into_iter().map(|(name, _)| name.to_owned()).collect();
    Ok(ConditionResult {
        condition: condition.to_string(),
        outcome: if found.is_empty() { ConditionOutcome::Passes } else { ConditionOutcome::Holds },
        found,
        doubt: None,
        text,
    })
}

/// Formats a change such as `+12.5%`. Returns `new` if the left value is 0, and `=` if the values are equal.
pub(crate) fn signed_percent(pair: Pair) -> String {
    match pair.change_percent() {
        _ if pair.change() == 0 => "=".to_owned(),
        p if p.is_infinite() => "new".to_owned(),
        p => format!("{p:+.1}%"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::compared;
    use crate::diff::verdict;

    fn try_judge(text: &str) -> Result<ConditionResult, Failure> {
        super::judge(&GateCondition::parse(text).unwrap(), &compared().changes, Measure::Time(1e-9)).map(Option::unwrap)
    }

    fn judge(text: &str) -> ConditionResult {
        try_judge(text).unwrap()
    }

    #[test]
    fn a_condition_holds_for_the_change_it_names() {
        // The total increases from 1 s to 1.26 s. The self value of Decode increases from 450 ms to 900 ms, which is 45
        // % and 71.4 % of the total.
        for (text, holds) in [
            ("total>25%", true),
            ("total>26%", false),
            ("total>=26%", true),
            ("total>200ms", true),
            ("total>300ms", false),
            ("encoding/json.(*Decoder).Decode self>99%", true),
            ("encoding/json.(*Decoder).Decode self>26pp", true),
            ("encoding/json.(*Decoder).Decode self>27pp", false),
            ("main.fresh self>1000000%", true),
            ("runtime.mallocgc total<-99%", true),
            ("main.work self>0", false),
            ("* self>40pp", false),
            ("* self>20pp", true),
        ] {
            assert_eq!(verdict::holds(&judge(text)), holds, "{text}");
        }
    }

    #[test]
    fn a_verdict_says_what_it_saw() {
        assert_eq!(judge("total>26%").text, "1.00 s to 1.26 s, +26.0%");
        assert_eq!(judge("main.fresh self>1%").text, "0 s to 20.0 ms, new");
        assert_eq!(judge("* self>40pp").text, "no function");
        assert_eq!(
            judge("* self>20pp").text,
            "encoding/json.(*Decoder).Decode (45.00% to 71.43% of the whole, +26.43pp)"
        );
    }

    #[test]
    fn a_function_that_neither_side_knows_trips_nothing_and_is_named() {
        let verdict = judge("main.typo self>5%");
        assert!(!verdict::holds(&verdict) && !verdict::is_known(&verdict));
        assert_eq!(verdict.text, "neither side knows main.typo");
    }

    #[test]
    fn an_amount_must_fit_the_profile() {
        let failure = try_judge("total>5MiB").unwrap_err();
        assert!(failure.message.contains("measures time"), "{failure}");
    }
}
