//! A network namespace for a test that needs peers beyond loopback. Nothing else can be reached from it.

use std::process::Command;

use crate::tools;

/// An address of the namespace that is not loopback. A connection to it also comes from it.
pub const OUTSIDE: &str = "192.0.2.1";

const VARIABLE: &str = "FLAMESTORE_TEST_OWN_NETWORK";

/// Runs `test` in a new process of the calling test, which has a network of its own.
pub fn in_own_network(test: impl FnOnce()) {
    if std::env::var_os(VARIABLE).is_some() {
        return test();
    }
    if !tools::have("ip, or the permission to create namespaces", "unshare", &["--net", "ip", "link"]) {
        return;
    }
    let thread = std::thread::current();
    let name = thread.name().expect("the name of the test");
    let setup = format!("ip link set lo up && ip address add {OUTSIDE}/32 dev lo && exec \"$0\" \"$@\"");
    let output = Command::new("unshare")
        .args(["--net", "sh", "-c", &setup])
        .arg(std::env::current_exe().expect("the program of the tests"))
        .args(["--exact", name, "--include-ignored"])
        .env(VARIABLE, "1")
        .output()
        .expect("unshare runs");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains(" 1 passed"), "{printed}{}", String::from_utf8_lossy(&output.stderr));
}
