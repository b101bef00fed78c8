//! Keys of queries.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::active(
        "frontend_worker.max_concurrent",
        "querier.max-concurrent",
        Int,
        "4",
        "Maximum concurrent queries of a querier. Further queries are queued and scheduled fairly across tenants. A query-frontend \
         computes as many pprofs and files, and runs twice as many exports.",
    )
    .also(&["querier.max_concurrent"]),
    Key::ours(
        "querier.max_queued",
        "querier.max-queued",
        Int,
        "128",
        "Maximum queued queries. If the queue is full, the tenant with the most queued queries gets 503.",
    ),
    Key::ours("querier.timeout", "querier.timeout", Duration, "1m", "Query timeout."),
    Key::ours(
        "querier.block_cache_bytes",
        "querier.block-cache-bytes",
        IntOrAuto,
        "auto",
        "Size of the memory cache for block footers, series and symbols; auto = a share of the memory limit.",
    ),
    Key::ours(
        "querier.result_cache_bytes",
        "querier.result-cache-bytes",
        IntOrAuto,
        "auto",
        "Size of the memory cache for partial query results; auto = a share of the memory limit, 0 = disabled.",
    ),
    Key::ours(
        "querier.disk_cache_bytes",
        "querier.disk-cache-bytes",
        Int,
        "0",
        "Size of the disk cache for block data from s3, gcs or azure, at least 67108864; 0 = disabled.",
    ),
    Key::ours(
        "querier.disk_cache_dir",
        "querier.disk-cache-dir",
        Text,
        "",
        "Directory of the disk cache, exclusive to one process; empty = disk-cache in pyroscopedb.data_path.",
    ),
    Key::ours(
        "querier.max_query_bytes",
        "querier.max-query-bytes",
        Int,
        "268435456",
        "Maximum memory for the merged data of one query, in bytes, for each of its tenants. Flame graphs and pprofs above it keep the heaviest nodes and the exact total. Time series and heatmaps are read in steps. 0 = unlimited.",
    ),
];
