//! Lists the pods that each of two profilers has seen. They differ during a slow change from one to the other.

use std::collections::BTreeMap;

use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::{Fault, LabelQuery, Labels, LabelsWanted, ProfileType, Select};
use flamestore_plan::{Places, Session, place_labels};

/// The types and places of each service.
#[derive(Default)]
pub(super) struct Pods(BTreeMap<String, Vec<Labels>>);

pub(super) async fn read_pods(session: &Session, select: Select) -> Result<Pods, Fault> {
    let mut pods = Pods::default();
    // Summaries have no pods.
    if select.range.from_nanos / 1_000_000 < session.limits.profiles_from_ms() {
        return Ok(pods);
    }
    let names = [SERVICE_NAME, PROFILE_TYPE].into_iter().chain(place_labels()).map(str::to_owned).collect();
    for set in session.labels(LabelQuery { select, wanted: LabelsWanted::Of(names) }).await? {
        let labels = Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)));
        pods.0.entry(labels.service().to_owned()).or_default().push(labels);
    }
    Ok(pods)
}

impl Pods {
    /// Returns `None` if the labels do not tell.
    pub(super) fn of(&self, service: &str, types: &[ProfileType]) -> Option<Places> {
        let ids = Vec::from_iter(types.iter().map(ToString::to_string));
        let has_type = |labels: &&Labels| ids.iter().any(|id| labels.get(PROFILE_TYPE) == Some(id));
        Places::of(&Vec::from_iter(self.0.get(service)?.iter().filter(has_type).map(|labels| (labels, None))))
    }
}
