//! Finds the binaries of a profile on this machine, and uploads them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use flamestore_model::BuildId;
use flamestore_pprof::Profile;

use super::upload;
use crate::client::Client;

/// A binary in which a profile has addresses without names.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UnnamedBinary {
    path: String,
    build_id: String,
}

pub(crate) fn unnamed_binaries(profile: &Profile) -> BTreeSet<UnnamedBinary> {
    let unnamed = profile.locations.iter().filter(|location| location.first_line == location.end_line);
    let mappings = BTreeSet::from_iter(unnamed.map(|location| location.mapping as usize));
    let binary = |index: usize| {
        let mapping = profile.mappings.get(index)?;
        let build_id = BuildId::of_mapping(profile.str(mapping.build_id))?.to_string();
        Some(UnnamedBinary { path: profile.str(mapping.filename).to_owned(), build_id })
    };
    mappings.into_iter().filter_map(binary).collect()
}

/// Uploads the files with these build ids that have names. Such a file can be a debug file of the system, at the path of the
/// profile, or in the current folder. A failure only leaves addresses, so it is a warning.
pub(crate) fn upload_local(client: &Client, binaries: &BTreeSet<UnnamedBinary>) {
    for UnnamedBinary { path, build_id } in binaries {
        let (folder, file) = build_id.split_at(2);
        let debug_file = PathBuf::from(format!("/usr/lib/debug/.build-id/{folder}/{file}.debug"));
        let here = Path::new(path).file_name().map(PathBuf::from);
        for candidate in [debug_file].into_iter().chain(here).chain([PathBuf::from(path)]) {
            if let Err(failure) = upload::if_of_build(client, &candidate, build_id) {
                note!("flamectl: warning: {}", failure.at(candidate.display()));
            }
        }
    }
}
