//! Settings of the listeners, the log, traces and runtime files.

use std::path::PathBuf;
use std::time::Duration;

use crate::key::{active, ours};
use crate::setting::{positive, section, without_last_slash};

section! {
    /// Listeners and log.
    pub struct ServerSection {
        /// Listen address of the HTTP port; empty = all interfaces.
        http_listen_address: String = "", active("server.http_listen_address", "server.http-listen-address");
        /// Port of the public API and the UI: HTTP/1.1 and HTTP/2.
        http_listen_port: u16 = "4040", active("server.http_listen_port", "server.http-listen-port");
        /// Maximum open connections per port. The memory limit and the limit of open files can lower it. 0 = 25000.
        http_listen_conn_limit: u64 = "0", active("server.http_listen_conn_limit", "server.http-conn-limit");
        /// Listen address of the gRPC port; empty = that of the HTTP port, or all interfaces in a cluster.
        grpc_listen_address: String = "", active("server.grpc_listen_address", "server.grpc-listen-address");
        /// Port for calls between cluster members. It also serves every public route.
        grpc_listen_port: u16 = "9095", active("server.grpc_listen_port", "server.grpc-listen-port");
        /// How long shutdown waits for requests in progress.
        graceful_shutdown_timeout: Duration = "30s",
            active("server.graceful_shutdown_timeout", "server.graceful-shutdown-timeout");
        /// Timeout for a client that stalls while sending a request.
        http_read_timeout: Duration = "30s", active("server.http_server_read_timeout", "server.http-read-timeout"),
            positive;
        /// Timeout for reading request headers; 0 = 10s.
        http_read_header_timeout: Duration = "0s",
            active("server.http_server_read_header_timeout", "server.http-read-header-timeout");
        /// Timeout for a client that stalls while reading a response. querier.timeout limits the query itself.
        http_write_timeout: Duration = "30s", active("server.http_server_write_timeout", "server.http-write-timeout"),
            positive;
        /// Timeout for idle connections.
        http_idle_timeout: Duration = "2m", active("server.http_server_idle_timeout", "server.http-idle-timeout"),
            positive;
        /// Clients of the public ports are asked to reconnect after about this time, so that new replicas get load.
        /// Requests in progress finish. 0 = never.
        max_connection_age: Option<Duration> = "2m",
            active("server.grpc_server_max_connection_age", "server.grpc.keepalive.max-connection-age");
        /// Path prefix of every route.
        path_prefix: String = "", active("server.http_path_prefix", "server.path-prefix"), without_last_slash;
        /// For a server that another program starts: prints the address of the HTTP port on standard output, and ends at
        /// once when standard input closes.
        attached: bool = "false", ours("server.attached", "server.attached");
        /// Format of the log on standard error.
        log_format: String = "logfmt", active("server.log_format", "log.format").one_of(&["logfmt", "json"]);
        /// Minimum log level.
        log_level: String = "info", active("server.log_level", "log.level").one_of(&["debug", "info", "warn", "error"]);
        /// Maximum tenants with their own histograms in /metrics, about 250 series each. Further tenants are counted as
        /// `other`.
        max_tenant_histograms: usize = "20", ours("server.max_tenant_histograms", "server.max-tenant-histograms");
        /// Maximum services with their own series in /metrics, about 10 each. The same applies to usage groups. Further ones
        /// are counted as `other`.
        max_service_labels: usize = "500", ours("server.max_service_labels", "server.max-service-labels");
    }
}

section! {
    /// Traces of the process itself.
    pub struct TracingSection {
        /// Exports the server's own traces if an endpoint is configured.
        enabled: bool = "true", active("tracing.enabled", "tracing.enabled");
        /// OTLP/gRPC endpoint for traces, such as `http://tempo:4317`; empty = from the `OTEL_EXPORTER_OTLP_*`
        /// variables, if set.
        otlp_endpoint: String = "", ours("tracing.otlp_endpoint", "tracing.otlp-endpoint");
    }
}

section! {
    /// Files with overrides by tenant.
    pub struct RuntimeConfigSection {
        /// Paths or HTTP(S) URLs of files with per-tenant `overrides:` or with `discovery.tenants`, reloaded at run time.
        /// Later files take precedence.
        files: Vec<PathBuf> = "", active("runtime_config.file", "runtime-config.file");
        /// Reload interval of the runtime configuration.
        period: Duration = "10s", active("runtime_config.period", "runtime-config.reload-period"), positive;
        /// Timeout for fetching the runtime configuration from a URL.
        http_client_timeout: Duration = "30s",
            active("runtime_config.http_client_timeout", "runtime-config.http-client-timeout"), positive;
    }
}
