//! Tells how far the examination of one profile type of a service can be trusted.
//!
//! | status | if |
//! |---|---|
//! | partial | some profiles were not read or were refused. They may be the ones that have the regression |
//! | insufficient | there is too little data, a change is too young, or a question remains that it cannot answer |
//! | examined | otherwise. The reason then lists the limits of the search, if it has any |

use flamestore_detect::{Finding, LoadChange, MAX_DEPLOYS, MIN_AGE_OF_STEP_MS, Method, Sufficiency};
use flamestore_model::time_text::rfc3339;
use flamestore_report::regressions::CheckStatus;
use flamestore_report::traffic::RequestVerdict;

use super::requests::TrafficRemark;

/// The events of an examination.
pub struct Examination<'a> {
    pub method: Method,
    pub sufficiency: Sufficiency,
    /// The largest step that is too young to be judged.
    pub young_step: Option<&'a Finding>,
    pub has_unread_profiles: bool,
    /// The stacks did not fit into memory.
    pub has_cut_stacks: bool,
    pub has_refused_profiles: bool,
    /// The profiler cannot see a leak, and nothing else was found.
    pub may_miss_leak: bool,
    /// A sudden fall of a leaking level was taken for a restart.
    pub assumes_restart: bool,
    /// Not all short episodes were examined.
    pub has_more_episodes: bool,
    pub mixes_workloads: bool,
    pub mixes_deployments: bool,
    /// The service has counts of requests, but they lack the labels of its deployments.
    pub has_undivided_counts: bool,
    pub versions: usize,
    pub load_change: Option<&'a LoadChange>,
    pub remarks: &'a [TrafficRemark],
}

pub struct ExaminationResult {
    pub status: CheckStatus,
    pub reason: Option<String>,
    /// Set if a lack of data is the reason.
    pub lack: Option<Sufficiency>,
    /// The changes that the counts of requests explain.
    pub traffic: Option<String>,
}

impl Examination<'_> {
    pub fn outcome(&self) -> ExaminationResult {
        let explained = self.remarks.iter().filter(|remark| remark.verdict.is_none());
        let traffic = joined(explained.map(|remark| remark.text.as_str()).collect());
        let result = |status, reason| ExaminationResult { status, reason, lack: None, traffic };
        if let Some(reason) = self.why_partial() {
            return result(CheckStatus::Partial, Some(reason.to_owned()));
        }
        if self.may_miss_leak {
            let reason = "the profiler sends only new objects, so it cannot see a leak";
            return result(CheckStatus::Insufficient, Some(reason.to_owned()));
        }
        if let Some(reason) = lack_words(self.sufficiency) {
            let lack = Some(self.sufficiency);
            return ExaminationResult { lack, ..result(CheckStatus::Insufficient, Some(reason.to_owned())) };
        }
        if let Some(step) = self.young_step {
            return result(CheckStatus::Insufficient, Some(young_words(step)));
        }
        let is_undecided = self.remarks.iter().any(|remark| remark.verdict == Some(RequestVerdict::OtherTraffic));
        result(if is_undecided { CheckStatus::Insufficient } else { CheckStatus::Examined }, self.limits())
    }

    fn why_partial(&self) -> Option<&'static str> {
        if self.has_unread_profiles {
            Some("some profiles could not be read")
        } else if self.has_cut_stacks {
            Some("the stacks exceed querier.max_query_bytes")
        } else if self.has_refused_profiles {
            Some("some profiles were refused: see flamectl refusals")
        } else {
            None
        }
    }

    /// Returns the limits of a search that had enough data.
    fn limits(&self) -> Option<String> {
        let load_change = self.load_change.map(load_words);
        let mut limits = Vec::from_iter(load_change.as_deref());
        limits.extend(self.remarks.iter().filter(|remark| remark.verdict.is_some()).map(|remark| &*remark.text));
        if self.assumes_restart {
            limits.push("sudden falls count as restarts, so an emptied cache looks like a leak");
        }
        if self.has_more_episodes {
            limits.push("not all short episodes could be examined: use a shorter range");
        }
        if self.mixes_workloads {
            limits.push("its many workloads are examined together: select one by its label");
        }
        if self.mixes_deployments {
            limits.push("some of its many deployments are examined together: select one by its labels");
        }
        if self.has_undivided_counts {
            limits.push(
                "this deployment has no counts of requests: give the counts the labels that tell it from the others",
            );
        }
        if self.versions > MAX_DEPLOYS {
            limits.push("only the latest of many versions are compared: use a shorter range");
        }
        if self.method == Method::Locks {
            limits.push(
                "a lock in one of many instances can be missed, and so can the first and the last waiting of a JVM",
            );
        }
        joined(limits)
    }
}

fn lack_words(sufficiency: Sufficiency) -> Option<&'static str> {
    match sufficiency {
        Sufficiency::Enough => None,
        Sufficiency::NoData => Some("there are no profiles in the range"),
        Sufficiency::TooShort => Some("the history is too short for a baseline"),
        Sufficiency::TooFewSamples => Some("the profiles have too few samples"),
        Sufficiency::YoungDeploy => Some("the latest deploy or restart is too young to judge"),
        Sufficiency::IdleDeploy => Some("the instances of the latest deploy or restart have too few samples"),
    }
}

fn joined(clauses: Vec<&str>) -> Option<String> {
    (!clauses.is_empty()).then(|| clauses.join("; "))
}

fn young_words(step: &Finding) -> String {
    format!(
        "a change is too young to judge: {} adds {:.0} % since about {}, which is a regression if it lasts until {}",
        step.place(),
        100.0 * step.change,
        rfc3339(step.since_ms),
        rfc3339(step.since_ms + MIN_AGE_OF_STEP_MS)
    )
}

fn load_words(LoadChange { version, change, .. }: &LoadChange) -> String {
    let instance =
        version.as_ref().map_or("a restarted instance".to_owned(), |it| format!("an instance of version {it}"));
    let percent = (100.0 * change.abs()).round();
    if *change > 0.0 {
        format!(
            "{instance} costs {percent} % more: that is more load, or all functions are slower; counts of \
             requests would tell"
        )
    } else {
        format!(
            "{instance} seems to have {percent} % less load, which can hide a slower function: ask again \
             when it has the usual load"
        )
    }
}
