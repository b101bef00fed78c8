//! Finds the latest value of a gauge. The mean over a range hides how far a leak has come.
//!
//! - It is the value of the last short step with data, whatever the range and the steps of a chart are.
//! - Instances send at different moments. If that step has fewer instances than the one before, the one before counts.
//! - A group that has missed a profile at the end of the selection's data has stopped, and has no latest value.
//!
//! For example, the last steps of a service have 800, 900 and 300 MiB, of 3, 3 and 1 pods. Its latest value is 900 MiB.
//!
//! The caller asks for these steps as for any others, so a querier needs to know nothing of this.

use std::collections::BTreeMap;

use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantitySeries, Summary};
use flamestore_model::Fault;
use flamestore_model::senders::USUAL_DURATION_MS;

use crate::Caller;
use crate::quantities::QuantitiesRequest;

/// Most senders have a new snapshot after this time.
const STEP_MS: i64 = 15_000;
/// A number of instances is a ratio of two times, so equal ones can differ by this much.
const ROUNDING_ERROR: f64 = 1e-6;

/// The latest values of the series of some [`Quantities`], in the sample unit.
#[derive(Debug, Default)]
pub struct LatestValues {
    pub total: Option<f64>,
    /// In the order of the listed groups. Empty if none has a value.
    pub groups: Vec<Option<f64>>,
    /// The sum of the groups that are not listed.
    pub rest: Option<f64>,
}

impl Caller {
    /// `found` is the response to `request`. Rates have no latest value, and neither has a time of which only summaries remain.
    pub async fn latest(&self, request: QuantitiesRequest, found: &Quantities) -> Result<LatestValues, Fault> {
        let end_ms = found.total.summary.last_ms;
        let start_ms = (end_ms - USUAL_DURATION_MS).max(request.start_ms).max(self.limits.profiles_from_ms());
        if found.kind != QuantityKind::Level || start_ms >= end_ms {
            return Ok(LatestValues::default());
        }
        // The largest groups of the range need not be the largest at its end, so there is no limit.
        let group_by = request.options.group_by;
        let options = QuantityOptions { step_ms: Some(STEP_MS), group_by, ..QuantityOptions::default() };
        let end = self.run(QuantitiesRequest { wanted: request.wanted, start_ms, end_ms, options }).await?;
        Ok(LatestValues::of(&found.groups, &end))
    }
}

impl LatestValues {
    /// `end` has the last steps of all groups.
    fn of(listed: &[QuantitySeries], end: &Quantities) -> LatestValues {
        let end_ms = end.total.summary.last_ms;
        let mut unlisted = BTreeMap::from_iter(end.groups.iter().map(|group| (&group.labels, group)));
        let mut groups = Vec::new();
        for group in listed {
            let steps = unlisted.remove(&group.labels);
            groups.push(if has_stopped(&group.summary, end_ms) { None } else { steps.and_then(last_complete_value) });
        }
        let running = unlisted.into_values().filter(|group| !has_stopped(&group.summary, end_ms));
        let rest = running.filter_map(last_complete_value).reduce(|sum, value| sum + value);
        LatestValues { total: last_complete_value(&end.total), groups, rest }
    }
}

/// A service that sends once a minute is up to a minute behind the others. A replaced pod falls further behind.
fn has_stopped(group: &Summary, end_ms: i64) -> bool {
    let interval_ms = 1e3 * group.profiled_seconds / group.profiles.max(1) as f64;
    (end_ms - group.last_ms - STEP_MS) as f64 > interval_ms
}

fn last_complete_value(series: &QuantitySeries) -> Option<f64> {
    match &series.points[..] {
        [.., before, last] if last.instances < before.instances - ROUNDING_ERROR => Some(before.value),
        points => points.last().map(|last| last.value),
    }
}
