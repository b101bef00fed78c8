//! Session cookies, which every process opens without a setting.
//!
//! A cookie is the secret of the login, encrypted with a key that is derived from the stored hash of that secret. The
//! secret is checked again at each request. So a reader of the credentials file cannot make a cookie, and the holder of a
//! cookie cannot read the secret. A login with OpenID Connect has cookies of the same form, with JSON in place of the secret.
//!
//! ```text
//! base64url( version:u8  name_length:u8  name  nonce:[u8; 12]  ChaCha20-Poly1305( end_ms:i64  length:u16  secret  random:[u8; 16]  padding ) )
//! ```

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};

use crate::error::{CredentialsError, fail};
use crate::logout::SessionId;
use crate::secret::{Verifier, random, sha256};

/// The time from a login to the end of its session.
pub const SESSION_LIFETIME: Duration = Duration::from_secs(12 * 3600);

/// Allowed difference between the clocks of two processes.
pub(crate) const MAX_SKEW: Duration = Duration::from_secs(3600);
const VERSION: u8 = 1;
/// The content is padded to a multiple of this, which hides the length of a password.
const PADDED_BYTES: usize = 96;
const MAX_COOKIE_BYTES: usize = 4096;
const MIN_KEY_BYTES: usize = 16;

/// Makes and opens cookies.
pub(crate) struct Sessions {
    /// The content of `auth.session_key_file`, or empty.
    salt: Salt,
}

impl Default for Sessions {
    fn default() -> Self {
        Sessions { salt: Salt::new(HKDF_SHA256, &[]) }
    }
}

/// The use for which a session is sealed. It is authenticated with the content, so the session opens for no other use.
/// The URL tells apart installations that share a secret.
#[derive(Clone)]
pub(crate) enum Purpose {
    Cookie,
    Code { external_url: String, challenge: String, end_ms: i64 },
    Token { external_url: String },
}

impl Purpose {
    /// No name of a credential or a provider has a NUL.
    fn associated_data(&self, name: &str) -> Aad<String> {
        Aad::from(match self {
            Purpose::Cookie => name.to_owned(),
            Purpose::Code { external_url, challenge, end_ms } => {
                format!("{name}\0code {end_ms} {challenge} {external_url}")
            }
            Purpose::Token { external_url } => format!("{name}\0token {external_url}"),
        })
    }
}

/// A cookie that is not yet decrypted or verified.
pub(crate) struct SealedCookie {
    pub name: String,
    purpose: Purpose,
    nonce: [u8; NONCE_LEN],
    sealed: Vec<u8>,
}

/// The content of a valid cookie.
pub(crate) struct Opened<T> {
    pub content: T,
    pub id: SessionId,
}

impl SealedCookie {
    pub(crate) fn parse(value: &str) -> Option<Self> {
        Self::parse_as(value, Purpose::Cookie)
    }

    pub(crate) fn parse_as(value: &str, purpose: Purpose) -> Option<Self> {
        let bytes = BASE64_URL_SAFE_NO_PAD.decode(Some(value).filter(|v| v.len() <= MAX_COOKIE_BYTES)?).ok()?;
        let [VERSION, length, rest @ ..] = bytes.as_slice() else { return None };
        let (name, rest) = rest.split_at_checked(usize::from(*length))?;
        let (nonce, sealed) = rest.split_first_chunk()?;
        let name = str::from_utf8(name).ok()?.to_owned();
        Some(SealedCookie { name, purpose, nonce: *nonce, sealed: sealed.to_vec() })
    }
}

impl Sessions {
    pub(crate) fn with_key(key: &[u8]) -> Result<Self, CredentialsError> {
        let key = key.strip_prefix("\u{feff}".as_bytes()).unwrap_or(key).trim_ascii();
        if key.len() < MIN_KEY_BYTES {
            return fail(format!("the session key must have at least {MIN_KEY_BYTES} bytes"));
        }
        Ok(Sessions { salt: Salt::new(HKDF_SHA256, key) })
    }

    /// Returns the cookie for a login at `now_ms`. `None` means that the system has no randomness.
    pub(crate) fn seal(
        &self,
        name: &str,
        verifier: &Verifier,
        secret: &[u8],
        now_ms: i64,
        lifetime: Duration,
    ) -> Option<String> {
        let end_ms = now_ms.saturating_add(lifetime.as_millis() as i64);
        let length = u16::try_from(secret.len()).ok()?;
        let mut content = [&end_ms.to_be_bytes()[..], &length.to_be_bytes(), secret, &random::<16>().ok()?].concat();
        content.resize(content.len().next_multiple_of(PADDED_BYTES), 0);
        self.encrypt(name, verifier, &Purpose::Cookie, content)
    }

    /// Returns the same content, with the same end, for another purpose.
    pub(crate) fn reseal(&self, cookie: &SealedCookie, verifier: &Verifier, purpose: &Purpose) -> Option<String> {
        self.encrypt(&cookie.name, verifier, purpose, self.decrypt(cookie, verifier)?)
    }

    fn encrypt(&self, name: &str, verifier: &Verifier, purpose: &Purpose, mut content: Vec<u8>) -> Option<String> {
        let nonce = random::<NONCE_LEN>().ok()?;
        self.key(verifier)?
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), purpose.associated_data(name), &mut content)
            .ok()?;
        let start = [VERSION, u8::try_from(name.len()).ok()?];
        Some(BASE64_URL_SAFE_NO_PAD.encode([&start[..], name.as_bytes(), &nonce, &content].concat()))
    }

    /// Returns the secret in a cookie, if the cookie was made for this verifier and its session has not ended.
    pub(crate) fn open(
        &self,
        cookie: &SealedCookie,
        verifier: &Verifier,
        now_ms: i64,
        lifetime: Duration,
    ) -> Option<Opened<Vec<u8>>> {
        let content = self.decrypt(cookie, verifier)?;
        let (end_ms, rest) = content.split_first_chunk()?;
        let (length, padded) = rest.split_first_chunk()?;
        let (secret, random) = padded.split_at_checked(usize::from(u16::from_be_bytes(*length)))?;
        // The id is stored in the bucket, so it must not depend on the secret.
        let hash = u128::from_be_bytes(*sha256(&[cookie.name.as_bytes(), random].concat()).first_chunk()?);
        // A session that ends much later than a new one was started with a wrong clock.
        let end_ms = i64::from_be_bytes(*end_ms);
        let is_running = (1..=(lifetime + MAX_SKEW).as_millis() as i64).contains(&end_ms.saturating_sub(now_ms));
        is_running.then(|| Opened { content: secret.to_vec(), id: SessionId { hash, end_ms } })
    }

    fn decrypt(&self, cookie: &SealedCookie, verifier: &Verifier) -> Option<Vec<u8>> {
        let mut sealed = cookie.sealed.clone();
        let nonce = Nonce::assume_unique_for_key(cookie.nonce);
        let associated = cookie.purpose.associated_data(&cookie.name);
        Some(self.key(verifier)?.open_in_place(nonce, associated, &mut sealed).ok()?.to_vec())
    }

    fn key(&self, verifier: &Verifier) -> Option<LessSafeKey> {
        let stored = match verifier {
            Verifier::Token(hash) => hash.as_slice(),
            Verifier::Password(hash) => hash.as_bytes(),
        };
        let purpose = [b"flamestore session".as_slice(), &[VERSION]];
        let key = UnboundKey::from(self.salt.extract(stored).expand(&purpose, &CHACHA20_POLY1305).ok()?);
        Some(LessSafeKey::new(key))
    }
}
