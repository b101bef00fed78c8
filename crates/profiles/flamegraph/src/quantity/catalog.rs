//! Lists the series of a query from all its sources, and divides them into instances. Sample labels split the profile of
//! one process into several series, so series that share a profile are one instance. So are series that differ only in
//! their thread.

use std::collections::BTreeMap;

use flamestore_model::dropped::DROPPED_LABEL;
use flamestore_model::labels::names;
use flamestore_model::senders::{ASSUMED_LABEL, THREAD_LABELS};
use flamestore_model::{Labels, Selector, SeriesPoints};
use foldhash::fast::RandomState;
use hashbrown::HashMap;

use super::finder::{InstanceFinder, SeriesInstance};
use super::fold::{Fold, FoldOptions, ListedSeries};
use super::rows::{HeldSeries, ProfileRows};
use super::sets::DisjointSets;

pub struct SeriesCatalog {
    options: FoldOptions,
    selector: Selector,
    numbers: HashMap<Labels, u32, RandomState>,
    series: Vec<ListedSeries>,
    sets: DisjointSets,
    /// The series that stands for each instance of the current source.
    instances: HashMap<u32, u32, RandomState>,
}

impl SeriesCatalog {
    /// Series that `selector` does not match only show when their instances ran.
    pub fn new(options: FoldOptions, selector: Selector) -> Self {
        SeriesCatalog {
            options,
            selector,
            numbers: HashMap::default(),
            series: Vec::new(),
            sets: DisjointSets::default(),
            instances: HashMap::default(),
        }
    }

    /// Starts a source with its own ids of instances.
    pub fn start_source(&mut self) {
        self.instances.clear();
    }

    /// Returns the number of a series. `times` are those of some of its profiles.
    pub fn add(&mut self, labels: Labels, instance: SeriesInstance, times: &[i64]) -> u32 {
        let number = *self.numbers.entry(labels).or_insert_with_key(|labels| {
            let number = self.sets.add();
            let held = HeldSeries {
                labels: labels.clone(),
                is_selected: self.selector.matches(labels),
                is_in_range: false,
                process: number,
                rows: Vec::new(),
                is_sorted: true,
                notes: Vec::new(),
            };
            self.series.push(ListedSeries { number, held, in_memory: Vec::new() });
            number
        });
        self.sets.join(number, *self.instances.entry(instance.id).or_insert(number));
        let series = &mut self.series[number as usize];
        series.held.is_in_range |= times.iter().any(|time| self.options.window.contains(*time));
        number
    }

    /// Adds series with their rows. A series may occur several times, each time with other profiles.
    pub fn add_points(&mut self, all: &[SeriesPoints]) {
        let mut by_service = BTreeMap::<&str, Vec<(&Labels, ProfileRows)>>::new();
        for series in all.iter().filter(|series| !series.points.is_empty()) {
            by_service.entry(series.labels.service()).or_default().push((&series.labels, ProfileRows::of(series)));
        }
        for of_service in by_service.into_values() {
            let mut finder = InstanceFinder::default();
            let numbers: Vec<u32> = of_service.iter().map(|_| finder.add_series()).collect();
            while finder.needs_pass() {
                for (number, (_, rows)) in numbers.iter().zip(&of_service) {
                    finder.add_rows(*number, rows);
                }
                finder.end_pass();
            }
            self.start_source();
            for ((labels, rows), instance) in of_service.into_iter().zip(finder.finish()) {
                let number = self.add(labels.clone(), instance, &rows.times);
                self.series[number as usize].in_memory.push(rows);
            }
        }
    }

    /// The instances are sorted by their first series, like the rows of a block.
    pub fn into_fold(mut self) -> Fold {
        for ListedSeries { number, held, .. } in &mut self.series {
            if let Some(process) = without_threads(&held.labels) {
                held.process = *self.numbers.entry(process).or_insert(*number);
                self.sets.join(*number, held.process);
            }
        }
        let count = self.series.len();
        let mut instances: Vec<Vec<ListedSeries>> = (0..count).map(|_| Vec::new()).collect();
        for series in self.series {
            instances[self.sets.find(series.number) as usize].push(series);
        }
        instances.retain(|instance| instance.iter().any(|series| series.held.is_selected));
        for instance in &mut instances {
            instance.sort_by(|a, b| a.held.labels.cmp(&b.held.labels));
        }
        instances.sort_by(|a, b| stored_order(&a[0]).cmp(&stored_order(&b[0])));
        Fold::new(self.options, instances, count)
    }
}

fn stored_order(series: &ListedSeries) -> (&str, &Labels) {
    (series.held.labels.service(), &series.held.labels)
}

/// Removes the labels of threads, of guesses, of dropped labels, and of profiles that sampling has stripped. `None` if there are none.
fn without_threads(labels: &Labels) -> Option<Labels> {
    let is_within_process =
        |name: &str| [names::SAMPLED, ASSUMED_LABEL, DROPPED_LABEL].contains(&name) || THREAD_LABELS.contains(&name);
    labels.iter().any(|label| is_within_process(&label.name)).then(|| {
        let mut process = labels.to_builder();
        process.retain(|label| !is_within_process(&label.name));
        process.build()
    })
}
