//! Computes a whole summary, or one part.

use std::sync::Arc;

use flamestore_block::ulid::block_id;
use flamestore_block::{Block, Meta, Shard, Ulid};
use flamestore_index::{Snapshot, hidden};
use flamestore_model::selector::visible_series;
use flamestore_model::{Fault, Hole, Kind, Selector, TimeRange};
use flamestore_summary::{Draft, Period, ServiceOutcomes, SummaryInfo, SummaryJob, WrittenSummary, ranges_overlap};
use futures::StreamExt;

use super::Run;

/// The result of a job, which is not uploaded yet.
pub(super) struct Built {
    pub(super) files: WrittenSummary,
    /// The entry that the index must have for its services.
    pub(super) entry: SummaryInfo,
    /// Those that it leaves for good.
    pub(super) holes: Vec<Hole>,
}

impl Built {
    pub(super) fn without_holes(files: WrittenSummary) -> Self {
        Built { entry: files.info().clone(), files, holes: Vec::new() }
    }
}

impl Run<'_> {
    /// `new_hours` take the place of listed ones in a day.
    pub(super) async fn build(
        &mut self,
        info: SummaryInfo,
        services: &Shard,
        new_hours: &[SummaryInfo],
    ) -> Result<Built, Fault> {
        self.jobs += 1;
        let inputs = info.inputs();
        let built = match info.period {
            Period::Hour => Box::pin(self.build_hour(info, services)).await?,
            Period::Day => Box::pin(self.build_day(info, services, new_hours)).await?,
            Period::FiveMinutes => Box::pin(self.build_recent(info, services)).await?,
        };
        self.compactor.metrics.summaries_computed_total.inc();
        // A block that was merged and then deleted during the job looks like a damaged one.
        if built.entry.period == Period::Hour && !built.entry.is_unchanged() {
            let latest = self.index.latest().await?.snapshot?;
            if blocks_in(&self.view.snapshot, inputs, services).any(|block| latest.block(block.ulid).is_none()) {
                self.compactor.metrics.summaries_discarded_total.inc();
                return Err(Fault::new(Kind::Conflict, "a service has failed while its blocks were replaced"));
            }
        }
        Ok(built)
    }

    pub(super) async fn compute(&self, job: SummaryJob) -> Result<(WrittenSummary, ServiceOutcomes), Fault> {
        Box::pin(self.compactor.parts.reads.summarise(self.index.tenant(), job)).await
    }

    /// Returns an id with the time of a draft, which no other compactor or later attempt gets.
    pub(super) fn unique_id(&self, draft: &Draft, number: usize) -> Ulid {
        let now_nanos = self.compactor.clock.now_nanos();
        let numbers = [draft.id().0, now_nanos as u128, self.view.snapshot.seq.into(), number as u128];
        let name = self.compactor.parts.name.as_bytes();
        block_id(draft.id().unix_ms(), &[name, numbers.map(u128::to_le_bytes).as_flattened()])
    }

    pub(super) fn visible_series(&self) -> Selector {
        visible_series(self.compactor.admin.parts.overrides.of(self.index.tenant()).include_stripped_profiles)
    }

    /// Returns the blocks that may have some services in a range, and false if the `meta.json` of one is damaged or missing.
    pub(super) async fn open_blocks(
        &self,
        range: TimeRange,
        services: &Shard,
    ) -> Result<(Vec<Arc<Block>>, bool), Fault> {
        let compactor = self.compactor;
        let tenant = self.index.tenant();
        let hidden = &hidden(&self.view.snapshot);
        let open = |meta: Meta| async move {
            let hidden = hidden.get(&meta.ulid).cloned().unwrap_or_default();
            let cache = compactor.parts.reads.cache.clone();
            let block = Block::open(compactor.bucket.clone(), tenant.clone(), meta.into(), cache)?;
            Ok::<_, Fault>(Arc::new(block.detailed().await?.hiding(hidden)))
        };
        let metas: Vec<Meta> = blocks_in(&self.view.snapshot, range, services).cloned().collect();
        let parallel = compactor.config.admin.max_parallel_metas.max(1);
        let mut opened = futures::stream::iter(metas).map(open).buffered(parallel);
        let mut blocks = Vec::new();
        let mut are_all_open = true;
        while let Some(block) = opened.next().await {
            match block {
                Err(fault) if fault.is_data_loss() => are_all_open = false,
                block => blocks.push(block?),
            }
        }
        Ok((blocks, are_all_open))
    }
}

fn blocks_in<'a>(snapshot: &'a Snapshot, range: TimeRange, services: &'a Shard) -> impl Iterator<Item = &'a Meta> {
    snapshot.blocks.iter().filter(move |block| block.range().overlaps(range) && ranges_overlap(&block.shard, services))
}
