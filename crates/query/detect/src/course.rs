//! Finds the times at which the share of a function rose and fell.

use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::fleet::usual_length;
use crate::function_shares::Key;
use crate::grid::divide;
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::suspect::Suspect;
use crate::timeline::Timeline;

/// A rise that is over sooner is a spike or a job, unless a rollback ends it. So a weekly job of two hours is no
/// regression once it has ended, while one of five hours remains one.
pub(crate) const MIN_DURATION_MS: i64 = 4 * HOUR_MS;
/// The precision of the times. The sides of a step leave out this much around it.
pub(crate) const PRECISION_MS: i64 = 5 * MINUTE_MS;
/// The number of parts that each round of the search reads.
const PARTS: i64 = 6;
/// A share is back if it has less than this part of the rise.
pub(crate) const BACK: f64 = 0.4;

/// Returns the time within a scope at which the share of some keys went from one level to another.
pub(crate) async fn locate<H: History>(
    reader: &mut Reader<'_, H>,
    mut scope: HistoryScope,
    keys: &[Key],
    [old, new]: [f64; 2],
) -> Result<i64, H::Error> {
    loop {
        let step_ms = usual_length(scope.length(), PARTS);
        let parts = reader.cells(divide(&scope, step_ms)).await?;
        // The best time has the most evidence for the new level after it. A spike counts no more than that level.
        let (mut best, mut evidence) = ((0.0, scope.until_ms), 0.0);
        for (part, cell) in parts.iter().rev() {
            evidence += cell.samples * (((cell.share(keys).value - old) / (new - old)).clamp(-0.5, 1.5) - 0.5);
            if evidence > best.0 {
                best = (evidence, part.from_ms);
            }
        }
        let narrowed = scope.during((best.1 - step_ms).max(scope.from_ms), (best.1 + step_ms).min(scope.until_ms));
        if step_ms <= 2 * PRECISION_MS || narrowed.length() >= scope.length() {
            return Ok(best.1);
        }
        scope = narrowed;
    }
}

/// Returns the cells between which a share fell back for good. Drift and the jobs of other functions also lower a share,
/// so the fall must be sudden and last, or the share must stay low until the end.
pub(crate) fn recovery(timeline: &Timeline, suspect: &Suspect) -> Option<HistoryScope> {
    let points = &timeline.points;
    let progress = |at: usize| suspect.progress(points[at].value);
    let is_sudden = |at: usize| at.checked_sub(2).map_or(1.0, progress) - progress(at) > 0.5;
    let stays_low = |at: usize| points.len() - at > 2 && (at..points.len()).all(|later| progress(later) < BACK);
    let at = timeline.falls(suspect.levels, BACK, 2 * MIN_DURATION_MS).find(|at| is_sudden(*at) || stays_low(*at))?;
    Some(HistoryScope::all(points[at.saturating_sub(1)].from_ms, points[at].until_ms))
}

/// Returns whether the level before a rise was only a dip: the share had been as high for most of the hours before.
pub(crate) fn follows_dip(timeline: &Timeline, time_ms: i64, suspect: &Suspect) -> bool {
    let length = MIN_DURATION_MS.max(2 * timeline.step_ms);
    let is_high = |length: i64| timeline.median(time_ms - length, time_ms).is_some_and(|s| suspect.progress(s) > 0.7);
    is_high(length) && is_high(3 * length)
}
