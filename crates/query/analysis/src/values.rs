//! Decides what the values of Pyroscope's calls mean, and merges stacks accordingly.
//!
//! The sum of the snapshots of a gauge grows with the range, so clients get their mean. The sum of a rate lacks the estimates
//! and counts the profiles at the ends of the range whole or not at all, so Grafana gets the amount. Every merge for a client
//! passes [`client_merge`], and `series/means.rs` does the same for time series.

use flamestore_contract::{Answer, Query, QueryResult};
use flamestore_flamegraph::quantity::{QuantityOptions, Summary};
use flamestore_flamegraph::{ProfileMerge, Tree};
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::measure::MAX_MISPLACED_SHARE;
use flamestore_model::{Fault, Select, TimeRange, TreeQuery};
use flamestore_plan::{Session, TreeDetails, finished};
use flamestore_tasks::blocking;

use crate::overlap::overlapping_range;
use crate::quantities::{TreeQuantity, WeightedMerge, quantity_query, read_weighted};
use crate::select::CheckedSelect;
use crate::stacktraces::read_merge;

/// An amount is a sum of floating-point numbers. Within this share of the total of its stacks, they are equal.
const ROUNDING_ERROR: f64 = 1e-9;

/// Merged stacks, before their values are rounded to those of the answer.
pub(crate) struct Merged {
    pub(crate) stacks: Answer<QueryResult>,
    /// Turns the values into means or amounts. `None` if they need no change.
    pub(crate) factor: Option<f64>,
    /// The caveats of a mean or an amount.
    pub(crate) marks: Marks,
}

impl Merged {
    pub(crate) async fn into_tree(self) -> Result<Tree, Fault> {
        scaled(self.stacks.tree()?.value, self.factor, Tree::scale).await
    }

    pub(crate) async fn into_profile(self) -> Result<ProfileMerge, Fault> {
        scaled(self.stacks.profile()?.value, self.factor, ProfileMerge::scale).await
    }
}

async fn scaled<T: Send + 'static>(mut stacks: T, factor: Option<f64>, scale: fn(&mut T, f64)) -> Result<T, Fault> {
    let Some(factor) = factor else { return Ok(stacks) };
    blocking(move || {
        scale(&mut stacks, factor);
        stacks
    })
    .await
}

/// Merges stacks by the rules of the client. `kind` is [`Query::Tree`] or [`Query::Profile`].
pub(crate) async fn client_merge(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    details: TreeDetails,
    kind: fn(TreeQuery) -> Query,
) -> Result<Merged, Fault> {
    if session.limits.values.averages(&wanted.profile_type) {
        return Box::pin(mean_merge(session, wanted, range, details, kind)).await;
    }
    if session.limits.values.weights_rates && !wanted.profile_type.is_gauge() && !wanted.has_ids() {
        return Box::pin(amount_merge(session, wanted, range, details, kind)).await;
    }
    let stacks = read_merge(session, details.of(wanted.within(range)), kind).await?;
    Ok(Merged { stacks, factor: None, marks: Marks::default() })
}

async fn amount_merge(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    details: TreeDetails,
    kind: fn(TreeQuery) -> Query,
) -> Result<Merged, Fault> {
    let WeightedMerge { stacks, quantity } = read_weighted(session, wanted, range, details, None, kind).await?;
    let Summary { amount, profiles, .. } = quantity.summary;
    let mut marks = marks_of(&quantity);
    if profiles == 0 {
        // The range lies within profiles, as that of a trace does.
        marks.insert(Mark::ROUGH_DIVISION);
    }
    let total = total_of(&stacks.value) as f64;
    let factor = (total > 0.0 && (amount / total - 1.0).abs() > ROUNDING_ERROR).then(|| amount / total);
    Ok(Merged { stacks, factor, marks })
}

/// Takes the mean over time. Ids select single snapshots, and a range can have the time of a snapshot but nothing of the
/// interval for which it holds. These get the mean of their snapshots.
pub(crate) async fn mean_merge(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    details: TreeDetails,
    kind: fn(TreeQuery) -> Query,
) -> Result<Merged, Fault> {
    if !wanted.has_ids() {
        let WeightedMerge { stacks, quantity } = read_weighted(session, wanted, range, details, None, kind).await?;
        if quantity.summary.covered_seconds > 0.0 {
            return Ok(Merged { stacks, factor: Some(quantity.scale), marks: marks_of(&quantity) });
        }
    }
    let query = wanted.within(range);
    let select = Select { range: overlapping_range(session, &query.select).await?, ..query.select.clone() };
    let stacks = session.read(kind(details.of(TreeQuery { select: select.clone(), ..query }))).await?;
    let snapshots = if total_of(&stacks.value) == 0 { 1 } else { most_snapshots(session, select).await? };
    Ok(Merged { stacks, factor: Some(1.0 / snapshots as f64), marks: Marks::default() })
}

/// Returns the factor that turns the plain `sum` of a gauge into its mean, for answers that cannot weight its snapshots.
pub(crate) async fn mean_factor(
    session: &Session,
    wanted: &CheckedSelect,
    range: TimeRange,
    sum: i64,
) -> Result<f64, Fault> {
    if !wanted.has_ids() {
        let query = quantity_query(wanted, range, Some(range), QuantityOptions::default());
        let summary = finished(session.read(Query::Quantities(query)).await?).await?.total.summary;
        if summary.covered_seconds > 0.0 {
            return Ok(summary.mean / sum.max(1) as f64);
        }
    }
    Ok(1.0 / most_snapshots(session, wanted.over(range).select).await? as f64)
}

/// Returns the largest number of selected snapshots in one series, and at least 1. Those of different processes add up.
async fn most_snapshots(session: &Session, select: Select) -> Result<usize, Fault> {
    let series = session.read(Query::Points(TreeQuery::whole(select))).await?.points()?.value;
    Ok(series.iter().map(|series| series.points.len()).fold(1, usize::max))
}

fn marks_of(quantity: &TreeQuantity) -> Marks {
    let mut marks = quantity.summary.marks;
    marks.set(Mark::ROUGH_DIVISION, quantity.weight_error > MAX_MISPLACED_SHARE);
    marks
}

/// Returns the total of merged stacks.
pub(crate) fn total_of(stacks: &QueryResult) -> i64 {
    match stacks {
        QueryResult::Tree(tree) => tree.total(),
        QueryResult::Profile(profile) => profile.total(),
        _ => 0,
    }
}
