//! The targets that distributors share, URLs and pods, and the choice of this distributor among them.

use std::collections::{BTreeMap, HashSet};
use std::net::IpAddr;
use std::sync::Arc;

use flamestore_model::TenantId;
use flamestore_record::{ScrapeTarget, host_name};
use flamestore_ring::key;
use flamestore_server::Context;
use http::Uri;

use super::running::Assignment;
use super::sharing::Sharing;
use super::status::TargetName;
use crate::discovery::{PodTarget, PodWatcher};

/// By default, a distributor has this much memory for each target.
const TARGET_BYTES: usize = 320 << 10;
const MAX_DEFAULT_TARGETS: usize = 10_000;
/// The annotated pods get the memory of the process divided by this number.
const PODS_SHARE: usize = 4;
/// The annotations of an older container may have been added while it ran.
const NEW_CONTAINER_NANOS: i64 = 60_000_000_000;

pub(super) struct SharedTargets {
    urls: BTreeMap<u64, Assignment>,
    pub(super) watchers: Vec<PodWatcher>,
    /// The tenant of the namespaces that the mapping lacks.
    fallback: TenantId,
    pub(super) max_pod_targets: usize,
}

#[derive(Default)]
pub(super) struct Choice {
    pub(super) own: BTreeMap<u64, Assignment>,
    /// The keys of the targets of all distributors.
    pub(super) all: HashSet<u64>,
    /// The ports of pods that belong to this distributor, including those over its limit.
    pub(super) pod_targets: usize,
}

impl SharedTargets {
    pub(super) fn new(context: &Context, fallback: TenantId) -> Self {
        let config = &context.config.discovery;
        let process = &context.memory.budget;
        let max_pod_targets = match config.max_targets {
            _ if !config.enabled => 0,
            0 => (process.whole_bytes() / TARGET_BYTES).min(MAX_DEFAULT_TARGETS),
            given => given,
        };
        let watchers = PodWatcher::all(config, &process.part("scrapes", process.whole_bytes() / PODS_SHARE));
        SharedTargets { urls: BTreeMap::new(), watchers, fallback, max_pod_targets }
    }

    pub(super) fn add_url(&mut self, name: TargetName, url: &Uri, scrape: ScrapeTarget) {
        let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
        let is_loopback = host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        // On each machine, such an address is another program.
        let machine = if is_loopback { host_name() } else { String::new() };
        let mut parts = vec![name.tenant.as_str(), &name.service, &name.source, &machine];
        parts.extend(scrape.requests.iter().map(|source| source.query.as_str()));
        let key = key(&parts);
        let scrape = Arc::new(scrape);
        let assignment =
            Assignment { name, scrape, mistakes: Vec::new(), container_id: String::new(), started_nanos: None };
        self.urls.insert(key, assignment);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.urls.is_empty() && self.watchers.is_empty()
    }

    /// Grows with each change of the pods.
    pub(super) fn changes(&self) -> u64 {
        self.watchers.iter().map(|watcher| watcher.state.lock().changes).sum()
    }

    pub(super) fn offers(&self) -> Vec<u64> {
        let listed = self.watchers.iter().filter(|watcher| watcher.state.lock().pods.is_some());
        self.urls.keys().copied().chain(listed.map(|watcher| self.group(watcher.namespace()))).collect()
    }

    /// Returns the offer for the pods of a namespace, or for all. It does not depend on the mapped tenants, so a pod has
    /// one scraper while distributors differ in them.
    fn group(&self, namespace: Option<&str>) -> u64 {
        key(&[self.fallback.as_str(), namespace.unwrap_or_default()])
    }

    /// Over the limit, namespaces take turns, so that one cannot crowd out the others. Within each, running targets stay.
    pub(super) fn choose(&self, sharing: &Sharing, is_running: impl Fn(u64) -> bool, now_nanos: i64) -> Choice {
        let mut choice = Choice { all: self.urls.keys().copied().collect(), ..Choice::default() };
        let urls = self.urls.iter().filter(|(key, _)| sharing.is_mine(**key, &[**key]));
        choice.own.extend(urls.map(|(key, assignment)| (*key, assignment.clone())));

        let states: Vec<_> = self.watchers.iter().map(|watcher| watcher.state.lock()).collect();
        let mut by_namespace = BTreeMap::<&str, Vec<(u64, &PodTarget)>>::new();
        for (uid, targets) in states.iter().filter_map(|state| state.pods.as_ref()).flat_map(|pods| &pods.by_uid) {
            for target in targets {
                let key = key(&[uid, &target.address]);
                choice.all.insert(key);
                if sharing.is_mine(key, &[self.group(None), self.group(Some(&target.namespace))]) {
                    by_namespace.entry(&target.namespace).or_default().push((key, target));
                }
            }
        }
        let mut ranked = Vec::new();
        for mut targets in by_namespace.into_values() {
            targets.sort_by_key(|(key, _)| !is_running(*key));
            ranked.extend(targets.into_iter().enumerate());
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        choice.pod_targets = ranked.len();
        let new_since_nanos = sharing.stable_since_nanos.max(now_nanos - NEW_CONTAINER_NANOS);
        let chosen = ranked.into_iter().take(self.max_pod_targets);
        choice.own.extend(chosen.map(|(_, (key, target))| (key, self.assignment(target, new_since_nanos))));
        choice
    }

    fn assignment(&self, target: &PodTarget, new_since_nanos: i64) -> Assignment {
        Assignment {
            name: TargetName {
                tenant: self.fallback.clone(),
                service: target.service.clone(),
                source: target.address.clone(),
                pod: Some(format!("{}/{}", target.namespace, target.pod)),
            },
            scrape: target.scrape.clone(),
            mistakes: target.mistakes.clone(),
            container_id: target.container_id.clone(),
            started_nanos: target.started_nanos.filter(|nanos| *nanos > new_since_nanos),
        }
    }
}
