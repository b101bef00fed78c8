//! Chooses processes that together cover the time of each version.

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope};
use crate::restarts::{crashes, restarts};
use crate::{HOUR, MINUTE};

/// A shorter life cannot tell a leak from warming up.
pub(crate) const MIN_LIFE: i64 = 2 * HOUR;
/// A leak that is [fast](crate::growth::may_be_fast) needs only this time.
pub(crate) const MIN_FAST_LIFE: i64 = 25 * MINUTE;
/// A life of this length can show a leak that is known from another one.
const MIN_TRACED_LIFE: i64 = HOUR / 2;
/// Maximum number of runs in which the previous life is searched.
const MAX_SEARCHED_RUNS: usize = 4;
/// Maximum number of lives. The latest ones are kept.
const MAX_LIVES: usize = 10;

/// The time of an instance between two restarts. Without a label for instances, it is that of all of them.
#[derive(Debug, Clone)]
pub(crate) struct Life {
    /// The index of its run in the fleet.
    pub(crate) run: usize,
    pub(crate) scope: HistoryScope,
    pub(crate) timeline: std::sync::Arc<Fleet>,
}

/// Returns the lives by their start.
pub(crate) async fn lives<H: History>(history: &H, fleet: &Fleet, min_life: i64) -> Result<Vec<Life>, H::Error> {
    let mut runs: Vec<usize> = (0..fleet.runs.len()).collect();
    runs.retain(|run| fleet.runs[*run].until_ms - fleet.runs[*run].from_ms >= min_life);
    runs.sort_by_key(|run| -fleet.runs[*run].until_ms);
    let mut lives = Vec::new();
    for run in runs.into_iter().take(MAX_LIVES) {
        let whole = fleet.runs[run].scope(fleet.whole.from_ms, fleet.whole.until_ms);
        for scope in cover(history, whole, min_life).await? {
            if lives.len() >= MAX_LIVES {
                break;
            }
            lives.extend(split(history, run, scope, min_life).await?);
        }
    }
    lives.truncate(MAX_LIVES);
    lives.sort_by_key(|life| life.scope.from_ms);
    Ok(lives)
}

/// Returns a process that ran just before another one, up to the start of that.
pub(crate) async fn previous<H: History>(history: &H, fleet: &Fleet, life: &Life) -> Result<Option<Life>, H::Error> {
    let mut run = life.run;
    for _ in 0..MAX_SEARCHED_RUNS {
        let scope = fleet.runs[run].scope(fleet.whole.from_ms, life.scope.from_ms);
        if scope.length() >= MIN_TRACED_LIFE {
            for instance in cover(history, scope, MIN_TRACED_LIFE).await? {
                let lives = split(history, run, instance, MIN_TRACED_LIFE).await?;
                if !lives.is_empty() {
                    return Ok(lives.into_iter().next());
                }
            }
        }
        let Some(older) = fleet.predecessor(&fleet.runs[run]) else { break };
        run = older;
    }
    Ok(None)
}

/// Returns the lives of an instance, the latest first.
async fn split<H: History>(history: &H, run: usize, scope: HistoryScope, min_life: i64) -> Result<Vec<Life>, H::Error> {
    let Some(timeline) = Fleet::read(history, &scope).await? else { return Ok(Vec::new()) };
    let timeline = std::sync::Arc::new(timeline);
    let points = &timeline.whole.points;
    let mut limits = [vec![scope.from_ms], restarts(points, timeline.step), vec![scope.until_ms]].concat();
    if min_life == MIN_FAST_LIFE {
        limits.extend(crashes(points, min_life));
        limits.sort_unstable();
    }
    let life = |part: &[i64]| {
        // The time of a restart is not exact.
        let until_ms = if part[1] < scope.until_ms { part[1] - (2 * timeline.step).max(5 * MINUTE) } else { part[1] };
        Life { run, scope: scope.during(part[0], until_ms), timeline: timeline.clone() }
    };
    Ok(limits.windows(2).rev().filter(|part| part[1] - part[0] >= min_life).map(life).collect())
}

/// Returns few instances that cover a scope, the latest first.
async fn cover<H: History>(history: &H, scope: HistoryScope, min_life: i64) -> Result<Vec<HistoryScope>, H::Error> {
    let mut spans = history.instances(std::slice::from_ref(&scope)).await?.concat();
    if spans.is_empty() {
        return Ok(vec![scope]);
    }
    spans.retain(|span| span.last_ms - span.first_ms >= min_life);
    let mut chosen = Vec::new();
    let mut until_ms = scope.until_ms;
    while chosen.len() < MAX_LIVES {
        spans.retain(|span| span.first_ms + min_life <= until_ms);
        let Some(latest_ms) = spans.iter().map(|span| span.last_ms.min(until_ms)).max() else { break };
        let reaching = spans.iter().filter(|span| span.last_ms + HOUR / 4 >= latest_ms);
        let Some(oldest) = reaching.min_by_key(|span| (span.first_ms, &span.name)) else { break };
        let time = scope.during(oldest.first_ms.max(scope.from_ms), oldest.last_ms.min(scope.until_ms));
        chosen.push(HistoryScope { instance: Some(oldest.name.clone()), ..time });
        until_ms = oldest.first_ms;
    }
    Ok(chosen)
}
