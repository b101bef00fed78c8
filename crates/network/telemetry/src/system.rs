//! The parts of telemetry that depend on the operating system.

use std::fs;

/// Without these threads, jemalloc returns freed memory only while the process allocates. It refuses to start them on macOS.
pub(crate) const HAS_ALLOCATOR_THREADS: bool = !cfg!(target_os = "macos");

/// Libraries inside which a CPU profile does not walk the stack: a signal may have come while they held a lock.
pub(crate) const NOT_WALKED: &[&str] = if cfg!(target_os = "macos") {
    &["libsystem_", "libunwind", "dyld"]
} else {
    &["libc", "libgcc", "pthread", "vdso"]
};

/// The kernel's `USER_HZ`: 100 on every Linux that runs this.
const TICKS_PER_SECOND: f64 = 100.0;

/// Figures from /proc. Unreadable ones are left out.
#[derive(Debug)]
pub(crate) struct ProcessStat {
    pub(crate) cpu_seconds: f64,
    pub(crate) resident_bytes: Option<f64>,
    pub(crate) virtual_bytes: f64,
    pub(crate) open_fds: Option<f64>,
    pub(crate) max_fds: Option<f64>,
    pub(crate) start_time_seconds: Option<f64>,
    pub(crate) threads: f64,
}

impl ProcessStat {
    /// Returns `None` on other systems than Linux.
    pub(crate) fn read() -> Option<Self> {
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
