//! Tests the record reader of parquet-java.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;

use flamestore_tests::run::run;
use flamestore_tests::tools;
use serde_json::Value;

use super::lived::lived;
use super::{LIMIT, exported, folder};
use crate::compat::{build, built};

#[test]
#[ignore = "long: downloads Hadoop; needs Java and Maven"]
fn parquet_java_reads_every_table() {
    let tools = [("java", "-version"), ("javac", "-version"), ("mvn", "--version")];
    if !tools.iter().all(|(tool, flag)| tools::have(tool, tool, &[flag])) {
        return;
    }
    let home = built("parquet-java");
    let (libraries, classes) = (home.join("libraries"), home.join("classes"));
    build(
        Command::new("mvn")
            .args(["--batch-mode", "--quiet", "dependency:copy-dependencies", "--file"])
            .arg(folder().join("java/pom.xml"))
            .arg(format!("-DoutputDirectory={}", libraries.display())),
    );
    let libraries = format!("{}/*", libraries.display());
    let source = folder().join("java/ReadRecords.java");
    build(Command::new("javac").args(["-cp", &libraries, "-d"]).arg(&classes).arg(source));

    let lived = lived(&[]);
    let dir = tempfile::tempdir().expect("a directory");
    for block in exported(&lived.server, dir.path()) {
        let meta = std::fs::read_to_string(block.join("meta.json")).expect("a description");
        let meta: Value = serde_json::from_str(&meta).expect("JSON");
        let mut expected: BTreeMap<String, u64> = BTreeMap::new();
        for dataset in meta["datasets"].as_array().expect("datasets") {
            for (table, rows) in dataset["rows"].as_object().expect("rows of tables") {
                *expected.entry(format!("{table}.parquet")).or_default() += rows[1].as_u64().expect("a number");
            }
        }
        assert!(expected.contains_key("functions.parquet"), "{expected:?}");
        let files: Vec<PathBuf> = expected.keys().map(|name| block.join(name)).collect();
        let class_path = format!("{}:{libraries}", classes.display());
        let said = run(Command::new("java").args(["-cp", &class_path, "ReadRecords"]).args(files), LIMIT);
        let read = said.lines().last().unwrap_or_default();
        assert_eq!(serde_json::from_str::<BTreeMap<String, u64>>(read).expect("JSON"), expected, "{said}");
    }
}
