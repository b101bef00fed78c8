//! A bounded table of all tenants, in which one tenant cannot displace the entries of the others.

use std::borrow::Borrow;
use std::collections::BTreeMap;

/// If it is full, the tenant with the most entries loses those that were written longest ago.
#[derive(Debug)]
pub struct FairTable<T, K, V> {
    max_entries: usize,
    entries: usize,
    writes: u64,
    tenants: BTreeMap<T, BTreeMap<K, Slot<V>>>,
}

#[derive(Debug, Default)]
struct Slot<V> {
    last_write: u64,
    value: V,
}

impl<T: Ord, K: Ord, V: Default> FairTable<T, K, V> {
    pub fn new(max_entries: usize) -> Self {
        FairTable { max_entries, entries: 0, writes: 0, tenants: BTreeMap::new() }
    }

    /// Returns a value for writing. A new one is the default.
    pub fn entry(&mut self, tenant: T, key: K) -> &mut V {
        if self.get::<K>(&tenant, &key).is_none() {
            if self.entries >= self.max_entries {
                self.make_room();
            }
            self.entries += 1;
        }
        self.writes += 1;
        let slot = self.tenants.entry(tenant).or_default().entry(key).or_default();
        slot.last_write = self.writes;
        &mut slot.value
    }

    pub fn get<Q: Ord + ?Sized>(&self, tenant: &T, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.tenants.get(tenant)?.get(key).map(|slot| &slot.value)
    }

    pub fn of_tenant(&self, tenant: &T) -> Vec<(&K, &V)> {
        self.tenants.get(tenant).into_iter().flatten().map(|(key, slot)| (key, &slot.value)).collect()
    }

    pub fn all(&self) -> Vec<(&T, &K, &V)> {
        let mut all = Vec::with_capacity(self.entries);
        for (tenant, slots) in &self.tenants {
            all.extend(slots.iter().map(|(key, slot)| (tenant, key, &slot.value)));
        }
        all
    }

    /// Removes an eighth of the entries of a tenant at once, which amortises the search.
    fn make_room(&mut self) {
        let Some(largest) = self.tenants.values_mut().max_by_key(|slots| slots.len()) else { return };
        let mut writes = Vec::from_iter(largest.values().map(|slot| slot.last_write));
        writes.sort_unstable();
        let last_removed = writes.len() / 8;
        largest.retain(|_, slot| slot.last_write > writes[last_removed]);
        self.entries -= writes.len() - largest.len();
        self.tenants.retain(|_, slots| !slots.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_displaces_only_the_oldest_entries_of_its_own_tenant() {
        let mut table = FairTable::<char, u32, u32>::new(100);
        for key in 1..=1000 {
            *table.entry('a', key / 100) += 1;
            *table.entry('b', 0) += 1;
            *table.entry('b', key) += 1;
            assert!(table.all().len() <= 100);
        }
        assert_eq!(table.of_tenant(&'a').into_iter().map(|(_, count)| *count).sum::<u32>(), 1000);
        assert_eq!([0_u32, 1, 1000].map(|key| table.get(&'b', &key).copied()), [Some(1000), None, Some(1)]);

        for tenant in '\u{100}'..'\u{200}' {
            *table.entry(tenant, 0) += 1;
        }
        assert_eq!((table.all().len(), table.tenants.len()), (100, 100));
    }
}
