//! Reads a Parquet file of a block: its footer, and the parts of its columns that have given rows.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Fault, Filter};
use flamestore_objstore::Account;
use flamestore_tasks::try_blocking;
use parquet::file::reader::ChunkReader;

use crate::layout::{BY_HOUR_SINCE, Resolution, Table};
use crate::read::Block;
use crate::read::batches::contents;
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::columns::{Columns, PageIndexes};
use crate::read::footer::{Footer, PageIndex, metadata_range};
use crate::read::object::Sparse;
use crate::read::rollup::Joining;
use crate::refusal::corrupt;

/// Files up to this size are fetched completely with their footer, and cached with it.
pub const WHOLE_FILE_BYTES: u64 = 128 << 10;
/// The same for the profiles of a recent block. Each panel of a page reads them, and a list of services reads them for each.
const WHOLE_RECENT_PROFILES_BYTES: u64 = 1 << 20;
/// A page index is fetched and cached with its footer if both have at most this size. That saves a request.
const WHOLE_TAIL_BYTES: u64 = 256 << 10;
/// A part of a block that is this long often has whole series, so a query looks at the buckets of each roll-up.
const WHOLE_SERIES_NANOS: i64 = 6 * HOUR_NANOS;

/// The cached parts of a file.
#[derive(Debug)]
pub(crate) struct OpenFile {
    pub(crate) footer: Arc<Footer>,
    /// The page index of each row group. Empty if they are cached one by one.
    indexes: Vec<Arc<PageIndex>>,
    /// The content of the file if it is small.
    whole: Option<Arc<Sparse>>,
}

impl OpenFile {
    pub(crate) fn bytes(&self) -> usize {
        let indexes: usize = self.indexes.iter().map(|index| index.bytes()).sum();
        self.footer.bytes() + indexes + self.whole.as_ref().map_or(0, |whole| whole.bytes())
    }
}

impl Block {
    pub(crate) async fn open_file(&self, table: Table) -> Result<Arc<OpenFile>, Fault> {
        self.open_named(self.account(), table.file()).await
    }

    /// The tables that a query probably needs to add up the samples of a dataset.
    pub(crate) fn tables_for_sums(&self, dataset: usize, filter: &Filter<'_>, joining: Joining) -> Vec<Table> {
        let Ok(known) = self.dataset(dataset) else { return Vec::new() };
        let whole = filter.takes_all(known.range()) && self.hidden.is_empty();
        let has_hours = self.meta.version >= BY_HOUR_SINCE;
        let is_likely = |resolution: &Resolution| match resolution.nanos() {
            None => whole,
            Some(_) if whole => has_hours && filter.selects_within_services(),
            Some(nanos) => !has_hours || filter.select().range.cut(known.range()).nanos() > nanos / 2,
        };
        let resolutions = Vec::from_iter(self.roll_ups(dataset, filter, joining).map(|it| it.0).filter(is_likely));
        let mut tables: Vec<Table> =
            resolutions.iter().flat_map(|r| [Table::RollUp(*r), Table::RollUpSamples(*r)]).collect();
        tables.extend((!whole).then_some(Table::Profiles));
        if !whole && filter.select().range.cut(known.range()).nanos() >= WHOLE_SERIES_NANOS {
            tables.extend(self.roll_ups(dataset, filter, joining).map(|it| Table::RollUp(it.0)));
        }
        tables.extend(self.uses_span_filters(filter).then_some(Table::SpanFilters));
        // A tree has no totals for single series.
        let lacks_totals = resolutions.iter().all(|r| *r != Resolution::Block && filter.selects_within_services());
        tables.extend((!whole || lacks_totals).then_some(Table::Samples));
        tables
    }

    /// Preloads footers concurrently instead of one after the other. Errors are ignored here, because they occur again when
    /// the footer is used.
    pub(crate) async fn open_ahead(&self, mut tables: Vec<Table>) {
        tables.sort_unstable();
        tables.dedup();
        drop(futures::future::join_all(tables.into_iter().map(|table| self.open_named(None, table.file()))).await);
    }

    pub(super) async fn open_named(
        &self,
        account: Option<&Account>,
        name: &'static str,
    ) -> Result<Arc<OpenFile>, Fault> {
        let key = Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: CachedItem::Footer(name) };
        let load = Box::pin(async { self.load_footer(name).await.map(|file| Entry::Footer(Arc::new(file))) });
        match self.cache.get(account, key, load).await? {
            Entry::Footer(file) => Ok(file),
            _ => Err(Fault::internal("block cache: the entry of a footer has another type")),
        }
    }

    async fn load_footer(&self, name: &str) -> Result<OpenFile, Fault> {
        let file = self.meta.file_named(name)?;
        let key = self.key(&file.path);
        let is_recent = name == Table::Profiles.file() && self.meta.level <= 1;
        let max_whole_bytes = if is_recent { WHOLE_RECENT_PROFILES_BYTES } else { WHOLE_FILE_BYTES };
        let is_small = file.size <= max_whole_bytes;
        let has_small_tail = file.tail_bytes <= WHOLE_TAIL_BYTES;
        let bytes = if is_small { file.size } else { file.tail_bytes.min(WHOLE_TAIL_BYTES).min(file.size) };
        let mut fetched = self.fetch(key.clone(), file, std::slice::from_ref(&(file.size - bytes..file.size))).await?;
        if !has_small_tail {
            // Only the last bytes of a file tell where its footer starts.
            let end = fetched.clone();
            let end = try_blocking(move || end.check()).await?;
            let start = metadata_range(&end, &key)?.start;
            if end.get_bytes(start, 1).is_err() {
                fetched = self.fetch(key.clone(), file, std::slice::from_ref(&(start..file.size))).await?;
            }
        }
        try_blocking(move || {
            let sparse = fetched.check()?;
            let footer = Arc::new(Footer::read(&sparse, &key)?);
            let indexes = if has_small_tail { footer.read_indexes(&sparse, &key)? } else { Vec::new() };
            Ok(OpenFile { footer, indexes, whole: is_small.then(|| Arc::new(sparse)) })
        })
        .await
    }

    /// Returns the page indexes of the row groups that have some of the rows.
    async fn page_indexes(
        &self,
        name: &'static str,
        open: &OpenFile,
        rows: &[Range<u64>],
    ) -> Result<PageIndexes, Fault> {
        let mut groups: Vec<usize> = rows.iter().flat_map(|rows| open.footer.by_group(rows)).map(|(g, _)| g).collect();
        groups.sort_unstable();
        groups.dedup();
        if !open.indexes.is_empty() {
            return Ok(groups.into_iter().map(|group| (group, open.indexes[group].clone())).collect());
        }
        let load = async |missing: Vec<usize>| {
            let (file, footer) = (self.meta.file_named(name)?, open.footer.clone());
            let ranges: Vec<_> = missing.iter().flat_map(|group| footer.index_ranges(*group)).collect();
            let fetched = self.fetch(self.key(&file.path), file, &ranges).await?;
            try_blocking(move || {
                let sparse = fetched.check()?;
                missing.iter().map(|group| footer.read_index(&sparse, *group, &sparse.key).map(Entry::Pages)).collect()
            })
            .await
        };
        let item = |group: usize| CachedItem::Pages(name, group as u32);
        let entries = self.cached(&groups, item, |missing| Box::pin(load(missing))).await?;
        let indexes = contents(entries, |entry| if let Entry::Pages(index) = entry { Some(index) } else { None })?;
        Ok(groups.into_iter().zip(indexes).collect())
    }

    /// Fetches the pages with these rows and columns. Columns that the file does not have are skipped.
    pub(crate) async fn columns(&self, table: Table, paths: &[&str], rows: &[Range<u64>]) -> Result<Columns, Fault> {
        self.columns_of(table.file(), paths, rows).await
    }

    pub(super) async fn columns_of(
        &self,
        name: &'static str,
        paths: &[&str],
        rows: &[Range<u64>],
    ) -> Result<Columns, Fault> {
        let open = self.open_named(self.account(), name).await?;
        let (footer, file) = (open.footer.clone(), self.meta.file_named(name)?);
        let (key, all) = (self.key(&file.path), footer.rows());
        if rows.iter().any(|r| r.start > r.end || r.end > all) {
            return Err(corrupt(&key, format_args!("it has {all} rows, but others refer to rows beyond")));
        }
        let indexes = Box::pin(self.page_indexes(name, &open, rows)).await?;
        if let Some(whole) = &open.whole {
            return Ok(Columns::cached(footer, indexes, whole.clone(), self.cache.pages.clone()));
        }
        let columns: Vec<usize> = paths.iter().filter_map(|p| footer.column(p)).collect();
        let mut pages = Vec::new();
        for (group, rows) in rows.iter().flat_map(|rows| footer.by_group(rows)) {
            for column in &columns {
                let added = footer.add_pages((group, &indexes[&group]), *column, &rows, &mut pages);
                added.ok_or_else(|| corrupt(&key, "its page index is incomplete"))?;
            }
        }
        if name == Table::Profiles.file()
            && let Some(sparse) = Box::pin(self.shared_pieces(file, &pages)).await?
        {
            return Ok(Columns::cached(footer, indexes, Arc::new(sparse), self.cache.pages.clone()));
        }
        Ok(Columns::fetched(footer, indexes, self.fetch(key, file, &pages).await?, self.cache.pages.clone()))
    }
}
