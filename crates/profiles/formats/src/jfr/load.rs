//! The CPU load that a JVM measures for its own process, about once a second.

use crate::jfr::metadata::{Record, Slot};

#[derive(Debug, Default)]
pub(super) struct MeasuredLoad {
    /// The sum of the process's shares of the machine.
    shares: f64,
    count: u64,
    hardware_threads: i64,
}

impl MeasuredLoad {
    /// Adds a `jdk.CPULoad`.
    pub(super) fn add(&mut self, record: &Record<'_>) {
        let share = record.float(Slot::JvmUser) + record.float(Slot::JvmSystem);
        // The first event of a JVM has 0, because it has no earlier counters.
        let is_start = self.count == 0 && share == 0.0;
        if (0.0..=2.0).contains(&share) && !is_start {
            self.shares += share;
            self.count += 1;
        }
    }

    /// Takes the size of the machine from a `jdk.CPUInformation`.
    pub(super) fn set_machine(&mut self, record: &Record<'_>) {
        self.hardware_threads = record.number(Slot::HardwareThreads);
    }

    pub(super) fn millicores(&self) -> Option<u64> {
        let is_known = self.count > 0 && self.hardware_threads > 0;
        is_known.then(|| (self.shares / self.count as f64 * self.hardware_threads as f64 * 1e3).round() as u64)
    }
}
