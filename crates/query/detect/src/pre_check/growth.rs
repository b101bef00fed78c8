//! Watches the level of the mean instance, and that of the largest. A leak in one pod of 300 hardly moves their mean.
//!
//! - *Slow growth* asks for an analysis when a level is a tenth above its lowest since the last one, but at most every
//!   two hours, or every 30 minutes in a heap that keeps its garbage.
//! - *Fast growth* asks as soon as it has lasted for 30 minutes and has the size of a [fast leak](fast_growth). A leak
//!   can have only a part of that growth, so it asks in each round until it has twice that size, and then every 15
//!   minutes.

use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use serde::{Deserialize, Serialize};

use super::WINDOW_MS;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning, VersionSeries, highest};
use crate::lives::fast_growth;

/// A level is analysed when it has grown by this factor. A leak of 5 % in an hour reaches it when it is old enough for
/// a finding.
const GROWTH: f64 = 1.1;
/// Slow growth asks for an analysis at most this often. The morning's rising load would otherwise ask again and again.
const PAUSE_MS: i64 = 2 * HOUR_MS;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct GrowthCheck {
    /// The lowest level of the mean instance since the last analysis, and that of the largest.
    level: u64,
    largest_level: u64,
    fast_from: Option<FastStart>,
}

/// The time and the level from which an instance has grown fast without a break. A pause moves the time forward.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(from = "(i64, u64)", into = "(i64, u64)")]
struct FastStart {
    time_ms: i64,
    level: u64,
}

impl From<(i64, u64)> for FastStart {
    fn from((time_ms, level): (i64, u64)) -> Self {
        FastStart { time_ms, level }
    }
}

impl From<FastStart> for (i64, u64) {
    fn from(start: FastStart) -> Self {
        (start.time_ms, start.level)
    }
}

/// The level of the mean instance in the last three times five minutes.
struct RecentLevels {
    early: f64,
    middle: f64,
    late: f64,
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
        let has_mean_grown = has_grown(&mut self.level, fleet);
        let has_largest_grown = has_grown(&mut self.largest_level, largest);
        // Each collection of a JVM's old generation interrupts a fast growth, and can confirm a leak.
        let pause_ms = if measure.keeps_garbage { 2 * WINDOW_MS } else { PAUSE_MS };
        let is_slow_due = (has_mean_grown || has_largest_grown) && scope.until_ms - analysed_ms >= pause_ms;
        let watched = if runs_away(largest, fleet, measure) { largest } else { fleet };
        Ok(self.has_grown_fast(watched, measure) || is_slow_due)
    }

    pub(super) fn forget_lowest(&mut self) {
        self.level = 0;
        self.largest_level = 0;
    }

    fn has_grown_fast(&mut self, fleet: &Fleet, measure: ValueMeaning) -> bool {
        let recent = RecentLevels::of(fleet);
        if !recent.may_be_fast(measure) {
            self.fast_from = None;
            return false;
        }
        let until_ms = fleet.whole.until_ms;
        let start =
            self.fast_from.get_or_insert(FastStart { time_ms: until_ms - WINDOW_MS, level: recent.early as u64 });
        let multiple = (recent.late - start.level as f64) / fast_growth(start.level as f64, measure);
        let is_due = until_ms - start.time_ms >= 2 * WINDOW_MS && multiple >= 1.0;
        if is_due && multiple >= 2.0 {
            // It is due again after one window.
            start.time_ms = until_ms - WINDOW_MS;
        }
        is_due
    }
}

/// Returns the level of the largest instance at each time.
async fn largest_instance<H: History>(history: &H, scope: &HistoryScope) -> Result<Option<Fleet>, H::Error> {
    let timelines = history.instance_timelines(scope, MINUTE_MS).await?;
    let points = highest(timelines.iter().flat_map(|(_, all)| all).flat_map(|series| &series.points));
    Ok(Fleet::of(vec![VersionSeries { version: String::new(), points, profile_ms: 0 }], MINUTE_MS, scope.until_ms))
}

/// Returns whether the largest instance is far above the mean one, and grows fast.
fn runs_away(largest: &Fleet, fleet: &Fleet, measure: ValueMeaning) -> bool {
    let of_largest = RecentLevels::of(largest);
    let mean = RecentLevels::of(fleet).late;
    of_largest.late - mean >= fast_growth(mean, measure) && of_largest.may_be_fast(measure)
}

/// Updates the lowest level, in which 0 stands for none, and compares the present one with it.
fn has_grown(lowest: &mut u64, fleet: &Fleet) -> bool {
    let level = fleet.whole_load().per_instance() as u64;
    *lowest = if *lowest == 0 { level } else { level.min(*lowest) };
    level as f64 > GROWTH * *lowest as f64
}

impl RecentLevels {
    fn of(fleet: &Fleet) -> RecentLevels {
        let [early, middle, late] = [10, 5, 0].map(|minutes_ago| {
            let until_ms = fleet.whole.until_ms - minutes_ago * MINUTE_MS;
            fleet.load(&fleet.whole, until_ms - 5 * MINUTE_MS, until_ms).per_instance()
        });
        RecentLevels { early, middle, late }
    }

    /// Returns whether both steps have a pace that would add a fast growth in two hours.
    fn may_be_fast(&self, measure: ValueMeaning) -> bool {
        let RecentLevels { early, middle, late } = *self;
        early > 0.0 && (middle - early).min(late - middle) >= fast_growth(early, measure) / 24.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_start_of_a_fast_growth_is_stored_as_a_pair() {
        let text = r#"{"level":1,"largestLevel":2,"fastFrom":[60000,512]}"#;
        let check: GrowthCheck = serde_json::from_str(text).unwrap();
        assert_eq!(check.fast_from, Some(FastStart { time_ms: 60_000, level: 512 }));
        assert_eq!(serde_json::to_string(&check).unwrap(), text);
    }
}
