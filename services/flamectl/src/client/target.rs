//! The address of the server and the credentials for it. They are kept apart, so that messages can show the address.

use std::fmt;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use flamestore_model::web_url::{self, Position};
use http::HeaderValue;
use percent_encoding::percent_decode_str;

use crate::cli::Connection;
use crate::failure::Failure;
use crate::login::stored::TokenFile;

/// The source of a token that no option has given.
pub(super) const STORED: &str = "the token of `flamectl login`";

/// A shorter secret is not masked, because it would also match ordinary words.
const MIN_MASKED_BYTES: usize = 6;

/// The value of `Authorization`.
pub(super) struct Login {
    pub(super) header: String,
    /// The options that the value came from.
    pub(super) source: &'static str,
    /// The secret as it was given and as it is sent.
    secrets: [String; 2],
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.source)
    }
}

impl Login {
    fn stored(url: &str) -> Option<Login> {
        Login::bearer(TokenFile::of(url)?.read()?.trim(), STORED).ok()
    }

    fn bearer(token: &str, source: &'static str) -> Result<Login, Failure> {
        if HeaderValue::from_str(token).is_err() {
            return Err(Failure::usage(format!("{source} must be one line without control characters")));
        }
        Ok(Login { header: format!("Bearer {token}"), source, secrets: [token.to_owned(), token.to_owned()] })
    }

    fn basic(pair: &str, source: &'static str) -> Login {
        let (encoded, password) = (BASE64_STANDARD.encode(pair), pair.split_once(':').map_or(pair, |(_, rest)| rest));
        Login { header: format!("Basic {encoded}"), source, secrets: [encoded, password.to_owned()] }
    }

    /// Removes the secret from a message. Some proxies repeat the header in their errors.
    pub(super) fn masked(&self, message: String) -> String {
        let secrets = self.secrets.iter().filter(|secret| secret.len() >= MIN_MASKED_BYTES);
        secrets.fold(message, |message, secret| message.replace(secret, "********"))
    }
}

/// Returns the URL without user, password and final slash, and the credentials. Options take precedence over the URL,
/// and both over a stored token.
pub(super) fn read(connection: &Connection) -> Result<(String, Option<Login>), Failure> {
    let (url, userinfo) = split_url(&connection.url)?;
    let login = match (given(connection.token.as_deref()), given(connection.basic_auth.as_deref())) {
        (Some(_), Some(_)) => {
            return Err(Failure::usage(
                "give only one of --token (FLAMESTORE_TOKEN) and --basic-auth (FLAMESTORE_BASIC_AUTH)",
            ));
        }
        (Some(token), None) => Some(Login::bearer(token.trim(), "--token or FLAMESTORE_TOKEN")?),
        (None, Some(pair)) => Some(Login::basic(pair, "--basic-auth or FLAMESTORE_BASIC_AUTH")),
        (None, None) => userinfo.map(|pair| Login::basic(&pair, "the user and password in --url")),
    };
    let login = login.or_else(|| Login::stored(&url));
    Ok((url, login))
}

/// A value that was read from a file can have a byte-order mark and a line end. An empty value counts as absent.
fn given(value: Option<&str>) -> Option<&str> {
    value.map(|text| text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n'])).filter(|text| !text.is_empty())
}

/// Validates a URL, and returns it apart from its `user:password`.
fn split_url(text: &str) -> Result<(String, Option<String>), Failure> {
    let shown = if text.contains(['@', '?']) { String::new() } else { format!(" {text:?}") };
    let wrong = |why: &str| Failure::usage(format!("--url{shown} {why}: write http://host:4040 or https://host"));
    let url = match web_url::parse(text) {
        Some(url) if web_url::is_base(&url) => url,
        // A slash, a question mark or a hash in a password ends the host too early.
        _ if text.contains("://") && text.contains('@') => {
            return Err(wrong("is no address, or has a password with a character that needs --basic-auth"));
        }
        Some(_) => return Err(wrong("has a query or a fragment")),
        None => return Err(wrong("is no address that begins with http:// or https://")),
    };
    let address = format!("{}://{}", url.scheme(), url[Position::BeforeHost..].trim_end_matches('/'));
    let pair = format!("{}:{}", url.username(), url.password().unwrap_or_default());
    Ok((address, web_url::has_credentials(&url).then(|| percent_decode_str(&pair).decode_utf8_lossy().into())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Exit;

    #[test]
    fn an_address_needs_its_scheme() {
        assert_eq!(split_url("http://a:4040/x/").unwrap(), ("http://a:4040/x".into(), None));
        for text in ["a:4040", "localhost", "ftp://a", "http://a/?b=c", "", "http://a b"] {
            assert_eq!(split_url(text).unwrap_err().exit, Exit::Usage, "{text}");
        }
    }

    #[test]
    fn a_password_is_taken_out_of_the_address() {
        assert_eq!(split_url("https://u:p@ss@a/x@y").unwrap(), ("https://a/x@y".into(), Some("u:p@ss".into())));
        assert_eq!(split_url("http://u%40x:a%2Fb+c%3D%@a").unwrap().1.unwrap(), "u@x:a/b+c=%");
        assert_eq!(split_url("http://u@a").unwrap(), ("http://a".into(), Some("u:".into())));
        for text in ["u:hunter2@a", "http://u:hunter2@a b", "http://u:hunter2/x@a", "http://a?token=hunter2"] {
            assert!(!split_url(text).unwrap_err().message.contains("hunter2"), "{text}");
        }
    }
}
