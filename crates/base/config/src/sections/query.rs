//! Settings of queries, and of the jobs that run them: the search for regressions and recording rules.

use std::path::PathBuf;
use std::time::Duration;

use crate::key::{active, ours};
use crate::setting::{Secret, at_least_one, positive, section};

/// Smallest useful disk cache.
const MIN_DISK_CACHE_BYTES: u64 = 64 << 20;

section! {
    pub struct QuerierSection {
        /// Maximum concurrent queries of a querier. Further queries are queued, except those of a tenant with less than an
        /// equal share, up to twice this number. A query-frontend computes as many pprofs and files, and runs twice as many exports.
        max_concurrent: usize = "4", active("frontend_worker.max_concurrent", "querier.max-concurrent")
            .also(&["querier.max_concurrent"]), at_least_one;
        /// Maximum queued queries. If the queue is full, the tenant with the most queued queries gets 503.
        max_queued: usize = "128", ours("querier.max_queued", "querier.max-queued");
        /// Query timeout.
        timeout: Duration = "1m", ours("querier.timeout", "querier.timeout"), positive;
        /// Size of the memory cache for block footers, series and symbols; auto = a share of the memory limit.
        block_cache_bytes: usize = "auto", ours("querier.block_cache_bytes", "querier.block-cache-bytes");
        /// Size of the memory cache for partial query results; auto = a share of the memory limit, 0 = disabled.
        result_cache_bytes: u64 = "auto", ours("querier.result_cache_bytes", "querier.result-cache-bytes");
        /// Size of the disk cache for block data from s3, gcs or azure, at least 67108864; 0 = disabled.
        disk_cache_bytes: u64 = "0", ours("querier.disk_cache_bytes", "querier.disk-cache-bytes"), disk_cache_bytes;
        /// Directory of the disk cache, exclusive to one process; empty = disk-cache in pyroscopedb.data_path.
        disk_cache_dir: PathBuf = "", ours("querier.disk_cache_dir", "querier.disk-cache-dir");
        /// Maximum memory for the merged data of one query, in bytes, for each of its tenants. Flame graphs and pprofs
        /// above it keep the heaviest nodes and the exact total. Time series and heatmaps are read in parts.
        /// 0 = unlimited.
        max_query_bytes: usize = "268435456", ours("querier.max_query_bytes", "querier.max-query-bytes"),
            zero_is_unlimited;
        /// Pyroscope's calls and recording rules add up the snapshots of gauges such as the live heap, as Pyroscope does.
        /// Otherwise they return the mean. Query-frontends read this setting.
        sum_gauges: bool = "false", ours("querier.sum_gauges", "querier.sum-gauges");
    }
}

section! {
    /// The continuous search for regressions.
    pub struct RegressionsSection {
        /// Query-frontends look for regressions in the background. `/api/v1/regressions` works without it.
        enabled: bool = "true", ours("regressions.enabled", "regressions.enabled");
        /// Interval of the evaluation, from 1s to 1h. The first one is an interval after the start.
        evaluation_interval: Duration = "5m",
            ours("regressions.evaluation_interval", "regressions.evaluation-interval"), second_to_hour;
        /// Findings about waiting for locks also become alerts and metrics. Otherwise they are only listed.
        alert_on_locks: bool = "false", ours("regressions.alert_on_locks", "regressions.alert-on-locks");
        /// Notices also become alerts and metrics: findings about waiting, allocations and goroutines, and young episodes.
        alert_on_notices: bool = "false", ours("regressions.alert_on_notices", "regressions.alert-on-notices");
        /// Alertmanagers that each get all findings, such as `http://alertmanager:9093`. A URL may have a user and a
        /// password.
        alertmanager_urls: Vec<Secret> = "", ours("regressions.alertmanager_urls", "regressions.alertmanager-urls");
        /// File with `user:password` or a bearer token for the Alertmanagers. It is read for each request.
        alertmanager_credentials_file: Option<PathBuf> = "",
            ours("regressions.alertmanager_credentials_file", "regressions.alertmanager-credentials-file");
    }
}

section! {
    /// The evaluation of recording rules.
    pub struct RecordingSection {
        /// If false, recording rules are not evaluated even with a remote write address.
        is_enabled: bool = "true",
            active("compaction_worker.metrics_exporter.enabled", "compaction-worker.metrics-exporter.enabled");
        /// Prometheus remote write URL for the results of recording rules, optionally with user:password@.
        /// Query-frontends use it. Empty = rules are not evaluated.
        remote_write_url: Option<Secret> = "",
            active("compaction_worker.metrics_exporter.remote_write_address",
                "compaction-worker.metrics-exporter.remote-write-address"),
            |url: Option<String>| Ok(url.map(Secret));
        /// File with user:password or a bearer token for remote write. It is read for each request.
        credentials_file: Option<PathBuf> = "",
            ours("recording_rules.remote_write_credentials_file", "recording-rules.remote-write-credentials-file");
        /// Length of the window that one recorded sample covers, in whole seconds.
        interval: Duration = "1m", ours("recording_rules.evaluation_interval", "recording-rules.evaluation-interval"),
            whole_seconds;
        /// Time after the end of a window until it is evaluated. Profiles that arrive later are not recorded.
        delay: Duration = "2m", ours("recording_rules.evaluation_delay", "recording-rules.evaluation-delay");
        /// Maximum length of the missed windows that are written after an outage. Older ones are skipped.
        max_catch_up: Duration = "1h", ours("recording_rules.max_catch_up", "recording-rules.max-catch-up");
    }
}

fn disk_cache_bytes(bytes: u64) -> Result<u64, String> {
    match bytes {
        1..MIN_DISK_CACHE_BYTES => Err(format!("must be 0 or at least {MIN_DISK_CACHE_BYTES}")),
        bytes => Ok(bytes),
    }
}

fn zero_is_unlimited(bytes: usize) -> Result<usize, String> {
    Ok(if bytes == 0 { usize::MAX } else { bytes })
}

fn second_to_hour(interval: Duration) -> Result<Duration, String> {
    let is_valid = (Duration::from_secs(1)..=Duration::from_secs(3600)).contains(&interval);
    if is_valid { Ok(interval) } else { Err("must be between 1s and 1h".into()) }
}

fn whole_seconds(interval: Duration) -> Result<Duration, String> {
    let is_valid = !interval.is_zero() && interval.subsec_nanos() == 0;
    if is_valid { Ok(interval) } else { Err("must be whole seconds, at least 1s".into()) }
}

impl RecordingSection {
    /// Returns `None` if rules are not evaluated. The URL can contain a password.
    pub fn destination(&self) -> Option<&Secret> {
        self.remote_write_url.as_ref().filter(|_| self.is_enabled)
    }
}
