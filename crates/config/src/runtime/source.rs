//! A runtime file on disk or on an HTTP server.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use flamestore_model::Fault;
use ureq::Agent;
use ureq::http::Uri;

use crate::userinfo::masked;

/// The longest runtime file that is read, in bytes.
const MAX_BYTES: u64 = 8 << 20;

#[derive(Debug)]
pub(super) enum RuntimeFile {
    File(PathBuf),
    /// With an HTTP client that keeps its connections between reloads.
    Url(String, Agent),
}

impl RuntimeFile {
    /// `max_wait` is the timeout for the whole response of a server.
    pub(super) fn of(path: PathBuf, max_wait: Duration) -> Self {
        match path.to_str() {
            Some(url) if url.starts_with("http://") || url.starts_with("https://") => {
                let config = Agent::config_builder().timeout_global(Some(max_wait));
                let config = config.user_agent(concat!("flamestore/", env!("CARGO_PKG_VERSION")));
                RuntimeFile::Url(url.to_owned(), config.build().into())
            }
            _ => RuntimeFile::File(path),
        }
    }

    /// Whether the file comes from another machine without TLS.
    pub(super) fn is_unprotected(&self) -> bool {
        let RuntimeFile::Url(url, _) = self else { return false };
        let is_loopback = |host: &str| {
            host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
        };
        url.starts_with("http://") && !url.parse::<Uri>().is_ok_and(|uri| uri.host().is_some_and(is_loopback))
    }

    /// The text.
    ///
    /// # Errors
    /// `Invalid`, with the reason why it cannot be read.
    pub(super) fn read(&self) -> Result<String, Fault> {
        let why = match self {
            RuntimeFile::File(path) => File::open(path).and_then(bounded).map_err(|e| e.to_string()),
            RuntimeFile::Url(url, agent) => agent.get(url).call().map_err(|e| e.to_string()).and_then(|answer| {
                bounded(answer.into_body().into_with_config().limit(MAX_BYTES + 1).reader()).map_err(|e| e.to_string())
            }),
        };
        let text =
            why.map_err(|why| Fault::invalid(format!("cannot read the runtime file {self}: {}", masked(&why))))?;
        if text.len() as u64 > MAX_BYTES {
            return Err(Fault::invalid(format!("the runtime file {self} is longer than {MAX_BYTES} bytes")));
        }
        Ok(text)
    }
}

/// One byte more than allowed is enough to know.
fn bounded(from: impl Read) -> std::io::Result<String> {
    let mut text = String::new();
    from.take(MAX_BYTES + 1).read_to_string(&mut text).map(|_| text)
}

impl fmt::Display for RuntimeFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RuntimeFile::File(path) => path.display().fmt(f),
            RuntimeFile::Url(url, _) => f.write_str(&masked(url)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_http_to_another_machine_is_unprotected() {
        for (place, is_unprotected) in [
            ("http://limits.example/a.yaml", true),
            ("http://localhost:pw@10.0.0.1/a.yaml", true),
            ("http://localhost.example/a.yaml", true),
            ("http://user:pw@localhost:80/a.yaml", false),
            ("http://127.0.0.2/a.yaml", false),
            ("http://[::1]:80/a.yaml", false),
            ("https://limits.example/a.yaml", false),
            ("/etc/a.yaml", false),
        ] {
            assert_eq!(RuntimeFile::of(place.into(), Duration::MAX).is_unprotected(), is_unprotected, "{place}");
        }
    }
}
