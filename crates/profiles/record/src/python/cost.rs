//! Compares the cost of a run of py-spy with its allowance.

/// A run that exceeds its allowance by this factor, and by more than the precision of the kernel's account, ends early.
const TOLERATED_EXCESS: f64 = 1.5;
const PRECISION_SECONDS: f64 = 0.03;
/// The account grows in these steps.
const STEP_SECONDS: f64 = 0.01;

/// A run up to one moment.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    pub(super) seconds: f64,
    pub(super) cpu_seconds: f64,
}

impl Cost {
    pub(super) fn is_excessive(self, allowed_cores: f64) -> bool {
        self.cpu_seconds > TOLERATED_EXCESS * allowed_cores * self.seconds + PRECISION_SECONDS
    }

    /// Returns the cores that the next run would use at the same rate.
    pub(super) fn expected_cores(self, before: Cost, allowed_cores: f64) -> f64 {
        let mean = self.cpu_seconds / self.seconds;
        // The program may just have started many threads, which the mean hardly shows yet.
        let latest = (self.cpu_seconds - before.cpu_seconds - STEP_SECONDS) / (self.seconds - before.seconds);
        if self.is_excessive(allowed_cores) { mean.max(latest) } else { mean }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_cost_counts_only_when_the_allowance_is_spent() {
        let percent = |cpu_seconds: f64| {
            let before = Cost { seconds: 9.9, cpu_seconds: cpu_seconds - 0.1 };
            (100.0 * Cost { seconds: 10.0, cpu_seconds }.expected_cores(before, 0.03)).round()
        };
        assert_eq!([percent(0.3), percent(0.5)], [3.0, 90.0]);
    }
}
