//! Turns a pod into targets, by the annotations, names and labels of Pyroscope's chart.
//!
//! The author of a pod is not trusted. An annotation chooses a port and a path, and never the host.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::sections::DiscoverySection;
use flamestore_model::kubernetes::{DIGEST_LABEL, TAG_LABEL, WORKLOAD_LABEL, short_digest, with_underscores};
use flamestore_model::labels::names;
use flamestore_model::time_text;
use flamestore_record::{ProfileEndpoint, ScrapeTarget};
use http::uri::PathAndQuery;

use super::pod::{ContainerSpec, Pod};

const PREFIX: &str = "profiles.grafana.com/";
/// Maximum length of a path or of the value of a label.
const MAX_TEXT_BYTES: usize = 512;
/// Further labels of a pod are ignored. The limit of the tenant applies later, and is usually lower.
const MAX_POD_LABELS: usize = 100;
/// These annotations become labels.
const SOURCE_LABELS: [&str; 3] = ["service_repository", "service_git_ref", "service_root_path"];
/// The containers that service meshes inject.
const MESH_PROXIES: [&str; 6] =
    ["linkerd-proxy", "istio-proxy", "kuma-sidecar", "consul-dataplane", "envoy-sidecar", "envoy"];

struct ProfileType {
    /// Its word in annotations.
    word: &'static str,
    profile_name: &'static str,
    /// The agent of Pyroscope's chart has a job for each type.
    job: &'static str,
    path: &'static str,
    is_measured: bool,
}

macro_rules! profile_type {
    ($word:literal, $profile_name:literal, $path:literal, $is_measured:literal) => {
        ProfileType {
            word: $word,
            profile_name: $profile_name,
            job: concat!("pyroscope.scrape.pyroscope_scrape_", $word),
            path: $path,
            is_measured: $is_measured,
        }
    };
}

const PROFILE_TYPES: [ProfileType; 6] = [
    profile_type!("cpu", "process_cpu", "/debug/pprof/profile", true),
    profile_type!("memory", "memory", "/debug/pprof/allocs", false),
    profile_type!("goroutine", "goroutine", "/debug/pprof/goroutine", false),
    profile_type!("block", "block", "/debug/pprof/block", false),
    profile_type!("mutex", "mutex", "/debug/pprof/mutex", false),
    profile_type!("fgprof", "fgprof", "/debug/fgprof", true),
];

/// One port of a pod.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PodTarget {
    pub(crate) namespace: String,
    pub(crate) pod: String,
    pub(crate) service: String,
    /// Without a port if the annotations name none that exists.
    pub(crate) address: String,
    pub(crate) scrape: Arc<ScrapeTarget>,
    /// The reasons why annotations give no endpoint.
    pub(crate) mistakes: Vec<String>,
    pub(crate) container_id: String,
    pub(crate) started_nanos: Option<i64>,
}

impl PodTarget {
    pub(super) fn bytes(&self) -> usize {
        let labels = self.scrape.labels.iter().map(|label| size_of_val(label) + label.0.len() + label.1.len());
        let endpoints = self.scrape.endpoints.iter().map(|endpoint| size_of_val(endpoint) + endpoint.url.len());
        size_of::<Self>() + labels.chain(endpoints).chain(self.mistakes.iter().map(String::len)).sum::<usize>()
    }
}

/// The endpoints of one port, or the mistakes of the types without a port.
struct Group<'a> {
    container: &'a ContainerSpec,
    endpoints: Vec<ProfileEndpoint>,
    mistakes: Vec<String>,
}

pub(super) fn targets(pod: &Pod, config: &DiscoverySection) -> Vec<PodTarget> {
    let Ok(ip) = pod.status.pod_ip.parse::<IpAddr>() else { return Vec::new() };
    let Some(main) = main_container(pod).filter(|_| !pod.has_ended()) else { return Vec::new() };
    let mut by_port: BTreeMap<Option<u16>, Group<'_>> = BTreeMap::new();
    for profile_type in PROFILE_TYPES.iter().filter(|it| config.profile_types.iter().any(|word| word == it.word)) {
        let annotation = |key: &str| pod.annotation(&format!("{PREFIX}{}.{key}", profile_type.word));
        let is_skipped = profile_type.word == "cpu" && config.skip_cpu_in.contains(&pod.metadata.namespace);
        if is_skipped || annotation("scrape") != Some("true") {
            continue;
        }
        let main = container_named(pod, annotation("container")).unwrap_or(main);
        let found = port(pod, main, annotation("port_name"), annotation("port")).and_then(|(container, port)| {
            let path = annotation("path").unwrap_or(profile_type.path);
            Ok((container, port, url(annotation("scheme"), SocketAddr::new(ip, port), path)?))
        });
        let (container, port) = found.as_ref().map_or((main, None), |(container, port, _)| (*container, Some(*port)));
        let group = by_port.entry(port).or_insert(Group { container, endpoints: Vec::new(), mistakes: Vec::new() });
        match found {
            Ok((.., url)) => group.endpoints.push(endpoint(profile_type, url, config.interval)),
            Err(why) => group.mistakes.push(format!("{PREFIX}{}.{why}", profile_type.word)),
        }
    }
    let target = |(port, Group { container, endpoints, mistakes }): (Option<u16>, Group<'_>)| {
        let address = port.map_or_else(|| ip.to_string(), |port| SocketAddr::new(ip, port).to_string());
        let service = service_name(pod, container);
        let labels = labels(pod, container, &service, &address, &config.labels);
        let status = pod.status_of(&container.name);
        PodTarget {
            namespace: pod.metadata.namespace.clone(),
            pod: pod.metadata.name.clone(),
            service,
            address,
            scrape: Arc::new(ScrapeTarget { labels, endpoints, interval: config.interval, requests: None }),
            mistakes,
            container_id: status.map(|status| status.container_id.clone()).unwrap_or_default(),
            started_nanos: status.and_then(|status| time_text::parse(status.state.running.started_at.as_ref()?, 0)),
        }
    };
    by_port.into_iter().map(target).collect()
}

/// A mesh can put its proxy first, and does not always name the application for kubectl.
fn main_container(pod: &Pod) -> Option<&ContainerSpec> {
    container_named(pod, pod.annotation("kubectl.kubernetes.io/default-container"))
        .or_else(|| pod.spec.containers.iter().find(|container| !MESH_PROXIES.contains(&container.name.as_str())))
        .or(pod.spec.containers.first())
}

fn container_named<'a>(pod: &'a Pod, name: Option<&str>) -> Option<&'a ContainerSpec> {
    pod.spec.containers.iter().find(|container| Some(container.name.as_str()) == name)
}

/// The name selects the container, and the number overrides that of its port. An error starts with the key of the annotation.
fn port<'a>(
    pod: &'a Pod,
    main: &'a ContainerSpec,
    name: Option<&str>,
    number: Option<&str>,
) -> Result<(&'a ContainerSpec, u16), String> {
    let parse = |text: &str| text.parse().ok().filter(|port| *port > 0).ok_or("port is not a number from 1 to 65535");
    let number: Option<u16> = number.map(parse).transpose()?;
    let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
    let mut declared = containers.flat_map(|container| container.ports.iter().map(move |port| (container, port)));
    let found = declared.find(|(_, port)| match (name, number) {
        (Some(name), _) => port.name == name,
        (None, Some(number)) => port.container_port == number,
        (None, None) => port.name == "http2" || port.name.ends_with("-metrics") || port.name.ends_with("-profiles"),
    });
    match (found, name, number) {
        (Some((container, port)), ..) => Ok((container, number.unwrap_or(port.container_port))),
        (None, Some(_), _) => Err("port_name: no container has a port of this name".into()),
        (None, None, Some(number)) => Ok((main, number)),
        (None, None, None) => Err("port or port_name is missing".into()),
    }
}

/// An error starts with the key of the annotation.
fn url(scheme: Option<&str>, address: SocketAddr, path: &str) -> Result<String, String> {
    let scheme = scheme.unwrap_or("http");
    if !["http", "https"].contains(&scheme) {
        return Err("scheme is neither http nor https".into());
    }
    let path = format!("/{}", path.trim_start_matches('/'));
    if path.len() > MAX_TEXT_BYTES || path.contains(['@', '#']) || path.parse::<PathAndQuery>().is_err() {
        return Err(format!("path is not a path of at most {MAX_TEXT_BYTES} bytes, without spaces, @ or #"));
    }
    Ok(format!("{scheme}://{address}{path}"))
}

fn endpoint(profile_type: &ProfileType, url: String, interval: Duration) -> ProfileEndpoint {
    ProfileEndpoint {
        url,
        labels: vec![(names::PROFILE_NAME, profile_type.profile_name), ("job", profile_type.job)],
        measures: profile_type.is_measured.then(|| Duration::from_secs((interval.as_secs() - 1).max(1))),
        is_optional: false,
        needs_call: None,
    }
}

fn service_name(pod: &Pod, container: &ContainerSpec) -> String {
    let is_name =
        |(name, value): &(&String, &String)| with_underscores(name) == names::SERVICE_NAME && !value.is_empty();
    let given = [
        pod.annotation("profiles.grafana.com/service_name"),
        pod.annotation("resource.opentelemetry.io/service.name"),
        pod.metadata.labels.iter().find(is_name).map(|(_, value)| value.as_str()),
        pod.annotation("pyroscope.io/service_name"),
    ];
    let name = given.into_iter().flatten().find(|name| name.len() <= MAX_TEXT_BYTES);
    name.map_or_else(|| format!("{}/{}", pod.metadata.namespace, container.name), str::to_owned)
}

/// The labels of the pod cannot replace the configured ones, or those that discovery sets, except for the workload.
fn labels(
    pod: &Pod,
    container: &ContainerSpec,
    service: &str,
    address: &str,
    configured: &BTreeMap<String, String>,
) -> Vec<(String, String)> {
    let of_pod = pod.metadata.labels.iter().take(MAX_POD_LABELS);
    let mut labels: BTreeMap<String, &str> = of_pod.map(|(name, value)| (with_underscores(name), &**value)).collect();
    labels.remove("job");
    let source = SOURCE_LABELS.into_iter().filter_map(|name| Some((name, pod.annotation(&format!("{PREFIX}{name}"))?)));
    let image_id = pod.status_of(&container.name).map_or("", |status| &status.image_id);
    // Some runtimes report a digest for each architecture, so that of the specification is better.
    let digest = short_digest(&container.image).or_else(|| short_digest(image_id));
    if let Some(digest) = digest {
        labels.insert(DIGEST_LABEL.to_owned(), digest);
    }
    if let Some(workload) = pod.workload() {
        labels.entry(WORKLOAD_LABEL.to_owned()).or_insert(workload);
    }
    let own = [
        (names::SERVICE_NAME, service),
        ("namespace", &pod.metadata.namespace),
        ("pod", &pod.metadata.name),
        ("container", &container.name),
        ("instance", address),
        (TAG_LABEL, image_tag(&container.image).or(digest).unwrap_or("latest")),
    ];
    labels.extend(source.chain(own).map(|(name, value)| (name.to_owned(), value)));
    labels.extend(configured.iter().map(|(name, value)| (name.clone(), value.as_str())));
    let short = labels.into_iter().filter(|(_, value)| value.len() <= MAX_TEXT_BYTES);
    short.map(|(name, value)| (name, value.to_owned())).collect()
}

/// Returns `None` if the tag tells no version.
fn image_tag(image: &str) -> Option<&str> {
    let name = image.split('@').next().unwrap_or_default().rsplit('/').next().unwrap_or_default();
    name.split_once(':').map(|(_, tag)| tag).filter(|tag| *tag != "latest")
}

#[cfg(test)]
mod tests {
    use flamestore_limits::NamespaceSet;
    use serde_json::{Value, json};

    use super::*;

    fn targets_of(annotations: &[(&str, &str)], labels: Value) -> Vec<PodTarget> {
        targets_without_cpu_in("other", annotations, labels)
    }

    fn targets_without_cpu_in(skipped: &str, annotations: &[(&str, &str)], labels: Value) -> Vec<PodTarget> {
        let annotations = BTreeMap::from_iter(annotations.iter().map(|(key, value)| (format!("{PREFIX}{key}"), value)));
        let pod = json!({
            "metadata": {"name": "cart-1", "namespace": "shop", "annotations": annotations, "labels": labels},
            "spec": {"containers": [
                {"name": "linkerd-proxy", "image": "linkerd:2"},
                {"name": "cart", "image": "example.org:5000/cart:1.10", "ports": [{"name": "web", "containerPort": 80}]},
                {"name": "proxy", "image": "proxy", "ports": [{"name": "http-metrics", "containerPort": 9090}]},
            ]},
            "status": {"podIP": "fd00::7", "containerStatuses": [{
                "name": "proxy", "containerID": "c1", "imageID": "proxy@sha256:0123456789abcdef",
                "state": {"running": {"startedAt": "1970-01-01T00:00:09Z"}},
            }]},
        });
        let config = DiscoverySection {
            enabled: true,
            namespaces: Vec::new(),
            service_account_dir: Default::default(),
            tenant: None,
            tenants: Default::default(),
            labels: [("cluster".to_owned(), "eu-1".to_owned())].into(),
            interval: Duration::from_secs(15),
            profile_types: ["cpu", "memory", "goroutine"].map(String::from).into(),
            skip_cpu_in: NamespaceSet::parse(vec![skipped.to_owned()]).unwrap(),
            max_targets: 0,
        };
        targets(&serde_json::from_value(pod).unwrap(), &config)
    }

    fn labels_of(target: &PodTarget) -> String {
        Vec::from_iter(target.scrape.labels.iter().map(|(name, value)| format!("{name}={value}"))).join(" ")
    }

    #[test]
    fn a_namespace_of_the_ebpf_profiler_loses_only_its_cpu_profiles() {
        let annotations = [("cpu.scrape", "true"), ("memory.scrape", "true")];
        let endpoints = |skipped| targets_without_cpu_in(skipped, &annotations, json!({}))[0].scrape.endpoints.len();
        assert_eq!(["sh*", "bank"].map(endpoints), [1, 2]);
    }

    #[test]
    fn each_port_is_a_target_with_the_labels_of_its_container() {
        let annotations = [
            ("cpu.scrape", "true"),
            ("cpu.port_name", "web"),
            ("cpu.port", "6060"),
            ("goroutine.scrape", "true"),
            ("goroutine.port", "6060"),
            ("memory.scrape", "true"),
            ("mutex.scrape", "true"),
        ];
        let of_pod = json!({"app.kubernetes.io/name": "cart", "pod": "other", "job": "x", "cluster": "us-1"});
        let found = targets_of(&annotations, of_pod);
        let [cart, proxy] = &found[..] else { panic!("{found:?}") };
        assert_eq!(
            labels_of(cart),
            "app_kubernetes_io_name=cart cluster=eu-1 container=cart image_tag=1.10 instance=[fd00::7]:6060 namespace=shop \
             pod=cart-1 service_name=shop/cart"
        );
        let [cpu, goroutine] = &cart.scrape.endpoints[..] else { panic!("{cart:?}") };
        assert_eq!(cpu.url, "http://[fd00::7]:6060/debug/pprof/profile");
        assert_eq!(cpu.measures, Some(Duration::from_secs(14)));
        assert_eq!(
            goroutine.labels,
            [("__name__", "goroutine"), ("job", "pyroscope.scrape.pyroscope_scrape_goroutine")]
        );
        assert!(
            labels_of(proxy)
                .contains("container=proxy image_digest=0123456789ab image_tag=0123456789ab instance=[fd00::7]:9090")
        );
        assert_eq!(proxy.scrape.endpoints.len(), 1, "mutex is not among the configured types");
        assert_eq!(proxy.started_nanos, Some(9_000_000_000));
    }

    #[test]
    fn an_annotation_names_the_service_before_a_label() {
        let cpu = [("cpu.scrape", "true"), ("cpu.port", "80")];
        let label = json!({"service.name": "of-label"});
        assert_eq!(targets_of(&cpu, label.clone())[0].service, "of-label");
        assert_eq!(targets_of(&[cpu[0], cpu[1], ("service_name", "given")], label)[0].service, "given");
        assert_eq!(targets_of(&[("cpu.scrape", "false"), cpu[1]], json!({})), []);
    }

    #[test]
    fn an_undeclared_port_belongs_to_the_application_and_not_to_the_mesh() {
        let cpu = [("cpu.scrape", "true"), ("cpu.port", "6060"), ("cpu.container", "proxy")];
        assert_eq!(targets_of(&cpu[..2], json!({}))[0].service, "shop/cart");
        assert_eq!(targets_of(&cpu, json!({}))[0].service, "shop/proxy");
    }

    #[test]
    fn no_annotation_changes_the_host() {
        let with =
            |key, value| targets_of(&[("cpu.scrape", "true"), ("cpu.port", "80"), (key, value)], json!({})).remove(0);
        for path in ["//other/p", "other/p"] {
            assert_eq!(with("cpu.path", path).scrape.endpoints[0].url, "http://[fd00::7]:80/other/p");
        }
        for (key, value) in [
            ("cpu.path", "@other/"),
            ("cpu.path", "/a b\r\nHost: other"),
            ("cpu.port", "80@other"),
            ("cpu.port", "0"),
            ("cpu.port_name", "none"),
            ("cpu.scheme", "http://other/"),
        ] {
            let target = with(key, value);
            assert!(
                target.scrape.endpoints.is_empty() && target.mistakes[0].starts_with(&format!("{PREFIX}{key}")),
                "{target:?}"
            );
        }
    }
}
