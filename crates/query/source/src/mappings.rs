//! The file `.pyroscope.yaml`, in which a repository says where the source of functions and paths is.

use flamestore_model::frame::without_position;
use serde::Deserialize;

use crate::paths::{FileOrigin, with_slashes};
use crate::repository::is_hash;

pub(crate) const FILE: &str = ".pyroscope.yaml";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Mappings {
    source_code: SourceCode,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct SourceCode {
    mappings: Vec<Mapping>,
}

#[derive(Deserialize)]
struct Mapping {
    #[serde(default)]
    path: Vec<Prefix>,
    #[serde(default)]
    function_name: Vec<Prefix>,
    source: Place,
}

#[derive(Deserialize)]
struct Prefix {
    prefix: String,
}

#[derive(Deserialize)]
struct Place {
    local: Option<Local>,
    github: Option<GitHub>,
}

#[derive(Deserialize)]
struct Local {
    #[serde(default)]
    path: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
pub(crate) struct GitHub {
    pub owner: String,
    pub repo: String,
    #[serde(rename = "ref")]
    pub git_ref: String,
    #[serde(default)]
    path: String,
}

impl GitHub {
    /// Returns the version of a Go module in a profiled path, if `ref` is known to be another one.
    pub(crate) fn other_version<'a>(&self, file: &'a str) -> Option<&'a str> {
        let version = file.split_once("@v")?.1.split(['/', '\\', '+']).next()?;
        let is_same = if is_hash(&self.git_ref) {
            // Only a pseudo-version names its commit.
            let commit = version.rsplit_once('-').map(|(_, end)| end).filter(|end| end.len() == 12 && is_hash(end))?;
            commit.bytes().zip(self.git_ref.bytes()).all(|(a, b)| a.eq_ignore_ascii_case(&b))
        } else {
            // The tag of a module in a folder starts with that folder.
            let tag = self.git_ref.rsplit('/').next()?.trim_start_matches('v');
            !tag.starts_with(char::is_numeric) || tag.trim_end_matches(".0") == version.trim_end_matches(".0")
        };
        (!is_same).then_some(version)
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Mapped {
    /// `None` for the repository that has the mappings. The paths then start at their folder.
    pub github: Option<GitHub>,
    /// The paths to try, in this order. They may have `..`.
    pub paths: Vec<String>,
}

impl Mappings {
    /// The error does not quote the file.
    pub(crate) fn parse(text: &str) -> Result<Mappings, String> {
        let parsed: Result<Option<Mappings>, _> = serde_saphyr::from_str(text);
        parsed.map(Option::unwrap_or_default).map_err(|error| match error.location() {
            Some(place) => format!("{FILE} is invalid in line {}", place.line()),
            None => format!("{FILE} is invalid"),
        })
    }

    /// Applies the mapping with the longest prefix.
    pub(crate) fn apply(&self, function: &str, file: &str) -> Option<Mapped> {
        let file = with_slashes(file);
        let in_goroot = FileOrigin { function, binary: "", root_path: "" }.in_goroot(&file);
        // Profilers separate the packages of Java with slashes or with dots.
        let function = without_position(function).replace('/', ".");
        let mut matches = Vec::new();
        for mapping in &self.source_code.mappings {
            for Prefix { prefix } in &mapping.path {
                let rest = in_goroot.iter().chain([&file]).find_map(|path| path.strip_prefix(prefix.as_str()));
                matches.extend(rest.map(|rest| PrefixMatch { mapping, length: prefix.len(), rest }));
            }
            for Prefix { prefix } in &mapping.function_name {
                let is_match = function.starts_with(&prefix.replace('/', "."));
                matches.extend(is_match.then_some(PrefixMatch { mapping, length: prefix.len(), rest: &file }));
            }
        }
        let PrefixMatch { mapping, rest, .. } = matches.into_iter().rev().max_by_key(|found| found.length)?;
        let Place { local, github } = &mapping.source;
        let folder = github.as_ref().map(|github| &github.path).or(local.as_ref().map(|local| &local.path))?;
        // The prefix of a Go module ends before its version.
        let rest = rest.strip_prefix("@v").and_then(|rest| rest.split_once('/')).map_or(rest, |(_, rest)| rest);
        // The path of a class is its whole package, also if the prefix is a part of that.
        let is_class = rest != file && !file.starts_with('/') && file.ends_with(".java");
        let ends = is_class.then_some(file.as_str()).into_iter().chain([rest]);
        Some(Mapped { github: github.clone(), paths: ends.map(|end| format!("{folder}/{end}")).collect() })
    }
}

struct PrefixMatch<'a> {
    mapping: &'a Mapping,
    length: usize,
    /// The part of the profiled path that follows the folder of the mapping.
    rest: &'a str,
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "
version: v1
source_code:
  mappings:
    - { function_name: [{ prefix: org/shop }], language: java, source: { local: { path: src/main/java } } }
    - { function_name: [{ prefix: org/shop/gen }], language: java, source: { local: { path: gen } } }
    - { path: [{ prefix: /none }, { prefix: /app/src }], language: python, source: { local: { path: lib } } }
    - path: [{ prefix: github.com/a/b }]
      language: go
      source: { github: { owner: a, repo: b, ref: 1.10 } }
";

    #[test]
    fn the_longest_prefix_decides() {
        let mappings = Mappings::parse(TEXT).unwrap();
        let path = |function, file| mappings.apply(function, file).map(|mapped| mapped.paths.join(" "));
        assert_eq!(path("org.shop.Cart.add", "org/shop/Cart.java").unwrap(), "src/main/java/org/shop/Cart.java");
        assert_eq!(path("org/shop/gen/Api.get", "org/shop/gen/Api.java").unwrap(), "gen/org/shop/gen/Api.java");
        assert_eq!(path("add", "/app/src/cart.py").unwrap(), "lib//cart.py");
        assert_eq!(path("add", "/srv/cart.py"), None);
        let module = mappings.apply("github.com/a/b/c.Do", "github.com/a/b@v1.10.0/c/do.go").unwrap();
        assert_eq!(module.paths, ["/c/do.go"]);
        assert_eq!(module.github.unwrap().git_ref, "1.10");
    }

    #[test]
    fn goroot_stands_for_any_installation_of_go() {
        let text = "source_code: {mappings: [{path: [{prefix: $GOROOT/src}], source: {local: {path: go}}}]}";
        let mappings = Mappings::parse(text).unwrap();
        for file in ["/usr/local/go/src/log/log.go", "log/log.go", "$GOROOT/src/log/log.go"] {
            assert_eq!(mappings.apply("log.Print", file).unwrap().paths, ["go//log/log.go"], "{file}");
        }
        assert_eq!(mappings.apply("shop/log.Print", "/src/log/log.go"), None);
    }

    #[test]
    fn an_empty_file_has_no_mappings_and_an_error_names_its_line() {
        assert!(Mappings::parse("# none\n").unwrap().apply("f", "a.go").is_none());
        assert_eq!(
            Mappings::parse("source_code:\n  mappings: 3").err().unwrap(),
            ".pyroscope.yaml is invalid in line 2"
        );
    }

    #[test]
    fn a_ref_must_not_contradict_the_version_of_a_module() {
        for (git_ref, version, differs) in [
            ("v1.10.0", "v1.12.0", true),
            ("c/v1.10", "v1.10.0+incompatible", false),
            ("v1.1", "v1.10.0", true),
            ("0123456", "v1.12.0", false),
            ("0123456", "v0.0.0-20260101000000-0123456789ab", false),
            ("0123456", "v0.0.0-20260101000000-ba9876543210", true),
            ("go1.25.0", "v0.0.1-go1.25.0.linux-amd64", false),
        ] {
            let github = GitHub { owner: "a".into(), repo: "b".into(), git_ref: git_ref.into(), path: String::new() };
            let file = format!("/go/pkg/mod/github.com/a/b@{version}/do.go");
            assert_eq!(github.other_version(&file).is_some(), differs, "{git_ref} {version}");
        }
    }
}
