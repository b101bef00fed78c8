//! Tests DuckDB with a directory and with an S3 server.

use std::path::PathBuf;

use flamestore_tests::stores::{BUCKET, S3};
use flamestore_tests::tools;
use serde_json::json;

use super::lived::lived;
use super::{answer, document, python};

/// Returns the folder with the packages of `tests/requirements-httpfs.txt`: DuckDB and its S3 extension. `.ci/env`
/// names it.
fn httpfs() -> PathBuf {
    std::env::var_os("FLAMESTORE_TEST_HTTPFS").unwrap_or_default().into()
}

#[test]
#[ignore = "needs Python"]
fn duckdb_returns_the_same_results_as_the_server() {
    if !tools::python_has("duckdb") {
        return;
    }
    let lived = lived(&[]);
    let tenant = lived.server.bucket().join("anonymous");
    lived.check(&answer(python("by_duckdb.py").arg(document()).arg(tenant).arg("shop")));
}

#[test]
#[ignore = "needs versitygw and DuckDB"]
fn duckdb_reads_ranges_from_s3() {
    let found = format!("import sys; sys.path.insert(0, {:?}); import duckdb_extension_httpfs", httpfs());
    let needed = "DuckDB with httpfs (tests/requirements-httpfs.txt)";
    if !tools::have(needed, &tools::python(), &["-c", &found]) {
        return;
    }
    let Some(store) = S3::start() else { return };
    let flags = store.flags();
    let mut flags: Vec<&str> = flags.iter().map(String::as_str).collect();
    flags.push("-storage.prefix=a/b");
    let lived = lived(&flags);
    let settings = store.settings();
    let secret = json!({ "S3_KEY": settings.access_key_id, "S3_SECRET": settings.secret_access_key,
                         "S3_REGION": "us-east-1", "S3_ENDPOINT": settings.endpoint });
    let mut script = python("by_duckdb.py");
    script.env("PYTHONPATH", httpfs()).arg(document());
    lived.check(&answer(script.arg(format!("s3://{BUCKET}/a/b/anonymous")).arg("shop").arg(secret.to_string())));
}
