//! Label queries: the distinct sets of the requested labels, cached per block.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_contract::Answer;
use flamestore_head::DatasetHead;
use flamestore_model::{Fault, Label, LabelQuery, LabelSet, Select, TenantId, TreeQuery};
use hashbrown::HashTable;

use crate::read_context::ReadContext;
use crate::results::canonical_query;
use crate::select::Gather;
use crate::select::label_hash::LabelHasher;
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

/// Distinct sets of labels with their hashes.
#[derive(Clone, Default)]
struct LabelTable {
    sets: HashTable<(u128, Arc<LabelSet>)>,
    label_count: usize,
    text_bytes: usize,
    hasher: LabelHasher,
}

impl LabelTable {
    fn insert(&mut self, set: LabelSet) {
        let hash = self.hasher.hash(set.iter());
        self.insert_new(hash, || Arc::new(set));
    }

    fn insert_new(&mut self, hash: u128, set: impl FnOnce() -> Arc<LabelSet>) {
        let entry = self.sets.entry(hash as u64, |(known, _)| *known == hash, |(hash, _)| *hash as u64);
        entry.or_insert_with(|| {
            let set = set();
            self.label_count += set.len();
            self.text_bytes += set.iter().map(|label| label.name.len() + label.value.len()).sum::<usize>();
            (hash, set)
        });
    }
}

impl Gather for LabelTable {
    type Query = LabelQuery;
    type Part = Self;

    fn select(query: &LabelQuery) -> &Select {
        &query.select
    }

    fn canonical_query(query: &LabelQuery) -> Option<String> {
        canonical_query(&format!("labels {:?}", query.wanted), &TreeQuery::whole(query.select.clone()))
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
            self.insert_new(*hash, || set.clone());
        }
    }

    fn into_part(mut self) -> Self {
        self.sets.shrink_to_fit(|(hash, _)| *hash as u64);
        self
    }

    fn part_bytes(part: &Self) -> usize {
        part.bytes() + part.text_bytes
    }

    fn bytes(&self) -> usize {
        self.sets.allocation_size() + self.sets.len() * SET_BYTES + self.label_count * size_of::<Label>()
    }
}
