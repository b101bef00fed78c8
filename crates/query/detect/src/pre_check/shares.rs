//! Watches for a function that stays above its usual share.

use flamestore_compare::MIN_CAUSE;
use flamestore_model::time::HOUR_MS;
use serde::{Deserialize, Serialize};

use super::remembered::{Remembered, Usual, largest_functions};
use super::{MIN_DEVIATION, WINDOW_MS, end_of_due_window, has_risen};
use crate::amounts::episodes;
use crate::contrast::MIN_SAMPLES;
use crate::function_shares::{FunctionShares, Key};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of;
use crate::statistics::{CLEAR_SCORE, Share};

/// A rise must last for this many windows. Shorter ones are spikes.
const LASTING_WINDOWS: u8 = 4;
/// The weight of a window in the usual share and its deviation.
const WEIGHT: f64 = 0.125;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct SharesCheck {
    /// The end of the last window.
    read_ms: i64,
    functions: Remembered,
    /// The last window had too few samples for an analysis.
    pub(super) lacks_samples: bool,
}

impl SharesCheck {
    /// Returns whether a function has been above its usual share for long enough.
    pub(super) async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        min_change: f64,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        // A measure in which only large changes count needs few samples, so one window of each hour is enough.
        let (interval_ms, longest_ms) = if min_change > 0.0 { (HOUR_MS, WINDOW_MS) } else { (WINDOW_MS, HOUR_MS) };
        let Some(until_ms) = end_of_due_window(self.read_ms, until_ms, interval_ms) else { return Ok(false) };
        let scope = HistoryScope::all(self.read_ms.max(until_ms - longest_ms), until_ms);
        let hours = scope.length() as f64 / HOUR_MS as f64;
        let window = shares_of(history, measure, scope).await?;
        self.read_ms = until_ms;
        self.lacks_samples = window.samples / hours < MIN_SAMPLES;
        let risen = if window.samples >= MIN_SAMPLES { self.note_shares(&window) } else { Vec::new() };
        if risen.is_empty() {
            return Ok(false);
        }
        // The usual share of a function that was not remembered is a guess, so the hour before the rise is read.
        let earlier = HistoryScope::all(until_ms - 2 * HOUR_MS - WINDOW_MS, until_ms - HOUR_MS - WINDOW_MS);
        let earlier = shares_of(history, measure, earlier).await?;
        Ok(risen.into_iter().any(|key| has_risen(&earlier, &window, key, MIN_CAUSE.max(min_change))))
    }

    /// Updates the usual shares. Returns the functions that have been above them for long enough.
    fn note_shares(&mut self, window: &FunctionShares) -> Vec<Key> {
        let floor = self.functions.share_of_unknown();
        let mut risen = Vec::new();
        let mut updated = Vec::new();
        for (key, share) in largest_functions(window) {
            let known = self.functions.get(key);
            let mut usual = known.unwrap_or(Usual { share: floor.unwrap_or(share), ..Usual::default() });
            let rise = share - usual.share;
            if !is_above(usual, window.share(&[key])) {
                usual.windows_above = 0;
                if known.is_some() {
                    usual.share += 2.0 * WEIGHT * rise;
                    usual.deviation += WEIGHT * (rise.abs() - usual.deviation);
                } else {
                    usual.share = share;
                }
            } else if usual.windows_above + 1 < LASTING_WINDOWS {
                // The first window can have too little of an episode for its analysis.
                if usual.windows_above < 2 && rise >= episodes::MIN_SHARE {
                    risen.push(key);
                }
                usual.windows_above += 1;
            } else {
                risen.push(key);
                usual = Usual { share, windows_above: 0, ..usual };
            }
            updated.push((key, usual));
        }
        self.functions = Remembered::of(updated.into_iter());
        risen
    }
}

fn is_above(usual: Usual, share: Share) -> bool {
    let old = Share { value: usual.share, samples: share.samples / WEIGHT };
    share.value - usual.share >= (CLEAR_SCORE * usual.deviation).max(MIN_CAUSE)
        && old.score(share, MIN_DEVIATION.powi(2)) >= CLEAR_SCORE
}
