//! Finds the source files of profiles in a local folder.
//!
//! Paths from profiles are only compared with those that a walk of the folder has found, and the walk follows no
//! symbolic link. So no file outside the folder is read.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};

use flamestore_source::{Overlap, check_placement, comparable_names, is_in_foreign_folder, may_lack_lines};

use super::texts::Text;
use super::{SourceFile, source_text};

/// The walk ends after this many files and folders. It visits the deepest ones last.
const MAX_ENTRIES: usize = 500_000;
/// Large folders that are searched only if a wanted path has them.
const SKIPPED: [&str; 3] = [".git", "node_modules", "target"];

pub(super) struct Checkout {
    pub(super) root: PathBuf,
    /// The files that have a wanted name, relative to the root and with slashes.
    files: Vec<String>,
}

impl Checkout {
    /// Folders that cannot be read are skipped.
    pub(super) fn scan(root: &Path, wanted: &[String]) -> Checkout {
        let names: BTreeSet<String> = wanted.iter().flat_map(|file| comparable_names(file)).collect();
        let mut files = Vec::new();
        let mut folders = VecDeque::from([String::new()]);
        let mut left = MAX_ENTRIES;
        while let Some(folder) = folders.pop_front().filter(|_| left > 0) {
            for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten().take(left) {
                left -= 1;
                let (Ok(name), Ok(kind)) = (entry.file_name().into_string(), entry.file_type()) else { continue };
                if kind.is_dir() && (!SKIPPED.contains(&name.as_str()) || names.contains(&name)) {
                    folders.push_back(format!("{folder}{name}/"));
                } else if kind.is_file() && comparable_names(&name).iter().any(|name| names.contains(name)) {
                    files.push(format!("{folder}{name}"));
                }
            }
        }
        files.sort();
        Checkout { root: root.to_owned(), files }
    }

    /// The error says why there is no text.
    pub(super) fn read(&self, path: &str, function: &str, file: &SourceFile) -> Result<Text, String> {
        let text = source_text::read(&self.root.join(path)).map_err(|error| format!("{path}: {error}"))?;
        check_placement(path, &text, function, file.last_line()).map_err(|absence| absence.message)?;
        let lines = source_text::lines(&text);
        Ok(Text { origin: path.to_owned(), url: None, lines, may_lack_lines: may_lack_lines(path) })
    }

    /// Returns the file with the path that the server names, or else the one whose path ends most like the profiled one.
    ///
    /// The file of a library needs the whole local path, or one in a folder of packages: programs have such names too.
    pub(super) fn find(&self, wanted: &SourceFile, is_library: bool) -> Result<&str, String> {
        if let Some(path) = self.files.iter().find(|path| **path == wanted.path) {
            return Ok(path);
        }
        let profiled = comparable_names(&wanted.file);
        let rank = |path: &str| {
            let Overlap { common, has_whole_path, has_whole_profiled } = Overlap::of(path, &profiled);
            if is_library && !has_whole_path && !is_in_foreign_folder(path) {
                return None;
            }
            let is_suffix = has_whole_path || has_whole_profiled;
            // The name alone is weak evidence: libraries have a `server.go` too.
            (common > 1 || (common == 1 && is_suffix && !wanted.external)).then_some((common, has_whole_path))
        };
        let best = self.files.iter().filter_map(|path| rank(path)).max();
        let mut found = self.files.iter().filter(|path| best.is_some() && rank(path) == best);
        match (found.next(), found.next()) {
            (Some(path), None) => Ok(path),
            (Some(one), Some(other)) => Err(format!("both {one} and {other} match: set --source")),
            (None, _) => Err(format!("not found in {}: set --source", self.root.display())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_common_end_wins_and_doubt_finds_nothing() {
        let files = ["a/main.go", "b/main.go", "b/cart/cart.go", "cart.go", "server.go", "src/com/shop/Pay.kt"];
        let checkout = Checkout { root: ".".into(), files: files.map(str::to_owned).into() };
        let find = |file: &str, path: &str, external| {
            checkout
                .find(&SourceFile { file: file.into(), path: path.into(), external, ..SourceFile::default() }, false)
        };
        assert_eq!(find("/build/cart/cart.go", "", false), Ok("b/cart/cart.go"));
        assert_eq!(find(r"C:\build\cart.go", "", false), Ok("cart.go"));
        assert_eq!(find("/app/main.go", "b/main.go", false), Ok("b/main.go"));
        assert_eq!(find("com/shop/PayKt.java", "", false), Ok("src/com/shop/Pay.kt"));
        assert!(find("main.go", "", false).unwrap_err().starts_with("both a/main.go and b/main.go"));
        assert!(find("/app/main.go", "", false).unwrap_err().starts_with("not found"));
        assert!(find("net/http/server.go", "", true).is_err());
        assert!(find("", "", false).is_err());
    }

    #[test]
    fn a_library_does_not_get_the_file_of_the_program() {
        let files = ["blog/json/decoder.py", "blog/views.py", "web/node_modules/a/index.js"];
        let checkout = Checkout { root: ".".into(), files: files.map(str::to_owned).into() };
        let find = |file: &str| checkout.find(&SourceFile { file: file.into(), ..SourceFile::default() }, true).ok();
        assert_eq!([find("/usr/lib/python3.11/json/decoder.py"), find("json/decoder.py")], [None, None]);
        assert_eq!(find("/venv/site-packages/blog/views.py"), Some(files[1]));
        assert_eq!(find("/app/node_modules/a/index.js"), Some(files[2]));
    }
}
