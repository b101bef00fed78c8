//! The metrics of regressions, of recording rules, and of the jobs that evaluate them.

use flamestore_telemetry::metrics::{TENANT, metrics};

metrics! {
    /// The evaluation bounds the labels itself: it shows only the most expensive findings.
    pub struct RegressionMetrics("regressions") {
        /// Open incidents, which have one alert each, on the query-frontend that evaluates the tenant.
        open: Gauge["tenant"] = "flamestore_regressions_open";
        /// Increase of the function's share of its service, from 0 to 1, for the most expensive open findings.
        share_increase: GaugeF64[
            "tenant", "service_name", "profile_type", "function", "version", "finding_group",
            "environment", "cluster", "namespace", "team", "owner"
        ] = "flamestore_regression_share_increase";
        /// Additional cores, or bytes for memory, for the most expensive open findings.
        cost: GaugeF64[
            "tenant", "service_name", "profile_type", "function", "version", "finding_group",
            "environment", "cluster", "namespace", "team", "owner"
        ] = "flamestore_regression_cost";
        /// Full analyses of the continuous evaluation, by reason (`suspect`, `catch_up`, `retry`).
        analyses_total: Counter["reason"] = "flamestore_regression_analyses_total";
        /// Requests with alerts, by result (`success`, `failure`).
        alertmanager_requests_total: Counter["result"] = "flamestore_alertmanager_requests_total";
    }
}

metrics! {
    /// An evaluation is one rule over one window.
    pub struct RecordingMetrics("recording rules") {
        /// Windows of recording rules that were evaluated and written.
        evaluations_total: Counter[TENANT] = "flamestore_recording_rule_evaluations_total";
        /// Failed attempts, which are repeated: invalid_rule, query, partial, remote_write or bucket.
        failures_total: Counter[TENANT, "reason"] = "flamestore_recording_rule_failures_total";
        /// Windows of recording rules that were given up: too_old, too_many_series or rejected.
        skipped_windows_total: Counter[TENANT, "reason"] = "flamestore_recording_rule_skipped_windows_total";
        /// Length of the due windows that the slowest rule has not written, after the last evaluation.
        lag_seconds: Gauge[TENANT] = "flamestore_recording_rule_lag_seconds";
        /// Samples that the remote write receiver has accepted.
        series_sent_total: Counter[TENANT] = "pyroscope_metrics_exporter_series_sent_total";
        /// Duration of remote write requests; the status code is 0 without a response.
        request_duration_seconds: Histogram["status_code"] =
            "pyroscope_metrics_exporter_client_request_duration_seconds", request_seconds;
    }
}

metrics! {
    pub struct JobMetrics("regressions") {
        /// Evaluations of one tenant, by task (`regressions`, `recording_rules`) and result (`success`, `failure`).
        job_runs_total: Counter["task", "result"] = "flamestore_tenant_job_runs_total";
        /// Duration of the last evaluation of all tenants of this process.
        job_round_seconds: GaugeF64["task"] = "flamestore_tenant_job_round_seconds";
        /// End of the last evaluation of all tenants of this process.
        job_last_round: Gauge["task"] = "flamestore_tenant_job_last_round_timestamp_seconds";
    }
}
