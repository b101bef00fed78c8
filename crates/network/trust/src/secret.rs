//! The secret of a cluster. Internal calls and gossip each use a key that is derived from it.

use std::io;

use flamestore_config::sections::{ClusterSection, SecretMode, TextPlace, TextSource};
use flamestore_model::Fault;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, MAX_TAG_LEN, NONCE_LEN, Nonce, UnboundKey};
use ring::error::Unspecified;
use ring::rand::{SecureRandom, SystemRandom};
use ring::{hkdf, hmac};

use crate::reloaded::{Inputs, Reloaded, invalid};

const MIN_SECRET_BYTES: usize = 16;
/// Each secret is tried on a message of a stranger.
const MAX_SECRETS: usize = 8;
/// Each gossip message has a key of its own, derived with this many random bytes. So a secret never wears out.
const SALT_BYTES: usize = 16;

/// The secrets in `cluster.secret_file`. The first one is used, and all are accepted.
pub struct ClusterSecret {
    keys: Reloaded<Keys>,
    mode: SecretMode,
}

struct Keys {
    first: Key,
    others: Vec<Key>,
}

struct Key {
    secret: hkdf::Prk,
    calls: hmac::Key,
}

impl ClusterSecret {
    /// Bytes that [`ClusterSecret::encrypt`] adds to a message.
    pub const OVERHEAD_BYTES: usize = SALT_BYTES + MAX_TAG_LEN;

    /// Returns `None` if no file is configured.
    ///
    /// # Errors
    /// `Invalid` if the file cannot be used.
    pub fn load(section: &ClusterSection) -> Result<Option<Self>, Fault> {
        let Some(file) = section.secret_file.clone() else { return Ok(None) };
        let source = TextSource { config_key: "cluster.secret_file".into(), place: TextPlace::File(file) };
        let keys = Reloaded::new(move |inputs| Keys::read(&source, inputs))?;
        Ok(Some(ClusterSecret { keys, mode: section.secret_mode }))
    }

    /// Returns whether the file has changed. Blocks on the disk.
    pub fn reload(&self) -> Result<bool, Fault> {
        self.keys.reload()
    }

    /// Whether this process uses the secret for its own calls and gossip.
    pub fn is_sent(&self) -> bool {
        self.mode != SecretMode::Accept
    }

    /// Whether this process refuses calls and gossip without the secret.
    pub fn is_required(&self) -> bool {
        self.mode == SecretMode::Require
    }

    /// Returns the token for calls to one member. It is of no use for other members or for gossip.
    pub fn token(&self, recipient: &[u8]) -> hmac::Tag {
        hmac::sign(&self.keys.get().first.calls, recipient)
    }

    pub fn is_token(&self, recipient: &[u8], token: &[u8]) -> bool {
        self.keys.get().all().any(|key| hmac::verify(&key.calls, recipient, token).is_ok())
    }

    /// Returns the salt, the ciphertext and the tag of a gossip message.
    pub fn encrypt(&self, message: &[u8]) -> io::Result<Vec<u8>> {
        self.keys.get().first.encrypt(message).map_err(|_| io::Error::other("cannot encrypt a gossip message"))
    }

    /// Returns `None` if the message was changed, or was encrypted with none of the secrets.
    pub fn decrypt(&self, encrypted: &[u8]) -> Option<Vec<u8>> {
        self.keys.get().all().find_map(|key| key.decrypt(encrypted).ok())
    }
}

impl Keys {
    fn read(source: &TextSource, inputs: &mut Inputs) -> Result<Self, Fault> {
        let mut keys = Vec::new();
        for line in inputs.lines(source)?.iter().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if line.len() < MIN_SECRET_BYTES || !line.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
                let rule = format_args!("at least {MIN_SECRET_BYTES} ASCII characters, as from `openssl rand -hex 32`");
                return Err(invalid(source, format_args!("needs {rule}, in secret {}", keys.len() + 1)));
            }
            if keys.len() == MAX_SECRETS {
                return Err(invalid(source, format_args!("has more than {MAX_SECRETS} secrets")));
            }
            keys.push(Key::derive(line.as_bytes()).map_err(|_| Fault::internal("cannot derive a key"))?);
        }
        let mut keys = keys.into_iter();
        Ok(Keys { first: keys.next().ok_or_else(|| invalid(source, "has no secret"))?, others: keys.collect() })
    }

    fn all(&self) -> impl Iterator<Item = &Key> {
        std::iter::once(&self.first).chain(&self.others)
    }
}

impl Key {
    fn derive(secret: &[u8]) -> Result<Self, Unspecified> {
        let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, b"flamestore cluster secret 1").extract(secret);
        let calls = secret.expand(&[b"calls"], hmac::HMAC_SHA256)?.into();
        Ok(Key { secret, calls })
    }

    /// The nonce is constant, because the key is used once.
    fn for_message(&self, salt: &[u8]) -> Result<(LessSafeKey, Nonce), Unspecified> {
        let key = UnboundKey::from(self.secret.expand(&[b"gossip", salt], &CHACHA20_POLY1305)?);
        Ok((LessSafeKey::new(key), Nonce::assume_unique_for_key([0; NONCE_LEN])))
    }

    fn encrypt(&self, message: &[u8]) -> Result<Vec<u8>, Unspecified> {
        let (mut salt, mut encrypted) = ([0; SALT_BYTES], message.to_vec());
        SystemRandom::new().fill(&mut salt)?;
        let (key, nonce) = self.for_message(&salt)?;
        key.seal_in_place_append_tag(nonce, Aad::empty(), &mut encrypted)?;
        Ok([&salt[..], &encrypted].concat())
    }

    fn decrypt(&self, encrypted: &[u8]) -> Result<Vec<u8>, Unspecified> {
        let (salt, encrypted) = encrypted.split_at_checked(SALT_BYTES).ok_or(Unspecified)?;
        let ((key, nonce), mut message) = (self.for_message(salt)?, encrypted.to_vec());
        let length = key.open_in_place(nonce, Aad::empty(), &mut message)?.len();
        message.truncate(length);
        Ok(message)
    }
}
