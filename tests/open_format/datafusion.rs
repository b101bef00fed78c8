//! Tests DataFusion with exported blocks.

use flamestore_tests::tools;

use super::lived::lived;
use super::{answer, document, exported, python};

#[test]
#[ignore = "needs Python"]
fn datafusion_returns_the_same_results_as_the_server() {
    if !tools::python_has("datafusion") {
        return;
    }
    let lived = lived(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    let blocks = exported(&lived.server, dir.path());
    lived.check(&answer(python("by_datafusion.py").arg(document()).arg("shop").args(blocks)));
}
