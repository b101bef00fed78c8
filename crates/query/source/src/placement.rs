//! Checks that a profiled line lies in its function. The right file can have other lines than the code that ran.
//!
//! Indentation tells where a function ends. Languages with macros or generated methods are not judged, because their
//! functions can have lines anywhere.

use flamestore_model::frame::without_position;

use crate::answer::{Absence, AbsenceReason};
use crate::text::{declared_name, has_word, separates_words};

/// The most lines from a decorator to the name of its function.
const MAX_DECORATOR_LINES: usize = 50;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Language {
    Go,
    Python,
    /// Also TypeScript.
    JavaScript,
}

impl Language {
    fn of(path: &str) -> Option<Language> {
        match path.rsplit_once('.')?.1 {
            "go" => Some(Language::Go),
            "py" => Some(Language::Python),
            "js" | "mjs" | "cjs" | "jsx" | "ts" | "mts" | "cts" | "tsx" => Some(Language::JavaScript),
            _ => None,
        }
    }

    /// Returns the starts and the ends of strings and comments, longer ones first.
    fn delimiters(self) -> [(&'static str, &'static str); 4] {
        match self {
            Language::Python => [("\"\"\"", "\"\"\""), ("'''", "'''"), ("\"", "\""), ("'", "'")],
            Language::Go | Language::JavaScript => [("/*", "*/"), ("`", "`"), ("\"", "\""), ("'", "'")],
        }
    }

    /// Returns the end of the string or comment that is open after a line. `awaited` is that of the line before.
    fn awaited_after(self, mut code: &str, mut awaited: Option<&'static str>) -> Option<&'static str> {
        loop {
            if let Some(end) = awaited {
                let Some((_, rest)) = code.split_once(end) else {
                    // A string in plain quotes ends with its line.
                    return if matches!(end, "\"" | "'") { None } else { awaited };
                };
                code = rest;
            }
            let (rest, end) = code.char_indices().find_map(|(at, _)| {
                self.delimiters().into_iter().find_map(|(start, end)| Some((code[at..].strip_prefix(start)?, end)))
            })?;
            code = rest;
            awaited = Some(end);
        }
    }

    /// Whether a line ends the blocks that start with at least its indentation.
    fn starts_statement(self, code: &str) -> bool {
        let is_label = self == Language::Go && code.split_whitespace().next().is_some_and(|word| word.ends_with(':'));
        code.starts_with(|c: char| c.is_alphabetic() || matches!(c, '_' | '$' | '@')) && !is_label
    }
}

/// Checks a line, counted from 1, of the file at `path`. A line that cannot be judged passes.
///
/// # Errors
/// `Mismatch`, with the remedy, if the line is outside the function.
pub fn check_placement(path: &str, text: &str, function: &str, line: usize) -> Result<(), Absence> {
    let remedy = match Language::of(path).filter(|language| is_misplaced(*language, text, function, line)) {
        None => return Ok(()),
        Some(Language::JavaScript) => {
            "if the code is compiled, give the profiler its source maps (docs/using/send-profiles.md#source-maps); \
             otherwise check that this is the profiled revision"
        }
        Some(Language::Go | Language::Python) => "check that this is the profiled revision",
    };
    let name = without_position(function);
    Err(AbsenceReason::Mismatch
        .because(format!("the profile's lines do not belong to {path}, whose line {line} is not in {name}: {remedy}")))
}

fn is_misplaced(language: Language, text: &str, function: &str, line: usize) -> bool {
    let Some(code) = line.checked_sub(1).and_then(|index| text.lines().nth(index)) else { return false };
    // The SDK for Node.js sends the line of the parameters, or line 1 for a whole module.
    if function.contains(":(anonymous") {
        return line > 1 && !code.contains('(') && !code.contains("=>");
    }
    // A closure can be named after its package, and a program can compute the name of a function.
    let name = declared_name(function).filter(|name| without_position(function).ends_with(name.as_str()));
    let Some(name) = name.filter(|name| has_word(text, name)) else { return false };
    let mut following = text.lines().skip(line).take(MAX_DECORATOR_LINES);
    let is_decorator = code.trim_start().starts_with('@') && following.any(|next| has_word(next, &name));
    !is_decorator && !is_in_block(language, text, &name, line)
}

/// Whether a line has the name, or is indented below one that has it.
fn is_in_block(language: Language, text: &str, name: &str, line: usize) -> bool {
    let mut block_indent: Option<usize> = None;
    let mut awaited = None;
    for whole in text.lines().take(line) {
        let code = whole.trim_start();
        if awaited.is_none() && (code.starts_with("//") || code.starts_with("# ")) {
            continue;
        }
        let indent = whole.len() - code.len();
        if awaited.is_none() && language.starts_statement(code) {
            block_indent = block_indent.filter(|start| *start < indent);
        }
        // Go's runtime declares `time.Sleep` as `timeSleep`.
        if code.split(separates_words).any(|word| word == name || (language == Language::Go && word.ends_with(name))) {
            block_indent = Some(block_indent.map_or(indent, |start| start.min(indent)));
        }
        let without_escapes = code.replace(r"\\", "").replace("\\\"", "").replace(r"\'", "");
        awaited = language.awaited_after(&without_escapes, awaited);
    }
    block_indent.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accepted(path: &str, text: &str, function: &str) -> Vec<usize> {
        (1..=text.lines().count()).filter(|line| check_placement(path, text, function, *line).is_ok()).collect()
    }

    #[test]
    fn typescript_has_constructors_decorators_long_signatures_and_closures() {
        let text = "class Cart {
  constructor() {}
  @timed
  total(
    tax: number,
  ): number {
    return sum(item => item.cents);
  }
  clear() {}
}
type Id = string;";
        assert_eq!(accepted("a.ts", text, "./a.ts:total"), [3, 4, 5, 6, 7, 8]);
        assert_eq!(accepted("a.ts", text, "Cart"), Vec::from_iter(1..=10));
        assert_eq!(accepted("a.ts", text, "./a.ts:(anonymous)"), [1, 2, 4, 7, 9]);
        assert!(check_placement("a.ts", text, "total", 9).unwrap_err().message.contains("#source-maps"));
    }

    #[test]
    fn strings_comments_and_labels_do_not_end_a_function() {
        let python =
            "import db\n@cached\ndef load():\n    q = '''\nSELECT\n'''\n# old\n    db.run(q)\ndef save(): pass";
        assert_eq!(accepted("a.py", python, "Cart.load"), Vec::from_iter(2..=8));
        let go = "package a\nfunc Load() {\nagain:\n\trun(`\nSELECT`)\n}\nfunc Save() {}";
        assert_eq!(accepted("a.go", go, "a.Load"), Vec::from_iter(2..=6));
    }

    #[test]
    fn a_pattern_in_a_string_opens_no_comment() {
        let text = "function routes() {\n  app.get('/*', page); // it's the last\n}\nfunction start() {}";
        assert_eq!(accepted("a.js", text, "routes"), [1, 2, 3]);
        let go = "func Load() {\n\trun(\"\\\"\" + `\nSELECT`)\n}\nfunc Save() {}";
        assert_eq!(accepted("a.go", go, "a.Load"), [1, 2, 3, 4]);
    }

    #[test]
    fn generated_functions_are_not_judged() {
        for (path, function) in [("a.go", "a.init.func1"), ("a.js", "computed"), ("a.py", "<module>"), ("a.rs", "a")] {
            assert_eq!(accepted(path, "a\nb", function), [1, 2], "{function}");
        }
    }
}
