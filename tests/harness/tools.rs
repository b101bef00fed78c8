//! Finds the programs that tests need, and reports tests that cannot run.

use std::io::{self, Write};
use std::process::Command;

/// Returns the Python interpreter with the packages of `tests/requirements.txt`.
pub fn python() -> String {
    std::env::var("FLAMESTORE_TEST_PYTHON").unwrap_or_else(|_| "python3".into())
}

/// Whether Python can import `module`.
pub fn python_has(module: &str) -> bool {
    have(&format!("python with {module} (tests/requirements.txt)"), &python(), &["-c", &format!("import {module}")])
}

/// Whether `program` runs successfully with these arguments. If not, the test counts as skipped.
pub fn have(tool: &str, program: &str, args: &[&str]) -> bool {
    let found = Command::new(program).args(args).output().is_ok_and(|o| o.status.success());
    if !found {
        skip(&format!("{tool} is missing"));
    }
    found
}

/// Marks the running test as skipped. If `CI` is set, the test fails instead.
pub fn skip(reason: &str) {
    assert!(std::env::var_os("CI").is_none(), "{reason}, and CI skips no test: .ci/install installs the tools");
    // `cargo test` would hide the output of `eprintln!`.
    writeln!(io::stderr(), "\nskipped: {reason}").expect("the standard error can be written");
}
