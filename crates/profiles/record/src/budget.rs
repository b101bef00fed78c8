//! The CPU time that recording a target may take: a share of one core, or of what the target uses if that is more.
//!
//! The cost of perf and of the flight recorder grows with the use of the target, so their rate follows from the share. py-spy
//! and thread dumps also read sleeping threads, so their rate follows from their measured cost.

use std::collections::HashMap;

use parking_lot::Mutex;

use crate::problem::{Problem, Reason};
use crate::target::DEFAULT_CPU_BUDGET;

/// 99 Hz does not keep step with timers of the program.
pub(crate) const MAX_RATE: u32 = 99;
/// The rest is for perf, the recorder, and the start of py-spy in each interval.
const MEASURED_SHARE: f64 = 0.6;
/// An idle process gets as much as one that uses this many cores.
const MIN_WEIGHT: f64 = 0.01;

pub(crate) struct CpuBudget {
    pub(crate) percent: f64,
    highest_rate: u32,
    /// The cores that each process with an allowance uses.
    cores: Mutex<HashMap<u32, f64>>,
}

impl CpuBudget {
    /// A `rate` above the usual one raises the budget in proportion.
    pub(crate) fn new(percent: f64, rate: Option<u32>) -> CpuBudget {
        let affordable = ((f64::from(MAX_RATE) * percent / DEFAULT_CPU_BUDGET) as u32).clamp(1, MAX_RATE);
        let highest_rate = rate.unwrap_or(affordable);
        let factor = (f64::from(highest_rate) / f64::from(MAX_RATE)).max(1.0);
        CpuBudget { percent: percent * factor, highest_rate, cores: Mutex::default() }
    }

    pub(crate) fn highest_rate(&self) -> u32 {
        self.highest_rate
    }

    pub(crate) fn shortest_period_nanos(&self) -> i64 {
        period_nanos(self.highest_rate())
    }

    /// Notes the use of a process, and returns the cores that py-spy or its thread dumps may use.
    pub(crate) fn allowance(&self, pid: u32, cores: f64) -> f64 {
        let mut all = self.cores.lock();
        all.insert(pid, cores);
        let weights: f64 = all.values().map(|cores| cores.max(MIN_WEIGHT)).sum();
        MEASURED_SHARE * self.percent / 100.0 * weights.max(1.0) * cores.max(MIN_WEIGHT) / weights
    }

    /// Tells if the budget has lowered the rate of a profiler much.
    pub(crate) fn advice(&self, profiler: &str, rate: u32) -> Option<Problem> {
        let message = format!(
            "{profiler} samples less often, to stay within the CPU budget of {} %: the values stay right, but are less precise",
            (10.0 * self.percent).round() / 10.0
        );
        (rate < self.highest_rate() / 2).then(|| Problem::new(Reason::Limit, message))
    }

    pub(crate) fn leave(&self, pid: u32) {
        self.cores.lock().remove(&pid);
    }
}

pub(crate) const fn period_nanos(rate: u32) -> i64 {
    1_000_000_000 / rate as i64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn processes_share_the_budget_by_their_use() {
        let budget = CpuBudget::new(5.0, None);
        let percent = |pid, cores| (100.0 * budget.allowance(pid, cores) / MEASURED_SHARE).round();
        assert_eq!(percent(1, 0.1), 5.0);
        assert_eq!([percent(2, 0.4), percent(1, 0.1)], [4.0, 1.0]);
        assert_eq!(percent(3, 3.0), 15.0);
        assert_eq!([5.0, 1.0, 50.0].map(|percent| CpuBudget::new(percent, None).highest_rate()), [99, 19, 99]);
    }

    #[test]
    fn a_higher_rate_raises_the_budget() {
        let with = |rate| CpuBudget::new(5.0, Some(rate));
        assert_eq!([990, 10].map(with).map(|budget| (budget.highest_rate(), budget.percent)), [(990, 50.0), (10, 5.0)]);
    }
}
