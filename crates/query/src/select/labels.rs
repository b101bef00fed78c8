//! Label queries: the distinct sets of the requested labels, cached per block.

use std::hash::BuildHasher;
use std::sync::{Arc, LazyLock};

use flamestore_api::Answer;
use flamestore_block::Block;
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, Label, LabelQuery, LabelSet, Select, TenantId, TreeQuery};
use foldhash::fast::RandomState;
use hashbrown::HashTable;

use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::Gather;
use crate::snapshot::ReadSnapshot;

impl ReadContext {
    pub(crate) async fn labels(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &LabelQuery,
    ) -> Result<Answer<Vec<LabelSet>>, Fault> {
        let found: Answer<LabelTable> = self.gather(tenant, snapshot, query).await?;
        Ok(found.map(|table| table.sets.into_iter().map(|(_, set)| Arc::unwrap_or_clone(set)).collect()))
    }
}

/// Memory of a shared set without its labels.
const SET_BYTES: usize = size_of::<LabelSet>() + 2 * size_of::<usize>();

/// All tables use the same seed, so that merging them needs no new hashes.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::default);

/// Distinct sets of labels with their hashes.
#[derive(Clone, Default)]
struct LabelTable {
    sets: HashTable<(u64, Arc<LabelSet>)>,
}

impl LabelTable {
    fn insert(&mut self, set: LabelSet) {
        let hash = HASHER.hash_one(&set);
        if !self.has(hash, &set) {
            self.sets.insert_unique(hash, (hash, Arc::new(set)), |(hash, _)| *hash);
        }
    }

    fn has(&self, hash: u64, set: &LabelSet) -> bool {
        self.sets.find(hash, |(known, other)| *known == hash && **other == *set).is_some()
    }
}

impl Gather for LabelTable {
    type Query = LabelQuery;
    type Part = Self;

    fn select(query: &LabelQuery) -> &Select {
        &query.select
    }

    fn canonical_query(query: &LabelQuery) -> Option<String> {
        Some(canonical_query(&format!("labels {:?}", query.wanted), &TreeQuery::whole(query.select.clone())))
    }

    fn empty() -> Self {
        Self::default()
    }

    fn add_head(&mut self, query: &LabelQuery, head: &DatasetHead) {
        query.wanted.each(head.series(&query.select).into_iter(), |set| self.insert(set));
    }

    async fn of_block(query: &LabelQuery, block: &Block) -> Result<Self, Fault> {
        let mut table = Self::empty();
        block.labels(query, |set| table.insert(set)).await?;
        Ok(table)
    }

    fn add(&mut self, part: Arc<Self>) {
        if self.sets.is_empty() {
            *self = Arc::unwrap_or_clone(part);
            return;
        }
        for (hash, set) in &part.sets {
            if !self.has(*hash, set) {
                self.sets.insert_unique(*hash, (*hash, set.clone()), |(hash, _)| *hash);
            }
        }
    }

    fn into_part(mut self) -> Self {
        self.sets.shrink_to_fit(|(hash, _)| *hash);
        self
    }

    fn part_bytes(part: &Self) -> usize {
        let texts = part
            .sets
            .iter()
            .flat_map(|(_, set)| &**set)
            .map(|label| label.name.len() + label.value.len())
            .sum::<usize>();
        part.bytes() + texts
    }

    fn bytes(&self) -> usize {
        let labels = self.sets.iter().map(|(_, set)| set.len()).sum::<usize>();
        self.sets.allocation_size() + self.sets.len() * SET_BYTES + labels * size_of::<Label>()
    }
}
