//! Rates and levels: as time series, as summaries, and as weights of flame graphs.

use flamestore_contract::{Answer, Merger, QuantityQuery, QuantitySteps, Query, QueryResult};
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantitySeries, Summary, TreePlan};
use flamestore_flamegraph::{ProfileMerge, Tree, TreeLabels};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, TimeRange, TreeQuery};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::known_time::DataTimes;
use crate::limits::QueryLimits;
use crate::origins::TreeDetails;
use crate::select::CheckedSelect;
use crate::session::Session;
use crate::stacktraces::shown;
use crate::summaries::LONG_RANGE_NANOS;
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

pub(crate) async fn finished(answer: Answer<QueryResult>) -> Result<Quantities, Fault> {
    let sum = answer.quantities()?.value;
    blocking(move || sum.finish()).await
}

impl Session {
    /// Handles `SelectQuantities`.
    pub(crate) async fn quantities(&self, request: QuantitiesRequest) -> Result<Quantities, Fault> {
        let end_ms = request.end_ms;
        let wanted = request.wanted.clone();
        let query = request.query(&self.limits)?;
        let window = query.steps.window;
        let step_ms = query.steps.options.step_ms.unwrap_or(0);
        let quantities = finished(self.read(Query::Quantities(query)).await?).await?;
        let mut quantities = self.as_far_as_known(quantities, window, step_ms, end_ms).await?;
        self.mark_nearly_idle(&wanted, &mut quantities).await;
        Ok(quantities)
    }

    /// Limits the means and the points to the part of the window whose profiles can have arrived.
    async fn as_far_as_known(
        &self,
        mut quantities: Quantities,
        window: TimeRange,
        step_ms: i64,
        end_ms: i64,
    ) -> Result<Quantities, Fault> {
        if let Some(data) = DataTimes::of(&quantities) {
            quantities.set_range_seconds(self.known_seconds(window, data).await?);
            quantities.drop_unfinished_points(step_ms, data.complete_until_ms(self.limits.now_ms));
            quantities.drop_false_spikes(step_ms, end_ms, self.limits.now_ms);
        }
        Ok(quantities)
    }

    pub(crate) async fn weighted_tree(&self, request: WeightedTreeRequest) -> Result<WeightedTree, Fault> {
        let WeightedTreeRequest { wanted, mut range } = request;
        if let Some(range) = &mut range {
            let read = Box::pin(self.overlapping_range(&wanted.over(without_end(*range)).select)).await?;
            if read != without_end(*range) {
                *range = TimeRange { to_nanos: read.to_nanos.saturating_add(1), ..read };
            }
        }
        let WeightedTree { tree, mut quantity } = self.weighted_merge(&wanted, range, TreeDetails::FILES, None).await?;
        self.mark_nearly_idle_total(&wanted, &mut quantity.summary).await;
        blocking(move || WeightedTree { tree: shown(tree, Some(&TreeLabels::default())), quantity }).await
    }

    /// The tree has the stored names, with their origins if these are asked for. `groups` come from the rows that give the weights.
    pub(crate) async fn weighted_merge(
        &self,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
        details: TreeDetails,
        groups: Option<QuantityOptions>,
    ) -> Result<WeightedTree, Fault> {
        let WeightedMerge { stacks, quantity } = self.weighted(wanted, range, details, groups, Query::Tree).await?;
        Ok(WeightedTree { tree: stacks.tree()?.value, quantity })
    }

    /// Like a weighted tree, with the locations that a pprof needs.
    pub async fn weighted_profile(
        &self,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
    ) -> Result<(ProfileMerge, TreeQuantity), Fault> {
        let merged = self.weighted(wanted, range, TreeDetails::default(), None, Query::Profile).await?;
        Ok((merged.stacks.profile()?.value, merged.quantity))
    }

    /// `query_of` is [`Query::Tree`] or [`Query::Profile`].
    pub(crate) async fn weighted(
        &self,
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
                return match Box::pin(self.weights_from_summaries(wanted, range)).await? {
                    Some(found) => Ok(found),
                    None => self.weights(wanted, range, QuantityOptions::default()).await,
                };
            };
            match self.weights(wanted, range, options).await {
                Err(fault) if fault.id == FaultId::MergeTooLarge => {
                    self.weights(wanted, range, QuantityOptions::default()).await
                }
                found => found,
            }
        };
        // Origins take about as long as the weights, and do not depend on them.
        let names = async {
            if details.origins {
                self.load_names(details.of(wanted.over(without_end(range)))).await;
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
        let mut results = self.read_all(&queries);
        let mut merger = Merger::new(self.max_bytes);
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
        self.note_truncation(merged.is_partial());
        let mut weighted = WeightedMerge::new(merged, kind, quantities.total.summary, plan.error);
        weighted.quantity.groups = quantities.groups;
        Ok(weighted)
    }

    /// Saves reading a row for each profile of a long range. Returns `None` if the profiles may need different weights.
    async fn weights_from_summaries(
        &self,
        wanted: &CheckedSelect,
        range: TimeRange,
    ) -> Result<Option<(TreePlan, Quantities)>, Fault> {
        let query = quantity_query(wanted, range, Some(range), QuantityOptions::default());
        let select = &query.points.select;
        let is_of_services = select.selector.matchers.iter().all(|matcher| matcher.name == SERVICE_NAME);
        let is_summarised = is_of_services && !query.points.reads_samples() && range.nanos() >= LONG_RANGE_NANOS;
        let has_all_profiles = range.from_nanos / 1_000_000 >= self.limits.profiles_from_ms();
        if !is_summarised || !has_all_profiles || QuantityKind::of(&wanted.profile_type) != QuantityKind::Rate {
            return Ok(None);
        }
        let quantities = finished(self.read(Query::Quantities(query)).await?).await?;
        let Some(plan) = TreePlan::without_weights(without_end(range), &quantities.total.summary) else {
            return Ok(None);
        };
        Ok(Some((plan, self.as_far_as_known(quantities, without_end(range), 0, range.to_nanos / 1_000_000).await?)))
    }

    async fn weights(
        &self,
        wanted: &CheckedSelect,
        range: TimeRange,
        options: QuantityOptions,
    ) -> Result<(TreePlan, Quantities), Fault> {
        check_steps(range, &options)?;
        let step_ms = options.step_ms.unwrap_or(0);
        let options = QuantityOptions { plans_by: Some(Vec::new()), ..options };
        let mut query = quantity_query(wanted, range, Some(range), options);
        query.steps.has_weights = true;
        let sum = self.read(Query::Quantities(query)).await?.quantities()?.value;
        let (plan, quantities) = blocking(move || (sum.tree_plan(), sum.finish())).await?;
        Ok((plan, self.as_far_as_known(quantities, without_end(range), step_ms, range.to_nanos / 1_000_000).await?))
    }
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
