//! Settings of requests to other servers, and of debug information.

use std::path::PathBuf;
use std::time::Duration;

use crate::key::{active, ours};
use crate::setting::{Secret, at_least_one, positive, section};

section! {
    /// Requests to other servers.
    #[derive(Default)]
    pub struct OutboundSection {
        /// PEM files with CAs, beside those of the system, for Alertmanagers, remote write, identity providers,
        /// hosts of repositories, debuginfod and runtime files.
        ca_files: Vec<PathBuf> = "", ours("outbound.ca_files", "outbound.ca-files");
        /// Entries `URL PATH`. Requests below the URL get the `user:password` or bearer token in the file, which is
        /// read each time.
        credentials_files: Vec<String> = "", ours("outbound.credentials_files", "outbound.credentials-files");
        /// Entries `URL NAME=VALUE`. Requests below the URL get the header, as in `http://mimir:8080
        /// X-Scope-OrgID=ops`.
        headers: Vec<Secret> = "", ours("outbound.headers", "outbound.headers");
    }
}

section! {
    /// Uploads and downloads of debug information.
    pub struct DebugInfoSection {
        /// Accepts uploads of debug information. If false, stored files and debuginfod still name frames.
        enabled: bool = "true", active("debug_info.enabled", "debug-info.enabled");
        /// Time limit for receiving a file, from a client or from debuginfod.
        upload_timeout: Duration = "2m", active("debug_info.upload_timeout", "debug-info.upload-timeout"), positive;
        /// Time limit for converting a received file. After this and `upload_timeout`, another client may upload the
        /// same build id.
        upload_stale_period: Duration = "5m",
            active("debug_info.upload_stale_period", "debug-info.upload-stale-period"), positive;
        /// Files that a process receives or converts at a time, in `pyroscopedb.data_path`. Further uploads wait.
        max_concurrent_uploads: usize = "8",
            ours("debug_info.max_concurrent_uploads", "debug-info.max-concurrent-uploads"), at_least_one;
        /// debuginfod servers that are asked, in this order, for missing debug information. A URL may have a user and a
        /// password.
        debuginfod_urls: Vec<Secret> = "", active("symbolizer.debuginfod_url", "symbolizer.debuginfod-url");
    }
}
