//! Finds the file of a profile among the paths of a repository, by the ends of the paths. If in doubt, there is none.

use flamestore_model::frame::{CodeKind, Frame, OwnCode};

use crate::answer::{Absence, AbsenceReason};
use crate::paths::{is_absolute, with_slashes};
use crate::rust_crate::RustFunction;

/// The server derives `.java` files from the names of classes, which other languages have too.
const JVM_EXTENSIONS: [&str; 4] = [".kt", ".scala", ".groovy", ".java"];
const MAX_NAMED: usize = 3;

/// Returns the name of the file and then its folders, in a form in which equal names mean the same file.
pub fn comparable_names(path: &str) -> Vec<String> {
    let comparable = |name: &str| match JVM_EXTENSIONS.iter().find_map(|extension| name.strip_suffix(extension)) {
        // Kotlin puts the functions of `Cart.kt` into the class `CartKt`.
        Some(class) => format!("{}.java", class.strip_suffix("Kt").unwrap_or(class)),
        None => name.to_owned(),
    };
    path.rsplit(['/', '\\']).filter(|name| !matches!(*name, "" | ".")).map(comparable).collect()
}

/// The common end of a path in a repository and a path in a profile.
#[derive(Debug, Clone, Copy)]
pub struct Overlap {
    /// The number of equal names.
    pub common: usize,
    pub has_whole_path: bool,
    pub has_whole_profiled: bool,
}

impl Overlap {
    /// `profiled` is a result of [`comparable_names`].
    pub fn of(path: &str, profiled: &[String]) -> Overlap {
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
}

impl Search {
    pub(crate) fn among<'a>(&self, paths: impl Iterator<Item = &'a str>) -> Result<Match, Absence> {
        let profiled = comparable_names(&with_slashes(&self.file));
        let stem = profiled.first().map_or("", |name| name.strip_suffix(".java").unwrap_or(name));
        let namesakes: Vec<Candidate<'_>> = paths
            .filter(|path| path.contains(stem))
            .map(|path| self.candidate(path, &profiled))
            .filter(|candidate| candidate.overlap.common > 0)
            .collect();
        let mut plausible: Vec<_> = namesakes.iter().copied().filter(|one| self.is_plausible(one)).collect();
        if plausible.iter().any(|one| one.is_in_service && one.is_rooted) {
            plausible.retain(|one| one.is_in_service || one.is_rooted);
        }
        if let Some(function) = RustFunction::of(&self.function, &self.file) {
            let most = plausible.iter().map(|one| function.named_folders(one.path)).max();
            plausible.retain(|one| Some(function.named_folders(one.path)) == most);
        }
        let is_usual = |one: &Candidate<'_>| Some(one.path) == self.usual_path.as_deref();
        let rank = |one: &Candidate<'_>| (one.overlap.common, one.is_rooted, one.is_in_service, is_usual(one));
        let best = plausible.iter().map(rank).max();
        plausible.retain(|one| Some(rank(one)) == best || is_usual(one));

        let file = &self.file;
        let advice = "set the label service_root_path, or map the file in .pyroscope.yaml";
        match plausible[..] {
            [Candidate { path, overlap, is_rooted, .. }] => {
                let is_certain = overlap.common > 1 && (is_rooted || overlap.has_whole_profiled);
                Ok(Match { path: path.to_owned(), is_certain })
            }
            [] if namesakes.is_empty() => {
                Err(AbsenceReason::NotFound.because(format!("no file has the name of {file}")))
            }
            [] => Err(AbsenceReason::NotFound
                .because(format!("{file} shares too little with {}: {advice}", list(&namesakes)))),
            _ => Err(AbsenceReason::Ambiguous.because(format!("{file} can be {}: {advice}", list(&plausible)))),
        }
    }

    fn candidate<'a>(&self, path: &'a str, profiled: &[String]) -> Candidate<'a> {
        let overlap = Overlap::of(path, profiled);
        let in_service = path.strip_prefix(&self.service);
        let is_rooted = overlap.has_whole_path || in_service.is_some_and(|it| Overlap::of(it, profiled).has_whole_path);
        Candidate { path, overlap, is_rooted, is_in_service: in_service.is_some() }
    }

    fn is_plausible(&self, candidate: &Candidate<'_>) -> bool {
        let Candidate { overlap, is_rooted, .. } = *candidate;
        let file = with_slashes(&self.file);
        // With `-trimpath`, Go starts a path with its module, which stands for the folder of the build.
        if is_absolute(&file) || file.starts_with("../") || file.ends_with(".go") {
            return is_rooted || overlap.common > 1;
        }
        // Interpreters name their own modules like those of a program, so `queue.py` is not `shop/queue.py`.
        let frame = Frame { name: &self.function, file: &file, ..Frame::default() };
        let is_library =
            (file.ends_with(".py") || file.ends_with(".rb")) && frame.origin(OwnCode::default()).kind != CodeKind::Own;
        overlap.has_whole_profiled && (is_rooted || !is_library)
    }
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
        web/src/page.js shop/queue.py app.py stock/src/main/kotlin/org/shop/Count.kt";

    fn find(file: &str, service: &str, usual_path: Option<&str>) -> Result<String, AbsenceReason> {
        let search = Search {
            file: file.into(),
            function: "f".into(),
            service: service.into(),
            usual_path: usual_path.map(Into::into),
        };
        search.among(PATHS.split_whitespace()).map(|found| found.path).map_err(|absence| absence.reason)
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
        for file in ["/app/dist/page.js", "./dist/page.js", "flask/app.py", "queue.py", "/ci/7/run.go", "other.go"] {
            assert_eq!(find(file, "", None), Err(AbsenceReason::NotFound), "{file}");
        }
    }
}
