//! Handles `/api/v1/costs`: the rates or levels of functions, libraries, services or label values, over many services.
//!
//! The cost of each service is its amount, divided by the known part of the range. Its frames share that by their amounts.
//! If the rows do not fit into memory, they are added up in several passes, and only the largest of each are kept.

mod frames;
mod parts;
mod round;
mod table;

use std::sync::Arc;

use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, QuantityKind, QueryText, Selector, TimeRange, TypeWanted};
use flamestore_report::costs::{CostReport, CostRow};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::advice::BY_WASTE;
use crate::session::Session;
use parts::{Part, Parts};
use table::{ALL_HASHES, Table};

/// Maximum number of parts of services by a label whose stacks are read for a range.
const MAX_MERGES: usize = 5_000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CostsRequest {
    pub profile_type: TypeWanted,
    pub selector: Selector,
    pub from_ms: i64,
    pub until_ms: i64,
    pub offset_ms: i64,
    /// The distance to an earlier range that is read too.
    pub compare_ms: Option<i64>,
    /// Whether the range of many services may be rounded to hours with summaries.
    pub rounds: bool,
    /// The client has named no range, so the costs of a short run are means over its own time.
    #[serde(default)]
    pub has_default_range: bool,
    pub rows: RowChoice,
    pub sorts_by_total: bool,
    pub limit: usize,
}

/// The meaning of the rows, and the frames that count for them.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RowChoice {
    /// `function`, `library`, `service` or a label.
    pub by: String,
    pub function: Option<String>,
    pub library: Option<String>,
    /// The file that tells the function from its namesakes.
    #[serde(default)]
    pub file: Option<String>,
}

impl CostsRequest {
    /// Asks for the hundred functions with the largest self values.
    pub fn new(QueryText { profile_type, selector, offset_ms }: QueryText, from_ms: i64, until_ms: i64) -> Self {
        let rows = RowChoice { by: "function".to_owned(), function: None, library: None, file: None };
        CostsRequest {
            profile_type,
            selector,
            from_ms,
            until_ms,
            offset_ms,
            compare_ms: None,
            rounds: false,
            has_default_range: false,
            rows,
            sorts_by_total: false,
            limit: 100,
        }
    }
}

impl Session {
    pub(crate) async fn costs(&self, request: CostsRequest) -> Result<CostReport, Fault> {
        let exact = self.limits.checked(request.from_ms, request.until_ms)?;
        let rounded_ms = self.rounded(&request).await?;
        let asked = rounded_ms.map(|[from_ms, until_ms]| TimeRange::from_millis(from_ms, until_ms)).or(exact);
        let (mut profiles_from_ms, mut reports) = (None, Vec::new());
        let mut sides = Vec::new();
        for back_ms in [Some(0), request.compare_ms].into_iter().flatten() {
            let offset_ms = request.offset_ms.saturating_add(back_ms);
            let mut range = asked.and_then(|range| self.limits.moved_back(range, offset_ms));
            if rounded_ms.is_some() {
                range = range.and_then(|range| self.in_whole_hours(range, offset_ms));
            }
            if range.is_some_and(|range| range.from_nanos / 1_000_000 < self.limits.profiles_from_ms()) {
                profiles_from_ms = Some(self.limits.profiles_from_ms());
            }
            let unit = reports.first().map(|first: &CostReport| &*first.unit);
            let (report, types) = self.cost_parts(&request, range, unit).await?;
            sides.push(types);
            reports.push(report);
        }
        let earlier_total = reports.get(1).map(|it| it.total);
        let mut report = CostReport { earlier_total, profiles_from_ms, rounded_ms, ..reports.swap_remove(0) };
        report.price = self.limits.prices.get(&report.unit).cloned();
        let request = Arc::new(request);
        let mut hashes = ALL_HASHES;
        while !hashes.is_empty() {
            let mut table = Table::new(request.rows.clone(), self.limits.own_code.clone(), self.max_bytes, hashes);
            for (side, types) in sides.iter().enumerate() {
                table.side = side;
                table = self.add_parts(table, types).await?;
            }
            hashes = table.next_hashes();
            let request = request.clone();
            report = blocking(move || with_largest(report, table.into_rows(&request), &request)).await?;
        }
        Ok(report)
    }

    async fn add_parts(&self, mut table: Table, types: &[Parts]) -> Result<Table, Fault> {
        let count: usize = types.iter().map(|of_type| of_type.parts.len()).sum();
        if count > MAX_MERGES && table.choice.needs_frames() && table.choice.label().is_some() {
            return Err(Fault::invalid(format!(
                "the selection has {count} pairs of a service and a label value, and the stacks of at most {MAX_MERGES} are read: select fewer"
            )));
        }
        for of_type in types {
            table.kind = QuantityKind::of(&of_type.wanted.profile_type);
            if table.choice.needs_frames() {
                table = Box::pin(self.add_frames(table, of_type.clone())).await?;
                continue;
            }
            for part in &of_type.parts {
                table.add_whole(part)?;
            }
        }
        Ok(table)
    }
}

/// Adds the rows of one pass, and keeps as many as the request wants.
fn with_largest(mut report: CostReport, mut rows: Vec<CostRow>, request: &CostsRequest) -> CostReport {
    report.matched += rows.len();
    rows.append(&mut report.rows);
    let rank = |row: &CostRow| if request.sorts_by_total { row.cost.total } else { row.cost.own };
    rows.sort_unstable_by(|a, b| {
        let by_cost = rank(b).total_cmp(&rank(a)).then(b.cost.total.total_cmp(&a.cost.total));
        by_cost.then_with(|| (&a.name, &a.library, &a.file).cmp(&(&b.name, &b.library, &b.file)))
    });
    rows.truncate(request.limit);
    rows.shrink_to_fit();
    CostReport { rows, ..report }
}

impl RowChoice {
    fn label(&self) -> Option<&str> {
        Some(&*self.by).filter(|by| !["function", "library", "service", SERVICE_NAME, BY_WASTE].contains(by))
    }

    fn needs_frames(&self) -> bool {
        matches!(&*self.by, "function" | "library" | BY_WASTE) || self.function.is_some() || self.library.is_some()
    }
}
