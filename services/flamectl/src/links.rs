//! Builds the addresses of pages of the web UI.

use std::collections::BTreeMap;

use flamestore_model::labels::is_legacy_name;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::query_text::KEYWORDS;
use flamestore_model::{Matcher, MillisRange, Selector};
use form_urlencoded::Serializer;

/// The labels keep the profiles apart from those just before them, such as the ones of another version.
pub(crate) fn selector(service: &str, labels: &[(String, String)]) -> Selector {
    // The server can rename other labels.
    let is_plain = |name: &str| {
        is_legacy_name(name) && !name.starts_with("__") && name != SERVICE_NAME && !KEYWORDS.contains(&name)
    };
    let labels = BTreeMap::from_iter(labels.iter().filter(|(name, _)| is_plain(name)).cloned());
    let mut matchers = vec![Matcher::equal(SERVICE_NAME, service)];
    matchers.extend(labels.iter().map(|(name, value)| Matcher::equal(name.as_str(), value.as_str())));
    Selector { matchers }
}

/// Without a type, the server chooses one: wall time, for example, if that is what the CPU profiles of a program have.
pub(crate) fn query(selector: &str, profile_type: Option<&str>) -> String {
    match profile_type {
        Some(id) if id.contains(':') => format!("{id}{selector}"),
        Some(word) => format!("{selector}{{type={word:?}}}"),
        None => selector.to_owned(),
    }
}

/// Without an end, the range lasts until the page is opened.
pub(crate) fn to_graph(url: &str, tenant: Option<&str>, query: &str, from_ms: i64, until_ms: Option<i64>) -> String {
    let parameters = Serializer::new(String::new())
        .append_pair("query", query)
        .extend_pairs(tenant.map(|tenant| ("tenant", tenant)))
        .append_pair("from", &from_ms.to_string())
        .append_pair("until", &until_ms.map_or("now".to_owned(), |ms| ms.to_string()))
        .finish();
    format!("{url}/explore?{parameters}")
}

/// By itself, the page takes only profiles of at most a minute for a run.
pub(crate) fn to_run(url: &str, query: &str, range: MillisRange) -> String {
    to_graph(url, None, query, range.from_ms, Some(range.until_ms)) + "&run=1"
}

pub(crate) fn to_services(url: &str, tenant: Option<&str>, range: MillisRange) -> String {
    let parameters = Serializer::new(String::new())
        .extend_pairs(tenant.map(|tenant| ("tenant", tenant)))
        .append_pair("from", &range.from_ms.to_string())
        .append_pair("until", &range.until_ms.to_string())
        .finish();
    format!("{url}/?{parameters}")
}

pub(crate) fn to_comparison(url: &str, files: [&str; 2], sides: [(String, MillisRange); 2]) -> String {
    let [(left_query, left), (right_query, right)] = sides;
    let mut parameters = Serializer::new(String::new());
    parameters.extend_pairs([("leftQuery", left_query), ("rightQuery", right_query)]);
    parameters.extend_pairs([("leftFile", files[0]), ("rightFile", files[1])]);
    parameters.extend_pairs([("from", right.from_ms.to_string()), ("until", right.until_ms.to_string())]);
    if left == right {
        parameters.append_pair("against", "same");
    } else {
        parameters.extend_pairs([("leftFrom", left.from_ms.to_string()), ("leftUntil", left.until_ms.to_string())]);
    }
    format!("{url}/diff?{}", parameters.finish())
}
