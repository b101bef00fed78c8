//! Tests that Kubernetes accepts the rendered chart for each values file in `ci`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use flamestore_tests::tools;
use regex::Regex;

use super::{check, checkout, files, has};

const LIMIT: Duration = Duration::from_secs(600);
const CHART: &str = "helm/flamestore";
/// The oldest and the newest supported Kubernetes version.
const KUBERNETES: [&str; 2] = ["1.25", "1.37"];

fn helm(args: &[&str]) -> Command {
    let mut command = Command::new("helm");
    command.args(args).current_dir(checkout(CHART));
    command
}

/// Returns the values files, with the paths of the expected results.
fn cases() -> Vec<(PathBuf, PathBuf)> {
    let rendered = |values: &Path| {
        let name = values.file_name().unwrap().to_str().unwrap().replace("-values", "");
        values.with_file_name("rendered").join(name)
    };
    files(&format!("{CHART}/ci")).into_iter().map(|values| (values.clone(), rendered(&values))).collect()
}

fn text_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| !line.trim().is_empty())
}

#[test]
#[ignore = "needs Helm"]
fn the_rendered_chart_has_not_changed() {
    if !has("helm") {
        return;
    }
    // Tokens are random. They become the word "random" in Base64.
    let tokens = Regex::new(r"(?m)^(  (?:admin|cluster|grafana|monitor|writer|\S+-secret\.yaml)): \S{64,}$").unwrap();
    for (values, rendered) in cases() {
        let values = values.to_str().unwrap();
        run(&mut helm(&["lint", "--strict", ".", "--values", values]), LIMIT);
        let now =
            run(&mut helm(&["template", "profiles", ".", "--namespace", "observability", "--values", values]), LIMIT);
        let now = tokens.replace_all(&now, "$1: cmFuZG9t").into_owned();
        if std::env::var_os("UPDATE_RENDERED").is_some() {
            fs::write(&rendered, &now).unwrap();
        }
        let then = fs::read_to_string(&rendered).unwrap_or_default();
        // Versions of Helm differ in blank lines.
        let is_same = text_lines(&now).eq(text_lines(&then));
        assert!(is_same, "{} differs: run this test with UPDATE_RENDERED=1 and review it", rendered.display());
    }
}

#[test]
#[ignore = "long: validates the chart for each version; needs Python"]
fn all_supported_kubernetes_versions_accept_the_chart() {
    if !tools::python_has("kubernetes_validate") {
        return;
    }
    for (_, rendered) in cases() {
        let mut validate = Command::new(tools::python());
        validate.arg(checkout("tests/deploy/validate.py")).arg(&rendered).args(KUBERNETES);
        let said = run(&mut validate, LIMIT);
        let objects: usize = said.trim().parse().unwrap_or_else(|_| panic!("{said}"));
        assert!(objects > 5, "{} has {objects} objects", rendered.display());
    }
}

/// Decodes custom resources with the types of their controllers, because the Kubernetes schemas do not include them.
#[test]
#[ignore = "long: builds the types of the controllers; needs Go"]
fn controllers_accept_the_custom_resources() {
    let rendered = cases().into_iter().map(|(_, rendered)| rendered);
    if let Some(found) = check("manifests", rendered) {
        assert_eq!(found.trim(), "8", "routes, monitors and rules");
    }
}

#[test]
#[ignore = "needs Helm"]
fn unsafe_and_unknown_values_are_rejected() {
    if !has("helm") {
        return;
    }
    for (set, words) in [
        ("pyroscope.replicaCount=2", "need a bucket that all of them reach"),
        ("pyroscope.autoscaling.enabled=true", "need a bucket that all of them reach"),
        ("architecture.microservices.enabled=true", "need a bucket that all of them reach"),
        ("minio.enabled=true", "this chart brings no object store"),
        ("pyroscope.image.repository=grafana/pyroscope", "is the image of Grafana Pyroscope"),
        ("pyroscope.persistence.existingClaim=a,architecture.microservices.enabled=true", "belongs to one pod"),
        ("auth.open=true,auth.existingSecret=a", "auth.existingSecret has no effect without auth.enabled"),
        ("tls.issuerRef.name=a", "tls.issuerRef has no effect without tls.enabled"),
        ("auth.enabled=true,auth.tenants={a}", "requires pyroscope.structuredConfig.multitenancy_enabled"),
        ("auth.enabled=true,pyroscope.structuredConfig.auth.file=a", "move the entries of auth.file"),
        ("auth.enabled=true,auth.credentials[0].name=a,auth.credentials[1].name=a", "has the name a twice"),
        ("ebpf.tenant=a", "ebpf.tenant is a: set pyroscope.structuredConfig.multitenancy_enabled"),
        ("auth.enable=true", "additional properties 'enable' not allowed"),
        ("pyroscope.replicas=2", "additional properties 'replicas' not allowed"),
        ("pyroscope.components.ingestor.replicaCount=2", "additional properties 'ingestor' not allowed"),
    ] {
        let refused = helm(&["template", "profiles", ".", "--set", set]).output().expect("helm runs");
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && said.contains(words), "{set}: {said}");
    }
}

#[test]
#[ignore = "needs Helm"]
fn values_without_effect_are_listed_after_the_installation() {
    if !has("helm") {
        return;
    }
    let values = ["--values", "ci/moved-values.yaml"];
    let said = run(helm(&["install", "profiles", ".", "--dry-run=client"]).args(values), LIMIT);
    let (_, list) = said.split_once("have no effect here:\n").unwrap_or_else(|| panic!("{said}"));
    let unused: Vec<&str> = list.lines().map(str::trim).take_while(|line| !line.is_empty()).collect();
    let expected = [
        "alloy.enabled",
        "architecture.microservices.clusterLabelSuffix",
        "architecture.storage",
        "pyroscope.metastore",
        "pyroscope.persistence.metastore",
        "pyroscope.persistence.shared",
        "pyroscope.rbac",
    ];
    assert_eq!(unused, expected);
}

#[test]
#[ignore = "needs Helm"]
fn the_notes_name_namespaces_that_have_a_tenant_and_are_not_scraped() {
    if !has("helm") {
        return;
    }
    let tenants = "discovery.enabled=true,discovery.tenants.a=x,discovery.tenants.b=y";
    let install = ["install", "profiles", ".", "--dry-run=client", "--set", tenants];
    let multitenancy = ["--set", "pyroscope.structuredConfig.multitenancy_enabled=true"];
    let notes = |more: &[&str]| run(helm(&install).args(multitenancy).args(more), LIMIT);
    assert!(notes(&["--set", "discovery.namespaces={a}"]).contains("discovery.namespaces lacks them: b."));
    assert!(!notes(&[]).contains("lacks them"));
}

#[test]
#[ignore = "needs Helm"]
fn the_target_for_requests_joins_the_other_targets() {
    if !has("helm") {
        return;
    }
    let own = "pyroscope.structuredConfig.pyroscope.scrape_profiles[0].profile_id=own";
    let template = ["template", "profiles", ".", "--show-only=templates/config.yaml", "--set", own];
    let config = run(helm(&template).args(["--set", "requests.from=http://prometheus:9090"]), LIMIT);
    for line in ["- profile_id: own", "requests_from: http://prometheus:9090", "traces_span_metrics_calls_total"] {
        assert!(config.contains(line), "{config}");
    }
}

#[test]
#[ignore = "long: takes a minute; needs Helm, kube-apiserver, etcd and Python"]
fn installations_and_upgrades_keep_replicas_volumes_and_rights() {
    if ["helm", "kube-apiserver", "etcd"].into_iter().all(has) && tools::python_has("yaml") {
        run(Command::new(tools::python()).arg(checkout("deploy/check/releases.py")), LIMIT);
    }
}
