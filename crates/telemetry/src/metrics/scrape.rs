//! The targets of `pyroscope.scrape_profiles`.

use super::family::{CounterBy, GaugeBy};
use super::registrar::Registrar;

/// All are by service and target.
#[derive(Debug)]
pub struct ScrapeMetrics {
    pub instances: GaugeBy<2>,
    /// Also by reason.
    pub problem: GaugeBy<3>,
    pub pushed_total: CounterBy<2>,
    pub dropped_total: CounterBy<2>,
}

impl ScrapeMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("recorded programs");
        let labels = ["service", "target"];
        ScrapeMetrics {
            instances: r.gauge_by(
                "flamestore_scrape_instances",
                "Processes of a target that are being profiled, or 1 if its URL answers",
                labels,
            ),
            problem: r.gauge_by(
                "flamestore_scrape_problem",
                "1 while a target has a problem: not_found, tool, permission, profiler, profile_type, frame_pointers, names, limit or push",
                ["service", "target", "reason"],
            ),
            pushed_total: r.counter_by("flamestore_scrape_profiles_total", "Stored profiles of a target", labels),
            dropped_total: r.counter_by(
                "flamestore_scrape_dropped_profiles_total",
                "Profiles of a target that were refused, or did not fit into its backlog",
                labels,
            ),
        }
    }
}
