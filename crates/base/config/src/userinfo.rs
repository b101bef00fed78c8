//! Addresses with credentials in them, for logs and status pages.

use std::borrow::Cow;

/// Masks the user, the password and the values of parameters of each `scheme://user:password@host/path?key=value` in a
/// text.
pub fn masked(text: &str) -> Cow<'_, str> {
    let Some((before, rest)) = text.split_once("://") else { return Cow::Borrowed(text) };
    let end = rest.find(|c: char| matches!(c, '/' | '?' | '#') || c.is_whitespace()).unwrap_or(rest.len());
    let (authority, rest) = rest.split_at(end);
    let host = authority.rsplit_once('@').map_or(authority.to_owned(), |(_, host)| format!("{MASK}@{host}"));
    let (path, after) = rest.split_at(rest.find(char::is_whitespace).unwrap_or(rest.len()));
    let path = match path.split_once('?') {
        Some((path, query)) => format!("{}?{}", masked(path), masked_query(query)).into(),
        None => masked(path),
    };
    Cow::Owned(format!("{before}://{host}{path}{}", masked(after)))
}

/// A parameter without a value may itself be the secret, also with the padding of Base64.
fn masked_query(query: &str) -> String {
    let mask = |parameter: &str| match parameter.trim_end_matches('=').split_once('=') {
        Some((name, _)) => format!("{name}={MASK}"),
        None => MASK.to_owned(),
    };
    query.split('&').map(mask).collect::<Vec<_>>().join("&")
}

/// Replaces a secret in printed configuration.
pub(crate) const MASK: &str = "********";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_masked_wherever_they_stand() {
        for (text, shown) in [
            ("https://u:p@host:1/a?b=c@d", "https://********@host:1/a?b=********"),
            ("http://h?api_key=a=b&c2VjcmV0==&secret", "http://h?api_key=********&********&********"),
            ("cannot read http://h/a?k=s: is it up?", "cannot read http://h/a?k=******** is it up?"),
            ("http://a/,http://u:p@b/?k=s", "http://a/,http://********@b/?k=********"),
            ("http://token@host", "http://********@host"),
            ("http://u:p@ss@host/", "http://********@host/"),
            ("cannot read http://u:p@a: see http://x:y@b/c", "cannot read http://********@a: see http://********@b/c"),
            ("http://host/a@b", "http://host/a@b"),
            ("a@b", "a@b"),
            ("", ""),
        ] {
            assert_eq!(masked(text), shown);
        }
    }
}
