//! Adds the totals of profiles up while the blocks are read, so that no list of them is kept.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::{Answer, AnswerSender, Query, QueryResult, SeriesQuery, produce};
use flamestore_flamegraph::series::SeriesSum;
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, Point, Select, TenantId, TimeRange};
use flamestore_tasks::blocking;

use crate::read_context::ReadContext;
use crate::select::Gather;
use crate::select::lists::PointTable;
use crate::select::memory::{Bounds, Costs};
use crate::select::quantities::{profiles, selected_datasets};
use crate::snapshot::ReadSnapshot;

/// A part of a sum of series is in memory up to this often while it is encoded and sent.
const SERIES_COPIES: usize = 4;

impl ReadContext {
    /// Sends all parts of the sum but the last one, which it returns.
    pub(crate) async fn series(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &SeriesQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let stored: f64 = selected_datasets(&snapshot, &query.points.select).map(|it| profiles(it, it.range())).sum();
        // A short list is cached, and then serves the other grids of a range that ends now.
        let is_short = stored <= (self.bounds.large_bytes() / size_of::<Point>()) as f64;
        if is_short || !query.is_plain_sum() {
            let points = [Query::Points(query.points.clone())];
            let points = produce(|out| async move { self.read(tenant, snapshot, &points, &out).await });
            return query.sum(points, self.bounds.large_bytes() / SERIES_COPIES, out).await;
        }
        let last = self.in_parts::<Totals>(tenant, snapshot, query, out).await?;
        Ok(last.map(|Totals(sum)| QueryResult::Series(sum.unwrap_or_else(|| query.empty_sum()))))
    }
}

/// `None` until it has profiles.
#[derive(Clone)]
struct Totals(Option<SeriesSum>);

impl Gather for Totals {
    type Query = SeriesQuery;
    type Part = Self;
    const COSTS: Costs = Costs::OF_PROFILES;

    fn select(query: &SeriesQuery) -> &Select {
        &query.points.select
    }

    fn during(query: &SeriesQuery, range: TimeRange) -> SeriesQuery {
        SeriesQuery { points: PointTable::during(&query.points, range), ..query.clone() }
    }

    fn empty() -> Self {
        Totals(None)
    }

    fn add_head(&mut self, query: &SeriesQuery, head: &DatasetHead) {
        self.0.get_or_insert_with(|| query.empty_sum()).add(&head.points(&query.points));
    }

    async fn of_block(query: &SeriesQuery, block: &Block) -> Result<Self, Fault> {
        let series = block.totals(&query.points).await?;
        let mut sum = query.empty_sum();
        blocking(move || {
            sum.add(&series);
            Totals(Some(sum))
        })
        .await
    }

    fn add(&mut self, part: Arc<Self>) {
        match (&mut self.0, Arc::unwrap_or_clone(part).0) {
            (Some(sum), Some(more)) => sum.merge(more),
            (None, more) => self.0 = more,
            (Some(_), None) => {}
        }
    }

    fn into_part(self) -> Self {
        self
    }

    fn bytes(&self) -> usize {
        self.0.as_ref().map_or(0, SeriesSum::bytes)
    }

    fn keep_within(&mut self, bounds: &Bounds) -> Result<(), Fault> {
        let full = self.0.take_if(|sum| bounds.is_large(sum.bytes() * SERIES_COPIES));
        full.map_or(Ok(()), |sum| bounds.send(QueryResult::Series(sum)))
    }
}
