//! Regressions, their alerts, and the periodic jobs of the query-frontend.

use super::family::{CounterBy, GaugeBy, GaugeF64By};
use super::registrar::Registrar;

/// The registrar does not bound the labels of this component. The query-frontend chooses the series.
pub(super) const COMPONENT: &str = "regressions";
const FINDING: [&str; 6] = ["tenant", "service_name", "profile_type", "function", "version", "finding_group"];

#[derive(Debug)]
pub struct RegressionMetrics {
    pub open: GaugeBy<1>,
    pub share_increase: GaugeF64By<6>,
    pub cost: GaugeF64By<6>,
    pub analyses_total: CounterBy<1>,
    pub alertmanager_requests_total: CounterBy<1>,
    pub job_runs_total: CounterBy<2>,
    pub job_round_seconds: GaugeF64By<1>,
    pub job_last_round: GaugeBy<1>,
}

impl RegressionMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component(COMPONENT);
        RegressionMetrics {
            open: r.gauge_by(
                "flamestore_regressions_open",
                "Open findings, on the query-frontend that evaluates the tenant",
                ["tenant"],
            ),
            share_increase: r.gauge_f64_by(
                "flamestore_regression_share_increase",
                "Increase of the function's share of its service, from 0 to 1, for the most expensive open findings",
                FINDING,
            ),
            cost: r.gauge_f64_by(
                "flamestore_regression_cost",
                "Additional cores, or bytes for memory, for the most expensive open findings",
                FINDING,
            ),
            analyses_total: r.counter_by(
                "flamestore_regression_analyses_total",
                "Full analyses of the continuous evaluation, by reason (`suspect`, `catch_up`, `retry`)",
                ["reason"],
            ),
            alertmanager_requests_total: r.counter_by(
                "flamestore_alertmanager_requests_total",
                "Requests with alerts, by result (`success`, `failure`)",
                ["result"],
            ),
            job_runs_total: r.counter_by(
                "flamestore_tenant_job_runs_total",
                "Evaluations of one tenant, by task (`regressions`, `recording_rules`) and result (`success`, `failure`)",
                ["task", "result"],
            ),
            job_round_seconds: r.gauge_f64_by(
                "flamestore_tenant_job_round_seconds",
                "Duration of the last evaluation of all tenants of this process",
                ["task"],
            ),
            job_last_round: r.gauge_by(
                "flamestore_tenant_job_last_round_timestamp_seconds",
                "End of the last evaluation of all tenants of this process",
                ["task"],
            ),
        }
    }
}
