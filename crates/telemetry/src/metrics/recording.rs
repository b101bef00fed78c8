//! Recording rules and their remote write requests.

use super::family::{CounterBy, GaugeBy, HistogramBy};
use super::registrar::{Registrar, request_seconds};

/// Evaluations of recording rules. An evaluation is one rule over one window.
#[derive(Debug)]
pub struct RecordingMetrics {
    /// By tenant.
    pub evaluations_total: CounterBy<1>,
    /// By tenant and reason.
    pub failures_total: CounterBy<2>,
    /// By tenant and reason.
    pub skipped_windows_total: CounterBy<2>,
    /// By tenant.
    pub lag_seconds: GaugeBy<1>,
    /// By tenant.
    pub series_sent_total: CounterBy<1>,
    /// By status code.
    pub request_duration_seconds: HistogramBy<1>,
}

impl RecordingMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("recording rules");
        RecordingMetrics {
            evaluations_total: r.counter_by(
                "flamestore_recording_rule_evaluations_total",
                "Windows of recording rules that were evaluated and written",
                ["tenant"],
            ),
            failures_total: r.counter_by(
                "flamestore_recording_rule_failures_total",
                "Failed attempts, which are repeated: invalid_rule, query, partial, remote_write or bucket",
                ["tenant", "reason"],
            ),
            skipped_windows_total: r.counter_by(
                "flamestore_recording_rule_skipped_windows_total",
                "Windows of recording rules that were given up: too_old, too_many_series or rejected",
                ["tenant", "reason"],
            ),
            lag_seconds: r.gauge_by(
                "flamestore_recording_rule_lag_seconds",
                "Length of the due windows that the slowest rule has not written, after the last evaluation",
                ["tenant"],
            ),
            series_sent_total: r.counter_by(
                "pyroscope_metrics_exporter_series_sent_total",
                "Samples that the remote write receiver has accepted",
                ["tenant"],
            ),
            request_duration_seconds: r.histogram_by(
                "pyroscope_metrics_exporter_client_request_duration_seconds",
                "Duration of remote write requests; the status code is 0 without a response",
                ["status_code"],
                request_seconds,
            ),
        }
    }
}
