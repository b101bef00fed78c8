//! Compares the images of the current version with each other, while another label than the digest names the versions.

use flamestore_detect::{BASELINE_MS, Finding, HistoryScope, LoadChange, Sufficiency};
use flamestore_model::Fault;
use flamestore_report::regressions::{Regression, RegressionKind};
use flamestore_report::wording::id_of_step;
use flamestore_verdict::regressions::requests::TrafficRemark;
use flamestore_verdict::regressions::versions::{ROLLOUT_MS, current, is_rebuilt, repeats_rebuild};

use super::history::StoredHistory;

const MAX_STEPS: i64 = 200;

/// The findings of the versions and of the rebuilds.
pub(super) struct Described {
    pub(super) found: Vec<(Finding, Regression)>,
    /// The steps that are too young to be judged, the largest first.
    pub(super) young: Vec<Finding>,
    /// `Enough` only if both had enough data.
    pub(super) sufficiency: Sufficiency,
    /// The age of the latest deploy, restart or rebuild.
    pub(super) deploy_age_ms: Option<i64>,
    pub(super) has_more_episodes: bool,
    /// The reason why notices may be missing.
    pub(super) notices_error: Option<Fault>,
    pub(super) load_change: Option<LoadChange>,
    pub(super) traffic: Vec<TrafficRemark>,
}

impl StoredHistory<'_> {
    /// Returns the history of the images of the current version, if it got a new one after its rollout.
    pub(super) async fn rebuilds(&self, from_ms: i64, until_ms: i64) -> Result<Option<Self>, Fault> {
        if self.images.is_empty() {
            return Ok(None);
        }
        let (from_ms, until_ms) = self.stored_part(from_ms.saturating_sub(BASELINE_MS), until_ms);
        let step_ms = ((until_ms - from_ms) / MAX_STEPS / ROLLOUT_MS + 1) * ROLLOUT_MS;
        let scope = HistoryScope { from_ms, until_ms, version: None, instance: None };
        let versions = self.by_version(&scope, step_ms).await?;
        let Some(history) = current(&versions).and_then(|version| self.of_images(version)) else { return Ok(None) };
        let images = history.by_version(&scope, step_ms).await?;
        Ok(is_rebuilt(&images).then_some(history))
    }

    pub(super) async fn regressions(
        &self,
        rebuilds: Option<&Self>,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Described, Fault> {
        let mut detection = self.detect(from_ms, until_ms).await?;
        let mut traffic = Box::pin(self.judge(&mut detection, from_ms, until_ms)).await?;
        let mut described = Vec::new();
        if let Some(history) = rebuilds {
            let mut of_images = history.detect(from_ms, until_ms).await?;
            traffic.extend(Box::pin(history.judge(&mut of_images, from_ms, until_ms)).await?);
            for found in of_images.regressions.iter().chain(&of_images.notices) {
                if found.kind() == RegressionKind::Deploy {
                    detection.regressions.retain(|other| !repeats_rebuild(other, found));
                    detection.notices.retain(|other| !other.is_restart || !repeats_rebuild(other, found));
                    detection.young.retain(|other| !repeats_rebuild(other, found));
                    match history.describe(found, &of_images.regressions).await {
                        Ok(regression) => described.push(regression),
                        Err(fault) if found.is_notice() => detection.notices_error = Some(fault),
                        Err(fault) => return Err(fault),
                    }
                }
            }
            if matches!(detection.sufficiency, Sufficiency::Enough) {
                detection.sufficiency = of_images.sufficiency;
            }
            detection.deploy_age_ms = detection.deploy_age_ms.into_iter().chain(of_images.deploy_age_ms).min();
            detection.load_change = of_images.load_change.or(detection.load_change);
        }
        for found in &detection.regressions {
            described.push(self.describe(found, &detection.regressions).await?);
        }
        for found in &detection.notices {
            match self.describe(found, &[]).await {
                Ok(notice) => described.push(notice),
                Err(fault) => detection.notices_error = Some(fault),
            }
        }
        if let Some(fault) = &detection.notices_error {
            tracing::warn!(service = self.subject.service, %fault, "cannot look for notices");
        }
        for at in 0..described.len() {
            let (_, one) = &described[at];
            if described.iter().any(|(_, earlier)| one.is_step_on_top_of(earlier)) {
                described[at].1.id = id_of_step(one);
            }
        }
        Ok(Described {
            found: described,
            young: detection.young,
            sufficiency: detection.sufficiency,
            deploy_age_ms: detection.deploy_age_ms,
            has_more_episodes: detection.has_more_episodes,
            notices_error: detection.notices_error,
            load_change: detection.load_change,
            traffic,
        })
    }
}
