//! Tests Spark with exported blocks and with summaries.

use flamestore_tests::tools;

use super::lived::lived;
use super::{answer, document, exported, python, summaries};

#[test]
#[ignore = "downloads 450 MB: .ci/run spark"]
fn spark_returns_the_same_results_as_the_server() {
    if !tools::have("python with pyspark", &tools::python(), &["-c", "import pyspark"]) {
        return;
    }
    let lived = lived(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let blocks = exported(&lived.server, dir.path());
    lived.check(&answer(
        python("by_spark.py").env("SPARK_LOCAL_IP", "127.0.0.1").arg(document()).arg("shop").args(blocks),
    ));
    summaries::run_recipes("spark");
}
