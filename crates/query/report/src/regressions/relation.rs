//! Decides whether two findings are about the same change.

use flamestore_model::frame::{RuntimeWork, function_of};

use super::namesakes::are_other_files;
use super::{Regression, RegressionKind, RegressionState};

/// The estimated start of one regression can differ by this much between analyses.
pub const SAME_START_MS: u64 = 30 * 60_000;

/// The facts by which the findings of one program are told apart.
#[derive(Debug, Clone, Copy)]
pub struct FindingIdentity<'a> {
    pub profile_type: &'a str,
    pub function: &'a str,
    pub file: Option<&'a str>,
    /// The own code that has the change, or else the function.
    pub place: &'a str,
    pub work: Option<RuntimeWork>,
    pub version: Option<&'a str>,
    pub since_ms: i64,
    pub ended_ms: Option<i64>,
    pub share_before: f64,
    pub share_after: f64,
    pub is_leak: bool,
    pub is_gradual: bool,
}

/// The first that applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Relation {
    /// One function with one version and start, as two analyses find it.
    Same,
    /// One place with one deploy or start, under another function or version, or in another measure.
    Echo,
    /// Another function of the same measure, version and start. With more data, it can be another name of the same cause.
    Sibling,
    Other,
}

impl FindingIdentity<'_> {
    /// Returns whether one deploy, or one change without a deploy, has caused both findings.
    pub fn is_of_same_change(&self, other: &FindingIdentity<'_>) -> bool {
        self.version == other.version && self.since_ms.abs_diff(other.since_ms) <= SAME_START_MS
    }

    pub fn relation(&self, other: &FindingIdentity<'_>) -> Relation {
        let starts_together = self.since_ms.abs_diff(other.since_ms) <= SAME_START_MS;
        let has_same_version = self.version == other.version;
        let is_same_event = self.profile_type == other.profile_type && self.is_of_same_change(other);
        let is_namesake = self.function == other.function && are_other_files(self.file, other.file);
        let has_same_place = !is_namesake && (self.place == other.place || self.has_function_of(other));
        let has_same_course = self.is_leak == other.is_leak && self.is_gradual == other.is_gradual;
        if is_same_event && has_same_course && !is_namesake && self.has_function_of(other) {
            Relation::Same
        } else if has_same_place && has_same_course && (starts_together || (has_same_version && self.version.is_some()))
        {
            Relation::Echo
        } else if is_same_event {
            Relation::Sibling
        } else {
            Relation::Other
        }
    }

    /// Returns whether a later finding is about the same function, and begins before this one has ended.
    pub fn is_continued_by(&self, later: &FindingIdentity<'_>) -> bool {
        self.function == later.function && self.ended_ms.is_none_or(|ended_ms| later.since_ms <= ended_ms)
    }

    /// Returns whether this finding starts nearer to the new share of an earlier one than to its old share, as from 20 to 25 % after
    /// a rise from 10 to 20 %.
    pub fn raises_further(&self, earlier: &FindingIdentity<'_>) -> bool {
        earlier.is_continued_by(self) && self.share_before > (earlier.share_before + earlier.share_after) / 2.0
    }

    /// Returns whether this finding raises the function of an earlier one further, at another time and without another version.
    pub fn is_step_on_top_of(&self, earlier: &FindingIdentity<'_>) -> bool {
        let is_step = |one: &FindingIdentity<'_>| !one.is_leak && !one.is_gradual;
        is_step(self)
            && is_step(earlier)
            && (self.profile_type, self.version) == (earlier.profile_type, earlier.version)
            && !are_other_files(self.file, earlier.file)
            && self.since_ms > earlier.since_ms.saturating_add_unsigned(SAME_START_MS)
            && self.raises_further(earlier)
    }

    /// Version 0.2 has stored functions with their lines. Work of the runtime is named by the function that does it, or by one
    /// that causes it.
    fn has_function_of(&self, other: &FindingIdentity<'_>) -> bool {
        let work = |one: &FindingIdentity<'_>| one.work.or_else(|| RuntimeWork::of(one.function));
        function_of(self.function) == function_of(other.function) || (work(self).is_some() && work(self) == work(other))
    }
}

impl Regression {
    pub fn relation(&self, other: &Regression) -> Relation {
        if self.has_program_of(other) { self.identity().relation(&other.identity()) } else { Relation::Other }
    }

    /// See [`FindingIdentity::is_step_on_top_of`].
    pub fn is_step_on_top_of(&self, earlier: &Regression) -> bool {
        self.has_program_of(earlier) && self.identity().is_step_on_top_of(&earlier.identity())
    }

    /// Returns whether one of two findings is a step on top of the other. Each is then stored and accepted by itself.
    pub fn is_other_step_than(&self, other: &Regression) -> bool {
        self.is_step_on_top_of(other) || other.is_step_on_top_of(self)
    }

    /// Returns whether two findings are about one service, container, workload and deployment.
    pub fn has_program_of(&self, other: &Regression) -> bool {
        // Findings of versions up to 0.4 name no workload.
        let share_workload = self.workload == other.workload || self.workload.is_none() || other.workload.is_none();
        (&self.service, &self.container) == (&other.service, &other.container)
            && share_workload
            && self.deployment.may_be(&other.deployment)
    }

    /// Returns whether this is a notice that repeats another finding, as more wall time repeats more CPU time. Of two notices, the
    /// one that is listed first stays.
    pub fn is_echo_of(&self, other: &Regression) -> bool {
        self.is_notice
            && !self.is_further_cause_beside(other)
            && (!other.is_notice || other.cmp_by_cost(self).is_lt())
            && (self.state == RegressionState::Resolved) == (other.state == RegressionState::Resolved)
            && self.place() == other.place()
            && matches!(self.relation(other), Relation::Same | Relation::Echo)
            && (!other.is_about_lock() || self.call.as_ref().is_some_and(|call| call.contains("Lock")))
    }

    /// Two small causes below one own function are both listed, as two large ones are.
    fn is_further_cause_beside(&self, other: &Regression) -> bool {
        self.notice_reason.is_some() && self.profile_type == other.profile_type && self.function != other.function
    }

    /// Returns whether another finding of the same measure can be this one with a different function or version.
    pub fn may_be(&self, other: &Regression) -> bool {
        self.profile_type == other.profile_type
            && match self.relation(other) {
                Relation::Same | Relation::Echo => true,
                Relation::Sibling => self.is_notice == other.is_notice,
                Relation::Other => false,
            }
    }

    fn identity(&self) -> FindingIdentity<'_> {
        FindingIdentity {
            profile_type: &self.profile_type,
            function: &self.function,
            file: self.file.as_deref(),
            place: self.place(),
            work: self.runtime_work,
            version: self.version.as_deref(),
            since_ms: self.since_ms,
            ended_ms: self.ended_ms,
            share_before: self.before.share,
            share_after: self.after.share,
            is_leak: self.kind == RegressionKind::Growth,
            is_gradual: self.is_gradual,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_are_related_by_function_place_version_and_start() {
        let known =
            Regression { function: "xml.Encode".into(), caller: Some("main.save".into()), ..Regression::default() };
        let others = [
            Regression { since_ms: 600_000, ..known.clone() },
            Regression { profile_type: "wall".into(), ..known.clone() },
            Regression { function: "main.save".into(), caller: None, ..known.clone() },
            Regression { function: "main.load".into(), caller: None, ..known.clone() },
            Regression { since_ms: 3_600_000, ..known.clone() },
            Regression { service: "other".into(), ..known.clone() },
        ];
        use Relation::{Echo, Other, Same, Sibling};
        assert_eq!(others.map(|other| known.relation(&other)), [Same, Echo, Echo, Sibling, Other, Other]);
    }

    #[test]
    fn a_small_cause_is_no_echo_of_another_one_in_its_caller() {
        let large =
            Regression { function: "xml.Encode".into(), caller: Some("main.save".into()), ..Default::default() };
        let small = Regression { is_notice: true, notice_reason: Some("it is small".into()), ..large.clone() };
        assert!(small.is_echo_of(&large));
        assert!(!Regression { function: "gzip.Write".into(), ..small }.is_echo_of(&large));
    }

    #[test]
    fn a_creep_is_no_echo_of_one_of_its_steps() {
        let step = Regression { function: "main.route".into(), ..Regression::default() };
        let notice = Regression { is_notice: true, ..step.clone() };
        assert!(notice.is_echo_of(&step));
        assert!(!Regression { is_gradual: true, ..notice }.is_echo_of(&step));
    }
}
