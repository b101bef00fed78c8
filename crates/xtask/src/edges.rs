//! The allowed dependencies between the crates of the workspace, and their picture in `docs/ARCHITECTURE.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

use crate::shell::{Failure, output};

/// The layers, from the top. A crate may use those in lower lines. The columns are [`SIDES`].
#[rustfmt::skip]
const LAYERS: &[[&str; 3]] = &[
    ["", "flamectl flamestore", ""],
    ["", "compactor distributor ingester querier query-frontend store-gateway", ""],
    ["", "mcp", ""],
    ["", "admin findings reads request-codec", ""],
    ["engine", "server", ""],
    ["compaction", "analysis", "remote"],
    ["index scan", "detect ingest", ""],
    ["block head", "compare contract", "ring ui"],
    ["debuginfo recovery", "bucket-config flamegraph record", "rpc trust"],
    ["objstore", "config formats source stacks telemetry", "auth"],
    ["wal", "import limits memory pprof report symtab tasks", ""],
    ["", "clock codec model", "proto"],
    ["", "workspace-hack", ""],
];
/// Neither outer side may reach the other one.
const SIDES: [&str; 3] = ["storage", "neither or both", "protocols"];

/// Crates, and those that they must not reach, not even through others.
const FORBIDDEN: &[(&str, &str)] = &[
    ("model codec pprof formats stacks flamegraph compare detect report symtab import", "clock tasks memory"),
    ("analysis contract ingest", "objstore rpc"),
    ("server", "compaction head scan wal"),
    ("distributor", "analysis compaction head scan wal"),
    ("query-frontend", "engine head scan wal"),
    ("querier store-gateway", "compaction engine wal"),
    ("compactor", "analysis engine wal"),
    ("ingester store-gateway", "analysis"),
    ("flamectl", "rpc server"),
];

/// Crates, and those that they may reach only through others.
const ONLY_INDIRECT: &[(&str, &str)] = &[
    ("distributor", "block index objstore"),
    ("query-frontend", "block"),
    ("ingester", "compaction"),
    ("querier", "formats"),
    ("store-gateway", "index"),
];

/// Crates that are not part of the product. They may use all others.
const TOOLS: &[&str] = &["bench-fill", "objstore-testing", "tests", "xtask"];

/// The crates of the workspace that each one uses outside of tests.
type Edges = BTreeMap<String, BTreeSet<String>>;

pub(crate) fn check() -> Result<(), Failure> {
    let text = output(Path::new("cargo"), &["metadata", "--format-version=1", "--no-deps"])?;
    let faults = faults(&edges(&serde_json::from_str(&text)?));
    if faults.is_empty() { Ok(()) } else { Err(Failure(faults.join("\n"))) }
}

/// Returns the layers as a table in Markdown.
pub(crate) fn picture() -> String {
    let row = |cells: [String; 3]| format!("| {} |\n", cells.join(" | "));
    let cell = |names: &str| names.split_whitespace().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(" ");
    let layers: String = LAYERS.iter().map(|layer| row(layer.map(cell))).collect();
    format!("{}|:-:|:-:|:-:|\n{layers}", row(SIDES.map(String::from)))
}

#[derive(Clone, Copy)]
struct Place {
    line: usize,
    column: usize,
}

fn has(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|other| other == name)
}

fn lists(rules: &[(&str, &str)], from: &str, to: &str) -> bool {
    rules.iter().any(|(users, used)| has(users, from) && has(used, to))
}

fn place(name: &str) -> Option<Place> {
    let mut layers = LAYERS.iter().enumerate();
    layers.find_map(|(line, layer)| Some(Place { line, column: layer.iter().position(|names| has(names, name))? }))
}

fn faults(edges: &Edges) -> Vec<String> {
    let mut faults = Vec::new();
    for (from, used) in edges.iter().filter(|(name, _)| !TOOLS.contains(&name.as_str())) {
        let Some(own) = place(from) else {
            faults.push(format!("{from} is in no layer of crates/xtask/src/edges.rs"));
            continue;
        };
        for to in used.iter().filter(|to| place(to).is_none_or(|other| other.line <= own.line)) {
            faults.push(format!("{from} may not use {to}, which is in no lower layer"));
        }
        for to in used.iter().filter(|to| lists(ONLY_INDIRECT, from, to)) {
            faults.push(format!("{from} may use {to} only through another crate"));
        }
        for (to, path) in reached(edges, from) {
            let is_across = place(to).is_some_and(|other| other.column.abs_diff(own.column) == 2);
            if is_across || lists(FORBIDDEN, from, to) {
                faults.push(format!("{from} may not depend on {to}: {path}"));
            }
        }
    }
    faults
}

/// Returns the direct and indirect dependencies of a crate, each with a path to it.
fn reached<'a>(edges: &'a Edges, from: &'a str) -> BTreeMap<&'a str, String> {
    let mut reached = BTreeMap::new();
    let mut next = vec![(from, from.to_owned())];
    while let Some((user, path)) = next.pop() {
        for used in edges.get(user).into_iter().flatten() {
            reached.entry(used.as_str()).or_insert_with(|| {
                let path = format!("{path} -> {used}");
                next.push((used, path.clone()));
                path
            });
        }
    }
    reached
}

fn edges(metadata: &Value) -> Edges {
    let short = |name: &str| name.strip_prefix("flamestore-").unwrap_or(name).to_owned();
    let list = |v: &Value| v.as_array().cloned().unwrap_or_default();
    let packages = list(&metadata["packages"]);
    let ours: BTreeSet<&str> = packages.iter().filter_map(|p| p["name"].as_str()).collect();
    packages
        .iter()
        .filter_map(|p| {
            let used = list(&p["dependencies"])
                .iter()
                .filter(|d| d["kind"].as_str() != Some("dev"))
                .filter_map(|d| d["name"].as_str())
                .filter(|n| ours.contains(n))
                .map(short)
                .collect();
            Some((short(p["name"].as_str()?), used))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn faults_of(uses: &[(&str, &str)]) -> Vec<String> {
        faults(&uses.iter().map(|(from, to)| (from.to_string(), to.split(' ').map(String::from).collect())).collect())
    }

    #[test]
    fn a_crate_may_use_only_lower_layers() {
        assert_eq!(faults_of(&[("pprof", "model"), ("flamestore", "engine rpc"), ("tests", "flamestore")]), [""; 0]);
        assert_eq!(faults_of(&[("head", "engine")]), ["head may not use engine, which is in no lower layer"]);
        let roles = faults_of(&[("query-frontend", "querier server")]);
        assert_eq!(roles, ["query-frontend may not use querier, which is in no lower layer"]);
        assert_eq!(faults_of(&[("newcomer", "model")]), ["newcomer is in no layer of crates/xtask/src/edges.rs"]);
    }

    #[test]
    fn some_crates_may_be_used_only_through_others() {
        assert_eq!(faults_of(&[("distributor", "admin"), ("admin", "index")]), [""; 0]);
        assert_eq!(faults_of(&[("distributor", "index")]), ["distributor may use index only through another crate"]);
    }

    #[test]
    fn an_indirect_dependency_is_reported_with_its_path() {
        let faults = faults_of(&[("distributor", "admin"), ("admin", "compaction")]);
        assert_eq!(faults, ["distributor may not depend on compaction: distributor -> admin -> compaction"]);
        let faults = faults_of(&[("engine", "ingest"), ("ingest", "limits"), ("limits", "proto")]);
        assert_eq!(faults, ["engine may not depend on proto: engine -> ingest -> limits -> proto"]);
    }
}
