//! A runtime file on disk or on an HTTP server.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_codec::text;
use flamestore_config::masked;
use flamestore_model::{Fault, web_url};
use flamestore_tasks::blocking;

use crate::outbound::Outbound;

const MAX_BYTES: usize = 8 << 20;

pub(super) enum RuntimeFile {
    File(PathBuf),
    Url(String),
}

impl RuntimeFile {
    pub(super) fn of(path: PathBuf) -> Self {
        match path.to_str() {
            Some(url) if url.starts_with("http://") || url.starts_with("https://") => RuntimeFile::Url(url.to_owned()),
            _ => RuntimeFile::File(path),
        }
    }

    /// Whether the file comes from another machine without TLS.
    pub(super) fn is_unprotected(&self) -> bool {
        let RuntimeFile::Url(url) = self else { return false };
        web_url::parse(url).is_none_or(|url| url.scheme() == "http" && !web_url::is_loopback(&url))
    }

    /// `timeout` is for the whole response of a server.
    ///
    /// # Errors
    /// `Invalid`, with the reason why the text cannot be read.
    pub(super) async fn read(&self, outbound: &Outbound, timeout: Duration) -> Result<String, Fault> {
        let bytes = match self {
            RuntimeFile::File(path) => {
                let path = path.clone();
                blocking(move || read_file(&path)).await?
            }
            RuntimeFile::Url(url) => outbound.fetch(url, timeout, MAX_BYTES).await.map_err(|fault| fault.to_string()),
        };
        let text = bytes.and_then(|bytes| text::decode(&bytes).map_err(|e| e.to_string()));
        text.map_err(|why| Fault::invalid(format!("cannot read the runtime file {self}: {why}")))
    }
}

fn read_file(path: &Path) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    match File::open(path).and_then(|file| file.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes)) {
        Ok(..=MAX_BYTES) => Ok(bytes),
        Ok(_) => Err(format!("it is longer than {MAX_BYTES} bytes")),
        Err(error) => Err(error.to_string()),
    }
}

impl fmt::Display for RuntimeFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RuntimeFile::File(path) => path.display().fmt(f),
            RuntimeFile::Url(url) => f.write_str(&masked(url)),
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
            assert_eq!(RuntimeFile::of(place.into()).is_unprotected(), is_unprotected, "{place}");
        }
    }
}
