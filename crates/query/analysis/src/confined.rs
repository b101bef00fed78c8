//! Finds the endpoint and the instances to which the growth of a function is confined.

use flamestore_compare::{Side, Sides};
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantitySeries};
use flamestore_model::{Fault, FrameFilter, Kind, LabelSet, TimeRange, value_of};
use flamestore_report::spans::SPAN_NAME;

use crate::instances::splits_processes;
use crate::quantities::{finished, quantity_query};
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
}

impl Grown<'_> {
    fn query(&self, side: Side, label: &str) -> Result<Query, Fault> {
        let mut wanted = self.wanted[side].clone();
        let mut patterns = wanted.stacks.frames.patterns().clone();
        patterns.include.push(self.function.to_owned());
        wanted.stacks.frames = FrameFilter::new(patterns)?;
        let range = self.ranges[side];
        let options = QuantityOptions { group_by: vec![label.to_owned()], ..QuantityOptions::default() };
        Ok(Query::Quantities(quantity_query(&wanted, range, Some(range), options)))
    }
}

impl Session {
    pub(crate) async fn endpoint_of(&self, grown: &Grown<'_>) -> Result<Option<String>, Fault> {
        let Some(Sides { before, after }) = self.function_by(SPAN_NAME, grown).await? else { return Ok(None) };
        let has_growth = |group: &&QuantitySeries| {
            let old_share =
                before.groups.iter().find(|old| old.labels == group.labels).map_or(0.0, |old| old.summary.share);
            let part = (group.summary.share - old_share * grown.old_part) / (1.0 - grown.old_part);
            // A part far above the whole comes from another mix of requests.
            (MIN_ENDPOINT_PART..1.0 / MIN_ENDPOINT_PART).contains(&part)
        };
        Ok(after.groups.iter().find(has_growth).and_then(name))
    }

    /// Returns none unless the function has doubled in an instance, and most others lack its growth.
    pub(crate) async fn instances_of(&self, grown: &Grown<'_>, label: &str) -> Result<Vec<String>, Fault> {
        let Some(Sides { before, after }) = self.function_by(label, grown).await? else { return Ok(Vec::new()) };
        if splits_processes(&after) {
            return Ok(Vec::new());
        }
        let old_mean = grown.old_part * after.total.summary.per_instance;
        // One instance, such as a leader, may always have had more than the others. A deploy gives it another name.
        let old = old_mean * peak_to_mean(&before);
        let rise = |group: &QuantitySeries| group.summary.per_instance - old;
        let largest = after.groups.iter().map(rise).fold(0.0, f64::max);
        let risen = || after.groups.iter().filter(|group| rise(group) >= MIN_INSTANCE_PART * largest);
        let growth_of_risen: f64 = risen().map(|group| rise(group) * group.summary.profiled_seconds).sum();
        let growth = (after.total.summary.per_instance - old_mean) * after.total.summary.profiled_seconds;
        let is_confined = largest > old
            && risen().count() <= MAX_NAMED.min(after.groups.len() / 2)
            && growth_of_risen >= (1.0 - MIN_INSTANCE_PART) * growth;
        Ok(if is_confined { risen().filter_map(name).collect() } else { Vec::new() })
    }

    /// Divides the stacks of a function by a label. Returns none if a limit forbids that.
    async fn function_by(&self, label: &str, grown: &Grown<'_>) -> Result<Option<Sides<Quantities>>, Fault> {
        let read = async {
            let queries = [grown.query(Side::Left, label)?, grown.query(Side::Right, label)?];
            let mut answers = self.read_all(&queries);
            let before = finished(answers.next().await?).await?;
            let after = finished(answers.next().await?).await?;
            Ok::<_, Fault>(Some(Sides { before, after }))
        };
        unless_refused("labels of a function", read.await)
    }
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
fn peak_to_mean(instances: &Quantities) -> f64 {
    let mean = instances.total.summary.per_instance;
    let peak = instances.groups.iter().map(|group| group.summary.per_instance).fold(mean, f64::max);
    if mean > 0.0 { peak / mean } else { 1.0 }
}

pub(crate) fn has_endpoints(series: &[LabelSet]) -> bool {
    series.iter().any(|labels| value_of(labels, SPAN_NAME).is_some())
}

fn name(group: &QuantitySeries) -> Option<String> {
    group.labels.first().map(|(_, value)| value.clone()).filter(|value| !value.is_empty())
}
