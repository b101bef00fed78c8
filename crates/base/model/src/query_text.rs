//! The text language of queries: `{service="my-api", job="production"}`, `{…}{type="cpu"}`, `… vs …`, `offset=7d`.
//!
//! | text | means |
//! |---|---|
//! | `question` | `selection`, or `selection vs selection` |
//! | `selection` | a service name, `type{…}`, `{…}`, `{…}{…}`, `word{…}`, or a full type id |
//! | `{…}` | a [`Selector`]; `service` is `service_name` there, and `offset=7d`, not quoted, moves the time back |
//! | `{type="cpu"}` | the profile type by a short word, `{__profile_type__="…"}`, `{__name__="…"}` and `{"…"}` by its full id; none means CPU |
//!
//! In `type{…}` with a full type id the selector is taken as it stands, as in the query texts of other servers.

mod offset;
mod scan;

use crate::fault::{Fault, FaultId};
use crate::labels::names;
use crate::profile_type::ProfileType;
use crate::selector::{MatchOp, Matcher, Selector};
use crate::short_types::{TypeWanted, known_word, matchers_of};
use scan::outside_quotes;

pub use offset::{MAX_OFFSET_MS, parse_offset_ms};
pub use scan::sides;

const SERVICE: &str = "service";
const TYPE: &str = "type";
/// In a query, these names do not select a label of that name.
pub const KEYWORDS: [&str; 2] = [SERVICE, TYPE];
const TYPE_IS_NO_LABEL: &str = "type means the profile type (for the label type, write a complete profile type first)";

/// The longest text that is read, in bytes.
pub const MAX_QUERY_TEXT_BYTES: usize = 128 << 10;

/// A parsed text query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Question {
    One(QueryText),
    /// Two selections to compare: the base, and what is held against it.
    Versus(QueryText, QueryText),
}

/// One selection, read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryText {
    pub profile_type: TypeWanted,
    pub selector: Selector,
    /// Offset into the past, in milliseconds; at most [`MAX_OFFSET_MS`].
    pub offset_ms: i64,
}

impl Question {
    /// Reads a text. In a comparison, a side that names no profile type has that of the other.
    ///
    /// # Errors
    /// `Invalid`, with what cannot be read.
    pub fn parse(text: &str) -> Result<Self, Fault> {
        let text = text.trim();
        let mut sides = sides(bounded(text)?).into_iter();
        match (sides.next(), sides.next(), sides.next()) {
            (Some(left), Some(right), None) => {
                let side = |text: &str, name: &str| {
                    if text.is_empty() {
                        return Err(Fault::invalid("a comparison needs a selection on both sides of \"vs\""));
                    }
                    QueryText::parse(text).map_err(|f| f.at(name))
                };
                let mut left = side(left, "left of vs")?;
                let mut right = side(right, "right of vs")?;
                match (&left.profile_type, &right.profile_type) {
                    (TypeWanted::Unsaid, _) => left.profile_type = right.profile_type.clone(),
                    (_, TypeWanted::Unsaid) => right.profile_type = left.profile_type.clone(),
                    _ => {}
                }
                Ok(Question::Versus(left, right))
            }
            (.., Some(_)) => Err(Fault::invalid("\"vs\" compares two selections, and this text has more")),
            _ => QueryText::parse(text).map(Question::One),
        }
    }
}

fn bounded(text: &str) -> Result<&str, Fault> {
    if text.len() > MAX_QUERY_TEXT_BYTES {
        return Err(Fault::invalid(format!(
            "the query text has {} bytes; at most {MAX_QUERY_TEXT_BYTES} are read",
            text.len()
        )));
    }
    Ok(text)
}

impl QueryText {
    /// Reads one selection.
    ///
    /// # Errors
    /// `Invalid`, with what cannot be read.
    pub fn parse(text: &str) -> Result<Self, Fault> {
        let text = bounded(text.trim())?;
        if text.is_empty() {
            return Err(Fault::invalid(
                "\"query\" is required, e.g. process_cpu:cpu:nanoseconds:cpu:nanoseconds{service_name=\"checkout\"}",
            ));
        }
        let Some(brace) = text.find('{') else { return Self::bare(text) };
        let mut head = text[..brace].trim();
        let rest = &text[brace..];
        if head.contains(':') {
            let profile_type = TypeWanted::Exact(ProfileType::parse(head)?);
            let (rest, offset_ms) = offset::taken_from(rest)?;
            return Ok(QueryText { profile_type, selector: Selector::parse(&rest)?, offset_ms });
        }
        let mut query = Self::inside(rest)?;
        // Pyroscope before 1.0 has the service and the type in one name: `checkout.cpu{…}`.
        if let Some((service, word)) = head.rsplit_once('.').filter(|(_, word)| known_word(word).is_ok()) {
            query.selector.matchers.push(Matcher::equal(names::SERVICE_NAME, service));
            head = word;
        }
        if !head.is_empty() {
            // A short word before the braces: `cpu{service_name="x"}`.
            query.says(TypeWanted::Short(known_short(head)?))?;
        }
        Ok(query)
    }

    /// Returns the other meaning of a name like `checkout.cpu`, if the text has one. Without braces it is read as a
    /// service, but may be a service and a type, as in Pyroscope before 1.0. With braces it is the other way round.
    pub fn other_reading(text: &str) -> Option<Self> {
        let text = text.trim();
        let (name, braces) = text.split_at(text.find('{').unwrap_or(text.len()));
        let (service, word) = name.trim().rsplit_once('.').filter(|_| !name.contains([':', '=', '"', '\'', '`']))?;
        let (service, braces) = if braces.is_empty() { (service, "{}") } else { (name.trim(), braces) };
        let mut query = Self::inside(braces).ok()?;
        query.says(TypeWanted::Short(known_short(word).ok()?)).ok()?;
        query.selector.matchers.push(Matcher::equal(names::SERVICE_NAME, service));
        Some(query)
    }

    /// Reads a text for a request that takes only a selector. Its profile type becomes a condition. Without braces, the
    /// text is a service, like in other queries.
    ///
    /// # Errors
    /// `Invalid`, with what cannot be read, and for an offset.
    pub fn selector_of(text: &str) -> Result<Selector, Fault> {
        let query = match Self::parse(text) {
            Ok(query) => query,
            // `process_cpu{…}` names the profiles by their label `__name__`.
            Err(fault) if text.contains('{') => return Selector::parse(text).map_err(|_| fault),
            Err(fault) => return Err(fault),
        };
        if query.offset_ms != 0 {
            return Err(Fault::invalid("omit the offset: change the time range instead"));
        }
        Ok(match query.profile_type {
            TypeWanted::Unsaid => query.selector,
            TypeWanted::Exact(id) => query.selector.and(Matcher::equal(names::PROFILE_TYPE, id.to_string())),
            TypeWanted::Short(word) => matchers_of(&word)?.into_iter().fold(query.selector, Selector::and),
        })
    }

    /// No braces: a full type id means all of that type, a condition on a label is that, anything else is a service. The last
    /// two mean a CPU profile.
    fn bare(text: &str) -> Result<Self, Fault> {
        if text.contains('=') {
            let in_braces = |fault: Fault| {
                let why = format!("{text:?} is no service, and no condition either: write {{label=\"value\"}}");
                Fault::of(FaultId::SelectorMalformed, why).caused_by(fault)
            };
            return Self::inside(&format!("{{{text}}}")).map_err(in_braces);
        }
        if text.matches(':').count() >= 4 {
            let profile_type = TypeWanted::Exact(ProfileType::parse(text)?);
            return Ok(QueryText { profile_type, selector: Selector::default(), offset_ms: 0 });
        }
        let quoted = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote).filter(|inner| !inner.is_empty());
        let service = ['"', '\'', '`'].into_iter().find_map(quoted).unwrap_or(text);
        if service.contains(['"', '`', '}', '\\']) {
            let why = format!("{text:?} is no service and no selector: write {{service_name=\"…\"}}");
            return Err(Fault::of(FaultId::SelectorMalformed, why));
        }
        let selector = Selector::default().and(Matcher::equal(names::SERVICE_NAME, service));
        Ok(QueryText { profile_type: TypeWanted::Unsaid, selector, offset_ms: 0 })
    }

    /// One or more selectors in braces; the type is one of their matchers.
    fn inside(text: &str) -> Result<Self, Fault> {
        let (text, offset_ms) = offset::taken_from(text)?;
        let mut query = QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::default(), offset_ms };
        for part in split_braces(&text) {
            for m in Selector::parse(part)?.matchers {
                match (m.name.as_str(), m.op) {
                    (names::PROFILE_TYPE, MatchOp::Equal) => {
                        query.says(TypeWanted::Exact(ProfileType::parse(&m.value)?))?;
                    }
                    // As the name of a metric, `type{…}` in other words.
                    (names::PROFILE_NAME, MatchOp::Equal) if m.value.contains(':') => {
                        query.says(TypeWanted::Exact(ProfileType::parse(&m.value)?))?;
                    }
                    (TYPE, MatchOp::Equal) => {
                        let word = known_short(&m.value).map_err(|fault| fault.at(TYPE_IS_NO_LABEL))?;
                        query.says(TypeWanted::Short(word))?;
                    }
                    (SERVICE, _) => query.selector.matchers.push(Matcher::new(names::SERVICE_NAME, m.op, m.value)?),
                    _ => query.selector.matchers.push(m),
                }
            }
        }
        Ok(query)
    }

    fn says(&mut self, profile_type: TypeWanted) -> Result<(), Fault> {
        if self.profile_type != TypeWanted::Unsaid && self.profile_type != profile_type {
            return Err(Fault::invalid("the query names two profile types, and values of two types do not add up"));
        }
        self.profile_type = profile_type;
        Ok(())
    }
}

/// Returns the conditions of a text with `service` as a label, if it has that keyword. If only they have profiles, the keyword
/// hides a stored label.
pub fn hidden_selector(text: &str) -> Option<Selector> {
    let text = text.trim();
    let braces = match text.find('{') {
        Some(brace) if text[..brace].contains(':') => return None,
        Some(brace) => text[brace..].to_owned(),
        None => format!("{{{text}}}"),
    };
    let (braces, _) = offset::taken_from(&braces).ok()?;
    let mut selector = Selector::parse_all(&split_braces(&braces)).ok()?;
    selector.matchers.retain(|matcher| matcher.name != TYPE || matcher.op != MatchOp::Equal);
    selector.matchers.iter().any(|matcher| matcher.name == SERVICE && !matcher.matches_value("")).then_some(selector)
}

/// Explains how to select the profiles of a [`hidden_selector`]. `stored` is one of their types.
pub fn hidden_label_hint(hidden: &Selector, stored: &ProfileType) -> String {
    format!(
        "in a query, service means service_name, but profiles have the label service with that value: to select them, \
         write a complete profile type first, as in {stored}{hidden}"
    )
}

fn known_short(word: &str) -> Result<String, Fault> {
    known_word(word).map(str::to_owned)
}

/// `{a}{b}` as `{a}` and `{b}`.
fn split_braces(text: &str) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut start = 0;
    for (end, _) in outside_quotes(text).filter(|(_, c)| *c == '}') {
        parts.push(text[start..=end].trim());
        start = end + 1;
    }
    if !text[start..].trim().is_empty() {
        parts.push(text[start..].trim());
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> (TypeWanted, String) {
        let q = QueryText::parse(text).unwrap();
        (q.profile_type, q.selector.to_string())
    }

    fn exact(id: &str) -> TypeWanted {
        TypeWanted::Exact(ProfileType::parse(id).unwrap())
    }

    #[test]
    fn every_written_form_is_understood() {
        let cpu = || TypeWanted::Short("cpu".into());
        let id = "memory:inuse_space:bytes:space:bytes";
        assert_eq!(read(&format!(r#"{id}{{service_name="a"}}"#)), (exact(id), r#"{service_name="a"}"#.into()));
        assert_eq!(read(&format!(r#"{{__profile_type__="{id}", pod="p"}}"#)), (exact(id), r#"{pod="p"}"#.into()));
        assert_eq!(read(&format!(r#"{{__name__="{id}", pod="p"}}"#)), (exact(id), r#"{pod="p"}"#.into()));
        assert_eq!(read(&format!(r#"{{"{id}", pod="p"}}"#)), (exact(id), r#"{pod="p"}"#.into()));
        let named = (TypeWanted::Unsaid, r#"{__name__="memory"}"#.into());
        assert_eq!(read(r#"{__name__="memory"}"#), named);
        let bare = (TypeWanted::Unsaid, r#"{service_name="nemotron-backend"}"#.into());
        for text in
            ["nemotron-backend", "\"nemotron-backend\"", "'nemotron-backend'", "service_name=\"nemotron-backend\""]
        {
            assert_eq!(read(text), bare, "{text}");
        }
        let two = (TypeWanted::Short("wall".into()), r#"{service_name="a", pod!="b"}"#.into());
        assert_eq!(read(r#"service="a", pod!="b", type="wall""#), two);
        let unsaid = (TypeWanted::Unsaid, r#"{service_name="my-api", job!="x"}"#.into());
        assert_eq!(read(r#"{service="my-api", job!="x"}"#), unsaid);
        assert_eq!(
            read(r#"{service="my-api"}{type="inuse_space"}"#),
            (TypeWanted::Short("inuse_space".into()), r#"{service_name="my-api"}"#.into())
        );
        assert_eq!(read(r#"{a="}"}{type="cpu"}"#), (cpu(), r#"{a="}"}"#.into()));
        assert_eq!(read(r#"cpu{a="b"}"#), (cpu(), r#"{a="b"}"#.into()));
        assert_eq!(read(id), (exact(id), "{}".into()));
    }

    #[test]
    fn names_of_older_servers_have_the_service_and_the_type() {
        let expected = (TypeWanted::Short("alloc_space".into()), r#"{pod="p", service_name="my.app"}"#.into());
        assert_eq!(read(r#"my.app.alloc_space{pod="p"}"#), expected);
        assert!(QueryText::parse("my.app{}").is_err());
        let other = |text: &str| QueryText::other_reading(text).map(|q| (q.profile_type, q.selector.to_string()));
        let goroutines = || TypeWanted::Short("goroutines".into());
        assert_eq!(other("my.app.goroutine"), Some((goroutines(), r#"{service_name="my.app"}"#.into())));
        assert_eq!(other("app.goroutines{}"), Some((goroutines(), r#"{service_name="app.goroutines"}"#.into())));
        for text in ["app", "my.app", "\"app.cpu\"", "pod=app.cpu", r#"{service="app.cpu"}"#] {
            assert_eq!(other(text), None, "{text}");
        }
    }

    #[test]
    fn the_selector_of_a_short_type_has_all_its_spellings_and_no_other_meaning() {
        for (text, id, is_selected) in [
            ("alloc_space{}", "space:allocated_space:bytes:space:bytes", true),
            ("alloc_space{}", "memory:inuse_space:bytes:space:bytes", false),
            ("cpu{}", "wall:cpu:nanoseconds:wall:nanoseconds", true),
            ("cpu{}", "wall:wall:nanoseconds:wall:nanoseconds", false),
            ("cpu{}", "off_cpu:cpu:nanoseconds:cpu:nanoseconds", false),
        ] {
            let labels = crate::Labels::from_pairs([(names::PROFILE_TYPE, id)]);
            assert_eq!(QueryText::selector_of(text).unwrap().matches(&labels), is_selected, "{text} {id}");
        }
    }

    #[test]
    fn requests_for_a_selector_take_the_same_texts() {
        let selector = |text: &str| QueryText::selector_of(text).map(|selector| selector.to_string());
        let id = "memory:inuse_space:bytes:space:bytes";
        for (text, expected) in [
            ("checkout", r#"{service_name="checkout"}"#.to_owned()),
            (r#"{service="a", pod=~"b"}"#, r#"{service_name="a", pod=~"b"}"#.to_owned()),
            (&format!(r#"{id}{{a="b"}}"#), format!(r#"{{a="b", __profile_type__="{id}"}}"#)),
            (r#"process_cpu{a="b"}"#, r#"{__name__="process_cpu", a="b"}"#.to_owned()),
            (r#"live{a="b"}"#, r#"{a="b", __profile_type__=~"(live|memory:live):.*"}"#.to_owned()),
            ("{}", "{}".to_owned()),
        ] {
            assert_eq!(selector(text).unwrap(), expected, "{text}");
        }
        for text in ["", r#"{a="b", offset=1h}"#, "{a=b}"] {
            assert!(selector(text).is_err(), "{text}");
        }
    }

    #[test]
    fn only_the_keyword_service_can_hide_a_label() {
        let hidden = |text: &str| hidden_selector(text).map(|selector| selector.to_string());
        for text in [
            r#"service="a", pod="b""#,
            r#"cpu{service="a", offset=1h}{pod="b"}"#,
            r#"{service="a", type="cpu", pod="b"}"#,
        ] {
            assert_eq!(hidden(text).as_deref(), Some(r#"{service="a", pod="b"}"#), "{text}");
        }
        for text in ["service", r#"{service_name="a"}"#, r#"{service!="a"}"#, r#"a:b:c:d:e{service="a"}"#] {
            assert_eq!(hidden(text), None, "{text}");
        }
    }

    #[test]
    fn meaningless_queries_are_refused() {
        for text in [
            "",
            "  ",
            r#"{a="b"#,
            r#"a:b{c="d"}"#,
            r#"{type="nope"}"#,
            "{a}",
            r#"{type="cpu"}{type="wall"}"#,
            r#"wall{type="cpu"}"#,
            "service_name=a",
            r#"service_name="a"}"#,
            r#"a"b"#,
            "a}",
        ] {
            assert!(QueryText::parse(text).is_err(), "{text}");
        }
        let long = "x".repeat(MAX_QUERY_TEXT_BYTES + 1);
        assert!(Question::parse(&long).unwrap_err().message.contains("131072"));
    }

    const WEEK_MS: i64 = 7 * 86_400_000;

    #[test]
    fn an_offset_without_quotes_moves_the_time_and_one_with_quotes_is_a_label() {
        for text in [
            r#"{service="a", offset=7d}"#,
            r#"{offset=1w,service="a"}"#,
            r#"{service="a"}{offset = 6d24h}"#,
            r#"{service="a" , offset=604800s, }"#,
            r#"{service="a", offset=0.5w3.5d}"#,
        ] {
            let query = QueryText::parse(text).unwrap();
            assert_eq!(
                (query.offset_ms, query.selector.to_string()),
                (WEEK_MS, r#"{service_name="a"}"#.into()),
                "{text}"
            );
        }
        let exact = QueryText::parse(r#"a:b:c:d:e{service="x, offset=1d", offset=7d}"#).unwrap();
        assert_eq!((exact.offset_ms, exact.selector.to_string()), (WEEK_MS, r#"{service="x, offset=1d"}"#.into()));
        let label = QueryText::parse(r#"{offset="7d"}"#).unwrap();
        assert_eq!((label.offset_ms, label.selector.to_string()), (0, r#"{offset="7d"}"#.into()));
        for text in [
            "{offset=}",
            "{offset=7}",
            "{offset=d}",
            "{offset=1M}",
            "{offset=500us}",
            "{offset=-7d}",
            "{offset=7d, offset=1d}",
            "{offset=999999y}",
        ] {
            assert!(QueryText::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_comparison_has_two_sides() {
        let versus = |text: &str| match Question::parse(text).unwrap() {
            Question::Versus(left, right) => (left, right),
            Question::One(one) => panic!("{text} is {one:?}"),
        };
        let (left, right) = versus(r#"{service="my-api"} vs {service="my-api", offset=7d}"#);
        assert_eq!((left.offset_ms, right.offset_ms), (0, WEEK_MS));
        assert_eq!(left.selector, right.selector);
        let (left, right) = versus(r#"{service="api-v1"}{type="wall"}vs{service="api-v2"}"#);
        assert_eq!(left.profile_type, right.profile_type);
        assert_eq!(right.selector.to_string(), r#"{service_name="api-v2"}"#);
        let (left, right) = versus("it's-v1 vs it's-v2");
        assert_eq!(left.selector.to_string(), r#"{service_name="it's-v1"}"#);
        assert_eq!(right.selector.to_string(), r#"{service_name="it's-v2"}"#);
        for one in ["vs", "elvs", "vs-code", r#"{a=" vs "}"#] {
            assert!(matches!(Question::parse(one), Ok(Question::One(_))), "{one}");
        }
        for bad in ["a vs", "vs a", "a vs b vs c", "a vs {", r#"{type="nope"} vs a"#] {
            assert!(Question::parse(bad).is_err(), "{bad}");
        }
    }
}
