//! The allowed dependencies between the crates of the workspace, and their picture in `docs/ARCHITECTURE.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

use crate::shell::{Failure, output};

/// The folders of the layers, from the bottom. A crate may use those of its own layer and of lower ones.
const ORDER: [&str; 7] = ["base", "profiles", "storage", "query", "network", "process", "services"];

const ROLES: &str = "compactor distributor ingester querier query-frontend store-gateway";

/// Crates, and those that they must not reach, not even through others.
const FORBIDDEN: &[(&str, &str)] = &[
    (ROLES, ROLES),
    (ROLES, "flamectl"),
    ("model codec pprof formats stacks flamegraph compare detect report verdict symtab import", "clock tasks memory"),
    ("compare detect report", "verdict"),
    ("verdict", "contract"),
    ("plan", "compare detect verdict"),
    ("analysis contract ingest plan", "objstore rpc"),
    ("index summary", "head scan"),
    ("server", "compaction head scan wal"),
    ("distributor", "analysis compaction head scan wal"),
    ("query-frontend", "engine head scan wal"),
    ("querier store-gateway", "compaction engine wal"),
    ("compactor", "analysis engine wal"),
    ("ingester store-gateway", "analysis"),
    ("flamectl", "rpc server verdict"),
];

/// Crates, and those that they may reach only through others.
const ONLY_INDIRECT: &[(&str, &str)] = &[
    ("distributor", "block index objstore summary"),
    ("query-frontend", "block summary"),
    ("ingester", "compaction"),
    ("querier", "formats"),
    ("store-gateway", "index"),
];

/// Crates that are not part of the product. They may use all others.
const TOOLS: &[&str] = &["bench-fill", "objstore-testing", "tests", "xtask"];

/// It has no code, and every crate may use it.
const WORKSPACE_HACK: &str = "workspace-hack";

struct Member {
    /// The name of the folder that contains the folder of the crate.
    group: String,
    /// The crates of the workspace that it uses outside of tests.
    uses: BTreeSet<String>,
}

type Workspace = BTreeMap<String, Member>;

pub(crate) fn check() -> Result<(), Failure> {
    let text = output(Path::new("cargo"), &["metadata", "--format-version=1", "--no-deps"])?;
    let faults = faults(&workspace(&serde_json::from_str(&text)?));
    if faults.is_empty() { Ok(()) } else { Err(Failure(faults.join("\n"))) }
}

/// Returns the order of the layers as a line of Markdown.
pub(crate) fn picture() -> String {
    format!("`{}`\n", ORDER.join("` < `"))
}

fn has(names: &str, name: &str) -> bool {
    names.split_whitespace().any(|other| other == name)
}

fn lists(rules: &[(&str, &str)], from: &str, to: &str) -> bool {
    rules.iter().any(|(users, used)| has(users, from) && has(used, to))
}

/// Returns the position of a crate in [`ORDER`]. Tools have none.
fn layer(workspace: &Workspace, name: &str) -> Option<usize> {
    if TOOLS.contains(&name) {
        return None;
    }
    let member = workspace.get(name)?;
    ORDER.iter().position(|group| *group == member.group)
}

fn faults(workspace: &Workspace) -> Vec<String> {
    let mut faults = Vec::new();
    for (from, member) in workspace.iter().filter(|(name, _)| !TOOLS.contains(&name.as_str())) {
        let Some(own) = layer(workspace, from) else {
            faults.push(format!("{from} is not in the folder of a layer"));
            continue;
        };
        for to in &member.uses {
            if layer(workspace, to).is_none_or(|other| other > own) {
                faults.push(format!("{from} may not use {to}, which is not in {} or below", member.group));
            }
            if lists(ONLY_INDIRECT, from, to) {
                faults.push(format!("{from} may use {to} only through another crate"));
            }
        }
        for (to, path) in reached(workspace, from) {
            // The protocols know no blocks. The order already keeps them out of storage.
            let is_storage = workspace.get(to).is_some_and(|other| other.group == "storage");
            if (member.group == "network" && is_storage) || lists(FORBIDDEN, from, to) {
                faults.push(format!("{from} may not depend on {to}: {path}"));
            }
        }
    }
    faults
}

/// Returns the direct and indirect dependencies of a crate, each with a path to it.
fn reached<'a>(workspace: &'a Workspace, from: &'a str) -> BTreeMap<&'a str, String> {
    let mut reached = BTreeMap::new();
    let mut next = vec![(from, from.to_owned())];
    while let Some((user, path)) = next.pop() {
        for used in workspace.get(user).into_iter().flat_map(|member| &member.uses) {
            reached.entry(used.as_str()).or_insert_with(|| {
                let path = format!("{path} -> {used}");
                next.push((used, path.clone()));
                path
            });
        }
    }
    reached
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn short(name: &str) -> &str {
    name.strip_prefix("flamestore-").unwrap_or(name)
}

fn group(package: &Value) -> Option<&str> {
    let manifest = Path::new(package["manifest_path"].as_str()?);
    manifest.parent()?.parent()?.file_name()?.to_str()
}

fn workspace(metadata: &Value) -> Workspace {
    let packages: BTreeMap<&str, &Value> = list(&metadata["packages"])
        .iter()
        .filter_map(|package| Some((package["name"].as_str()?, package)))
        .filter(|(name, _)| short(name) != WORKSPACE_HACK)
        .collect();
    let mut workspace = Workspace::new();
    for (name, package) in &packages {
        let uses = list(&package["dependencies"])
            .iter()
            .filter(|dependency| dependency["kind"].as_str() != Some("dev"))
            .filter_map(|dependency| dependency["name"].as_str())
            .filter(|used| packages.contains_key(used))
            .map(|used| short(used).to_owned())
            .collect();
        let group = group(package).unwrap_or_default().to_owned();
        workspace.insert(short(name).to_owned(), Member { group, uses });
    }
    workspace
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn package(folder: &str) -> Value {
        let name = folder.rsplit('/').next().unwrap();
        json!({"name": format!("flamestore-{name}"), "manifest_path": format!("/repository/{folder}/Cargo.toml")})
    }

    /// Checks a workspace in which the crate of each folder uses that of the next one.
    fn faults_of(folders: &[&str]) -> Vec<String> {
        let mut packages: Vec<Value> = folders.iter().copied().map(package).collect();
        for (user, used) in packages.iter_mut().zip(&folders[1..]) {
            user["dependencies"] = Value::Array(vec![package(used)]);
        }
        faults(&workspace(&json!({"packages": packages})))
    }

    #[test]
    fn the_folder_of_a_crate_decides_what_it_may_use() {
        assert_eq!(faults_of(&["query/a", "storage/b", "storage/c", "crates/workspace-hack"]), [""; 0]);
        assert_eq!(faults_of(&["base/a", "storage/b"]), ["a may not use b, which is not in base or below"]);
        assert_eq!(faults_of(&["crates/a", "base/b"]), ["a is not in the folder of a layer"]);
    }

    #[test]
    fn the_product_uses_no_tool() {
        assert_eq!(faults_of(&["tests", "services/querier"]), [""; 0]);
        let faults = faults_of(&["query/a", "storage/objstore-testing"]);
        assert_eq!(faults, ["a may not use objstore-testing, which is not in query or below"]);
    }

    #[test]
    fn roles_do_not_use_each_other() {
        assert_eq!(faults_of(&["services/flamestore", "services/querier"]), [""; 0]);
        let faults = faults_of(&["services/querier", "services/ingester"]);
        assert_eq!(faults, ["querier may not depend on ingester: querier -> ingester"]);
    }

    #[test]
    fn storage_and_protocols_do_not_reach_each_other() {
        assert_eq!(faults_of(&["storage/a", "network/b"]), ["a may not use b, which is not in storage or below"]);
        assert_eq!(faults_of(&["network/a", "query/b", "storage/c"]), ["a may not depend on c: a -> b -> c"]);
    }

    #[test]
    fn some_crates_may_be_used_only_through_others() {
        assert_eq!(faults_of(&["services/distributor", "process/admin", "storage/index"]), [""; 0]);
        let faults = faults_of(&["services/distributor", "storage/index"]);
        assert_eq!(faults, ["distributor may use index only through another crate"]);
    }

    #[test]
    fn an_indirect_dependency_is_reported_with_its_path() {
        let faults = faults_of(&["services/distributor", "process/admin", "storage/compaction"]);
        assert_eq!(faults, ["distributor may not depend on compaction: distributor -> admin -> compaction"]);
    }
}
