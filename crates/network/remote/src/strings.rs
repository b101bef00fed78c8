//! Encodes strings and labels as ids. Each message has a table with every string once.

use std::collections::HashMap;

use flamestore_model::{Fault, Label, LabelSet, Labels};
use flamestore_proto::flamestore::internal::v1 as wire;
use flamestore_stacks::Strings;

/// Collects the strings of a message. Id 0 is the empty string.
#[derive(Default)]
pub(crate) struct Table {
    strings: Strings,
    ids: HashMap<Box<str>, u32>,
}

impl Table {
    pub(crate) fn id(&mut self, text: &str) -> u32 {
        if text.is_empty() {
            return 0;
        }
        if let Some(id) = self.ids.get(text) {
            return *id;
        }
        let id = self.strings.push(text);
        self.ids.insert(text.into(), id);
        id
    }

    pub(crate) fn labels<'a>(&mut self, labels: impl IntoIterator<Item = &'a Label>) -> wire::LabelSet {
        wire::LabelSet {
            strings: labels.into_iter().flat_map(|l| [&l.name, &l.value]).map(|text| self.id(text)).collect(),
        }
    }

    pub(crate) fn finish(self) -> Option<wire::StringTable> {
        Some(to_wire(&self.strings))
    }
}

/// Encodes all strings except string 0, which always exists.
pub(crate) fn to_wire(strings: &Strings) -> wire::StringTable {
    let mut text = Vec::with_capacity(strings.text_len());
    let mut lengths = Vec::with_capacity(strings.len());
    for id in 1..strings.len() as u32 {
        let one = strings.get(id);
        text.extend_from_slice(one.as_bytes());
        lengths.push(one.len() as u32);
    }
    wire::StringTable { text: text.into(), lengths }
}

pub(crate) fn from_wire(table: Option<wire::StringTable>) -> Result<Strings, Fault> {
    let wire::StringTable { text, lengths } = table.unwrap_or_default();
    let mut rest = std::str::from_utf8(&text).map_err(|e| malformed("a string table").caused_by(e))?;
    let mut strings = Strings::with_capacity(lengths.len(), text.len());
    for length in lengths {
        let (string, remaining) = rest.split_at_checked(length as usize).ok_or_else(|| malformed("a string table"))?;
        strings.push(string);
        rest = remaining;
    }
    if rest.is_empty() { Ok(strings) } else { Err(malformed("a string table")) }
}

/// Returns the string of a received id. Fails if the id is not in the table.
pub(crate) fn get(strings: &Strings, id: u32) -> Result<&str, Fault> {
    if (id as usize) < strings.len() { Ok(strings.get(id)) } else { Err(malformed("a string index")) }
}

pub(crate) fn labels(strings: &Strings, set: Option<wire::LabelSet>) -> Result<Labels, Fault> {
    let ids = set.unwrap_or_default().strings;
    if !ids.len().is_multiple_of(2) {
        return Err(malformed("a set of labels"));
    }
    let pairs: Vec<(&str, &str)> = ids
        .chunks_exact(2)
        .map(|pair| Ok((get(strings, pair[0])?, get(strings, pair[1])?)))
        .collect::<Result<_, Fault>>()?;
    Ok(Labels::from_pairs(pairs))
}

/// Decodes labels without sorting them.
pub(crate) fn label_set(strings: &Strings, set: wire::LabelSet) -> Result<LabelSet, Fault> {
    if !set.strings.len().is_multiple_of(2) {
        return Err(malformed("a set of labels"));
    }
    let label = |pair: &[u32]| Ok(Label { name: get(strings, pair[0])?.into(), value: get(strings, pair[1])?.into() });
    set.strings.chunks_exact(2).map(label).collect()
}

/// Returns the error for a part of a message that cannot be decoded.
pub(crate) fn malformed(what: &str) -> Fault {
    Fault::corrupt(format!("{what} from another process cannot be decoded: its version may be incompatible"))
}

/// Decodes bytes of a fixed length, such as an id.
pub(crate) fn fixed<const N: usize>(bytes: &[u8], what: &str) -> Result<[u8; N], Fault> {
    bytes.try_into().map_err(|_| malformed(what))
}
