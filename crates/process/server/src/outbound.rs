//! The HTTP client for servers that the operator has configured: Alertmanagers, remote write, identity providers,
//! hosts of repositories, debuginfod and runtime files. No error repeats a URL, which may have a password.

mod rules;
#[cfg(test)]
mod tests;

use std::error::Error;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::sections::OutboundSection;
use flamestore_model::Fault;
use flamestore_tasks::blocking;
use flamestore_trust::{Cas, ServerTrust};
use http::header::{AUTHORIZATION, LOCATION};
use reqwest::redirect::Policy;
use reqwest::{Body, Client, ClientBuilder, RequestBuilder, Response, Url};
use rustls::ClientConfig;
use tokio::time::Instant;

use rules::{Rules, read_credentials};

/// Time limit for the name lookup, the connection and the handshake. Callers limit the whole request.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_REDIRECTS: usize = 10;

/// Clones share their connections. Proxies come from the environment.
#[derive(Clone)]
pub struct Outbound {
    client: Client,
    rules: Arc<Rules>,
    follows_redirects: bool,
}

impl Outbound {
    /// Errors: `Invalid`, with the configuration key whose value cannot be used.
    pub(crate) fn new(section: &OutboundSection) -> Result<Self, Fault> {
        let trust = ServerTrust::SystemAnd(Cas::load("outbound.ca_files", &section.ca_files)?);
        let client = build(Client::builder(), trust)?;
        Ok(Outbound { client, rules: Arc::new(Rules::new(section)?), follows_redirects: true })
    }

    /// Errors: `Invalid` for a configured file that cannot be used.
    pub(crate) fn check_credentials_files(&self) -> Result<(), Fault> {
        for path in self.rules.credentials_files() {
            read_credentials(path).map_err(|fault| fault.at("outbound.credentials_files"))?;
        }
        Ok(())
    }

    /// Creates a client that talks only to the host of a URL: it has no proxy, redirects, configured credentials or headers.
    /// It keeps no connections, because the next pod may get the same address.
    pub(crate) fn direct(trust: ServerTrust) -> Result<Self, Fault> {
        let client = build(Client::builder().no_proxy().pool_max_idle_per_host(0), trust)?;
        Ok(Outbound { client, rules: Arc::new(Rules::new(&OutboundSection::default())?), follows_redirects: false })
    }

    /// Errors: `Invalid` for a URL or a file that cannot be used.
    pub fn destination(
        &self,
        url: &str,
        credentials_file: Option<&Path>,
        timeout: Duration,
    ) -> Result<Destination, Fault> {
        let url = parse(url)?;
        // An unescaped `/`, `?` or `#` in a password moves its end out of the authority, where logs would show it.
        if [Some(url.path()), url.query(), url.fragment()].iter().flatten().any(|part| part.contains('@')) {
            return Err(invalid_url());
        }
        if let Some(path) = credentials_file {
            if has_credentials(&url) {
                return Err(Fault::invalid("there are credentials in a URL and in a file: remove one of them"));
            }
            read_credentials(path)?;
        }
        Ok(Destination { outbound: self.clone(), url, credentials_file: credentials_file.map(Path::to_owned), timeout })
    }

    /// Like [`Outbound::destination`], for a URL that may have `@` in its path, as those of Google's key sets do.
    pub(crate) fn unlogged_destination(&self, url: &str, timeout: Duration) -> Result<Destination, Fault> {
        Ok(Destination { outbound: self.clone(), url: parse(url)?, credentials_file: None, timeout })
    }

    /// Returns a small file.
    pub(crate) async fn fetch(&self, url: &str, timeout: Duration, max_bytes: usize) -> Result<Vec<u8>, Fault> {
        let response = self.unlogged_destination(url, timeout)?.get("", &[]).await?;
        if !response.status().is_success() {
            return Err(Fault::unavailable(format!("the server answers {}", response.status())));
        }
        bounded_body(response, max_bytes).await?.ok_or_else(|| too_long(max_bytes))
    }
}

/// Reads the body of a response. Returns `None`, and reads no further, if it is too long.
///
/// # Errors
/// `Unavailable` if the response breaks off.
pub async fn bounded_body(mut response: Response, max_bytes: usize) -> Result<Option<Vec<u8>>, Fault> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > max_bytes {
            return Ok(None);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Some(body))
}

pub(crate) fn too_long(max_bytes: usize) -> Fault {
    Fault::invalid(format!("it is longer than {max_bytes} bytes"))
}

/// A URL with its credentials. `Display` omits them.
///
/// A request fails with `Unavailable` if this server does not answer, and with `Invalid` for any other reason.
pub struct Destination {
    outbound: Outbound,
    url: Url,
    credentials_file: Option<PathBuf>,
    /// Covers redirects and the body of the response.
    timeout: Duration,
}

impl Destination {
    /// Appends a path, unless the URL already ends with it.
    pub fn ending_with(mut self, path: &str) -> Self {
        let base = self.url.path().trim_end_matches('/');
        let whole = format!("{}{path}", base.strip_suffix(path).unwrap_or(base));
        self.url.set_path(&whole);
        self
    }

    /// Follows no redirect. Configured headers replace those of the caller.
    pub async fn post(&self, headers: &[(&str, &str)], body: impl Into<Body>) -> Result<Response, Fault> {
        let request = self.outbound.client.post(self.url.clone()).timeout(self.timeout).body(body);
        self.send(request, &self.url, headers).await
    }

    /// Requests a path below the URL, and follows redirects. The path is percent-encoded, and may have a query. An empty
    /// one means the URL itself.
    pub async fn get(&self, path: &str, headers: &[(&str, &str)]) -> Result<Response, Fault> {
        self.follow(self.below(path), headers).await
    }

    /// Returns the configured file of credentials for a GET of a path.
    pub fn credentials_file(&self, path: &str) -> Option<&Path> {
        self.credentials_file.as_deref().or(self.outbound.rules.credentials_file(&self.below(path)))
    }

    fn below(&self, path: &str) -> Url {
        let mut url = self.url.clone();
        let (path, query) = path.split_once('?').map_or((path, None), |(path, query)| (path, Some(query)));
        if !path.is_empty() {
            url.set_path(&format!("{}{path}", self.url.path().trim_end_matches('/')));
        }
        url.set_query(query.or(self.url.query()));
        url
    }

    /// Once a redirect has left the origin, another server chooses the URLs. So they get no credentials and no headers.
    async fn follow(&self, mut url: Url, headers: &[(&str, &str)]) -> Result<Response, Fault> {
        let started = Instant::now();
        let mut has_left = false;
        for _ in 0..=MAX_REDIRECTS {
            has_left |= url.origin() != self.url.origin();
            if !has_left {
                // Both succeed for every URL with a host.
                let _ = (url.set_username(self.url.username()), url.set_password(self.url.password()));
            }
            let request = self.outbound.client.get(url.clone()).timeout(self.timeout.saturating_sub(started.elapsed()));
            let response = match has_left {
                false => self.send(request, &url, headers).await?,
                true => request.send().await.map_err(|e| bad_redirect(format_args!("fails: {}", failed(e))))?,
            };
            let location = response
                .headers()
                .get(LOCATION)
                .filter(|_| response.status().is_redirection() && self.outbound.follows_redirects);
            let Some(location) = location else { return Ok(response) };
            let next = location.to_str().ok().and_then(|location| response.url().join(location).ok());
            url = match next {
                Some(next) if next.scheme() == "https" || next.scheme() == url.scheme() => next,
                _ => return Err(bad_redirect("is invalid, or leaves HTTPS")),
            };
        }
        Err(bad_redirect(format_args!("follows {MAX_REDIRECTS} others")))
    }

    /// Reads the file of credentials each time, so that its content can be rotated.
    async fn send(&self, request: RequestBuilder, url: &Url, headers: &[(&str, &str)]) -> Result<Response, Fault> {
        let mut request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let rules = &self.outbound.rules;
        // The client moves a user and a password from the URL to the header.
        let is_authorized = has_credentials(url) || headers.iter().any(|(name, _)| AUTHORIZATION == *name);
        let file = self.credentials_file.as_deref().or(rules.credentials_file(url)).filter(|_| !is_authorized);
        if let Some(path) = file.map(Path::to_owned) {
            let credentials = blocking(move || read_credentials(&path)).await??;
            request = match credentials.split_once(':') {
                Some((user, password)) => request.basic_auth(user, Some(password)),
                None => request.bearer_auth(credentials),
            };
        }
        request.headers(rules.headers(url)).send().await.map_err(failed)
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.url.origin().ascii_serialization(), self.url.path())
    }
}

#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
fn build(builder: ClientBuilder, trust: ServerTrust) -> Result<Client, Fault> {
    let tls = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|e| Fault::internal("cannot set up TLS").caused_by(e))?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(trust))
        .with_no_client_auth();
    builder
        .tls_backend_preconfigured(tls)
        .connect_timeout(CONNECT_TIMEOUT)
        .redirect(Policy::none())
        .user_agent(concat!("flamestore/", env!("CARGO_PKG_VERSION")))
        .build()
        .map_err(|e| Fault::invalid(format!("cannot create an HTTP client: {}", failed(e))))
}

/// Returns the innermost cause of an error. It has no URL.
pub(crate) fn failed(error: reqwest::Error) -> Fault {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    Fault::unavailable(causes.last().map(ToString::to_string).unwrap_or_default())
}

fn parse(url: &str) -> Result<Url, Fault> {
    Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https")).ok_or_else(invalid_url)
}

fn has_credentials(url: &Url) -> bool {
    !url.username().is_empty() || url.password().is_some()
}

fn invalid_url() -> Fault {
    Fault::invalid(
        "a URL is invalid: write http[s]://[user:password@]host[:port][/path], with the password percent-encoded",
    )
}

fn bad_redirect(why: impl fmt::Display) -> Fault {
    Fault::invalid(format!("a redirect {why}"))
}
