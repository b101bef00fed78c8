//! The parts of a divided summary. Each has the files of a whole summary, for a range of service names.

use flamestore_block::{Shard, Ulid};
use flamestore_model::TenantId;
use serde::{Deserialize, Serialize};

use crate::info::Period;

/// The entry of a part in the `meta.json` of its summary. A later summary of the window can name the same part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub range: Shard,
    /// The [draft](crate::Draft) for which it was written.
    pub draft: Ulid,
    pub ulid: Ulid,
    /// The first and the last service that have a section.
    pub first_service: String,
    pub last_service: String,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_addresses: bool,
    /// Only for a day: a hash of the ids of the hours, or their parts, from which it was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sources: Option<Ulid>,
}

impl Part {
    pub fn folder(&self, tenant: &TenantId, period: Period) -> String {
        format!("{}/{}", draft_folder(tenant, period, self.draft), self.ulid)
    }

    /// Returns false if it has no section in a range.
    pub fn may_have(&self, services: &Shard) -> bool {
        services.from <= self.last_service && services.until.as_ref().is_none_or(|until| self.first_service < *until)
    }

    pub(crate) fn bytes(&self) -> usize {
        let range_bytes = self.range.from.len() + self.range.until.as_ref().map_or(0, String::len);
        size_of::<Self>() + range_bytes + self.first_service.len() + self.last_service.len()
    }
}

/// Returns the folder with the parts that were written for a draft.
pub fn draft_folder(tenant: &TenantId, period: Period, draft: Ulid) -> String {
    format!("{tenant}/{}/{draft}", period.parts_folder())
}

pub fn ranges_overlap(a: &Shard, b: &Shard) -> bool {
    a.has(&b.from) || b.has(&a.from)
}

/// Returns the ranges of sorted parts, and those between them. Together they have all names.
pub fn ranges_of(parts: &[Part]) -> Vec<Shard> {
    let borders = parts.iter().flat_map(|part| [Some(&part.range.from), part.range.until.as_ref()]);
    let mut cuts: Vec<String> = borders.flatten().cloned().collect();
    cuts.dedup();
    Shard::default().cut(&cuts)
}
