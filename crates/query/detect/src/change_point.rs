//! Finds the times at which the share of a function rose and fell.
//!
//! The grid shows such a time only to a cell, which can be hours long. [`locate_change`] reads that time in six parts,
//! takes the best boundary, and repeats that around it: from 6 hours to parts of an hour, of 30 minutes, and of 10.

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::fleet::usual_length;
use crate::function_shares::Portion;
use crate::grid::divide;
use crate::history::{History, HistoryScope};
use crate::reader::{Cell, Reader};
use crate::suspect::Suspect;
use crate::timeline::{Timeline, progress};

/// A rise that is over sooner is a spike or a job, unless a rollback ends it. So a weekly job of two hours is no
/// regression once it has ended, while one of five hours remains one.
pub(crate) const MIN_DURATION_MS: i64 = 4 * HOUR_MS;
/// The precision of the times: the search stops at parts of at most 10 minutes. A step at 9:17 is found at 9:15 or 9:20.
/// Its sides end this long before that time and start this long after it, so neither has both levels.
pub(crate) const PRECISION_MS: i64 = 5 * MINUTE_MS;
/// The number of parts that each round of the search reads.
const PARTS: i64 = 6;
/// A share has recovered if it keeps less than this part of a rise. After a rise from 10 to 20 %, 13 % has, and 15 %
/// has not.
pub(crate) const RECOVERED_PART: f64 = 0.4;

/// Returns the time within a scope at which the share of some keys went from one level to another.
pub(crate) async fn locate_change<H: History>(
    reader: &mut Reader<'_, H>,
    mut scope: HistoryScope,
    portion: Portion<'_>,
    levels: Sides<f64>,
) -> Result<i64, H::Error> {
    loop {
        let step_ms = usual_length(scope.length(), PARTS);
        let parts = reader.cells(divide(&scope, step_ms)).await?;
        let time_ms = best_boundary(&parts, portion, levels).unwrap_or(scope.until_ms);
        let narrowed = scope.during((time_ms - step_ms).max(scope.from_ms), (time_ms + step_ms).min(scope.until_ms));
        if step_ms <= 2 * PRECISION_MS || narrowed.length() >= scope.length() {
            return Ok(time_ms);
        }
        scope = narrowed;
    }
}

/// Returns the start of the part from which on the samples favour the second level most, if they ever do. This is a
/// cumulative sum from the end. Each part is clamped, so that a spike cannot outweigh the parts around it.
fn best_boundary(parts: &[Cell], portion: Portion<'_>, levels: Sides<f64>) -> Option<i64> {
    let mut sum = 0.0;
    let mut best_sum = 0.0;
    let mut best_ms = None;
    for Cell { scope, shares } in parts.iter().rev() {
        sum += shares.samples * (progress(levels, shares.share(portion).value).clamp(-0.5, 1.5) - 0.5);
        if sum > best_sum {
            best_sum = sum;
            best_ms = Some(scope.from_ms);
        }
    }
    best_ms
}

/// Returns the two cells between which a share fell back for good. Drift and the jobs of other functions also lower a
/// share. So it must lose half of the rise within two cells and stay low for eight hours, or stay low until the end.
pub(crate) fn recovery(timeline: &Timeline, suspect: &Suspect) -> Option<HistoryScope> {
    let points = &timeline.points;
    let progress = |at: usize| suspect.progress(points[at].value);
    let is_sudden = |at: usize| at.checked_sub(2).map_or(1.0, progress) - progress(at) > 0.5;
    let stays_low = |at: usize| points.len() - at > 2 && (at..points.len()).all(|it| progress(it) < RECOVERED_PART);
    let mut falls = timeline.falls(suspect.levels, RECOVERED_PART, 2 * MIN_DURATION_MS);
    let at = falls.find(|at| is_sudden(*at) || stays_low(*at))?;
    Some(HistoryScope::all(points[at.saturating_sub(1)].from_ms, points[at].until_ms))
}

/// Returns whether a rise only ends a dip: the share had 70 % of it for most of the 4 and of the 12 hours before. The
/// end of another function's job is such a rise.
pub(crate) fn ends_dip(timeline: &Timeline, time_ms: i64, suspect: &Suspect) -> bool {
    let length_ms = MIN_DURATION_MS.max(2 * timeline.step_ms);
    let medians = [length_ms, 3 * length_ms].map(|length_ms| timeline.median(time_ms - length_ms, time_ms));
    medians.into_iter().all(|median| median.is_some_and(|share| suspect.progress(share) > 0.7))
}
