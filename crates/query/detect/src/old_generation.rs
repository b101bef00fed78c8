//! Judges the heap of a JVM by its levels after collections of the old generation.
//!
//! Its profiler counts dead objects until such a collection finds them. So a full cache that evicts entries grows like a
//! leak, and only the *floors*, the levels just after the collections, tell them apart:
//!
//! ```text
//!   full cache     /|  /|  /|            leak            /|
//!                 / | / | / |                       /|  / |/
//!                /  |/  |/  |/                 /|  / |/
//!                                             / |/
//! ```
//!
//! No label shows a collection, so it is inferred from a fall of the total.
//!
//! | floors of a life | the search reads | a leak is |
//! |---|---|---|
//! | two or more, over half of its time | the floors | a finding |
//! | fewer | all levels | a notice, until it [outlasts garbage](OldCollections::confirm) |

use flamestore_model::senders::WarmUp;

use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, LoadPoint, ValueMeaning};
use crate::leaks::min_amount;
use crate::levels::{CELLS, Cells, GaugeReadings, resolution};
use crate::lives::{MIN_FAST_LIFE_MS, MIN_LIFE_MS, shortest_ramp_ms};
use crate::ramp::Ramp;

/// The reason of a notice.
pub(crate) const UNCONFIRMED: &str = "the JVM counts dead objects until it collects its old generation, and two such collections have not confirmed it yet";

/// A collection lowers the heap below this part. Young objects that survive for a moment move it by a few percent.
const MAX_REMAINING: f64 = 0.9;

/// The collections in the life of a process.
#[derive(Debug, Clone)]
pub(crate) struct OldCollections {
    life: HistoryScope,
    /// The times of the floors.
    times_ms: Vec<i64>,
}

impl OldCollections {
    pub(crate) fn of(timeline: &Fleet, life: &HistoryScope, measure: ValueMeaning) -> OldCollections {
        let points =
            timeline.whole.points.iter().filter(|point| (life.from_ms..life.until_ms).contains(&point.time_ms));
        let profiles = Vec::from_iter(points.step_by((resolution(timeline) / timeline.step_ms) as usize));
        let levels = Vec::from_iter(profiles.iter().copied().map(LoadPoint::per_instance));
        let floors = (0..levels.len()).filter(|at| is_floor(&levels, *at, min_amount(measure)));
        OldCollections { life: life.clone(), times_ms: floors.map(|at| profiles[at].time_ms).collect() }
    }

    /// Returns whether the floors can stand for the life. Of only two, the first must be after the warm-up, in which a cache
    /// is not yet full.
    pub(crate) fn cover_life(&self) -> bool {
        let [first_ms, between @ .., last_ms] = &self.times_ms[..] else { return false };
        let min_length_ms = (self.life.length() / 2).max(shortest_ramp_ms(MIN_FAST_LIFE_MS));
        let is_warm = first_ms - self.life.from_ms >= WarmUp::Slow.ms();
        last_ms - first_ms >= min_length_ms && (is_warm || !between.is_empty())
    }

    /// Returns whether a growth is known to be more than garbage. One of these must hold:
    ///
    /// - It was found in the floors.
    /// - It has lasted as long as a slow leak must, and through two collections.
    /// - It has lasted that long, and twice as long as any wait for a collection. A collection that frees nothing is invisible.
    pub(crate) fn confirm(&self, ramp: &Ramp) -> bool {
        let survived = self.times_ms.iter().filter(|time_ms| **time_ms as f64 > ramp.start_ms).count();
        let starts_ms = std::iter::once(&self.life.from_ms).chain(&self.times_ms);
        let longest_wait_ms = starts_ms.zip(&self.times_ms).map(|(from_ms, until_ms)| until_ms - from_ms).max();
        let duration_ms = ramp.duration_ms() as i64;
        let is_long = duration_ms >= shortest_ramp_ms(MIN_LIFE_MS);
        self.cover_life() || (is_long && (survived >= 2 || duration_ms > 2 * longest_wait_ms.unwrap_or(0)))
    }

    /// Reads the floors within a scope, or evenly chosen ones of them. If they are too few for a [`Ramp`], the levels between
    /// them are interpolated.
    pub(crate) async fn read_floors<H: History>(
        &self,
        history: &H,
        common_caller: Option<&str>,
        timeline: &Fleet,
        scope: &HistoryScope,
    ) -> Result<GaugeReadings, H::Error> {
        let within = Vec::from_iter(self.times_ms.iter().filter(|it| (scope.from_ms..scope.until_ms).contains(it)));
        if within.len() < 2 {
            return Ok(GaugeReadings::default());
        }
        let count = within.len().min(CELLS as usize);
        let chosen = (0..count).map(|n| *within[n * (within.len() - 1) / (count - 1)]);
        let scopes = chosen.map(|time_ms| scope.during(time_ms, time_ms + resolution(timeline))).collect();
        let floors = GaugeReadings::read_cells(history, common_caller, Cells { timeline, scopes }).await?;
        Ok(if Ramp::has_enough(floors.cells.len()) { floors } else { floors.interpolated() })
    }
}

/// Returns whether a large fall ends at a level. It can take several profiles, as the mixed collections of G1 do. The end of
/// a spike of one profile is none.
fn is_floor(levels: &[f64], at: usize, min_fall: f64) -> bool {
    let Some(peak) = (1..=at).rfind(|peak| levels[peak - 1] <= levels[*peak]) else { return false };
    let has_ended = levels.get(at + 1).is_some_and(|next| *next >= levels[at]);
    let is_large = levels[at] < MAX_REMAINING * levels[peak] && levels[peak] - levels[at] >= min_fall;
    has_ended && is_large && levels[at] < levels[peak - 1]
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::MINUTE_MS;

    use super::*;

    fn floors(levels: &[u32]) -> Vec<usize> {
        let levels = Vec::from_iter(levels.iter().copied().map(f64::from));
        (0..levels.len()).filter(|at| is_floor(&levels, *at, 10.0)).collect()
    }

    #[test]
    fn a_floor_ends_a_large_fall() {
        // The MiB of a real JVM with G1, in its minutes 9 to 20.
        assert_eq!(floors(&[60, 72, 71, 82, 91, 100, 110, 118, 128, 83, 97, 104]), [9]);
        assert_eq!(floors(&[180, 200, 185, 170, 175]), [3], "mixed collections");
        assert_eq!(floors(&[100, 101, 150, 102, 103]), [0_usize; 0], "a spike");
        assert_eq!(floors(&[19, 20, 15, 16]), [0_usize; 0], "a few samples");
    }

    #[test]
    fn floors_cover_a_life_if_they_span_half_of_it() {
        let cover = |minutes: &[i64], age: i64| {
            let times_ms = minutes.iter().map(|minute| minute * MINUTE_MS).collect();
            OldCollections { life: HistoryScope::all(0, age * MINUTE_MS), times_ms }.cover_life()
        };
        assert_eq!([cover(&[17], 28), cover(&[17, 40], 45), cover(&[17, 40], 60)], [false, true, false]);
        assert_eq!([cover(&[5, 40], 45), cover(&[5, 20, 40], 45)], [false, true]);
    }
}
