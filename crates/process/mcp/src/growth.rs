//! The tool `growth`.

use flamestore_analysis::regressions::GrowthRequest;
use flamestore_analysis::stacktraces::MergeRequest;
use flamestore_model::Fault;
use flamestore_model::time::HOUR_MS;
use flamestore_report::growth::GrowthReport;

use crate::arguments::Arguments;
use crate::page::{Page, Table, header};
use crate::tools::Tool;
use crate::{Toolbox, names};

impl Toolbox {
    pub(crate) async fn growth(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let period = self.period(arguments, HOUR_MS)?;
        let profile_type = arguments.get("profile_type").unwrap_or("inuse_space");
        let scope = self.scope(&arguments.clone().with("profile_type", profile_type), period).await?;
        let selection = MergeRequest::new(scope.wanted.clone(), period.from_ms, period.until_ms);
        let report = self.caller.run(GrowthRequest { selection, limit: arguments.max_rows() }).await?;

        let row = |cells: [String; 5]| (0.0, cells.map(|cell| arguments.shown(&cell)).into());
        let table = Table {
            header: header(&GrowthReport::COLUMNS),
            rows: report.cells().into_iter().map(row).collect(),
            all: (report.matched, 0.0),
            words: ("functions", ""),
        };
        let mut notes = vec![format!("Profiles: {} from {period}", scope.query())];
        notes.extend(report.notes());
        let link = self.links.to("explore", scope.link_parameters());
        let next = match report.leak() {
            Some(leak) => (Tool::Lines, scope.arguments.with("function", names::argument(&leak.own_label()))),
            None => (Tool::Series, scope.arguments),
        };
        Ok(Page { notes, tables: vec![table], next, link })
    }
}
