//! Finds the endpoint and the instances to which the growth of a function is confined.

use flamestore_compare::{Side, Sides};
use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantitySeries};
use flamestore_model::{Fault, FrameFilter, LabelSet, TimeRange, value_of};
use flamestore_report::spans::SPAN_NAME;

use crate::instances::splits_processes;
use crate::owners::unless_refused;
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
        let sums = self.function_by(SPAN_NAME, grown, &[Side::Left, Side::Right]).await?;
        let [before, after] = &sums[..] else { return Ok(None) };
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
        let after = self.function_by(label, grown, &[Side::Right]).await?.pop();
        let Some(after) = after.filter(|after| !splits_processes(after)) else { return Ok(Vec::new()) };
        let old = grown.old_part * after.total.summary.per_instance;
        let rise = |group: &QuantitySeries| group.summary.per_instance - old;
        let largest = after.groups.iter().map(rise).fold(0.0, f64::max);
        let risen = || after.groups.iter().filter(|group| rise(group) >= MIN_INSTANCE_PART * largest);
        let growth = |group: &QuantitySeries| rise(group) * group.summary.profiled_seconds;
        let is_confined = largest > old
            && risen().count() <= MAX_NAMED.min(after.groups.len() / 2)
            && risen().map(growth).sum::<f64>() >= (1.0 - MIN_INSTANCE_PART) * growth(&after.total);
        Ok(if is_confined { risen().filter_map(name).collect() } else { Vec::new() })
    }

    /// Divides the stacks of a function by a label, for each of some sides. Returns none if a limit forbids that.
    async fn function_by(&self, label: &str, grown: &Grown<'_>, sides: &[Side]) -> Result<Vec<Quantities>, Fault> {
        let read = async {
            let mut queries = Vec::new();
            for side in sides {
                queries.push(grown.query(*side, label)?);
            }
            let mut answers = self.read_all(&queries);
            let mut sums = Vec::new();
            for _ in sides {
                sums.push(finished(answers.next().await?).await?);
            }
            Ok::<_, Fault>(sums)
        };
        unless_refused("labels of a function", read.await)
    }
}

pub(crate) fn has_endpoints(series: &[LabelSet]) -> bool {
    series.iter().any(|labels| value_of(labels, SPAN_NAME).is_some())
}

fn name(group: &QuantitySeries) -> Option<String> {
    group.labels.first().map(|(_, value)| value.clone()).filter(|value| !value.is_empty())
}
