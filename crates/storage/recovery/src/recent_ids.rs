//! The ids of recently stored profiles, in memory.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{ProfileId, RETRY_WINDOW};
use foldhash::fast::RandomState;

/// The window and the maximum number of ids are divided into this many parts, which expire as a whole.
const PARTS: u32 = 6;

#[derive(Debug)]
pub struct RecentIds {
    /// Oldest first.
    parts: VecDeque<Part>,
    max_ids: usize,
    clock: Arc<dyn Clock>,
}

#[derive(Debug, Default)]
struct Part {
    /// Monotonic times of the first and the last insertion.
    first_nanos: u64,
    last_nanos: u64,
    ids: HashSet<ProfileId, RandomState>,
    series: HashSet<u32, RandomState>,
}

impl RecentIds {
    /// Beyond `max_ids`, the oldest ids are forgotten early.
    pub fn new(max_ids: usize, clock: Arc<dyn Clock>) -> Self {
        RecentIds { parts: VecDeque::new(), max_ids, clock }
    }

    pub fn insert(&mut self, id: ProfileId) {
        let part = self.newest();
        part.ids.insert(id);
        part.series.extend(id.series());
    }

    /// Adds only the series of an id.
    pub fn insert_series(&mut self, id: ProfileId) {
        self.newest().series.extend(id.series());
    }

    pub fn contains(&self, id: ProfileId) -> bool {
        self.parts.iter().any(|part| part.ids.contains(&id))
    }

    pub fn contains_series(&self, id: ProfileId) -> bool {
        id.series().is_some_and(|series| self.parts.iter().any(|part| part.series.contains(&series)))
    }

    /// Forgets ids that are older than the window.
    pub fn expire(&mut self) {
        while self.parts.pop_front_if(|part| self.clock.since(part.last_nanos) > RETRY_WINDOW).is_some() {}
    }

    fn newest(&mut self) -> &mut Part {
        let now = self.clock.monotonic_nanos();
        let is_open = |part: &Part| {
            Duration::from_nanos(now.saturating_sub(part.first_nanos)) < RETRY_WINDOW / PARTS
                && part.ids.len().max(part.series.len()) < self.max_ids.div_ceil(PARTS as usize)
        };
        if !self.parts.back().is_some_and(is_open) {
            self.expire();
            while self.parts.iter().map(|part| part.ids.len().max(part.series.len())).sum::<usize>() > self.max_ids {
                let age = self.parts.pop_front().map(|part| self.clock.since(part.last_nanos).as_secs());
                tracing::warn!(
                    max_ids = self.max_ids,
                    window_seconds = age,
                    "retries are recognised for less than 30 minutes: add ingesters, or raise their memory limit"
                );
            }
            self.parts.push_back(Part { first_nanos: now, ..Part::default() });
        }
        let last = self.parts.len() - 1;
        self.parts[last].last_nanos = now;
        &mut self.parts[last]
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    fn id(n: u32) -> ProfileId {
        ProfileId::of_content(n, n.into())
    }

    #[test]
    fn ids_are_kept_for_30_to_36_minutes() {
        let clock = ManualClock::at_nanos(0);
        let mut ids = RecentIds::new(1000, clock.clone());
        for minute in 0..100 {
            ids.insert(id(minute));
            ids.expire();
            assert!((minute.saturating_sub(30)..=minute).all(|n| ids.contains(id(n)) && ids.contains_series(id(n))));
            assert!((0..minute.saturating_sub(35)).all(|n| !ids.contains(id(n)) && !ids.contains_series(id(n))));
            clock.advance(Duration::from_secs(60));
        }
    }

    #[test]
    fn the_oldest_ids_are_forgotten_at_the_limit() {
        let mut ids = RecentIds::new(600, ManualClock::at_nanos(0));
        (0..5000).for_each(|n| ids.insert(id(n)));
        assert!((4400..5000).all(|n| ids.contains(id(n))) && (0..4300).all(|n| !ids.contains(id(n))));
    }
}
