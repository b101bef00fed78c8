//! Stored data of older versions in `tests/golden`. Each generation has a folder with the data and the query results
//! that were recorded when it was written.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::files;

/// 2025-11-21T04:00:00Z, in seconds.
pub const START: i64 = 1_763_697_600;
/// Flags that disable all limits on the age of profiles.
pub const TIMELESS: [&str; 4] = [
    "-validation.reject-older-than=0",
    "-retention-period=0",
    "-querier.max-query-lookback=0",
    "-querier.max-query-length=0",
];
const ANSWERS: &str = "answers.json";

pub fn folder(kind: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("golden").join(kind)
}

/// Returns all generations of `buckets`, `logs` or `recovery`, with the recorded query results.
pub fn generations(kind: &str) -> Vec<(PathBuf, Value)> {
    let read = |generation: std::io::Result<std::fs::DirEntry>| {
        let generation = generation.expect("a folder").path();
        let text = std::fs::read_to_string(generation.join(ANSWERS)).expect("its answers");
        (generation, serde_json::from_str(&text).expect("JSON"))
    };
    let found: Vec<_> = std::fs::read_dir(folder(kind)).expect("generations").map(read).collect();
    assert!(!found.is_empty(), "found no generation");
    found
}

/// Returns the folder for a new generation, whose name is in `FLAMESTORE_GENERATION`.
pub fn next_generation(kind: &str) -> PathBuf {
    let name = std::env::var("FLAMESTORE_GENERATION").expect("FLAMESTORE_GENERATION is the new folder's name");
    let to = folder(kind).join(name);
    assert!(!to.exists(), "{} exists: generations must not be overwritten", to.display());
    to
}

pub fn write_answers(generation: &Path, answers: &Value) {
    let text = serde_json::to_string_pretty(answers).expect("JSON");
    std::fs::write(generation.join(ANSWERS), text + "\n").expect("its answers");
}

/// Returns a flag with a configuration that samples a service but keeps nearly all of its profiles, so that they have
/// an annotation.
pub fn sampling(dir: &Path, service: &str) -> String {
    let config = format!(
        "limits:\n  \
           distributor_usage_groups: {{ most: '{{service_name=\"{service}\"}}' }}\n  \
           distributor_sampling: {{ usage_groups: {{ most: {{ probability: 0.999999999 }} }} }}\n"
    );
    let path = dir.join("config.yaml");
    std::fs::write(&path, config).expect("a configuration");
    format!("-config.file={}", path.display())
}

/// Copies the files for which `is_wanted` returns true. It gets the path relative to `from`.
pub fn copy(from: &Path, to: &Path, is_wanted: impl Fn(&Path) -> bool) {
    for file in files(from) {
        let name = file.strip_prefix(from).expect("below it");
        if is_wanted(name) {
            let copy = to.join(name);
            std::fs::create_dir_all(copy.parent().expect("a folder")).expect("a folder");
            std::fs::copy(&file, copy).expect("a copy");
        }
    }
}
