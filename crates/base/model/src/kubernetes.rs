//! The labels with which agents describe a pod. Each has its OpenTelemetry name, and the same with underscores.

use crate::LabelsBuilder;

pub const POD_LABELS: [&str; 3] = ["pod", "k8s.pod.name", "k8s_pod_name"];
pub const NAMESPACE_LABELS: [&str; 3] = ["namespace", "k8s.namespace.name", "k8s_namespace_name"];
/// The labels that tell the containers of a pod apart, the best first.
pub const CONTAINER_LABELS: [&str; 5] =
    ["k8s.container.name", "k8s_container_name", "container", "container.image.name", "container_image_name"];
/// Discovery and the chart's eBPF profiler add these three.
pub const WORKLOAD_LABEL: &str = "workload";
pub const TAG_LABEL: &str = "image_tag";
pub const DIGEST_LABEL: &str = "image_digest";
const DIGEST_CHARS: usize = 12;
/// An owner is before the objects that it creates.
const WORKLOADS: [&str; 6] = ["deployment", "statefulset", "daemonset", "cronjob", "job", "replicaset"];

/// Returns `NAMESPACE/WORKLOAD`.
pub fn workload(labels: &LabelsBuilder) -> Option<String> {
    let name = |kind: &str| labels.get(&format!("k8s.{kind}.name")).or_else(|| labels.get(&format!("k8s_{kind}_name")));
    Some(format!("{}/{}", name("namespace")?, WORKLOADS.into_iter().find_map(name)?))
}

/// Returns the value of [`DIGEST_LABEL`] for a reference such as `cart@sha256:…`.
pub fn short_digest(image: &str) -> Option<&str> {
    image.split_once("sha256:")?.1.get(..DIGEST_CHARS)
}

/// Replaces the characters that Prometheus does not allow in the name of a label by underscores, as its discovery does.
pub fn with_underscores(name: &str) -> String {
    let replaced = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    if replaced.starts_with(|c: char| c.is_ascii_digit()) { format!("_{replaced}") } else { replaced }
}
