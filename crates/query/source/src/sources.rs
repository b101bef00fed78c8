//! Decides what a tenant may read, and where to ask. Writers choose the labels, so only the limits allow anything.

#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_limits::Limits;
use flamestore_limits::source_repositories::is_name;
use flamestore_model::BuildId;
use flamestore_tasks::blocking;
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use crate::answer::{Absence, AbsenceReason, SourceAnswer, SourceText, Wanted};
use crate::cache::SourceCache;
use crate::checkout::{Checkout, ProfiledFile, read_text};
use crate::debuginfod;
use crate::host::{HostKind, Remote, Server};
use crate::installed::find_installed;
use crate::mappings::{GitHub, Mapped};
use crate::paths::{FileOrigin, is_library_module};
use crate::placement::check_placement;
use crate::repository::Repository;
use crate::revision::{Revision, service_folder};
use crate::web::Web;

/// The requests that a process handles at a time. Each can hold a file.
const MAX_REQUESTS: usize = 64;

pub struct SourceSettings {
    /// The URLs of APIs by host, for those that are not at the usual place.
    pub api_urls: HashMap<String, String>,
    pub debuginfod_urls: Vec<String>,
    pub local_dir: Option<PathBuf>,
    /// With `local_dir`, the files of libraries are also read where they are installed.
    pub installed_libraries: bool,
    pub max_file_bytes: usize,
    pub cache_bytes: u64,
    /// The time limit of [`Sources::find`].
    pub timeout: Duration,
    pub web: Arc<dyn Web>,
    pub clock: Arc<dyn Clock>,
}

pub struct Sources {
    settings: Arc<SourceSettings>,
    cache: SourceCache,
    /// By URL. Only configured hosts get here.
    servers: Mutex<HashMap<String, Arc<Server>>>,
    requests: Semaphore,
}

impl Sources {
    pub fn new(settings: SourceSettings) -> Self {
        Sources {
            cache: SourceCache::new(settings.cache_bytes, Arc::clone(&settings.clock)),
            settings: Arc::new(settings),
            servers: Mutex::default(),
            requests: Semaphore::new(MAX_REQUESTS),
        }
    }

    /// `tenants` has the limits of the tenants of a request. The caller could ask for each alone, so any of them suffices.
    pub async fn find(&self, tenants: &[Arc<Limits>], wanted: &Wanted) -> SourceAnswer {
        let limit = self.settings.timeout;
        let found = match self.requests.try_acquire() {
            Ok(_permit) => tokio::time::timeout(limit, self.checked_text(tenants, wanted)).await.unwrap_or_else(|_| {
                Err(AbsenceReason::Unavailable.because(format!("the host has not answered within {limit:?}")))
            }),
            Err(_) => Err(AbsenceReason::Unavailable.because("too many requests for source text are in progress")),
        };
        found.map_or_else(SourceAnswer::Absent, SourceAnswer::Source)
    }

    /// Waits for at most `patience`. The search goes on after that, so that a later request finds its result in the cache.
    pub async fn find_within(
        self: &Arc<Self>,
        patience: Duration,
        tenants: Vec<Arc<Limits>>,
        wanted: Wanted,
    ) -> SourceAnswer {
        let sources = Arc::clone(self);
        let search = tokio::spawn(async move { sources.find(&tenants, &wanted).await });
        match tokio::time::timeout(patience, search).await {
            Ok(Ok(answer)) => answer,
            _ => SourceAnswer::Absent(AbsenceReason::Unavailable.because("the host has not answered yet: ask again")),
        }
    }

    async fn checked_text(&self, tenants: &[Arc<Limits>], wanted: &Wanted) -> Result<SourceText, Absence> {
        let is_failure = |absence: &Absence| absence.reason.is_temporary() || absence.reason == AbsenceReason::Denied;
        let source = match (self.ask_all(tenants, wanted).await, &self.settings.local_dir) {
            (Err(absence), Some(folder)) if !is_failure(&absence) => self.read_local(folder, &wanted.file).await?,
            (asked, _) => asked?,
        };
        let function = wanted.function.clone();
        let line = wanted.line;
        let checked = blocking(move || check_placement(&source.path, &source.text, &function, line).map(|()| source));
        checked.await.map_err(|fault| AbsenceReason::Unavailable.because(fault.message))?
    }

    async fn read_local(&self, folder: &Path, file: &str) -> Result<SourceText, Absence> {
        let folder = folder.to_owned();
        let file = file.to_owned();
        let reads_installed = self.settings.installed_libraries;
        let max_bytes = self.settings.max_file_bytes;
        let read = blocking(move || {
            // The user's `errors/errors.go` has the path of a file of Go's standard library.
            let is_in_folder = Path::new(&file).is_relative() && folder.join(&file).is_file();
            let (path, folder) = match (reads_installed && !is_in_folder).then(|| find_installed(&file)).flatten() {
                Some(found) => found,
                None => (path_in_folder(&folder, &file)?, folder),
            };
            let text = read_text(&folder.join(&path), max_bytes);
            let text = text.map_err(|error| AbsenceReason::Unavailable.because(format!("{path}: {error}")))?;
            Ok(SourceText { path, repository: Some(folder.display().to_string()), commit: None, url: None, text })
        });
        read.await.map_err(|fault| AbsenceReason::Unavailable.because(fault.message))?
    }

    async fn ask_all(&self, tenants: &[Arc<Limits>], wanted: &Wanted) -> Result<SourceText, Absence> {
        let absence = match self.ask_repository(tenants, wanted).await {
            Ok(source) => return Ok(source),
            Err(absence) => absence,
        };
        if !tenants.iter().any(|limits| limits.source_from_debuginfod) || self.settings.debuginfod_urls.is_empty() {
            return Err(absence);
        }
        let Some(build_id) = BuildId::of_mapping(&wanted.build_id) else {
            let no_build_id = AbsenceReason::NoLabel.because("the profiles have no build id, which debuginfod needs");
            return Err(if absence.reason == AbsenceReason::Off { no_build_id } else { absence });
        };
        let servers: Vec<_> = self.settings.debuginfod_urls.iter().map(|url| self.server(url, "debuginfod")).collect();
        debuginfod::source(&servers, &self.cache, &build_id, wanted).await.map_err(|second| match absence.reason {
            AbsenceReason::Off | AbsenceReason::NoLabel => second,
            reason => reason.because(format!("{}; {}", absence.message, second.message)),
        })
    }

    async fn ask_repository(&self, tenants: &[Arc<Limits>], wanted: &Wanted) -> Result<SourceText, Absence> {
        if tenants.iter().all(|limits| limits.source_repositories.is_empty()) {
            return Err(AbsenceReason::Off.because("the limit source_repositories lists no repository"));
        }
        let no_label = |name: &str| AbsenceReason::NoLabel.because(format!("the profiles have no valid label {name}"));
        let repository = Repository::parse(&wanted.repository).ok_or_else(|| no_label("service_repository"))?;
        let remote = self.remote(tenants, with_listed_port(tenants, repository))?;
        if wanted.git_ref.is_empty() {
            return Err(no_label("service_git_ref"));
        }
        let service = service_folder(&wanted.root_path)?;
        let revision = Revision::resolve(remote, &wanted.git_ref, tenants, &self.cache).await?;
        match revision.mapped(&service, wanted).await? {
            Ok(None) => revision.search(&service, wanted).await,
            Ok(Some(Mapped { github: None, paths })) => match revision.first_of(&service, &paths, wanted.line).await {
                // A mapping by function cannot say where an absolute path starts.
                Err(absence) if absence.reason == AbsenceReason::NotFound => {
                    revision.search(&service, wanted).await.or(Err(absence))
                }
                found => found,
            },
            Ok(Some(Mapped { github: Some(github), paths })) => {
                if let Some(version) = github.other_version(&wanted.file) {
                    let message = format!("the profile has v{version}, but .pyroscope.yaml names {}", github.git_ref);
                    return Err(AbsenceReason::Mismatch.because(message));
                }
                self.dependency(tenants, &github).await?.first_of("", &paths, wanted.line).await
            }
            Err(problem) => {
                let found = revision.search(&service, wanted).await;
                found.map_err(|absence| absence.reason.because(format!("{}; {problem}", absence.message)))
            }
        }
    }

    /// A repository cannot grant another one, so that must be listed too.
    async fn dependency(&self, tenants: &[Arc<Limits>], github: &GitHub) -> Result<Revision<'_>, Absence> {
        let repository = Repository::parse(&format!("github.com/{}/{}", github.owner, github.repo));
        let invalid = || AbsenceReason::NotListed.because(".pyroscope.yaml has an invalid `owner` or `repo`");
        Revision::resolve(self.remote(tenants, repository.ok_or_else(invalid)?)?, &github.git_ref, tenants, &self.cache)
            .await
    }

    fn remote(&self, tenants: &[Arc<Limits>], repository: Repository) -> Result<Remote, Absence> {
        let Repository { host, segments, .. } = &repository;
        let allowed =
            tenants.iter().find_map(|limits| Some((limits, limits.source_repositories.allowing(host, segments)?)));
        let Some((limits, entry)) = allowed.filter(|_| segments.iter().all(|segment| is_name(segment))) else {
            let has_host = tenants.iter().flat_map(|limits| limits.source_repositories.hosts()).any(|it| it == host);
            let subject = if has_host { format!("the repository {repository}") } else { format!("the host {host}") };
            return Err(
                AbsenceReason::NotListed.because(format!("{subject} is not in source_repositories of this tenant"))
            );
        };
        let Some(kind) = repository.kind(&limits.source_hosts).as_ref().and_then(HostKind::of) else {
            let message = format!("the limit source_hosts does not say whether {host} is github, gitlab or gitea");
            return Err(AbsenceReason::NotListed.because(message));
        };
        let origin = format!("{}://{host}", entry.scheme);
        let api_url = self.settings.api_urls.get(host).cloned().unwrap_or_else(|| kind.api_url(&origin));
        Remote::new(kind, self.server(&api_url, host), repository, origin)
    }

    fn server(&self, url: &str, name: &str) -> Arc<Server> {
        let create = || Arc::new(Server::new(url, name, Arc::clone(&self.settings)));
        Arc::clone(self.servers.lock().entry(url.to_owned()).or_insert_with(create))
    }
}

fn path_in_folder(folder: &Path, file: &str) -> Result<String, Absence> {
    if file.starts_with("node:") {
        return Err(AbsenceReason::NotFound.because("it is built into Node.js"));
    }
    let checkout = Checkout::scan(folder, &[file.to_owned()]);
    let external = FileOrigin { function: "", binary: "", root_path: "" }.is_external(file);
    let found = checkout.find(ProfiledFile { file, path: "", external }, external || is_library_module(file));
    found.map(str::to_owned).map_err(|why| AbsenceReason::NotFound.because(why))
}

/// An address for SSH lacks the port of the pages. It gets that of the list, if the list has the host with only one.
fn with_listed_port(tenants: &[Arc<Limits>], mut repository: Repository) -> Repository {
    let listed = tenants.iter().flat_map(|limits| limits.source_repositories.hosts());
    let hosts: BTreeSet<&str> = listed.filter(|host| host.split(':').next() == Some(&repository.host)).collect();
    if let [host] = Vec::from_iter(hosts)[..] {
        repository.host = host.to_owned();
    }
    repository
}
