//! The labels of many series in little memory. Each distinct label is stored once, and a series takes four bytes for each
//! of its labels.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

use crate::labels::{Label, LabelLookup, Labels};

/// The counters of an `Arc`, and the average that the allocator adds to a short text.
const TEXT_OVERHEAD_BYTES: usize = 24;

/// A list of label sets. The caller must keep the total number of their labels below 2^32.
#[derive(Debug, Default)]
pub struct PackedLabels {
    distinct: Vec<Label>,
    /// Indexes in `distinct` by name and value.
    index: HashTable<u32>,
    /// Each name, with the position that it had in the first set with it. It has the same position in most others.
    names: HashTable<(Arc<str>, usize)>,
    hasher: RandomState,
    /// The labels of all sets, as indexes in `distinct`.
    ids: Vec<u32>,
    /// The end of each set in `ids`.
    ends: Vec<u32>,
    text_bytes: usize,
}

impl PackedLabels {
    /// Adds a set whose labels are sorted by name. `label` returns the name and the value at a position, or `None` if the
    /// caller knows that the previous set has the same label there. `text` converts those that are not known yet.
    pub fn push<'a, T: AsRef<[u8]> + ?Sized + 'a, E>(
        &mut self,
        len: usize,
        label: impl Fn(usize) -> Option<(&'a T, &'a T)>,
        text: impl Fn(&T) -> Result<Arc<str>, E>,
    ) -> Result<(), E> {
        if self.ids.capacity() - self.ids.len() < len {
            self.ids.reserve_exact(len.max(self.ids.len() / 4));
        }
        let previous = self.range(self.ends.len().saturating_sub(1));
        for position in 0..len {
            let above = self.ids[previous.clone()].get(position).copied();
            let id = match label(position) {
                Some((name, value)) => self.intern(name, value, position, above, &text).map(Some),
                None => Ok(above),
            };
            let id = id.inspect_err(|_| self.ids.truncate(previous.end))?;
            self.ids.extend(id);
        }
        self.ends.push(self.ids.len() as u32);
        Ok(())
    }

    pub fn push_labels(&mut self, labels: &Labels) {
        let all = labels.iter().as_slice();
        let label = |position: usize| Some((&*all[position].name, &*all[position].value));
        let Ok(()) = self.push(all.len(), label, |text: &str| Ok::<_, std::convert::Infallible>(text.into()));
    }

    fn intern<T: AsRef<[u8]> + ?Sized, E>(
        &mut self,
        name: &T,
        value: &T,
        position: usize,
        above: Option<u32>,
        text: impl Fn(&T) -> Result<Arc<str>, E>,
    ) -> Result<u32, E> {
        let PackedLabels { distinct, index, names, hasher, text_bytes, .. } = self;
        let bytes = (name.as_ref(), value.as_ref());
        let is_same = |id: &u32| texts(&distinct[*id as usize]) == bytes;
        // Consecutive series have most labels in common.
        if let Some(id) = above.filter(is_same).or_else(|| index.find(hasher.hash_one(bytes), is_same).copied()) {
            return Ok(id);
        }
        let name_hash = hasher.hash_one(bytes.0);
        let name = match names.find(name_hash, |(known, _)| known.as_bytes() == bytes.0) {
            Some((known, _)) => known.clone(),
            None => {
                let name = text(name)?;
                names.insert_unique(name_hash, (name.clone(), position), |(name, _)| hasher.hash_one(name.as_bytes()));
                *text_bytes += TEXT_OVERHEAD_BYTES + name.len();
                name
            }
        };
        let id = distinct.len() as u32;
        distinct.push(Label { name, value: text(value)? });
        *text_bytes += TEXT_OVERHEAD_BYTES + bytes.1.len();
        let hash = |id: &u32| hasher.hash_one(texts(&distinct[*id as usize]));
        index.insert_unique(hash(&id), id, hash);
        Ok(id)
    }

    fn range(&self, set: usize) -> std::ops::Range<usize> {
        let end_of = |set: Option<usize>| set.and_then(|set| self.ends.get(set)).map_or(0, |end| *end as usize);
        let end = end_of(Some(set));
        end_of(set.checked_sub(1)).min(end)..end
    }

    /// Returns a set by its position. It is empty if there is no such set.
    pub fn get(&self, set: usize) -> LabelsRef<'_> {
        LabelsRef { all: self, ids: &self.ids[self.range(set)] }
    }

    /// The number of sets.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// The total number of labels of all sets.
    pub fn label_count(&self) -> usize {
        self.ids.len()
    }

    /// Heap memory in bytes.
    pub fn bytes(&self) -> usize {
        self.distinct.capacity() * size_of::<Label>()
            + self.index.allocation_size()
            + self.names.allocation_size()
            + (self.ids.capacity() + self.ends.capacity()) * size_of::<u32>()
            + self.text_bytes
    }
}

fn texts(label: &Label) -> (&[u8], &[u8]) {
    (label.name.as_bytes(), label.value.as_bytes())
}

/// One set of [`PackedLabels`].
#[derive(Debug, Clone, Copy)]
pub struct LabelsRef<'a> {
    all: &'a PackedLabels,
    ids: &'a [u32],
}

impl<'a> LabelsRef<'a> {
    /// The labels, sorted by name.
    pub fn iter(self) -> impl ExactSizeIterator<Item = &'a Label> {
        self.ids.iter().map(|id| &self.all.distinct[*id as usize])
    }

    pub fn label(self, name: &str) -> Option<&'a Label> {
        let PackedLabels { distinct, names, hasher, .. } = self.all;
        let (name, usual) = names.find(hasher.hash_one(name.as_bytes()), |(known, _)| **known == *name)?;
        let at = |id: &u32| &distinct[*id as usize];
        // All labels with a name share its text.
        let has_name = |label: &&Label| Arc::ptr_eq(&label.name, name);
        self.ids.get(*usual).map(at).filter(has_name).or_else(|| self.ids.iter().map(at).find(has_name))
    }

    /// Returns a copy, which shares the texts.
    pub fn to_labels(self) -> Labels {
        Labels::from_sorted(self.iter().cloned().collect())
    }
}

impl LabelLookup for LabelsRef<'_> {
    fn get(&self, name: &str) -> Option<&str> {
        self.label(name).map(|label| &*label.value)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn every_set_is_returned_as_it_was_added(
            sets in prop::collection::vec(prop::collection::btree_map("[a-d]", "[x-z]{1,2}", 0..5), 0..20),
        ) {
            let sets: Vec<Labels> = sets.into_iter().map(Labels::from_pairs).collect();
            let mut packed = PackedLabels::default();
            sets.iter().for_each(|labels| packed.push_labels(labels));
            prop_assert_eq!(packed.len(), sets.len());
            for (i, labels) in sets.iter().enumerate() {
                let found = packed.get(i);
                prop_assert_eq!(&found.to_labels(), labels);
                prop_assert_eq!(found.get("b"), labels.get("b"));
            }
            let distinct: std::collections::BTreeSet<&Label> = sets.iter().flatten().collect();
            prop_assert_eq!(packed.distinct.len(), distinct.len());
        }
    }
}
