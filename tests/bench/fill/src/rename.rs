//! Replaces names. A new name is as long as the old one, so it can replace the bytes of an encoded page.

use std::borrow::Cow;
use std::collections::BTreeMap;

use regex::bytes::{Captures, Regex};
use serde::Deserialize;

use crate::Result;

/// New names by old ones, which may be parts of strings. They must keep the order of the rows.
#[derive(Deserialize)]
#[serde(try_from = "Option<BTreeMap<String, String>>")]
pub(crate) struct Renames {
    new_names: BTreeMap<Vec<u8>, String>,
    /// `None` if there are none.
    old_names: Option<Regex>,
}

impl TryFrom<Option<BTreeMap<String, String>>> for Renames {
    type Error = String;

    fn try_from(names: Option<BTreeMap<String, String>>) -> Result<Self, String> {
        let mut names = names.unwrap_or_default();
        if let Some((old, new)) = names.iter().find(|(old, new)| old.len() != new.len()) {
            return Err(format!("{old:?} and {new:?} differ in length"));
        }
        names.retain(|old, new| old != new);
        // In reverse, a name is tried before its prefixes.
        let choices: Vec<String> = names.keys().rev().map(|old| regex::escape(old)).collect();
        let old_names = (!choices.is_empty()).then(|| Regex::new(&choices.join("|"))).transpose();
        Ok(Renames {
            old_names: old_names.map_err(|e| e.to_string())?,
            new_names: names.into_iter().map(|(old, new)| (old.into_bytes(), new)).collect(),
        })
    }
}

impl Renames {
    pub(crate) fn is_empty(&self) -> bool {
        self.old_names.is_none()
    }

    pub(crate) fn of_text(&self, text: &str) -> Result<String> {
        Ok(String::from_utf8(self.apply(text.as_bytes()).into_owned())?)
    }

    /// The result is borrowed if nothing has changed.
    pub(crate) fn apply<'a>(&self, bytes: &'a [u8]) -> Cow<'a, [u8]> {
        let Some(old_names) = &self.old_names else { return Cow::Borrowed(bytes) };
        old_names.replace_all(bytes, |found: &Captures<'_>| &self.new_names[&found[0]])
    }
}
