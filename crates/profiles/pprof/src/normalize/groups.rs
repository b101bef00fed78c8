//! Groups samples by their text labels. Span and trace ids become columns, and numeric labels are dropped.
//!
//! A label without text is numeric. `profile_id` is the old name of `span_id`. Ids must have 16 (span) or 32 (trace)
//! hexadecimal digits and are ignored otherwise. If a sample has several labels with the same name, the one whose text
//! comes first in the file is kept.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashTable};

use super::text::{self, Texts};
use crate::profile::{Profile, SampleLabel, StrRef};

/// The group of each row.
pub(super) struct Labelled {
    /// One entry per row. Empty if no row has labels; then all rows are in group 0.
    pub(super) rows: Vec<RowLabels>,
    /// The labels of each group, sorted by name.
    pub(super) groups: Vec<Vec<(StrRef, StrRef)>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(super) struct RowLabels {
    pub(super) group: u32,
    pub(super) span_id: u64,
    pub(super) trace_id: u128,
}

pub(super) fn by_labels(profile: &Profile) -> Labelled {
    if profile.labels.is_empty() {
        return Labelled { rows: Vec::new(), groups: vec![Vec::new()] };
    }
    let words = Words::of(profile);
    let mut grouping = Grouping::default();
    let rows = profile.samples.iter().map(|s| grouping.labels_of_row(profile, &words, profile.labels_of(s))).collect();
    Labelled { rows, groups: grouping.groups }
}

/// The meaning of a label key.
#[derive(Clone, Copy)]
enum Meaning {
    Span,
    Trace,
    /// A series label, with the rank of its name among all sorted names.
    Name(u32),
}

/// The strings of labels. Equal texts have the same [`StrRef`], so that labels can be compared without reading the
/// text.
struct Words {
    one_for_text: HashMap<StrRef, StrRef, RandomState>,
    keys: HashMap<StrRef, Meaning, RandomState>,
}

impl Words {
    fn of(profile: &Profile) -> Self {
        let mut texts = Texts::default();
        let mut one_for_text = HashMap::default();
        let mut names: Vec<StrRef> = Vec::new();
        let mut keys = HashMap::default();
        for label in profile.labels.iter().filter(|l| l.text.len > 0) {
            for s in [label.key, label.text] {
                one_for_text.entry(s).or_insert_with(|| texts.intern(&profile.text, s));
            }
            let key = one_for_text.get(&label.key).copied().unwrap_or(label.key);
            keys.entry(key).or_insert_with(|| match profile.bytes_of(key) {
                b"span_id" | b"profile_id" => Meaning::Span,
                b"trace_id" => Meaning::Trace,
                _ => {
                    names.push(key);
                    Meaning::Name(0)
                }
            });
        }
        names.sort_unstable_by_key(|name| text::bytes(&profile.text, *name));
        for (rank, name) in (0..).zip(names) {
            keys.insert(name, Meaning::Name(rank));
        }
        Words { one_for_text, keys }
    }

    fn one(&self, s: StrRef) -> StrRef {
        self.one_for_text.get(&s).copied().unwrap_or(s)
    }
}

#[derive(Default)]
struct Grouping {
    groups: Vec<Vec<(StrRef, StrRef)>>,
    known: HashTable<u32>,
    hasher: RandomState,
    /// Buffer for the labels of the current row: rank of the name, name, text.
    named: Vec<(u32, StrRef, StrRef)>,
}

impl Grouping {
    fn labels_of_row(&mut self, profile: &Profile, words: &Words, labels: &[SampleLabel]) -> RowLabels {
        let mut row = RowLabels::default();
        self.named.clear();
        for label in labels.iter().filter(|l| l.text.len > 0) {
            let (key, value) = (words.one(label.key), words.one(label.text));
            match words.keys.get(&key) {
                Some(Meaning::Span) if row.span_id == 0 => {
                    row.span_id = hex::<16>(profile.bytes_of(value)).map_or(0, |id| id as u64);
                }
                Some(Meaning::Trace) if row.trace_id == 0 => {
                    row.trace_id = hex::<32>(profile.bytes_of(value)).unwrap_or(0);
                }
                Some(Meaning::Name(rank)) => self.named.push((*rank, key, value)),
                _ => {}
            }
        }
        self.named.sort_unstable_by_key(|(rank, _, value)| (*rank, value.offset));
        self.named.dedup_by_key(|(rank, ..)| *rank);
        row.group = self.group_of_named();
        row
    }

    fn group_of_named(&mut self) -> u32 {
        let (hasher, groups) = (&self.hasher, &self.groups);
        let hash =
            |labels: &mut dyn Iterator<Item = (StrRef, StrRef)>| labels.fold(0, |h, pair| hasher.hash_one((h, pair)));
        let labels_of_group = || self.named.iter().map(|(_, name, value)| (*name, *value));
        let hashed: u64 = hash(&mut labels_of_group());
        let same = |group: &u32| groups[*group as usize].iter().copied().eq(labels_of_group());
        if let Some(group) = self.known.find(hashed, same) {
            return *group;
        }
        let group = groups.len() as u32;
        let labels = labels_of_group().collect();
        self.known.insert_unique(hashed, group, |g| hash(&mut groups[*g as usize].iter().copied()));
        self.groups.push(labels);
        group
    }
}

/// Parses exactly `DIGITS` hexadecimal digits.
fn hex<const DIGITS: usize>(digits: &[u8]) -> Option<u128> {
    if digits.len() != DIGITS {
        return None;
    }
    digits.iter().try_fold(0, |id: u128, b| Some(id << 4 | u128::from(char::from(*b).to_digit(16)?)))
}

#[cfg(test)]
mod tests {
    use super::hex;

    #[test]
    fn ids_have_the_exact_number_of_hexadecimal_digits() {
        assert_eq!(hex::<16>(b"00000000000000ff"), Some(255));
        assert_eq!(hex::<16>(b"FFFFFFFFFFFFFFFF"), Some(u128::from(u64::MAX)));
        assert_eq!(hex::<32>(b"ffffffffffffffffffffffffffffffff"), Some(u128::MAX));
        for bad in [&b""[..], b"ff", b"000000000000000g", b"+000000000000001", b"00000000000000000"] {
            assert_eq!(hex::<16>(bad), None);
        }
    }
}
