//! Tests that Docker accepts the compose files, and only after `create-credentials`.

use std::fs;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use serde_json::Value;

use super::{check, checkout, read};

const FILES: [&str; 2] = ["compose.yaml", "cluster.yaml"];
const LIMIT: Duration = Duration::from_secs(120);

#[test]
#[ignore = "needs Go"]
fn compose_files_need_the_credentials_and_mount_existing_files() {
    // The copy lacks the credentials of an installation in this checkout.
    let copy = tempfile::tempdir().unwrap();
    run(Command::new("cp").arg("--recursive").arg(checkout("deploy/.")).arg(copy.path()), LIMIT);
    let folder = copy.path().join("compose");
    let _ = fs::remove_file(folder.join(".env"));
    let Some(errors) = check("compose", FILES.map(|name| folder.join(name))) else { return };
    assert_eq!(errors.lines().filter(|line| line.contains("run create-credentials")).count(), 2, "{errors}");

    run(Command::new("sh").arg(folder.join("create-credentials")), LIMIT);
    let services = check("compose", FILES.map(|name| folder.join(name))).unwrap();
    assert_eq!(services.lines().collect::<Vec<_>>(), ["3", "10"]);
}

#[test]
fn only_services_with_a_login_publish_a_port() {
    for name in FILES {
        let file: Value = serde_saphyr::from_str(&read(&format!("deploy/compose/{name}"))).unwrap();
        let services = file["services"].as_object().unwrap();
        for (name, service) in services.iter().filter(|(_, service)| !service["ports"].is_null()) {
            let text = service.to_string();
            assert!(text.contains("${FLAMESTORE_AUTH_FLAGS:?") || text.contains("${GRAFANA_PASSWORD:?"), "{name}");
            assert!(!text.contains("GF_AUTH_ANONYMOUS"), "{name}");
        }
    }
}
