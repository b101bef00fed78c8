//! Reads the files of a summary, with the caches and checksums of a block.

mod amounts;
mod code;
mod function_hours;
mod minutes;
mod parts;
mod sections;
mod totals;
mod trees;
mod version1;

use std::ops::Range;
use std::sync::Arc;

use flamestore_block::Ulid;
use flamestore_block::read::{BlockCache, BlockDamage};
use flamestore_block::tables::{Columns, TableFolder, joined};
use flamestore_flamegraph::minutes::{StepValues, cut_loads};
use flamestore_flamegraph::summary::{CodeTable, LoadRow, Section, SectionScope, SummaryFile};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;

pub use amounts::EncodedAmounts;
pub use code::EncodedCode;
pub use function_hours::EncodedHours;
use minutes::EncodedMinutes;
pub use parts::join_sections;
pub use totals::EncodedTotals;
pub use trees::EncodedTrees;

use crate::info::{SummaryInfo, SummaryMeta, has_function_ids, summary_folder};
use crate::layout::{SummaryTable, Table};

/// Number of sections whose loads are decoded at once. Their rows fit into the cache of a core.
const DECODED_SECTIONS: usize = 32;

/// Reads a whole summary or one part. It is cheap to clone.
#[derive(Debug, Clone)]
pub struct SummaryReader {
    files: TableFolder,
    id: Ulid,
    version: u32,
}

/// Fetched rows of the load.
pub struct EncodedLoads {
    columns: Columns,
    sections: Vec<Section>,
    is_version1: bool,
    /// `None` if the loads stay whole.
    minutes: Option<EncodedMinutes>,
}

impl SummaryReader {
    /// Opens a summary that is not divided.
    pub async fn open(
        bucket: Bucket,
        tenant: &TenantId,
        info: &SummaryInfo,
        cache: Arc<BlockCache>,
    ) -> Result<Self, Fault> {
        let list = Box::pin(async {
            let meta = SummaryMeta::read(&bucket, &summary_folder(tenant, info.period, info.ulid)).await?;
            Ok(meta.files)
        });
        let files =
            TableFolder::open(bucket.clone(), tenant, info.period.folder().into(), info.ulid, cache, list).await?;
        Ok(SummaryReader { files, id: info.ulid, version: info.version })
    }

    /// Verifies every checksum, and adds the damage to `damages`. Fails only if the bucket fails.
    pub async fn verify(&self, damages: &mut Vec<BlockDamage>) -> Result<(), Fault> {
        self.files.verify(damages).await
    }

    /// Loads the footer of a file, so that its rows cost one round trip. An error occurs again when they are read.
    pub async fn open_ahead(&self, scope: SectionScope, file: SummaryFile) {
        let tables = match file {
            SummaryFile::Meta => Vec::new(),
            SummaryFile::Sections => vec![Table(scope, SummaryTable::Services)],
            SummaryFile::Load => vec![Table(scope, SummaryTable::Load)],
            SummaryFile::Minutes => vec![Table::MINUTES],
            SummaryFile::Tree => vec![Table::TREE, Table::TREE_NAMES],
            SummaryFile::Code(table) => vec![Table(scope, table_of(table))],
        };
        let files = tables.into_iter().map(Table::file).collect();
        self.files.open_ahead(files).await;
    }

    /// Fetches the load of some sections, which must have the same scope and be in their stored order.
    pub async fn loads(&self, sections: Vec<Section>) -> Result<EncodedLoads, Fault> {
        let rows: Vec<_> = sections.iter().map(|section| section.load.clone()).collect();
        let columns = self.columns(Table(scope_of(&sections), SummaryTable::Load), &[], &rows).await?;
        Ok(EncodedLoads { columns, sections, is_version1: self.is_version1(), minutes: None })
    }

    /// Like [`Self::loads`], but divides the rows at `cuts`, which are sorted times of the day. All sections must have minutes.
    pub async fn cut_loads(
        &self,
        sections: Vec<Section>,
        cuts: Vec<i64>,
        values: StepValues,
    ) -> Result<EncodedLoads, Fault> {
        let (loads, minutes) = futures::try_join!(self.loads(sections.clone()), self.minutes(&sections, cuts, values))?;
        Ok(EncodedLoads { minutes: Some(minutes), ..loads })
    }

    /// Returns the first row of each row group of a file.
    pub async fn row_groups(&self, scope: SectionScope, table: CodeTable) -> Result<Vec<u64>, Fault> {
        self.files.row_groups(Table(scope, table_of(table)).file()).await
    }

    fn has_function_ids(&self, sections: &[Section]) -> bool {
        let mut types = sections.chunk_by(|a, b| a.profile_type == b.profile_type);
        types.all(|same| has_function_ids(self.version, &same[0].profile_type))
    }

    /// Fetches some columns of the functions of sections.
    async fn function_columns(&self, paths: &[&str], sections: &[Section]) -> Result<Columns, Fault> {
        let rows = joined(sections.iter().map(|section| section.functions.clone()));
        Box::pin(self.files.columns(Table(scope_of(sections), SummaryTable::Functions).file(), paths, &rows)).await
    }

    fn is_version1(&self) -> bool {
        self.version == 1
    }

    /// Fetches the columns after the service and the profile type.
    async fn columns(&self, table: Table, skipped: &[&str], rows: &[Range<u64>]) -> Result<Columns, Fault> {
        let mut paths: Vec<&str> = table.columns().iter().skip(2).map(|column| column.path).collect();
        paths.retain(|path| !skipped.contains(path) && (!self.is_version1() || version1::has_column(table, path)));
        Box::pin(self.files.columns(table.file(), &paths, rows)).await
    }
}

fn table_of(table: CodeTable) -> SummaryTable {
    if table == CodeTable::Functions { SummaryTable::Functions } else { SummaryTable::Libraries }
}

fn scope_of(sections: &[Section]) -> SectionScope {
    sections.first().map_or(SectionScope::Service, |section| section.scope)
}

impl EncodedLoads {
    /// Calls `found` with the index and the rows of each section. It blocks.
    pub fn decode(self, mut found: impl FnMut(usize, &[LoadRow]) -> Result<(), Fault>) -> Result<(), Fault> {
        let columns = self.columns.check()?;
        let cuts = self.minutes.as_ref().map(|minutes| minutes.cuts.clone()).unwrap_or_default();
        let before_cuts = self.minutes.map(|minutes| minutes.decode(self.sections.len())).transpose()?;
        let mut loads = Vec::new();
        for (sections, first) in self.sections.chunks(DECODED_SECTIONS).zip((0..).step_by(DECODED_SECTIONS)) {
            let rows = joined(sections.iter().map(|section| section.load.clone()));
            let from = columns.i64s("time", &rows)?;
            let nanos = columns.i64s("duration_nanos", &rows)?;
            let total = columns.i64s("total_value", &rows)?;
            let profiles = columns.i64s("profile_count", &rows)?;
            let amount = columns.f64s("amount", &rows)?;
            let alive = columns.f64s("instance_seconds", &rows)?;
            let profiled = columns.f64s("profiled_seconds", &rows)?;
            let estimated =
                if self.is_version1 { vec![0.0; from.len()] } else { columns.f64s("estimated_amount", &rows)? };
            let mut decoded = (0..from.len()).map(|row| LoadRow {
                from_nanos: from[row],
                until_nanos: from[row].saturating_add(nanos[row]),
                amount: amount[row],
                measured_amount: amount[row] - estimated[row],
                instance_seconds: alive[row],
                profiled_seconds: profiled[row],
                total: total[row],
                profiles: profiles[row] as u64,
            });
            for (section, at) in sections.iter().zip(first..) {
                loads.clear();
                loads.extend(decoded.by_ref().take((section.load.end - section.load.start) as usize));
                if self.is_version1 {
                    version1::correct_loads(section, &mut loads);
                }
                if let Some(before_cuts) = &before_cuts {
                    loads = cut_loads(&loads, &cuts, &before_cuts[at]);
                }
                found(at, &loads)?;
            }
        }
        Ok(())
    }
}
