//! Turns the bytes of a file into text, and checks that it can be the profiled one.

use std::time::Duration;

use flamestore_codec::text::{UTF_8, to_utf8};
use flamestore_model::frame::without_position;

use crate::answer::{Absence, AbsenceReason};
use crate::cache::Cached;

/// Names that compilers give to code without a name in the source.
const GENERATED: [&str; 8] = ["", "anonymous", "closure", "func", "glob", "gowrap", "deferwrap", "init"];
/// GCC and LLVM append these to the copies that they make of a function.
const COPY_SUFFIXES: [&str; 5] = ["constprop", "isra", "part", "cold", "llvm"];
/// The languages in which a carriage return alone ends a line.
const RETURN_ENDS_LINE: &str = "py java kt js mjs cjs jsx ts tsx cs php c cc cpp cxx h hh hpp";
const LFS_POINTER: &str = "version https://git-lfs.github.com/spec/";
/// Hosts also answer 404 while a token lacks access, or a replica lacks the commit.
const MISSING_LIFETIME: Duration = Duration::from_secs(5 * 60);

/// The result of a request for a file.
pub(crate) enum Content {
    Text(String),
    Missing,
    TooLarge { max_bytes: usize },
    Binary,
    InLfs,
}

impl Content {
    /// `body` is `None` if it has more than `max_bytes`.
    pub(crate) fn of(body: Option<Vec<u8>>, max_bytes: usize) -> Content {
        match body.as_deref().map(decode) {
            None => Content::TooLarge { max_bytes },
            Some(text) if text.contains('\0') => Content::Binary,
            Some(text) if text.starts_with(LFS_POINTER) => Content::InLfs,
            Some(text) => Content::Text(text),
        }
    }

    /// Returns the text if it has the line. `name` is the file in messages.
    pub(crate) fn text(&self, path: &str, name: &str, line: usize) -> Result<String, Absence> {
        match self {
            Content::Missing => Err(AbsenceReason::NotFound.because(format!("there is no file {name}"))),
            Content::TooLarge { max_bytes } => Err(AbsenceReason::TooLarge
                .because(format!("{name} has more than {max_bytes} bytes, the limit source.max_file_bytes"))),
            Content::Binary => Err(AbsenceReason::Binary.because(format!("{name} is a binary file"))),
            Content::InLfs => Err(AbsenceReason::Binary.because(format!("{name} is stored in Git LFS"))),
            Content::Text(text) if is_link_target(path, text) => Err(AbsenceReason::NotFound
                .because(format!("{name} is a symbolic link: map it to its target in .pyroscope.yaml"))),
            Content::Text(text) => {
                let text = with_line_feeds(path, text);
                match text.lines().count() {
                    count if count < line && !may_lack_lines(path) => Err(AbsenceReason::Mismatch
                        .because(format!("the profile has line {line}, but {name} ends with line {count}"))),
                    _ => Ok(text),
                }
            }
        }
    }
}

/// Hosts send the target of a symbolic link as its content: a path without a line end.
fn is_link_target(path: &str, text: &str) -> bool {
    let extension = path.rfind('.').map(|at| &path[at..]);
    !text.contains(char::is_whitespace) && extension.is_some_and(|extension| text.ends_with(extension))
}

impl Cached for Content {
    fn bytes(&self) -> usize {
        if let Content::Text(text) = self { text.capacity() } else { 0 }
    }

    fn lifetime(&self) -> Duration {
        if matches!(self, Content::Missing) { MISSING_LIFETIME } else { Duration::MAX }
    }
}

/// Whether the right file can lack a profiled line. Kotlin numbers inlined code from the end of the file on.
pub fn may_lack_lines(path: &str) -> bool {
    path.ends_with(".kt")
}

/// Returns the text with a line feed wherever the language of the file ends a line.
pub fn with_line_feeds(path: &str, text: &str) -> String {
    let extension = path.rsplit('.').next().unwrap_or_default();
    if RETURN_ENDS_LINE.split(' ').any(|known| known == extension) {
        text.replace("\r\n", "\n").replace('\r', "\n")
    } else {
        text.to_owned()
    }
}

/// Decodes UTF-8, or UTF-16 with a byte-order mark. Other bytes are read as Latin-1.
pub fn decode(bytes: &[u8]) -> String {
    let bytes = to_utf8(bytes, UTF_8);
    let latin1 = |byte: &u8| Some(char::from(*byte)).filter(|c| !c.is_control()).unwrap_or(char::REPLACEMENT_CHARACTER);
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(latin1));
    }
    text
}

pub(crate) fn separates_words(c: char) -> bool {
    !c.is_alphanumeric() && c != '_'
}

pub(crate) fn has_word(text: &str, word: &str) -> bool {
    text.split(separates_words).any(|one| one == word)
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
    let words = outside_brackets.rsplit(separates_words);
    let is_written = |word: &&str| !GENERATED.contains(&word.trim_end_matches(|c: char| c.is_ascii_digit()));
    // Rust ends a symbol with a hash, and Go the wrapper of a method with `-fm`.
    let is_suffix =
        |word: &&str| *word == "fm" || COPY_SUFFIXES.contains(word) || (word.len() == 17 && word.starts_with('h'));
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
            ("parse.constprop.0", Some("parse")),
            ("<module>", None),
        ] {
            assert_eq!(declared_name(function).as_deref(), expected, "{function}");
        }
    }

    fn text(path: &str, bytes: &[u8], line: usize) -> Result<String, AbsenceReason> {
        Content::of(Some(bytes.to_vec()), 100).text(path, path, line).map_err(|absence| absence.reason)
    }

    #[test]
    fn lines_are_those_of_the_language() {
        assert_eq!(text("a.py", b"a\rb\r\nc\r", 3).unwrap(), "a\nb\nc\n");
        assert_eq!(text("a.go", b"a\rb\r\nc\r", 3), Err(AbsenceReason::Mismatch));
        assert_eq!(text("A.kt", b"a\n", 3).unwrap(), "a\n");
    }

    #[test]
    fn the_target_of_a_symbolic_link_is_no_source_text() {
        assert_eq!(text("a.py", b"../b/a.py", 1), Err(AbsenceReason::NotFound));
        assert_eq!(text("a.py", b"run()", 1).unwrap(), "run()");
    }

    #[test]
    fn latin1_is_text_and_a_pointer_of_lfs_is_not() {
        assert_eq!(text("a.py", b"gr\xf6\xdfe \x9b", 1).unwrap(), "größe \u{fffd}");
        assert_eq!(text("a.c", b"version https://git-lfs.github.com/spec/v1\n", 1), Err(AbsenceReason::Binary));
    }
}
