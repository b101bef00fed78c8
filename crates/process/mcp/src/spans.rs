//! The tool `spans`.

use flamestore_analysis::spans::SpansRequest;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::HOUR_MS;
use flamestore_model::{AnyId, Fault};
use flamestore_report::spans::SpanReport;

use crate::Toolbox;
use crate::arguments::Arguments;
use crate::links::{pair, period_parameters};
use crate::page::{Page, Table, header};
use crate::tools::Tool;

impl Toolbox {
    pub(crate) async fn spans(&self, arguments: &Arguments) -> Result<Page, Fault> {
        let scope = self.scope(arguments, self.period(arguments, HOUR_MS)?).await?;
        let id = arguments.get("id");
        let has_all_types = id.is_some() && arguments.get("profile_type").is_none();
        let mut select = self.select(&scope.wanted.selector, scope.period)?;
        if !has_all_types {
            select.profile_type = Some(scope.wanted.profile_type.clone());
            select.type_parts.clone_from(&scope.wanted.type_parts);
        }
        let readings = id.map(AnyId::readings).transpose()?.unwrap_or_default();
        let report = self.caller.run(SpansRequest { select, readings, limit: arguments.max_rows() }).await?;
        let Some(first) = report.rows.first() else {
            let what = if id.is_some() { "this id" } else { "a span id" };
            return Err(Fault::invalid(format!(
                "no sample has {what} {}: set an earlier from. A span has samples only if the SDK is linked to the \
                 tracer, and if it ran at a moment of sampling",
                scope.period
            )));
        };
        let row = |cells: [String; 8]| (0.0, cells.map(|cell| arguments.shown(&cell)).into());
        let table = Table {
            header: header(&SpanReport::COLUMNS),
            rows: report.cells().into_iter().map(row).collect(),
            all: (report.matched, 0.0),
            words: ("spans", ""),
        };
        let mut period = scope.period;
        period.from_ms = period.from_ms.min(first.start_ms);
        let mut next = Arguments::default().with("id", first.id()).with_period(period);
        next.set("profile_type", &*first.profile_type);
        next.set("service", first.labels.get(SERVICE_NAME).cloned().unwrap_or_default());
        Ok(Page {
            notes: vec![format!("Sums of the samples from {period}. The time is the start of the profile.")],
            tables: vec![table],
            next: (Tool::TopFunctions, next),
            link: self
                .links
                .to("request", [vec![pair("id", id.unwrap_or(first.id()))], period_parameters(period)].concat()),
        })
    }
}
