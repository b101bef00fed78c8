//! Starts the tests of the real programs at a fixed time of day, so that minutes, hours and days end at the same steps
//! in every run.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::{Test, Tier};

/// `TEST_OFFSET_VARIABLE` of the crate `clock`. The test and all programs that it starts inherit it.
const OFFSET_VARIABLE: &str = "FLAMESTORE_TEST_CLOCK_OFFSET_MS";
/// A test has these words in its reason if another project's program, such as an SDK, must agree with it on the time.
const REAL_TIME: &str = "the real time";
const DAY_MS: u128 = 24 * 3_600_000;
/// 13:21:02 UTC, which is far from the end of an hour.
const START: Duration = Duration::from_secs(13 * 3600 + 21 * 60 + 2);

/// Returns the environment variable that moves the clock of a test, or `None` if it runs at the real time.
pub(super) fn variable(test: &Test) -> Option<(&'static str, String)> {
    #[expect(clippy::disallowed_methods, reason = "the offset is relative to the machine's clock")]
    let now = SystemTime::now().duration_since(UNIX_EPOCH).ok()?;
    has_fixed_start(test).then(|| (OFFSET_VARIABLE, format!("-{}", ms_since_start(now))))
}

fn has_fixed_start(test: &Test) -> bool {
    test.starts_programs() && matches!(test.tier(), Tier::Quick | Tier::Tools) && !test.reason.contains(REAL_TIME)
}

/// The start is on the day before, so a test that mixes both clocks is wrong by hours in every run.
fn ms_since_start(now: Duration) -> u128 {
    now.as_millis() % DAY_MS + DAY_MS - START.as_millis()
}

#[cfg(test)]
mod tests {
    use super::super::tests::test;
    use super::*;

    #[test]
    fn each_time_of_a_day_is_moved_to_the_same_time_of_the_day_before() {
        // 2027-01-02T00:00:00Z and 2027-01-01T13:21:02Z.
        let (midnight_ms, start_ms) = (1_798_848_000_000, 1_798_809_662_000);
        for now_ms in [midnight_ms, midnight_ms + 48_062_001, midnight_ms + 86_399_999] {
            assert_eq!(u128::from(now_ms) - ms_since_start(Duration::from_millis(now_ms)), start_ms);
        }
    }

    #[test]
    fn only_the_gate_has_a_fixed_start_and_a_test_can_ask_for_the_real_time() {
        let is_fixed = |package: &str, reason: &str| {
            let mut test = test("a", reason);
            test.program.package = package.into();
            has_fixed_start(&test)
        };
        assert!(is_fixed("flamestore/tests", ""));
        assert!(is_fixed("flamestore/tests", "needs Helm"));
        assert!(!is_fixed("flamestore/tests", "needs Go and the real time"));
        assert!(!is_fixed("flamestore/tests", "long: builds images"));
        assert!(!is_fixed("flamestore/services/compactor", ""));
    }
}
