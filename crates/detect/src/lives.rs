//! Chooses processes that together cover the time of each version.

use crate::HOUR;
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, LoadPoint};
use crate::statistics::median;

/// A shorter life cannot tell a leak from warming up.
pub(crate) const MIN_LIFE: i64 = 2 * HOUR;
/// Maximum number of lives. The latest ones are kept.
const MAX_LIVES: usize = 10;
/// A process has restarted under its name if its level falls below this part at once.
const RESTART: f64 = 0.75;
/// The number of points on each side of a restart.
const RESTART_POINTS: usize = 5;

/// The time of an instance between two restarts. Without a label for instances, it is that of all of them.
#[derive(Debug)]
pub(crate) struct Life {
    /// The index of its run in the fleet.
    pub(crate) run: usize,
    pub(crate) scope: HistoryScope,
    pub(crate) timeline: std::sync::Arc<Fleet>,
}

/// Returns the lives by their start.
pub(crate) async fn lives<H: History>(history: &H, fleet: &Fleet) -> Result<Vec<Life>, H::Error> {
    let mut runs: Vec<usize> = (0..fleet.runs.len()).collect();
    runs.retain(|run| fleet.runs[*run].until_ms - fleet.runs[*run].from_ms >= MIN_LIFE);
    runs.sort_by_key(|run| -fleet.runs[*run].until_ms);
    let mut lives = Vec::new();
    for run in runs.into_iter().take(MAX_LIVES) {
        let whole = fleet.runs[run].scope(fleet.whole.from_ms, fleet.whole.until_ms);
        for scope in cover(history, whole).await? {
            if lives.len() >= MAX_LIVES {
                break;
            }
            let Some(timeline) = Fleet::read(history, &scope).await?.map(std::sync::Arc::new) else { continue };
            let limits = [vec![scope.from_ms], restarts(&timeline.whole.points), vec![scope.until_ms]].concat();
            for part in limits.windows(2).rev().filter(|part| part[1] - part[0] >= MIN_LIFE) {
                // The time of a restart is not exact.
                let until_ms = if part[1] < scope.until_ms { part[1] - 2 * timeline.step } else { part[1] };
                lives.push(Life { run, scope: scope.during(part[0], until_ms), timeline: timeline.clone() });
            }
        }
    }
    lives.truncate(MAX_LIVES);
    lives.sort_by_key(|life| life.scope.from_ms);
    Ok(lives)
}

/// Returns few instances that cover a scope, the latest first.
async fn cover<H: History>(history: &H, scope: HistoryScope) -> Result<Vec<HistoryScope>, H::Error> {
    let mut spans = history.instances(&scope).await?;
    if spans.is_empty() {
        return Ok(vec![scope]);
    }
    spans.retain(|span| span.last_ms - span.first_ms >= MIN_LIFE);
    let (mut chosen, mut until_ms) = (Vec::new(), scope.until_ms);
    while chosen.len() < MAX_LIVES {
        spans.retain(|span| span.first_ms + MIN_LIFE <= until_ms);
        let Some(latest_ms) = spans.iter().map(|span| span.last_ms.min(until_ms)).max() else { break };
        let reaching = spans.iter().filter(|span| span.last_ms + HOUR / 4 >= latest_ms);
        let Some(oldest) = reaching.min_by_key(|span| (span.first_ms, &span.name)) else { break };
        let time = scope.during(oldest.first_ms.max(scope.from_ms), oldest.last_ms.min(scope.until_ms));
        chosen.push(HistoryScope { instance: Some(oldest.name.clone()), ..time });
        until_ms = oldest.first_ms;
    }
    Ok(chosen)
}

/// Returns the times at which the level fell below all of its recent values. Garbage collections do not get that low.
fn restarts(points: &[LoadPoint]) -> Vec<i64> {
    let level = |point: &LoadPoint| point.value / point.instances;
    let mut times = Vec::new();
    let mut at = RESTART_POINTS;
    while at + RESTART_POINTS <= points.len() {
        let before = points[at - RESTART_POINTS..at].iter().map(level).fold(f64::INFINITY, f64::min);
        let after = median(points[at..at + RESTART_POINTS].iter().map(level)).unwrap_or(before);
        if after.max(level(&points[at])) < RESTART * before {
            times.push(points[at].time_ms);
            at += RESTART_POINTS;
        }
        at += 1;
    }
    times
}
