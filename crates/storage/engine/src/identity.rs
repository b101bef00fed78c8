//! The id of the ingester, saved in its data folder. Block ids are derived from it.

use std::io::ErrorKind;
use std::path::Path;

use flamestore_clock::Rng;
use flamestore_model::{Fault, ProfileId};
use flamestore_objstore::create_private_dir;

use crate::small_file;

const FILE: &str = "ingester-id";
/// Maximum size of the file. A larger file is invalid.
const MAX_BYTES: u64 = 128;
const MAX_PROCESS_BYTES: usize = 63;
/// Number of random hexadecimal digits after the process name.
const RANDOM_DIGITS: usize = 12;

/// Reads the id, or creates a random one at the first start. A new id starts with `process`, the name of the process,
/// so that operators recognise it.
pub fn load_or_make(dir: &Path, rng: &dyn Rng, process: &str) -> Result<String, Fault> {
    let path = dir.join(FILE);
    let failed = |e| small_file::failed(&path, e);
    match std::fs::metadata(&path) {
        Ok(meta) if meta.len() <= MAX_BYTES => {
            let name = std::fs::read_to_string(&path).map_err(failed)?;
            if !name.trim().is_empty() {
                return Ok(name.trim().to_owned());
            }
        }
        Ok(_) => {}
        Err(e) if e.kind() == ErrorKind::NotFound => {
            let random = ProfileId(rng.next_u128().to_be_bytes()).to_string();
            let name = match process {
                "" => random,
                process => format!("{}-{}", sanitized(process), &random[random.len() - RANDOM_DIGITS..]),
            };
            let written = create_private_dir(dir).map_err(failed);
            written.and_then(|()| small_file::replace(dir, FILE, name.as_bytes())).map_err(|mut fault| {
                let advice = "check its owner and the disk, or choose another with -pyroscopedb.data-path";
                fault.message = format!("cannot write to the data folder {}: {advice}", dir.display()).into();
                fault
            })?;
            return Ok(name);
        }
        Err(e) => return Err(failed(e)),
    }
    Err(Fault::corrupt(format!(
        "{} does not hold a name: restore it; deleting it is safe only if the log beside it is empty",
        path.display()
    )))
}

/// Makes the next start create a new id.
pub(crate) fn forget(dir: &Path) -> Result<(), Fault> {
    small_file::remove(dir, FILE)
}

/// Removes all characters of a process name except ASCII letters, digits, dots and dashes, and truncates it.
fn sanitized(process: &str) -> String {
    let allowed = |c: &char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.');
    process.chars().filter(allowed).take(MAX_PROCESS_BYTES).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_clock::SeededRng;

    use super::*;

    #[test]
    fn the_name_stays_and_an_empty_file_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let name = load_or_make(dir.path(), &SeededRng::new(1), "").unwrap();
        assert_eq!(load_or_make(dir.path(), &SeededRng::new(2), "host").unwrap(), name);
        std::fs::write(dir.path().join(FILE), "").unwrap();
        assert!(load_or_make(dir.path(), &SeededRng::new(3), "").unwrap_err().message.contains("restore it"));
    }

    #[test]
    fn the_error_for_an_unwritable_folder_names_the_flag() {
        let dir = tempfile::tempdir().unwrap();
        // Permissions would not stop root.
        std::os::unix::fs::symlink("missing", dir.path().join("new")).unwrap();
        std::fs::create_dir_all(dir.path().join("existing/ingester-id.draft")).unwrap();
        for folder in ["new", "existing"] {
            let fault = load_or_make(&dir.path().join(folder), &SeededRng::new(1), "").unwrap_err();
            assert!(fault.message.ends_with("choose another with -pyroscopedb.data-path"), "{fault}");
        }
    }

    #[test]
    fn a_new_name_starts_with_the_process_name() {
        let dir = tempfile::tempdir().unwrap();
        let name = load_or_make(dir.path(), &SeededRng::new(1), "ingester-0/\u{fc}").unwrap();
        assert!(name.starts_with("ingester-0-") && name.len() == "ingester-0-".len() + RANDOM_DIGITS, "{name}");
    }
}
