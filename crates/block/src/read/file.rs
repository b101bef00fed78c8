//! Reads a Parquet file of a block: its footer, and the parts of its columns that have given rows.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, Filter};
use flamestore_objstore::Account;
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaData, ParquetMetaDataReader};
use parquet::file::reader::ChunkReader;

use crate::layout::{Resolution, Table};
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::columns::Columns;
use crate::read::object::Sparse;
use crate::read::{Block, blocking};
use crate::refusal::{corrupt, unreadable};

/// Files up to this size are fetched completely with their footer, and cached with it.
pub const WHOLE_FILE_BYTES: u64 = 128 << 10;

/// The parsed footer of a file.
#[derive(Debug)]
pub(crate) struct Footer {
    pub(crate) parquet: ParquetMetaData,
    /// The first row of each row group, and the total number of rows.
    pub(crate) group_rows: Vec<u64>,
    /// The dotted path of each leaf column.
    paths: Vec<String>,
    /// The content of the file if it is small.
    whole: Option<Arc<Sparse>>,
    bytes: usize,
}

impl Footer {
    /// Reads the footer of `file`. `key` is used in errors.
    pub(crate) fn read(file: &impl ChunkReader, key: &str) -> Result<Self, Fault> {
        let parquet = ParquetMetaDataReader::new()
            .with_page_index_policy(PageIndexPolicy::Required)
            .parse_and_finish(file)
            .map_err(unreadable(key))?;
        let mut group_rows = vec![0u64];
        for group in parquet.row_groups() {
            let last = group_rows.last().copied().unwrap_or(0);
            let rows = u64::try_from(group.num_rows()).ok().and_then(|n| last.checked_add(n));
            group_rows.push(rows.ok_or_else(|| corrupt(key, "a row group has an invalid size"))?);
        }
        let bytes = parquet.memory_size() + group_rows.capacity() * 8;
        let paths = parquet.file_metadata().schema_descr().columns().iter().map(|c| c.path().string()).collect();
        Ok(Footer { parquet, group_rows, paths, whole: None, bytes })
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// The index of a leaf column. `None` if the file does not have it.
    pub(crate) fn column(&self, path: &str) -> Option<usize> {
        self.paths.iter().position(|known| known == path)
    }

    /// Splits a range of rows by row group. Returns (group, rows within it).
    pub(crate) fn by_group(&self, rows: &Range<u64>) -> impl Iterator<Item = (usize, Range<u64>)> + '_ {
        let rows = rows.clone();
        let first = self.group_rows.partition_point(|start| *start <= rows.start).saturating_sub(1);
        self.group_rows.windows(2).enumerate().skip(first).map_while(move |(g, bounds)| {
            let (start, end) = (rows.start.max(bounds[0]), rows.end.min(bounds[1]));
            (start < rows.end).then(|| (g, start - bounds[0]..end.max(start) - bounds[0]))
        })
    }

    /// The byte ranges of the pages with these rows and columns, including dictionaries.
    fn pages(&self, columns: &[usize], rows: &[Range<u64>]) -> Option<Vec<Range<u64>>> {
        let mut out = Vec::new();
        for rows in rows {
            for (g, rows) in self.by_group(rows) {
                let index = self.parquet.page_index_for_row_group(g);
                for column in columns {
                    let pages = index.page_locations(*column)?;
                    let (start, _) = self.parquet.row_group(g).columns().get(*column)?.byte_range();
                    let first_page = u64::try_from(pages.first()?.offset).ok()?;
                    if start < first_page {
                        out.push(start..first_page);
                    }
                    let from = pages.partition_point(|p| p.first_row_index as u64 <= rows.start).saturating_sub(1);
                    for page in pages.get(from..)?.iter().take_while(|p| (p.first_row_index as u64) < rows.end) {
                        let at = u64::try_from(page.offset).ok()?;
                        out.push(at..at + u64::try_from(page.compressed_page_size).ok()?);
                    }
                }
            }
        }
        Some(out)
    }
}

impl Block {
    pub(crate) async fn footer(&self, table: Table) -> Result<Arc<Footer>, Fault> {
        self.footer_for(self.account(), table).await
    }

    /// Preloads the footers that are needed to find samples or roll-ups of a dataset, concurrently instead of one after
    /// the other. Errors are ignored here, because they occur again when the footer is used.
    pub(crate) async fn footers_ahead(&self, dataset: usize, filter: &Filter<'_>) {
        let Ok(known) = self.dataset(dataset) else { return };
        let whole = filter.takes_all(known.range()) && self.hidden.is_empty();
        let resolutions: Vec<Resolution> = Resolution::ALL
            .into_iter()
            .filter(|r| self.rolls_up(filter) && known.rows.of(Table::RollUp(*r)).1 > 0)
            .filter(|r| whole == (*r == Resolution::Block))
            .collect();
        let mut tables: Vec<Table> =
            resolutions.iter().flat_map(|r| [Table::RollUp(*r), Table::RollUpSamples(*r)]).collect();
        tables.extend((!whole).then_some(Table::Profiles));
        tables.extend(self.uses_span_filters(filter).then_some(Table::SpanFilters));
        tables.extend((!whole || resolutions.is_empty()).then_some(Table::Samples));
        drop(futures::future::join_all(tables.into_iter().map(|table| self.footer_for(None, table))).await);
    }

    async fn footer_for(&self, account: Option<&Account>, table: Table) -> Result<Arc<Footer>, Fault> {
        let key = Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: CachedItem::Footer(table) };
        let load = Box::pin(async { self.load_footer(table).await.map(|f| Entry::Footer(Arc::new(f))) });
        match self.cache.get(account, key, load).await? {
            Entry::Footer(footer) => Ok(footer),
            _ => Err(Fault::internal("block cache: the entry of a footer has another type")),
        }
    }

    async fn load_footer(&self, table: Table) -> Result<Footer, Fault> {
        let file = self.meta.file(table)?;
        let key = self.meta.key(&file.path);
        let small = file.size <= WHOLE_FILE_BYTES;
        let from = if small { 0 } else { file.size - file.tail_bytes.min(file.size) };
        let fetched = self.fetch(key.clone(), file, std::slice::from_ref(&(from..file.size))).await?;
        blocking(move || {
            let sparse = fetched.check()?;
            let mut footer = Footer::read(&sparse, &key)?;
            if small {
                footer.bytes += sparse.bytes();
                footer.whole = Some(Arc::new(sparse));
            }
            Ok(footer)
        })
        .await
    }

    /// Fetches the pages with these rows and columns. Columns that the file does not have are skipped.
    pub(crate) async fn columns(&self, table: Table, paths: &[&str], rows: &[Range<u64>]) -> Result<Columns, Fault> {
        let footer = self.footer(table).await?;
        let file = self.meta.file(table)?;
        let key = self.meta.key(&file.path);
        let all = footer.group_rows.last().copied().unwrap_or(0);
        if rows.iter().any(|r| r.start > r.end || r.end > all) {
            return Err(corrupt(&key, format_args!("it has {all} rows, but others refer to rows beyond")));
        }
        if let Some(whole) = &footer.whole {
            return Ok(Columns::cached(footer.clone(), whole.clone(), self.cache.pages.clone()));
        }
        let columns: Vec<usize> = paths.iter().filter_map(|p| footer.column(p)).collect();
        let pages = footer.pages(&columns, rows).ok_or_else(|| corrupt(&key, "its page index is incomplete"))?;
        Ok(Columns::fetched(footer, self.fetch(key, file, &pages).await?, self.cache.pages.clone()))
    }
}
