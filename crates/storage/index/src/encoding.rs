//! The stored form of snapshots: JSON in a zstd frame.
//!
//! Version 2 added writers, version 3 has brief entries of blocks, and version 4 has manifests. A snapshot is written in the
//! oldest possible one.

use flamestore_block::Meta;
use flamestore_model::Fault;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::brief::Brief;
use crate::manifest::Settled;
use crate::root::Root;
use crate::snapshot::Snapshot;

/// The newest version. Readers accept every version up to it.
const VERSION: u32 = 4;
const WITH_MANIFESTS: u32 = 4;
pub(crate) const BRIEF: u32 = 3;
const WITH_WRITERS: u32 = 2;
pub(crate) const WITHOUT_WRITERS: u32 = 1;
/// Maximum decompressed size of an object. It is enough for several million brief entries.
const MAX_JSON_BYTES: usize = 1 << 30;
const ZSTD_LEVEL: i32 = 3;

/// The keys that decide how the others are read.
#[derive(Deserialize)]
struct Form {
    version: u32,
    #[serde(default)]
    is_brief: bool,
}

/// Version 4. It has no key `seq` of its own, so that SQL which takes the highest one finds the [list of ids](crate::live_ids).
#[derive(Serialize, Deserialize)]
struct WithManifests<B> {
    version: u32,
    is_brief: bool,
    open_from_nanos: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    settled: Option<Settled>,
    open: Snapshot<B>,
}

impl Form {
    fn of(json: &[u8]) -> Result<Self, Fault> {
        // The prefixes save one pass over a large snapshot.
        if json.starts_with(br#"{"version":3,"#) {
            Ok(Form { version: BRIEF, is_brief: true })
        } else if json.starts_with(br#"{"version":4,"is_brief":true,"#) {
            Ok(Form { version: WITH_MANIFESTS, is_brief: true })
        } else {
            parse(json)
        }
    }
}

impl<B> WithManifests<B> {
    fn of(root: &Root, open: Snapshot<B>) -> Self {
        WithManifests {
            version: WITH_MANIFESTS,
            is_brief: root.open.is_brief(),
            open_from_nanos: root.open.open_from_nanos,
            settled: root.settled,
            open,
        }
    }

    fn into_root(self, expand: impl FnOnce(Snapshot<B>) -> Snapshot) -> Root {
        Root { open: Snapshot { open_from_nanos: self.open_from_nanos, ..expand(self.open) }, settled: self.settled }
    }
}

impl Root {
    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, Fault> {
        let json = decompress(bytes)?;
        let Form { version, is_brief } = Form::of(&json)?;
        let mut root = match version {
            WITHOUT_WRITERS | WITH_WRITERS => Root::from(parse::<Snapshot>(&json)?),
            BRIEF => Root::from(expanded(parse(&json)?)),
            WITH_MANIFESTS if is_brief => parse::<WithManifests<Brief>>(&json)?.into_root(expanded),
            WITH_MANIFESTS => parse::<WithManifests<Meta>>(&json)?.into_root(|open| open),
            _ => {
                return Err(Fault::corrupt(format!(
                    "an index snapshot has version {version}; this program reads versions 1 to {VERSION}"
                )));
            }
        };
        root.open.blocks.sort_by_key(|b| b.ulid);
        root.open.dead.sort_by_key(|d| d.ulid);
        root.open.quarantined.sort_by_key(|q| q.ulid);
        root.open.lost.sort_by_key(|l| l.ulid);
        Ok(root)
    }

    pub(crate) fn to_bytes(&self) -> Result<Vec<u8>, Fault> {
        if self.open.open_from_nanos.is_none() && self.settled.is_none() {
            self.open.to_bytes()
        } else if self.open.is_brief() {
            encode(&WithManifests::of(self, self.open.brief_form()))
        } else {
            encode(&WithManifests::of(self, self.open.detailed_form()))
        }
    }
}

impl Snapshot {
    /// Reads an object that has all entries. [`Index::latest`](crate::Index::latest) also reads a snapshot with manifests.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Fault> {
        match Root::from_bytes(bytes)? {
            Root { open, settled: None } => Ok(open),
            Root { .. } => Err(Fault::corrupt("an index snapshot has entries in manifests")),
        }
    }

    /// Writes all entries into one object, which has at most version 3.
    pub fn to_bytes(&self) -> Result<Vec<u8>, Fault> {
        if self.is_brief() { encode(&self.brief_form()) } else { encode(&self.detailed_form()) }
    }

    fn brief_form(&self) -> Snapshot<Brief> {
        self.with_blocks(BRIEF, self.blocks.iter().map(Brief::of).collect())
    }

    fn detailed_form(&self) -> Snapshot<&Meta> {
        let version = if self.writers.is_empty() { WITHOUT_WRITERS } else { WITH_WRITERS };
        self.with_blocks(version, self.blocks.iter().collect())
    }
}

fn expanded(mut brief: Snapshot<Brief>) -> Snapshot {
    let entries = std::mem::take(&mut brief.blocks);
    brief.with_blocks(BRIEF, entries.into_iter().map(|entry| entry.into_meta(&brief.tenant)).collect())
}

pub(crate) fn encode(value: &impl Serialize) -> Result<Vec<u8>, Fault> {
    let unwritable = |e: Box<dyn std::error::Error + Send + Sync>| {
        Fault::internal("an index snapshot cannot be encoded").caused_by(e)
    };
    let json = serde_json::to_vec(value).map_err(|e| unwritable(e.into()))?;
    let mut zstd = zstd::bulk::Compressor::new(ZSTD_LEVEL).map_err(|e| unwritable(e.into()))?;
    // Without a checksum, damage could decode as a different list.
    zstd.include_checksum(true).map_err(|e| unwritable(e.into()))?;
    zstd.compress(&json).map_err(|e| unwritable(e.into()))
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Fault> {
    parse(&decompress(bytes)?)
}

fn parse<T: DeserializeOwned>(json: &[u8]) -> Result<T, Fault> {
    serde_json::from_slice(json).map_err(|e| Fault::corrupt("an index snapshot cannot be read").caused_by(e))
}

fn decompress(bytes: &[u8]) -> Result<Vec<u8>, Fault> {
    // The size comes from the frame header. It is limited, so that a small file cannot allocate much memory.
    let claimed = zstd::bulk::Decompressor::upper_bound(bytes).unwrap_or(MAX_JSON_BYTES);
    zstd::bulk::Decompressor::new()
        .and_then(|mut zstd| zstd.decompress(bytes, claimed.min(MAX_JSON_BYTES)))
        .map_err(|e| Fault::corrupt("an index snapshot cannot be decompressed").caused_by(e))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_later_version_is_refused() {
        let later = encode(&Snapshot { version: VERSION + 1, ..Snapshot::empty("t") }).unwrap();
        assert!(Snapshot::from_bytes(&later).unwrap_err().message.contains("version"));
    }
}
