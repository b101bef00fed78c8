//! `meta.json`: the description of a block and the checksums of its files.

use std::collections::{BTreeMap, HashSet};
use std::hash::Hash;
use std::sync::Arc;

use flamestore_model::labels::names;
use flamestore_model::{AskedType, Fault, Select, TenantId, TimeRange};
use flamestore_objstore::sealed;
use serde::{Deserialize, Deserializer, Serialize};

use crate::layout::{BY_HOUR_SINCE, MAX_HOURS, Resolution, Table, VERSION, hour_count};
use crate::refusal::corrupt;
use crate::shard::Shard;
use crate::ulid::Ulid;

/// The file whose create-only put commits a block.
pub const META_FILE: &str = "meta.json";

/// Maximum number of deletion requests that a block lists. Older requests are no longer in the index.
pub const MAX_DELETIONS: usize = 1000;

/// The description of a block. It can be used without reading the other files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Meta {
    /// Version of the block format.
    pub version: u32,
    pub ulid: Ulid,
    pub tenant: String,
    /// Time of the first profile.
    pub min_time_nanos: i64,
    /// Time of the last profile.
    pub max_time_nanos: i64,
    /// 0 for flushed blocks. Each compaction adds one.
    pub level: u32,
    pub origin: Origin,
    /// The blocks that a compacted block replaces, sorted. Absent if there are none, and in blocks of old versions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sources: Vec<Ulid>,
    /// The origins of the profiles of a compacted block, sorted; see [`Meta::origins`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub origins: Vec<Origin>,
    /// The deletion requests that were applied when a compacted block was written, sorted. Only the newest
    /// [`MAX_DELETIONS`] are listed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deletions: Vec<Ulid>,
    /// Compaction merges only blocks with the same shard.
    #[serde(default, skip_serializing_if = "Shard::is_all")]
    pub shard: Shard,
    /// The version of the rules by which its frames were made the same in all processes. 0 if some may not be.
    #[serde(default)]
    pub frame_rules: u32,
    pub stats: BlockStats,
    /// Sorted by service name.
    #[serde(deserialize_with = "read_datasets")]
    pub datasets: Arc<[DatasetMeta]>,
    pub files: Vec<FileMeta>,
}

/// The ingester and the epoch of a flushed block. Empty for a compacted block, which has several.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord, Default, Serialize, Deserialize)]
pub struct Origin {
    pub ingester: String,
    pub epoch: u64,
}

/// Separates the name of an ingester from the id of a split.
const SPLIT: char = '~';

/// A compaction that splits its result gives the flushes to its last block, with one more origin for each other block. These
/// get an origin of their own. So no two live blocks share an origin.
impl Origin {
    pub fn of_split(split: Ulid) -> Origin {
        Origin::default().split_by(split)
    }

    /// The origin of a block that a split has taken from this one.
    #[must_use]
    pub fn split_by(&self, split: Ulid) -> Origin {
        Origin { ingester: format!("{}{SPLIT}{split}", self.ingester), epoch: self.epoch }
    }

    /// The inverse of [`Origin::split_by`].
    pub fn before_split(&self) -> Option<(Origin, Ulid)> {
        let (ingester, split) = self.ingester.rsplit_once(SPLIT).filter(|(ingester, _)| !ingester.is_empty())?;
        Some((Origin { ingester: ingester.to_owned(), epoch: self.epoch }, Ulid::parse(split)?))
    }

    /// This origin, and those from which splits have taken its profiles.
    pub fn with_ancestors(&self) -> impl Iterator<Item = Origin> {
        std::iter::successors(Some(self.clone()), |origin| Some(origin.before_split()?.0))
    }

    /// Returns false for the origins that splits have made.
    pub fn is_flush(&self) -> bool {
        let is_split = self.ingester.rsplit_once(SPLIT).is_some_and(|(_, split)| Ulid::parse(split).is_some());
        !self.ingester.is_empty() && !is_split
    }

    /// The ingester that has flushed the profiles. Empty for the origin of a split itself.
    pub fn flushed_by(&self) -> &str {
        self.ingester.split(SPLIT).next().unwrap_or_default()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct BlockStats {
    pub series: u64,
    /// Number of profiles. Each sample type of a pprof counts as one.
    pub profiles: u64,
    pub samples: u64,
    /// Total size of all files except `meta.json`.
    pub bytes: u64,
}

/// The data of one service in the block.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DatasetMeta {
    pub service_name: String,
    pub min_time_nanos: i64,
    pub max_time_nanos: i64,
    /// Sorted.
    pub profile_types: Arc<[String]>,
    /// The number of values of each label name.
    pub labels: Arc<BTreeMap<String, u64>>,
    pub rows: DatasetRows,
}

/// Makes datasets share equal lists of profile types and labels. Most services of a fleet have the same ones, and
/// without sharing they would take nine tenths of the memory of a meta.
pub(crate) fn share_lists(datasets: impl IntoIterator<Item = DatasetMeta>) -> Arc<[DatasetMeta]> {
    fn shared<T: Hash + Eq + ?Sized>(known: &mut HashSet<Arc<T>>, list: Arc<T>) -> Arc<T> {
        known.get(&list).cloned().unwrap_or_else(|| {
            known.insert(list.clone());
            list
        })
    }
    let mut types = HashSet::new();
    let mut labels = HashSet::new();
    let share = |dataset: DatasetMeta| DatasetMeta {
        profile_types: shared(&mut types, dataset.profile_types),
        labels: shared(&mut labels, dataset.labels),
        ..dataset
    };
    datasets.into_iter().map(share).collect()
}

fn read_datasets<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<[DatasetMeta]>, D::Error> {
    Vec::<DatasetMeta>::deserialize(deserializer).map(share_lists)
}

/// The dataset's rows in each file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DatasetRows {
    pub series: Rows,
    pub profiles: Rows,
    pub samples: Rows,
    pub stacktraces: Rows,
    pub fn_tree: Rows,
    pub locations: Rows,
    pub functions: Rows,
    /// Only compacted blocks have roll-ups. Absent if there are none.
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_block: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_block_samples: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_1h: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_1h_samples: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_5m: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_5m_samples: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_tree: Rows,
    #[serde(default, skip_serializing_if = "Rows::is_none")]
    pub rollup_tree_samples: Rows,
}

impl DatasetRows {
    pub(crate) fn of(&self, table: Table) -> Rows {
        match table {
            Table::Series => self.series,
            Table::Profiles => self.profiles,
            Table::Samples => self.samples,
            Table::Stacktraces => self.stacktraces,
            Table::FnTree => self.fn_tree,
            Table::Locations => self.locations,
            Table::Functions => self.functions,
            Table::SpanFilters | Table::RollUpSpans => Rows::default(),
            Table::RollUp(Resolution::Tree) => self.rollup_tree,
            Table::RollUp(Resolution::Block) => self.rollup_block,
            Table::RollUp(Resolution::Hour) => self.rollup_1h,
            Table::RollUp(Resolution::FiveMinutes) => self.rollup_5m,
            Table::RollUpSamples(Resolution::Tree) => self.rollup_tree_samples,
            Table::RollUpSamples(Resolution::Block) => self.rollup_block_samples,
            Table::RollUpSamples(Resolution::Hour) => self.rollup_1h_samples,
            Table::RollUpSamples(Resolution::FiveMinutes) => self.rollup_5m_samples,
        }
    }
}

/// A range of rows, stored as `[first, count]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Rows {
    pub first: u64,
    pub count: u64,
}

impl From<(u64, u64)> for Rows {
    fn from((first, count): (u64, u64)) -> Self {
        Rows { first, count }
    }
}

impl From<Rows> for (u64, u64) {
    fn from(rows: Rows) -> Self {
        (rows.first, rows.count)
    }
}

impl Rows {
    pub(crate) fn range(self) -> std::ops::Range<u64> {
        self.first..self.first.saturating_add(self.count)
    }

    pub(crate) fn covers(self, part: &std::ops::Range<u64>) -> bool {
        self.first <= part.start && part.end <= self.range().end
    }

    fn is_none(&self) -> bool {
        self.count == 0
    }
}

/// One file of the block, with checksums that detect damage in any part that is read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileMeta {
    /// Path relative to the block's folder.
    pub path: String,
    pub size: u64,
    /// CRC-32C of the whole file.
    pub crc32c: u32,
    /// Size of the page indexes and the footer at the end of the file.
    pub tail_bytes: u64,
    /// Size of the pieces of the file that have a checksum. The last one may be shorter.
    pub piece_bytes: u64,
    /// CRC-32C of each piece, as concatenated groups of eight hexadecimal digits.
    #[serde(with = "hex")]
    pub piece_crc32c: Vec<u32>,
}

impl Meta {
    /// Returns what remains of it in an index that 0.2 has edited.
    #[must_use]
    pub fn without_trees(&self) -> Meta {
        let without = |dataset: &DatasetMeta| {
            let rows =
                DatasetRows { rollup_tree: Rows::default(), rollup_tree_samples: Rows::default(), ..dataset.rows };
            DatasetMeta { rows, ..dataset.clone() }
        };
        Meta { datasets: self.datasets.iter().map(without).collect(), ..self.clone() }
    }

    /// Parses `meta.json`. Fails if the version is newer than [`VERSION`] or if the checksum does not match.
    pub fn from_json(bytes: &[u8]) -> Result<Self, Fault> {
        #[derive(Deserialize)]
        struct Version {
            version: u32,
        }
        let refuse = |e| Fault::corrupt("a block's meta.json cannot be read").caused_by(e);
        let Version { version } = serde_json::from_slice(bytes).map_err(refuse)?;
        if version == 0 || version > VERSION {
            return Err(Fault::corrupt(format!(
                "a block's meta.json has version {version}; this program reads versions 1 to {VERSION}"
            )));
        }
        sealed::check(bytes).map_err(|e| Fault::corrupt("a block's meta.json is damaged").caused_by(e))?;
        let meta: Meta = serde_json::from_slice(bytes).map_err(refuse)?;
        for file in &meta.files {
            let pieces =
                file.size.checked_div(file.piece_bytes).map(|n| n + u64::from(file.size % file.piece_bytes > 0));
            if pieces != Some(file.piece_crc32c.len() as u64) || file.tail_bytes > file.size {
                return Err(corrupt(&meta.key(&file.path), "its sizes in meta.json are inconsistent"));
            }
        }
        Ok(meta)
    }

    /// Encodes `meta.json` with a checksum.
    pub fn to_json(&self) -> Result<Vec<u8>, Fault> {
        let json = serde_json::to_vec(self);
        json.map(sealed::seal).map_err(|e| Fault::internal("a block's meta.json cannot be encoded").caused_by(e))
    }

    /// The origins (flushes) of the profiles in this block. If two blocks share an origin, both have its profiles.
    pub fn origins(&self) -> &[Origin] {
        if self.origins.is_empty() && self.level == 0 { std::slice::from_ref(&self.origin) } else { &self.origins }
    }

    /// Returns whether this is an entry of a large index. It has no datasets, files, sources or origins of splits; see
    /// [`Block::detailed`](crate::Block::detailed).
    pub fn is_brief(&self) -> bool {
        self.files.is_empty() && self.datasets.is_empty()
    }

    /// Estimates the bytes that each dataset adds to a merged block. The symbols of flushed blocks mostly repeat.
    pub fn merged_bytes(&self) -> Vec<u64> {
        let mut bytes = vec![0.0; self.datasets.len()];
        for table in Table::known() {
            let Some(file) = self.files.iter().find(|file| file.path == table.file()) else { continue };
            let table = if matches!(table, Table::SpanFilters | Table::RollUpSpans) { Table::Samples } else { table };
            if self.level > 0 || matches!(table, Table::Profiles | Table::Samples) {
                let rows = || self.datasets.iter().map(|dataset| dataset.rows.of(table).count as f64);
                let all: f64 = rows().sum();
                let share = |rows: f64| if all > 0.0 { rows / all } else { 1.0 / self.datasets.len() as f64 };
                bytes.iter_mut().zip(rows()).for_each(|(sum, rows)| *sum += share(rows) * file.size as f64);
            }
        }
        bytes.into_iter().map(|bytes| bytes as u64).collect()
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let texts = self.datasets.iter().map(|dataset| dataset.service_name.len());
        let origins = self.origins.iter().map(|origin| size_of_val(origin) + origin.ingester.len());
        let files = self.files.iter().map(|file| size_of_val(file) + size_of_val(&*file.piece_crc32c));
        size_of_val(&*self.datasets) + size_of_val(&*self.sources) + texts.chain(origins).chain(files).sum::<usize>()
    }

    pub fn range(&self) -> TimeRange {
        TimeRange { from_nanos: self.min_time_nanos, to_nanos: self.max_time_nanos }
    }

    /// The largest number of places in which the rows of one series can be.
    pub fn places_of_series(&self) -> u64 {
        if self.version < BY_HOUR_SINCE { 1 } else { hour_count(self.range()).min(MAX_HOURS) as u64 }
    }

    /// Returns whether a service of the block may have a matching profile, by its name, profile types and time range.
    /// If `time` is `None`, the time range is ignored.
    pub fn may_have(&self, select: &Select, time: Option<TimeRange>) -> bool {
        let within = |range: TimeRange| time.is_none_or(|time| range.overlaps(time));
        if !within(self.range()) || !self.shard.admits(&select.selector) {
            return false;
        }
        let profile_type = select.profile_type.as_ref().map(AskedType::new);
        self.is_brief()
            || self.datasets.iter().any(|dataset| {
                within(dataset.range())
                    && select.selector.admits(names::SERVICE_NAME, &dataset.service_name)
                    && profile_type.as_ref().is_none_or(|asked| asked.may_be_among(&dataset.profile_types))
            })
    }

    /// The object key of a file of the block.
    pub fn key(&self, file: &str) -> String {
        format!("{}/blocks/{}/{file}", self.tenant, self.ulid)
    }

    /// The object keys of the files that are required to read the block: all except those that can be computed from
    /// samples.
    pub fn needed_keys(&self) -> impl Iterator<Item = String> {
        Table::ALL.into_iter().map(|table| self.key(table.file()))
    }

    /// Returns whether the block has files that only make queries faster.
    pub(crate) fn has_optional_files(&self) -> bool {
        self.files.len() > Table::ALL.len()
    }

    pub(crate) fn file(&self, table: Table) -> Result<&FileMeta, Fault> {
        self.file_named(table.file())
    }

    pub(crate) fn file_named(&self, name: &str) -> Result<&FileMeta, Fault> {
        let found = self.files.iter().find(|f| f.path == name);
        found.ok_or_else(|| corrupt(&self.key(META_FILE), format_args!("it does not list {name}")))
    }
}

/// The object key of a block's `meta.json`.
pub fn meta_key(tenant: &TenantId, ulid: Ulid) -> String {
    format!("{tenant}/blocks/{ulid}/{META_FILE}")
}

impl DatasetMeta {
    /// Estimates how many of some rows belong to one profile type.
    pub fn per_type(&self, rows: Rows) -> u64 {
        rows.count / self.profile_types.len().max(1) as u64
    }

    pub fn range(&self) -> TimeRange {
        TimeRange { from_nanos: self.min_time_nanos, to_nanos: self.max_time_nanos }
    }
}

mod hex {
    use std::fmt::Write;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(crcs: &[u32], s: S) -> Result<S::Ok, S::Error> {
        let mut text = String::with_capacity(crcs.len() * 8);
        for crc in crcs {
            // Writing to a string does not fail.
            let _ = write!(text, "{crc:08x}");
        }
        s.serialize_str(&text)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(d: D) -> Result<Vec<u32>, D::Error> {
        let text = String::deserialize(d)?;
        text.as_bytes()
            .chunks(8)
            .map(|c| {
                let digits = std::str::from_utf8(c).ok().filter(|c| c.len() == 8);
                digits.and_then(|c| u32::from_str_radix(c, 16).ok())
            })
            .collect::<Option<_>>()
            .ok_or_else(|| serde::de::Error::custom("checksums must be eight hexadecimal digits each"))
    }
}
