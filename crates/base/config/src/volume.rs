//! Chooses the folders of the bucket and the log in the volume of the image.
//!
//! The configuration file of the image names `bucket` and `local`. Arguments of a container replace that file, and
//! older images then used the defaults of the keys. A volume can therefore have data in either folder.

use std::cmp::Ordering;
use std::fs;
use std::path::Path;

use crate::keys::registry;
use crate::values::ConfigValues;

/// The image sets this variable to its volume, which is also its working directory.
pub(crate) const VARIABLE: &str = "FLAMESTORE_VOLUME";
const FOLDERS: [(&str, &str); 2] = [("storage.filesystem.dir", "bucket"), ("pyroscopedb.data_path", "local")];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Content {
    Missing,
    /// An empty folder may be a mount point for the data.
    Empty,
    Files,
}

impl Content {
    fn of(folder: &Path) -> Content {
        let Ok(entries) = fs::read_dir(folder) else { return Content::Missing };
        let has_files = entries.flatten().any(|entry| {
            !entry.file_type().is_ok_and(|kind| kind.is_dir()) || Content::of(&entry.path()) == Content::Files
        });
        if has_files { Content::Files } else { Content::Empty }
    }
}

/// Sets each key to the folder that has the data, unless the user chose another folder or working directory.
pub(crate) fn choose_folders(volume: &Path, values: &mut ConfigValues) -> Result<(), String> {
    if fs::canonicalize(".").ok() != fs::canonicalize(volume).ok() {
        return Ok(());
    }
    for (path, name) in FOLDERS {
        let key = registry().by_path(path).ok_or_else(|| format!("{path}: there is no such key"))?;
        let (standard, older) = (volume.join(name), volume.join(key.default.trim_start_matches("./")));
        let is_given = values.is_given(path);
        if is_given && values.get(path).and_then(|value| value.as_str()).map(Path::new) != Some(&standard) {
            continue;
        }
        let contents = (Content::of(&standard), Content::of(&older));
        let uses_older = match contents.0.cmp(&contents.1) {
            Ordering::Less => true,
            Ordering::Greater => false,
            // If both exist, the same arguments select the same folder as with an older image.
            Ordering::Equal => contents.0 != Content::Missing && !is_given,
        };
        let (used, other) = if uses_older { (older, standard) } else { (standard, older) };
        let (used, other) = (used.display(), other.display());
        if contents == (Content::Files, Content::Files) {
            values.notes.push(format!(
                "{path}: using {used}; {other} also has data, which is read only with -{}={other}",
                key.flag
            ));
        } else if uses_older {
            values.notes.push(format!("{path}: using the existing folder {used} instead of {other}"));
        }
        values.set(key, &used.to_string().into()).map_err(|why| format!("{path}: {why}"))?;
    }
    Ok(())
}
