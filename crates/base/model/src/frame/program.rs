//! Detects the runtime, the main module or package and the bundles of a program from all frames of its profile.

use std::collections::{BTreeMap, BTreeSet};

use super::known::{PYTHON_COMMON, has, has_start_of};
use super::languages::{CODE_HOSTS, first, go, is_installed_go, javascript, leading, python};
use super::origin::{CodeKind, CodeOrigin, Frame};
use super::position::NamedPosition;

/// People rarely write a script of this length, and a bundle with one web framework is longer.
const MIN_BUNDLE_LINES: i64 = 5_000;
/// Only a minified file has so many functions in one line.
const MIN_MINIFIED_FUNCTIONS: usize = 12;
/// Parts of the paths that bundlers write.
const BUNDLE_PATHS: [&str; 7] =
    [".bundle.", "dist/bundle.", "build/bundle.", ".min.", ".next/", ".output/", "/chunks/"];
/// Each frame of Go may be compared with all modules.
const MAX_GO_MODULES: usize = 256;
/// Each frame of an installed application may be compared with all own scripts.
const MAX_OWN_SCRIPTS: usize = 64;

#[derive(Debug, Default)]
pub struct ProfiledProgram {
    pub(super) is_jvm: bool,
    pub(super) is_node: bool,
    /// It comes from the SDK for .NET, which sends the assembly in place of the file.
    pub(super) is_dotnet: bool,
    bundles: BTreeSet<String>,
    /// A file of Go's package `main`.
    go_main_file: String,
    /// The modules whose paths have no version.
    go_modules: BTreeSet<String>,
    /// Some path of a module has a version. Builds of Linux distributions have none.
    has_go_versions: bool,
    /// The files of Python and JavaScript that are own code by their paths.
    own_scripts: BTreeSet<String>,
    /// The installed packages that `python -m` or their own command has started.
    started_packages: BTreeSet<String>,
}

impl ProfiledProgram {
    /// Takes each function with one of its lines, or with 0.
    pub fn of<'a>(functions: impl IntoIterator<Item = (Frame<'a>, i64)>) -> Self {
        let mut program = ProfiledProgram::default();
        let mut in_line = BTreeMap::<(&str, i64), usize>::new();
        for (Frame { name, file, .. }, line) in functions {
            if file.ends_with(".go") {
                program.add_go(name, file);
                continue;
            }
            program.add_script(name, file);
            program.is_jvm |= reveals_jvm(name);
            program.is_dotnet |= file == "System.Private.CoreLib" || file == "mscorlib";
            program.is_node |= file.starts_with("node:") || name.contains("node:internal/");
            let Some((script, line)) = place_in_script(name, file, line) else { continue };
            let count = in_line.entry((script, line)).or_default();
            *count += 1;
            let is_minified = line > 0 && *count >= MIN_MINIFIED_FUNCTIONS;
            if is_minified || line >= MIN_BUNDLE_LINES || BUNDLE_PATHS.iter().any(|part| script.contains(part)) {
                program.bundles.insert(script.replace('\\', "/"));
            }
        }
        program
    }

    fn add_script(&mut self, name: &str, file: &str) {
        if let Some(package) = package_of_command(name, file) {
            self.add_started(&package);
        }
        let origin_of = match file.rsplit_once('.').map_or("", |(_, extension)| extension) {
            "py" => python,
            "js" | "mjs" | "cjs" | "ts" => javascript,
            _ => return,
        };
        let file = file.replace('\\', "/");
        let CodeOrigin { library, kind } = origin_of(&file);
        // A script that only starts the application has no functions.
        if kind == CodeKind::Own && name != "<module>" && self.own_scripts.len() < MAX_OWN_SCRIPTS {
            self.own_scripts.insert(file);
        } else if kind == CodeKind::Dependency && file.ends_with("/__main__.py") {
            self.add_started(&library);
        }
    }

    fn add_started(&mut self, package: &str) {
        if self.started_packages.len() < MAX_OWN_SCRIPTS {
            self.started_packages.insert(package.to_owned());
        }
    }

    /// Returns whether an installed package is the application: it was started or has the name of the service, and the program
    /// has no other own code. A well-known one is a server or a framework.
    pub(super) fn is_installed_application(&self, package: &str, service: &str) -> bool {
        let plain = |name: &str| name.to_lowercase().replace('_', "-");
        let has_name = plain(package) == plain(service.rsplit('/').next().unwrap_or_default());
        // Another version of the service may run from its sources.
        let is_of_package = |file: &String| file.split('/').any(|folder| folder == package);
        (has_name || self.started_packages.contains(package))
            && !has(PYTHON_COMMON, package)
            && self.own_scripts.iter().all(is_of_package)
    }

    fn add_go(&mut self, name: &str, file: &str) {
        if name.starts_with("main.") {
            file.clone_into(&mut self.go_main_file);
        }
        // The standard library has a folder `vendor` too.
        if self.has_go_versions || !name.split_once('/').is_some_and(|(top, _)| top.contains('.')) {
            return;
        }
        if is_installed_go(file) {
            self.has_go_versions = true;
        } else if self.go_modules.len() < MAX_GO_MODULES {
            self.go_modules.insert(go(name, file).library);
        }
    }

    pub(super) fn is_bundle(&self, file: &str) -> bool {
        self.bundles.contains(file)
    }
}

/// Returns the package whose command a frame is in, such as `typescript` for `node_modules/typescript/bin/tsc`. Python
/// installs commands apart from their packages, so the first word of the name must do, as in `bin/sphinx-build`.
fn package_of_command(name: &str, file: &str) -> Option<String> {
    let (folder, command) = file.rsplit_once("/bin/")?;
    if folder.contains("node_modules/") {
        let package = javascript(file).library;
        return folder.ends_with(&format!("node_modules/{package}")).then_some(package);
    }
    let is_of_python = name == "<module>" && !command.contains(['/', '.']);
    is_of_python.then(|| first(command, &['-']).to_owned())
}

pub(super) fn reveals_jvm(name: &str) -> bool {
    has_start_of("java/ java.lang. java.util. jdk/ sun/ libjvm.so", name) || name.contains(" java.lang.")
}

/// Returns the file and the line of a JavaScript function that is in no installed package.
fn place_in_script<'a>(name: &'a str, file: &'a str, line: i64) -> Option<(&'a str, i64)> {
    let position = if name.contains("js:") { NamedPosition::parse(name) } else { None };
    let file = if file.is_empty() { position?.file } else { file };
    let is_script = [".js", ".mjs", ".cjs"].iter().any(|extension| file.ends_with(extension));
    (is_script && !file.contains("node_modules")).then(|| (file, position.map_or(line, |position| position.line)))
}

impl Frame<'_> {
    /// Corrects the kind that the path of a Go module suggests. The main module looks like a dependency if it has no
    /// files or was built by `go install`, and without versions all modules look like the main one.
    pub(super) fn kind_of_go_module(&self, module: &str, by_path: CodeKind, service: &str) -> CodeKind {
        if self.is_main_module(module, service) {
            return CodeKind::Own;
        }
        if let Some(program) = self.program
            && !program.has_go_versions
            && self.file.contains(module)
            && program.go_modules.iter().any(|other| self.is_main_module(other, service))
        {
            return CodeKind::Dependency;
        }
        by_path
    }

    fn is_main_module(&self, module: &str, service: &str) -> bool {
        let main_file = self.program.map_or("", |program| &program.go_main_file);
        if main_file.split_once(module).is_some_and(|(_, rest)| rest.starts_with(['/', '@'])) {
            return true;
        }
        if self.file.is_empty() && module.split('/').skip(1).any(|part| part == service) {
            return true;
        }
        // Well-known libraries with a domain of their own have names such as `k8s.io/api`.
        if !has(CODE_HOSTS, leading(module, 1)) {
            return false;
        }
        let name = module.rsplit('/').next();
        // A service can also be named after a library, as `redis-proxy` is. A program often has an owner of its own.
        let has_own_owner = module.split('/').nth(1) == name;
        let is_word_of_service = || service.split(['-', '_', '.', '/']).any(|word| Some(word) == name);
        [service, self.binary].iter().any(|path| path.rsplit('/').next() == name)
            || (self.file.is_empty() && has_own_owner && is_word_of_service())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::OwnCode;
    use CodeKind::{Dependency, Own, Unknown};

    fn kinds(service: &str, functions: &[(&str, &str)]) -> Vec<CodeKind> {
        let frames = functions.iter().map(|&(name, file)| Frame { name, file, ..Frame::default() });
        let program = ProfiledProgram::of(frames.clone().map(|frame| (frame, 0)));
        let own = OwnCode { prefixes: &[], service };
        frames.map(|frame| Frame { program: Some(&program), ..frame }.origin(own).kind).collect()
    }

    #[test]
    fn all_functions_of_a_long_or_minified_script_are_of_unknown_origin() {
        let long = ["./dist/main.js:route:12", "./dist/main.js:compile:17233", "./dist/start.js:listen:7"];
        assert_eq!(kinds("web", &long.map(|name| (name, ""))), [Unknown, Unknown, Own]);
        let minified = Vec::from_iter(('a'..='z').map(|letter| format!("./out.js:{letter}:3")));
        assert_eq!(kinds("web", &Vec::from_iter(minified.iter().map(|name| (&**name, "")))), [Unknown; 26]);
    }

    #[test]
    fn the_module_of_package_main_is_own_code_with_and_without_versions() {
        for version in ["@v1.2.0", ""] {
            let [main, own, other] = [("acme/shop", "main"), ("acme/shop", "db/db"), ("rare/pdf", "pdf")]
                .map(|(module, file)| format!("github.com/{module}{version}/{file}.go"));
            let functions =
                [("main.run", &*main), ("github.com/acme/shop/db.Get", &own), ("github.com/rare/pdf.New", &other)];
            assert_eq!(kinds("api", &functions), [Own, Own, Dependency], "{version}");
        }
    }

    #[test]
    fn without_files_a_word_of_the_service_names_the_main_module() {
        let functions = ["github.com/prometheus/prometheus/tsdb.Open", "github.com/prometheus/common/route.New"];
        assert_eq!(kinds("demo-prometheus", &functions.map(|name| (name, ""))), [Own, Dependency]);
    }
}
