//! Tests Spark with exported blocks.

use std::process::Command;

use flamestore_tests::tools;

use super::lived::lived;
use super::{answer, document, exported, python};

/// Skipped in CI, because the package has 450 MB and the test takes 90 seconds.
#[test]
#[ignore = "needs Python and Java"]
fn spark_returns_the_same_results_as_the_server() {
    let found = Command::new(tools::python()).args(["-c", "import pyspark"]).output();
    if !found.is_ok_and(|o| o.status.success()) {
        println!("skipped: python with pyspark is missing (pip install pyspark==4.3.0; needs Java 17)");
        return;
    }
    let lived = lived(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let blocks = exported(&lived.server, dir.path());
    lived.check(&answer(python("by_spark.py").arg(document()).arg("shop").args(blocks)));
}
