//! The summaries that are being written.

use flamestore_block::{Shard, Ulid};
use flamestore_model::TimeRange;
use flamestore_summary::{Draft, Period, SummaryInfo};

use crate::snapshot::Snapshot;

impl Snapshot {
    pub fn draft_of(&self, window: TimeRange) -> Option<&Draft> {
        self.summary_drafts.iter().find(|draft| draft.summary.window() == window)
    }

    /// Adds a draft, in the place of an earlier one of its window.
    pub fn start_draft(&mut self, mut summary: SummaryInfo, ranges: Vec<Shard>, now_ms: i64) {
        summary.deletions = self.deletions.iter().filter(|it| it.awaits(&summary)).map(|it| it.id).collect();
        let follows = self.listed_within(&summary);
        self.summary_drafts.retain(|draft| draft.summary.window() != summary.window());
        self.summary_drafts.push(Draft { summary, started_ms: now_ms, follows, ranges, is_void: false });
    }

    /// Returns a draft if its summary can still be listed: no other has taken its place, and what it is made from remains.
    pub fn open_draft(&self, id: Ulid) -> Option<&Draft> {
        let draft = self.summary_drafts.iter().find(|draft| draft.id() == id)?;
        (!draft.is_void && draft.follows == self.listed_within(&draft.summary)).then_some(draft)
    }

    /// Lists a summary with the changes that its draft has collected. Returns the one that it replaces.
    pub fn finish_draft(&mut self, mut new: SummaryInfo) -> Option<SummaryInfo> {
        let id = Draft::id_of(new.ulid);
        for draft in self.summary_drafts.extract_if(.., |draft| draft.id() == id) {
            new.add_changes(&draft.summary);
            if !draft.summary.is_unchanged() {
                new.failure.iter_mut().for_each(|failure| failure.tried_ms = None);
            }
        }
        self.deletions.iter_mut().filter(|it| it.awaits(&new)).for_each(|deletion| deletion.done_ms = None);
        self.enter_summary(new)
    }

    pub(crate) fn void_drafts(&mut self, range: TimeRange) {
        for draft in &mut self.summary_drafts {
            draft.is_void |= draft.summary.window().overlaps(range);
        }
    }

    /// Five minutes are made only from blocks.
    fn listed_within(&self, summary: &SummaryInfo) -> Vec<Ulid> {
        if summary.period == Period::FiveMinutes {
            return Vec::new();
        }
        self.summaries.iter().filter(|it| summary.window().covers(it.window())).map(|it| it.ulid).collect()
    }
}
