//! Joins findings into incidents. An incident has one alert, and is accepted as a whole.
//!
//! Each finding is one cause in one measure. The findings of one program are one incident if they began together, unless
//! different versions brought them. A leak also belongs to the deploy of its version, however late it began. The start and
//! the version of an allocation site are those of the first process that shows it, so leaks of one measure are also one
//! incident if they overlap in time.
//!
//! ```text
//! 10:00  version 2  CPU time  main.save    ┐
//! 10:00  version 2  CPU time  main.render  ├ one incident, which main.save leads
//! 12:00  version 2  leak      main.cache   ┘
//! 10:20  version 3  CPU time  main.parse     another one
//! ```

use std::cmp::Ordering;

use flamestore_model::time_text::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Regression, RegressionKind, RegressionReport, SAME_START_MS};

/// Maximum number of further causes that a sentence names.
const MAX_NAMED_CAUSES: usize = 3;

/// The terms on which a user has accepted a finding.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FindingAcceptance {
    /// The credential or the person that accepted it, and the name that the request stated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub author: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The finding opens again at this time, if it still holds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub end_ms: Option<i64>,
}

impl FindingAcceptance {
    /// Returns a line such as `accepted by alice until 2027-02-01T00:00:00Z: the new codec`.
    pub fn words(&self) -> String {
        let author = self.author.as_ref().map(|author| format!(" by {author}"));
        let end = self.end_ms.map(|end_ms| format!(" until {}", rfc3339(end_ms - end_ms.rem_euclid(1000))));
        let reason = self.reason.as_ref().map(|reason| format!(": {reason}"));
        format!("accepted{}", String::from_iter([author, end, reason].into_iter().flatten()))
    }
}

impl Regression {
    pub fn is_of_same_incident(&self, other: &Regression) -> bool {
        self.has_program_of(other) && (self.has_origin_of(other) || self.leaks_beside(other))
    }

    fn leaks_beside(&self, other: &Regression) -> bool {
        let lasts_into = |a: &Regression, b: &Regression| a.ended_ms.is_none_or(|ended_ms| ended_ms > b.since_ms);
        self.kind == RegressionKind::Growth
            && other.kind == RegressionKind::Growth
            && self.profile_type == other.profile_type
            && lasts_into(self, other)
            && lasts_into(other, self)
    }

    /// Returns whether one deploy or one moment has brought both findings. That is wider than
    /// [one change](super::FindingIdentity::is_of_same_change): a feature flag beside a deploy shares its alert, but must not
    /// count towards the size that fails its rollout.
    pub fn has_origin_of(&self, other: &Regression) -> bool {
        let starts_together = self.since_ms.abs_diff(other.since_ms) <= SAME_START_MS;
        let has_leak = self.kind == RegressionKind::Growth || other.kind == RegressionKind::Growth;
        match (&self.version, &other.version) {
            (Some(own), Some(others)) => own == others && (starts_together || has_leak),
            _ => starts_together,
        }
    }

    /// Orders the findings that alert by default first, then locks, then notices, each by cost.
    pub fn cmp_by_importance(&self, other: &Regression) -> Ordering {
        let rank = |one: &Regression| (one.is_notice, one.is_about_lock());
        rank(self).cmp(&rank(other)).then_with(|| self.cmp_by_cost(other))
    }

    /// Returns `summary`, followed by the other causes of the incident.
    pub fn summary_with(&self, further: &[&Regression]) -> String {
        if further.is_empty() {
            return self.summary.clone();
        }
        let mut causes = Vec::from_iter(further.iter().take(MAX_NAMED_CAUSES).map(|one| one.place_and_cost()));
        if further.len() > MAX_NAMED_CAUSES {
            causes.push(format!("and {} more", further.len() - MAX_NAMED_CAUSES));
        }
        format!("{}. Also in this incident: {}", self.summary, causes.join(", "))
    }

    /// Returns lines about its incident, its origin and its acceptance. `listed` are the findings of the same answer.
    pub fn standing(&self, listed: &[Regression]) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(leader) = listed.iter().find(|one| Some(&one.id) == self.part_of.as_ref()) {
            lines.push(format!("part of one incident with {}", leader.place()));
        }
        if self.is_stored {
            lines.push("this search has missed it, but it is open in the continuous evaluation".to_owned());
        }
        lines.extend(self.acceptance.as_ref().map(FindingAcceptance::words));
        lines
    }

    fn place_and_cost(&self) -> String {
        let cost = match self.growth_per_hour {
            Some(growth) => format!("grows by {} an hour", self.amount(growth)),
            None => self.increase(self.cost),
        };
        format!("{} ({cost})", self.place())
    }
}

/// Sets `part_of`. The most important finding of an incident leads those that have its state.
pub fn link_causes<'a>(findings: impl IntoIterator<Item = &'a mut Regression>) {
    let mut findings = Vec::from_iter(findings);
    findings.sort_by(|a, b| a.cmp_by_importance(b));
    let mut leaders: Vec<&Regression> = Vec::new();
    for finding in findings {
        let leader = leaders.iter().find(|one| one.state == finding.state && one.is_of_same_incident(finding));
        finding.part_of = leader.map(|one| one.id.clone());
        if finding.part_of.is_none() {
            leaders.push(finding);
        }
    }
}

impl RegressionReport {
    pub fn link_causes(&mut self) {
        link_causes(self.regressions.iter_mut().chain(&mut self.lock_regressions).chain(&mut self.notices));
    }
}

#[cfg(test)]
mod tests {
    use super::super::CORES;
    use super::*;

    fn cause(function: &str, version: Option<&str>, minute: i64, cost: f64) -> Regression {
        Regression {
            id: function.into(),
            function: function.into(),
            version: version.map(str::to_owned),
            since_ms: minute * 60_000,
            cost,
            cost_unit: CORES.into(),
            ..Regression::default()
        }
    }

    #[test]
    fn the_causes_of_one_deploy_are_one_incident() {
        let mut all = [
            cause("render", Some("2"), 0, 1.0),
            cause("save", Some("2"), 0, 2.0),
            Regression { kind: RegressionKind::Growth, ..cause("cache", Some("2"), 120, 0.1) },
            Regression { is_notice: true, ..cause("allocate", None, 5, 9.0) },
            cause("next_version", Some("3"), 20, 1.0),
            cause("later_flag", None, 90, 1.0),
            Regression { service: "other".into(), ..cause("elsewhere", Some("2"), 0, 1.0) },
        ];
        link_causes(&mut all);
        let leaders = all.each_ref().map(|one| one.part_of.as_deref());
        assert_eq!(leaders, [Some("save"), None, Some("save"), Some("save"), None, None, None]);
    }

    #[test]
    fn an_acceptance_has_only_the_words_that_were_given() {
        assert_eq!(FindingAcceptance::default().words(), "accepted");
        let all = FindingAcceptance { author: Some("al".into()), reason: Some("TLS".into()), end_ms: Some(60_500) };
        assert_eq!(all.words(), "accepted by al until 1970-01-01T00:01:00Z: TLS");
    }
}
