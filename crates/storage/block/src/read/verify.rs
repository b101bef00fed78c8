//! Verifies a whole block and reports all damage.

mod rows;
mod sums;

use std::error::Error;
use std::ops::Range;

use flamestore_model::Fault;
use flamestore_tasks::try_blocking;
use futures::{StreamExt, TryStreamExt};

use crate::layout::{SPAN_FILTER_SAMPLES, Table};
use crate::meta::{FileMeta, META_FILE};
use crate::read::Block;
use crate::read::columns::Checked;
use crate::refusal::corrupt;
use rows::{Checker, PROFILE_PATHS, SAMPLE_PATHS};

/// Number of bytes that are fetched at once, rounded up to whole pieces.
pub const CHUNK_BYTES: u64 = 4 << 20;
/// Number of chunks that are fetched concurrently.
pub const MAX_PARALLEL_CHUNKS: usize = 4;
/// Number of profiles that are compared with their samples at once.
const PROFILE_ROWS: u64 = 64 << 10;
/// Number of samples that are decoded at once.
const SAMPLE_ROWS: u64 = 512 << 10;

/// A damaged part of a block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlockDamage {
    /// Key of the object, or of the block's folder if files contradict each other.
    pub object: String,
    /// The damaged bytes, if known.
    pub bytes: Option<Range<u64>>,
    pub what: String,
}

impl Block {
    /// Verifies every checksum, then the footers. If all bytes are correct, it also checks that the tables are
    /// consistent with each other and with the meta. Damage is added to `damages`. `read` is called with the number of
    /// verified bytes, for progress.
    ///
    /// Fails only if the bucket fails. `damages` then has the damage found so far.
    pub async fn verify(&self, damages: &mut Vec<BlockDamage>, read: &(dyn Fn(u64) + Sync)) -> Result<(), Fault> {
        let known = damages.len();
        for file in &self.meta.files {
            Box::pin(self.verify_bytes(file, damages, read)).await?;
        }
        let whole = damages.len() == known;
        for table in Table::known() {
            if !Table::ALL.contains(&table) && self.meta.file(table).is_err() {
                continue;
            }
            let key = self.meta.key(table.file());
            let found = Box::pin(self.verify_footer(table)).await;
            // If its bytes are damaged, that has already been reported.
            note(damages, key, found, |_| whole)?;
        }
        if damages.len() > known {
            return Ok(());
        }
        let folder = self.meta.key("");
        note(damages, self.meta.key(META_FILE), self.verify_stats(), |_| true)?;
        for dataset in 0..self.meta.datasets.len() {
            note(damages, folder.clone(), Box::pin(self.verify_rows(dataset)).await, |_| true)?;
        }
        Ok(())
    }

    pub(crate) async fn verify_bytes(
        &self,
        file: &FileMeta,
        damages: &mut Vec<BlockDamage>,
        read: &(dyn Fn(u64) + Sync),
    ) -> Result<(), Fault> {
        let key = self.key(&file.path);
        let mut damage = |bytes: Option<Range<u64>>, what: String| {
            damages.push(BlockDamage { object: key.clone(), bytes, what });
        };
        match self.bucket.head(&key).await? {
            None => {
                damage(None, "it is missing".into());
                read(file.size);
                return Ok(());
            }
            Some(object) if object.bytes != file.size => {
                damage(None, format!("it has {} bytes, but {} were written", object.bytes, file.size));
                read(file.size);
                return Ok(());
            }
            Some(_) => {}
        }
        let mut whole = 0u32;
        let mut wrong = Vec::<Range<u64>>::new();
        self.pieces(file, |piece, bytes, right| {
            if !right {
                match wrong.last_mut() {
                    Some(last) if last.end == piece.start => last.end = piece.end,
                    _ => wrong.push(piece),
                }
            }
            whole = crc32c::crc32c_append(whole, bytes);
            read(bytes.len() as u64);
            Ok(())
        })
        .await?;
        if wrong.is_empty() && whole != file.crc32c {
            damage(None, "the checksum of all of it is wrong, although those of its pieces are correct".into());
        }
        wrong.into_iter().for_each(|range| damage(Some(range), "the checksum is wrong".into()));
        Ok(())
    }

    /// Reads a whole file. Calls `each` for every piece with its range, its bytes and whether the checksum is correct.
    /// An error of `each` stops it.
    pub async fn pieces(
        &self,
        file: &FileMeta,
        mut each: impl FnMut(Range<u64>, &[u8], bool) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let key = self.key(&file.path);
        let piece = file.piece_bytes.max(1);
        let step = CHUNK_BYTES.div_ceil(piece).saturating_mul(piece);
        let starts = (0..file.size.div_ceil(step)).map(|i| i.saturating_mul(step));
        let bucket = &self.bucket;
        let name = key.as_str();
        let mut chunks = futures::stream::iter(starts)
            .map(|at| async move {
                let bytes = bucket.get_range(name, at..file.size.min(at.saturating_add(step))).await?;
                Ok::<_, Fault>((at, bytes))
            })
            .buffered(MAX_PARALLEL_CHUNKS);
        let mut crcs = file.piece_crc32c.iter();
        while let Some((mut at, bytes)) = chunks.try_next().await? {
            for part in bytes.chunks(usize::try_from(piece).unwrap_or(usize::MAX)) {
                let end = at + part.len() as u64;
                each(at..end, part, crcs.next() == Some(&crc32c::crc32c(part)))?;
                at = end;
            }
        }
        Ok(())
    }

    /// Checks that the footer can be read and that the rows of the datasets are contiguous and complete.
    async fn verify_footer(&self, table: Table) -> Result<(), Fault> {
        let rows = self.open_file(table).await?.footer.rows();
        let filters = self.meta.stats.samples.div_ceil(SPAN_FILTER_SAMPLES);
        let mut next = match table {
            Table::SpanFilters => filters,
            Table::RollUpSpans => rows,
            _ => 0,
        };
        for dataset in self.meta.datasets.iter() {
            let rows = dataset.rows.of(table).range();
            if rows.is_empty() {
                continue;
            }
            if rows.start != next {
                let service = &dataset.service_name;
                let what = format_args!("the rows of {service} start at {}, not at {next}", rows.start);
                return Err(corrupt(&self.meta.key(META_FILE), what));
            }
            next = rows.end;
        }
        match rows {
            // Version 0.2 drops the rows of trees when it writes a meta again.
            all if all == next || (next == 0 && table.is_tree()) => Ok(()),
            all => Err(corrupt(
                &self.meta.key(table.file()),
                format_args!("it has {all} rows, but according to meta.json there are {next}"),
            )),
        }
    }

    fn verify_stats(&self) -> Result<(), Fault> {
        let stats = &self.meta.stats;
        let sum = |table: Table| self.meta.datasets.iter().map(|d| d.rows.of(table).count).sum::<u64>();
        let bytes = self.meta.files.iter().map(|f| f.size).sum::<u64>();
        for (name, declared, counted) in [
            ("series", stats.series, sum(Table::Series)),
            ("profiles", stats.profiles, sum(Table::Profiles)),
            ("samples", stats.samples, sum(Table::Samples)),
            ("bytes", stats.bytes, bytes),
        ] {
            if declared != counted {
                let what = format_args!("its stats have {declared} {name}, but there are {counted}");
                return Err(corrupt(&self.meta.key(META_FILE), what));
            }
        }
        Ok(())
    }

    /// Checks that series, profiles, samples and roll-ups of a dataset are consistent, and that all references are
    /// valid.
    async fn verify_rows(&self, dataset: usize) -> Result<(), Fault> {
        let rows = self.dataset(dataset)?.rows;
        drop(Box::pin(self.symbols_of(&[dataset])).await?);
        let stacks = self.stack_count(dataset)?;
        let series = Box::pin(self.series_of(&[dataset])).await?.pop();
        let series = series.ok_or_else(|| Fault::internal("a dataset has no list of series"))?;
        let series_rows = rows.series.range();
        let columns =
            self.columns(Table::Series, &["series_id", "total_value"], std::slice::from_ref(&series_rows)).await?;
        let totals = try_blocking(move || series_totals(&columns.check()?, &series_rows)).await?;
        let tallies = Box::pin(self.tallies(dataset)).await?;
        let mut checker = Checker::new(&series, totals, rows, stacks, tallies);
        for batch in batches(rows.profiles.range(), PROFILE_ROWS) {
            let columns = self.columns(Table::Profiles, &PROFILE_PATHS, std::slice::from_ref(&batch)).await?;
            checker = try_blocking(move || checker.profiles(&columns.check()?, &batch)).await?;
            for batch in batches(checker.open_samples(), SAMPLE_ROWS) {
                let columns = self.columns(Table::Samples, &SAMPLE_PATHS, std::slice::from_ref(&batch)).await?;
                checker = try_blocking(move || checker.samples(&columns.check()?, &batch)).await?;
            }
        }
        checker.finish(&self.meta.key(Table::Series.file()))
    }
}

/// Records an error of the block as damage. Returns errors of the bucket.
fn note<T>(
    damages: &mut Vec<BlockDamage>,
    object: String,
    found: Result<T, Fault>,
    wanted: impl FnOnce(&Fault) -> bool,
) -> Result<(), Fault> {
    match found {
        Ok(_) => Ok(()),
        Err(fault) if fault.is_data_loss() => {
            if wanted(&fault) {
                damages.push(BlockDamage { object, bytes: None, what: describe(&fault) });
            }
            Ok(())
        }
        Err(fault) => Err(fault),
    }
}

/// Formats a fault with all its causes.
fn describe(fault: &Fault) -> String {
    let mut text = fault.to_string();
    let mut cause = fault.source();
    while let Some(next) = cause {
        text = format!("{text}: {next}");
        cause = next.source();
    }
    text
}

fn batches(rows: Range<u64>, most: u64) -> impl Iterator<Item = Range<u64>> {
    let end = rows.end;
    (0..(end.saturating_sub(rows.start)).div_ceil(most)).map(move |i| {
        let start = rows.start + i * most;
        start..end.min(start + most)
    })
}

fn series_totals(columns: &Checked, rows: &Range<u64>) -> Result<Vec<i64>, Fault> {
    for (id, row) in columns.u32s("series_id", std::slice::from_ref(rows))?.into_iter().zip(rows.clone()) {
        if u64::from(id as u32) != row {
            return Err(corrupt(columns.name(), format_args!("row {row} has the wrong series_id {}", id as u32)));
        }
    }
    columns.i64s("total_value", std::slice::from_ref(rows))
}
