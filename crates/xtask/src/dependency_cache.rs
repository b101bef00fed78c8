//! Copies compiled third-party packages between target folders.
//!
//! The packages of the workspace are left out. Cargo judges them by the times of their files, and gives them the same
//! names in every checkout, so it could take those of another revision for current ones.

use std::collections::BTreeSet;
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;

use crate::packages::is_own_package;
use crate::shell::{Failure, command, finish, output, root, target_dir};

/// If one of these files changes, some of the cached packages are no longer needed.
const SETTINGS: [&str; 4] = ["Cargo.lock", "Cargo.toml", ".cargo/config.toml", ".cargo/jemalloc.mk"];
/// The subfolder of the cache folder that this module owns.
const FOLDER: &str = "flamestore-dependencies";
/// Holds the hash of the settings. It is written last, so a cache without it is incomplete.
const STAMP: &str = "settings.hash";

/// Replaces the cache with the dependencies in `target/debug`, unless it has those of the same settings.
pub(crate) fn save(cache: &Path) -> Result<(), Failure> {
    let cache = std::path::absolute(cache)?.join(FOLDER);
    let settings = settings_hash()?;
    if fs::read_to_string(cache.join(STAMP)).is_ok_and(|known| known == settings) {
        return Ok(());
    }
    if cache.exists() {
        fs::remove_dir_all(&cache)?;
    }
    copy(&target_dir().join("debug"), &cache)?;
    fs::write(cache.join(STAMP), settings)?;
    eprintln!("xtask: saved the compiled dependencies to {}", cache.display());
    Ok(())
}

/// Copies the cached dependencies to a new `target/debug`, if they are of the same settings.
pub(crate) fn restore(cache: &Path) -> Result<(), Failure> {
    let target = target_dir().join("debug");
    // Compiled crates work only with the very files of the dependencies that they were compiled with.
    let units = names(&target.join(".fingerprint"))?;
    if units.iter().any(|unit| is_own_package(unit) && !unit.starts_with(env!("CARGO_PKG_NAME"))) {
        eprintln!("xtask: {} is in use, so the cache is not needed", target.display());
        return Ok(());
    }
    let cache = std::path::absolute(cache)?.join(FOLDER);
    let settings = settings_hash()?;
    if !fs::read_to_string(cache.join(STAMP)).is_ok_and(|known| known == settings) {
        eprintln!("xtask: {} is missing, or is of another compiler or other settings", cache.display());
        return Ok(());
    }
    copy(&cache, &target)
}

fn settings_hash() -> Result<String, Failure> {
    let mut hasher = DefaultHasher::new();
    output(Path::new("rustc"), &["--version", "--verbose"])?.hash(&mut hasher);
    for file in SETTINGS {
        fs::read(root().join(file))?.hash(&mut hasher);
    }
    Ok(hasher.finish().to_string())
}

/// Copies the artifacts of third-party packages with their timestamps. Cargo rebuilds those that do not match.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<(), Failure> {
    let units = names(&from.join(".fingerprint"))?;
    let third_party = units.iter().filter(|unit| !is_own_package(unit));
    let third_party: BTreeSet<&str> = third_party.filter_map(|unit| hash(unit)).collect();
    for folder in [".fingerprint", "build", "deps"] {
        let source = from.join(folder);
        let destination = std::path::absolute(to.join(folder))?;
        fs::create_dir_all(&destination)?;
        let mut names = names(&source)?;
        names.retain(|name| hash(name).is_some_and(|hash| third_party.contains(hash)));
        for batch in names.chunks(500) {
            finish(command("cp").arg("-a").args(batch).arg(&destination).current_dir(&source))?;
        }
    }
    Ok(())
}

fn names(folder: &Path) -> Result<Vec<String>, Failure> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

/// Returns the hash in a name such as `libserde-0a1b.rlib`.
fn hash(name: &str) -> Option<&str> {
    Some(name.split('.').next()?.rsplit_once('-')?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn artifacts_of_the_workspace_are_not_copied() {
        let from = tempfile::tempdir().unwrap();
        let to = tempfile::tempdir().unwrap();
        let files = [
            (".fingerprint/zstd-sys-01/lib", true),
            ("build/zstd-sys-01/output", true),
            ("deps/libzstd_sys-01.rlib", true),
            (".fingerprint/flamestore-tests-02/test", false),
            ("deps/all-02", false),
        ];
        for (file, _) in files {
            fs::create_dir_all(from.path().join(file).parent().unwrap()).unwrap();
            fs::write(from.path().join(file), "").unwrap();
        }
        copy(from.path(), to.path()).unwrap();
        assert_eq!(files.map(|(file, _)| (file, to.path().join(file).exists())), files);
    }
}
