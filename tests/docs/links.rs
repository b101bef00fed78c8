//! Checks the links between pages.

use std::path::{Path, PathBuf};

use flamestore_tests::files;

use super::openapi::FILE as OPENAPI;
use super::{read, root};

fn pages(folder: &str) -> impl Iterator<Item = PathBuf> {
    files(&root().join(folder)).into_iter().filter(|file| file.extension().is_some_and(|e| e == "md"))
}

/// Returns the text outside of code blocks.
fn prose(page: &Path) -> String {
    read(page).split("```").step_by(2).collect()
}

/// Returns the file and the anchor of each relative link.
fn links(page: &Path) -> Vec<(PathBuf, String)> {
    let text = prose(page);
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let resolve = |target: &str| {
        let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
        (if file.is_empty() { page.to_owned() } else { page.with_file_name(file) }, anchor.to_owned())
    };
    targets.filter(|target| !target.contains("://")).map(resolve).collect()
}

fn has_heading(page: &Path, anchor: &str) -> bool {
    prose(page).lines().filter(|line| line.starts_with('#')).any(|line| {
        let title = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        title.chars().filter(|c| c.is_alphanumeric() || "-_".contains(*c)).eq(anchor.chars())
    })
}

#[test]
fn links_point_to_existing_files_and_headings() {
    let top = ["README.md", "CONTRIBUTING.md", "SECURITY.md", "CHANGELOG.md", OPENAPI].map(|name| root().join(name));
    let mut broken = Vec::new();
    for page in ["docs", "helm", "deploy"].into_iter().flat_map(pages).chain(top) {
        for (file, anchor) in links(&page) {
            let names_heading = !anchor.is_empty() && file.extension().is_some_and(|e| e == "md");
            if !file.exists() || names_heading && !has_heading(&file, &anchor) {
                broken.push(format!("{}: {}#{anchor}", page.display(), file.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_index_lists_every_page() {
    let index = root().join("docs/README.md");
    let listed = links(&index);
    // A link to a folder lists its pages.
    let is_listed = |page: &PathBuf| *page == index || listed.iter().any(|(file, _)| page.starts_with(file));
    let missing: Vec<_> = pages("docs").filter(|page| !is_listed(page)).collect();
    assert!(missing.is_empty(), "docs/README.md lacks {missing:#?}");
}

#[test]
fn addresses_that_releases_name_still_exist() {
    let list = read("tests/docs/released-addresses.txt");
    let addresses: Vec<&str> = list.lines().filter(|line| !line.starts_with('#')).collect();
    assert!(addresses.len() > 30, "{addresses:?}");
    let exists = |address: &str| {
        let (file, anchor) = address.split_once('#').unwrap_or((address, ""));
        let page = root().join("docs").join(file);
        page.exists() && (anchor.is_empty() || has_heading(&page, anchor))
    };
    let missing: Vec<&str> = addresses.into_iter().filter(|address| !exists(address)).collect();
    assert!(missing.is_empty(), "released files link to {missing:#?}");
}
