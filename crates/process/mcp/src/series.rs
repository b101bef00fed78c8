//! The tool `series`.

use flamestore_analysis::quantities::QuantitiesRequest;
use flamestore_flamegraph::FunctionTable;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantityPoint, QuantitySeries};
use flamestore_model::time::{DAY_SECONDS, HOUR_MS};
use flamestore_model::time_text::rfc3339;
use flamestore_model::{Fault, FrameFilter};
use flamestore_tasks::blocking;

use crate::arguments::Arguments;
use crate::functions::all_names;
use crate::links::pair;
use crate::page::{Page, Table, header, percentage};
use crate::scope::{Scope, public_labels};
use crate::tools::Tool;
use crate::{Toolbox, names};

const STEPS_SECONDS: [i64; 12] = [15, 30, 60, 120, 300, 600, 900, 1800, 3600, 10_800, 21_600, 43_200];
/// The number of groups that get a column in the table of steps.
const MAX_COLUMNS: usize = 4;
const MAX_LISTED_LABELS: usize = 30;

impl Toolbox {
    pub(crate) async fn quantities(&self, scope: &Scope, options: QuantityOptions) -> Result<Quantities, Fault> {
        let start_ms = scope.period.from_ms;
        let end_ms = scope.period.until_ms;
        let request = QuantitiesRequest { wanted: scope.wanted.clone(), start_ms, end_ms, options };
        self.caller.run(request).await
    }

    pub(crate) async fn series(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let mut scope = self.scope(arguments, self.period(arguments, HOUR_MS)?).await?;
        let labels = self.caller.label_names(self.select(&scope.wanted.selector, scope.period)?).await?;
        let group_by = arguments.get("group_by");
        if let Some(label) = group_by.filter(|label| !labels.iter().any(|known| known == label)) {
            let near = names::suggestions(label, &public_labels(&labels));
            return Err(Fault::invalid(format!("no profile has the label {}; {near}", names::quoted(label))));
        }
        let function = self.keep_function(&mut scope, arguments).await?;
        let step_seconds = step_seconds(scope.period.length_ms(), arguments.max_rows());
        let options = QuantityOptions {
            step_ms: Some(step_seconds * 1000),
            group_by: group_by.map(str::to_owned).into_iter().collect(),
            limit: arguments.max_rows(),
            points_limit: MAX_COLUMNS,
            ..QuantityOptions::default()
        };
        let mut found = self.quantities(&scope, options).await?;

        let mut notes = scope.notes(&found.total.summary);
        notes.push(format!("A step is the mean of {step_seconds} s. Steps without data are missing."));
        notes.extend(function.as_ref().map(|name| format!("Function, with its callees: {}", arguments.shown(name))));
        if found.is_estimate {
            notes
                .push("Estimated from summaries: a profile may count whole in the step in which it starts.".to_owned());
        }
        notes.push(format!("Labels: {}", names::list(public_labels(&labels), MAX_LISTED_LABELS)));
        let mut tables = Vec::new();
        match group_by {
            Some(label) => tables.push(groups(&scope, &found, label, arguments)),
            None => found.groups.clear(),
        }
        tables.push(steps(&scope, &found));
        let mut parameters = scope.link_parameters();
        parameters.extend(group_by.map(|label| pair("group", label)));
        let mut next = scope.arguments.clone();
        if let Some(peak) = found.total.points.iter().max_by(|a, b| a.value.total_cmp(&b.value)) {
            next = next.with("from", rfc3339(peak.time_ms)).with("until", rfc3339(peak.time_ms + step_seconds * 1000));
            notes.push("The next call looks into the highest step.".to_owned());
        }
        Ok(Page { notes, tables, next: (Tool::TopFunctions, next), link: self.links.to("explore", parameters) })
    }

    /// Restricts a scope to the stacks with the argument `function`. Returns its full name.
    async fn keep_function(&self, scope: &mut Scope, arguments: &Arguments) -> Result<Option<String>, Fault> {
        let Some(asked) = arguments.get("function").map(str::to_owned) else { return Ok(None) };
        let tree = self.stacks(scope).await?.tree;
        let name = blocking(move || names::function(&asked, &all_names(&FunctionTable::of(&tree))).map(str::to_owned));
        let name = name.await??;
        let frames = &mut scope.wanted.stacks.frames;
        let mut patterns = frames.patterns().clone();
        patterns.include.push(name.clone());
        *frames = FrameFilter::new(patterns)?;
        Ok(Some(name))
    }
}

/// Returns the shortest round step that divides a range into at most `max_steps`.
fn step_seconds(length_ms: i64, max_steps: usize) -> i64 {
    let shortest = (length_ms - 1) / 1000 / max_steps as i64 + 1;
    let days = (shortest - 1) / DAY_SECONDS + 1;
    STEPS_SECONDS.into_iter().find(|step| *step >= shortest).unwrap_or(days * DAY_SECONDS)
}

fn groups(scope: &Scope, found: &Quantities, label: &str, arguments: &Arguments) -> Table {
    let row = |(index, group): (usize, &QuantitySeries)| {
        let summary = group.summary;
        let cells = vec![
            format!("#{}", index + 1),
            percentage(summary.share),
            scope.show_in_list(&summary),
            scope.gauge().show(summary.per_instance),
            rfc3339(summary.first_ms),
            rfc3339(summary.last_ms),
            group.labels.first().map_or_else(|| "(none)".to_owned(), |(_, value)| arguments.shown(value)),
        ];
        (summary.share, cells)
    };
    Table {
        header: header(&["group", "share", "mean", "per instance", "first", "last", &names::word(label)]),
        rows: found.groups.iter().enumerate().map(row).collect(),
        all: (found.total_groups, 1.0),
        words: ("groups", "the total"),
    }
}

fn steps(scope: &Scope, found: &Quantities) -> Table {
    let points = &found.total.points;
    let groups = &found.groups[..found.groups.len().min(MAX_COLUMNS)];
    let sum: f64 = points.iter().map(|point| point.value).sum();
    let row = |point: &QuantityPoint| {
        let mut cells =
            vec![rfc3339(point.time_ms), scope.gauge().show(point.value), format!("{:.1}", point.instances)];
        cells.extend(groups.iter().map(|group| {
            let same = group.points.iter().find(|other| other.time_ms == point.time_ms);
            same.map_or_else(|| "-".to_owned(), |same| scope.gauge().show(same.value))
        }));
        (if sum > 0.0 { point.value / sum } else { 0.0 }, cells)
    };
    let mut header = header(&["time", "total", "instances"]);
    header.extend((1..=groups.len()).map(|number| format!("#{number}")));
    Table { header, rows: points.iter().map(row).collect(), all: (points.len(), 1.0), words: ("steps", "the total") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_round_and_fit_the_rows() {
        for (length_ms, rows, step) in [
            (1, 30, 15),
            (HOUR_MS, 30, 120),
            (HOUR_MS + 1, 30, 300),
            (24 * HOUR_MS, 30, 3600),
            (72 * HOUR_MS, 2, 172_800),
        ] {
            assert_eq!(step_seconds(length_ms, rows), step, "{length_ms}");
        }
    }
}
