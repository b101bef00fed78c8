//! Rates and levels: as time series, as summaries, and as weights of flame graphs.

use flamestore_api::{Answer, Query, QueryResult};
use flamestore_flamegraph::Tree;
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantitySum, Summary, read_range};
use flamestore_model::{Fault, TimeRange, TreeQuery};
use flamestore_query::{Merger, blocking};

use crate::fan_out::Admitted;
use crate::frontend::{Analyzer, Caller};
use crate::range;
use crate::select::CheckedSelect;
use crate::steps::Steps;

/// Maximum number of steps of a series.
pub const MAX_STEPS: i64 = 10_000;
/// Shorter windows are not split, because most of their profiles are those around them.
const MIN_SPLIT_NANOS: i64 = 300_000_000_000;

/// A request for quantities, not validated yet.
#[derive(Debug, Clone)]
pub struct QuantitiesRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    /// Excluded.
    pub end_ms: i64,
    pub options: QuantityOptions,
}

/// Merged stacks in which each profile is weighted by the time that it stands for.
#[derive(Debug)]
pub struct WeightedTree {
    /// Not truncated.
    pub tree: Tree,
    pub quantity: TreeQuantity,
}

/// The meaning of the values of a [`WeightedTree`].
#[derive(Debug, Clone, Copy)]
pub struct TreeQuantity {
    pub kind: QuantityKind,
    pub summary: Summary,
    /// A value times this factor is a rate or a level.
    pub scale: f64,
    pub scale_per_instance: f64,
    /// The largest part of the total that may be attributed to wrong stacks.
    pub weight_error: f64,
}

impl Analyzer {
    /// Handles `SelectQuantities`.
    pub async fn select_quantities(&self, caller: &Caller, request: QuantitiesRequest) -> Result<Quantities, Fault> {
        let QuantitiesRequest { wanted, start_ms, end_ms, options } = request;
        let readable = range::checked(start_ms, end_ms, &self.limits(caller), self.now_ms())?;
        // Steps and coverage refer to the requested range, also if the retention shortens it.
        let asked = TimeRange::from_millis(start_ms, end_ms);
        let last_ms = without_end(asked).to_nanos.saturating_sub(asked.from_nanos) / 1_000_000;
        if let Some(step_ms) = options.step_ms.filter(|step_ms| last_ms / step_ms.max(&1) >= MAX_STEPS) {
            let message = format!("step {step_ms} ms results in more than {MAX_STEPS} points: increase the step");
            return Err(Fault::invalid(message));
        }
        // Other queries wait until this one needs no more memory.
        let querier = self.admit(caller).await?;
        self.quantities_in(&querier, &wanted, asked, readable, options).await
    }

    /// Returns the quantities of `asked`, of which only `readable` is read. The caller limits the number of steps.
    pub async fn quantities_in(
        &self,
        querier: &Admitted<'_>,
        wanted: &CheckedSelect,
        asked: TimeRange,
        readable: Option<TimeRange>,
        options: QuantityOptions,
    ) -> Result<Quantities, Fault> {
        let mut sum = self.quantity_sum(wanted, asked, options);
        if let Some(range) = readable {
            sum = integrate(querier, querier.caller, wanted, without_end(range), sum).await?;
        }
        blocking(move || sum.finish()).await
    }

    /// Returns an empty sum. The end of `asked` is excluded.
    pub fn quantity_sum(&self, wanted: &CheckedSelect, asked: TimeRange, options: QuantityOptions) -> QuantitySum {
        QuantitySum::new(QuantityKind::of(&wanted.profile_type), without_end(asked), options, self.max_query_bytes())
    }

    /// Merges the stacks of a validated range, whose end is excluded. The tree is empty if `range` is `None`.
    pub async fn weighted_tree(
        &self,
        caller: &Caller,
        wanted: &CheckedSelect,
        range: Option<TimeRange>,
    ) -> Result<WeightedTree, Fault> {
        let kind = QuantityKind::of(&wanted.profile_type);
        let Some(range) = range.map(without_end) else {
            return Ok(WeightedTree::new(Tree::default(), kind, Summary::default(), 0.0));
        };
        let querier = self.admit(caller).await?;
        let sum = QuantitySum::new(kind, range, QuantityOptions::default(), self.max_query_bytes()).with_weights();
        let sum = integrate(&querier, caller, wanted, range, sum).await?;
        let (plan, summary) = blocking(move || (sum.tree_plan(), sum.finish().total.summary)).await?;
        let mut merger = Merger::new(&Query::Tree(wanted.over(range)), self.max_query_bytes());
        for part in plan.parts {
            let mut query = wanted.over(part.range);
            query.select.selector.matchers.extend(part.matcher.clone());
            let mut tree = querier.read(Query::Tree(query)).await?.tree()?.value;
            let add = move || {
                part.weigh(&mut tree);
                merger.add(QueryResult::Tree(tree)).map(|()| merger)
            };
            merger = blocking(add).await??;
        }
        let tree = Answer::whole(merger.finish()).tree()?.value;
        Ok(WeightedTree::new(tree, kind, summary, plan.error))
    }

    fn max_query_bytes(&self) -> usize {
        self.context.config.querier.max_query_bytes
    }
}

impl WeightedTree {
    fn new(tree: Tree, kind: QuantityKind, summary: Summary, weight_error: f64) -> Self {
        let total = tree.total();
        let scale_to = |value: f64| if total > 0 { value / total as f64 } else { 0.0 };
        let (scale, scale_per_instance) = (scale_to(summary.mean), scale_to(summary.per_instance));
        WeightedTree { tree, quantity: TreeQuantity { kind, summary, scale, scale_per_instance, weight_error } }
    }
}

/// Adds the profiles of a range. If they need more memory than a query may use, the range is read in several windows.
/// Tenants are read one by one, because equal labels in two tenants are two instances.
async fn integrate(
    querier: &Admitted<'_>,
    caller: &Caller,
    wanted: &CheckedSelect,
    range: TimeRange,
    mut sum: QuantitySum,
) -> Result<QuantitySum, Fault> {
    for tenant in caller.tenants.chunks(1) {
        let mut windows = Steps::new(range);
        while let Some(window) = windows.next() {
            let query = Query::Points(TreeQuery { timed: true, ..wanted.over(read_range(window)) });
            let points = querier.read_tenants(tenant, query).await.and_then(Answer::points);
            match points.and_then(|points| sum.check(&points.value).map(|()| points.value)) {
                Ok(points) => sum = blocking(move || sum.add(window, &points).map(|()| sum)).await??,
                Err(fault) if window.to_nanos.saturating_sub(window.from_nanos) < MIN_SPLIT_NANOS => return Err(fault),
                Err(fault) => windows.split(window, fault)?,
            }
        }
    }
    Ok(sum)
}

/// Excludes the end of a range. A range of one instant becomes its millisecond.
pub fn without_end(range: TimeRange) -> TimeRange {
    TimeRange { to_nanos: range.to_nanos.saturating_sub(1).max(range.from_nanos.saturating_add(999_999)), ..range }
}
