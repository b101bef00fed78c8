//! Tests the warnings that Helm prints after an installation.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::mock_api::MockApi;
use super::values::Rendered;
use super::{checkout, has};

const NO_CLUSTER: [&str; 2] = ["--dry-run=client", "--kubeconfig=/dev/null"];
const NOTE: &str = "The volumes need a default storage class";

/// Returns the notes, or the error of Helm.
fn notes(values: &Value, args: &[&str]) -> Result<String, String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, values.to_string()).unwrap();
    let mut helm = Command::new("helm");
    helm.args(["install", "flamestore"]).arg(checkout("helm/flamestore")).args(args).arg("--values").arg(file.path());
    let output = helm.output().expect("helm runs");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(String::from_utf8_lossy(&output.stdout).split_once("\nNOTES:\n").expect("notes").1.to_owned())
}

/// Checks that there is one warning for each of the texts, and no other.
#[track_caller]
fn check_warnings(notes: &str, expected: &[&str]) {
    let warnings: Vec<&str> = notes.lines().filter(|line| line.starts_with("WARNING")).collect();
    assert_eq!(warnings.len(), expected.len(), "{notes}");
    assert!(warnings.iter().zip(expected).all(|(line, words)| line.contains(*words)), "{expected:?}: {notes}");
}

fn class(name: &str, is_default: bool) -> Value {
    let annotations = json!({"storageclass.kubernetes.io/is-default-class": is_default.to_string()});
    json!({"metadata": {"name": name, "annotations": annotations}})
}

#[test]
#[ignore = "needs Helm"]
fn the_notes_warn_if_no_storage_class_serves_a_volume() {
    if !has("helm") {
        return;
    }
    let no_default = "no default storage class, and these volume claims name none: data-flamestore-N.";
    let no_fast = "storage class fast does not exist, and these volume claims name it: data-flamestore-N.";
    let extra = json!({"extraVolumeClaimTemplates": [
        {"metadata": {"name": "cache"}, "spec": {"storageClassName": "fast"}},
        {"metadata": {"name": "static"}, "spec": {"storageClassName": ""}},
    ]});
    let cases: [(Value, Value, &[&str]); 8] = [
        (json!([]), json!({}), &[no_default]),
        (json!([class("gp2", false)]), json!({}), &[no_default]),
        (json!([class("gp2", true)]), json!({}), &[]),
        (json!([class("gp2", true)]), json!({"storageClassName": "fast"}), &[no_fast]),
        (json!([{"metadata": {"name": "fast"}}]), json!({"storageClassName": "fast"}), &[]),
        (json!([]), json!({"existingClaim": "mine"}), &[]),
        (json!([]), json!({"selector": {"matchLabels": {"disk": "mine"}}}), &[]),
        (json!([]), extra, &[no_default, "name it: cache-flamestore-N."]),
    ];
    for (classes, persistence, expected) in cases {
        let list = json!({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClassList", "items": classes});
        let api = MockApi::start(&Rendered::default(), &list);
        let values = json!({"checkStorageClasses": true, "pyroscope": {"persistence": persistence}});
        let notes = notes(&values, &api.args()).unwrap();
        check_warnings(&notes, expected);
        assert!(!notes.contains(NOTE), "{notes}");
    }
    check_warnings(&notes(&json!({"checkStorageClasses": true}), &NO_CLUSTER).unwrap(), &[]);
}

#[test]
#[ignore = "needs Helm"]
fn by_default_the_chart_installs_without_the_right_to_list_storage_classes() {
    if !has("helm") {
        return;
    }
    let api = MockApi::start(&Rendered::default(), &Value::Null);
    assert!(notes(&json!({}), &api.args()).unwrap().contains(NOTE));
    let named = json!({"pyroscope": {"persistence": {"storageClassName": "fast"}}});
    assert!(!notes(&named, &api.args()).unwrap().contains(NOTE));
    let error = notes(&json!({"checkStorageClasses": true}), &api.args()).unwrap_err();
    assert!(error.contains("checkStorageClasses"), "{error}");
}

#[test]
#[ignore = "needs Helm"]
fn the_notes_warn_of_overrides_that_apply_to_nobody() {
    if !has("helm") {
        return;
    }
    let star = "\"*\" in pyroscope.tenantOverrides";
    let cases: [(bool, [&str; 2], &[&str]); 4] = [
        (true, ["anonymous", "team-a"], &[]),
        (true, ["*", "team-a"], &[star]),
        (false, ["anonymous", "team-a"], &["apply to nobody: team-a."]),
        (false, ["*", "anonymous"], &[star]),
    ];
    for (has_tenants, tenants, expected) in cases {
        let overrides: Value = tenants.into_iter().map(|tenant| (tenant, json!({"ingestion_rate_mb": 8}))).collect();
        let config = json!({"multitenancy_enabled": has_tenants});
        let values = json!({"pyroscope": {"tenantOverrides": overrides, "structuredConfig": config}});
        let notes = notes(&values, &NO_CLUSTER).unwrap();
        check_warnings(&notes, expected);
        assert_eq!(notes.contains("pyroscope.structuredConfig.limits"), !expected.is_empty(), "{notes}");
    }
}
