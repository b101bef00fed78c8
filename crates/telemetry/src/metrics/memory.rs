//! The memory budget of the process. Pyroscope has no such metrics.

use super::family::GaugeBy;
use super::registrar::Registrar;

/// The memory budget of each part of the process, and how much of it is reserved.
#[derive(Debug)]
pub struct MemoryMetrics {
    pub budget_bytes: GaugeBy<1>,
    pub reserved_bytes: GaugeBy<1>,
    pub peak_bytes: GaugeBy<1>,
}

impl MemoryMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("process");
        MemoryMetrics {
            budget_bytes: r.gauge_by(
                "flamestore_memory_budget_bytes",
                "Memory budget by component; `process` is the total",
                ["part"],
            ),
            reserved_bytes: r.gauge_by(
                "flamestore_memory_reserved_bytes",
                "Memory reserved from the budget; `process` is the total",
                ["part"],
            ),
            peak_bytes: r.gauge_by(
                "flamestore_memory_peak_bytes",
                "Peak reserved memory since the process started",
                ["part"],
            ),
        }
    }
}
