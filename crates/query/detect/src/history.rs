//! The interface to stored profiles. Times are Unix milliseconds, and the end of a range is excluded.

use std::collections::BTreeMap;

use flamestore_flamegraph::Tree;
use flamestore_model::frame::OwnCode;
use flamestore_model::senders::WarmUp;
use serde::{Deserialize, Serialize};

/// The stored profiles of one service and one profile type.
pub trait History: Sync {
    type Error: Send;

    /// Is called if two trees did not fit into the memory of a comparison, so a regression may be missed.
    fn note_truncation(&self) {}

    /// Returns the rate or level of each version, in at most 2,000 steps of whole minutes. Profiles without a version
    /// have the empty one. A step without data has no point.
    fn timeline(
        &self,
        scope: &HistoryScope,
        step_ms: i64,
    ) -> impl Future<Output = Result<Vec<VersionSeries>, Self::Error>> + Send;

    /// Returns the name and the timeline of each instance, or none if no label names them. Callers add up its versions.
    /// A store should answer with one read.
    fn instance_timelines(
        &self,
        scope: &HistoryScope,
        step_ms: i64,
    ) -> impl Future<Output = Result<InstanceTimelines, Self::Error>> + Send {
        async move {
            let spans = self.instances(std::slice::from_ref(scope)).await?.concat();
            let mut timelines = Vec::new();
            for span in spans {
                let instance = HistoryScope { instance: Some(span.name.clone()), ..scope.clone() };
                let series = self.timeline(&instance, step_ms).await?;
                timelines.push((span.name, series));
            }
            Ok(timelines)
        }
    }

    /// Returns how many processes have run a version, or an upper bound. It needs no read. It is 0 if no label is known to
    /// name processes, and the search then sees no restarts.
    fn count_processes(&self, _version: &str) -> usize {
        0
    }

    /// Returns the instances of each scope, or none if no label names them.
    fn instances(
        &self,
        scopes: &[HistoryScope],
    ) -> impl Future<Output = Result<Vec<Vec<InstanceSpan>>, Self::Error>> + Send;

    /// Calls `each` with the sum of the profiles that start in each scope, in order. One call is much cheaper than one
    /// for each scope.
    fn trees(
        &self,
        scopes: &[HistoryScope],
        each: impl FnMut(Tree) + Send,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Like [`History::trees`], with the origins of the frames, which cost more to read. By default, the names decide
    /// them.
    fn trees_with_origins(
        &self,
        scopes: &[HistoryScope],
        mut each: impl FnMut(Tree) + Send,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send {
        self.trees(scopes, move |tree| each(tree.with_origins(OwnCode::default())))
    }
}

/// The name of each instance, with the timelines of its versions.
pub type InstanceTimelines = Vec<(String, Vec<VersionSeries>)>;

/// A part of a history. `None` selects all versions or instances, and an empty name those without the label.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HistoryScope {
    pub from_ms: i64,
    pub until_ms: i64,
    pub version: Option<String>,
    pub instance: Option<String>,
}

impl HistoryScope {
    pub(crate) fn all(from_ms: i64, until_ms: i64) -> HistoryScope {
        HistoryScope { from_ms, until_ms, version: None, instance: None }
    }

    pub(crate) fn of_version(version: &str, from_ms: i64, until_ms: i64) -> HistoryScope {
        HistoryScope { version: Some(version.to_owned()), ..HistoryScope::all(from_ms, until_ms) }
    }

    /// Returns the same profiles in another time range.
    pub fn during(&self, from_ms: i64, until_ms: i64) -> HistoryScope {
        HistoryScope { from_ms, until_ms, ..self.clone() }
    }

    /// Returns the milliseconds of the time range.
    pub(crate) fn length(&self) -> i64 {
        self.until_ms - self.from_ms
    }

    /// Divides the time range into equal parts.
    pub(crate) fn parts(&self, count: i64) -> Vec<HistoryScope> {
        let limit = |n: i64| self.from_ms + self.length() * n / count;
        (0..count).map(|n| self.during(limit(n), limit(n + 1))).collect()
    }
}

/// The timeline of one version.
#[derive(Debug, Clone, PartialEq)]
pub struct VersionSeries {
    pub version: String,
    pub points: Vec<LoadPoint>,
    /// The mean time that a profile stands for.
    pub profile_ms: i64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct LoadPoint {
    /// The start of the step.
    pub time_ms: i64,
    /// The rate or level of all instances together.
    pub value: f64,
    pub instances: f64,
}

impl LoadPoint {
    pub(crate) fn per_instance(&self) -> f64 {
        self.value / self.instances
    }
}

/// Returns the highest value of one instance at each time.
pub(crate) fn highest<'a>(points: impl Iterator<Item = &'a LoadPoint>) -> Vec<LoadPoint> {
    let mut values: BTreeMap<i64, f64> = BTreeMap::new();
    for point in points.filter(|point| point.instances > 0.0) {
        let value = values.entry(point.time_ms).or_default();
        *value = point.per_instance().max(*value);
    }
    values.into_iter().map(|(time_ms, value)| LoadPoint { time_ms, value, instances: 1.0 }).collect()
}

/// The times of the first and the last profile of an instance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceSpan {
    pub name: String,
    pub first_ms: i64,
    pub last_ms: i64,
}

/// The meaning of the values of a profile type.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ValueMeaning {
    pub method: Method,
    /// The length of the unit in seconds, if the values are times.
    pub unit_seconds: Option<f64>,
    /// The size of the unit, if the values are bytes.
    pub unit_bytes: Option<f64>,
    /// The stored sampling period, in the unit of the values.
    pub period: Option<f64>,
    /// Whether an instance can be several processes in turn. If not, a fall of its heap is a garbage collection.
    pub may_restart: bool,
    /// The warm-up of the runtime, as far as the labels tell it.
    pub warm_up: WarmUp,
    /// Whether a level includes dead objects, until the old generation of the heap is collected.
    pub keeps_garbage: bool,
}

/// The search that suits a profile type.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Method {
    /// Compares the shares of functions, which do not depend on the load.
    Shares {
        /// A share counts only if it adds this part to the cost of an instance.
        min_change: f64,
    },
    /// Compares the amounts of places, at the times at which the total rises.
    Locks,
    /// Compares the amounts of places at all times, because idle threads can have most of the total.
    Waiting,
    /// Follows a level within single processes.
    Growth,
}
