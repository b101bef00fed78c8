//! Measures the lasting growth of the total of a process, by which instances are ranked.
//!
//! A time is divided into thirds, and the smaller of the two gains between them counts. So 100, 120, 140 has a growth
//! of 20, while a warm-up (100, 140, 140) and a late step (100, 100, 140) have none. A leak of the last hours is such a
//! late step in a life of a week. So ever shorter ends of the life, its [`suffixes`], are measured too, and added up.
//!
//! A leak is *fast* if it adds [`fast_growth`] within two hours. Its process may run out of memory soon, so it is
//! searched first, and already in a life of 25 minutes.

use flamestore_compare::heap_period;
use flamestore_model::time::MINUTE_MS;

use super::{MIN_FAST_LIFE_MS, MIN_LIFE_MS};
use crate::fleet::{Fleet, floor_to};
use crate::history::{HistoryScope, ValueMeaning};

/// A fast leak has added this part of the heap of its process. So 100 MiB more are fast in a process of 200 MiB, and
/// have to wait for [`MIN_LIFE_MS`] in one of 2 GiB.
const MIN_FAST_GROWTH: f64 = 0.4;
/// A fast leak has also added this many samples: 64 MiB in samples of 512 KiB, or 128 goroutines or threads. So a
/// process that goes from 20 to 40 MiB while it warms up has no fast leak.
const MIN_FAST_SAMPLES: f64 = 128.0;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct TotalGrowth {
    /// The process may have a fast leak. Only its stacks can tell.
    pub(super) is_fast: bool,
    /// The sum of the growths of all suffixes. It serves only to rank instances.
    pub(super) amount: f64,
}

impl TotalGrowth {
    pub(super) fn of(timeline: &Fleet, life: &HistoryScope, measure: ValueMeaning) -> TotalGrowth {
        let mut growth = TotalGrowth::default();
        for suffix in suffixes(life, true) {
            growth.add(TotalGrowth::of_thirds(timeline, &suffix, measure));
        }
        growth
    }

    /// There is no growth if a third lacks data.
    fn of_thirds(timeline: &Fleet, scope: &HistoryScope, measure: ValueMeaning) -> TotalGrowth {
        let levels = scope.parts(3).into_iter().map(|third| timeline.load_of_all(&third).per_instance());
        let levels = Vec::from_iter(levels.filter(|level| *level > 0.0));
        let [early, middle, late] = levels[..] else { return TotalGrowth::default() };
        // A fast leak adds a third of its growth from one third to the next. Half of that is enough to read the stacks.
        let min_fast_gain = fast_growth(early, measure) / 6.0;
        TotalGrowth {
            is_fast: scope.length() <= MIN_LIFE_MS && late - middle >= min_fast_gain,
            amount: (middle - early).min(late - middle),
        }
    }

    pub(super) fn add(&mut self, other: TotalGrowth) {
        self.is_fast |= other.is_fast;
        self.amount += other.amount;
    }
}

/// Returns the growth that a fast leak adds to a process of some level.
pub(crate) fn fast_growth(level: f64, measure: ValueMeaning) -> f64 {
    match measure.unit_bytes {
        Some(bytes) => (MIN_FAST_SAMPLES * heap_period(bytes, measure.period)).max(MIN_FAST_GROWTH * level),
        // Goroutines and threads follow the load more closely than memory does, so they must double.
        None => MIN_FAST_SAMPLES.max(level),
    }
}

/// Returns a life, its last 40 %, the last 40 % of that, and so on. For a day, these are 24, 9.6 and 3.8 hours. They end
/// with the first one of at most 8 hours. If a fast leak is searched, they go on to one of at most 75 minutes.
pub(crate) fn suffixes(life: &HistoryScope, is_for_fast_leak: bool) -> Vec<HistoryScope> {
    let short_enough_ms = if is_for_fast_leak { 3 * MIN_FAST_LIFE_MS } else { 4 * MIN_LIFE_MS };
    let mut all = vec![life.clone()];
    let mut length_ms = life.length();
    while length_ms > short_enough_ms {
        length_ms = floor_to(length_ms * 2 / 5, MINUTE_MS);
        all.push(life.during(life.until_ms - length_ms, life.until_ms));
    }
    all
}

#[cfg(test)]
mod tests {
    use flamestore_model::senders::WarmUp;

    use super::*;
    use crate::history::{LoadPoint, Method, VersionSeries};

    const MIB: f64 = 1024.0 * 1024.0;
    const HEAP: ValueMeaning = ValueMeaning {
        method: Method::Growth,
        unit_seconds: None,
        unit_bytes: Some(1.0),
        period: None,
        may_restart: true,
        warm_up: WarmUp::Quick,
        keeps_garbage: false,
    };

    #[test]
    fn a_fast_leak_is_large_by_itself_and_for_its_process() {
        let is_fast = |level_mib: f64, growth_mib: f64| growth_mib * MIB >= fast_growth(level_mib * MIB, HEAP);
        assert_eq!([is_fast(200.0, 100.0), is_fast(2048.0, 100.0), is_fast(20.0, 20.0)], [true, false, false]);
    }

    #[test]
    fn a_warm_up_and_a_late_step_have_no_lasting_growth() {
        let amount = |thirds: [f64; 3]| {
            let point =
                |at: usize| LoadPoint { time_ms: at as i64 * MINUTE_MS, value: thirds[at / 10], instances: 1.0 };
            let series = VersionSeries { version: String::new(), points: (0..30).map(point).collect(), profile_ms: 0 };
            let life = HistoryScope::all(0, 30 * MINUTE_MS);
            TotalGrowth::of(&Fleet::of(vec![series], MINUTE_MS, life.until_ms).unwrap(), &life, HEAP).amount
        };
        assert_eq!([[100.0, 120.0, 140.0], [100.0, 140.0, 140.0], [100.0, 100.0, 140.0]].map(amount), [20.0, 0.0, 0.0]);
    }
}
