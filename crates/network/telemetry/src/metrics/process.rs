//! The metrics of the process, the allocator and the log, which are read at each scrape.

use std::fmt;

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType::{self, Counter, Gauge};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use tikv_jemalloc_ctl::{epoch, stats};

use super::declare::{Described, MetricRow, base_name};
use crate::logging::{dropped_lines, panics};
use crate::system::ProcessStat;

struct Collected {
    name: &'static str,
    kind: MetricType,
    help: &'static str,
    read: fn(Option<&ProcessStat>) -> Option<f64>,
}

#[rustfmt::skip]
const METRICS: &[Collected] = &[
    Collected { name: "process_cpu_seconds_total", kind: Counter, read: |stat| Some(stat?.cpu_seconds),
        help: "CPU time used, user and system." },
    Collected { name: "process_resident_memory_bytes", kind: Gauge, read: |stat| stat?.resident_bytes,
        help: "Resident memory size." },
    Collected { name: "process_virtual_memory_bytes", kind: Gauge, read: |stat| Some(stat?.virtual_bytes),
        help: "Virtual memory size." },
    Collected { name: "process_open_fds", kind: Gauge, read: |stat| stat?.open_fds,
        help: "Open files and sockets." },
    Collected { name: "process_max_fds", kind: Gauge, read: |stat| stat?.max_fds,
        help: "Limit of open files and sockets." },
    Collected { name: "process_start_time_seconds", kind: Gauge, read: |stat| stat?.start_time_seconds,
        help: "Start of the process, in Unix seconds." },
    Collected { name: "process_threads", kind: Gauge, read: |stat| Some(stat?.threads),
        help: "Threads." },
    Collected { name: "pyroscope_panic_total", kind: Counter, read: |_| Some(panics() as f64),
        help: "Panics in requests and in background work; each indicates a bug." },
    Collected { name: "flamestore_log_dropped_lines_total", kind: Counter, read: |_| Some(dropped_lines() as f64),
        help: "Log lines dropped because standard error was not read in time." },
    Collected { name: "flamestore_heap_allocated_bytes", kind: Gauge, read: |_| Some(stats::allocated::read().ok()? as f64),
        help: "Heap bytes allocated and not freed." },
    Collected { name: "flamestore_heap_active_bytes", kind: Gauge, read: |_| Some(stats::active::read().ok()? as f64),
        help: "Bytes in active heap pages." },
    Collected { name: "flamestore_heap_resident_bytes", kind: Gauge, read: |_| Some(stats::resident::read().ok()? as f64),
        help: "Resident bytes of the allocator." },
    Collected { name: "flamestore_heap_retained_bytes", kind: Gauge, read: |_| Some(stats::retained::read().ok()? as f64),
        help: "Virtual memory retained by the allocator." },
];

pub(super) fn described() -> impl Iterator<Item = Described> {
    METRICS.iter().map(|&Collected { name, kind, help, .. }| Described {
        row: MetricRow { heading: "process", name, help },
        kind,
        labels: Vec::new(),
    })
}

#[derive(Debug)]
pub(super) struct ProcessCollector;

impl Collector for ProcessCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        // The allocator updates its statistics when an epoch begins.
        let _ = epoch::advance();
        let stat = ProcessStat::read();
        for &Collected { name, kind, help, read } in METRICS {
            let Some(value) = read(stat.as_ref()) else { continue };
            let encoder = encoder.encode_descriptor(base_name(name, kind), help, None, kind)?;
            match kind {
                Counter => ConstCounter::new(value).encode(encoder)?,
                _ => ConstGauge::new(value).encode(encoder)?,
            }
        }
        Ok(())
    }
}
