//! Compares each young version with its predecessor, at the [checkpoints](super::checkpoints).

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use serde::{Deserialize, Serialize};

use super::checkpoints::DueCheckpoint;
use crate::contrast::CLEARLY_MORE;
use crate::deploys;
use crate::fleet::{Fleet, VersionSpan};
use crate::history::{History, HistoryScope, ValueMeaning};

/// Maximum number of remembered versions.
const MAX_VERSIONS: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct VersionsCheck {
    versions: Box<[RunningVersion]>,
}

/// A version that runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RunningVersion {
    version: String,
    first_ms: i64,
    /// The version that it replaced, until the last checkpoint.
    previous: Option<String>,
    /// The number of checkpoints that it has passed.
    #[serde(rename = "looks")]
    passed: usize,
    /// The cost of an instance of the previous version, while that still ran.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    previous_cost: Option<f64>,
}

impl VersionsCheck {
    /// Returns whether a function has a clearly larger share in a young version, or its instances a larger cost.
    pub(super) async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        min_change: f64,
        fleet: &Fleet,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        self.note_versions(fleet);
        let mut is_slower = false;
        for running in &mut self.versions {
            let Some(due) = DueCheckpoint::at(until_ms - running.first_ms, running.passed) else { continue };
            let Some(previous) = &running.previous else { continue };
            let before = HistoryScope::of_version(previous, running.first_ms - HOUR_MS, until_ms);
            let after = HistoryScope::of_version(&running.version, running.first_ms, until_ms);
            let Some(has_slower_function) = due.compare(history, measure, min_change, Sides { before, after }).await?
            else {
                continue;
            };
            is_slower |= has_slower_function;
            is_slower |= running.costs_more_than(previous, fleet, until_ms);
            running.passed = due.number;
            if due.is_last() {
                running.previous = None;
            }
        }
        Ok(is_slower)
    }

    /// Keeps the latest versions of a timeline, and forgets all others.
    fn note_versions(&mut self, fleet: &Fleet) {
        let known = &self.versions;
        let mut latest: Vec<RunningVersion> = Vec::new();
        let mut spans: Vec<_> = fleet.spans.iter().collect();
        spans.sort_by_key(|span| (-span.until_ms, -span.from_ms));
        for span in spans.into_iter().take(MAX_VERSIONS) {
            if latest.iter().all(|other| other.version != span.version) {
                let same = known.iter().find(|running| running.version == span.version).cloned();
                latest.push(same.unwrap_or_else(|| RunningVersion::new(fleet, span, known.first())));
            }
        }
        self.versions = latest.into();
    }
}

impl RunningVersion {
    /// After a gap, the timeline lacks the predecessor. The latest known version then stands for it.
    fn new(fleet: &Fleet, span: &VersionSpan, latest_known: Option<&RunningVersion>) -> RunningVersion {
        let old = fleet.predecessor(span).map(|old| &fleet.spans[old]);
        RunningVersion {
            version: span.version.clone(),
            first_ms: span.from_ms,
            previous: old.map(|old| &old.version).or(latest_known.map(|known| &known.version)).cloned(),
            passed: 0,
            previous_cost: old.and_then(|old| recent_cost(fleet, &old.version, old.until_ms.min(span.from_ms))),
        }
    }

    fn costs_more_than(&self, previous: &str, fleet: &Fleet, until_ms: i64) -> bool {
        let old = recent_cost(fleet, previous, until_ms).or(self.previous_cost);
        let new = recent_cost(fleet, &self.version, until_ms);
        old.zip(new).is_some_and(|(old, new)| new / old - 1.0 >= CLEARLY_MORE)
    }
}

fn recent_cost(fleet: &Fleet, version: &str, until_ms: i64) -> Option<f64> {
    let span = fleet.spans.iter().rfind(|span| span.version == version)?;
    Some(fleet.load(span, until_ms - deploys::MIN_AGE_MS, until_ms).per_instance()).filter(|cost| *cost > 0.0)
}
