//! Maps the ids of a file, which can be any 64-bit numbers, to indexes.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

/// The first slot for large ids. Smaller ids are used as slots directly.
const FIRST_WIDE: u32 = 1 << 31;
/// Maximum number of entries per object in a table indexed by slot.
const MAX_SPARSENESS: usize = 4;

/// The ids of one kind of object. Until all objects are known, references are stored as 32-bit slots. The slot of an id
/// is the id itself, unless it is too large. Large ids, which are rare, get consecutive slots from [`FIRST_WIDE`] on.
#[derive(Default)]
pub(super) struct Ids {
    /// The slots of large ids.
    wide: HashMap<u64, u32, RandomState>,
    defined: u32,
    /// The slots of the defined objects. Empty if their ids are 1, 2, 3, …
    slots: Vec<u32>,
}

impl Ids {
    /// Returns the slot for a reference. A file contains at most 2^31 different ids, because each takes two bytes.
    #[inline]
    pub(super) fn slot(&mut self, id: u64) -> u32 {
        match u32::try_from(id) {
            Ok(id) if id < FIRST_WIDE => id,
            _ => {
                let next = FIRST_WIDE + self.wide.len() as u32;
                *self.wide.entry(id).or_insert(next)
            }
        }
    }

    pub(super) fn held_bytes(&self) -> usize {
        self.wide.allocation_size() + self.slots.capacity() * size_of::<u32>()
    }

    /// Defines the id of the next object.
    #[inline]
    pub(super) fn define(&mut self, id: u64) {
        let slot = self.slot(id);
        if self.slots.is_empty() {
            if slot == self.defined + 1 {
                self.defined += 1;
                return;
            }
            self.slots.extend(1..=self.defined);
        }
        self.defined += 1;
        self.slots.push(slot);
    }

    /// Gives the objects the same ids as those of `other`.
    pub(super) fn define_as(&mut self, other: &Ids) {
        (self.defined, self.slots) = (0, Vec::new());
        let ids_of_wide: HashMap<u32, u64, RandomState> = other.wide.iter().map(|(id, slot)| (*slot, *id)).collect();
        for index in 0..other.defined {
            let slot = other.slots.get(index as usize).copied().unwrap_or(index + 1);
            self.define(ids_of_wide.get(&slot).copied().unwrap_or(u64::from(slot)));
        }
    }

    pub(super) fn lookup(&self) -> Lookup {
        if self.slots.is_empty() {
            return Lookup::Dense(self.defined);
        }
        let highest = self.slots.iter().copied().max().unwrap_or(0) as usize;
        let by_order = self.slots.iter().copied().zip(0u32..);
        if highest / MAX_SPARSENESS <= self.slots.len() {
            let mut table = vec![u32::MAX; highest + 1];
            by_order.for_each(|(slot, index)| table[slot as usize] = index);
            Lookup::Table(table)
        } else {
            Lookup::Map(by_order.collect())
        }
    }
}

/// Maps slots to object indexes.
pub(super) enum Lookup {
    /// Slots 1 to n are objects 0 to n − 1.
    Dense(u32),
    /// Object index by slot. `u32::MAX`: there is no such object.
    Table(Vec<u32>),
    Map(HashMap<u32, u32, RandomState>),
}

impl Lookup {
    #[inline]
    pub(super) fn index_of(&self, slot: u32) -> Option<u32> {
        match self {
            Lookup::Dense(n) => slot.checked_sub(1).filter(|index| index < n),
            Lookup::Table(table) => table.get(slot as usize).copied().filter(|index| *index != u32::MAX),
            Lookup::Map(map) => map.get(&slot).copied(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn indexes(defined: &[u64], references: &[u64]) -> Vec<Option<u32>> {
        let mut ids = Ids::default();
        // Some references come before the definitions, as in most files.
        let before_definitions: Vec<u32> = references.iter().map(|id| ids.slot(*id)).collect();
        defined.iter().for_each(|id| ids.define(*id));
        let after_definitions: Vec<u32> = references.iter().map(|id| ids.slot(*id)).collect();
        assert_eq!(before_definitions, after_definitions);
        let lookup = ids.lookup();
        before_definitions.iter().map(|slot| lookup.index_of(*slot)).collect()
    }

    #[test]
    fn ids_from_one_on_need_no_table() {
        let mut ids = Ids::default();
        (1..=3).for_each(|id| ids.define(id));
        assert!(matches!(ids.lookup(), Lookup::Dense(3)));
        assert_eq!(indexes(&[1, 2, 3], &[0, 1, 3, 4]), [None, Some(0), Some(2), None]);
    }

    #[test]
    fn ids_in_any_order_with_gaps_are_found() {
        assert_eq!(indexes(&[3, 1, 7], &[1, 2, 3, 7, 8]), [Some(1), None, Some(0), Some(2), None]);
        assert_eq!(indexes(&[1, 2, 9], &[2, 9]), [Some(1), Some(2)]);
    }

    #[test]
    fn ids_that_are_addresses_are_found() {
        let far = [u64::MAX, 1 << 31, (1 << 31) + 1, 5_000_000, 1 << 40];
        assert_eq!(indexes(&far, &far), (0..5).map(Some).collect::<Vec<_>>());
        assert_eq!(indexes(&far, &[1, 1 << 41, (1 << 31) - 1]), [None, None, None]);
    }

    #[test]
    fn the_later_of_two_objects_with_the_same_id_is_found() {
        assert_eq!(indexes(&[1, 2, 1], &[1, 2]), [Some(2), Some(1)]);
        assert_eq!(indexes(&[1 << 50, 1 << 50], &[1 << 50]), [Some(1)]);
    }

    #[test]
    fn ids_can_be_taken_from_other_objects() {
        let mut other = Ids::default();
        [4u64, 1 << 60, 2].iter().for_each(|id| other.define(*id));
        let mut ids = Ids::default();
        let slot = ids.slot(1 << 60);
        (0..3).for_each(|_| ids.define(0));
        ids.define_as(&other);
        assert_eq!(ids.lookup().index_of(slot), Some(1));
        assert_eq!(ids.lookup().index_of(2), Some(2));
        assert_eq!(ids.lookup().index_of(0), None);
    }
}
