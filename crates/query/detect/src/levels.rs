//! The memory or the threads that each place holds over time, in a process or in a service.
//!
//! A time is divided into up to 20 cells. The tree of a cell gives the shares of the places, and the timeline gives the
//! level of an instance: a place with 25 % of the tree holds 100 MiB if an instance has 400.
//!
//! A `common_caller` is a function whose callees leak together, though each may grow too little to be found. If a read
//! names one, that function is the place of all stacks that pass through it.

use flamestore_flamegraph::Tree;
use flamestore_model::time::MINUTE_MS;

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::places::AmountsByPlace;
use crate::reader::by_function;
use crate::trend::Level;

/// Maximum number of cells that a time is divided into.
pub(crate) const CELLS: i64 = 20;

/// The levels in one cell.
#[derive(Debug)]
pub(crate) struct GaugeReading {
    pub(crate) scope: HistoryScope,
    pub(crate) places: AmountsByPlace,
    /// The level of an instance.
    pub(crate) total: f64,
    /// The middle of its data, which a gap moves.
    centre_ms: f64,
}

#[derive(Debug, Default)]
pub(crate) struct GaugeReadings {
    /// Those that have data, by their time.
    pub(crate) cells: Vec<GaugeReading>,
}

/// The cells to read of one process, with the timeline that has its totals.
pub(crate) struct Cells<'a> {
    pub(crate) timeline: &'a Fleet,
    pub(crate) scopes: Vec<HistoryScope>,
}

/// Returns the shortest time that has both a point and a profile. One profile can fill several points.
pub(crate) fn resolution(timeline: &Fleet) -> i64 {
    timeline.step_ms.max(timeline.profile_ms / MINUTE_MS * MINUTE_MS)
}

/// Divides a time at the points of its timeline.
pub(crate) fn cells<'a>(timeline: &'a Fleet, scope: &HistoryScope) -> Cells<'a> {
    let step_ms = resolution(timeline);
    let steps = scope.length() / step_ms;
    let count = steps.min(CELLS);
    let limit = |n: i64| scope.from_ms + steps * n / count * step_ms;
    Cells { timeline, scopes: (0..count).map(|n| scope.during(limit(n), limit(n + 1))).collect() }
}

impl GaugeReadings {
    pub(crate) async fn read<H: History>(
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Result<GaugeReadings, H::Error> {
        GaugeReadings::read_cells(history, common_caller, cells(timeline, scope)).await
    }

    pub(crate) async fn read_cells<H: History>(
        history: &H,
        common_caller: Option<&str>,
        cells: Cells<'_>,
    ) -> Result<GaugeReadings, H::Error> {
        Ok(GaugeReadings::read_each(history, common_caller, &[cells]).await?.remove(0))
    }

    /// Reads the cells of several processes with one read.
    pub(crate) async fn read_each<H: History>(
        history: &H,
        common_caller: Option<&str>,
        processes: &[Cells<'_>],
    ) -> Result<Vec<GaugeReadings>, H::Error> {
        // The latest cell is read first, because the first tree decides the main package for all trees. That package
        // tells own code from dependencies where only names show it. It is the one that is named like the service, or
        // else the largest, and a leaking package may be the largest only at the end.
        let mut scopes = Vec::new();
        let mut owners = Vec::new();
        for (at, cells) in processes.iter().enumerate() {
            scopes.extend(cells.scopes.iter().rev().cloned());
            owners.resize(scopes.len(), at);
        }
        let mut found = Vec::from_iter(processes.iter().map(|_| GaugeReadings::default()));
        let mut unread = owners.into_iter().zip(&scopes);
        let add = |tree: Tree| {
            if let Some((at, scope)) = unread.next() {
                found[at].cells.extend(GaugeReading::from_tree(tree, common_caller, processes[at].timeline, scope));
            }
        };
        history.trees_with_origins(&scopes, add).await?;
        found.iter_mut().for_each(|readings| readings.cells.reverse());
        Ok(found)
    }

    /// Returns [`CELLS`] readings at even times from the first of these to the last. Each has the scope of the nearest one.
    pub(crate) fn interpolated(self) -> GaugeReadings {
        let [first, .., last] = &self.cells[..] else { return self };
        let mut cells = Vec::new();
        for n in 0..CELLS {
            let time_ms = first.centre_ms + (last.centre_ms - first.centre_ms) * n as f64 / (CELLS - 1) as f64;
            let next = self.cells.partition_point(|cell| cell.centre_ms < time_ms).clamp(1, self.cells.len() - 1);
            cells.push(self.cells[next - 1].towards(&self.cells[next], time_ms));
        }
        GaugeReadings { cells }
    }

    /// Returns the level of a place in each cell.
    pub(crate) fn of(&self, function: &str) -> Vec<Level> {
        self.cells.iter().map(|cell| Level { time_ms: cell.centre_ms, value: cell.places.amount(function) }).collect()
    }

    /// Returns the level of all other stacks in each cell.
    pub(crate) fn without(&self, functions: &[&str]) -> Vec<f64> {
        let held = |cell: &GaugeReading| functions.iter().map(|function| cell.places.amount(function)).sum::<f64>();
        self.cells.iter().map(|cell| (cell.total - held(cell)).round().max(0.0)).collect()
    }
}

impl GaugeReading {
    /// Returns the reading at a time between this one and a later one.
    fn towards(&self, later: &GaugeReading, time_ms: f64) -> GaugeReading {
        let part = (time_ms - self.centre_ms) / (later.centre_ms - self.centre_ms);
        let nearest = if part < 0.5 { self } else { later };
        let mut places = AmountsByPlace::default();
        places.add_scaled(&self.places, 1.0 - part);
        places.add_scaled(&later.places, part);
        let total = self.total + part * (later.total - self.total);
        GaugeReading { scope: nearest.scope.clone(), places, total, centre_ms: time_ms }
    }

    fn from_tree(
        tree: Tree,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Option<GaugeReading> {
        let load = timeline.load_of_all(scope);
        let total = load.per_instance();
        if total <= 0.0 || tree.total() <= 0 {
            return None;
        }
        // The middle by value would make a fast growth look slower.
        let is_complete = load.covered_ms >= scope.length() as f64;
        let centre_ms = if is_complete { (scope.from_ms + scope.until_ms) as f64 / 2.0 } else { load.centre_ms };
        let tree = by_function(tree);
        let places = AmountsByPlace::from_tree(&tree, tree.self_values(), total, common_caller);
        Some(GaugeReading { scope: scope.clone(), places, total, centre_ms })
    }
}
