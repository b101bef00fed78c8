//! Reads the packages of the build from `cargo metadata`.

use serde_json::Value;

use crate::shell::{Failure, cargo_command, host, stdout};

/// Returns the metadata of the third-party packages for this platform.
pub(crate) fn third_party() -> Result<Vec<Value>, Failure> {
    let args = ["metadata", "--format-version=1", "--locked", "--filter-platform", &host()?];
    let metadata: Value = serde_json::from_str(&stdout(cargo_command().args(args))?)?;
    let packages = metadata["packages"].as_array().into_iter().flatten();
    Ok(packages.filter(|package| !package["source"].is_null()).cloned().collect())
}

/// Returns a string field of a package, or an empty string.
pub(crate) fn field<'a>(package: &'a Value, name: &str) -> &'a str {
    package[name].as_str().unwrap_or_default()
}
