//! Tests what happens to a test whose tool is missing.

use std::env;
use std::process::Output;

use flamestore_tests::programs::isolated;

/// Runs a test of this program that needs Python, on a machine that has none.
fn run_without_python(environment: &[(&str, &str)]) -> Output {
    isolated(env::current_exe().unwrap())
        .args(["--exact", "open_format::duckdb::duckdb_returns_the_same_results_as_the_server", "--ignored"])
        .env("FLAMESTORE_TEST_PYTHON", "/dev/null/python")
        .envs(environment.iter().copied())
        .output()
        .unwrap()
}

#[test]
fn a_missing_tool_skips_its_test_with_a_message() {
    let output = run_without_python(&[]);
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("\nskipped: python with duckdb"), "{output:?}");
}

#[test]
fn a_missing_tool_fails_its_test_in_ci() {
    let output = run_without_python(&[("CI", "true")]);
    assert!(!output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains("is missing, and CI skips no test"), "{output:?}");
}
