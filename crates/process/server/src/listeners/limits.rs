//! Divides the files and the memory of the process among its ports.

use super::ListenerConfig;

/// The files that are kept for the log, the bucket and calls of other members, but at most half of all.
const RESERVED_FILES: u64 = 2048;
/// Connections get the memory limit divided by this number. It is the part that belongs to no budget.
const MEMORY_SHARE: u64 = 4;
/// The buffers and the state of a connection, without the body of its request.
const CONNECTION_BYTES: u64 = 48 << 10;
/// The flow-control window of a wide HTTP/2 connection. Its client can fill it while the request waits for memory.
pub(super) const WIDE_WINDOW_BYTES: u32 = 4 << 20;
/// The wide windows of a port get the memory limit divided by this number.
const WIDE_WINDOWS_SHARE: u64 = 16;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PortKind {
    Http,
    Grpc,
    Otlp,
    Admin,
}

impl PortKind {
    /// The label in metrics.
    pub(super) fn as_str(self) -> &'static str {
        match self {
            PortKind::Http => "http",
            PortKind::Grpc => "grpc",
            PortKind::Otlp => "otlp",
            PortKind::Admin => "admin",
        }
    }

    /// The weight by which the ports share files and memory.
    fn weight(self) -> u64 {
        match self {
            PortKind::Http => 8,
            PortKind::Grpc | PortKind::Otlp => 2,
            PortKind::Admin => 1,
        }
    }
}

/// The limits of one port.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PortLimits {
    pub(super) max_connections: usize,
    /// The limit that has set `max_connections`, as an operator knows it.
    pub(super) set_by: &'static str,
    /// The number of HTTP/2 connections with [`WIDE_WINDOW_BYTES`].
    pub(super) max_wide: usize,
}

impl ListenerConfig {
    pub(crate) fn max_public_connections(&self) -> usize {
        self.limits_of(PortKind::Http).max_connections
    }

    pub(super) fn limits_of(&self, port: PortKind) -> PortLimits {
        let all_weights = PortKind::Http.weight()
            + self.grpc.map_or(0, |_| PortKind::Grpc.weight())
            + self.extra.len() as u64 * PortKind::Otlp.weight()
            + self.admin.map_or(0, |_| PortKind::Admin.weight());
        let share = |all: u64| usize::try_from(all / all_weights * port.weight()).unwrap_or(usize::MAX);
        let files = self.max_open_files.unwrap_or(u64::MAX);
        let memory = self.memory_limit_bytes.unwrap_or(u64::MAX);
        let limits = [
            (self.max_connections, "server.http_listen_conn_limit"),
            (share(files - RESERVED_FILES.min(files / 2)), "the hard limit of open files"),
            (share(memory / MEMORY_SHARE / CONNECTION_BYTES), "the memory limit"),
        ];
        let (max_connections, set_by) = limits.into_iter().min().unwrap_or_default();
        let max_wide =
            usize::try_from(memory / WIDE_WINDOWS_SHARE / u64::from(WIDE_WINDOW_BYTES)).unwrap_or(usize::MAX);
        PortLimits { max_connections, set_by, max_wide: max_wide.min(max_connections) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_sets_the_connections_and_is_named() {
        let limit = |mib: u64, files: u64| {
            let (memory_limit_bytes, max_open_files) = (Some(mib << 20), Some(files));
            let config = ListenerConfig { memory_limit_bytes, max_open_files, ..ListenerConfig::default() };
            let limits = config.limits_of(PortKind::Http);
            (limits.max_connections, limits.set_by)
        };
        assert_eq!(limit(128, 1 << 20), (544, "the memory limit"));
        assert_eq!(limit(512, 1 << 20), (2184, "the memory limit"));
        assert_eq!(limit(512, 1024), (408, "the hard limit of open files"));
        assert_eq!(limit(8192, 1 << 20), (25_000, "server.http_listen_conn_limit"));
    }
}
