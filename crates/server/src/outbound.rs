//! Sends requests to a server that the operator has configured.

use std::error::Error;
use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_model::Fault;
use flamestore_query::blocking;
use reqwest::redirect::Policy;
use reqwest::{Client, RequestBuilder, Url};

const MAX_CREDENTIALS_BYTES: u64 = 64 << 10;

/// A URL with its credentials. `Display` omits them.
pub struct Destination {
    client: Client,
    url: Url,
    credentials_file: Option<PathBuf>,
}

impl Destination {
    /// Errors: `Invalid` for a URL or a file that cannot be used. The message does not repeat the URL, which may have a
    /// password.
    pub fn new(url: &str, credentials_file: Option<&Path>, timeout: Duration) -> Result<Self, Fault> {
        let is_usable = |url: &Url| {
            // An unescaped `/`, `?` or `#` in a password moves its end out of the authority.
            let rest = [url.path(), url.query().unwrap_or_default(), url.fragment().unwrap_or_default()];
            matches!(url.scheme(), "http" | "https") && !rest.iter().any(|part| part.contains('@'))
        };
        let url = Url::parse(url).ok().filter(is_usable).ok_or_else(|| {
            Fault::invalid("a URL is invalid: write http[s]://[user:password@]host[:port][/path], with the password percent-encoded")
        })?;
        if let Some(path) = credentials_file {
            if !url.username().is_empty() || url.password().is_some() {
                return Err(Fault::invalid("there are credentials in a URL and in a file: remove one of them"));
            }
            read_credentials(path)?;
        }
        // If another part of the process has chosen a TLS implementation, that holds.
        drop(rustls::crypto::ring::default_provider().install_default());
        let mut builder = Client::builder().timeout(timeout).redirect(Policy::none());
        if url.scheme() == "http" {
            // The system may have no CA certificates.
            builder = builder.tls_certs_only([]);
        }
        let client = builder.user_agent(concat!("flamestore/", env!("CARGO_PKG_VERSION"))).build();
        let client = client.map_err(|e| Fault::invalid(format!("cannot create an HTTP client: {}", reason(e))))?;
        Ok(Destination { client, url, credentials_file: credentials_file.map(Path::to_owned) })
    }

    /// Appends a path, unless the URL already ends with it.
    pub fn ending_with(mut self, path: &str) -> Self {
        let base = self.url.path().trim_end_matches('/');
        let whole = format!("{}{path}", base.strip_suffix(path).unwrap_or(base));
        self.url.set_path(&whole);
        self
    }

    /// Starts a request for a path below the URL, with the credentials of the URL.
    pub(crate) fn get(&self, path: &str) -> RequestBuilder {
        let mut url = self.url.clone();
        url.set_path(&format!("{}{path}", self.url.path().trim_end_matches('/')));
        self.client.get(url)
    }

    /// Starts a request. Reads the file each time, so that its content can be rotated.
    pub async fn post(&self) -> Result<RequestBuilder, Fault> {
        // The client moves a user and a password from the URL to the header.
        let request = self.client.post(self.url.clone());
        let Some(path) = self.credentials_file.clone() else { return Ok(request) };
        let credentials = blocking(move || read_credentials(&path)).await??;
        Ok(match credentials.split_once(':') {
            Some((user, password)) => request.basic_auth(user, Some(password)),
            None => request.bearer_auth(credentials),
        })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.url.origin().ascii_serialization(), self.url.path())
    }
}

/// Returns the innermost cause of an error. It has no URL.
pub fn reason(error: reqwest::Error) -> String {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    causes.last().map(ToString::to_string).unwrap_or_default()
}

fn read_credentials(path: &Path) -> Result<String, Fault> {
    let refuse = |why: &dyn fmt::Display| Fault::invalid(format!("cannot use {}: {why}", path.display()));
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_CREDENTIALS_BYTES + 1).read_to_end(&mut bytes));
    let length = read.map_err(|e| refuse(&e))? as u64;
    let text = flamestore_auth::decode_text(&bytes).map_err(|e| refuse(&e))?;
    match text.trim() {
        line if line.is_empty() || line.contains(char::is_control) || length > MAX_CREDENTIALS_BYTES => {
            Err(refuse(&"the file must have one line, with user:password or a bearer token"))
        }
        line => Ok(line.to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(1);

    async fn authorization(destination: &Destination) -> String {
        let request = destination.post().await.unwrap().build().unwrap();
        request.headers()["authorization"].to_str().unwrap().to_owned()
    }

    #[tokio::test]
    async fn credentials_of_a_url_are_sent_and_not_shown() {
        for url in ["http://u:p%2F@localhost:9/am/", "http://u:p%2F@localhost:9/am/alerts"] {
            let destination = Destination::new(url, None, TIMEOUT).unwrap().ending_with("/alerts");
            assert_eq!(destination.to_string(), "http://localhost:9/am/alerts");
            assert_eq!(authorization(&destination).await, "Basic dTpwLw==");
        }
        for url in ["localhost:9093", "ftp://localhost", "", "http://u:12/hush@localhost", "http://u:hush#@localhost"] {
            let refused = Destination::new(url, None, TIMEOUT).err().unwrap().to_string();
            assert!(refused.contains("a URL is invalid") && !refused.contains("hush"), "{refused}");
        }
    }

    #[tokio::test]
    async fn the_credentials_file_is_read_for_each_request_in_any_encoding() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let open = |url| Destination::new(url, Some(file.path()), TIMEOUT);
        assert!(open("http://localhost:9").err().unwrap().to_string().contains("one line"));
        std::fs::write(&file, "token\n").unwrap();
        assert!(open("http://u:p@localhost:9").err().unwrap().to_string().contains("remove one"));
        let destination = open("http://localhost:9").unwrap();
        assert_eq!(authorization(&destination).await, "Bearer token");
        for saved in [&b"\xef\xbb\xbfu:p\r\n"[..], b"\xff\xfeu\0:\0p\0\r\0\n\0"] {
            std::fs::write(&file, saved).unwrap();
            assert_eq!(authorization(&destination).await, "Basic dTpw");
        }
    }
}
