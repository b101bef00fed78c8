//! Reads the version of a library or a runtime from the path at which it is installed.

use flamestore_report::regressions::ObservedChangeKind;

/// A runtime, and the texts that come before its version in a path.
const RUNTIMES: [(&str, &[&str]); 6] = [
    ("go", &["golang.org/toolchain@v0.0.1-go", "/sdk/go", "/lib/go-", "/hostedtoolcache/go/", "/Cellar/go/"]),
    ("python", &["/lib/python", "/lib64/python", "/libpython", "/bin/python"]),
    ("ruby", &["/lib/ruby/gems/", "/lib/ruby/", "/bundle/ruby/", "/libruby.so."]),
    ("node", &["/versions/node/v", "/node-v"]),
    ("java", &["/jvm/java-", "/jvm/temurin-", "/jdk-", "/openjdk-"]),
    (".NET", &["/Microsoft.NETCore.App/"]),
];

/// A library or a runtime, whatever its version.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Package {
    pub(super) kind: ObservedChangeKind,
    /// For a Go module, its owner and its name.
    name: String,
}

impl Package {
    /// The scope of a package of npm is part of its name.
    pub(super) fn short_name(&self) -> &str {
        if self.name.starts_with('@') { &self.name } else { self.name.rsplit('/').next().unwrap_or_default() }
    }
}

/// Returns the runtime that a path belongs to, and its version.
pub(super) fn runtime(path: &str) -> Option<(Package, String)> {
    let path = path.replace('\\', "/");
    RUNTIMES.iter().find_map(|(name, starts)| {
        let version = starts.iter().find_map(|start| leading_number(path.split_once(start)?.1))?;
        Some((Package { kind: ObservedChangeKind::Runtime, name: (*name).to_owned() }, version.to_owned()))
    })
}

/// Returns the innermost library that a path belongs to, and its version.
pub(super) fn library(path: &str) -> Option<(Package, String)> {
    let parts = Vec::from_iter(path.split(['/', '\\']));
    let (name, version) = (1..=parts.len()).rev().find_map(|length| library_at_end(&parts[..length]))?;
    Some((Package { kind: ObservedChangeKind::Library, name }, version.to_owned()))
}

/// Returns the library whose folder or archive is the last of some parts of a path.
fn library_at_end<'a>(parts: &[&'a str]) -> Option<(String, &'a str)> {
    let owned = |(name, version): (&str, &'a str)| (name.to_owned(), version);
    match *parts {
        [.., ".pnpm" | ".bun", folder] => of_pnpm(folder),
        [.., "registry", "src", _, folder] | [.., "gems", folder] | [.., "rust", "deps", folder] => {
            at_dash(folder).map(owned)
        }
        [.., ".nuget", "packages", name, version] => starts_with_digit(version).then(|| owned((name, version))),
        [.., "golang.org", folder] if folder.starts_with("toolchain@") => None,
        [ref owners @ .., folder] if folder.contains("@v") => of_go_module(owners, folder),
        [.., file] => of_archive(file).map(owned),
        [] => None,
    }
}

/// Reads `@scope+name@1.2.3`, which the versions of its peers can follow.
fn of_pnpm(folder: &str) -> Option<(String, &str)> {
    let (at, _) = folder.match_indices('@').find(|(at, _)| *at > 0)?;
    let version = folder[at + 1..].split(['_', '(', '+']).next()?;
    starts_with_digit(version).then(|| (folder[..at].replace('+', "/"), version))
}

/// Reads `github.com/!burnt!sushi/toml@v1.3.2`. A major version, as in `chi/v5` or `yaml.v3`, is no part of the name.
fn of_go_module<'a>(owners: &[&str], folder: &'a str) -> Option<(String, &'a str)> {
    let (last, version) = folder.split_once("@v").filter(|(_, version)| starts_with_digit(version))?;
    let is_major = |text: &str| text.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok());
    let last = last.rsplit_once('.').filter(|(_, end)| is_major(end)).map_or(last, |(name, _)| name);
    let mut names = owners.iter().copied().chain([last]).filter(|part| !is_major(part)).rev();
    let name = names.next()?;
    let module = format!("{}/{name}", names.next().unwrap_or_default());
    Some((with_capitals(&module), version.trim_end_matches("+incompatible")))
}

/// Go's module cache writes a capital as `!` and the small letter.
fn with_capitals(escaped: &str) -> String {
    let mut parts = escaped.split('!');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let mut letters = part.chars();
        text.extend(letters.next().map(|first| first.to_ascii_uppercase()));
        text.extend(letters);
    }
    text
}

/// Reads the name of a jar, an egg, an archive of Yarn, or a shared library with its full version.
fn of_archive(file: &str) -> Option<(&str, &str)> {
    let file = file.trim_end_matches('!');
    if let Some(stem) = file.strip_suffix(".jar") {
        at_dash(stem)
    } else if file.ends_with(".egg") {
        at_dash(file.split_once("-py")?.0)
    } else if file.ends_with(".zip") {
        let (name, rest) = file.split_once("-npm-")?;
        Some((name, leading_number(rest)?))
    } else {
        let is_of_runtime = file.starts_with("libpython") || file.starts_with("libruby");
        file.split_once(".so.").filter(|(_, version)| !is_of_runtime && leading_number(version) == Some(*version))
    }
}

/// Splits `commons-lang3-3.15.0` at the first dash that a version with a dot follows.
fn at_dash(text: &str) -> Option<(&str, &str)> {
    let is_version = |rest: &str| leading_number(rest).is_some_and(|number| number.contains('.'));
    let (at, _) = text.match_indices('-').find(|(at, _)| *at > 0 && is_version(&text[at + 1..]))?;
    Some((&text[..at], &text[at + 1..]))
}

/// Returns `1.22.1` of `1.22.1.linux-amd64`.
fn leading_number(text: &str) -> Option<&str> {
    let number = text.split(|c: char| !c.is_ascii_digit() && c != '.').next()?.trim_end_matches('.');
    starts_with_digit(number).then_some(number)
}

fn starts_with_digit(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(found: Option<(Package, String)>) -> String {
        found.map_or(String::new(), |(package, version)| format!("{} {version}", package.short_name()))
    }

    #[test]
    fn package_managers_put_versions_into_paths() {
        for (path, expected) in [
            ("/go/pkg/mod/github.com/goccy/go-yaml@v1.9.2/parser/parser.go", "go-yaml 1.9.2"),
            ("github.com/go-chi/chi/v5@v5.0.12/mux.go", "chi 5.0.12"),
            ("gopkg.in/yaml.v3@v3.0.1/decode.go", "yaml 3.0.1"),
            (r"C:\go\pkg\mod\github.com\a\!g!o!r!m@v2.1.0+incompatible\db.go", "GORM 2.1.0"),
            ("/root/.cargo/registry/src/index.crates.io-6f17d22b/sha-1-0.10.1/src/lib.rs", "sha-1 0.10.1"),
            ("/app/node_modules/.pnpm/jsonwebtoken@9.0.0/node_modules/jsonwebtoken/sign.js", "jsonwebtoken 9.0.0"),
            ("node_modules/.pnpm/@apollo+server@4.1.0_graphql@16.8.1/node_modules/a/b.js", "@apollo/server 4.1.0"),
            ("/app/.yarn/cache/lodash-npm-4.17.21-6382451519-eb835a2e51.zip/node_modules/a.js", "lodash 4.17.21"),
            ("/usr/local/bundle/gems/rack-2.2.8/lib/rack.rb", "rack 2.2.8"),
            ("/app/shop-1.0.jar!/BOOT-INF/lib/commons-lang3-3.15.0.jar!/A.class", "commons-lang3 3.15.0"),
            ("/usr/lib/libz.so.1.2.13", "libz 1.2.13"),
            ("/go/pkg/mod/golang.org/toolchain@v0.0.1-go1.22.1.linux-amd64/src/net/net.go", ""),
            ("/app/node_modules/@vue/shared/index.js", ""),
            ("/srv/releases/shop-1.2.3/cart.py", ""),
            ("/usr/lib/libpython3.11.so.1.0", ""),
            ("@", ""),
        ] {
            assert_eq!(words(library(path)), expected, "{path}");
        }
    }

    #[test]
    fn runtimes_have_their_versions_in_paths() {
        for (path, expected) in [
            ("/go/pkg/mod/golang.org/toolchain@v0.0.1-go1.22.1.linux-amd64/src/net/net.go", "go 1.22.1"),
            ("/venv/lib/python3.12/site-packages/jsonschema/validators.py", "python 3.12"),
            ("/usr/local/lib/ruby/gems/3.2.0/gems/rack-2.2.8/lib/rack.rb", "ruby 3.2.0"),
            ("/usr/lib/jvm/java-21-openjdk-amd64/lib/server/libjvm.so", "java 21"),
            ("/usr/local/go/src/net/net.go", ""),
        ] {
            assert_eq!(words(runtime(path)), expected, "{path}");
        }
    }
}
