//! The store of an ingester in a cluster. Until the bucket index lists a flushed block, this store answers queries from
//! it; afterwards store-gateways do. Each query carries the number of the index snapshot that it uses, so that exactly
//! one side reads each block.

use std::collections::HashSet;
use std::sync::Arc;

use flamestore_block::{Block, Meta};
use flamestore_contract::{AnswerSender, Query, Unlisted};
use flamestore_index::{Excerpt, part_of};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_scan::{Heads, ReadSnapshot};
use flamestore_tasks::blocking;

use crate::cuts::REST;
use crate::engine::Engine;
use crate::epoch::Epoch;
use crate::store::{Store, TenantBlocks};

/// Flushed blocks of an ingester that the index should list, and the range of epochs that they complete.
#[derive(Debug)]
pub struct ToList {
    /// Blocks that this store has flushed and still reads for queries.
    pub blocks: Vec<Meta>,
    /// The first epoch that may have profiles outside of `blocks`.
    pub from_epoch: u64,
    /// The tenant has no profiles in memory.
    pub is_idle: bool,
}

impl Engine {
    /// Answers queries from the profiles that an index snapshot does not list.
    ///
    /// # Errors
    /// `IndexMoved` if blocks were handed over that the snapshot of the query does not list yet.
    pub async fn read_unlisted(
        &self,
        tenant: &TenantId,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let store = self.started()?;
        let snapshot = store.unlisted(tenant, unlisted)?;
        store.read_lacking(tenant, snapshot, &self.marks_of_duplicates(), queries, out).await
    }

    /// Removes blocks from the list that this store has not flushed itself. Must be called after [`Engine::start`] and
    /// before the first request.
    ///
    /// Returns blocks, by tenant, that the index must list before the first request. A replay of a large log has
    /// written them from parts of epochs, which queries cannot refer to.
    pub fn answer_unlisted_only(&self) -> Result<Vec<(TenantId, Vec<Meta>)>, Fault> {
        let store = self.started()?;
        let mut state = store.state.write();
        let mut parts = Vec::new();
        for (tenant, of_tenant) in &mut state.blocks {
            let is_part = |block: &&Arc<Block>| {
                let meta = block.meta();
                meta.level == 0 && part_of(&meta.origin, &store.ingester).is_some_and(|part| part != REST)
            };
            let of_parts: Vec<Meta> =
                of_tenant.blocks.iter().filter(is_part).map(|block| Meta::clone(block.meta())).collect();
            if !of_parts.is_empty() {
                parts.push((tenant.clone(), of_parts));
            }
            let own = of_tenant.blocks.iter().filter(|block| store.has_flushed(block)).cloned().collect();
            *of_tenant =
                TenantBlocks { blocks: Arc::new(own), partial: false, summaries: Arc::default(), ..of_tenant.clone() };
        }
        Ok(parts)
    }

    /// Tenants whose index listed this store as retired at its start.
    pub fn retired_in(&self) -> Vec<TenantId> {
        self.store().map(|store| store.retired_in.clone()).unwrap_or_default()
    }

    /// The time of the oldest profile of a tenant in memory.
    pub async fn oldest_in_memory(&self, tenant: &TenantId) -> Result<Option<i64>, Fault> {
        let heads = self.started()?.snapshot(tenant).heads;
        let oldest = |heads: &Arc<dyn Heads>| heads.range_since(i64::MIN).map(|range| range.from_nanos);
        blocking(move || heads.iter().filter_map(oldest).min()).await
    }

    /// Tenants with flushed blocks that the index does not list yet.
    pub fn tenants_to_list(&self) -> Vec<TenantId> {
        let Some(store) = self.store() else { return Vec::new() };
        let state = store.state.read();
        state.blocks.iter().filter(|(_, b)| !b.blocks.is_empty()).map(|(tenant, _)| tenant.clone()).collect()
    }

    /// Tenants with profiles in memory or in blocks that the index does not list yet.
    pub fn tenants_with_unlisted(&self) -> HashSet<TenantId> {
        let Some(store) = self.store() else { return HashSet::new() };
        let in_memory: Vec<Arc<Epoch>> = {
            let state = store.state.read();
            state.flushing.iter().chain([&state.current]).cloned().collect()
        };
        in_memory.iter().flat_map(|epoch| epoch.tenants()).chain(self.tenants_to_list()).collect()
    }

    /// Returns the blocks of a tenant for the index to list.
    pub fn to_list(&self, tenant: &TenantId) -> Result<ToList, Fault> {
        let store = self.started()?;
        let state = store.state.read();
        let flushed = state.blocks.get(tenant).map(|b| b.blocks.iter().map(|b| Meta::clone(b.meta())).collect());
        let in_memory = state.flushing.iter().chain([&state.current]).filter(|epoch| epoch.get(tenant).is_some());
        let oldest = in_memory.map(|epoch| epoch.number).min();
        Ok(ToList {
            blocks: flushed.unwrap_or_default(),
            from_epoch: oldest.unwrap_or(state.current.number),
            is_idle: oldest.is_none(),
        })
    }

    /// Hands over the blocks in `listed` to the store-gateways. This store no longer reads them and rejects queries
    /// that use an earlier snapshot.
    pub fn hand_over(&self, tenant: &TenantId, listed: &Excerpt) -> Result<(), Fault> {
        let store = self.started()?;
        let epochs: HashSet<u64> = listed.epochs_since(&store.ingester, 0).collect();
        let removed = {
            let mut state = store.state.write();
            let Some(of_tenant) = state.blocks.get_mut(tenant) else { return Ok(()) };
            let is_listed = |block: &Arc<Block>| epochs.contains(&block.meta().origin.epoch);
            let (gone, kept): (Vec<_>, Vec<_>) = of_tenant.blocks.iter().cloned().partition(is_listed);
            if gone.is_empty() {
                return Ok(());
            }
            of_tenant.blocks = Arc::new(kept);
            of_tenant.oldest_snapshot = of_tenant.oldest_snapshot.max(listed.root.seq());
            of_tenant.handed_over = gone.iter().map(|block| block.meta().origin.epoch).max();
            gone.iter().map(|block| block.meta().ulid).collect::<Vec<_>>()
        };
        store.recent_blocks.forget(tenant, &removed);
        Ok(())
    }
}

pub(crate) fn index_moved() -> Fault {
    Fault::of(FaultId::IndexMoved, "the index lists more blocks by now: read it again")
}

impl Store {
    fn unlisted(&self, tenant: &TenantId, unlisted: &Unlisted) -> Result<ReadSnapshot, Fault> {
        let state = self.state.read();
        let of_tenant = state.blocks.get(tenant).cloned().unwrap_or_default();
        if unlisted.snapshot < of_tenant.oldest_snapshot
            || of_tenant.handed_over.is_some_and(|epoch| unlisted.has(epoch))
        {
            return Err(index_moved());
        }
        let epochs = state.flushing.iter().chain([&state.current]).filter(|epoch| unlisted.has(epoch.number));
        let heads = epochs.filter_map(|epoch| Some(epoch.get(tenant)? as _)).collect();
        let blocks = of_tenant.blocks.iter().filter(|block| unlisted.has(block.meta().origin.epoch)).cloned();
        Ok(ReadSnapshot { heads, blocks: Arc::new(blocks.collect()), partial: of_tenant.partial })
    }

    fn has_flushed(&self, block: &Block) -> bool {
        let meta = block.meta();
        meta.level == 0 && meta.origin.ingester == self.ingester
    }
}
