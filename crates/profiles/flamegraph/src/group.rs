//! Groups series by some of their labels, and profiles by id.

use std::collections::BTreeMap;

use flamestore_model::labels::names;
use flamestore_model::{Label, Labels, ProfileId, TimeRange};

/// Number of profiles that are grouped at the same time. Grouping needs several times their memory.
const WINDOW_PROFILES: usize = 10_000;
/// Maximum number of windows. All profiles are looked at for each of them.
const MAX_WINDOWS: i64 = 16;

/// Labels of a response, in display order.
pub type LabelList = Vec<(String, String)>;

/// Returns the group of a series: its labels that are in `group_by`, in that order.
pub(crate) fn key_of(labels: &Labels, group_by: &[String]) -> LabelList {
    let pair = |name: &String| labels.get(name).map(|value| (name.clone(), value.to_owned()));
    group_by.iter().filter_map(pair).collect()
}

/// Divides the time range of profiles into windows, which are grouped one after another. All parts of a profile have the
/// same time, so they are in the same window.
pub(crate) fn windows(times_nanos: impl Iterator<Item = i64>) -> Vec<TimeRange> {
    let (mut count, mut whole) = (0, None);
    for nanos in times_nanos {
        let range = TimeRange { from_nanos: nanos, to_nanos: nanos };
        whole = Some(whole.map_or(range, |whole: TimeRange| whole.span(range)));
        count += 1;
    }
    let Some(TimeRange { from_nanos, to_nanos }) = whole else { return Vec::new() };
    let windows = i64::try_from(count / WINDOW_PROFILES).map_or(MAX_WINDOWS, |n| n.clamp(1, MAX_WINDOWS));
    let length = (to_nanos.saturating_sub(from_nanos) / windows).saturating_add(1);
    let window = |n: i64| {
        let from_nanos = from_nanos.saturating_add(n.saturating_mul(length));
        TimeRange { from_nanos, to_nanos: from_nanos.saturating_add(length - 1) }
    };
    (0..windows).map(window).collect()
}

/// One profile of a group. If its samples had labels, its parts are in several series; they are combined here.
#[derive(Debug, Clone)]
pub(crate) struct WholeProfile {
    pub(crate) time_nanos: i64,
    pub(crate) value: i64,
    pub(crate) labels: Labels,
}

impl WholeProfile {
    pub(crate) fn labels(&self, group_by: &[String]) -> LabelList {
        exemplar_labels(&self.labels, group_by)
    }
}

/// Takes the labels that all parts of a profile share. Returns those that are not in `group_by`.
pub(crate) fn exemplar_labels(labels: &Labels, group_by: &[String]) -> LabelList {
    let first = [names::PROFILE_TYPE, names::SERVICE_NAME_PRIVATE];
    let shown = |name: &str| !group_by.iter().any(|g| g == name);
    let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let head = first.iter().filter_map(|name| labels.get(name).map(|value| pair(name, value)));
    let tail = labels.iter().filter(|l| !first.contains(&&*l.name)).map(|l| pair(&l.name, &l.value));
    head.chain(tail).filter(|(name, _)| shown(name)).collect()
}

/// Profiles by cell (a time step, or a time step with a span) and id.
#[derive(Debug, Default)]
pub(crate) struct ProfileCells<Cell: Ord>(pub(crate) BTreeMap<(Cell, ProfileId), WholeProfile>);

impl<Cell: Ord> ProfileCells<Cell> {
    pub(crate) fn add(&mut self, cell: Cell, id: ProfileId, time_nanos: i64, value: i64, labels: &Labels) {
        self.0
            .entry((cell, id))
            .and_modify(|whole| {
                whole.value = whole.value.saturating_add(value);
                if whole.labels != *labels {
                    whole.labels = common(&whole.labels, labels);
                }
            })
            .or_insert_with(|| WholeProfile { time_nanos, value, labels: labels.clone() });
    }
}

/// Returns the labels that both have, with the same value.
pub(crate) fn common(a: &Labels, b: &Labels) -> Labels {
    let is_common = |label: &Label| b.get(&label.name) == Some(&*label.value);
    if a.iter().all(is_common) {
        return a.clone();
    }
    let mut labels = a.to_builder();
    labels.retain(is_common);
    labels.build()
}
