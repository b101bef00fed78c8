//! Rates and levels: as time series, as summaries, and as weights of flame graphs.

use flamestore_contract::{Answer, Merger, QuantityQuery, QuantitySteps, Query, QueryResult};
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantitySeries, Summary, TreePlan};
use flamestore_flamegraph::{ProfileMerge, Tree, TreeLabels};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, TimeRange, TreeQuery};
use flamestore_plan::{LONG_RANGE_NANOS, QueryLimits, Session, TreeDetails, finished};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::known_time::{DataTimes, known_seconds};
use crate::nearly_idle::{mark_nearly_idle, mark_nearly_idle_total};
use crate::overlap::overlapping_range;
use crate::select::CheckedSelect;
use crate::stacktraces::shown;
use crate::values::total_of;

/// Maximum number of steps of a series.
pub const MAX_STEPS: i64 = 10_000;

/// A request for quantities, not validated yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct QuantitiesRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    /// Excluded.
    pub end_ms: i64,
    pub options: QuantityOptions,
}

/// Merged stacks in which each profile is weighted by the time that it stands for.
#[derive(Debug, Serialize, Deserialize)]
pub struct WeightedTree {
    /// Not truncated.
    pub tree: Tree,
    pub quantity: TreeQuantity,
}

/// A [`WeightedTree`], or the same for stacks of locations.
pub(crate) struct WeightedMerge {
    pub(crate) stacks: Answer<QueryResult>,
    pub(crate) quantity: TreeQuantity,
}

/// The meaning of the values of a [`WeightedTree`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TreeQuantity {
    pub kind: QuantityKind,
    pub summary: Summary,
    /// A value times this factor is a rate or a level.
    pub scale: f64,
    pub scale_per_instance: f64,
    /// The largest part of the total that may be attributed to wrong stacks.
    pub weight_error: f64,
    /// The groups that the request has asked for. There are none if they do not fit into memory.
    #[serde(default)]
    pub groups: Vec<QuantitySeries>,
}

/// Asks for the labelled stacks of a validated range, whose end is excluded. The tree is empty if `range` is `None`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct WeightedTreeRequest {
    pub wanted: CheckedSelect,
    pub range: Option<TimeRange>,
}

impl QuantitiesRequest {
    /// Validates the request.
    pub(crate) fn query(self, limits: &QueryLimits) -> Result<QuantityQuery, Fault> {
        let QuantitiesRequest { wanted, start_ms, end_ms, options } = self;
        let readable = limits.checked(start_ms, end_ms)?;
        // Steps and coverage refer to the requested range, also if the retention shortens it.
        let asked = TimeRange::from_millis(start_ms, end_ms);
        check_steps(asked, &options)?;
        Ok(quantity_query(&wanted, asked, readable, options))
    }
}

fn check_steps(range: TimeRange, options: &QuantityOptions) -> Result<(), Fault> {
    let last_ms = without_end(range).to_nanos.saturating_sub(range.from_nanos) / 1_000_000;
    if let Some(step_ms) = options.step_ms.filter(|step_ms| last_ms / step_ms.max(&1) >= MAX_STEPS) {
        let message = format!("step {step_ms} ms results in more than {MAX_STEPS} points: increase the step");
        return Err(Fault::invalid(message));
    }
    Ok(())
}

/// Asks for the quantities of `asked`, of which only `readable` is read. The ends of both are excluded.
pub(crate) fn quantity_query(
    wanted: &CheckedSelect,
    asked: TimeRange,
    readable: Option<TimeRange>,
    options: QuantityOptions,
) -> QuantityQuery {
    let range = without_end(asked);
    let window = without_end(readable.unwrap_or(asked));
    let mut query =
        QuantityQuery::new(wanted.over(window), QuantitySteps { range, window, options, has_weights: false });
    if readable.is_none() {
        query.points.select.range = TimeRange::EMPTY;
    }
    query
}

/// Handles `SelectQuantities`.
pub(crate) async fn answer_quantities(session: &Session, request: QuantitiesRequest) -> Result<Quantities, Fault> {
    let end_ms = request.end_ms;
    let wanted = request.wanted.clone();
    let query = request.query(&session.limits)?;
    let window = query.steps.window;
    let step_ms = query.steps.options.step_ms.unwrap_or(0);
    let quantities = finished(session.read(Query::Quantities(query)).await?).await?;
    let mut quantities = as_far_as_known(session, quantities, window, step_ms, end_ms).await?;
    mark_nearly_idle(session, &wanted, &mut quantities).await;
    Ok(quantities)
}

/// Limits the means and the points to the part of the window whose profiles can have arrived.
async fn as_far_as_known(
    session: &Session,
    mut quantities: Quantities,
    window: TimeRange,
    step_ms: i64,
    end_ms: i64,
) -> Result<Quantities, Fault> {
    if let Some(data) = DataTimes::of(&quantities) {
        quantities.set_range_seconds(known_seconds(session, window, data).await?);
        quantities.drop_unfinished_points(step_ms, data.complete_until_ms(session.limits.now_ms));
        quantities.drop_false_spikes(step_ms, end_ms, session.limits.now_ms);
    }
    Ok(quantities)
}

pub(crate) async fn weighted_tree(session: &Session, request: WeightedTreeRequest) -> Result<WeightedTree, Fault> {
    let WeightedTreeRequest { wanted, mut range } = request;
    if let Some(range) = &mut range {
        let read = Box::pin(overlapping_range(session, &wanted.over(without_end(*range)).select)).await?;
        if read != without_end(*range) {
            *range = TimeRange { to_nanos: read.to_nanos.saturating_add(1), ..read };
        }
    }
    let WeightedTree { tree, mut quantity } = weighted_merge(session, &wanted, range, TreeDetails::FILES, None).await?;
    mark_nearly_idle_total(session, &wanted, &mut quantity.summary).await;
    blocking(move || WeightedTree { tree: shown(tree, Some(&TreeLabels::default())), quantity }).await
}

/// The tree has the stored names, with their origins if these are asked for. `groups` come from the rows that give the weights.
pub(crate) async fn weighted_merge(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    details: TreeDetails,
    groups: Option<QuantityOptions>,
) -> Result<WeightedTree, Fault> {
    let WeightedMerge { stacks, quantity } =
        read_weighted(session, wanted, range, details, groups, Query::Tree).await?;
    Ok(WeightedTree { tree: stacks.tree()?.value, quantity })
}

/// Like a weighted tree, with the locations that a pprof needs.
pub async fn weighted_profile(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
) -> Result<(ProfileMerge, TreeQuantity), Fault> {
    let merged = read_weighted(session, wanted, range, TreeDetails::default(), None, Query::Profile).await?;
    Ok((merged.stacks.profile()?.value, merged.quantity))
}

/// `query_of` is [`Query::Tree`] or [`Query::Profile`].
pub(crate) async fn read_weighted(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    details: TreeDetails,
    groups: Option<QuantityOptions>,
    query_of: fn(TreeQuery) -> Query,
) -> Result<WeightedMerge, Fault> {
    let kind = QuantityKind::of(&wanted.profile_type);
    let Some(range) = range else {
        let nothing = Answer::whole(query_of(wanted.within(None)).empty_result());
        return Ok(WeightedMerge::new(nothing, kind, Summary::default(), 0.0));
    };
    let weights = async {
        let Some(options) = groups else {
            return match Box::pin(weights_from_summaries(session, wanted, range)).await? {
                Some(found) => Ok(found),
                None => read_weights(session, wanted, range, QuantityOptions::default()).await,
            };
        };
        match read_weights(session, wanted, range, options).await {
            Err(fault) if fault.id == FaultId::MergeTooLarge => {
                read_weights(session, wanted, range, QuantityOptions::default()).await
            }
            found => found,
        }
    };
    // Origins take about as long as the weights, and do not depend on them.
    let names = async {
        if details.origins {
            session.load_names(details.of(wanted.over(without_end(range)))).await;
        }
        Ok(())
    };
    let ((plan, quantities), ()) = futures::try_join!(Box::pin(weights), Box::pin(names))?;

    let mut queries = Vec::new();
    for part in &plan.parts {
        let mut query = details.of(wanted.over(part.range));
        query.select.selector.matchers.extend(part.matcher.clone());
        queries.push(query_of(query));
    }
    let mut results = session.read_all(&queries);
    let mut merger = Merger::new(session.max_bytes);
    for part in &plan.parts {
        let mut stacks = results.next().await?.value;
        match &mut stacks {
            QueryResult::Tree(tree) => plan.weigh(part, tree),
            QueryResult::Profile(profile) => plan.weigh_profile(part, profile),
            _ => return Err(Fault::internal("a merge has a result without stacks")),
        }
        merger = merger.add(stacks).await?;
    }
    let merged = merger.answer(&query_of(wanted.over(range)), Answer::whole(()));
    session.note_truncation(merged.is_partial());
    let mut weighted = WeightedMerge::new(merged, kind, quantities.total.summary, plan.error);
    weighted.quantity.groups = quantities.groups;
    Ok(weighted)
}

/// Saves reading a row for each profile of a long range. Returns `None` if the profiles may need different weights.
async fn weights_from_summaries(
    session: &Session,
    wanted: &CheckedSelect,
    range: TimeRange,
) -> Result<Option<(TreePlan, Quantities)>, Fault> {
    let query = quantity_query(wanted, range, Some(range), QuantityOptions::default());
    let select = &query.points.select;
    let is_of_services = select.selector.matchers.iter().all(|matcher| matcher.name == SERVICE_NAME);
    let is_summarised = is_of_services && !query.points.reads_samples() && range.nanos() >= LONG_RANGE_NANOS;
    let has_all_profiles = range.from_nanos / 1_000_000 >= session.limits.profiles_from_ms();
    if !is_summarised || !has_all_profiles || QuantityKind::of(&wanted.profile_type) != QuantityKind::Rate {
        return Ok(None);
    }
    let quantities = finished(session.read(Query::Quantities(query)).await?).await?;
    let Some(plan) = TreePlan::without_weights(without_end(range), &quantities.total.summary) else {
        return Ok(None);
    };
    Ok(Some((plan, as_far_as_known(session, quantities, without_end(range), 0, range.to_nanos / 1_000_000).await?)))
}

async fn read_weights(
    session: &Session,
    wanted: &CheckedSelect,
    range: TimeRange,
    options: QuantityOptions,
) -> Result<(TreePlan, Quantities), Fault> {
    check_steps(range, &options)?;
    let step_ms = options.step_ms.unwrap_or(0);
    let options = QuantityOptions { plans_by: Some(Vec::new()), ..options };
    let mut query = quantity_query(wanted, range, Some(range), options);
    query.steps.has_weights = true;
    let sum = session.read(Query::Quantities(query)).await?.quantities()?.value;
    let (plan, quantities) = blocking(move || (sum.tree_plan(), sum.finish())).await?;
    Ok((plan, as_far_as_known(session, quantities, without_end(range), step_ms, range.to_nanos / 1_000_000).await?))
}

impl WeightedMerge {
    fn new(stacks: Answer<QueryResult>, kind: QuantityKind, summary: Summary, weight_error: f64) -> Self {
        let total = total_of(&stacks.value);
        let scale_to = |value: f64| if total > 0 { value / total as f64 } else { 0.0 };
        let scale = scale_to(summary.mean);
        let scale_per_instance = scale_to(summary.per_instance);
        let quantity = TreeQuantity { kind, summary, scale, scale_per_instance, weight_error, groups: Vec::new() };
        WeightedMerge { stacks, quantity }
    }
}

/// Excludes the end of a range. A range of one instant becomes its millisecond.
pub fn without_end(range: TimeRange) -> TimeRange {
    TimeRange { to_nanos: range.to_nanos.saturating_sub(1).max(range.from_nanos.saturating_add(999_999)), ..range }
}
