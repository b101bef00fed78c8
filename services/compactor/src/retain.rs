//! Marks expired blocks for deletion.

use std::slice;

use flamestore_admin::deletion_clock::MAX_STEP;
use flamestore_compaction::{ExpiredBlock, RetentionRules, expired};
use flamestore_index::{Dead, Index, Snapshot, View, Why};
use flamestore_model::{Fault, Hole, TenantId};

use crate::run::Compactor;

impl Compactor {
    /// Marks the blocks of a tenant that exceed its limits on age or size. Queries skip them at once, and they are
    /// deleted after the delay. Returns whether there were any.
    pub(crate) async fn retain(&self, index: &Index, view: &View) -> Result<bool, Fault> {
        let rules = self.admin.rules(&self.admin.parts.overrides.of(index.tenant()));
        let mut expired = expired(&view.snapshot.blocks, &rules);
        let waiting = self.spare_awaited(index.tenant(), &view.snapshot, &mut expired);
        if waiting > 0 {
            tracing::info!(
                target: "compactor", tenant = %index.tenant(), blocks = waiting,
                "compactor: retention: expired blocks wait for their summaries"
            );
        }
        if !expired.is_empty() {
            self.mark(index, view, &expired).await?;
        }
        Ok(!expired.is_empty())
    }

    /// Removes the blocks that are only too old from `expired` as long as summaries need them. Returns their number.
    fn spare_awaited(&self, tenant: &TenantId, snapshot: &Snapshot, expired: &mut Vec<ExpiredBlock>) -> usize {
        if expired.is_empty() {
            return 0;
        }
        let from_nanos = self.awaited_from_nanos(tenant, snapshot);
        let is_awaited = |block: &mut ExpiredBlock| {
            block.why == Why::Retention && snapshot.block(block.ulid).is_some_and(|it| it.max_time_nanos >= from_nanos)
        };
        expired.extract_if(.., is_awaited).count()
    }

    /// Corrects marks with a time in the future, which a process with a wrong clock has made. Blocks that are not expired
    /// count again, and the deletion delay of the others starts now. Returns whether there were any.
    pub(crate) async fn correct_marks(&self, index: &Index, view: &View) -> Result<bool, Fault> {
        let now_ms = self.admin.deletion_clock.now_millis();
        let is_wrong = |dead: &Dead| dead.marked_ms > now_ms.saturating_add(MAX_STEP.as_millis() as i64);
        let wrong: Vec<&Dead> = view.snapshot.dead.iter().filter(|dead| is_wrong(dead)).collect();
        if wrong.is_empty() {
            return Ok(false);
        }
        let by_age =
            RetentionRules { max_bytes: None, ..self.admin.rules(&self.admin.parts.overrides.of(index.tenant())) };
        let mut restored = Vec::new();
        let mut gone_before_marks = Vec::new();
        let mut still_gone = None;
        for dead in view.snapshot.dead.iter().filter(|dead| dead.why.is_eviction()) {
            // The `meta.json` is deleted first, so the block is complete if it has one.
            let meta = match index.read_meta(dead.ulid).await {
                Err(fault) if fault.is_data_loss() => None,
                read => read?,
            };
            let Some(meta) = meta else {
                let end = if is_wrong(dead) { evicted_after(&view.snapshot, dead) } else { dead.evicted_before_nanos };
                still_gone = still_gone.max(end);
                continue;
            };
            if is_wrong(dead) && dead.why == Why::Retention && expired(slice::from_ref(&meta), &by_age).is_empty() {
                gone_before_marks.push(dead.evicted_before_nanos);
                restored.push(meta);
            } else {
                still_gone = still_gone.max(Some(meta.max_time_nanos));
            }
        }
        let gone_until_nanos = gone_before_marks.into_iter().min().flatten().max(still_gone);
        tracing::warn!(
            target: "compactor", tenant = %index.tenant(), marks = wrong.len(), restored = restored.len(),
            "compactor: retention: blocks were marked by a process whose clock was ahead: those that are not expired count \
             again"
        );
        self.admin
            .edit(index, view, |snapshot| {
                restored.iter().for_each(|meta| snapshot.restore(meta.clone(), gone_until_nanos));
                snapshot.dead.iter_mut().filter(|dead| is_wrong(dead)).for_each(|dead| dead.marked_ms = now_ms);
                Ok(())
            })
            .await?;
        Ok(true)
    }

    async fn mark(&self, index: &Index, view: &View, expired: &[ExpiredBlock]) -> Result<(), Fault> {
        let now_ms = self.admin.deletion_clock.now_millis();
        let mut marked = Vec::new();
        let mut holes = Vec::new();
        self.admin
            .edit(index, view, |snapshot| {
                view.list_in(snapshot);
                marked = expired.to_vec();
                self.spare_awaited(index.tenant(), snapshot, &mut marked);
                let known_holes = snapshot.holes.clone();
                marked.retain(|block| snapshot.kill(block.ulid, block.why, now_ms));
                holes = self.new_holes(index.tenant(), snapshot, &known_holes);
                Ok(())
            })
            .await?;
        self.report_marked(index.tenant(), &marked);
        self.report_holes(index.tenant(), &holes);
        Ok(())
    }

    /// Removes the holes of times that need no summaries. Returns the others that are not `known`.
    pub(crate) fn new_holes(&self, tenant: &TenantId, snapshot: &mut Snapshot, known: &[Hole]) -> Vec<Hole> {
        let ages = self.ages(tenant, snapshot);
        snapshot.holes.retain(|hole| !ages.is_expired(hole.range));
        snapshot.holes.iter().filter(|hole| !known.contains(hole)).cloned().collect()
    }

    pub(crate) fn report_marked(&self, tenant: &TenantId, marked: &[ExpiredBlock]) {
        for block in marked {
            tracing::info!(
                target: "compactor", %tenant, block = %block.ulid, why = block.why.as_str(), bytes = block.bytes,
                "compactor: retention: block marked for deletion"
            );
            self.metrics.marked(block.why);
        }
    }
}

/// Returns a time at or after the end of an evicted block: the next value that `evicted_until_nanos` had after its mark.
fn evicted_after(snapshot: &Snapshot, dead: &Dead) -> Option<i64> {
    let of_marks = snapshot.dead.iter().map(|other| other.evicted_before_nanos);
    of_marks.filter(|nanos| *nanos > dead.evicted_before_nanos).min().unwrap_or(snapshot.evicted_until_nanos)
}
