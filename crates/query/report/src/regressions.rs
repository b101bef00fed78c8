//! The response of `/api/v1/regressions`.

mod changes;
mod deployment;
mod incident;
mod namesakes;
mod relation;
mod size;
mod words;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;

use flamestore_model::ProfileType;
use flamestore_model::frame::{RuntimeWork, label_of};
use flamestore_model::meaning::table::{BLOCK_TIME, MUTEX_TIME};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::gate::RolloutResult;
use crate::model_schemas::variants;
use crate::traffic::{TrafficChange, TrafficLine};
pub use changes::{ObservedChange, ObservedChangeKind};
pub use deployment::Deployment;
pub use incident::{FindingAcceptance, link_causes};
pub use relation::{FindingIdentity, Relation, SAME_START_MS};
pub use size::percent;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RegressionReport {
    pub from_ms: i64,
    pub until_ms: i64,
    /// The findings, the most expensive first. Costs in cores come before costs in bytes.
    pub regressions: Vec<Regression>,
    /// One entry for each service and profile type that was to be examined.
    pub services: Vec<ServiceCheck>,
    /// The findings about locks. They are in `regressions` instead if no other type was examined.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lock_regressions: Vec<Regression>,
    /// The entries of `services` for `lockRegressions`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lock_services: Vec<ServiceCheck>,
    /// The findings that are only listed: those about further measures, and small, young, short or gradual changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<Regression>,
    /// The entries of `services` for the further measures, which can only have notices. Another measure has an entry if its
    /// search for notices has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notice_services: Vec<ServiceCheck>,
    /// The measures that services send, and for which there is no search.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unexamined_types: Vec<UnexaminedType>,
    /// The versions, with the first and last time of their data. A rollback is a deploy too.
    pub deploys: Vec<DeployMark>,
    /// Regressions may be missing, because a service is `partial` or `skipped`. A skipped entry of `lockServices` or
    /// `noticeServices` does not count.
    pub partial: bool,
    /// A sentence that says why the answer is `partial`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial_reason: Option<String>,
    /// Present if the request has `gate=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gate: Option<RolloutResult>,
    /// Sentences about parameters that may not have the intended effect, such as a `version` that is a moved tag.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl RegressionReport {
    /// Adds the report about other services.
    pub fn extend(&mut self, other: RegressionReport) {
        self.regressions.extend(other.regressions);
        self.services.extend(other.services);
        self.notices.extend(other.notices);
        self.notice_services.extend(other.notice_services);
        self.deploys.extend(other.deploys);
        self.partial |= other.partial;
    }

    /// Makes notices of all its entries.
    pub fn into_notices(mut self) -> RegressionReport {
        self.notices.extend(self.regressions.drain(..).map(|one| Regression { is_notice: true, ..one }));
        self.notice_services.append(&mut self.services);
        self
    }

    pub fn remove_echoes(&mut self) {
        let all = [&self.regressions[..], &self.notices].concat();
        self.notices.retain(|one| !all.iter().any(|other| one.is_echo_of(other)));
    }

    /// Gates fail on any entry of `regressions`, so locks stay there only if nothing else was examined.
    pub fn set_locks_apart(&mut self) {
        if self.services.iter().any(|check| !is_id_of_lock_time(&check.profile_type)) {
            self.lock_regressions.extend(self.regressions.extract_if(.., |one| one.is_about_lock()));
            self.lock_services.extend(self.services.extract_if(.., |check| is_id_of_lock_time(&check.profile_type)));
        }
    }

    /// Returns whether any service has sent profiles of locks.
    pub fn has_locks(&self) -> bool {
        self.services.iter().chain(&self.lock_services).any(|check| is_id_of_lock_time(&check.profile_type))
    }

    /// Lists the locks and the notices with the other entries, for people.
    pub fn in_one_list(mut self) -> RegressionReport {
        self.regressions.append(&mut self.lock_regressions);
        self.regressions.append(&mut self.notices);
        self.services.append(&mut self.lock_services);
        self.services.append(&mut self.notice_services);
        self
    }

    /// Sorts regressions by cost, services by name and deploys by time.
    pub fn sort(&mut self) {
        self.regressions.sort_by(Regression::cmp_by_cost);
        self.notices.sort_by(Regression::cmp_by_cost);
        for checks in [&mut self.services, &mut self.notice_services] {
            checks.sort_by(|a, b| a.subject().cmp(&b.subject()));
        }
        self.deploys.sort_by(|a, b| (a.time_ms, a.program()).cmp(&(b.time_ms, b.program())));
    }
}

/// Returns whether a type has the time of waiting for locks. The block profile of a JVM has those of `java.util.concurrent`.
/// That of Go has another period, and is mostly idle goroutines.
pub fn is_lock_time(profile_type: &ProfileType) -> bool {
    MUTEX_TIME.includes(profile_type) || (profile_type.period_type == "block" && BLOCK_TIME.includes(profile_type))
}

fn is_id_of_lock_time(id: &str) -> bool {
    ProfileType::parse(id).is_ok_and(|profile_type| is_lock_time(&profile_type))
}

fn is_named_after(service: &str, workload: &str) -> bool {
    service.rsplit('/').next() == Some(workload)
}

fn program_name(service: &str, workload: Option<&str>, deployment: &Deployment) -> String {
    match workload {
        Some(name) if !is_named_after(service, name) => format!("{service} ({name}){}", deployment.suffix()),
        _ => format!("{service}{}", deployment.suffix()),
    }
}

/// The function of a finding about a version that costs more everywhere.
pub const ALL_FUNCTIONS: &str = "(all functions)";
/// The library of a regression in the work of a profiler.
pub const PROFILING: &str = "profiling";

/// Qualifies an empty list of regressions.
pub const LIMITS_OF_SEARCH: &str = "The search can miss a small change, or one in a single instance. It also misses one \
    that a saving beside it offsets, and one that looks like load: most functions grew alike, or a function kept its cost \
    while each instance got less load. A comparison shows those.";
/// The unit of a cost in CPU time.
pub const CORES: &str = "cores";
/// The unit of a cost in memory.
pub const BYTES: &str = "bytes";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Regression {
    /// A hash of `service`, `workload`, `container`, `deployment`, `profileType`, `function` and `version`.
    /// A further step of a function adds its start.
    pub id: String,
    /// A hash of `service`, `workload`, `container` and `version`. It is the same for all causes of one version in all
    /// deployments, and for the changes of a service without a deploy.
    #[serde(default)]
    pub group: String,
    pub kind: RegressionKind,
    /// The finding is in the list `notices`, and alerts or fails a gate only on request. It is about another measure
    /// than CPU time, the live heap and locks, or it is too small, young, short, gradual or uncertain for a regression.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_notice: bool,
    /// The reason why a cause that was found is [not worth an alert](findings.md#which-findings-alert), as a clause that follows
    /// "because".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice_reason: Option<String>,
    pub service: String,
    /// The container, if the service has several. Each is examined alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    /// The label `workload`, without endings such as `-canary`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    #[serde(default, skip_serializing_if = "Deployment::is_unknown")]
    pub deployment: Deployment,
    /// The groups of `limits.deployment_labels` and the labels of `limits.alert_labels` that have one value in its profiles.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub alert_labels: BTreeMap<String, String>,
    pub profile_type: String,
    pub function: String,
    /// The nearest own code that calls the function, unless that is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    /// The end of the path that tells `function` from its [namesakes](frames.md#functions-of-one-name).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The same for `caller`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller_file: Option<String>,
    /// The library that has the change, if no own code has it. It is `profiling` for the work of a profiler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub library: Option<String>,
    /// Only the names and sizes of packages make the named code [own code](frames.md#own-code). `remedy` says so too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_own_code_inferred: bool,
    /// The work of the runtime, if only that takes more time. The shares and the cost are then those of this work.
    /// `function` is the function that allocates more if the allocation profiles explain the work, and else the one
    /// that does it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "variants::<RuntimeWork>")]
    pub runtime_work: Option<RuntimeWork>,
    /// The part that `function` adds to the allocated bytes, if that explains `runtimeWork`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allocations: Option<f64>,
    /// Work of the runtime, such as garbage collection, that grew together with the function. `cost` does not include
    /// it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub effects: Vec<RuntimeEffect>,
    /// The version that brought the regression. It is absent if no new version did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// The version before it, if a deploy brought the regression.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_version: Option<String>,
    /// The regression came with the replacement of all instances, without a new version. Its `kind` is `deploy`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restart: bool,
    /// The libraries, runtimes, labels and revisions that [differ](findings.md#listed-changes) between its sides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<ObservedChange>,
    /// `changes` in words, such as `go-yaml 1.9.2 → 1.9.5, revision v1 → v2`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<String>,
    /// The label that names the versions of the service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_label: Option<String>,
    pub since_ms: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_ms: Option<i64>,
    pub state: RegressionState,
    /// Present if a user has accepted the finding, also if it has ended since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub acceptance: Option<FindingAcceptance>,
    /// The id of the finding that leads its [incident](findings.md#incidents), if this is a further cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part_of: Option<String>,
    /// The search for a gate has missed the finding, but the continuous evaluation has it open.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_stored: bool,
    /// The share in the baseline. It includes the work that the function has replaced. If a larger cause would hide its rise,
    /// both shares are those of the service without that cause.
    pub before: ShareEstimate,
    pub after: ShareEstimate,
    /// The increase of this cause alone, in all affected instances together.
    pub cost: f64,
    /// `cores`, `bytes`, or a unit such as `bytes/s`.
    pub cost_unit: String,
    /// The growth of memory in one instance, in `costUnit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growth_per_hour: Option<f64>,
    /// The waiting in `costUnit`, for a finding about waiting, whose shares say little.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiting: Option<Waiting>,
    /// The function of a library that the own code calls, if it has most of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<String>,
    /// The span name to which the change is confined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    pub instances: InstanceCount,
    /// The instances, if the change is confined to a few, or if only a few run its version.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_names: Vec<String>,
    /// The value of another label, such as a tenant, to which the change is confined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<ConfiningLabel>,
    /// The line of own code that has most of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<SourcePosition>,
    /// The change took days, so `sinceMs` is only the end of its baseline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_gradual: bool,
    /// `topic`, `size`, `headline` and `cause` are missing if a version up to 0.5 has made the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<Topic>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<Size>,
    /// The measured change of an affected instance, and its parts. It is missing for leaks and waiting,
    /// and if a version up to 0.6 has made the finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured: Option<MeasuredChange>,
    /// Present if [counts of requests](findings.md#counts-of-requests) cover `baseline` and `comparison`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<TrafficChange>,
    /// `requests` in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traffic: Vec<TrafficLine>,
    /// The own function has grown with all its callees alike, as it does with more calls.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_grown_as_whole: bool,
    /// The parts of the measured change in words, those of a request if `size` is. An example is `+61 % in main.save, +9 % for the runtime, +6 % load or unexplained`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parts: Option<String>,
    /// The service and the size, such as `catalog needs 76 % more CPU since 1.1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headline: Option<String>,
    /// The own code and its work, such as `main.save spends the extra time in xml.Encode`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// One sentence for people, with the headline, the cause, the cost and the time.
    pub summary: String,
    /// The remedy of a rule of advice, if its work has most of the change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remedy: Option<String>,
    /// `baseline` and `comparison` are the two sides for `/api/v1/compare`.
    pub baseline: QueryWindow,
    pub comparison: QueryWindow,
    /// The page in the UI: a path, or a URL that starts with `api.external-url`.
    pub link: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Topic {
    Slower,
    Leak,
    Lock,
    Waiting,
    Allocations,
}

/// The one size of a finding, which every page, command and alert repeats.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FindingSize")]
pub struct Size {
    /// Such as `76 % more CPU`, `13 % more CPU per request`, `grows by 320 MiB an hour` or `waits 6 times as long`.
    pub text: String,
    /// The increase that this cause alone brings at equal load, as a part of the baseline: of the cost of an affected
    /// instance, or of the waiting of the function. Missing for a leak, and if the baseline is near zero.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<f64>,
}

/// Each figure is a part of the former cost of an instance. The four parts add up to `change`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredChange {
    /// The change of the rate of an instance, or of the amount of a short run.
    pub change: f64,
    /// The growth of the function beyond the load.
    pub function: f64,
    /// The growth of the runtime's work beyond the load, such as garbage collection and scheduling.
    pub runtime: f64,
    /// The same for the other causes that began with it.
    pub other_functions: f64,
    /// The load, and changes that no cause explains. Profiles cannot tell these apart.
    pub rest: f64,
    /// The change of the whole cost at equal load, with the savings in other functions. It comes from counts of requests if the
    /// traffic is equal, and otherwise from the unchanged stacks. Missing if only some instances of a version have the cause.
    /// A finding about `(all functions)` has it only if its growth is spread over many functions, while others have kept their cost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_equal_load: Option<f64>,
    /// The parts of `baseline` and `comparison` whose totals give `change`. They are next to the change, where the traffic differs
    /// least. Missing if the whole sides give it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ranges: Option<[MeasuredRange; 2]>,
    /// Another number of instances has the same load, so the figures are those of all instances together.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_all_instances: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct MeasuredRange {
    pub from_ms: i64,
    pub until_ms: i64,
    /// The mean number of instances.
    pub instances: f64,
}

impl MeasuredChange {
    /// Returns the parts that the same shares give with another change between the whole sides.
    pub fn with_change(self, change: f64) -> Self {
        let factor = (1.0 + change) / (1.0 + self.change);
        let [function, runtime, others] = [self.function, self.runtime, self.other_functions].map(|part| factor * part);
        MeasuredChange { at_equal_load: self.at_equal_load, ..MeasuredChange::new(change, function, runtime, others) }
    }

    pub fn new(change: f64, function: f64, runtime: f64, other_functions: f64) -> Self {
        MeasuredChange {
            change,
            function,
            runtime,
            other_functions,
            rest: change - function - runtime - other_functions,
            at_equal_load: None,
            ranges: None,
            is_of_all_instances: false,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfiningLabel {
    pub name: String,
    pub value: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SourcePosition {
    /// The path in the profiles.
    pub file: String,
    pub line: i64,
}

/// Writes the name of the file without its folders, and the line.
impl fmt::Display for SourcePosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.rsplit(['/', '\\']).next().unwrap_or_default(), self.line)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnexaminedType {
    pub service: String,
    pub profile_type: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RuntimeEffect {
    #[schemars(schema_with = "variants::<RuntimeWork>")]
    pub work: RuntimeWork,
    pub cost: f64,
}

/// The mean number of threads that wait in a function, in all affected instances together.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Waiting {
    pub before: f64,
    pub after: f64,
}

impl Regression {
    /// Such a finding alerts, or fails a gate, only on request.
    pub fn is_about_lock(&self) -> bool {
        is_id_of_lock_time(&self.profile_type)
    }

    /// Returns whether it is about many functions that have grown against the others.
    fn is_spread(&self) -> bool {
        self.function == ALL_FUNCTIONS && self.measured.is_some_and(|measured| measured.at_equal_load.is_some())
    }

    /// Returns the own code that has the change, if there is some.
    pub fn place(&self) -> &str {
        self.caller.as_ref().unwrap_or(&self.function)
    }

    pub fn function_label(&self) -> String {
        label_of(&self.function, self.file.as_deref())
    }

    pub fn caller_label(&self) -> Option<String> {
        self.caller.as_ref().map(|caller| label_of(caller, self.caller_file.as_deref()))
    }

    /// Returns the workload, unless the service is named after it.
    pub fn distinct_workload(&self) -> Option<&String> {
        self.workload.as_ref().filter(|name| !is_named_after(&self.service, name))
    }

    /// Returns the service with its distinct workload and deployment, such as `server (cart) in staging`.
    pub fn program_name(&self) -> String {
        program_name(&self.service, self.workload.as_deref(), &self.deployment)
    }

    /// Orders the more expensive one first. Costs in cores come before other units.
    pub fn cmp_by_cost(&self, other: &Regression) -> Ordering {
        let [own, others] = [self, other].map(|one| (one.cost_unit != CORES, one.cost_unit != BYTES, &one.cost_unit));
        own.cmp(&others).then(other.cost.total_cmp(&self.cost)).then_with(|| self.id.cmp(&other.id))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RegressionKind {
    /// A version needs more than the one before it, or the instances after a restart more than those before.
    Deploy,
    /// A function needs more since some time, without a deploy.
    #[default]
    Change,
    /// The live heap keeps growing.
    Growth,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RegressionState {
    #[default]
    Open,
    Resolved,
    /// A user has accepted the regression as the new normal.
    Accepted,
}

/// The part of a service's total that a function has with its callees, from 0 to 1.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ShareEstimate {
    pub share: f64,
    /// Half the width of the 95 % confidence interval.
    pub error: f64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InstanceCount {
    pub affected: u32,
    pub total: u32,
}

/// A side of a comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct QueryWindow {
    /// A profile type and a selector.
    pub query: String,
    pub from_ms: i64,
    pub until_ms: i64,
}

/// The outcome of the search in one profile type of a service.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServiceCheck {
    pub service: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    #[serde(default, skip_serializing_if = "Deployment::is_unknown")]
    pub deployment: Deployment,
    pub profile_type: String,
    pub status: CheckStatus,
    /// The reason for the status. With `examined`, it is a limit of the search, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The data that is lacking, if the status is `insufficient` for that reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sufficiency: Option<Sufficiency>,
    /// The time for which the latest deploy or restart has run, if it still does and is no rollback.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deploy_age_ms: Option<i64>,
    /// The changes that [counts of requests](findings.md#counts-of-requests) show to be traffic, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic: Option<String>,
    /// The cost of one of several deployments in the last minutes of the range, in the unit of the cost of a finding.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<f64>,
}

impl ServiceCheck {
    pub(crate) fn subject(&self) -> (&str, Option<&str>, Option<&str>, &Deployment, &str) {
        (&self.service, self.container.as_deref(), self.workload.as_deref(), &self.deployment, &self.profile_type)
    }

    /// See [`Regression::program_name`].
    pub fn program_name(&self) -> String {
        program_name(&self.service, self.workload.as_deref(), &self.deployment)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CheckStatus {
    Examined,
    /// There is too little data for a statement, a change is too young, or requests cost more at another traffic.
    Insufficient,
    /// Some data could not be read, or some profiles were refused.
    Partial,
    /// The time ran out, or a query failed.
    Skipped,
}

/// Whether the absence of regressions means something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Sufficiency {
    Enough,
    NoData,
    /// There is no baseline yet.
    TooShort,
    TooFewSamples,
    /// The instances of the latest deploy or restart have not run long enough.
    YoungDeploy,
    /// They have run long enough, but have too few samples.
    IdleDeploy,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DeployReport {
    /// The deploys and rollbacks, by time.
    pub deploys: Vec<DeployMark>,
    /// Deploys may be missing, because data could not be read or the time ran out.
    pub partial: bool,
}

/// The start of a version, or its return after a rollback.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeployMark {
    pub service: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub container: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workload: Option<String>,
    #[serde(default, skip_serializing_if = "Deployment::is_unknown")]
    pub deployment: Deployment,
    pub version: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_version: Option<String>,
    pub version_label: String,
    /// The tag or version of the image, if `version` is its digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_tag: Option<String>,
    pub time_ms: i64,
    /// The end of the version's data that follows, within the range.
    pub last_ms: i64,
}

impl DeployMark {
    /// Returns the fields that all deploys of one program share.
    pub fn program(&self) -> (&str, Option<&str>, Option<&str>, &BTreeMap<String, String>) {
        (&self.service, self.workload.as_deref(), self.container.as_deref(), &self.deployment.labels)
    }
}
