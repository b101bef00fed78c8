//! Parses the HTTP and HTTPS addresses in settings.

use std::cell::Cell;

use url::{Host, SyntaxViolation};
pub use url::{Position, Url};

/// Parses a URL that begins with `http://` or `https://`.
///
/// Browsers repair `http:host`, backslashes and line breaks. These are refused, because callers may pass the text on.
pub fn parse(text: &str) -> Option<Url> {
    use SyntaxViolation::{Backslash, C0SpaceIgnored, ExpectedDoubleSlash, TabOrNewlineIgnored};
    let is_repaired = Cell::new(false);
    let note = |violation: SyntaxViolation| {
        if matches!(violation, Backslash | C0SpaceIgnored | ExpectedDoubleSlash | TabOrNewlineIgnored) {
            is_repaired.set(true);
        }
    };
    let url = Url::options().syntax_violation_callback(Some(&note)).parse(text).ok()?;
    (matches!(url.scheme(), "http" | "https") && !is_repaired.get()).then_some(url)
}

/// Whether a path can be appended to a URL: it has no query and no fragment.
pub fn is_base(url: &Url) -> bool {
    url.query().is_none() && url.fragment().is_none()
}

pub fn has_credentials(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}

/// Returns the host, with the port unless it is that of the scheme.
pub fn host_and_port(url: &Url) -> &str {
    &url[Position::BeforeHost..Position::AfterPort]
}

/// Whether the host is `localhost` or a loopback address.
pub fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_addresses_of_the_web_are_read() {
        for (text, host) in [("HTTPS://Git.Example:443/a", "git.example"), ("http://u:p@[::1]:4040", "[::1]:4040")] {
            assert_eq!(host_and_port(&parse(text).unwrap()), host);
        }
        for text in
            ["", "a", "a:80", "ftp://a", "http://", "http:a", "http:///a", "http://a\\b", "http://a:b", "http://a\n"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
    }

    #[test]
    fn a_name_that_only_begins_like_loopback_is_another_host() {
        let is_local = |text: &str| is_loopback(&parse(text).unwrap());
        assert!(["http://localhost", "http://u:p@127.0.0.2:80", "http://[::1]/a"].into_iter().all(is_local));
        assert!(!["http://localhost.example", "http://localhost:p@10.0.0.1"].into_iter().any(is_local));
    }
}
