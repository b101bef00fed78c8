//! The windows of time that recording rules evaluate, and how far each rule has been written.

use std::collections::BTreeMap;
use std::time::Duration;

use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{TenantId, TimeRange};
use serde::{Deserialize, Serialize};

/// Maximum number of windows in one query.
const MAX_WINDOWS: i64 = 10;

/// The stored progress of a tenant. docs/internals/findings-format.md describes the format.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RuleProgress {
    /// The end of the last finished window, by rule id.
    pub(super) written_until_ms: BTreeMap<String, i64>,
}

impl RuleProgress {
    /// Forgets the progress that a process with a wrong clock has stored, so that these rules start like new ones.
    pub(super) fn discard_future(&mut self, tenant: &TenantId, now_ms: i64) {
        for (rule, until_ms) in self.written_until_ms.extract_if(.., |_, until_ms| *until_ms > now_ms) {
            tracing::warn!(
                %tenant, rule, seconds_ahead = until_ms.saturating_sub(now_ms) / 1000,
                "a recording rule restarts with the newest window, because its progress is in the future: check the clocks"
            );
        }
    }

    /// Takes the rules of `newer`. No rule moves back, because another process may have written more.
    pub(super) fn update(&mut self, newer: &RuleProgress) {
        let stored = std::mem::replace(&mut self.written_until_ms, newer.written_until_ms.clone());
        for (id, until_ms) in &mut self.written_until_ms {
            *until_ms = stored.get(id).map_or(*until_ms, |stored| *stored.max(until_ms));
        }
    }
}

/// Windows end at the multiples of the interval since the epoch.
#[derive(Debug, Clone, Copy)]
pub(super) struct Schedule {
    interval_ms: i64,
    /// The end of the newest window that may be evaluated.
    due_ms: i64,
    /// The start of the oldest window that is still written.
    oldest_ms: i64,
}

impl Schedule {
    pub(super) fn at(now_ms: i64, interval: Duration, delay: Duration, max_catch_up: Duration) -> Self {
        let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
        let interval_ms = millis(interval).max(1);
        let due_ms = now_ms.saturating_sub(millis(delay)).max(0) / interval_ms * interval_ms;
        Schedule { interval_ms, due_ms, oldest_ms: (due_ms - millis(max_catch_up) / interval_ms * interval_ms).max(0) }
    }

    /// Returns the progress of a new rule, which starts with the newest due window.
    pub(super) fn start_ms(self) -> i64 {
        (self.due_ms - self.interval_ms).max(0)
    }

    /// Moves the progress past the windows that are too old. Returns their number.
    pub(super) fn skip_old(self, written_until_ms: &mut i64) -> u64 {
        let skipped_ms = u64::try_from(self.oldest_ms.saturating_sub(*written_until_ms)).unwrap_or(0);
        *written_until_ms = self.oldest_ms.max(*written_until_ms);
        skipped_ms.div_ceil(self.interval_ms.unsigned_abs())
    }

    /// Returns the next due windows. After a change of the interval, the first one can be shorter.
    pub(super) fn after(self, written_until_ms: i64) -> Option<Windows> {
        let first = written_until_ms / self.interval_ms;
        let count = (self.due_ms / self.interval_ms - first).min(MAX_WINDOWS);
        let ends_ms: Vec<i64> = (1..=count).map(|n| (first + n) * self.interval_ms).collect();
        (count > 0).then_some(Windows { start_ms: written_until_ms, ends_ms })
    }

    pub(super) fn lag_seconds(self, written_until_ms: i64) -> i64 {
        self.due_ms.saturating_sub(written_until_ms).max(0) / 1000
    }
}

/// Adjacent windows. Each includes its end but not its start, like a step of `SelectSeries`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Windows {
    pub(super) start_ms: i64,
    pub(super) ends_ms: Vec<i64>,
}

impl Windows {
    pub(super) fn range(&self) -> TimeRange {
        let end_ms = self.ends_ms.last().unwrap_or(&self.start_ms);
        TimeRange { from_nanos: self.start_ms * MILLISECOND_NANOS + 1, to_nanos: end_ms * MILLISECOND_NANOS }
    }

    /// Returns the last time of each window.
    pub(super) fn ends_nanos(&self) -> Vec<i64> {
        self.ends_ms.iter().map(|end_ms| end_ms * MILLISECOND_NANOS).collect()
    }
}

#[cfg(test)]
mod tests {
    use flamestore_objstore::Bucket;
    use flamestore_objstore::document::EditLocks;

    use super::*;
    use crate::rules::recorder::progress_document;

    const MINUTE: i64 = 60_000;

    /// Windows of a minute, a delay of two minutes, and an hour of catch-up.
    fn schedule(now_ms: i64) -> Schedule {
        Schedule::at(now_ms, Duration::from_secs(60), Duration::from_secs(120), Duration::from_secs(3600))
    }

    fn ends(now_ms: i64, written_until_ms: i64) -> Vec<i64> {
        schedule(now_ms).after(written_until_ms).map_or_else(Vec::new, |windows| windows.ends_ms)
    }

    #[test]
    fn a_window_is_due_when_the_delay_has_passed() {
        assert!(ends(103 * MINUTE - 1, 100 * MINUTE).is_empty());
        assert_eq!(ends(103 * MINUTE, 100 * MINUTE), [101 * MINUTE]);
        assert_eq!(ends(103 * MINUTE, schedule(103 * MINUTE).start_ms()), [101 * MINUTE]);
    }

    #[test]
    fn a_clock_that_went_back_by_less_than_the_delay_repeats_no_window() {
        assert!(ends(101 * MINUTE, 100 * MINUTE).is_empty());
        assert_eq!(schedule(101 * MINUTE).lag_seconds(100 * MINUTE), 0);
    }

    #[test]
    fn catching_up_is_bounded() {
        let schedule = schedule(202 * MINUTE);
        let mut until = 100 * MINUTE;
        assert_eq!((schedule.skip_old(&mut until), until), (40, 140 * MINUTE));
        assert_eq!((schedule.skip_old(&mut until), schedule.lag_seconds(until)), (0, 3600));
        assert_eq!(schedule.after(until).unwrap().ends_ms, (141..=150).map(|n| n * MINUTE).collect::<Vec<_>>());
    }

    #[test]
    fn a_new_interval_leaves_no_gap_and_no_overlap() {
        let windows = schedule(104 * MINUTE).after(100 * MINUTE + 15_000).unwrap();
        assert_eq!(windows.ends_ms, [101 * MINUTE, 102 * MINUTE]);
        assert_eq!(windows.range(), TimeRange { from_nanos: 6_015_000_000_001, to_nanos: 6_120_000_000_000 });
        assert_eq!(windows.ends_nanos(), [6_060_000_000_000, 6_120_000_000_000]);
    }

    fn progress(rules: &[(&str, i64)]) -> RuleProgress {
        RuleProgress { written_until_ms: rules.iter().map(|(id, ms)| ((*id).to_owned(), *ms)).collect() }
    }

    #[test]
    fn progress_never_moves_back_and_forgets_deleted_rules() {
        let mut stored = progress(&[("ahead", 9), ("behind", 1), ("deleted", 5)]);
        stored.update(&progress(&[("ahead", 3), ("behind", 3), ("new", 3)]));
        assert_eq!(stored, progress(&[("ahead", 9), ("behind", 3), ("new", 3)]));
    }

    #[test]
    fn progress_in_the_future_is_replaced() {
        let mut stored = progress(&[("future", 10), ("past", 9)]);
        stored.discard_future(&TenantId::anonymous(), 9);
        stored.update(&progress(&[("future", 3), ("past", 3)]));
        assert_eq!(stored, progress(&[("future", 3), ("past", 9)]));
    }

    #[tokio::test]
    async fn the_stored_sample_is_read() {
        let sample = include_bytes!("../../../../../tests/golden/recording/1.json");
        let bucket = Bucket::in_memory();
        let locks = EditLocks::default();
        let tenant = TenantId::parse("a").unwrap();
        let key = "a/settings/recording-progress.00000000000000000001.json";
        bucket.put_create(key, bytes::Bytes::from_static(sample)).await.unwrap();
        let read: RuleProgress = progress_document(&bucket, &locks, &tenant).read().await.unwrap();
        assert_eq!(read, progress(&[("cpu", 1_795_000_020_000)]));
    }
}
