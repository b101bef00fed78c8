//! Marks expired blocks for deletion.

use flamestore_compaction::{ExpiredBlock, expired};
use flamestore_index::{Index, Snapshot, View, Why};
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
                let killed = snapshot.kill_all(marked.iter().map(|block| (block.ulid, block.why)), now_ms);
                marked.retain(|block| killed.contains(&block.ulid));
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

    /// A deletion for space is a loss until the retention has passed it for good. After that, holes tell what the summaries lack.
    ///
    /// A retention that is too short by mistake can be corrected while its blocks are only marked. So the loss ends when a
    /// later block is gone too, or when none is left.
    pub(crate) fn end_expired_losses_for_space(&self, tenant: &TenantId, snapshot: &mut Snapshot) {
        let limits = self.admin.parts.overrides.of(tenant);
        let kept_from_nanos = limits.kept_from_nanos(self.admin.deletion_clock.now_nanos());
        let marked = snapshot.dead.iter().filter(|dead| dead.why == Why::Retention);
        let gone_until_nanos = match marked.map(|dead| dead.evicted_before_nanos).min() {
            Some(before_the_marks) => before_the_marks,
            None if snapshot.blocks.is_empty() => Some(i64::MAX),
            None => snapshot.evicted_until_nanos,
        };
        let is_over = |to_nanos| to_nanos < kept_from_nanos && Some(to_nanos) < gone_until_nanos;
        snapshot.losses.retain(|loss| !loss.part.is_for_space() || !is_over(loss.range.to_nanos));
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
