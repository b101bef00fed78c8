//! Compares the manual with the product.

mod commands;
mod figures;
mod links;
mod messages;
mod names;
mod openapi;
mod snippets;
mod terms;
mod tutorial;
mod warnings;

use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the repository").to_owned()
}

/// Reads a file. A relative path starts at the root of the repository.
fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// Returns the first code block below a second-level heading.
pub(crate) fn snippet(page: &str, heading: &str) -> String {
    let text = read(page);
    let section = text.split("\n## ").find(|section| section.lines().next() == Some(heading));
    let block = section.and_then(|section| section.split("```").nth(1)?.split_once('\n'));
    block.unwrap_or_else(|| panic!("{page} has no code below {heading:?}")).1.to_owned()
}

/// Replaces texts, each of which must occur.
pub(crate) fn replaced(text: &str, replacements: &[(&str, &str)]) -> String {
    replacements.iter().fold(text.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "{from:?} is missing in:\n{text}");
        text.replace(from, to)
    })
}
