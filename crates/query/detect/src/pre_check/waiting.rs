//! Watches for a function that waits much longer than in the window before.
//!
//! It must wait twice as long, and add half of what a finding needs, because a rise may fill only half of its first
//! window.

use serde::{Deserialize, Serialize};

use super::remembered::{Remembered, Usual, largest_functions};
use super::{WINDOW_MS, end_of_due_window};
use crate::amounts::episodes;
use crate::fleet::Fleet;
use crate::function_shares::FunctionKey;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of;

/// The last window.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct WaitingCheck {
    until_ms: i64,
    functions: Remembered,
    /// The waiting of an instance.
    total: u64,
    /// Some function waited longer than in the window before.
    has_risen: bool,
}

impl WaitingCheck {
    /// Returns whether a function waits much longer. It says so once more for the next window, because the rise may be
    /// too young for its analysis.
    pub(super) async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        fleet: &Fleet,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        let Some(until_ms) = end_of_due_window(self.until_ms, until_ms, WINDOW_MS) else { return Ok(false) };
        let window = shares_of(history, measure, HistoryScope::all(until_ms - WINDOW_MS, until_ms)).await?;
        let total = fleet.load(&fleet.whole, until_ms - WINDOW_MS, until_ms).per_instance();
        let is_longer = |old_share: f64, share: f64| is_longer(old_share * self.total as f64, share * total, measure);
        let functions = largest_functions(&window);
        let unknown_share = self.functions.share_of_unknown();
        let remembered = |key: FunctionKey| self.functions.get(key).map(|usual| usual.share).or(unknown_share);
        let mut has_risen =
            functions.iter().any(|(key, share)| remembered(*key).is_some_and(|old| is_longer(old, *share)));
        if has_risen {
            // The share of a function that was not remembered is a guess.
            let earlier =
                shares_of(history, measure, HistoryScope::all(self.until_ms - WINDOW_MS, self.until_ms)).await?;
            has_risen = functions.iter().any(|(key, share)| is_longer(earlier.share(&[*key]).value, *share));
        }
        let had_risen = self.has_risen;
        let functions =
            Remembered::of(functions.into_iter().map(|(key, share)| (key, Usual { share, ..Usual::default() })));
        *self = WaitingCheck { until_ms, functions, total: total as u64, has_risen };
        Ok(had_risen || has_risen)
    }
}

fn is_longer(before: f64, after: f64, measure: ValueMeaning) -> bool {
    after >= episodes::MIN_FACTOR_WITH_CALLEES * before && after - before >= episodes::min_waiting(measure) / 2.0
}
