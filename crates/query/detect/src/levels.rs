//! The memory or the threads that each place holds over time, in a process or in a service.

use flamestore_flamegraph::Tree;
use flamestore_model::time::MINUTE_MS;

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::places::AmountsByPlace;
use crate::reader::by_function;

/// Maximum number of cells that a time is divided into.
const CELLS: i64 = 20;

#[derive(Debug)]
pub(crate) struct GaugeReading {
    pub(crate) scope: HistoryScope,
    pub(crate) places: AmountsByPlace,
    /// The level of an instance.
    pub(crate) value: f64,
    /// The middle of its data, which a gap moves.
    centre_ms: f64,
}

/// The cells that have data, by their time.
#[derive(Debug)]
pub(crate) struct GaugeReadings(pub(crate) Vec<GaugeReading>);

/// Returns the shortest time that has both a point and a profile. One profile can fill several points.
pub(crate) fn resolution(timeline: &Fleet) -> i64 {
    timeline.step_ms.max(timeline.profile_ms / MINUTE_MS * MINUTE_MS)
}

/// Divides a time at the points of its timeline.
pub(crate) fn cells(timeline: &Fleet, scope: &HistoryScope) -> Vec<HistoryScope> {
    let step_ms = resolution(timeline);
    let steps = scope.length() / step_ms;
    let count = steps.min(CELLS);
    let limit = |n: i64| scope.from_ms + steps * n / count * step_ms;
    (0..count).map(|n| scope.during(limit(n), limit(n + 1))).collect()
}

impl GaugeReadings {
    pub(crate) async fn read<H: History>(
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Result<GaugeReadings, H::Error> {
        GaugeReadings::read_parts(history, common_caller, timeline, &cells(timeline, scope)).await
    }

    pub(crate) async fn read_parts<H: History>(
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        parts: &[HistoryScope],
    ) -> Result<GaugeReadings, H::Error> {
        let mut found = GaugeReadings::read_each(history, common_caller, &[(timeline, parts.to_vec())]).await?;
        Ok(found.remove(0))
    }

    /// Reads the cells of several processes with one read.
    pub(crate) async fn read_each<H: History>(
        history: &H,
        common_caller: Option<&str>,
        processes: &[(&Fleet, Vec<HistoryScope>)],
    ) -> Result<Vec<GaugeReadings>, H::Error> {
        // The first tree decides the main package, and a leaking one may be the largest only at the end.
        let latest_first = processes
            .iter()
            .enumerate()
            .flat_map(|(at, (_, parts))| parts.iter().rev().map(move |part| (at, part.clone())));
        let (owners, scopes): (Vec<usize>, Vec<HistoryScope>) = latest_first.unzip();
        let mut found = Vec::from_iter(processes.iter().map(|_| GaugeReadings(Vec::new())));
        let mut unread = owners.into_iter().zip(&scopes);
        let add = |tree: Tree| {
            if let Some((at, scope)) = unread.next() {
                found[at].0.extend(GaugeReading::from_tree(tree, common_caller, processes[at].0, scope));
            }
        };
        history.trees_with_origins(&scopes, add).await?;
        found.iter_mut().for_each(|readings| readings.0.reverse());
        Ok(found)
    }

    /// Returns the time and the level of a place in each cell.
    pub(crate) fn of(&self, function: &str) -> Vec<(f64, f64)> {
        self.0.iter().map(|level| (level.centre_ms, level.places.amount(function))).collect()
    }

    /// Returns the level of all other stacks in each cell.
    pub(crate) fn without(&self, functions: &[&str]) -> Vec<f64> {
        let held = |level: &GaugeReading| functions.iter().map(|function| level.places.amount(function)).sum::<f64>();
        self.0.iter().map(|level| (level.value - held(level)).round().max(0.0)).collect()
    }
}

impl GaugeReading {
    fn from_tree(
        tree: Tree,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Option<GaugeReading> {
        let load = timeline.load(&timeline.whole, scope.from_ms, scope.until_ms);
        let value = load.per_instance();
        if value <= 0.0 || tree.total() <= 0 {
            return None;
        }
        // The middle by value would make a fast growth look slower.
        let is_complete = load.covered_ms >= scope.length() as f64;
        let centre_ms = if is_complete { (scope.from_ms + scope.until_ms) as f64 / 2.0 } else { load.centre_ms };
        let tree = by_function(tree);
        let places = AmountsByPlace::from_tree(&tree, tree.self_values(), value, common_caller);
        Some(GaugeReading { scope: scope.clone(), places, value, centre_ms })
    }
}
