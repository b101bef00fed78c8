//! The tool `compare`.

use flamestore_analysis::compare::CompareRequest;
use flamestore_analysis::search::Search;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_model::measure::{Column, gaps, instances};
use flamestore_model::short_types::UncountedServices;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, Matcher, MillisRange};
use flamestore_report::{Conclusion, CostChange, Report, Row, RowKind, SideSummary, SumLine};
use flamestore_verdict::complete;
use flamestore_verdict::gate::ComparisonGate;

use crate::arguments::Arguments;
use crate::links::pair;
use crate::page::{Page, Table, header};
use crate::scope::{Scope, checked_period};
use crate::tools::{MAX_ROWS, Tool};
use crate::{Toolbox, names};

/// The default range for two versions. The older one has often ended more than an hour ago.
const VERSIONS_RANGE_MS: i64 = 24 * HOUR_MS;
/// The result of a condition names up to five functions.
const MAX_RESULT_BYTES: usize = 600;

impl Toolbox {
    pub(crate) async fn compare(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let has_version = arguments.get("version").or(arguments.get("baseline_version")).is_some();
        let period = self.period(arguments, if has_version { VERSIONS_RANGE_MS } else { HOUR_MS })?;
        let mut right = self.scope(arguments, period).await?;
        let mut left = self.baseline(arguments, &mut right).await.map_err(|fault| fault.at("baseline"))?;
        let filter = arguments.get("name_filter");
        let search = Search::new(filter.unwrap_or_default(), Vec::new());
        let gate = ComparisonGate::new(arguments.get("condition").map(str::to_owned).as_slice(), None)?;
        gate.check_filter(filter.is_some())?;
        let mut request = CompareRequest {
            left: side(&left),
            right: side(&right),
            limit: gate.rows(MAX_ROWS),
            search,
            knows_traffic: true,
            graph: None,
        };
        if request.take_earlier_baseline() {
            std::mem::swap(&mut left, &mut right);
        }
        let are_endpoints = request.compares_endpoints();
        let mut report = self.caller.run(request).await?;
        report.are_endpoints = are_endpoints;
        complete(&mut report, &gate);
        if report.verdict == Conclusion::NoData {
            let (name, empty) = if report.left.sum == 0 { ("the baseline", &left) } else { ("the selection", &right) };
            let query = empty.query();
            let period = empty.period;
            let advice = "series with group_by shows when each version ran";
            return Err(Fault::invalid(format!("{name} has no samples from {period}; {advice}; it is {query}")));
        }

        let is_listed = |row: &&Row| filter.is_some() || !matches!(row.kind, RowKind::Follows | RowKind::Noise);
        let listed: Vec<&Row> = report.rows.iter().filter(is_listed).collect();
        let shown = &listed[..listed.len().min(arguments.max_rows())];
        let causes = shown.iter().filter(|row| row.kind.is_in_breakdown()).count();
        let sums = if filter.is_none() { report.lines_after(causes) } else { Vec::new() };
        let gauge = report.gauge(&right.wanted.profile_type);
        let all_costs = shown.iter().map(|row| row.costs).chain(sums.iter().map(|line| line.costs));
        let column =
            Column::of(gauge, all_costs.map(|costs| report.shown(costs)).flat_map(|costs| [costs.before, costs.after]));
        let of_function = |row: &&Row| {
            let kind = report.answer.kinds.of(row.kind);
            (0.0, cells(kind, report.shown(row.costs), name(row, &right, arguments), &column))
        };
        let table = Table {
            header: header(&["kind", "before", "after", "difference", "function"]),
            rows: shown.iter().map(of_function).collect(),
            all: (if filter.is_some() { report.matched } else { listed.len() }, 0.0),
            words: (if filter.is_some() { "matching functions" } else { "changed functions" }, ""),
        };
        let sum_note = |line: &SumLine<'_>| {
            let CostChange { before, after, .. } = report.shown(line.costs);
            let difference = column.difference(before, after);
            format!("{} {} to {}, {difference}.", line.words, column.show(before), column.show(after))
        };
        let describe = |name: &str, scope: &Scope, side: SideSummary| {
            let cost = scope.gauge().show(side.cost);
            let count = instances(side.instances);
            let estimated = if side.estimated { " (estimated)" } else { "" };
            format!(
                "{name}: {count} with {cost} each{estimated}{}, {}, {}",
                gaps(side.coverage),
                scope.period,
                scope.query()
            )
        };
        let unit = if report.is_of_runs() { "run" } else { "instance" };
        let mut notes = result(&report);
        notes.extend(report.conditions.iter().map(|result| result.words(|text| names::shown(text, MAX_RESULT_BYTES))));
        notes.extend([
            format!("Costs are those of one {unit}, with callees. A cause has only the stacks that it explains."),
            describe("Before", &left, report.left),
            describe("After", &right, report.right),
        ]);
        notes.extend(sums.iter().map(sum_note));
        notes.extend(right.left_out.iter().map(UncountedServices::note));
        if filter.is_none() {
            notes.push("Functions that changed within noise or through a listed one need name_filter.".to_owned());
        }
        notes.extend(report.answer.caveats.iter().map(|caveat| caveat.text.clone()));
        notes.extend((report.left.marks | report.right.marks).notes());
        let mut parameters = right.link_parameters();
        let MillisRange { from_ms, until_ms } = left.period;
        parameters.extend([pair("leftQuery", left.query()), pair("leftFrom", from_ms), pair("leftUntil", until_ms)]);
        let next = match listed.first() {
            Some(row) => {
                let side = if row.total.right.sum > 0 { right } else { left };
                (
                    Tool::CallersCallees,
                    side.arguments.with("function", names::argument(row.caller.as_ref().unwrap_or(&row.name))),
                )
            }
            None => (Tool::TopFunctions, right.arguments),
        };
        Ok(Page { notes, tables: vec![table], next, link: self.links.to("diff", parameters) })
    }

    /// The baseline is like the other side, except for what the arguments say. If only one side has a version and both
    /// have the same time, the other side gets all other versions.
    async fn baseline(&self, arguments: &Arguments, right: &mut Scope) -> Result<Scope, Fault> {
        let mut own = right.arguments.clone().with("profile_type", right.type_name());
        let version = arguments.get("baseline_version");
        let labels = arguments.get("baseline_labels");
        for (name, value) in [("version", version), ("labels", labels)] {
            if let Some(value) = value {
                own.set(name, value);
            }
        }
        let length_ms = right.period.length_ms();
        let differs = own.get("version").or(labels).is_some();
        let (from_ms, until_ms) =
            match (self.time(arguments, "baseline_from")?, self.time(arguments, "baseline_until")?) {
                (Some(from_ms), Some(until_ms)) => (from_ms, until_ms),
                (Some(from_ms), None) if from_ms < right.period.from_ms => {
                    (from_ms, (from_ms + length_ms).min(right.period.from_ms))
                }
                (Some(from_ms), None) => (from_ms, from_ms + length_ms),
                (None, Some(until_ms)) => (until_ms - length_ms, until_ms),
                (None, None) if differs => (right.period.from_ms, right.period.until_ms),
                (None, None) => (right.period.from_ms - length_ms, right.period.from_ms),
            };
        let mut left = self.scope(&own, checked_period(from_ms, until_ms)?).await?;
        if left.period == right.period && labels.is_none() {
            match (version, arguments.get("version")) {
                (Some(_), None) => right.exclude_version_of(&left),
                (None, Some(_)) => left.exclude_version_of(right),
                _ => {}
            }
        }
        Ok(left)
    }
}

impl Scope {
    /// Selects the profiles of another scope, but of all other versions. The version is its last condition.
    fn exclude_version_of(&mut self, other: &Scope) {
        self.wanted.selector = other.wanted.selector.clone();
        if let Some(version) = self.wanted.selector.matchers.last_mut() {
            *version = Matcher::not_equal(version.name.as_str(), version.value.as_str());
        }
        let kept = self.arguments.only(&["profile_type", "from", "until"]);
        self.arguments = kept.with("labels", self.wanted.selector.to_string());
    }
}

fn side(scope: &Scope) -> MergeRequest {
    MergeRequest {
        with_files: true,
        ..MergeRequest::new(scope.wanted.clone(), scope.period.from_ms, scope.period.until_ms)
    }
}

/// Returns the first notes: the traffic, the conclusion with its figures, and the doubts.
fn result(report: &Report) -> Vec<String> {
    let answer = &report.answer;
    let mut notes = Vec::from_iter(answer.traffic.iter().map(|line| line.words(names::quoted) + "."));
    let figures = answer.lead.iter().chain(&answer.second).map(|figure| format!("; {}", figure.text));
    notes.push(format!("Verdict: {}{}.", answer.conclusion, String::from_iter(figures)));
    notes.extend(answer.doubts.iter().cloned());
    notes
}

fn cells(kind: &str, CostChange { before, after, .. }: CostChange, name: String, column: &Column) -> Vec<String> {
    vec![kind.to_owned(), column.show(before), column.show(after), column.difference(before, after), name]
}

fn name(row: &Row, scope: &Scope, arguments: &Arguments) -> String {
    let relation = match row.kind {
        RowKind::Slower | RowKind::Faster | RowKind::Traffic => "was",
        RowKind::Moved | RowKind::Noise => "see",
        RowKind::Follows => "because of",
    };
    let related = row.related.as_ref().map(|name| format!("  ({relation} {})", names::quoted(name)));
    let growth = row.growth_per_hour.map(|growth| format!(" (+{} an hour)", scope.gauge().show(growth)));
    let mut text = Vec::from_iter(row.path().into_iter().map(|name| arguments.shown(name))).join(" → ");
    text.extend(related.into_iter().chain(growth));
    text.extend(row.source.as_ref().map(|source| format!("  (at {})", names::quoted(&source.to_string()))));
    text.extend(row.place_words(names::quoted).map(|places| format!("  ({places})")));
    text
}
