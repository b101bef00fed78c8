//! Handles `/api/v1/costs`: the rates or levels of functions, libraries, services or label values, over many services.
//!
//! The cost of each service is its amount, divided by the known part of the range. Its frames share that by their amounts.
//! If the rows do not fit into memory, they are added up in several passes, and only the largest of each are kept.

mod batches;
mod cached;
mod estimate;
mod frames;
mod parts;
mod rows;
mod stored;
mod table;
mod waste;

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_flamegraph::quantity::read_range;
use flamestore_model::labels::names::{SERVICE_NAME, SPAN_NAME};
use flamestore_model::marks::Mark;
use flamestore_model::measure::MAX_MISPLACED_SHARE;
use flamestore_model::time::DAY_NANOS;
use flamestore_model::{Fault, QuantityKind, QueryText, Selector, TimeRange, TypeWanted};
use flamestore_plan::{Attempt, Interrupt, Planner, Session, execute};
use flamestore_report::costs::{CostReport, RowCost};
use flamestore_tasks::blocking;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};

use crate::advice::BY_WASTE;
use crate::types::stored_types;
use cached::cached_reports;
use frames::{Frames, add_frames, plan_frames};
use parts::{Part, Parts, cost_parts};
use rows::{ALL_BUCKETS, Rank, Side};
use table::Table;

/// Maximum number of parts of services by a label whose stacks are read for a range.
const MAX_MERGES: usize = 5_000;
/// It is also marked if the known time of one range is less than this share of the other one.
const MIN_SHORTER_SHARE: f64 = 0.9;
const WEEK_NANOS: i64 = 7 * DAY_NANOS;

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

    /// The order in which the answer chooses its rows. Tied functions are chosen by id, because their names are read later.
    fn chosen_first(&self, a: &Rank<'_>, b: &Rank<'_>) -> Ordering {
        let by_tie = || if self.rows.has_all_functions() { a.id.cmp(&b.id) } else { a.name.cmp(&b.name) };
        self.largest_first(a.cost, b.cost).then_with(by_tie)
    }
}

/// The costs of the services, before they are divided among rows.
struct Measured {
    /// It has no rows.
    report: CostReport,
    /// By range, and then by profile type.
    parts: Vec<Arc<Parts>>,
}

/// The data that has named the frames of some reports.
#[derive(Default)]
struct NameSources {
    has_samples: bool,
    /// The lookup tables of the sections of summaries.
    symbol_tables: BTreeSet<Arc<str>>,
}

/// Divides the measured costs among the rows of a request.
struct Dividing<'a> {
    session: &'a Session,
    request: Arc<CostsRequest>,
    measured: &'a Measured,
    sources: &'a mut NameSources,
}

#[async_trait]
impl Attempt for Dividing<'_> {
    type Output = CostReport;

    async fn run(&mut self, planner: &mut Planner<'_>) -> Result<CostReport, Interrupt> {
        let session = self.session;
        let mut frames = Vec::new();
        if self.request.rows.needs_frames() {
            for parts in &self.measured.parts {
                frames.push(Box::pin(plan_frames(session, &self.request, parts.clone(), planner)).await?);
            }
        }
        let mut report = add_rows(session, &self.request, self.measured, &frames).await?;
        report.estimated_share = estimated_share(&frames, Side::First, report.total);
        report.earlier_estimated_share =
            estimated_share(&frames, Side::Earlier, report.earlier_total.unwrap_or_default());
        let of_range = frames.iter().filter(|it| it.parts.side == Side::First);
        if of_range.map(|it| it.misplaced_cost).sum::<f64>() > MAX_MISPLACED_SHARE * report.total {
            report.marks.insert(Mark::ROUGH_DIVISION);
        }
        for of_type in &frames {
            of_type.add_sources(self.sources);
            if let Some(plan) = &of_type.plan {
                session.note(&session.limits.tenants[0], &plan.answer())?;
            }
        }
        Ok(report)
    }
}

pub(crate) async fn answer_costs(session: &Session, request: CostsRequest) -> Result<CostReport, Fault> {
    let [report] = cost_reports(session, [request]).await?;
    Ok(report)
}

/// Answers requests that differ only in their rows, and not in the label of these.
pub(crate) async fn cost_reports<const N: usize>(
    session: &Session,
    requests: [CostsRequest; N],
) -> Result<[CostReport; N], Fault> {
    let CostsRequest { from_ms, until_ms, offset_ms, compare_ms, .. } = requests[0];
    let asked = session.limits.checked(from_ms, until_ms)?;
    let moved = |back_ms| session.limits.moved_back(asked?, offset_ms.saturating_add(back_ms));
    let mut ranges = Vec::from_iter([0].into_iter().chain(compare_ms).map(moved));
    if let [Some(first), Some(earlier)] = &mut ranges[..]
        && (WEEK_NANOS..first.nanos()).contains(&earlier.nanos())
    {
        *earlier = from_whole_day(*earlier);
    }
    let mut reports = Box::pin(cached_reports(session, &requests, &ranges)).await?;

    let profiles_from_ms = session.limits.profiles_from_ms();
    let has_expired = ranges.iter().flatten().any(|range| range.from_nanos / 1_000_000 < profiles_from_ms);
    for report in &mut reports {
        report.profiles_from_ms = has_expired.then_some(profiles_from_ms);
        report.price = session.limits.prices.get(&report.unit).cloned();
    }
    reports.try_into().map_err(|_| Fault::internal("a request for costs has no report"))
}

/// `ranges` has the first range, and the earlier one if it is asked for. One that is too old is `None`.
async fn compute_reports(
    session: &Session,
    requests: &[CostsRequest],
    ranges: &[Option<TimeRange>],
) -> Result<(Vec<CostReport>, NameSources), Fault> {
    let request = &requests[0];
    let stored = try_join_all(ranges.iter().map(|range| stored_types(session, &request.selector, *range))).await?;
    let unit = request.unit_among(&stored[0])?;
    let mut reads = Vec::new();
    for ((range, stored), side) in ranges.iter().zip(&stored).zip([Side::First, Side::Earlier]) {
        reads.push(Box::pin(cost_parts(session, request, side, *range, stored, unit)));
    }
    let mut sides = try_join_all(reads).await?.into_iter();
    let (mut report, mut parts) = sides.next().unwrap_or_default();
    if let Some((earlier, more)) = sides.next() {
        report.earlier_total = Some(earlier.total);
        report.marks |= earlier.marks;
        let shorter = earlier.seconds.min(report.seconds);
        if shorter > 0.0 && shorter < MIN_SHORTER_SHARE * earlier.seconds.max(report.seconds) {
            report.marks.insert(Mark::UNEQUAL_TIMES);
        }
        parts.extend(more);
    }
    let measured = Measured { report, parts: parts.into_iter().map(Arc::new).collect() };
    let mut sources = NameSources::default();
    let mut reports = Vec::new();
    for request in requests {
        check_merges(&request.rows, &measured.parts)?;
        let request = Arc::new(request.clone());
        let dividing = Dividing { session, request, measured: &measured, sources: &mut sources };
        reports.push(execute(session, dividing).await?);
    }
    Ok((reports, sources))
}

/// Runs as many passes as the memory requires.
async fn add_rows(
    session: &Session,
    request: &Arc<CostsRequest>,
    measured: &Measured,
    frames: &[Frames],
) -> Result<CostReport, Interrupt> {
    let mut report = measured.report.clone();
    let kind = measured.parts.last().map_or(QuantityKind::Rate, |it| QuantityKind::of(&it.wanted.profile_type));
    let mut largest = Vec::new();
    let mut buckets = ALL_BUCKETS;
    let mut earlier_rows = 0;
    while !buckets.is_empty() {
        let mut table = Table::new(request.clone(), session.limits.own_code.clone(), session.max_bytes, buckets);
        if request.rows.needs_frames() {
            table = Box::pin(add_frames(session, table, frames)).await?;
        } else {
            table.add_whole(&measured.parts)?;
        }
        buckets = table.rows.next_buckets();
        report.matched += table.rows.count();
        earlier_rows += table.rows.count_of_earlier();
        largest.extend(blocking(move || table.into_rows(kind)).await?);
        largest.sort_unstable_by(|a, b| request.chosen_first(&a.rank(), &b.rank()));
        largest.truncate(request.limit);
    }
    if report.matched < request.limit {
        report.matched += earlier_rows;
    }
    largest
        .sort_unstable_by(|a, b| request.largest_first(a.row.cost, b.row.cost).then(a.rank().name.cmp(&b.rank().name)));
    report.rows = largest.into_iter().map(|chosen| chosen.row).collect();
    // An endpoint has pauses between its requests, but does not start or end.
    if request.rows.label().is_some_and(|label| label != SPAN_NAME) {
        parts::set_running_times(&mut report, &measured.parts);
    }
    Ok(report)
}

/// Starts a range that the retention has cut at the first midnight that depends on no expired profile. Otherwise it would move
/// with the clock, need the samples of its first hour, and never be cached.
fn from_whole_day(range: TimeRange) -> TimeRange {
    let margin_nanos = range.from_nanos - read_range(range).from_nanos;
    let earliest_nanos = range.from_nanos + margin_nanos;
    TimeRange { from_nanos: earliest_nanos + (-earliest_nanos).rem_euclid(DAY_NANOS), ..range }
}

fn check_merges(choice: &RowChoice, parts: &[Arc<Parts>]) -> Result<(), Fault> {
    for types in parts.chunk_by(|a, b| a.side == b.side) {
        let count: usize = types.iter().map(|of_type| of_type.parts.len()).sum();
        if count > MAX_MERGES && choice.needs_frames() && choice.label().is_some() {
            return Err(Fault::invalid(format!(
                "the selection has {count} pairs of a service and a label value, and the stacks of at most {MAX_MERGES} are read: select fewer"
            )));
        }
    }
    Ok(())
}

fn estimated_share(frames: &[Frames], side: Side, total: f64) -> Option<f64> {
    let estimated: f64 = frames.iter().filter(|it| it.parts.side == side).map(|it| it.estimated_cost).sum();
    (estimated > 0.0).then_some(estimated / total)
}

impl RowChoice {
    fn label(&self) -> Option<&str> {
        Some(&*self.by).filter(|by| !["function", "library", "service", SERVICE_NAME, BY_WASTE].contains(by))
    }

    fn needs_frames(&self) -> bool {
        matches!(&*self.by, "function" | "library" | BY_WASTE) || self.function.is_some() || self.library.is_some()
    }
}
