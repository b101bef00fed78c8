//! The HTTP client of all commands, with retries and error messages.

mod again;
mod mcp;
mod refusal;
pub(crate) mod scrape;
mod target;
mod tls;
mod transport;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::thread;
use std::time::Duration;

use flamestore_clock::{Rng, SeededRng};
use flamestore_formats::Assumed;
use flamestore_model::{Completeness, Missing, web_url};
use flamestore_trust::ServerTrust;
use flate2::read::MultiGzDecoder;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, EXPECT, LOCATION,
};
use http::{HeaderMap, Response, StatusCode};
use prost::Message;
use rustls::ClientConfig;
use serde::de::DeserializeOwned;
use ureq::{Agent, Body, RequestBuilder, SendBody};

use crate::cli::Connection;
use crate::client::again::Later;
use crate::client::refusal::refusal;
use crate::client::target::Login;
use crate::failure::{Exit, Failure};
use crate::local::Loaded;

/// Maximum size of a response. It equals the limit of the pprof decoder.
pub(crate) const MAX_ANSWER_BYTES: u64 = 2 << 30;
/// Maximum number of bytes that are read from an error response.
const MAX_REFUSAL_BYTES: u64 = 64 << 10;
/// Minimum timeout of a large upload, which the server answers after converting it.
const LARGE_UPLOAD_TIMEOUT: Duration = Duration::from_secs(600);

const TENANT: &str = "X-Scope-OrgID";
/// `Accept` header that allows UTF-8 label names in the response, and asks for no marks in the bodies of partial ones.
const ACCEPTED: &str = "*/*;allow-utf8-labelnames=true;reads-partial-headers=true";
const TRUNCATED: &str = "the stacks exceed querier.max_query_bytes, so the total is exact, but functions may be too \
     low or lack their files: select fewer profiles, or raise that limit";
/// Header with the names of what a partial response lacks.
const MISSING: &str = "X-Flamestore-Missing";
const PROTOBUF: &str = "application/proto";

/// A client for one server. Reuses connections.
#[derive(Debug)]
pub(crate) struct Client {
    agent: Agent,
    url: String,
    headers: Vec<(&'static str, String)>,
    login: Option<Login>,
    rng: SeededRng,
    /// The completeness of all responses so far.
    completeness: RefCell<Completeness>,
    /// The files in a private server, by their selectors.
    pub(crate) files: BTreeMap<String, Loaded>,
}

/// An unsuccessful response, and whether to retry.
struct Refused {
    failure: Failure,
    later: Option<Later>,
}

/// A body to push.
pub(crate) struct Upload<'a> {
    /// Path with the query string. Starts with `/`.
    pub(crate) path: &'a str,
    pub(crate) content_type: &'a str,
    /// Whether to declare gzip in `Content-Encoding`.
    pub(crate) gzip: bool,
    pub(crate) length: u64,
    /// Gives the upload more time, and lets the server refuse it before the body is sent.
    pub(crate) is_large: bool,
}

/// The stored and the omitted parts of an upload, as reported by the server.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Kept {
    /// Number of stored profiles. `None` if the server does not report it.
    pub(crate) profiles: Option<u64>,
    /// Those of them that an earlier request has stored.
    pub(crate) duplicates: u64,
    /// Description of the omitted parts. Empty if everything was stored.
    pub(crate) left_out: String,
    /// Profile types and the sums of their stored values. Empty if the server does not report them.
    pub(crate) totals: Vec<(String, i64)>,
    pub(crate) assumed: Assumed,
    /// Of the stored debug information.
    pub(crate) quality: Option<String>,
}

fn parse_total(text: &str) -> Option<(String, i64)> {
    let (profile_type, total) = text.rsplit_once('=')?;
    Some((profile_type.to_owned(), total.parse().ok()?))
}

impl Kept {
    fn of(headers: &HeaderMap) -> Kept {
        let text = |name: &str| headers.get(name).map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned());
        Kept {
            profiles: text("x-flamestore-profiles").and_then(|count| count.parse().ok()),
            duplicates: text("x-flamestore-duplicates").and_then(|count| count.parse().ok()).unwrap_or(0),
            left_out: text("x-flamestore-left-out").unwrap_or_default(),
            totals: text("x-flamestore-totals").unwrap_or_default().split(',').filter_map(parse_total).collect(),
            assumed: Assumed::from_header(&text("x-flamestore-assumed").unwrap_or_default()),
            quality: text("x-flamestore-quality"),
        }
    }
}

impl Client {
    /// Creates a client from the arguments. It connects with the first request.
    pub(crate) fn new(connection: &Connection) -> Result<Client, Failure> {
        let (url, login) = target::read(connection)?;
        Ok(Client::with(connection, url, login, tls::config(connection, tls::trust(connection)?)?))
    }

    /// Returns a client that reaches a loopback `http://` address over TLS, or `None` for other addresses. The server's
    /// certificate rarely has a loopback name, so the client does not verify it, and sends no token or password.
    pub(crate) fn for_local_probe(connection: &Connection) -> Result<Option<Client>, Failure> {
        let (url, _) = target::read(connection)?;
        let is_loopback = web_url::parse(&url).is_some_and(|url| web_url::is_loopback(&url));
        let (Some(rest), true) = (url.strip_prefix("http://"), is_loopback) else { return Ok(None) };
        let tls = tls::config(connection, ServerTrust::Any)?;
        Ok(Some(Client::with(connection, format!("https://{rest}"), None, tls)))
    }

    fn with(connection: &Connection, url: String, login: Option<Login>, tls: ClientConfig) -> Client {
        let mut headers = vec![(ACCEPT.as_str(), ACCEPTED.to_owned())];
        if let Some(tenant) = &connection.tenant {
            headers.push((TENANT, tenant.clone()));
        }
        let config = Agent::config_builder()
            .timeout_global(Some(connection.timeout))
            .http_status_as_error(false)
            // Redirects are reported to the user instead of followed, because the new server must not get the
            // credentials automatically.
            .max_redirects(0)
            .max_redirects_will_error(false)
            .user_agent(concat!("flamectl/", env!("CARGO_PKG_VERSION")));
        let config = if connection.is_private { config.proxy(None) } else { config };
        let agent = transport::agent(config.build(), tls);
        let rng = SeededRng::from_system();
        Client { agent, url, headers, login, rng, completeness: RefCell::default(), files: BTreeMap::new() }
    }

    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Returns the options whose credential takes precedence over a stored token.
    pub(crate) fn given_credential(&self) -> Option<&'static str> {
        self.login.as_ref().map(|login| login.source).filter(|source| *source != target::STORED)
    }

    /// Follows a `flamectl login` or `logout` since the start of this process.
    pub(crate) fn reload_login(&mut self, connection: &Connection) -> Result<(), Failure> {
        (_, self.login) = target::read(connection)?;
        Ok(())
    }

    /// Returns what the responses so far have lacked.
    pub(crate) fn completeness(&self) -> Completeness {
        self.completeness.borrow().clone()
    }

    /// Adds to a JSON object whether a response had truncated stacks, and the data that it lacked. Scripts read no warnings.
    pub(crate) fn marked(&self, mut output: serde_json::Value) -> serde_json::Value {
        let missing = self.completeness();
        if let Some(object) = output.as_object_mut() {
            if missing.lacks(&Missing::Stacks) {
                object.insert("truncated".to_owned(), true.into());
            }
            if missing.lacks_data() {
                object.insert("incomplete".to_owned(), format!("lacks {missing}").into());
            }
        }
        output
    }

    /// Returns the text for an output that lacks data. It outlives the message and the exit code.
    pub(crate) fn mark(&self) -> Option<String> {
        let missing = self.completeness();
        missing.lacks_data().then(|| format!("[incomplete: lacks {missing}]"))
    }

    /// Ends a text with its [mark](Client::mark).
    pub(crate) fn write_mark(&self, out: &mut dyn Write) -> std::io::Result<()> {
        self.mark().map_or(Ok(()), |mark| writeln!(out, "\n{mark}"))
    }

    /// Warns if a response since the last warning had truncated stacks.
    pub(crate) fn note_truncation(&self) {
        let all = self.completeness.take();
        if all.lacks(&Missing::Stacks) {
            note!("flamectl: {TRUNCATED}");
        }
        self.completeness.replace(all.iter().filter(|missing| **missing != Missing::Stacks).cloned().collect());
    }

    /// Calls an RPC method, `package.Service/Method`.
    pub(crate) fn call<Q: Message, A: Message + Default>(&self, method: &str, request: &Q) -> Result<A, Failure> {
        let bytes = self.call_for_bytes(method, request)?;
        A::decode(bytes.as_slice()).map_err(Failure::bad_answer)
    }

    /// Like [`Client::call`], but returns the encoded response.
    pub(crate) fn call_for_bytes<Q: Message>(&self, method: &str, request: &Q) -> Result<Vec<u8>, Failure> {
        let mut bytes = Vec::new();
        self.call_for_stream(method, request)?.read_to_end(&mut bytes).map_err(|e| self.broken_off(&e))?;
        Ok(bytes)
    }

    /// Like [`Client::call_for_bytes`], but streams the response. Convert errors of the stream with
    /// [`Client::broken_off`].
    pub(crate) fn call_for_stream<Q: Message>(&self, method: &str, request: &Q) -> Result<Box<dyn Read>, Failure> {
        let response = self.succeeded(self.post_message(method, request))?;
        let gzip = response.headers().get(CONTENT_ENCODING).is_some_and(|v| v == "gzip");
        let body = response.into_body().into_with_config().limit(MAX_ANSWER_BYTES).reader();
        let body: Box<dyn Read> = if gzip { Box::new(MultiGzDecoder::new(body)) } else { Box::new(body) };
        Ok(Box::new(body.take(MAX_ANSWER_BYTES)))
    }

    /// Calls an RPC method without a result. The error tells whether the same call may succeed later.
    pub(crate) fn call_once<Q: Message>(&self, method: &str, request: &Q) -> Result<(), (Failure, bool)> {
        let answer = self.accepted(self.post_message(method, request));
        answer.map(drop).map_err(|Refused { failure, later }| {
            let is_temporary = later.is_some() || failure.exit != Exit::Refused;
            (failure, is_temporary)
        })
    }

    fn post_message<Q: Message>(&self, method: &str, request: &Q) -> Result<Response<Body>, ureq::Error> {
        self.with_headers(self.agent.post(format!("{}/{method}", self.url)))
            .header(CONTENT_TYPE, PROTOBUF)
            .header(ACCEPT_ENCODING, "gzip")
            .header("Connect-Protocol-Version", "1")
            .send(&request.encode_to_vec())
    }

    /// Uploads a body. Retries temporary errors for at most `max_wait` in total, and calls `waits` before each retry.
    pub(crate) fn push<R: Read>(
        &self,
        upload: &Upload<'_>,
        max_wait: Duration,
        mut body: impl FnMut() -> R,
        mut waits: impl FnMut(&Failure, Duration),
    ) -> Result<Kept, Failure> {
        let mut tries = 0;
        let mut left = max_wait;
        let key = format!("{:032x}", self.rng.next_u128());
        loop {
            let refused = match self.post(upload, &key, body()) {
                Ok(kept) => return Ok(kept),
                Err(refused) => refused,
            };
            tries += 1;
            let wait = refused.later.and_then(|later| later.wait(tries, left, self.rng.next_u64()));
            let Some(wait) = wait else { return Err(refused.failure) };
            waits(&refused.failure, wait);
            thread::sleep(wait);
            left = left.saturating_sub(wait);
        }
    }

    fn post(&self, upload: &Upload<'_>, key: &str, mut body: impl Read) -> Result<Kept, Refused> {
        let mut post = self
            .with_headers(self.agent.post(format!("{}{}", self.url, upload.path)))
            .header("Idempotency-Key", key)
            .header(CONTENT_TYPE, upload.content_type)
            .header(CONTENT_LENGTH, upload.length);
        if upload.gzip {
            post = post.header(CONTENT_ENCODING, "gzip");
        }
        if upload.is_large {
            let timeout = self.agent.config().timeouts().global.map(|timeout| timeout.max(LARGE_UPLOAD_TIMEOUT));
            post = post.header(EXPECT, "100-continue").config().timeout_global(timeout).build();
        }
        let response = self.accepted(post.send(SendBody::from_reader(&mut body)))?;
        Ok(Kept::of(response.headers()))
    }

    /// Sends a GET request and returns the text of the response.
    pub(crate) fn get(&self, path: &str) -> Result<String, Failure> {
        let get = self.with_headers(self.agent.get(format!("{}{path}", self.url)));
        let mut response = self.succeeded(get.call())?;
        response.body_mut().read_to_string().map_err(|e| self.unreachable(&e))
    }

    /// Like [`Client::get`], for a large response.
    pub(crate) fn get_stream(&self, path: &str) -> Result<impl Read + use<>, Failure> {
        let response = self.succeeded(self.with_headers(self.agent.get(format!("{}{path}", self.url))).call())?;
        Ok(response.into_body().into_with_config().limit(MAX_ANSWER_BYTES).reader())
    }

    /// Sends a GET request and streams a response of any size. The timeout applies only to connecting. Convert errors of
    /// the stream with [`Client::broken_off`].
    pub(crate) fn download(&self, path: &str) -> Result<Box<dyn Read>, Failure> {
        let timeout = self.agent.config().timeouts().global;
        let get = self.agent.get(format!("{}{path}", self.url));
        let get = self.with_headers(get.config().timeout_global(None).timeout_connect(timeout).build());
        Ok(Box::new(self.succeeded(get.call())?.into_body().into_reader()))
    }

    /// Sends a request without a body, and returns the text of the answer.
    pub(crate) fn request(&self, path: &str) -> Result<String, Failure> {
        let post = self.with_headers(self.agent.post(format!("{}{path}", self.url)));
        let mut response = self.succeeded(post.send_empty())?;
        response.body_mut().read_to_string().map_err(|e| self.unreachable(&e))
    }

    /// Sends JSON and returns the JSON of the response.
    pub(crate) fn post_json<A: DeserializeOwned>(&self, path: &str, request: &serde_json::Value) -> Result<A, Failure> {
        let mut bytes = Vec::new();
        let mut body = self.post_for_stream(path, request)?.take(MAX_ANSWER_BYTES);
        body.read_to_end(&mut bytes).map_err(|e| self.broken_off(&e))?;
        serde_json::from_slice(&bytes).map_err(Failure::bad_answer)
    }

    /// Sends JSON and streams a response of any size. Convert errors of the stream with [`Client::broken_off`].
    pub(crate) fn post_for_stream(&self, path: &str, request: &serde_json::Value) -> Result<Box<dyn Read>, Failure> {
        let post = self.with_headers(self.agent.post(format!("{}{path}", self.url)));
        let response = self.succeeded(post.header(CONTENT_TYPE, "application/json").send(request.to_string()))?;
        Ok(Box::new(response.into_body().into_reader()))
    }

    /// Ends the session of a token of `flamectl login`, whatever credential the client has.
    pub(crate) fn end_session(&self, token: &str) -> Result<(), Failure> {
        let delete = self.agent.delete(format!("{}/api/v1/session", self.url));
        match delete.header(AUTHORIZATION, format!("Bearer {token}")).call() {
            Ok(response) if response.status() == StatusCode::NO_CONTENT => Ok(()),
            sent => self.succeeded(sent).map(drop),
        }
    }

    /// Returns the failure for an incomplete response.
    pub(crate) fn broken_off(&self, error: &std::io::Error) -> Failure {
        Failure::new(Exit::Unreachable, format!("the response of {} is incomplete: {error}", self.url))
    }

    fn with_headers<B>(&self, mut request: RequestBuilder<B>) -> RequestBuilder<B> {
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        match &self.login {
            Some(login) => request.header(AUTHORIZATION, &login.header),
            None => request,
        }
    }

    fn succeeded(&self, sent: Result<Response<Body>, ureq::Error>) -> Result<Response<Body>, Failure> {
        self.answered(sent).map_err(|refused| refused.failure)
    }

    fn answered(&self, sent: Result<Response<Body>, ureq::Error>) -> Result<Response<Body>, Refused> {
        let response = sent.map_err(|e| Refused { failure: self.unreachable(&e), later: None })?;
        if matches!(response.status(), StatusCode::OK | StatusCode::ACCEPTED) {
            let header = |name: &str| response.headers().get(name).and_then(|value| value.to_str().ok());
            let names = header(MISSING).into_iter().flat_map(|names| names.split("; "));
            self.completeness.borrow_mut().merge(&Completeness::parse(names));
            return Ok(response);
        }
        let (parts, body) = response.into_parts();
        if let Some(place) = parts.headers.get(LOCATION) {
            let place = String::from_utf8_lossy(place.as_bytes()).into_owned();
            let failure = Failure::new(Exit::Refused, format!("{} redirects to {place}: set --url", self.url));
            return Err(Refused { failure, later: None });
        }
        let mut text = Vec::new();
        // If the error response is incomplete, its first part is shown.
        let _ = body.into_with_config().limit(MAX_REFUSAL_BYTES).reader().read_to_end(&mut text);
        let failure = Failure { status: Some(parts.status), ..refusal(parts.status, &text, self.login.as_ref()) };
        Err(Refused { failure, later: Later::of(parts.status, &parts.headers) })
    }

    /// A page for a login, or another application on that port, has stored nothing although its status is 200.
    fn accepted(&self, sent: Result<Response<Body>, ureq::Error>) -> Result<Response<Body>, Refused> {
        let response = self.answered(sent)?;
        if response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/html")) {
            let message = format!("{} answers with a web page, such as a login: check --url and --token", self.url);
            return Err(Refused { failure: Failure::new(Exit::Refused, message), later: None });
        }
        Ok(response)
    }

    fn unreachable(&self, error: &ureq::Error) -> Failure {
        let url = &self.url;
        let failed = |why: String| {
            Failure::new(Exit::Unreachable, format!("{url} cannot be reached: {why}{}", tls::advice(&why)))
        };
        match error {
            ureq::Error::BadUri(_) | ureq::Error::Http(_) => Failure::usage(format!("{url}: {error}")),
            ureq::Error::Timeout(_) => Failure::new(
                Exit::Unreachable,
                format!("timeout while waiting for {url}: try again, or increase --timeout"),
            ),
            ureq::Error::Io(error) => failed(error.to_string()),
            error => failed(error.to_string()),
        }
    }
}
