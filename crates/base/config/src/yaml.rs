//! A YAML tree with line numbers for error messages.

use std::fmt;
use std::ops::Range;

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Number, Value};
use serde_saphyr::Spanned;

use crate::expand::Variables;

/// Largest file that is read, in bytes.
pub(crate) const MAX_FILE_BYTES: usize = 64 << 20;

/// A value with the line its key stands on (from 1; 0 where it is not known).
#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub line: u64,
    pub content: Content,
}

#[derive(Debug, Clone)]
pub(crate) enum Content {
    Map(Vec<(String, Node)>),
    List(Vec<Content>),
    Scalar(Value),
    /// A number or a boolean, whose text can differ from the usual form of its value: `1.10`, `007`, `no`. Until
    /// [`Content::complete`], a text is one too.
    Literal {
        value: Value,
        at: Range<usize>,
        text: String,
    },
}

impl Content {
    /// Passes the value to `set`. Numbers and booleans are first offered as they were typed, so that a version `1.10` does
    /// not become `1.1`. If `set` refuses that, it gets what they mean in YAML.
    pub(crate) fn offer<E>(&self, mut set: impl FnMut(Value) -> Result<(), E>) -> Result<(), E> {
        let as_typed = |value: &Value, text: &str| match value.to_string() {
            usual if usual == text || text.is_empty() => value.clone(),
            _ => text.into(),
        };
        set(self.to_value(&as_typed)).or_else(|_| set(self.to_value(&|value, _| value.clone())))
    }

    /// Whether each key and each value occurs in `source`.
    pub(crate) fn occurs_in(&self, source: &str) -> bool {
        match self {
            Content::Map(entries) => {
                entries.iter().all(|(key, node)| source.contains(key) && node.content.occurs_in(source))
            }
            Content::List(items) => items.iter().all(|item| item.occurs_in(source)),
            Content::Scalar(Value::String(text)) | Content::Literal { text, .. } => source.contains(text),
            Content::Scalar(value) => value.is_null() || source.contains(&value.to_string()),
        }
    }

    fn to_value(&self, literal: &dyn Fn(&Value, &str) -> Value) -> Value {
        match self {
            Content::Map(entries) => {
                entries.iter().map(|(key, node)| (key.clone(), node.content.to_value(literal))).collect()
            }
            Content::List(items) => items.iter().map(|item| item.to_value(literal)).collect(),
            Content::Scalar(value) => value.clone(),
            Content::Literal { value, text, .. } => literal(value, text),
        }
    }

    fn located(spanned: Spanned<Content>) -> Self {
        let span = spanned.defined.span();
        match (spanned.value, span.byte_offset().zip(span.byte_len())) {
            (
                Content::Scalar(value @ (Value::Number(_) | Value::Bool(_) | Value::String(_))),
                Some((offset, length)),
            ) => Content::Literal { value, at: offset as usize..(offset + length) as usize, text: String::new() },
            (content, _) => content,
        }
    }

    /// Reads the literals from the source, and puts the variables into keys and texts.
    fn complete(&mut self, source: &str, variables: &Variables) -> Result<(), String> {
        match self {
            Content::Map(entries) => {
                for at in 0..entries.len() {
                    entries[at].1.content.complete(source, variables)?;
                    let Some(key) = variables.fill(&entries[at].0) else { continue };
                    if entries.iter().any(|(other, _)| *other == key) {
                        return Err(format!("line {}: a key is repeated", entries[at].1.line));
                    }
                    entries[at].0 = key;
                }
            }
            Content::List(items) => items.iter_mut().try_for_each(|item| item.complete(source, variables))?,
            Content::Scalar(Value::String(text)) => *self = Content::of_text(text, false, variables),
            Content::Scalar(_) => {}
            Content::Literal { value: Value::String(text), at, .. } => {
                let is_plain = source.get(at.clone()) == Some(text.as_str());
                *self = Content::of_text(text, is_plain, variables);
            }
            Content::Literal { at, text, .. } => *text = source.get(at.clone()).unwrap_or_default().to_owned(),
        }
        Ok(())
    }

    /// Without quotes, a text with variables can also be a number or a boolean, and is absent if it is empty.
    fn of_text(parsed: &str, is_plain: bool, variables: &Variables) -> Content {
        let Some(text) = variables.fill(parsed) else { return Content::Scalar(parsed.into()) };
        if is_plain && text.is_empty() {
            return Content::Scalar(Value::Null);
        }
        let is_word = text.chars().all(|c| c.is_ascii_alphanumeric() || "+-._".contains(c));
        if is_plain
            && is_word
            && let Ok(Content::Scalar(value @ (Value::Number(_) | Value::Bool(_)))) = serde_saphyr::from_str(&text)
        {
            return Content::Literal { value, at: 0..0, text };
        }
        Content::Scalar(text.into())
    }
}

/// Reads one document; an empty one is a null. The text has no byte-order mark.
pub(crate) fn parse(text: &str) -> Result<Content, String> {
    parse_with(text, &Variables::default())
}

/// Like [`parse`], for a text with the placeholders of variables.
pub(crate) fn parse_with(text: &str, variables: &Variables) -> Result<Content, String> {
    if text.len() > MAX_FILE_BYTES {
        return Err(format!("the file has more than {MAX_FILE_BYTES} bytes"));
    }
    let blank = |line: &str| {
        let line = line.trim();
        line.is_empty() || line.starts_with('#') || line == "---"
    };
    if text.split(['\n', '\r']).all(blank) {
        return Ok(Content::Scalar(Value::Null));
    }
    let mut content: Content = serde_saphyr::from_str(text).map_err(|error| describe(&error))?;
    content.complete(text, variables)?;
    Ok(content)
}

/// The parser's own messages are not used, because they quote the file, which can have secrets.
fn describe(error: &serde_saphyr::Error) -> String {
    use serde_saphyr::Error::{Budget, DuplicateMappingKey, MultipleDocuments, UnknownAnchor};
    let what = match error.without_snippet() {
        DuplicateMappingKey { .. } => "a key is repeated",
        MultipleDocuments { .. } => "it has several documents: remove the `---`",
        UnknownAnchor { .. } => "unknown alias: quote a value that begins with `*`",
        Budget { .. } => "it is too large or too deeply nested",
        _ => "check indentation, brackets and quotes",
    };
    match error.location() {
        Some(place) => format!("line {}, column {}: {what}", place.line(), place.column()),
        None => what.to_owned(),
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        d.deserialize_any(ContentVisitor)
    }
}

struct ContentVisitor;

impl<'de> Visitor<'de> for ContentVisitor {
    type Value = Content;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map, a list or a scalar")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Content, A::Error> {
        let mut entries = Vec::new();
        while let Some(key) = map.next_key::<Spanned<String>>()? {
            let content = Content::located(map.next_value()?);
            entries.push((key.value, Node { line: key.referenced.line(), content }));
        }
        Ok(Content::Map(entries))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Content, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element()? {
            items.push(Content::located(item));
        }
        Ok(Content::List(items))
    }

    fn visit_bool<E: Error>(self, v: bool) -> Result<Content, E> {
        Ok(Content::Scalar(Value::Bool(v)))
    }

    fn visit_i64<E: Error>(self, v: i64) -> Result<Content, E> {
        Ok(Content::Scalar(Value::from(v)))
    }

    fn visit_u64<E: Error>(self, v: u64) -> Result<Content, E> {
        Ok(Content::Scalar(Value::from(v)))
    }

    fn visit_f64<E: Error>(self, v: f64) -> Result<Content, E> {
        Number::from_f64(v).map(|n| Content::Scalar(Value::Number(n))).ok_or_else(|| E::custom("not a finite number"))
    }

    fn visit_str<E: Error>(self, v: &str) -> Result<Content, E> {
        Ok(Content::Scalar(Value::from(v)))
    }

    fn visit_string<E: Error>(self, v: String) -> Result<Content, E> {
        Ok(Content::Scalar(Value::from(v)))
    }

    fn visit_unit<E: Error>(self) -> Result<Content, E> {
        Ok(Content::Scalar(Value::Null))
    }

    fn visit_none<E: Error>(self) -> Result<Content, E> {
        Ok(Content::Scalar(Value::Null))
    }

    fn visit_some<D: Deserializer<'de>>(self, d: D) -> Result<Content, D::Error> {
        d.deserialize_any(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn scalars_keep_their_kind_and_keys_their_line() {
        let Content::Map(entries) =
            parse("a: 5m\nb:\n  c: 0.05\n  d: [1, x]\ne: \"7\"\nf: true\ng:\nh: -3\ni: 720h").unwrap()
        else {
            panic!()
        };
        let lines: Vec<_> = entries.iter().map(|(k, n)| (k.as_str(), n.line)).collect();
        assert_eq!(lines, [("a", 1), ("b", 2), ("e", 5), ("f", 6), ("g", 7), ("h", 8), ("i", 9)]);
        assert_eq!(
            Content::Map(entries).to_value(&|value, _| value.clone()),
            json!({"a": "5m", "b": {"c": 0.05, "d": [1, "x"]}, "e": "7", "f": true, "g": null, "h": -3, "i": "720h"})
        );
    }

    #[test]
    fn numbers_and_booleans_are_offered_as_typed_and_then_by_their_meaning() {
        let text = "# größe\r\na: &v 1.10 # note\r\nb: [0012345, 7, no, 1e56]\r\nc: *v\r\n";
        let mut offered = Vec::new();
        let _ = parse(text).unwrap().offer(|value| {
            offered.push(value);
            Err(())
        });
        assert_eq!(offered[0], json!({"a": "1.10", "b": ["0012345", 7, "no", "1e56"], "c": "1.10"}));
        assert_eq!(offered[1]["a"], 1.1);
    }

    #[test]
    fn empty_files_are_null_and_broken_ones_are_errors() {
        for empty in ["", "\n", "# nothing\n---\n"] {
            assert!(matches!(parse(empty), Ok(Content::Scalar(Value::Null))), "{empty:?}");
        }
        for broken in ["a: [", "a: 1\na: 2\n", "a: b: c"] {
            assert!(parse(broken).is_err(), "{broken:?}");
        }
    }
}
