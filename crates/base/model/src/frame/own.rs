//! Decides which libraries of a service are its own code.
//!
//! Frames of Java, .NET and PHP often have a package, but no path that shows where it was installed. The inference uses
//! only the totals of libraries, because summaries have no stacks.

use std::collections::{BTreeMap, BTreeSet};

use super::known::has;
use super::languages::jvm;
use super::origin::CodeKind;
use super::position::NamedPosition;

/// Many libraries have a package with such a name, so it does not identify a service.
const USUAL_PARTS: &str = "admin auth base cache client common config core data engine event events http model query \
    search server service store stream template test text time util utils";
/// A shorter part is the start of too many names.
const MIN_PART_BYTES: usize = 4;
/// The top-level domains that are longer than those of countries.
pub(super) const DOMAINS: &str = "biz com dev edu gov info net org";

/// The configured prefixes and the service name, which mark a library as own code.
#[derive(Debug, Clone, Copy, Default)]
pub struct OwnCode<'a> {
    /// The limit `own_code`. A prefix that starts with `-` excludes.
    pub prefixes: &'a [String],
    pub service: &'a str,
}

impl OwnCode<'_> {
    /// Applies the prefixes to the kind of a library.
    pub fn configured(&self, library: &str, kind: CodeKind) -> CodeKind {
        match self.includes(library) {
            Some(true) => CodeKind::Own,
            Some(false) if matches!(kind, CodeKind::Own | CodeKind::Unknown) => CodeKind::Dependency,
            _ => kind,
        }
    }

    /// Returns whether [`OwnCode::foreign`] decides the kind of a library that looks like own code.
    pub fn infers(&self, library: &str) -> bool {
        may_be_foreign(library) && self.includes(library) != Some(true)
    }

    /// Returns whether only names decide the kind of a function that looks like own code.
    pub fn guesses(&self, function: &str, library: &str) -> bool {
        let is_uncertain = may_lack_path(function, library) || may_be_bundle(library);
        self.infers(library) || (is_uncertain && self.includes(library).is_none())
    }

    /// Returns the verdict of the longest prefix of a library, if there is one.
    pub fn includes(&self, library: &str) -> Option<bool> {
        let entries = self.prefixes.iter().filter(|entry| !entry.is_empty() && !library.is_empty());
        let verdicts = entries.map(|entry| entry.strip_prefix('-').map_or((&**entry, true), |prefix| (prefix, false)));
        let matching = verdicts.filter(|(prefix, _)| library.starts_with(prefix));
        matching.max_by_key(|(prefix, includes)| (prefix.len(), *includes)).map(|(_, includes)| includes)
    }

    /// Takes the libraries of the service whose frames look like own code, with their totals, and returns those that are
    /// dependencies.
    ///
    /// The main package is the one that is named like the service, or else the one with the largest total. Packages of
    /// other organisations are dependencies.
    pub fn foreign<'l>(&self, totals: &'l BTreeMap<String, f64>) -> BTreeSet<&'l str> {
        // The summaries of older versions have packages as own code that are known by now.
        let is_known =
            |library: &str| is_bare_domain(library) || jvm(&Vec::from_iter(library.split('.'))).kind != CodeKind::Own;
        let mut foreign = BTreeSet::new();
        // Namespaces of .NET and PHP have capitals. They do not compete with folders and binaries of the same service.
        for has_capital in [false, true] {
            let is_candidate =
                |library: &str| is_package(library) && library.starts_with(char::is_uppercase) == has_capital;
            let candidates = totals.iter().filter(|(library, _)| is_candidate(library));
            let main = candidates.clone().filter(|(library, _)| !is_known(library)).max_by(|a, b| {
                self.is_named_like(a.0).cmp(&self.is_named_like(b.0)).then(a.1.total_cmp(b.1)).then(b.0.cmp(a.0))
            });
            let own = main.map(|(library, _)| organisation(library));
            let is_foreign = |library: &&str| self.infers(library) && Some(organisation(library)) != own;
            foreign.extend(candidates.map(|(library, _)| library.as_str()).filter(is_foreign));
        }
        foreign
    }

    /// Returns whether a word of the service's name starts with the last part of a package.
    fn is_named_like(&self, library: &str) -> bool {
        let last = library.rsplit(['.', '\\']).next().unwrap_or_default().to_lowercase();
        let service = self.service.to_lowercase();
        let mut words = service.split(|c: char| !c.is_alphanumeric());
        last.len() >= MIN_PART_BYTES && !has(USUAL_PARTS, &last) && words.any(|word| word.starts_with(&last))
    }
}

/// Returns whether [`OwnCode::foreign`] can return a library. A name of one part can also be a folder or a binary.
pub fn may_be_foreign(library: &str) -> bool {
    library.contains(['.', '\\']) && is_package(library)
}

/// Returns whether a function may be own code only because no list knows its package, crate or namespace.
pub fn may_lack_path(function: &str, library: &str) -> bool {
    match NamedPosition::parse(function) {
        Some(NamedPosition { file, .. }) => file.ends_with(".py") && file.starts_with(&format!("{library}/")),
        None => function.contains(&format!("{library}::")),
    }
}

/// The same for a whole library. Summaries do not tell whether its frames had paths.
pub fn library_may_lack_path(library: &str) -> bool {
    library != "main" && is_package(library)
}

/// Returns whether a library is a folder that both compilers and bundlers write. A few samples do not tell them apart.
pub fn may_be_bundle(library: &str) -> bool {
    has("build dist out", library)
}

/// Returns whether a name is a top-level domain that is not also a usual folder or a package of Go, as `net` is.
pub(super) fn is_bare_domain(name: &str) -> bool {
    has("com org", name)
}

fn is_package(library: &str) -> bool {
    let is_name =
        |part: &str| part.starts_with(char::is_alphabetic) && part.chars().all(|c| c.is_alphanumeric() || c == '_');
    let is_binary = library.rsplit_once('.').is_some_and(|(_, extension)| has("bin dll dylib exe out so", extension));
    library.split(['.', '\\']).all(is_name) && !is_binary
}

/// Returns the first part of a package. A reversed domain has two, and one more for a user of GitHub.
fn organisation(package: &str) -> &str {
    let top = package.split(['.', '\\']).next().unwrap_or_default();
    let parts = match top {
        _ if package.starts_with("io.github.") || package.starts_with("com.github.") => 3,
        _ if has(DOMAINS, top) || (top.len() == 2 && top.starts_with(char::is_lowercase)) => 2,
        _ => 1,
    };
    package.match_indices(['.', '\\']).nth(parts - 1).map_or(package, |(end, _)| &package[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The libraries are in the order of their totals, the largest first.
    fn foreign(service: &str, prefixes: &[&str], libraries: &str) -> String {
        let prefixes: Vec<String> = prefixes.iter().map(|prefix| (*prefix).to_owned()).collect();
        let totals = libraries.split(' ').zip(1..).map(|(name, n)| (name.to_owned(), 1.0 / f64::from(n))).collect();
        let foreign = OwnCode { prefixes: &prefixes, service }.foreign(&totals);
        Vec::from_iter(libraries.split(' ').filter(|library| foreign.contains(library))).join(" ")
    }

    #[test]
    fn the_organisation_of_the_largest_package_is_own_code() {
        for (libraries, expected) in [
            ("com.acme.shop org.h2.command com.acme.common com.other.pdf", "org.h2.command com.other.pdf"),
            ("shop.web shop.db org.joda.time", "org.joda.time"),
            ("shop org.joda.time", "org.joda.time"),
            ("io.github.ann io.github.resilience4j", "io.github.resilience4j"),
            ("com.github.ann shop.com.jayway com.github.rare", "shop.com.jayway com.github.rare"),
            ("org.thymeleaf.engine de.acme.shop", "org.thymeleaf.engine"),
            ("com.timgroup.statsd org com.example.orders", "com.timgroup.statsd"),
            ("Acme.Shop Rare.Pdf Acme.Common", "Rare.Pdf"),
            (r"public App\Shop Rare\Pipe App\Http", r"Rare\Pipe"),
            ("main libprice.so a.out example.com/shop workers", ""),
        ] {
            assert_eq!(foreign("api", &[], libraries), expected, "{libraries}");
        }
    }

    #[test]
    fn a_package_that_is_named_like_the_service_is_own_code_below_a_larger_framework() {
        let libraries = "io.rare.router com.acme.billing org.joda.time";
        assert_eq!(foreign("eu-billing-api", &[], libraries), "io.rare.router org.joda.time");
        assert_eq!(foreign("timesheets", &[], "com.acme.hours org.joda.time"), "org.joda.time");
    }

    #[test]
    fn the_longest_prefix_includes_or_excludes() {
        let prefixes = ["com.acme", "-com.acme.vendor", "-", "com.google.team", ""].map(str::to_owned);
        let own = OwnCode { prefixes: &prefixes, service: "" };
        for (library, kind, expected) in [
            ("com.acme.shop", CodeKind::Own, CodeKind::Own),
            ("com.acme.vendor", CodeKind::Own, CodeKind::Dependency),
            ("com.google.team", CodeKind::Dependency, CodeKind::Own),
            ("org.rare.pdf", CodeKind::Own, CodeKind::Dependency),
            ("java.util", CodeKind::StandardLibrary, CodeKind::StandardLibrary),
            ("", CodeKind::Own, CodeKind::Own),
        ] {
            assert_eq!(own.configured(library, kind), expected, "{library}");
        }
        assert_eq!(foreign("api", &["org.partner"], "com.acme.shop org.partner.tax org.h2.command"), "org.h2.command");
    }
}
