//! Accepts findings, and ends acceptances.
//!
//! An acceptance is for the causes that are known when it is given. It also covers another name of such a cause, and
//! further, smaller allocation sites of an accepted leak. Any other later cause alerts, and so does an accepted notice that
//! becomes a far larger regression.

use flamestore_analysis::regressions::Candidate;
use flamestore_model::{Fault, Kind};
use flamestore_report::regressions::{FindingAcceptance, Regression, RegressionState};

use super::renames::{has_outgrown_notice, is_far_larger};
use super::{Findings, Tracked, is_same_regression};

/// The findings that a request means.
pub(in crate::watch) trait Choice {
    fn selects(&self, finding: &Regression) -> bool;
    /// Returns whether the other causes of their incidents are meant too.
    fn takes_incidents(&self) -> bool;
}

impl Tracked {
    /// Returns the terms, unless the finding is not accepted or they have ended.
    pub(in crate::watch) fn acceptance(&self, now_ms: i64) -> Option<FindingAcceptance> {
        (self.is_accepted() && !self.has_acceptance_ended(now_ms)).then(|| self.terms())
    }

    pub(in crate::watch) fn terms(&self) -> FindingAcceptance {
        let author = self.accepted_by.clone();
        FindingAcceptance { author, reason: self.accepted_reason.clone(), end_ms: self.accepted_until_ms }
    }

    pub(in crate::watch) fn is_accepted(&self) -> bool {
        self.regression.state == RegressionState::Accepted
    }

    pub(in crate::watch) fn has_acceptance_ended(&self, now_ms: i64) -> bool {
        self.is_accepted() && self.accepted_until_ms.is_some_and(|end_ms| end_ms <= now_ms)
    }

    fn set_terms(&mut self, FindingAcceptance { author, reason, end_ms }: FindingAcceptance) {
        self.accepted_by = author;
        self.accepted_reason = reason;
        self.accepted_until_ms = end_ms;
    }

    pub(in crate::watch) fn accept(&mut self, terms: &FindingAcceptance, now_ms: i64) {
        self.regression.state = RegressionState::Accepted;
        self.closed_at_ms = Some(now_ms);
        self.set_terms(terms.clone());
    }

    pub(super) fn undo_acceptance(&mut self, now_ms: i64) {
        if !self.is_accepted() {
            return;
        }
        self.set_terms(FindingAcceptance::default());
        if self.regression.ended_ms.is_some() {
            self.regression.state = RegressionState::Resolved;
        } else {
            self.regression.state = RegressionState::Open;
            self.opened_at_ms = now_ms;
            self.closed_at_ms = None;
        }
    }

    /// Returns whether accepting this finding with its incident accepts another one. A finding that alerts by default is
    /// not accepted along with one that does not. Two steps of one function share an alert, but are two incidents.
    fn takes_along(&self, other: &Tracked) -> bool {
        let alerts = |one: &Tracked| !one.regression.is_notice && !one.regression.is_about_lock();
        let has_ended = |one: &Tracked| one.regression.ended_ms.is_some();
        let shares_alert = self.shares_alert_with(other) && !self.regression.is_other_step_than(&other.regression);
        let is_related = shares_alert || self.regression.is_of_same_incident(&other.regression);
        is_related && has_ended(self) == has_ended(other) && (alerts(self) || !alerts(other))
    }
}

impl Findings {
    /// Accepts the chosen findings, and returns them. `listed` are the results of a search, which need not be stored. Earlier
    /// acceptances keep their terms, unless only they are chosen and the new terms have a reason or an end.
    ///
    /// # Errors
    /// The tenant has no room for a finding.
    pub(in crate::watch) fn accept(
        &mut self,
        choice: &impl Choice,
        listed: &[Candidate],
        terms: &FindingAcceptance,
        now_ms: i64,
    ) -> Result<Vec<Tracked>, Fault> {
        // A search can list a finding under another id than the stored one.
        let with_stored_ids = self.with_own_ids(listed);
        let named = listed.iter().zip(&with_stored_ids).filter(|(one, _)| choice.selects(&one.regression));
        let named_ids = Vec::from_iter(named.map(|(_, one)| one.regression.id.as_str()));
        let mut chosen = choose(&self.with_listed(&with_stored_ids, now_ms), choice, &named_ids);
        let are_all_accepted = chosen.iter().all(|one| one.acceptance(now_ms).is_some());
        let changes_terms = are_all_accepted && (terms.reason.is_some() || terms.end_ms.is_some());
        for one in chosen.iter_mut().filter(|one| changes_terms || one.acceptance(now_ms).is_none()) {
            one.accept(terms, now_ms);
            self.put(one.clone())?;
        }
        self.sort();
        Ok(chosen)
    }

    /// Opens the chosen findings again, and returns them.
    pub(in crate::watch) fn undo_acceptances(&mut self, choice: &impl Choice, now_ms: i64) -> Vec<Tracked> {
        let mut chosen = choose(&self.tracked, choice, &[]);
        self.reopen(|one| chosen.iter().any(|it| it.regression.id == one.regression.id), now_ms);
        for one in &mut chosen {
            one.undo_acceptance(now_ms);
        }
        chosen
    }

    pub(in crate::watch) fn end_acceptances(&mut self, now_ms: i64) {
        self.reopen(|one| one.has_acceptance_ended(now_ms), now_ms);
    }

    /// A finding that the evaluation has never found is removed, because it must not alert.
    fn reopen(&mut self, is_meant: impl Fn(&Tracked) -> bool, now_ms: i64) {
        self.tracked.retain(|one| !(one.is_only_listed && is_meant(one)));
        for one in self.tracked.iter_mut().filter(|one| is_meant(one)) {
            one.undo_acceptance(now_ms);
        }
        self.sort();
    }

    /// Returns the stored findings and the listed ones. A listed one replaces an earlier occurrence with its id.
    fn with_listed(&self, listed: &[Candidate], now_ms: i64) -> Vec<Tracked> {
        let mut all = self.tracked.clone();
        for candidate in listed {
            let seen = &candidate.regression;
            let mut new = Tracked::open(candidate, now_ms);
            new.regression.state = seen.state;
            new.confirmed_at_ms = seen.comparison.until_ms.min(now_ms);
            match all.iter_mut().find(|known| known.regression.id == seen.id) {
                None => all.push(Tracked { is_only_listed: true, ..new }),
                Some(known) if known.is_outdated_by(seen) => {
                    *known = Tracked { alert: known.alert.take(), is_only_listed: known.is_only_listed, ..new };
                }
                Some(_) => {}
            }
        }
        all
    }

    fn put(&mut self, accepted: Tracked) -> Result<(), Fault> {
        if let Some(known) = self.find(&accepted.regression.id) {
            *known = accepted;
        } else if self.make_room(&accepted.regression) {
            self.tracked.push(accepted);
        } else {
            let message = "the tenant has no room for another finding: accept or fix more expensive ones first";
            return Err(Fault::new(Kind::Conflict, message));
        }
        Ok(())
    }
}

fn choose(all: &[Tracked], choice: &impl Choice, named_ids: &[&str]) -> Vec<Tracked> {
    let is_named = |one: &Tracked| choice.selects(&one.regression) || named_ids.contains(&one.regression.id.as_str());
    let named = Vec::from_iter(all.iter().filter(|one| is_named(one)));
    let is_taken_along = |one: &Tracked| choice.takes_incidents() && named.iter().any(|it| it.takes_along(one));
    all.iter().filter(|one| is_named(one) || is_taken_along(one)).cloned().collect()
}

/// Returns whether a finding is a further allocation site of an accepted leak. A leak of another time or version is not.
pub(super) fn is_part_of_accepted_leak(finding: &Regression, accepted: &Regression) -> bool {
    let growths = finding.growth_per_hour.zip(accepted.growth_per_hour);
    growths.is_some_and(|(own, of_accepted)| own <= of_accepted)
        && accepted.state == RegressionState::Accepted
        && finding.profile_type == accepted.profile_type
        && finding.has_program_of(accepted)
        && finding.has_origin_of(accepted)
}

/// Adds the terms to the findings of a search that stored acceptances cover. An open one becomes accepted.
pub(crate) fn apply_acceptance(stored: &[Regression], regressions: &mut [Regression]) {
    for accepted in stored.iter().filter(|known| known.state == RegressionState::Accepted) {
        // If no finding has the accepted function, its cause has another name now.
        let is_replaced = !regressions.iter().any(|one| is_same_regression(accepted, one));
        for one in regressions.iter_mut().filter(|one| one.acceptance.is_none()) {
            let is_covered = (is_replaced && may_be_renamed(accepted, one)) || is_part_of_accepted_leak(one, accepted);
            if is_occurrence_of(accepted, one) || (is_covered && !is_open_in(stored, one)) {
                one.acceptance = Some(accepted.acceptance.clone().unwrap_or_default());
                if one.state == RegressionState::Open {
                    one.state = RegressionState::Accepted;
                }
            }
        }
    }
}

/// A version that is deployed again has the regression that was accepted for it.
fn is_occurrence_of(accepted: &Regression, finding: &Regression) -> bool {
    let is_redeployed =
        finding.id == accepted.id && finding.version.is_some() && !finding.has_other_file_than(accepted);
    (is_redeployed || is_same_regression(accepted, finding)) && !has_outgrown_notice(finding, accepted)
}

fn may_be_renamed(accepted: &Regression, finding: &Regression) -> bool {
    let fits_version = accepted.version.is_none() || accepted.version == finding.version;
    fits_version && accepted.may_be(finding) && !is_far_larger(finding, accepted)
}

fn is_open_in(stored: &[Regression], regression: &Regression) -> bool {
    stored.iter().any(|known| known.state == RegressionState::Open && is_same_regression(known, regression))
}
