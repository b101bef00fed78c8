//! The endpoints of a scraped service.

use std::time::Duration;

use flamestore_model::Labels;
use flamestore_model::labels::names;
use flamestore_model::senders::{GO_SPY, INTERVAL_LABEL, Timing};
use http::Uri;

use crate::target::{ProfileKind, RequestQuery, Target, address};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScrapeTarget {
    /// With the service.
    pub labels: Vec<(String, String)>,
    pub endpoints: Vec<ProfileEndpoint>,
    pub interval: Duration,
    /// If it is set, the target is no service. It has no endpoints, and gives the counts of requests of many.
    pub requests: Option<RequestQuery>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProfileEndpoint {
    pub url: String,
    /// `__name__`, and other labels that differ between the endpoints of a target.
    pub labels: Vec<(&'static str, &'static str)>,
    /// Set if the service samples for this time before it answers. Other endpoints answer with a snapshot.
    pub measures: Option<Duration>,
    /// The target does not list this type, so a service need not have it.
    pub is_optional: bool,
    /// The function without which the profile is empty.
    pub needs_call: Option<&'static str>,
}

impl ScrapeTarget {
    /// `url` is the folder of `net/http/pprof`.
    pub fn of_url(target: &Target, url: &Uri) -> Self {
        let endpoint = |(kind, path, needs_call): (ProfileKind, &str, _)| ProfileEndpoint {
            url: format!("{url}/{path}"),
            labels: vec![(names::PROFILE_NAME, kind.profile_name())],
            measures: (kind == ProfileKind::Cpu)
                .then(|| target.cpu_duration.unwrap_or(target.interval).min(target.interval)),
            is_optional: kind != ProfileKind::Cpu && target.kinds.is_empty(),
            needs_call,
        };
        let all = [
            (ProfileKind::Cpu, "profile", None),
            (ProfileKind::Memory, "heap", None),
            (ProfileKind::Goroutines, "goroutine", None),
            (ProfileKind::Mutex, "mutex", Some("runtime.SetMutexProfileFraction")),
            (ProfileKind::Block, "block", Some("runtime.SetBlockProfileRate")),
        ];
        let found = [("host", url.host().unwrap_or_default()), ("instance", address(url)), (names::SPY, GO_SPY)];
        ScrapeTarget {
            labels: target.labels_with(&found).map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            endpoints: all.into_iter().filter(|(kind, ..)| target.wants(*kind)).map(endpoint).collect(),
            interval: target.interval,
            requests: None,
        }
    }

    pub fn of_requests(source: RequestQuery, labels: Vec<(String, String)>) -> Self {
        ScrapeTarget { labels, endpoints: Vec::new(), interval: Duration::from_secs(60), requests: Some(source) }
    }

    /// Returns the value of [`INTERVAL_LABEL`] if an endpoint pauses, and the labels of the target do not tell that.
    pub(super) fn interval_label(&self, endpoint: &ProfileEndpoint) -> Option<String> {
        let labels = Labels::from_pairs(self.labels.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        let is_told = labels.get(INTERVAL_LABEL).is_some() || Timing::of(&labels).pauses;
        let pauses = endpoint.measures?.as_secs() < self.interval.as_secs();
        (pauses && !is_told).then(|| format!("{}ms", self.interval.as_millis()).replace("000ms", "s"))
    }
}

impl ProfileEndpoint {
    pub(super) fn url_with_seconds(&self) -> String {
        let separator = if self.url.contains('?') { '&' } else { '?' };
        match self.measures {
            Some(time) => format!("{}{separator}seconds={}", self.url, time.as_secs()),
            None => self.url.clone(),
        }
    }

    /// Returns the last part of the path, for messages.
    pub(super) fn name(&self) -> &str {
        let path = self.url.split('?').next().unwrap_or_default();
        path.rfind('/').map_or(path, |at| &path[at..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_profile_that_is_shorter_than_its_interval_stands_for_it() {
        let label = |seconds: Option<u64>, labels: &[(&str, &str)]| {
            let endpoint = ProfileEndpoint {
                url: String::new(),
                labels: Vec::new(),
                measures: seconds.map(Duration::from_secs),
                is_optional: false,
                needs_call: None,
            };
            let labels = labels.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
            let interval = Duration::from_secs(15);
            ScrapeTarget { labels, endpoints: Vec::new(), interval, requests: None }.interval_label(&endpoint)
        };
        assert_eq!(label(Some(5), &[]).as_deref(), Some("15s"));
        assert_eq!([label(Some(15), &[]), label(None, &[])], [None, None]);
        assert_eq!(label(Some(5), &[(INTERVAL_LABEL, "0")]), None);
        assert_eq!(label(Some(14), &[("job", "pprof"), ("instance", "shop:6060")]), None);
    }
}
