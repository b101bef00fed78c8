//! Tests DuckDB with a directory and with an S3 server.

use std::path::PathBuf;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::stores::{BUCKET, S3};
use flamestore_tests::{Server, tools, until};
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
#[ignore = "needs Python"]
fn duckdb_finds_the_blocks_in_manifests() {
    if !tools::python_has("duckdb") {
        return;
    }
    let mut server = Server::start(&["-validation.reject-older-than=0", "-compactor.blocks-retention-period=100d"]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    for age in 0..40 {
        assert_eq!(server.client().push_folded("shop", now - age * 86_400, "main 1\n").expect("an answer").0, 200);
    }
    server.stop();
    server.start_again();
    let tenant = server.bucket().join("anonymous");
    let starting_with = |prefix: &str| {
        let entries = std::fs::read_dir(tenant.join("index")).into_iter().flatten().flatten();
        let mut paths = Vec::from_iter(entries.map(|entry| entry.path()));
        paths.retain(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(prefix)));
        paths.sort();
        paths
    };
    until("a list of ids", || starting_with("live-").pop().ok_or_else(|| server.log()));
    server.stop();
    // Earlier snapshots have all blocks, and a cleanup deletes them after an hour.
    for earlier in starting_with("0").iter().rev().skip(1) {
        std::fs::remove_file(earlier).expect("a snapshot");
    }
    let found = answer(python("by_duckdb.py").arg(document()).arg(&tenant).arg("shop"));
    assert_eq!(found["flame"], json!({ "main": 40 * 10_000_000 }));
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
