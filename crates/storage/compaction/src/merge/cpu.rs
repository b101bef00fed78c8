//! Reads the CPU time of a thread from the operating system.

use std::time::Duration;

/// Returns zero if the system does not report it.
pub(crate) fn of_this_thread() -> Duration {
    let account = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let nanos = account.split_whitespace().next().and_then(|nanos| nanos.parse().ok());
    Duration::from_nanos(nanos.unwrap_or(0))
}
