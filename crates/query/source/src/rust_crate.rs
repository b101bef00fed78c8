//! Tells the files of Rust crates apart. The SDK for Rust sends only the name of a file, and every crate has a `lib.rs`.

/// A function whose profile has a file such as `lib.rs`, without folders.
pub(crate) struct RustFunction<'a> {
    pub crate_name: &'a str,
    function: &'a str,
}

impl<'a> RustFunction<'a> {
    pub(crate) fn of(function: &'a str, file: &str) -> Option<Self> {
        let (start, _) = function.split_once("::").filter(|_| file.ends_with(".rs") && !file.contains(['/', '\\']))?;
        let crate_name = start.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next()?;
        Some(RustFunction { crate_name, function })
    }

    /// Counts the folders of a path that have the name of the crate, or of a module of the function.
    pub(crate) fn named_folders(&self, path: &str) -> usize {
        let is_named = |folder: &&str| {
            let name = folder.replace('-', "_");
            self.function.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == name)
        };
        path.rsplit('/').skip(1).filter(is_named).count()
    }

    /// Whether the file belongs to the crate of the function. `manifest` is the text at its [`manifest_path`].
    pub(crate) fn is_in(&self, path: &str, manifest: &str) -> bool {
        let quoted = format!("\"{}\"", self.crate_name);
        let names_crate = |line: &str| {
            let setting = line.split_once('=');
            setting
                .is_some_and(|(key, value)| key.trim() == "name" && value.trim().replace('-', "_").starts_with(&quoted))
        };
        manifest.lines().any(names_crate) || path.replace('-', "_").contains(&format!("/bin/{}", self.crate_name))
    }
}

pub(crate) fn manifest_path(path: &str) -> String {
    let path = format!("/{path}");
    let package = path.rsplit_once("/src/").or(path.rsplit_once('/')).map_or("", |(folder, _)| folder);
    format!("{package}/Cargo.toml").trim_start_matches('/').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manifest_beside_the_sources_names_the_crate() {
        assert_eq!(["src/a/b.rs", "cart/src/lib.rs"].map(manifest_path), ["Cargo.toml", "cart/Cargo.toml"]);
        let manifest = "[package]\nname = \"shop-cart\"\n[dependencies]\nserde = \"1\"";
        let is_own = |function| RustFunction::of(function, "lib.rs").unwrap().is_in("cart/src/lib.rs", manifest);
        assert!(is_own("shop_cart::add") && is_own("<shop_cart::Cart as serde::Serialize>::serialize"));
        assert!(!is_own("serde::add") && !is_own("shop::add"));
    }
}
