//! Tests the findings of a detection against the counts of requests.

use flamestore_compare::Sides;
use flamestore_detect::{BASELINE_MS, Detection, Evidence, Finding, HistoryScope, Method, Recheck, ShareEstimate};
use flamestore_model::Fault;
use flamestore_model::time::MINUTE_MS;
use flamestore_report::regressions::{ALL_FUNCTIONS, MeasuredChange};
use flamestore_report::traffic::{RequestVerdict, TrafficChange};

use super::history::{StoredHistory, group_name};
use crate::confined::unless_refused;
use crate::traffic::{ChangedFunction, Changes, Circumstances, MIN_CHANGE, StoredCounts, Traffic};

/// This time shows whether requests still cost more.
const RECENT_MS: i64 = 20 * MINUTE_MS;
/// A version still runs if its last profile is at most this much older than that of its service.
const RUNNING_MS: i64 = 3 * MINUTE_MS;

/// A change that is no finding, because the counts explain it or leave it open.
pub(super) struct TrafficRemark {
    pub(super) version_label: Option<String>,
    pub(super) version: Option<String>,
    pub(super) text: String,
    /// `None` if the counts explain it.
    pub(super) verdict: Option<RequestVerdict>,
}

/// A history and its counts.
struct Counted<'a> {
    history: &'a StoredHistory<'a>,
    counts: StoredCounts,
}

impl StoredHistory<'_> {
    /// Removes the findings that are only traffic, and adds the versions whose requests all cost more.
    pub(super) async fn apply_requests(
        &self,
        detection: &mut Detection<Fault>,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Vec<TrafficRemark>, Fault> {
        let has_question = detection.load_change.is_some()
            || [&detection.regressions, &detection.notices, &detection.unexplained].iter().any(|it| !it.is_empty());
        if !has_question || !matches!(self.measure().method, Method::Shares { .. }) {
            return Ok(Vec::new());
        }
        let Some(counted) = self.counted(from_ms.saturating_sub(BASELINE_MS), until_ms).await? else {
            return Ok(Vec::new());
        };
        let mut remarks = Vec::new();
        for findings in [&mut detection.regressions, &mut detection.notices] {
            for found in std::mem::take(findings) {
                findings.extend(counted.unless_traffic(found, &mut remarks).await?);
            }
        }
        // The further measures of a service would only repeat this finding.
        for candidate in
            std::mem::take(&mut detection.unexplained).into_iter().filter(|_| !self.subject.is_further_measure)
        {
            // A finding about a function has the whole change of an instance already.
            if detection.regressions.iter().any(|it| it.version == candidate.version && it.function != ALL_FUNCTIONS) {
                continue;
            }
            let Some(found) = counted.confirm(candidate, until_ms).await? else { continue };
            detection.load_change.take_if(|load| found.version.as_ref() == Some(&load.version));
            detection.regressions.retain(|other| other.function != ALL_FUNCTIONS || other.version != found.version);
            if found.ended_ms.is_none_or(|ended_ms| ended_ms > from_ms) {
                detection.regressions.push(found);
            }
        }
        if let Some(load) = &detection.load_change
            && let Some(traffic) = counted.traffic(&load.scopes).await?
        {
            counted.add_remark(&mut remarks, Some(load.version.clone()), &traffic).await?;
            detection.load_change = None;
        }
        // The causes that remain explain the cost of their versions.
        let has_finding = |version: &Option<String>| detection.regressions.iter().any(|it| it.version == *version);
        remarks.retain(|remark| !has_finding(&remark.version));
        Ok(remarks)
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
        let has_shares = matches!(self.measure().method, Method::Shares { .. }) && known.waiting().is_none();
        if !has_shares || known.requests.is_some() {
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
        let is_rolled_back = scopes.is_some_and(|scopes| scopes.after.version == scopes.before.version);
        Ok(if is_rolled_back { Recheck::Ended } else { Recheck::Unknown })
    }

    /// Returns the baseline of a finding, and the last minutes of its version or else of the newest one.
    async fn recent_scopes(&self, known: &Finding, until_ms: i64) -> Result<Option<Sides<HistoryScope>>, Fault> {
        let until_ms = until_ms.min(self.session.limits.now_ms);
        let from_ms = (until_ms - RECENT_MS).max(known.since_ms).min(until_ms);
        let recent = HistoryScope { from_ms, until_ms, ..HistoryScope::default() };
        let mut versions = self.by_version(&recent, RECENT_MS).await?;
        let last_ms = versions.iter().map(|one| one.summary.last_ms).max().unwrap_or(0);
        versions.retain(|one| last_ms - one.summary.last_ms <= RUNNING_MS);
        let own = versions.iter().find(|one| known.scopes.after.version.as_deref() == Some(group_name(one)));
        let running = own.or(versions.iter().max_by_key(|one| one.summary.first_ms));
        let after = running.map(|one| HistoryScope { version: Some(group_name(one).to_owned()), ..recent });
        Ok(after.map(|after| Sides { before: known.scopes.before.clone(), after }))
    }

    async fn counted(&self, from_ms: i64, until_ms: i64) -> Result<Option<Counted<'_>>, Fault> {
        let Some(range) = self.session.limits.readable(from_ms, until_ms) else { return Ok(None) };
        let counts =
            unless_refused("counts of requests", self.session.stored_counts(&self.subject.service, range).await)?;
        Ok(counts.map(|counts| Counted { history: self, counts }))
    }
}

/// Returns the parts of the sides of a finding in which its size was measured.
fn measured_scopes(found: &Finding) -> Option<Sides<HistoryScope>> {
    let ranges = Sides::from(found.measured?.ranges?);
    Some(Sides::from_fn(|side| found.scopes[side].during(ranges[side].from_ms, ranges[side].until_ms)))
}

impl Counted<'_> {
    async fn traffic(&self, scopes: &Sides<HistoryScope>) -> Result<Option<Sides<Traffic>>, Fault> {
        let history = self.history;
        let (Some(before), Some(after)) = (history.readable(&scopes.before), history.readable(&scopes.after)) else {
            return Ok(None);
        };
        let wanted = scopes.as_ref().map(|scope| history.wanted(scope));
        let counts = Sides { before: &self.counts, after: &self.counts };
        let traffic = history.session.traffic_of_sides(counts, wanted.as_ref(), Sides { before, after }).await;
        unless_refused("counts of requests", traffic)
    }

    async fn judge(&self, traffic: &Sides<Traffic>, explained: f64) -> Result<TrafficChange, Fault> {
        let circumstances =
            Circumstances { explained, warms_up_slowly: self.history.warms_up_slowly, ..Circumstances::default() };
        self.history
            .session
            .judge_traffic(Sides { before: &self.counts, after: &self.counts }, traffic, circumstances)
            .await
    }

    /// Returns the finding with the change of its requests. If these explain it, it becomes a remark.
    async fn unless_traffic(&self, found: Finding, remarks: &mut Vec<TrafficRemark>) -> Result<Option<Finding>, Fault> {
        let Some(traffic) = self.traffic(&found.scopes).await? else { return Ok(Some(found)) };
        if self.is_traffic(&found, &traffic).await? {
            self.add_remark(remarks, found.version, &traffic).await?;
            return Ok(None);
        }
        // The requests stand beside the measured change, so they are those of the same minutes.
        let traffic = match measured_scopes(&found) {
            Some(scopes) => self.traffic(&scopes).await?.unwrap_or(traffic),
            None => traffic,
        };
        // This comparison knows no causes, so its verdict on all requests would be wrong.
        let change = Changes(traffic.as_ref()).describe(Circumstances::default());
        Ok(Some(Finding { requests: Some(TrafficChange { all_requests: None, ..change }), ..found }))
    }

    async fn is_traffic(&self, found: &Finding, traffic: &Sides<Traffic>) -> Result<bool, Fault> {
        if found.evidence == Evidence::AllFunctions {
            let other_causes = found.measured.map_or(0.0, |measured| measured.other_functions);
            return Ok(Changes(traffic.as_ref()).of_cost_at_equal_mix() / (1.0 + other_causes) < 1.0 + MIN_CHANGE / 2.0);
        }
        let Sides { before, after } = found.shares;
        let changed = ChangedFunction {
            name: &found.function_label(),
            has_own_caller: found.caller.is_some(),
            has_grown: true,
            noise: before.error.hypot(after.error) / after.share,
        };
        let endpoint = self.history.session.endpoint_behind(traffic, changed).await;
        Ok(unless_refused("endpoints of a finding", endpoint)?.is_some())
    }

    /// A version gets one remark.
    async fn add_remark(
        &self,
        remarks: &mut Vec<TrafficRemark>,
        version: Option<String>,
        traffic: &Sides<Traffic>,
    ) -> Result<(), Fault> {
        if remarks.iter().any(|known| known.version == version) {
            return Ok(());
        }
        let mut change = self.judge(traffic, 0.0).await?;
        // Only a deploy can give a finding about all requests, so nothing else is left open.
        change.all_requests.take_if(|_| version.is_none());
        let mut clauses = change.lines(str::to_owned);
        clauses.extend(change.all_requests.map(|all| all.words()));
        let start = version.as_ref().map_or(String::new(), |version| format!("with version {version}, "));
        remarks.push(TrafficRemark {
            version_label: self.history.version_label.clone(),
            version,
            text: start + &clauses.join("; "),
            verdict: change.all_requests.map(|all| all.verdict),
        });
        Ok(())
    }

    /// Returns a finding if the requests of a version all cost more, at equal traffic.
    async fn confirm(&self, candidate: Finding, until_ms: i64) -> Result<Option<Finding>, Fault> {
        let (Some(traffic), Some(measured)) = (self.traffic(&candidate.scopes).await?, candidate.measured) else {
            return Ok(None);
        };
        let requests = self.judge(&traffic, measured.other_functions).await?;
        let Some(change) = requests.regression() else { return Ok(None) };
        let of_all_functions = change * (1.0 + measured.other_functions);
        let of_instance = Changes(traffic.as_ref()).of_cost_per_instance() - 1.0;
        let share = change / (1.0 + change);
        let mut found = Finding {
            change,
            shares: Sides {
                before: ShareEstimate { share: 1.0 - share, ..candidate.shares.before },
                ..candidate.shares
            },
            measured: Some(MeasuredChange::new(of_instance, of_all_functions, 0.0, measured.other_functions)),
            cost: candidate.cost * share,
            requests: Some(requests),
            ..candidate
        };
        found.ended_ms = match self.recheck(&found, until_ms).await? {
            Recheck::Holds | Recheck::Unknown => None,
            Recheck::Ended => found.ended_ms.or(Some((until_ms - RECENT_MS).max(found.scopes.after.until_ms))),
        };
        Ok(Some(found))
    }

    /// Only a rollback, or counts that refute it, end a finding. Less traffic makes a request dearer, and more makes it cheaper.
    async fn recheck(&self, known: &Finding, until_ms: i64) -> Result<Recheck, Fault> {
        let Some(scopes) = self.history.recent_scopes(known, until_ms).await? else { return Ok(Recheck::Unknown) };
        if scopes.after.version == scopes.before.version {
            return Ok(Recheck::Ended);
        }
        let Some(traffic) = self.traffic(&scopes).await? else { return Ok(Recheck::Unknown) };
        let StoredHistory { session, warms_up_slowly, .. } = self.history;
        let before = session.warm_baseline(&self.counts, &traffic.before, *warms_up_slowly).await?;
        let changes = Changes(Sides { before: &before, after: &traffic.after });
        let costs_more = changes.of_cost_at_equal_mix() >= 1.0 + known.change / 2.0;
        Ok(match costs_more {
            true if changes.has_less_traffic() => Recheck::Unknown,
            true => Recheck::Holds,
            false if changes.has_more_traffic() && scopes.after.version == known.version => Recheck::Unknown,
            false => Recheck::Ended,
        })
    }
}
