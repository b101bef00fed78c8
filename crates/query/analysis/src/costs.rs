//! Handles `/api/v1/costs`: the rates or levels of functions, libraries, services or label values, over many services.
//!
//! The cost of each service is its amount, divided by the known part of the range. Its frames share that by their amounts.
//! If the rows do not fit into memory, they are added up in several passes, and only the largest of each are kept.

mod estimate;
mod frames;
mod parts;
mod rows;
mod stored;
mod table;

use std::cmp::Ordering;
use std::sync::Arc;

use flamestore_flamegraph::summary::function_id;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, QuantityKind, QueryText, Selector, TypeWanted};
use flamestore_report::costs::{CostReport, CostRow, RowCost};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::advice::BY_WASTE;
use crate::session::Session;
use crate::summaries::plan::Skipped;
use parts::{Part, Parts};
use rows::ALL_BUCKETS;
use table::Table;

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
    /// Whether the functions at the ends of the range may be estimated, if their stacks would take long to read.
    #[serde(rename = "rounds")]
    pub may_estimate: bool,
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
            may_estimate: false,
            has_default_range: false,
            rows,
            sorts_by_total: false,
            limit: 100,
        }
    }

    /// Returns the numbers by which a row is sorted.
    fn rank(&self, cost: RowCost) -> [f64; 2] {
        [if self.sorts_by_total { cost.total } else { cost.own }, cost.total]
    }

    fn largest_first(&self, a: RowCost, b: RowCost) -> Ordering {
        self.rank(b).partial_cmp(&self.rank(a)).unwrap_or(Ordering::Equal)
    }
}

impl Session {
    pub(crate) async fn costs(&self, request: CostsRequest) -> Result<CostReport, Fault> {
        let asked = self.limits.checked(request.from_ms, request.until_ms)?;
        let mut profiles_from_ms = None;
        let mut reports = Vec::new();
        let mut sides = Vec::new();
        for back_ms in [Some(0), request.compare_ms].into_iter().flatten() {
            let range =
                asked.and_then(|range| self.limits.moved_back(range, request.offset_ms.saturating_add(back_ms)));
            if range.is_some_and(|range| range.from_nanos / 1_000_000 < self.limits.profiles_from_ms()) {
                profiles_from_ms = Some(self.limits.profiles_from_ms());
            }
            let unit = reports.first().map(|first: &CostReport| &*first.unit);
            let (report, types) = self.cost_parts(&request, range, unit).await?;
            sides.push(types);
            reports.push(report);
        }
        let earlier_total = reports.get(1).map(|it| it.total);
        let mut report = CostReport { earlier_total, profiles_from_ms, ..reports.swap_remove(0) };
        report.price = self.limits.prices.get(&report.unit).cloned();
        let request = Arc::new(request);
        let mut skipped = Skipped::default();
        let mut buckets = ALL_BUCKETS;
        let mut earlier_rows = 0;
        while !buckets.is_empty() {
            let table = Table::new(request.clone(), self.limits.own_code.clone(), self.max_bytes, buckets.clone());
            let Some(table) = self.add_sides(table, &sides, &mut skipped).await? else { continue };
            buckets = table.rows.next_buckets();
            report.matched += table.rows.count();
            earlier_rows += table.rows.count_of_earlier();
            let share = |side: usize, total: f64| Some(table.estimated[side] / total).filter(|share| *share > 0.0);
            report.estimated_share = share(0, report.total);
            report.earlier_estimated_share = share(1, report.earlier_total.unwrap_or_default());
            report.rows.extend(blocking(move || table.into_rows()).await?);
            keep_largest(&mut report.rows, &request);
        }
        if report.matched < request.limit {
            report.matched += earlier_rows;
        }
        Ok(report)
    }

    /// Returns `None` if it has added to `skipped`, so that the pass must start again.
    async fn add_sides(
        &self,
        mut table: Table,
        sides: &[Vec<Parts>],
        skipped: &mut Skipped,
    ) -> Result<Option<Table>, Fault> {
        for (side, types) in sides.iter().enumerate() {
            let count: usize = types.iter().map(|of_type| of_type.parts.len()).sum();
            if count > MAX_MERGES && table.choice.needs_frames() && table.choice.label().is_some() {
                return Err(Fault::invalid(format!(
                    "the selection has {count} pairs of a service and a label value, and the stacks of at most {MAX_MERGES} are read: select fewer"
                )));
            }
            if side > 0 {
                table.rows.begin_earlier_range();
            }
            if types.len() > 1 {
                table.require_libraries();
            }
            for of_type in types {
                table.kind = QuantityKind::of(&of_type.wanted.profile_type);
                if !table.choice.needs_frames() {
                    of_type.parts.iter().try_for_each(|part| table.add_whole(part))?;
                    continue;
                }
                let Some(added) = Box::pin(self.add_frames(table, of_type.clone(), skipped)).await? else {
                    return Ok(None);
                };
                table = added;
            }
        }
        Ok(Some(table))
    }
}

/// Functions that are tied at the limit are chosen by their ids, because their names are read later.
fn keep_largest(rows: &mut Vec<CostRow>, request: &CostsRequest) {
    if request.rows.has_all_functions() {
        let id = |row: &CostRow| {
            function_id(&row.name, row.library.as_deref().unwrap_or_default(), row.file.as_deref().unwrap_or_default())
        };
        rows.sort_unstable_by(|a, b| request.largest_first(a.cost, b.cost).then_with(|| id(a).cmp(&id(b))));
        rows.truncate(request.limit);
    }
    rows.sort_unstable_by(|a, b| {
        let by_names = || (&a.name, &a.library, &a.file).cmp(&(&b.name, &b.library, &b.file));
        request.largest_first(a.cost, b.cost).then_with(by_names)
    });
    rows.truncate(request.limit);
}

impl RowChoice {
    fn label(&self) -> Option<&str> {
        Some(&*self.by).filter(|by| !["function", "library", "service", SERVICE_NAME, BY_WASTE].contains(by))
    }

    fn needs_frames(&self) -> bool {
        matches!(&*self.by, "function" | "library" | BY_WASTE) || self.function.is_some() || self.library.is_some()
    }
}
