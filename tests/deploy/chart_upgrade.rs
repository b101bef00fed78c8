//! Tests the parts of the chart that read the installed release. A mock of the Kubernetes API serves its objects.

use serde_json::{Value, json};

use super::mock_api::MockApi;
use super::values::Rendered;
use super::{checkout, has};

/// Renders the upgrade of a release.
fn upgrade(installed: &Rendered, values: &Value) -> Result<Rendered, String> {
    let api = MockApi::start(installed, &Value::Null);
    let args = [&["--is-upgrade"][..], &api.args()[..]].concat();
    Rendered::with_args(&checkout("helm/flamestore"), values, &args)
}

#[test]
#[ignore = "needs Helm"]
fn an_upgrade_creates_tokens_once() {
    if !has("helm") {
        return;
    }
    let values = json!({"auth": {"enabled": true}});
    let first = upgrade(&Rendered::of(&json!({"auth": {"open": true}})), &values).unwrap();
    assert_ne!(first.all("Secret"), Rendered::of(&values).all("Secret"));
    assert_eq!(upgrade(&first, &json!({})).unwrap().all("Secret"), first.all("Secret"));
}

#[test]
#[ignore = "needs Helm"]
fn an_upgrade_of_an_open_release_demands_a_choice() {
    if !has("helm") {
        return;
    }
    let open = Rendered::of(&json!({"auth": {"open": true}}));
    // With --reuse-values, the templates get the defaults of the installed chart. Null removes the key that these lack.
    let reused = json!({"auth": {"enabled": false, "open": null}});
    for values in [json!({}), reused] {
        let error = upgrade(&open, &values).unwrap_err();
        assert!(error.contains("--set auth.enabled=true") && error.contains("--set auth.open=true"), "{error}");
    }
    for auth in [json!({"open": true}), json!({"enabled": false}), json!({"enabled": false, "open": true})] {
        assert_eq!(upgrade(&open, &json!({"auth": auth})).unwrap().flag("all", "auth.open"), ["true"]);
    }
}

#[test]
#[ignore = "needs Helm"]
fn a_running_cluster_changes_its_protection_by_one_stage() {
    if !has("helm") {
        return;
    }
    for section in ["auth", "tls"] {
        let values = |stage: &str| {
            let pods = json!({"replicaCount": 2, "extraArgs": {"storage.backend": "s3"}});
            let mut values = json!({"pyroscope": pods, "auth": {"open": true}});
            values[section] = json!({"enabled": true, "existingSecret": "mine", "cluster": stage});
            values
        };
        let open = Rendered::of(&json!({"pyroscope": values("disabled")["pyroscope"], "auth": {"open": true}}));
        let protected = Rendered::of(&values("require"));
        for (installed, next, skipped) in [(&open, "accept", "send"), (&protected, "send", "disabled")] {
            upgrade(installed, &values(next)).unwrap();
            let mut skipping = values(skipped);
            let error = upgrade(installed, &skipping).unwrap_err();
            assert!(error.contains(&format!("upgrade with {section}.cluster={next} first")), "{error}");
            skipping["allowClusterSplit"] = true.into();
            upgrade(installed, &skipping).unwrap();
        }
    }
}
