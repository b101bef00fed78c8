//! Fetches rows from several blocks concurrently, and decodes them in order.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::read::{FetchedRows, MAX_FETCHED_ROWS, RunStart, SeriesRun};
use flamestore_flamegraph::quantity::ProfileRows;
use flamestore_model::{Fault, TimeRange};
use flamestore_tasks::try_blocking;
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};

use super::RowScan;
use crate::block_reads::{BlockReads, spawned};
use crate::naming::BlockNaming;
use crate::select::memory::Costs;

/// The pages of a row take up to this much, and a row whose samples are summed this much.
const ENCODED_ROW_BYTES: usize = 8;
const SUMMED_ROW_BYTES: usize = 64;
/// With little memory, only this many fetches run at a time. More and smaller ones would decode many pages twice.
const MIN_PARALLEL: u64 = 8;
/// A read of fewer rows of a run saves no memory that matters.
const MIN_ROWS: u64 = 64;

/// Unread rows of one series in one block.
pub(crate) struct Unread<T> {
    /// The index in the list of blocks.
    pub(crate) block: u32,
    pub(crate) run: SeriesRun,
    /// Tells the sink where the rows belong.
    pub(crate) target: T,
}

pub(crate) trait RowSink: Send + 'static {
    type Target: Send + 'static;

    fn add(&mut self, source: &Unread<Self::Target>, rows: &ProfileRows);

    /// This read has no further rows of `source`. A later one can take `rest`.
    fn end(&mut self, source: &Unread<Self::Target>, rest: Option<&SeriesRun>) -> Result<(), Fault>;
}

/// Runs of one block, each with the number of its rows that are read.
struct Fetch<T> {
    block: u32,
    runs: Vec<(Unread<T>, u64)>,
    rows: u64,
}

impl RowScan<'_> {
    /// Returns the number of blocks or fetches that are read at a time. Without samples they are small, and mostly wait for the bucket.
    pub(super) fn max_parallel(&self) -> usize {
        self.context.max_parallel_blocks * if self.query.reads_samples() { 1 } else { 4 }
    }

    /// Passes the rows of each run up to about `until_nanos` to the sink, or as many as one fetch takes. Returns the rest.
    /// The runs must be sorted by block and row.
    pub(crate) async fn read<S: RowSink>(
        &self,
        blocks: &[Arc<Block>],
        runs: Vec<Unread<S::Target>>,
        until_nanos: i64,
        mut sink: S,
    ) -> Result<(S, Vec<Unread<S::Target>>), Fault> {
        let row_bytes = if self.query.reads_samples() { SUMMED_ROW_BYTES } else { ENCODED_ROW_BYTES };
        let rows_in_memory = (self.context.bounds.max_bytes / row_bytes) as u64;
        let max_rows = (rows_in_memory / MIN_PARALLEL).clamp(MAX_FETCHED_ROWS / 16, MAX_FETCHED_ROWS);
        let fetches = divide(runs, until_nanos, max_rows);
        let largest_fetch = fetches.iter().map(|fetch| fetch.rows).max().unwrap_or(0).max(1);
        let fitting = (rows_in_memory / largest_fetch).max(MIN_PARALLEL) as usize;
        let parallel = self.max_parallel().clamp(1, fitting);
        let _memory = self
            .context
            .bounds
            .memory
            .count(fetches.iter().take(parallel).map(|it| it.rows as usize * row_bytes).sum());
        let tasks = fetches.into_iter().map(|fetch| self.fetch(&blocks[fetch.block as usize], fetch));
        let mut fetched = futures::stream::iter(tasks).buffered(parallel).boxed();
        let mut rest = Vec::new();
        while let Some(fetched) = fetched.try_next().await? {
            let reads = self.reads.clone();
            (sink, rest) =
                try_blocking(move || fetched.decode(&reads, &mut sink, &mut rest).map(|()| (sink, rest))).await?;
        }
        Ok((sink, rest))
    }

    fn fetch<T: Send + 'static>(
        &self,
        block: &Block,
        fetch: Fetch<T>,
    ) -> BoxFuture<'static, Result<Fetched<T>, Fault>> {
        let starts = Vec::from_iter(fetch.runs.iter().map(|(it, rows)| RunStart { run: it.run.clone(), rows: *rows }));
        let reads = self.reads.clone();
        let query = self.query.clone();
        let ids = self.ids;
        let memory = self.memory.clone();
        let block = block.clone();
        spawned(async move {
            // Sums of samples wait for each other, like other reads of samples.
            let bytes = if query.reads_samples() { fetch.rows as usize * SUMMED_ROW_BYTES } else { 0 };
            let (_turn, reservation) = memory.reserve(bytes).await?;
            let naming = BlockNaming::new(reads.tables.clone(), Costs::NONE, reservation);
            let starts = &starts;
            let query = &query;
            let read = |block: Block| async move { block.fetch_rows(starts.clone(), query, ids).await };
            let rows = reads.read(&block.clone().named_by(naming.clone()), read).await?;
            reads.note_tables(&naming.used_tables());
            Ok(Fetched { block, fetch, rows })
        })
    }
}

fn divide<T>(runs: Vec<Unread<T>>, until_nanos: i64, max_rows: u64) -> Vec<Fetch<T>> {
    let mut fetches = Vec::<Fetch<T>>::new();
    for unread in runs {
        let wanted = unread.run.rows_within(TimeRange { to_nanos: until_nanos, ..unread.run.range });
        let rows = wanted.clamp(MIN_ROWS, max_rows).min(unread.run.rows());
        match fetches.last_mut() {
            Some(fetch) if fetch.block == unread.block && fetch.rows + rows <= max_rows => {
                fetch.runs.push((unread, rows));
                fetch.rows += rows;
            }
            _ => fetches.push(Fetch { block: unread.block, runs: vec![(unread, rows)], rows }),
        }
    }
    fetches
}

struct Fetched<T> {
    block: Block,
    fetch: Fetch<T>,
    /// `None` if they cannot be read.
    rows: Option<FetchedRows>,
}

impl<T> Fetched<T> {
    fn decode(
        mut self,
        reads: &BlockReads,
        sink: &mut impl RowSink<Target = T>,
        unread: &mut Vec<Unread<T>>,
    ) -> Result<(), Fault> {
        for (source, _) in self.fetch.runs {
            let mut rest = None;
            if let Some(rows) = &mut self.rows {
                match reads.unless_damaged(&self.block, rows.next_run(&mut |rows| sink.add(&source, rows)))? {
                    Some(run) => rest = run,
                    None => self.rows = None,
                }
            }
            sink.end(&source, rest.as_ref())?;
            unread.extend(rest.map(|run| Unread { run, ..source }));
        }
        Ok(())
    }
}
