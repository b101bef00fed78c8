//! Compares each young version with its predecessor, at a few ages.
//!
//! At first, a function must add 3 %, since the full analysis reports no small change in a short window. One of these
//! ages is the first at which a JVM can be judged. After 30 minutes and after two hours, the smallest cause counts.

use flamestore_compare::MIN_CAUSE;
use flamestore_model::senders::WarmUp;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};

use super::has_risen;
use crate::amounts::LASTING_MS;
use crate::contrast::MIN_SAMPLES;
use crate::fleet::{Fleet, VersionSpan};
use crate::function_shares::FunctionShares;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of_all;
use crate::{canary, deploys};

/// A comparison of a new version with the old one.
pub(super) struct Checkpoint {
    pub(super) age_ms: i64,
    /// The smallest rise that counts.
    pub(super) min_change: f64,
}

pub(super) const CHECKPOINTS: [Checkpoint; 6] = [
    Checkpoint { age_ms: deploys::MIN_AGE_MS, min_change: 0.03 },
    Checkpoint { age_ms: 9 * MINUTE_MS, min_change: 0.03 },
    Checkpoint { age_ms: 14 * MINUTE_MS, min_change: 0.03 },
    Checkpoint { age_ms: WarmUp::Slow.ms() + LASTING_MS, min_change: 0.03 },
    Checkpoint { age_ms: 30 * MINUTE_MS, min_change: MIN_CAUSE },
    Checkpoint { age_ms: 2 * HOUR_MS, min_change: MIN_CAUSE },
];
/// Maximum number of remembered versions.
const MAX_VERSIONS: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct VersionsCheck {
    versions: Vec<RunningVersion>,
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
            let reached = CHECKPOINTS.iter().filter(|it| running.first_ms + it.age_ms <= until_ms).count();
            if reached <= running.passed {
                continue;
            }
            let Some(previous) = &running.previous else { continue };
            let before = HistoryScope::of_version(previous, running.first_ms - HOUR_MS, until_ms);
            let after = HistoryScope::of_version(&running.version, running.first_ms, until_ms);
            let [before, after] = &shares_of_all(history, measure, &[before, after]).await?[..] else { continue };
            is_slower |= may_have_slower_function(before, after, CHECKPOINTS[reached - 1].min_change.max(min_change));
            is_slower |= running.costs_more_than(previous, fleet, until_ms);
            running.passed = reached;
            if reached == CHECKPOINTS.len() {
                running.previous = None;
            }
        }
        Ok(is_slower)
    }

    /// Keeps the latest versions of a timeline, and forgets all others.
    fn note_versions(&mut self, fleet: &Fleet) {
        let known = std::mem::take(&mut self.versions);
        let mut spans: Vec<_> = fleet.spans.iter().collect();
        spans.sort_by_key(|span| (-span.until_ms, -span.from_ms));
        for span in spans.into_iter().take(MAX_VERSIONS) {
            if self.versions.iter().all(|other| other.version != span.version) {
                let same = known.iter().find(|running| running.version == span.version).cloned();
                self.versions.push(same.unwrap_or_else(|| RunningVersion::new(fleet, span, known.first())));
            }
        }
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
        old.zip(new).is_some_and(|(old, new)| new / old - 1.0 >= canary::MIN_CHANGE)
    }
}

/// Without a baseline it is true, because the full analysis also finds one beyond a long gap.
pub(super) fn may_have_slower_function(before: &FunctionShares, after: &FunctionShares, min_change: f64) -> bool {
    after.samples >= MIN_SAMPLES
        && (before.samples < MIN_SAMPLES || after.iter().any(|(key, _)| has_risen(before, after, key, min_change)))
}

fn recent_cost(fleet: &Fleet, version: &str, until_ms: i64) -> Option<f64> {
    let span = fleet.spans.iter().rfind(|span| span.version == version)?;
    Some(fleet.load(span, until_ms - deploys::MIN_AGE_MS, until_ms).per_instance()).filter(|cost| *cost > 0.0)
}
