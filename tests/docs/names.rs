//! Checks that the files, functions and types that the contributors' pages name in backticks exist.

use std::collections::HashSet;
use std::fs;

use regex::Regex;

use super::{read, root};

const PAGES: [&str; 5] =
    ["CONTRIBUTING.md", "docs/ARCHITECTURE.md", "docs/DEVELOPING.md", "docs/GLOSSARY.md", "docs/WALK.md"];
const FOLDERS_OF_PAGES: [&str; 2] = ["docs/adr/", "docs/internals/"];
const TOP_FOLDERS: [&str; 9] = [".ci", ".github", "crates", "deploy", "docs", "helm", "proto", "services", "tests"];
/// Folders of tools, which are not part of the repository.
const SKIPPED_FOLDERS: [&str; 2] = ["node_modules", "target"];
/// This file has invented names, so it is no source.
const THIS_FILE: &str = "tests/docs/names.rs";
/// Names that other projects define.
const FOREIGN_NAMES: [&str; 2] = ["JsonSchema", "strip_text_section"];

/// A path from the top of the repository, or the end of the path of a source file.
const FILE: &str = r"^((\.ci|crates|deploy|docs|helm|proto|services|tests)/[A-Za-z0-9_./-]*|[A-Za-z0-9_./-]+\.(rs|tsx?|py|go|toml|md))$";
/// A path such as `Store::cut`, or the name of a type.
const ITEM: &str = r"^([A-Za-z0-9_]+(::[A-Za-z0-9_]+)+|([A-Z][a-z0-9]+)+)$";
/// A name with underscores: a function, a field, a key or a metric.
const WORD: &str = r"^[a-z]+(_[a-z0-9]+)+$";
/// The words after which the name of an item follows.
const KEYWORDS: [&str; 9] = ["fn", "struct", "enum", "trait", "type", "const", "mod", "rpc", "message"];

struct Source {
    /// The words of its path and of its text.
    words: HashSet<String>,
    /// The names of its items, fields and variants.
    definitions: HashSet<String>,
}

impl Source {
    fn of_file(path: &str) -> Self {
        let text = read(path);
        let words = words_of(path).chain(words_of(&text)).map(String::from).collect();
        let definitions = text.lines().filter_map(defined_name).map(String::from).collect();
        Source { words, definitions }
    }

    /// Returns whether the file defines the last part of a path, and names the other parts.
    fn defines(&self, item: &str) -> bool {
        let name = item.rsplit("::").next().unwrap_or(item);
        self.definitions.contains(name) && item.split("::").all(|part| self.words.contains(part))
    }
}

struct Repository {
    /// The files and folders, relative to the top.
    paths: Vec<String>,
    sources: Vec<Source>,
    file: Regex,
    item: Regex,
    word: Regex,
}

impl Repository {
    fn scan() -> Self {
        let mut paths = Vec::new();
        for folder in TOP_FOLDERS {
            add_paths(folder, &mut paths);
        }
        let sources = paths.iter().filter(|path| is_source(path)).map(|path| Source::of_file(path)).collect();
        let file = Regex::new(FILE).unwrap();
        let item = Regex::new(ITEM).unwrap();
        let word = Regex::new(WORD).unwrap();
        Repository { paths, sources, file, item, word }
    }

    /// Returns whether a name exists, or `None` for a text that is no name of a file or of code.
    fn has(&self, name: &str) -> Option<bool> {
        if FOREIGN_NAMES.contains(&name) {
            None
        } else if self.file.is_match(name) {
            let end = format!("/{}", name.trim_end_matches('/'));
            Some(root().join(name).exists() || self.paths.iter().any(|path| path.ends_with(end.as_str())))
        } else if self.item.is_match(name) {
            Some(self.sources.iter().any(|source| source.defines(name)))
        } else if self.word.is_match(name) {
            Some(self.sources.iter().any(|source| source.words.contains(name)))
        } else {
            None
        }
    }
}

fn add_paths(folder: &str, paths: &mut Vec<String>) {
    let Ok(entries) = fs::read_dir(root().join(folder)) else { return };
    for entry in entries.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = format!("{folder}/{name}");
        let is_folder = entry.file_type().is_ok_and(|kind| kind.is_dir());
        if is_folder && !SKIPPED_FOLDERS.contains(&name.as_str()) {
            add_paths(&path, paths);
        }
        paths.push(path);
    }
}

fn is_source(path: &str) -> bool {
    (path.ends_with(".rs") || path.ends_with(".proto")) && path != THIS_FILE
}

fn is_page(path: &str) -> bool {
    path.ends_with(".md") && FOLDERS_OF_PAGES.iter().any(|folder| path.starts_with(*folder))
}

fn words_of(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(|word| !word.is_empty())
}

/// Returns the name of the item, the field or the variant that a line defines.
fn defined_name(line: &str) -> Option<&str> {
    let code = line.trim_start();
    if code.starts_with("//") {
        return None;
    }
    let words: Vec<&str> = words_of(code).filter(|word| !["pub", "crate", "super"].contains(word)).collect();
    for pair in words.windows(2) {
        if KEYWORDS.contains(&pair[0]) && pair[1] != "fn" {
            return Some(pair[1]);
        }
    }
    let first = *words.first()?;
    let is_field = code.contains(&format!("{first}: "));
    let is_variant = first.starts_with(char::is_uppercase) && !code.contains("::");
    if is_field || is_variant { Some(first) } else { None }
}

#[test]
fn the_contributors_pages_name_only_files_and_code_that_exist() {
    let repository = Repository::scan();
    let further_pages = repository.paths.iter().map(String::as_str).filter(|path| is_page(path));
    let mut pages: Vec<&str> = further_pages.collect();
    pages.extend(PAGES);
    let mut found = 0;
    let mut missing = Vec::new();
    for page in pages {
        let prose: String = read(page).split("```").step_by(2).collect();
        for name in prose.split('`').skip(1).step_by(2) {
            match repository.has(name) {
                Some(true) => found += 1,
                Some(false) => missing.push(format!("{page}: {name}")),
                None => {}
            }
        }
    }
    assert!(missing.is_empty(), "correct these names, or add them to FOREIGN_NAMES: {missing:#?}");
    assert!(found > 200, "only {found} names were checked");

    for name in ["Store::no_such_function", "NoSuchType", "no_such_function", "no_such_file.rs", "crates/no-such"] {
        assert_eq!(repository.has(name), Some(false), "{name}");
    }
}
