//! Starts and ends scrapers, so that they match the targets of this distributor.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_record::{Board, Problem, Reason, Recorded, ScrapeParts, ScrapeTarget, Scraper, Status};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::push::Pusher;
use super::status::TargetName;

/// The time between the starts of two scrapers. Each takes its first snapshots at once.
const START_DISTANCE: Duration = Duration::from_millis(5);

/// A URL, or a port of a pod, that this distributor is to scrape.
#[derive(Clone)]
pub(super) struct Assignment {
    /// For a pod, its tenant is the fallback. `ScrapeTenants` applies the mapping.
    pub(super) name: TargetName,
    pub(super) scrape: Arc<ScrapeTarget>,
    /// The reasons why annotations give no endpoint.
    pub(super) mistakes: Vec<String>,
    pub(super) container_id: String,
    /// The start of the container, if no other distributor can have scraped it.
    pub(super) started_nanos: Option<i64>,
}

struct Entry {
    assignment: Assignment,
    scraper: Arc<Scraper>,
    stop: CancellationToken,
}

pub(super) struct RunningScrapers {
    url_parts: ScrapeParts,
    pod_parts: ScrapeParts,
    pusher: Pusher,
    entries: BTreeMap<u64, Entry>,
    pub(super) tasks: TaskTracker,
}

impl RunningScrapers {
    pub(super) fn new(url_parts: ScrapeParts, pod_parts: ScrapeParts, pusher: Pusher) -> Self {
        RunningScrapers { url_parts, pod_parts, pusher, entries: BTreeMap::new(), tasks: TaskTracker::new() }
    }

    pub(super) fn has(&self, key: u64) -> bool {
        self.entries.contains_key(&key)
    }

    pub(super) fn statuses(&self) -> impl Iterator<Item = (u64, TargetName, Status)> {
        self.entries.iter().map(|(key, Entry { assignment, scraper, .. })| {
            let mut status = scraper.board.status();
            status.problems.extend(assignment.mistakes.iter().map(|why| Problem::new(Reason::Annotation, why)));
            let tenant = self.pusher.tenants.of_target(assignment);
            (*key, TargetName { tenant, ..assignment.name.clone() }, status)
        })
    }

    /// A target that still `exists` gets a last snapshot, from which the next scraper goes on. The address of any other may
    /// belong to another pod by now.
    pub(super) fn assign(&mut self, mut wanted: BTreeMap<u64, Assignment>, exists: impl Fn(u64) -> bool) {
        self.entries.retain(|key, entry| {
            let old = &mut entry.assignment;
            if let Some(new) = wanted.get_mut(key) {
                if new.scrape == old.scrape {
                    entry.scraper.run_id.lock().clone_from(&new.container_id);
                    old.clone_from(new);
                    return true;
                }
                if new.container_id != old.container_id {
                    entry.scraper.abandoned.cancel();
                    entry.stop.cancel();
                    return false;
                }
                new.started_nanos = None;
            }
            if !exists(*key) {
                entry.scraper.abandoned.cancel();
            }
            entry.stop.cancel();
            false
        });
        wanted.retain(|key, _| !self.has(*key));
        for (at, (key, assignment)) in (0..).zip(wanted) {
            let entry = self.start(key, assignment, START_DISTANCE * at);
            self.entries.insert(key, entry);
        }
    }

    fn start(&self, key: u64, assignment: Assignment, delay: Duration) -> Entry {
        let name = &assignment.name;
        let board = Arc::new(Board::new(name.logger()));
        let parts = if name.pod.is_some() { &self.pod_parts } else { &self.url_parts };
        let submit = self.submitter(assignment.clone(), board.clone());
        let mut scraper = Scraper::new(assignment.scrape.clone(), parts, board, submit);
        let pusher = self.pusher.clone();
        let target = assignment.clone();
        scraper.refused =
            Box::new(move |fault| pusher.report_lost(&pusher.tenants.of_target(&target), &target.name.service, &fault));
        scraper.phase = Duration::from_millis(key % assignment.scrape.interval.as_millis() as u64);
        scraper.started_nanos = assignment.started_nanos;
        scraper.run_id = assignment.container_id.clone().into();
        let scraper = Arc::new(scraper);
        let stop = CancellationToken::new();
        self.tasks.spawn(run_after(delay, scraper.clone(), stop.clone()));
        Entry { assignment, scraper, stop }
    }

    fn submitter(&self, target: Assignment, board: Arc<Board>) -> Box<dyn Fn(Recorded) + Send + Sync> {
        let pusher = self.pusher.clone();
        Box::new(move |profile: Recorded| {
            let tenant = pusher.tenants.of_profile(&target, &profile.labels);
            pusher.submit(tenant, board.clone(), profile);
        })
    }
}

async fn run_after(delay: Duration, scraper: Arc<Scraper>, stop: CancellationToken) {
    if stop.run_until_cancelled(tokio::time::sleep(delay)).await.is_some() {
        scraper.run(&stop).await;
    }
}
