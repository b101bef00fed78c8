//! Finds what must be written again of a summary.

use flamestore_block::{Hidden, Shard};
use flamestore_contract::{SharedLabels, SummaryFiles};
use flamestore_model::Fault;
use flamestore_stacks::native::UsedTables;

use crate::info::{ListedSummary, SummaryInfo};
use crate::part::Part;
use crate::stored::SummaryStore;

/// Time after its window in which a summary is written again because a lookup of names has failed.
const RETRY_NAMES_NANOS: i64 = 86_400_000_000_000;

impl SummaryStore {
    /// Returns whether debug information has changed the names in a summary, or in its parts for a range.
    pub async fn has_outdated_names(
        &self,
        info: &SummaryInfo,
        services: &Shard,
        now_nanos: i64,
    ) -> Result<bool, Fault> {
        if !info.has_addresses || self.host.has_current_names(&UsedTables::of_unread_builds()).await {
            return Ok(false);
        }
        let summary = self.stored_summary(info.clone(), services.clone());
        let is_old = info.window().to_nanos < now_nanos - RETRY_NAMES_NANOS;
        for same in summary.sections().await?.chunk_by(|a, b| a.symbol_tables == b.symbol_tables) {
            let is_given_up = is_old && UsedTables::parse(&same[0].symbol_tables).has_failed();
            if !is_given_up && !summary.has_current_names(&same[0]).await {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether a deletion or debug information may change a part of an hour. A damaged part counts as changed.
    pub async fn is_part_outdated(&self, hour: &ListedSummary, part: &Part, now_nanos: i64) -> Result<bool, Fault> {
        let check = async {
            Ok::<_, Fault>(
                self.may_have_deleted(hour, part).await?
                    || (part.has_addresses && self.has_outdated_names(&hour.info, &part.range, now_nanos).await?),
            )
        };
        match check.await {
            Err(fault) if fault.is_data_loss() => Ok(true),
            checked => checked,
        }
    }

    async fn may_have_deleted(&self, hour: &ListedSummary, part: &Part) -> Result<bool, Fault> {
        let requests: Vec<&Hidden> = hour.hidden.iter().filter(|it| part.range.admits(&it.selector)).collect();
        if requests.is_empty() {
            return Ok(false);
        }
        for section in self.stored_summary(hour.info.clone(), part.range.clone()).sections().await?.iter() {
            let labels = SharedLabels::parse(&section.labels)?;
            if requests.iter().any(|request| labels.matches(&request.selector) != Some(false)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
