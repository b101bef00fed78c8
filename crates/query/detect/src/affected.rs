//! Counts the instances that have a change.

use crate::contrast::Suspect;
use crate::statistics::{LIKELY_SCORE, MAX_PART_OF_RISE, Share};

/// Returns the part of some instances that has the change of a suspect. `variance` is the relative one between equal instances.
///
/// The new level is that of the changed instances alone. The mean of all is near the old level if only a few have changed.
pub(crate) fn affected_part(suspect: &Suspect, instances: &[Share], variance: f64) -> f64 {
    let changed = instances.iter().filter(|share| suspect.progress(share.value) >= MAX_PART_OF_RISE);
    let new = Share::pooled(changed.copied());
    let old = suspect.levels.before;
    let is_unaffected = |share: &&Share| {
        share.value - old < MAX_PART_OF_RISE * (new.value - old) && new.score(**share, variance) < -LIKELY_SCORE
    };
    // If none of them has changed, one that was not read has.
    let unaffected = if new.samples > 0.0 { instances.iter().filter(is_unaffected).count() } else { instances.len() };
    1.0 - unaffected as f64 / instances.len().max(unaffected + 1) as f64
}
