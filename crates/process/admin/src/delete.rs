//! Deletion of profiles on request. Queries no longer see the profiles at once. Their bytes are deleted after the
//! blocks were rewritten and the deletion delay is over.
//!
//! A request flushes the tenant and names the blocks that may have matching profiles. Until a block is rewritten, readers
//! skip them. The index also applies the request to earlier profiles that appear later, but not to new pushes.

use std::collections::BTreeSet;

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Ulid};
use flamestore_index::{Dead, DeletedHistory, Deletion, Index, Request, Snapshot, View, hidden};
use flamestore_model::labels::names::{IDS, SERVICE_NAME, TYPE_IN_QUERY};
use flamestore_model::{Fault, FaultId, Kind, MatchOp, Matcher, QueryText, Select, Selector, TenantId, TimeRange};

use crate::admin::Admin;
use crate::receipt::{DeletionPlan, DeletionReceipt, DeletionState, blocks_to_delete};
use crate::remove;

/// Maximum number of unfinished requests per tenant. Every query has to apply them.
pub const MAX_OPEN_DELETIONS: usize = 100;
/// Time for which finished requests are listed.
const KEEP_RECEIPTS_MS: i64 = 30 * 86_400_000;
/// Maximum number of older requests that stay in the index, for disks that return late.
const MAX_OLD_REQUESTS: usize = 1000;
/// Profiles within this time of their retention may expire before their summaries are written again.
const EXPIRES_SOON_NANOS: i64 = 86_400_000_000_000;

/// Returns whether a request is listed and counts for the limit.
fn has_receipt(deletion: &Deletion, snapshot: &Snapshot, now_ms: i64) -> bool {
    deletion.asked_ms >= now_ms - KEEP_RECEIPTS_MS || DeletionState::of(deletion, snapshot) != DeletionState::Done
}

/// Fails if the tenant cannot have another request. `max_requests` is 0 if only unfinished requests are limited.
fn check_room(snapshot: &Snapshot, max_requests: u64, now_ms: i64) -> Result<(), Fault> {
    let stored: Vec<&Deletion> = snapshot.deletions.iter().filter(|d| has_receipt(d, snapshot, now_ms)).collect();
    if stored.iter().filter(|d| !d.blocks.is_empty()).count() >= MAX_OPEN_DELETIONS {
        return Err(Fault::new(
            Kind::Limited,
            format!(
                "{MAX_OPEN_DELETIONS} deletions of this tenant are under way: wait until compaction has done some, or \
                 delete with fewer requests"
            ),
        ));
    }
    if max_requests > 0 && stored.len() as u64 >= max_requests {
        let found = format_args!("there are {} requests to delete profiles", stored.len());
        return Err(Fault::over(FaultId::TooManyDeletions, found, max_requests));
    }
    Ok(())
}

/// The result of a search for the profiles of a request.
struct Matches {
    /// Without those that were deleted before. `None` if a block cannot be read.
    profiles: Option<u64>,
    summaries: Option<DeletedHistory>,
    /// The blocks that have none, and need no rewrite.
    untouched: BTreeSet<Ulid>,
}

/// A query finds profiles by these names, but a deletion would match none.
fn is_only_in_queries(name: &str) -> bool {
    IDS.contains(&name) || name == TYPE_IN_QUERY
}

fn selection(selector: &str, from_ms: i64, until_ms: i64) -> Result<(Selector, TimeRange), Fault> {
    let parsed = QueryText::selector_of(selector)?;
    if parsed.matchers.is_empty() {
        return Err(Fault::invalid("query: the selector is empty: to delete everything, use {service_name=~\".+\"}"));
    }
    if let Some(Matcher { name, .. }) =
        parsed.matchers.iter().find(|it| it.op == MatchOp::Equal && is_only_in_queries(&it.name))
    {
        return Err(Fault::invalid(format!(
            "query: a deletion takes whole series by their labels, and {name} is none: use =~ if your sender has such a label"
        )));
    }
    if from_ms > until_ms {
        return Err(Fault::of(
            FaultId::TimeRangeInvalid,
            format!("from ({from_ms}) is after until ({until_ms}): give both, in milliseconds since the epoch"),
        ));
    }
    Ok((parsed, TimeRange::from_millis(from_ms, until_ms)))
}

impl Admin {
    /// Deletes all matching profiles that were acknowledged so far. The range is in Unix milliseconds and includes both
    /// ends. After this returns, new queries no longer see the profiles.
    pub async fn delete(
        &self,
        tenant: &TenantId,
        selector: &str,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<DeletionReceipt, Fault> {
        Box::pin(self.hide(tenant, Some(selection(selector, from_ms, until_ms)?))).await
    }

    /// Returns what [`Admin::delete`] would delete now, or its error.
    pub async fn plan_deletion(
        &self,
        tenant: &TenantId,
        selector: &str,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<DeletionPlan, Fault> {
        let (selector, range) = selection(selector, from_ms, until_ms)?;
        self.parts.peers.flush(tenant).await?;
        let view = self.view(&self.index(tenant)).await?;
        let Matches { profiles, summaries, .. } = Box::pin(self.matching(tenant, &view, &selector, range)).await?;
        Ok(DeletionPlan { selector: selector.to_string(), from_ms, until_ms, profiles, summaries })
    }

    /// Flushes the tenant and adds a request to its index. Without a selection, it removes all blocks.
    pub(crate) async fn hide(
        &self,
        tenant: &TenantId,
        selection: Option<(Selector, TimeRange)>,
    ) -> Result<DeletionReceipt, Fault> {
        // The flush opens epochs that are not earlier than this.
        let asked_ms = self.parts.clock.now_millis();
        self.parts.peers.flush(tenant).await?;
        let index = self.index(tenant);
        let view = self.view(&index).await?;
        let (parsed, range) = selection.unwrap_or_else(|| (Selector::default(), remove::range(&view, asked_ms)));
        let selector = parsed.to_string();
        let Matches { profiles, summaries, untouched } = Box::pin(self.matching(tenant, &view, &parsed, range)).await?;
        let is_touched = |block: &&Meta| {
            block.range().overlaps(range) && block.shard.admits(&parsed) && !untouched.contains(&block.ulid)
        };
        let numbers =
            [range.from_nanos.to_le_bytes(), range.to_nanos.to_le_bytes(), self.parts.rng.next_u64().to_le_bytes()];
        let id_parts =
            [b"deletion".as_slice(), numbers.as_flattened(), selector.as_bytes(), &view.snapshot.seq.to_le_bytes()];
        let asked_epoch = u64::try_from(asked_ms).unwrap_or(0);
        let id = block_id(asked_epoch, &id_parts);
        let max_requests = self.parts.overrides.of(tenant).max_deletion_requests;
        let add = |snapshot: &mut Snapshot| {
            if snapshot.deletions.iter().any(|d| d.id == id) {
                return Ok(());
            }
            view.list_in(snapshot);
            let after_requests = snapshot.first_epoch_after_deletions();
            match parsed.matchers.is_empty() {
                true => remove::clear(snapshot, self.deletion_clock.now_millis()),
                false => check_room(snapshot, max_requests, asked_ms)?,
            }
            // The clock of an ingester may be ahead.
            let after_blocks = snapshot.origins().map(|origin| origin.epoch.saturating_add(1)).max().unwrap_or(0);
            let lost = snapshot.lost.iter().filter(|lost| lost.range().overlaps(range)).map(|lost| lost.ulid);
            // The request waits for the other dead blocks without naming them; see `blocks_to_delete`.
            let may_return = |dead: &Dead| dead.max_time_nanos.is_some_and(|nanos| nanos >= range.from_nanos);
            let dead = snapshot.dead.iter().filter(|dead| dead.marked_ms > asked_ms || may_return(dead));
            let mut deletion = Deletion {
                id,
                listed_in: snapshot.seq + 1,
                selector: selector.clone(),
                from_nanos: range.from_nanos,
                until_nanos: range.to_nanos,
                asked_ms,
                before_epoch: asked_epoch.max(after_blocks).max(after_requests),
                profiles,
                summaries: summaries.clone(),
                blocks: snapshot.blocks.iter().filter(is_touched).map(|b| b.ulid).collect(),
                replaced: dead.map(|dead| dead.ulid).chain(lost).collect(),
                done_ms: None,
            };
            deletion.done_ms = is_finished(&deletion, snapshot, &view).then_some(asked_ms);
            snapshot.deletions.push(deletion);
            snapshot.delete_from_holes(&parsed, range);
            Ok(())
        };
        let edited = self.edit(&index, &view, add).await?;
        let deletion = edited.deletions.iter().find(|d| d.id == id);
        let deletion =
            deletion.ok_or_else(|| Fault::internal("a deletion is missing in the snapshot that has added it"))?;
        self.keep_request(&index, deletion, &edited).await?;
        if remove::is_removal(deletion) {
            forget_before_removal(&index, &edited).await?;
        }
        self.parts.peers.refresh_queriers(tenant).await;
        tracing::info!(
            target: "compactor", %tenant, deletion = %id, selector, blocks = deletion.blocks.len(), profiles,
            "compactor: deletion on request: hidden from queries"
        );
        Ok(self.copies(&view).await.receipt(deletion, &edited))
    }

    /// Where only summaries remain, a request removes all that may match. That must not hit services by accident.
    fn check_summaries(
        &self,
        tenant: &TenantId,
        index: &Snapshot,
        selector: &Selector,
        range: TimeRange,
    ) -> Result<(), Fault> {
        let limits = self.parts.overrides.of(tenant);
        let gone_nanos =
            limits.kept_from_nanos(self.deletion_clock.now_nanos()).max(index.evicted_until_nanos.unwrap_or(0));
        let expired =
            TimeRange { to_nanos: range.to_nanos.min(gone_nanos.saturating_add(EXPIRES_SOON_NANOS)), ..range };
        let is_name = |it: &Matcher| it.name == SERVICE_NAME && matches!(it.op, MatchOp::Equal | MatchOp::Regex);
        let names_services =
            selector.matchers.iter().all(|it| it.name == SERVICE_NAME) || selector.matchers.iter().any(is_name);
        let has_summaries =
            !expired.is_empty() && index.summaries.iter().any(|it| !it.is_empty && it.window().overlaps(expired));
        if has_summaries && !names_services && limits.summary_retention_period.enabled().is_some() {
            return Err(Fault::invalid(
                "query: a part of the range has expired or will within a day, so each hour of a service that may match would be \
                 removed from the summaries: name the services with service_name= or =~, or start the range later",
            ));
        }
        Ok(())
    }

    async fn matching(
        &self,
        tenant: &TenantId,
        view: &View,
        selector: &Selector,
        range: TimeRange,
    ) -> Result<Matches, Fault> {
        self.check_summaries(tenant, &view.snapshot, selector, range)?;
        let summaries = self.deleted_history(tenant, &view.snapshot, selector, range).await?;
        let hidden = hidden(&view.snapshot);
        let select = Select { selector: selector.clone(), ..Select::everything(range) };
        let mut found = Matches { profiles: Some(0), summaries, untouched: BTreeSet::new() };
        for meta in view.listed().filter(|meta| meta.range().overlaps(range) && meta.shard.admits(selector)) {
            let hidden = hidden.get(&meta.ulid).cloned();
            let count = async {
                if selector.matchers.is_empty() && hidden.is_none() {
                    return Ok(meta.stats.profiles);
                }
                let block = self.open(tenant, meta).await?.hiding(hidden.clone().unwrap_or_default());
                Ok::<_, Fault>(block.cost(&select, true).await?.profiles)
            };
            match count.await {
                Ok(0) if hidden.is_none() => drop(found.untouched.insert(meta.ulid)),
                Ok(more) => found.profiles = found.profiles.map(|sum| sum + more),
                Err(fault) if fault.is_data_loss() => found.profiles = None,
                Err(fault) => return Err(fault),
            }
        }
        Ok(found)
    }

    async fn keep_request(&self, index: &Index, deletion: &Deletion, listed: &Snapshot) -> Result<(), Fault> {
        let blocks: Vec<Meta> = deletion.blocks.iter().filter_map(|block| listed.block(*block)).cloned().collect();
        index.keep(&Request::of(deletion, &self.detailed(index, listed, &blocks).await?)).await
    }

    /// Returns a copy of a snapshot in which some blocks are not brief.
    async fn detailed(&self, index: &Index, snapshot: &Snapshot, blocks: &[Meta]) -> Result<Snapshot, Fault> {
        let mut copy = snapshot.clone();
        self.with_details(index.tenant(), blocks).await?.into_iter().for_each(|meta| copy.add_details(meta));
        Ok(copy)
    }

    /// Each request is stored in the index and as a separate object. This restores a request that is missing in one of
    /// them from the other.
    pub async fn keep_requests(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let listed = &view.snapshot;
        let kept = forget_before_removal(index, listed).await?;
        for deletion in listed.deletions.iter().filter(|d| d.listed_in > 0 && !kept.contains(&d.listed_in)) {
            self.keep_request(index, deletion, listed).await?;
        }
        let mut lost = Vec::new();
        for number in kept.into_iter().filter(|number| listed.deletions.iter().all(|d| d.listed_in != *number)) {
            lost.extend(index.request(number).await?);
        }
        if lost.is_empty() {
            return Ok(());
        }
        let detailed = self.with_details(index.tenant(), &listed.blocks).await?;
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            detailed.iter().for_each(|meta| snapshot.add_details(meta.clone()));
            if snapshot.blocks.iter().any(|meta| meta.is_brief() && listed.block(meta.ulid).is_none()) {
                return Err(Fault::new(Kind::Conflict, "blocks were added in the meantime"));
            }
            for request in &lost {
                if snapshot.deletions.iter().all(|d| d.id != request.id) {
                    snapshot.deletions.push(request.clone().over(&snapshot.blocks));
                }
            }
            snapshot.deletions.sort_by_key(|d| (d.asked_ms, d.id));
            Ok(())
        };
        self.edit(index, view, edit).await.map(drop)
    }

    /// Marks the requests as done whose objects are all deleted.
    pub async fn finish_requests(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let now_ms = self.parts.clock.now_millis();
        let finish = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            let mut deletions = std::mem::take(&mut snapshot.deletions);
            for deletion in deletions.iter_mut().filter(|d| d.awaits_cleanup() && is_finished(d, snapshot, view)) {
                deletion.done_ms = Some(now_ms);
                deletion.replaced.retain(|block| snapshot.is_lost(*block));
            }
            snapshot.deletions = deletions;
            Ok(())
        };
        self.edit(index, view, finish).await.map(drop)
    }

    /// The deletion requests of a tenant, newest first.
    pub async fn deletions(&self, tenant: &TenantId) -> Result<Vec<DeletionReceipt>, Fault> {
        let view = self.view(&self.index(tenant)).await?;
        let now_ms = self.parts.clock.now_millis();
        let snapshot = &view.snapshot;
        if snapshot.deletions.is_empty() {
            return Ok(Vec::new());
        }
        let copies = self.copies(&view).await;
        let listed = snapshot.deletions.iter().rev().filter(|d| has_receipt(d, snapshot, now_ms));
        Ok(listed.map(|d| copies.receipt(d, snapshot)).collect())
    }

    pub fn has_unfinished_request(snapshot: &Snapshot) -> bool {
        snapshot.deletions.iter().any(|d| DeletionState::of(d, snapshot) != DeletionState::Done)
    }

    /// Returns the time at which the next request can be removed, once it is finished.
    pub fn next_expiry(&self, tenant: &TenantId, snapshot: &Snapshot) -> Option<i64> {
        snapshot.deletions.iter().map(|d| self.expires_ms(tenant, d)).min()
    }

    /// Returns the finished requests that can be removed from the index.
    pub fn expired_requests(&self, tenant: &TenantId, snapshot: &Snapshot) -> Vec<(Ulid, u64)> {
        let now_ms = self.deletion_clock.now_millis();
        // A request that applies to a lost block is kept, because the block may be restored.
        let is_old =
            |d: &&Deletion| !has_receipt(d, snapshot, now_ms) && !d.replaced.iter().any(|b| snapshot.is_lost(*b));
        let old = snapshot.deletions.iter().rev().filter(is_old).enumerate();
        let expired = old.filter(|(newer, d)| *newer >= MAX_OLD_REQUESTS || self.expires_ms(tenant, d) <= now_ms);
        expired.map(|(_, d)| (d.id, d.listed_in)).collect()
    }

    /// A request outlasts its receipt until retention hides its profiles too.
    fn expires_ms(&self, tenant: &TenantId, deletion: &Deletion) -> i64 {
        let limits = self.parts.overrides.of(tenant);
        let retention =
            limits.retention().map(|period| period.max(limits.summary_retention_period.enabled().unwrap_or_default()));
        let retention_ms = retention.and_then(|period| i64::try_from(period.as_millis()).ok()).unwrap_or(i64::MAX);
        let newest_ms = deletion.asked_ms.min(deletion.until_nanos / 1_000_000).max(0);
        newest_ms.saturating_add(retention_ms).max(deletion.asked_ms.saturating_add(KEEP_RECEIPTS_MS + 1))
    }
}

/// Deletes the objects of the requests that the removal of the tenant has dropped. Returns the numbers of the others.
async fn forget_before_removal(index: &Index, snapshot: &Snapshot) -> Result<BTreeSet<u64>, Fault> {
    let removed_in = snapshot.deletions.iter().filter(|d| remove::is_removal(d)).map(|d| d.listed_in).max();
    let is_dropped =
        |number: &u64| Some(*number) < removed_in && snapshot.deletions.iter().all(|d| d.listed_in != *number);
    let (dropped, kept): (BTreeSet<u64>, _) = index.kept().await?.into_iter().partition(is_dropped);
    for number in dropped {
        index.forget(number).await?;
    }
    Ok(kept)
}

/// Returns whether no live block, dead block, leftover or summary may have the profiles of a request.
fn is_finished(deletion: &Deletion, snapshot: &Snapshot, view: &View) -> bool {
    let has_profiles = |meta: &&Meta| meta.range().overlaps(deletion.range()) && !meta.deletions.contains(&deletion.id);
    let mut leftovers =
        view.orphans.iter().filter(has_profiles).map(|meta| meta.ulid).chain(view.partial.iter().copied());
    deletion.blocks.is_empty()
        && !snapshot.all_summaries().any(|summary| deletion.awaits(summary))
        && blocks_to_delete(deletion, snapshot) == 0
        && !leftovers.any(|block| deletion.may_concern(block))
}
