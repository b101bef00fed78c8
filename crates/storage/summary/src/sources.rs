//! Tells from which hours a part of a day is made, so that it is written again only if one of them was.

use flamestore_block::ulid::block_id;
use flamestore_block::{Shard, Ulid};
use flamestore_contract::SummaryFiles;
use flamestore_model::Fault;

use crate::info::ListedSummary;
use crate::stored::SummaryStore;

impl SummaryStore {
    /// Returns [`Part::sources`](crate::Part::sources) for each of some ranges.
    pub async fn sources(&self, hours: &[ListedSummary], ranges: &[Shard]) -> Result<Vec<Ulid>, Fault> {
        let reads = Vec::from_iter(hours.iter().map(|hour| self.ids_in(hour, ranges)));
        let by_hour = futures::future::try_join_all(reads).await?;
        let hash = |range: usize| {
            let ids = Vec::from_iter(by_hour.iter().flat_map(|ids| &ids[range]).map(|id| id.0.to_le_bytes()));
            block_id(0, &[ids.as_flattened()])
        };
        Ok((0..ranges.len()).map(hash).collect())
    }

    /// Returns the ids of the files that an hour has for each range.
    async fn ids_in(&self, hour: &ListedSummary, ranges: &[Shard]) -> Result<Vec<Vec<Ulid>>, Fault> {
        let info = &hour.info;
        if info.is_empty || info.is_divided() {
            let parts = self.parts(info).await?;
            let ids = |range| parts.iter().filter(|part| part.may_have(range)).map(|part| part.ulid).collect();
            return Ok(ranges.iter().map(ids).collect());
        }
        let sections = self.stored_summary(info.clone(), Shard::default()).sections().await?;
        let has_section = |range: &Shard| sections.iter().any(|section| range.has(&section.service));
        Ok(ranges.iter().map(|range| Vec::from_iter(has_section(range).then_some(info.ulid))).collect())
    }
}
