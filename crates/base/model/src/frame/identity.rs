//! The identity of a function: its name, and its file if the name is not qualified. See ADR 44.

use super::languages::{after, in_python_library};
use super::origin::Frame;
use super::position::with_number;
use super::program::reveals_jvm;
use super::{is_anonymous, known, names_of};

/// The languages whose profilers send a function without its module.
const EXTENSIONS: &str = "cjs cts js jsx mjs mts py pyx rb ts tsx";

/// Returns whether only its file tells what a function is.
pub(super) fn is_nameless(name: &str) -> bool {
    name == "<module>" || is_anonymous(name)
}

/// Returns whether a name has the form of a label, `name (file)`.
pub fn may_be_label(name: &str) -> bool {
    split_label(name).is_some()
}

/// Returns the function and the [stable file](Frame::stable_file) of a name that has the form of a label.
pub fn split_label(label: &str) -> Option<(&str, &str)> {
    let (function, position) = label.strip_suffix(')')?.rsplit_once(" (")?;
    Frame::at(function, position).needs_file().then_some((function, position))
}

/// The inverse of [`split_label`]. A function without a file has its name as its label.
pub fn label_of(function: &str, file: Option<&str>) -> String {
    file.map_or_else(|| function.to_owned(), |file| format!("{function} ({file})"))
}

/// Returns whether a name tells a program of Go or of the JVM, in which no function needs its file.
pub fn reveals_qualified_names(name: &str) -> bool {
    name.contains(".(*")
        || known::has("runtime.main runtime.mallocgc runtime.mcall runtime.gopark", name)
        || reveals_jvm(name)
}

/// Splits a [stable file](Frame::stable_file) into its path and its line, which is 0 if it has none.
pub fn split_line(position: &str) -> (&str, i64) {
    with_number(position).unwrap_or((position, 0))
}

pub fn file_name(path: &str) -> &str {
    path.rsplit(['/', '\\']).next().unwrap_or_default()
}

impl<'a> Frame<'a> {
    /// A frame of which only the name is known.
    pub fn named(name: &'a str) -> Self {
        Frame { name, ..Frame::default() }
    }

    /// The inverse of [`Frame::stable_file`].
    pub fn at(name: &'a str, position: &'a str) -> Self {
        let (file, start_line) = split_line(position);
        Frame { name, file, start_line, ..Frame::default() }
    }

    /// Returns whether only the file tells the function from its namesakes.
    fn needs_file(&self) -> bool {
        let Frame { name, file, .. } = *self;
        let is_script = file.rsplit_once('.').is_some_and(|(_, extension)| known::has(EXTENSIONS, extension));
        let is_built_in = file.starts_with("node:") || file.starts_with("<frozen ");
        (is_script || is_built_in || is_nameless(name)) && !name.contains(file_name(file))
    }

    /// Returns the name of the file if only that tells the function from its namesakes, and otherwise the empty string.
    pub fn file_beside_name(&self) -> &'a str {
        if self.needs_file() { file_name(self.file) } else { "" }
    }

    /// Returns what tells the function from its namesakes: the end of its path that builds share, and the first line of an
    /// anonymous function, as in `shop/cart.js:12`. It is empty if the name is enough.
    pub fn stable_file(&self) -> String {
        if !self.needs_file() {
            return String::new();
        }
        let file = self.file.replace('\\', "/");
        let path = stable_path(&file);
        if self.start_line > 0 && is_anonymous(self.name) {
            format!("{path}:{}", self.start_line)
        } else {
            path.to_owned()
        }
    }

    /// Returns whether a label, such as `load (orders.py)`, stands for this frame. It can have any end of the
    /// [stable file](Frame::stable_file), which is all that trees with origins know of a path.
    pub fn has_label(&self, label: &str) -> bool {
        let Some((path, line)) = self.position_in(label) else { return false };
        let file = self.file.replace('\\', "/");
        let mut own_parts = stable_path(&file).rsplit('/');
        let is_in_file = stable_path(path).rsplit('/').all(|part| own_parts.next() == Some(part));
        is_in_file && self.needs_file() && (line == 0 || line == self.start_line)
    }

    /// Returns whether only the samples tell if a label stands for this row of a summary. A row has no folder and no line,
    /// and older versions have stored some rows without a file.
    pub fn may_have_label(&self, label: &str) -> bool {
        let Some((path, _)) = self.position_in(label) else { return false };
        let may_be_in_file = self.file.is_empty() || self.file == file_name(path);
        may_be_in_file && may_be_label(label) && !self.has_label(label)
    }

    /// Returns the path and the line of a label that has the name of this frame.
    fn position_in<'l>(&self, label: &'l str) -> Option<(&'l str, i64)> {
        label.strip_prefix(self.name)?.strip_prefix(" (")?.strip_suffix(')').map(split_line)
    }

    /// Returns whether a name is the label of this frame, or one of its [names](names_of).
    pub fn is_selected_by(&self, name: &str) -> bool {
        self.has_label(name) || names_of(self.name).iter().any(|own| own == name)
    }
}

/// Installed code keeps its path within the package. Of another absolute path, only the last folder stays, and not even
/// that if it has a digit, as the folders of releases have.
fn stable_path(file: &str) -> &str {
    let in_gem = || after(file, "/gems/")?.split_once("/lib/").map(|(_, rest)| rest);
    let installed = after(file, "-packages/").or_else(|| after(file, "node_modules/"));
    if let Some(path) = installed.or_else(|| in_python_library(file)).or_else(in_gem) {
        return path;
    }
    let is_relative = !file.starts_with('/') && !file.starts_with("..") && !file.contains(":/");
    if is_relative {
        return file.trim_start_matches("./");
    }
    let Some((folders, name)) = file.rsplit_once('/') else { return file };
    let folder = file_name(folders);
    if folder.is_empty() || folder == ".." || folder.contains(|c: char| c.is_ascii_digit()) {
        name
    } else {
        &file[folders.len() - folder.len()..]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::without_position;

    fn frame<'a>(name: &'a str, file: &'a str) -> Frame<'a> {
        Frame { name, file, start_line: 7, ..Frame::default() }
    }

    #[test]
    fn a_stable_file_has_the_part_of_a_path_that_builds_share() {
        for (name, file, position) in [
            ("load", "/srv/releases/42/shop/orders.py", "shop/orders.py"),
            ("load", "/srv/releases/42/orders.py", "orders.py"),
            ("load", r"C:\shop\orders.py", "shop/orders.py"),
            ("load", "./shop/db/orders.py", "shop/db/orders.py"),
            ("<module>", "/venv/lib/python3.12/site-packages/django/db/__init__.py", "django/db/__init__.py"),
            ("<module>", "/venv/bin/pytest", "bin/pytest"),
            ("load", "/usr/lib/python3.11/json/__init__.py", "json/__init__.py"),
            ("_load", "<frozen importlib._bootstrap>", "<frozen importlib._bootstrap>"),
            ("call", "/usr/local/bundle/gems/rack-3.0.8/lib/rack/builder.rb", "rack/builder.rb"),
            ("next", "/app/node_modules/express/lib/router/index.js", "express/lib/router/index.js"),
            ("(anonymous)", "/srv/shop/cart.js", "shop/cart.js:7"),
            ("(anonymous)", "node:internal/timers", "node:internal/timers:7"),
            ("load", "/srv/shop/cart.mts", "shop/cart.mts"),
            ("block (2 levels) in run", "/srv/shop/cart.rb", "shop/cart.rb"),
            ("main.load", "/src/orders.go", ""),
            ("./cart.js:load:3", "./cart.js", ""),
            ("(anonymous)", "", ""),
        ] {
            assert_eq!(frame(name, file).stable_file(), position);
            let label = format!("{name} ({position})");
            assert_eq!(frame(name, file).has_label(&label), !position.is_empty(), "{label}");
            assert_eq!(Frame::at(name, position).has_label(&label), !position.is_empty(), "{label}");
            assert_eq!(may_be_label(&label), !position.is_empty(), "{label}");
            if !position.is_empty() {
                assert_eq!(without_position(&label), name);
            }
        }
    }

    #[test]
    fn a_bare_name_selects_a_function_in_every_file_and_a_label_in_one() {
        let load = frame("load", "/srv/shop/orders.py");
        for name in ["load", "load (orders.py)", "load (shop/orders.py)"] {
            assert!(load.is_selected_by(name), "{name}");
        }
        for name in ["load (users.py)", "load (blog/orders.py)", "load (ders.py)", "load (orders.py:8)", "load ()"] {
            assert!(!load.is_selected_by(name), "{name}");
        }
    }

    #[test]
    fn a_label_selects_the_same_functions_by_their_paths_and_by_their_stable_files() {
        for (file, label, expected) in [
            ("/usr/lib/python3.12/queue.py", "get (shop/queue.py)", false),
            ("/srv/shop/queue.py", "get (shop/queue.py)", true),
            ("/srv/shop/queue.py", "get (/srv/shop/queue.py)", true),
        ] {
            let get = frame("get", file);
            assert_eq!(get.has_label(label), expected, "{file} {label}");
            assert_eq!(Frame::at("get", &get.stable_file()).has_label(label), expected, "{file} {label}");
        }
    }

    #[test]
    fn a_row_of_a_summary_leaves_a_label_open_if_it_lacks_the_folder_or_the_file() {
        for (file, label, is_open) in [
            ("views.py", "get (views.py)", false),
            ("views.py", "get (shop/views.py)", true),
            ("views.py", "get (shop/queue.py)", false),
            ("", "get (cart.js)", true),
            ("", "put (cart.js)", false),
            ("", "get", false),
        ] {
            assert_eq!(frame("get", file).may_have_label(label), is_open, "{file} {label}");
        }
    }
}
