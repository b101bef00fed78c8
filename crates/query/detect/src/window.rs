//! Chooses the time ranges that a contrast compares.
//!
//! A longer window has more samples, but also more drift of the traffic. So a window has 30 minutes, and grows only
//! until it has enough samples, up to four hours of data. Ten busy pods need 30 minutes, and a nearly idle one gets
//! four hours.

use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::fleet::{Fleet, Load, VersionSpan};
use crate::grid::Grid;
use crate::history::HistoryScope;

/// A window stops growing at this many samples. A function with 1 % of the cost then has 1,000, and an error of 3 %.
const WANTED_SAMPLES: f64 = 100_000.0;
/// The shortest and the longest time with data in a window, if its version runs that long.
pub(crate) const SIDE_MS: i64 = 30 * MINUTE_MS;
const LONGEST_SIDE_MS: i64 = 4 * HOUR_MS;

/// One side of a contrast.
#[derive(Debug, Clone)]
pub(crate) struct Window {
    pub(crate) scope: HistoryScope,
    pub(crate) load: Load,
    /// The start of its span. The sides of a restart have one version, and differ in this.
    pub(crate) span_from_ms: i64,
}

#[derive(Clone, Copy)]
enum Direction {
    Earlier,
    Later,
}

/// Chooses the sides of contrasts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Windows<'a> {
    pub(crate) fleet: &'a Fleet,
    /// The timeline has no numbers of samples. This is the [`Load::value`] of a window with [`WANTED_SAMPLES`], by the ratio
    /// of both in the whole history.
    wanted_value: f64,
}

impl<'a> Windows<'a> {
    pub(crate) fn new(fleet: &'a Fleet, grid: &Grid) -> Self {
        let samples: f64 = grid.cells.iter().map(|cell| cell.shares.samples).sum();
        Windows { fleet, wanted_value: fleet.whole_load().value * WANTED_SAMPLES / samples.max(1.0) }
    }

    pub(crate) fn starting_at(&self, span: &VersionSpan, time_ms: i64) -> Window {
        self.grown(span, time_ms, Direction::Later)
    }

    pub(crate) fn ending_at(&self, span: &VersionSpan, time_ms: i64) -> Window {
        self.grown(span, time_ms, Direction::Earlier)
    }

    pub(crate) fn of(&self, span: &VersionSpan, from_ms: i64, until_ms: i64) -> Window {
        let scope = span.scope(from_ms, until_ms);
        Window { load: self.fleet.load(span, scope.from_ms, scope.until_ms), scope, span_from_ms: span.from_ms }
    }

    /// Lengthens a window from a fixed time until it has enough data, or reaches the start or the end of its span.
    fn grown(&self, span: &VersionSpan, fixed_ms: i64, direction: Direction) -> Window {
        let mut length_ms = SIDE_MS;
        loop {
            let moving_ms = match direction {
                Direction::Later => fixed_ms + length_ms,
                Direction::Earlier => fixed_ms - length_ms,
            };
            let window = self.of(span, fixed_ms.min(moving_ms), fixed_ms.max(moving_ms));
            if self.is_enough(window.load) || !(span.from_ms..span.until_ms).contains(&moving_ms) {
                return window;
            }
            length_ms += extension_ms(length_ms);
        }
    }

    fn is_enough(&self, load: Load) -> bool {
        let covered_ms = load.covered_ms as i64;
        (load.value >= self.wanted_value && covered_ms >= SIDE_MS) || covered_ms >= LONGEST_SIDE_MS
    }
}

/// A window grows by 15 minutes at a time. Beyond four hours it is crossing a gap, and grows by about an eighth.
fn extension_ms(length_ms: i64) -> i64 {
    (length_ms / SIDE_MS / 4).max(1) * SIDE_MS / 2
}
