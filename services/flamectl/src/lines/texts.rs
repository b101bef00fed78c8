//! Chooses where the text of each file comes from: the server, or a local checkout.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::path::Path;

use super::checkout::Checkout;
use super::served::{self, Served};
use super::{Report, revision, source_text};
use crate::client::Client;
use crate::failure::Failure;

/// The text of a file, ready to print.
#[derive(Debug)]
pub(super) struct Text {
    /// The place that it is from.
    pub(super) origin: String,
    /// Its page in the repository, if the server has found one.
    pub(super) url: Option<String>,
    pub(super) lines: Vec<String>,
}

/// Gives each file its text, or the reason why it has none. Returns warnings about the checkout.
///
/// With `folder`, the server is not asked. Without it, the current folder has the files that the server does not serve.
pub(super) fn add(client: &Client, report: &mut Report, folder: Option<&Path>) -> Result<BTreeSet<String>, Failure> {
    let names: Vec<String> = report.builds.iter().flat_map(|build| &build.files).map(|it| it.file.clone()).collect();
    let checkout = LazyCell::new(|| Checkout::scan(folder.unwrap_or(Path::new(".")), &names));
    let mut warnings = BTreeSet::new();
    for build in &mut report.builds {
        let mut texts = Vec::new();
        let mut local_paths = Vec::new();
        for file in &build.files {
            let served = match folder {
                None if !file.lines.is_empty() => served::fetch(client, &report.function, build, file)?,
                _ => Served::NotSetUp(None),
            };
            texts.push(match served {
                Served::Text(source) => {
                    Ok(Text { origin: source.origin(), lines: source_text::lines(&source.text), url: source.url })
                }
                Served::Absent(why) => Err(why),
                Served::NotSetUp(why) => {
                    local_paths.extend(checkout.find(file).ok().filter(|_| !file.external));
                    checkout.read(file).map_err(|local| why.map_or(local.clone(), |why| format!("{why}; {local}")))
                }
            });
        }
        if !local_paths.is_empty() {
            warnings.extend(revision::warnings(&checkout.root, &build.git_ref, &local_paths));
        }
        build.texts = texts;
    }
    Ok(warnings)
}
