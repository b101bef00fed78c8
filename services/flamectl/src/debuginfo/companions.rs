//! Finds the `.dwp` package or the shared file of dwz that completes the DWARF of a file.

use std::fs::File;
use std::path::{Path, PathBuf};

use flamestore_symtab::{Companion, Link};

/// The companions on the command line.
pub(super) struct Companions<'a>(Vec<Given<'a>>);

struct Given<'a> {
    path: &'a Path,
    is_used: bool,
}

pub(super) struct Found {
    pub(super) file: File,
    pub(super) bytes: u64,
    /// Whether it is on the command line.
    pub(super) is_given: bool,
}

impl<'a> Companions<'a> {
    /// Also returns the other files.
    pub(super) fn among(paths: &'a [PathBuf]) -> (Self, Vec<&'a Path>) {
        let (companions, others): (Vec<_>, _) =
            paths.iter().map(PathBuf::as_path).partition(|path| open(path).is_some());
        (Companions(companions.into_iter().map(|path| Given { path, is_used: false }).collect()), others)
    }

    /// Returns the companion of the file at `path`.
    pub(super) fn find(&mut self, path: &Path, link: &Link) -> Option<Found> {
        let usual = match &link.path {
            // A link is relative to the file itself, not to a symbolic link such as those in `.build-id`.
            Some(link) => vec![path.canonicalize().ok()?.with_file_name(link)],
            None => vec![path.with_added_extension("dwp"), path.with_extension("dwp")],
        };
        // A shared file has an id, but a package only has its name.
        let is_named =
            |given: &Path| link.path.is_some() || usual.iter().any(|usual| usual.file_name() == given.file_name());
        let mut given: Vec<&Path> = self.0.iter().map(|given| given.path).filter(|given| is_named(given)).collect();
        given.sort_by_key(|given| given.parent() != path.parent());
        let matching = |path| Some((path, open(path).filter(|(_, found)| *found == link.companion)?.0));
        // GCC's ids of units stay the same for many changes of code, so a package of an earlier build can seem to match.
        let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
        let recent =
            usual.iter().map(PathBuf::as_path).filter(|usual| link.path.is_some() || modified(usual) >= modified(path));
        let (found, file) = given.iter().copied().chain(recent).find_map(matching)?;
        self.0.iter_mut().for_each(|given| given.is_used |= given.path == found);
        Some(Found { bytes: file.metadata().ok()?.len(), file, is_given: given.contains(&found) })
    }

    pub(super) fn unused(&self) -> impl Iterator<Item = &'a Path> {
        self.0.iter().filter(|given| !given.is_used).map(|given| given.path)
    }
}

fn open(path: &Path) -> Option<(File, Companion)> {
    // Opening a pipe would wait for a writer.
    let file = path.is_file().then(|| File::open(path))?.ok()?;
    let companion = Companion::of_file(&file)?;
    Some((file, companion))
}
