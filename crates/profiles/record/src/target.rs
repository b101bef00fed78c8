//! The target of a recording: its source, profile types and labels.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use flamestore_model::TenantId;
use flamestore_model::labels::names;
use http::Uri;

pub const DEFAULT_INTERVAL: Duration = Duration::from_secs(15);
/// In percent.
pub const DEFAULT_CPU_BUDGET: f64 = 5.0;
const INTERVALS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(60);
/// The shortest period of the flight recorder is a millisecond.
const SAMPLE_RATES: RangeInclusive<u32> = 1..=1000;
const PPROF_PATH: &str = "/debug/pprof";

#[derive(Debug, Clone, PartialEq)]
pub struct Target {
    pub service: String,
    pub tenant: TenantId,
    pub source: TargetSource,
    /// Empty for all that the source has, except wall time.
    pub kinds: Vec<ProfileKind>,
    /// They replace the labels that the recorder finds.
    pub labels: Vec<(String, String)>,
    pub interval: Duration,
    /// The CPU time that recording may take, in percent of a core or of what the target uses.
    pub cpu_budget: f64,
    /// The samples a second of a process. By default, they follow from the budget.
    pub sample_rate: Option<u32>,
    /// The length of the CPU profile of a URL, if it is shorter than the interval.
    pub cpu_duration: Option<Duration>,
}

impl Target {
    /// Returns the reason if the target cannot be recorded.
    pub fn check(&self) -> Result<(), String> {
        self.source.check_system()?;
        if self.service.trim().is_empty() {
            return Err("the name of the service is empty".into());
        }
        if self.source == TargetSource::Name(String::new()) {
            return Err("the name of the process is empty".into());
        }
        let is_fixed = |name: &&str| [names::SERVICE_NAME, names::PROFILE_NAME, names::DELTA].contains(name);
        if let Some(name) = self.labels.iter().map(|(name, _)| name.as_str()).find(is_fixed) {
            return Err(format!("the label {name} cannot be set: it follows from the service and the profile type"));
        }
        if !INTERVALS.contains(&self.interval) {
            return Err("the interval must be from 1s to 1m".into());
        }
        if !(0.1..=100.0).contains(&self.cpu_budget) {
            return Err("the CPU budget must be from 0.1 to 100 percent".into());
        }
        if self.sample_rate.is_some_and(|rate| !SAMPLE_RATES.contains(&rate)) {
            return Err("the sample rate must be from 1 to 1000".into());
        }
        if self.cpu_duration.is_some_and(|duration| !(*INTERVALS.start()..=self.interval).contains(&duration)) {
            return Err("the duration of a CPU profile must be from 1s to the interval".into());
        }
        if matches!(self.source, TargetSource::Url(_)) && self.wants(ProfileKind::Wall) {
            return Err("Go gives no wall profiles: the types goroutines, block and mutex show where it waits".into());
        }
        Ok(())
    }

    /// Returns the labels of its profiles, without their name. `found` has those that the recorder has found.
    pub(crate) fn labels_with<'a>(&'a self, found: &[(&'a str, &'a str)]) -> impl Iterator<Item = (&'a str, &'a str)> {
        let given = self.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let service = (names::SERVICE_NAME, self.service.as_str());
        BTreeMap::from_iter(found.iter().copied().chain(given).chain([service])).into_iter()
    }

    pub(crate) fn wants(&self, kind: ProfileKind) -> bool {
        (self.kinds.is_empty() && kind != ProfileKind::Wall) || self.kinds.contains(&kind)
    }
}

/// `Display` omits the credentials of a URL.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TargetSource {
    /// A process and its descendants.
    Pid(u32),
    /// All processes of this name, now and later.
    Name(String),
    /// A child of this process, and its descendants. All other children that are no profilers count as its orphans.
    Tree(u32),
    /// The folder of `net/http/pprof`, without a last slash.
    Url(Uri),
    /// Only a server has it.
    Prometheus(RequestQuery),
}

/// A query for the requests a second of services.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestQuery {
    /// The folder of `/api/v1/query`.
    pub url: Uri,
    pub query: String,
}

impl RequestQuery {
    pub fn new(url: &str, query: String) -> Result<RequestQuery, String> {
        crate::rate_query::check(&query)?;
        let folder = |path: &str| path.trim_end_matches("/api/v1/query").to_owned();
        let invalid = "requests_from must be like http://[user:password@]host:9090, without a query";
        Ok(RequestQuery { url: with_path(url, folder).ok_or(invalid)?, query })
    }
}

/// Reads a URL without a query. `change` gets its path without a last slash.
fn with_path(text: &str, change: impl Fn(&str) -> String) -> Option<Uri> {
    let url: Uri = text.parse().ok()?;
    let (Some(scheme @ ("http" | "https")), Some(authority), None) = (url.scheme_str(), url.authority(), url.query())
    else {
        return None;
    };
    // The text in place of the port may be a password.
    if (authority.port().is_none() && address(&url) != authority.host()) || url.path().contains('@') {
        return None;
    }
    format!("{scheme}://{authority}{}", change(url.path().trim_end_matches('/'))).parse().ok()
}

impl TargetSource {
    /// Reads the URL of a service or of its `/debug/pprof`. The error does not repeat it, because it may have a password.
    pub fn url(text: &str) -> Result<TargetSource, String> {
        let invalid = || format!("the URL must be like http://[user:password@]host:6060{PPROF_PATH}, without a query");
        let folder = |path: &str| match path {
            "" => PPROF_PATH.to_owned(),
            path => path.find(PPROF_PATH).map_or(path, |at| &path[..at + PPROF_PATH.len()]).to_owned(),
        };
        with_path(text, folder).map(TargetSource::Url).ok_or_else(invalid)
    }
}

/// Returns `host:port`.
pub(crate) fn address(url: &Uri) -> &str {
    url.authority().and_then(|authority| authority.as_str().rsplit('@').next()).unwrap_or_default()
}

impl fmt::Display for TargetSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TargetSource::Pid(pid) | TargetSource::Tree(pid) => write!(f, "pid {pid}"),
            TargetSource::Name(name) => f.write_str(name),
            TargetSource::Url(url) | TargetSource::Prometheus(RequestQuery { url, .. }) => {
                write!(f, "{}://{}{}", url.scheme_str().unwrap_or_default(), address(url), url.path())
            }
        }
    }
}

/// The profile types that one measurement gives.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ProfileKind {
    Cpu,
    Wall,
    Memory,
    Goroutines,
    Mutex,
    Block,
}

impl ProfileKind {
    pub const fn as_str(self) -> &'static str {
        match self {
            ProfileKind::Cpu => "cpu",
            ProfileKind::Wall => "wall",
            ProfileKind::Memory => "memory",
            ProfileKind::Goroutines => "goroutines",
            ProfileKind::Mutex => "mutex",
            ProfileKind::Block => "block",
        }
    }

    /// The label `__name__`.
    pub(crate) const fn profile_name(self) -> &'static str {
        match self {
            ProfileKind::Cpu => "process_cpu",
            other => other.as_str(),
        }
    }
}

impl FromStr for ProfileKind {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        Ok(match word {
            "cpu" | "process_cpu" => ProfileKind::Cpu,
            "wall" => ProfileKind::Wall,
            "memory" | "heap" | "alloc_space" | "alloc_objects" | "inuse_space" | "inuse_objects" => {
                ProfileKind::Memory
            }
            "goroutines" | "goroutine" => ProfileKind::Goroutines,
            "mutex" => ProfileKind::Mutex,
            "block" => ProfileKind::Block,
            _ => return Err(format!("{word:?} is no profile type: use cpu, wall, memory, goroutines, mutex or block")),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_leads_to_the_folder_of_pprof_and_is_shown_without_its_password() {
        for text in ["http://a:hush@h:1", "http://h:1/debug/pprof/", "http://h:1/debug/pprof/heap"] {
            assert_eq!(TargetSource::url(text).unwrap().to_string(), "http://h:1/debug/pprof");
        }
        assert_eq!(TargetSource::url("https://h/admin/pprof/").unwrap().to_string(), "https://h/admin/pprof");
        for text in ["h:1", "ftp://h", "http://h/?hush", "http://a:1/hush@h"] {
            assert!(!TargetSource::url(text).unwrap_err().contains("hush"), "{text}");
        }
    }
}
