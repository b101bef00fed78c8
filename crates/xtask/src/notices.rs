//! Collects the licences and copyright notices of the third-party code in the programs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::packages::{field, third_party};
use crate::shell::{Failure, cargo_command, root, stdout};
use crate::ui;

const FILE_PREFIXES: [&str; 5] = ["license", "licence", "copying", "copyright", "notice"];
/// Levels of subfolders to search. Crates keep bundled C libraries there, which have licences of their own.
const DEPTH: u32 = 2;

struct Package {
    /// The name and the version.
    name: String,
    licence: String,
    authors: Vec<String>,
    folder: PathBuf,
}

/// Returns the notices for the programs of these packages of the workspace.
pub(crate) fn collect(programs: &[String]) -> Result<String, Failure> {
    let mut packages = crates(programs)?;
    if ui::is_built() {
        packages.extend(npm_packages()?);
    }
    render(&packages)
}

fn crates(programs: &[String]) -> Result<Vec<Package>, Failure> {
    let mut tree = cargo_command();
    tree.args(["tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--color=never"]);
    let tree = stdout(tree.args(programs.iter().flat_map(|name| ["--package", name])))?;
    let linked: BTreeSet<&str> = tree.lines().filter_map(|line| line.split(" (").next()).collect();
    let package = |metadata: &Value| Package {
        name: format!("{} v{}", field(metadata, "name"), field(metadata, "version")),
        licence: field(metadata, "license").to_owned(),
        authors: serde_json::from_value(metadata["authors"].clone()).unwrap_or_default(),
        folder: Path::new(field(metadata, "manifest_path")).with_file_name(""),
    };
    Ok(third_party()?.iter().map(package).filter(|package| linked.contains(package.name.as_str())).collect())
}

/// Returns the packages in the bundle of the web UI.
fn npm_packages() -> Result<Vec<Package>, Failure> {
    ui::install()?;
    let dir = root().join(ui::DIR);
    let lock: Value = serde_json::from_slice(&fs::read(dir.join("package-lock.json"))?)?;
    let bundled = lock["packages"].as_object().into_iter().flatten().filter(|(_, entry)| entry["dev"] != true);
    let package = |(path, entry): (&String, &Value)| {
        Some(Package {
            name: format!("{} v{}", path.rsplit_once("node_modules/")?.1, field(entry, "version")),
            licence: field(entry, "license").to_owned(),
            authors: Vec::new(),
            folder: dir.join(path),
        })
    };
    Ok(bundled.filter_map(package).collect())
}

/// Lists the packages, then each distinct text with the packages that have it.
fn render(packages: &[Package]) -> Result<String, Failure> {
    let mut notices = String::from(
        "Flamestore contains the Rust standard library (MIT OR Apache-2.0) and the following packages.\n\
         Their unmodified sources are available from crates.io and npm.\n\n",
    );
    let mut texts: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for Package { name, licence, authors, folder } in packages {
        let files = licence_files(folder, DEPTH)?;
        notices += &format!("{name}: {licence}\n");
        if files.is_empty() && !authors.is_empty() {
            notices += &format!("    by {}\n", authors.join(", "));
        }
        for file in files {
            texts.entry(String::from_utf8_lossy(&fs::read(file)?).trim_end().to_owned()).or_default().insert(name);
        }
    }
    for (text, names) in texts {
        notices += &format!("\n{}\n{}\n\n{text}\n", "=".repeat(80), Vec::from_iter(names).join("\n"));
    }
    Ok(notices)
}

fn licence_files(folder: &Path, depth: u32) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(|e| Failure(format!("{}: {e}", folder.display())))? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().to_lowercase());
        if path.is_dir() && depth > 0 {
            files.extend(licence_files(&path, depth - 1)?);
        } else if path.is_file() && FILE_PREFIXES.iter().any(|prefix| name.starts_with(prefix)) {
            files.push(path);
        }
    }
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_cover_linked_crates_and_their_c_libraries() {
        let notices = render(&crates(&["flamestore".into()]).unwrap()).unwrap();
        for expected in ["\ntokio v1.", "Tokio Contributors", "For Zstandard software", "Apache Arrow"] {
            assert!(notices.contains(expected), "{expected}");
        }
        assert!(!notices.contains("\nproptest v") && !notices.contains("\nflamestore-model v"));
    }
}
