//! Maps old ids to new ones. Both increase, so entries are packed to about one byte each. The table is written to disk
//! if memory is short.

use flamestore_memory::{Scratch, ScratchFile};
use flamestore_model::Fault;

use crate::merge::memory::{CountedMemory, Memory};

/// Number of ids that are packed together.
const GROUP_IDS: usize = 128;
/// Number of words that are written to disk at once.
const FLUSH_WORDS: usize = 32 << 10;

/// The packing of one group of ids. The i-th id is `first`, plus `i` if `climbs`, plus a number of `width` bits.
#[derive(Debug, Clone, Copy)]
struct Group {
    /// Offset in words.
    at: u64,
    first: u32,
    width: u8,
    climbs: bool,
}

/// A complete table.
#[derive(Debug)]
pub(crate) struct Ids {
    groups: Vec<Group>,
    words: Words,
    len: usize,
    _held: CountedMemory,
}

#[derive(Debug)]
enum Words {
    InMemory(Vec<u64>),
    /// The file, the index of the last group that was read, and its words.
    Spilled(ScratchFile, usize, Vec<u64>),
}

/// Builds a table.
#[derive(Debug)]
pub(crate) struct IdsBuilder {
    groups: Vec<Group>,
    /// The words that are not written to the file yet.
    words: Vec<u64>,
    file: Option<ScratchFile>,
    written: u64,
    open: Vec<u32>,
    last: u32,
    len: usize,
    spill: Scratch,
    memory: Memory,
    held: CountedMemory,
}

impl IdsBuilder {
    pub(crate) fn new(spill: &Scratch, memory: &Memory) -> Self {
        IdsBuilder {
            groups: Vec::new(),
            words: Vec::new(),
            file: None,
            written: 0,
            open: Vec::with_capacity(GROUP_IDS),
            last: 0,
            len: 0,
            spill: spill.clone(),
            memory: memory.clone(),
            held: memory.hold(0),
        }
    }

    /// Adds the new id of the next old id. It must not be less than the previous one.
    pub(crate) fn push(&mut self, id: u32) -> Result<(), Fault> {
        debug_assert!(id >= self.last);
        self.last = id;
        self.len += 1;
        self.open.push(id);
        if self.open.len() == GROUP_IDS { self.pack() } else { Ok(()) }
    }

    /// Skips the next old id, which is not used.
    pub(crate) fn skip(&mut self) -> Result<(), Fault> {
        self.push(self.last)
    }

    fn pack(&mut self) -> Result<(), Fault> {
        let Some(&first) = self.open.first() else { return Ok(()) };
        // Consecutive ids usually stay consecutive. Then no bits are needed.
        let climbs = self.open.windows(2).all(|pair| pair[0] < pair[1]);
        let rest = |i: usize, id: u32| id - first - if climbs { i as u32 } else { 0 };
        let most = self.open.iter().enumerate().map(|(i, id)| rest(i, *id)).max().unwrap_or(0);
        let width = (u32::BITS - most.leading_zeros()) as usize;
        let at = self.written + self.words.len() as u64;
        self.groups.push(Group { at, first, width: width as u8, climbs });
        let start = self.words.len();
        self.words.resize(start + (self.open.len() * width).div_ceil(64), 0);
        for (i, id) in self.open.iter().enumerate() {
            put(&mut self.words[start..], i * width, width, u64::from(rest(i, *id)));
        }
        self.open.clear();
        if self.file.is_none() && self.words.len() > FLUSH_WORDS && self.memory.is_short() {
            self.file = Some(self.spill.file()?);
        }
        if self.words.len() >= FLUSH_WORDS {
            self.flush()?;
        }
        if self.groups.len().is_multiple_of(64) {
            self.count();
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), Fault> {
        if let Some(file) = &mut self.file {
            for words in self.words.chunks(FLUSH_WORDS) {
                let bytes: Vec<u8> = words.iter().flat_map(|word| word.to_le_bytes()).collect();
                file.append(&bytes)?;
            }
            self.written += self.words.len() as u64;
            self.words = Vec::new();
        }
        Ok(())
    }

    fn count(&mut self) {
        self.held.set(self.groups.capacity() * size_of::<Group>() + self.words.capacity() * 8);
    }

    pub(crate) fn finish(mut self) -> Result<Ids, Fault> {
        self.pack()?;
        self.flush()?;
        self.count();
        let words = match self.file {
            Some(file) => Words::Spilled(file, usize::MAX, Vec::new()),
            None => Words::InMemory(self.words),
        };
        Ok(Ids { groups: self.groups, words, len: self.len, _held: self.held })
    }
}

impl Ids {
    /// Returns the new id of an old one. Sequential access is fast, even on disk.
    pub(crate) fn get(&mut self, old: u32) -> Result<u32, Fault> {
        let (at, i) = (old as usize / GROUP_IDS, old as usize % GROUP_IDS);
        let group = match self.groups.get(at) {
            Some(group) if (old as usize) < self.len => *group,
            _ => return Err(Fault::internal("a merge asks for an id that there is not")),
        };
        let width = usize::from(group.width);
        let rest = match &mut self.words {
            _ if width == 0 => 0,
            Words::InMemory(words) => take(words.get(group.at as usize..).unwrap_or_default(), i * width, width),
            Words::Spilled(file, here, words) => {
                if *here != at {
                    let rows = (self.len - at * GROUP_IDS).min(GROUP_IDS);
                    let mut bytes = vec![0; (rows * width).div_ceil(64) * 8];
                    file.read_at(&mut bytes, group.at * 8)?;
                    words.clear();
                    let (chunks, _) = bytes.as_chunks::<8>();
                    words.extend(chunks.iter().map(|word| u64::from_le_bytes(*word)));
                    *here = at;
                }
                take(words, i * width, width)
            }
        };
        Ok(group.first + rest as u32 + if group.climbs { i as u32 } else { 0 })
    }
}

fn put(words: &mut [u64], bit: usize, width: usize, value: u64) {
    if width == 0 {
        return;
    }
    let (word, shift) = (bit / 64, bit % 64);
    words[word] |= value << shift;
    if shift + width > 64 {
        words[word + 1] |= value >> (64 - shift);
    }
}

fn take(words: &[u64], bit: usize, width: usize) -> u64 {
    let (word, shift) = (bit / 64, bit % 64);
    let at = |i: usize| words.get(i).copied().unwrap_or(0);
    let mut value = at(word) >> shift;
    if shift + width > 64 {
        value |= at(word + 1) << (64 - shift);
    }
    value & (u64::MAX >> (64 - width))
}

#[cfg(test)]
mod tests {
    use flamestore_memory::Budget;
    use proptest::prelude::*;

    use super::*;

    fn table(ids: &[u32], budget: u64) -> (Ids, tempfile::TempDir, Scratch) {
        let dir = tempfile::tempdir().unwrap();
        let spill = Scratch::new(dir.path(), "compactor.data_dir");
        let memory = Memory::of(budget, Budget::unlimited().empty());
        let _other = memory.hold(1000);
        let mut new_ids = IdsBuilder::new(&spill, &memory);
        ids.iter().for_each(|id| new_ids.push(*id).unwrap());
        (new_ids.finish().unwrap(), dir, spill)
    }

    proptest! {
        #[test]
        fn ids_round_trip(steps in proptest::collection::vec(prop_oneof![Just(1u32), 0..3u32, 0..100_000u32], 0..700)) {
            let ids: Vec<u32> = steps.iter().scan(0u32, |at, step| { *at += step; Some(*at) }).collect();
            let (mut table, _dir, _) = table(&ids, 1 << 20);
            for (old, new) in ids.iter().enumerate() {
                prop_assert_eq!(table.get(old as u32).unwrap(), *new);
            }
            prop_assert!(table.get(ids.len() as u32).is_err());
        }
    }

    #[test]
    fn a_table_is_written_to_disk_if_memory_is_short() {
        let ids: Vec<u32> = (0..2_000_000u64).map(|i| (i * 2000 + i % 7 * i % 1999) as u32).collect();
        let mut ids = ids;
        ids.sort_unstable();
        let (mut table, _dir, spill) = table(&ids, 0);
        assert!(spill.written_bytes() > 1_000_000, "{}", spill.written_bytes());
        for old in (0..ids.len()).step_by(97).chain([ids.len() - 1, 0]) {
            assert_eq!(table.get(old as u32).unwrap(), ids[old]);
        }
    }

    #[test]
    fn consecutive_ids_need_almost_no_memory() {
        let ids: Vec<u32> = (5..1_000_005).collect();
        let (table, _dir, _) = table(&ids, 1 << 30);
        assert!(matches!(&table.words, Words::InMemory(words) if words.is_empty()));
    }
}
