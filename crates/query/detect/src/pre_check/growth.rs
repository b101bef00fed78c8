//! Watches the level of the mean instance, and that of the largest.

use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};

use super::WINDOW_MS;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning, VersionSeries, highest};
use crate::lives::fast_growth;

/// A level is analysed when it has grown by this factor.
const GROWTH: f64 = 1.1;
/// Slow growth asks for an analysis at most this often.
const PAUSE_MS: i64 = 2 * HOUR_MS;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct GrowthCheck {
    /// The lowest level of the mean instance since the last analysis, and that of the largest.
    level: u64,
    largest_level: u64,
    /// The time and the level from which an instance has grown fast without a break. An analysis moves the time forward.
    fast_from: Option<(i64, u64)>,
}

impl GrowthCheck {
    /// Returns whether a level has grown enough for an analysis. `fleet` is the timeline of `scope`.
    pub(super) async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        fleet: &Fleet,
        scope: &HistoryScope,
        analysed_ms: i64,
    ) -> Result<bool, H::Error> {
        let largest = largest_instance(history, scope).await?;
        let largest = largest.as_ref().unwrap_or(fleet);
        let grew = has_grown(&mut self.level, fleet) | has_grown(&mut self.largest_level, largest);
        let watched = if runs_away(largest, fleet, measure) { largest } else { fleet };
        Ok(self.has_grown_fast(watched, measure) || (grew && scope.until_ms - analysed_ms >= PAUSE_MS))
    }

    pub(super) fn forget_lowest(&mut self) {
        self.level = 0;
        self.largest_level = 0;
    }

    fn has_grown_fast(&mut self, fleet: &Fleet, measure: ValueMeaning) -> bool {
        let until_ms = fleet.whole.until_ms;
        let [early, _, late] = last_levels(fleet);
        let (from_ms, level) = self.fast_from.unwrap_or((until_ms - WINDOW_MS, early as u64));
        if !may_be_fast(fleet, measure) {
            self.fast_from = None;
            return false;
        }
        let fast_growths = (late - level as f64) / fast_growth(level as f64, measure);
        let is_due = until_ms - from_ms >= 2 * WINDOW_MS && fast_growths >= 1.0;
        // A leak has only a part of the growth, so the first analyses can be too early. Later ones pause for a window.
        let pauses = is_due && fast_growths >= 2.0;
        self.fast_from = Some((if pauses { until_ms - WINDOW_MS } else { from_ms }, level));
        is_due
    }
}

/// Returns the level of the largest instance at each time. A leak in one of many hardly moves their mean.
async fn largest_instance<H: History>(history: &H, scope: &HistoryScope) -> Result<Option<Fleet>, H::Error> {
    let timelines = history.instance_timelines(scope, MINUTE_MS).await?;
    let points = highest(timelines.iter().flat_map(|(_, all)| all).flat_map(|series| &series.points));
    Ok(Fleet::of(vec![VersionSeries { version: String::new(), points, profile_ms: 0 }], MINUTE_MS, scope.until_ms))
}

/// Returns whether the largest instance is far above the mean one, and grows fast.
fn runs_away(largest: &Fleet, fleet: &Fleet, measure: ValueMeaning) -> bool {
    let [.., high] = last_levels(largest);
    let [.., mean] = last_levels(fleet);
    high - mean >= fast_growth(mean, measure) && may_be_fast(largest, measure)
}

fn has_grown(lowest: &mut u64, fleet: &Fleet) -> bool {
    let level = fleet.load(&fleet.whole, fleet.whole.from_ms, fleet.whole.until_ms).per_instance() as u64;
    *lowest = if *lowest == 0 { level } else { level.min(*lowest) };
    level as f64 > GROWTH * *lowest as f64
}

/// Returns the level of the mean instance in the last three times 5 minutes.
fn last_levels(fleet: &Fleet) -> [f64; 3] {
    [10, 5, 0].map(|minutes_ago| {
        let until_ms = fleet.whole.until_ms - minutes_ago * MINUTE_MS;
        fleet.load(&fleet.whole, until_ms - 5 * MINUTE_MS, until_ms).per_instance()
    })
}

/// Returns whether the mean instance grows at a pace that would add a fast growth in two hours.
fn may_be_fast(fleet: &Fleet, measure: ValueMeaning) -> bool {
    let [early, middle, late] = last_levels(fleet);
    early > 0.0 && (middle - early).min(late - middle) >= fast_growth(early, measure) / 24.0
}
