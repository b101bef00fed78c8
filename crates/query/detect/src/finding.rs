//! The result of every search: a function, a time, a cost, and the evidence for them.

mod stored;

use flamestore_compare::Sides;
use flamestore_model::frame::{RuntimeWork, label_of};
use flamestore_report::regressions::{
    FindingIdentity, InstanceCount, MeasuredChange, RegressionKind, RuntimeEffect, ShareEstimate, Waiting,
};
use flamestore_report::traffic::TrafficChange;
use serde::{Deserialize, Serialize};

use crate::effects::is_of_runtime;
use crate::function_shares::FunctionKey;
use crate::history::HistoryScope;
use stored::StoredFinding;

/// Its function and version identify it. Its times can move a little between analyses.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "StoredFinding", into = "StoredFinding")]
pub struct Finding {
    pub function: String,
    /// The detection names functions by their labels. A stored finding has bare names, and the files of `function` and
    /// `call` here.
    pub file: Option<String>,
    pub call_file: Option<String>,
    /// The nearest own code that calls the function.
    pub caller: Option<String>,
    /// The function of a library that the own code calls, or the own helper in which it waits.
    pub call: Option<String>,
    /// The version with which it began, if that was new.
    pub version: Option<String>,
    pub previous_version: Option<String>,
    /// It began with the replacement of all instances, without a new version.
    pub is_restart: bool,
    pub since_ms: i64,
    /// The time of a rollback or fix. A gap in the data ends nothing.
    pub ended_ms: Option<i64>,
    /// The shares of the function with its callees.
    pub shares: Sides<ShareEstimate>,
    /// The functions of larger causes whose growth would hide its own. The shares are parts of the other stacks.
    pub beside: Vec<FunctionKey>,
    /// The part that it adds to the cost of an affected instance, at equal load.
    pub change: f64,
    /// The change of the cost of an affected instance, and its parts. Waiting and leaks have none.
    pub measured: Option<MeasuredChange>,
    /// The caller of the detection adds it, if the service has counts of requests.
    pub requests: Option<TrafficChange>,
    /// The caller of the detection sets it if the finding is not worth an alert. It is a clause that follows "because".
    pub notice_reason: Option<String>,
    /// Its own function has grown with all its callees alike.
    pub has_grown_as_whole: bool,
    /// The additional rate or level of all affected instances.
    pub cost: f64,
    pub instances: InstanceCount,
    /// Work of the runtime that grew at the same time.
    pub effects: Vec<RuntimeEffect>,
    /// The sides of a comparison that shows it.
    pub scopes: Sides<HistoryScope>,
    pub evidence: Evidence,
}

/// The observation on which a finding rests.
#[derive(Debug, Clone, PartialEq)]
pub enum Evidence {
    /// The share of the function has risen beyond the noise of the service, with a deploy or in a step.
    Share {
        /// Set if the function is work of the runtime, and no other cause explains that.
        work: Option<RuntimeWork>,
        /// False if it has much of what a deploy has added, but the other functions scatter too much for an alert.
        is_certain: bool,
    },
    /// A version costs more than the one beside it, and no function explains that.
    AllFunctions,
    /// A version costs more than the one before it, and neither a function nor the traffic explains that.
    AllRequests,
    /// The function waits a multiple of its former time.
    Waiting(Waiting),
    /// The function has had a multiple of its share, for too short a time to be a step.
    Episode,
    /// The share of the function has grown over days.
    Creep,
    /// The level of the function keeps growing.
    Leak(LeakEvidence),
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct LeakEvidence {
    /// The growth of the level of one instance.
    pub growth_per_hour: f64,
    /// A sudden fall of the level was taken for a restart.
    pub assumes_restart: bool,
    /// Empty unless the leak is confined to a few instances.
    pub instance_names: Vec<String>,
}

impl Default for Evidence {
    fn default() -> Self {
        Evidence::Share { work: None, is_certain: true }
    }
}

impl Finding {
    pub fn kind(&self) -> RegressionKind {
        match (&self.evidence, &self.version) {
            (Evidence::Leak(_), _) => RegressionKind::Growth,
            (_, Some(_)) => RegressionKind::Deploy,
            (_, None) if self.is_restart => RegressionKind::Deploy,
            (_, None) => RegressionKind::Change,
        }
    }

    /// Returns whether it is only listed, because its evidence is too weak for an alert or it has another reason.
    pub fn is_notice(&self) -> bool {
        self.notice_reason.is_some() || self.has_weak_evidence()
    }

    pub fn has_weak_evidence(&self) -> bool {
        match &self.evidence {
            Evidence::Episode | Evidence::Creep => true,
            Evidence::Share { is_certain, .. } => !is_certain || self.is_step_of_scheduler(),
            Evidence::AllFunctions | Evidence::AllRequests | Evidence::Waiting(_) | Evidence::Leak(_) => false,
        }
    }

    /// Returns the own code that has the change, if there is some.
    pub fn place(&self) -> &str {
        self.caller.as_ref().unwrap_or(&self.function)
    }

    pub fn function_label(&self) -> String {
        label_of(&self.function, self.file.as_deref())
    }

    pub fn call_label(&self) -> Option<String> {
        self.call.as_ref().map(|call| label_of(call, self.call_file.as_deref()))
    }

    /// Returns the work of the runtime that the function is.
    pub fn work(&self) -> Option<RuntimeWork> {
        if let Evidence::Share { work, .. } = self.evidence { work } else { None }
    }

    pub fn waiting(&self) -> Option<Waiting> {
        if let Evidence::Waiting(waiting) = self.evidence { Some(waiting) } else { None }
    }

    pub fn leak(&self) -> Option<&LeakEvidence> {
        if let Evidence::Leak(leak) = &self.evidence { Some(leak) } else { None }
    }

    /// Returns the facts that tell it from other findings of its profile type.
    pub fn identity(&self) -> FindingIdentity<'_> {
        FindingIdentity {
            profile_type: "",
            function: &self.function,
            file: self.file.as_deref(),
            place: self.place(),
            work: self.work(),
            version: self.version.as_deref(),
            since_ms: self.since_ms,
            ended_ms: self.ended_ms,
            share_before: self.shares.before.share,
            share_after: self.shares.after.share,
            is_leak: self.leak().is_some(),
            is_gradual: self.evidence == Evidence::Creep,
        }
    }

    /// Returns whether most of the rise of its share is old work that only passes through it, as through a new
    /// middleware.
    pub fn passes_work_on(&self) -> bool {
        let rise = self.shares.after.share - self.shares.before.share;
        matches!(self.evidence, Evidence::Share { .. }) && self.change / (1.0 + self.change) < rise / 2.0
    }

    /// Returns the part of its later amount that the function would have without the change. One that goes from 20 to
    /// 50 % while all other work stays has grown fourfold, so that is a quarter.
    pub fn old_part(&self) -> f64 {
        let Sides { before, after } = self.shares.map(|estimate| estimate.share);
        let odds = |share: f64| share / (1.0 - share);
        match self.evidence {
            Evidence::Waiting(waiting) => waiting.before / waiting.after,
            Evidence::Leak(_) => before / (before + self.change),
            _ => odds(before) / odds(after),
        }
    }

    /// Without a deploy, the runtime's own threads change with the load, as a scheduler that wakes idle threads more
    /// often.
    fn is_step_of_scheduler(&self) -> bool {
        self.kind() == RegressionKind::Change
            && self.work().is_none()
            && self.caller.is_none()
            && is_of_runtime(&self.function)
    }
}
