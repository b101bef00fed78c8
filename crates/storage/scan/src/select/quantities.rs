//! Computes rates and levels from the rows of blocks, and from the points of heads and of other processes.

use std::sync::Arc;

use flamestore_block::read::ProfileIds;
use flamestore_contract::{Answer, InstanceShare, QuantityQuery, QueryResult, other_series, timed_points};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_model::{Fault, SeriesPoints, TenantId};
use flamestore_tasks::blocking;

use crate::fold::RowScan;
use crate::read_context::{ReadContext, SnapshotReader};
use crate::snapshot::ReadSnapshot;

impl ReadContext {
    pub(crate) async fn quantities(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &QuantityQuery,
    ) -> Result<Answer<QueryResult>, Fault> {
        let ids = if query.steps.options.exemplars { ProfileIds::All } else { ProfileIds::Ambiguous };
        let scan = RowScan::new(self, tenant, &query.points, ids);
        let sum = self.sum_quantities(&scan, snapshot, query).await;
        let mut merged = scan.reads.finish(self);
        let sum = merged.add(sum?);
        Ok(merged.map(|()| QueryResult::Quantities(Box::new(sum))))
    }

    async fn sum_quantities(
        &self,
        scan: &RowScan<'_>,
        mut snapshot: ReadSnapshot,
        query: &QuantityQuery,
    ) -> Result<Answer<QuantitySum>, Fault> {
        let tenant = &scan.reads.tenant;
        let select = &query.points.select;
        let has_all_instances = query.share == InstanceShare::ALL;
        // Sums of samples cost far more than their points, so a short list of them goes through the result cache.
        let lists_blocks = query.points.reads_samples() && has_all_instances && self.has_short_list(&snapshot, select);
        let blocks = if lists_blocks { Arc::default() } else { std::mem::take(&mut snapshot.blocks) };
        let reader = SnapshotReader(self, snapshot);
        let (mut points, merged) = timed_points(&reader, tenant, &query.points, usize::MAX).await?.split();
        // Pushes wait for the memory of flushed heads.
        drop(reader);
        points.extend_from_slice(&query.more);
        // The catalog has a copy of them.
        let _memory = self.bounds.memory.count(2 * points.iter().map(SeriesPoints::bytes).sum::<usize>());

        let mut sum = query.empty_sum(self.bounds.max_bytes);
        let others = other_series(select);
        let options = sum.fold_options(query.steps.window);
        let services: Vec<&str> = points.iter().map(|series| series.labels.service()).collect();
        for batch in &scan.service_batches(&blocks, &services) {
            let of_batch: Vec<_> = points.extract_if(.., |series| batch.has(series.labels.service())).collect();
            let mut listed = scan.list_instances(batch, &others, options).await?;
            let listed = blocking(move || {
                listed.catalog.add_points(&of_batch);
                listed
            })
            .await?;
            sum = scan.fold(batch, listed, query.share, sum).await?;
            if has_all_instances {
                sum.end_services();
            }
        }
        Ok(merged.map(|()| sum))
    }
}
