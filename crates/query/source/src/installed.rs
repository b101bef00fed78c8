//! Finds the source of dependencies and standard libraries that are installed on this machine.

use std::env;
use std::path::{Path, PathBuf};

/// A profile can name any path. Only these endings count as source code.
const ENDINGS: [&str; 17] =
    ["c", "cc", "cjs", "cpp", "go", "h", "hpp", "java", "js", "mjs", "php", "py", "rb", "rs", "s", "tcc", "ts"];
/// Only package managers and compilers install files below these folders.
const FOLDERS: [&str; 8] = [
    "/site-packages/",
    "/dist-packages/",
    "/node_modules/",
    "/pkg/mod/",
    "/registry/src/",
    "/lib/rustlib/",
    "/lib/ruby/",
    "/usr/include/",
];
/// Files that mark the folder of the standard library of Python, and that of Go.
const STANDARD_FILES: [&str; 2] = ["_collections_abc.py", "runtime/extern.go"];

/// Returns the name and the folder of a file, if it is the source code of a library.
pub fn find_installed(file: &str) -> Option<(String, PathBuf)> {
    let file = file.strip_prefix("file://").unwrap_or(file);
    // The checks apply to the real path, so that neither `..` nor a link leads to another file.
    let path = if file.starts_with('/') { find_absolute(file) } else { GoFolders::of_environment().find(file) }?;
    let is_source = path.is_file() && ENDINGS.contains(&path.extension()?.to_str()?);
    let found = (path.file_name()?.to_str()?.to_owned(), path.parent()?.to_owned());
    is_source.then_some(found)
}

fn find_absolute(file: &str) -> Option<PathBuf> {
    let path = Path::new(file).canonicalize().ok()?;
    let text = path.to_str()?;
    let is_standard = |folder: &Path| STANDARD_FILES.iter().any(|mark| folder.join(mark).is_file());
    let is_installed = FOLDERS.iter().any(|folder| text.contains(folder)) || path.ancestors().any(is_standard);
    is_installed.then_some(path)
}

/// The folders that Go's `-trimpath` removes from paths.
struct GoFolders {
    standard_library: Option<PathBuf>,
    module_cache: Option<PathBuf>,
}

impl GoFolders {
    /// Has the defaults of `go env`. That command itself could download a toolchain.
    fn of_environment() -> GoFolders {
        let variable = |name: &str| env::var_os(name).filter(|value| !value.is_empty());
        let root = variable("GOROOT").map(PathBuf::from).or_else(root_of_go_on_path);
        let workspace = match variable("GOPATH") {
            Some(list) => env::split_paths(&list).next(),
            None => variable("HOME").map(|home| Path::new(&home).join("go")),
        };
        GoFolders {
            standard_library: root.map(|root| root.join("src")),
            module_cache: variable("GOMODCACHE").map(PathBuf::from).or(workspace.map(|it| it.join("pkg/mod"))),
        }
    }

    /// Takes a path such as `net/http/server.go` or `github.com/go-chi/chi/v5@v5.2.1/mux.go`.
    fn find(&self, file: &str) -> Option<PathBuf> {
        if !file.ends_with(".go") && !file.ends_with(".s") {
            return None;
        }
        let (folder, relative) = match file.split_once('@') {
            Some((module, rest)) => {
                let (version, rest) = rest.split_once('/')?;
                (&self.module_cache, format!("{}@{}/{rest}", escaped(module), escaped(version)))
            }
            None => (&self.standard_library, file.to_owned()),
        };
        let folder = folder.as_ref()?.canonicalize().ok()?;
        folder.join(relative).canonicalize().ok().filter(|path| path.starts_with(&folder))
    }
}

fn root_of_go_on_path() -> Option<PathBuf> {
    let program =
        env::split_paths(&env::var_os("PATH")?).map(|folder| folder.join("go")).find(|path| path.is_file())?;
    Some(program.canonicalize().ok()?.parent()?.parent()?.to_owned())
}

/// The module cache writes a capital as `!` and its small letter.
fn escaped(name: &str) -> String {
    let mut escaped = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() {
            escaped.push('!');
        }
        escaped.push(letter.to_ascii_lowercase());
    }
    escaped
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn trimmed_paths_of_go_are_found_in_its_standard_library_and_its_module_cache() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let [standard, module, private] = ["src/net/http/server.go", "mod/a.io/!burnt/toml@v1.2.0/Lex.go", "keys.go"];
        for path in [standard, module, private].map(|file| root.join(file)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        let folders = GoFolders { standard_library: Some(root.join("src")), module_cache: Some(root.join("mod")) };
        assert_eq!(folders.find("net/http/server.go"), Some(root.join(standard)));
        assert_eq!(folders.find("a.io/Burnt/toml@v1.2.0/Lex.go"), Some(root.join(module)));
        for file in ["a.io/Burnt/toml@v1.3.0/Lex.go", "../keys.go", "a.io/Burnt/toml@v1.2.0/../../../../keys.go"] {
            assert_eq!(folders.find(file), None, "{file}");
        }
    }

    #[test]
    fn only_the_source_code_of_libraries_is_found() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        let installed = ["site-packages/json.py", "go/src/os/file.go", "go/src/runtime/extern.go"];
        let private = ["site-packages/key.pem", "settings.py", "os/keys.go", ".cache/tool.py", "lib/python-a/conf.py"];
        for path in installed.iter().chain(&private).map(|file| root.join(file)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, "").unwrap();
        }
        std::os::unix::fs::symlink(root.join("settings.py"), root.join("site-packages/link.py")).unwrap();
        let found =
            |file: &str| find_installed(root.join(file).to_str().unwrap()).map(|(name, folder)| folder.join(name));
        for file in installed {
            assert_eq!(found(file), Some(root.join(file)));
        }
        for file in private.into_iter().chain(["site-packages/../settings.py", "site-packages/link.py"]) {
            assert_eq!(found(file), None, "{file}");
        }
    }
}
