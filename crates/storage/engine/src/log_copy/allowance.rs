//! Bounds the mean rate of uploads, which stores bill, and permits bursts. The algorithm is that of the generic cell rate.

use std::time::Duration;

pub(super) struct UploadAllowance {
    interval: Duration,
    /// The time in which the uploads of a whole burst are earned.
    burst: Duration,
    /// The monotonic time at which the uploads so far would have ended, with an interval for each.
    paid_until: Duration,
}

impl UploadAllowance {
    pub(super) fn new(interval: Duration, burst_uploads: u32) -> Self {
        UploadAllowance { interval, burst: interval * burst_uploads, paid_until: Duration::ZERO }
    }

    /// Counts an upload. Those that the amount of records forces beyond the rate leave no debt.
    pub(super) fn spend(&mut self, now_nanos: u64) {
        let now = Duration::from_nanos(now_nanos);
        self.paid_until = (self.paid_until.max(now) + self.interval).min(now + self.burst + self.interval);
    }

    /// Returns the time until the next upload is earned.
    pub(super) fn delay(&self, now_nanos: u64) -> Duration {
        self.paid_until.saturating_sub(Duration::from_nanos(now_nanos) + self.burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NANOS: u64 = 1_000_000_000;

    fn uploads_at_once(allowance: &mut UploadAllowance, now_nanos: u64) -> u32 {
        let mut uploads = 0;
        while allowance.delay(now_nanos).is_zero() {
            allowance.spend(now_nanos);
            uploads += 1;
        }
        uploads
    }

    #[test]
    fn a_burst_is_earned_again_by_one_upload_in_each_interval() {
        let mut allowance = UploadAllowance::new(Duration::from_secs(1), 10);
        assert_eq!(uploads_at_once(&mut allowance, 0), 11);
        assert_eq!(allowance.delay(0), Duration::from_secs(1));
        assert_eq!(uploads_at_once(&mut allowance, 4 * SECOND_NANOS), 4);
        assert_eq!(uploads_at_once(&mut allowance, 1000 * SECOND_NANOS), 11);
    }

    #[test]
    fn forced_uploads_delay_the_next_one_by_only_one_interval() {
        let mut allowance = UploadAllowance::new(Duration::from_secs(1), 10);
        (0..100).for_each(|_| allowance.spend(0));
        assert_eq!(allowance.delay(0), Duration::from_secs(1));
    }
}
