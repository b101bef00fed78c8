//! The newest profiles of one tenant in one epoch: a head for each service.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_contract::PushedProfile;
use flamestore_head::DatasetHead;
use flamestore_memory::{Budget, Reservation};
use flamestore_model::labels::names;
use flamestore_model::{Fault, Select, StoredSeries, TimeRange};
use flamestore_pprof::Normalized;
use flamestore_scan::{Heads, SharedHead};
use parking_lot::{Mutex, RwLock};

use crate::active_series::{ActiveSeries, Admitted, SampleLabels};

/// The allocator rounds sizes up by at most one eighth.
const ROUNDING_SHARE: usize = 8;

/// Its memory returns to the budget when the last query drops its reference.
#[derive(Debug)]
pub(crate) struct TenantHeads {
    datasets: RwLock<HashMap<Arc<str>, Arc<SharedHead>>>,
    /// The series of all services, including profiles that are still being logged.
    series: Mutex<ActiveSeries>,
    /// The memory reservation of the heads.
    memory: Mutex<Reservation>,
}

impl TenantHeads {
    pub(crate) fn new(budget: &Budget) -> Self {
        TenantHeads { datasets: RwLock::default(), series: Mutex::default(), memory: Mutex::new(budget.empty()) }
    }

    /// The memory that is reserved for these heads. Their block takes at most about as much.
    pub(crate) fn bytes(&self) -> usize {
        self.memory.lock().bytes()
    }

    pub(crate) fn admit(
        &self,
        stored: &mut [StoredSeries],
        sample_labels: &SampleLabels,
        max: Option<u64>,
    ) -> Result<Admitted, Fault> {
        self.series.lock().admit(stored, sample_labels, max)
    }

    pub(crate) fn series(&self) -> usize {
        self.series.lock().len()
    }

    /// Stores one profile and returns by how many bytes the heads have grown. Blocks while a query reads the same
    /// service.
    pub(crate) fn append(&self, profile: &PushedProfile, normalized: &Normalized) -> (usize, Result<(), Fault>) {
        let mut grown = 0;
        let mut append = |service: &str, series: &[StoredSeries]| {
            let dataset = self.dataset(service);
            dataset.note_series(series);
            let mut head = dataset.write();
            let before = head.bytes();
            let result =
                head.append_annotated(normalized, profile.time_nanos, profile.profile_id, series, &profile.annotations);
            // A refused profile can also have added symbols.
            grown += head.bytes().saturating_sub(before);
            result.map(drop)
        };
        let first = profile.series.first().map_or("", |s| s.labels.service());
        let result = if profile.series.iter().all(|s| s.labels.service() == first) {
            append(first, &profile.series)
        } else {
            by_service(&profile.series).into_iter().try_for_each(|(service, series)| append(service, &series))
        };
        let mut memory = self.memory.lock();
        let reserved = memory.bytes() + grown + grown / ROUNDING_SHARE;
        memory.set(reserved);
        drop(memory);
        (grown, result)
    }

    /// Frees the memory that only appends need. Blocks while a query reads a head.
    pub(crate) fn seal(&self) {
        for dataset in self.all() {
            let mut head = dataset.write();
            let before = head.bytes();
            head.seal();
            let freed = before.saturating_sub(head.bytes());
            drop(head);
            let mut memory = self.memory.lock();
            let reserved = memory.bytes().saturating_sub(freed + freed / ROUNDING_SHARE);
            memory.set(reserved);
        }
    }

    /// Returns whether the heads of all services of a profile are unlocked.
    pub(crate) fn is_unlocked(&self, profile: &PushedProfile) -> bool {
        let datasets = self.datasets.read();
        let free = |service| datasets.get(service).is_none_or(|dataset| !dataset.is_locked());
        // Nearly all profiles have one service.
        profile
            .series
            .chunk_by(|a, b| a.labels.service() == b.labels.service())
            .all(|same| same.first().is_none_or(|s| free(s.labels.service())))
    }

    fn dataset(&self, service: &str) -> Arc<SharedHead> {
        if let Some(known) = self.datasets.read().get(service) {
            return known.clone();
        }
        self.datasets
            .write()
            .entry(service.into())
            .or_insert_with(|| Arc::new(SharedHead::new(DatasetHead::new(service))))
            .clone()
    }

    /// All heads, sorted by service.
    pub(crate) fn all(&self) -> Vec<Arc<SharedHead>> {
        let datasets = self.datasets.read();
        let mut all: Vec<_> = datasets.iter().collect();
        all.sort_unstable_by(|a, b| a.0.cmp(b.0));
        all.into_iter().map(|(_, dataset)| dataset.clone()).collect()
    }
}

impl Heads for TenantHeads {
    fn matching(&self, select: &Select) -> Vec<(Arc<str>, Arc<SharedHead>)> {
        let datasets = self.datasets.read();
        let mut found: Vec<_> =
            datasets.iter().filter(|(service, _)| select.selector.admits(names::SERVICE_NAME, service)).collect();
        found.sort_unstable_by(|a, b| a.0.cmp(b.0));
        found.into_iter().map(|(service, dataset)| (service.clone(), dataset.clone())).collect()
    }

    fn range_since(&self, from_nanos: i64) -> Option<TimeRange> {
        self.all().iter().filter_map(|dataset| dataset.read().range_since(from_nanos)).reduce(TimeRange::span)
    }
}

/// Groups series by service. A profile can have several services, because a sample label may set the service name.
fn by_service(series: &[StoredSeries]) -> Vec<(&str, Vec<StoredSeries>)> {
    let mut out: Vec<(&str, Vec<StoredSeries>)> = Vec::new();
    for s in series {
        let service = s.labels.service();
        match out.iter_mut().find(|(name, _)| *name == service) {
            Some((_, members)) => members.push(s.clone()),
            None => out.push((service, vec![s.clone()])),
        }
    }
    out
}
