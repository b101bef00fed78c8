//! The tool `costs`.

use flamestore_analysis::costs::{CostsRequest, RowChoice};
use flamestore_model::query_text::parse_offset_ms;
use flamestore_model::short_types::UncountedServices;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, QueryText, TypeWanted};
use flamestore_report::costs::CostRow;

use crate::arguments::Arguments;
use crate::links::{pair, period_parameters};
use crate::page::{Page, Table, header, percentage};
use crate::scope;
use crate::tools::Tool;
use crate::{Toolbox, names};

/// The number of rows for which a note says that they ran in only a part of the range.
const MAX_RUNNING_NOTES: usize = 10;

impl Toolbox {
    pub(crate) async fn costs(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let selector = scope::selector(arguments)?;
        let period = self.period(arguments, HOUR_MS)?;
        // A mistyped service must not look like one without costs.
        self.stored(&selector, period, Vec::new()).await?;
        let by = arguments.get("by").unwrap_or("library");
        let mut link = [vec![pair("costs", by), pair("filter", &selector)], period_parameters(period)].concat();
        let shown = [("function", "function"), ("library", "library"), ("profile_type", "show")];
        link.extend(shown.iter().filter_map(|(name, in_link)| Some(pair(in_link, arguments.get(name)?))));
        let profile_type = TypeWanted::parse(arguments.get("profile_type"))?;
        let [function, library] = ["function", "library"].map(|name| arguments.get(name).map(str::to_owned));
        let request = CostsRequest {
            compare_ms: arguments
                .get("compare")
                .map(parse_offset_ms)
                .transpose()
                .map_err(|fault| fault.at("compare"))?,
            may_estimate: arguments.get("rounding") != Some("none"),
            rows: RowChoice { by: by.to_owned(), function, library, file: None },
            sorts_by_total: arguments.get("sort_by") == Some("total"),
            limit: arguments.max_rows(),
            ..CostsRequest::new(QueryText { profile_type, selector, offset_ms: 0 }, period.from_ms, period.until_ms)
        };
        let report = self.caller.run(request).await?;

        let share = |cost: f64| if report.total > 0.0 { cost / report.total } else { 0.0 };
        let row = |row: &CostRow| {
            let costs = [row.cost.own, row.cost.total].map(|cost| [percentage(share(cost)), report.show_of(row, cost)]);
            let kind = row.kind_text();
            let name = if row.name.is_empty() { "(unknown)".to_owned() } else { arguments.shown(&row.full_name()) };
            (share(row.cost.own), [costs.as_flattened(), &[report.change(row), kind, name]].concat())
        };
        let rows: Vec<_> = report.rows.iter().map(row).collect();
        let is_whole = arguments.get("function").or(arguments.get("library")).is_none();
        let table = Table {
            header: header(&["self%", "self", "total%", "total", "change", "kind", &names::word(by)]),
            all: (report.matched, if is_whole { 1.0 } else { rows.iter().map(|(share, _)| share).sum() }),
            rows,
            words: ("rows", "the total as their self value"),
        };
        let on_average = if report.is_short_run { "" } else { " on average" };
        let mut notes = vec![format!("Total: {}{on_average} from {period}.", report.show_total())];
        notes.extend(report.short_data_note((period.until_ms - period.from_ms) as f64 / 1e3));
        let running =
            |row| Some(format!("{} {}.", arguments.shown(&CostRow::full_name(row)), report.running_note(row)?));
        notes.extend(report.rows.iter().filter_map(running).take(MAX_RUNNING_NOTES));
        notes.extend(report.estimate_note());
        notes.extend(report.left_out.iter().map(UncountedServices::note));
        notes.extend(report.marks.notes());
        let same = arguments.only(&["service", "labels", "profile_type"]).with_period(period);
        let costs = arguments
            .only(&["service", "labels", "profile_type", "rounding"])
            .with_period(period)
            .with("by", "service");
        let next = match (by, report.rows.iter().find(|row| !row.name.is_empty())) {
            ("library", Some(row)) => (Tool::Costs, costs.with("library", &*row.name)),
            ("function", Some(row)) => (Tool::Costs, costs.with("function", &*row.name)),
            ("service", Some(row)) => (Tool::TopFunctions, same.with("service", &*row.name)),
            _ => (Tool::Services, arguments.only(&["labels"]).with_period(period)),
        };
        Ok(Page { notes, tables: vec![table], next, link: self.links.to("", link) })
    }
}
