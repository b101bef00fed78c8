//! Handles blocks with missing objects, for example because an operator or a lifecycle rule of the bucket deleted them.
//!
//! Compaction skips such a block, like a damaged one, and queries over its time range return partial answers. If
//! [`CLEANUPS_UNTIL_LOST`] consecutive cleanups have found objects missing, the block is moved to the lost blocks, and
//! queries skip it. Its time becomes a [loss](flamestore_index::Loss). Its remaining objects are not deleted. If the missing objects are restored within [`KEEP_LOST_MS`],
//! queries read the block again.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_block::meta::meta_key;
use flamestore_block::{Meta, Ulid};
use flamestore_index::snapshot::KEEP_LOST_MS;
use flamestore_index::{Index, Lost, Quarantined, Snapshot, View};
use flamestore_model::{Fault, TenantId};
use futures::{StreamExt, TryStreamExt};

use crate::run::Compactor;

/// Number of consecutive cleanups that must find objects missing before a block counts as lost.
pub const CLEANUPS_UNTIL_LOST: u32 = 3;

/// Which objects of a block exist.
enum Presence {
    Complete,
    /// Only the `meta.json` is missing. It can be rewritten from the index.
    MetaMissing,
    /// The object with this key is missing.
    ObjectMissing(String),
}

/// The new state of a block after a check.
enum Verdict {
    Missing {
        fault: String,
        since_ms: i64,
        times: u32,
    },
    Lost {
        fault: String,
    },
    /// The block is released from quarantine.
    Released,
}

impl Compactor {
    /// Checks the blocks that may have missing objects, the quarantined ones and the lost ones, and updates the index.
    pub(crate) async fn check_missing_blocks(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let now_ms = self.admin.deletion_clock.now_millis();
        let verdicts = self.verdicts(index, view, now_ms).await?;
        let mut restored = Vec::new();
        for (meta, presence) in self.presences(index.tenant(), view.returned.clone()).await? {
            if matches!(presence, Presence::Complete) {
                restored.push(meta);
            }
        }
        let restored_ids: BTreeSet<Ulid> = restored.iter().map(|meta| meta.ulid).collect();
        let is_old = |lost: &&Lost| lost.lost_ms < now_ms - KEEP_LOST_MS && !restored_ids.contains(&lost.ulid);
        let old = view.snapshot.lost.iter().filter(is_old).map(|lost| lost.ulid).collect();
        // The objects are deleted before the index entry, because the entry keeps the rest of the block from becoming live.
        let (forgotten, last) = self.delete_blocks(index.tenant(), old).await;
        if verdicts.is_empty() && restored.is_empty() && forgotten.is_empty() {
            return last;
        }
        let edit = |snapshot: &mut Snapshot| {
            for (block, verdict) in &verdicts {
                match verdict {
                    Verdict::Missing { fault, since_ms, times } => snapshot.miss(*block, fault, *since_ms, *times),
                    Verdict::Lost { fault } => _ = snapshot.lose(*block, fault, now_ms),
                    Verdict::Released => _ = snapshot.release(*block),
                }
            }
            for meta in &restored {
                snapshot.take_back(meta.clone());
            }
            let keeps_history = self.ages(index.tenant(), snapshot).keeps_history();
            let gone: Vec<_> = snapshot.lost.extract_if(.., |lost| forgotten.contains(&lost.ulid)).collect();
            gone.iter().filter(|_| keeps_history).for_each(|lost| snapshot.set_evicted(lost.range()));
            Ok(())
        };
        self.admin.edit(index, view, edit).await?;
        verdicts.iter().for_each(|(block, verdict)| log_verdict(index.tenant(), *block, verdict));
        for meta in &restored {
            tracing::info!(
                target: "compactor", tenant = %index.tenant(), block = %meta.ulid,
                "compactor: a lost block is complete again, and queries read it again"
            );
        }
        last
    }

    async fn verdicts(&self, index: &Index, view: &View, now_ms: i64) -> Result<BTreeMap<Ulid, Verdict>, Fault> {
        let tenant = index.tenant();
        let known: BTreeMap<Ulid, &Quarantined> = view.snapshot.quarantined.iter().map(|q| (q.ulid, q)).collect();
        let mut to_check = self.take_missed(tenant);
        to_check.extend(known.keys().copied().chain(view.missing.iter().map(|meta| meta.ulid)));
        let to_check: Vec<Meta> = view.listed().filter(|meta| to_check.contains(&meta.ulid)).cloned().collect();
        let found = self.presences(tenant, to_check).await?;
        let mut verdicts = BTreeMap::new();
        for (meta, presence) in found {
            let known = known.get(&meta.ulid);
            let (times, since_ms) = known.filter(|q| q.gone > 0).map_or((1, now_ms), |q| (q.gone + 1, q.since_ms));
            let interval_ms = i64::try_from(self.config.admin.cleanup_interval.as_millis()).unwrap_or(i64::MAX);
            let elapsed_ms = now_ms.saturating_sub(since_ms);
            // If several processes clean the same bucket, the count grows faster, so the elapsed time must also be long
            // enough.
            let confirmed = times >= CLEANUPS_UNTIL_LOST
                && elapsed_ms >= interval_ms.saturating_mul(i64::from(CLEANUPS_UNTIL_LOST) - 1);
            let verdict = match presence {
                Presence::ObjectMissing(key) if confirmed => Verdict::Lost { fault: missing_message(&key) },
                Presence::ObjectMissing(key) => Verdict::Missing { fault: missing_message(&key), since_ms, times },
                Presence::MetaMissing if confirmed => {
                    let key = meta_key(tenant, meta.ulid);
                    self.bucket.put_create(&key, meta.to_json()?.into()).await?;
                    Verdict::Released
                }
                Presence::MetaMissing => {
                    Verdict::Missing { fault: missing_message(&meta_key(tenant, meta.ulid)), since_ms, times }
                }
                Presence::Complete => match known {
                    Some(known) if known.gone > 0 || self.has_changed(tenant, known).await? => Verdict::Released,
                    _ => continue,
                },
            };
            verdicts.insert(meta.ulid, verdict);
        }
        Ok(verdicts)
    }

    /// Quarantines the sources of a failed compaction that have missing objects, so that they do not block the
    /// compaction of others.
    pub(crate) async fn quarantine_missing(
        &self,
        index: &Index,
        view: &View,
        sources: &[Meta],
        fault: Fault,
    ) -> Result<(), Fault> {
        let mut missing = Vec::new();
        for (meta, presence) in self.presences(index.tenant(), sources.to_vec()).await? {
            if let Presence::ObjectMissing(key) = presence {
                missing.push((meta, missing_message(&key)));
            }
        }
        if missing.is_empty() {
            return Err(fault);
        }
        let now_ms = self.clock.now_millis();
        let edit = |snapshot: &mut Snapshot| {
            for (meta, fault) in &missing {
                // A block that is no longer listed was removed in the meantime.
                if !snapshot.is_quarantined(meta.ulid) {
                    snapshot.miss(meta.ulid, fault, now_ms, 1);
                }
            }
            Ok(())
        };
        let edited = self.admin.edit(index, view, edit).await?;
        for (meta, fault) in missing.into_iter().filter(|(meta, _)| edited.is_quarantined(meta.ulid)) {
            log_verdict(index.tenant(), meta.ulid, &Verdict::Missing { fault, since_ms: now_ms, times: 1 });
        }
        Ok(())
    }

    async fn presences(&self, tenant: &TenantId, blocks: Vec<Meta>) -> Result<Vec<(Meta, Presence)>, Fault> {
        futures::stream::iter(blocks)
            .map(|meta| async move {
                let presence = self.presence(tenant, &meta).await?;
                Ok((meta, presence))
            })
            .buffered(self.config.admin.max_parallel_metas.max(1))
            .try_collect()
            .await
    }

    /// Checks each object that is needed to read the block. Any other response than "exists" or "not found" is an
    /// error.
    async fn presence(&self, tenant: &TenantId, meta: &Meta) -> Result<Presence, Fault> {
        for key in meta.needed_keys() {
            if self.bucket.head(&key).await?.is_none() {
                return Ok(Presence::ObjectMissing(key));
            }
        }
        let has_meta = self.bucket.head(&meta_key(tenant, meta.ulid)).await?.is_some();
        Ok(match has_meta {
            true => Presence::Complete,
            // The index has no copy from which it could be restored.
            false if meta.is_brief() => Presence::ObjectMissing(meta_key(tenant, meta.ulid)),
            false => Presence::MetaMissing,
        })
    }

    /// Returns whether an object of a damaged block was written after the damage was found.
    async fn has_changed(&self, tenant: &TenantId, known: &Quarantined) -> Result<bool, Fault> {
        let before = known.written_ms.unwrap_or(known.since_ms);
        Ok(self.last_written(tenant, known.ulid).await?.is_some_and(|now| now > before))
    }
}

fn missing_message(key: &str) -> String {
    format!("{key} is missing in the bucket")
}

fn log_verdict(tenant: &TenantId, block: Ulid, verdict: &Verdict) {
    match verdict {
        Verdict::Missing { fault, times, .. } => tracing::error!(
            target: "compactor", %tenant, %block, fault, times,
            "compactor: a block has missing objects: queries over its time range are partial; restore it from a copy, or \
             it counts as lost after {CLEANUPS_UNTIL_LOST} cleanups"
        ),
        Verdict::Lost { fault } => tracing::error!(
            target: "compactor", %tenant, %block, fault,
            "compactor: a block is lost: answers over its time are partial until it is restored or the loss is accepted"
        ),
        Verdict::Released => tracing::info!(
            target: "compactor", %tenant, %block,
            "compactor: a quarantined block has changed: compaction will retry it"
        ),
    }
}
