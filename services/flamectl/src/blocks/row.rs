//! A row of the block list, from the server or the bucket.

use flamestore_block::{Meta, Ulid};
use flamestore_index::{Dead, Lost, Snapshot};
use flamestore_model::Fault;
use flamestore_model::time::MILLISECOND_NANOS;
use serde::{Deserialize, Serialize};

use crate::blocks::store::told;

/// State of a block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
    /// The block is used by queries.
    #[default]
    Live,
    /// The block is no longer used by queries, and its files will be deleted.
    Dead,
    /// A compacted block that the index does not list, because the compaction was interrupted.
    Orphan,
    /// A block without `meta.json`, because a flush or a deletion was interrupted.
    Partial,
    /// The `meta.json` of the block is damaged.
    Unreadable,
    /// The index lists the block, but objects are missing in the bucket. Queries over its time range are partial.
    Missing,
    /// The block is permanently missing in the bucket. Queries ignore it.
    Lost,
}

impl State {
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            State::Live => "live",
            State::Dead => "dead",
            State::Orphan => "orphan",
            State::Partial => "partial",
            State::Unreadable => "unreadable",
            State::Missing => "missing",
            State::Lost => "lost",
        }
    }
}

/// A block with its state. Times are in milliseconds since the Unix epoch. Unknown values are omitted in JSON.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct Row {
    pub(crate) tenant: String,
    pub(crate) block: String,
    pub(crate) state: State,
    /// Reason why the block is not live.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) why: Option<String>,
    /// Reason why compaction ignores it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quarantined: Option<String>,
    /// Deletion requests whose profiles are still in the block. Queries do not return these profiles.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) deletions: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) level: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) min_time_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) max_time_ms: Option<i64>,
    pub(crate) services: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) profile_types: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) series: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) profiles: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) samples: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) bytes: Option<u64>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) sources: Vec<String>,
}

impl Row {
    pub(crate) fn of(meta: &Meta, state: State, snapshot: &Snapshot) -> Row {
        let mut profile_types: Vec<String> =
            meta.datasets.iter().flat_map(|d| d.profile_types.iter().cloned()).collect();
        profile_types.sort();
        profile_types.dedup();
        Row {
            tenant: meta.tenant.clone(),
            block: meta.ulid.to_string(),
            state,
            why: None,
            quarantined: snapshot.quarantined.iter().find(|q| q.ulid == meta.ulid).map(|q| q.fault.clone()),
            deletions: snapshot.deletions_of(meta.ulid).map(|d| d.id.to_string()).collect(),
            level: Some(meta.level),
            min_time_ms: Some(meta.min_time_nanos.div_euclid(MILLISECOND_NANOS)),
            max_time_ms: Some(meta.max_time_nanos.div_euclid(MILLISECOND_NANOS)),
            services: meta.datasets.iter().map(|d| d.service_name.clone()).collect(),
            profile_types,
            series: Some(meta.stats.series),
            profiles: Some(meta.stats.profiles),
            samples: Some(meta.stats.samples),
            bytes: Some(meta.stats.bytes),
            sources: meta.sources.iter().map(ToString::to_string).collect(),
        }
    }

    pub(crate) fn of_dead(tenant: &str, dead: &Dead) -> Row {
        Row {
            bytes: Some(dead.bytes),
            why: Some(dead.why.as_str().to_owned()),
            ..Row::bare(tenant, dead.ulid, State::Dead)
        }
    }

    pub(crate) fn of_lost(tenant: &str, lost: &Lost) -> Row {
        Row {
            why: Some(lost.fault.clone()),
            level: Some(lost.level),
            min_time_ms: Some(lost.min_time_nanos.div_euclid(MILLISECOND_NANOS)),
            max_time_ms: Some(lost.max_time_nanos.div_euclid(MILLISECOND_NANOS)),
            profiles: Some(lost.profiles),
            bytes: Some(lost.bytes),
            ..Row::bare(tenant, lost.ulid, State::Lost)
        }
    }

    pub(crate) fn of_unreadable(tenant: &str, ulid: Ulid, fault: &Fault) -> Row {
        Row { why: Some(told(fault)), ..Row::bare(tenant, ulid, State::Unreadable) }
    }

    pub(crate) fn bare(tenant: &str, ulid: Ulid, state: State) -> Row {
        Row { tenant: tenant.to_owned(), block: ulid.to_string(), state, ..Row::default() }
    }
}
