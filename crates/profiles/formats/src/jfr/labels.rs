//! The labels of the client's threads. Events refer to them by context id.
//!
//! | message | fields |
//! |---|---|
//! | LabelsSnapshot | contexts 1: map of int64 to Context; strings 2: map of int64 to text |
//! | Context | labels 1: map of int64 to int64, indexes of strings |

use flamestore_codec::fields::{Broken, FieldValue, Fields};
use hashbrown::HashMap;

/// Maximum number of labels that are read per context. This exceeds all limits for labels of a sample, so such samples
/// are still rejected.
const MAX_LABELS: usize = 256;

type Map<T> = HashMap<u64, T, foldhash::fast::RandomState>;

/// Texts by index and labels by context id.
#[derive(Debug, Default)]
pub(super) struct LabelsSnapshot {
    contexts: Map<Vec<(u64, u64)>>,
    strings: Map<String>,
}

impl LabelsSnapshot {
    pub(super) fn read(message: &[u8]) -> Result<Self, Broken> {
        let mut snapshot = LabelsSnapshot::default();
        for field in Fields::of(message) {
            let (number, FieldValue::Bytes(entry)) = field? else { continue };
            let (key, value) = entry_of(entry)?;
            match (number, value) {
                (1, FieldValue::Bytes(context)) => {
                    let mut labels = Vec::new();
                    for field in Fields::of(context) {
                        let (1, FieldValue::Bytes(entry)) = field? else { continue };
                        let (key, value) = entry_of(entry)?;
                        if labels.len() < MAX_LABELS {
                            labels.push((key, value.number()));
                        }
                    }
                    snapshot.contexts.insert(key, labels);
                }
                (2, FieldValue::Bytes(text)) => {
                    snapshot.strings.insert(key, String::from_utf8_lossy(text).into_owned());
                }
                _ => {}
            }
        }
        Ok(snapshot)
    }

    /// Returns the text with this index, or `None` if it is missing or empty.
    pub(super) fn text(&self, index: i64) -> Option<&str> {
        self.strings.get(&(index as u64)).map(String::as_str).filter(|text| !text.is_empty())
    }

    /// Returns the labels of a context in the order of the snapshot.
    pub(super) fn labels(&self, context: i64) -> impl Iterator<Item = (&str, &str)> {
        let pairs = self.contexts.get(&(context as u64)).map_or(&[][..], Vec::as_slice);
        pairs.iter().filter_map(|(key, value)| Some((self.text(*key as i64)?, self.text(*value as i64)?)))
    }
}

/// Returns the key and value of a map entry.
fn entry_of(message: &[u8]) -> Result<(u64, FieldValue<'_>), Broken> {
    let mut key = 0;
    let mut value = FieldValue::Bytes(&[]);
    for field in Fields::of(message) {
        match field? {
            (1, k) => key = k.number(),
            (2, v) => value = v,
            _ => {}
        }
    }
    Ok((key, value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_messages::{bytes, number};

    #[test]
    fn a_context_has_a_set_of_labels() {
        let entry = |key: u64, value: Vec<u8>| [number(1, key), value].concat();
        let context = bytes(1, entry(1, number(2, 2)));
        let message = [
            bytes(1, entry(7, bytes(2, context))),
            bytes(2, entry(1, bytes(2, "thread"))),
            bytes(2, entry(2, bytes(2, "main"))),
        ]
        .concat();
        let snapshot = LabelsSnapshot::read(&message).unwrap();
        assert_eq!(snapshot.labels(7).collect::<Vec<_>>(), [("thread", "main")]);
        assert_eq!(snapshot.labels(8).count(), 0);
        assert_eq!(snapshot.text(2), Some("main"));
        assert!(LabelsSnapshot::read(b"\x0a\x05").is_err());
    }
}
