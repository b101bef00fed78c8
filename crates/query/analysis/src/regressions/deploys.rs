//! Finds the times at which versions start or return.

use flamestore_detect::{HistoryScope, rollouts, usual_length};
use flamestore_model::Fault;
use flamestore_report::regressions::DeployMark;
use flamestore_verdict::labels::group_name;
use flamestore_verdict::regressions::versions::is_deploy;

use super::history::{StoredHistory, version_series};

/// This time before a range shows which versions ran at its start.
pub(super) const LOOKBACK_MS: i64 = 3_600_000;
const MAX_STEPS: i64 = 2_000;
/// Maximum number of deploys of one service. The newest ones are kept.
const MAX_DEPLOYS: usize = 200;

impl StoredHistory<'_> {
    pub(super) async fn deploys(
        &self,
        rebuilds: Option<&Self>,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Vec<DeployMark>, Fault> {
        let mut marks = self.marks(from_ms, until_ms).await?;
        if let Some(history) = rebuilds {
            marks.extend(history.marks(from_ms, until_ms).await?);
        }
        Ok(marks)
    }

    async fn marks(&self, from_ms: i64, until_ms: i64) -> Result<Vec<DeployMark>, Fault> {
        let Some(label) = self.version_label.as_ref().filter(|_| self.versions > 1) else { return Ok(Vec::new()) };
        let (from_ms, until_ms) = self.stored_part(from_ms, until_ms);
        let start_ms = from_ms - LOOKBACK_MS;
        let step_ms = usual_length(until_ms - start_ms, MAX_STEPS);
        let scope =
            HistoryScope { from_ms: start_ms.div_euclid(step_ms) * step_ms, until_ms, version: None, instance: None };
        let series = self.by_version(&scope, step_ms).await?;
        let has_earlier_versions = self.versions > series.len();
        let mut marks = Vec::new();
        for rollout in rollouts(series.iter().map(version_series).collect(), step_ms, until_ms, MAX_DEPLOYS) {
            let Some(own) = series.iter().find(|one| group_name(one) == rollout.version) else { continue };
            let time_ms = own.summary.first_ms.max(rollout.from_ms);
            if is_deploy(&rollout, label, has_earlier_versions) && time_ms >= from_ms {
                marks.push(DeployMark {
                    service: self.subject.service.clone(),
                    container: self.subject.container_name(),
                    workload: self.subject.workload_name(),
                    deployment: self.deployment.clone(),
                    version: rollout.version,
                    previous_version: rollout.previous.filter(|version| !version.is_empty()),
                    version_label: label.clone(),
                    image_tag: self.digests.tag.clone(),
                    time_ms,
                    last_ms: own.summary.last_ms.min(rollout.until_ms),
                });
            }
        }
        Ok(marks)
    }
}
