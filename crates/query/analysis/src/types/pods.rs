//! Finds the pods that only one of two profilers has seen, as during a slow change from one to the other.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::{Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, ProfileType, Select, value_of};

use crate::session::Session;

/// Other labels of processes, such as `instance`, can have different values for the profilers of one process.
const POD_LABELS: [&str; 3] = ["pod", "k8s.pod.name", "k8s_pod_name"];

/// The types and pods of each service.
#[derive(Default)]
pub(super) struct Pods(BTreeMap<String, Vec<LabelSet>>);

/// The pods of a profiler in which no better one has run.
pub(super) struct OwnPods {
    pub(super) matcher: Matcher,
    /// The profiler has no other pods.
    pub(super) are_all: bool,
}

impl Session {
    pub(super) async fn pods(&self, select: Select) -> Result<Pods, Fault> {
        let mut pods = Pods::default();
        // Summaries have no pods.
        if select.range.from_nanos / 1_000_000 < self.limits.profiles_from_ms() {
            return Ok(pods);
        }
        let names = [SERVICE_NAME, PROFILE_TYPE].into_iter().chain(POD_LABELS).map(str::to_owned).collect();
        for set in self.labels(LabelQuery { select, wanted: LabelsWanted::Of(names) }).await? {
            pods.0.entry(value_of(&set, SERVICE_NAME).unwrap_or_default().to_owned()).or_default().push(set);
        }
        Ok(pods)
    }
}

impl Pods {
    /// Returns `None` if there are none, or if the labels cannot tell.
    pub(super) fn only_of(&self, service: &str, profiler: &[ProfileType], better: &[ProfileType]) -> Option<OwnPods> {
        let (label, own) = self.of(service, profiler)?;
        let (_, taken) = self.of(service, better)?;
        if own.is_subset(&taken) {
            return None;
        }
        let matcher = Matcher::any_of(label, own.difference(&taken).copied()).ok()?;
        Some(OwnPods { matcher, are_all: own.is_disjoint(&taken) })
    }

    /// Returns a label that all series of these types have, and its values.
    fn of(&self, service: &str, types: &[ProfileType]) -> Option<(&'static str, BTreeSet<&str>)> {
        let ids = Vec::from_iter(types.iter().map(ToString::to_string));
        let series =
            self.0.get(service)?.iter().filter(|set| ids.iter().any(|id| value_of(set, PROFILE_TYPE) == Some(id)));
        POD_LABELS.into_iter().find_map(|label| {
            let pods: BTreeSet<&str> = series.clone().map(|set| value_of(set, label)).collect::<Option<_>>()?;
            (!pods.is_empty()).then_some((label, pods))
        })
    }
}
