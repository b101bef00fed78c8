//! Tests that Docker accepts the compose files.

use super::{check, checkout};

#[test]
#[ignore = "needs Go"]
fn compose_files_are_valid_and_mount_existing_files() {
    let files = ["compose", "cluster"].map(|name| checkout(&format!("deploy/compose/{name}.yaml")));
    if let Some(services) = check("compose", files) {
        assert_eq!(services.lines().collect::<Vec<_>>(), ["3", "10"]);
    }
}
