//! The window of a summary, its entry in the index, and its `meta.json`.

use std::collections::BTreeSet;

use flamestore_block::meta::{FileMeta, META_FILE};
use flamestore_block::{Hidden, Ulid};
use flamestore_flamegraph::summary::is_cpu_time;
use flamestore_model::{Fault, Hole, ProfileType, TenantId, TimeRange};
use flamestore_objstore::{Bucket, sealed};
use serde::{Deserialize, Serialize};

use crate::part::Part;
use crate::summary_range;

/// Raise it when the files or the definitions of frames and quantities change. Summaries are then written again.
pub const SUMMARY_VERSION: u32 = 4;
/// The version of a summary that consists of [parts](Part), which have [`SUMMARY_VERSION`].
pub const DIVIDED_VERSION: u32 = 5;

/// Returns whether the column `function_id` exists, and has values for a profile type.
pub(crate) fn has_function_ids(version: u32, profile_type: &str) -> bool {
    version >= 4 && ProfileType::parse(profile_type).is_ok_and(|it| is_cpu_time(&it))
}

/// The length of a window. Windows start at its multiples since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Period {
    Day,
    Hour,
    /// Only for the functions of recent CPU time. The index has them in a list of their own, which version 0.3 ignores.
    #[serde(rename = "5m")]
    FiveMinutes,
}

impl Period {
    pub const ALL: [Period; 3] = [Period::Day, Period::Hour, Period::FiveMinutes];

    pub const fn nanos(self) -> i64 {
        match self {
            Period::Day => 24 * Period::Hour.nanos(),
            Period::Hour => 3_600_000_000_000,
            Period::FiveMinutes => flamestore_flamegraph::summary::SHORTEST_PERIOD_NANOS,
        }
    }

    /// The length of the buckets of its load.
    pub const fn bucket_nanos(self) -> i64 {
        match self {
            Period::Day => Period::Hour.nanos(),
            Period::Hour | Period::FiveMinutes => Period::Hour.nanos() / 60,
        }
    }

    /// The window that has a time.
    pub fn around(self, time_nanos: i64) -> TimeRange {
        let from_nanos = time_nanos.saturating_sub(time_nanos.rem_euclid(self.nanos()));
        TimeRange { from_nanos, to_nanos: from_nanos.saturating_add(self.nanos() - 1) }
    }

    /// The window of the summary with an id.
    pub fn window_of(self, ulid: Ulid) -> TimeRange {
        self.around((ulid.unix_ms() as i64).saturating_mul(1_000_000))
    }

    /// The folder within a tenant.
    pub const fn folder(self) -> &'static str {
        match self {
            Period::Day => "summaries/day",
            Period::Hour => "summaries/hour",
            Period::FiveMinutes => "summaries/5m",
        }
    }

    /// The folder of the parts. Its name is no id, so version 0.7 leaves it alone.
    pub const fn parts_folder(self) -> &'static str {
        match self {
            Period::Day => "summaries/day/parts",
            Period::Hour => "summaries/hour/parts",
            Period::FiveMinutes => "summaries/5m/parts",
        }
    }
}

/// The entry of a summary in the index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SummaryInfo {
    pub version: u32,
    /// Its time is the start of the window.
    pub ulid: Ulid,
    pub period: Period,
    /// The window has no data, and the summary has no objects.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_empty: bool,
    /// Some names depend on debug information.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_addresses: bool,
    /// It is a day that was written with its blocks at hand. Each section tells whether it has got minutes and a tree.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_detailed: bool,
    /// The deletion requests whose profiles it does not have.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<Ulid>,
    /// The services whose profiles have changed since it was written.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub changed: BTreeSet<String>,
    /// The same for too many services, or for unknown ones.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_outdated: bool,
    /// The compactor could not add the changes. For a day, it could not add those of an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<Failure>,
    /// Whether profiles of its window have expired, so that it is their only copy. Versions up to 0.3 do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_evicted: Option<bool>,
    /// The services that came after that, so that blocks still have all their profiles.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub backfilled: BTreeSet<String>,
    /// The time at which a cleanup has found it past its retention.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expired_ms: Option<i64>,
    /// Counts the summaries of its hour that it follows, and whose profiles had changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generation: Option<u32>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    /// The first attempt.
    pub since_ms: i64,
    /// The last attempt. `None` if there were further changes since.
    pub tried_ms: Option<i64>,
}

impl SummaryInfo {
    /// Each changed service costs a query a read of its own.
    pub const MAX_CHANGED: usize = 64;
    /// Further services count as evicted.
    pub const MAX_BACKFILLED: usize = 1024;

    pub fn window(&self) -> TimeRange {
        self.period.window_of(self.ulid)
    }

    /// The times of the profiles on which it depends.
    pub fn inputs(&self) -> TimeRange {
        let window = self.window();
        match self.period {
            // Later profiles change the load, but hardly the shares of functions.
            Period::FiveMinutes => TimeRange { to_nanos: window.to_nanos, ..summary_range(window) },
            Period::Hour | Period::Day => summary_range(window),
        }
    }

    pub fn mark_changed(&mut self, service: &str) {
        self.changed.extend((!self.is_outdated).then(|| service.to_owned()));
        if self.changed.len() > Self::MAX_CHANGED {
            self.is_outdated = true;
            self.changed = BTreeSet::new();
        }
    }

    /// Adds the changes that another entry has.
    pub fn add_changes(&mut self, other: &SummaryInfo) {
        self.is_outdated |= other.is_outdated;
        other.changed.iter().for_each(|service| self.mark_changed(service));
    }

    pub fn is_divided(&self) -> bool {
        self.version == DIVIDED_VERSION
    }

    /// Returns whether it was computed by the rules of this program.
    pub fn has_current_version(&self) -> bool {
        self.version == SUMMARY_VERSION || self.is_divided()
    }

    pub fn is_unchanged(&self) -> bool {
        !self.is_outdated && self.changed.is_empty()
    }

    /// Returns whether the services that are not in `changed` have the sums of their blocks.
    pub fn is_valid(&self) -> bool {
        self.has_current_version() && !self.is_outdated
    }
}

/// A summary with the state of its index.
#[derive(Debug, Clone)]
pub struct ListedSummary {
    pub info: SummaryInfo,
    /// The deletions that it does not have yet.
    pub hidden: Vec<Hidden>,
    /// The time up to which its profiles may have been deleted. `None` if none were.
    pub evicted_until_nanos: Option<i64>,
}

impl ListedSummary {
    /// Returns whether it is the only copy of some profiles.
    pub fn is_evicted(&self) -> bool {
        self.evicted_until_nanos.is_some()
    }
}

/// The `meta.json` of a summary or a part.
#[derive(Debug, Serialize, Deserialize)]
pub struct SummaryMeta {
    pub summary: SummaryInfo,
    /// Those of its hour when it was written, for a rebuilt index. A part has those that it adds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holes: Vec<Hole>,
    pub(crate) files: Vec<FileMeta>,
    /// Those of a divided summary, sorted. A range without data has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Part>,
    /// The own entry of a part that has data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<Part>,
}

pub fn summary_folder(tenant: &TenantId, period: Period, ulid: Ulid) -> String {
    format!("{tenant}/{}/{ulid}", period.folder())
}

impl SummaryMeta {
    pub fn of_parts(summary: SummaryInfo, holes: Vec<Hole>, parts: Vec<Part>) -> Self {
        SummaryMeta { summary, holes, files: Vec::new(), parts, part: None }
    }

    /// Must follow the upload of the files.
    pub async fn write(&self, bucket: &Bucket, folder: &str) -> Result<(), Fault> {
        let json = serde_json::to_vec(self).map_err(|e| Fault::internal("cannot encode a summary").caused_by(e))?;
        bucket.put(&format!("{folder}/{META_FILE}"), sealed::seal(json).into()).await
    }

    pub async fn read(bucket: &Bucket, folder: &str) -> Result<Self, Fault> {
        let key = format!("{folder}/{META_FILE}");
        let meta: SummaryMeta = sealed::open(&bucket.get(&key).await?).map_err(|fault| fault.at(&key))?;
        if meta.summary.version > DIVIDED_VERSION {
            return Err(Fault::invalid(format!("{key} has a newer version than this program reads")));
        }
        Ok(meta)
    }
}
