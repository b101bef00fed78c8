//! A profile on its way from a distributor to an ingester, and its result.

use flamestore_clock::{Clock, Rng};
use flamestore_formats::RawProfile;
use flamestore_limits::{Limits, UsageGroup};
use flamestore_model::{Annotation, Fault, ProfileId};

use crate::labels::{self, SeriesLabels};
use crate::left_out::LeftOut;
use crate::report::ProfileReport;

/// A profile that a distributor has admitted.
#[derive(Debug, Clone)]
pub struct Upload {
    /// Index in the push of the client.
    pub index: u32,
    pub profile: RawProfile,
    pub reception: Reception,
    pub annotations: Vec<Annotation>,
    /// `None` if a retry of the client cannot be recognised.
    pub content_id: Option<ContentId>,
}

/// An id that a retry of the client gets again. The profile is stored with it instead of the random one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContentId {
    pub id: ProfileId,
    /// The id applies only if the file has its own time.
    pub needs_clock: bool,
}

impl ContentId {
    /// The end of the id of each imported profile.
    pub const IMPORT_MARK: u32 = u32::from_be_bytes(*b"impt");

    pub fn is_imported(id: ProfileId) -> bool {
        id.0.ends_with(&Self::IMPORT_MARK.to_be_bytes())
    }
}

#[derive(Debug, Default)]
pub struct UploadResult {
    pub report: ProfileReport,
    pub left_out: LeftOut,
    /// Set if the profile was refused.
    pub fault: Option<Fault>,
    /// The ingester is `Health::Degraded`.
    pub is_degraded: bool,
}

impl UploadResult {
    /// The result of a file of `bytes` that was not decoded.
    pub fn refused(fault: Fault, bytes: usize) -> Self {
        let mut result = UploadResult::default();
        result.refuse(fault, bytes);
        result
    }

    pub(crate) fn refuse(&mut self, fault: Fault, bytes: usize) {
        self.report.refused(&fault, bytes);
        self.fault = Some(fault);
    }
}

/// The labels of an upload, and the usage groups that it belongs to.
pub struct UploadLabels<'a> {
    pub labels: SeriesLabels,
    pub groups: Vec<UsageGroup<'a>>,
}

impl<'a> UploadLabels<'a> {
    pub fn of(upload: &RawProfile, limits: &'a Limits) -> Result<Self, Fault> {
        let labels = labels::of_series(&upload.labels, limits)?;
        let groups = limits.distributor_usage_groups.matching(|name| labels.get(name));
        Ok(UploadLabels { labels, groups })
    }
}

/// The time at which a distributor received a profile, and the id that it gave to the profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reception {
    pub nanos: i64,
    pub profile_id: ProfileId,
}

impl Reception {
    pub fn now(clock: &dyn Clock, rng: &dyn Rng) -> Self {
        let nanos = clock.now_nanos();
        Reception { nanos, profile_id: ProfileId::v7((nanos / 1_000_000).max(0) as u64, rng.next_u128()) }
    }
}
