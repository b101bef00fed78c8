//! Tests that the server sets each documented metric. A metric that is only registered reads as a plausible zero.

use std::fs;
use std::process::Command;

use flamestore_tests::programs::binary;
use flamestore_tests::{Server, files};
use regex::Regex;

use super::checkout;

/// Returns the text from which `docs/reference/metrics.md` is generated.
pub(super) fn reference() -> String {
    String::from_utf8(Command::new(binary()).arg("-reference=metrics").output().unwrap().stdout).unwrap()
}

/// Returns the code of all files that mention metrics, without tests, comments and whitespace.
fn product_code() -> String {
    let groups = fs::read_dir(checkout("crates")).unwrap().map(|group| group.unwrap().path());
    let packages = groups.chain([checkout("services")]).flat_map(|group| fs::read_dir(group).unwrap());
    let sources = packages.flat_map(|package| files(&package.unwrap().path().join("src")));
    let mut code = String::new();
    for source in sources.filter(|path| path.extension().is_some_and(|end| end == "rs")) {
        let text = fs::read_to_string(source).unwrap();
        if !text.contains("etrics") {
            continue;
        }
        let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines();
        code.extend(lines.filter(|line| !line.trim_start().starts_with("//")).flat_map(str::split_whitespace));
    }
    code
}

/// Reads the code, because many metrics change only after rare failures.
#[test]
fn each_documented_metric_is_set_somewhere() {
    let code = product_code();
    let registration = Regex::new(r#"(\w+):(?:Counter|Gauge|Histogram)\w*(?:\[[^\]]*\])?="(\w+)""#).unwrap();
    let fields: Vec<[&str; 2]> = registration.captures_iter(&code).map(|found| found.extract().1).collect();
    let update =
        Regex::new(r"\.(\w+)\.(?:set|inc|inc_by|observe|with|clone)\(|&(?:self|m|[\w.]*metrics[\w.]*)\.(\w+)[;,\]]")
            .unwrap();
    let updated: Vec<&str> = update.captures_iter(&code).map(|found| found.extract::<1>().1[0]).collect();
    let exposed = Server::start(&[]).client().get("/metrics").unwrap();

    let reference = reference();
    let mut names: Vec<&str> =
        reference.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()).collect();
    // A set that no role lists is registered at its first use, and would be missing from the page.
    let undocumented: Vec<_> = fields.iter().filter(|[_, metric]| !names.contains(metric)).collect();
    assert!(undocumented.is_empty(), "in no `RoleSpec::metrics`: {undocumented:?}");
    assert!(names.len() > 100 && fields.len() > 100, "{names:?} {fields:?}");
    names.retain(|name| match fields.iter().find(|[_, metric]| metric == name) {
        // Metrics of different components can have fields of the same name.
        Some([field, _]) => {
            updated.iter().filter(|other| *other == field).count()
                < fields.iter().filter(|[other, _]| other == field).count()
        }
        // A collector computes its values at each scrape.
        None => !exposed.contains(&format!("\n{name}")),
    });
    assert!(names.is_empty(), "never set: {names:?}");
}
