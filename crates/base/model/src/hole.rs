//! Holes in the history of a tenant: times whose profiles are gone, and whose summaries lack some of them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::labels::names::SERVICE_NAME;
use crate::{Selector, TimeRange};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hole {
    pub range: TimeRange,
    pub cause: HoleCause,
    /// Empty if any service may be affected.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub services: BTreeSet<String>,
    /// That of a lost summary. An older one does not close the hole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<u32>,
    /// An operator has accepted the loss, so queries are not marked. The compactor still needs to know the hole.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_accepted: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HoleCause {
    /// Blocks were deleted before a summary had their profiles.
    Unsummarised,
    /// Profiles of a service arrived after its other profiles were gone. They may be copies, so they were not added.
    Late,
    /// A deletion has taken more than it asked for, because a summary cannot tell profiles apart.
    Deletion,
    /// A summary is damaged or missing.
    Lost,
}

impl HoleCause {
    pub const fn as_str(self) -> &'static str {
        match self {
            HoleCause::Unsummarised => "unsummarised",
            HoleCause::Late => "late",
            HoleCause::Deletion => "deletion",
            HoleCause::Lost => "lost",
        }
    }
}

impl Hole {
    /// A hole with more services names none.
    const MAX_SERVICES: usize = 16;

    pub fn new(range: TimeRange, cause: HoleCause, mut services: BTreeSet<String>) -> Self {
        if services.len() > Self::MAX_SERVICES {
            services.clear();
        }
        Hole { range, cause, services, generation: None, is_accepted: false }
    }

    pub fn of_any_service(range: TimeRange, cause: HoleCause) -> Self {
        Hole::new(range, cause, BTreeSet::new())
    }

    /// Adds the services of another hole.
    pub fn widen(&mut self, other: &Hole) {
        let are_known = !self.services.is_empty() && !other.services.is_empty();
        let services = if are_known { &self.services | &other.services } else { BTreeSet::new() };
        *self = Hole {
            generation: self.generation.max(other.generation),
            is_accepted: self.is_accepted && other.is_accepted,
            ..Hole::new(self.range, self.cause, services)
        };
    }

    pub fn concerns(&self, selector: &Selector, range: TimeRange) -> bool {
        let is_selected = |service: &String| selector.admits(SERVICE_NAME, service);
        !self.is_accepted
            && self.range.overlaps(range)
            && (self.services.is_empty() || self.services.iter().any(is_selected))
    }
}
