//! Turns the bytes of a file into text, and checks that it can be the profiled one.

use flamestore_model::frame::without_position;

use crate::answer::{Absence, AbsenceReason};
use crate::cache::Cached;

/// Names that compilers give to code without a name in the source.
const GENERATED: [&str; 8] = ["", "anonymous", "closure", "func", "glob", "gowrap", "deferwrap", "init"];

/// The result of a request for a file.
pub(crate) enum Content {
    Text(String),
    Missing,
    TooLarge { max_bytes: usize },
    Binary,
}

impl Content {
    /// `body` is `None` if it has more than `max_bytes`.
    pub(crate) fn of(body: Option<Vec<u8>>, max_bytes: usize) -> Content {
        match body.as_deref().map(decode) {
            None => Content::TooLarge { max_bytes },
            Some(text) if text.contains('\0') => Content::Binary,
            Some(text) => Content::Text(text),
        }
    }

    /// Returns the text if it has the line. `name` is the file in messages.
    pub(crate) fn text(&self, name: &str, line: usize) -> Result<&str, Absence> {
        match self {
            Content::Missing => Err(AbsenceReason::NotFound.because(format!("there is no file {name}"))),
            Content::TooLarge { max_bytes } => Err(AbsenceReason::TooLarge
                .because(format!("{name} has more than {max_bytes} bytes, the limit source.max_file_bytes"))),
            Content::Binary => Err(AbsenceReason::Binary.because(format!("{name} is a binary file"))),
            Content::Text(text) => match text.lines().count() {
                count if count < line => Err(AbsenceReason::Mismatch
                    .because(format!("the profile has line {line}, but {name} ends with line {count}"))),
                _ => Ok(text),
            },
        }
    }
}

impl Cached for Content {
    fn bytes(&self) -> usize {
        if let Content::Text(text) = self { text.capacity() } else { 0 }
    }
}

/// Decodes UTF-8, or UTF-16 with a byte-order mark. Invalid bytes are replaced, so that lines keep their numbers.
pub fn decode(bytes: &[u8]) -> String {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&bytes.as_chunks().0.iter().map(|pair| unit(*pair)).collect::<Vec<_>>())
    };
    match bytes {
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8_lossy(rest).into_owned(),
    }
}

/// Returns the word that the source of a function must contain. An anonymous function has that of the one around it, or
/// none.
pub(crate) fn declared_name(function: &str) -> Option<String> {
    let mut depth = 0_usize;
    let mut outside_brackets = String::new();
    for c in without_position(function).chars() {
        match c {
            '(' | '[' | '<' | '{' => depth += 1,
            ')' | ']' | '>' | '}' => depth = depth.saturating_sub(1),
            _ if depth == 0 => outside_brackets.push(c),
            _ => {}
        }
    }
    let words = outside_brackets.rsplit(|c: char| !c.is_alphanumeric() && c != '_');
    let is_written = |word: &&str| !GENERATED.contains(&word.trim_end_matches(|c: char| c.is_ascii_digit()));
    // Rust ends a symbol with a hash, and Go the wrapper of a method with `-fm`.
    let is_suffix = |word: &&str| *word == "fm" || (word.len() == 17 && word.starts_with('h'));
    words.filter(is_written).find(|word| !is_suffix(word)).map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_declared_name_is_the_last_one_that_a_person_wrote() {
        for (function, expected) in [
            ("example.org/cart/price.(*Cart).Total.func1.2", Some("Total")),
            ("main.Sum[go.shape.int]", Some("Sum")),
            ("<shop::Cart as core::fmt::Debug>::fmt::{{closure}}::h0123456789abcdef", Some("fmt")),
            ("shop::add(std::vector<int> const&)", Some("add")),
            ("org/shop/Cart.lambda$add$0", Some("add")),
            ("org/shop/Cart.<init>", Some("Cart")),
            ("rate_of (rates/lookup.py:6)", Some("rate_of")),
            ("./lib/render.js:renderPage:3", Some("renderPage")),
            ("./lib/render.js:(anonymous:L#3:C#9):3", None),
            ("<module>", None),
        ] {
            assert_eq!(declared_name(function).as_deref(), expected, "{function}");
        }
    }
}
