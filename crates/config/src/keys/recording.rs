//! Keys of the evaluation of recording rules.

use crate::key::{Key, KeyKind::*};

pub(super) const KEYS: &[Key] = &[
    Key::active(
        "compaction_worker.metrics_exporter.remote_write_address",
        "compaction-worker.metrics-exporter.remote-write-address",
        Text,
        "",
        "Prometheus remote write URL for the results of recording rules, optionally with user:password@. Query-frontends use it. Empty = rules are not evaluated.",
    ),
    Key::active(
        "compaction_worker.metrics_exporter.enabled",
        "compaction-worker.metrics-exporter.enabled",
        Bool,
        "true",
        "If false, recording rules are not evaluated even with a remote write address.",
    ),
    Key::ours(
        "recording_rules.remote_write_credentials_file",
        "recording-rules.remote-write-credentials-file",
        Text,
        "",
        "File with user:password or a bearer token for remote write. It is read for each request.",
    ),
    Key::ours(
        "recording_rules.evaluation_interval",
        "recording-rules.evaluation-interval",
        Duration,
        "1m",
        "Length of the window that one recorded sample covers, in whole seconds.",
    ),
    Key::ours(
        "recording_rules.evaluation_delay",
        "recording-rules.evaluation-delay",
        Duration,
        "2m",
        "Time after the end of a window until it is evaluated. Profiles that arrive later are not recorded.",
    ),
    Key::ours(
        "recording_rules.max_catch_up",
        "recording-rules.max-catch-up",
        Duration,
        "1h",
        "Maximum length of the missed windows that are written after an outage. Older ones are skipped.",
    ),
];
