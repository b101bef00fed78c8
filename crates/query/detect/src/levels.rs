//! The levels of the holders in a process, or in a service, over time.

use flamestore_flamegraph::Tree;
use flamestore_model::time::MINUTE_MS;

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::holders::Holders;
use crate::reader::by_function;

/// Maximum number of cells that a time is divided into.
const CELLS: i64 = 20;

#[derive(Debug)]
pub(crate) struct Level {
    pub(crate) scope: HistoryScope,
    pub(crate) holders: Holders,
    /// The level of an instance.
    pub(crate) value: f64,
    /// The middle of its data, which a gap moves.
    centre_ms: f64,
}

/// The cells that have data, by their time.
#[derive(Debug)]
pub(crate) struct Levels(pub(crate) Vec<Level>);

/// Returns the shortest time that has both a point and a profile. One profile can fill several points.
pub(crate) fn resolution(timeline: &Fleet) -> i64 {
    timeline.step_ms.max(timeline.profile_ms / MINUTE_MS * MINUTE_MS)
}

impl Levels {
    pub(crate) async fn read<H: History>(
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Result<Levels, H::Error> {
        let step_ms = resolution(timeline);
        let steps = scope.length() / step_ms;
        let count = steps.min(CELLS);
        let limit = |n: i64| scope.from_ms + steps * n / count * step_ms;
        let parts: Vec<HistoryScope> = (0..count).map(|n| scope.during(limit(n), limit(n + 1))).collect();
        Levels::read_parts(history, common_caller, timeline, &parts).await
    }

    pub(crate) async fn read_parts<H: History>(
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        parts: &[HistoryScope],
    ) -> Result<Levels, H::Error> {
        let mut levels: Vec<Level> = Vec::new();
        // The first tree decides the main package, and a leaking one may be the largest only at the end.
        let latest_first = Vec::from_iter(parts.iter().rev().cloned());
        let mut scopes = latest_first.iter();
        let add =
            |tree: Tree| levels.extend(scopes.next().and_then(|scope| Level::of(tree, common_caller, timeline, scope)));
        history.trees_with_origins(&latest_first, add).await?;
        levels.reverse();
        Ok(Levels(levels))
    }

    /// Returns the time and the level of a holder in each cell.
    pub(crate) fn of(&self, function: &str) -> Vec<(f64, f64)> {
        self.0.iter().map(|level| (level.centre_ms, level.holders.amount(function))).collect()
    }

    /// Returns the level of all other stacks in each cell.
    pub(crate) fn without(&self, functions: &[&str]) -> Vec<f64> {
        let held = |level: &Level| functions.iter().map(|function| level.holders.amount(function)).sum::<f64>();
        self.0.iter().map(|level| (level.value - held(level)).round().max(0.0)).collect()
    }
}

impl Level {
    fn of(tree: Tree, common_caller: Option<&str>, timeline: &Fleet, scope: &HistoryScope) -> Option<Level> {
        let load = timeline.load(&timeline.whole, scope.from_ms, scope.until_ms);
        let value = load.per_instance();
        if value <= 0.0 || tree.total() <= 0 {
            return None;
        }
        // The middle by value would make a fast growth look slower.
        let is_complete = load.covered_ms >= scope.length() as f64;
        let centre_ms = if is_complete { (scope.from_ms + scope.until_ms) as f64 / 2.0 } else { load.centre_ms };
        let tree = by_function(tree);
        let holders = Holders::of(&tree, tree.self_values(), value, common_caller);
        Some(Level { scope: scope.clone(), holders, value, centre_ms })
    }
}
