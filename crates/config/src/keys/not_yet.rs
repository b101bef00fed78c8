//! Keys that are checked but not used yet. The log names them at the start.

/// YAML paths (whole, or what they begin with when they end in a dot) and why they do nothing yet.
const NOT_YET: &[(&str, &str)] = &[
    ("pyroscopedb.row_group_target_size", "the block writer chooses the size of row groups"),
    ("self_profiling.", "the server does not push its own profiles yet; it serves them under /debug/pprof"),
    ("ingester.wal_dir", "the log is always in pyroscopedb.data_path"),
    ("ingester.wal_commit_delay", "a commit starts as soon as the previous one ends"),
    ("ingester.flush_concurrency", "blocks are written one at a time"),
    ("ingester.lifecycler.ring.zone_awareness_enabled", "the bucket replicates profiles: see ingester.log_copy"),
    ("server.grpc_server_max_recv_msg_size", "each kind of message has its own size limit"),
    ("server.grpc_server_max_send_msg_size", "each kind of message has its own size limit"),
    ("server.grpc_server_max_concurrent_streams", "streams are bounded by the connection"),
    ("server.log_request_at_info_level_enabled", "requests are counted, not logged"),
    ("limits.max_query_parallelism", "a query reads a fixed number of blocks at a time"),
];

/// The reason why a path is not used yet.
pub(crate) fn why(path: &str) -> Option<&'static str> {
    NOT_YET.iter().find(|(rule, _)| fits(rule, path)).map(|(_, why)| *why)
}

/// Whether a path equals, or is below, the path of a rule.
pub(super) fn fits(rule: &str, path: &str) -> bool {
    if rule.ends_with('.') { path.starts_with(rule) } else { path == rule }
}

#[cfg(test)]
pub(super) fn rules() -> impl Iterator<Item = &'static str> {
    NOT_YET.iter().map(|(rule, _)| *rule)
}
