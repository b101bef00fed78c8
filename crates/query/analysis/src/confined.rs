//! Finds the endpoint and the instances to which the growth of a function is confined.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{Side, Sides};
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, Summary};
use flamestore_model::{Fault, FrameFilter, Kind, LabelSet, Labels, TimeRange, TreeQuery, value_of};
use flamestore_report::spans::SPAN_NAME;

use crate::instances::splits_processes;
use crate::quantities::{finished, quantity_query, without_end};
use crate::select::CheckedSelect;
use crate::session::Session;

/// An endpoint is named if it has this part of the growth.
const MIN_ENDPOINT_PART: f64 = 0.9;
/// An instance has the growth if it has this part of the largest one.
const MIN_INSTANCE_PART: f64 = 0.25;
/// More instances than this are not named.
const MAX_NAMED: usize = 8;

/// A function that has grown between two selections.
pub(crate) struct Grown<'a> {
    pub(crate) function: &'a str,
    pub(crate) wanted: Sides<&'a CheckedSelect>,
    pub(crate) ranges: Sides<TimeRange>,
    /// The part of its later value that it would have without the growth.
    pub(crate) old_part: f64,
    pub(crate) has_endpoints: bool,
    /// `None` if no instances are to be named.
    pub(crate) instance_label: Option<&'a str>,
    /// The quantities of each side by that label, if they were read already.
    pub(crate) instances: Sides<Option<&'a Quantities>>,
}

#[derive(Default)]
pub(crate) struct Confined {
    pub(crate) endpoint: Option<String>,
    pub(crate) instances: Vec<String>,
}

/// A function on one side.
struct Function {
    by_endpoint: BTreeMap<String, f64>,
    by_instance: BTreeMap<String, f64>,
}

/// A function in an instance, or in all.
#[derive(Clone, Copy)]
struct InstanceCost {
    per_instance: f64,
    profiled_seconds: f64,
}

impl Session {
    /// Reads the function once on each side. Finds nothing if a limit forbids that.
    pub(crate) async fn confine(&self, grown: &Grown<'_>) -> Result<Confined, Fault> {
        if !grown.has_endpoints && grown.instance_label.is_none() {
            return Ok(Confined::default());
        }
        let read = async {
            let (before, after, instances_before, instances_after) = futures::try_join!(
                self.function(grown, Side::Left),
                self.function(grown, Side::Right),
                self.unread_instances(grown, Side::Left),
                self.unread_instances(grown, Side::Right),
            )?;
            let function = Sides { before, after };
            let all = grown
                .instances
                .before
                .or(instances_before.as_ref())
                .zip(grown.instances.after.or(instances_after.as_ref()));
            let instances = all.map(|(before, after)| instances(&function, Sides { before, after }, grown.old_part));
            Ok::<_, Fault>(Confined {
                endpoint: endpoint(&function, grown.old_part),
                instances: instances.unwrap_or_default(),
            })
        };
        unless_refused("labels of a function", Box::pin(read).await)
    }

    async fn function(&self, grown: &Grown<'_>, side: Side) -> Result<Function, Fault> {
        let mut query = grown.wanted[side].over(without_end(grown.ranges[side]));
        let mut patterns = query.stacks.frames.patterns().clone();
        patterns.include.push(grown.function.to_owned());
        query.stacks.frames = FrameFilter::new(patterns)?;
        let group_by = BTreeSet::from_iter([SPAN_NAME].into_iter().chain(grown.instance_label).map(str::to_owned));
        let query = Query::Points(TreeQuery { group_by: Some(Vec::from_iter(group_by)), joins_points: true, ..query });
        let sums = self.fold(query, BTreeMap::<Labels, f64>::new(), |sums, part| {
            for series in part.points()?.value {
                *sums.entry(series.labels).or_default() += series.points.iter().map(|it| it.total as f64).sum::<f64>();
            }
            Ok(())
        });
        let sums = sums.await?;
        let by = |label: &str| {
            let mut by_value = BTreeMap::<String, f64>::new();
            for (labels, sum) in &sums {
                *by_value.entry(labels.get(label).unwrap_or_default().to_owned()).or_default() += sum;
            }
            by_value
        };
        Ok(Function { by_endpoint: by(SPAN_NAME), by_instance: grown.instance_label.map(by).unwrap_or_default() })
    }

    async fn unread_instances(&self, grown: &Grown<'_>, side: Side) -> Result<Option<Quantities>, Fault> {
        let (Some(label), None) = (grown.instance_label, grown.instances[side]) else { return Ok(None) };
        let range = grown.ranges[side];
        let options = QuantityOptions { group_by: vec![label.to_owned()], ..QuantityOptions::default() };
        let query = quantity_query(grown.wanted[side], range, Some(range), options);
        finished(self.read(Query::Quantities(query)).await?).await.map(Some)
    }
}

impl Function {
    fn total(&self) -> f64 {
        self.by_endpoint.values().sum()
    }

    fn share_of(&self, endpoint: &str) -> f64 {
        self.by_endpoint.get(endpoint).map_or(0.0, |sum| sum / self.total().max(1.0))
    }

    /// Returns its cost in the mean of the instances, and in each by its name.
    fn costs<'a>(&self, all: &'a Quantities) -> (InstanceCost, Vec<(&'a str, InstanceCost)>) {
        let cost = |whole: &Summary, sum: f64| InstanceCost {
            per_instance: whole.per_instance * sum / whole.sum.max(1.0),
            profiled_seconds: whole.profiled_seconds,
        };
        let of_groups = all.groups.iter().map(|group| {
            let name = group.labels.first().map_or("", |(_, value)| value);
            (name, cost(&group.summary, self.by_instance.get(name).copied().unwrap_or(0.0)))
        });
        (cost(&all.total.summary, self.total()), of_groups.collect())
    }
}

fn endpoint(Sides { before, after }: &Sides<Function>, old_part: f64) -> Option<String> {
    let has_growth = |name: &&String| {
        let part = (after.share_of(name) - before.share_of(name) * old_part) / (1.0 - old_part);
        // A part far above the whole comes from another mix of requests.
        (MIN_ENDPOINT_PART..1.0 / MIN_ENDPOINT_PART).contains(&part)
    };
    let largest = after
        .by_endpoint
        .keys()
        .filter(has_growth)
        .max_by(|a, b| after.by_endpoint[*a].total_cmp(&after.by_endpoint[*b]));
    largest.filter(|name| !name.is_empty()).cloned()
}

/// Returns none unless the function has doubled in an instance, and most others lack its growth.
fn instances(function: &Sides<Function>, all: Sides<&Quantities>, old_part: f64) -> Vec<String> {
    if splits_processes(all.after) {
        return Vec::new();
    }
    let (mean, mut each) = function.after.costs(all.after);
    let old_mean = old_part * mean.per_instance;
    // One instance, such as a leader, may always have had more than the others. A deploy gives it another name.
    let old = old_mean * peak_to_mean(&function.before, all.before);
    let rise = |cost: &InstanceCost| cost.per_instance - old;
    let largest = each.iter().map(|(_, cost)| rise(cost)).fold(0.0, f64::max);
    let max_named = MAX_NAMED.min(each.len() / 2);
    each.retain(|(_, cost)| rise(cost) >= MIN_INSTANCE_PART * largest);
    let growth_of_risen: f64 = each.iter().map(|(_, cost)| rise(cost) * cost.profiled_seconds).sum();
    let growth = (mean.per_instance - old_mean) * mean.profiled_seconds;
    if largest <= old || each.len() > max_named || growth_of_risen < (1.0 - MIN_INSTANCE_PART) * growth {
        return Vec::new();
    }
    let amount = |cost: &InstanceCost| cost.per_instance * cost.profiled_seconds;
    each.sort_by(|a, b| amount(&b.1).total_cmp(&amount(&a.1)).then(a.0.cmp(b.0)));
    each.into_iter().filter(|(name, _)| !name.is_empty()).map(|(name, _)| name.to_owned()).collect()
}

/// A verdict stands without a detail whose read exceeds a limit. Other faults may be temporary, so they fail the request.
pub(crate) fn unless_refused<T: Default>(detail: &str, result: Result<T, Fault>) -> Result<T, Fault> {
    result.or_else(|fault| {
        if fault.kind != Kind::Invalid {
            return Err(fault);
        }
        tracing::warn!(%fault, "cannot read the {detail} for a verdict");
        Ok(T::default())
    })
}

/// Returns the ratio of the largest instance to the mean of all.
fn peak_to_mean(function: &Function, all: &Quantities) -> f64 {
    let (InstanceCost { per_instance: mean, .. }, each) = function.costs(all);
    let peak = each.iter().map(|(_, cost)| cost.per_instance).fold(mean, f64::max);
    if mean > 0.0 { peak / mean } else { 1.0 }
}

pub(crate) fn has_endpoints(series: &[LabelSet]) -> bool {
    series.iter().any(|labels| value_of(labels, SPAN_NAME).is_some())
}
