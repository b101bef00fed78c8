//! The fields of a pod that discovery reads.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

/// A CronJob names a Job after the minutes since 1970.
const SCHEDULE_DIGITS: usize = 8;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Pod {
    pub(super) metadata: Metadata,
    pub(super) spec: Spec,
    pub(super) status: PodStatus,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Metadata {
    pub(super) uid: String,
    pub(super) name: String,
    pub(super) namespace: String,
    pub(super) resource_version: String,
    deletion_timestamp: Option<String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) annotations: BTreeMap<String, String>,
    owner_references: Vec<Owner>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Owner {
    kind: String,
    name: String,
    controller: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Spec {
    pub(super) containers: Vec<ContainerSpec>,
    /// Sidecars can be among these.
    pub(super) init_containers: Vec<ContainerSpec>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ContainerSpec {
    pub(super) name: String,
    pub(super) image: String,
    pub(super) ports: Vec<ContainerPort>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct ContainerPort {
    pub(super) name: String,
    pub(super) container_port: u16,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PodStatus {
    #[serde(rename = "podIP")]
    pub(super) pod_ip: String,
    container_statuses: Vec<ContainerStatus>,
    init_container_statuses: Vec<ContainerStatus>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ContainerStatus {
    name: String,
    #[serde(rename = "containerID")]
    pub(super) container_id: String,
    #[serde(rename = "imageID")]
    pub(super) image_id: String,
    pub(super) state: ContainerState,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct ContainerState {
    pub(super) running: RunningState,
    terminated: Option<IgnoredAny>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct RunningState {
    pub(super) started_at: Option<String>,
}

impl Pod {
    /// Returns `None` for an empty one, too.
    pub(super) fn annotation(&self, name: &str) -> Option<&str> {
        self.metadata.annotations.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the name of the object that outlasts a deploy. Names tell the owner of an owner, so the right to read pods suffices.
    pub(super) fn workload(&self) -> Option<&str> {
        let owner = self.metadata.owner_references.iter().find(|owner| owner.controller)?;
        let (start, end) = owner.name.rsplit_once('-').unwrap_or((owner.name.as_str(), ""));
        let is_generated = match owner.kind.as_str() {
            // Argo Rollouts gives the label a prefix.
            "ReplicaSet" => {
                self.metadata.labels.iter().any(|(name, value)| name.ends_with("pod-template-hash") && value == end)
            }
            "Job" => end.len() == SCHEDULE_DIGITS && end.bytes().all(|byte| byte.is_ascii_digit()),
            // A static pod belongs to its node.
            "Node" => return None,
            _ => false,
        };
        Some(if is_generated { start } else { owner.name.as_str() })
    }

    /// Its phase may still be `Running`, while another pod has its address.
    pub(super) fn has_ended(&self) -> bool {
        let containers = &self.status.container_statuses;
        self.metadata.deletion_timestamp.is_some()
            && !containers.is_empty()
            && containers.iter().all(|status| status.state.terminated.is_some())
    }

    pub(super) fn status_of(&self, container: &str) -> Option<&ContainerStatus> {
        let PodStatus { container_statuses, init_container_statuses, .. } = &self.status;
        container_statuses.iter().chain(init_container_statuses).find(|status| status.name == container)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_workload_outlasts_revisions_and_runs() {
        for (kind, name, label, workload) in [
            ("ReplicaSet", "my-cart-5d8f7c", "pod-template-hash", Some("my-cart")),
            ("ReplicaSet", "my-cart-5d8f7c", "rollouts-pod-template-hash", Some("my-cart")),
            ("ReplicaSet", "my-cart", "app", Some("my-cart")),
            ("StatefulSet", "cart-db", "app", Some("cart-db")),
            ("Job", "report-29979720", "app", Some("report")),
            ("Job", "migrate-db", "app", Some("migrate-db")),
            ("Node", "node-1", "app", None),
        ] {
            let owners = json!([{"kind": "Other", "name": "x"}, {"kind": kind, "name": name, "controller": true}]);
            let pod = json!({"metadata": {"ownerReferences": owners, "labels": {label: "5d8f7c"}}});
            assert_eq!(serde_json::from_value::<Pod>(pod).unwrap().workload(), workload, "{name}");
        }
    }
}
