//! Tests source text from a real debuginfod.

use std::fs;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use flamestore_tests::{Server, tools, until};

use super::{absent, get};
use crate::native::start_debuginfod;

const BUILD_ID: &str = "0123456789abcdef";
const CODE: &str = "int main(void) {\n    return 0;\n}\n";

#[test]
#[ignore = "needs a C compiler and debuginfod"]
fn debuginfod_serves_the_files_of_a_build_to_tenants_that_may_read_them() {
    if !tools::have("debuginfod", "debuginfod", &["--version"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let path = |name: &str| format!("{}/{name}", dir.path().display());
    fs::write(path("a b+.c"), CODE).unwrap();
    fs::write(path("other.c"), CODE).unwrap();
    let build_id = format!("-Wl,--build-id=0x{BUILD_ID}");
    run(Command::new("cc").args(["-g", &build_id, "a b+.c"]).current_dir(&dir), Duration::from_secs(60));
    let debuginfod = start_debuginfod(dir.path());
    let url = format!("http://{}", debuginfod.addr());
    let scanned = format!("{url}/buildid/{BUILD_ID}/source{}", path("a%20b%2B.c"));
    until("the scan of debuginfod", || ureq::get(&scanned).call().map_err(|error| error.to_string()));

    let flag = format!("-symbolizer.debuginfod-url={url}");
    let ask = |server: &Server, file: &str| get(&server.client(), "source", &[("buildId", BUILD_ID), ("file", file)]);
    absent(&ask(&Server::start(&[&flag]), &path("a b+.c")), "off", "");
    let server = Server::start(&[&flag, "-query-frontend.source-from-debuginfod=true"]);
    assert_eq!(
        ask(&server, &path("out/../a b+.c"))["source"],
        serde_json::json!({"path": path("a b+.c"), "text": CODE})
    );
    absent(&ask(&server, &path("other.c")), "not-found", "debuginfod does not have");
    absent(&ask(&server, "/../executable"), "invalid-path", "");
}
