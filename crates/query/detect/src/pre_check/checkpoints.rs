//! The *checkpoints*: the ages at which a new version or a restart is compared with the instances before it.
//!
//! At first, a function must add 3 %, since the full analysis reports no small change in a short window. One of these
//! ages is the first at which a JVM can be judged. After 30 minutes and after two hours, the smallest cause counts.

use flamestore_compare::{MIN_CAUSE, Sides};
use flamestore_model::senders::WarmUp;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use super::has_risen;
use crate::amounts::LASTING_MS;
use crate::contrast::MIN_SAMPLES;
use crate::deploys;
use crate::function_shares::FunctionShares;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of_all;

struct Checkpoint {
    age_ms: i64,
    /// The smallest rise that counts.
    min_change: f64,
}

const CHECKPOINTS: [Checkpoint; 6] = [
    Checkpoint { age_ms: deploys::MIN_AGE_MS, min_change: 0.03 },
    Checkpoint { age_ms: 9 * MINUTE_MS, min_change: 0.03 },
    Checkpoint { age_ms: 14 * MINUTE_MS, min_change: 0.03 },
    Checkpoint { age_ms: WarmUp::Slow.ms() + LASTING_MS, min_change: 0.03 },
    Checkpoint { age_ms: 30 * MINUTE_MS, min_change: MIN_CAUSE },
    Checkpoint { age_ms: 2 * HOUR_MS, min_change: MIN_CAUSE },
];

/// The latest checkpoint that an age has reached, if its comparison is still to be made.
#[derive(Clone, Copy)]
pub(super) struct DueCheckpoint {
    /// The number of checkpoints up to and including it.
    pub(super) number: usize,
}

impl DueCheckpoint {
    /// `passed` is the number of the last checkpoint that was compared, or 0.
    pub(super) fn at(age_ms: i64, passed: usize) -> Option<DueCheckpoint> {
        let number = CHECKPOINTS.iter().filter(|checkpoint| checkpoint.age_ms <= age_ms).count();
        (number > passed).then_some(DueCheckpoint { number })
    }

    pub(super) fn is_last(self) -> bool {
        self.number == CHECKPOINTS.len()
    }

    /// Reads both sides, and returns whether a function may be slower. Returns `None` if the history did not return both.
    pub(super) async fn compare<H: History>(
        self,
        history: &H,
        measure: ValueMeaning,
        min_change: f64,
        scopes: Sides<HistoryScope>,
    ) -> Result<Option<bool>, H::Error> {
        let shares = shares_of_all(history, measure, &[scopes.before, scopes.after]).await?;
        let [before, after] = &shares[..] else { return Ok(None) };
        Ok(Some(may_have_slower_function(before, after, CHECKPOINTS[self.number - 1].min_change.max(min_change))))
    }
}

/// Without a baseline it is true, because the full analysis also finds one beyond a long gap.
fn may_have_slower_function(before: &FunctionShares, after: &FunctionShares, min_change: f64) -> bool {
    after.samples >= MIN_SAMPLES
        && (before.samples < MIN_SAMPLES || after.iter().any(|(key, _)| has_risen(before, after, key, min_change)))
}
