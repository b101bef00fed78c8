//! Chooses the time ranges that a contrast compares.

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::fleet::{Fleet, Load, VersionSpan, floor_to};
use crate::grid::Grid;
use crate::history::HistoryScope;

/// Use the shortest window with this many samples, because drift grows with its length.
const WANTED_SAMPLES: f64 = 100_000.0;
/// The usual length of a side of a comparison. A window is longer if it has few samples.
pub(crate) const SIDE_MS: i64 = 30 * MINUTE_MS;
const LONGEST_SIDE_MS: i64 = 4 * HOUR_MS;
/// A step of the timeline can hold both sides, so a cost is measured over at least this many.
const MIN_MEASURED_STEPS: i64 = 4;
/// New processes cost more for this long.
const START_UP_MS: i64 = 5 * MINUTE_MS;

/// One side of a contrast.
#[derive(Debug, Clone)]
pub(crate) struct Window {
    pub(crate) scope: HistoryScope,
    pub(crate) load: Load,
}

/// Returns a part of each side next to the change, because the traffic differs least there.
pub(crate) fn nearest_parts(fleet: &Fleet, sides: Sides<&Window>) -> Sides<Window> {
    let Sides { before, after } = sides;
    let step_ms = fleet.step_ms;
    let whole_steps = |time_ms: i64| floor_to(time_ms + step_ms - 1, step_ms);
    let length = whole_steps((before.scope.length().max(SIDE_MS) / 4).max(MIN_MEASURED_STEPS * step_ms));
    let from_ms = whole_steps(after.scope.from_ms + (after.scope.length() / 4).min(START_UP_MS));
    // The first side is read at the same time if it still runs. In its last step, its instances are drained or changed.
    let last_ms = (from_ms + length).min(floor_to(before.scope.until_ms, step_ms) - step_ms);
    Sides { before: before.part(fleet, last_ms - length, last_ms), after: after.part(fleet, from_ms, from_ms + length) }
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

/// Chooses the sides of contrasts.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Windows<'a> {
    pub(crate) fleet: &'a Fleet,
    /// The [`Load::value`] that has the wanted number of samples.
    wanted: f64,
}

impl<'a> Windows<'a> {
    pub(crate) fn new(fleet: &'a Fleet, grid: &Grid) -> Self {
        let samples: f64 = grid.cells.iter().map(|(_, cell)| cell.samples).sum();
        let all = fleet.load(&fleet.whole, fleet.whole.from_ms, fleet.whole.until_ms);
        Windows { fleet, wanted: all.value * WANTED_SAMPLES / samples.max(1.0) }
    }

    /// Returns a side that begins at a time, or ends there if the direction is -1.
    pub(crate) fn at(&self, span: &VersionSpan, time_ms: i64, direction: i64) -> Window {
        let mut length = SIDE_MS;
        loop {
            let other_ms = time_ms + direction * length;
            let window = self.of(span, time_ms.min(other_ms), time_ms.max(other_ms));
            let covered = window.load.covered_ms as i64;
            let is_enough = (window.load.value >= self.wanted && covered >= SIDE_MS) || covered >= LONGEST_SIDE_MS;
            if is_enough || !(span.from_ms..span.until_ms).contains(&other_ms) {
                return window;
            }
            length += (length / SIDE_MS / 4).max(1) * SIDE_MS / 2;
        }
    }

    pub(crate) fn of(&self, span: &VersionSpan, from_ms: i64, until_ms: i64) -> Window {
        let scope = span.scope(from_ms, until_ms);
        Window { load: self.fleet.load(span, scope.from_ms, scope.until_ms), scope }
    }
}
