//! `${NAME}` and `${NAME:-default}` in a configuration file.
//!
//! The value of a variable never passes through the YAML parser. A placeholder takes its place in the text, and is
//! replaced in the parsed keys and scalars. The text itself cannot be parsed, because `{ key: ${NAME} }` is no YAML.

use std::collections::HashMap;
use std::ops::RangeInclusive;

/// Characters for private use. They have no meaning in YAML.
const PLACEHOLDERS: RangeInclusive<char> = '\u{f0000}'..='\u{ffffd}';

/// The values of variables, by their placeholders.
#[derive(Default)]
pub(crate) struct Variables(HashMap<char, String>);

impl Variables {
    /// Replaces the placeholders in a parsed text. `None`: it has none.
    pub(crate) fn fill(&self, text: &str) -> Option<String> {
        let value_of = |c: char| self.0.get(&c).cloned().unwrap_or_else(|| c.to_string());
        text.contains(|c| self.0.contains_key(&c)).then(|| text.chars().map(value_of).collect())
    }
}

/// Returns the text with a placeholder for each variable. An unclosed or empty `${` is an error.
pub(crate) fn with_placeholders(
    text: &str,
    env: &dyn Fn(&str) -> Option<String>,
) -> Result<(String, Variables), String> {
    let mut unused = PLACEHOLDERS.filter(|c| !text.contains(*c));
    let mut variables = Variables::default();
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((before, inside)) = rest.split_once("${") {
        // `$${` is an escape, `${1}` is a group of a regular expression, and `${labels.` belongs to a usage group.
        if before.ends_with('$') || inside.starts_with(|c: char| c.is_ascii_digit()) || inside.starts_with("labels.") {
            out.push_str(before.strip_suffix('$').unwrap_or(before));
            out.push_str("${");
            rest = inside;
            continue;
        }
        out.push_str(before);
        let at_line =
            |why: &str| format!("line {}: {why}", text[..text.len() - inside.len()].matches('\n').count() + 1);
        let (expression, after) = inside.split_once('}').ok_or_else(|| at_line("${ without a closing brace"))?;
        match replacement(expression, env).map_err(|why| at_line(&why))? {
            Replacement::Yaml(default) => out.push_str(default),
            Replacement::Value(value) => {
                let placeholder = unused.next().ok_or_else(|| at_line("the file has too many variables"))?;
                variables.0.insert(placeholder, value);
                out.push(placeholder);
            }
        }
        rest = after;
    }
    out.push_str(rest);
    Ok((out, variables))
}

enum Replacement<'a> {
    Value(String),
    /// A default such as `""`, `[a, b]` or `null`, which the author of the file has written as YAML.
    Yaml(&'a str),
}

/// Looks up `NAME` or `NAME:-default`. An unset variable is empty.
fn replacement<'a>(expression: &'a str, env: &dyn Fn(&str) -> Option<String>) -> Result<Replacement<'a>, String> {
    let (name, default) = expression.split_once(":-").unwrap_or((expression, ""));
    if default.contains("${") {
        return Err("the default of a variable cannot contain another variable".into());
    }
    if name.is_empty() || !name.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'_') {
        return Err("a variable is neither ${NAME} nor ${NAME:-default}".into());
    }
    let value = env(name).unwrap_or_default();
    if value.contains(char::REPLACEMENT_CHARACTER) {
        return Err(format!("the variable {name} of the environment is not UTF-8 text"));
    }
    // A Secret that was made with `echo` or from a file ends with a line break.
    match value.trim_end_matches(['\r', '\n']) {
        // As in a shell, the default also stands in for a variable that is set and empty.
        "" if default.starts_with(['"', '\'', '[']) || matches!(default, "null" | "~") => {
            Ok(Replacement::Yaml(default))
        }
        "" => Ok(Replacement::Value(default.to_owned())),
        value => Ok(Replacement::Value(value.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expand(text: &str) -> Result<String, String> {
        let env = |name: &str| match name {
            "PORT" => Some("4041\r\n".to_owned()),
            "EMPTY" => Some(String::new()),
            "NESTED" => Some("${PORT}\u{f0001}".to_owned()),
            "BYTES" => Some("a\u{fffd}".to_owned()),
            _ => None,
        };
        let (text, variables) = with_placeholders(text, &env)?;
        Ok(variables.fill(&text).unwrap_or(text))
    }

    #[test]
    fn variables_and_their_defaults_are_put_in() {
        for (text, expected) in [
            ("port: ${PORT}", "port: 4041"),
            ("${NONE}x", "x"),
            ("${NONE:-a:b}", "a:b"),
            ("${EMPTY:-d}${PORT:-d}", "d4041"),
            ("$PORT $1 {x}", "$PORT $1 {x}"),
            ("${1}-${12}x $${PORT} $${1}", "${1}-${12}x ${PORT} ${1}"),
            ("a/${labels.pod}", "a/${labels.pod}"),
            ("${NESTED}${PORT}", "${PORT}\u{f0001}4041"),
            ("\u{f0000}${PORT}", "\u{f0000}4041"),
        ] {
            assert_eq!(expand(text).unwrap(), expected);
        }
        for (bad, says) in [
            ("a\n${PORT", "line 2"),
            ("${}", "neither"),
            ("${a b}", "neither"),
            ("${BYTES}", "UTF-8"),
            ("${A:-${PORT}/x}", "another variable"),
        ] {
            assert!(expand(bad).unwrap_err().contains(says), "{bad}");
        }
    }
}
