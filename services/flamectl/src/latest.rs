//! Asks for the latest value of a gauge. The mean over a range hides how far a leak has come.

use std::collections::HashMap;

use flamestore_model::{MillisRange, QuantityKind};
use flamestore_proto::querier::v1::{QuantitySeries, SelectQuantitiesRequest, SelectQuantitiesResponse};

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::Selection;

const QUANTITIES: &str = "querier.v1.QuerierService/SelectQuantities";
const MAX_STEPS: f64 = 150.0;
/// Only these are read, unless they have no data.
const LAST_STEPS: i64 = 8;
/// A shorter range has steps of [`SHORT_STEP_SECONDS`]. A longer one has whole minutes, which the server has summed up.
const LONG_RANGE_SECONDS: f64 = 1800.0;
const SHORT_STEP_SECONDS: f64 = 15.0;

/// Values are in the sample unit.
pub(crate) struct Latest {
    pub(crate) total: f64,
    /// By the value of the label.
    pub(crate) groups: HashMap<String, f64>,
}

impl Latest {
    /// Returns `None` for a rate, for a file, and if the server cannot tell.
    pub(crate) fn fetch(client: &Client, selection: &Selection, label: Option<&str>) -> Result<Option<Self>, Failure> {
        if QuantityKind::of(&selection.profile_type) != QuantityKind::Level || selection.file.is_some() {
            return Ok(None);
        }
        let MillisRange { from_ms, until_ms } = selection.range;
        let step_ms = (step_seconds(selection.range) * 1e3) as i64;
        let last_steps_ms = from_ms + ((until_ms - from_ms) / step_ms - LAST_STEPS).max(0) * step_ms;
        match Latest::since(last_steps_ms, client, selection, label)? {
            None if last_steps_ms > from_ms => Latest::since(from_ms, client, selection, label),
            found => Ok(found),
        }
    }

    fn since(start: i64, client: &Client, selection: &Selection, label: Option<&str>) -> Result<Option<Self>, Failure> {
        let request = SelectQuantitiesRequest {
            profile_type_id: selection.type_id(),
            label_selector: selection.labels.clone(),
            start,
            end: selection.range.until_ms,
            group_by: Vec::from_iter(label.map(str::to_owned)),
            step: step_seconds(selection.range),
            stack_trace_selector: selection.samples.stacks(),
            ..SelectQuantitiesRequest::default()
        };
        let answer: SelectQuantitiesResponse = match client.call(QUANTITIES, &request) {
            Err(failure) if failure.is_answer() => return Ok(None),
            answer => answer?,
        };
        let groups = answer.groups.iter().filter_map(|group| {
            let name = group.labels.first().map(|label| label.value.clone()).unwrap_or_default();
            Some((name, last_value(group)?))
        });
        Ok(answer.total.as_ref().and_then(last_value).map(|total| Latest { total, groups: groups.collect() }))
    }
}

fn step_seconds(range: MillisRange) -> f64 {
    if range.seconds() < LONG_RANGE_SECONDS {
        return SHORT_STEP_SECONDS;
    }
    (range.seconds() / MAX_STEPS / 60.0).ceil() * 60.0
}

fn last_value(series: &QuantitySeries) -> Option<f64> {
    match &series.points[..] {
        // Instances send at different moments, so the last step may lack some.
        [.., before, last] if last.instances < before.instances => Some(before.value),
        points => points.last().map(|last| last.value),
    }
}
