//! Finds regressions in stored profiles. `docs/operations/regressions.md` describes the API.
//!
//! [`subjects`] lists the services and profile types to examine. For each, [`history`] feeds the detection with
//! ordinary queries, and [`describe`] turns its results into the response. Nothing is kept between requests.

mod batch;
mod deploys;
mod describe;
mod history;
mod subjects;

use std::time::Duration;

use flamestore_detect::{BASELINE_MS, Sufficiency};
use flamestore_model::{Fault, FaultId, Selector};
use flamestore_report::regressions::{CheckStatus, DeployMark, Regression, RegressionReport};
use futures::stream::{self, StreamExt};
use tokio::time::{Instant, timeout_at};

use crate::frontend::{Analyzer, Caller};
use crate::range;
pub use batch::LoadedPoints;
pub use describe::link;
pub use history::{StoredHistory, version_label};
pub use subjects::Subject;

/// The part of the query timeout that the services get. The rest is left for the response.
const TIMEOUT_PART: f64 = 0.8;
/// The time for a search if queries have no timeout.
const MAX_BUDGET: Duration = Duration::from_secs(3600);
const OUT_OF_TIME: &str = "the time ran out (querier.timeout): select fewer services, or a shorter range";

#[derive(Debug, Clone)]
pub struct RegressionRequest {
    /// It can name a profile type. Conditions on a version select findings, and do not hide their baseline.
    pub selector: Selector,
    pub from_ms: i64,
    pub until_ms: i64,
}

impl RegressionRequest {
    pub fn everything(from_ms: i64, until_ms: i64) -> Self {
        RegressionRequest { selector: Selector::default(), from_ms, until_ms }
    }
}

impl Analyzer {
    /// Returns the regressions that were in effect in a range. Services that fail, or that the time does not suffice
    /// for, are listed as skipped.
    pub async fn regressions(&self, caller: &Caller, request: &RegressionRequest) -> Result<RegressionReport, Fault> {
        let deadline = self.deadline();
        let subjects = self.subjects(caller, request).await?;
        let examine = |(index, subject): (usize, &Subject)| {
            // One profile type of a service is enough to find its deploys.
            let lists_deploys = index == 0 || subjects[index - 1].service != subject.service;
            let subject = subject.clone();
            async move {
                let examined = within(deadline, Box::pin(self.examine(caller, request, &subject, lists_deploys))).await;
                (subject, examined)
            }
        };
        let calls: Vec<_> = subjects.iter().enumerate().map(examine).collect();
        let mut results = stream::iter(calls).buffer_unordered(self.concurrent_services());
        let mut report =
            RegressionReport { from_ms: request.from_ms, until_ms: request.until_ms, ..Default::default() };
        while let Some((subject, examined)) = results.next().await {
            let reason = match examined {
                Some(Ok(one)) => {
                    report.extend(one);
                    continue;
                }
                // The tenant has asked for errors in place of partial answers.
                Some(Err(fault)) if fault.id == FaultId::PartialResult => return Err(fault),
                Some(Err(fault)) => fault.message.to_string(),
                None => OUT_OF_TIME.to_owned(),
            };
            report.services.push(subject.check(CheckStatus::Skipped, Some(reason)));
            report.partial = true;
        }
        report.partial |= caller.report.is_partial();
        report.sort();
        Ok(report)
    }

    /// Returns the deploys in a range by time, and whether some may be missing.
    pub async fn deploys(
        &self,
        caller: &Caller,
        request: &RegressionRequest,
    ) -> Result<(Vec<DeployMark>, bool), Fault> {
        let deadline = self.deadline();
        let subjects = self.subjects_with_versions(caller, request).await?;
        let list = |subject: Subject| {
            within(deadline, async move {
                let history = self.history_for(caller, &subject, request, deploys::LOOKBACK_MS).await?;
                history.deploys(request.from_ms, request.until_ms).await
            })
        };
        let calls: Vec<_> = subjects.into_iter().map(list).collect();
        let mut results = stream::iter(calls).buffer_unordered(self.concurrent_services());
        let (mut report, mut is_late) = (RegressionReport::default(), false);
        while let Some(listed) = results.next().await {
            is_late |= listed.is_none();
            report.deploys.extend(listed.transpose()?.unwrap_or_default());
        }
        report.sort();
        Ok((report.deploys, is_late || caller.report.is_partial()))
    }

    async fn examine(
        &self,
        caller: &Caller,
        request: &RegressionRequest,
        subject: &Subject,
        lists_deploys: bool,
    ) -> Result<RegressionReport, Fault> {
        let (from_ms, until_ms) = (request.from_ms, request.until_ms);
        let history = self.history_for(caller, subject, request, BASELINE_MS).await?;
        let detection = history.detect(from_ms, until_ms).await?;
        let deploys = if lists_deploys { history.deploys(from_ms, until_ms).await? } else { Vec::new() };

        let mut link_to = vec![("from", from_ms.to_string()), ("until", until_ms.to_string())];
        if !request.selector.matchers.is_empty() {
            link_to.push(("query", request.selector.to_string()));
        }
        if self.context.config.multitenancy_enabled {
            link_to.push(("tenant", caller.tenants.iter().map(ToString::to_string).collect::<Vec<_>>().join("|")));
        }
        let is_selected = |regression: &Regression| match (&regression.version_label, &regression.version) {
            (Some(label), Some(version)) => request.selector.admits(label, version),
            _ => true,
        };
        let mut regressions: Vec<_> =
            detection.regressions.iter().map(|found| history.describe(found)).filter(is_selected).collect();
        for regression in &mut regressions {
            regression.link = link(&self.context.config.external_url, regression, &link_to);
        }
        let partial = history.is_partial();
        let (status, reason) = match detection.sufficiency {
            _ if partial => (CheckStatus::Partial, Some("some profiles could not be read")),
            Sufficiency::Enough => (CheckStatus::Examined, None),
            Sufficiency::NoData => (CheckStatus::Insufficient, Some("there are no profiles in the range")),
            Sufficiency::TooShort => (CheckStatus::Insufficient, Some("the history is too short for a baseline")),
            Sufficiency::TooFewSamples => (CheckStatus::Insufficient, Some("the profiles have too few samples")),
        };
        let services = vec![subject.check(status, reason.map(str::to_owned))];
        Ok(RegressionReport { from_ms, until_ms, regressions, services, deploys, partial })
    }

    /// Checks a range against the limits of the caller. Returns false if it has nothing to read.
    fn is_readable(&self, caller: &Caller, request: &RegressionRequest) -> Result<bool, Fault> {
        Ok(range::checked(request.from_ms, request.until_ms, &self.limits(caller), self.now_ms())?.is_some())
    }

    fn deadline(&self) -> Instant {
        let timeout = Some(self.context.config.querier.timeout).filter(|timeout| !timeout.is_zero());
        Instant::now() + timeout.map_or(MAX_BUDGET, |timeout| timeout.mul_f64(TIMEOUT_PART).min(MAX_BUDGET))
    }

    /// Each service takes a place in the queue. One place is left for other queries.
    fn concurrent_services(&self) -> usize {
        self.context.config.querier.max_concurrent.saturating_sub(1).max(1)
    }
}

/// Returns `None` if the work is not done by the deadline. After the deadline, it is not started.
async fn within<T>(deadline: Instant, work: impl Future<Output = T>) -> Option<T> {
    if Instant::now() >= deadline {
        return None;
    }
    timeout_at(deadline, work).await.ok()
}
