//! Takes marks of retention back while their blocks still exist, after a wrong setting or a wrong clock.

use flamestore_admin::deletion_clock::MAX_STEP;
use flamestore_compaction::RetentionRules;
use flamestore_index::{Dead, Index, Snapshot, View, Why};
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_summary::{ListedSummary, Period};
use futures::{StreamExt, stream};

use crate::run::Compactor;

/// Blocks and summaries expire one by one. A mark on one that is this long overdue suggests a changed setting.
const SUDDEN_AFTER_MS: i64 = 86_400_000;

impl Compactor {
    /// Restores the marked blocks that the present rules keep. A mark with a time in the future comes from a wrong clock: if
    /// it stays, its deletion delay starts now. Returns whether the index has changed.
    pub(crate) async fn correct_marks(&self, index: &Index, view: &View) -> Result<bool, Fault> {
        let listed = &view.snapshot;
        let now_ms = self.admin.deletion_clock.now_millis();
        let is_in_future = |dead: &Dead| dead.marked_ms > now_ms.saturating_add(MAX_STEP.as_millis() as i64);
        let is_kept = keeps(self.admin.rules(&self.admin.parts.overrides.of(index.tenant())), listed);
        let may_be_kept = |dead: &Dead| is_kept(dead.why, dead.max_time_nanos.unwrap_or(i64::MAX));
        let has_future_marks = listed.dead.iter().any(is_in_future);
        if !has_future_marks && !listed.dead.iter().any(may_be_kept) {
            return Ok(false);
        }
        let mut restored = Vec::new();
        let mut gone_before_marks = Vec::new();
        let mut still_gone = None;
        let evicted = || listed.dead.iter().filter(|dead| dead.why.is_eviction());
        let reads = Vec::from_iter(evicted().map(|dead| index.read_meta(dead.ulid)));
        let reads: Vec<_> = stream::iter(reads).buffered(self.config.admin.max_parallel_metas.max(1)).collect().await;
        for (dead, read) in evicted().zip(reads) {
            // The `meta.json` is deleted first, so the block is complete if it has one.
            let meta = match read {
                Err(fault) if fault.is_data_loss() => None,
                read => read?,
            };
            match meta {
                Some(meta) if is_kept(dead.why, meta.max_time_nanos) => {
                    gone_before_marks.push(dead.evicted_before_nanos);
                    restored.push(meta);
                }
                Some(meta) => still_gone = still_gone.max(Some(meta.max_time_nanos)),
                None => still_gone = still_gone.max(dead.max_time_nanos.or_else(|| evicted_after(listed, dead))),
            }
        }
        if restored.is_empty() && !has_future_marks {
            return Ok(false);
        }
        let gone_until_nanos = gone_before_marks.into_iter().min().flatten().max(still_gone);
        let correct = |snapshot: &mut Snapshot| {
            restored.iter().for_each(|meta| snapshot.restore(meta.clone(), gone_until_nanos));
            snapshot.dead.iter_mut().filter(|dead| is_in_future(dead)).for_each(|dead| dead.marked_ms = now_ms);
            Ok(())
        };
        self.admin.edit(index, view, correct).await?;
        let cause = if has_future_marks { "a process whose clock was ahead" } else { "earlier limits" };
        tracing::warn!(
            target: "compactor", tenant = %index.tenant(), restored = restored.len(),
            "compactor: retention: blocks were marked by {cause}: those that are not expired count again"
        );
        Ok(true)
    }

    /// Returns the number of blocks, and of hours of which only summaries remain, that were long overdue when they were marked.
    pub(crate) fn suddenly_expired(&self, tenant: &TenantId, snapshot: &Snapshot) -> usize {
        let now_ms = self.admin.deletion_clock.now_millis();
        // Moves a range towards the present, so that it has the age that it had a day before its mark.
        let before_mark = |range: TimeRange, marked_ms: i64| range.moved_back(marked_ms - now_ms - SUDDEN_AFTER_MS);
        let kept_from_nanos = self.admin.rules(&self.admin.parts.overrides.of(tenant)).older_than_nanos;
        let is_sudden_block = |dead: &&Dead| {
            let end = dead.max_time_nanos.filter(|_| dead.why == Why::Retention);
            let end = end.map(|nanos| before_mark(TimeRange { from_nanos: nanos, to_nanos: nanos }, dead.marked_ms));
            end.zip(kept_from_nanos).is_some_and(|(end, kept_from_nanos)| end.to_nanos < kept_from_nanos)
        };
        let ages = self.ages(tenant, snapshot);
        let is_sudden_hour = |summary: &&ListedSummary| {
            let info = &summary.info;
            info.period == Period::Hour
                && summary.is_evicted()
                && !info.is_empty
                && info.expired_ms.is_some_and(|marked_ms| ages.is_expired(before_mark(info.window(), marked_ms)))
        };
        snapshot.dead.iter().filter(is_sudden_block).count()
            + snapshot.summaries_in(TimeRange::ALL).iter().filter(is_sudden_hour).count()
    }
}

/// Returns whether the rules keep a marked block, by the reason of its mark and the time of its last profile. Blocks that were
/// marked for their size return only if all of them fit.
fn keeps(rules: RetentionRules, snapshot: &Snapshot) -> impl Fn(Why, i64) -> bool + use<> {
    let marked = snapshot.dead.iter().filter(|dead| dead.why == Why::Size).map(|dead| dead.bytes);
    let bytes: u64 = snapshot.blocks.iter().map(|block| block.stats.bytes).chain(marked).sum();
    let has_room = rules.max_bytes.is_none_or(|max| bytes <= max);
    move |why, max_time_nanos| {
        let is_young = rules.older_than_nanos.is_none_or(|oldest| max_time_nanos >= oldest);
        is_young && (why == Why::Retention || (why == Why::Size && has_room))
    }
}

/// Returns a time at or after the end of an evicted block: the next value that `evicted_until_nanos` had after its mark.
fn evicted_after(snapshot: &Snapshot, dead: &Dead) -> Option<i64> {
    let of_marks = snapshot.dead.iter().map(|other| other.evicted_before_nanos);
    of_marks.filter(|nanos| *nanos > dead.evicted_before_nanos).min().unwrap_or(snapshot.evicted_until_nanos)
}
