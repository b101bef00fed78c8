//! The metrics of the process, the allocator and the log, which are read at each scrape.

use std::{fmt, fs};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric};
use prometheus_client::metrics::MetricType::{self, Counter, Gauge};
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use tikv_jemalloc_ctl::{epoch, stats};

use super::declare::{Described, MetricRow, base_name};
use crate::logging::{dropped_lines, panics};

/// The kernel's `USER_HZ`: 100 on every Linux that runs this.
const TICKS_PER_SECOND: f64 = 100.0;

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

/// Figures from /proc. Unreadable ones are left out.
#[derive(Debug)]
struct ProcessStat {
    cpu_seconds: f64,
    resident_bytes: Option<f64>,
    virtual_bytes: f64,
    open_fds: Option<f64>,
    max_fds: Option<f64>,
    start_time_seconds: Option<f64>,
    threads: f64,
}

impl ProcessStat {
    fn read() -> Option<Self> {
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        // The name in brackets may hold anything; the numbers stand after it, beginning with field 3.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        let field = |n: usize| fields.get(n - 3)?.parse::<f64>().ok();
        let line = |file: &str, key: &str| -> Option<f64> {
            let text = fs::read_to_string(file).ok()?;
            let rest = text.lines().find_map(|l| l.strip_prefix(key))?;
            rest.split_whitespace().find_map(|word| word.parse().ok())
        };
        let started = field(22).zip(line("/proc/stat", "btime")).map(|(ticks, boot)| boot + ticks / TICKS_PER_SECOND);
        Some(ProcessStat {
            cpu_seconds: (field(14)? + field(15)?) / TICKS_PER_SECOND,
            resident_bytes: line("/proc/self/status", "VmRSS:").map(|kib| kib * 1024.0),
            virtual_bytes: field(23)?,
            open_fds: fs::read_dir("/proc/self/fd").ok().map(|dir| dir.count() as f64),
            max_fds: line("/proc/self/limits", "Max open files"),
            start_time_seconds: started,
            threads: field(20)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_process_can_be_read() {
        let stat = ProcessStat::read().unwrap();
        assert!(stat.resident_bytes.unwrap() > 1e5 && stat.threads >= 1.0 && stat.open_fds.unwrap() >= 1.0, "{stat:?}");
        assert!(stat.max_fds.unwrap() >= stat.open_fds.unwrap() && stat.start_time_seconds.unwrap() > 1e9, "{stat:?}");
    }
}
