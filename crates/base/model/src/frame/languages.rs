//! Finds the library and its kind by the conventions of each language for paths and names.

use super::dotnet::dotnet;
use super::known::{self, has};
use super::origin::CodeKind::{self, Dependency, Own, Runtime, StandardLibrary, Unknown};
use super::origin::{CodeOrigin, origin};
use super::own::DOMAINS;
use super::profiling::{NATIVE_PROFILER, is_binary_of_profiler};

/// Returns the kind of a library that only its name shows.
pub(super) fn listed(name: &str, standard: &str, common: &str) -> CodeKind {
    if has(standard, name) {
        StandardLibrary
    } else if has(common, name) {
        Dependency
    } else {
        Own
    }
}

/// The hosts whose Go modules have an owner and a name.
pub(super) const CODE_HOSTS: &str = "bitbucket.org codeberg.org github.com gitlab.com";

pub(super) fn first<'a>(text: &'a str, separators: &[char]) -> &'a str {
    text.split(separators).next().unwrap_or_default()
}

pub(super) fn after<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    path.rsplit_once(folder).map(|(_, rest)| rest)
}

/// The library of own code is the first part of a relative path, or the folder of an absolute one.
fn own_folder(file: &str) -> &str {
    let is_absolute = file.starts_with('/') || file.contains(":/");
    match file.rsplit_once('/') {
        Some((folder, _)) if is_absolute && !folder.is_empty() => after(folder, "/").unwrap_or(folder),
        _ => first(file.trim_start_matches(['.', '/']), &['/', '.']),
    }
}

pub(super) fn python(file: &str) -> CodeOrigin {
    let top = |path| first(path, &['/', '.']);
    if let Some(path) = after(file, "-packages/") {
        origin(top(path), Dependency)
    } else if let Some(path) = in_python_library(file) {
        origin(top(path), StandardLibrary)
    } else if file.starts_with('/') || file.contains(":/") {
        let folder = own_folder(file);
        match file.rsplit('/').nth(2) {
            // One library must not have two kinds.
            Some(parent) if has(known::PYTHON_STANDARD, folder) => origin(format!("{parent}/{folder}"), Own),
            _ => origin(folder, Own),
        }
    } else {
        origin(own_folder(file), listed(own_folder(file), known::PYTHON_STANDARD, known::PYTHON_COMMON))
    }
}

/// Returns the path of a file within the standard library of Python.
pub(super) fn in_python_library(file: &str) -> Option<&str> {
    let folders = ["/lib/python", "/lib64/python", "/lib/pypy"].iter().filter_map(|folder| after(file, folder));
    let mut versions = folders.filter(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let on_windows = || if file.contains(":/") { after(file, "/Lib/") } else { None };
    versions.find_map(|rest| Some(rest.split_once('/')?.1)).or_else(on_windows)
}

pub(super) fn python_package(name: &str) -> CodeOrigin {
    if has(known::PYTHON_COMMON, name) { origin(name, Dependency) } else { origin("", Unknown) }
}

pub(super) fn php(file: &str) -> CodeOrigin {
    match after(file, "/vendor/").or_else(|| file.strip_prefix("vendor/")) {
        Some(path) => origin(leading(path.rsplit_once('/').map_or("composer", |(folder, _)| folder), 2), Dependency),
        // Linux distributions install libraries here.
        None => match file.strip_prefix("/usr/share/php/") {
            Some(path) => origin(first(path, &['/', '.']), Dependency),
            None => origin(own_folder(file), Own),
        },
    }
}

/// Reads a name such as `App\Shop\Cart::total`.
pub(super) fn php_namespace(name: &str) -> Option<CodeOrigin> {
    let name = name.strip_prefix("{closure:").unwrap_or(name).trim_start_matches('\\');
    let (namespace, _) = first(name, &[':', '-', '{', '@', '(']).rsplit_once('\\')?;
    let parts: Vec<&str> = namespace.split('\\').take(2).collect();
    if !namespace.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '\\')) {
        None
    } else if has(known::PHP_COMMON, parts[0]) {
        Some(origin(parts[0], Dependency))
    } else {
        Some(origin(parts.join("\\"), Own))
    }
}

/// Reads a name such as `Rack::Runtime#call`, if its outermost constant is a known one.
pub(super) fn ruby_constant(name: &str) -> Option<CodeOrigin> {
    let name = name.rsplit_once(" in ").map_or(name, |(_, method)| method);
    let top = first(name, &[':', '#', '.']);
    // `Array.map` can be of any language.
    let is_method = name.contains('#') || (name.contains("::") && name.contains('.'));
    if !is_method || name.contains(['(', '{']) {
        return None;
    }
    match listed(top, known::RUBY_STANDARD, known::RUBY_COMMON) {
        StandardLibrary => Some(origin("ruby", StandardLibrary)),
        Dependency => Some(origin(top, Dependency)),
        _ => None,
    }
}

pub(super) fn ruby(file: &str) -> CodeOrigin {
    // A gem is installed with its version. Ruby itself can be in a folder `gems` too.
    let in_gems = after(file, "/gems/").or_else(|| file.strip_prefix("gems/"));
    let library = after(file, "lib/ruby/").or_else(|| in_gems?.strip_prefix("ruby/"));
    if let Some(path) = in_gems.filter(|path| !path.starts_with("ruby/")) {
        let folder = first(path, &['/']);
        let version =
            folder.match_indices('-').find(|(at, _)| folder[at + 1..].starts_with(|c: char| c.is_ascii_digit()));
        origin(&folder[..version.map_or(folder.len(), |(at, _)| at)], Dependency)
    } else if let Some(path) = library.and_then(|rest| Some(rest.split_once('/')?.1)) {
        origin(first(path, &['/', '.']), if file.contains("/vendor_ruby/") { Dependency } else { StandardLibrary })
    } else if has(known::RUBY_STANDARD_FILES, first(file, &['/', '.'])) {
        origin(own_folder(file), StandardLibrary)
    } else {
        origin(own_folder(file), Own)
    }
}

pub(super) fn javascript(file: &str) -> CodeOrigin {
    match after(file, "node_modules/") {
        Some(path) => origin(leading(path, if path.starts_with('@') { 2 } else { 1 }), Dependency),
        None if file.starts_with("node:") => origin("node", StandardLibrary),
        None => origin(own_folder(file.trim_start_matches("file://")), Own),
    }
}

/// Returns the first parts of a path.
pub(super) fn leading(path: &str, count: usize) -> &str {
    path.match_indices('/').nth(count - 1).map_or(path, |(end, _)| &path[..end])
}

pub(super) fn go(name: &str, file: &str) -> CodeOrigin {
    let path = first(name, &['(', '[']);
    let last = path.rfind('/').map_or(0, |slash| slash + 1);
    let package = path[..last + first(&path[last..], &['.']).len()].replace("%2e", ".");
    let top = leading(&package, 1);
    if matches!(top, "runtime" | "type" | "type:") || package.starts_with("internal/runtime") {
        origin("runtime", Runtime)
    } else if has(known::GO_STANDARD, top) {
        origin(&package, StandardLibrary)
    } else if top.contains('.') {
        let count = if has(CODE_HOSTS, top) || top == "golang.org" { 3 } else { 2 };
        let is_installed = file.is_empty() || is_installed_go(file);
        origin(leading(&package, count), if is_installed { Dependency } else { Own })
    } else {
        origin(top, Own)
    }
}

pub(super) fn is_installed_go(file: &str) -> bool {
    file.contains("@v") || file.contains("vendor/")
}

pub(super) fn is_jvm_package(top: &str) -> bool {
    listed(top, known::JVM_STANDARD, known::JVM_COMMON) != Own
}

pub(super) fn jvm(package: &[&str]) -> CodeOrigin {
    let found = unshaded_jvm(package);
    if found.kind != Own {
        return found;
    }
    match (1..package.len()).find(|start| is_shaded_at(package, *start)) {
        Some(start) => origin(unshaded_jvm(&package[start..]).library, Dependency),
        None => found,
    }
}

/// Returns whether a copy of a library starts at a part of a package. A name of one part, such as `graphql`, can also be that of
/// an own package.
fn is_shaded_at(package: &[&str], start: usize) -> bool {
    let rest = &package[start..];
    let has_domain = rest.len() > 1 && (has(DOMAINS, rest[0]) || rest[0] == "io");
    // Applications have packages such as `thirdparty` too, for their own clients of other services.
    let may_be_library = has_domain || is_jvm_package(rest[0]);
    (may_be_library && has(known::JVM_SHADING, package[start - 1]))
        || has("jakarta javax", rest[0])
        || (rest.len() > 1 && has(known::JVM_COMMON, &rest[..2].join(".")))
}

fn unshaded_jvm(package: &[&str]) -> CodeOrigin {
    if let ["com", "github", user, ..] = package
        && has(known::JVM_GITHUB_USERS, user)
    {
        return origin(package[..3].join("."), Dependency);
    }
    let leading = |count: usize| package[..count.min(package.len())].join(".");
    let kind = |count| listed(&leading(count), known::JVM_STANDARD, known::JVM_COMMON);
    match kind(1).min(kind(2)) {
        Dependency if kind(1) == Dependency => origin(leading(1), Dependency),
        kind if kind == Own || has(known::JVM_GROUPS, &leading(2)) => origin(leading(3), kind),
        kind => origin(leading(2), kind),
    }
}

pub(super) fn of_binary(path: &str) -> CodeOrigin {
    let file = path.rsplit(['/', '\\']).next().unwrap_or_default();
    if is_binary_of_profiler(file) {
        return origin(NATIVE_PROFILER, Runtime);
    }
    if let Some(assembly) = file.strip_suffix(".dll").map(dotnet).filter(|found| found.kind != Own) {
        return assembly;
    }
    let library = file.find(".so").map_or(file, |at| &file[..at + 3]);
    let is_installed = path == file || ["/lib", "/usr/lib"].iter().any(|folder| path.starts_with(folder));
    match listed(known::plain_binary(file), known::STANDARD_BINARIES, known::RUNTIME_BINARIES) {
        // Their standard libraries have these names.
        _ if has("node php ruby", library) => origin(format!("{library} runtime"), Runtime),
        _ if known::is_interpreter(file) => origin(library, Runtime),
        Dependency => origin(library, Runtime),
        Own if file.starts_with('[') => origin("", Unknown),
        Own if path.contains("/lib-dynload/") => origin(library, StandardLibrary),
        Own if library.ends_with(".so") && (is_installed || path.contains("-packages/")) => origin(library, Dependency),
        Own if path.contains("/node_modules/") || path.contains("/gems/") => origin(library, Dependency),
        kind => origin(library, kind),
    }
}
