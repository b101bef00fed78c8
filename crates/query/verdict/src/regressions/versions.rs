//! Tells which starts of versions are deploys, and whether the current version was rebuilt.
//!
//! A *rebuild* is a new image under the name of a version that already runs, as with the tag `latest`. The images of that version
//! are then compared with each other like versions.

use flamestore_detect::{Finding, Rollout};
use flamestore_flamegraph::quantity::QuantitySeries;
use flamestore_model::kubernetes::DIGEST_LABEL;
use flamestore_model::time::MINUTE_MS;
use flamestore_report::regressions::{RegressionKind, Relation, SAME_START_MS};

use crate::labels::group_name;

/// Events within this time belong to one rollout. So the images for two architectures, which start minutes apart, are no rebuild.
pub const ROLLOUT_MS: i64 = 10 * MINUTE_MS;

/// `has_earlier_versions` tells whether the service had other versions before the time that was read.
pub fn is_deploy(rollout: &Rollout, version_label: &str, has_earlier_versions: bool) -> bool {
    if rollout.version.is_empty() {
        return false;
    }
    match rollout.previous.as_deref() {
        // The service starts, or returns after a long pause.
        None => has_earlier_versions,
        // An upgrade of the agent adds the digest to pods that already run.
        Some("") => version_label != DIGEST_LABEL,
        Some(_) => true,
    }
}

/// Returns the newest of the versions that still run.
pub fn current(versions: &[QuantitySeries]) -> Option<&str> {
    let end_ms = versions.iter().map(|one| one.summary.last_ms).max()?;
    let running = versions.iter().filter(|one| end_ms - one.summary.last_ms <= ROLLOUT_MS);
    running.max_by_key(|one| one.summary.first_ms).map(group_name)
}

/// Returns whether one of the images of a version has started after the rollout of the first.
pub fn is_rebuilt(images: &[QuantitySeries]) -> bool {
    let named = images.iter().filter(|image| !group_name(image).is_empty());
    let starts_ms = Vec::from_iter(named.map(|image| image.summary.first_ms));
    starts_ms.iter().min().is_some_and(|first_ms| starts_ms.iter().any(|start_ms| start_ms - first_ms > ROLLOUT_MS))
}

/// Returns whether a finding only repeats that of a rebuild. Within its version, a rebuild looks like a restart, or like a
/// change without a deploy.
pub fn repeats_rebuild(found: &Finding, rebuild: &Finding) -> bool {
    if found.is_restart {
        let starts_together = found.since_ms.abs_diff(rebuild.since_ms) <= SAME_START_MS;
        return starts_together && (found.is_notice() || !rebuild.is_notice());
    }
    !rebuild.is_notice()
        && found.kind() == RegressionKind::Change
        && found.identity().relation(&rebuild.identity()) == Relation::Echo
}

#[cfg(test)]
pub(super) mod tests {
    use std::ops::Range;

    use flamestore_flamegraph::quantity::Summary;

    use super::*;
    use crate::labels::tests::group;

    pub(crate) fn version(name: &str, minutes: Range<i64>) -> QuantitySeries {
        let summary =
            Summary { first_ms: minutes.start * MINUTE_MS, last_ms: minutes.end * MINUTE_MS, ..Summary::default() };
        group("version", name, summary)
    }

    #[test]
    fn images_that_start_together_are_no_rebuild() {
        assert!(!is_rebuilt(&[version("amd64", 0..60), version("arm64", 4..60)]));
        assert!(is_rebuilt(&[version("old", 0..32), version("new", 30..60)]));
    }

    #[test]
    fn a_version_that_was_rolled_back_is_not_the_current_one() {
        assert_eq!(current(&[version("1", 0..60), version("2", 20..55)]), Some("2"));
        assert_eq!(current(&[version("1", 0..60), version("2", 20..30)]), Some("1"));
    }
}
