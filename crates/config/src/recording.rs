//! The settings for the evaluation of recording rules.

use std::path::PathBuf;
use std::time::Duration;

use crate::config::Secret;
use crate::read::Read;

const ADDRESS: &str = "compaction_worker.metrics_exporter.remote_write_address";

/// When recording rules are evaluated, and where their results go.
#[derive(Debug, Clone)]
pub struct RecordingSection {
    /// `None` if rules are not evaluated. The URL can contain a password.
    pub remote_write_url: Option<Secret>,
    pub credentials_file: Option<PathBuf>,
    /// Whole seconds, at least one.
    pub interval: Duration,
    pub delay: Duration,
    /// At least `interval`.
    pub max_catch_up: Duration,
}

pub(crate) fn section(read: &Read, problems: &mut Vec<String>) -> RecordingSection {
    let is_enabled = read.bool("compaction_worker.metrics_exporter.enabled");
    let section = RecordingSection {
        remote_write_url: Some(read.secret(ADDRESS)).filter(|url| is_enabled && !url.expose().is_empty()),
        credentials_file: read.file("recording_rules.remote_write_credentials_file"),
        interval: read.duration("recording_rules.evaluation_interval"),
        delay: read.duration("recording_rules.evaluation_delay"),
        max_catch_up: read.duration("recording_rules.max_catch_up"),
    };
    let is_http = |url: &Secret| ["http://", "https://"].iter().any(|scheme| url.expose().starts_with(scheme));
    if !section.remote_write_url.as_ref().is_none_or(is_http) {
        problems.push(format!("{ADDRESS}: must be a URL such as http://prometheus:9090/api/v1/write"));
    }
    if section.interval.is_zero() || section.interval.subsec_nanos() != 0 {
        problems.push("recording_rules.evaluation_interval: must be whole seconds, at least 1s".into());
    }
    if section.max_catch_up < section.interval {
        problems.push("recording_rules.max_catch_up: must be at least recording_rules.evaluation_interval".into());
    }
    section
}
