//! The tool `endpoints`.

use flamestore_analysis::endpoints::EndpointsRequest;
use flamestore_model::query_text::parse_offset_ms;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{Fault, QueryText, TypeWanted};

use crate::Toolbox;
use crate::arguments::Arguments;
use crate::links::{pair, period_parameters};
use crate::page::{Page, Table, header};
use crate::scope;
use crate::tools::Tool;

impl Toolbox {
    pub(crate) async fn endpoints(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let selector = scope::selector(arguments)?;
        let period = self.period(arguments, HOUR_MS)?;
        self.stored(&selector, period, Vec::new()).await?;
        let link = [vec![pair("query", &selector)], period_parameters(period)].concat();
        let query =
            QueryText { profile_type: TypeWanted::parse(arguments.get("profile_type"))?, selector, offset_ms: 0 };
        let compare_ms =
            arguments.get("compare").map(parse_offset_ms).transpose().map_err(|fault| fault.at("compare"))?;
        let request = EndpointsRequest::new(query, period.from_ms, period.until_ms, compare_ms, arguments.max_rows());
        let report = self.caller.run(request).await?;

        let row = |cells: [String; 8]| (0.0, cells.map(|cell| arguments.shown(&cell)).into());
        let table = Table {
            header: header(&report.columns()),
            rows: report.cells().into_iter().map(row).collect(),
            all: (report.matched, 0.0),
            words: ("span names", ""),
        };
        let columns = if report.has_requests() {
            "each is the mean cost of a request. id is the slowest span."
        } else {
            "spans and usual count only the spans that have samples. id is the slowest one."
        };
        let mut notes = vec![format!("Costs from {period}. {columns}")];
        notes.extend(report.note().into_iter().chain(report.marks.notes()));
        if report.omitted_services > 0 {
            notes.push(format!("{} cheaper services are left out: select them.", report.omitted_services));
        }
        let mut next = arguments.only(&["service", "labels", "profile_type"]).with_period(period);
        if let Some(first) = report.rows.first() {
            next.set("service", &*first.service);
            first.slowest.iter().take(1).for_each(|span| next.set("id", span.id()));
        }
        Ok(Page { notes, tables: vec![table], next: (Tool::TopFunctions, next), link: self.links.to("request", link) })
    }
}
