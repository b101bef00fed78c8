//! Reads a whole block row by row and in order, for merges.
//!
//! All files are first fetched and their checksums verified. Small files stay in memory, others are written to a
//! folder. Reading then needs no network, and memory for one page of each column. A page that has rows of the next
//! dataset stays in memory for it.

mod profiles;
pub(super) mod rows;
mod symbols;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_memory::Scratch;
use flamestore_model::{Fault, Selector, TimeRange};
use flamestore_objstore::PART_BYTES;
use flamestore_tasks::try_blocking;

pub use profiles::{ProfileHead, ProfileReader};
pub use symbols::{FnNodeReader, FunctionReader, LocationReader, StackReader};

use crate::layout::Table;
use crate::meta::{DatasetRows, Meta};
use crate::read::columns::Checked;
use crate::read::local::Local;
use crate::read::{Block, Hidden};
use crate::refusal::corrupt;
use crate::write::FileContent;

/// Files up to this size stay in memory.
const MAX_HELD_FILE_BYTES: u64 = 64 << 10;

/// A block whose files were all fetched.
pub struct BlockSource {
    meta: Arc<Meta>,
    hidden: Arc<[Hidden]>,
    tables: BTreeMap<Table, Arc<Checked>>,
    held: usize,
}

impl Block {
    /// Fetches all files of the block, one after another.
    ///
    /// Fails with `Corrupt` if a file is damaged, and with `Unavailable` if the folder is full.
    pub async fn source(&self, spill: &Scratch) -> Result<BlockSource, Fault> {
        let (mut tables, mut held) = (BTreeMap::new(), 0);
        for table in Table::ALL {
            let content = self.local(table, spill).await?;
            held += if let FileContent::Held(bytes) = &content { bytes.len() } else { 0 };
            let key = self.meta.key(table.file());
            let pages = self.cache.pages.clone();
            let checked = try_blocking(move || Checked::local(Local { key, content }, pages)).await?;
            held += checked.footer_bytes();
            tables.insert(table, Arc::new(checked));
        }
        Ok(BlockSource { meta: self.meta.clone(), hidden: self.hidden.clone(), tables, held })
    }

    async fn local(&self, table: Table, spill: &Scratch) -> Result<FileContent, Fault> {
        let file = self.meta.file(table)?.clone();
        let (key, piece) = (self.meta.key(&file.path), file.piece_bytes.max(1));
        let portion = if file.size <= MAX_HELD_FILE_BYTES { file.size } else { PART_BYTES as u64 };
        let mut content = None;
        for start in (0..file.size).step_by(portion.max(1) as usize) {
            let end = (start + portion).min(file.size);
            let bytes = self.bucket.get_range(&key, start..end).await?;
            if portion == file.size {
                check(&key, start, &bytes, piece, &file.piece_crc32c)?;
                return Ok(FileContent::Held(bytes));
            }
            let (key, crcs, spill) = (key.clone(), file.piece_crc32c.clone(), spill.clone());
            content = try_blocking(move || {
                check(&key, start, &bytes, piece, &crcs)?;
                let mut file = content.map_or_else(|| spill.file(), Ok)?;
                file.append(&bytes)?;
                Ok(Some(file))
            })
            .await?;
        }
        match content {
            Some(file) => Ok(FileContent::Spilled(file.into())),
            None => Err(corrupt(&key, "it is empty")),
        }
    }
}

/// Verifies the checksums of pieces. `start` must be the start of a piece.
fn check(key: &str, start: u64, bytes: &[u8], piece: u64, crcs: &[u32]) -> Result<(), Fault> {
    let first = usize::try_from(start / piece).unwrap_or(usize::MAX);
    let mut known = crcs.iter().skip(first);
    for (i, bytes) in bytes.chunks(piece as usize).enumerate() {
        if known.next().is_none_or(|crc| crc32c::crc32c(bytes) != *crc) {
            let at = start + i as u64 * piece;
            let end = at + bytes.len() as u64;
            return Err(corrupt(key, format_args!("the checksum of bytes {at} to {end} is wrong")));
        }
    }
    Ok(())
}

impl BlockSource {
    pub fn meta(&self) -> &Arc<Meta> {
        &self.meta
    }

    /// Returns the same block without the profiles outside of a time range.
    #[must_use]
    pub fn within(&self, range: TimeRange) -> Self {
        let before = range.from_nanos.checked_sub(1).map(|to_nanos| TimeRange { from_nanos: i64::MIN, to_nanos });
        let after = range.to_nanos.checked_add(1).map(|from_nanos| TimeRange { from_nanos, to_nanos: i64::MAX });
        let outside = before.into_iter().chain(after).map(|range| Hidden { selector: Selector::default(), range });
        let hidden = self.hidden.iter().cloned().chain(outside).collect();
        BlockSource { meta: self.meta.clone(), hidden, tables: self.tables.clone(), held: 0 }
    }

    /// Heap memory of the data that is not on disk.
    pub fn held_bytes(&self) -> usize {
        self.held
    }

    /// Returns the data of one service, or `None` if the block does not have it.
    pub fn dataset(self: &Arc<Self>, service: &str) -> Result<Option<DatasetSource>, Fault> {
        let datasets = &self.meta.datasets;
        let Ok(at) = datasets.binary_search_by(|d| d.service_name.as_str().cmp(service)) else { return Ok(None) };
        let found = DatasetSource { source: self.clone(), rows: datasets[at].rows };
        for table in Table::ALL {
            let (columns, rows) = (found.columns(table)?, found.range(table));
            let all = columns.footer().rows();
            if rows.end > all {
                return Err(corrupt(
                    columns.name(),
                    format_args!("it has {all} rows, but others refer to rows beyond"),
                ));
            }
        }
        Ok(Some(found))
    }
}

/// The data of one service in a [`BlockSource`].
#[derive(Clone)]
pub struct DatasetSource {
    source: Arc<BlockSource>,
    rows: DatasetRows,
}

impl DatasetSource {
    /// The description of the block.
    pub fn meta(&self) -> &Arc<Meta> {
        &self.source.meta
    }

    pub fn rows(&self) -> &DatasetRows {
        &self.rows
    }

    /// Frees the pages that readers have left for the next dataset of the block.
    pub fn drop_pages(&self) {
        self.source.tables.values().for_each(|table| table.drop_cursors());
    }

    pub fn profiles(&self) -> Result<ProfileReader, Fault> {
        ProfileReader::new(self)
    }

    pub fn functions(&self) -> Result<FunctionReader, Fault> {
        FunctionReader::new(self)
    }

    pub fn locations(&self) -> Result<LocationReader, Fault> {
        LocationReader::new(self)
    }

    pub fn fn_nodes(&self) -> Result<FnNodeReader, Fault> {
        FnNodeReader::new(self)
    }

    pub fn stacks(&self) -> Result<StackReader, Fault> {
        StackReader::new(self)
    }

    /// The error for rows that are not in canonical order. `what` is "stacks", "function nodes", "locations",
    /// "functions", "series" or "profiles"; the error names its file.
    pub fn out_of_order(&self, what: &str) -> Fault {
        let file = match what {
            "stacks" => Table::Stacktraces,
            "function nodes" => Table::FnTree,
            "locations" => Table::Locations,
            "functions" => Table::Functions,
            "series" => Table::Series,
            _ => Table::Profiles,
        };
        corrupt(&self.source.meta.key(file.file()), format_args!("its {what} are out of order"))
    }

    fn columns(&self, table: Table) -> Result<Arc<Checked>, Fault> {
        let columns = self.source.tables.get(&table);
        columns.cloned().ok_or_else(|| Fault::internal(format!("a source has no {}", table.file())))
    }

    fn range(&self, table: Table) -> Range<u64> {
        match table {
            Table::Series => self.rows.series,
            Table::Profiles => self.rows.profiles,
            Table::Samples => self.rows.samples,
            Table::Stacktraces => self.rows.stacktraces,
            Table::FnTree => self.rows.fn_tree,
            Table::Locations => self.rows.locations,
            _ => self.rows.functions,
        }
        .range()
    }
}
