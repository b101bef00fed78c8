//! Watches for a function that stays above its usual share.
//!
//! The usual share is a moving average of windows of 15 minutes. It stands still while the function is above it. An
//! analysis is due in the fourth such window, which then becomes the usual share. A rise as large as an episode is due
//! at once.

use flamestore_compare::MIN_CAUSE;
use flamestore_model::time::HOUR_MS;
use serde::{Deserialize, Serialize};

use super::remembered::{Remembered, Usual, largest_functions};
use super::{MIN_DEVIATION, WINDOW_MS, end_of_due_window, has_risen};
use crate::amounts::episodes;
use crate::contrast::MIN_SAMPLES;
use crate::function_shares::{FunctionKey, FunctionShares};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of;
use crate::statistics::{CLEAR_SCORE, Share};

/// A rise must last for this many windows. It is then old enough for a finding, and a spike of 30 minutes asks for no
/// analysis.
const LASTING_WINDOWS: u8 = 4;
/// The weight of a window in the usual deviation, which so follows two hours. Its weight in the usual share is twice
/// that.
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
        let is_sampled = min_change > 0.0;
        let interval_ms = if is_sampled { HOUR_MS } else { WINDOW_MS };
        let longest_ms = if is_sampled { WINDOW_MS } else { HOUR_MS };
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
    fn note_shares(&mut self, window: &FunctionShares) -> Vec<FunctionKey> {
        let unknown_share = self.functions.share_of_unknown();
        let mut risen = Vec::new();
        let mut updated = Vec::new();
        for (key, share) in largest_functions(window) {
            let known = self.functions.get(key);
            let mut usual = known.unwrap_or(Usual { share: unknown_share.unwrap_or(share), ..Usual::default() });
            if is_above(usual, window.share(&[key])) {
                if note_window_above(&mut usual, share) {
                    risen.push(key);
                }
            } else if known.is_some() {
                usual = averaged(usual, share);
            } else {
                usual.share = share;
            }
            updated.push((key, usual));
        }
        self.functions = Remembered::of(updated.into_iter());
        risen
    }
}

/// Counts a window in which a function is above its usual share. Returns whether that asks for an analysis.
fn note_window_above(usual: &mut Usual, share: f64) -> bool {
    if usual.windows_above + 1 >= LASTING_WINDOWS {
        *usual = Usual { share, windows_above: 0, ..*usual };
        return true;
    }
    usual.windows_above += 1;
    // The first window can have too little of an episode for its analysis, so the second one asks too.
    usual.windows_above <= 2 && share - usual.share >= episodes::MIN_SHARE
}

fn averaged(usual: Usual, share: f64) -> Usual {
    let difference = share - usual.share;
    Usual {
        share: usual.share + 2.0 * WEIGHT * difference,
        deviation: usual.deviation + WEIGHT * (difference.abs() - usual.deviation),
        windows_above: 0,
    }
}

/// Returns whether a share exceeds the usual one by the smallest cause, by four usual deviations, and beyond sampling.
fn is_above(usual: Usual, share: Share) -> bool {
    let old = Share { value: usual.share, samples: share.samples / WEIGHT };
    share.value - usual.share >= (CLEAR_SCORE * usual.deviation).max(MIN_CAUSE)
        && old.score(share, MIN_DEVIATION.powi(2)) >= CLEAR_SCORE
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: Usual = Usual { share: 0.2, deviation: 0.0, windows_above: 0 };

    #[test]
    fn a_small_rise_asks_in_its_fourth_window_and_an_episode_at_once() {
        let asks = |share: f64| {
            let mut usual = USUAL;
            [share; 4].map(|share| note_window_above(&mut usual, share))
        };
        assert_eq!(asks(0.25), [false, false, false, true]);
        assert_eq!(asks(0.5), [true, true, false, true]);
    }

    #[test]
    fn a_growth_by_a_twentieth_is_no_rise_with_any_number_of_samples() {
        assert_eq!([0.21, 0.22].map(|value| is_above(USUAL, Share { value, samples: 1e9 })), [false, true]);
    }
}
