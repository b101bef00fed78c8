//! Recording rules convert profiles to metrics. [`recorder`] evaluates them.
//!
//! The rules of a tenant are stored in one document in the bucket, `<tenant>/settings/recording-rules.*`. Others come from
//! the configuration (`limits.recording_rules`).

mod query;
pub mod recorder;
mod remote_write;
mod windows;

use flamestore_limits::Limits;
use flamestore_limits::recording_rule::RecordingRule;
use flamestore_model::TenantId;
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, settings_folder};

pub fn rules_document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
    Document { bucket, locks, tenant, folder: settings_folder, name: "recording-rules", what: "the recording rules" }
}

/// Returns all rules, and whether each one comes from the configuration. Those come first.
pub fn with_provisioned(stored: Vec<RecordingRule>, limits: &Limits) -> Vec<(RecordingRule, bool)> {
    let provisioned = limits.recording_rules.iter().map(|rule| (rule.clone(), true));
    let own = stored.into_iter().filter(|rule| !limits.recording_rules.iter().any(|p| p.id == rule.id));
    provisioned.chain(own.map(|rule| (rule, false))).collect()
}
