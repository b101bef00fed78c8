//! Keys without a function here, nearly all of them Pyroscope's: accepted and ignored, so that existing configuration files work.

use crate::key::{Key, KeyKind::*, Subtree};

const GO: &str = "it tunes Pyroscope's network library";
const RING: &str = "the ring is shared by gossip only; see memberlist.*";
const READY: &str = "an ingester is ready as soon as its log is replayed";
const CLUSTER: &str = "this gossip setting is not configurable";
const GOSSIP_TLS: &str = "gossip is encrypted with cluster.secret_file";
const HTTP: &str = "this setting of the object store client is not configurable";
const ROLL_UPS: &str = "compaction always writes roll-ups";
const COMPACT: &str = "compaction reads its sources directly and repeats failed jobs with the next run";
const ONE_LAYOUT: &str = "there is only one storage layout";
const SSE_CONTEXT: &str = "objects are encrypted without a context: set one on the bucket itself, and leave this empty";
const TRACES: &str = "spans have the attributes of the OpenTelemetry conventions, and no headers";

/// Single keys in sections that are otherwise used.
pub(super) const KEYS: &[Key] = &[
    Key::refused("storage.s3.sse.kms_encryption_context", "storage.s3.sse.kms-encryption-context", Text, SSE_CONTEXT),
    Key::no_effect("show_banner", "config.show_banner", Bool, "there is no banner"),
    Key::no_effect("architecture_storage", "architecture.storage", Text, ONE_LAYOUT),
    Key::no_effect(
        "tracing.profiling_enabled",
        "tracing.profiling-enabled",
        Bool,
        "profiles of the server are not linked to its spans",
    ),
    Key::no_effect("analytics.reporting_enabled", "usage-stats.enabled", Bool, "usage statistics are never sent"),
    Key::no_effect("self_profiling.mutex_profile_fraction", "self-profiling.mutex-profile-fraction", Int, GO),
    Key::no_effect("self_profiling.block_profile_rate", "self-profiling.block-profile-rate", Int, GO),
    Key::no_effect("self_profiling.use_k6_middleware", "self-profiling.use-k6-middleware", Bool, GO),
    Key::no_effect(
        "runtime_config.http_client_disable_keep_alives",
        "runtime-config.http-client-disable-keep-alives",
        Bool,
        "keep-alive is always enabled",
    ),
    Key::no_effect("server.http_listen_network", "server.http-listen-network", Text, GO),
    Key::no_effect("server.grpc_listen_network", "server.grpc-listen-network", Text, GO),
    Key::no_effect("server.grpc_listen_conn_limit", "server.grpc-conn-limit", Int, GO),
    Key::no_effect("server.grpc_collect_max_streams_by_conn", "server.grpc-collect-max-streams-by-conn", Bool, GO),
    Key::no_effect("server.proxy_protocol_enabled", "server.proxy-protocol-enabled", Bool, GO),
    Key::no_effect(
        "server.register_instrumentation",
        "server.register-instrumentation",
        Bool,
        "/metrics is always served",
    ),
    Key::no_effect(
        "server.report_grpc_codes_in_instrumentation_label_enabled",
        "server.report-grpc-codes-in-instrumentation-label-enabled",
        Bool,
        "the label is success or error",
    ),
    Key::no_effect(
        "server.http_log_closed_connections_without_response_enabled",
        "server.http-log-closed-connections-without-response-enabled",
        Bool,
        GO,
    ),
    Key::no_effect(
        "server.enable_open_metrics_text_created_samples",
        "server.enable-open-metrics-text-created-samples",
        Bool,
        "/metrics has no series that end in _created",
    ),
    Key::no_effect(
        "server.metrics_cache_duration",
        "server.metrics-cache-duration",
        Duration,
        "/metrics is not cached",
    ),
    Key::no_effect(
        "server.tls_curve_preferences",
        "server.tls-curve-preferences",
        Text,
        "the curves of TLS are not configurable; server.tls_min_version and server.tls_cipher_suites are",
    ),
    Key::no_effect("server.grpc_server_max_connection_idle", "", Duration, GO),
    Key::no_effect("server.grpc_server_max_connection_age_grace", "", Duration, GO),
    Key::no_effect("server.grpc_server_keepalive_time", "", Duration, GO),
    Key::no_effect("server.grpc_server_keepalive_timeout", "", Duration, GO),
    Key::no_effect("server.grpc_server_min_time_between_pings", "", Duration, GO),
    Key::no_effect("server.grpc_server_ping_without_stream_allowed", "", Bool, GO),
    Key::no_effect("server.grpc_server_num_workers", "", Int, GO),
    Key::no_effect("server.grpc_server_num_stream_workers", "", Int, GO),
    Key::no_effect("server.grpc_server_stats_tracking_enabled", "", Bool, GO),
    Key::no_effect("server.grpc_server_recv_buffer_pools_enabled", "", Bool, GO),
    Key::no_effect("server.grpc_server_read_buffer_size", "", Int, GO),
    Key::no_effect("server.grpc_server_write_buffer_size", "", Int, GO),
    Key::no_effect(
        "server.log_source_ips_enabled",
        "server.log-source-ips-enabled",
        Bool,
        "addresses of clients are not logged",
    ),
    Key::no_effect(
        "server.log_source_ips_full",
        "server.log-source-ips-full",
        Bool,
        "addresses of clients are not logged",
    ),
    Key::no_effect(
        "server.log_source_ips_header",
        "server.log-source-ips-header",
        Text,
        "addresses of clients are not logged",
    ),
    Key::no_effect(
        "server.log_source_ips_regex",
        "server.log-source-ips-regex",
        Text,
        "addresses of clients are not logged",
    ),
    Key::no_effect("server.log_request_headers", "server.log-request-headers", Bool, "headers are not logged"),
    Key::no_effect(
        "server.log_request_exclude_headers_list",
        "server.log-request-headers-exclude-list",
        Text,
        "headers are not logged",
    ),
    Key::no_effect("server.trace_request_headers", "server.trace-request-headers", Bool, TRACES),
    Key::no_effect(
        "server.trace_request_exclude_headers_list",
        "server.trace-request-headers-exclude-list",
        Text,
        TRACES,
    ),
    Key::no_effect(
        "server.create_new_traces",
        "server.create-new-traces",
        Bool,
        "a request continues the trace of its caller",
    ),
    Key::no_effect("memberlist.randomize_node_name", "memberlist.randomize-node-name", Bool, CLUSTER),
    Key::no_effect("memberlist.dead_node_reclaim_time", "memberlist.dead-node-reclaim-time", Duration, CLUSTER),
    Key::no_effect("memberlist.compression_enabled", "memberlist.compression-enabled", Bool, CLUSTER),
    Key::no_effect("memberlist.compression_algorithm", "memberlist.compression-algorithm", Text, CLUSTER),
    Key::no_effect("memberlist.cas_retry_min_backoff", "memberlist.cas-retry-min-backoff", Duration, CLUSTER),
    Key::no_effect("memberlist.cas_retry_max_backoff", "memberlist.cas-retry-max-backoff", Duration, CLUSTER),
    Key::no_effect("memberlist.local_state_cache_enabled", "memberlist.local-state-cache-enabled", Bool, CLUSTER),
    Key::no_effect("memberlist.notify_interval", "memberlist.notify-interval", Duration, CLUSTER),
    Key::no_effect("memberlist.received_messages_queue_size", "memberlist.received-messages-queue-size", Int, CLUSTER),
    Key::no_effect(
        "memberlist.processed_messages_queue_size",
        "memberlist.processed-messages-queue-size",
        Int,
        CLUSTER,
    ),
    Key::no_effect(
        "memberlist.cluster_label_verification_disabled",
        "memberlist.cluster-label-verification-disabled",
        Bool,
        CLUSTER,
    ),
    Key::no_effect("memberlist.abort_if_cluster_fast_join_fails", "memberlist.abort-if-fast-join-fails", Bool, CLUSTER),
    Key::no_effect(
        "memberlist.abort_if_cluster_fast_join_fails_min_nodes",
        "memberlist.abort-if-fast-join-fails-min-nodes",
        Int,
        CLUSTER,
    ),
    Key::no_effect("memberlist.rejoin_seed_nodes", "memberlist.rejoin-seed-nodes", List, CLUSTER),
    Key::no_effect("memberlist.obsolete_entries_timeout", "memberlist.obsolete-entries-timeout", Duration, CLUSTER),
    Key::no_effect(
        "memberlist.broadcast_timeout_for_local_updates_on_shutdown",
        "memberlist.broadcast-timeout-for-local-updates-on-shutdown",
        Duration,
        CLUSTER,
    ),
    Key::no_effect("memberlist.message_history_buffer_bytes", "memberlist.message-history-buffer-bytes", Int, CLUSTER),
    Key::no_effect("memberlist.watch_prefix_buffer_size", "memberlist.watch-prefix-buffer-size", Int, CLUSTER),
    Key::no_effect("memberlist.packet_dial_timeout", "memberlist.packet-dial-timeout", Duration, CLUSTER),
    Key::no_effect("memberlist.packet_write_timeout", "memberlist.packet-write-timeout", Duration, CLUSTER),
    Key::no_effect("memberlist.max_concurrent_writes", "memberlist.max-concurrent-writes", Int, CLUSTER),
    Key::no_effect("memberlist.acquire_writer_timeout", "memberlist.acquire-writer-timeout", Duration, CLUSTER),
    Key::refused(
        "memberlist.tls_enabled",
        "memberlist.tls-enabled",
        Bool,
        "gossip does not use TLS: set cluster.secret_file, which encrypts and authenticates it",
    ),
    Key::no_effect("memberlist.tls_cert_path", "memberlist.tls-cert-path", Text, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_key_path", "memberlist.tls-key-path", Text, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_ca_path", "memberlist.tls-ca-path", Text, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_server_name", "memberlist.tls-server-name", Text, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_insecure_skip_verify", "memberlist.tls-insecure-skip-verify", Bool, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_cipher_suites", "memberlist.tls-cipher-suites", Text, GOSSIP_TLS),
    Key::no_effect("memberlist.tls_min_version", "memberlist.tls-min-version", Text, GOSSIP_TLS),
    Key::no_effect("", "memberlist.transport-debug", Bool, CLUSTER),
    Key::no_effect(
        "ingester.lifecycler.heartbeat_timeout",
        "ingester.heartbeat-timeout",
        Duration,
        "ingester.lifecycler.ring.heartbeat_timeout applies to every role",
    ),
    Key::no_effect(
        "ingester.lifecycler.num_tokens",
        "ingester.num-tokens",
        Int,
        "every member has 128 tokens, so that all processes compute the same ring",
    ),
    Key::no_effect("ingester.lifecycler.observe_period", "ingester.observe-period", Duration, READY),
    Key::no_effect("ingester.lifecycler.join_after", "ingester.join-after", Duration, READY),
    Key::no_effect("ingester.lifecycler.min_ready_duration", "ingester.min-ready-duration", Duration, READY),
    Key::no_effect(
        "ingester.lifecycler.readiness_check_ring_health",
        "ingester.readiness-check-ring-health",
        Bool,
        READY,
    ),
    Key::no_effect(
        "ingester.lifecycler.final_sleep",
        "ingester.final-sleep",
        Duration,
        "an ingester exits as soon as its heads are flushed",
    ),
    Key::no_effect(
        "ingester.lifecycler.tokens_file_path",
        "ingester.tokens-file-path",
        Text,
        "tokens are derived from the ingester's name",
    ),
    Key::no_effect(
        "pyroscopedb.symbols_partition_label",
        "pyroscopedb.symbols-partition-label",
        Text,
        "symbols are partitioned by service",
    ),
    Key::no_effect(
        "querier.query_store_after",
        "querier.query-store-after",
        Duration,
        "blocks are queried as soon as they are committed, and nothing is counted twice",
    ),
    Key::no_effect("frontend_worker.id", "querier.id", Text, ONE_LAYOUT),
    Key::no_effect("compactor.block_sync_concurrency", "compactor.block-sync-concurrency", Int, COMPACT),
    Key::no_effect("compactor.meta_sync_concurrency", "compactor.meta-sync-concurrency", Int, COMPACT),
    Key::no_effect("compactor.compaction_retries", "compactor.compaction-retries", Int, COMPACT),
    Key::no_effect(
        "compactor.first_level_compaction_wait_period",
        "compactor.first-level-compaction-wait-period",
        Duration,
        COMPACT,
    ),
    Key::no_effect("compactor.cleanup_concurrency", "compactor.cleanup-concurrency", Int, COMPACT),
    Key::no_effect("compactor.tenant_cleanup_delay", "compactor.tenant-cleanup-delay", Duration, COMPACT),
    Key::no_effect("compactor.shutdown_timeout", "compactor.shutdown-timeout", Duration, COMPACT),
    Key::no_effect(
        "compactor.no_blocks_file_cleanup_enabled",
        "compactor.no-blocks-file-cleanup-enabled",
        Bool,
        COMPACT,
    ),
    Key::no_effect("compactor.downsampler_enabled", "compactor.downsampler-enabled", Bool, ROLL_UPS),
    Key::no_effect(
        "compactor.max_opening_blocks_concurrency",
        "compactor.max-opening-blocks-concurrency",
        Int,
        COMPACT,
    ),
    Key::no_effect("compactor.compaction_jobs_order", "compactor.compaction-jobs-order", Text, COMPACT),
    Key::no_effect("compactor.compaction_split_by", "compactor.compaction-split-by", Text, COMPACT),
    Key::no_effect("compactor.block_version", "compactor.block-version", Int, "compaction chooses the block format"),
    Key::no_effect("compactor.brief_index", "compactor.brief-index", Bool, "a large index is always brief"),
    Key::no_effect("storage.s3.signature_version", "storage.s3.signature-version", Text, HTTP),
    Key::no_effect(
        "",
        "valdation.symbolizer.max-symbol-size-bytes",
        Int,
        "set limits.max_debug_info_size_bytes instead",
    ),
    Key::no_effect("", "adaptive-placement.export-shard-limit-metrics", Bool, ONE_LAYOUT),
];

/// Whole sections. The first match is used; single keys take precedence.
pub(super) const SUBTREES: &[Subtree] = &[
    Subtree::new("server.throughput", "server.throughput.", GO),
    Subtree::new("", "server.grpc.", GO),
    Subtree::new("server.cluster_validation", "server.cluster-validation.", CLUSTER),
    Subtree::new(
        "runtime_config.http_client_cluster_validation",
        "runtime-config.http-client-cluster-validation.",
        CLUSTER,
    ),
    Subtree::new("memberlist.zone_aware_routing", "memberlist.zone-aware-routing.", CLUSTER),
    Subtree::new("memberlist.propagation_delay_tracker", "memberlist.propagation-delay-tracker.", CLUSTER),
    Subtree::new("ingester.lifecycler.ring.kvstore", "ring.", RING),
    Subtree::new("", "consul.", RING),
    Subtree::new("", "etcd.", RING),
    Subtree::new("", "multi.", RING),
    Subtree::new("distributor.ring", "distributor.ring.", RING),
    Subtree::new("distributor.pool_config", "distributor.client-cleanup-period", GO),
    Subtree::new("", "distributor.health-check-", GO),
    Subtree::new("querier.pool_config", "querier.client-cleanup-period", GO),
    Subtree::new("", "querier.health-check-", GO),
    Subtree::new("compactor.sharding_ring", "compactor.ring.", RING),
    Subtree::new("storage.s3.http", "storage.s3.http.", HTTP),
    Subtree::new("storage.gcs.http", "storage.gcs.http.", HTTP),
    Subtree::new("storage.azure.http", "storage.azure.http.", HTTP),
    Subtree::new("", "storage.s3.tls-handshake-timeout", HTTP),
    Subtree::new("", "storage.s3.expect-continue-timeout", HTTP),
    Subtree::new("", "storage.s3.max-", HTTP),
    Subtree::new("", "storage.gcs.tls-handshake-timeout", HTTP),
    Subtree::new("", "storage.gcs.expect-continue-timeout", HTTP),
    Subtree::new("", "storage.gcs.max-", HTTP),
    Subtree::new("storage.swift", "storage.swift.", "storage.backend is filesystem, s3, gcs or azure"),
    Subtree::new("storage.cos", "storage.cos.", "storage.backend is filesystem, s3, gcs or azure"),
    Subtree::new("frontend", "query-frontend.", "the query-frontend is configured by limits.*"),
    Subtree::new("frontend_worker.grpc_client_config", "querier.frontend-client.", GO),
    Subtree::new("query_scheduler", "query-scheduler.", "queries are queued without a separate scheduler"),
    Subtree::new(
        "store_gateway",
        "store-gateway.",
        "store-gateways read blocks on demand; querier.* sets their caches",
    ),
    Subtree::new("", "blocks-storage.", "store-gateways read blocks on demand; querier.* sets their caches"),
    Subtree::new("overrides_exporter", "overrides-exporter.", "every process exports limits in /metrics"),
    Subtree::new("metastore", "metastore.", ONE_LAYOUT),
    Subtree::new("segment_writer", "segment-writer.", ONE_LAYOUT),
    Subtree::new("query_backend", "query-backend.", ONE_LAYOUT),
    Subtree::new("compaction_worker", "compaction-worker.", "its other keys are for a storage layout that is not used"),
    Subtree::new("adaptive_placement", "adaptive-placement.", ONE_LAYOUT),
    Subtree::new(
        "symbolizer",
        "symbolizer.",
        "native frames get names whenever the tenant has their debug information",
    ),
    Subtree::new("debug_info", "debug-info.", "sizes and retention are the limits with debug_info in their names"),
    Subtree::new("profile_dump", "profile-dump.", "uploads are not captured for debugging"),
    Subtree::new("embedded_grafana", "embedded-grafana.", "Grafana is not embedded: run it separately"),
    Subtree::new("distributor.receivers", "", "OTLP is the only receiver, and only its endpoints are configurable"),
    Subtree::new("storage.trace", "", "set storage.backend and storage.filesystem.dir instead"),
    Subtree::new("query", "", "set limits.max_query_length and limits.max_flamegraph_nodes_default instead"),
    Subtree::new("pyroscope", "", "only pyroscope.scrape_profiles has an effect"),
];

#[cfg(test)]
mod tests {
    use super::super::registry;

    #[test]
    fn ignored_keys_have_a_reason() {
        for subtree in super::SUBTREES {
            assert!(subtree.why.len() > 10 && !subtree.why.ends_with('.'), "{}", subtree.path);
        }
        assert!(registry().subtree_of_flag("metastore.raft.dir").is_some());
        assert!(registry().subtree_of_path("metastores").is_none());
    }
}
