//! Evaluates conditions.

use std::io::{self, Write};

use flamestore_model::marks::Mark;
use flamestore_model::measure::{Measure, percent};
use flamestore_report::traffic::{AllRequests, RequestVerdict};
use flamestore_report::{Report, RowKind, signed};

use crate::columns::plain;
use crate::diff::changes::{Change, Changes, Pair};
use crate::diff::condition::{Column, Condition, Finding, Unit, What};
use crate::diff::doubt::Doubt;
use crate::diff::explained;
use crate::diff::runs::{self, FileFacts};
use crate::failure::{Exit, Failure};
use crate::paint::Paint;

/// Maximum number of functions in the text of a result.
const MAX_NAMED: usize = 5;

/// Two percentages that differ by less are equal.
const ROUNDING: f64 = 1e-6;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome {
    Holds,
    Passes,
    Undecided(Doubt),
}

impl Outcome {
    pub(crate) fn of(holds: bool) -> Outcome {
        if holds { Outcome::Holds } else { Outcome::Passes }
    }
}

/// The result of a condition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Verdict {
    pub(crate) condition: String,
    pub(crate) outcome: Outcome,
    /// Functions for which the condition is true, the largest change first. `total` means the whole profile.
    pub(crate) found: Vec<String>,
    /// False if neither side has the function of the condition.
    pub(crate) is_known: bool,
    /// The text after the condition in a table.
    pub(crate) says: String,
}

impl Verdict {
    pub(crate) fn holds(&self) -> bool {
        self.outcome == Outcome::Holds
    }
}

/// Writes a line for each result, after an empty line.
pub(crate) fn write(out: &mut dyn Write, verdicts: &[Verdict], paint: Paint) -> io::Result<()> {
    if !verdicts.is_empty() {
        writeln!(out)?;
    }
    for verdict in verdicts {
        let word = match verdict.outcome {
            Outcome::Holds => paint.bad("FAIL"),
            Outcome::Undecided(_) => paint.bad("undecided"),
            Outcome::Passes if verdict.is_known => paint.good("ok  "),
            Outcome::Passes => paint.bad("warn"),
        };
        writeln!(out, "{word} {}: {}", verdict.condition, plain(&verdict.says))?;
    }
    Ok(())
}

/// A condition that holds wins over one that is undecided.
pub(crate) fn exit(verdicts: &[Verdict]) -> Result<Exit, Failure> {
    if verdicts.iter().any(Verdict::holds) {
        return Ok(Exit::Tripped);
    }
    for Verdict { condition, outcome, .. } in verdicts {
        if let Outcome::Undecided(doubt) = outcome {
            let why = format!("'{condition}' cannot be judged, because {}. {}", doubt.reason(), doubt.remedy());
            return Err(Failure::new(Exit::Partial, why));
        }
    }
    Ok(Exit::Done)
}

/// Formats a change such as `+12.5%`. Returns `new` if the left value is 0, and `=` if the values are equal.
pub(crate) fn signed_percent(pair: Pair) -> String {
    match pair.change_percent() {
        _ if pair.change() == 0 => "=".to_owned(),
        p if p.is_infinite() => "new".to_owned(),
        p => format!("{p:+.1}%"),
    }
}

/// Evaluates all conditions. Fails if a unit does not match the profile, or if a condition needs a report and there is
/// none.
pub(crate) fn judge(
    conditions: &[Condition],
    changes: &Changes,
    report: Result<&Report, &Failure>,
    files: &FileFacts,
    measure: Measure,
) -> Result<Vec<Verdict>, Failure> {
    let judge = |condition: &Condition| match (&condition.what, report) {
        (What::Finding(finding), Ok(report)) if runs::applies(report, files) => {
            Ok(runs::judge(condition, *finding, report, files))
        }
        (What::Finding(finding), Ok(report)) => Ok(judge_finding(condition, *finding, report)),
        (What::Finding(_), Err(failure)) => {
            let message = format!("--fail-if {:?} needs /api/v1/compare: {failure}", condition.to_string());
            Err(Failure::new(failure.exit, message))
        }
        (What::Whole, _) => judge_sums(condition, vec![("total", changes.whole)], changes, measure),
        (What::Function(name, column), _) => {
            let change = changes.find(name);
            let pair = change.map_or(Pair::default(), |change| pair_of(change, *column));
            let verdict = judge_sums(condition, vec![(name, pair)], changes, measure)?;
            let unknown = || format!("neither side knows {name}");
            Ok(if change.is_some() { verdict } else { Verdict { is_known: false, says: unknown(), ..verdict } })
        }
        (What::AnyFunction(column), _) => {
            let all = changes.rows.iter().map(|change| (change.name.as_str(), pair_of(change, *column)));
            judge_sums(condition, all.collect(), changes, measure)
        }
    };
    let verdicts = conditions.iter().map(judge);
    if report.is_ok_and(|report| (report.left.marks | report.right.marks).contains(Mark::REFUSED_PROFILES)) {
        return verdicts.map(|verdict| verdict.map(with_refusals)).collect();
    }
    verdicts.collect()
}

/// Refused profiles can hide a regression on the right side, and feign one if they are of the left side.
fn with_refusals(verdict: Verdict) -> Verdict {
    let says = format!("{}, but {}", verdict.says, Doubt::RefusedProfiles.reason());
    Verdict { outcome: Outcome::Undecided(Doubt::RefusedProfiles), found: Vec::new(), says, ..verdict }
}

fn pair_of(change: &Change, column: Column) -> Pair {
    match column {
        Column::Own => change.own,
        Column::Total => change.total,
    }
}

fn judge_finding(condition: &Condition, finding: Finding, report: &Report) -> Verdict {
    let all_requests = report.requests.as_ref().and_then(|requests| requests.all_requests);
    let verdict = judge_functions(condition, finding, report);
    match all_requests.filter(|_| finding == Finding::Regression) {
        Some(all) => with_all_requests(verdict, condition, report, all),
        None => with_cost_of_each(verdict, condition, report),
    }
}

/// A condition can pass although a request costs more than its limit, so the result says that.
fn with_cost_of_each(verdict: Verdict, condition: &Condition, report: &Report) -> Verdict {
    let of_each = report.requests.as_ref().filter(|it| it.endpoints.is_empty()).and_then(|it| it.cost_of_each);
    let percent = 100.0 * of_each.filter(|change| *change > report.noise).unwrap_or(0.0);
    if verdict.outcome != Outcome::Passes
        || condition.what != What::Finding(Finding::Regression)
        || percent <= condition.number
    {
        return verdict;
    }
    let remark = format!("requests cost {percent:.0} % more, which a machine can cause: that fails only from 20 %");
    Verdict { says: format!("{}; {remark}", verdict.says), ..verdict }
}

/// A growth of all requests adds to that of the slower functions.
fn with_all_requests(verdict: Verdict, condition: &Condition, report: &Report, all: AllRequests) -> Verdict {
    let slower: f64 = explained::slower(&report.rows).map(|(_, change)| change).sum();
    let outcome = Outcome::of(condition.is.holds(slower + (100.0 + slower) * all.change, condition.number));
    let says = if slower > 0.0 || verdict.holds() { format!("{}; {}", verdict.says, all.words()) } else { all.words() };
    match all.verdict {
        RequestVerdict::CostMore => {
            let mut found = verdict.found;
            found.extend((outcome == Outcome::Holds).then(|| "total".to_owned()));
            Verdict { outcome, found, says, ..verdict }
        }
        RequestVerdict::OtherTraffic if outcome != verdict.outcome => {
            Verdict { outcome: Outcome::Undecided(Doubt::OtherTraffic), found: Vec::new(), says, ..verdict }
        }
        _ => Verdict { says, ..verdict },
    }
}

fn judge_functions(condition: &Condition, finding: Finding, report: &Report) -> Verdict {
    let rows = &report.rows;
    let slower: f64 = explained::slower(rows).map(|(_, change)| change).sum();
    let cost = explained::cost(report);
    // Instances that run side by side are taken to have the same load, unless their counts show a smaller growth of a request.
    let of_each = report.requests.as_ref().and_then(|requests| requests.cost_of_each).map(|change| 100.0 * change);
    let has_traffic = rows.iter().any(|row| row.kind == RowKind::Traffic);
    let has_same_load = report.concurrent && !has_traffic && of_each.is_none_or(|of_each| of_each >= cost / 2.0);
    let is_of_cost =
        finding == Finding::Cost || (finding == Finding::Regression && has_same_load && cost > slower + ROUNDING);
    let change = signed(report.change.unwrap_or(0.0));
    let of_cost = format!("cost per instance {change}{}", if cost == 0.0 { ", within noise" } else { "" });
    // Unlike the table, a condition must not depend on the load.
    let load = if report.common == 0.0 { "" } else { " at equal load" };
    let named: Vec<String> = explained::slower(rows)
        .map(|(row, change)| format!("{} (+{change:.2}%{load})", row.path().join(" → ")))
        .collect();
    let word = report.word(RowKind::Slower);
    let none = if word == "slower" { "no function is slower".to_owned() } else { format!("no function {word}") };
    let says = match (is_of_cost, named.is_empty()) {
        (true, true) => of_cost,
        (true, false) => format!("{of_cost}; {word}: {}", listed(&named)),
        (false, true) if report.requests.is_some() => none,
        (false, true) if cost > 0.0 => format!("{none}; {of_cost}, which may be load"),
        (false, true) => none,
        (false, false) => listed(&named),
    };
    let holds = condition.is.holds(if is_of_cost { cost } else { slower }, condition.number);
    let whole = is_of_cost.then_some("total");
    let found = whole.into_iter().chain(explained::slower(rows).map(|(row, _)| &*row.name)).filter(|_| holds);
    Verdict {
        condition: condition.to_string(),
        outcome: Outcome::of(holds),
        found: found.map(str::to_owned).collect(),
        is_known: true,
        says,
    }
}

/// Evaluates a condition that is true if it is true for any of the `tested` sums.
fn judge_sums(
    condition: &Condition,
    mut tested: Vec<(&str, Pair)>,
    changes: &Changes,
    measure: Measure,
) -> Result<Verdict, Failure> {
    let limit = match &condition.unit {
        Unit::Percent | Unit::Points => condition.number,
        Unit::Amount(unit) => measure
            .read(condition.number, unit)
            .map_err(|why| Failure::usage(format!("--fail-if {:?}: {why}", condition.to_string())))?,
    };
    let holds = |pair: Pair| {
        let change = match condition.unit {
            Unit::Percent => pair.change_percent(),
            Unit::Points => pair.change_points(changes.whole),
            Unit::Amount(_) => pair.change() as f64,
        };
        condition.is.holds(change, limit)
    };
    let show = |pair: Pair| match (&condition.unit, changes.whole) {
        (Unit::Points, whole) => {
            let [left, right] = [percent(pair.left, whole.left), percent(pair.right, whole.right)];
            format!("{left:.2}% to {right:.2}% of the whole, {:+.2}pp", pair.change_points(whole))
        }
        _ => format!("{} to {}, {}", measure.show(pair.left), measure.show(pair.right), signed_percent(pair)),
    };
    let only = tested.first().filter(|_| !matches!(condition.what, What::AnyFunction(_))).map(|(_, pair)| *pair);
    tested.retain(|(_, pair)| holds(*pair));
    tested.sort_by_key(|(_, pair)| std::cmp::Reverse(pair.change().unsigned_abs()));
    let says = match only {
        Some(pair) => show(pair),
        None if tested.is_empty() => "no function".to_owned(),
        None => listed(&tested.iter().map(|(name, pair)| format!("{name} ({})", show(*pair))).collect::<Vec<_>>()),
    };
    let found: Vec<String> = tested.into_iter().map(|(name, _)| name.to_owned()).collect();
    Ok(Verdict {
        condition: condition.to_string(),
        outcome: Outcome::of(!found.is_empty()),
        found,
        is_known: true,
        says,
    })
}

/// Joins the first texts, and counts the others.
pub(super) fn listed(texts: &[String]) -> String {
    let (named, more) = texts.split_at(texts.len().min(MAX_NAMED));
    named.join(", ") + &if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::{compared, report};

    const NANOS: Measure = Measure::Time(1e-9);

    fn judge_in(text: &str, report: &Report) -> Result<Verdict, Failure> {
        Ok(super::judge(
            &[Condition::parse(text).unwrap()],
            &compared().changes,
            Ok(report),
            &FileFacts::default(),
            NANOS,
        )?
        .remove(0))
    }

    fn judge(text: &str) -> Verdict {
        judge_in(text, &report()).unwrap()
    }

    #[test]
    fn growth_that_no_function_explains_is_a_regression_only_at_the_same_time() {
        // A function adds 20 %.
        assert!(judge("regression>19%").holds() && judge("slower>19%").holds() && !judge("regression>21%").holds());
        assert_eq!(judge("regression>19%").says, "shop.Price (+20.00%)");
        let holds = |change: f64, concurrent: bool| {
            let report = Report { change: Some(change), noise: 0.1, concurrent, rows: Vec::new(), ..report() };
            ["regression>5%", "cost>5%", "slower>5%"].map(|text| judge_in(text, &report).unwrap().holds())
        };
        assert_eq!(holds(0.2, true), [true, true, false]);
        assert_eq!(holds(0.2, false), [false, true, false]);
        assert_eq!(holds(0.08, true), [false; 3]);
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
            assert_eq!(judge(text).holds(), holds, "{text}");
        }
    }

    #[test]
    fn a_verdict_says_what_it_saw() {
        assert_eq!(judge("total>26%").says, "1.00 s to 1.26 s, +26.0%");
        assert_eq!(judge("main.fresh self>1%").says, "0 s to 20.0 ms, new");
        assert_eq!(judge("* self>40pp").says, "no function");
        assert_eq!(
            judge("* self>20pp").says,
            "encoding/json.(*Decoder).Decode (45.00% to 71.43% of the whole, +26.43pp)"
        );
    }

    #[test]
    fn a_function_that_neither_side_knows_trips_nothing_and_is_named() {
        let verdict = judge("main.typo self>5%");
        assert!(!verdict.holds());
        assert_eq!(verdict.says, "neither side knows main.typo");
    }

    #[test]
    fn an_amount_must_fit_the_profile() {
        let failure = judge_in("total>5MiB", &report()).unwrap_err();
        assert!(failure.message.contains("measures time"), "{failure}");
    }
}
