//! Annotations of profiles that were stored while others like them were dropped or refused.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

/// On profiles of usage groups of which only a share is kept.
pub const SAMPLED: &str = "pyroscope.ingest.sampled";
/// On profiles that passed although a quota was reached.
pub const THROTTLED: &str = "pyroscope.ingest.throttled";
/// On profiles that were accepted soon after a limit or an overload had refused others of their service.
pub const REFUSED: &str = "flamestore.ingest.refused";

/// The most annotations of one profile. The server makes one of each kind.
pub const MAX_ANNOTATIONS: usize = 8;

/// One note: its kind, and JSON that says more. Cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Annotation {
    pub key: Arc<str>,
    pub value: Arc<str>,
}

impl Annotation {
    pub fn new(key: impl Into<Arc<str>>, value: impl Into<Arc<str>>) -> Self {
        Annotation { key: key.into(), value: value.into() }
    }

    /// Returns the share of the profiles that sampling has kept, if this annotation is [`SAMPLED`].
    pub fn kept_share(&self) -> Option<f64> {
        let (_, rest) = self.value.rsplit_once("\"probability\":").filter(|_| &*self.key == SAMPLED)?;
        let share: f64 = rest.split([',', '}']).next()?.trim().parse().ok()?;
        (share > 0.0 && share <= 1.0).then_some(share)
    }

    /// Whether other profiles were refused, for which no estimate makes up.
    pub fn tells_of_refusals(&self) -> bool {
        matches!(&*self.key, THROTTLED | REFUSED)
    }

    /// Bytes of text held.
    pub fn text_bytes(&self) -> usize {
        self.key.len() + self.value.len()
    }
}

/// An annotation of one of the profiles of a series.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Note {
    /// Of the profile.
    pub time_nanos: i64,
    pub annotation: Annotation,
}
