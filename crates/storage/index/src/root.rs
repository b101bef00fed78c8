//! A snapshot without its manifests.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_block::{Hidden, Origin, Ulid};
use flamestore_model::Hole;
use flamestore_summary::Draft;

use crate::deletion::Deletion;
use crate::losses::Loss;
use crate::manifest::Settled;
use crate::retired::Retired;
use crate::snapshot::{Dead, Snapshot};
use crate::writers::Writer;

/// The numbered object of a snapshot. Its size does not depend on the length of the history.
///
/// It shows only the state that is never in a manifest, so that no caller can take an entry that is not loaded for one that does not
/// exist. Blocks and summaries are in an [`Excerpt`](crate::Excerpt), or in the whole [`Snapshot`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    /// Has the blocks and summaries that are in no manifest. These include all flushed blocks.
    pub(crate) open: Snapshot,
    pub(crate) settled: Option<Settled>,
}

impl From<Snapshot> for Root {
    fn from(whole: Snapshot) -> Self {
        Root { open: whole, settled: None }
    }
}

impl Root {
    pub fn seq(&self) -> u64 {
        self.open.seq
    }

    /// Changes the number in a copy that is not written.
    pub fn set_seq(&mut self, seq: u64) {
        self.open.seq = seq;
    }

    pub fn written_ms(&self) -> i64 {
        self.open.written_ms
    }

    /// Returns whether a flushed block is listed, dead or lost.
    pub fn knows_flushed(&self, block: Ulid) -> bool {
        self.open.block(block).is_some() || self.open.is_dead(block) || self.open.is_lost(block)
    }

    pub fn writers(&self) -> &[Writer] {
        &self.open.writers
    }

    pub fn writer(&self, ingester: &str) -> Option<&Writer> {
        self.open.writer(ingester)
    }

    /// Adds an ingester or updates its entry.
    pub fn enter_writer(&mut self, ingester: &str, from_epoch: u64, from_nanos: Option<i64>) {
        self.open.enter_writer(ingester, from_epoch, from_nanos);
    }

    pub fn remove_writer(&mut self, ingester: &str) {
        self.open.remove_writer(ingester);
    }

    pub fn retired(&self) -> &[Retired] {
        &self.open.retired
    }

    pub fn is_retired(&self, ingester: &str) -> bool {
        self.open.is_retired(ingester)
    }

    pub fn end_retirement(&mut self, ingester: &str) {
        self.open.end_retirement(ingester);
    }

    pub fn dead(&self) -> &[Dead] {
        &self.open.dead
    }

    pub fn losses(&self) -> &[Loss] {
        &self.open.losses
    }

    pub fn has_lost_log(&self, ingester: &str) -> bool {
        self.open.has_lost_log(ingester)
    }

    /// See [`Snapshot::holes_for_queries`].
    pub fn holes(&self) -> Vec<Hole> {
        self.open.holes_for_queries()
    }

    pub fn summary_drafts(&self) -> &[Draft] {
        &self.open.summary_drafts
    }

    pub fn deletions(&self) -> &[Deletion] {
        &self.open.deletions
    }

    /// See [`Snapshot::deleted_below`].
    pub fn deleted_below(&self, deletion: &Deletion, origin: &Origin) -> u64 {
        self.open.deleted_below(deletion, origin)
    }

    /// See [`Snapshot::first_epoch_after_deletions`].
    pub fn first_epoch_after_deletions(&self) -> u64 {
        self.open.first_epoch_after_deletions()
    }

    /// See [`hidden`](fn@crate::hidden).
    pub fn hidden(&self) -> HashMap<Ulid, Arc<[Hidden]>> {
        crate::hidden(&self.open)
    }
}
