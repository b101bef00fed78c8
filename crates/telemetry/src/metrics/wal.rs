//! The write-ahead log. Pyroscope has no such metrics.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;

use super::family::GaugeF64;
use super::registrar::{Registrar, numbers, quick_seconds};

/// Commits, size and replay of the log.
#[derive(Debug)]
pub struct WalMetrics {
    pub fsync_duration_seconds: Histogram,
    pub commit_records: Histogram,
    pub written_bytes_total: Counter,
    pub records_total: Counter,
    pub failures_total: Counter,
    pub size_bytes: Gauge,
    pub segments: Gauge,
    pub replayed_records_total: Counter,
    pub torn_bytes_total: Counter,
    pub replay_duration_seconds: GaugeF64,
    pub copy_lag_seconds: GaugeF64,
    pub takeovers_total: Counter,
    pub lost_total: Counter,
}

impl WalMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("write-ahead log");
        WalMetrics {
            fsync_duration_seconds: r.histogram(
                "flamestore_wal_fsync_duration_seconds",
                "Duration of fdatasync",
                quick_seconds,
            ),
            commit_records: r.histogram("flamestore_wal_commit_records", "Pushes that shared one fdatasync", numbers),
            written_bytes_total: r.counter("flamestore_wal_written_bytes_total", "Bytes written to the log"),
            records_total: r.counter("flamestore_wal_records_total", "Records written to the log"),
            failures_total: r.counter(
                "flamestore_wal_failures_total",
                "Failed log writes, plus one per second while the log stays unwritable and pushes are rejected",
            ),
            size_bytes: r.gauge("flamestore_wal_size_bytes", "Size of the log on disk"),
            segments: r.gauge("flamestore_wal_segments", "Log segments on disk"),
            replayed_records_total: r.counter("flamestore_wal_replayed_records_total", "Records replayed at startup"),
            torn_bytes_total: r.counter(
                "flamestore_wal_torn_bytes_total",
                "Unacknowledged bytes truncated from the end of the log at startup",
            ),
            replay_duration_seconds: r
                .gauge_f64("flamestore_wal_replay_duration_seconds", "Duration of the last replay"),
            copy_lag_seconds: r.gauge_f64(
                "flamestore_wal_copy_lag_seconds",
                "Age of the oldest record that is not in the copy of the log in the bucket",
            ),
            takeovers_total: r.counter("flamestore_wal_takeovers_total", "Logs of other ingesters that were restored from their copy"),
            lost_total: r.counter(
                "flamestore_wal_lost_total",
                "Events that may have lost acknowledged profiles: retirements without a copy of the log, takeovers of an async copy, and indexes that went back under an ingester",
            ),
        }
    }
}
