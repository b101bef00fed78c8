//! The interface for writes, from the distributor to an ingester.

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_model::{Annotation, Fault, ProfileId, StoredSeries, TenantId};
use flamestore_pprof::{NormalizeOptions, Normalized};

/// A pprof that the distributor has accepted, with the results of the tenant's limits and relabeling rules.
///
/// The file is logged as the client compressed it, because inflating it is cheaper than compressing it again.
/// Decoding and normalising it with `options` always results in the same groups and columns, so a replay of the log
/// does not apply limits and rules again.
#[derive(Debug)]
pub struct PushedProfile {
    pub profile_id: ProfileId,
    /// The time of the profile, corrected if necessary, in nanoseconds since the Unix epoch.
    pub time_nanos: i64,
    /// The pprof file, with or without gzip compression.
    pub raw: Bytes,
    pub options: NormalizeOptions,
    /// The series to store, without the groups and columns that rules dropped. Never empty.
    pub series: Vec<StoredSeries>,
    /// Annotations that queries return with the profile. At most [`flamestore_model::annotation::MAX_ANNOTATIONS`].
    pub annotations: Vec<Annotation>,
    /// The decoded profile. If it is `None`, the ingester decodes the file.
    pub decoded: Option<Box<Normalized>>,
    /// Its series are not active, and it waits for flushes and queries. The log does not keep this.
    pub is_imported: bool,
    /// The time at which the distributor has received it, by the clock of that process. The log does not keep this.
    pub received_nanos: i64,
}

/// The first names of the labels that samples have lost, for a message.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DroppedLabels(Vec<String>);

impl DroppedLabels {
    const MAX_NAMES: usize = 8;
    const MAX_NAME_BYTES: usize = 64;

    pub fn of(names: &[String]) -> Self {
        let mut dropped = DroppedLabels::default();
        dropped.insert_all(names);
        dropped
    }

    pub fn insert(&mut self, name: &str) {
        let name = &name[..name.floor_char_boundary(Self::MAX_NAME_BYTES)];
        if self.0.len() < Self::MAX_NAMES && self.0.iter().all(|known| known != name) {
            self.0.push(name.to_owned());
        }
    }

    pub fn insert_all(&mut self, names: &[String]) {
        for name in names {
            self.insert(name);
        }
    }

    pub fn names(&self) -> &[String] {
        &self.0
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The result of a push that was accepted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Pushed {
    Stored,
    /// All samples are stored, but some have lost labels, which would have made too many series.
    StoredWithout(DroppedLabels),
    /// A profile with this id was stored before.
    Duplicate,
}

/// Stores profiles.
#[async_trait]
pub trait Ingester: Send + Sync {
    /// Returns one result for each profile, in order. `Ok` means that the profile is durable and visible to queries.
    /// After `PushPending` it may be stored. After any other fault, this call has not stored it.
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<Pushed, Fault>>;
}

/// Asks an ingester whether it has profiles.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lookup {
    pub ids: Vec<ProfileId>,
    /// The ingester that is about to store the profiles, or that may have stored them.
    pub writer: String,
    /// `writer` may have stored the profiles. The recipient does not store them until `writer` has denied that.
    pub in_doubt: bool,
}

/// The state of a profile id in an ingester.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Presence {
    Absent,
    /// The ingester has other recent profiles of the same series.
    SeriesOnly,
    /// A push with this id is in progress.
    Pending,
    Stored,
}

impl Presence {
    /// Returns the ids of a lookup whose answer is [`Presence::Stored`].
    pub fn stored(ids: &[ProfileId], answers: Vec<Presence>) -> Vec<ProfileId> {
        ids.iter().zip(answers).filter(|(_, answer)| *answer == Presence::Stored).map(|(id, _)| *id).collect()
    }
}

/// The response of a process to a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    Ready,
    /// The ingester works, but its disk is slow or full, or it cannot reach the bucket.
    Degraded,
    /// The ingester is replaying its log.
    Starting,
}
