//! Reads the files of a summary, with the caches and checksums of a block.

use std::ops::Range;
use std::slice;
use std::sync::Arc;

use flamestore_flamegraph::CodeCost;
use flamestore_flamegraph::summary::{CodeRow, CodeTable, LoadRow, Section};
use flamestore_model::frame::CodeKind;
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use flamestore_tasks::try_blocking;

use crate::layout::{SummaryTable, Table};
use crate::meta::Meta;
use crate::read::cache::{CachedItem, Entry, Key};
use crate::read::columns::{Checked, Columns};
use crate::read::pieces::joined;
use crate::read::{Block, BlockCache};
use crate::refusal::corrupt;
use crate::summary::{SummaryInfo, SummaryMeta, summary_folder};

/// Number of ranges of loads that are decoded at once. Their rows fit into the cache of a core.
const DECODED_RANGES: usize = 32;
const KINDS: [CodeKind; 4] = [CodeKind::Runtime, CodeKind::StandardLibrary, CodeKind::Dependency, CodeKind::Own];

/// It is cheap to clone.
#[derive(Debug, Clone)]
pub struct SummaryReader {
    /// A block without datasets that has the files.
    files: Block,
}

/// Fetched rows of the load.
pub struct EncodedLoads {
    columns: Columns,
    rows: Vec<Range<u64>>,
}

/// Fetched rows of functions or libraries.
pub struct EncodedCode {
    columns: Columns,
    table: CodeTable,
    rows: Vec<Range<u64>>,
}

fn wrong_entry() -> Fault {
    Fault::internal("block cache: the entry of a summary has another type")
}

impl SummaryReader {
    pub async fn open(
        bucket: Bucket,
        tenant: &TenantId,
        info: &SummaryInfo,
        cache: Arc<BlockCache>,
    ) -> Result<Self, Fault> {
        let load = Box::pin(async {
            let SummaryMeta { files, .. } =
                SummaryMeta::read(&bucket, &summary_folder(tenant, info.period, info.ulid)).await?;
            Ok(Entry::Meta(Arc::new(Meta { ulid: info.ulid, tenant: tenant.to_string(), files, ..Meta::default() })))
        });
        let key = Key { tenant: tenant.clone(), block: info.ulid, item: CachedItem::Meta };
        let Entry::Meta(meta) = cache.get(bucket.account(), key, load).await? else { return Err(wrong_entry()) };
        let files = Block { folder: info.period.folder(), ..Block::open(bucket, tenant.clone(), meta, cache)? };
        Ok(SummaryReader { files })
    }

    /// Returns all sections, sorted by profile type and service.
    pub async fn sections(&self) -> Result<Arc<[Section]>, Fault> {
        let (files, table) = (&self.files, Table::Summary(SummaryTable::Services));
        let load = Box::pin(async {
            let rows = 0..files.open_file(table).await?.footer.rows();
            let columns = self.columns(table, 0, slice::from_ref(&rows)).await?;
            try_blocking(move || Ok(Entry::Sections(sections(&columns.check()?, slice::from_ref(&rows))?))).await
        });
        let key = Key { tenant: files.tenant.clone(), block: files.meta.ulid, item: CachedItem::Sections };
        let Entry::Sections(sections) = files.cache.get(files.account(), key, load).await? else {
            return Err(wrong_entry());
        };
        Ok(sections)
    }

    /// Loads the footer of a file, so that its rows cost one round trip. An error occurs again when they are read.
    pub async fn open_ahead(&self, code: Option<CodeTable>) {
        self.files.open_ahead(vec![code.map_or(Table::Summary(SummaryTable::Load), table_of)]).await;
    }

    /// Fetches some ascending ranges of rows.
    pub async fn loads(&self, rows: Vec<Range<u64>>) -> Result<EncodedLoads, Fault> {
        Ok(EncodedLoads { columns: self.columns(Table::Summary(SummaryTable::Load), 2, &rows).await?, rows })
    }

    /// Fetches some ascending ranges of rows.
    pub async fn code(&self, table: CodeTable, rows: Vec<Range<u64>>) -> Result<EncodedCode, Fault> {
        Ok(EncodedCode { columns: self.columns(table_of(table), 2, &rows).await?, table, rows })
    }

    /// Fetches the columns from `first` on.
    async fn columns(&self, table: Table, first: usize, rows: &[Range<u64>]) -> Result<Columns, Fault> {
        let paths: Vec<&str> = table.columns().iter().skip(first).map(|column| column.path).collect();
        Box::pin(self.files.columns(table, &paths, rows)).await
    }
}

fn table_of(table: CodeTable) -> Table {
    Table::Summary(if table == CodeTable::Functions { SummaryTable::Functions } else { SummaryTable::Libraries })
}

impl EncodedLoads {
    /// Calls `found` with the index and the rows of each range. It blocks.
    pub fn decode(self, mut found: impl FnMut(usize, &[LoadRow]) -> Result<(), Fault>) -> Result<(), Fault> {
        let (columns, mut loads) = (self.columns.check()?, Vec::new());
        for (ranges, first) in self.rows.chunks(DECODED_RANGES).zip((0..).step_by(DECODED_RANGES)) {
            let rows = joined(ranges.iter().cloned());
            let [from, nanos, total, profiles] =
                ["time", "duration_nanos", "total_value", "profile_count"].map(|path| columns.i64s(path, &rows));
            let [amount, alive, profiled] =
                ["amount", "instance_seconds", "profiled_seconds"].map(|path| columns.f64s(path, &rows));
            let (from, nanos, total, profiles) = (from?, nanos?, total?, profiles?);
            let (amount, alive, profiled) = (amount?, alive?, profiled?);
            let mut decoded = (0..from.len()).map(|row| LoadRow {
                from_nanos: from[row],
                until_nanos: from[row].saturating_add(nanos[row]),
                amount: amount[row],
                instance_seconds: alive[row],
                profiled_seconds: profiled[row],
                total: total[row],
                profiles: profiles[row] as u64,
            });
            for (range, at) in ranges.iter().zip(first..) {
                loads.clear();
                loads.extend(decoded.by_ref().take((range.end - range.start) as usize));
                found(at, &loads)?;
            }
        }
        Ok(())
    }
}

impl EncodedCode {
    /// Calls `found` with each row and the index of its range. It blocks.
    pub fn decode(self, found: &mut dyn FnMut(usize, CodeRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        let columns = self.columns.check()?;
        for (at, rows) in self.rows.chunks(1).enumerate() {
            let (libraries, kinds) = (columns.required_texts("library", rows)?, columns.required_texts("kind", rows)?);
            let (own, total) = (columns.i64s("self", rows)?, columns.i64s("total", rows)?);
            let functions = match self.table {
                CodeTable::Functions => columns.required_texts("function", rows)?,
                CodeTable::Libraries => Vec::new(),
            };
            for row in 0..own.len() {
                let kind = KINDS.into_iter().find(|kind| kind.words().as_bytes() == kinds[row].data());
                let row = CodeRow {
                    function: functions.get(row).map_or(Ok(""), |name| columns.text(name))?,
                    library: columns.text(&libraries[row])?,
                    kind: kind.ok_or_else(|| corrupt(columns.name(), "it has an unknown kind of code"))?,
                    cost: CodeCost { self_value: own[row], total: total[row] },
                };
                found(at, row)?;
            }
        }
        Ok(())
    }
}

fn sections(columns: &Checked, rows: &[Range<u64>]) -> Result<Arc<[Section]>, Fault> {
    // Neighbours share equal texts.
    let texts = |path| {
        let mut texts: Vec<Arc<str>> = Vec::new();
        for value in columns.required_texts(path, rows)? {
            let same = texts.last().filter(|last| last.as_bytes() == value.data()).cloned();
            texts.push(same.map_or_else(|| columns.text(&value).map(Arc::from), Ok)?);
        }
        Ok::<_, Fault>(texts)
    };
    let ranges = |path| {
        let mut end = 0u64;
        let next = |count: i64| {
            let start = end;
            end = end.saturating_add(count as u64);
            start..end
        };
        Ok::<_, Fault>(columns.i64s(path, rows)?.into_iter().map(next).collect::<Vec<_>>())
    };
    let (services, types) = (texts("service_name")?, texts("profile_type")?);
    let (labels, tables) = (texts("labels")?, texts("symbol_tables")?);
    let (load, functions, libraries) = (ranges("load_rows")?, ranges("function_rows")?, ranges("library_rows")?);
    let (first, last) = (columns.i64s("min_time", rows)?, columns.i64s("max_time", rows)?);
    let (totals, has_annotations) = (columns.i64s("total_value", rows)?, columns.bools("has_annotations", rows)?);
    let section = |row: usize| Section {
        profile_type: types[row].clone(),
        service: services[row].clone(),
        labels: labels[row].clone(),
        times: Some(TimeRange { from_nanos: first[row], to_nanos: last[row] }).filter(|times| !times.is_empty()),
        total: totals[row],
        has_annotations: has_annotations[row],
        symbol_tables: tables[row].clone(),
        load: load[row].clone(),
        functions: functions[row].clone(),
        libraries: libraries[row].clone(),
    };
    Ok((0..services.len()).map(section).collect())
}
