//! Chooses the time ranges that a contrast compares.
//!
//! A longer window has more samples, but also more drift of the traffic. So a window has 30 minutes, and grows only
//! until it has enough samples, up to four hours of data. Ten busy pods need 30 minutes, and a nearly idle one gets
//! four hours.

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::fleet::{Fleet, Load, VersionSpan, floor_to};
use crate::grid::Grid;
use crate::history::HistoryScope;

/// A window stops growing at this many samples. A function with 1 % of the cost then has 1,000, and an error of 3 %.
const WANTED_SAMPLES: f64 = 100_000.0;
/// The shortest and the longest time with data in a window, if its version runs that long.
pub(crate) const SIDE_MS: i64 = 30 * MINUTE_MS;
const LONGEST_SIDE_MS: i64 = 4 * HOUR_MS;
/// A cost is measured over at least this many steps of the timeline, because one step can hold both sides.
const MIN_MEASURED_STEPS: i64 = 4;
/// New processes cost more for this long, so the measured change of a deploy leaves that time out.
const START_UP_MS: i64 = 5 * MINUTE_MS;

/// One side of a contrast.
#[derive(Debug, Clone)]
pub(crate) struct Window {
    pub(crate) scope: HistoryScope,
    pub(crate) load: Load,
}

/// Chooses the sides of contrasts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Windows<'a> {
    pub(crate) fleet: &'a Fleet,
    /// The [`Load::value`] that has the wanted number of samples.
    wanted_value: f64,
}

impl<'a> Windows<'a> {
    pub(crate) fn new(fleet: &'a Fleet, grid: &Grid) -> Self {
        let samples: f64 = grid.cells.iter().map(|cell| cell.shares.samples).sum();
        Windows { fleet, wanted_value: fleet.whole_load().value * WANTED_SAMPLES / samples.max(1.0) }
    }

    pub(crate) fn starting_at(&self, span: &VersionSpan, time_ms: i64) -> Window {
        self.grown(span, time_ms, |length_ms| time_ms + length_ms)
    }

    pub(crate) fn ending_at(&self, span: &VersionSpan, time_ms: i64) -> Window {
        self.grown(span, time_ms, |length_ms| time_ms - length_ms)
    }

    pub(crate) fn of(&self, span: &VersionSpan, from_ms: i64, until_ms: i64) -> Window {
        let scope = span.scope(from_ms, until_ms);
        Window { load: self.fleet.load(span, scope.from_ms, scope.until_ms), scope }
    }

    /// Lengthens a window with one fixed end until it is long enough, or its other end leaves the span.
    fn grown(&self, span: &VersionSpan, fixed_ms: i64, other_end: impl Fn(i64) -> i64) -> Window {
        let mut length_ms = SIDE_MS;
        loop {
            let other_ms = other_end(length_ms);
            let window = self.of(span, fixed_ms.min(other_ms), fixed_ms.max(other_ms));
            if self.is_enough(window.load) || !(span.from_ms..span.until_ms).contains(&other_ms) {
                return window;
            }
            // By 15 minutes, and across a long gap by about an eighth.
            length_ms += (length_ms / SIDE_MS / 4).max(1) * SIDE_MS / 2;
        }
    }

    fn is_enough(&self, load: Load) -> bool {
        let covered_ms = load.covered_ms as i64;
        (load.value >= self.wanted_value && covered_ms >= SIDE_MS) || covered_ms >= LONGEST_SIDE_MS
    }
}

/// Returns about a quarter of each side, next to the change. The traffic differs least there, so these parts give the
/// measured change of the cost.
pub(crate) fn nearest_parts(fleet: &Fleet, sides: Sides<&Window>) -> Sides<Window> {
    let Sides { before, after } = sides;
    let step_ms = fleet.step_ms;
    let round_up = |time_ms: i64| floor_to(time_ms + step_ms - 1, step_ms);
    let length_ms = round_up((before.scope.length().max(SIDE_MS) / 4).max(MIN_MEASURED_STEPS * step_ms));
    let after_from_ms = round_up(after.scope.from_ms + (after.scope.length() / 4).min(START_UP_MS));
    // The first side is read at the same time if it still runs. In its last step, its instances are drained or changed.
    let before_until_ms = (after_from_ms + length_ms).min(floor_to(before.scope.until_ms, step_ms) - step_ms);
    Sides {
        before: before.part(fleet, before_until_ms - length_ms, before_until_ms),
        after: after.part(fleet, after_from_ms, after_from_ms + length_ms),
    }
}

impl Window {
    /// Returns the whole window if the part has no data.
    fn part(&self, fleet: &Fleet, from_ms: i64, until_ms: i64) -> Window {
        let scope = self.scope.during(from_ms.max(self.scope.from_ms), until_ms.min(self.scope.until_ms));
        let spans = fleet.spans.iter().filter(|span| Some(&span.version) == scope.version.as_ref());
        let mut loads = spans.map(|span| fleet.load(span, scope.from_ms, scope.until_ms));
        match loads.find(|load| load.per_instance() > 0.0) {
            Some(load) => Window { scope, load },
            None => self.clone(),
        }
    }
}
