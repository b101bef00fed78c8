//! The tool `advice`.

use std::collections::BTreeMap;

use flamestore_analysis::advice::AdviceRequest;
use flamestore_model::frame::without_position;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, MillisRange, QueryText, TypeWanted};
use flamestore_report::advice::AdviceReport;

use crate::arguments::Arguments;
use crate::links::{pair, period_parameters};
use crate::page::{Page, Table, header};
use crate::scope;
use crate::tools::Tool;
use crate::{Toolbox, names};

impl Toolbox {
    pub(crate) async fn advice(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let selector = scope::selector(arguments)?;
        let period = self.period(arguments, HOUR_MS)?;
        // A mistyped service must not look like one without waste.
        self.stored(&selector, period, Vec::new()).await?;
        let query = QueryText { profile_type: TypeWanted::Unsaid, selector, offset_ms: 0 };
        let report =
            self.caller.run(AdviceRequest::new(query, period.from_ms, period.until_ms, arguments.max_rows())).await?;
        let period = MillisRange { from_ms: report.from_ms, until_ms: report.until_ms };

        let row = |cells: [String; 5]| (0.0, cells.map(|cell| arguments.shown(&cell)).into());
        let mut tables = vec![Table {
            header: header(&AdviceReport::COLUMNS),
            rows: report.cells().into_iter().map(row).collect(),
            all: (report.matched, 0.0),
            words: ("advice", ""),
        }];
        let mut notes = vec![format!(
            "Lasting waste from {period}. cost is that of all instances, and share its part of the service."
        )];
        notes.extend(report.notes());
        let same = arguments.only(&["service", "labels"]).with_period(period);
        let Some(first) = report.advice.first() else {
            return Ok(Page {
                notes,
                tables,
                next: (Tool::Costs, same),
                link: self.links.to("", period_parameters(period)),
            });
        };
        let remedies: BTreeMap<_, _> =
            report.advice.iter().map(|it| (&it.rule, format!("{}. {}", it.title, it.remedy))).collect();
        tables.push(Table {
            header: header(&["rule", "remedy"]),
            all: (remedies.len(), 0.0),
            rows: remedies.into_iter().map(|(rule, remedy)| (0.0, vec![rule.clone(), remedy])).collect(),
            words: ("remedies", ""),
        });
        let function = first.stacks_with.last().unwrap_or(&first.function);
        let tool = if Some(function) == first.caller.as_ref() { Tool::Lines } else { Tool::CallersCallees };
        let mut next = same.with("service", &*first.service).with("function", names::argument(function));
        if tool == Tool::Lines {
            // Only the lines that cause the waste are left then.
            next.set("stacks_with", without_position(&first.function));
        }
        let mut link = [vec![pair("query", &first.query)], period_parameters(period)].concat();
        link.extend(first.kept_frames().map(|function| pair("keep", function)));
        Ok(Page { notes, tables, next: (tool, next), link: self.links.to("explore", link) })
    }
}
