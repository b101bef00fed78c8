//! Writes the summary of one hour from its blocks and its earlier summary, and finds what it lacks.

use std::sync::Arc;

use flamestore_block::meta::META_FILE;
use flamestore_block::{Block, Meta};
use flamestore_index::{Snapshot, hidden};
use flamestore_model::{Fault, Hole, HoleCause, TenantId, TimeRange};
use flamestore_summary::{Failure, ListedSummary, Period, ServiceOutcomes, SummaryInfo, SummaryJob, summary_folder};
use futures::StreamExt;

use super::{Ages, new_info};
use crate::run::Compactor;

impl Compactor {
    /// Returns the new entry, and the holes that it leaves for good. Fails only for reasons that can pass.
    pub(super) async fn summarise_hour(
        &self,
        tenant: &TenantId,
        base: &Snapshot,
        from_nanos: i64,
        earlier: Option<ListedSummary>,
        ages: Ages,
    ) -> Result<(SummaryInfo, Vec<Hole>), Fault> {
        let mut info = new_info(base, Period::Hour, from_nanos, self.clock.now_nanos());
        let window = info.window();
        if let Some(earlier) = earlier.as_ref().map(|earlier| &earlier.info) {
            let next = earlier.generation.unwrap_or(0).saturating_add(1);
            info.generation = if earlier.is_unchanged() { earlier.generation } else { Some(next) };
        }
        let is_evicted = earlier.as_ref().is_some_and(ListedSummary::is_evicted);
        if let Some(earlier) = earlier.as_ref().filter(|_| is_evicted) {
            // The bucket may have its successor.
            let key = format!("{}/{META_FILE}", summary_folder(tenant, Period::Hour, earlier.info.ulid));
            if self.bucket.head(&key).await?.is_none() {
                return Err(Fault::unavailable(format!(
                    "{key} is missing, and the next cleanup will repair the index"
                )));
            }
            info.backfilled.clone_from(&earlier.info.backfilled);
        }
        let (blocks, are_all_open) = Box::pin(self.open_blocks(tenant, base, info.inputs())).await?;
        // The earlier summary may be the only copy of a lost block.
        let is_lost = ages.keeps_history() && base.lost.iter().any(|lost| lost.range().overlaps(window));
        let lacks_block = is_lost || !are_all_open;
        info.backfilled.retain(|_| !lacks_block);
        let mut job = SummaryJob {
            info,
            earlier: Vec::from_iter(earlier.clone()),
            blocks,
            blocks_of_day: Vec::new(),
            has_all_blocks: !is_evicted && !lacks_block,
            salvages: is_evicted,
            visible: self.visible_series(tenant),
        };
        let mut holes = Vec::new();
        let all_holes = |more: &[Hole], outcomes: &ServiceOutcomes| {
            let known = base.holes.iter().filter(|hole| hole.range == window).chain(more).cloned();
            known.chain(holes_of(window, outcomes, lacks_block)).collect()
        };
        let (mut info, outcomes) = match self.write_summary(tenant, job.clone(), |it| all_holes(&[], it)).await {
            Err(fault) if fault.is_data_loss() && earlier.is_some() => {
                holes.extend(is_evicted.then(|| Hole::of_any_service(window, HoleCause::Lost)));
                job.earlier.clear();
                self.write_summary(tenant, job.clone(), |it| all_holes(&holes, it)).await?
            }
            written => written?,
        };
        holes.extend(holes_of(window, &outcomes, lacks_block));
        if lacks_block {
            let earlier = job.earlier.first().map(|summary| &summary.info);
            info.is_outdated |= earlier.is_none_or(|earlier| !earlier.is_valid());
            earlier.iter().flat_map(|earlier| &earlier.changed).for_each(|service| info.mark_changed(service));
        }
        info.is_evicted = Some(is_evicted);
        if is_evicted && !lacks_block {
            let room = SummaryInfo::MAX_BACKFILLED.saturating_sub(info.backfilled.len());
            info.backfilled.extend(outcomes.new.into_iter().take(room));
        }
        if !info.is_unchanged() {
            let now_ms = self.clock.now_millis();
            let since_ms = earlier.and_then(|earlier| earlier.info.failure).map_or(now_ms, |failure| failure.since_ms);
            info.failure = Some(Failure { since_ms, tried_ms: Some(now_ms) });
        }
        Ok((info, holes))
    }

    /// Returns the blocks of a range, and false if the `meta.json` of one is damaged or missing.
    pub(super) async fn open_blocks(
        &self,
        tenant: &TenantId,
        base: &Snapshot,
        range: TimeRange,
    ) -> Result<(Vec<Arc<Block>>, bool), Fault> {
        let hidden = &hidden(base);
        let open = |meta: Meta| async move {
            let hidden = hidden.get(&meta.ulid).cloned().unwrap_or_default();
            let block = Block::open(self.bucket.clone(), tenant.clone(), meta.into(), self.parts.reads.cache.clone())?;
            Ok::<_, Fault>(Arc::new(block.detailed().await?.hiding(hidden)))
        };
        let metas: Vec<Meta> = base.blocks.iter().filter(|block| block.range().overlaps(range)).cloned().collect();
        let mut opened = futures::stream::iter(metas).map(open).buffered(self.config.admin.max_parallel_metas.max(1));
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

/// While a block is missing, its services stay changed and are tried again, so late profiles leave no hole yet.
fn holes_of(window: TimeRange, outcomes: &ServiceOutcomes, lacks_block: bool) -> impl Iterator<Item = Hole> {
    let ServiceOutcomes { damaged, late, deleted, .. } = outcomes;
    let late = (!lacks_block).then_some((HoleCause::Late, late));
    let causes = late.into_iter().chain([(HoleCause::Deletion, deleted), (HoleCause::Lost, damaged)]);
    causes
        .filter(|(_, services)| !services.is_empty())
        .map(move |(cause, services)| Hole::new(window, cause, services.clone()))
}
