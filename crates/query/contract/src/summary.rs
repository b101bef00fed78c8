//! The interface to the summaries of a tenant, which answer some queries without samples.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_flamegraph::summary::{CodeRow, CodeTable, LoadRow, Section};
use flamestore_model::labels::LabelLookup;
use flamestore_model::labels::names::{OTEL, PROFILE_TYPE};
use flamestore_model::{Fault, Labels, Reads, Selector, TimeRange};

use crate::scope::DeletedProfiles;

/// A summary of an hour or a day, and how it differs from the profiles of its reader.
pub struct FoundSummary {
    pub window: TimeRange,
    /// The length of the buckets of its load.
    pub bucket_nanos: i64,
    /// The services with profiles that it does not have. `None` if they are unknown.
    pub changed: Option<BTreeSet<String>>,
    /// It was written by the rules of an older version, so samples give a better answer.
    pub is_old_version: bool,
    /// Deleted profiles that it may still have.
    pub deleted: Vec<DeletedProfiles>,
    /// The time up to which its profiles may have been deleted.
    pub evicted_until_nanos: Option<i64>,
    /// The services whose profiles were not deleted even so.
    pub backfilled: BTreeSet<String>,
    /// `None` if the window has no data.
    pub files: Option<Arc<dyn SummaryFiles>>,
}

impl FoundSummary {
    pub fn is_unchanged(&self) -> bool {
        self.changed.as_ref().is_some_and(BTreeSet::is_empty)
    }

    /// Whether the services that are not in `changed` have the sums of their samples.
    pub fn is_valid(&self) -> bool {
        self.changed.is_some() && !self.is_old_version
    }
}

/// The part of a section that a deletion matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeletedPart {
    Nothing,
    /// The section cannot tell its matching profiles from the others.
    Unknown,
    All,
}

impl DeletedPart {
    pub fn of(section: &Section, window: TimeRange, selector: &Selector, range: TimeRange) -> Result<Self, Fault> {
        // A section without profiles of its own has the end of an earlier one.
        let before = window.from_nanos.saturating_sub(1_000_000);
        let times = section.times.unwrap_or(TimeRange { from_nanos: before, to_nanos: before });
        if !range.overlaps(times) {
            return Ok(DeletedPart::Nothing);
        }
        Ok(match SharedLabels::parse(&section.labels)?.matches(selector) {
            Some(false) => DeletedPart::Nothing,
            Some(true) if range.covers(times) => DeletedPart::All,
            _ => DeletedPart::Unknown,
        })
    }
}

/// Decodes fetched rows. It calls its argument with each row and the index of its section, and blocks.
pub type CodeDecoder =
    Box<dyn FnOnce(&mut dyn FnMut(usize, CodeRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> + Send>;

/// The same for the load, with all rows of a section at once.
pub type LoadDecoder =
    Box<dyn FnOnce(&mut dyn FnMut(usize, &[LoadRow]) -> Result<(), Fault>) -> Result<(), Fault> + Send>;

/// The sections of one call must be in their stored order.
#[async_trait]
pub trait SummaryFiles: Send + Sync {
    /// Returns the sections, sorted by profile type and service.
    async fn sections(&self) -> Result<Arc<[Section]>, Fault>;

    /// Prepares reads of a table of code, or else of the load.
    async fn open_ahead(&self, code: Option<CodeTable>);

    async fn loads(&self, sections: Vec<Section>) -> Result<LoadDecoder, Fault>;

    async fn code(&self, table: CodeTable, sections: Vec<Section>) -> Result<CodeDecoder, Fault>;

    /// Returns whether the native code of a section would get the same names now.
    async fn has_current_names(&self, section: &Section) -> bool;

    fn reads(&self) -> Reads;
}

/// The labels of the series of a section. A label has no value if the series differ in it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SharedLabels(BTreeMap<String, Option<String>>);

impl SharedLabels {
    pub fn of(labels: &Labels) -> Self {
        SharedLabels(labels.iter().map(|label| (label.name.to_string(), Some(label.value.to_string()))).collect())
    }

    pub fn parse(json: &str) -> Result<Self, Fault> {
        let labels = serde_json::from_str(json).map(SharedLabels);
        labels.map_err(|e| Fault::corrupt("the labels in a summary cannot be read").caused_by(e))
    }

    pub fn to_json(&self) -> String {
        serde_json::to_string(&self.0).unwrap_or_default()
    }

    /// Adds further series.
    #[must_use]
    pub fn join(mut self, mut other: SharedLabels) -> Self {
        for (name, value) in &mut self.0 {
            let theirs = other.0.remove(name).flatten();
            value.take_if(|value| theirs.as_ref() != Some(value));
        }
        self.0.extend(other.0.into_keys().map(|name| (name, None)));
        self
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The value in all series, which is empty if they lack the label. `None` if they differ.
    pub fn value(&self, name: &str) -> Option<&str> {
        self.0.get(name).map_or(Some(""), Option::as_deref)
    }

    /// Returns whether all series match or none. `None` if that is unknown.
    pub fn matches(&self, selector: &Selector) -> Option<bool> {
        // The type of a series can have further names if it comes from OpenTelemetry.
        let is_known = |name: &str| self.value(name).is_some() && (name != PROFILE_TYPE || self.value(OTEL).is_some());
        let mut known = selector.matchers.iter().filter(|matcher| is_known(&matcher.name));
        let is_complete = known.clone().count() == selector.matchers.len();
        if known.all(|matcher| matcher.matches(self)) { is_complete.then_some(true) } else { Some(false) }
    }
}

impl LabelLookup for SharedLabels {
    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_deref()
    }
}
