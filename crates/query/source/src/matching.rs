//! Finds the file of a profile among the paths of a repository, by the ends of the paths. If in doubt, there is none.

use std::collections::HashSet;

use crate::answer::{Absence, AbsenceReason};
use crate::paths::{is_absolute, with_slashes};
use crate::rust_crate::RustFunction;
use crate::tree::{PathKind, Tree};

/// The server derives `.java` files from the names of classes, which other languages have too.
const JVM_EXTENSIONS: [&str; 4] = [".kt", ".scala", ".groovy", ".java"];
const SCRIPT_EXTENSIONS: [&str; 3] = [".js", ".mjs", ".cjs"];
/// Compilers of JavaScript write to these folders, and keep the names of the files.
const OUTPUT_FOLDERS: [&str; 4] = ["dist", "build", "out", ".next"];
const MAX_NAMED: usize = 3;
const ADVICE: &str = "set the label service_root_path (`.` for the root), or map the file in .pyroscope.yaml";

/// Returns the name of the file and then its folders, in a form in which equal names mean the same file.
pub(crate) fn comparable_names(path: &str) -> Vec<String> {
    let comparable = |name: &str| match JVM_EXTENSIONS.iter().find_map(|extension| name.strip_suffix(extension)) {
        // Kotlin puts the functions of `Cart.kt` into the class `CartKt`.
        Some(class) => format!("{}.java", class.strip_suffix("Kt").unwrap_or(class)),
        None => name.to_owned(),
    };
    path.rsplit(['/', '\\']).filter(|name| !matches!(*name, "" | ".")).map(comparable).collect()
}

/// The common end of a path in a repository and a path in a profile.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Overlap {
    /// The number of equal names.
    pub(crate) common: usize,
    pub(crate) has_whole_path: bool,
    pub(crate) has_whole_profiled: bool,
}

impl Overlap {
    /// `profiled` is a result of [`comparable_names`].
    pub(crate) fn of(path: &str, profiled: &[String]) -> Overlap {
        let names = comparable_names(path);
        let common = names.iter().zip(profiled).take_while(|(a, b)| a == b).count();
        Overlap { common, has_whole_path: common == names.len(), has_whole_profiled: common == profiled.len() }
    }
}

/// The facts about a profiled file that tell where it can be.
#[derive(Clone)]
pub(crate) struct Search {
    pub file: String,
    pub function: String,
    /// The folder of the service in the repository, with a slash at its end. Empty for the root.
    pub service: String,
    /// Without the label `service_root_path`, the service can be in any folder.
    pub has_root_path: bool,
    pub repository_name: String,
    /// The path that the usual layouts of builds suggest.
    pub usual_path: Option<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Match {
    pub path: String,
    /// Whether the paths alone are enough. Otherwise the file must also have the name of the function.
    pub is_certain: bool,
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    path: &'a str,
    overlap: Overlap,
    /// The profiled path ends with the whole path from the root of the repository, or from the folder of the service.
    is_rooted: bool,
    is_in_service: bool,
    is_usual: bool,
}

impl Search {
    pub(crate) fn among(&self, tree: &Tree) -> Result<Match, Absence> {
        let file = &self.file;
        let profiled = comparable_names(&with_slashes(file));
        let mut namesakes = self.namesakes(tree, &profiled);
        let has_namesakes = !namesakes.is_empty();
        self.drop_modules_of_packages(&mut namesakes, tree);
        let best = self.best(&namesakes, &profiled);
        let common = best.iter().map(|one| one.overlap.common).max().unwrap_or(0);
        if let Some(submodule) = tree.paths(PathKind::Submodule).find(|it| self.is_inside(it, &profiled, common)) {
            return Err(AbsenceReason::External.because(format!("{file} belongs to the submodule {submodule}")));
        }
        match best[..] {
            [one] => self.confirm(&one, tree, &profiled),
            [] if !has_namesakes => Err(AbsenceReason::NotFound.because(format!("no file has the name of {file}"))),
            [] if namesakes.is_empty() => Err(AbsenceReason::External.because(format!(
                "{file} belongs to a library: the repository has that path only inside another package"
            ))),
            [] => Err(AbsenceReason::NotFound
                .because(format!("{file} shares too little with {}: {ADVICE}", list(&namesakes)))),
            _ => Err(AbsenceReason::Ambiguous.because(format!("{file} can be {}: {ADVICE}", list(&best)))),
        }
    }

    /// Symbolic links count, so that no other file takes their place.
    fn namesakes<'a>(&self, tree: &'a Tree, profiled: &[String]) -> Vec<Candidate<'a>> {
        let stem = profiled.first().map_or("", |name| name.strip_suffix(".java").unwrap_or(name));
        let paths = tree.paths(PathKind::File).chain(tree.paths(PathKind::SymbolicLink));
        let candidates = paths.filter(|path| path.contains(stem)).map(|path| self.candidate(path, profiled));
        candidates.filter(|candidate| candidate.overlap.common > 0).collect()
    }

    /// A relative path of Python starts at its outermost package, so `json/decoder.py` is not `blog/json/decoder.py`.
    fn drop_modules_of_packages(&self, namesakes: &mut Vec<Candidate<'_>>, tree: &Tree) {
        if !self.file.ends_with(".py") || self.file.starts_with('.') || is_absolute(&with_slashes(&self.file)) {
            return;
        }
        let packages: HashSet<&str> =
            tree.paths(PathKind::File).filter_map(|path| path.strip_suffix("/__init__.py")).collect();
        namesakes.retain(|Candidate { path, overlap, .. }| {
            let start = path.rsplitn(overlap.common + 1, '/').nth(overlap.common);
            !(overlap.has_whole_profiled && start.is_some_and(|folder| packages.contains(folder)))
        });
    }

    /// Returns the files that fit best. More than one means doubt.
    fn best<'a>(&self, namesakes: &[Candidate<'a>], profiled: &[String]) -> Vec<Candidate<'a>> {
        let mut plausible: Vec<_> = namesakes.iter().copied().filter(|one| self.is_plausible(one, profiled)).collect();
        if plausible.iter().any(|one| one.is_in_service && one.is_rooted && one.is_usual) {
            plausible.retain(|one| one.is_in_service || one.is_rooted);
        }
        let rust_function = RustFunction::of(&self.function, &self.file);
        if let Some(function) = &rust_function {
            let most = plausible.iter().map(|one| function.named_folders(one.path)).max();
            plausible.retain(|one| Some(function.named_folders(one.path)) == most);
        }
        let rank = |one: &Candidate<'_>| (one.overlap.common, one.is_rooted, one.is_in_service, one.is_usual);
        let Some(first) = plausible.iter().copied().max_by_key(rank) else { return plausible };
        if rust_function.is_none() && !self.has_root_path && !self.follows_repository(&first, profiled) {
            let is_rival = |one: &Candidate<'_>| one.overlap.common >= first.overlap.common || one.is_usual;
            return namesakes.iter().copied().filter(is_rival).collect();
        }
        // If the label and the path disagree, either can be wrong.
        let fits_label = |one: &Candidate<'_>| one.is_in_service && one.is_rooted && !first.is_rooted;
        plausible.retain(|one| rank(one) == rank(&first) || one.is_usual || fits_label(one));
        plausible
    }

    /// Whether the profiled path is the name of the repository and then the whole path.
    fn follows_repository(&self, candidate: &Candidate<'_>, profiled: &[String]) -> bool {
        // A module of Go can end with its major version.
        let is_version = |name: &&String| name.strip_prefix('v').is_some_and(|major| major.parse::<u32>().is_ok());
        let before = profiled[candidate.overlap.common..].iter().find(|name| !is_version(name));
        candidate.overlap.has_whole_path && before.is_some_and(|name| name.eq_ignore_ascii_case(&self.repository_name))
    }

    /// Whether a submodule has the service, or explains more than `common` names of the profiled path.
    fn is_inside(&self, submodule: &str, profiled: &[String], common: usize) -> bool {
        let fits_at = |depth: usize| {
            let Candidate { overlap, is_rooted, .. } = self.candidate(submodule, &profiled[depth..]);
            (is_rooted || overlap.common > 1) && depth + overlap.common > common
        };
        self.service.starts_with(&format!("{submodule}/")) || (1..profiled.len()).any(fits_at)
    }

    fn confirm(&self, candidate: &Candidate<'_>, tree: &Tree, profiled: &[String]) -> Result<Match, Absence> {
        let Candidate { path, overlap, is_rooted, is_usual, .. } = *candidate;
        let file = &self.file;
        if tree.paths(PathKind::SymbolicLink).any(|link| link == path) {
            let message = format!("{path} is a symbolic link: map {file} to its target in .pyroscope.yaml");
            return Err(AbsenceReason::NotFound.because(message));
        }
        if !is_usual && is_compiled_script(file, &profiled[overlap.common..]) {
            let message = format!("{file} seems to be compiled from {path}, whose lines have other numbers");
            return Err(AbsenceReason::Mismatch.because(message));
        }
        let is_certain = overlap.common > 1 && (overlap.has_whole_profiled || (is_rooted && is_usual));
        Ok(Match { path: path.to_owned(), is_certain })
    }

    fn candidate<'a>(&self, path: &'a str, profiled: &[String]) -> Candidate<'a> {
        let overlap = Overlap::of(path, profiled);
        let in_service = path.strip_prefix(&self.service);
        let is_rooted = overlap.has_whole_path || in_service.is_some_and(|it| Overlap::of(it, profiled).has_whole_path);
        let is_usual = Some(path) == self.usual_path.as_deref();
        Candidate { path, overlap, is_rooted, is_in_service: in_service.is_some(), is_usual }
    }

    fn is_plausible(&self, candidate: &Candidate<'_>, profiled: &[String]) -> bool {
        let Candidate { overlap, is_rooted, .. } = *candidate;
        let other_folders = &profiled[overlap.common..];
        if other_folders.iter().any(|folder| folder == "vendor") {
            return false;
        }
        // With `-trimpath`, Go starts a path with its module, which stands for the folder of the build.
        if is_absolute(&with_slashes(&self.file)) || self.file.ends_with(".go") {
            return is_rooted || overlap.common > 1;
        }
        // A compiler that runs in a folder of the repository names files above it.
        other_folders.iter().all(|folder| folder == "..")
    }
}

/// `other_folders` are those of the profiled path that the repository lacks, the innermost first.
fn is_compiled_script(file: &str, other_folders: &[String]) -> bool {
    let is_output = other_folders.first().is_some_and(|folder| folder == "lib")
        || other_folders.iter().any(|folder| OUTPUT_FOLDERS.contains(&folder.as_str()));
    is_output && SCRIPT_EXTENSIONS.iter().any(|extension| file.ends_with(extension))
}

fn list(candidates: &[Candidate<'_>]) -> String {
    let named = Vec::from_iter(candidates.iter().take(MAX_NAMED).map(|one| one.path)).join(" or ");
    match candidates.len().saturating_sub(MAX_NAMED) {
        0 => named,
        others => format!("{named} or {others} more"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PATHS: &str = "main.go app/main.go bank/price/price.go cart/price/price.go cart/run.go libs/money/run.go \
        web/src/page.js app.py stock/src/main/kotlin/org/shop/Count.kt";

    fn find(file: &str, service: &str, usual_path: Option<&str>) -> Result<String, AbsenceReason> {
        let search = Search {
            file: file.into(),
            function: "f".into(),
            service: service.into(),
            has_root_path: !service.is_empty(),
            repository_name: "shop".into(),
            usual_path: usual_path.map(Into::into),
        };
        let mut tree = Tree::default();
        for path in PATHS.split_whitespace() {
            tree.add(PathKind::File, path);
        }
        search.among(&tree).map(|found| found.path).map_err(|absence| absence.reason)
    }

    #[test]
    fn the_longest_common_end_wins_within_the_folder_of_the_service() {
        for (file, service, expected) in [
            ("/ci/7/cart/price/price.go", "", "cart/price/price.go"),
            ("/ci/7/price/price.go", "bank/", "bank/price/price.go"),
            ("/cart/price/price.go", "bank/", "cart/price/price.go"),
            ("/ci/7/libs/money/run.go", "cart/", "libs/money/run.go"),
            ("/ci/7/run.go", "cart/", "cart/run.go"),
            ("example.org/shop/main.go", "", "main.go"),
            (r"C:\ci\web\src\page.js", "", "web/src/page.js"),
            ("./src/page.js", "", "web/src/page.js"),
            ("../../src/page.js", "", "web/src/page.js"),
            ("example.org/shop/v2/main.go", "", "main.go"),
            ("org/shop/Count.java", "", "stock/src/main/kotlin/org/shop/Count.kt"),
        ] {
            assert_eq!(find(file, service, None).as_deref(), Ok(expected), "{file}");
        }
    }

    #[test]
    fn doubt_finds_nothing() {
        assert_eq!(find("/ci/7/price/price.go", "", None), Err(AbsenceReason::Ambiguous));
        // The image has either the folder `app`, or the whole repository in `/app`.
        assert_eq!(find("/app/main.go", "", Some("main.go")), Err(AbsenceReason::Ambiguous));
        for file in ["/app/dist/page.js", "./dist/page.js", "flask/app.py", "../x/app.py", "/ci/7/run.go", "other.go"] {
            assert_eq!(find(file, "", None), Err(AbsenceReason::NotFound), "{file}");
        }
    }
}
