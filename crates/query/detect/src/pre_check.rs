//! Decides with few reads and little state when the full analysis is worth running.
//!
//! The full analysis reads many trees, and the continuous evaluation asks every five minutes for every service. So the
//! pre-check reads only the data since its last call. A false alarm costs one analysis, and an analysis runs each day
//! anyway.
//!
//! | [`Method`] | an analysis is due if |
//! |---|---|
//! | `Shares` | a young version or restart differs from the instances before it ([`versions`], [`restarts`]), or a function stays above its usual share ([`shares`]) |
//! | `Locks` | the total has stayed clearly above its lowest level |
//! | `Waiting` | a function waits much longer than in the window before ([`waiting`]) |
//! | `Growth` | the level of the mean or the largest instance has grown ([`growth`]) |

mod checkpoints;
mod growth;
mod remembered;
mod restarts;
mod shares;
mod versions;
mod waiting;

use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::amounts::locks;
use crate::fleet::{Fleet, floor_to};
use crate::function_shares::{FunctionKey, FunctionShares};
use crate::history::{History, HistoryScope, Method, ValueMeaning};
use crate::statistics::CLEAR_SCORE;
use crate::steps;
use growth::GrowthCheck;
use restarts::RestartCheck;
use shares::SharesCheck;
use versions::VersionsCheck;
use waiting::WaitingCheck;

/// The shares are read for at least this time, and at most for an hour.
pub(crate) const WINDOW_MS: i64 = 15 * MINUTE_MS;
/// The relative deviation that is assumed even if none is measured. With any number of samples, a function that grows
/// by 5 % then asks for no analysis.
const MIN_DEVIATION: f64 = 0.02;

/// The state of the pre-check for one service and profile type. Only the part of its [`Method`] is used.
///
/// Processes of different versions exchange it, so the names of the fields stay.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PreCheck {
    /// The end of the timeline that was read.
    seen_ms: i64,
    /// The time of the last analysis.
    analysed_ms: i64,
    versions: VersionsCheck,
    restart: RestartCheck,
    #[serde(flatten)]
    shares: SharesCheck,
    /// The lowest lasting wait for locks since it last rose.
    #[serde(rename = "waiting")]
    lock_time: u64,
    #[serde(rename = "waits")]
    waiting: WaitingCheck,
    #[serde(flatten)]
    growth: GrowthCheck,
}

impl PreCheck {
    /// A shorter history can only have regressions of deploys, which the pre-check finds without earlier state.
    pub const SHORT_HISTORY_MS: i64 = steps::MIN_AGE_MS;
    /// A history of this length has room for a step and its baseline, so the absence of regressions means something.
    pub const JUDGED_HISTORY_MS: i64 = 2 * steps::MIN_AGE_MS;

    pub fn lacks_samples(&self) -> bool {
        self.shares.lacks_samples
    }

    /// Returns the start of the timeline that [`PreCheck::advance`] will read.
    pub fn next_from_ms(&self, until_ms: i64) -> i64 {
        floor_to((self.seen_ms - WINDOW_MS).max(until_ms - HOUR_MS), MINUTE_MS)
    }

    /// Reads the data up to a time. Returns whether [`detect`](crate::detect) should run now. An error leaves the state
    /// as it was.
    pub async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        if until_ms + WINDOW_MS < self.seen_ms {
            // The clock was ahead. The pre-check would otherwise be blind until that time.
            *self = PreCheck::default();
        }
        if until_ms <= self.seen_ms {
            return Ok(false);
        }
        let scope = HistoryScope::all(self.next_from_ms(until_ms), until_ms);
        let Some(fleet) = Fleet::read(history, &scope).await? else { return Ok(false) };
        let mut next = self.clone();
        if self.seen_ms == 0 {
            next.analysed_ms = until_ms - jitter_ms(&fleet);
        }
        let is_suspect = match measure.method {
            Method::Shares { min_change } => {
                let has_slower_version = next.versions.advance(history, measure, min_change, &fleet, until_ms).await?;
                let has_slower_restart = next.restart.advance(history, measure, min_change, &fleet, until_ms).await?;
                let has_risen_share = next.shares.advance(history, measure, min_change, until_ms).await?;
                has_slower_version || has_slower_restart || has_risen_share
            }
            Method::Locks => next.waits_longer_for_locks(&fleet, measure),
            Method::Waiting => next.waiting.advance(history, measure, &fleet, until_ms).await?,
            Method::Growth => next.growth.advance(history, measure, &fleet, &scope, self.analysed_ms).await?,
        };
        let is_due = is_suspect || until_ms - next.analysed_ms >= DAY_MS;
        if is_due {
            next.analysed_ms = until_ms;
            next.growth.forget_lowest();
        }
        // The profiles of a new version may arrive late. Levels need no such care, because they are compared with their
        // lowest.
        next.seen_ms = if measure.method == Method::Growth { until_ms } else { until_ms.min(fleet.whole.until_ms) };
        *self = next;
        Ok(is_due)
    }

    fn waits_longer_for_locks(&mut self, fleet: &Fleet, measure: ValueMeaning) -> bool {
        let total = locks::lasting_total(fleet);
        let is_longer = total >= locks::min_risen_total(self.lock_time as f64, measure);
        self.lock_time = if is_longer { total as u64 } else { self.lock_time.min(total as u64) };
        is_longer
    }
}

/// Returns up to half a day, which spreads the daily analyses of many services. Their first values serve as random
/// numbers.
fn jitter_ms(fleet: &Fleet) -> i64 {
    (xxh3_64(&fleet.whole.points[0].value.to_le_bytes()) % (DAY_MS as u64 / 2)) as i64
}

/// Returns `None` unless about an interval has passed since the end of the last window.
fn end_of_due_window(read_ms: i64, until_ms: i64, interval_ms: i64) -> Option<i64> {
    let until_ms = floor_to(until_ms, MINUTE_MS);
    (until_ms - read_ms >= interval_ms - MINUTE_MS).then_some(until_ms)
}

/// Returns whether the stacks of a key add at least `change` to the cost, and clearly more than noise does.
fn has_risen(before: &FunctionShares, after: &FunctionShares, key: FunctionKey, change: f64) -> bool {
    let old = before.share(&[key]);
    let new = after.share(&[key]);
    new.value - old.value >= change * (1.0 - new.value) && old.score(new, MIN_DEVIATION.powi(2)) >= CLEAR_SCORE
}
