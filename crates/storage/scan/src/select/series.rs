//! Adds up the totals of profiles for `SelectSeries`.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::read::{ProfileIds, SeriesRun};
use flamestore_contract::{Answer, AnswerPart, AnswerSender, Query, QueryResult, SeriesQuery, produce};
use flamestore_flamegraph::budget::{self, MIN_SERIES_BYTES};
use flamestore_flamegraph::quantity::{FoldOptions, Instance, InstanceSum, ProfileRows, QuantityKind};
use flamestore_flamegraph::series::SeriesSum;
use flamestore_memory::Reservation;
use flamestore_model::{Fault, Labels, TenantId, TreeQuery};
use futures::TryStreamExt;

use crate::fold::RowScan;
use crate::fold::read::{RowSink, Unread};
use crate::read_context::ReadContext;
use crate::snapshot::ReadSnapshot;

/// A part of a sum of series is in memory up to this often while it is encoded and sent.
const SERIES_COPIES: usize = 4;
/// Rows are read as soon as this many runs are listed.
const MAX_LISTED_RUNS: usize = 32 << 10;

impl ReadContext {
    /// Sends all parts of the sum but the last one, which it returns.
    pub(crate) async fn series(
        &self,
        tenant: &TenantId,
        mut snapshot: ReadSnapshot,
        query: &SeriesQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        // A short list is cached, and then serves the other grids of a range that ends now.
        let lists_blocks = self.has_short_list(&snapshot, &query.points.select);
        let blocks = if lists_blocks { Arc::default() } else { std::mem::take(&mut snapshot.blocks) };
        let part_bytes = self.bounds.large_bytes() / SERIES_COPIES;
        let points = [Query::Points(query.points.clone())];
        let points = produce(|out| async move { self.read(tenant, snapshot, &points, &out).await });
        let (of_points, mut merged) = query.sum(points, part_bytes, out).await?.split();
        if !blocks.is_empty() {
            let mut of_rows = merged.add(self.sum_rows(tenant, &blocks, query).await?);
            while !of_rows.sum.is_empty() {
                out.send(AnswerPart::more(QueryResult::Series(of_rows.sum.take_groups(part_bytes)))).await;
            }
        }
        Ok(merged.map(|()| of_points))
    }

    async fn sum_rows(
        &self,
        tenant: &TenantId,
        blocks: &[Arc<Block>],
        query: &SeriesQuery,
    ) -> Result<Answer<BoundedSum>, Fault> {
        let max_bytes = self.bounds.max_bytes.max(MIN_SERIES_BYTES);
        let sum = BoundedSum { sum: query.empty_sum(), memory: self.bounds.memory.empty(), max_bytes };
        let (scan, sum) = if query.options.needs_whole_profiles() {
            let ids = if query.options.exemplars { ProfileIds::All } else { ProfileIds::Ambiguous };
            let scan = RowScan::new(self, tenant, &TreeQuery { group_by: None, ..query.points.clone() }, ids);
            let range = query.points.select.range;
            let options = FoldOptions { kind: QuantityKind::Rate, range, window: range, ends_now: false };
            let sum = scan.fold_blocks(blocks, options, sum).await;
            (scan, sum)
        } else {
            let scan = RowScan::new(self, tenant, &query.points, ProfileIds::None);
            let sum = add_rows(&scan, blocks, sum).await;
            (scan, sum)
        };
        let answer = scan.reads.finish(self);
        sum.map(|sum| answer.map(|()| sum))
    }
}

/// A plain sum needs no instances, so no row waits.
async fn add_rows(scan: &RowScan<'_>, blocks: &[Arc<Block>], mut sum: BoundedSum) -> Result<BoundedSum, Fault> {
    for batch in scan.service_batches(blocks, &[]) {
        let mut lists = scan.list(&batch, &[]);
        let mut runs = Vec::new();
        for block in 0..batch.blocks.len() as u32 {
            let listed = lists.try_next().await?.unwrap_or_default();
            runs.extend(listed.into_iter().map(|(labels, run)| Unread { block, run, target: labels }));
            if runs.len() >= MAX_LISTED_RUNS {
                (sum, runs) = scan.read(&batch.blocks, runs, i64::MAX, sum).await?;
            }
        }
        while !runs.is_empty() {
            (sum, runs) = scan.read(&batch.blocks, runs, i64::MAX, sum).await?;
        }
    }
    Ok(sum)
}

struct BoundedSum {
    sum: SeriesSum,
    memory: Reservation,
    max_bytes: usize,
}

impl RowSink for BoundedSum {
    type Target = Labels;

    fn add(&mut self, source: &Unread<Labels>, rows: &ProfileRows) {
        self.memory.set(self.memory.bytes() + self.sum.add_rows(&source.target, rows));
    }

    fn end(&mut self, _: &Unread<Labels>, _: Option<&SeriesRun>) -> Result<(), Fault> {
        budget::within(self.memory.bytes(), self.max_bytes)
    }
}

impl InstanceSum for BoundedSum {
    fn add_instance(&mut self, instance: &Instance<'_>) -> Result<(), Fault> {
        self.memory.set(self.memory.bytes() + self.sum.add_instance(instance));
        budget::within(self.memory.bytes(), self.max_bytes)
    }
}
