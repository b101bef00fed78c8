//! Keys of ingestion: distributor, log, heads.

use crate::key::{Key, KeyKind::*};

/// Blocks whose presence sets a key: the block, the key, and its value unless the block sets it.
pub(super) const MEANT: &[(&str, &str, &str)] = &[
    ("distributor.receivers.otlp.protocols.grpc", "distributor.receivers.otlp.protocols.grpc.endpoint", "0.0.0.0:4317"),
    ("distributor.receivers.otlp.protocols.http", "distributor.receivers.otlp.protocols.http.endpoint", "0.0.0.0:4318"),
];

pub(super) const KEYS: &[Key] = &[
    Key::ours(
        "pyroscope.scrape_profiles",
        "",
        Any,
        "",
        "Processes and /debug/pprof URLs that each distributor profiles, as [a list](../operations/record.md#in-the-server).",
    ),
    Key::active(
        "distributor.pushtimeout",
        "distributor.push.timeout",
        Duration,
        "5s",
        "Timeout of a push to an ingester.",
    ),
    Key::ours(
        "distributor.max_inflight_bytes",
        "distributor.max-inflight-bytes",
        Int,
        "67108864",
        "Maximum total size of the push bodies in progress, as received. Further pushes wait, then get 503.",
    ),
    Key::ours(
        "distributor.max_decoding_bytes",
        "distributor.max-decoding-bytes",
        Int,
        "268435456",
        "Memory budget for decompressing and decoding requests, in bytes. Further requests wait, then get 503. A \
         request larger than the budget is decoded alone.",
    ),
    Key::ours(
        "distributor.max_concurrent_decodes",
        "distributor.max-concurrent-decodes",
        Int,
        "0",
        "Maximum large uploads decoded concurrently; 0 = the number of cores.",
    ),
    Key::ours(
        "distributor.receivers.otlp.protocols.grpc.endpoint",
        "distributor.otlp-grpc-endpoint",
        Text,
        "",
        "Additional OTLP listener, as `host:port`. An empty `grpc:` section means 0.0.0.0:4317. The HTTP port always \
         accepts OTLP.",
    ),
    Key::ours(
        "distributor.receivers.otlp.protocols.http.endpoint",
        "distributor.otlp-http-endpoint",
        Text,
        "",
        "Second additional OTLP listener. An empty `http:` section means 0.0.0.0:4318. Both listeners accept gRPC and \
         HTTP.",
    ),
    Key::ours(
        "ingester.max_head_bytes",
        "ingester.max-head-bytes",
        IntOrAuto,
        "auto",
        "Total size of all heads that triggers a flush; auto = as much as the memory limit allows.",
    ),
    Key::ours(
        "ingester.max_head_age",
        "ingester.max-head-age",
        Duration,
        "15m",
        "Head age that triggers a flush; `pyroscopedb.max_block_duration` also applies.",
    ),
    Key::ours(
        "ingester.log_copy",
        "ingester.log-copy",
        OneOf(&["auto", "none", "async", "sync"]),
        "auto",
        "Copies the log to the bucket after (`async`) or before (`sync`) a push is acknowledged, so that it survives a lost \
         disk. `auto` is `sync` with a replication factor above 1, else `none` with a local bucket, else `async`.",
    ),
    Key::ours(
        "ingester.log_copy_interval",
        "ingester.log-copy-interval",
        Duration,
        "0s",
        "Minimum time between two uploads of the log; 0 = 1s with `async` and 100ms with `sync`.",
    ),
    Key::ours(
        "ingester.wal_dir",
        "ingester.wal-dir",
        Text,
        "",
        "Directory of the write-ahead log; empty = `wal` in `pyroscopedb.data_path`.",
    ),
    Key::ours(
        "ingester.wal_segment_bytes",
        "ingester.wal-segment-bytes",
        Int,
        "134217728",
        "Size of a write-ahead log segment.",
    ),
    Key::ours(
        "ingester.wal_commit_delay",
        "ingester.wal-commit-delay",
        Duration,
        "2ms",
        "How long a commit waits for more pushes to share its fsync.",
    ),
    Key::ours(
        "ingester.wal_commit_bytes",
        "ingester.wal-commit-bytes",
        Int,
        "1048576",
        "Maximum size of a group commit.",
    ),
    Key::ours(
        "ingester.wal_queue_bytes",
        "ingester.wal-queue-bytes",
        Int,
        "33554432",
        "Maximum bytes queued for the write-ahead log. Further pushes wait, then get 503.",
    ),
    Key::ours("ingester.flush_concurrency", "ingester.flush-concurrency", Int, "1", "Maximum concurrent flushes."),
];
