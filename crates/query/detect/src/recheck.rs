//! Checks whether a known regression still holds, without a baseline.

use flamestore_model::frame::function_of;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use flamestore_report::regressions::ALL_FUNCTIONS;
use serde::{Deserialize, Serialize};

use crate::cell::Key;
use crate::contrast::MIN_SAMPLES;
use crate::detection::{Detected, DetectedKind};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::lives::MIN_LIFE_MS;
use crate::reader::{cell_of, cells_of};
use crate::screen::WINDOW_MS;
use crate::statistics::{CLEAR_SCORE, Share};
use crate::{amounts, canary};

/// A recheck reads at least this many profiles: two show that a version has ended, and the last can be missing.
const RECENT_PROFILES: i64 = 4;
/// A fast growth has ended if it stands still for this long.
const STILL_MS: i64 = 40 * MINUTE_MS;
/// Drift can take back a rise that is smaller than this part of the old share.
const MIN_CLEAR_RISE: f64 = 0.5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Recheck {
    Holds,
    Ended,
    /// There is too little data, or the share is between the old and the new one.
    Unknown,
}

/// Returns the state of a regression in the last minutes before a time.
pub async fn recheck<H: History>(
    history: &H,
    measure: ValueMeaning,
    known: &Detected,
    until_ms: i64,
) -> Result<Recheck, H::Error> {
    let mut recent = HistoryScope::all(until_ms - WINDOW_MS, until_ms);
    let Some(mut fleet) = Fleet::read(history, &recent).await? else { return Ok(Recheck::Unknown) };
    if RECENT_PROFILES * fleet.profile_ms > WINDOW_MS {
        recent.from_ms = until_ms - RECENT_PROFILES * fleet.profile_ms;
        fleet = Fleet::read(history, &recent).await?.unwrap_or(fleet);
    }
    let running: Vec<&Run> = fleet.runs.iter().filter(|run| !fleet.continues_after(run.until_ms)).collect();
    let is_version = |run: &Run, version: &Option<String>| version.as_ref() == Some(&run.version);
    if running.iter().all(|run| is_version(run, &known.previous_version)) {
        // The instances of the version may only have stopped sending.
        let has_replaced = fleet.continues_after(fleet.whole.from_ms);
        return Ok(if has_replaced { Recheck::Ended } else { Recheck::Unknown });
    }
    let of_version = running.iter().find(|run| is_version(run, &known.version));
    let newest = running.iter().rfind(|run| !is_version(run, &known.previous_version));
    let Some(run) = of_version.or(newest) else { return Ok(Recheck::Unknown) };
    if let Some(waiting) = known.waiting {
        // A finding without a version can be in another run than the newest.
        let found_in = running.iter().copied().find(|run| is_version(run, &known.regressed.version)).unwrap_or(*run);
        let holds = amounts::still_waits(history, measure.method, &fleet, found_in, known, waiting).await?;
        return Ok(if holds { Recheck::Holds } else { Recheck::Ended });
    }
    if known.function == ALL_FUNCTIONS {
        let cost = |run: &&Run| fleet.load(run, recent.from_ms, until_ms).per_instance();
        let old = running.iter().find(|run| is_version(run, &known.previous_version));
        let is_slower =
            of_version.zip(old).is_some_and(|(new, old)| cost(new) >= (1.0 + canary::MIN_CHANGE / 2.0) * cost(old));
        return Ok(if is_slower { Recheck::Holds } else { Recheck::Ended });
    }
    // Version 0.2 has stored findings about single lines, whose shares are not those of their functions.
    if function_of(&known.function) != known.function {
        return Ok(Recheck::Unknown);
    }
    let is_fast = known.kind == DetectedKind::Growth && known.regressed.until_ms - known.since_ms < MIN_LIFE_MS * 4 / 5;
    if is_fast && stands_still(history, measure, known, until_ms).await? {
        return Ok(Recheck::Ended);
    }
    let cell = cell_of(history, measure, run.scope(recent.from_ms, until_ms)).await?;
    if cell.samples < MIN_SAMPLES && known.kind != DetectedKind::Growth {
        return Ok(Recheck::Unknown);
    }
    let share = cell.share(&[Key::total(&known.function)]);
    let rise = known.after.share - known.before.share;
    let progress = (share.value - known.before.share) / rise;
    let is_same_code = known.regressed.version.as_deref().unwrap_or("") == run.version;
    let is_below = Share { value: known.after.share, samples: cell.samples }.score(share, 0.0) < -CLEAR_SCORE;
    Ok(if progress >= 0.5 || (of_version.is_some() && known.kind == DetectedKind::Growth) {
        Recheck::Holds
    } else if known.kind == DetectedKind::Growth {
        // A restart frees the memory and fixes nothing. Only the full analysis can tell.
        Recheck::Unknown
    } else if is_same_code && rise < MIN_CLEAR_RISE * known.before.share {
        if of_version.is_some() { Recheck::Holds } else { Recheck::Unknown }
    } else if progress < 0.35 && is_below {
        Recheck::Ended
    } else {
        Recheck::Unknown
    })
}

/// A fast growth is reported before it can be told from a cache that fills up. Returns whether it has stopped in the process
/// that had it. The mean of several would be flat if they restart in turn.
async fn stands_still<H: History>(
    history: &H,
    measure: ValueMeaning,
    known: &Detected,
    until_ms: i64,
) -> Result<bool, H::Error> {
    let scope = known.regressed.during(until_ms - STILL_MS, until_ms);
    let Some(process) = Fleet::read(history, &scope).await? else { return Ok(false) };
    let (parts, mut levels) = (scope.parts(4), Vec::new());
    for (part, cell) in parts.iter().zip(cells_of(history, measure, &parts).await?) {
        let level = process.load(&process.whole, part.from_ms, part.until_ms).per_instance();
        levels.push(level * cell.share(&[Key::total(&known.function)]).value);
    }
    levels.sort_by(f64::total_cmp);
    let expected = known.growth_per_hour.unwrap_or(0.0) * STILL_MS as f64 / HOUR_MS as f64;
    Ok(matches!(levels[..], [low, .., high] if low > 0.0 && high - low < 0.1 * expected))
}
