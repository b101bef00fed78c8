//! Maps the path of a source file in a build to its path in the repository. If in doubt, there is none.

use flamestore_model::frame::{CodeKind, Frame, OwnCode, without_position};

use crate::repository::Repository;

/// Folders of package managers and build tools, anywhere in a path.
const FOREIGN_FOLDERS: &str = "node_modules site-packages dist-packages gems vendor .cargo .rustup .cache .conan \
    .conan2 .pyenv .rbenv .nuget vcpkg_installed _deps bazel-out";
/// Starts of the paths of system files and standard libraries. `<` starts names such as `<frozen abc>`.
const FOREIGN_STARTS: &str = "< node: /rustc/ /rust/deps/ /usr/include/ /usr/lib /usr/bin/ /usr/local/include/ \
    /usr/local/lib /usr/local/go/ /usr/local/cargo/ /opt/hostedtoolcache/ external/ library/alloc/ library/core/ \
    library/std/";
const JVM_PACKAGES: &str = "java/ javax/ jdk/ sun/ com/sun/ kotlin/ kotlinx/ scala/";
/// The first folders of Go's standard library.
const GO_PACKAGES: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding \
    errors expvar flag fmt go hash html image index internal io iter log maps math mime net os path plugin reflect \
    regexp runtime slices sort strconv strings sync syscall testing text time unicode unique weak";
/// The folders in which images and pipelines usually have the root of a repository or a service.
const BUILD_FOLDERS: &str = "/app /usr/src/app /go/src/app /opt/app /src /source /build /code /workspace \
    /github/workspace /drone/src /var/task /rails";
/// GitHub Actions check out to `NAME/NAME` below these folders.
const RUNNER_FOLDERS: &str = "/home/runner/work /home/runner/_work /__w /Users/runner/work";
/// Interpreters name files relative to their search path. These first folders and files belong to a program itself.
const OWN_MODULES: &str = "app src lib main";

/// The facts about a frame that tell where its file is from.
pub struct FileOrigin<'a> {
    pub function: &'a str,
    /// The path or the name of the executable or library.
    pub binary: &'a str,
    /// The label `service_root_path`: the folder of the service in the repository, or the absolute folder of the build.
    pub root_path: &'a str,
}

impl FileOrigin<'_> {
    /// Whether the file is known to belong to a standard library or a dependency.
    pub fn is_external(&self, file: &str) -> bool {
        let file = with_slashes(file);
        let starts = |list: &str, text: &str| list.split_whitespace().any(|start| text.starts_with(start));
        starts(FOREIGN_STARTS, &file)
            || (jvm_language(&file).is_some() && starts(JVM_PACKAGES, &file))
            || is_in_foreign_folder(&file)
            || ["/lib/python", "/lib/ruby/", "/include/c++/", "/target/release/build/"].iter().any(|p| file.contains(p))
            || self.is_in_standard_go_package(&file)
    }

    fn is_in_standard_go_package(&self, file: &str) -> bool {
        let first_folder = self.go_package(file).and_then(|package| package.split('/').next());
        first_folder.is_some_and(|folder| is_in(GO_PACKAGES, folder))
    }

    /// Returns the path of a file of Go's standard library, with `$GOROOT` in place of the folder of the installation.
    pub(crate) fn in_goroot(&self, file: &str) -> Option<String> {
        let rest = file.rsplit_once("/src/").map_or(file, |(_, rest)| rest);
        let is_standard = self.is_in_standard_go_package(file) || self.go_package(file)?.starts_with("vendor/");
        (is_standard && !is_absolute(rest)).then(|| format!("$GOROOT/src/{rest}"))
    }

    /// Whether a file is below a folder `vendor` of the program. Libraries and Go itself have such folders too.
    pub(crate) fn is_vendored(&self, file: &str) -> bool {
        let file = format!("/{}", with_slashes(file).trim_start_matches('/'));
        let Some((before, _)) = file.split_once("/vendor/") else { return false };
        !self.is_external(&format!("{before}/")) && !self.function.starts_with("vendor/")
    }

    /// Returns the path of a file in the repository, if `root_path` is the absolute folder of the build and has the file.
    pub(crate) fn below_root(&self, file: &str) -> Option<String> {
        let file = with_slashes(file);
        let root = normalised(self.root_path).filter(|_| self.has_absolute_root() && is_absolute(&file))?;
        Some(normalised(&file)?.strip_prefix(&root)?.strip_prefix('/')?.to_owned())
    }

    /// Whether `root_path` is the absolute folder of the build, and the file is in another one.
    pub(crate) fn is_outside_root(&self, file: &str) -> bool {
        self.has_absolute_root() && is_absolute(&with_slashes(file)) && self.below_root(file).is_none()
    }

    /// The root `/` stands for the root of the repository.
    fn has_absolute_root(&self) -> bool {
        is_absolute(&with_slashes(self.root_path)) && normalised(self.root_path).is_some_and(|root| !root.is_empty())
    }

    /// Returns the path of a file that is not external.
    pub fn path_in(&self, repository: &Repository, file: &str) -> Option<String> {
        if let Some(path) = self.below_root(file) {
            return Some(path);
        }
        let file = with_slashes(file);
        let root = with_slashes(self.root_path);
        let path = segments(&file)?;
        let root_segments = segments(&root)?;
        let service = if is_absolute(&root) { &[][..] } else { &root_segments[..] };
        let layout = Layout { repository, service, may_guess: !self.is_outside_root(&file) && !self.is_library() };
        match (self.go_package(&file), is_absolute(&file)) {
            (Some(package), true) => layout.of_go_package(package, &path).or_else(|| layout.of_absolute(&path)),
            (Some(_), false) => layout.of_go_module(&path),
            (None, true) => layout.of_absolute(&path),
            (None, false) => layout.of_relative(&file, &path),
        }
    }

    /// Returns the import path in the name of a Go function.
    fn go_package(&self, file: &str) -> Option<&str> {
        let name = without_position(self.function).split(['[', '(']).next()?;
        let last_folder = name.rfind('/').map_or(0, |slash| slash + 1);
        let end = last_folder + name[last_folder..].find('.')?;
        (file.ends_with(".go") || file.ends_with(".s")).then_some(&name[..end])
    }

    /// Shared libraries and the kernel mostly come from other repositories, with relative paths and usual folders.
    fn is_library(&self) -> bool {
        let name = self.binary.rsplit('/').next().unwrap_or_default();
        name.ends_with(".so") || name.contains(".so.") || name.starts_with('[') || name.starts_with("vmlinu")
    }
}

struct Layout<'a> {
    repository: &'a Repository,
    /// The folder of the service in the repository.
    service: &'a [&'a str],
    /// Whether a usual folder or a relative path is enough to tell that a file is from the repository.
    may_guess: bool,
}

impl Layout<'_> {
    /// Returns the rest of an import path that starts with the address of the repository.
    fn below_module<'p>(&self, path: &'p [&'p str]) -> Option<&'p [&'p str]> {
        let address = [&self.repository.host].into_iter().chain(&self.repository.segments);
        let address: Vec<&str> = address.map(String::as_str).collect();
        let rest = after(path, &address).filter(|rest| rest.len() + address.len() == path.len())?;
        let is_major = |segment: &str| segment.strip_prefix('v').is_some_and(|n| n.parse().is_ok_and(|n: u32| n > 1));
        Some(if rest.first().is_some_and(|first| is_major(first)) { &rest[1..] } else { rest })
    }

    fn of_go_package(&self, package: &str, path: &[&str]) -> Option<String> {
        let package = segments(package)?;
        let folders = self.below_module(&package)?;
        let (name, in_build) = path.split_last()?;
        in_build.ends_with(folders).then(|| joined(&[folders, &[*name]]))?
    }

    /// With `-trimpath`, a path starts with its module. Only the main module has no version.
    fn of_go_module(&self, path: &[&str]) -> Option<String> {
        if let Some(rest) = self.below_module(path) {
            return joined(&[rest]);
        }
        if let Some(rest) = self.service.last().and_then(|folder| after(path, &[*folder])) {
            return joined(&[self.service, rest]);
        }
        joined(&[after(path, &[self.repository.name()])?])
    }

    fn of_absolute(&self, path: &[&str]) -> Option<String> {
        let name = self.repository.name();
        let below = |folders: &'static str| {
            folders.split_whitespace().find_map(|folder| Some((folder, path.strip_prefix(&segments(folder)?[..])?)))
        };
        let with_owner: Vec<&str> = self.repository.segments.iter().map(String::as_str).collect();
        let in_runner = below(RUNNER_FOLDERS).and_then(|(_, rest)| rest.strip_prefix(&[name, name]));
        if let Some(rest) = in_runner.or_else(|| after(path, &with_owner)) {
            return joined(&[rest]);
        }
        if let Some(rest) = after(path, self.service) {
            return joined(&[self.service, rest]);
        }
        match below(BUILD_FOLDERS).filter(|_| self.may_guess) {
            // `/src/shop` can be the repository or its package.
            Some((folder, [first, _, ..])) if first.eq_ignore_ascii_case(name) && !folder.ends_with("app") => None,
            Some((_, rest)) => joined(&[self.service, rest]),
            None => joined(&[after(path, &[name])?]),
        }
    }

    fn of_relative(&self, file: &str, path: &[&str]) -> Option<String> {
        if !self.service.is_empty() && path.starts_with(self.service) {
            return joined(&[path]);
        }
        let is_own = |segment: &str| {
            let mut names = self.repository.segments.iter().map(String::as_str).chain(self.service.last().copied());
            names.any(|name| name.replace('-', "_").eq_ignore_ascii_case(segment))
        };
        let module = path.first()?.split('.').next()?;
        if let Some(language) = jvm_language(file) {
            let has_src = path.starts_with(&["src"]);
            let sources = if has_src || self.service.contains(&"src") { &[][..] } else { &["src", "main", language] };
            return joined(&[self.service, sources, path]).filter(|_| has_src || path.iter().any(|part| is_own(part)));
        }
        match file.rsplit('.').next()? {
            "py" | "rb" if !(file.starts_with("./") || is_in(OWN_MODULES, module) || is_own(module)) => None,
            _ => joined(&[self.service, path]).filter(|_| self.may_guess),
        }
    }
}

/// Whether a path names a module of a known library of Python or Ruby. Their relative paths look like those of a program.
pub fn is_library_module(file: &str) -> bool {
    let frame = Frame { file, ..Frame::default() };
    (file.ends_with(".py") || file.ends_with(".rb")) && frame.origin(OwnCode::default()).kind != CodeKind::Own
}

/// Whether a path is in a folder of a package manager or a build tool.
pub(crate) fn is_in_foreign_folder(path: &str) -> bool {
    let has_version = |segment: &str| segment.split("@v").skip(1).any(|rest| rest.starts_with(char::is_numeric));
    path.split('/').any(|segment| is_in(FOREIGN_FOLDERS, segment) || has_version(segment))
}

/// Returns the folder that build tools have for the language of a file.
fn jvm_language(file: &str) -> Option<&'static str> {
    let languages = [(".java", "java"), (".kt", "kotlin"), (".scala", "scala")];
    languages.into_iter().find(|(extension, _)| file.ends_with(extension)).map(|(_, folder)| folder)
}

fn is_in(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|known| known == word)
}

pub(crate) fn with_slashes(path: &str) -> String {
    path.strip_prefix("file://").unwrap_or(path).replace('\\', "/")
}

pub(crate) fn is_absolute(path: &str) -> bool {
    path.starts_with('/') || path.contains(":/")
}

/// Returns a path without `.`, `..` and a slash at its start. Returns `None` if it leaves its start.
pub(crate) fn normalised(path: &str) -> Option<String> {
    Some(segments(&with_slashes(path))?.join("/"))
}

/// Resolves `.` and `..`. Returns `None` if the path leaves its start.
fn segments(path: &str) -> Option<Vec<&str>> {
    let mut segments = Vec::new();
    for segment in path.split('/') {
        match segment {
            "" | "." => {}
            ".." => _ = segments.pop()?,
            name => segments.push(name),
        }
    }
    Some(segments)
}

/// Returns the rest of a path after the first occurrence of some folders, in any case.
fn after<'p>(path: &'p [&'p str], folders: &[&str]) -> Option<&'p [&'p str]> {
    if folders.is_empty() {
        return None;
    }
    let is_equal = |window: &[&str]| window.iter().zip(folders).all(|(a, b)| a.eq_ignore_ascii_case(b));
    Some(&path[path.windows(folders.len()).position(is_equal)? + folders.len()..])
}

/// Returns `None` if the last part, which has the name of the file, is empty.
fn joined(parts: &[&[&str]]) -> Option<String> {
    parts.last().is_some_and(|last| !last.is_empty()).then(|| parts.concat().join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn path(function: &str, binary: &str, root_path: &str, file: &str) -> Option<String> {
        let origin = FileOrigin { function, binary, root_path };
        origin.path_in(&Repository::parse("github.com/acme/shop").unwrap(), file).filter(|_| !origin.is_external(file))
    }

    #[test]
    fn paths_of_builds_become_paths_of_the_repository() {
        for (function, root, file, expected) in [
            ("main.main", "", "github.com/acme/shop/cmd/shop/main.go", "cmd/shop/main.go"),
            ("main.main", "", "github.com/Acme/shop/v2/main.go", "main.go"),
            ("shop/cart.Add", "", "shop/cart/cart.go", "cart/cart.go"),
            ("main.main", "services/pay", "go.acme.dev/pay/main.go", "services/pay/main.go"),
            ("github.com/acme/shop/v3/cart.(*Cart).Add", "", "/tmp/x1/cart/cart.go", "cart/cart.go"),
            ("main.main", "", "/home/runner/work/shop/shop/cmd/shop/main.go", "cmd/shop/main.go"),
            ("main.main", "services/pay", "/app/main.go", "services/pay/main.go"),
            ("main.main", "./services/pay/", "/ci/7/services/pay/main.go", "services/pay/main.go"),
            ("run", "/ci/7", "/ci/7/out/../src/run.cc", "src/run.cc"),
            ("run", "", "/builds/acme/shop/src/run.cc", "src/run.cc"),
            ("run", "", r"C:\Users\me\Shop\src\Run.cs", "src/Run.cs"),
            ("shop::run", "", "crates/cart/src/lib.rs", "crates/cart/src/lib.rs"),
            ("view", "", "/app/shop/views.py", "shop/views.py"),
            ("view (shop/views.py:3)", "", "shop/views.py", "shop/views.py"),
            ("spin", "web", "./server.js", "web/server.js"),
            ("spin", "", "file:///usr/src/app/lib/a.mjs", "lib/a.mjs"),
            ("com/acme/Cart.add", "cart", "com/acme/Cart.java", "cart/src/main/java/com/acme/Cart.java"),
            ("com/acme/CartKt.total", "", "com/acme/Cart.kt", "src/main/kotlin/com/acme/Cart.kt"),
            ("com/acme/Cart.add", "src", "com/acme/Cart.java", "src/com/acme/Cart.java"),
        ] {
            assert_eq!(path(function, "/app/server", root, file).as_deref(), Some(expected), "{file}");
        }
    }

    #[test]
    fn files_of_others_and_doubtful_paths_have_none() {
        for (function, file) in [
            ("net/http.(*conn).serve", "net/http/server.go"),
            ("runtime.mallocgc", "/src/go/src/runtime/malloc.go"),
            ("github.com/x/shop.Do", "github.com/x/shop@v1.2.0/do.go"),
            ("github.com/x/y.Do", "/app/vendor/github.com/x/y/do.go"),
            ("core::ptr::read", "/rustc/0a1b/library/core/src/ptr/mod.rs"),
            ("serde::de", "/build/.cargo/registry/src/index/serde-1.0.0/src/de.rs"),
            ("std::sort", "/usr/bin/../lib/gcc/x86_64-linux-gnu/13/../../../../include/c++/13/bits/stl_algo.h"),
            ("run", "threading.py"),
            ("run", "flask/app.py"),
            ("run", "/app/.venv/lib/python3.12/site-packages/shop/a.py"),
            ("run", "./node_modules/express/index.js"),
            ("run", "node:internal/timers"),
            ("java/util/HashMap.get", "java/util/HashMap.java"),
            ("org/other/Bean.get", "org/other/Bean.java"),
            ("run", "/src/shop/run.c"),
            ("run", "/opt/other/run.c"),
            ("run", "../../etc/passwd"),
            ("run", ""),
        ] {
            assert_eq!(path(function, "server", "", file), None, "{file}");
        }
        for file in ["./malloc/malloc.c", "/build/glibc-2.35/malloc/malloc.c"] {
            assert_eq!(path("malloc", "libc.so.6", "", file), None);
        }
        assert_eq!(path("run", "server", "/ci/7", "/app/run.c"), None);
        assert_eq!(path("run", "libcart.so", "", "/home/me/shop/cart.c").as_deref(), Some("cart.c"));
    }
}
