//! Checks that no dependency needs a newer compiler than the `rust-version` of the workspace.

use serde_json::Value;

use crate::packages::{field, third_party};
use crate::shell::Failure;

pub(crate) fn check() -> Result<(), Failure> {
    let declared = env!("CARGO_PKG_RUST_VERSION");
    match newer_than(declared, &third_party()?).join(", ").as_str() {
        "" => Ok(()),
        newer => Err(Failure(format!("rust-version in Cargo.toml is {declared}, but {newer}"))),
    }
}

fn newer_than(declared: &str, packages: &[Value]) -> Vec<String> {
    let newer = packages.iter().filter(|package| parse(field(package, "rust_version")) > parse(declared));
    newer.map(|package| format!("{} needs {}", field(package, "name"), field(package, "rust_version"))).collect()
}

fn parse(version: &str) -> [u32; 3] {
    let mut parts = version.split('.').map_while(|part| part.parse().ok());
    std::array::from_fn(|_| parts.next().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        let packages = [Some("1.9"), Some("1.90.0"), Some("1.90.1"), Some("1.100"), None];
        let packages = packages.map(|version| json!({"name": "a", "rust_version": version}));
        assert_eq!(newer_than("1.90", &packages), ["a needs 1.90.1", "a needs 1.100"]);
    }
}
