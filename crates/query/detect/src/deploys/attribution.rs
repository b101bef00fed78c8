//! Decides whether a version has caused a difference to its predecessor. It has not in these cases:
//!
//! | case | example | function |
//! |---|---|---|
//! | The work has only moved | The canary has become the leader, and runs its job | [`is_taken_over`] |
//! | Only the time coincides | A spike, a daily job, or a feature flag that changes both versions | [`belongs_to_version`] |
//! | The cost is an old one | A rollback loses a saving | [`is_restored_by_rollback`] |

use flamestore_compare::Sides;
use flamestore_model::senders::WarmUp;

use super::{Deploy, MIN_AGE_MS};
use crate::change_point::{MIN_DURATION_MS, RECOVERED_PART};
use crate::fleet::Fleet;
use crate::grid::Grid;
use crate::history::History;
use crate::reader::Reader;
use crate::statistics::{LIKELY_SCORE, MAX_PART_OF_RISE, Share};
use crate::suspect::Suspect;
use crate::window::SIDE_MS;

/// The least change in a short window. A function that adds 10 % to a new version is reported after [`MIN_AGE_MS`]. One
/// that adds 2 % may only fill a cache, and is reported once the window is as long as the slowest warm-up.
pub(crate) const MIN_EARLY_CHANGE: f64 = 0.04;
/// The number of slices of a side that must all show some work. A spike of ten minutes is missing in one of them.
const SLICES: i64 = 3;

/// Returns whether the old instances have given up the work of a suspect, as a leader does with its job. They must
/// still run, and against each slice of the time before the deploy:
///
/// - their share has fallen below half, beyond sampling;
/// - they have lost at least 80 % of the amount that the new instances have gained.
pub(super) async fn is_taken_over<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let Sides { before: old, after: new } = deploy.spans(fleet);
    if old.until_ms < new.from_ms + MIN_AGE_MS {
        return Ok(false);
    }
    let windows = &deploy.contrast.windows;
    let former_rate = fleet.load(old, new.from_ms - SIDE_MS, new.from_ms).mean();
    let now = deploy.contrast.shares.before.share(&suspect.keys);
    let remaining_amount = now.value * windows.before.load.mean();
    let min_lost_amount = 0.8 * suspect.rise() * windows.after.load.mean();
    let slices = reader.cells(old.scope(new.from_ms - SIDE_MS, new.from_ms).parts(SLICES)).await?;
    let has_lost_it = slices.iter().all(|slice| {
        let former = slice.shares.share(&suspect.keys);
        let has_fallen = now.value < former.value / 2.0 && now.score(former, 0.0) > LIKELY_SCORE;
        has_fallen && former.value * former_rate - remaining_amount >= min_lost_amount
    });
    Ok(!slices.is_empty() && has_lost_it)
}

/// Returns whether a change came with a version, and not just at about its time. All of these must hold:
///
/// - It is large, or its window is long.
/// - The new version has it in its first minutes and in each slice. A later step or a spike fails that.
/// - The old version does not have it in its last minutes. A feature flag changes both versions.
/// - The new version still has it after its window. The grid cannot tell that for a canary.
/// - If the version is young, it is no daily job.
pub(super) async fn belongs_to_version<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    grid: &Grid,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let Sides { before: old, after: new } = deploy.spans(fleet);
    let Sides { before, after } = &deploy.contrast.windows;
    if after.load.covered_ms < WarmUp::Slow.ms() as f64 && suspect.change < MIN_EARLY_CHANGE {
        return Ok(false);
    }
    let window = &after.scope;
    let end_of_old = old.scope(new.from_ms.min(before.scope.until_ms - MIN_AGE_MS), before.scope.until_ms);
    let next_window = new.scope(window.until_ms, window.until_ms + window.length());
    let first_minutes = new.scope(window.from_ms, window.from_ms + (window.length() / SLICES / 2).max(MIN_AGE_MS));
    let scopes = [vec![end_of_old, next_window, first_minutes], window.parts(SLICES)].concat();
    let [end_of_old, next_window, slices @ ..] = &reader.all_shares(&scopes).await?[..] else { return Ok(false) };

    let sides = deploy.contrast.shares_of(suspect.portion());
    if slices.iter().any(|slice| slice.total > 0.0 && lacks_rise(suspect, sides, slice.share(suspect.portion()))) {
        return Ok(false);
    }
    if end_of_old.total > 0.0 && has_rise(suspect, sides, end_of_old.share(suspect.portion())) {
        return Ok(false);
    }
    let next = next_window.share(suspect.portion());
    if next.samples > 0.0 && suspect.progress(next.value) < MAX_PART_OF_RISE && lacks_rise(suspect, sides, next) {
        return Ok(false);
    }
    let is_young = new.until_ms - new.from_ms < MIN_DURATION_MS;
    Ok(!(is_young && grid.timeline(suspect.portion()).is_daily(new.from_ms, suspect.levels, 0)))
}

/// Returns whether a share is near the old level, and below the new one beyond sampling.
fn lacks_rise(suspect: &Suspect, sides: Sides<Share>, share: Share) -> bool {
    suspect.progress(share.value) < RECOVERED_PART && sides.after.score(share, 0.0) < -LIKELY_SCORE
}

/// Returns whether a share is near the new level, and above the old one beyond sampling.
fn has_rise(suspect: &Suspect, sides: Sides<Share>, share: Share) -> bool {
    suspect.has_risen(share.value) && sides.before.score(share, 0.0) > LIKELY_SCORE
}

/// Returns whether a deploy goes back to an older version, which had that cost before it was replaced.
pub(super) async fn is_restored_by_rollback<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    deploy: &Deploy,
    suspect: &Suspect,
) -> Result<bool, H::Error> {
    let Sides { before: old, after: new } = deploy.spans(fleet);
    let older = fleet.spans.iter().take_while(|span| span.version != old.version);
    let Some(earlier) = older.filter(|span| span.version == new.version && span.from_ms < new.from_ms).last() else {
        return Ok(false);
    };
    let shares = reader.shares(&earlier.scope(earlier.until_ms - SIDE_MS, earlier.until_ms)).await?;
    Ok(shares.total > 0.0 && suspect.has_risen(shares.share(suspect.portion()).value))
}
