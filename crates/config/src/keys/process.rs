//! Keys of the process: roles, tenancy, profiles and traces of itself.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::active("target", "target", List, "all", "Comma-separated roles to run. `-modules` lists them."),
    Key::active(
        "multitenancy_enabled",
        "auth.multitenancy-enabled",
        Bool,
        "false",
        "Reads the tenant from the X-Scope-OrgID header. If false, all data belongs to the tenant `anonymous`.",
    ),
    Key::active(
        "tenant_settings.recording_rules.enabled",
        "tenant-settings.recording-rules.enabled",
        Bool,
        "false",
        "Enables the API for recording rules, and the evaluation of the rules that it has stored.",
    ),
    Key::active(
        "shutdown_delay",
        "shutdown-delay",
        Duration,
        "0s",
        "How long to keep serving on shutdown after /ready starts to fail, so that load balancers can react.",
    ),
    Key::ours(
        "memory_limit",
        "memory-limit",
        Int,
        "0",
        "Memory limit of the process in bytes; caches, queues and queries are sized to fit. 0 = the container's limit \
         or the machine's memory.",
    ),
    Key::active(
        "api.base-url",
        "api.base-url",
        Text,
        "",
        "Path under which a reverse proxy serves the UI. Changes links, not routes.",
    ),
    Key::ours(
        "api.external-url",
        "api.external-url",
        Text,
        "",
        "URL at which people open the UI, such as `https://profiles.example.org`. Links in alerts start with it.",
    ),
    Key::ours(
        "ui.frame_ancestors",
        "ui.frame-ancestors",
        List,
        "",
        "Origins of pages that may show the UI in a frame, such as `https://portal.example.org` or \
         `https://*.example.org`.",
    ),
    Key::active(
        "runtime_config.file",
        "runtime-config.file",
        List,
        "",
        "Paths or HTTP(S) URLs of files with per-tenant `overrides:`, reloaded at run time. Later files take \
         precedence.",
    ),
    Key::active(
        "runtime_config.period",
        "runtime-config.reload-period",
        Duration,
        "10s",
        "Reload interval of the runtime configuration.",
    ),
    Key::active(
        "runtime_config.http_client_timeout",
        "runtime-config.http-client-timeout",
        Duration,
        "30s",
        "Timeout for fetching the runtime configuration from a URL.",
    ),
    Key::active(
        "self_profiling.disable_push",
        "self-profiling.disable-push",
        Bool,
        "false",
        "Disables storing the server's own CPU profiles.",
    ),
    Key::active(
        "self_profiling.tenant_id",
        "self-profiling.tenant-id",
        Text,
        "",
        "Tenant of the server's own profiles; empty = `anonymous`.",
    ),
    Key::active(
        "tracing.enabled",
        "tracing.enabled",
        Bool,
        "true",
        "Exports the server's own traces if an endpoint is configured.",
    ),
    Key::ours(
        "tracing.otlp_endpoint",
        "tracing.otlp-endpoint",
        Text,
        "",
        "OTLP/gRPC endpoint for traces, such as `http://tempo:4317`; empty = from the `OTEL_EXPORTER_OTLP_*` \
         variables, if set.",
    ),
];
