//! Profiles in memory and the blocks they are written to.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;

use super::family::{CounterBy, GaugeBy};
use super::registrar::{Registrar, numbers, object_bytes, span_seconds, work_seconds};

/// Heads and flushes.
#[derive(Debug)]
pub struct HeadMetrics {
    /// By type: `profiles`, `stacktraces`, `locations`, `functions`, `mappings`, `strings`.
    pub size_bytes: GaugeBy<1>,
    pub profiles: Gauge,
    pub samples: Gauge,
    pub series: Gauge,
    pub memory_needed_bytes: Gauge,
    pub profiles_created_total: CounterBy<1>,
    pub received_sample_values_total: CounterBy<1>,
    pub ingested_sample_values_total: CounterBy<1>,
    pub flushed_block_size_bytes: Histogram,
    pub flushed_block_duration_seconds: Histogram,
    pub flushed_block_series: Histogram,
    pub flushed_block_samples: Histogram,
    pub flushed_block_profiles: Histogram,
    /// Seconds that a block covers.
    pub block_duration_seconds: Histogram,
    /// By status: `success` or `failed`.
    pub flushed_blocks_total: CounterBy<1>,
    /// By reason: `max-bytes`, `max-duration`, `shutdown`.
    pub flushed_reason_total: CounterBy<1>,
    pub rows_written_total: Counter,
}

impl HeadMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("ingester");
        HeadMetrics {
            size_bytes: r.gauge_by("pyroscope_head_size_bytes", "Memory of all heads by type of content", ["type"]),
            profiles: r.gauge("pyroscope_head_profiles", "Profiles in memory"),
            samples: r.gauge("pyroscope_head_samples", "Samples in memory"),
            series: r.gauge("pyroscope_tsdb_head_series", "Series in memory"),
            memory_needed_bytes: r.gauge(
                "flamestore_ingester_memory_needed_bytes",
                "Estimated memory limit at which heads would no longer be flushed too early; 0 if they are not",
            ),
            profiles_created_total: r.counter_by(
                "pyroscope_head_profiles_created_total",
                "Profiles added to heads",
                ["profile_name"],
            ),
            received_sample_values_total: r.counter_by(
                "pyroscope_head_received_sample_values_total",
                "Sample values received by heads",
                ["profile_name"],
            ),
            ingested_sample_values_total: r.counter_by(
                "pyroscope_head_ingested_sample_values_total",
                "Sample values stored in heads",
                ["profile_name"],
            ),
            flushed_block_size_bytes: r.histogram(
                "pyroscope_head_flushed_block_size_bytes",
                "Size of a flushed block",
                object_bytes,
            ),
            flushed_block_duration_seconds: r.histogram(
                "pyroscope_head_flushed_block_duration_seconds",
                "Time to flush a block",
                work_seconds,
            ),
            flushed_block_series: r.histogram(
                "pyroscope_head_flushed_block_series",
                "Series per flushed block",
                numbers,
            ),
            flushed_block_samples: r.histogram(
                "pyroscope_head_flushed_block_samples",
                "Samples per flushed block",
                numbers,
            ),
            flushed_block_profiles: r.histogram(
                "pyroscope_head_flushed_block_profiles",
                "Profiles per flushed block",
                numbers,
            ),
            block_duration_seconds: r.histogram(
                "pyroscope_head_block_duration_seconds",
                "Time range of a flushed block",
                span_seconds,
            ),
            flushed_blocks_total: r.counter_by(
                "pyroscope_head_flushed_blocks_total",
                "Block flushes by status",
                ["status"],
            ),
            flushed_reason_total: r.counter_by(
                "pyroscope_head_flushed_reason_total",
                "Head flushes by reason",
                ["reason"],
            ),
            rows_written_total: r.counter("pyroscope_rows_written_total", "Rows written to blocks"),
        }
    }
}
