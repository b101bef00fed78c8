//! The address of a store, as `host[:port]` or as a URL.

use flamestore_model::Fault;
use flamestore_model::web_url::{self, Position, Url};

/// Stands in for a missing scheme. It has no default port, so `host:443` keeps its port for plain HTTP.
const NO_SCHEME: &str = "none";

/// A host, and whether plain HTTP is used.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) plain: bool,
    /// Host, port and path, without a slash at the end.
    pub(crate) host: String,
}

impl Endpoint {
    /// Parses the value of the configuration key `key`. Without a scheme, HTTPS is used.
    pub(crate) fn parse(key: &str, text: &str) -> Result<Self, Fault> {
        let trimmed = text.trim();
        let whole = if trimmed.contains("://") { trimmed.to_owned() } else { format!("{NO_SCHEME}://{trimmed}") };
        let is_address = |url: &Url| url.has_host() && web_url::is_base(url) && !web_url::has_credentials(url);
        let is_one_word = !trimmed.contains(|c: char| c.is_whitespace() || c.is_control() || c == '\\');
        let url = match Url::parse(&whole) {
            Ok(url) if is_one_word && is_address(&url) => url,
            _ => {
                let shown = if trimmed.contains(['@', '?']) { String::new() } else { format!(" {text:?}, which is") };
                return Err(Fault::invalid(format!("{key} is{shown} not a host such as s3.example.com:9000")));
            }
        };
        let scheme = url.scheme();
        if !matches!(scheme, "http" | "https" | NO_SCHEME) {
            return Err(Fault::invalid(format!(
                "{key} is {scheme}://...: write the http or https address of the store, without the bucket"
            )));
        }
        Ok(Endpoint { plain: scheme == "http", host: url[Position::BeforeHost..].trim_end_matches('/').to_owned() })
    }

    /// Removes the bucket from the end of the path, where consoles show it. The client adds it to each request.
    pub(crate) fn without_bucket(mut self, key: &str, bucket: &str) -> Result<Self, Fault> {
        let Some((_, path)) = self.host.split_once('/') else { return Ok(self) };
        if path.rsplit('/').next() == Some(bucket) {
            self.host.truncate(self.host.len() - bucket.len() - 1);
        } else if let Some((first, folder)) = path.split_once('/')
            && first == bucket
        {
            return Err(Fault::invalid(format!(
                "{key} has the bucket and a folder in its path: remove /{path}, and set storage.prefix to {folder}"
            )));
        }
        Ok(self)
    }

    pub(crate) fn url(&self) -> String {
        format!("{}://{}", if self.plain { "http" } else { "https" }, self.host)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scheme_is_optional_and_anything_but_a_host_is_refused() {
        let parse = |text| Endpoint::parse("k", text).map(|e| e.url()).map_err(|f| f.to_string());
        assert_eq!(parse("minio:9000"), Ok("https://minio:9000".into()));
        assert_eq!(parse("http://minio:9000/"), Ok("http://minio:9000".into()));
        assert_eq!(parse("[::1]:443"), Ok("https://[::1]:443".into()));
        assert_eq!(parse("https://h/path/"), Ok("https://h/path".into()));
        assert_eq!(parse(" HTTP://minio:9000\n"), Ok("http://minio:9000".into()));
        for bad in
            ["", "http://", "s3://b", "ftp://h", "://", ":9000", "a b", "key:secret@h", "h?x=1", "h:port", "h:99999"]
        {
            assert!(!parse(bad).unwrap_err().contains("secret"), "{bad:?}");
        }
    }

    #[test]
    fn the_bucket_is_removed_from_the_path() {
        let url = |text| Endpoint::parse("k", text).unwrap().without_bucket("k", "b").map(|e| e.url());
        for (text, expected) in [
            ("https://id.r2.cloudflarestorage.com/b", "https://id.r2.cloudflarestorage.com"),
            ("h:9000/b/", "https://h:9000"),
            ("h/storage/v1/s3/b", "https://h/storage/v1/s3"),
            ("h/storage/v1/s3", "https://h/storage/v1/s3"),
            ("h/b/b", "https://h/b"),
            ("h/web", "https://h/web"),
            ("b", "https://b"),
        ] {
            assert_eq!(url(text).unwrap(), expected);
        }
        assert_eq!(
            url("h/b/x/y").unwrap_err().to_string(),
            "k has the bucket and a folder in its path: remove /b/x/y, and set storage.prefix to x/y"
        );
    }
}
