//! Handles `/api/v1/costs`: the rates or levels of functions, libraries, services or label values, over many services.
//!
//! The rate or level of each service comes from its quantities. Its merged profile divides that among the frames.

mod types;

use flamestore_api::{Query, blocking};
use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::quantity::{QuantityOptions, Summary};
use flamestore_model::frame::{CodeKind, Frame, OwnCode, function_of, names_of};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::Gauge;
use flamestore_model::{Fault, Matcher, QueryText, Selector, TimeRange, TreeQuery, TypeWanted};
use flamestore_report::costs::{CostReport, CostRow, RowCost};
use flamestore_report::wording::cost_unit;
use foldhash::HashMap;
use serde::{Deserialize, Serialize};

use crate::quantities::{finished, quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::session::Session;

/// Maximum number of services, or of their parts by a label, whose stacks are read for a range.
const MAX_MERGES: usize = 5_000;
/// A short range can lie within a profile that starts this long before it.
const MAX_PROFILE_MS: i64 = 600_000;
/// The memory of a row beside its names.
const ROW_BYTES: usize = 256;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CostsRequest {
    pub profile_type: TypeWanted,
    pub selector: Selector,
    pub from_ms: i64,
    pub until_ms: i64,
    pub offset_ms: i64,
    /// The distance to an earlier range that is read too.
    pub compare_ms: Option<i64>,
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
}

impl CostsRequest {
    /// Asks for the hundred functions with the largest self values.
    pub fn new(QueryText { profile_type, selector, offset_ms }: QueryText, from_ms: i64, until_ms: i64) -> Self {
        let rows = RowChoice { by: "function".to_owned(), function: None, library: None };
        let (compare_ms, sorts_by_total, limit) = (None, false, 100);
        CostsRequest { profile_type, selector, from_ms, until_ms, offset_ms, compare_ms, rows, sorts_by_total, limit }
    }
}

/// The profiles of one service with one value of the label.
struct Part {
    service: String,
    value: String,
    query: TreeQuery,
    /// The integral of its rate or level over the seconds.
    amount: f64,
}

/// The name of a row, and its library.
type RowKey = (String, Option<String>);

/// The rows so far. Each has a cost in both ranges.
struct Table {
    choice: RowChoice,
    own_code: Vec<String>,
    rows: HashMap<RowKey, (Option<CodeKind>, [RowCost; 2])>,
    free_bytes: usize,
}

impl Session {
    pub(crate) async fn costs(&self, request: CostsRequest) -> Result<CostReport, Fault> {
        let (choice, own_code) = (request.rows.clone(), self.limits.own_code.clone());
        let mut table = Table { choice, own_code, rows: HashMap::default(), free_bytes: self.max_bytes };
        let (asked, mut reports) = (self.limits.checked(request.from_ms, request.until_ms)?, Vec::new());
        for (side, back_ms) in [Some(0), request.compare_ms].into_iter().flatten().enumerate() {
            let range =
                asked.and_then(|range| self.limits.moved_back(range, request.offset_ms.saturating_add(back_ms)));
            let unit = reports.first().map(|first: &CostReport| &*first.unit);
            let (mut report, parts, seconds) = self.cost_parts(&request, range, unit).await?;
            report.total = parts.iter().fold(0.0, |sum, part| sum + part.amount / seconds);
            table = self.add_parts(table, parts, side, seconds).await?;
            reports.push(report);
        }
        let mut report = CostReport { earlier_total: reports.get(1).map(|it| it.total), ..reports.swap_remove(0) };
        blocking(move || {
            let row = |((name, library), (kind, [cost, earlier])): (RowKey, (_, [RowCost; 2]))| CostRow {
                name,
                library,
                kind,
                cost,
                earlier: request.compare_ms.map(|_| earlier),
            };
            report.rows = table.rows.into_iter().map(row).collect();
            let rank = |row: &CostRow| if request.sorts_by_total { row.cost.total } else { row.cost.own };
            report.rows.sort_unstable_by(|a, b| {
                let by_cost = rank(b).total_cmp(&rank(a)).then(b.cost.total.total_cmp(&a.cost.total));
                by_cost.then_with(|| (&a.name, &a.library).cmp(&(&b.name, &b.library)))
            });
            report.matched = report.rows.len();
            report.rows.truncate(request.limit);
            report
        })
        .await
    }

    /// Returns a report without costs, the parts of the selection, and the seconds that have data.
    async fn cost_parts(
        &self,
        request: &CostsRequest,
        range: Option<TimeRange>,
        unit: Option<&str>,
    ) -> Result<(CostReport, Vec<Part>, f64), Fault> {
        let wider = range.and_then(|range| {
            self.limits.readable(range.from_nanos / 1_000_000 - MAX_PROFILE_MS, range.to_nanos / 1_000_000)
        });
        let (report, types) = self.types_to_add(request, wider, unit).await?;
        let Some((range, wider)) = range.zip(wider) else { return Ok((report, Vec::new(), 0.0)) };
        let group_by: Vec<String> = [SERVICE_NAME].into_iter().chain(request.rows.label()).map(str::to_owned).collect();
        let options = QuantityOptions { group_by: group_by.clone(), ..QuantityOptions::default() };
        let select = |profile_type| CheckedSelect::new(profile_type, request.selector.clone());
        let query = |it| Query::Quantities(quantity_query(&select(it), range, Some(range), options.clone()));
        let queries: Vec<Query> = types.keys().cloned().map(query).collect();
        let (mut sums, mut parts, mut summaries) = (self.read_all(&queries), Vec::new(), Vec::new());
        for (profile_type, services) in types {
            let (scale, _) = cost_unit(Gauge::of_type(&profile_type));
            let quantities = finished(sums.next().await?).await?;
            summaries.push(quantities.total.summary);
            for group in quantities.groups {
                let value = |name: &String| group.labels.iter().find(|it| it.0 == *name).map(|it| it.1.clone());
                let values: Vec<String> = group_by.iter().map(|name| value(name).unwrap_or_default()).collect();
                let starts = if group.summary.profiles > 0 { range } else { wider };
                let mut query = select(profile_type.clone()).over(without_end(starts));
                query.select.selector.matchers.extend(group_by.iter().zip(&values).map(|(a, b)| Matcher::equal(a, b)));
                let amount = group.summary.mean * group.summary.covered_seconds * scale;
                if services.contains(&values[0]) && amount > 0.0 {
                    parts.push(Part {
                        service: values[0].clone(),
                        value: values[values.len() - 1].clone(),
                        query,
                        amount,
                    });
                }
            }
        }
        Ok((report, parts, covered_seconds(summaries)))
    }

    async fn add_parts(&self, mut table: Table, parts: Vec<Part>, side: usize, seconds: f64) -> Result<Table, Fault> {
        if !table.choice.needs_frames() {
            for Part { value, amount, .. } in parts {
                table.add((value, None), None, side, RowCost { own: amount / seconds, total: amount / seconds })?;
            }
            return Ok(table);
        }
        if parts.len() > MAX_MERGES {
            let count = parts.len();
            return Err(Fault::invalid(format!(
                "the selection has {count} services or label values, and the stacks of at most {MAX_MERGES} are read: select fewer"
            )));
        }
        let queries: Vec<Query> = parts.iter().map(|part| Query::Profile(part.query.clone())).collect();
        let mut profiles = self.read_all(&queries);
        for part in parts {
            let profile = profiles.next().await?.profile()?.value;
            table = blocking(move || table.add_profile(&profile, &part, side, seconds).map(|()| table)).await??;
        }
        Ok(table)
    }
}

/// Returns the time in which any profile type has data. A type is assumed to have none in the gaps of an earlier one.
fn covered_seconds(mut summaries: Vec<Summary>) -> f64 {
    summaries.retain(|summary| summary.covered_seconds > 0.0);
    summaries.sort_by_key(|summary| summary.first_ms);
    let (mut seconds, mut until_ms) = (0.0_f64, i64::MIN);
    for Summary { first_ms, last_ms, covered_seconds, .. } in summaries {
        let later = (last_ms - first_ms.max(until_ms)).max(0) as f64 / (last_ms - first_ms).max(1) as f64;
        (seconds, until_ms) = (covered_seconds.max(seconds + later * covered_seconds), until_ms.max(last_ms));
    }
    seconds
}

impl RowChoice {
    fn label(&self) -> Option<&str> {
        Some(&*self.by).filter(|by| !["function", "library", "service", SERVICE_NAME].contains(by))
    }

    fn needs_frames(&self) -> bool {
        matches!(&*self.by, "function" | "library") || self.function.is_some() || self.library.is_some()
    }
}

impl Table {
    fn add_profile(&mut self, profile: &ProfileMerge, part: &Part, side: usize, seconds: f64) -> Result<(), Fault> {
        let (RowChoice { by, function, library }, mut kinds) = (&self.choice, HashMap::default());
        let costs = profile.cost_by(|frame: Frame<'_>| {
            let origin = frame.origin(OwnCode { prefixes: &self.own_code, service: &part.service });
            let is_function = function.as_ref().is_none_or(|it| names_of(frame.name).iter().any(|name| name == it));
            if !is_function || library.as_ref().is_some_and(|library| *library != origin.library) {
                return None;
            }
            let key = match &**by {
                "function" => (function_of(frame.name).into_owned(), Some(origin.library)),
                "library" => (origin.library, None),
                _ => return Some((part.value.clone(), None)),
            };
            kinds.entry(key.clone()).or_insert(origin.kind);
            Some(key)
        });
        let scale = part.amount / seconds / profile.total() as f64;
        for (key, cost) in costs {
            let kind = kinds.get(&key).copied();
            self.add(
                key,
                kind,
                side,
                RowCost { own: cost.self_value as f64 * scale, total: cost.total as f64 * scale },
            )?;
        }
        Ok(())
    }

    fn add(
        &mut self,
        key: (String, Option<String>),
        kind: Option<CodeKind>,
        side: usize,
        cost: RowCost,
    ) -> Result<(), Fault> {
        if !self.rows.contains_key(&key) {
            let bytes = ROW_BYTES + key.0.len() + key.1.as_ref().map_or(0, String::len);
            self.free_bytes = self.free_bytes.checked_sub(bytes).ok_or_else(|| {
                Fault::invalid(
                    "the rows do not fit into querier.max_query_bytes: select fewer services, or use by=library",
                )
            })?;
        }
        let sum = &mut self.rows.entry(key).or_insert((kind, Default::default())).1[side];
        *sum = RowCost { own: sum.own + cost.own, total: sum.total + cost.total };
        Ok(())
    }
}
