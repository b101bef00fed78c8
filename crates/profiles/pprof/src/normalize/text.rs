//! Reads and adds strings during normalising.

use std::ops::Range;

use foldhash::fast::RandomState;
use hashbrown::HashTable;
use std::hash::BuildHasher;

use crate::profile::StrRef;

pub(super) fn range(s: StrRef) -> Range<usize> {
    s.offset as usize..s.offset as usize + s.len as usize
}

pub(super) fn bytes(text: &[u8], s: StrRef) -> &[u8] {
    text.get(range(s)).unwrap_or_default()
}

/// Returns the string that was appended to `text` at `start`. If offsets would exceed 32 bits, removes it and returns
/// `None`.
pub(super) fn appended(text: &mut Vec<u8>, start: usize) -> Option<StrRef> {
    if text.len() > u32::MAX as usize {
        text.truncate(start);
        return None;
    }
    Some(StrRef { offset: start as u32, len: (text.len() - start) as u32 })
}

/// A set of strings, compared by text. Each lookup hashes the whole string. Call it once per [`StrRef`] and not for
/// each use; otherwise a file with many uses of one long string takes quadratic time.
#[derive(Default)]
pub(super) struct Texts {
    hasher: RandomState,
    set: HashTable<StrRef>,
}

impl Texts {
    /// Returns the string in this set with the same text as `s`. Adds and returns `s` if there is none.
    pub(super) fn intern(&mut self, text: &[u8], s: StrRef) -> StrRef {
        let (hasher, content) = (&self.hasher, bytes(text, s));
        let same = |member: &StrRef| bytes(text, *member) == content;
        let rehash = |member: &StrRef| hasher.hash_one(bytes(text, *member));
        *self.set.entry(hasher.hash_one(content), same, rehash).or_insert(s).get()
    }
}
