//! Runs the checks of `deploy/check` with an image of the tested programs.

use std::fs::File;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use flamestore_tests::server::{binary, built};
use flamestore_tests::tools;

const LIMIT: Duration = Duration::from_secs(1200);

fn check(script: &str, args: &[&str]) {
    let programs = ["podman", "buildah", "versitygw", "jq", "curl"];
    if !programs.iter().all(|program| tools::have(program, program, &["--version"]))
        || !tools::have("the permission to create namespaces", "unshare", &["--mount", "--net", "true"])
    {
        return;
    }
    // The images of unoptimised programs take gigabytes, so the checks take turns.
    let turn = File::create(Path::new(env!("CARGO_TARGET_TMPDIR")).join("containers.lock")).expect("a file");
    turn.lock().expect("the lock");
    let dir = tempfile::tempdir().expect("a directory");
    let out = dir.path().join("release");
    let mut dist = Command::new(built("flamestore-xtask"));
    run(
        dist.args(["dist", "--only", "image", "--binaries"]).arg(binary().with_file_name("")).arg("--out").arg(&out),
        LIMIT,
    );
    let mut check = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/check").join(script));
    run(check.arg(out.join("image")).args(args).env("PYTHON", tools::python()), LIMIT);
}

#[test]
#[ignore = "needs root and Podman"]
fn the_image_keeps_profiles_across_restarts() {
    check("image", &[]);
}

#[test]
#[ignore = "needs root, Podman, Prometheus and Python"]
fn the_compose_files_store_and_return_profiles() {
    let programs = ["podman-compose", "prometheus"];
    if programs.iter().all(|program| tools::have(program, program, &["--help"])) && tools::python_has("pyroscope") {
        check("compose", &[]);
    }
}

#[test]
#[ignore = "needs root, Podman, Helm and Python"]
fn the_pods_of_the_chart_store_and_return_profiles() {
    if tools::have("helm", "helm", &["version"]) && tools::python_has("yaml") {
        check("chart", &["roles"]);
    }
}
