//! Compression of requests and responses.

use bytes::Bytes;
use flamestore_memory::{ReadAttempt, RequestBudget, UploadSize};
use flamestore_model::{Fault, Kind};
use http::header::{ACCEPT_ENCODING, CONTENT_ENCODING};
use http::{HeaderMap, HeaderValue};

use crate::{gzip, zstandard};

/// Minimum size of compressed responses. Smaller ones fit in one packet without compression.
pub(crate) const COMPRESS_ABOVE_BYTES: usize = 1400;

/// Supported encodings, as a header value.
pub(crate) const SUPPORTED: HeaderValue = HeaderValue::from_static("gzip, zstd");

/// Estimated compression ratio of bodies that do not declare their inflated size.
const ESTIMATED_RATIO: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Encoding {
    Identity,
    Gzip,
    Zstd,
}

impl Encoding {
    /// Returns the encoding that a request declares.
    ///
    /// # Errors
    /// `Unimplemented` for unsupported encodings.
    pub(crate) fn of(headers: &HeaderMap) -> Result<Self, Fault> {
        let name = headers.get(CONTENT_ENCODING).map_or(&b""[..], |name| name.as_bytes().trim_ascii());
        match name.to_ascii_lowercase().as_slice() {
            b"identity" | b"" => Ok(Encoding::Identity),
            b"gzip" | b"x-gzip" => Ok(Encoding::Gzip),
            b"zstd" => Ok(Encoding::Zstd),
            _ => {
                let name = String::from_utf8_lossy(name);
                let why = format!("unknown Content-Encoding {name:?}: send gzip, zstd or identity");
                Err(Fault::new(Kind::Unimplemented, why))
            }
        }
    }

    /// Returns the encoding for a response. It is zstd, unless the client does not accept it or prefers gzip.
    pub(crate) fn accepted(headers: &HeaderMap) -> Self {
        let text = headers.get(ACCEPT_ENCODING).and_then(|v| v.to_str().ok()).unwrap_or("");
        match (weight(text, "gzip", true), weight(text, "zstd", false)) {
            (gzip, zstd) if zstd > 0.0 && zstd >= gzip => Encoding::Zstd,
            (gzip, _) if gzip > 0.0 => Encoding::Gzip,
            _ => Encoding::Identity,
        }
    }

    /// Whether the client accepts gzip, for responses that exist only in this encoding.
    pub(crate) fn accepts_gzip(headers: &HeaderMap) -> bool {
        let text = headers.get(ACCEPT_ENCODING).and_then(|v| v.to_str().ok()).unwrap_or("");
        weight(text, "gzip", true) > 0.0
    }

    /// Returns the value of `Content-Encoding`, or `None` for uncompressed bodies.
    pub(crate) fn header(self) -> Option<HeaderValue> {
        match self {
            Encoding::Identity => None,
            Encoding::Gzip => Some(HeaderValue::from_static("gzip")),
            Encoding::Zstd => Some(HeaderValue::from_static("zstd")),
        }
    }

    /// Returns the declared inflated size of a body, which may be wrong. If none is declared, returns an estimate.
    pub(crate) fn declared_bytes(self, body: &[u8]) -> usize {
        let size = match self {
            Encoding::Identity => return body.len(),
            Encoding::Gzip => gzip::declared_bytes(body),
            Encoding::Zstd => zstandard::declared_bytes(body),
        };
        size.unwrap_or(body.len().saturating_mul(ESTIMATED_RATIO))
    }

    /// Like [`Encoding::inflate`], within the memory budget of the request. The memory stays reserved until the
    /// response is sent. `fill` converts the inflated bytes and needs `memory_per_byte` for each of them.
    pub(crate) async fn inflate_in(
        self,
        request_budget: &RequestBudget,
        body: Bytes,
        target: Target,
        fill: impl Fn(Vec<u8>) -> Result<Vec<u8>, Fault> + Send + Sync + 'static,
    ) -> Result<Vec<u8>, Fault> {
        let size = UploadSize {
            bytes: self.declared_bytes(&body),
            max_bytes: target.cap,
            memory_per_byte: target.memory_per_byte,
        };
        let read = move |cap| {
            let inflated = self.inflate(&body, target.prefix_len, cap);
            if cap < target.cap && inflated.as_ref().is_err_and(|fault| fault.kind == Kind::TooLarge) {
                return ReadAttempt::LimitTooSmall;
            }
            match inflated.and_then(&fill) {
                Ok(made) => {
                    let held = made.capacity();
                    ReadAttempt::Read(made, held)
                }
                Err(fault) => ReadAttempt::Refused(fault),
            }
        };
        let (made, part) = request_budget.read(size, read).await?;
        request_budget.keep(part);
        Ok(made)
    }

    /// Inflates a whole body after `prefix_len` zero bytes, which the caller overwrites.
    ///
    /// # Errors
    /// `Invalid` if the body is malformed, `TooLarge` if it inflates to more than `cap` bytes. Never holds more than
    /// `cap` bytes.
    pub(crate) fn inflate(self, body: &[u8], prefix_len: usize, cap: usize) -> Result<Vec<u8>, Fault> {
        match self {
            Encoding::Gzip if !body.is_empty() => gzip::inflate(body, prefix_len, cap),
            Encoding::Zstd if !body.is_empty() => zstandard::inflate(body, prefix_len, cap),
            _ => {
                let mut bytes = vec![0; prefix_len];
                bytes.extend_from_slice(body);
                Ok(bytes)
            }
        }
    }

    /// Compresses a body at the fastest level. Returns `None` if the body is too small.
    pub(crate) fn deflate(self, body: &[u8]) -> Option<Vec<u8>> {
        match self {
            _ if body.len() < COMPRESS_ABOVE_BYTES => None,
            Encoding::Identity => None,
            Encoding::Gzip => Some(gzip::deflate(body)),
            Encoding::Zstd => zstandard::deflate(body),
        }
    }
}

/// Parameters of inflating a body.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Target {
    /// Zero bytes before the inflated data.
    pub(crate) prefix_len: usize,
    /// Maximum inflated size.
    pub(crate) cap: usize,
    /// Memory needed per inflated byte.
    pub(crate) memory_per_byte: usize,
}

/// Whether a client explicitly accepts an encoding, such as `br`.
pub fn accepts_encoding(headers: &HeaderMap, name: &str) -> bool {
    let text = headers.get(ACCEPT_ENCODING).and_then(|v| v.to_str().ok()).unwrap_or("");
    weight(text, name, false) > 0.0
}

/// Returns the weight of an encoding in an `Accept-Encoding` list, from 0 to 1. If `any` is true, `*` matches it too.
fn weight(list: &str, name: &str, any: bool) -> f32 {
    let mut of_any = 0.0;
    for entry in list.split(',') {
        let mut parts = entry.split(';');
        let coding = parts.next().unwrap_or("").trim();
        let q = parts.find_map(|p| p.trim().strip_prefix("q=")).map_or(1.0, |q| q.parse().unwrap_or(1.0));
        if coding.eq_ignore_ascii_case(name) {
            return q;
        }
        if any && coding == "*" {
            of_any = q;
        }
    }
    of_any
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_follows_the_preference_of_the_client() {
        for (list, want) in [
            ("gzip", Encoding::Gzip),
            ("deflate, gzip;q=1.0", Encoding::Gzip),
            ("*", Encoding::Gzip),
            ("gzip;q=0", Encoding::Identity),
            ("gzip;q=0.0", Encoding::Identity),
            ("gzip;q=0.5", Encoding::Gzip),
            ("br", Encoding::Identity),
            ("identity", Encoding::Identity),
            ("zstd", Encoding::Zstd),
            ("gzip, zstd", Encoding::Zstd),
            ("gzip, zstd;q=0.2", Encoding::Gzip),
            ("zstd;q=0, *", Encoding::Gzip),
        ] {
            let headers = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(list))]);
            assert_eq!(Encoding::accepted(&headers), want, "{list}");
        }
        assert_eq!(Encoding::accepted(&HeaderMap::new()), Encoding::Identity);
        assert!(!Encoding::accepts_gzip(&HeaderMap::new()));
    }

    #[test]
    fn bodies_must_match_their_declared_encoding() {
        let text = b"flame ".repeat(1000);
        for (one, other) in [(Encoding::Gzip, Encoding::Zstd), (Encoding::Zstd, Encoding::Gzip)] {
            let packed = one.deflate(&text).unwrap();
            assert_eq!(one.inflate(&packed, 0, 1 << 20).unwrap(), text);
            assert_eq!(other.inflate(&packed, 0, 1 << 20).unwrap_err().kind, Kind::Invalid);
            assert_eq!(one.inflate(b"", 5, 0).unwrap(), [0; 5], "an empty body is valid");
        }
    }
}
