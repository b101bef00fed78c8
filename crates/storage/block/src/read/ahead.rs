//! Sums the samples of a block for several trees in one pass.
//!
//! The trees of a read are computed one after the other, so that only one is in memory. The first one that needs a dataset
//! also computes its sums for the later ones, which then decode no page.

use std::collections::HashMap;

use flamestore_memory::Reservation;
use flamestore_model::{Fault, Filter, Select};
use parking_lot::Mutex;

use crate::read::sums::StackSums;
use crate::read::{Block, admits};
use crate::ulid::Ulid;

/// The sums that wait for the later queries of one read.
#[derive(Debug)]
pub struct SumsAhead {
    state: Mutex<State>,
    max_bytes: usize,
}

#[derive(Debug)]
struct State {
    sums: HashMap<SumsKey, Stored>,
    /// Counts the stored sums, and those that are being computed.
    memory: Reservation,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct SumsKey {
    query: usize,
    block: Ulid,
    datasets: Vec<usize>,
}

#[derive(Debug)]
struct Stored {
    sums: Vec<StackSums>,
    bytes: usize,
}

/// The place of a query among those of its read.
#[derive(Clone, Copy)]
pub struct QueryPlace<'a> {
    pub ahead: &'a SumsAhead,
    pub index: usize,
    /// Returns the later queries that will read this block, with their indexes.
    pub later: &'a (dyn Fn() -> Vec<(usize, &'a Select)> + Sync),
}

impl SumsAhead {
    pub fn new(max_bytes: usize, memory: Reservation) -> Self {
        SumsAhead { state: Mutex::new(State { sums: HashMap::new(), memory }), max_bytes }
    }

    /// Also drops the sums that earlier queries did not need after all.
    fn take(&self, key: &SumsKey) -> Option<Vec<StackSums>> {
        let State { sums, memory } = &mut *self.state.lock();
        let found = sums.remove(key);
        let unused = sums.extract_if(|other, _| other.query < key.query).map(|(_, stored)| stored.bytes);
        memory.set(memory.bytes() - unused.sum::<usize>() - found.as_ref().map_or(0, |stored| stored.bytes));
        found.map(|stored| stored.sums)
    }

    /// Reserves the memory for sums. Returns false if they are stored already, or if there is no room.
    fn reserve(&self, key: &SumsKey, bytes: usize) -> bool {
        let State { sums, memory } = &mut *self.state.lock();
        !sums.contains_key(key) && memory.bytes().saturating_add(bytes) <= self.max_bytes && memory.try_grow(bytes)
    }
}

impl Block {
    /// Returns the sums of each dataset for one query.
    pub(crate) async fn stack_sums_at(
        &self,
        batch: &[usize],
        filter: &Filter<'_>,
        place: Option<QueryPlace<'_>>,
    ) -> Result<Vec<StackSums>, Fault> {
        let can_share = |filter: &Filter<'_>| !filter.looks_at_ids() && !filter.looks_at_samples();
        let Some(QueryPlace { ahead, index, later }) = place.filter(|_| can_share(filter)) else {
            return Ok(self.stack_sums(batch, &[filter]).await?.pop().unwrap_or_default());
        };
        let key = |query| SumsKey { query, block: self.meta.ulid, datasets: batch.to_vec() };
        if let Some(sums) = ahead.take(&key(index)) {
            return Ok(sums);
        }
        let stacks: u64 = batch.iter().map(|dataset| self.rows_of(*dataset).stacktraces.count + 1).sum();
        let bytes = usize::try_from(stacks).unwrap_or(usize::MAX).saturating_mul(size_of::<i64>());
        let reads_batch =
            |filter: &Filter<'_>| batch.iter().all(|dataset| admits(filter, &self.meta.datasets[*dataset]));
        let (indexes, others): (Vec<usize>, Vec<Filter<'_>>) = (later().into_iter())
            .map(|(index, select)| (index, Filter::new(select)))
            .filter(|(index, filter)| can_share(filter) && reads_batch(filter) && ahead.reserve(&key(*index), bytes))
            .unzip();
        let filters: Vec<&Filter<'_>> = others.iter().chain([filter]).collect();
        let mut each = self.stack_sums(batch, &filters).await?;
        let own = each.pop().unwrap_or_default();
        let stored = indexes.into_iter().map(key).zip(each.into_iter().map(|sums| Stored { sums, bytes }));
        ahead.state.lock().sums.extend(stored);
        Ok(own)
    }
}
