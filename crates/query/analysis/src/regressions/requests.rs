//! Reads the counts of requests for the findings of a detection. The crate `verdict` has the rules that they are tested by.

use flamestore_compare::Sides;
use flamestore_detect::{BASELINE_MS, Detection, Evidence, Finding, HistoryScope, Method, Recheck};
use flamestore_model::{Fault, Selector};
use flamestore_report::traffic::TrafficChange;
use flamestore_verdict::regressions::relevance;
use flamestore_verdict::regressions::requests::{self, RECENT_MS, TrafficRemark};
use flamestore_verdict::traffic::all_requests::Circumstances;
use flamestore_verdict::traffic::changes::Changes;
use flamestore_verdict::traffic::mix::ChangedFunction;

use super::history::StoredHistory;
use crate::confined::unless_refused;
use crate::traffic::{
    StoredCounts, StoredTraffic, changes_of, endpoint_behind, judge_traffic, stored_counts, traffic_of_sides,
    warm_baseline,
};

/// A history and its counts.
struct Counted<'a> {
    history: &'a StoredHistory<'a>,
    counts: StoredCounts,
}

impl StoredHistory<'_> {
    /// Removes the findings that are only traffic, makes notices of those that are not worth an alert, and adds the versions whose
    /// requests all cost more.
    pub(super) async fn judge(
        &self,
        detection: &mut Detection<Fault>,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Vec<TrafficRemark>, Fault> {
        let has_question = requests::has_question(detection, self.measure().method);
        let counted =
            if has_question { self.counted(from_ms.saturating_sub(BASELINE_MS), until_ms).await? } else { None };
        let Some(counted) = counted else {
            self.apply_relevance(detection);
            return Ok(Vec::new());
        };
        let mut remarks = Vec::new();
        for findings in [&mut detection.regressions, &mut detection.notices, &mut detection.young] {
            for found in std::mem::take(findings) {
                findings.extend(counted.unless_traffic(found, &mut remarks).await?);
            }
        }
        self.apply_relevance(detection);
        // The further measures of a service would only repeat a finding about all requests.
        if !self.subject.is_further_measure {
            for deploy in std::mem::take(&mut detection.unexplained) {
                if !requests::has_cause(detection, &deploy)
                    && let Some(found) = counted.confirm(deploy, until_ms).await?
                {
                    let found = relevance::judged_alone(found, self.session.limits.min_regression);
                    requests::add_finding(detection, found, from_ms);
                }
            }
        }
        if let Some(load) = &detection.load_change
            && let Some(traffic) = counted.traffic(&load.scopes).await?
        {
            counted.add_remark(&mut remarks, load.version.clone(), &load.scopes, &traffic).await?;
            detection.load_change = None;
        }
        Ok(requests::without_findings(remarks, &detection.regressions))
    }

    /// Returns whether the service has several deployments, and counts that have none of the labels that tell them apart.
    pub(super) async fn has_undivided_counts(&self, from_ms: i64, until_ms: i64) -> Result<bool, Fault> {
        let Some(selector) = &self.deployment.selector else { return Ok(false) };
        if !matches!(self.measure().method, Method::Shares { .. }) {
            return Ok(false);
        }
        let conditions = Selector::parse(selector)?.matchers;
        let counted = Box::pin(self.counted(from_ms, until_ms)).await?;
        Ok(counted.is_some_and(|it| !conditions.iter().any(|condition| it.counts.has_label(&condition.name))))
    }

    /// The findings about further measures are notices for that reason.
    fn apply_relevance(&self, detection: &mut Detection<Fault>) {
        if !self.subject.is_further_measure {
            relevance::apply(detection, self.session.limits.min_regression);
        }
    }

    /// Returns whether the requests of a finding about all of them still cost more.
    pub(super) async fn recheck_requests(&self, known: &Finding, until_ms: i64) -> Result<Recheck, Fault> {
        match self.counted(until_ms - RECENT_MS, until_ms).await? {
            Some(counted) => counted.recheck(known, until_ms).await,
            None => self.recheck_without_counts(known, until_ms).await,
        }
    }

    /// Returns whether the newest counts explain a finding that was made without any.
    pub(super) async fn is_traffic_now(&self, known: &Finding, until_ms: i64) -> Result<bool, Fault> {
        if !requests::is_untested(known, self.measure().method) {
            return Ok(false);
        }
        let Some(counted) = self.counted(until_ms - RECENT_MS, until_ms).await? else { return Ok(false) };
        let Some(scopes) = self.recent_scopes(known, until_ms).await? else { return Ok(false) };
        match counted.traffic(&scopes).await? {
            Some(traffic) => counted.is_traffic(known, &traffic).await,
            None => Ok(false),
        }
    }

    async fn recheck_without_counts(&self, known: &Finding, until_ms: i64) -> Result<Recheck, Fault> {
        let scopes = self.recent_scopes(known, until_ms).await?;
        let is_rolled_back = scopes.as_ref().is_some_and(|scopes| requests::is_rolled_back(known, scopes));
        Ok(if is_rolled_back { Recheck::Ended } else { Recheck::Unknown })
    }

    /// Returns the baseline of a finding, and the last minutes of its version or else of the newest one.
    async fn recent_scopes(&self, known: &Finding, until_ms: i64) -> Result<Option<Sides<HistoryScope>>, Fault> {
        let until_ms = until_ms.min(self.session.limits.now_ms);
        let from_ms = (until_ms - RECENT_MS).max(known.since_ms).min(until_ms);
        let recent = HistoryScope { from_ms, until_ms, ..HistoryScope::default() };
        let versions = self.by_version(&recent, RECENT_MS).await?;
        let version = requests::version_to_recheck(known, &versions);
        let after = version.map(|version| HistoryScope { version: Some(version.to_owned()), ..recent });
        Ok(after.map(|after| Sides { before: known.scopes.before.clone(), after }))
    }

    async fn counted(&self, from_ms: i64, until_ms: i64) -> Result<Option<Counted<'_>>, Fault> {
        let Some(range) = self.session.limits.readable(from_ms, until_ms) else { return Ok(None) };
        let counts =
            unless_refused("counts of requests", stored_counts(self.session, &self.subject.service, range).await)?;
        Ok(counts.map(|counts| Counted { history: self, counts }))
    }
}

impl Counted<'_> {
    async fn traffic(&self, scopes: &Sides<HistoryScope>) -> Result<Option<Sides<StoredTraffic>>, Fault> {
        let history = self.history;
        let (Some(before), Some(after)) = (history.readable(&scopes.before), history.readable(&scopes.after)) else {
            return Ok(None);
        };
        let wanted = scopes.as_ref().map(|scope| history.wanted(scope));
        let counts = Sides { before: &self.counts, after: &self.counts };
        let traffic = traffic_of_sides(history.session, counts, wanted.as_ref(), Sides { before, after }).await;
        unless_refused("counts of requests", traffic)
    }

    /// Returns the traffic of all versions in the times of some scopes. `own` is that of the scopes.
    async fn traffic_of_service(
        &self,
        scopes: &Sides<HistoryScope>,
        own: &Sides<StoredTraffic>,
    ) -> Result<Option<Sides<StoredTraffic>>, Fault> {
        if scopes.before.version.is_none() && scopes.after.version.is_none() {
            return Ok(Some(own.clone()));
        }
        let whole = scopes.as_ref().map(|scope| HistoryScope { version: None, ..scope.clone() });
        Box::pin(self.traffic(&whole)).await
    }

    /// `traffic` is that of the scopes. The history adds its warm-up to the circumstances.
    async fn judge(
        &self,
        scopes: &Sides<HistoryScope>,
        traffic: &Sides<StoredTraffic>,
        circumstances: Circumstances,
    ) -> Result<TrafficChange, Fault> {
        let circumstances = Circumstances { warm_up: self.history.warm_up, ..circumstances };
        let counts = Sides { before: &self.counts, after: &self.counts };
        let change = judge_traffic(self.history.session, counts, traffic, circumstances).await?;
        let service = self.traffic_of_service(scopes, traffic).await?;
        Ok(changes_of(traffic).within_service(change, service.as_ref().map(changes_of)))
    }

    /// Returns the finding with the change of its requests. If these explain it, it becomes a remark.
    async fn unless_traffic(&self, found: Finding, remarks: &mut Vec<TrafficRemark>) -> Result<Option<Finding>, Fault> {
        let Some(traffic) = self.traffic(&found.scopes).await? else { return Ok(Some(found)) };
        if self.is_traffic(&found, &traffic).await? {
            self.add_remark(remarks, found.version, &found.scopes, &traffic).await?;
            return Ok(None);
        }
        let mut found = relevance::with_counted_cost(found, changes_of(&traffic));
        if found.has_grown_as_whole
            && let Some(service) = self.traffic_of_service(&found.scopes, &traffic).await?
        {
            found = relevance::unless_more_calls(found, changes_of(&service));
        }
        self.with_requests(found, traffic).await.map(Some)
    }

    /// Adds the requests of the minutes in which the size was measured, or else those of the whole sides.
    async fn with_requests(&self, found: Finding, of_sides: Sides<StoredTraffic>) -> Result<Finding, Fault> {
        let mut scopes = found.scopes.clone();
        let mut traffic = of_sides;
        if let Some(measured) = requests::measured_scopes(&found)
            && let Some(of_measured) = self.traffic(&measured).await?
        {
            scopes = measured;
            traffic = of_measured;
        }
        let service = self.traffic_of_service(&scopes, &traffic).await?;
        Ok(requests::with_requests(found, changes_of(&traffic), service.as_ref().map(changes_of)))
    }

    async fn is_traffic(&self, found: &Finding, traffic: &Sides<StoredTraffic>) -> Result<bool, Fault> {
        if found.evidence == Evidence::AllFunctions {
            return Ok(requests::is_only_load(found, changes_of(traffic)));
        }
        let endpoint = endpoint_behind(self.history.session, traffic, ChangedFunction::of_finding(found)).await;
        Ok(unless_refused("endpoints of a finding", endpoint)?.is_some())
    }

    /// A version gets one remark.
    async fn add_remark(
        &self,
        remarks: &mut Vec<TrafficRemark>,
        version: Option<String>,
        scopes: &Sides<HistoryScope>,
        traffic: &Sides<StoredTraffic>,
    ) -> Result<(), Fault> {
        if remarks.iter().any(|known| known.version == version) {
            return Ok(());
        }
        let change = self.judge(scopes, traffic, Circumstances::default()).await?;
        remarks.push(TrafficRemark::new(self.history.version_label.clone(), version, change));
        Ok(())
    }

    /// Returns a finding if the requests of a version all cost more, at equal traffic.
    async fn confirm(&self, deploy: Finding, until_ms: i64) -> Result<Option<Finding>, Fault> {
        let (Some(traffic), Some(measured)) = (self.traffic(&deploy.scopes).await?, deploy.measured) else {
            return Ok(None);
        };
        let circumstances = Circumstances {
            explained: measured.other_functions,
            age_ms: deploy.scopes.after.from_ms - deploy.since_ms,
            is_spread: measured.at_equal_load.is_some(),
            ..Circumstances::default()
        };
        let change = self.judge(&deploy.scopes, &traffic, circumstances).await?;
        let Some(found) = requests::about_all_requests(deploy, change, changes_of(&traffic)) else { return Ok(None) };
        let state = self.recheck(&found, until_ms).await?;
        Ok(Some(Finding { ended_ms: requests::end_of(&found, state, until_ms), ..found }))
    }

    async fn recheck(&self, known: &Finding, until_ms: i64) -> Result<Recheck, Fault> {
        let Some(scopes) = self.history.recent_scopes(known, until_ms).await? else { return Ok(Recheck::Unknown) };
        if requests::is_rolled_back(known, &scopes) {
            return Ok(Recheck::Ended);
        }
        let Some(recent) = self.traffic(&scopes).await? else { return Ok(Recheck::Unknown) };
        let StoredHistory { session, warm_up, .. } = self.history;
        let before = warm_baseline(session, &self.counts, &recent.before, *warm_up).await?;
        let changes = Changes { traffic: Sides { before: &before, after: &recent.after.traffic } };
        Ok(requests::recheck(known, &scopes.after, changes))
    }
}
