//! Finds a file at one commit of a repository.

use std::sync::Arc;
use std::time::Duration;

use flamestore_tasks::blocking;

use crate::answer::{Absence, AbsenceReason, SourceText, Wanted, short};
use crate::cache::SourceCache;
use crate::host::{Commit, Remote};
use crate::mappings::{self, Mapped, Mappings};
use crate::matching::{Match, Search};
use crate::paths::{FileOrigin, is_absolute, is_library_module, normalised, with_slashes};
use crate::rust_crate::{RustFunction, manifest_path};
use crate::text::{Content, declared_name, has_word};
use crate::tree::Excess;

/// While its host cannot be asked, a revision keeps its commit for this long. It covers the longest pause of a rate limit.
const LAST_COMMIT_LIFETIME: Duration = Duration::from_secs(3600);

pub(crate) struct Revision<'a> {
    remote: Remote,
    commit: Arc<Commit>,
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

impl<'a> Revision<'a> {
    /// Every later request names the commit, because Gitea answers for the default branch if it does not know a name.
    pub(crate) async fn resolve(remote: Remote, git_ref: &str, cache: &'a SourceCache) -> Result<Self, Absence> {
        let resolve = async {
            let commit = remote.resolve(git_ref).await?;
            cache.get(remote.key("address", ""), remote.confirm_address()).await?;
            Ok(commit)
        };
        let commit = cache.get_or_last(remote.key("commit", git_ref), LAST_COMMIT_LIFETIME, resolve).await?;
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
        let tree = self.cache.get(self.remote.key("tree", &self.commit.0), self.remote.tree(&self.commit)).await?;
        if let Some(excess) = tree.excess {
            let path = search.usual_path.filter(|_| search.has_root_path);
            return path.map(|path| Match { path, is_certain: false }).ok_or_else(|| unlisted(excess));
        }
        let found = blocking(move || search.among(&tree)).await;
        found.map_err(|fault| AbsenceReason::Unavailable.because(fault.message))?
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
