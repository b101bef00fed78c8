//! A merged profile for each service. Neighbours in a block share pages, so they are read together.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_block::Block;
use flamestore_flamegraph::ProfileMerge;
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, Select, TreeQuery};

use crate::select::Gather;
use crate::select::memory::Costs;

/// Only for the blocks of a new summary.
#[derive(Clone, Default)]
pub(crate) struct ProfilesByService(pub(crate) BTreeMap<String, ProfileMerge>);

impl Gather for ProfilesByService {
    type Query = TreeQuery;
    type Part = Self;

    fn costs(_: &Self::Query) -> Costs {
        Costs::OF_EXPORTS
    }

    fn select(query: &TreeQuery) -> &Select {
        &query.select
    }

    fn empty() -> Self {
        Self::default()
    }

    fn add_head(&mut self, _: &TreeQuery, _: &DatasetHead) {}

    async fn of_block(query: &TreeQuery, block: &Block) -> Result<Self, Fault> {
        let mut all = Self::default();
        block.add_profiles(query, None, &mut all, |all, service| all.0.entry(service.to_owned()).or_default()).await?;
        Ok(all)
    }

    fn add(&mut self, part: Arc<Self>) {
        for (service, profile) in Arc::unwrap_or_clone(part).0 {
            self.0.entry(service).or_default().merge(profile);
        }
    }

    fn into_part(mut self) -> Self {
        self.0.values_mut().for_each(ProfileMerge::shrink_to_fit);
        self
    }

    fn part_bytes(part: &Self) -> usize {
        part.bytes()
    }

    fn bytes(&self) -> usize {
        self.0.values().map(ProfileMerge::bytes).sum()
    }
}
