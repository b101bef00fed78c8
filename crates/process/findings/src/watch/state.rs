//! The stored findings of a tenant, and the rules by which they open, resolve and expire.
//! `docs/internals/findings-format.md` describes the format.

mod acceptance;
mod alerting;
mod renames;

use flamestore_analysis::regressions::Candidate;
use flamestore_detect::{Finding, Recheck};
use flamestore_report::advice::AdviceReport;
use flamestore_report::current::WatchedServices;
use flamestore_report::regressions::{Regression, RegressionKind, RegressionState, Relation, SAME_START_MS};
use flamestore_report::wording::group;
use serde::{Deserialize, Deserializer, Serialize};

pub(super) use acceptance::Choice;
pub(crate) use acceptance::apply_acceptance;
use acceptance::is_part_of_accepted_leak;
use alerting::AlertName;
pub(super) use alerting::AlsoAlerting;
use renames::{has_outgrown_notice, is_far_larger};

/// Maximum number of bytes in the function names of a tenant's findings.
const MAX_NAME_BYTES: usize = 512 << 10;
const KEEP_RESOLVED_MS: i64 = 86_400_000;
/// A finding expires if no data has confirmed it for this long. Its service was probably shut down.
const KEEP_UNCONFIRMED_MS: i64 = 7 * 86_400_000;
/// Times that only show progress have this resolution. It bounds the number of writes at short intervals.
const PROGRESS_MS: u64 = 50_000;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredFindings", into = "StoredFindings")]
pub(super) struct Findings {
    pub evaluated_at_ms: Option<i64>,
    /// Open findings come first, then accepted and resolved ones, each by cost.
    pub tracked: Vec<Tracked>,
    pub services: Option<WatchedServices>,
    pub advice: Option<AdviceReport>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredFindings {
    evaluated_at_ms: Option<i64>,
    findings: Vec<Tracked>,
    /// Versions up to 0.4 would send alerts for these if they were in `findings`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    lock_findings: Vec<Tracked>,
    /// The same for versions up to 0.5.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    notices: Vec<Tracked>,
    /// Versions up to 0.3 store none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    services: Option<WatchedServices>,
    /// Versions up to 0.5 store none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    advice: Option<AdviceReport>,
}

impl From<Findings> for StoredFindings {
    fn from(Findings { evaluated_at_ms, tracked, services, advice }: Findings) -> Self {
        let (notices, others): (Vec<_>, Vec<_>) = tracked.into_iter().partition(|one| one.regression.is_notice);
        let (lock_findings, findings) = others.into_iter().partition(|one| one.regression.is_about_lock());
        StoredFindings { evaluated_at_ms, findings, lock_findings, notices, services, advice }
    }
}

impl From<StoredFindings> for Findings {
    fn from(stored: StoredFindings) -> Self {
        let StoredFindings { evaluated_at_ms, findings, lock_findings, notices, services, advice } = stored;
        let mut all = Findings { evaluated_at_ms, tracked: findings, services, advice };
        if !lock_findings.is_empty() || !notices.is_empty() {
            all.tracked.extend(lock_findings.into_iter().chain(notices));
            all.sort();
        }
        all
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Tracked {
    #[serde(deserialize_with = "with_group")]
    pub regression: Regression,
    /// The input of rechecks. It has the share of the baseline, so a finding outlasts the profiles of its baseline.
    pub detected: Finding,
    pub opened_at_ms: i64,
    /// The last time at which profiles showed the regression.
    pub confirmed_at_ms: i64,
    /// The time at which it was resolved or accepted.
    pub closed_at_ms: Option<i64>,
    pub accepted_by: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_reason: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub accepted_until_ms: Option<i64>,
    /// It is stored only for its acceptance: a search has listed it, and the evaluation has not found it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_only_listed: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_functions: Vec<String>,
    /// The alert that it has started or joined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alert: Option<AlertName>,
}

/// Version 0.2 stores no group.
fn with_group<'de, D: Deserializer<'de>>(stored: D) -> Result<Regression, D::Error> {
    let mut regression = Regression::deserialize(stored)?;
    if regression.group.is_empty() {
        regression.group = group(&regression);
    }
    Ok(regression)
}

/// A result of an evaluation. Partial data gives none.
#[derive(Debug)]
pub(super) enum Observation {
    /// The regressions in one profile type of a service, with different ids.
    Analysis(Vec<Candidate>),
    Rechecked {
        id: String,
        result: Recheck,
    },
    /// The profiles that showed a finding were deleted.
    Deleted {
        id: String,
    },
    Services(WatchedServices),
    /// Replaces the stored advice.
    Advice(Option<AdviceReport>),
}

pub(super) fn has_ended(candidate: &Candidate) -> bool {
    candidate.regression.ended_ms.is_some() || matches!(candidate.recheck, Recheck::Ended)
}

impl Tracked {
    fn open(candidate: &Candidate, now_ms: i64) -> Self {
        Tracked {
            regression: Regression { state: RegressionState::Open, ..candidate.regression.clone() },
            detected: candidate.detected.clone(),
            opened_at_ms: now_ms,
            confirmed_at_ms: now_ms,
            closed_at_ms: None,
            accepted_by: None,
            accepted_reason: None,
            accepted_until_ms: None,
            is_only_listed: false,
            former_functions: Vec::new(),
            alert: None,
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.regression.state == RegressionState::Open
    }

    fn resolve(&mut self, ended_ms: i64, now_ms: i64) {
        if self.is_open() {
            self.regression.state = RegressionState::Resolved;
            self.regression.ended_ms = Some(ended_ms);
            self.regression.renew_sentence();
            self.closed_at_ms = Some(now_ms);
        }
    }

    fn update(&mut self, candidate: &Candidate, now_ms: i64) {
        let seen = &candidate.regression;
        let state = self.regression.state;
        if let Some(ended_ms) = seen.ended_ms {
            // An earlier end belongs to an earlier occurrence.
            if ended_ms > self.regression.since_ms {
                self.resolve(ended_ms, now_ms);
            }
            return;
        }
        self.is_only_listed = false;
        let is_further_step = self.has_further_step(seen);
        let is_outgrown = has_outgrown_notice(seen, &self.regression);
        let is_larger_notice = self.regression.is_notice && seen.is_notice && is_far_larger(seen, &self.regression);
        match (state, &candidate.recheck) {
            (_, Recheck::Ended) => self.resolve(now_ms, now_ms),
            (RegressionState::Resolved, Recheck::Holds) => *self = Tracked::open(candidate, now_ms),
            (RegressionState::Resolved, Recheck::Unknown) => {}
            (RegressionState::Accepted, _) if is_further_step || is_outgrown => {
                *self = Tracked::open(candidate, now_ms)
            }
            // The accepted size stays, so that the notice opens again if it becomes a regression.
            (RegressionState::Accepted, _) if is_larger_notice => self.confirmed_at_ms = now_ms,
            // The first baseline stays, so that the finding lasts until both steps are undone.
            _ if is_further_step => self.confirmed_at_ms = now_ms,
            _ => {
                self.remember_function(&seen.function);
                // The group is a label of the alert, so it stays when a finding gains a workload.
                self.regression = Regression { state, group: self.regression.group.clone(), ..seen.clone() };
                self.detected = candidate.detected.clone();
                self.confirmed_at_ms = now_ms;
            }
        }
    }

    fn has_further_step(&self, seen: &Regression) -> bool {
        seen.version.is_none()
            && seen.kind != RegressionKind::Growth
            && seen.since_ms > self.regression.since_ms.saturating_add_unsigned(SAME_START_MS)
    }

    /// Returns whether a listed finding with the same id is a later occurrence, or has become a regression.
    fn is_outdated_by(&self, seen: &Regression) -> bool {
        let known = &self.regression;
        let is_resolved = known.state == RegressionState::Resolved;
        let is_further_step = self.has_further_step(seen) && (known.is_notice || !seen.is_notice);
        let has_lasted = self.is_open() && known.is_notice && !seen.is_notice;
        let is_outgrown = self.is_accepted() && has_outgrown_notice(seen, known);
        is_outgrown || (seen.ended_ms.is_none() && (is_resolved || is_further_step || has_lasted))
    }

    /// An acceptance must not hide a far larger cause.
    fn may_stand_for(&self, other: &Regression) -> bool {
        self.resembles(other) && !(self.is_accepted() && is_far_larger(other, &self.regression))
    }

    /// Returns whether another finding can be this one with a different function or version.
    fn resembles(&self, other: &Regression) -> bool {
        let own = &self.regression;
        let has_former_name = self.former_functions.contains(&other.function)
            && own.profile_type == other.profile_type
            && own.is_of_same_incident(other);
        own.state != RegressionState::Resolved && (own.may_be(other) || has_former_name)
    }

    /// Times from a clock that was ahead would delay the expiry, and keep a closed finding firing.
    fn discard_future(&mut self, now_ms: i64) {
        self.opened_at_ms = self.opened_at_ms.min(now_ms);
        self.closed_at_ms = self.closed_at_ms.map(|closed_ms| closed_ms.min(now_ms));
    }

    pub(super) fn has_expired(&self, now_ms: i64) -> bool {
        let last_event_ms = self.closed_at_ms.max(self.accepted_until_ms).unwrap_or(i64::MIN);
        let age_ms = now_ms.saturating_sub(self.confirmed_at_ms.max(last_event_ms));
        match self.regression.state {
            RegressionState::Resolved => age_ms > KEEP_RESOLVED_MS,
            RegressionState::Open | RegressionState::Accepted => age_ms > KEEP_UNCONFIRMED_MS,
        }
    }

    fn name_bytes(&self) -> usize {
        let names = self.former_functions.iter().chain(self.alert.as_ref().map(|alert| &alert.function));
        self.regression.function.len() + names.map(String::len).sum::<usize>()
    }
}

fn is_same_regression(a: &Regression, b: &Regression) -> bool {
    a.relation(b) == Relation::Same
}

fn progress(known_ms: i64, now_ms: i64) -> i64 {
    if known_ms.abs_diff(now_ms) < PROGRESS_MS { known_ms } else { now_ms }
}

impl Findings {
    /// Applies the results of an evaluation. A repetition changes nothing.
    pub(super) fn apply(&mut self, observations: &[Observation], now_ms: i64) {
        self.tracked.iter_mut().for_each(|known| known.discard_future(now_ms));
        for observation in observations {
            match observation {
                Observation::Analysis(all) => {
                    let all = self.with_own_ids(all);
                    all.iter().for_each(|candidate| self.note(candidate, &all, now_ms));
                }
                Observation::Rechecked { id, result } => match (self.find(id), result) {
                    (Some(known), Recheck::Holds) => known.confirmed_at_ms = progress(known.confirmed_at_ms, now_ms),
                    (Some(known), Recheck::Ended) => known.resolve(now_ms, now_ms),
                    (None, _) | (_, Recheck::Unknown) => {}
                },
                Observation::Deleted { id } => self.tracked.retain(|known| known.regression.id != *id),
                Observation::Services(services) => self.services = Some(services.clone()),
                Observation::Advice(advice) => self.advice.clone_from(advice),
            }
        }
        self.tracked.retain(|known| !known.has_expired(now_ms));
        self.evaluated_at_ms = Some(self.evaluated_at_ms.map_or(now_ms, |known_ms| progress(known_ms, now_ms)));
        self.sort();
    }

    pub(super) fn listed(&self) -> impl Iterator<Item = &Tracked> {
        self.tracked.iter().filter(|one| self.is_listed(one))
    }

    /// A notice that repeats another finding is not listed.
    fn is_listed(&self, one: &Tracked) -> bool {
        !self.tracked.iter().any(|other| one.regression.is_echo_of(&other.regression))
    }

    pub(super) fn sort(&mut self) {
        let rank = |known: &Tracked| (!known.is_open(), known.regression.state == RegressionState::Resolved);
        self.tracked.sort_by(|a, b| rank(a).cmp(&rank(b)).then_with(|| a.regression.cmp_by_importance(&b.regression)));
    }

    fn find(&mut self, id: &str) -> Option<&mut Tracked> {
        self.tracked.iter_mut().find(|known| known.regression.id == id)
    }

    /// The namesake that was stored first keeps the id that they would share.
    fn with_own_ids(&self, analysis: &[Candidate]) -> Vec<Candidate> {
        let mut all: Vec<Candidate> = Vec::new();
        for mut candidate in analysis.iter().cloned() {
            let stored = self.tracked.iter().map(|known| &known.regression);
            candidate.regression.keep_id_of(stored.clone());
            candidate.regression.avoid_id_of_namesake(stored.chain(all.iter().map(|other| &other.regression)));
            all.push(candidate);
        }
        all
    }

    fn note(&mut self, candidate: &Candidate, analysis: &[Candidate], now_ms: i64) {
        let seen = &candidate.regression;
        let is_related = |known: &Tracked| known.regression.id == seen.id || known.resembles(seen);
        if candidate.is_far_below_limit && !has_ended(candidate) {
            // The size that alerted has not lasted, so the notice takes its place.
            let alerts = |known: &Tracked| known.is_open() && !known.regression.is_notice;
            self.tracked.retain(|known| !(alerts(known) && is_same_regression(&known.regression, seen)));
        }
        if seen.is_notice {
            // Any other notice must neither end nor rename a finding that alerts.
            let is_regression = |known: &Regression| !known.is_notice && known.state != RegressionState::Resolved;
            if self.tracked.iter().any(|known| is_regression(&known.regression) && is_related(known)) {
                return;
            }
        } else if !has_ended(candidate) {
            // A young episode has lasted, and now alerts.
            let is_notice = |known: &Regression| known.is_notice && known.state != RegressionState::Accepted;
            self.tracked.retain(|known| !(is_notice(&known.regression) && is_related(known)));
        }
        // A finding that the analysis has under another name takes that name.
        let is_replaced = |known: &Tracked| analysis.iter().all(|other| other.regression.id != known.regression.id);
        let position = self.tracked.iter().position(|known| known.regression.id == seen.id);
        let renamed = || self.tracked.iter().position(|it| is_same_regression(&it.regression, seen) && is_replaced(it));
        if let Some(at) = position.or_else(renamed) {
            return self.tracked[at].update(candidate, now_ms);
        }
        if has_ended(candidate) {
            return;
        }
        // With more data, an analysis may name a caller or a callee for the same cause.
        if let Some(known) = self.tracked.iter_mut().find(|known| known.may_stand_for(seen) && is_replaced(known)) {
            known.is_only_listed = false;
            if known.is_improved_by(candidate) {
                known.update(candidate, now_ms);
            }
            return;
        }
        let mut new = Tracked::open(candidate, now_ms);
        if let Some(leak) = self.tracked.iter().find(|known| is_part_of_accepted_leak(seen, &known.regression)) {
            new.accept(&leak.terms(), now_ms);
        }
        if self.make_room(seen) {
            self.tracked.push(new);
        }
    }

    /// Drops resolved findings, then accepted ones, then open ones that matter less than `new`. Returns whether it fits.
    fn make_room(&mut self, new: &Regression) -> bool {
        let name_bytes = |all: &[Tracked]| all.iter().map(Tracked::name_bytes).sum::<usize>();
        let max_findings = self.services.clone().unwrap_or_default().max_findings();
        while self.tracked.len() >= max_findings || name_bytes(&self.tracked) >= MAX_NAME_BYTES {
            self.sort();
            let gives_way = |last: &Regression| match last.state {
                RegressionState::Resolved => true,
                RegressionState::Accepted => last.is_notice || !new.is_notice,
                RegressionState::Open => new.cmp_by_importance(last).is_lt(),
            };
            if self.tracked.pop_if(|last| gives_way(&last.regression)).is_none() {
                return false;
            }
        }
        true
    }
}

#[cfg(test)]
pub(super) mod tests;
