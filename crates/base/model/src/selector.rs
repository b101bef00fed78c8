//! Label selectors, `{a="b", c!="d", e=~"f.*", g!~"h|i"}`, as PromQL writes them.
//!
//! Source of the grammar: the Prometheus documentation of instant vector selectors, with the quoted names of
//! Prometheus 3 (`{"k8s.pod.name"="x"}`). Regular expressions are those of RE2, anchored on both
//! sides.

use std::fmt;

use regex::{Regex, RegexBuilder};
use serde::{Deserialize, Serialize};

use crate::fault::{Fault, FaultId};
use crate::labels::{LabelLookup, is_legacy_name, names};
use crate::meaning::synonyms;
use crate::profile_type::ProfileType;
use crate::re2;

/// The longest selector that is read, in bytes.
pub const MAX_SELECTOR_BYTES: usize = 64 << 10;
/// The largest compiled size of one regular expression, in bytes.
pub const MAX_REGEX_BYTES: usize = 1 << 20;

/// Regular expressions of one selector, or of all selectors of one call: each may take [`MAX_REGEX_BYTES`].
pub const MAX_REGEXES: usize = 64;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MatchOp {
    Equal,
    NotEqual,
    Regex,
    NotRegex,
}

impl MatchOp {
    pub const fn as_str(self) -> &'static str {
        match self {
            MatchOp::Equal => "=",
            MatchOp::NotEqual => "!=",
            MatchOp::Regex => "=~",
            MatchOp::NotRegex => "!~",
        }
    }
}

/// One condition on one label; an absent label has the value `""`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "MatcherText")]
pub struct Matcher {
    pub name: String,
    pub op: MatchOp,
    pub value: String,
    #[serde(skip)]
    regex: Option<Regex>,
}

/// A matcher whose regular expression is not compiled yet.
#[derive(Deserialize)]
struct MatcherText {
    name: String,
    op: MatchOp,
    value: String,
}

impl TryFrom<MatcherText> for Matcher {
    type Error = Fault;

    fn try_from(MatcherText { name, op, value }: MatcherText) -> Result<Self, Fault> {
        Matcher::new(name, op, value)
    }
}

impl Matcher {
    pub fn new(name: impl Into<String>, op: MatchOp, value: impl Into<String>) -> Result<Self, Fault> {
        let name = name.into();
        let value = value.into();
        let regex = match op {
            MatchOp::Equal | MatchOp::NotEqual => None,
            MatchOp::Regex | MatchOp::NotRegex => {
                let refused = |why: &str| {
                    let found = format!("regular expression {value:?} of label {name:?} cannot be used{why}");
                    Fault::of(FaultId::SelectorMalformed, found)
                };
                let text = re2::translated(&value).map_err(|why| refused(&format!(": {why}")))?;
                let built = RegexBuilder::new(&format!("^(?s:{text})$")).size_limit(MAX_REGEX_BYTES).build();
                Some(built.map_err(|e| refused("").caused_by(e))?)
            }
        };
        Ok(Matcher { name, op, value, regex })
    }

    pub fn equal(name: impl Into<String>, value: impl Into<String>) -> Self {
        Matcher { name: name.into(), op: MatchOp::Equal, value: value.into(), regex: None }
    }

    /// Also matches series without the label.
    pub fn not_equal(name: impl Into<String>, value: impl Into<String>) -> Self {
        Matcher { op: MatchOp::NotEqual, ..Matcher::equal(name, value) }
    }

    /// Matches these values and no others. Fails if they are too many for a regular expression.
    pub fn any_of<'a>(name: impl Into<String>, values: impl IntoIterator<Item = &'a str>) -> Result<Self, Fault> {
        let escaped = |value: &str| {
            let mut pattern = String::with_capacity(value.len());
            for c in value.chars() {
                pattern.extend(r"\.+*?()|[]{}^$".contains(c).then_some('\\'));
                pattern.push(c);
            }
            pattern
        };
        Matcher::new(name, MatchOp::Regex, values.into_iter().map(escaped).collect::<Vec<_>>().join("|"))
    }

    /// Matches exactly the values that this one does not.
    #[must_use]
    pub fn negated(self) -> Self {
        let op = match self.op {
            MatchOp::Equal => MatchOp::NotEqual,
            MatchOp::NotEqual => MatchOp::Equal,
            MatchOp::Regex => MatchOp::NotRegex,
            MatchOp::NotRegex => MatchOp::Regex,
        };
        Matcher { op, ..self }
    }

    pub fn matches_value(&self, value: &str) -> bool {
        match (self.op, &self.regex) {
            (MatchOp::Equal, _) => value == self.value,
            (MatchOp::NotEqual, _) => value != self.value,
            (MatchOp::Regex, Some(re)) => re.is_match(value),
            (MatchOp::NotRegex, Some(re)) => !re.is_match(value),
            // `new` compiles an expression for both regex operators.
            (MatchOp::Regex | MatchOp::NotRegex, None) => false,
        }
    }

    pub fn matches(&self, labels: &impl LabelLookup) -> bool {
        match self.op {
            MatchOp::Equal if self.name == names::PROFILE_TYPE => synonyms::has_type(labels, &self.value),
            MatchOp::NotEqual if self.name == names::PROFILE_TYPE => !synonyms::has_type(labels, &self.value),
            _ => self.matches_value(labels.get(&self.name).unwrap_or("")),
        }
    }
}

impl PartialEq for Matcher {
    fn eq(&self, other: &Self) -> bool {
        (&self.name, self.op, &self.value) == (&other.name, other.op, &other.value)
    }
}
impl Eq for Matcher {}

impl fmt::Display for Matcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if is_legacy_name(&self.name) {
            f.write_str(&self.name)?;
        } else {
            write_quoted(f, &self.name)?;
        }
        f.write_str(self.op.as_str())?;
        write_quoted(f, &self.value)
    }
}

fn write_quoted(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    f.write_str("\"")?;
    for c in text.chars() {
        match c {
            '"' => f.write_str("\\\"")?,
            '\\' => f.write_str("\\\\")?,
            '\n' => f.write_str("\\n")?,
            c => write!(f, "{c}")?,
        }
    }
    f.write_str("\"")
}

/// Conditions that must all hold. Empty: everything.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Selector {
    pub matchers: Vec<Matcher>,
}

impl Selector {
    /// Returns whether both have the same conditions, in any order.
    pub fn has_conditions_of(&self, other: &Selector) -> bool {
        let includes = |a: &Selector, b: &Selector| b.matchers.iter().all(|matcher| a.matchers.contains(matcher));
        includes(self, other) && includes(other, self)
    }

    /// Reads one selector. The empty text is an error (the wire says `{}` for everything).
    pub fn parse(text: &str) -> Result<Self, Fault> {
        if text.len() > MAX_SELECTOR_BYTES {
            return Err(Fault::of(
                FaultId::SelectorMalformed,
                format!("label selector is longer than {MAX_SELECTOR_BYTES} bytes"),
            ));
        }
        let mut parser = Parser { text, at: 0 };
        parser.selector().map_err(|why| {
            Fault::of(
                FaultId::SelectorMalformed,
                format!("label selector {text:?} cannot be read at byte {}: {why}", parser.at),
            )
        })
    }

    /// Combines several selectors, as `matchers` of label calls. An empty list matches everything.
    pub fn parse_all<S: AsRef<str>>(texts: &[S]) -> Result<Self, Fault> {
        let mut all = Selector::default();
        let mut regexes = 0;
        for t in texts {
            let selector = Self::parse(t.as_ref())?;
            regexes += selector.matchers.iter().filter(|m| m.regex.is_some()).count();
            bounded(regexes)
                .map_err(|why| Fault::of(FaultId::SelectorMalformed, format!("the label selectors: {why}")))?;
            all.matchers.extend(selector.matchers);
        }
        Ok(all)
    }

    #[must_use]
    pub fn and(mut self, matcher: Matcher) -> Self {
        self.matchers.push(matcher);
        self
    }

    pub fn matches(&self, labels: &impl LabelLookup) -> bool {
        self.matchers.iter().all(|m| m.matches(labels))
    }

    /// Whether a series whose label `name` is `value` could match, whatever its other labels are.
    pub fn admits(&self, name: &str, value: &str) -> bool {
        self.matchers.iter().filter(|m| m.name == name).all(|m| m.matches_value(value))
    }

    /// Returns the service that a matcher names exactly.
    pub fn service(&self) -> Option<&str> {
        let names_service = |matcher: &&Matcher| matcher.name == names::SERVICE_NAME && matcher.op == MatchOp::Equal;
        self.matchers.iter().find(names_service).map(|matcher| &*matcher.value)
    }

    /// Whether it asks for certain spans, traces or profiles. The "all" of a dashboard does not.
    pub fn names_ids(&self) -> bool {
        self.matchers.iter().any(|matcher| names::IDS.contains(&&*matcher.name) && !matcher.matches_value(""))
    }
}

/// Selects the series that queries of a tenant see. Profiles that sampling has stripped are hidden unless its limits say so.
pub fn visible_series(includes_stripped: bool) -> Selector {
    Selector { matchers: Vec::from_iter((!includes_stripped).then(|| Matcher::not_equal(names::SAMPLED, "true"))) }
}

fn bounded(regexes: usize) -> Result<(), String> {
    match regexes {
        ..=MAX_REGEXES => Ok(()),
        _ => Err(format!("more than {MAX_REGEXES} regular expressions: join some of them with |")),
    }
}

impl fmt::Display for Selector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("{")?;
        for (i, m) in self.matchers.iter().enumerate() {
            write!(f, "{}{m}", if i == 0 { "" } else { ", " })?;
        }
        f.write_str("}")
    }
}

/// Reads the name before the brace: a whole profile type, as clients write it, or the name of a profile.
fn named(metric: String) -> Matcher {
    match ProfileType::parse(&metric) {
        Ok(profile_type) => Matcher::equal(names::PROFILE_TYPE, profile_type.to_string()),
        Err(_) => Matcher::equal(names::PROFILE_NAME, metric),
    }
}

struct Parser<'a> {
    text: &'a str,
    at: usize,
}

impl Parser<'_> {
    fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    fn skip_blanks(&mut self) {
        self.at += self.rest().len() - self.rest().trim_start().len();
    }

    fn eat(&mut self, token: &str) -> bool {
        self.skip_blanks();
        let hit = self.rest().starts_with(token);
        if hit {
            self.at += token.len();
        }
        hit
    }

    fn selector(&mut self) -> Result<Selector, String> {
        let mut out = Selector::default();
        self.skip_blanks();
        if self.rest().is_empty() {
            return Err("it is empty; write {} to select everything".into());
        }
        if let Some(metric) = self.word(|c| c == ':') {
            out.matchers.push(named(metric));
            self.skip_blanks();
            if self.rest().is_empty() {
                return Ok(out);
            }
        }
        if !self.eat("{") {
            return Err("expected '{'".into());
        }
        let mut regexes = 0;
        while !self.eat("}") {
            let matcher = self.matcher()?;
            regexes += usize::from(matcher.regex.is_some());
            bounded(regexes)?;
            out.matchers.push(matcher);
            if self.eat(",") {
                continue;
            }
            if self.eat("}") {
                break;
            }
            return Err("expected ',' or '}'".into());
        }
        self.skip_blanks();
        if !self.rest().is_empty() {
            return Err("there is text behind the closing '}'".into());
        }
        Ok(out)
    }

    fn matcher(&mut self) -> Result<Matcher, String> {
        self.skip_blanks();
        let quoted = self.rest().starts_with(['"', '\'', '`']);
        let name = if quoted {
            self.quoted()?
        } else {
            self.word(|_| false).ok_or("expected a label name (quote names outside [a-zA-Z0-9_])")?
        };
        // Longest operators first: `=` is a prefix of `=~`.
        let ops = [MatchOp::Regex, MatchOp::NotRegex, MatchOp::NotEqual, MatchOp::Equal];
        let Some(op) = ops.into_iter().find(|op| self.eat(op.as_str())) else {
            // A quoted name alone is the metric name.
            return if quoted && (self.peek(",") || self.peek("}")) {
                Ok(named(name))
            } else {
                Err("expected one of = != =~ !~".into())
            };
        };
        self.skip_blanks();
        let value = self.quoted()?;
        Matcher::new(name, op, value).map_err(|f| f.to_string())
    }

    fn peek(&mut self, token: &str) -> bool {
        self.skip_blanks();
        self.rest().starts_with(token)
    }

    /// A name of the classic alphabet, and of what `also` allows.
    fn word(&mut self, also: impl Fn(char) -> bool) -> Option<String> {
        self.skip_blanks();
        let rest = self.rest();
        if !rest.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_' || also(c)) {
            return None;
        }
        let end = rest.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || also(c))).unwrap_or(rest.len());
        let word = rest[..end].to_string();
        self.at += end;
        Some(word)
    }

    /// A string in `"`, `'` or backticks, with the escapes of Go (none inside backticks).
    fn quoted(&mut self) -> Result<String, String> {
        let mut chars = self.rest().char_indices();
        let quote = match chars.next() {
            Some((_, c @ ('"' | '\'' | '`'))) => c,
            _ => return Err("expected a quoted string".into()),
        };
        let mut bytes: Vec<u8> = Vec::new();
        while let Some((i, c)) = chars.next() {
            if c == quote {
                let text = String::from_utf8(bytes).map_err(|_| "the escapes do not make valid UTF-8".to_string())?;
                self.at += i + 1;
                return Ok(text);
            }
            if c == '\n' && quote != '`' {
                return Err("line break inside a quoted string".into());
            }
            if c != '\\' || quote == '`' {
                bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
                continue;
            }
            let mut digits = |first: Option<char>, n: usize, radix: u32| -> Result<u32, String> {
                let mut v = 0u32;
                let mut left = n;
                if let Some(d) = first {
                    v = d.to_digit(radix).ok_or("bad escape")?;
                    left -= 1;
                }
                for _ in 0..left {
                    let d = chars.next().and_then(|(_, c)| c.to_digit(radix)).ok_or("bad escape")?;
                    v = v.wrapping_mul(radix) | d;
                }
                Ok(v)
            };
            let escape = self.text[self.at + i + 1..].chars().next();
            match escape {
                Some('x') => {
                    digits(None, 1, 36)?;
                    bytes.push(digits(None, 2, 16)? as u8);
                }
                Some(c @ ('u' | 'U')) => {
                    digits(None, 1, 36)?;
                    let v = digits(None, if c == 'u' { 4 } else { 8 }, 16)?;
                    let c = char::from_u32(v).ok_or("the escape is no character")?;
                    bytes.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
                }
                Some('0'..='7') => bytes.push(u8::try_from(digits(None, 3, 8)?).map_err(|_| "bad escape")?),
                Some(c) => {
                    chars.next();
                    let one = match c {
                        'a' => 7,
                        'b' => 8,
                        'f' => 12,
                        'n' => b'\n',
                        'r' => b'\r',
                        't' => b'\t',
                        'v' => 11,
                        '\\' | '"' | '\'' => c as u8,
                        _ => return Err(format!("unknown escape \\{c}")),
                    };
                    bytes.push(one);
                }
                None => return Err("the string is not closed".into()),
            }
        }
        Err("the string is not closed".into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labels::Labels;
    use proptest::prelude::*;

    fn labels() -> Labels {
        Labels::from_pairs([("service_name", "checkout"), ("k8s.pod", "a\"b"), ("region", "eu")])
    }

    #[test]
    fn there_are_no_more_regular_expressions_than_memory_was_planned_for() {
        let with = |n: usize| format!("{{{}}}", vec![r#"a=~"b""#; n].join(","));
        assert_eq!(Selector::parse(&with(MAX_REGEXES)).unwrap().matchers.len(), MAX_REGEXES);
        let fault = Selector::parse(&with(MAX_REGEXES + 1)).unwrap_err();
        assert!(fault.message.contains("more than 64 regular expressions"), "{fault}");
        let fault = Selector::parse_all(&[with(MAX_REGEXES), with(1)]).unwrap_err();
        assert_eq!(fault.id, FaultId::SelectorMalformed);
        assert!(Selector::parse(&format!("{{{}}}", vec![r#"a="b""#; 5000].join(","))).is_ok());
    }

    #[test]
    fn operators_select_as_prometheus_does() {
        for (text, hit) in [
            ("{}", true),
            (r#"{service_name="checkout"}"#, true),
            (r#"{service_name="check"}"#, false),
            (r#"{service_name=~"check.*",}"#, true),
            (r#"{service_name=~"check"}"#, false),
            (r#"{ region != "us" , region !~ "u.|a." }"#, true),
            (r#"{"k8s.pod"="a\"b"}"#, true),
            (r#"{'k8s.pod'=`a"b`}"#, true),
            (r#"{absent=""}"#, true),
            (r#"{absent!=""}"#, false),
            (r#"checkout{}"#, false),
            (r#"{service_name="\x63hec\u006bou\164"}"#, true),
        ] {
            assert_eq!(Selector::parse(text).unwrap().matches(&labels()), hit, "{text}");
        }
    }

    #[test]
    fn a_profile_type_before_the_brace_selects_its_series() {
        let id = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
        let cpu = Labels::from_pairs([(names::PROFILE_TYPE, id), (names::PROFILE_NAME, "process_cpu"), ("pod", "a")]);
        for text in [
            id.to_owned(),
            format!("{id}{{}}"),
            format!("{id}{{pod=\"a\"}}"),
            format!("{{\"{id}\"}}"),
            "process_cpu{}".into(),
        ] {
            assert!(Selector::parse(&text).unwrap().matches(&cpu), "{text}");
        }
        for text in ["memory:inuse_space:bytes:space:bytes{}", "memory{}"] {
            assert!(!Selector::parse(text).unwrap().matches(&cpu), "{text}");
        }
    }

    #[test]
    fn invalid_selectors_are_refused_with_the_position() {
        for text in [
            "",
            " ",
            "{",
            "}",
            "{a}",
            "{a=}",
            "{a=b}",
            r#"{a.b="c"}"#,
            r#"{a="b"} x"#,
            r#"{a=~"("}"#,
            r#"{a="b" c="d"}"#,
            r#"{a="\q"}"#,
            r#"{a="\777"}"#,
            "{a=\"",
            "{,}",
        ] {
            let e = Selector::parse(text).unwrap_err();
            assert!(e.message.contains("byte"), "{text}: {e}");
        }
    }

    proptest! {
        #[test]
        fn any_matcher_survives_being_written_and_read(name in "\\PC{1,20}", value in "\\PC{0,20}") {
            let s = Selector::default().and(Matcher::equal(name, value));
            prop_assert_eq!(Selector::parse(&s.to_string()).unwrap(), s);
        }

        #[test]
        fn no_text_makes_the_parser_panic(text in "[\\PC{}=~!\"'\\\\,a-c]{0,40}") {
            let _ = Selector::parse(&text);
        }
    }
}
