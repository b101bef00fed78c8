//! Makes the text of users safe in headers and pages.

use http::HeaderValue;

/// Returns a header value in which `?` replaces all characters except printable ASCII. Returns `None` if the text is
/// empty.
pub fn header_text(text: &str) -> Option<HeaderValue> {
    let text: String = text.chars().map(|c| if matches!(c, ' '..='~') { c } else { '?' }).collect();
    HeaderValue::from_str(&text).ok().filter(|value| !value.is_empty())
}

/// Escapes text for an HTML element, or for an attribute in double quotes.
pub fn html_text(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
