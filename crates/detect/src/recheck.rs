//! Checks whether a known regression still holds, without a baseline.

use serde::{Deserialize, Serialize};

use crate::MINUTE;
use crate::cell::Key;
use crate::contrast::MIN_SAMPLES;
use crate::detection::{Detected, DetectedKind};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::cell_of;
use crate::statistics::Share;

/// The time that is read.
const RECENT: i64 = 15 * MINUTE;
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
    let recent = HistoryScope::all(until_ms - RECENT, until_ms);
    let Some(fleet) = Fleet::read(history, &recent).await? else { return Ok(Recheck::Unknown) };
    let running: Vec<&Run> = fleet.runs.iter().filter(|run| !fleet.continues_after(run.until_ms)).collect();
    let is_version = |run: &Run, version: &Option<String>| version.as_ref() == Some(&run.version);
    if running.iter().all(|run| is_version(run, &known.previous_version)) {
        // The instances of the version may only have stopped sending.
        let has_replaced = fleet.continues_after(fleet.whole.from_ms);
        return Ok(if has_replaced { Recheck::Ended } else { Recheck::Unknown });
    }
    let own = running.iter().find(|run| is_version(run, &known.version));
    let newest = running.iter().rfind(|run| !is_version(run, &known.previous_version));
    let Some(run) = own.or(newest) else { return Ok(Recheck::Unknown) };
    let cell = cell_of(history, measure, run.scope(recent.from_ms, until_ms)).await?;
    if cell.samples < MIN_SAMPLES && known.kind != DetectedKind::Growth {
        return Ok(Recheck::Unknown);
    }
    let share = cell.share(&[Key::total(&known.function)]);
    let rise = known.after.share - known.before.share;
    let progress = (share.value - known.before.share) / rise;
    let is_same_code = known.regressed.version.as_deref().unwrap_or("") == run.version;
    let is_below = Share { value: known.after.share, samples: cell.samples }.score(share, 0.0) < -4.0;
    Ok(if progress >= 0.5 || (own.is_some() && known.kind == DetectedKind::Growth) {
        Recheck::Holds
    } else if known.kind == DetectedKind::Growth {
        // A restart frees the memory and fixes nothing. Only the full analysis can tell.
        Recheck::Unknown
    } else if is_same_code && rise < MIN_CLEAR_RISE * known.before.share {
        if own.is_some() { Recheck::Holds } else { Recheck::Unknown }
    } else if progress < 0.35 && is_below {
        Recheck::Ended
    } else {
        Recheck::Unknown
    })
}
