//! The version and build of this binary.

use std::env::consts::{ARCH, OS};

pub(crate) const NUMBER: &str = env!("CARGO_PKG_VERSION");

/// The commit of the build, or `unknown` if the build did not set it.
pub(crate) const REVISION: &str = match option_env!("FLAMESTORE_REVISION") {
    Some(revision) => revision,
    None => "unknown",
};
pub(crate) const BRANCH: &str = match option_env!("FLAMESTORE_BRANCH") {
    Some(branch) => branch,
    None => "unknown",
};

/// The minimum supported Rust version.
pub(crate) const COMPILER: &str = concat!("rust ", env!("CARGO_PKG_RUST_VERSION"));

/// The output of `-version`.
pub(crate) fn line() -> String {
    format!("flamestore, version {NUMBER} (branch: {BRANCH}, revision: {REVISION})")
}

/// The label values of `pyroscope_build_info`. Dashboards show the compiler as `goversion`.
pub(crate) fn labels() -> [&'static str; 6] {
    [NUMBER, REVISION, BRANCH, COMPILER, OS, ARCH]
}
