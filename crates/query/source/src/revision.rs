//! Finds a file at one commit of a repository.

use std::sync::Arc;
use std::time::Duration;

use flamestore_limits::Limits;
use flamestore_tasks::blocking;

use crate::answer::{Absence, AbsenceReason, SourceText, Wanted, short};
use crate::cache::{Cached, FAILURE_LIFETIME, SourceCache};
use crate::host::{Address, Commit, Remote};
use crate::mappings::{self, Mapped, Mappings};
use crate::matching::{Match, Search};
use crate::paths::{FileOrigin, is_absolute, is_library_module, normalised, with_slashes};
use crate::repository::{is_dirty, is_segment};
use crate::rust_crate::{RustFunction, manifest_path};
use crate::text::{Content, declared_name, has_word};
use crate::tree::{Excess, PathKind, Tree};

/// A tag can move, and a token can lose its access. Both show after this time, also for cached files.
const COMMIT_LIFETIME: Duration = Duration::from_secs(60);
/// While its host cannot be asked, a revision keeps its commit for this long. It covers the longest pause of a rate limit.
const LAST_COMMIT_LIFETIME: Duration = Duration::from_secs(3600);
const MAX_LISTING_REQUESTS: usize = 200;
/// If the whole repository takes more requests than this, only the folder of the service is listed.
const SMALL_LISTING_REQUESTS: usize = 10;
/// The most ends of a profiled path that are tried outside the folder of the service.
const MAX_PATH_ENDS: usize = 10;

/// The answers of a host about a revision. All tenants share them.
#[derive(Clone)]
struct Resolution {
    commit: Option<Commit>,
    address: Arc<Address>,
}

impl Cached for Resolution {
    fn bytes(&self) -> usize {
        self.commit.as_ref().map_or(0, |commit| commit.0.len()) + self.address.bytes()
    }

    fn lifetime(&self) -> Duration {
        if self.commit.is_some() { COMMIT_LIFETIME } else { FAILURE_LIFETIME }
    }
}

pub(crate) struct Revision<'a> {
    remote: Remote,
    commit: Commit,
    cache: &'a SourceCache,
}

/// Returns the folder of the service in the repository, with a slash at its end. It is empty for the root.
pub(crate) fn service_folder(root_path: &str) -> Result<String, Absence> {
    match inside(root_path)? {
        folder if folder.is_empty() || is_absolute(&with_slashes(root_path)) => Ok(String::new()),
        folder => Ok(folder + "/"),
    }
}

fn inside(path: &str) -> Result<String, Absence> {
    normalised(path).ok_or_else(|| AbsenceReason::InvalidPath.because(format!("the path {path} leaves the repository")))
}

/// Returns `a/b.go` and `b.go` for `/a/b.go`.
fn path_ends(file: &str) -> Vec<String> {
    let mut names: Vec<&str> =
        file.rsplit(['/', '\\']).take_while(|name| is_segment(name)).take(MAX_PATH_ENDS).collect();
    names.reverse();
    (0..names.len()).map(|start| names[start..].join("/")).collect()
}

fn external(file: &str) -> Absence {
    let message = format!("{file} belongs to a library, and no mapping in {} names its source", mappings::FILE);
    AbsenceReason::External.because(message)
}

fn unlisted(excess: Excess) -> Absence {
    let advice = "set the label service_root_path, or map the file in .pyroscope.yaml";
    match excess {
        Excess::Size => AbsenceReason::TooLarge.because(format!("the repository has too many files to list: {advice}")),
        Excess::Time => AbsenceReason::Unavailable
            .because(format!("the host has not listed the files in time: try again in a minute, {advice}")),
    }
}

fn unknown_revision(remote: &Remote, git_ref: &str) -> Absence {
    let hint = if is_dirty(git_ref) {
        "the build had changes that are in no commit"
    } else {
        "a commit must be pushed, and be written alone with at least 7 digits; a branch does not count, because it moves"
    };
    AbsenceReason::UnknownRevision.because(format!("{} has no commit or tag {git_ref}: {hint}", remote.repository))
}

async fn search_among(search: Search, tree: Arc<Tree>) -> Result<Match, Absence> {
    if let Some(excess) = tree.excess {
        let path = search.usual_path.filter(|_| search.has_root_path);
        return path.map(|path| Match { path, is_certain: false }).ok_or_else(|| unlisted(excess));
    }
    let found = blocking(move || search.among(&tree)).await;
    found.map_err(|fault| AbsenceReason::Unavailable.because(fault.message))?
}

impl<'a> Revision<'a> {
    /// Every later request names the commit, because Gitea answers for the default branch if it does not know a name.
    pub(crate) async fn resolve(
        remote: Remote,
        git_ref: &str,
        tenants: &[Arc<Limits>],
        cache: &'a SourceCache,
    ) -> Result<Self, Absence> {
        let resolve = async {
            let commit = remote.resolve(git_ref).await?;
            let address = if commit.is_some() {
                cache.get(remote.key("address", ""), remote.address()).await?
            } else {
                // The token may have lost its access, which a cached address would hide.
                Arc::new(remote.address().await?)
            };
            Ok(Resolution { commit, address })
        };
        let resolution = cache.get_or_last(remote.key("commit", git_ref), LAST_COMMIT_LIFETIME, resolve).await?;
        let repository = &remote.repository;
        let segments = &resolution.address.0;
        if tenants.iter().all(|limits| limits.source_repositories.allowing(&repository.host, segments).is_none()) {
            let message = format!("{repository} has moved: add its new address to source_repositories");
            return Err(AbsenceReason::NotListed.because(message));
        }
        let commit = resolution.commit.clone().ok_or_else(|| unknown_revision(&remote, git_ref))?;
        Ok(Revision { remote, commit, cache })
    }

    /// Applies the `.pyroscope.yaml` of the service. The error says why that file cannot be used.
    pub(crate) async fn mapped(
        &self,
        service: &str,
        wanted: &Wanted,
    ) -> Result<Result<Option<Mapped>, String>, Absence> {
        let content = self.content(&format!("{service}{}", mappings::FILE)).await?;
        let wanted = wanted.clone();
        let apply = move || match &*content {
            Content::Missing => Ok(None),
            Content::Text(text) => Ok(Mappings::parse(text)?.apply(&wanted.function, &wanted.file)),
            Content::TooLarge { .. } | Content::Binary | Content::InLfs => {
                Err(format!("{} is too large, or no text", mappings::FILE))
            }
        };
        blocking(apply).await.map_err(|fault| AbsenceReason::Unavailable.because(fault.message))
    }

    /// Returns the first of some paths below a folder that exists.
    pub(crate) async fn first_of(&self, folder: &str, paths: &[String], line: usize) -> Result<SourceText, Absence> {
        let mut found = Err(AbsenceReason::NotFound.because("no path is mapped"));
        for path in paths {
            found = self.file(&inside(&format!("{folder}{path}"))?, line).await;
            if !found.as_ref().is_err_and(|absence| absence.reason == AbsenceReason::NotFound) {
                break;
            }
        }
        found
    }

    /// Finds a file that no mapping names.
    pub(crate) async fn search(&self, service: &str, wanted: &Wanted) -> Result<SourceText, Absence> {
        let Wanted { file, function, root_path, line, .. } = wanted;
        let origin = FileOrigin { function, binary: "", root_path };
        let is_library = origin.is_external(file);
        let or_external = |absence: Absence| match absence.reason {
            AbsenceReason::NotFound if is_library => external(file),
            _ => absence,
        };
        if let Some(path) = origin.below_root(file) {
            return self.file(&path, *line).await.map_err(or_external);
        }
        let usual_path = origin.path_in(&self.remote.repository, file);
        if (is_library && !origin.is_vendored(file)) || (is_library_module(file) && usual_path.is_none()) {
            return Err(external(file));
        }
        if origin.is_outside_root(file) {
            return Err(AbsenceReason::NotFound.because(format!("{file} is not below service_root_path, {root_path}")));
        }
        let search = Search {
            file: file.clone(),
            function: function.clone(),
            service: service.to_owned(),
            has_root_path: !root_path.is_empty(),
            repository_name: self.remote.repository.name().to_owned(),
            usual_path,
        };
        let Match { path, is_certain } = self.find(search).await.map_err(or_external)?;
        if let Some(function) = RustFunction::of(function, file) {
            self.check_crate(&function, &path).await?;
        }
        let source = self.file(&path, *line).await?;
        match declared_name(function).filter(|name| !is_certain && !has_word(&source.text, name)) {
            Some(name) => {
                Err(AbsenceReason::Mismatch
                    .because(format!("{} resembles {file}, but has no {name}", self.name(&path))))
            }
            None => Ok(source),
        }
    }

    async fn check_crate(&self, function: &RustFunction<'_>, path: &str) -> Result<(), Absence> {
        match &*self.content(&manifest_path(path)).await? {
            Content::Text(manifest) if function.is_in(path, manifest) => Ok(()),
            _ => Err(AbsenceReason::External.because(format!(
                "the profile has no folder of the file, and no Cargo.toml puts {path} into the crate {}",
                function.crate_name
            ))),
        }
    }

    async fn find(&self, search: Search) -> Result<Match, Absence> {
        let service = search.service.clone();
        let max_requests = if service.is_empty() { MAX_LISTING_REQUESTS } else { SMALL_LISTING_REQUESTS };
        let whole = self.tree("", max_requests).await?;
        if whole.excess.is_none() || service.is_empty() {
            return search_among(search, whole).await;
        }
        let part = self.service_tree(&service, &search.file).await?;
        search_among(search, part).await.map_err(|absence| match absence.reason {
            AbsenceReason::NotFound => absence.reason.because(format!(
                "{}; only {service} of this large repository is listed, so map shared code in {}",
                absence.message,
                mappings::FILE
            )),
            _ => absence,
        })
    }

    /// Returns the files of the service, and those elsewhere whose whole path is an end of the profiled one.
    async fn service_tree(&self, service: &str, file: &str) -> Result<Arc<Tree>, Absence> {
        let mut tree = self.tree(service, MAX_LISTING_REQUESTS).await?;
        if tree.excess.is_some() {
            return Ok(tree);
        }
        for path in path_ends(file) {
            if path.starts_with(service) {
                continue;
            }
            let content = self.content(&path).await?;
            if !matches!(*content, Content::Missing) {
                Arc::make_mut(&mut tree).add(PathKind::File, &path);
            }
        }
        Ok(tree)
    }

    async fn tree(&self, folder: &str, max_requests: usize) -> Result<Arc<Tree>, Absence> {
        let key = self.remote.key("tree", &format!("{} {max_requests} {folder}", self.commit.0));
        self.cache.get(key, self.remote.tree(&self.commit, folder, max_requests)).await
    }

    async fn file(&self, path: &str, line: usize) -> Result<SourceText, Absence> {
        if path.is_empty() {
            return Err(AbsenceReason::InvalidPath.because("the path is that of the whole repository"));
        }
        let content = self.content(path).await?;
        Ok(SourceText {
            text: content.text(path, &self.name(path), line)?,
            path: path.to_owned(),
            repository: Some(self.remote.repository.to_string()),
            commit: Some(self.commit.0.clone()),
            url: Some(self.remote.page(&self.commit, path)),
        })
    }

    async fn content(&self, path: &str) -> Result<Arc<Content>, Absence> {
        let key = self.remote.key("file", &format!("{} {path}", self.commit.0));
        self.cache.get(key, self.remote.file(&self.commit, path)).await
    }

    fn name(&self, path: &str) -> String {
        format!("{path} in {} at {}", self.remote.repository, short(&self.commit.0))
    }
}
