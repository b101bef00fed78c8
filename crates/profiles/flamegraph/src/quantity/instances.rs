//! Finds the instances of a service. Sample labels split the profile of one process into several series, so series that
//! share a profile are one instance. So are series that differ only in their thread.

use flamestore_model::labels::names;
use flamestore_model::senders::THREAD_LABELS;
use flamestore_model::{Labels, Point, Selector, SeriesPoints};
use foldhash::fast::RandomState;
use hashbrown::HashMap;

/// The part of a profile that is in one series.
#[derive(Debug, Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) time: i64,
    pub(super) point: &'a Point,
    /// Index in [`Service::series`].
    pub(super) series: u32,
    /// The same number for all series of an instance.
    pub(super) instance: u32,
}

impl Part<'_> {
    pub(super) fn is_same_profile(&self, other: &Part<'_>) -> bool {
        self.time == other.time && self.point.profile_id == other.point.profile_id
    }
}

/// The profiles of one service.
pub(super) struct Service<'a> {
    pub(super) series: Vec<&'a Labels>,
    /// The selected profiles, sorted by instance, time and profile id.
    pub(super) parts: Vec<Part<'a>>,
    /// The instances and times of the other profiles, sorted.
    pub(super) unselected: Vec<(u32, i64)>,
    /// By series and time: the share of such profiles that sampling has kept.
    pub(super) kept_shares: HashMap<(u32, i64), f64, RandomState>,
}

/// Divides series by service, in the order of the names.
pub(super) fn by_service(all: &[SeriesPoints]) -> Vec<Vec<&SeriesPoints>> {
    let mut named: Vec<_> = all.iter().map(|series| (series.labels.get(names::SERVICE_NAME), series)).collect();
    named.sort_by_key(|(name, _)| *name);
    named.chunk_by(|a, b| a.0 == b.0).map(|same| same.iter().map(|(_, series)| *series).collect()).collect()
}

impl<'a> Service<'a> {
    /// A series may occur several times, each time with other profiles.
    pub(super) fn of(found: &[&'a SeriesPoints], selector: &Selector) -> Self {
        let mut numbers: HashMap<&Labels, u32, RandomState> = HashMap::default();
        let mut series = Vec::new();
        let mut kept_shares = HashMap::default();
        let mut parts = Vec::with_capacity(found.iter().map(|one| one.points.len()).sum());
        for one in found {
            let number = *numbers.entry(&one.labels).or_insert_with(|| {
                series.push(&one.labels);
                series.len() as u32 - 1
            });
            let part = |point: &'a Point| Part { time: point.time_nanos, point, series: number, instance: number };
            parts.extend(one.points.iter().map(part));
            for note in &one.notes {
                kept_shares.extend(note.annotation.kept_share().map(|share| ((number, note.time_nanos), share)));
            }
        }
        parts.sort_by(|a, b| a.time.cmp(&b.time).then_with(|| a.point.profile_id.cmp(&b.point.profile_id)));

        let mut sets = DisjointSets((0..series.len() as u32).collect());
        for pair in parts.windows(2).filter(|pair| pair[0].is_same_profile(&pair[1])) {
            sets.join(pair[0].series, pair[1].series);
        }
        let mut processes: HashMap<Labels, u32, RandomState> = HashMap::default();
        for (number, labels) in (0u32..).zip(&series) {
            let Some(process) = without_threads(labels) else { continue };
            let known = numbers.get(&process).copied();
            sets.join(number, known.unwrap_or_else(|| *processes.entry(process).or_insert(number)));
        }
        for part in &mut parts {
            part.instance = sets.find(part.series);
        }
        parts.sort_by_key(|part| part.instance);

        let is_selected: Vec<bool> = series.iter().map(|labels| selector.matches(*labels)).collect();
        let unselected = parts.extract_if(.., |part| !is_selected[part.series as usize]);
        let unselected = unselected.map(|part| (part.instance, part.time)).collect();
        Service { series, parts, unselected, kept_shares }
    }
}

/// Removes the labels of threads, and the one for profiles that sampling has stripped. `None` if there are none.
fn without_threads(labels: &Labels) -> Option<Labels> {
    let is_within_process = |name: &str| name == names::SAMPLED || THREAD_LABELS.contains(&name);
    labels.iter().any(|label| is_within_process(&label.name)).then(|| {
        let mut process = labels.to_builder();
        process.retain(|label| !is_within_process(&label.name));
        process.build()
    })
}

/// Union-find: the parent of each element.
struct DisjointSets(Vec<u32>);

impl DisjointSets {
    fn find(&mut self, mut element: u32) -> u32 {
        while self.0[element as usize] != element {
            let grandparent = self.0[self.0[element as usize] as usize];
            self.0[element as usize] = grandparent;
            element = grandparent;
        }
        element
    }

    fn join(&mut self, a: u32, b: u32) {
        let a = self.find(a);
        let b = self.find(b);
        self.0[a.max(b) as usize] = a.min(b);
    }
}
