//! Shows names from profiles as harmless text, and finds the name that an agent means.

use std::hash::{DefaultHasher, Hasher};

use flamestore_limits::nearest::nearest;
use flamestore_model::Fault;
use flamestore_model::frame::{function_of, may_be_label, without_position};

/// The mark between the start of a shortened name and the hash of the whole name.
const SHORTENED: &str = "…#";
/// The size of the mark and the hash.
const SUFFIX_BYTES: usize = SHORTENED.len() + 8;
/// Maximum size of a name in a list or a sentence.
const MAX_QUOTED_BYTES: usize = 120;
const MAX_SUGGESTIONS: usize = 5;

/// Whether a character breaks a line, controls a terminal, is invisible, or changes the direction of text.
fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}')
        || matches!(c, '\u{2060}'..='\u{206f}' | '\u{feff}' | '\u{e0000}'..='\u{e01ef}')
}

/// Replaces hidden characters with their escapes in JSON, so a line of JSON keeps its meaning.
pub(crate) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_hidden(c) {
            out.extend(c.encode_utf16(&mut [0; 2]).iter().map(|unit| format!("\\u{unit:04x}")));
        } else {
            out.push(c);
        }
    }
    out
}

/// Escapes a text. If it is too long, its end is replaced by a hash, which [`function`] accepts as the name.
pub(crate) fn shown(text: &str, max_bytes: usize) -> String {
    let mut out = escaped(text);
    if out.len() > max_bytes {
        out.truncate(out.floor_char_boundary(max_bytes.saturating_sub(SUFFIX_BYTES)));
        out += &suffix(text);
    }
    out
}

fn suffix(name: &str) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(name.as_bytes());
    format!("{SHORTENED}{:08x}", hasher.finish() as u32)
}

/// Returns a short form of a name that stays valid as the argument `function`.
pub(crate) fn argument(name: &str) -> String {
    if name.len() > 2 * MAX_QUOTED_BYTES { shown(name, MAX_QUOTED_BYTES) } else { name.to_owned() }
}

/// Returns a name in quotes, for a sentence.
pub(crate) fn quoted(name: &str) -> String {
    format!("\"{}\"", shown(name, MAX_QUOTED_BYTES).replace('"', "\\\""))
}

/// Returns a name for a column that is not the last one. It has quotes if it could look like several cells.
pub(crate) fn word(name: &str) -> String {
    let is_plain = !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || matches!(c, '"' | ','));
    if is_plain { shown(name, MAX_QUOTED_BYTES) } else { quoted(name) }
}

/// Lists the first names, and counts the others.
pub(crate) fn list<'a>(names: impl IntoIterator<Item = &'a str>, max: usize) -> String {
    let mut names = names.into_iter();
    let first: Vec<String> = names.by_ref().take(max).map(word).collect();
    match names.count() {
        0 if first.is_empty() => "-".to_owned(),
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}

fn containing<'a>(asked: &str, known: &[&'a str]) -> Vec<&'a str> {
    let asked = asked.to_lowercase();
    known.iter().copied().filter(|name| name.to_lowercase().contains(&asked)).collect()
}

/// Returns the known names that are most like an unknown one, or else the first ones.
pub(crate) fn suggestions(asked: &str, known: &[&str]) -> String {
    let mut near = containing(asked, known);
    near.extend(nearest(asked, known.iter().copied()).filter(|name| !near.contains(name)));
    if near.is_empty() {
        format!("there are {}", list(known.iter().copied(), MAX_SUGGESTIONS))
    } else {
        format!("did you mean {}", list(near, MAX_SUGGESTIONS))
    }
}

fn is_bare_name_of(asked: &str, label: &str) -> bool {
    may_be_label(label) && without_position(label) == asked
}

/// Finds a function by its name, by the name as an answer showed it, or by a part that only it has.
pub(crate) fn function<'a>(asked: &'a str, known: &[&'a str]) -> Result<&'a str, Fault> {
    let is_shown =
        |name: &&&str| escaped(name) == asked || (asked.contains(SHORTENED) && asked.ends_with(&suffix(name)));
    if let Some(name) = known.iter().find(|name| **name == asked).or_else(|| known.iter().find(is_shown)) {
        return Ok(name);
    }
    if known.iter().any(|name| function_of(name) == asked || is_bare_name_of(asked, name)) {
        return Ok(asked);
    }
    let problem = match containing(asked, known)[..] {
        [name] => return Ok(name),
        [] => "no function is named",
        _ => "several functions contain",
    };
    let (near, asked) = (suggestions(asked, known), quoted(asked));
    Err(Fault::invalid(format!("{problem} {asked}; {near}. Search with top_functions and name_filter")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_become_escapes_that_json_reads_back() {
        let name = "a\nb\u{1b}[2J\u{2028}\u{202e}\u{e0041}é";
        assert_eq!(escaped(name), r"a\u000ab\u001b[2J\u2028\u202e\udb40\udc41é");
        assert_eq!(serde_json::from_str::<String>(&format!("\"{}\"", escaped(name))).unwrap(), name);
    }

    #[test]
    fn a_function_is_found_by_each_form_that_answers_show() {
        let (first, second) = ("é".repeat(900) + "1", "é".repeat(900) + "2");
        let known = [first.as_str(), second.as_str(), "a\nb", "xml.Encode", "xml.EncodeToken"];
        assert!(shown(&second, 101).len() <= 101);
        for (asked, meant) in [
            (shown(&second, 101), second.as_str()),
            (argument(&first), first.as_str()),
            (escaped("a\nb"), "a\nb"),
            ("xml.Encode".to_owned(), "xml.Encode"),
            ("token".to_owned(), "xml.EncodeToken"),
        ] {
            assert_eq!(function(&asked, &known).unwrap(), meant);
        }
        let error = |asked| function(asked, &known).unwrap_err().to_string();
        assert!(
            error("xml").starts_with("several functions contain \"xml\"; did you mean xml.Encode, xml.EncodeToken.")
        );
        assert!(error("xml.Encdoe").starts_with("no function is named \"xml.Encdoe\"; did you mean xml.Encode."));
    }
}
