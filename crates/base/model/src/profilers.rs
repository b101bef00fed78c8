//! The kinds of profilers. Two of different kinds can see the same process, and store its work under the same type.

use serde::{Deserialize, Serialize};

use crate::labels::{LabelLookup, names};
use crate::senders::{FAMILIES, SANITISED_SCOPE, SCOPE, family_of};

/// The labels that tell profilers apart.
pub const PROFILER_LABELS: [&str; 3] = [SCOPE, SANITISED_SCOPE, names::OTEL];

/// In the order of preference. Processes exchange the positions, so a new kind comes last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum ProfilerKind {
    Sdk,
    Datadog,
    /// Its scrapes, and its profiler for Java.
    Alloy,
    /// Other scrapes, files, and SDKs that do not name themselves.
    Other,
    Recorder,
    /// Mostly its eBPF profiler.
    OpenTelemetry,
    AlloyEbpf,
}

impl ProfilerKind {
    pub fn of(labels: &impl LabelLookup) -> Self {
        family_of(labels).kind
    }

    /// Whether it sees processes that were not set up for it, and so usually also those of another profiler.
    pub fn is_external(self) -> bool {
        FAMILIES.iter().any(|family| family.kind == self && family.is_external)
    }
}

/// A set of kinds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProfilerKinds(u8);

impl ProfilerKinds {
    pub fn all() -> Self {
        ProfilerKinds(u8::MAX)
    }

    pub fn insert(&mut self, kind: ProfilerKind) {
        self.0 |= 1 << kind as u8;
    }

    pub fn merge(&mut self, other: ProfilerKinds) {
        self.0 |= other.0;
    }

    pub fn are_several(self) -> bool {
        self.0.count_ones() > 1
    }
}
