//! Keys that are checked but not used yet. The log names them at the start.

use crate::key::{Key, active, ours};
use crate::setting::keys;

pub(super) const KEYS: &[Key] = &keys![
    /// Maximum concurrent flushes.
    Int = "1", ours("ingester.flush_concurrency", "ingester.flush-concurrency")
        .not_yet("blocks are written one at a time");
    /// Places replicas in different zones.
    Bool = "false", active("ingester.lifecycler.ring.zone_awareness_enabled", "distributor.zone-awareness-enabled")
        .not_yet("the bucket replicates profiles: see ingester.log_copy");
    /// How long a commit waits for more pushes to share its fsync.
    Duration = "2ms", ours("ingester.wal_commit_delay", "ingester.wal-commit-delay")
        .not_yet("a commit starts as soon as the previous one ends");
    /// Directory of the write-ahead log; empty = `wal` in `pyroscopedb.data_path`.
    Text = "", ours("ingester.wal_dir", "ingester.wal-dir").not_yet("the log is always in pyroscopedb.data_path");
    /// Target uncompressed size of a row group, in bytes.
    Int = "1342177280", active("pyroscopedb.row_group_target_size", "pyroscopedb.row-group-target-size")
        .not_yet("the block writer chooses the size of row groups");
    /// Disables storing the server's own CPU profiles.
    Bool = "false", active("self_profiling.disable_push", "self-profiling.disable-push")
        .not_yet("the server does not push its own profiles yet; it serves them under /debug/pprof");
    /// Tenant of the server's own profiles; empty = `anonymous`.
    Text = "", active("self_profiling.tenant_id", "self-profiling.tenant-id")
        .not_yet("the server does not push its own profiles yet; it serves them under /debug/pprof");
    /// Maximum concurrent HTTP/2 streams per connection; 0 = unlimited.
    Int = "100", active("server.grpc_server_max_concurrent_streams", "server.grpc-max-concurrent-streams")
        .not_yet("streams are bounded by the connection");
    /// Maximum size of a received gRPC message, in bytes.
    Int = "104857600", active("server.grpc_server_max_recv_msg_size", "server.grpc-max-recv-msg-size-bytes")
        .not_yet("each kind of message has its own size limit");
    /// Maximum size of a sent gRPC message, in bytes.
    Int = "104857600", active("server.grpc_server_max_send_msg_size", "server.grpc-max-send-msg-size-bytes")
        .not_yet("each kind of message has its own size limit");
    /// Logs every request at level info instead of debug.
    Bool = "false", active("server.log_request_at_info_level_enabled", "server.log-request-at-info-level-enabled")
        .not_yet("requests are counted, not logged");
];
