//! Asks for the latest value of a gauge. The mean over a range hides how far a leak has come.

use std::collections::HashMap;

use flamestore_model::MillisRange;
use flamestore_proto::querier::v1::{QuantitySeries, SelectQuantitiesResponse};

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::Selection;

/// The end of the data that is read, whatever the length of the range.
const TAIL_MS: i64 = 300_000;
const STEP_SECONDS: f64 = 15.0;

/// Values are in the sample unit.
pub(crate) struct Latest {
    pub(crate) total: f64,
    /// By the value of the label.
    pub(crate) groups: HashMap<String, f64>,
}

impl Latest {
    /// Returns `None` for a rate, for a file, and if the server cannot tell.
    pub(crate) fn fetch(client: &Client, selection: &Selection, label: Option<&str>) -> Result<Option<Self>, Failure> {
        if !selection.profile_type.is_gauge() || selection.file.is_some() {
            return Ok(None);
        }
        let range = selection.range;
        let of_tail = |until_ms: i64| {
            let tail = MillisRange { from_ms: range.from_ms.max(until_ms - TAIL_MS), until_ms };
            Ok::<_, Failure>(selection.quantities(client, tail, label, STEP_SECONDS)?.and_then(Latest::of))
        };
        if let Some(latest) = of_tail(range.until_ms)? {
            return Ok(Some(latest));
        }
        let last_ms = selection.summary(client)?.last_time;
        if last_ms > range.from_ms { of_tail(last_ms) } else { Ok(None) }
    }

    /// All values are of one step, so they add up.
    fn of(answer: SelectQuantitiesResponse) -> Option<Self> {
        let point = match &answer.total?.points[..] {
            // Instances send at different moments, so the last step may lack some.
            [.., before, last] if last.instances < before.instances => before.clone(),
            points => points.last()?.clone(),
        };
        let of_group = |group: QuantitySeries| {
            let name = group.labels.first().map(|label| label.value.clone()).unwrap_or_default();
            Some((name, group.points.iter().find(|own| own.timestamp == point.timestamp)?.value))
        };
        Some(Latest { total: point.value, groups: answer.groups.into_iter().filter_map(of_group).collect() })
    }
}
