//! Checks that no two public types of the workspace have the same name.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use crate::shell::{Failure, root};

/// The messages of `profile.proto`, which `pprof` has in decoded and `stacks` in interned form.
const ALLOWED: &[&str] = &["Function", "Line", "Location", "Mapping"];
const KINDS: &[&str] = &["struct ", "enum ", "trait ", "type ", "union "];

pub(crate) fn check() -> Result<(), Failure> {
    let root = root();
    let mut files = Vec::new();
    let mut groups = vec![root.join("services")];
    for group in fs::read_dir(root.join("crates"))? {
        groups.push(group?.path());
    }
    for group in groups {
        for package in fs::read_dir(group)? {
            collect(&package?.path().join("src"), &mut files)?;
        }
    }
    let mut defined: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    for file in files {
        let source = fs::read_to_string(&file)?;
        let path = file.strip_prefix(&root).unwrap_or(&file).to_owned();
        for name in public_types(&source) {
            defined.entry(name.to_owned()).or_default().push(path.clone());
        }
    }
    let twice: Vec<String> = defined
        .into_iter()
        .filter(|(name, paths)| paths.len() > 1 && !ALLOWED.contains(&name.as_str()))
        .map(|(name, paths)| {
            let paths: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
            format!("the public type `{name}` is defined in {}: rename all but one", paths.join(" and "))
        })
        .collect();
    if twice.is_empty() { Ok(()) } else { Err(Failure(twice.join("\n"))) }
}

/// Adds the Rust files in `folder` and its subfolders. The folder may not exist.
fn collect(folder: &Path, files: &mut Vec<PathBuf>) -> Result<(), Failure> {
    if !folder.is_dir() {
        return Ok(());
    }
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            collect(&path, files)?;
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    Ok(())
}

/// Returns the names of the public types of a module. Ignores indented definitions, which are in functions or inline modules.
fn public_types(source: &str) -> impl Iterator<Item = &str> {
    source.lines().filter_map(|line| {
        let definition = line.strip_prefix("pub ")?;
        let name = KINDS.iter().find_map(|kind| definition.strip_prefix(kind))?;
        name.split(|c: char| !c.is_alphanumeric() && c != '_').next()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_types_of_a_module_count() {
        let source = "pub struct Engine<T>(T);\npub(crate) enum Kind {}\nstruct Own;\npub fn run() {}\npub trait Reader: Send {}";
        assert_eq!(public_types(source).collect::<Vec<_>>(), ["Engine", "Reader"]);
    }
}
