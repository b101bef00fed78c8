//! Decides whether the server has a profile.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use flamestore_model::labels::names;
use serde::Deserialize;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct SeriesTimes {
    labels: BTreeMap<String, String>,
    live_nanos: Vec<i64>,
    imported_nanos: Vec<i64>,
}

/// Tells the series of one service and type apart, in both forms of their label names.
pub(super) struct SeriesKey {
    labels: BTreeMap<String, String>,
    hash: u64,
}

impl SeriesKey {
    pub(super) fn of(labels: impl IntoIterator<Item = (String, String)>) -> Self {
        let own = labels.into_iter().filter(|(name, _)| !name.starts_with("__") || name == names::SESSION_ID);
        let labels = own.map(|(name, value)| (name.replace('.', "_"), value)).collect();
        SeriesKey { hash: BuildHasherDefault::<DefaultHasher>::default().hash_one(&labels), labels }
    }

    /// Tells the series apart from those of other types and tenants.
    pub(super) fn hash_with(&self, tenant: &str, profile_type: &[String; 5]) -> u64 {
        BuildHasherDefault::<DefaultHasher>::default().hash_one((self.hash, tenant, profile_type))
    }

    fn is_part_of(&self, live: &SeriesKey) -> bool {
        let is_shared = |name: &String| name != "trace_id" && name != names::SESSION_ID;
        self.labels.iter().all(|(name, value)| live.labels.get(name).map_or(!is_shared(name), |other| other == value))
    }
}

/// The profiles of one service and type.
#[derive(Default)]
pub(super) struct Stored {
    /// The hash of the series and the time of each.
    all: HashSet<(u64, i64)>,
    /// The time and the series of each that was pushed live, sorted.
    live: Vec<(i64, usize)>,
    series: Vec<SeriesKey>,
}

impl Stored {
    pub(super) fn of(found: Vec<SeriesTimes>) -> Self {
        let mut stored = Stored::default();
        for (at, SeriesTimes { labels, live_nanos, imported_nanos }) in found.into_iter().enumerate() {
            let key = SeriesKey::of(labels);
            stored.all.extend(live_nanos.iter().chain(&imported_nanos).map(|time| (key.hash, *time)));
            stored.live.extend(live_nanos.into_iter().map(|time| (time, at)));
            stored.series.push(key);
        }
        stored.live.sort_unstable();
        stored
    }

    pub(super) fn len(&self) -> usize {
        self.all.len()
    }

    /// The two servers keep different labels of one push: only Pyroscope has `trace_id`, and only Flamestore `process.pid`. So a
    /// live profile matches if it has the other labels. An imported one must be equal, because a push can be several rows.
    pub(super) fn has(&self, series: &SeriesKey, time_nanos: i64) -> bool {
        let live = self.live[self.live.partition_point(|(time, _)| *time < time_nanos)..].iter();
        let mut live = live.take_while(|(time, _)| *time == time_nanos);
        self.all.contains(&(series.hash, time_nanos)) || live.any(|(_, at)| series.is_part_of(&self.series[*at]))
    }
}
