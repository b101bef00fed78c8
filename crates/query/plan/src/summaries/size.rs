//! Chooses between summaries and blocks by their sizes. A summary has the rows of all services, so the blocks of a small one
//! are cheaper. Work is counted in rows of profiles.

use flamestore_contract::{BlockSize, SummarySearch};
use flamestore_flamegraph::summary::{SummaryFile, may_divide};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Select, TimeRange};

use super::plan::{Needs, PartOf, SummaryContent, divide, open_ahead};
use crate::limits::TenantLimits;
use crate::session::Session;

/// The work of opening a block or a summary, and of decoding one page of its columns.
const OPEN_WORK: f64 = 12_000.0;
/// The same with the names of functions.
const OPEN_WITH_NAMES_WORK: f64 = 64_000.0;
const SERIES_WORK: f64 = 16.0;
const SAMPLE_WORK: f64 = 0.25;
/// Rows are sorted by series, so a read also decompresses those of other times. That is this part of the work of a row.
const SKIPPED_SHARE: f64 = 0.2;
/// Maximum number of blocks whose sizes are looked up. A service has about as many in a year.
const MAX_BLOCKS: usize = 512;
/// The blocks that may lie beside the summaries, such as those of the last hour.
const FEW_BLOCKS: usize = 16;
/// This many are opened while the sizes are looked up. That saves a round trip, or wastes a few small requests.
const FEW_SUMMARIES: usize = 8;

impl Session {
    /// Returns whether blocks alone answer with less work than summaries and the blocks for their rest.
    pub(super) async fn are_blocks_cheaper(
        &self,
        tenant: &TenantLimits,
        needs: &Needs,
        part_of: &PartOf<'_>,
    ) -> Result<bool, Fault> {
        // A small tenant has no summaries, unless it asks for them.
        if admits_all_services(&needs.select) {
            return Ok(false);
        }
        let range = needs.select.range.cut(TimeRange { from_nanos: tenant.kept_from_nanos, ..TimeRange::ALL });
        if range.is_empty() {
            return Ok(true);
        }
        let found = self.reader.summaries(&tenant.id, SummarySearch::within(range)).await?.value;
        let (choices, gaps) = divide(found, range, tenant, needs, part_of);
        if choices.is_empty() {
            return Ok(true);
        }
        let ahead = open_ahead(if choices.len() <= FEW_SUMMARIES { &choices } else { &[] }, SummaryFile::Meta);
        let opened = choices.iter().filter(|choice| choice.summary.files.is_some()).count();
        // A size can cost a request, and far more blocks than summaries are never cheaper.
        let max_blocks = if needs_instances(needs) { MAX_BLOCKS } else { MAX_BLOCKS.min(2 * opened + FEW_BLOCKS) };
        let (blocks, ()) = futures::join!(self.reader.block_sizes(&tenant.id, &needs.select, max_blocks), ahead);
        self.note_opened(choices.iter().map(|choice| &choice.summary));
        let Some(blocks) = blocks else { return Ok(false) };
        if needs_instances(needs) && blocks.iter().all(|block| block.services <= 1) {
            return Ok(true);
        }
        let of_gaps: f64 = gaps.iter().map(|gap| block_work(&blocks, *gap, needs.content)).sum();
        Ok(block_work(&blocks, range, needs.content) < opened as f64 * open_work(needs.content) + of_gaps)
    }
}

fn admits_all_services(select: &Select) -> bool {
    select.selector.matchers.iter().all(|matcher| matcher.name != SERVICE_NAME)
}

/// Whether a question has a label such as `pod`. Summaries then mostly help by ruling out other services.
fn needs_instances(needs: &Needs) -> bool {
    let mut names = needs.select.selector.matchers.iter().map(|matcher| &matcher.name).chain(&needs.labels);
    names.any(|name| !name.starts_with("__") && !may_divide(name))
}

fn open_work(content: SummaryContent) -> f64 {
    if matches!(content, SummaryContent::Code(_)) { OPEN_WITH_NAMES_WORK } else { OPEN_WORK }
}

/// Returns the work of reading a range from blocks.
fn block_work(blocks: &[BlockSize], range: TimeRange, content: SummaryContent) -> f64 {
    let mut work = 0.0;
    for block in blocks.iter().filter(|block| block.range.overlaps(range)) {
        let rows = match content {
            SummaryContent::LabelNames | SummaryContent::LabelValues if range.covers(block.range) => 0.0,
            // Only the times of its profiles tell whether a series is in the range.
            SummaryContent::LabelNames
            | SummaryContent::LabelValues
            | SummaryContent::Totals
            | SummaryContent::Load => block.profiles as f64,
            SummaryContent::Code(_) | SummaryContent::Tree => {
                block.profiles as f64 + block.samples as f64 * SAMPLE_WORK
            }
        };
        let share = block.range.share_in(range);
        work += open_work(content) + block.series as f64 * SERIES_WORK;
        work += rows * (SKIPPED_SHARE + (1.0 - SKIPPED_SHARE) * share);
    }
    work
}
