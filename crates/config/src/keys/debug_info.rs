//! Keys of uploads and downloads of debug information.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::active(
        "debug_info.enabled",
        "debug-info.enabled",
        Bool,
        "true",
        "Accepts uploads of debug information. If false, stored files and debuginfod still name frames.",
    ),
    Key::active(
        "debug_info.upload_timeout",
        "debug-info.upload-timeout",
        Duration,
        "2m",
        "Time limit for receiving a file, from a client or from debuginfod.",
    ),
    Key::active(
        "debug_info.upload_stale_period",
        "debug-info.upload-stale-period",
        Duration,
        "5m",
        "Time limit for converting a received file. After this and `upload_timeout`, another client may upload the same build id.",
    ),
    Key::ours(
        "debug_info.max_concurrent_uploads",
        "debug-info.max-concurrent-uploads",
        Int,
        "8",
        "Files that a process receives or converts at a time, in `pyroscopedb.data_path`. Further uploads wait.",
    ),
    Key::active(
        "symbolizer.debuginfod_url",
        "symbolizer.debuginfod-url",
        List,
        "",
        "debuginfod servers that are asked, in this order, for missing debug information. A URL may have a user and a password.",
    ),
];
