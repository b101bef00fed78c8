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

/// Returns the names of the packages of the workspace.
pub(crate) fn members() -> Result<Vec<String>, Failure> {
    members_where(|_| true)
}

/// Returns the names of the packages that have no `doctest = false`.
pub(crate) fn members_with_doctests() -> Result<Vec<String>, Failure> {
    members_where(|package| package["targets"].as_array().into_iter().flatten().any(|target| target["doctest"] == true))
}

fn members_where(is_wanted: impl Fn(&Value) -> bool) -> Result<Vec<String>, Failure> {
    let args = ["metadata", "--format-version=1", "--no-deps"];
    let metadata: Value = serde_json::from_str(&stdout(cargo_command().args(args))?)?;
    let packages = metadata["packages"].as_array().into_iter().flatten().filter(|package| is_wanted(package));
    Ok(packages.map(|package| field(package, "name").to_owned()).collect())
}

/// Whether a name starts like those of the packages of the workspace, in every revision.
pub(crate) fn is_own_package(name: &str) -> bool {
    name.starts_with("flamestore") || name.starts_with("flamectl")
}

/// Returns a string field of a package, or an empty string.
pub(crate) fn field<'a>(package: &'a Value, name: &str) -> &'a str {
    package[name].as_str().unwrap_or_default()
}
