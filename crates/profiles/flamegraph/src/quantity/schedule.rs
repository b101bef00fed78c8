//! Finds the interval at which an instance sends, for profiles that do not tell for how long they stand. Only profiles
//! nearby count, so that the result is the same in every range.

use flamestore_model::time::SECOND_NANOS;

/// The longest interval that is recognised: five minutes, with some delay.
pub(super) const MAX_INTERVAL: i64 = 310 * SECOND_NANOS;
/// Profiles that follow each other more quickly are files that someone has uploaded together.
const MIN_INTERVAL: i64 = SECOND_NANOS / 2;
/// The profiles nearby are at most this many on each side, and at most this far away.
pub(super) const NEIGHBOURS: usize = 4;
pub(super) const NEIGHBOURHOOD: i64 = 2 * MAX_INTERVAL;

/// The time of one profile among those of its instance.
#[derive(Clone, Copy)]
pub(super) struct Schedule<'a> {
    /// The distinct times of all profiles, sorted.
    pub(super) times: &'a [i64],
    pub(super) at: usize,
}

impl Schedule<'_> {
    /// The median distance between the profiles around the time.
    pub(super) fn usual_interval(self) -> Option<i64> {
        let mut distances = Distances::default();
        median(self.distances(&mut distances))
    }

    /// The same if the profiles follow a fixed plan. Otherwise their distances are idle time: a profile without samples is
    /// not stored. Two profiles are no plan.
    pub(super) fn fixed_interval(self) -> Option<i64> {
        let mut distances = Distances::default();
        let distances = self.distances(&mut distances);
        let interval = median(distances)?;
        let on_plan = distances.iter().filter(|distance| distance.abs_diff(interval) <= (interval / 10).unsigned_abs());
        (on_plan.count() >= 2 && distances[0] >= interval - interval / 10).then_some(interval)
    }

    /// The shortest distance between the profiles around the time.
    pub(super) fn shortest_interval(self) -> Option<i64> {
        self.distances(&mut Distances::default()).first().copied().filter(is_interval)
    }

    /// The distance to the next profile.
    pub(super) fn until_next(self) -> Option<i64> {
        Some(self.times.get(self.at + 1)?.saturating_sub(self.times[self.at]))
    }

    /// Returns the distances between the profiles around the time, sorted.
    fn distances(self, distances: &mut Distances) -> &[i64] {
        let Schedule { times, at } = self;
        let time = times[at];
        let around = &times[at.saturating_sub(NEIGHBOURS)..times.len().min(at + NEIGHBOURS + 1)];
        let is_near = |other: &i64| other.abs_diff(time) <= NEIGHBOURHOOD.unsigned_abs();
        let mut count = 0;
        for pair in around.windows(2).filter(|pair| pair.iter().all(is_near)) {
            distances[count] = pair[1] - pair[0];
            count += 1;
        }
        distances[..count].sort_unstable();
        &distances[..count]
    }
}

type Distances = [i64; 2 * NEIGHBOURS];

/// The lower median of sorted distances, if it can be an interval.
fn median(distances: &[i64]) -> Option<i64> {
    distances.get(distances.len().checked_sub(1)? / 2).copied().filter(is_interval)
}

fn is_interval(distance: &i64) -> bool {
    (MIN_INTERVAL..=MAX_INTERVAL).contains(distance)
}
