//! Gives each function of an answer a label that tells it from its namesakes, such as `load (orders.py)`. See ADR 44.

use std::borrow::Cow;

use hashbrown::{HashMap, HashSet};

use super::identity::{file_name, is_nameless, split_label, split_line};
use super::origin::{CodeKind, Frame};
use super::position::function_of;

/// Further functions keep their bare names.
const MAX_FUNCTIONS: usize = 200_000;
/// The number of functions with its name and the name of its file with which a new function is compared.
const MAX_COMPARED: usize = 64;

/// A function of a tree.
#[derive(Debug, Clone, Copy)]
pub struct FunctionInFile<'a> {
    pub name: &'a str,
    /// See [`Frame::stable_file`].
    pub file: &'a str,
    pub library: &'a str,
    pub kind: CodeKind,
}

impl<'a> FunctionInFile<'a> {
    fn path(&self) -> &'a str {
        split_line(self.file).0
    }

    /// Returns whether its path has a folder of the build.
    fn may_move(&self) -> bool {
        matches!(self.kind, CodeKind::Own | CodeKind::Unknown)
    }
}

/// The labels of the functions in the trees of one answer. A function keeps the label that it got in its first tree.
#[derive(Debug, Default)]
pub struct FunctionLabels {
    by_name: HashMap<String, Namesakes>,
    count: usize,
    /// The folders of own code in the earlier trees.
    folders: HashSet<String>,
    /// The names that a request has for some functions.
    given: Vec<String>,
}

#[derive(Debug, Default)]
struct Namesakes {
    /// By path, the end of it that the label has. It is empty for a bare name.
    shown: HashMap<String, String>,
    by_file_name: HashMap<String, Vec<KnownFile>>,
}

#[derive(Debug)]
struct KnownFile {
    path: String,
    library: String,
    may_move: bool,
}

impl FunctionLabels {
    /// The functions that one of these bare names or labels selects get it as their label, whatever namesakes they have.
    pub fn keeping<'a>(names: impl IntoIterator<Item = &'a str>) -> Self {
        let given = names.into_iter().map(|name| function_of(name).into_owned()).collect();
        FunctionLabels { given, ..FunctionLabels::default() }
    }

    /// Takes all functions of a tree.
    pub fn add(&mut self, functions: &[FunctionInFile<'_>]) {
        let with_file = || functions.iter().filter(|function| !function.file.is_empty());
        let names: HashSet<&str> = with_file().map(|function| function.name).collect();
        let folders: HashSet<&str> = with_file().filter(|it| it.may_move()).map(|it| folder_of(it.path())).collect();
        let is_new = |function: &&FunctionInFile<'_>| names.contains(function.name) && self.shown(function).is_none();
        let mut new = Vec::from_iter(functions.iter().filter(is_new));
        // The order of a merge must not decide. A path comes before the mere name of its file.
        new.sort_by_key(|it| (it.name, file_name(it.path()), !it.path().contains('/'), it.path(), it.library));
        new.dedup_by_key(|function| (function.name, function.path()));
        for namesakes in new.chunk_by(|a, b| a.name == b.name) {
            let is_alone = namesakes.len() == 1 && !self.knows(namesakes[0].name);
            for in_files in namesakes.chunk_by(|a, b| file_name(a.path()) == file_name(b.path())) {
                for function in in_files {
                    let known = self.given_path(function).or_else(|| self.path_of_same(function, &folders));
                    let shown = known.unwrap_or_else(|| self.new_path(function, is_alone, in_files.len()));
                    self.insert(function, shown.to_owned());
                }
            }
        }
        for folder in folders {
            if self.folders.len() < MAX_FUNCTIONS && !self.folders.contains(folder) {
                self.folders.insert(folder.to_owned());
            }
        }
    }

    /// Returns the label of a function that was added.
    pub fn label<'a>(&self, function: &FunctionInFile<'a>) -> Cow<'a, str> {
        let name = function.name;
        match (self.shown(function), split_line(function.file).1) {
            (None | Some(""), _) => name.into(),
            (Some(path), 0) => format!("{name} ({path})").into(),
            (Some(path), line) => format!("{name} ({path}:{line})").into(),
        }
    }

    /// Returns the name and the file in one of these labels. Some profilers write names of that form, which give `None`.
    pub fn split<'a>(&self, label: &'a str) -> Option<(&'a str, &'a str)> {
        let (name, position) = label.strip_suffix(')')?.rsplit_once(" (")?;
        let (path, _) = split_line(position);
        self.by_name.get(name)?.shown.values().any(|shown| shown == path).then_some((name, path))
    }

    /// Returns whether an earlier tree or a given label has a function of this name.
    fn knows(&self, name: &str) -> bool {
        self.by_name.contains_key(name) || self.given.iter().any(|it| split_label(it).is_some_and(|it| it.0 == name))
    }

    fn shown(&self, function: &FunctionInFile<'_>) -> Option<&str> {
        self.by_name.get(function.name)?.shown.get(function.path()).map(String::as_str)
    }

    fn given_path(&self, function: &FunctionInFile<'_>) -> Option<&str> {
        let frame = Frame::at(function.name, function.file);
        let selecting = self.given.iter().filter(|given| *given == function.name || frame.has_label(given));
        let mut paths =
            selecting.map(|label| label[function.name.len()..].trim_start_matches(" (").trim_end_matches(')'));
        let exact = paths.clone().find(|path| *path == function.path());
        exact.or_else(|| paths.next())
    }

    /// Finds the function under another path: in a build whose folder has replaced that of an earlier tree, or in a source
    /// that has only the name of a file, such as a summary. `folders` are those of its tree.
    fn path_of_same(&self, function: &FunctionInFile<'_>, folders: &HashSet<&str>) -> Option<&str> {
        let path = function.path();
        let namesakes = self.by_name.get(function.name)?;
        let is_in_new_folder = function.may_move() && !self.folders.contains(folder_of(path));
        let has_moved = |it: &KnownFile| is_in_new_folder && it.may_move && !folders.contains(folder_of(&it.path));
        let lacks_folder =
            |it: &KnownFile| it.library == function.library && !(it.path.contains('/') && path.contains('/'));
        let same = namesakes.by_file_name.get(file_name(path))?.iter().find(|it| has_moved(it) || lacks_folder(it))?;
        namesakes.shown.get(&same.path).map(String::as_str)
    }

    /// `new_files` is the number of new functions that have its name and the name of its file.
    fn new_path<'a>(&self, function: &FunctionInFile<'a>, is_alone: bool, new_files: usize) -> &'a str {
        if is_alone && !is_nameless(function.name) {
            return "";
        }
        let file = file_name(function.path());
        let is_known = self.by_name.get(function.name).is_some_and(|it| it.by_file_name.contains_key(file));
        // `__init__.py` and `__main__.py` stand for their folder.
        let needs_folder = !function.may_move() || is_known || new_files > 1 || file.starts_with("__");
        if needs_folder { function.path() } else { file }
    }

    fn insert(&mut self, function: &FunctionInFile<'_>, shown: String) {
        if self.count >= MAX_FUNCTIONS {
            return;
        }
        self.count += 1;
        let path = function.path();
        let namesakes = self.by_name.entry_ref(function.name).or_default();
        namesakes.shown.insert(path.to_owned(), shown);
        let files = namesakes.by_file_name.entry_ref(file_name(path)).or_default();
        if files.len() < MAX_COMPARED {
            let library = function.library.to_owned();
            files.push(KnownFile { path: path.to_owned(), library, may_move: function.may_move() });
        }
    }
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::OwnCode;

    /// Each function is `name@file`, or `name@file:line`.
    fn labels_in(labels: &mut FunctionLabels, tree: &str) -> String {
        let frames = tree.split(' ').map(|text| text.split_once('@').unwrap()).map(|(name, at)| Frame::at(name, at));
        let owned =
            Vec::from_iter(frames.map(|frame| (frame.name, frame.stable_file(), frame.origin(OwnCode::default()))));
        let functions = Vec::from_iter(owned.iter().map(|(name, file, origin)| FunctionInFile {
            name,
            file,
            library: &origin.library,
            kind: origin.kind,
        }));
        labels.add(&functions);
        Vec::from_iter(functions.iter().map(|function| labels.label(function))).join(", ")
    }

    #[test]
    fn a_label_has_as_much_of_the_path_as_tells_namesakes_apart() {
        for (tree, expected) in [
            ("main@/srv/shop/app.py load@/srv/shop/orders.py", "main, load"),
            ("load@/srv/shop/orders.py load@/srv/shop/users.py", "load (orders.py), load (users.py)"),
            ("get@/srv/shop/views.py get@/srv/blog/views.py", "get (shop/views.py), get (blog/views.py)"),
            ("load@/srv/a.py load@/usr/lib/python3.11/json/__init__.py", "load (a.py), load (json/__init__.py)"),
            ("<module>@/srv/shop/app.py", "<module> (app.py)"),
            ("<module>@/srv/shop/__init__.py", "<module> (shop/__init__.py)"),
            ("(anonymous)@/srv/a.js:3 (anonymous)@/srv/a.js:9", "(anonymous) (a.js:3), (anonymous) (a.js:9)"),
            ("parse@ parse@/srv/a.js", "parse, parse (a.js)"),
            ("load@/srv/41/orders.py load@/srv/42/orders.py:9", "load, load"),
        ] {
            assert_eq!(labels_in(&mut FunctionLabels::default(), tree), expected);
        }
    }

    #[test]
    fn a_function_keeps_its_label_beside_a_new_namesake_and_in_another_folder() {
        let mut labels = FunctionLabels::default();
        assert_eq!(labels_in(&mut labels, "load@/old/orders.py <module>@/old/app.py"), "load, <module> (app.py)");
        let later = "load@/new/orders.py <module>@/new/app.py load@/new/users.py";
        assert_eq!(labels_in(&mut labels, later), "load, <module> (app.py), load (users.py)");
        assert_eq!(labels.split("load (users.py)"), Some(("load", "users.py")));
        assert_eq!(labels.split("load (cart.py)"), None);
    }

    #[test]
    fn a_function_of_another_package_has_not_moved_while_the_first_package_runs() {
        let mut labels = FunctionLabels::default();
        labels_in(&mut labels, "get@/srv/shop/views.py");
        let later = "post@/srv/shop/views.py get@/srv/blog/views.py";
        assert_eq!(labels_in(&mut labels, later), "post, get (blog/views.py)");
    }

    #[test]
    fn a_given_name_stays_whatever_namesakes_a_tree_has() {
        let mut labels = FunctionLabels::keeping(["load (orders.py)", "get"]);
        assert_eq!(labels_in(&mut labels, "load@/srv/orders.py get@/a.py get@/b.py"), "load (orders.py), get, get");
    }

    #[test]
    fn a_namesake_of_a_given_label_never_has_the_bare_name() {
        let mut labels = FunctionLabels::keeping(["load (orders.py)"]);
        assert_eq!(labels_in(&mut labels, "load@/srv/users.py"), "load (users.py)");
    }

    #[test]
    fn a_function_gets_the_given_label_with_its_whole_path() {
        let mut labels = FunctionLabels::keeping(["get (queue.py)", "get (shop/queue.py)"]);
        let tree = "get@/srv/shop/queue.py get@/usr/lib/python3.12/queue.py";
        assert_eq!(labels_in(&mut labels, tree), "get (shop/queue.py), get (queue.py)");
    }
}
